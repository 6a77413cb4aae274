"""Reads partitions over one stream after the other, each from where the last broke: no record is missed or doubled."""

import contextlib
import time
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, NamedTuple, SupportsIndex

import grpc

from ._decoding import decode
from ._errors import LOG, JangadaError
from ._node import Node
from ._nodes import Nodes, StreamHandle
from ._offsets import ISOLATIONS, Isolation, Place, ask_once, list_offsets
from ._records import Record, TopicPartition
from ._trail import ANY_RECORD_BYTES
from .v1 import admin_pb2, common_pb2, log_pb2

Start = Place | Mapping[int, int]
OutOfRange = Literal["error", "beginning", "end"]

MAX_PARTITIONS = 1024  # of one stream
MAX_STRETCH = 32  # a stream gets up to so many times its usual time, for a large record on a slow link
BACKLOG_SECONDS = 0.5  # for the question whether a silent stream had records to bring
HOLDER_SECONDS = 5.0  # for the question which transaction holds a read back
_WAYS_ON = "to go on at the oldest record that is left, give out_of_range='beginning', or else out_of_range='end'"


@dataclass(frozen=True)
class ReadOptions:
    out_of_range: OutOfRange = "error"
    isolation: Isolation = "read_committed"

    def __post_init__(self) -> None:
        if self.out_of_range not in ("error", "beginning", "end"):
            raise ValueError(f"out_of_range is 'error', 'beginning' or 'end', not {self.out_of_range!r}")
        if self.isolation not in ISOLATIONS:
            raise ValueError(f"isolation is 'read_committed' or 'read_uncommitted', not {self.isolation!r}")


class TopicReplaced(JangadaError):
    """Another topic has the name of the one that was being read."""

    def __init__(self, name: str) -> None:
        super().__init__(f"the topic {name} was deleted and created again; read it anew", "UNKNOWN_TOPIC")
        self.topic = name


def describe_same(nodes: Nodes, names: Iterable[str], topic_ids: dict[str, str],
                  timeout: float | None = None) -> Sequence[admin_pb2.Topic]:
    """Adds the ids that `topic_ids` lacks, and raises if one of the others has changed."""
    topics = nodes.describe_all(names, timeout)
    for topic in topics:
        if topic_ids.setdefault(topic.name, topic.topic_id) != topic.topic_id:
            raise TopicReplaced(topic.name)
    return topics


class Piece(NamedTuple):
    """Records of one partition, perhaps none, and where it goes on after them."""

    where: TopicPartition
    records: Sequence[Record[Any, Any]]
    next_offset: int
    size: int = 0
    goes_back: bool = False  # because the partition has lost records that were read


class Setback(NamedTuple):
    """A consumer's reading hands partitions back, after all that it has read of them."""

    error: JangadaError
    culprits: list[TopicPartition]
    released: list[TopicPartition]  # with the culprits
    patience: float  # how many seconds the culprits get at their next try
    is_first_miss: bool = False  # as in any election, which is worth no warning


