"""A consumer in a group: it follows its member's leases, reads their partitions, and keeps and commits its positions.

Assignments change only within `poll`, so a program never loses a partition in the middle of its work, unless the group
has given the member up.
"""

import functools
import threading
import time
from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ._errors import LOG, JangadaError, closed
from ._member import Commit, Lease, Member, Request
from ._nodes import PAUSE_SECONDS, Nodes, StreamHandle
from ._read_ahead import ReadAhead
from ._reading import MAX_PARTITIONS, Piece, Place, Reading, ReadOptions, TopicReplaced, describe_same, list_offsets
from ._records import Record, TopicPartition
from ._waiting import Deadline, Signal, Waiter
from .v1 import common_pb2, group_pb2

Listener = Callable[[list[TopicPartition]], object]
AUTO_COMMIT_SECONDS = 1.0
LEAVE_SECONDS = 5.0


@dataclass(frozen=True)
class GroupOptions:
    subscribe: Request.Subscribe
    start: Place
    reading: ReadOptions
    auto_commit: bool
    on_assign: Listener | None
    on_revoke: Listener | None
    on_lost: Listener | None


class Progress(NamedTuple):
    """Offsets to commit."""

    group: str
    lease: Lease
    generation: int  # in which the consumer held these partitions
    offsets: dict[TopicPartition, int]
    topic_ids: dict[str, str]  # of the topics in which they were read

    def messages(self) -> list[group_pb2.GroupOffset]:
        return [group_pb2.GroupOffset(topic=topic, partition=partition, offset=offset,
                                      topic_id=self.topic_ids.get(topic, ""))
                for (topic, partition), offset in self.offsets.items()]


class _Holding:
    """How far the consumer is in the partitions of one lease."""

    def __init__(self, member: Member, lease: Lease) -> None:
        self.member = member
        self.lease = lease
        self.positions: dict[TopicPartition, int] = {}  # of the next record; absent: where the group is
        self.starts: dict[TopicPartition, int] = {}  # where the group had no offset; a rewind comes back to these
        self.committed: dict[TopicPartition, int] = {}
        self.returned: dict[TopicPartition, int] = {}  # the last record that a poll returned
        self.in_hand: dict[TopicPartition, int] = {}  # the first record that the last poll returned
        self.paused: set[TopicPartition] = set()
        self.topic_ids: dict[str, str] = {}  # of the topics that all these offsets belong to
        self.replaced: set[str] = set()  # they keep their ids until the next poll, so that late commits are refused

    def progress(self, group: str, offsets: dict[TopicPartition, int]) -> Progress:
        return Progress(group, self.lease, self.lease.generation, offsets, dict(self.topic_ids))

    def has_uncommitted(self, partitions: list[TopicPartition]) -> bool:
        return any(self.returned.get(where, -1) >= self.committed.get(where, 0) for where in partitions)

    def forget_offsets(self, partitions: list[TopicPartition]) -> None:
        for where in partitions:
            for offsets in (self.positions, self.starts, self.committed, self.returned, self.in_hand):
                offsets.pop(where, None)

    def forget_former_topics(self) -> None:
        """Those that were replaced, and those of which it holds no partition."""
        current = {where.topic for where in self.lease.partitions} - self.replaced
        for topic in set(self.topic_ids) - current:
            del self.topic_ids[topic]
        self.replaced.clear()

    def forget(self, partitions: list[TopicPartition]) -> None:
        self.forget_offsets(partitions)
        self.paused.difference_update(partitions)
        self.lease.partitions = sorted(set(self.lease.partitions).difference(partitions))
        self.forget_former_topics()

    def check(self, partitions: Iterable[tuple[str, int]]) -> list[TopicPartition]:
        named = [TopicPartition(*one) for one in partitions]
        if foreign := set(named).difference(self.lease.partitions):
            raise _not_assigned(min(foreign))
        return named


def _not_assigned(where: tuple[str, int]) -> JangadaError:
    return JangadaError(f"partition {where[1]} of {where[0]} is not assigned to this consumer", "FAILED_PRECONDITION")


def _committed(nodes: Nodes, group: str, partitions: list[TopicPartition],
               topic_ids: dict[str, str]) -> dict[TopicPartition, int]:
    """The group's offsets in the topics of these ids. The answer waits for transactions that hold offsets."""
    request = group_pb2.FetchOffsetsRequest(group=group, partitions=[
        common_pb2.PartitionId(topic=topic, partition=partition) for topic, partition in partitions])
    describe_same(nodes, {where.topic for where in partitions}, topic_ids)
    offsets = nodes.call(lambda node, seconds: node.groups.FetchOffsets(request, timeout=seconds)).offsets
    for one in offsets:
        if one.topic_id not in ("", topic_ids.get(one.topic)):
            raise JangadaError(f"not all nodes know yet which topic has the name {one.topic}", "UNAVAILABLE", True)
    return {TopicPartition(one.topic, one.partition): one.offset for one in offsets if one.offset >= 0}


