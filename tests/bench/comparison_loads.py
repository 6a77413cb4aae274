"""The measurements of `scripts/bench.sh --against kafka`. Every system gets the same loads from the same generator
(tests/bench/kafka_load.cc); a plain file shows what the disk itself can do."""

import argparse
import contextlib
import json
import os
import pathlib
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

from tests.bench.rival_kafka import Jangada, Kafka
from tests.fixture import harness
from tests.fixture.local_cluster import BIN, ENDS_WITH_US, listens, wait_until

GIGA = 10 ** 9
RECORD_BYTES = 1024
PARTITIONS = 6
RETENTION = ("--config", "retention.bytes", 64 << 20)  # of a partition
FILL_SECONDS = 14  # until retention frees as much as is written
ROOM_SECONDS = 20  # for retention to make room
COMMIT_MS = 100
# A commit waits for all that is in flight, so that is little. With idempotence librdkafka has one batch of a partition
# under way, so batches are large.
COMMIT_LOAD = ("--in-flight-bytes", 8 << 20, "--batch-bytes", 1_000_000)
LOAD_SECONDS = 150  # that a load may take beyond its own duration


def used_bytes(folder: pathlib.Path) -> int:
    """Without spare segments, which the next records overwrite."""
    total = 0
    for parent, _, names in os.walk(folder):
        for name in (name for name in names if not name.endswith(".spare")):
            with contextlib.suppress(FileNotFoundError):  # retention has just deleted it
                total += os.stat(os.path.join(parent, name)).st_blocks * 512
    return total


def sync_times(folder: pathlib.Path, size: int, seconds: float) -> list[float]:
    """Seconds of each append of `size` bytes to a plain file, with its fdatasync. Writes up to 2 GB."""
    data = os.urandom(size)
    times: list[float] = []
    with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        end = time.monotonic() + seconds
        while (began := time.monotonic()) < end and len(times) * size < 2 * GIGA:
            file.write(data)
            os.fdatasync(file.fileno())
            times.append(time.monotonic() - began)
    return times