class Reading:
    """One thread reads; any may cancel the handle."""

    def __init__(self, nodes: Nodes, positions: Mapping[TopicPartition, int | None], options: ReadOptions,
                 ends: Mapping[TopicPartition, int] | None = None, takes_new_partitions: bool = False) -> None:
        """A position of None is the beginning, wherever retention has moved it. Without `ends` it never ends."""
        self.topic_ids: dict[str, str] = {}
        self.cluster_id = ""  # that the positions belong to; with it, a restore ends the reading
        self._nodes = nodes
        self._positions = dict(positions)  # of the partitions that have not ended
        self._options = options
        self._ends = ends
        self._takes_new_partitions = takes_new_partitions
        self._last_progress = 0.0
        self._stretch = 1

    def pieces(self, handle: StreamHandle) -> Generator[Piece]:
        with contextlib.closing(self._items(handle)) as items:
            yield from (item for item in items if isinstance(item, Piece))

    def _prepare(self, handle: StreamHandle, was_broken: bool) -> Iterator[Piece | Setback]:
        """Before each stream."""
        try:
            self._refresh_topics()
        except JangadaError as error:
            if error.code == "UNKNOWN_TOPIC":
                self._check_not_restored()
            raise
        return iter(())

    def _check_not_restored(self) -> None:
        """A topic is also missing while its cluster awaits a restore, which only a read is told."""
        topic, partition = next(iter(self._positions))
        request = log_pb2.FetchRequest(topic=topic, partition=partition, topic_id=self.topic_ids.get(topic, ""),
                                       cluster_id=self.cluster_id, isolation=ISOLATIONS[self._options.isolation])
        try:
            self._nodes.call(lambda node, seconds: node.log.Fetch(request, timeout=seconds))
        except JangadaError as error:
            if error.code == "FAILED_PRECONDITION":
                raise error from None

    def _items(self, handle: StreamHandle) -> Generator[Piece | Setback]:
        self._last_progress, was_broken = time.monotonic(), False
        while self._positions and not handle.is_cancelled:
            yield from self._prepare(handle, was_broken)
            if not self._positions or handle.is_cancelled:
                return
            node, began = self._nodes.current, time.monotonic()
            try:
                yield from self._stream(node, handle)
                continue
            except grpc.RpcError as failure:
                error = node.error_of(failure)
            was_broken = error.code != "TIMEOUT" or error.topic is not None  # else the stream's time was over
            if handle.is_cancelled or self._nodes.is_closed:
                continue
            if error.code in ("UNKNOWN_TOPIC", "OFFSET_OUT_OF_RANGE"):
                before = dict(self._positions)
                yield from self._prepare(handle, True)  # the cause may be another topic of that name, or a recovery
                if self._positions != before:
                    continue
            if error.code == "OFFSET_OUT_OF_RANGE":
                yield self._reset(error)
                continue
            is_stuck = self._ends is not None and time.monotonic() - self._last_progress > self._nodes.timeout
            if is_stuck and error.code == "TIMEOUT":
                raise self._held_back() or error
            if not error.retriable or is_stuck:
                raise error
            needs_longer = not was_broken and self._last_progress < began and self._has_backlog()
            self._stretch = min(2 * self._stretch, MAX_STRETCH) if needs_longer else 1
            if self._ends is not None or error.code != "TIMEOUT" or error.reason == "CUT_OFF":
                self._nodes.pass_over(node)

    def _held_back(self) -> JangadaError | None:
        """Names an open transaction that keeps a partition from its end, if there is one."""
        if self._ends is None or self._options.isolation == "read_uncommitted":
            return None
        request = admin_pb2.DescribePartitionsRequest(partitions=[
            common_pb2.PartitionId(topic=topic, partition=partition) for topic, partition in self._positions])
        try:
            states = self._nodes.call(lambda node, seconds: node.admin.DescribePartitions(request, timeout=seconds),
                                      timeout=HOLDER_SECONDS).partitions
        except JangadaError:
            return None
        for state in states:
            where, holder = TopicPartition(state.topic, state.partition), state.holding_transaction
            if state.HasField("holding_transaction") and holder.last_stable_offset < self._ends[where]:
                name = holder.transactional_id
                who = f"the open transaction of {name!r}" if name else "an open transaction"
                error = JangadaError(
                    f"{who} has held back partition {where.partition} of {where.topic} at offset "
                    f"{holder.last_stable_offset} for more than {self._nodes.timeout:g} s; give the client a longer "
                    "timeout, or end the transaction with `jangada transaction abort`", "TIMEOUT", True)
                error.topic, error.partition = where
                return error
        return None

    def _has_backlog(self) -> bool:
        isolation = self._options.isolation
        unread: dict[TopicPartition, Place] = {
            where: "beginning" for where, at in self._positions.items() if at is None}
        firsts = ask_once(self._nodes, unread, isolation, BACKLOG_SECONDS).found
        ends = ask_once(self._nodes, dict.fromkeys(self._positions, "end"), isolation, BACKLOG_SECONDS).found
        return any(end.offset > (firsts[where].offset if where in firsts else self._positions[where] or 0)
                   for where, end in ends.items())

    def _reset(self, error: JangadaError) -> Piece:
        where, policy = TopicPartition(error.topic or "", error.partition or 0), self._options.out_of_range
        if policy == "error" or where not in self._positions:
            error.args = (f"partition {where.partition} of {where.topic}: {str(error).rstrip('.')}; {_WAYS_ON}",)
            raise error
        offset = list_offsets(self._nodes, [where], policy, self._options.isolation)[where]
        LOG.warning("partition %d of %s has no offset %s; reading goes on at %d", where.partition, where.topic,
                    self._positions[where], offset)
        self._positions[where] = offset
        if self._ends is not None and offset >= self._ends[where]:
            del self._positions[where]
        return Piece(where, [], offset)

    def _refresh_topics(self) -> Sequence[admin_pb2.Topic]:
        """Also leaves a node that is down, and raises when no node answers."""
        topics = describe_same(self._nodes, {where.topic for where in self._positions}, self.topic_ids)
        for topic in topics if self._takes_new_partitions else ():
            for partition in range(len(topic.partitions)):
                self._positions.setdefault(TopicPartition(topic.name, partition), None)
        return topics

    def _stream(self, node: Node, handle: StreamHandle) -> Generator[Piece]:
        request = log_pb2.ConsumeRequest(isolation=ISOLATIONS[self._options.isolation],
                                         max_record_bytes=ANY_RECORD_BYTES, cluster_id=self.cluster_id)
        for where, offset in self._positions.items():
            wanted = request.partitions.add(topic=where.topic, partition=where.partition,
                                            topic_id=self.topic_ids.get(where.topic, ""))
            if offset is not None:
                wanted.offset = offset
            if self._ends is not None:
                wanted.end_offset = self._ends[where]
        seconds = self._nodes.attempt_seconds * self._stretch
        if tokens := self._nodes.tokens:
            seconds = min(seconds, tokens.stream_seconds())
        try:
            for wire in handle.hold(node.consume(request, timeout=seconds)):
                response = decode(wire)
                piece = Piece(response.where, response.records, response.next_offset, len(wire))
                position = self._positions[piece.where]
                has_moved = response.next_offset != (response.log_start_offset if position is None else position)
                if not (piece.records or has_moved or response.end_reached):
                    continue  # a group would commit the beginning of each empty partition
                yield piece
                # To the back, so that the next stream of a slow reader begins with the other partitions.
                del self._positions[piece.where]
                self._last_progress = time.monotonic()
                if not response.end_reached:
                    self._positions[piece.where] = response.next_offset
        finally:
            handle.interrupt()


