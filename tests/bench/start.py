"""How long one node takes from the start of its process to its first acknowledged record.

new node  with an empty data directory, the creation of a topic included; at most 1 s
restart   with 1,000 partitions that hold about 100 MB in all; at most 10 s

The times include the starts of the command line. Exit 1: a median is above its limit.
"""

import argparse
import statistics
import subprocess
import sys
import time

from tests.fixture import harness
from tests.fixture.harness import say

NEW_NODE_LIMIT_S = 1
RESTART_LIMIT_S = 10
PARTITIONS = 1000
PATIENT = ("--timeout", "60")


def produce_one(cluster: harness.Cluster, topic: str) -> None:
    subprocess.run([*cluster.command(1), "produce", topic, *PATIENT], input=b"first\n", capture_output=True, check=True)


def time_new_node(cluster: harness.Cluster) -> float:
    cluster.stop()
    cluster.forget()
    began = time.monotonic()
    cluster.start(wait=False)
    cluster.run("topic", "create", "first", "--partitions", "1", *PATIENT)
    produce_one(cluster, "first")
    return time.monotonic() - began


def time_restart(cluster: harness.Cluster) -> float:
    cluster.stop()
    began = time.monotonic()
    cluster.start(wait=False)
    produce_one(cluster, "many")
    return time.monotonic() - began


def report(what: str, seconds: list[float], limit: float) -> bool:
    median = statistics.median(seconds)
    say(f"{what}: median {median * 1000:.0f} ms, maximum {max(seconds) * 1000:.0f} ms; the limit is {limit} s")
    return median <= limit


def main() -> int:
    parser = argparse.ArgumentParser(prog="measure.sh start", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--dir", default=harness.ROOT / "build" / "start")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")

    with harness.Cluster(f"{options.dir}/cluster", nodes=1) as cluster:
        new = [time_new_node(cluster) for _ in range(options.rounds)]
        cluster.run("topic", "create", "many", "--partitions", str(PARTITIONS), *PATIENT)
        cluster.run("bench", "produce", "many", "--records", str(12 * PARTITIONS), "--record-bytes", "8000",
                    "--warmup", "0", *PATIENT)
        restarts = [time_restart(cluster) for _ in range(options.rounds)]
    say(f"commit {harness.commit()}, {options.rounds} rounds")
    held = [report("new node", new, NEW_NODE_LIMIT_S), report("restart", restarts, RESTART_LIMIT_S)]
    return 0 if all(held) else 1


if __name__ == "__main__":
    sys.exit(main())
