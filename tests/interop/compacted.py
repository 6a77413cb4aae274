"""The features of compacted topics.

`compacted`: a client reads a partition with thinned batches of every codec, gaps, tombstones and aborted transactions.
Its action `offsets` reads committed records from each offset below END up to the last one, with FETCH_BYTES a fetch,
and prints "START OFFSET KEY VALUE" for each; the value of a tombstone is "null". Our own command line does the same.

`restore`: a framework is killed, the topics that hold its state are compacted, and it goes on from them alone.
"""

import contextlib
import itertools
import json
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from tests.fixture import harness
from tests.interop import exactly_once
from tests.interop.program import SECONDS, Failed, Program, Words

FEATURES = {
    "compacted": "a compacted partition from every offset: thinned batches, gaps, tombstones, aborts",
    "restore": "restores its state from compacted topics",
}
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
FETCH_BYTES = (100, 1 << 20)  # a batch a fetch, and all in one
TOMBSTONE = "null"


class Written(NamedTuple):
    offset: int
    key: str
    value: str
    committed: bool


class Fixture:
    """A partition, and the model of what is left of it."""

    def __init__(self, stage: Any, topic: str) -> None:
        self.stage, self.topic = stage, topic
        self.written: list[Written] = []
        self.end = self.clean_point = 0

    def lines(self, keys: tuple[str, ...], committed: bool = True) -> str:
        """A key that begins with "-" is deleted. The values are long enough to be worth compressing."""
        text = ""
        for key in keys:
            value = "" if key.startswith("-") else f"at-{self.end}-" + "abc" * 60
            self.written.append(Written(self.end, key.lstrip("-"), value or TOMBSTONE, committed))
            self.end += 1
            text += f"{key.lstrip('-')}:{value}\n"
        return text

    def batch(self, codec: str, *keys: str) -> None:
        subprocess.run(["kcat", "-b", self.stage.bootstrap(), "-t", self.topic, "-P", "-K:", "-Z", "-z", codec,
                        "-X", "linger.ms=60000", "-X", f"batch.num.messages={len(keys)}",
                        "-X", "enable.idempotence=true"], input=self.lines(keys), text=True, timeout=SECONDS,
                       check=True)

    @contextlib.contextmanager
    def transaction(self, commit: bool, *keys: str) -> Iterator[None]:
        """Its records are in the log when the block begins, and its marker when the block has ended."""
        words = [*self.stage.cluster.command(), "produce", self.topic, "--transaction", "--key-separator", ":"]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              text=True) as writer:
            try:
                print(self.lines(keys, commit), end="", file=writer.stdin, flush=True)
                self.await_end()
                yield
                if not commit:
                    writer.send_signal(signal.SIGINT)
                    writer.wait(SECONDS)
                writer.communicate(timeout=SECONDS)
            finally:
                writer.kill()
        self.end += 1
        self.await_end()

    def await_end(self) -> None:
        def end() -> int:
            described = json.loads(self.stage.cluster.run("topic", "describe", self.topic, "-o", "json"))
            return described["partitions"][0]["end"]
        harness.wait_until(lambda: end() == self.end, 60, f"offset {self.end}")

    def write(self) -> None:
        self.stage.cluster.run("topic", "create", self.topic, "--replicas", "3", "--set", "cleanup.policy=compact")
        self.batch("none", "hot", "deleted")  # the log begins with a gap
        for codec in CODECS:  # each loses its first, a middle and its last record
            self.batch(codec, "hot", f"{codec}-1", "hot", f"{codec}-2", "hot")
        with self.transaction(True, "hot", "paid", "hot"), self.transaction(False, "gzip-1", "never"):
            self.batch("lz4", "hot", "hot")
        self.batch("zstd", "-deleted", "hot")
        self.batch("snappy", "hot", "-lz4-2")
        with self.transaction(False, "paid"):  # a marker is the last below the clean point
            pass
        self.stage.cluster.run("topic", "compact", self.topic, "--wait")
        self.clean_point = self.end
        with self.transaction(False, "zstd-1", "never"):
            self.batch("gzip", "none-1", "hot")
        self.batch("none", "last")

    def expected(self) -> list[str]:
        committed = [one for one in self.written if one.committed]
        last = {one.key: one.offset for one in committed if one.offset < self.clean_point}
        left = [one for one in committed if one.offset >= self.clean_point or last[one.key] == one.offset]
        return [f"{start} {one.offset} {one.key} {one.value}"
                for start in range(self.end) for one in left if one.offset >= start]

    def judge(self, got: list[str], who: str) -> None:
        for wanted, found in itertools.zip_longest(self.expected(), got, fillvalue="nothing"):
            if wanted != found:
                raise Failed(f"{who} printed '{found[:40]}' in place of '{wanted[:40]}'")

    def read_with_ours(self) -> list[str]:
        return [f"{start} {one['offset']} {one['key']} {one['value'] or TOMBSTONE}" for start in range(self.end)
                for one in map(json.loads, self.stage.cluster.run("consume", self.topic, "--from", str(start),
                                                                  "-o", "json").splitlines())]


