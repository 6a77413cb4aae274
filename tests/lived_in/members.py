"""Members of consumer groups, of both APIs. They note what they receive and commit in the group's receipts.

A commit may fail while the group rebalances or its coordinator is away; the next one makes up for it.
A consumer of librdkafka whose threads deadlock is replaced: see tests/fixture/abandon.py.
"""

import contextlib
import functools
import re
from collections.abc import Callable
from typing import Any

import confluent_kafka
import jangada

from tests.fixture.abandon import call_unless_deadlocked
from tests.lived_in.comparison import Receipts
from tests.lived_in.connection import Connection
from tests.lived_in.history import Record
from tests.lived_in.readers import from_kafka, from_python

SESSION_SECONDS = 10  # a group waits so long for a member whose leaving was lost


def kafka_consumer(connection: Connection, group: str, settings: dict[str, Any]) -> confluent_kafka.Consumer:
    is_classic = settings.get("group.protocol") != "consumer"
    session = {"session.timeout.ms": 1000 * SESSION_SECONDS, "heartbeat.interval.ms": 500} if is_classic else {}
    return confluent_kafka.Consumer({**connection.librdkafka(), "group.id": group, "enable.auto.commit": False,
                                     "auto.offset.reset": "earliest", **session, **settings})


def poll_kafka(consumer: confluent_kafka.Consumer, replace: Callable[[], None]) -> confluent_kafka.Message | None:
    """The next record that has arrived. librdkafka recovers by itself from each error that is not fatal, but one: if
    its coordinator moves while it asks for the committed offsets, it stays idle, and `replace` must make a new one."""
    while (message := consumer.poll(0)) is not None and message.error():
        if message.error().code() == confluent_kafka.KafkaError._FATAL:
            raise confluent_kafka.KafkaException(message.error())
        if "Failed to fetch committed offset" in message.error().str():
            replace()
            return None
    if message is None:
        _await_main_thread(consumer)
    return message


def _await_main_thread(consumer: confluent_kafka.Consumer) -> None:
    """Blocks if the library's main thread is deadlocked, so that the deadlock is seen. A poll may just find nothing,
    and some other calls would block with the interpreter's lock held. An empty commit is refused without a request."""
    with contextlib.suppress(confluent_kafka.KafkaException):
        consumer.commit(offsets=[], asynchronous=False)


def close_kafka(consumer: confluent_kafka.Consumer) -> None:
    """Serves the rebalance that may wait, and drops the records. If `close` finds one, librdkafka can call back after
    the group has ended (its issues 4041 and 4884), and then waits for ever with the interpreter's lock held."""
    with contextlib.suppress(confluent_kafka.KafkaException):
        while (message := consumer.poll(0)) is not None and not message.error():
            pass
    consumer.close()


class KafkaMember:
    def __init__(self, receipts: Receipts, connection: Connection, name: str, group: str, topics: list[str],
                 settings: dict[str, Any]) -> None:
        self._receipts = receipts
        self._name = name
        self._uncommitted: dict[tuple[str, int], Record] = {}
        self._topics = topics
        self._new_consumer = functools.partial(kafka_consumer, connection, group, {"client.id": name, **settings})
        self._join()

    def _join(self) -> None:
        self._uncommitted.clear()
        self._consumer = self._new_consumer()
        self._consumer.subscribe(self._topics, on_assign=self._on_assign, on_revoke=self._on_revoke)

    def _replace(self) -> None:
        close_kafka(self._consumer)
        self._join()

    def _on_assign(self, _: object, partitions: list[confluent_kafka.TopicPartition]) -> None:
        for one in partitions:
            self._receipts.assign(self._name, one.topic, one.partition)

    def _on_revoke(self, _: object, partitions: list[confluent_kafka.TopicPartition]) -> None:
        for one in partitions:
            self._uncommitted.pop((one.topic, one.partition), None)

    def read(self) -> None:
        if not call_unless_deadlocked(self._read):
            self._join()

    def flush(self) -> None:
        if not call_unless_deadlocked(self._commit):
            self._join()

    def close(self) -> None:
        call_unless_deadlocked(lambda: close_kafka(self._consumer))

    def _read(self) -> None:
        while (message := poll_kafka(self._consumer, self._replace)) is not None:
            record = from_kafka(message)
            self._receipts.receive(self._name, record)
            self._uncommitted[record.topic, record.partition] = record
        self._commit()

    def _commit(self) -> None:
        if not (records := list(self._uncommitted.values())):
            return
        offsets = [confluent_kafka.TopicPartition(one.topic, one.partition, one.offset + 1) for one in records]
        with contextlib.suppress(confluent_kafka.KafkaException):
            if not any(one.error for one in self._consumer.commit(offsets=offsets, asynchronous=False)):
                self._receipts.commit(records)
                self._uncommitted.clear()


class PythonMember:
    def __init__(self, receipts: Receipts, connection: Connection, name: str, group: str,
                 topics: list[str] | re.Pattern[str], settings: dict[str, Any]) -> None:
        self._receipts = receipts
        self._name = name
        self._client = connection.python()
        self._consumer = jangada.Consumer(self._client, group, topics, auto_commit=False, on_assign=self._on_assign,
                                          session_timeout=SESSION_SECONDS, client_id=name, **settings)

    def _on_assign(self, partitions: list[jangada.TopicPartition]) -> None:
        for one in partitions:
            self._receipts.assign(self._name, one.topic, one.partition)

    def read(self) -> None:
        records = [from_python(record) for record in self._consumer.poll(timeout=0.1)]
        for record in records:
            self._receipts.receive(self._name, record)
        if records:
            with contextlib.suppress(jangada.JangadaError):
                self._consumer.commit()
                self._receipts.commit(records)

    def flush(self) -> None:
        """`read` has committed."""

    def close(self) -> None:
        with contextlib.suppress(jangada.JangadaError):  # its node may be down
            self._client.close(timeout=SESSION_SECONDS)
