"""The two libraries of the Python bank behind one interface: our package, and stock librdkafka (confluent-kafka).

A session is one transactional producer, and for a clerk also a member of the clerks' group. Both libraries speak the
consumer protocol, so their clerks share that group. One thread uses a session.
"""

import abc
import argparse
import contextlib
import logging
import time
from collections.abc import Iterator

import confluent_kafka
import jangada

from tests.chaos.bank_check import PYTHON_BANK, Seen
from tests.fixture.abandon import send_offsets_or_abandon

GROUP = "chaos-python-clerks"
TRANSACTION_SECONDS = 20
ABORT_ATTEMPT_SECONDS = 1
POLL_SECONDS = 0.2
MOST_POLLED = 500

class Broken(Exception):
    """The session cannot go on, and a new one must take its place. Its text is a code, a colon and a sentence."""

class Killed(Broken):
    """The producer got a fatal error, although its transaction had not timed out and it had no successor."""

class Session(abc.ABC):
    """Its constructor and all calls but `close` may raise Broken."""

    is_suspect = False  # a request may still be under way, so the producer must not begin another transaction

    @abc.abstractmethod
    def poll(self) -> list[Seen]:
        """Entries of the ledger. The next transaction commits their offsets; after an abort they come again."""

    @abc.abstractmethod
    def begin(self) -> None: ...

    @abc.abstractmethod
    def send(self, topic: str, partition: int, value: str) -> None: ...

    @abc.abstractmethod
    def await_deliveries(self, seconds: float) -> bool:
        """Whether every record got its answer within that time."""

    @abc.abstractmethod
    def commit(self) -> str:
        """The transaction's fate, as the library reports it."""

    @abc.abstractmethod
    def abort(self) -> None:
        """Does not flush."""

    @abc.abstractmethod
    def close(self) -> None: ...

def seen_of(record: jangada.Record) -> Seen:
    return Seen(record.topic, record.partition, record.offset, (record.value or b"").decode(errors="replace"))

class PackageSession(Session):
    def __init__(self, options: argparse.Namespace, transactional_id: str, is_clerk: bool) -> None:
        self._client = jangada.Client(options.grpc)
        self._deliveries: list[jangada.Delivery] = []
        try:
            self._producer = jangada.Producer(self._client, transactional_id=transactional_id,
                                              transaction_timeout=TRANSACTION_SECONDS)
        except jangada.JangadaError as error:
            self.close()
            raise self._ending(error) from None
        self._consumer = jangada.Consumer(self._client, GROUP, PYTHON_BANK.ledger, auto_commit=False,
                                          incremental=True) if is_clerk else None

    @staticmethod
    def _ending(error: jangada.JangadaError) -> Broken:
        return (Broken if error.retriable else Killed)(f"{error.code}: {error}")

    @contextlib.contextmanager
    def _translating(self) -> Iterator[None]:
        try:
            yield
        except jangada.JangadaError as error:
            raise self._ending(error) from None

    def poll(self) -> list[Seen]:
        assert self._consumer
        with self._translating():
            return [seen_of(record) for record in self._consumer.poll(POLL_SECONDS, MOST_POLLED)]

    def begin(self) -> None:
        self._deliveries = []
        with self._translating():
            self._producer.begin_transaction(self._consumer)

    def send(self, topic: str, partition: int, value: str) -> None:
        with self._translating():
            self._deliveries.append(self._producer.send(topic, value, partition=partition))

    def await_deliveries(self, seconds: float) -> bool:
        deadline = time.monotonic() + seconds
        while not all(one.done() for one in self._deliveries) and time.monotonic() < deadline:
            time.sleep(min(seconds, 0.01))
        return all(one.done() for one in self._deliveries)

    def commit(self) -> str:
        try:
            self._producer.commit_transaction()
        except jangada.JangadaError as error:
            logging.warning("commit: %s: %s", error.code, error)
            if error.code == "PRODUCER_FENCED":
                raise self._ending(error) from None
            return "unknown" if error.maybe_done else "aborted"
        return "committed"

    def abort(self) -> None:
        with self._translating():
            self._producer.abort_transaction()

    def close(self) -> None:
        with contextlib.suppress(jangada.JangadaError, TimeoutError):
            self._client.close(timeout=5)