_fixtures: list[Fixture] = []  # all clients of a run read the same one


def fixture_of(stage: Any, topic: str) -> Fixture:
    if not _fixtures:
        fixture = Fixture(stage, topic)
        fixture.write()
        fixture.judge(fixture.read_with_ours(), "jangada consume")
        _fixtures.append(fixture)
    return _fixtures[0]


def read_from_every_offset(stage: Any, words: Words, topic: str) -> None:
    fixture = fixture_of(stage, topic)
    for fetch_bytes in FETCH_BYTES:
        program = Program(words, "offsets", {"BOOTSTRAP": stage.bootstrap(), "TOPIC": fixture.topic,
                                             "END": str(fixture.end), "FETCH_BYTES": str(fetch_bytes)})
        deadline = time.monotonic() + SECONDS
        try:
            got = list(iter(lambda: program.next_line(deadline), None))  # noqa: B023 (it is called at once)
            if program.end() != 0:
                raise Failed(program.last_error())
        finally:
            program.kill()
        fixture.judge(got, f"with {fetch_bytes} bytes a fetch it")


def compact_state(stage: Any, topic: str) -> int:
    """How many records the framework's own topics lose."""
    listed = json.loads(stage.cluster.run("topic", "list", "-o", "json"))["topics"]
    endings = ("-changelog", "-configs", "-offsets", "-status")
    names = [one["topic"] for one in listed if one["topic"].startswith(topic) and one["topic"].endswith(endings)]
    before = sum(len(exactly_once.read(stage, name)) for name in names)
    for name in names:
        stage.cluster.run("topic", "compact", name, "--wait")
    return before - sum(len(exactly_once.read(stage, name)) for name in names)


def connector_records(stage: Any, topic: str) -> list[exactly_once.Record]:
    return [one for one in exactly_once.read(stage, f"{topic}-configs") if one.key.startswith("connector-")]


def restore(stage: Any, name: str, words: Words, topic: str, folder: pathlib.Path) -> None:
    work = exactly_once.WORK[name]
    stage.cluster.run("topic", "create", f"{topic}-out", "--partitions", str(work.feed.partitions), "--replicas", "3")
    feed = work.feed(stage, topic, folder)
    try:
        with exactly_once.Worker(stage, words, topic, folder) as worker:
            for _ in range(3):
                worker.wait_for_progress("at first")
            worker.program.kill()
            if compact_state(stage, topic) <= 0:
                raise Failed("compaction removed nothing of its state")
            if name == "kafka-streams":
                shutil.rmtree(folder / f"{topic}-group")
            connector = connector_records(stage, topic) if name == "kafka-connect" else []
            worker.start()
            worker.wait_for_progress("from its compacted topics")
            if name == "kafka-connect" and (not connector or connector_records(stage, topic) != connector):
                raise Failed("the connector had to be created again")
            expected = work.model(itertools.islice(exactly_once.payments(), feed.stop()))
            worker.wait_for(lambda: len(worker.committed()) >= len(expected), f"{len(expected)} results were there")
    finally:
        feed.stop()
    exactly_once.judge(expected, [(record.key, record.value) for record in worker.committed()])


def play(stage: Any, name: str, words: Words, feature: str, topic: str) -> None:
    """`stage` is an interop.Stage, and `name` is the client's. Raises Failed."""
    if feature == "compacted":
        read_from_every_offset(stage, words, topic)
        return
    with tempfile.TemporaryDirectory(prefix="jangada-interop-") as folder:
        restore(stage, name, words, topic, pathlib.Path(folder))
