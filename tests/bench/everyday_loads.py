"""The loads of `scripts/bench.sh --against kafka --only everyday`: what services send, with default retention, so that
files grow. Each load has a topic of its own, which is deleted afterwards. A load is a generator that pauses after each
round, so that the systems can take turns."""

import concurrent.futures
import contextlib
import json
import mmap
import os
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from tests.bench.comparison_loads import GIGA, LOAD_SECONDS, PARTITIONS, RECORD_BYTES, Loads
from tests.bench.rival_kafka import Jangada, Kafka, java, run_tool
from tests.bench.rounds import repeat_for
from tests.fixture import harness
from tests.fixture.local_cluster import ENDS_WITH_US, wait_until

REPLICAS = 3
SLOW_PRODUCERS = 40
READERS = 4
TRICKLE_RECORDS_A_SECOND = 100
LAG_SECONDS = 10
LAGGED_RECORDS_A_SECOND = 50_000
TOUCHED_SHARE = 1.5  # of a round's space: the clients take memory too, and the host takes some back meanwhile
JAVA_RECORDS_A_SECOND = 25_000  # about; the tool knows no duration

Rounds = Iterator[None]


def take_turns(loads: Mapping[str, Rounds]) -> dict[str, Exception]:
    """Runs one round of each load in turn, so that a change of the machine's speed hits all alike. The order is
    reversed each time. Answers the failures; the other loads go on."""
    failures = {}
    names = list(loads)
    while names:
        for name in names.copy():
            os.sync()  # or this round would wait for what the last one has left unwritten
            try:
                next(loads[name])
            except StopIteration:
                names.remove(name)
            except Exception as error:
                names.remove(name)
                failures[name] = error
        names.reverse()
    return failures


