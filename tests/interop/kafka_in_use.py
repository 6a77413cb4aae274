"""The topics and the load of a Kafka cluster that is to be mirrored, and a reader of whole topics. Each codec has a
plain, a compacted, a trimmed and a transactional topic."""

import concurrent.futures
import itertools
import threading
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.interop.program import SECONDS, Failed

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
KINDS = {"plain": {}, "trimmed": {"message.timestamp.type": "LogAppendTime"}, "transactional": {},
         "compacted": {"cleanup.policy": "compact", "segment.ms": "3000", "min.cleanable.dirty.ratio": "0.01"}}
TOPICS = {f"{kind}-{codec}": configs for kind, configs in KINDS.items() for codec in CODECS}
PARTITIONS = 2
RECORDS_IN_ROUND = 20
Settings = Mapping[str, Any]


class Record(NamedTuple):
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]] | None
    timestamp: tuple[int, int]  # its kind and its value


Log = dict[tuple[int, int], Record]  # by partition and offset


def create(settings: Settings, topics: Mapping[str, Mapping[str, str]]) -> None:
    admin = AdminClient(settings)
    wanted = [NewTopic(name, PARTITIONS, 3, config=dict(configs)) for name, configs in topics.items()]
    for created in admin.create_topics(wanted, request_timeout=SECONDS).values():
        created.result(SECONDS)


def trim(settings: Settings) -> None:
    """Deletes the first third of each trimmed topic, which mostly ends inside a batch."""
    places = [TopicPartition(topic, partition, end // 3) for (topic, partition), (_, end)
              in bounds(settings, [f"trimmed-{codec}" for codec in CODECS]).items()]
    admin = AdminClient(settings)
    for deleted in admin.delete_records(places, request_timeout=SECONDS).values():
        deleted.result(SECONDS)


def is_in_sync(settings: Settings) -> bool:
    topics = AdminClient(settings).list_topics(timeout=SECONDS).topics.values()
    return all(len(one.isrs) == len(one.replicas) for topic in topics for one in topic.partitions.values())


def bounds(settings: Settings, topics: Iterable[str]) -> dict[tuple[str, int], tuple[int, int]]:
    """Where each partition starts and ends."""
    reader = Consumer({**settings, "group.id": "none"})
    try:
        return {(topic, partition): reader.get_watermark_offsets(TopicPartition(topic, partition), SECONDS)
                for topic in topics for partition in range(PARTITIONS)}
    finally:
        reader.close()


def read(settings: Settings, topics: Iterable[str]) -> dict[str, Log]:
    """The committed records."""
    logs: dict[str, Log] = {topic: {} for topic in topics}
    unread = {(topic, partition) for topic in logs for partition in range(PARTITIONS)}
    reader = Consumer({**settings, "group.id": "none", "enable.auto.commit": False, "enable.partition.eof": True,
                       "fetch.wait.max.ms": 50, "check.crcs": True})
    reader.assign([TopicPartition(*where, OFFSET_BEGINNING) for where in unread])
    while unread:
        if (got := reader.poll(SECONDS)) is None:
            raise Failed(f"a reader did not come to the end of {sorted(unread)}")
        if not got.error():
            record = Record(got.key(), got.value(), got.headers(), got.timestamp())
            logs[got.topic()][got.partition(), got.offset()] = record
        elif got.error().code() == KafkaError._PARTITION_EOF:
            unread.discard((got.topic(), got.partition()))
    reader.close()
    return logs


class Load:
    """Writes to all TOPICS until it is stopped. Every third transaction is aborted."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._stopping = threading.Event()
        self._pool = concurrent.futures.ThreadPoolExecutor(len(CODECS))
        self._writers = [self._pool.submit(self._write, codec) for codec in CODECS]

    def stop(self) -> None:
        self._stopping.set()
        for writer in self._writers:
            writer.result()
        self._pool.shutdown()

    def _write(self, codec: str) -> None:
        settings = {**self._settings, "compression.type": codec, "linger.ms": 20}
        plain = Producer({**settings, "enable.idempotence": True})
        transactional = Producer({**settings, "transactional.id": f"load-{codec}"})
        transactional.init_transactions(SECONDS)
        for turn in itertools.count():
            commits = turn % 3 != 0
            transactional.begin_transaction()
            for number in range(turn * RECORDS_IN_ROUND, (turn + 1) * RECORDS_IN_ROUND):
                value, headers = f"value-{number} " * 20, [("turn", str(turn)), ("null", None)]
                plain.produce(f"plain-{codec}", value, None if number % 5 == 0 else str(number), headers=headers)
                plain.produce(f"trimmed-{codec}", value, str(number))
                # A key of its own keeps a part of each batch, so compaction leaves holes inside batches.
                key = f"own-{number}" if number % 7 == 0 else f"key-{number % 53}"
                plain.produce(f"compacted-{codec}", None if number % 11 == 0 else value, key)
                transactional.produce(f"transactional-{codec}", value if commits else "aborted", str(number))
            self._end(transactional, commits)
            if self._stopping.wait(0.25):
                break
        if plain.flush(SECONDS):
            raise Failed("Kafka did not take the load")

    @staticmethod
    def _end(producer: Producer, commits: bool) -> None:
        producer.flush(SECONDS)
        try:
            if commits:
                producer.commit_transaction(SECONDS)
                return
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
        producer.abort_transaction(SECONDS)
