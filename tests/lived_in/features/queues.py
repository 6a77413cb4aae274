"""Queues: workers keep accepting plain and transactional records, and a queue without workers keeps its accepted,
dead and delayed ones."""

import collections
import contextlib
import functools
from datetime import timedelta

import jangada

from tests.fixture.local_cluster import wait_until
from tests.lived_in.client_thread import PATIENCE, ClientThread
from tests.lived_in.connection import Connection
from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.features.orders import ORDERS
from tests.lived_in.features.transfers import DEBITS
from tests.lived_in.history import Fate, Record
from tests.lived_in.readers import from_python

TOPICS = [ORDERS, DEBITS]
BUSY, IDLE, MAILS, LETTERS = "shop.packers", "shop.mailers", "shop.mails", "shop.dead-mails"
WORKERS = 2
CLOSE_SECONDS = 10


class Worker:
    def __init__(self, queues: "Queues", connection: Connection) -> None:
        self._queues = queues
        self._client = connection.python()
        self._worker = jangada.Worker(self._client, BUSY, TOPICS, max_in_flight=100)

    def work(self) -> None:
        settlements = []
        while len(settlements) < 1_000 and (job := self._worker.poll(0 if settlements else 0.1)):
            record_id = from_python(job.record).id
            self._queues.received.add(record_id)
            settlements.append((record_id, job.ack()))
        for record_id, settlement in settlements:
            with contextlib.suppress(jangada.JangadaError, TimeoutError):  # the record may come again
                settlement.result(CLOSE_SECONDS)
                self._queues.accepted.append(record_id)

    def flush(self) -> None:
        """`work` has waited for the answers."""

    def close(self) -> None:
        with contextlib.suppress(jangada.JangadaError):  # its node may be down
            self._client.close(timeout=CLOSE_SECONDS)


class Queues(Feature):
    def build(self) -> None:
        self.received: set[int | None] = set()
        self.accepted: list[int | None] = []  # once for each answer
        self._kept = 0  # so many of those survive the next loss
        self._workers: list[ClientThread[Worker]] = []
        self._build_idle_queue()
        self._workers = [ClientThread(f"{BUSY}-{number}", lambda: Worker(self, self.cluster.connection()), Worker.work)
                         for number in range(WORKERS)]
        self.cluster.consumers += self._workers

    def _build_idle_queue(self) -> None:
        self.cluster.create_topic(MAILS, 1, "retention.ms=-1")
        self.cluster.do("topic", "create", LETTERS, "--partitions", "1")
        self.cluster.fill(MAILS, 4)
        self.cluster.do("queue", "create", IDLE, MAILS, "--dead-letters", LETTERS)
        with self.cluster.connection().python() as client, jangada.Worker(client, IDLE, MAILS) as worker:
            delay = functools.partial(jangada.Job.retry, delay=timedelta(days=300))
            reject = functools.partial(jangada.Job.reject, reason="no address")
            for settle, job in zip((jangada.Job.ack, reject, delay, jangada.Job.ack), worker, strict=False):
                settle(job).result(PATIENCE)

    def before_procedure(self) -> None:
        for thread in self._workers[:1]:
            thread.request_reconnect()

    def on_positions_kept(self) -> None:
        self._kept = len(self.accepted)

    def on_records_lost(self) -> None:
        del self.accepted[self._kept:]
        self._kept = 0

    def check(self, stored: list[Record]) -> None:
        if not self._workers:
            return
        ids = {record.id for record in stored if record.topic in TOPICS}
        wait_until(lambda: ids <= self.received, PATIENCE, f"{BUSY} to get all records")
        writes = self.cluster.history.writes
        aborted = [one for one in list(self.received) if one is None or writes[one].outcome.fate is Fate.ABORTED]
        expect_equal(aborted, [], f"aborted records that {BUSY} got")
        twice = [one for one, count in collections.Counter(list(self.accepted)).items() if count > 1]
        expect_equal(twice, [], f"records that {BUSY} has accepted twice")
        wait_until(lambda: self._idle_queue() == (2, 1, 1, 0, 1), PATIENCE, f"{IDLE} to be as it was")

    def _idle_queue(self) -> tuple[int, ...]:
        queue = self.cluster.json("queue", "describe", IDLE)
        letters = self.cluster.do("consume", LETTERS).splitlines()
        return (*(queue[count] for count in ("accepted_total", "dead", "delayed", "waiting")), len(letters))
