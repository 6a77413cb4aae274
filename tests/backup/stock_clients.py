"""Stock librdkafka for the tests of the backup: a reader that may never reset its offset, and producers."""

import logging
import logging.handlers
import time
from typing import Any, Self

import confluent_kafka

from tests.fixture.abandon import CLOSE_SECONDS, Hang, call_or_abandon
from tests.fixture.backups import PATIENCE
from tests.fixture.local_cluster import Cluster, wait_until

NOTICE = 5  # the level at which librdkafka logs a request that has timed out


def connection(cluster: Cluster) -> dict[str, Any]:
    return {"bootstrap.servers": cluster.addresses("kafka"), "log_level": 0, "retry.backoff.max.ms": 300,
            "reconnect.backoff.max.ms": 500}


def producer(cluster: Cluster, settings: dict[str, Any]) -> confluent_kafka.Producer:
    made = confluent_kafka.Producer({**connection(cluster), "enable.idempotence": True, **settings})
    made.list_topics(timeout=PATIENCE)  # or the first record waits a second for the metadata
    if "transactional.id" in settings:
        made.init_transactions(PATIENCE)
    return made


def flush(sender: confluent_kafka.Producer) -> None:
    if left := sender.flush(PATIENCE):
        raise TimeoutError(f"{left} records got no answer")


class Reader:
    """Reads partition 0 of a topic from offset 0, or with a `group` from that group's offset."""

    def __init__(self, cluster: Cluster, topic: str, settings: dict[str, Any] | None = None, group: str = "",
                 tolerates: int | None = None) -> None:
        """`tolerates`: the code of an error after which the application polls on."""
        self._tolerates = tolerates
        self._error_offset = -1
        self.offsets: list[int] = []
        self.values: list[str] = []
        self._log = logging.handlers.BufferingHandler(capacity=10_000)
        logger = logging.Logger("librdkafka")
        logger.addHandler(self._log)
        self.consumer = confluent_kafka.Consumer({
            **connection(cluster), "group.id": group or "unused", "enable.auto.commit": False, "check.crcs": True,
            "auto.offset.reset": "error", "fetch.wait.max.ms": 100, "fetch.error.backoff.ms": 100, "logger": logger,
            "log_level": NOTICE, **(settings or {})})
        if group:
            self.consumer.subscribe([topic])
        else:
            self.consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        """librdkafka gives up on a LeaveGroup after 5 s, and says so only in its log."""
        call_or_abandon(self.consumer.close, CLOSE_SECONDS)
        for line in self._log.buffer:
            if "Timed out LeaveGroupRequest in flight" in line.getMessage():
                raise Hang(f"the node has not answered a leaving consumer: {line.getMessage()}")

    def poll(self, seconds: float = 0.1) -> None:
        """Takes at most one record. Raises the other errors that librdkafka shows to an application."""
        if (message := self.consumer.poll(seconds)) is None:
            return
        if message.error() and message.error().code() == self._tolerates:
            self._error_offset = message.offset()
            return
        if message.error():
            raise confluent_kafka.KafkaException(message.error())
        self.offsets.append(message.offset())
        self.values.append(message.value().decode())

    def await_error(self, offset: int) -> None:
        wait_until(lambda: self.poll() or self._error_offset == offset, PATIENCE, f"an error at offset {offset}")

    def read(self, count: int) -> list[str]:
        """Until it has so many values in all."""
        deadline = time.monotonic() + PATIENCE
        while len(self.values) < count:
            if time.monotonic() > deadline:
                raise TimeoutError(f"librdkafka has read only {len(self.values)} of {count} records")
            self.poll()
        return self.values
