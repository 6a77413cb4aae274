"""The loads of `scripts/bench.sh --against kafka --only queues`: Java's share consumers work through a topic that was
filled before (tests/bench/kafka/QueueLoad.java). A load is a generator that pauses after each round, so that the
systems can take turns."""

import contextlib
import pathlib
import subprocess
import threading
import time
from collections.abc import Iterator

from tests.bench.comparison_loads import GIGA, LOAD_SECONDS, PARTITIONS, Loads
from tests.bench.everyday_loads import REPLICAS, Rounds
from tests.bench.rival_kafka import TEMPLATES, Kafka, java
from tests.fixture.local_cluster import listens, wait_until

JOB_BYTES = 200
JOBS_A_SECOND = 500_000  # that the topic has for a round; a faster round ends early
FILL_SECONDS = 600
WORKERS = {"bulk": PARTITIONS, "single": 32}  # by load
SYSTEMS = 2  # they share the disk's space, and the time to warm up


class QueueLoads(Loads):
    client: subprocess.Popen[str]
    log: pathlib.Path

    @contextlib.contextmanager
    def started(self, jars: pathlib.Path, log: pathlib.Path) -> Iterator[None]:
        """Starts the nodes and the client, which fills the topic."""
        self.system.start()
        wait_until(lambda: all(map(listens, self.system.ports)), 180, "the nodes to listen")
        fitting = self.options.space_gb * GIGA / SYSTEMS / REPLICAS / JOB_BYTES
        jobs = int(min(JOBS_A_SECOND * self.options.seconds, fitting))
        command = [*java(jars, ()), *map(str, (TEMPLATES / "QueueLoad.java", self.system.bootstrap(), jobs, JOB_BYTES))]
        self.log = log
        with log.open("w") as errors, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                       stderr=errors, text=True) as self.client:
            try:
                self.next_line(FILL_SECONDS)
                yield
            finally:
                self.client.kill()

    def next_line(self, seconds: float = LOAD_SECONDS) -> str:
        assert self.client.stdout
        watchdog = threading.Timer(seconds + self.options.seconds, self.client.kill)
        watchdog.start()
        try:
            line = self.client.stdout.readline()
        finally:
            watchdog.cancel()
        if not line:
            raise RuntimeError(f"the client ended, or took too long; its log is {self.log}")
        return line

    def run_round(self, load: str) -> tuple[float, float]:
        """Records a second, and the nodes' processor time in µs a record."""
        print(load, WORKERS[load], self.options.seconds, file=self.client.stdin, flush=True)
        self.next_line()
        before = self.cpu()
        records, seconds = map(float, self.next_line().split())
        cpu = self.cpu() - before
        self.next_line()
        return records / seconds, cpu / records * 1e6

    def rounds(self, load: str) -> Rounds:
        """Both systems are warmed up by Kafka's rule, since the client's compiler needs that too."""
        costs = self.found.setdefault(f"queue {load} warm-up cpu", [])
        deadline = time.monotonic() + self.options.warmup_seconds / SYSTEMS / len(WORKERS)
        while not costs or (not Kafka.is_warm(costs) and time.monotonic() < deadline):
            costs.append(self.run_round(load)[1])
        yield
        for _ in range(self.options.rounds):
            rate, cost = self.run_round(load)
            self.note(f"queue {load} rate", rate)
            self.note(f"queue {load} cpu", cost)
            yield
