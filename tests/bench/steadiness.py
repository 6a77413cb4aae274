"""Whether leaders change without need, and how fast they do where there is need: by default settings, in turn with
another release, whose programs lie in the folder that --against names.

busy      one librdkafka producer as fast as it can, a compiler beside it: no leader should change
silent    a node is stopped with SIGSTOP, as if its cable were pulled: the time until another node leads and serves
          a partition that it led. Records come meanwhile, at a moderate rate
killed    a node is ended with SIGKILL: the time until a partition that it led acknowledges the next record
"""

import argparse
import json
import os
import pathlib
import re
import subprocess
import sys
import threading
import time
from datetime import datetime
from typing import Iterator

from tests.fixture import harness
from tests.bench.failover import endless, one_round
from tests.fixture.harness import say

TOPIC = "steadiness"
GIVE_UP_S = 60
READY = re.compile(r"^(\S+) info leader is ready group=(\d+) ")


class Compiler:
    """Compiles one file of this project again and again; use as a context manager."""

    COMMAND = [os.environ.get("CXX", "c++"), "-std=c++23", "-O2", "-I.", "-Iinclude", "-c", "raft/replication.cc",
               "-o", os.devnull]

    def __enter__(self) -> "Compiler":
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._compile)
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping.set()
        self.thread.join()

    def _compile(self) -> None:
        while not self.stopping.is_set():
            subprocess.run(self.COMMAND, cwd=harness.ROOT, check=True, capture_output=True)


def leaderships(cluster: harness.Cluster) -> Iterator[tuple[float, int]]:
    """When a node began to lead and serve a group, and which, over all nodes."""
    for node in range(1, cluster.nodes + 1):
        log = cluster.members[node].log.read_text(errors="replace")
        for line in log.splitlines():
            if match := READY.match(line):
                yield datetime.fromisoformat(match.group(1)).timestamp(), int(match.group(2))


def busy(cluster: harness.Cluster, options: argparse.Namespace) -> tuple[int, dict[str, float]]:
    """How often a leader changed, and what the producer saw."""
    before = len(list(leaderships(cluster)))
    kafka = cluster.addresses("kafka")
    with Compiler():
        load = subprocess.run([harness.BIN / "kafka_load", "produce", "--bootstrap", kafka, "--topic", TOPIC,
                               "--round-robin", str(options.partitions),  # or some get no record for seconds
                               "--record-bytes", "1000", "--in-flight-bytes", str(64 << 20),
                               "--seconds", str(options.minutes * 60)], capture_output=True, text=True, check=False)
    if load.returncode not in (0, 1) or not load.stdout:
        harness.stop_with(f"the load ended with {load.returncode}: {load.stderr}")
    return len(list(leaderships(cluster))) - before, json.loads(load.stdout)


def silent(cluster: harness.Cluster, options: argparse.Namespace) -> list[float]:
    """Seconds without a leader that serves, of each partition whose leader was stopped."""
    times: list[float] = []
    producer = harness.Producer(cluster, TOPIC, endless(), 500, options.dir / "run", "silent", timeout=600)
    try:
        for _ in range(options.stops):
            harness.wait_until(lambda: cluster.caught_up(TOPIC, options.partitions), GIVE_UP_S, "all replicas")
            leaders = cluster.wait_for_leaders(TOPIC, options.partitions)
            node = max(range(1, cluster.nodes + 1), key=list(leaders.values()).count)
            led = list(leaders.values()).count(node)
            stopped = time.time()
            cluster.signal(node, harness.PAUSE)
            try:
                def taken_over(since: float = stopped) -> list[float]:
                    # Group 0 is the controller's.
                    return sorted(at - since for at, group in leaderships(cluster) if group != 0 and at >= since)
                times += harness.wait_until(lambda: len(found := taken_over()) >= led and found, GIVE_UP_S,
                                            "new leaders")[:led]
            finally:
                cluster.signal(node, harness.RESUME)
            time.sleep(2)  # until the node that was stopped has heard who leads
    finally:
        producer.finish()
    return times


def killed(cluster: harness.Cluster, options: argparse.Namespace) -> list[float]:
    """Seconds from each kill to the next acknowledgement."""
    producer = harness.Producer(cluster, TOPIC, endless(), 2000, options.dir / "run", "killed", timeout=600)
    try:
        harness.wait_until(lambda: len(producer.acks) > 1000, GIVE_UP_S, "a flow of acknowledgements")
        return [one_round(cluster, producer, number % options.partitions, TOPIC)[1]
                for number in range(options.stops)]
    finally:
        producer.finish()


def measure(programs: pathlib.Path, options: argparse.Namespace) -> dict[str, str]:
    """One column of the table."""
    with harness.Cluster(options.dir / "cluster", offset=options.offset, programs=programs) as cluster:
        cluster.partitions = options.partitions
        cluster.run("topic", "create", TOPIC, "--partitions", str(options.partitions), "--replicas", "3")
        cluster.wait_for_leaders(TOPIC, options.partitions)
        changes, load = busy(cluster, options)
        times = silent(cluster, options)
        kills = killed(cluster, options)
    return {"changes of leader under full load": str(changes),
            "longest time without an acknowledgement": f"{load['longest_gap_ms'] / 1000:.1f} s",
            "records that failed": str(load["failed"]),
            "MB/s": f"{load['mb_per_s']:.0f}",
            "silent leader replaced, median": f"{harness.percentile(times, 0.5) * 1000:.0f} ms",
            "silent leader replaced, slowest": f"{max(times) * 1000:.0f} ms of {len(times)}",
            "kill -9 to the next record, median": f"{harness.percentile(kills, 0.5) * 1000:.0f} ms"}


def main() -> int:
    parser = argparse.ArgumentParser(prog="measure.sh steadiness", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=10, help="of full load")
    parser.add_argument("--stops", type=int, default=10, help="of nodes, and as many kills")
    parser.add_argument("--partitions", type=int, default=12)
    parser.add_argument("--against", type=pathlib.Path, help="folder with the programs of another release")
    parser.add_argument("--dir", type=pathlib.Path, default=harness.ROOT / "build" / "steadiness")
    parser.add_argument("--offset", type=int, default=600, help="of the ports, as for cluster.sh")
    options = parser.parse_args()

    columns = {"this release": measure(harness.BIN, options)}
    if options.against:
        columns["the other"] = measure(options.against.resolve(), options)
    say(f"commit {harness.commit()}, {options.minutes:g} minutes of full load, {options.stops} stops, "
        f"{options.partitions} partitions of 3 replicas")
    say(f"{'':42}" + "".join(f"{name:>18}" for name in columns))
    for row in next(iter(columns.values())):
        say(f"{row:42}" + "".join(f"{column[row]:>18}" for column in columns.values()))
    return 0


if __name__ == "__main__":
    sys.exit(main())
