"""The features of queues, which are Kafka's share groups (KIP-932).

`queues` is played by each client's own program, and `tools-queues` by Kafka's tools. `queues-shared` is played here,
once for all clients: their workers share one queue while jobs keep coming, and workers and nodes are killed.

A program's action `queue-worker` works in the queue TOPIC on the topic TOPIC, at BOOTSTRAP (Kafka) or
JANGADA_BOOTSTRAP, and leaves when a line comes on stdin. It works for WORK_MS on what it has got, and then does what
each record's value says:

  accept, reject    just that
  retry             releases the record at its first delivery, and accepts it later
  fail              always releases it

All workers append to the file JOURNAL:

  NAME got PARTITION OFFSET
  NAME accepting PARTITION OFFSET   before the acceptance is sent
  NAME accepted PARTITION OFFSET    after it was answered without an error
"""

import collections
import contextlib
import functools
import itertools
import json
import pathlib
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, Self

from tests.fixture import harness, python_clients
from tests.interop.program import SECONDS, Failed, Program, Words

SHARED = "queues-shared"
FEATURES = {
    "queues": "a share group: implicit and explicit acknowledgements, delivery counts",
    SHARED: "these clients share one queue, while workers and nodes are killed",
}
CLIENTS = ("java-4", "confluent-kafka", "franz-go")
PARTITIONS = 6
PROGRESS = 10  # each worker must accept so many new jobs after each step
WORK_MS = 20
LEAST_WORKERS = 3
DELIVERY_LIMIT = 5
JOBS = ("accept",) * 16 + ("retry", "retry", "reject", "fail")  # in turn
SETTINGS = {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": str(DELIVERY_LIMIT),
            "share.record.lock.duration.ms": "5000", "share.heartbeat.interval.ms": "1000",
            "share.session.timeout.ms": "10000", "share.retry.backoff.ms": "0"}

Place = tuple[int, int]  # a partition and an offset


def own_workers() -> dict[str, Words]:
    """Programs with the action `queue-worker` that use Jangada's own clients, by name. They join the stock clients."""
    return {"jangada": [python_clients.with_clients(), pathlib.Path(__file__).with_name("own_worker.py")]}


class Letter(NamedTuple):
    place: Place
    deliveries: int


class Judge:
    """Takes the journal line by line, and at last the dead letters. Raises Failed for a broken promise."""

    def __init__(self) -> None:
        self.accepted: dict[Place, str] = {}  # and by which worker
        self.accepting: dict[Place, str] = {}
        self.deliveries: collections.Counter[Place] = collections.Counter()
        self.last_events: dict[str, str] = {}

    def take(self, line: str) -> None:
        name, event, partition, offset = line.split()
        place = (int(partition), int(offset))
        self.last_events[name] = event
        if event == "got":
            self.deliveries[place] += 1
        elif event == "accepting":
            self.accepting[place] = name
        elif place in self.accepted:
            raise Failed(f"the record {place} has two answered acceptances: by {self.accepted[place]} and {name}")
        else:
            self.accepted[place] = name

    def finish(self, jobs: Mapping[Place, str], letters: Sequence[Letter], counted_as_accepted: int) -> None:
        """A kill may swallow the answer to an acceptance, so the queue's own count must confirm those."""
        dead = collections.Counter(letter.place for letter in letters)
        faults = {
            "were never produced": (self.deliveries.keys() | dead.keys()) - jobs.keys(),
            "are neither accepted nor dead": jobs.keys() - self.accepting.keys() - dead.keys(),
            "are both accepted and dead": self.accepted.keys() & dead.keys(),
            "have two dead letters": {place for place, count in dead.items() if count > 1},
            "died before their last delivery": {letter.place for letter in letters if letter.deliveries < DELIVERY_LIMIT
                                                and jobs.get(letter.place) != "reject"}}
        for fault, places in faults.items():
            if places:
                raise Failed(f"{len(places)} of {len(jobs)} records {fault}, the first: {min(places)}")
        if counted_as_accepted + len(dead) != len(jobs):
            raise Failed(f"the queue has accepted {counted_as_accepted} of {len(jobs)} records; {len(dead)} are dead")


