"""The feature `exactly-once`: a program works through a stream of payments while nodes and the program are killed.

The program's action `transform` reads TOPIC in the group TOPIC-group and writes TOPIC-out in transactions, for ever. A
source connector reads the file FOLDER/payments.txt instead; FOLDER outlives the kills. Payments keep coming, and each
kill is aimed: the program is paused until it is caught with records in an open transaction. First that transaction's
coordinator is killed, then the program together with the leader of those records. In the end the committed records
must be those of the model, each once and in order, and the group must have no lag. kcat is the reader that judges.
"""

import collections
import itertools
import json
import pathlib
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple, Self

from tests.fixture import harness
from tests.interop.program import SECONDS, Failed, Program, Words

ACCOUNTS = 20
RATE = 100       # payments a second
PROGRESS = 100   # so many results must be committed before, between and after the kills
MOST_KILLS = 4   # of the program: a commit that is already on its way outlives a kill
POLL_SECONDS = 0.3

Pair = tuple[str, str]  # a key and a value


class Record(NamedTuple):
    partition: int
    offset: int
    key: str
    value: str


def payments() -> Iterator[Pair]:
    return ((f"account-{number % ACCOUNTS}", f"payment-{number}") for number in itertools.count())


def in_capitals(given: Iterable[Pair]) -> list[Pair]:
    return [(key, value.upper()) for key, value in given]


def counted(given: Iterable[Pair]) -> list[Pair]:
    """Each value is followed by the number of its key's payments so far."""
    counts = collections.defaultdict(lambda: itertools.count(1))
    return [(key, f"{value} {next(counts[key])}") for key, value in given]


def without_keys(given: Iterable[Pair]) -> list[Pair]:
    return [("", value) for _, value in given]


def judge(expected: list[Pair], got: list[Pair]) -> None:
    """Raises Failed unless each expected result is there once, nothing else is, and each key's are in order."""
    counts = collections.Counter(got)
    faults = {"came twice": [pair for pair, count in counts.items() if count > 1],
              "should not be there": sorted(counts.keys() - set(expected)),
              "are missing": [pair for pair in expected if pair not in counts]}
    for fault, pairs in faults.items():
        if pairs:
            raise Failed(f"{len(pairs)} of {len(expected)} results {fault}, the first: {pairs[0]}")
    for wanted, found in zip(*(sorted(pairs, key=lambda pair: pair[0]) for pairs in (expected, got)), strict=True):
        if wanted != found:
            raise Failed(f"the results of the key {wanted[0]!r} are out of order: {found[1]} precedes {wanted[1]}")


def read(stage: Any, topic: str, isolation: str = "read_committed") -> list[Record]:
    """All that the topic shows now."""
    printed = subprocess.run(["kcat", "-b", stage.bootstrap(), "-t", topic, "-C", "-e", "-E", "-q", "-o", "beginning",
                              "-X", f"isolation.level={isolation}", "-X", "fetch.wait.max.ms=10",
                              "-f", r"%p\t%o\t%k\t%s\n"], capture_output=True, text=True, timeout=SECONDS, check=True)
    rows = (line.split("\t") for line in printed.stdout.splitlines())
    return [Record(int(partition), int(offset), key, value) for partition, offset, key, value in rows]


class TopicFeed:
    """Payments that keep coming into a topic."""

    partitions = 4  # of the payments, and of the results

    def __init__(self, stage: Any, topic: str, folder: pathlib.Path) -> None:
        stage.cluster.run("topic", "create", topic, "--partitions", str(self.partitions), "--replicas", "3")
        self.cluster, self.topic = stage.cluster, topic
        records = ((key.encode(), value.encode()) for key, value in payments())
        self.producer = harness.Producer(stage.cluster, topic, records, RATE, folder, "payments")

    def stop(self) -> int:
        """How many payments there are."""
        if self.producer.finish() != 0:
            raise Failed(f"the payments were not taken: {self.producer.errors()}")
        return self.producer.fed

    def is_used_up(self) -> bool:
        printed = self.cluster.run("group", "describe", f"{self.topic}-group", "-o", "json", check=False)
        lags = [row["lag_records"] for row in json.loads(printed or "{}").get("partitions", [])]
        return len(lags) >= self.partitions and all(lag == 0 for lag in lags)


class FileFeed:
    """Payments that keep coming into a file, a value a line."""

    partitions = 1  # records without keys keep their order only in one

    def __init__(self, _stage: Any, _topic: str, folder: pathlib.Path) -> None:
        self.file = (folder / "payments.txt").open("w", buffering=1)
        self.written = 0
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._write)
        self.thread.start()

    def _write(self) -> None:
        with self.file:
            for _, value in payments():
                self.file.write(value + "\n")
                self.written += 1
                if self.stopping.wait(1 / RATE):
                    return

    def stop(self) -> int:
        """How many payments there are."""
        self.stopping.set()
        self.thread.join()
        return self.written

    def is_used_up(self) -> bool:
        """A file does not know how far it was read."""
        return True


