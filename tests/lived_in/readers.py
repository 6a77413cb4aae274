"""Reads whole topics through each API, without a group."""

import time
from collections.abc import Iterable, Mapping

import confluent_kafka
import jangada

from tests.fixture.abandon import CLOSE_SECONDS, call_or_abandon
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.connection import Connection
from tests.lived_in.history import ID_HEADER, Record, Topic


def _id(headers: Iterable[tuple[str, bytes | None]]) -> int | None:
    found = dict(headers).get(ID_HEADER)
    return int(found) if found else None


def from_kafka(message: confluent_kafka.Message) -> Record:
    return Record(_id(message.headers() or ()), message.topic(), message.partition(), message.offset(), message.key(),
                  message.value())


def from_python(record: jangada.Record) -> Record:
    return Record(_id(record.headers), record.topic, record.partition, record.offset, record.key, record.value)


def read_with_python(connection: Connection, topics: Iterable[str]) -> list[Record]:
    with connection.python() as client:
        return [from_python(record) for topic in topics for record in client.consume(topic)]


def read_with_kafka(connection: Connection, topics: Mapping[str, Topic]) -> list[Record]:
    unread = {(name, partition) for name, topic in topics.items() for partition in range(topic.partitions)}
    records = []
    consumer = confluent_kafka.Consumer({
        **connection.librdkafka(), "group.id": "shop.unused", "enable.auto.commit": False, "check.crcs": True,
        "enable.partition.eof": True, "fetch.wait.max.ms": 20, "fetch.error.backoff.ms": 50})
    try:
        consumer.assign([confluent_kafka.TopicPartition(*one, confluent_kafka.OFFSET_BEGINNING) for one in unread])
        deadline = time.monotonic() + PATIENCE
        while unread:
            message = consumer.poll(max(0.0, deadline - time.monotonic()))
            if message is None:
                raise TimeoutError(f"librdkafka did not reach the end of {sorted(unread)}")
            if not message.error():
                records.append(from_kafka(message))
            elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                unread.discard((message.topic(), message.partition()))
            else:
                raise confluent_kafka.KafkaException(message.error())
    finally:
        call_or_abandon(consumer.close, CLOSE_SECONDS)
    return records