class Loads:
    """Puts loads on one cluster, and adds what it measures to `found`."""

    def __init__(self, system: Kafka | Jangada, found: dict[str, list[float]], options: argparse.Namespace) -> None:
        self.system = system
        self.found = found
        self.options = options
        self.partitions = 0
        self.disks: dict[str, pathlib.Path] = {}  # by topic

    def note(self, figure: str, value: float) -> None:
        self.found.setdefault(figure, []).append(value)

    def cpu(self) -> float:
        return float(sum(harness.process_cost(pid)[0] for pid in self.system.pids()))

    def run(self, command: str, topic: str, *words: object,
            meanwhile: Callable[[subprocess.Popen[str]], None] = lambda _: None) -> Any:
        """What kafka_load prints. `meanwhile` is called twice a second."""
        deadline = time.monotonic() + self.options.seconds + LOAD_SECONDS
        login = self.system.conditions.kafka_load_options(self.system.certificates)
        with subprocess.Popen([*ENDS_WITH_US, BIN / "kafka_load", command, "--bootstrap", self.system.bootstrap(),
                               "--topic", topic, *map(str, words), *login],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            try:
                while time.monotonic() < deadline:
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        out, errors = process.communicate(timeout=0.5)
                        if process.returncode != 0:
                            raise RuntimeError(f"kafka_load {command} {topic}: {errors.strip()[-500:]} {out.strip()}")
                        return json.loads(out or "null")
                    meanwhile(process)
            finally:
                process.kill()
        raise TimeoutError(f"kafka_load {command} {topic} did not end")

    def create(self, topic: str, partitions: int, *words: object) -> None:
        self.run("create", topic, "--partitions", partitions, *words)
        self.partitions += partitions

    def short_retention(self) -> tuple[object, ...]:
        """Kafka deletes whole segments, which are 1 GiB by default."""
        return RETENTION + (("--config", "segment.bytes", 128 << 20) if isinstance(self.system, Kafka) else ())

    def start(self, disks: dict[str, pathlib.Path]) -> None:
        """Starts the nodes, and creates these topics, each in its folder."""
        began = time.monotonic()
        self.system.start()
        wait_until(lambda: all(map(listens, self.system.ports)), 180, "the nodes to listen")
        self.create("first", 1)
        self.run("produce", "first", "--records", 1, "--linger-ms", 0)
        if "disk" in disks:
            self.note("start", (time.monotonic() - began) * 1000)
        self.disks = disks
        for topic in disks:
            syncs = ("--config", "flush.messages", 1) if topic == "synced" else ()
            self.create(topic, PARTITIONS, *(() if topic == "read" else self.short_retention()), *syncs)
        if isinstance(self.system, Kafka) and len(self.system.disks) > 1:
            self.system.place(disks, {topic: self.run("leaders", topic) for topic in disks})

    def flood(self, topic: str, *words: object) -> tuple[float, float]:
        """Produces at full speed, and ends early where the space is used up. MB/s, and the nodes' s/GB."""
        folder, space = self.disks[topic], self.options.space_gb * GIGA
        deadline = time.monotonic() + ROOM_SECONDS
        while used_bytes(folder) > 0.6 * space and time.monotonic() < deadline:
            time.sleep(0.25)
        if used_bytes(folder) > space:
            raise RuntimeError(f"retention leaves over {self.options.space_gb:g} GB in {folder}; raise --space-gb")

        def stop_when_full(process: subprocess.Popen[str]) -> None:
            if used_bytes(folder) > space:
                process.send_signal(signal.SIGUSR1)

        before = self.cpu()
        report = self.run("produce", topic, *words, meanwhile=stop_when_full)
        return report["mb_per_s"], (self.cpu() - before) / (report["acknowledged"] * RECORD_BYTES / GIGA)

    def warm_up(self, topic: str = "memory") -> None:
        """Kafka's compiler needs gigabytes."""
        costs = self.found.setdefault("warm-up cpu", [])
        deadline = time.monotonic() + self.options.warmup_seconds
        while not Kafka.is_warm(costs) and len(costs) < self.options.warmup_gb and time.monotonic() + 1 < deadline:
            costs.append(self.flood(topic, "--records", GIGA // RECORD_BYTES,
                                    "--seconds", deadline - time.monotonic())[1])

    def fill(self, topic: str) -> None:
        """Fills the caches and starts retention."""
        self.flood(topic, "--seconds", FILL_SECONDS)

    def produce(self, topic: str) -> None:
        self.fill(topic)
        for _ in range(self.options.rounds):
            speed, cost = self.flood(topic, "--seconds", self.options.seconds)
            self.note(f"{topic} produce", speed)
            self.note(f"{topic} produce cpu", cost)

    def small_requests(self) -> None:
        for _ in range(self.options.rounds):
            speed, _cost = self.flood("disk", "--seconds", self.options.seconds, "--linger-ms", 0,
                                      "--batch-records", 1, "--in-flight-bytes", 1000 * RECORD_BYTES)
            self.note("small", speed * 1e6 / RECORD_BYTES)

    def transactions(self) -> None:
        """Of one record each. The first run warms up; Kafka's compiler needs longer."""
        os.sync()
        words = ("--commit-ms", 0, "--linger-ms", 0, "--seconds")
        self.run("produce", "disk", *words, 3 * self.options.seconds if isinstance(self.system, Kafka) else 1)
        for _ in range(self.options.rounds):
            self.note("transactions", self.run("produce", "disk", *words, self.options.seconds)["transactions_per_s"])

    def produce_in_transactions(self) -> None:
        """In turns with the same producer outside transactions, so that a change of the machine's load hits both."""
        for _ in range(self.options.rounds):
            for figure, words in (("idempotent produce", ("--idempotent",)),
                                  ("transactional produce", ("--commit-ms", COMMIT_MS))):
                self.note(figure, self.flood("memory", "--seconds", self.options.seconds, *COMMIT_LOAD, *words)[0])

    def latency(self, topic: str, rate: int, linger_ms: int) -> None:
        os.sync()  # or it would wait for what earlier loads have left unwritten
        for turn in range(self.options.rounds):
            # A new kind of load sets Kafka's compiler to work again.
            warmup = 2 * self.options.seconds if turn == 0 and isinstance(self.system, Kafka) else 0.5
            report = self.run("produce", topic, "--seconds", warmup + self.options.seconds, "--warmup-seconds", warmup,
                              "--rate", rate, "--linger-ms", linger_ms)
            for quantile in ("p50", "p99"):
                self.note(f"{'memory ' if topic == 'memory' else ''}{rate} {quantile}", report[f"{quantile}_ms"])

    def consume(self) -> None:
        """Up to a gigabyte, which is more than Jangada caches. Two passes warm up."""
        self.flood("read", "--records", int(min(1, self.options.seconds / 5) * GIGA) // RECORD_BYTES)
        for turn in range(-2, self.options.rounds):
            before = self.cpu()
            report = self.run("consume", "read")
            if turn >= 0:
                self.note("consume", report["mb_per_s"])
                self.note("consume cpu", (self.cpu() - before) / (report["bytes"] / GIGA))

    def failover(self) -> None:
        """The longest wait between two acknowledgements of a partition whose leader is killed meanwhile."""
        leader = self.run("leaders", "first")[0]
        kill_at = [time.monotonic() + 3]

        def kill_once(_: object) -> None:
            if kill_at and time.monotonic() >= kill_at[0]:
                kill_at.clear()
                self.system.kill(leader)

        report = self.run("produce", "first", "--rate", 1000, "--seconds", 6, meanwhile=kill_once)
        self.note("failover", report["longest_gap_ms"])

    def many_partitions(self) -> None:
        self.create("many", 1000 - self.partitions)
        time.sleep(self.options.settle)
        self.note("memory", statistics.mean(harness.process_cost(pid)[1] for pid in self.system.pids()))

    def idle(self) -> None:
        before = self.cpu()
        time.sleep(self.options.seconds)
        self.note("idle cpu", (self.cpu() - before) / self.options.seconds * 100)
