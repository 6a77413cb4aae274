"""How the costs of three nodes grow with the number of partitions, each of 3 replicas and holding a record.

A cluster with --base partitions and then one with --partitions go through the same steps:

creation         one CreateTopics request, until every partition has a leader; the median of --rounds new clusters
idle             processor time and memory while no client is connected
rolling restart  each node is stopped and started, until it is ready and leads its partitions again
failover         from kill -9 of the controller's leader until both other nodes name a live leader for every partition

Creation, rolling restart and memory may grow as the partitions do, idle processor time may double, and the failover
may take 5 s. At the end every partition must append a record behind its first. Exit 1: one of these does not hold.
"""

import argparse
import contextlib
import dataclasses
import os
import re
import statistics
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence

from tests.bench import kafka_bulk
from tests.fixture import harness
from tests.fixture.harness import say
from tests.fixture.local_cluster import Cluster

IDLE_RATIO = 2
FAILOVER_SECONDS = 5
PATIENCE_SECONDS = 300
IDLE = "idle CPU a node, % of a core"
FAILOVER = "failover, s"


def wait(condition: Callable[[], bool], pause: float, what: str) -> None:
    """Polls slowly: each question costs the nodes a walk over their partitions."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {PATIENCE_SECONDS} s in vain for {what}")
        time.sleep(pause)


@dataclasses.dataclass
class Run:
    cluster: Cluster
    partitions: int
    figures: dict[str, float] = dataclasses.field(default_factory=dict)

    def running(self) -> list[int]:
        return [number for number, node in self.cluster.members.items() if node.runs()]

    def cpu_seconds(self) -> float:
        """Of all nodes, those that have ended included."""
        clocks = [(~self.cluster.pid(node) << 3) | 2 for node in self.running()]  # as clock_getcpuclockid does
        return sum(map(time.clock_gettime, clocks)) + os.times().children_user + os.times().children_system

    @contextlib.contextmanager
    def timed(self, step: str) -> Iterator[None]:
        began, cpu = time.monotonic(), self.cpu_seconds()
        yield
        self.figures[f"{step}, s"] = time.monotonic() - began
        self.figures[f"{step}, CPU s of all nodes"] = self.cpu_seconds() - cpu

    def page(self, node: int, path: str) -> str:
        """Empty unless the node answers with 200."""
        try:
            with urllib.request.urlopen(f"http://{self.cluster.address(node, 'http')}{path}", timeout=30) as answer:
                return str(answer.read().decode())
        except OSError:
            return ""

    def gauge(self, node: int, name: str) -> float:
        found = re.search(rf"^{name} (\S+)$", self.page(node, "/metrics"), re.MULTILINE)
        return float(found[1]) if found else 0

    def await_share(self, node: int) -> None:
        wait(lambda: bool(self.page(node, "/readyz")), 0.05, f"node {node} to be ready")
        wait(lambda: self.gauge(node, "jangada_leaders") >= self.partitions // 3, 0.5, f"node {node} to lead its share")

    def create(self, per_topic: int) -> None:
        topics = {f"t{first}": min(per_topic, self.partitions - first)
                  for first in range(0, self.partitions, per_topic)}
        with self.timed("creation"):
            kafka_bulk.create_topics(self.cluster.port("kafka"), topics, replicas=3)

    def append_to_all(self) -> dict[kafka_bulk.Partition, int]:
        offsets: dict[kafka_bulk.Partition, int] = {}

        def append_to_the_rest() -> bool:
            for node in self.running():
                port = self.cluster.port("kafka", node)
                offsets.update(kafka_bulk.produce(port, (one for one, leader in kafka_bulk.leaders(port).items()
                                                         if leader == node and one not in offsets)))
            return len(offsets) == self.partitions
        wait(append_to_the_rest, 0.5, "every partition to take a record")
        return offsets

    def idle(self, settle: float, seconds: float) -> None:
        time.sleep(settle)
        cpu = self.cpu_seconds()
        time.sleep(seconds)
        self.figures[IDLE] = (self.cpu_seconds() - cpu) / seconds / 3 * 100
        self.figures["memory a node, MiB"] = sum(harness.process_cost(self.cluster.pid(node))[1]
                                                 for node in self.running()) / 3

    def rolling_restart(self) -> None:
        with self.timed("rolling restart"):
            for node in self.running():
                self.cluster.restart(node, wait=False)
                self.await_share(node)

    def failover(self) -> None:
        victim = max(self.running(), key=lambda node: self.gauge(node, "jangada_controller_leads"))
        others = set(self.running()) - {victim}
        began = time.monotonic()
        self.cluster.kill(victim)
        wait(lambda: all(set(kafka_bulk.leaders(self.cluster.port("kafka", node)).values()) <= others
                         for node in others), 0.1, "new leaders")
        self.figures[FAILOVER] = time.monotonic() - began


def measure(partitions: int, options: argparse.Namespace) -> dict[str, float]:
    with Cluster() as cluster:
        run = Run(cluster, partitions)
        run.create(options.per_topic)
        for node in run.running():
            run.await_share(node)
        first = run.append_to_all()
        if "idle" not in options.skip:
            run.idle(options.settle, options.seconds)
        if "rolling" not in options.skip:
            run.rolling_restart()
        run.failover()
        lost = [one for one, offset in run.append_to_all().items() if offset <= first[one]]
        if lost:
            raise RuntimeError(f"{len(lost)} partitions lost an acknowledged record, among them {lost[0]}")
        cluster.kill(*run.running())
        return run.figures


def create_once(partitions: int, per_topic: int) -> dict[str, float]:
    with Cluster() as cluster:
        run = Run(cluster, partitions)
        run.create(per_topic)
        cluster.kill(*run.running())
        return run.figures


def medians(runs: Sequence[dict[str, float]]) -> dict[str, float]:
    return {name: statistics.median(run[name] for run in runs) for name in runs[0]}


def report(base: dict[str, float], large: dict[str, float], growth: float) -> bool:
    """Prints a row for each figure; whether all are within their bounds."""
    verdicts = []
    for name, value in large.items():
        ratio = value / base[name]
        allowed = IDLE_RATIO if name == IDLE else growth
        holds = value <= FAILOVER_SECONDS if name == FAILOVER else ratio <= allowed
        bound = f"{FAILOVER_SECONDS} s" if name == FAILOVER else f"{allowed:.3g} times"
        say(f"{name:36}{base[name]:9.2f}{value:9.2f}{ratio:8.1f}   {bound:11}{'holds' if holds else 'MISSED'}")
        verdicts.append(holds)
    return all(verdicts)


def main() -> int:
    parser = argparse.ArgumentParser(prog="measure.sh partitions", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--base", type=int, default=1_000, help="partitions of the small cluster (%(default)s)")
    parser.add_argument("--partitions", type=int, default=10_000, help="of the large one (%(default)s)")
    parser.add_argument("--per-topic", type=int, default=1_000, help="partitions of each topic (%(default)s)")
    parser.add_argument("--rounds", type=int, default=15, help="of creation (%(default)s)")
    parser.add_argument("--settle", type=float, default=8, help="seconds of rest before idle is measured (%(default)s)")
    parser.add_argument("--seconds", type=float, default=20, help="for which it is measured (%(default)s)")
    parser.add_argument("--skip", nargs="+", choices=["idle", "rolling"], default=[], help="steps to leave out")
    options = parser.parse_args()
    if not 0 < options.base < options.partitions:
        parser.error("--base must be at least 1 and less than --partitions")
    if min(options.per_topic, options.rounds, options.seconds) <= 0 or options.settle < 0:
        parser.error("--per-topic, --rounds and --seconds must be positive, and --settle must not be negative")

    say(f"commit {harness.commit()}, three nodes, 3 replicas, topics of {options.per_topic} partitions")
    try:
        sizes = options.base, options.partitions
        # The small creation takes a tenth of a second, so one slow sync would decide its ratio.
        rounds = [[create_once(size, options.per_topic) for size in sizes] for _ in range(options.rounds)]
        base, large = (measure(size, options) | medians([one[i] for one in rounds]) for i, size in enumerate(sizes))
    except (RuntimeError, OSError) as error:
        print(f"measure.sh partitions: {error}", file=sys.stderr)
        return 1
    say(f"{'partitions':36}{options.base:9}{options.partitions:9}   ratio   at most")
    return 0 if report(base, large, options.partitions / options.base) else 1


if __name__ == "__main__":
    sys.exit(main())