def _read(nodes: Nodes, options: GroupOptions, positions: dict[TopicPartition, int | None], holding: _Holding,
          handle: StreamHandle) -> Generator[Piece, None, None]:
    """Asks the group for the positions that are None."""
    if unknown := [where for where, offset in positions.items() if offset is None]:
        found = _committed(nodes, options.subscribe.group, unknown, holding.topic_ids)
        if options.start != "beginning":
            new = [where for where in unknown if where not in found and where not in holding.starts]
            starts = list_offsets(nodes, new, options.start, options.reading.isolation)
            if handle.is_cancelled:
                return
            for where, offset in starts.items():
                holding.starts.setdefault(where, offset)
        for where in unknown:
            positions[where] = position = found.get(where, holding.starts.get(where))
            if position is not None:
                yield Piece(where, [], position)
    reading = Reading(nodes, positions, options.reading)
    reading.topic_ids = holding.topic_ids
    yield from reading.pieces(handle)


class Subscription:
    """One thread or task polls at a time; any may do the rest."""

    def __init__(self, nodes: Nodes, options: GroupOptions) -> None:
        self.options = options
        self.is_closed = False
        self.has_lost_records = False  # it gave up partitions with records that were returned and not committed
        self._nodes = nodes
        self._polling = threading.Lock()
        self._poller: object = None
        self._has_told_of_close = False
        self._news = Signal()
        self._finished = Signal()
        self._lock = threading.RLock()  # guards all below
        self._member: Member | None = None
        self._holding: _Holding | None = None
        self._ahead: ReadAhead | None = None
        self._carried: list[Piece] = []  # from the last one to the next
        self._auto_commit: Commit | None = None
        self._auto_commit_at = 0.0

    def _tell(self) -> None:
        self._news.set()

    # ---- polling ----

    async def poll(self, waiter: Waiter, timeout: float | None, max_records: int) -> list[Record]:
        if max_records < 1:
            raise ValueError(f"max_records is at least 1, not {max_records!r}")
        if self._has_told_of_close:
            raise closed("consumer")
        if not self._polling.acquire(blocking=False):
            raise RuntimeError("a poll is under way already; give each thread or task a consumer of its own")
        try:
            self._poller = waiter.caller()
            return await self._poll(waiter, Deadline(timeout), max_records)
        finally:
            if member := self._member:
                member.polled_at = time.monotonic()
            self._polling.release()

    async def _poll(self, waiter: Waiter, deadline: Deadline, max_records: int) -> list[Record]:
        with self._lock:
            if self._holding and not self.is_closed:
                self._holding.in_hand.clear()
        while True:
            if self._news.is_set:
                self._news = Signal()
            if self.is_closed:
                self._has_told_of_close = True
                return []
            await self._follow_group(waiter)
            with self._lock:
                self._commit_in_background()
                records = self._take(max_records)
            if records or deadline.has_passed():
                return records
            left = deadline.left()
            await waiter.wait(self._news, AUTO_COMMIT_SECONDS if left is None else min(left, AUTO_COMMIT_SECONDS))

    async def _follow_group(self, waiter: Waiter) -> None:
        if member := self._member:
            member.polled_at = None
        if (holding := self._holding) and (holding.lease.is_revoked or holding.lease.is_lost):
            await self._give_up(waiter, holding, notifies=True)
        await self._take_lease(waiter)
        if self.options.subscribe.incremental and (holding := self._holding):
            await self._follow_changes(waiter, holding)

    async def _take_lease(self, waiter: Waiter) -> None:
        with self._lock:
            if self._holding or self.is_closed:
                return
            member = self._join()
            member.skip_revoked()
            if (lease := member.lease) is None or lease.is_released or lease.is_lost:
                return
            self._holding = _Holding(member, lease)
        self._tell()  # it may be revoked already
        if self.options.on_assign and not self.options.subscribe.incremental:
            await waiter.notify(self.options.on_assign, list(lease.partitions))

    async def _follow_changes(self, waiter: Waiter, holding: _Holding) -> None:
        lease = holding.lease
        revoking, wanted = holding.member.changes(lease)
        if revoking:
            try:
                if going := [where for where in lease.partitions if where in revoking]:
                    await self._hand_over(waiter, holding, going, notifies=True)
            finally:
                holding.member.release_some(lease, revoking)
        with self._lock:
            if self.is_closed or not (coming := sorted(wanted.difference(lease.partitions))):
                return
            self._stop_reading(keep=lease.partitions)
            lease.partitions = sorted(lease.partitions + coming)
        if self.options.on_assign:
            await waiter.notify(self.options.on_assign, coming)

    def _join(self) -> Member:
        if self._member and self._member.ended.is_set:
            error = self._member.error
            if error is None or error.retriable:  # else it stays: two static members would push each other out
                self._member = None
            if error:
                raise error.copy()
        if self._member is None:
            subscribe = Request.Subscribe()
            subscribe.CopyFrom(self.options.subscribe)
            self._member = Member(self._nodes, subscribe, self._tell)
        return self._member

    async def _give_up(self, waiter: Waiter, holding: _Holding, notifies: bool, timeout: float | None = None) -> None:
        try:
            await self._hand_over(waiter, holding, list(holding.lease.partitions), notifies, timeout)
        finally:
            with self._lock:
                self._holding = None
            holding.member.release(holding.lease)

    async def _hand_over(self, waiter: Waiter, holding: _Holding, partitions: list[TopicPartition], notifies: bool,
                         timeout: float | None = None) -> None:
        if set(partitions).issuperset(holding.lease.partitions):  # else those that stay are read meanwhile
            self._stop_reading()
        try:
            listener = self.options.on_lost if holding.lease.is_lost else self.options.on_revoke
            if listener and notifies:
                await waiter.notify(listener, list(partitions))
            if self.options.auto_commit and not holding.lease.is_lost and (progress := self.progress()):
                try:
                    await self._commit(waiter, holding.member, progress, timeout)
                except JangadaError as error:
                    LOG.warning("group %s will read some records again: %s", progress.group, error)
        finally:
            with self._lock:
                self.has_lost_records |= holding.has_uncommitted(partitions)
                holding.forget(partitions)
                self._stop_reading(keep=holding.lease.partitions)

    def _take(self, max_records: int) -> list[Record]:
        if (holding := self._holding) is None or self.is_closed or holding.lease.is_lost:
            return []
        self._ahead = self._ahead or self._start_reading(holding)
        try:
            pieces = self._ahead.take(max_records)
        except JangadaError as error:
            self._stop_reading()
            if isinstance(error, TopicReplaced):
                self._forget_replaced(holding, error.topic or "")
            if not error.retriable:
                raise
            LOG.warning("the consumer of group %s goes on trying: %s", self.options.subscribe.group, error)
            return []
        records: list[Record] = []
        for where, more, next_offset, _ in pieces:
            if more:
                holding.in_hand.setdefault(where, more[0].offset)
                holding.returned[where] = more[-1].offset
                records += more
            holding.positions[where] = next_offset
        if pieces and not records:
            self._tell()  # an error may be next
        return records

    def _forget_replaced(self, holding: _Holding, topic: str) -> None:
        """The next poll reads the new topic of that name as if it had just been assigned."""
        partitions = [where for where in holding.lease.partitions if where.topic == topic]
        self.has_lost_records |= holding.has_uncommitted(partitions)
        holding.forget_offsets(partitions)
        holding.replaced.add(topic)

    def _start_reading(self, holding: _Holding) -> ReadAhead:
        holding.forget_former_topics()
        carried, self._carried = self._carried, []
        positions = holding.positions | {piece.where: piece.next_offset for piece in carried}
        wanted = [(where, positions.get(where)) for where in holding.lease.partitions
                  if where not in holding.paused]
        # Partitions whose position is known do not wait for a transaction that holds the offsets of others.
        kinds = [one for one in wanted if one[1] is not None], [one for one in wanted if one[1] is None]
        shares = [dict(some[first:first + MAX_PARTITIONS]) for some in kinds
                  for first in range(0, len(some), MAX_PARTITIONS)]
        sources = [functools.partial(_read, self._nodes, self.options, share, holding) for share in shares]
        return ReadAhead(self._nodes, sources, self._tell, carried)

    def _stop_reading(self, keep: Iterable[TopicPartition] = ()) -> None:
        """What was read ahead of other partitions is dropped; the next poll begins at their positions."""
        with self._lock:
            if self._ahead:
                self._ahead.cancel()
                self._carried = self._ahead.untaken()
            kept = set(keep)
            self._carried = [piece for piece in self._carried if piece.where in kept]
            self._ahead = None
        self._tell()

    # ---- positions ----

    def assignment(self) -> list[TopicPartition]:
        holding = self._holding
        return list(holding.lease.partitions) if holding else []

    def positions(self) -> dict[TopicPartition, int]:
        with self._lock:
            return dict(self._holding.positions) if self._holding else {}

    def _holder_of(self, partitions: Sequence[tuple[str, int]]) -> _Holding:
        if self._holding is None:
            raise closed("consumer") if self.is_closed else _not_assigned(partitions[0])
        return self._holding

    def seek(self, where: tuple[str, int], offset: int) -> None:
        if not isinstance(offset, int) or offset < 0:
            raise ValueError(f"an offset is a whole number from 0 on, not {offset!r}")
        with self._lock:
            holding = self._holder_of([where])
            (checked,) = holding.check([where])
            holding.positions[checked] = offset
            holding.in_hand.pop(checked, None)
            self._stop_reading()

    def set_paused(self, partitions: Sequence[tuple[str, int]], is_paused: bool) -> None:
        if not partitions:
            return
        with self._lock:
            holding = self._holder_of(partitions)
            named = set(holding.check(partitions))
            if (paused := holding.paused | named if is_paused else holding.paused - named) != holding.paused:
                holding.paused = paused
                self._stop_reading()

    def rewind(self) -> None:
        """Back to the group's committed offsets."""
        with self._lock:
            self.has_lost_records = False
            if holding := self._holding:
                for offsets in (holding.positions, holding.committed, holding.returned, holding.in_hand):
                    offsets.clear()
            self._stop_reading()

    # ---- commits ----

    def progress(self) -> Progress | None:
        with self._lock:
            if (holding := self._holding) is None:
                return None
            offsets = {where: at for where, at in holding.positions.items() if holding.committed.get(where) != at}
            return holding.progress(self.options.subscribe.group, offsets) if offsets else None

    def note_committed(self, progress: Progress) -> None:
        with self._lock:
            if (holding := self._holding) and holding.lease is progress.lease:
                holding.committed.update(
                    (where, offset) for where, offset in progress.offsets.items()
                    if where.topic not in holding.replaced
                    and progress.topic_ids.get(where.topic) in (None, holding.topic_ids.get(where.topic)))

    async def commit(self, waiter: Waiter, offsets: Mapping[TopicPartition, int] | None) -> None:
        with self._lock:
            if not offsets and not self._holding and not self.is_closed:
                return
            holding = self._holder_of(list(offsets or ()))
            progress = self.progress() if offsets is None else holding.progress(
                self.options.subscribe.group, dict(zip(holding.check(offsets), offsets.values(), strict=True)))
        if progress and progress.offsets:
            await self._commit(waiter, holding.member, progress, None)

    async def _commit(self, waiter: Waiter, member: Member, progress: Progress, timeout: float | None) -> None:
        deadline = Deadline(self._nodes.timeout if timeout is None else timeout)
        maybe_done = False
        while True:
            commit = member.commit(progress.lease, progress.messages())
            await waiter.wait(commit.done, deadline.left())
            error = commit.error if commit.done.is_set else JangadaError(
                "the group's coordinator did not answer the commit in time", "TIMEOUT", True, True)
            if error is None:
                self.note_committed(progress)
                return
            maybe_done |= error.maybe_done
            if not error.retriable or deadline.has_passed():
                raise error.copy(maybe_done)
            await waiter.wait(Signal(), PAUSE_SECONDS)

    def _commit_in_background(self) -> None:
        """REQUIRES: the program has done its work on all records that were returned."""
        if not self.options.auto_commit or self.is_closed or (now := time.monotonic()) < self._auto_commit_at:
            return
        if (last := self._auto_commit) and not last.done.is_set:
            return
        if last and last.error and not last.error.retriable:
            LOG.warning("group %s refused a commit: %s", self.options.subscribe.group, last.error)
        self._auto_commit, self._auto_commit_at = None, now + AUTO_COMMIT_SECONDS
        if self._holding and (progress := self.progress()):
            commit = self._auto_commit = self._holding.member.commit(progress.lease, progress.messages())
            commit.done.listen(lambda: None if commit.error else self.note_committed(progress))

    # ---- the end ----

    async def close(self, waiter: Waiter, timeout: float | None, has_finished_work: bool = False) -> None:
        """The last poll's records count as done only if the poller itself says so."""
        is_poller = waiter.caller() is self._poller
        with self._lock:
            was_closed, self.is_closed = self.is_closed, True
            holding, member = self._holding, self._member
            if holding and not was_closed and not (has_finished_work and is_poller):
                holding.positions.update(holding.in_hand)
        if was_closed:
            # The other close may be the caller of the callback that this one comes from.
            if not is_poller:
                await waiter.wait(self._finished, timeout)
            return
        deadline = Deadline(timeout)
        try:
            self._stop_reading()
            if holding:
                await self._give_up(waiter, holding, is_poller and not self._polling.locked(), timeout)
        finally:
            await self._leave(waiter, member, deadline)

    async def _leave(self, waiter: Waiter, member: Member | None, deadline: Deadline) -> None:
        try:
            if member:
                member.leave()
                left = deadline.left()
                await waiter.wait(member.ended, LEAVE_SECONDS if left is None else min(left, LEAVE_SECONDS))
        finally:
            if member:
                member.cancel()
            self._finished.set()
