"""Reads partitions over one stream after the other, each from where the last broke: no record is missed or doubled."""

import time
from collections.abc import Generator, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Literal, NamedTuple

import grpc

from ._errors import LOG, JangadaError, from_detail
from ._nodes import Node, Nodes, StreamHandle
from ._records import Record, TopicPartition
from .v1 import admin_pb2, common_pb2, log_pb2

Place = Literal["beginning", "end"] | datetime
Start = Place | Mapping[int, int]
OutOfRange = Literal["error", "beginning", "end"]
Isolation = Literal["read_committed", "read_uncommitted"]

MAX_PARTITIONS = 1024  # of one stream
_ISOLATIONS = {"read_committed": common_pb2.ISOLATION_READ_COMMITTED,
               "read_uncommitted": common_pb2.ISOLATION_READ_UNCOMMITTED}
_WAYS_ON = "to go on at the oldest record that is left, give out_of_range='beginning', or else out_of_range='end'"


@dataclass(frozen=True)
class ReadOptions:
    out_of_range: OutOfRange = "error"
    isolation: Isolation = "read_committed"

    def __post_init__(self) -> None:
        if self.out_of_range not in ("error", "beginning", "end"):
            raise ValueError(f"out_of_range is 'error', 'beginning' or 'end', not {self.out_of_range!r}")
        if self.isolation not in _ISOLATIONS:
            raise ValueError(f"isolation is 'read_committed' or 'read_uncommitted', not {self.isolation!r}")


class TopicReplaced(JangadaError):
    """Another topic has the name of the one that was being read."""

    def __init__(self, name: str) -> None:
        super().__init__(f"the topic {name} was deleted and created again; read it anew", "UNKNOWN_TOPIC")
        self.topic = name


def describe_same(nodes: Nodes, names: Iterable[str], topic_ids: dict[str, str]) -> Sequence[admin_pb2.Topic]:
    """Adds the ids that `topic_ids` lacks, and raises if one of the others has changed."""
    topics = nodes.describe_all(names)
    for topic in topics:
        if topic_ids.setdefault(topic.name, topic.topic_id) != topic.topic_id:
            raise TopicReplaced(topic.name)
    return topics


class Piece(NamedTuple):
    """Records of one partition, perhaps none, and where it goes on after them."""

    where: TopicPartition
    records: list[Record]
    next_offset: int
    size: int = 0


def list_offsets(nodes: Nodes, partitions: Iterable[TopicPartition], at: Place,
                 isolation: Isolation) -> dict[TopicPartition, int]:
    """A time after the last record is at the end."""
    partitions = list(partitions)
    if not partitions:
        return {}
    # The end is asked for first. Afterwards it would lie beyond records that came in between.
    ends = list_offsets(nodes, partitions, "end", isolation) if isinstance(at, datetime) else {}
    request = log_pb2.ListOffsetsRequest(isolation=_ISOLATIONS[isolation])
    for topic, partition in partitions:
        query = request.queries.add(topic=topic, partition=partition)
        if isinstance(at, datetime):
            query.timestamp_ms = round(at.timestamp() * 1000)
        else:
            query.at = log_pb2.OFFSET_AT_LATEST if at == "end" else log_pb2.OFFSET_AT_EARLIEST

    def attempt(node: Node, seconds: float) -> dict[TopicPartition, int]:
        answers = node.log.ListOffsets(request, timeout=seconds).answers
        for answer in answers:
            if answer.HasField("error"):
                raise from_detail(answer.error)
        return {TopicPartition(one.topic, one.partition): one.offset for one in answers if one.offset >= 0}

    return ends | nodes.call(attempt)


def _decode(response: log_pb2.ConsumeResponse) -> Piece:
    topic, partition = response.topic, response.partition
    records = [
        Record(partition, record.offset, record.key if record.HasField("key") else None,
               record.value if record.HasField("value") else None,
               tuple((one.key, one.value if one.HasField("value") else None) for one in record.headers)
               if record.headers else (), record.timestamp_ms, topic)
        for record in response.records]
    return Piece(TopicPartition(topic, partition), records, response.next_offset, response.ByteSize())


