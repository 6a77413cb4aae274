"""Producers of both APIs behind one interface. They note in the history all that they send and all that they are told.

An error that the client library does not handle itself is raised. One thread uses a producer.
"""

import abc
import contextlib
import functools
import itertools
import time
from collections.abc import Callable
from typing import Any, TypeVar

import confluent_kafka
import jangada

from tests.fixture.abandon import CLOSE_SECONDS, call_or_abandon
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.connection import Connection
from tests.lived_in.history import Fate, History, Outcome, Write, new_transaction

TRANSACTION_SECONDS = 900  # the longest that a node allows: a transaction stays open through a whole procedure
# A producer that outlives a restore may get no answer at all: librdkafka ignores a leader whose epoch is lower than one
# that it has seen. Its application gives up after so many seconds.
SURVIVOR_PATIENCE = 5
_instances = itertools.count()
T = TypeVar("T")


class Producer(abc.ABC):
    def __init__(self, history: History, name: str) -> None:
        self._history = history
        self._created_at = time.monotonic()
        self._name = f"{name}#{next(_instances)}"
        self._transaction: Outcome | None = None
        self._errors: list[object] = []  # of records outside transactions

    def send(self, topic: str, partition: int, key: bytes | None, value: bytes | None) -> None:
        self._raise_errors()
        self._send(self._history.add(self._name, topic, partition, key, value, self._transaction))

    def flush(self) -> None:
        """Waits until each record is acknowledged or has failed."""
        self._flush()
        self._raise_errors()

    def begin(self) -> None:
        self._transaction = new_transaction()
        self._begin()

    def commit(self) -> bool:
        """False: the transaction is aborted, and the producer can go on."""
        assert self._transaction
        self._transaction.fate = Fate.UNKNOWN
        if not self._commit():
            self._transaction.fate = Fate.ABORTED
            return False
        self._transaction.acknowledge()
        return True

    def _on_answer(self, write: Write, is_transactional: bool, offset: int | None, error: object) -> None:
        write.offset = offset
        if is_transactional:
            return  # the commit reports an error
        if error:
            self._errors.append(error)
        else:
            write.outcome.acknowledge()

    def _patience(self) -> float:
        lost_at = self._history.lost_at
        return SURVIVOR_PATIENCE if lost_at is not None and self._created_at < lost_at else PATIENCE

    def _raise_errors(self) -> None:
        if self._errors:
            raise RuntimeError(f"{len(self._errors)} records of {self._name} failed: {self._errors[0]}")

    @abc.abstractmethod
    def abort(self) -> None: ...

    @abc.abstractmethod
    def close(self) -> None:
        """Does not wait for answers."""

    @abc.abstractmethod
    def _send(self, write: Write) -> None: ...

    @abc.abstractmethod
    def _flush(self) -> None: ...

    @abc.abstractmethod
    def _begin(self) -> None: ...

    @abc.abstractmethod
    def _commit(self) -> bool: ...


def retry(call: Callable[[float], T], patience: Callable[[], float] = lambda: PATIENCE) -> T:
    """Repeats a transactional call of librdkafka while its error says so."""
    start = time.monotonic()
    while True:
        try:
            return call(SURVIVOR_PATIENCE)
        except confluent_kafka.KafkaException as error:
            if not error.args[0].retriable() or time.monotonic() > start + patience():
                raise


class KafkaProducer(Producer):
    """Stock librdkafka, idempotent."""

    def __init__(self, history: History, connection: Connection, name: str, transactional: bool = False,
                 settings: dict[str, Any] | None = None) -> None:
        super().__init__(history, name)
        kind = ({"transactional.id": name, "transaction.timeout.ms": 1000 * TRANSACTION_SECONDS} if transactional
                else {"enable.idempotence": True})
        self._settings = {**connection.librdkafka(), "client.id": name, **kind, **(settings or {})}
        self._producer = confluent_kafka.Producer(self._settings)
        self._producer.list_topics(timeout=PATIENCE)  # or the first record waits a second for the metadata
        if transactional:
            retry(self._producer.init_transactions)

    def _send(self, write: Write) -> None:
        is_transactional = self._transaction is not None

        def on_delivery(error: object, message: confluent_kafka.Message) -> None:
            self._on_answer(write, is_transactional, None if error else message.offset(), error)
        self._producer.produce(write.topic, write.value, write.key, write.partition, on_delivery=on_delivery,
                               headers=write.headers)
        self._producer.poll(0)

    def _flush(self) -> None:
        start = time.monotonic()
        while left := self._producer.flush(1):
            if time.monotonic() > start + self._patience():
                raise TimeoutError(f"{left} records of {self._name} got no answer")

    def _begin(self) -> None:
        self._producer.begin_transaction()

    def _commit(self) -> bool:
        try:
            retry(self._producer.commit_transaction, self._patience)
        except confluent_kafka.KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            self.abort()
            return False
        return True

    def abort(self) -> None:
        try:
            retry(self._producer.abort_transaction, self._patience)
        except confluent_kafka.KafkaException as error:
            if error.args[0].code() != confluent_kafka.KafkaError.INVALID_TXN_STATE:
                raise
            # The coordinator never heard of the transaction, and takes this for an abort of the last commit
            # (docs/reference/kafka.md). The comparison still demands that none of its records is committed.
            self.close()
            self._producer = confluent_kafka.Producer(self._settings)
            retry(self._producer.init_transactions, self._patience)

    def close(self) -> None:
        self._producer.purge()
        call_or_abandon(lambda: delattr(self, "_producer"), CLOSE_SECONDS)


class PythonProducer(Producer):
    """Our Python package."""

    def __init__(self, history: History, connection: Connection, name: str, transactional: bool = False) -> None:
        super().__init__(history, name)
        self._client = connection.python()
        try:
            self._producer = jangada.Producer(self._client, transactional_id=name if transactional else None,
                                              transaction_timeout=TRANSACTION_SECONDS)
        except BaseException:
            self._client.close()
            raise

    def _send(self, write: Write) -> None:
        delivery = self._producer.send(write.topic, write.value, key=write.key, headers=write.headers,
                                       partition=write.partition)
        delivery.add_done_callback(functools.partial(self._on_delivery, write, self._transaction is not None))

    def _on_delivery(self, write: Write, is_transactional: bool, delivery: jangada.Delivery) -> None:
        error = delivery.exception()
        self._on_answer(write, is_transactional, None if error else delivery.result().offset, error)

    def _flush(self) -> None:
        self._producer.flush(PATIENCE)

    def _begin(self) -> None:
        self._producer.begin_transaction()

    def _commit(self) -> bool:
        try:
            self._producer.commit_transaction()
        except jangada.JangadaError as error:
            if error.maybe_done or not error.retriable:
                raise
            return False
        return True

    def abort(self) -> None:
        self._producer.abort_transaction()

    def close(self) -> None:
        with contextlib.suppress(jangada.JangadaError):  # it may be fenced, or its node down
            self._client.close(timeout=1)


PRODUCERS: dict[str, Callable[..., Producer]] = {"kafka": KafkaProducer, "python": PythonProducer}
