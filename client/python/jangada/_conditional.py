"""Appends at an expected offset. Each call numbers its batch as an idempotent producer does, so that a writer that has
won is told so even if the first answer is lost."""

import threading
import time
from collections.abc import Iterable
from typing import NamedTuple

from ._errors import JangadaError
from ._nodes import Nodes
from ._plain_records import add_records
from ._producer import check
from ._records import Fields, Message, TopicPartition
from .v1 import log_pb2

MAX_IDLE_PRODUCERS = 10_000
_LAST_SEQUENCE = 0x7FFFFFFF
_FORGOTTEN = ("UNKNOWN_PRODUCER", "OUT_OF_ORDER_SEQUENCE")  # it was idle for long, or the topic was created again


class AppendOutcome(NamedTuple):
    """It is true if the records were appended."""

    appended: bool
    end_offset: int  # behind these records if they were appended; else where the partition ends

    def __bool__(self) -> bool:
        return self.appended


class _Producer(NamedTuple):
    id: int
    sequence: int


def _record(message: Message, partition: int, now_ms: int) -> Fields:
    if not isinstance(message, Message):
        raise TypeError(f"messages are jangada.Message, not {type(message).__name__}")
    if message.partition not in (None, partition):
        raise ValueError(f"a message names partition {message.partition}, but all go to partition {partition}")
    timestamp_ms = now_ms if message.timestamp_ms is None else message.timestamp_ms
    return check(message.value, message.key, message.headers, timestamp_ms, partition).fields


class ConditionalWriter:
    """Safe to share between threads: a call has its producer id for itself."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._lock = threading.Lock()
        self._idle: dict[TopicPartition, list[_Producer]] = {}  # the one that was used longest ago comes first

    def append_at(self, topic: str, partition: int, expected_offset: int, messages: Iterable[Message]) -> AppendOutcome:
        where, now_ms = TopicPartition(topic, partition), time.time_ns() // 1_000_000
        records = [_record(message, partition, now_ms) for message in messages]
        if not records:
            raise ValueError("there is no message to append")
        if (idle := self._take(where)) and idle.sequence <= _LAST_SEQUENCE - len(records):
            try:
                return self._send(where, expected_offset, records, idle)
            except JangadaError as error:
                if error.maybe_done or error.code not in _FORGOTTEN:
                    raise
        fresh = self._nodes.call(lambda node, seconds: node.log.InitProducer(log_pb2.InitProducerRequest(),
                                                                             timeout=seconds))
        return self._send(where, expected_offset, records, _Producer(fresh.producer_id, 0))

    def _send(self, where: TopicPartition, expected_offset: int, records: list[Fields],
              producer: _Producer) -> AppendOutcome:
        """After an error the producer is dropped, since its next sequence number is not known."""
        request = log_pb2.AppendAtRequest(expected_offset=expected_offset, produce=log_pb2.ProduceRequest(
            topic=where.topic, partition=where.partition, producer_id=producer.id, producer_epoch=0,
            base_sequence=producer.sequence))
        add_records(request.produce, records)
        answer = self._nodes.call(lambda node, seconds: node.log.AppendAt(request, timeout=seconds))
        self._give_back(where, _Producer(producer.id, producer.sequence + (len(records) if answer.appended else 0)))
        return AppendOutcome(answer.appended, answer.end_offset)

    def _take(self, where: TopicPartition) -> _Producer | None:
        with self._lock:
            idle = self._idle.get(where)
            return idle.pop() if idle else None

    def _give_back(self, where: TopicPartition, producer: _Producer) -> None:
        with self._lock:
            self._idle[where] = [*self._idle.pop(where, []), producer]
            if len(self._idle) > MAX_IDLE_PRODUCERS:
                del self._idle[next(iter(self._idle))]