def read_topic(nodes: Nodes, name: str, start: Start, partitions: Sequence[int] | None, follow: bool,
               options: ReadOptions) -> Reading:
    """Its start and its end are fixed here. The end is the high watermark, so it waits for open transactions."""
    if not isinstance(start, datetime | Mapping) and start not in ("beginning", "end"):
        raise ValueError(f"start is 'beginning', 'end', a datetime or {{partition: offset}}, not {start!r}")
    for key in start if isinstance(start, Mapping) else ():
        if not isinstance(key, SupportsIndex):
            raise ValueError(f"the keys of start are partition numbers, not {key!r}")
    topic = nodes.describe(name)
    chosen = [TopicPartition(name, one) for one in (range(len(topic.partitions)) if partitions is None else partitions)]
    ends = list_offsets(nodes, chosen, "end", "read_uncommitted")
    positions: dict[TopicPartition, int | None] = dict.fromkeys(chosen)
    if isinstance(start, Mapping):
        positions.update((where, start.get(where.partition)) for where in chosen)
        beyond = [where for where in chosen if start.get(where.partition, 0) > ends[where]]
        if beyond and options.out_of_range == "error":
            raise JangadaError(f"partition {beyond[0].partition} of {name} ends at offset {ends[beyond[0]]}; start "
                               "there or before, or give out_of_range='beginning' or 'end'", "OFFSET_OUT_OF_RANGE")
        positions.update(list_offsets(nodes, beyond, "end", options.isolation) if options.out_of_range == "end"
                         else dict.fromkeys(beyond))
    elif start != "beginning":
        # A read to the end passes the open transactions, so its time may lie behind them.
        isolation = options.isolation if follow or start == "end" else "read_uncommitted"
        positions.update(list_offsets(nodes, chosen, start, isolation))
    if not follow:
        positions = {where: offset for where, offset in positions.items() if (offset or 0) <= ends[where]}
    reading = Reading(nodes, positions, options, None if follow else ends, follow and partitions is None)
    reading.topic_ids[name] = topic.topic_id
    reading.cluster_id = nodes.ask_cluster_id()
    return reading
