"""What order by key costs a queue: its jobs a second in one partition, against the same queue without order.

  scripts/measure.sh key-order
"""

import argparse
import itertools
import random
import statistics
import subprocess
import sys
from collections.abc import Sequence

from tests.fixture.local_cluster import BIN, ROOT, Cluster

KEYS = 10_000
VALUE = "x" * 200
FAILING = "failing"  # worker_load.cc always fails this key's jobs
ONE_AT_A_TIME = ("--workers=32", "--work-ms=10")
IN_BULK = ("--workers=4", "--in-flight=500")


class Bench:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.numbers = itertools.count()

    def rate(self, keys: Sequence[str], load: Sequence[str], is_ordered: bool) -> float:
        """Jobs a second, of the keys that do not fail."""
        name = f"jobs-{next(self.numbers)}"
        self.cluster.run("topic", "create", name, "--partitions", "1")
        subprocess.run([*self.cluster.command(), "produce", name, "--key-separator", "\t"], check=True, text=True,
                       input="".join(f"{key}\t{VALUE}\n" for key in keys), capture_output=True)
        self.cluster.run("queue", "create", name, name, "--set", f"share.key.order.enable={str(is_ordered).lower()}")
        jobs = sum(key != FAILING for key in keys)
        return float(subprocess.run([BIN / "worker_load", self.cluster.address(1), name, f"--jobs={jobs}", *load],
                                    check=True, text=True, stdout=subprocess.PIPE).stdout)

    def compare(self, keys: Sequence[str], load: Sequence[str], rounds: int) -> tuple[float, float]:
        """The medians with order and without."""
        rates = [(self.rate(keys, load, True), self.rate(keys, load, False)) for _ in range(rounds)]
        return statistics.median(one for one, _ in rates), statistics.median(other for _, other in rates)


def report(load: str, rate: float, against: float) -> None:
    print(f"| {load} | {rate:,.0f} | {against:,.0f} | {rate / against:.2f} |", flush=True)


def main(words: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    rounds = parser.parse_args(words).rounds
    chance = random.Random(1)
    keys = [str(chance.randrange(KEYS)) for _ in range(200_000)]
    print("| load | jobs a second | against | ratio |\n| --- | --- | --- | --- |")
    with Cluster(ROOT / "build" / "key-order") as cluster:
        bench = Bench(cluster)
        ordered, unordered = bench.compare(keys[:20_000], ONE_AT_A_TIME, rounds)
        report("32 workers, jobs of 10 ms, 10,000 keys; against no order", ordered, unordered)
        with_failing = [FAILING if place % 10 == 0 else key for place, key in enumerate(keys)]
        report("a tenth of 200,000 jobs has one key and fails; against the row above",
               bench.rate(with_failing, ONE_AT_A_TIME, True), ordered)
        report("4 workers with 500 jobs each, distinct keys; against no order",
               *bench.compare([str(key) for key in range(400_000)], IN_BULK, rounds))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