class Reading:
    """One thread reads; any may cancel the handle."""

    def __init__(self, nodes: Nodes, positions: Mapping[TopicPartition, int | None], options: ReadOptions,
                 ends: Mapping[TopicPartition, int] | None = None, takes_new_partitions: bool = False) -> None:
        """A position of None is the beginning, wherever retention has moved it. Without `ends` it never ends."""
        self.topic_ids: dict[str, str] = {}
        self._nodes = nodes
        self._positions = dict(positions)  # of the partitions that have not ended
        self._options = options
        self._ends = ends
        self._takes_new_partitions = takes_new_partitions
        self._last_progress = 0.0

    def pieces(self, handle: StreamHandle) -> Generator[Piece, None, None]:
        self._last_progress = time.monotonic()
        while self._positions and not handle.is_cancelled:
            self._refresh_topics()
            node = self._nodes.current
            try:
                yield from self._stream(node, handle)
                continue
            except grpc.RpcError as failure:
                error = node.error_of(failure)
            except ValueError as failure:
                raise self._nodes.explain(failure) from None
            if handle.is_cancelled or self._nodes.is_closed:
                continue
            if error.code in ("UNKNOWN_TOPIC", "OFFSET_OUT_OF_RANGE"):
                self._refresh_topics()  # raises if the cause is another topic of that name
            if error.code == "OFFSET_OUT_OF_RANGE":
                yield self._reset(error)
                continue
            is_stuck = self._ends is not None and time.monotonic() - self._last_progress > self._nodes.timeout
            if not error.retriable or is_stuck:
                raise error
            if self._ends is not None or error.code != "TIMEOUT":  # which is how a stream without an end ends
                self._nodes.pass_over(node)

    def _reset(self, error: JangadaError) -> Piece:
        where, policy = TopicPartition(error.topic or "", error.partition or 0), self._options.out_of_range
        if policy == "error" or where not in self._positions:
            error.args = (f"{str(error).rstrip('.')}; {_WAYS_ON}",)
            raise error
        offset = list_offsets(self._nodes, [where], policy, self._options.isolation)[where]
        LOG.warning("partition %d of %s has no offset %s; reading goes on at %d", where.partition, where.topic,
                    self._positions[where], offset)
        self._positions[where] = offset
        if self._ends is not None and offset >= self._ends[where]:
            del self._positions[where]
        return Piece(where, [], offset)

    def _refresh_topics(self) -> None:
        """Also leaves a node that hangs, and raises when no node answers."""
        for topic in describe_same(self._nodes, {where.topic for where in self._positions}, self.topic_ids):
            if self._takes_new_partitions:
                for partition in range(len(topic.partitions)):
                    self._positions.setdefault(TopicPartition(topic.name, partition), None)

    def _stream(self, node: Node, handle: StreamHandle) -> Generator[Piece, None, None]:
        request = log_pb2.ConsumeRequest(isolation=_ISOLATIONS[self._options.isolation])
        for where, offset in self._positions.items():
            wanted = request.partitions.add(topic=where.topic, partition=where.partition,
                                            topic_id=self.topic_ids.get(where.topic, ""))
            if offset is not None:
                wanted.offset = offset
            if self._ends is not None:
                wanted.end_offset = self._ends[where]
        try:
            for response in handle.hold(node.log.Consume(request, timeout=self._nodes.attempt_seconds)):
                piece = _decode(response)
                yield piece
                self._last_progress = time.monotonic()
                # To the back, so that the next stream of a slow reader begins with the other partitions.
                del self._positions[piece.where]
                if not response.end_reached:
                    self._positions[piece.where] = response.next_offset
        finally:
            handle.interrupt()


def read_topic(nodes: Nodes, name: str, start: Start, partitions: Sequence[int] | None, follow: bool,
               options: ReadOptions) -> Reading:
    """Its start and its end are fixed here."""
    if not isinstance(start, datetime | Mapping) and start not in ("beginning", "end"):
        raise ValueError(f"start is 'beginning', 'end', a datetime or {{partition: offset}}, not {start!r}")
    topic = nodes.describe(name)
    chosen = [TopicPartition(name, one) for one in (range(len(topic.partitions)) if partitions is None else partitions)]
    ends = list_offsets(nodes, chosen, "end", options.isolation)
    positions: dict[TopicPartition, int | None] = dict.fromkeys(chosen)
    if isinstance(start, Mapping):
        positions.update((where, start.get(where.partition)) for where in chosen)
        # An offset behind an open transaction is beyond the end for now, and yet in range.
        beyond = [where for where in chosen if start.get(where.partition, 0) > ends[where]]
        for where, end in list_offsets(nodes, beyond, "end", "read_uncommitted").items():
            if start[where.partition] <= end:
                continue
            if options.out_of_range == "error":
                raise JangadaError(f"partition {where.partition} of {name} ends at offset {end}; start there or "
                                   "before, or give out_of_range='beginning' or 'end'", "OFFSET_OUT_OF_RANGE")
            positions[where] = ends[where] if options.out_of_range == "end" else None
    elif start != "beginning":
        positions.update(ends if start == "end" else list_offsets(nodes, chosen, start, options.isolation))
    if not follow:
        positions = {where: offset for where, offset in positions.items() if (offset or 0) <= ends[where]}
    reading = Reading(nodes, positions, options, None if follow else ends, follow and partitions is None)
    reading.topic_ids[name] = topic.topic_id
    return reading
