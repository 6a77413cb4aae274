"""Keeps a consumer's partitions being read. One that fails rests and is tried again, and the others go on meanwhile.

The subscription's lock guards all of it.
"""

import math
import time
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from ._errors import LOG, JangadaError
from ._group_reading import PATIENCE_SECONDS, GroupReading
from ._holding import GroupOptions, Holding
from ._nodes import Nodes
from ._read_ahead import ReadAhead
from ._read_topics import MAX_TOPICS
from ._reading import MAX_PARTITIONS, Piece, Setback, TopicReplaced
from ._records import Record, TopicPartition
from ._trail import Trail

RETRY_SECONDS = 0.1  # after an error that passes by itself
REST_SECONDS = 1.0  # after any other
WARN_SECONDS = 30.0  # between warnings of the same cause
SPARE_STREAMS = 16  # beyond, partitions that had a stream of their own are put together again


class _Rest(NamedTuple):
    until: float = 0.0
    patience: float = PATIENCE_SECONDS


class Fetcher:
    def __init__(self, nodes: Nodes, options: GroupOptions, on_news: Callable[[], object]) -> None:
        self.start_at = 0.0  # when `take` has partitions to start
        self._nodes = nodes
        self._options = options
        self._on_news = on_news
        self.ahead: ReadAhead | None = None
        self._carried: list[Piece] = []  # from the last one to the next
        self._read: set[TopicPartition] = set()
        self._rests: dict[TopicPartition, _Rest] = {}
        self._trails: dict[TopicPartition, Trail] = {}  # they outlast a rebalance that gives the partition back
        self._topic_ids: dict[str, str] = {}  # of the topics that it has read, also under former leases
        self._error: JangadaError | None = None  # for a poll to raise
        self._has_raised = False
        self._warned_at: dict[tuple[str, str | None], float] = {}

    def take(self, holding: Holding, max_records: int) -> list[Record[Any, Any]]:
        """Errors and records take turns, so that neither keeps the other from the program."""
        if self._error and not self._has_raised:
            error, self._error, self._has_raised = self._error, None, True
            raise error
        self._has_raised = False
        if self.ahead is None or time.monotonic() >= self.start_at:
            self._start(holding)
        assert self.ahead
        records: list[Record[Any, Any]] = []
        for item in (items := self.ahead.take(max_records)):
            if isinstance(item, Setback):
                self._on_setback(holding, item)
                continue
            self._note_topic(item.where.topic, holding.topic_ids.get(item.where.topic))
            if item.records:
                holding.in_hand.setdefault(item.where, item.records[0].offset)
                holding.returned[item.where] = item.records[-1].offset
                records += item.records
            if item.goes_back:
                self._go_back(holding, item.where, item.next_offset)
            holding.positions[item.where] = item.next_offset
        if not records and (items or self._error):
            self._on_news()
        return records

    def _note_topic(self, name: str, topic_id: str | None) -> None:
        if topic_id and self._topic_ids.setdefault(name, topic_id) != topic_id:
            self._warn_of_replacement(name)
            self._topic_ids[name] = topic_id
        if len(self._topic_ids) > MAX_TOPICS:
            del self._topic_ids[next(iter(self._topic_ids))]

    def _warn_of_replacement(self, name: str) -> None:
        self._topic_ids.pop(name, None)
        start = self._options.start
        LOG.warning("the topic %s was deleted and created again; group %s reads the new one from %s", name,
                    self._options.subscribe.group, "its beginning" if isinstance(start, str) else start)

    def _go_back(self, holding: Holding, where: TopicPartition, offset: int) -> None:
        holding.committed.pop(where, None)
        if where in holding.in_hand:
            holding.in_hand[where] = min(holding.in_hand[where], offset)
        if trail := self._trails.get(where):
            trail.has_gone_back = True

    def note_committed(self, offsets: Iterable[tuple[TopicPartition, int]], holding: Holding) -> None:
        for where, offset in offsets:
            trail = self._trails.get(where)
            if trail and trail.has_gone_back and offset <= holding.positions.get(where, -1):
                trail.lost_from, trail.has_gone_back = None, False

    def _on_setback(self, holding: Holding, setback: Setback) -> None:
        error, now = setback.error, time.monotonic()
        self._read.difference_update(setback.released)
        self.start_at = 0.0
        if isinstance(error, TopicReplaced):
            self._warn_of_replacement(error.topic or "")
            holding.forget_offsets([where for where in holding.lease.partitions if where.topic == error.topic])
            holding.replaced.add(error.topic or "")
            self.stop(keep=[where for where in holding.lease.partitions if where.topic != error.topic])
            return
        rest = _Rest(now + (RETRY_SECONDS if error.retriable else REST_SECONDS),
                     min(setback.patience, max(self._nodes.attempt_seconds, 2 * PATIENCE_SECONDS)))
        self._rests.update(dict.fromkeys(setback.culprits, rest))
        if not error.retriable and error.code != "UNKNOWN_TOPIC":
            self._error = self._error or error
            return
        self._warned_at = {cause: at for cause, at in self._warned_at.items() if now - at < WARN_SECONDS}
        if (error.code, error.topic) not in self._warned_at and not setback.is_first_miss:
            self._warned_at[error.code, error.topic] = now
            LOG.warning("the consumer of group %s goes on trying: %s", self._options.subscribe.group, error)

    def _start(self, holding: Holding) -> None:
        if self.ahead and self.ahead.sources > SPARE_STREAMS + 2 * len(holding.lease.partitions) // MAX_PARTITIONS:
            self.stop(keep=holding.lease.partitions)
        positions = dict(holding.positions)
        if self.ahead is None:
            holding.forget_former_topics()
            if held := holding.lease.partitions:
                self._trails = {where: self._trails[where] for where in held if where in self._trails}
            carried, self._carried = self._carried, []
            positions.update((piece.where, piece.next_offset) for piece in carried)
            self.ahead = ReadAhead(self._nodes, self._on_news, carried)
        now, self.start_at = time.monotonic(), math.inf
        kinds: dict[tuple[bool, float], list[TopicPartition]] = {}
        for where in holding.lease.partitions:
            if where in self._read or where in holding.paused:
                continue
            if (rest := self._rests.get(where, _Rest())).until > now:
                self.start_at = min(self.start_at, rest.until)
                continue
            # Partitions whose position is known do not wait for a transaction that holds the offsets of others.
            kinds.setdefault((where in positions, rest.patience), []).append(where)
            self._rests.pop(where, None)
            self._read.add(where)
        for (_, patience), some in kinds.items():
            for first in range(0, len(some), MAX_PARTITIONS):
                share = {where: positions.get(where) for where in some[first:first + MAX_PARTITIONS]}
                self.ahead.add(GroupReading(self._nodes, self._options, holding, self._trails, share, patience).items)

    def stop(self, keep: Iterable[TopicPartition] = ()) -> None:
        """What was read ahead of other partitions is dropped; the next poll begins at their positions."""
        if self.ahead:
            self.ahead.cancel()
            self._carried = self.ahead.untaken()
        kept = set(keep)
        self._carried = [piece for piece in self._carried if piece.where in kept]
        self._rests = {where: rest for where, rest in self._rests.items() if where in kept}
        self.ahead, self._error, self.start_at = None, None, 0.0
        self._read.clear()
        self._on_news()
