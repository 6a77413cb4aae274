"""Sums up the reports of ctest and pytest: how many single cases passed, failed and were skipped.

ctest knows each C++ case, but only whole files of Python cases. With CI=true a skip is a failure unless its reason
contains a line of the list of allowed skips.
It also lists the calls that tests have abandoned, and counts each that was no library's fault as a failure.
"""

import argparse
import os
import pathlib
import re
import sys
import xml.etree.ElementTree as ElementTree

LAST_LINES = 15
GTEST_SKIP = re.compile(r": Skipped\n(.*)")


def read_cases(path):
    """The cases of a JUnit report. A program that died has written none, or half of one."""
    try:
        return list(ElementTree.parse(path).iter("testcase"))
    except (OSError, ElementTree.ParseError):
        return []


def read_lines(path):
    lines = path.read_text().splitlines() if path.exists() else []
    return [line.strip() for line in lines if line.strip() and not line.startswith("#")]


def collect(results):
    """(how many passed, names of failed, [(name, reason)] of skipped). Prints the last lines of each failed entry."""
    passed, failed, skipped = 0, [], []
    for entry in read_cases(results / "ctest.xml"):
        name, output = entry.get("name"), entry.findtext("system-out") or ""
        cases = read_cases(results / f"{name}.xml")
        bad = []
        for case in cases:
            if case.find("failure") is not None or case.find("error") is not None:
                bad.append(f"{name}: {case.get('name')}")
            elif (skip := case.find("skipped")) is not None:
                skipped.append((f"{name}: {case.get('name')}", skip.get("message")))
            else:
                passed += 1
        if entry.get("status") == "run":
            passed += not cases
        elif entry.get("status") == "notrun" and (reason := GTEST_SKIP.search(output)):
            skipped.append((name, reason[1]))
        else:
            bad = bad or [name]
        if bad:
            print(f"failed: {name}", *[line for line in output.splitlines() if line.strip()][-LAST_LINES:], sep="\n  ")
        failed += bad
    return passed, failed, skipped


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--results", type=pathlib.Path, required=True)
    parser.add_argument("--allowed-skips", type=pathlib.Path, required=True)
    parser.add_argument("--hint", help="printed before the last line")
    options = parser.parse_args()

    passed, failed, skipped = collect(options.results)
    allowed = read_lines(options.allowed_skips)
    strict = os.environ.get("CI") == "true"
    for name, reason in skipped:
        known = any(line in reason for line in allowed)
        print(f"skipped: {name}: {reason.splitlines()[-1] if reason else 'no reason given'}"
              f"{'' if known else ' (not on the list tests/allowed-skips.txt)'}")
        if strict and not known:
            failed.append(name)
    for line in read_lines(options.results / "abandoned-calls.txt"):
        print(f"abandoned: {line}")
        if not line.startswith("library:"):
            failed.append(line)
    if passed + len(failed) == 0:
        print("no test ran", file=sys.stderr)
        return 1
    if options.hint:
        print(options.hint)
    print(f"{passed} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
