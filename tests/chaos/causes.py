#!/usr/bin/env -S sh -c 'PYTHONPATH="$(dirname "$0")/../.." exec python3 "$0" "$@"'
"""Does the first line of `jangada status` name the cause? Strikes a new, nearly idle cluster with each fault of
cause_cases.py, and asks once, at a fixed time after it. Needs root, and jangada, jangada-server and steady_timers in
build/release/bin or in JANGADA_BIN. Exits with 0 if every cause was named.
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

from tests.chaos.cause_cases import CASES, CONTROLLER, SETTINGS, TOPIC, Case, controller, produce
from tests.chaos.lab import Lab, LabError, retry

BY_NAME = {case.name: case for case in CASES}


def prepare(lab: Lab) -> None:
    """A topic, a record and a group; status must then find no cause."""
    retry(lambda: lab.run_command("topic", "create", TOPIC, "--partitions", "6", "--replicas", "3"))
    produce(lab)
    retry(lambda: lab.run_command("group", "reset-offsets", "readers", TOPIC, "--to", "beginning", "--yes"))
    lab.wait_whole()

    def check_quiet() -> None:
        if not (text := lab.run_command("status").stdout).startswith("healthy: 3 of 3"):
            raise LabError(f"before the fault: {text}")
    retry(check_quiet)


def strike_and_ask(lab: Lab, case: Case) -> tuple[bool, str]:
    nodes = [controller(lab)] if case.nodes == CONTROLLER else list(case.nodes)
    case.strike(lab)
    end = time.monotonic() + case.seconds
    while time.monotonic() < end:
        if case.meanwhile:
            case.meanwhile(lab)
        time.sleep(1)
    text = lab.run_command("status", check=False).stdout
    causes = json.loads(lab.run_command("status", "-o", "json", check=False).stdout)["causes"]
    first = [(cause["kind"], cause["nodes"]) for cause in causes[:1]]
    return first == [(case.kind, nodes)] and case.words in text.partition("\n")[0], text


def run(name: str) -> tuple[bool, str]:
    """Whether the cause was named, and what status printed. One lab at a time in a process."""
    case = BY_NAME[name]
    try:
        with tempfile.TemporaryDirectory(prefix="jangada-causes-") as folder, contextlib.closing(
                Lab(pathlib.Path(folder) / "lab", 3, seed=1, faults=[name], workloads=(), grown=case.grown,
                    settings=SETTINGS)) as lab:
            prepare(lab)
            return strike_and_ask(lab, case)
    except (LabError, OSError, RuntimeError, subprocess.TimeoutExpired) as error:
        return False, f"the fault could not be made: {error}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", action="append", choices=BY_NAME, metavar="NAME", help="this fault; may be repeated")
    parser.add_argument("--jobs", type=int, choices=range(1, 9), default=3, help="clusters side by side (default: 3)")
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("it creates network namespaces and mounts disks: run it as root")
    names = options.only or list(BY_NAME)
    named = []
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        for name, (good, text) in zip(names, pool.map(run, names), strict=True):
            print(f"{name}: {'named' if good else 'MISSED'} ({BY_NAME[name].kind})", *text.splitlines(), sep="\n    ",
                  flush=True)
            if good:
                named.append(BY_NAME[name])
    print(f"the first line names {len(named)} of {len(names)} causes; of these, "
          f"{sum(case.reason_in_log for case in named)} as a node that is down, whose log has the reason")
    return 0 if len(named) == len(names) else 1


if __name__ == "__main__":
    sys.exit(main())
