"""Runs clang-tidy over files, some at once, and says once what it found.

  lint.py --build build/release [--jobs N] [--seconds S] [--header-filter REGEX] [--together] FILE...

A finding in a header comes up in every file that includes it: it is printed the first time only. A file that
clang-tidy could not judge (it failed, or did not end in time) is named with the reason. Exit: 0 nothing found,
1 something was, or a file was not judged.
"""

import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

FINDING = re.compile(r"^\S.*:\d+:\d+: (?:warning|error): ")
COUNTS = re.compile(r"^\d+ (?:warnings?|errors?)(?: and \d+ errors?)? generated\.$|^Suppressed |^Use -header-filter")
GCC_ONLY = re.compile(r" -include \S*/cmake_pch\.hxx| -Winvalid-pch| --param=\S+"
                      r"| -Wno-(?:restrict|stringop-\w+|subobject-linkage|(?:error=)?maybe-uninitialized)")
PROGRESS_EVERY = 20  # files
ROOT = pathlib.Path(__file__).resolve().parents[2]
CONFIG = ROOT / ".clang-tidy"
# Version 22 skips system headers, which makes it several times as fast as older ones.
PROGRAM = shutil.which("clang-tidy-22") or "clang-tidy"
# A header has no compile command. It gets that of a file with a similar name, which may be generated and lack these.
OUR_INCLUDES = [f"--extra-arg=-I{folder}" for folder in (ROOT, ROOT / "include")]


def single_commands(command):
    """A unity file's command as one command for each file that it includes, so that a missing include shows."""
    unity_file = command["file"]
    if not unity_file.endswith(".unity.cc"):
        return [command]
    paths = [str(ROOT / name) for name in re.findall(r'#include "(.*)"', pathlib.Path(unity_file).read_text())]
    return [command_for(path, command) for path in paths]


def command_for(path, command):
    return dict(command, file=path, command=command["command"].replace(command["file"], path))


def write_bundles(commands, files, folder):
    """Joins those of the files that are compiled together, so that their headers are parsed once.

    Their texts are copied, since some checks look only at the main file. Returns each bundle's command and files.
    """
    bundles = []
    for command in commands:
        parts = [single["file"] for single in single_commands(command) if single["file"] in files]
        if len(parts) > 1:
            bundle = folder / f"{len(bundles)}.bundle.cc"
            bundle.write_text("".join(pathlib.Path(part).read_text() for part in parts))
            joined = command_for(str(bundle), command)
            joined["command"] += "".join(f" -iquote {shlex.quote(os.path.dirname(part))}" for part in parts)
            bundles.append((joined, parts))
    return bundles


def unbundled(text, bundle, parts):
    """Names the file and line that each place in the bundle came from."""
    def place(found):
        line = int(found[1])
        for part in parts:
            lines = pathlib.Path(part).read_text().count("\n")
            if line <= lines:
                return f"{part}:{line}:"
            line -= lines
        return found[0]
    return re.sub(re.escape(bundle) + r":(\d+):", place, text)


def write_commands(commands, folder):
    """The compile commands without GCC's precompiled headers and other options that clang refuses."""
    commands = [single for command in commands for single in single_commands(command)]
    for command in commands:
        command["command"] = GCC_ONLY.sub("", command["command"])
    (folder / "compile_commands.json").write_text(json.dumps(commands))


def findings_of(output):
    """Cuts clang-tidy's output into findings, each with the lines that explain it."""
    found = []
    for line in output.splitlines():
        if FINDING.match(line):
            found.append([line])
        elif found:
            found[-1].append(line)
    return ["\n".join(lines).rstrip() for lines in found]


def lint(path, folder, seconds, header_filter):
    """(findings, why the file could not be judged or None) of one file."""
    try:
        done = subprocess.run([PROGRAM, "--quiet", "-p", folder, f"--config-file={CONFIG}", *OUR_INCLUDES,
                               f"--header-filter={header_filter}", path], text=True, timeout=seconds,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    except subprocess.TimeoutExpired:
        return [], f"clang-tidy did not end within {seconds} s"
    except OSError as error:
        return [], f"clang-tidy cannot be run ({error}); scripts/setup.sh --lint installs it"
    found = findings_of(done.stdout)
    if done.returncode == 0 or found:
        return found, None
    words = [line for line in done.stderr.splitlines() if not COUNTS.match(line)]
    return [], "\n".join([f"clang-tidy ended with {done.returncode}", *words])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, required=True, help="folder with compile_commands.json")
    parser.add_argument("--jobs", type=int, default=os.environ.get("JOBS", "1"), help="default: JOBS, which scripts/lint.sh sets")
    parser.add_argument("--seconds", type=int, default=900, help="for one file; a loaded machine needs minutes")
    parser.add_argument("--header-filter", default="", help="the headers whose findings count; default: none")
    parser.add_argument("--together", action="store_true",
                        help="judge files together as they are compiled: much quicker, but a missing include may not show")
    parser.add_argument("files", nargs="+")
    options = parser.parse_args()

    seen, unjudged = set(), 0
    with tempfile.TemporaryDirectory() as folder, \
            concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        commands = json.loads((options.build / "compile_commands.json").read_text())
        bundles = write_bundles(commands, set(options.files), pathlib.Path(folder)) if options.together else []
        write_commands(commands + [command for command, _ in bundles], pathlib.Path(folder))
        units = {command["file"]: parts for command, parts in bundles}
        bundled = {part for parts in units.values() for part in parts}
        units |= {path: [] for path in options.files if path not in bundled}
        tasks = {pool.submit(lint, path, folder, options.seconds, options.header_filter): path for path in units}
        for done, task in enumerate(concurrent.futures.as_completed(tasks), start=1):
            found, why = task.result()
            parts = units[tasks[task]]
            for finding in (unbundled(text, tasks[task], parts) for text in found):
                if finding.splitlines()[0] not in seen:
                    seen.add(finding.splitlines()[0])
                    print(finding, flush=True)
            if why:
                unjudged += 1
                print(f"{', '.join(parts) or tasks[task]}: not judged: {why}", flush=True)
            if done % PROGRESS_EVERY == 0:
                print(f"{done} of {len(tasks)} done", flush=True)
    print(f"{len(options.files)} files linted: {len(seen)} findings, {unjudged} files not judged")
    return 1 if seen or unjudged else 0


if __name__ == "__main__":
    sys.exit(main())
