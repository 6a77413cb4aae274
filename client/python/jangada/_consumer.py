"""Reads a topic over one stream after the other, each from where the last one broke: no record is missed or doubled."""

import time
from collections.abc import Generator, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Literal

import grpc

from ._errors import JangadaError, from_detail
from ._nodes import Node, Nodes
from ._records import Record
from .v1 import common_pb2, log_pb2

Start = Literal["beginning", "end"] | datetime | Mapping[int, int]


def list_offsets(nodes: Nodes, topic: str, partitions: Iterable[int], at: datetime | None = None) -> dict[int, int]:
    """Where the partitions end; with `at`, their first records from that time on, or -1."""
    request = log_pb2.ListOffsetsRequest()
    for partition in partitions:
        query = request.queries.add(topic=topic, partition=partition, at=log_pb2.OFFSET_AT_LATEST)
        if at is not None:
            query.timestamp_ms = round(at.timestamp() * 1000)

    def attempt(node: Node, seconds: float) -> dict[int, int]:
        answers = node.log.ListOffsets(request, timeout=seconds).answers
        for answer in answers:
            if answer.HasField("error"):
                raise from_detail(answer.error)
        return {answer.partition: answer.offset for answer in answers}

    return nodes.call(attempt)


def _decode(partition: int, record: common_pb2.Record) -> Record:
    return Record(partition=partition, offset=record.offset, timestamp_ms=record.timestamp_ms,
                  key=record.key if record.HasField("key") else None,
                  value=record.value if record.HasField("value") else None,
                  headers=tuple((one.key, one.value if one.HasField("value") else None) for one in record.headers))


class Consumer:
    """One reading of a topic, by one thread. Its start and its end are fixed when it is made."""

    def __init__(self, nodes: Nodes, topic: str, start: Start, partitions: Sequence[int] | None, follow: bool) -> None:
        self._nodes = nodes
        self._topic = nodes.describe(topic)
        self._follow = follow
        self._takes_new_partitions = follow and partitions is None
        chosen = range(len(self._topic.partitions)) if partitions is None else partitions
        self._ends = list_offsets(nodes, topic, chosen)
        offsets = self._offsets_at(start)
        # Of the partitions that have not ended. None: the beginning, wherever retention has moved it.
        self._positions = {partition: offsets.get(partition) for partition in self._ends}
        self._last_progress = 0.0

    def _offsets_at(self, start: Start) -> Mapping[int, int]:
        if isinstance(start, datetime):
            found = list_offsets(self._nodes, self._topic.name, self._ends, start)
            return {partition: self._ends[partition] if offset < 0 else offset for partition, offset in found.items()}
        if isinstance(start, Mapping):
            for partition, end in self._ends.items():
                if start.get(partition, 0) > end:
                    raise JangadaError(f"partition {partition} of {self._topic.name} ends at offset {end}; start there "
                                       "or before", "OFFSET_OUT_OF_RANGE")
            return start
        if start not in ("beginning", "end"):
            raise ValueError(f"start is 'beginning', 'end', a datetime or {{partition: offset}}, not {start!r}")
        return self._ends if start == "end" else {}

    def records(self) -> Generator[Record, None, None]:
        self._last_progress = time.monotonic()
        while self._positions:
            self._refresh_topic()
            node = self._nodes.current
            try:
                yield from self._stream(node)
            except grpc.RpcError as failure:
                error = node.error_of(failure)
                is_stuck = not self._follow and time.monotonic() - self._last_progress > self._nodes.timeout
                if not error.retriable or is_stuck:
                    raise error from None
                if not self._follow or error.code != "TIMEOUT":  # which is how a stream without an end ends
                    self._nodes.pass_over(node)

    def _refresh_topic(self) -> None:
        """Also leaves a node that hangs, and raises when no node answers."""
        topic = self._nodes.describe(self._topic.name)
        if topic.topic_id != self._topic.topic_id:
            raise JangadaError(f"the topic {topic.name} was deleted and created again; read it anew", "UNKNOWN_TOPIC")
        if self._takes_new_partitions:
            for partition in range(len(topic.partitions)):
                self._positions.setdefault(partition, None)

    def _stream(self, node: Node) -> Generator[Record, None, None]:
        request = log_pb2.ConsumeRequest()
        for partition, offset in self._positions.items():
            wanted = request.partitions.add(topic=self._topic.name, partition=partition)
            if offset is not None:
                wanted.offset = offset
            if not self._follow:
                wanted.end_offset = self._ends[partition]
        stream = node.log.Consume(request, timeout=self._nodes.attempt_seconds)
        try:
            for response in stream:
                for record in response.records:
                    yield _decode(response.partition, record)
                self._last_progress = time.monotonic()
                # To the back, so that the next stream of a slow reader begins with the other partitions.
                del self._positions[response.partition]
                if not response.end_reached:
                    self._positions[response.partition] = response.next_offset
        finally:
            stream.cancel()
