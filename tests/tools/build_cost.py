#!/usr/bin/env python3
"""Processor time of a clean build, beside that of another commit, without the compiler's cache.

    scripts/measure.sh build [--against COMMIT] [--everything] [--jobs N] [--keep]

The product is what people run: jangada and jangada-server. --everything adds all other programs and tests. Both trees
are checked out and built below build/cost, one after the other; the folder goes afterwards unless --keep is given.
Exit: 0 measured, 1 a build failed, 2 wrong arguments.
"""

import argparse
import os
import pathlib
import resource
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRODUCT = ["jangada", "jangada-server"]


def processor_seconds() -> float:
    """Of all processes that this one has started and waited for."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def build(tree: pathlib.Path, targets: list[str], jobs: int) -> float:
    """Processor seconds that ninja and its compilers take for these targets."""
    before = processor_seconds()
    command = ["ninja", "-C", str(tree / "build/cost"), "-j", str(jobs), *targets]
    done = subprocess.run(command, env={**os.environ, "CCACHE_DISABLE": "1"}, capture_output=True, text=True)
    if done.returncode != 0:
        print(done.stdout[-3000:], file=sys.stderr)
        sys.exit(f"the build in {tree} failed, see above")
    return processor_seconds() - before


def check_out(commit: str, folder: pathlib.Path) -> pathlib.Path:
    """A configured tree of the commit."""
    tree = folder / commit
    if not tree.exists():
        tree.mkdir(parents=True)
        archive = subprocess.run(["git", "-C", str(ROOT), "archive", commit], check=True, capture_output=True)
        subprocess.run(["tar", "-x", "-C", str(tree)], input=archive.stdout, check=True)
    subprocess.run(["cmake", "-S", str(tree), "-B", str(tree / "build/cost"), "-G", "Ninja",
                    "-DCMAKE_BUILD_TYPE=RelWithDebInfo"], check=True, capture_output=True)
    return tree


def resolved(commit: str) -> str:
    done = subprocess.run(["git", "-C", str(ROOT), "rev-parse", "--short", f"{commit}^{{commit}}"],
                          capture_output=True, text=True)
    if done.returncode != 0:
        print(f"{commit} is no commit of this checkout", file=sys.stderr)
        sys.exit(2)
    return done.stdout.strip()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--against", metavar="COMMIT", help="build this one, too, and tell the ratio")
    parser.add_argument("--everything", action="store_true", help="also all other programs and tests")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--keep", action="store_true", help="leave both builds in build/cost")
    arguments = parser.parse_args()
    commits = [resolved("HEAD")] + ([resolved(arguments.against)] if arguments.against else [])
    folder = ROOT / "build/cost"
    parts = [("product", PRODUCT)] + ([("everything", ["all"])] if arguments.everything else [])
    seconds: dict[tuple[str, str], float] = {}
    for commit in commits:
        tree = check_out(commit, folder)
        total = 0.0
        for name, targets in parts:
            total += build(tree, targets, arguments.jobs)
            seconds[commit, name] = total
            print(f"{commit} {name}: {total:.0f} s of processor time", flush=True)
    if len(commits) == 2:
        for name, _ in parts:
            print(f"{name}: {seconds[commits[0], name] / seconds[commits[1], name]:.2f} of {commits[1]}")
    if not arguments.keep:
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