class Work(NamedTuple):
    """Where a program finds its payments, and the model of what it makes of them."""

    feed: type[TopicFeed] | type[FileFeed]
    model: Callable[[Iterable[Pair]], list[Pair]]


LOOP = Work(TopicFeed, in_capitals)
WORK = {"kafka-streams": Work(TopicFeed, counted), "kafka-connect": Work(FileFeed, without_keys)}


class Worker:
    """The program through all its starts, and what the cluster shows of its work."""

    def __init__(self, stage: Any, words: Words, topic: str, folder: pathlib.Path) -> None:
        self.stage, self.words, self.results = stage, words, f"{topic}-out"
        self.environment = {"BOOTSTRAP": stage.bootstrap(), "TOPIC": topic, "FOLDER": str(folder)}
        self.program = Program(words, "transform", self.environment)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.program.kill()

    def start(self) -> None:
        self.program = Program(self.words, "transform", self.environment)

    def wait_for(self, condition: Callable[[], Any], what: str) -> Any:
        deadline = time.monotonic() + SECONDS
        while not (answer := condition()):
            if self.program.process.poll() is not None:
                raise Failed(f"it ended with {self.program.end()} before {what}: {self.program.last_error()}")
            if time.monotonic() > deadline:
                raise Failed(f"waited in vain until {what}; last on stderr: {self.program.last_error()}")
            time.sleep(POLL_SECONDS)
        return answer

    def committed(self) -> list[Record]:
        return read(self.stage, self.results)

    def wait_for_progress(self, when: str) -> None:
        """Waits until results are committed that are written from now on."""
        before = set(read(self.stage, self.results, "read_uncommitted"))
        self.wait_for(lambda: len(set(self.committed()) - before) >= PROGRESS, f"it committed results {when}")

    def transactions(self) -> list[dict[str, Any]]:
        """Those that have not ended among the results."""
        listed = json.loads(self.stage.cluster.run("transaction", "list", "-o", "json"))["transactions"]
        return [one for one in listed if any(place["topic"] == self.results for place in one["partitions"])]

    def pause_in_transaction(self) -> tuple[int, set[Record]]:
        """Leaves the program paused; the coordinator of its open transaction, and the records in it."""
        def caught() -> tuple[int, set[Record]] | None:
            self.program.signal(signal.SIGSTOP)
            written = read(self.stage, self.results, "read_uncommitted")
            last = {record.partition: record.offset for record in self.committed()}
            unstable = {record for record in written if record.offset > last.get(record.partition, -1)}
            ongoing = [one for one in self.transactions() if one["state"] == "ongoing"]
            if unstable and ongoing:
                return ongoing[0]["coordinator"], unstable
            self.program.signal(signal.SIGCONT)
            return None
        return self.wait_for(caught, "it was caught in a transaction")


def kill_coordinator(stage: Any, worker: Worker) -> None:
    coordinator, _ = worker.pause_in_transaction()
    stage.kill(coordinator)
    worker.program.signal(signal.SIGCONT)
    worker.wait_for_progress("after its coordinator was killed")
    stage.mend()


def kill_program_and_leader(stage: Any, worker: Worker) -> set[Record]:
    """The records that the program left behind, and that nobody committed."""
    for _ in range(MOST_KILLS):
        _, unstable = worker.pause_in_transaction()
        worker.program.kill()
        stage.kill_leader(worker.results, min(unstable).partition)
        worker.start()
        worker.wait_for_progress("after it was killed")
        stage.mend()
        if left := unstable - set(worker.committed()):
            return left
    raise Failed(f"{MOST_KILLS} kills of the program left no aborted record")


def play_in(stage: Any, work: Work, words: Words, topic: str, folder: pathlib.Path) -> None:
    stage.cluster.run("topic", "create", f"{topic}-out", "--partitions", str(work.feed.partitions), "--replicas", "3")
    feed = work.feed(stage, topic, folder)
    try:
        with Worker(stage, words, topic, folder) as worker:
            worker.wait_for_progress("at first")
            kill_coordinator(stage, worker)
            aborted = kill_program_and_leader(stage, worker)
            expected = work.model(itertools.islice(payments(), feed.stop()))
            worker.wait_for(feed.is_used_up, "its group had no lag")
            worker.wait_for(lambda: len(worker.committed()) >= len(expected), f"{len(expected)} results were there")
            worker.wait_for(lambda: not worker.transactions(), "its last transaction had ended")
    finally:
        feed.stop()
    committed = worker.committed()
    judge(expected, [(record.key, record.value) for record in committed])
    if aborted & set(committed):
        raise Failed(f"a transaction of the killed program was committed later: {min(aborted & set(committed))}")


def play(stage: Any, name: str, words: Words, topic: str) -> None:
    """`stage` is an interop.Stage, and `name` is the client's. Raises Failed."""
    with tempfile.TemporaryDirectory(prefix="jangada-interop-") as folder:
        play_in(stage, WORK.get(name, LOOP), words, topic, pathlib.Path(folder))