class LibrdkafkaSession(Session):
    """It has the library's default settings, and keeps its producer after aborts and broken connections."""

    def __init__(self, options: argparse.Namespace, transactional_id: str, is_clerk: bool) -> None:
        self._began = time.monotonic()
        self._uncopied: list[Seen] = []
        self._consumer = None
        self._producer = confluent_kafka.Producer({
            "bootstrap.servers": options.kafka, "transactional.id": transactional_id,
            "transaction.timeout.ms": TRANSACTION_SECONDS * 1000})
        with self._translating():
            self._producer.init_transactions(TRANSACTION_SECONDS)
        if is_clerk:
            self._consumer = confluent_kafka.Consumer({
                "bootstrap.servers": options.kafka, "group.id": GROUP, "group.protocol": "consumer",
                "enable.auto.commit": False, "auto.offset.reset": "earliest"})
            self._consumer.subscribe([PYTHON_BANK.ledger], on_revoke=self._forget, on_lost=self._forget)

    def _forget(self, _: confluent_kafka.Consumer, partitions: list[confluent_kafka.TopicPartition]) -> None:
        gone = {one.partition for one in partitions}
        self._uncopied = [entry for entry in self._uncopied if entry.partition not in gone]

    def _has_timed_out(self) -> bool:
        """The library gives a request up a little before its transaction's time-out."""
        return time.monotonic() - self._began > TRANSACTION_SECONDS - 1

    @contextlib.contextmanager
    def _translating(self) -> Iterator[None]:
        try:
            yield
        except confluent_kafka.KafkaException as failure:
            error = failure.args[0]
            is_killed = (error.fatal() or error.code() == error._FATAL) and not self._has_timed_out()
            raise (Killed if is_killed else Broken)(f"{error.name()}: {error.str()}") from None
        finally:
            # A request that timed out may fall into the next transaction (docs/reference/kafka.md, KAFKA-17754).
            self.is_suspect = self._has_timed_out()

    def poll(self) -> list[Seen]:
        assert self._consumer is not None
        # One message at a time, so that `_forget` finds every record that came before a rebalance.
        while len(self._uncopied) < MOST_POLLED:
            if (message := self._consumer.poll(0 if self._uncopied else POLL_SECONDS)) is None:
                break
            if error := message.error():
                # The library does not ask again for offsets that a former coordinator has refused, and would stay idle.
                raise (Killed if error.fatal() else Broken)(f"{error.name()}: {error.str()}")
            self._uncopied.append(Seen(message.topic(), message.partition(), message.offset(),
                                       (message.value() or b"").decode(errors="replace")))
        return list(self._uncopied)

    def begin(self) -> None:
        self._began = time.monotonic()
        with self._translating():
            self._producer.begin_transaction()

    def send(self, topic: str, partition: int, value: str) -> None:
        with self._translating():
            self._producer.produce(topic, value, partition=partition)

    def await_deliveries(self, seconds: float) -> bool:
        deadline = time.monotonic() + seconds
        with self._translating():
            while len(self._producer) > 0 and (left := deadline - time.monotonic()) > 0:
                self._producer.poll(min(left, 0.01))
        return len(self._producer) == 0

    def _send_offsets(self, consumer: confluent_kafka.Consumer) -> None:
        ends = {entry.partition: entry.offset + 1 for entry in self._uncopied}
        offsets = [confluent_kafka.TopicPartition(PYTHON_BANK.ledger, *end) for end in ends.items()]
        member = consumer.consumer_group_metadata()
        if not send_offsets_or_abandon(self._producer, offsets, member, TRANSACTION_SECONDS):
            raise Broken("BLOCKED: send_offsets_to_transaction has outlasted its timeout")

    def commit(self) -> str:
        with self._translating():
            try:
                if self._consumer is not None:
                    self._send_offsets(self._consumer)
                self._producer.commit_transaction(TRANSACTION_SECONDS)
            except confluent_kafka.KafkaException as failure:
                # After a time-out the library also asks for an abort where the commit has taken effect.
                if not failure.args[0].txn_requires_abort() or self._has_timed_out():
                    raise
                logging.warning("commit: %s", failure)
                self.abort()
                return "aborted"
        self._uncopied = []
        return "committed"

    def abort(self) -> None:
        # Short attempts, because each drops the records that wait to be sent again; one long call would wait for them.
        with self._translating():
            while True:
                try:
                    return self._producer.abort_transaction(ABORT_ATTEMPT_SECONDS)
                except confluent_kafka.KafkaException as failure:
                    error = failure.args[0]
                    if error.code() == error.INVALID_TXN_STATE:
                        # The library aborts also where its request to add partitions has failed. The coordinator's last
                        # transaction is then the one before; if that was committed it refuses, as Kafka does.
                        raise Broken(f"{error.name()}: {error.str()}") from None
                    if not error.retriable() or self._has_timed_out():
                        raise

    def close(self) -> None:
        self._producer.purge()
        if self._consumer is not None:
            with contextlib.suppress(confluent_kafka.KafkaException):
                self._consumer.close()

SESSIONS = dict(zip(PYTHON_BANK.apis, (PackageSession, LibrdkafkaSession), strict=True))
