"""A consumer in a group: it follows its member's leases, reads their partitions, and keeps and commits its positions.

Assignments change only within `poll`, so a program never loses a partition in the middle of its work, unless the group
has given the member up. Following the group, with its callbacks, is a job that outlives a cancelled poll; a callback
that fails stays due, and no record is returned before it has succeeded.
"""

import asyncio
import functools
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from . import _fork
from ._errors import LOG, JangadaError, closed
from ._fetcher import Fetcher
from ._group_reading import committed_offsets, fix_ends
from ._holding import GroupOptions, Holding, Listener, Progress, not_assigned
from ._interrupts import shielded
from ._lag import lag_behind
from ._member import Commit, Lease, Member, Request
from ._nodes import PAUSE_SECONDS, Nodes
from ._records import Record, TopicPartition
from ._starts import Starts
from ._topic_watch import TopicWatch
from ._waiting import BLOCKING, JOBS_WITHIN, TURN_SECONDS, Deadline, Job, Signal, Waiter, run, start_job

AUTO_COMMIT_SECONDS = 1.0
LEAVE_SECONDS = 5.0


class Subscription:
    """One thread or task polls at a time; any may do the rest."""

    def __init__(self, nodes: Nodes, options: GroupOptions) -> None:
        self.options = options
        self.is_closed = False
        self.has_polled = False
        self.closing = Job()
        self._nodes = nodes
        self._process = _fork.current()
        self._polling: Deadline | None = None  # of the poll that is under way
        self._poller: object = None
        self._polls = 0  # that have begun, and so have marked the records before them as done
        self._has_told_of_close = False
        self._news = Signal()
        self._lock = threading.RLock()  # guards all below
        self._fetcher = Fetcher(nodes, options, self._tell)
        self._starts = Starts(options.start)
        self._watch: TopicWatch | None = None
        self._topics: list[str] = []  # as the member knows them
        self._member: Member | None = None
        self._holding: Holding | None = None
        self._has_lost_records = False  # of former holdings
        self._following: Job | None = None
        self._auto_commit: Commit | None = None
        self._auto_commit_at = 0.0
        self._shortcut: object = None  # the one that may go on
        self._shortcut_until = 0.0

    def _tell(self) -> None:
        self._news.set()

    @property
    def has_lost_records(self) -> bool:
        """It gave up partitions with records that were returned and not committed."""
        with self._lock:
            return self._has_lost_records or (self._holding is not None and self._holding.has_lost_records)

    # ---- polling ----

    async def poll(self, waiter: Waiter, poller: object, timeout: float | None,
                   max_records: int) -> list[Record[Any, Any]]:
        """`poller` is the thread or task that gets the records."""
        if max_records < 1:
            raise ValueError(f"max_records is at least 1, not {max_records!r}")
        if self._has_told_of_close:
            raise closed("consumer")
        deadline = Deadline(timeout)
        try:
            with self._lock:
                if self._polling is not None:
                    raise RuntimeError("a poll is under way already; give each thread or task a consumer of its own")
                self._polling, self._poller, self.has_polled = deadline, poller, True
                self._shortcut, self._shortcut_until = None, 0.0
                if self._holding and not self.is_closed:
                    self._holding.in_hand.clear()
                self._polls += 1
            return await self._poll(waiter, deadline, max_records)
        finally:
            if self._polling is deadline:
                self._polling = None
                if member := self._member:
                    member.polled_at = time.monotonic()

    def poll_blocking(self, timeout: float | None, max_records: int) -> list[Record[Any, Any]]:
        """A signal handler, as that of Ctrl-C, may raise after the poll has taken records."""
        polls, poller = self._polls, BLOCKING.caller()
        try:
            return run(self.poll(BLOCKING, poller, timeout, max_records))
        except BaseException as error:
            if not isinstance(error, JangadaError) and self._polls != polls and self._poller is poller:
                if job := self._following:  # it may not have begun, or not have said that it has ended
                    self._following = None
                    job.finish(error)
                self._put_back()
            raise

    def _put_back(self) -> None:
        """The program has not got the records in hand, so they come again."""
        with self._lock:
            if holding := self._holding:
                holding.positions.update(holding.in_hand)
                holding.in_hand.clear()
            self._stop_reading()

    def shortcut(self, waiter: Waiter) -> Iterator[Record[Any, Any]]:
        """The records that further polls for one record would return, for as long as they had nothing else to do.

        A poll has more to do only at the end of a piece, after some time, or after news, which the group sends, and
        each seek, pause, rewind and close. Each step leaves the positions as such a poll would.
        """
        lock, caller, clock, process = self._lock, waiter.caller, time.monotonic, self._process
        with lock:
            until, news, holding, ahead = self._shortcut_until, self._news, self._holding, self._fetcher.ahead
            if clock() >= until or not holding or not ahead or not (piece := ahead.peek_within_piece()):
                return
            self._shortcut = shortcut = object()
        where, in_hand, returned, positions = piece.where, holding.in_hand, holding.returned, holding.positions
        for record in piece.records:
            if _fork.current() is not process:
                return
            try:
                with lock:
                    if self._shortcut is not shortcut or news.is_set or (now := clock()) >= until:
                        return
                    # A signal handler may close or raise between any of these lines, so their order matters.
                    in_hand.clear()
                    if self.is_closed:
                        return
                    self._poller, holding.member.polled_at = caller(), now
                    in_hand[where] = returned[where] = offset = record.offset
                    positions[where] = offset + 1
                    ahead.taken += 1
            except BaseException:
                if in_hand.get(where) == record.offset:
                    self._put_back()
                raise
            yield record

    async def _poll(self, waiter: Waiter, deadline: Deadline, max_records: int) -> list[Record[Any, Any]]:
        while True:
            if self._news.is_set:
                self._news = Signal()
            if self.is_closed:
                self._has_told_of_close = True
                return []
            records, wake_in = [], AUTO_COMMIT_SECONDS
            if await self._keep_up(waiter):
                with self._lock:
                    self._commit_in_background()
                    if (holding := self._holding) and not self.is_closed and holding.member.is_sure_of(holding.lease):
                        if (records := self._fetcher.take(holding, max_records)) and max_records == 1:
                            self._shortcut_until = min(time.monotonic() + TURN_SECONDS, holding.member.overdue_at())
                        wake_in = min(wake_in, self._fetcher.start_at - time.monotonic())
            if records or deadline.has_passed():
                return records
            left = deadline.left()
            await waiter.wait(self._news, wake_in if left is None else min(left, wake_in))

    async def _keep_up(self, waiter: Waiter) -> bool:
        """Does what the group asks for, or waits for the job of a poll that was cancelled. False: a callback is due."""
        with self._lock:
            if self._member:
                self._member.polled_at = None
            job = self._following
            if is_new := job is None:
                if self.is_closed or not self._has_to_follow():
                    return True
                job = self._following = Job()
        assert job
        if is_new:
            start_job(waiter, job, self._follow_group(waiter))
        if not job.done.is_set:
            await waiter.wait(job.done)
        self._following = None
        if isinstance(job.error, asyncio.CancelledError) and job.task:
            LOG.warning("a callback of group %s was cancelled, and runs again", self.options.subscribe.group)
            return False
        if job.error:
            raise job.error
        self._tell()  # the group may have gone on meanwhile
        return True

    # ---- following the group ----

    def _has_to_follow(self) -> bool:
        if self._watch and self._member and self._watch.topics is not self._topics:
            self._topics = self._watch.topics
            self._member.resubscribe(self._topics)
        if (holding := self._holding) is None:
            return self._next_lease() is not None
        lease = holding.lease
        if lease.is_revoked or lease.is_lost or holding.unannounced:
            return True
        if not self.options.subscribe.incremental:
            return False
        revoking, wanted = holding.member.changes(lease)
        return bool(revoking) or not wanted.issubset(lease.partitions)

    async def _follow_group(self, waiter: Waiter) -> None:
        if (holding := self._holding) and (holding.lease.is_revoked or holding.lease.is_lost):
            await self._hand_over(waiter, holding, list(holding.lease.partitions))
            shielded(functools.partial(self._release, holding))  # the whole group waits for it
        is_new = not self._holding and await self._take_lease(waiter)
        if (holding := self._holding) is None or self.is_closed:
            return
        if self.options.subscribe.incremental:
            await self._follow_changes(waiter, holding)
        if holding.unannounced or (is_new and not self.options.subscribe.incremental):
            if self.options.on_assign:
                await waiter.notify(self.options.on_assign, list(holding.unannounced))
            holding.unannounced = []

    def _next_lease(self) -> Lease | None:
        if (member := self._join()) is None:
            return None
        member.skip_revoked()
        if self._starts.lacks_first_topics:
            return None
        return None if (lease := member.lease) is None or lease.is_released or lease.is_lost else lease

    async def _take_lease(self, waiter: Waiter) -> bool:
        with self._lock:
            if self.is_closed or (lease := self._next_lease()) is None:
                return False
            assert self._member
            holding = Holding(self._member, lease, self._starts)
        await self._fix_ends(waiter, holding, lease.partitions)
        with self._lock:
            if self.is_closed:
                return False
            self._holding, holding.unannounced = holding, list(lease.partitions)
        return True

    async def _fix_ends(self, waiter: Waiter, holding: Holding, coming: list[TopicPartition]) -> None:
        self._starts.forget(where for where in coming if where in holding.lease.offsets)
        if self.options.start == "end" and (new := [where for where in coming if where not in holding.lease.offsets]):
            await waiter.call(lambda: fix_ends(self._nodes, self.options, holding, new))
            with self._lock:  # so that auto_commit keeps them through a rebalance that follows at once
                holding.positions.update((where, holding.starts[where]) for where in new if where in holding.starts)

    async def _follow_changes(self, waiter: Waiter, holding: Holding) -> None:
        lease = holding.lease
        revoking, wanted = holding.member.changes(lease)
        if revoking:
            if going := [where for where in lease.partitions if where in revoking]:
                await self._hand_over(waiter, holding, going)
            shielded(lambda: holding.member.release_some(lease, revoking))
        if coming := sorted(wanted.difference(lease.partitions)):
            await self._fix_ends(waiter, holding, coming)
            with self._lock:
                if not self.is_closed:
                    self._fetcher.stop(keep=lease.partitions)
                    lease.partitions = sorted(lease.partitions + coming)
                    holding.unannounced = sorted(holding.unannounced + coming)

    def _join(self) -> Member | None:
        """None: its pattern matches no topic yet."""
        options = self.options
        if self._member and self._member.ended.is_set:
            error = self._member.error
            # After any other error it stays: two static members would push each other out.
            if error is None or error.retriable or self._member.may_have_its_right_back():
                self._member = None
            if error:
                raise error.copy()
        if self._watch is None:
            self._watch = TopicWatch(self._nodes, options.subscribe.group, options.pattern or options.subscribe.topics,
                                     self._starts, self._tell)
        if self._member is None and self._watch.topics:
            subscribe = Request.Subscribe()
            subscribe.CopyFrom(options.subscribe)
            subscribe.topics[:] = self._topics = self._watch.topics
            self._member = Member(self._nodes, subscribe, self._tell)
        if self._member is None and self._watch.error:
            raise self._watch.error.copy()
        return self._member

    async def _hand_over(self, waiter: Waiter, holding: Holding, partitions: list[TopicPartition],
                         notifies: bool = True, timeout: float | None = None) -> None:
        """If the callback raises, nothing is committed and the consumer keeps the partitions."""
        if set(partitions).issuperset(holding.lease.partitions):  # else those that stay are read meanwhile
            self._stop_reading()
        listener: Listener | None = self.options.on_lost if holding.lease.is_lost else self.options.on_revoke
        if listener and notifies:
            await waiter.notify(listener, list(partitions))
        if self.options.auto_commit and not holding.lease.is_lost and (progress := self.progress()):
            try:
                await self._commit(waiter, holding.member, progress, timeout)
            except JangadaError as error:
                LOG.warning("group %s will read some records again: %s", progress.group, error)
        with self._lock:
            holding.forget(partitions)
            self._fetcher.stop(keep=holding.lease.partitions)

    def _release(self, holding: Holding) -> None:
        with self._lock:
            holding.forget(list(holding.lease.partitions))
            self._has_lost_records |= holding.has_lost_records
            self._holding = None
        holding.member.release(holding.lease)

    def _stop_reading(self, keep: Iterable[TopicPartition] = ()) -> None:
        with self._lock:
            self._fetcher.stop(keep)

    # ---- positions ----

    def assignment(self) -> list[TopicPartition]:
        holding = self._holding
        return list(holding.lease.partitions) if holding else []

    def positions(self) -> dict[TopicPartition, int]:
        with self._lock:
            return dict(self._holding.positions) if self._holding else {}

    def lag(self) -> dict[TopicPartition, int]:
        """Blocks."""
        with self._lock:
            if (holding := self._holding) is None:
                return {}
            positions: dict[TopicPartition, int | None] = {
                where: holding.positions.get(where) for where in holding.lease.partitions}
        unknown = [where for where, offset in positions.items() if offset is None]
        found = committed_offsets(self._nodes, self.options.subscribe.group, unknown, {})
        positions.update((where, holding.resumes_at(where, found.get(where))) for where in unknown)
        return lag_behind(self._nodes, positions, self.options.reading.isolation)

    def _holder_of(self, partitions: Sequence[tuple[str, int]]) -> Holding:
        if self._holding is None:
            raise closed("consumer") if self.is_closed else not_assigned(partitions[0])
        return self._holding

    def seek(self, where: tuple[str, int], offset: int) -> None:
        if not isinstance(offset, int) or offset < 0:
            raise ValueError(f"an offset is a whole number from 0 on, not {offset!r}")
        with self._lock:
            holding = self._holder_of([where])
            (checked,) = holding.check([where])
            holding.positions[checked] = offset
            holding.in_hand.pop(checked, None)
            if checked in holding.unannounced:
                holding.sought[checked] = offset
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
        """Back to the group's committed offsets, or to where on_assign has sought if nothing was committed since."""
        with self._lock:
            self._has_lost_records = False
            if holding := self._holding:
                holding.has_lost_records = False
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
                offsets = [(where, offset) for where, offset in progress.offsets.items()
                           if where.topic not in holding.replaced
                           and progress.topic_ids.get(where.topic) in (None, holding.topic_ids.get(where.topic))]
                holding.committed.update(offsets)
                self._starts.forget(where for where, _ in offsets)
                for where, _ in offsets:
                    holding.sought.pop(where, None)
                self._fetcher.note_committed(offsets, holding)

    async def commit(self, waiter: Waiter, offsets: Mapping[TopicPartition, int] | None) -> None:
        with self._lock:
            if not offsets and not self._holding and not self.is_closed:
                return
            holding = self._holder_of(list(offsets or ()))
            progress = self.progress() if offsets is None else holding.progress(
                self.options.subscribe.group, dict(zip(holding.check(offsets), offsets.values(), strict=True)))
        if not progress or not progress.offsets:
            return
        await self._commit(waiter, holding.member, progress, None, spares_deleted=offsets is None)
        with self._lock:  # so that a close does not take the commit back
            for where in holding.in_hand.keys() & progress.offsets.keys():
                done = min(progress.offsets[where], holding.positions.get(where, 0))
                holding.in_hand[where] = max(holding.in_hand[where], done)

    async def _commit(self, waiter: Waiter, member: Member, progress: Progress, timeout: float | None,
                      spares_deleted: bool = True) -> None:
        deadline = Deadline(self._nodes.timeout if timeout is None else timeout)
        maybe_done = False
        while True:
            commit = member.commit(progress.lease, progress.messages())
            await waiter.wait(commit.done, deadline.left())
            error = commit.error if commit.done.is_set else JangadaError(
                "the group's coordinator did not answer the commit in time", "TIMEOUT", True, True)
            if error is None or (commit.lacks_only_topics and spares_deleted):
                if error:
                    LOG.warning("group %s keeps no offsets of a deleted topic: %s", progress.group, error)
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
        """The last poll's records count as done only if the poller itself says so, or has ended normally."""
        with self._lock:
            was_closed, self.is_closed = self.is_closed, True
            if (holding := self._holding) and not was_closed and holding.in_hand and not (
                    has_finished_work and (waiter.caller() is self._poller or waiter.has_succeeded(self._poller))):
                holding.positions.update(holding.in_hand)
        if was_closed:
            if not {self.closing, self._following}.intersection(JOBS_WITHIN.get()):
                await waiter.wait(self.closing.done, timeout)
            return
        start_job(waiter, self.closing, self._wind_up(waiter, timeout))
        try:
            if not self.closing.done.is_set:
                await waiter.wait(self.closing.done)
        except asyncio.CancelledError:
            self.closing.done.listen(self._log_failed_close)
            raise
        if self.closing.error:
            raise self.closing.error

    def _log_failed_close(self) -> None:
        if error := self.closing.error:
            LOG.warning("the close of a consumer of group %s failed: %r", self.options.subscribe.group, error)

    async def _wind_up(self, waiter: Waiter, timeout: float | None) -> None:
        deadline = Deadline(timeout)
        try:
            self._stop_reading()
            if self._watch:
                self._watch.stop()
            if (job := self._following) and job not in JOBS_WITHIN.get():
                await waiter.wait(job.done, self._nodes.timeout if timeout is None else timeout)
            if holding := self._holding:
                try:
                    await self._hand_over(waiter, holding, list(holding.lease.partitions),
                                          notifies=job is None or job.done.is_set, timeout=timeout)
                finally:
                    self._release(holding)
        finally:
            if member := self._member:
                member.leave()
                left = deadline.left()
                try:
                    await waiter.wait(member.ended, LEAVE_SECONDS if left is None else min(left, LEAVE_SECONDS))
                finally:
                    member.cancel()