class Queue(contextlib.ExitStack):
    """The workers of one queue, and a producer that goes on."""

    rate = 200  # jobs a second
    settings = SETTINGS

    def __init__(self, stage: Any, topic: str) -> None:
        super().__init__()
        self.stage, self.topic, self.target = stage, topic, f"dlq.{topic}"
        self.judge = Judge()
        self.workers: dict[str, Program] = {}
        self.numbers = itertools.count(1)
        self.unfinished_line = ""

    def __enter__(self) -> Self:
        cluster = self.stage.cluster
        cluster.run("topic", "create", self.topic, "--partitions", str(PARTITIONS), "--replicas", "3")
        cluster.run("topic", "create", self.target, "--partitions", "2", "--replicas", "3",
                    "--config", "errors.deadletterqueue.group.enable=true")
        self._configure()
        folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="jangada-interop-")))
        self.journal = folder / "journal"
        self.journal.touch()
        self.reader = self.enter_context(self.journal.open())
        records = zip(self.keys(), map(str.encode, itertools.cycle(JOBS)), strict=True)
        self.producer = harness.Producer(cluster, self.topic, records, self.rate, folder, "jobs")
        self.callback(self.producer.finish)
        return self

    def _configure(self) -> None:
        self.stage.cluster.run("queue", "create", self.topic, self.topic, "--dead-letters", self.target,
                               *(f"--set={name}={value}" for name, value in self.settings.items()))

    def keys(self) -> Iterator[bytes]:
        return (b"%d" % number for number in itertools.count())

    def progress(self) -> Mapping[Place, str]:
        """The jobs that are done, and by which worker."""
        return self.judge.accepted

    def read_journal(self) -> None:
        *lines, self.unfinished_line = (self.unfinished_line + self.reader.read()).split("\n")
        for line in lines:
            self.judge.take(line)

    def wait_for(self, condition: Callable[[], Any], what: str) -> None:
        deadline = time.monotonic() + SECONDS
        while True:
            self.read_journal()
            if condition():
                return
            for name, worker in self.workers.items():
                if worker.process.poll() is not None:
                    raise Failed(f"{name} ended with {worker.end()} before {what}: {worker.last_error()}")
            if time.monotonic() > deadline:
                said = {name: worker.last_error() for name, worker in self.workers.items()}
                raise Failed(f"waited in vain until {what}; last on stderr: {said}")
            time.sleep(0.1)

    def wait_for_progress(self, when: str) -> None:
        """Until each worker has accepted jobs that are produced from now on, and each partition has given some."""
        old = set(self.jobs())

        def fresh() -> list[tuple[int, str]]:
            return [(place[0], name) for place, name in self.progress().items() if place not in old]

        def has_worked(name: str) -> bool:
            return sum(by == name for _, by in fresh()) >= PROGRESS
        for name in self.workers:
            self.wait_for(functools.partial(has_worked, name), f"{name} accepted new jobs {when}")
        self.wait_for(lambda: len({partition for partition, _ in fresh()}) == PARTITIONS,
                      f"new jobs of each partition were accepted {when}")

    def join(self, client: str, words: Words) -> str:
        """Returns the worker's name."""
        name = f"{client}#{next(self.numbers)}"
        self.workers[name] = Program(words, "queue-worker", {
            "BOOTSTRAP": self.stage.bootstrap(), "TOPIC": self.topic,
            "JANGADA_BOOTSTRAP": self.stage.cluster.addresses(), "NAME": name, "JOURNAL": str(self.journal),
            "WORK_MS": str(WORK_MS)})
        self.callback(self.workers[name].kill)
        return name

    def kill_at_work(self, name: str) -> None:
        """Pauses the worker until it is caught with records that it has not settled."""
        def caught() -> bool:
            self.workers[name].signal(signal.SIGSTOP)
            self.read_journal()
            if self.judge.last_events.get(name) == "got":
                return True
            self.workers[name].signal(signal.SIGCONT)
            return False
        self.wait_for(caught, f"{name} was caught at work")
        self.workers.pop(name).kill()

    def leave(self, name: str) -> None:
        worker = self.workers.pop(name)
        worker.answer()
        self.wait_for(lambda: worker.process.poll() is not None, f"{name} had left")
        if worker.end() != 0:
            raise Failed(f"{name} did not leave in order: {worker.last_error()}")

    def jobs(self) -> dict[Place, str]:
        """Those that the producer has had acknowledged. It counts its lines from 1."""
        return {(partition, offset): JOBS[(line - 1) % len(JOBS)]
                for _, partition, offset, line in list(self.producer.acks)}

    def counts(self) -> collections.Counter[str]:
        """The queue's records by state, from the metrics of all nodes."""
        counts: collections.Counter[str] = collections.Counter()
        pattern = rf'^jangada_queue_(\w+)_records{{.*queue="{re.escape(self.topic)}".*}} (\S+)$'
        for node in self.stage.cluster.members:
            for state, value in re.findall(pattern, self.stage.cluster.page(node, "/metrics"), re.MULTILINE):
                counts[state] += int(float(value))
        return counts

    def letters(self) -> list[Letter]:
        printed = subprocess.run(["kcat", "-b", self.stage.bootstrap(), "-t", self.target, "-C", "-e", "-E", "-q", "-J",
                                  "-o", "beginning"], capture_output=True, text=True, timeout=SECONDS, check=True)
        letters = []
        for line in printed.stdout.splitlines():
            words = json.loads(line)["headers"]
            headers = dict(zip(words[::2], words[1::2], strict=True))
            partition, offset, deliveries = (int(headers[f"__dlq.errors.{name}"])
                                             for name in ("partition", "offset", "delivery.count"))
            letters.append(Letter((partition, offset), deliveries))
        return letters

    def finish(self) -> str:
        """Judges the run when the queue has finished all jobs. Returns a summary."""
        if self.producer.finish() != 0:
            raise Failed(f"the jobs were not taken: {self.producer.errors()}")
        jobs = self.jobs()
        counts: collections.Counter[str] = collections.Counter()

        def is_used_up() -> bool:
            nonlocal counts
            counts = self.counts()
            return counts["accepted"] + counts["dead"] == len(jobs) and not any(
                counts[state] for state in ("waiting", "in_flight", "delayed", "dying"))
        try:
            self.wait_for(is_used_up, f"the queue had finished its {len(jobs)} records")
        except Failed as failure:
            raise Failed(f"{failure}; its counts: {dict(counts)}") from None
        for name in list(self.workers):
            self.leave(name)
        letters = self.letters()
        self.judge.finish(jobs, letters, counts["accepted"])
        return (f"{len(jobs)} jobs in {self.judge.deliveries.total()} deliveries: {counts['accepted']} accepted "
                f"({len(self.judge.accepted)} with an answer), {len(letters)} dead")


def play_shared(stage: Any, programs: Mapping[str, Words], topic: str) -> str:
    """`stage` is an interop.Stage, and `programs` has those of the stock clients. Returns a summary; raises Failed."""
    programs = {**programs, **own_workers()}
    clients = list(itertools.islice(itertools.cycle(programs), max(LEAST_WORKERS, len(programs))))
    nodes = list(stage.cluster.members)
    with Queue(stage, topic) as queue:
        names = [queue.join(client, programs[client]) for client in clients]
        queue.wait_for_progress("at first")
        # Each node has its turn, so the coordinator and the leaders of jobs and dead letters are all hit.
        for client, name, node in zip(clients, names, itertools.cycle(nodes)):
            stage.kill(node)
            queue.wait_for_progress(f"after node {node} was killed")
            queue.kill_at_work(name)
            queue.join(client, programs[client])
            stage.mend()
            queue.wait_for_progress(f"after {name} was killed")
        for node in nodes:
            stage.kill(node)
        stage.cluster.start()
        stage.mend()
        queue.wait_for_progress("after all nodes were killed")
        return queue.finish()
