#!/usr/bin/env -S sh -c 'PYTHONPATH="$(dirname "$0")/../.." exec python3 "$0" "$@"'
"""Measures how long clients pause during each lasting fault of one node of three, and prints the table of
docs/concepts/guarantees.md. The cluster has no other load.

Needs root, the programs that scripts/chaos.sh builds, and for Java and franz-go also Maven, Go and their registries.
Exit: 0 no client was stuck, 1 one was or the lab failed, 2 wrong arguments.
"""

import argparse
import pathlib
import random
import signal
import sys

from tests.chaos.chaos import ENDING_SIGNALS, end
from tests.chaos.lab import Lab, LabError
from tests.chaos.lasting import faults, judge
from tests.chaos.lasting.libraries import LIBRARIES
from tests.fixture.local_cluster import ROOT


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--faults", nargs="+", choices=faults.KINDS, default=list(faults.KINDS), help="default: all")
    parser.add_argument("--libraries", nargs="+", choices=LIBRARIES, default=list(LIBRARIES), help="default: all")
    parser.add_argument("--seed", type=int, default=1, help="of the choice of the faulty nodes (default: 1)")
    parser.add_argument("--dir", type=pathlib.Path, default=ROOT / "build" / "pauses",
                        help="where the logs and each client's pause go (default: build/pauses); emptied first")
    options = parser.parse_args()
    for name in options.libraries:
        if install := LIBRARIES[name].program:
            install()
    lab = Lab(options.dir.resolve(), 3, options.seed, options.faults, workloads=())
    chance = random.Random(options.seed)
    problems = []
    try:
        for word in options.faults:
            print(faults.strike(word, lab, chance, options.libraries), flush=True)
        problems += lab.unexpected_ends()
    except LabError as error:
        problems.append(str(error))
    finally:
        lab.close()
    problems += judge.problems(lab.pauses)
    print(*judge.table(lab.pauses), *(f"problem: {problem}" for problem in problems), sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    for number in ENDING_SIGNALS:
        signal.signal(number, end)
    sys.exit(main())