def touch_free_memory(size: int) -> None:
    """Uses and frees so many bytes, and at most half of what is free. A virtual machine may give free pages back to its
    host. The first write to such a page costs ten times a write to the page cache, and chance would decide who pays."""
    size = min(size, os.sysconf("SC_AVPHYS_PAGES") * mmap.PAGESIZE // 2)
    mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


class EverydayLoads(Loads):
    topic_suffix = ""
    topic_options: Sequence[object] = ()

    @contextlib.contextmanager
    def topic(self, name: str, partitions: int = PARTITIONS) -> Iterator[str]:
        name += self.topic_suffix
        self.create(name, partitions, *self.topic_options)
        try:
            yield name
        except Exception:  # not after Ctrl-C, which has ended the nodes too
            self.system.drop(name)
            raise
        self.system.drop(name)

    def rounds(self) -> range:
        """Those below 0 do not count: a new kind of load sets Kafka's compiler to work again, and our nodes first
        fill their window of the page cache."""
        return range(-2 if isinstance(self.system, Kafka) else -1, self.options.rounds)

    def most_records(self, record_bytes: int) -> int:
        """Of one round."""
        return int(self.options.space_gb * GIGA / REPLICAS / len(self.rounds()) / record_bytes)

    def measure(self, figure: str, load: Callable[[], dict[str, float]], writes_much: bool = False) -> Rounds:
        """`load` answers its figures, and under "units" what the nodes' processor time is divided by."""
        for turn in self.rounds():
            if writes_much and turn >= 0 and self.options.touch_memory:
                touch_free_memory(int(TOUCHED_SHARE * self.options.space_gb * GIGA / self.options.rounds))
            before = self.cpu()
            found = load()
            found["cpu"] = (self.cpu() - before) / found.pop("units")
            if turn >= 0:
                for name, value in found.items():
                    self.note(f"{figure} {name}", value)
                yield

    def together(self, count: int, command: str, topic: str, *words: object) -> list[Any]:
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            return list(pool.map(lambda _: self.run(command, topic, *words), range(count)))

    def at_full_speed(self, figure: str, record_bytes: int, words: Sequence[object],
                      partitions: int = PARTITIONS) -> Rounds:
        def load() -> dict[str, float]:
            report = self.run("produce", topic, "--seconds", self.options.seconds, "--record-bytes", record_bytes,
                              "--records", self.most_records(record_bytes), *words)
            return {"speed": report["mb_per_s"], "units": report["acknowledged"] * record_bytes / GIGA}
        with self.topic(figure, partitions) as topic:
            yield from self.measure(figure, load, writes_much=True)
            self.note(f"{figure} memory", statistics.mean(harness.process_cost(pid)[1] for pid in self.system.pids()))

    def lone_records(self) -> Rounds:
        def load() -> dict[str, float]:
            sent = self.run("produce", topic, "--seconds", self.options.seconds, "--rate", 200, "--linger-ms", 0,
                            "--record-bytes", 200)
            return {"units": sent["acknowledged"] / 1e6}
        with self.topic("lone") as topic:
            yield from self.measure("lone", load)

    def to_a_consumer(self, rate: int) -> Rounds:
        def load() -> dict[str, float]:
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                followed = pool.submit(self.run, "follow", topic, "--seconds", self.options.seconds + 1)
                time.sleep(0.5)  # records from before the reader has its place are not timed
                sent = self.run("produce", topic, "--seconds", self.options.seconds, "--rate", rate, "--linger-ms", 0,
                                "--stamped")
                return {"p99": followed.result()["p99_ms"], "units": sent["acknowledged"] / 1e6}
        with self.topic(f"through-{rate}") as topic:
            yield from self.measure(f"through-{rate}", load)

    def kcat_consumer(self, topic: str) -> list[str]:
        words = self.system.conditions.kafka_load_options(self.system.certificates)
        return [*ENDS_WITH_US, "kcat", "-C", "-q", "-u", "-b", self.system.bootstrap(), "-t", topic, "-f", "\n",
                *(f"-X{key}={value}" for key, value in zip(words[1::3], words[2::3], strict=True))]

    def java_consumer(self, topic: str) -> list[str]:
        return [*java(self.options.jars, ()), "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server",
                self.system.bootstrap(), "--topic", topic, "--from-beginning", "--formatter-property",
                "print.value=false", "--formatter-property", "print.offset=true",
                *map(str, self.system.conditions.java_options(self.system.certificates))]

    def grpc_trickle(self, partitions: int) -> Rounds:
        """The command line reads through our C++ library. It has no certificate here."""
        if isinstance(self.system, Jangada) and not self.system.conditions.tls:
            cluster = self.system.cluster
            yield from self.trickle(f"grpc-trickle-{partitions}", partitions, lambda topic: [
                *ENDS_WITH_US, str(cluster.programs / "jangada"), "consume", topic, "--from", "beginning", "--follow",
                "-o", "json", "--bootstrap", cluster.addresses("grpc")])

    def trickle(self, figure: str, partitions: int, consumer: Callable[[str], list[str]]) -> Rounds:
        """A few records go to all partitions in turn. One consumer runs through all rounds, and prints a line for each
        record."""
        sent = 0

        def load(records: int = int(TRICKLE_RECORDS_A_SECOND * self.options.seconds),
                 rate: int = TRICKLE_RECORDS_A_SECOND) -> dict[str, float]:
            nonlocal sent
            self.run("produce", topic, "--records", records, "--rate", rate, "--record-bytes", 200, "--linger-ms", 0,
                     "--round-robin", partitions)
            sent += records
            wait_until(lambda: os.pread(printed.fileno(), 1 << 24, 0).count(b"\n") >= sent, LOAD_SECONDS,
                       "the consumer to print every record")
            return {"units": records / 1e6}

        with (self.topic(figure, partitions) as topic, tempfile.TemporaryFile() as printed,
              subprocess.Popen(consumer(topic), stdout=printed, stderr=subprocess.DEVNULL) as process):
            try:
                load(partitions, rate=0)  # once it has printed these, the consumer reads every partition
                yield from self.measure(figure, load)
            finally:
                process.kill()

    def slow_producers(self) -> Rounds:
        def load() -> dict[str, float]:
            reports = self.together(SLOW_PRODUCERS, "produce", topic, "--seconds", self.options.seconds, "--rate", 50,
                                    "--warmup-seconds", self.options.seconds / 4)
            return {"p99": statistics.median(one["p99_ms"] for one in reports),
                    "units": sum(one["acknowledged"] for one in reports) / 1e6}
        with self.topic("slow") as topic:
            yield from self.measure("slow", load)

    def readers(self) -> Rounds:
        def slowest(reports: list[Any]) -> float:
            return float(max(one["seconds"] for one in reports))

        def load() -> dict[str, float]:
            passes = repeat_for(self.options.seconds, lambda: self.together(READERS, "consume", topic), slowest)
            read = sum(one["bytes"] for reports in passes for one in reports)
            return {"speed": read / sum(map(slowest, passes)) / 1e6, "units": read / GIGA}
        with self.topic("readers") as topic:
            self.run("produce", topic, "--records", int(min(2, self.options.seconds / 5) * GIGA) // RECORD_BYTES)
            yield from self.measure("readers", load)

    def lagging_reader(self) -> Rounds:
        """It begins ten seconds after a producer, which goes on, and reads until it has what was there then."""
        for turn in range(self.options.rounds):
            with self.topic(f"lagging-{turn}") as topic, concurrent.futures.ThreadPoolExecutor(1) as pool:
                written = pool.submit(self.run, "produce", topic, "--rate", LAGGED_RECORDS_A_SECOND,
                                      "--seconds", LAG_SECONDS + 2, "--warmup-seconds", LAG_SECONDS)
                time.sleep(LAG_SECONDS)
                self.note("lagging speed", self.run("consume", topic)["mb_per_s"])
                self.note("lagging p99", written.result()["p99_ms"])
            yield

    def java(self) -> Rounds:
        records = int(JAVA_RECORDS_A_SECOND * self.options.seconds)

        def load() -> dict[str, float]:
            printed = run_tool(self.options.jars, "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server",
                               self.system.bootstrap(), "--topic", topic, "--num-records", str(records),
                               "--record-size", str(RECORD_BYTES), "--throughput", "-1",
                               *self.system.conditions.java_options(self.system.certificates), flags=())
            rate = float(re.findall(r"([0-9.]+) records/sec", printed)[-1])
            return {"speed": rate * RECORD_BYTES / 1e6, "units": records * RECORD_BYTES / GIGA}
        with self.topic("java") as topic:
            yield from self.measure("java", load, writes_much=True)

    def over_grpc(self, records: int, record_bytes: int, in_flight: int) -> Rounds:
        """Six producers, each with `in_flight` batches of so many records under way."""
        system = self.system
        if not isinstance(system, Jangada):
            return
        batches = ("--one-per-request",) if records == 1 else ("--batch-bytes", str(records * (record_bytes + 10) + 61))

        def load() -> dict[str, float]:
            report = json.loads(system.cluster.run(
                "bench", "produce", topic, "--producers", "6", "--record-bytes", str(record_bytes), *batches,
                "--linger", "1ms", "--in-flight", str(records * in_flight), "--warmup", "0",
                "--duration", f"{self.options.seconds:g}s", "-o", "json", timeout=self.options.seconds + 120))
            return {"requests": report["records"] / records / self.options.seconds,
                    "units": report["records"] * record_bytes / GIGA}
        with self.topic(f"grpc-{records}") as topic:
            yield from self.measure(topic, load, writes_much=records > 1)

    def steps(self) -> dict[str, Callable[[], Rounds]]:
        steps: dict[str, Callable[[], Rounds]] = {
            "large batches": lambda: self.at_full_speed("large", RECORD_BYTES, ()),
            # The table divides this by the last, and a machine's speed drifts.
            "gRPC, 250 records a batch": lambda: self.over_grpc(250, 1000, 16),
            "small keyed records": lambda: self.at_full_speed("keyed", 100, ("--keys", 1000, "--idempotent")),
            "text, lz4": lambda: self.at_full_speed("lz4", 300, ("--text", "--compression", "lz4")),
            "text, zstd": lambda: self.at_full_speed("zstd", 300, ("--text", "--compression", "zstd")),
            "lone records": self.lone_records,
            "200 records/s to a consumer": lambda: self.to_a_consumer(200),
            "2,000 records/s to a consumer": lambda: self.to_a_consumer(2000),
            "slow producers": self.slow_producers,
            "readers": self.readers,
            "a lagging reader": self.lagging_reader,
            "gRPC, single records": lambda: self.over_grpc(1, 200, 1),
            "gRPC, 16 records a batch": lambda: self.over_grpc(16, 1000, 1),
            "a consumer of 6 partitions": lambda: self.trickle("trickle-6", PARTITIONS, self.kcat_consumer),
            "a consumer of 1,000 partitions": lambda: self.trickle("trickle-1000", 1000, self.kcat_consumer),
            "gRPC, a consumer of 6 partitions": lambda: self.grpc_trickle(PARTITIONS),
            "gRPC, a consumer of 1,000 partitions": lambda: self.grpc_trickle(1000),
            "1,000 partitions": lambda: self.at_full_speed("many", RECORD_BYTES, ("--keys", 100_000), 1000)}
        if not self.options.jars:
            return steps
        return {"Java's producer": self.java, **steps,
                "Java's consumer of 2,000 partitions": lambda: self.trickle("trickle-2000", 2000, self.java_consumer)}


class SyncingLoads(EverydayLoads):
    """For a Kafka that EverydayLoads has warmed up: its topics sync every record, as all of Jangada's do."""

    topic_suffix = "-synced"
    topic_options = ("--config", "flush.messages", 1)

    def rounds(self) -> range:
        return range(self.options.rounds)

    def steps(self) -> dict[str, Callable[[], Rounds]]:
        return {title: load for title, load in super().steps().items() if not re.search("reader|consumer of", title)}
