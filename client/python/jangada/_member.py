"""A membership in a consumer group: Join streams, heartbeats and commits. A broken stream moves no partitions."""

import atexit
import contextlib
import itertools
import math
import queue
import threading
import time
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field

import grpc

from . import _fork
from ._errors import LOG, JangadaError, closed, from_detail, from_failures
from ._node import Node
from ._nodes import PAUSE_SECONDS, Nodes, StreamHandle
from ._records import TopicPartition
from ._tokens import Renewal
from ._waiting import BLOCKING, Signal, run, start_thread
from .v1 import common_pb2, group_pb2

Request = group_pb2.GroupMemberRequest
HEARTBEAT_SECONDS = 0.5  # their acks tell of a rebalance
SILENCE_SECONDS = 0.9  # then it asks whether the coordinator has moved
LEAVE_AT_EXIT_SECONDS = 1.0
WARN_SECONDS = 30.0
DENIED_SECONDS = 1.0


@dataclass(eq=False)
class Lease:
    """One assignment. The group revokes it and the consumer releases it, or it is lost: others may read already.

    An incremental member has one lease until it is lost: the group changes `granted` and `revoking`, and the consumer
    lets `partitions` follow.
    """

    member_id: str
    generation: int
    partitions: list[TopicPartition]
    is_revoked: bool = False
    is_released: bool = False
    is_lost: bool = False
    granted: frozenset[TopicPartition] = frozenset()
    revoking: frozenset[TopicPartition] = frozenset()  # of those
    offsets: dict[TopicPartition, int] = field(default_factory=dict)  # the group's, when each partition came


@dataclass
class Commit:
    offsets: int
    done: Signal = field(default_factory=Signal)
    error: JangadaError | None = None
    lacks_only_topics: bool = False  # all that failed are offsets of topics that are deleted

    def finish(self, error: JangadaError | None) -> Commit:
        self.error = error
        self.done.set()
        return self


def _partitions_in(named: Iterable[common_pb2.PartitionId | group_pb2.GroupOffset]) -> frozenset[TopicPartition]:
    return frozenset(TopicPartition(one.topic, one.partition) for one in named)


def _offsets_in(assignment: group_pb2.GroupMemberResponse.Assignment) -> dict[TopicPartition, int]:
    return {TopicPartition(one.topic, one.partition): one.offset for one in assignment.partitions if one.offset >= 0}


class _Stream:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.coordinator = 0  # the node to which it was passed on; 0: not known
        self.asks_for_coordinator = False
        self.outbox: queue.SimpleQueue[Request | None] = queue.SimpleQueue()
        self.heard_at = time.monotonic()
        self.is_settled = False  # the node has said what the member holds
        self.owes_release = False
        self.is_outdated = False  # it subscribed to other topics than the member reads now
        self.commits: dict[int, Commit] = {}


class Member:
    """Safe to share between threads. It calls `on_news` when `lease` has changed, and at its end."""

    def __init__(self, nodes: Nodes, subscribe: Request.Subscribe, on_news: Callable[[], object]) -> None:
        self.lease: Lease | None = None  # the newest
        self.polled_at: float | None = None  # when the program's last poll ended; None: it is in one
        self.ended = Signal()
        self.error: JangadaError | None = None  # why it has ended, unless it has left
        self._nodes = nodes
        self._subscribe = subscribe  # names member id and generation once they are known
        self._on_news = on_news
        self._handle = StreamHandle()
        self._lock = threading.RLock()  # guards the leases, and all below
        self._held: list[Lease] = []
        self._stream: _Stream | None = None
        self._heard_at = time.monotonic()  # when the group last showed that it counts this member
        self._is_leaving = False
        self._next_topics: list[str] | None = None
        self._numbers = itertools.count()
        self._warned_at = -math.inf
        self.process = _fork.current()
        _ALL.add(self)
        try:
            start_thread("member", self._run)
        except BaseException:  # Ctrl-C: nobody has this member, so it must not hold partitions
            self.cancel()
            raise

    def is_sure_of(self, lease: Lease) -> bool:
        """False also after a whole session without an answer: others may read its partitions by now."""
        return not self._is_overdue() and not lease.is_lost  # in this order: an answer tells of a loss first

    def may_have_its_right_back(self) -> bool:
        """Of a member that has ended: a new one may try, and does so about once a second."""
        is_denied = self.error is not None and self.error.code == "PERMISSION_DENIED"
        return is_denied and time.monotonic() - self._heard_at >= DENIED_SECONDS

    def overdue_at(self) -> float:
        return self._heard_at + self._subscribe.session_timeout_ms / 1000

    def _is_overdue(self) -> bool:
        return time.monotonic() > self.overdue_at()

    def commit(self, lease: Lease, offsets: Sequence[group_pb2.GroupOffset]) -> Commit:
        """One try."""
        commit = Commit(len(offsets))
        with self._lock:
            if lease.is_lost or lease.is_released:
                return commit.finish(JangadaError("the group went on without this member, and others read its records "
                                                  "again; poll to join it anew", "FAILED_PRECONDITION"))
            if self._stream is None or not self._stream.is_settled:
                return commit.finish(JangadaError("the group's coordinator does not answer", "UNAVAILABLE", True))
            number = next(self._numbers)
            self._stream.commits[number] = commit
            self._stream.outbox.put(Request(commit=Request.Commit(number=number, offsets=offsets)))
        return commit

    def release(self, lease: Lease) -> None:
        with self._lock:
            lease.is_released = True
            self._held = [one for one in self._held if one is not lease]
            self._change_topics()
            self._answer_revoke()

    def resubscribe(self, topics: list[str]) -> None:
        with self._lock:
            self._next_topics = topics

    def _change_topics(self) -> None:
        """A new stream names them. A classic member first gives up all that it reads, as for any rebalance."""
        if (topics := self._next_topics) is None or not (stream := self._stream) or not stream.is_settled:
            return
        if not self._subscribe.incremental:
            for lease in self._held:
                lease.is_revoked = True
                self._on_news()
            if self._held:
                return
            self._subscribe.generation = 0
        self._subscribe.topics[:], self._next_topics = topics, None
        stream.is_outdated, stream.is_settled, stream.owes_release = True, False, False
        self._handle.interrupt()

    def changes(self, lease: Lease) -> tuple[frozenset[TopicPartition], frozenset[TopicPartition]]:
        """What an incremental member is to release, and what it is to read."""
        with self._lock:
            return lease.revoking, lease.granted - lease.revoking

    def release_some(self, lease: Lease, partitions: frozenset[TopicPartition]) -> None:
        with self._lock:
            lease.granted -= partitions
            lease.revoking -= partitions
            self._answer_revoke()

    def leave(self) -> None:
        """A static member only falls silent, so that its successor gets its partitions without a rebalance."""
        with self._lock:
            if self._is_leaving:
                return
            self._is_leaving = True
            self._lose()
            if self._subscribe.instance_id or not (self._stream or self._subscribe.member_id):
                self.cancel()
            elif self._stream:
                self._stream.outbox.put(Request(leave=Request.Leave()))
        self._on_news()

    def cancel(self) -> None:
        self._handle.cancel()

    def _lose(self) -> None:
        for lease in self._held:
            lease.is_lost = True
        self._held = []

    def _answer_revoke(self) -> None:
        is_incremental = self._subscribe.incremental
        holds_back = any(lease.revoking or not is_incremental for lease in self._held)
        if (stream := self._stream) and stream.owes_release and not holds_back and not self._is_leaving:
            stream.owes_release, stream.is_settled = False, is_incremental
            stream.outbox.put(Request(released=Request.Released()))

    def _run(self) -> None:
        try:
            while not self._handle.is_cancelled:
                try:
                    node = self._nodes.reach(self._on_trouble)
                except JangadaError as error:
                    if not error.retriable or self._is_leaving:
                        raise
                    self._on_trouble(error)
                    time.sleep(PAUSE_SECONDS)
                    continue
                if self._talk(stream := _Stream(node)):
                    break
                if not stream.is_outdated:
                    self._nodes.pass_over(node)
        except Exception as failure:
            self.error = None if self._is_leaving else self._nodes.explain(failure)
        with self._lock:
            self._lose()
        self.ended.set()
        self._on_news()

    def _on_trouble(self, error: JangadaError) -> None:
        if self._handle.is_cancelled:
            raise closed("consumer")
        if (now := time.monotonic()) - self._warned_at > WARN_SECONDS:
            self._warned_at = now
            LOG.warning("the member of group %s goes on trying: %s", self._subscribe.group, error)

    def _talk(self, stream: _Stream) -> bool:
        """One stream. True: the member has left."""
        with self._lock:
            first = Request(subscribe=self._subscribe)
            first.subscribe.owned.extend(common_pb2.PartitionId(topic=topic, partition=partition)
                                         for lease in self._held for topic, partition in lease.granted)
            stream.outbox.put(first)
            if self._is_leaving:
                stream.outbox.put(Request(leave=Request.Leave()))
            self._stream = stream
            if not self._subscribe.member_id:  # a first join that breaks leaves a member that the group waits for
                stream.node.changes.add(stream)
        try:
            requests = self._requests(stream, Renewal(self._nodes.tokens))
            for response in self._handle.hold(stream.node.groups.Join(requests)):
                stream.heard_at = time.monotonic()
                was_settled = stream.is_settled
                self._hear(stream, response)
                self._note_answer(stream, was_settled)
            return self._is_leaving
        except grpc.RpcError as failure:
            if not (error := stream.node.error_of(failure)).retriable:
                raise error from None
            return self._handle.is_cancelled
        finally:
            with self._lock:
                self._stream = None
            stream.node.changes.discard(stream)
            stream.outbox.put(None)
            for commit in stream.commits.values():
                commit.finish(JangadaError("the stream to the group's coordinator broke", "UNAVAILABLE", True, True))

    def _note_answer(self, stream: _Stream, was_settled: bool) -> None:
        """After a pause of the process an answer may be old, so only a new stream confirms an overdue member."""
        with self._lock:
            was_overdue = self._is_overdue()
            if was_overdue and was_settled and self._held:
                self._handle.interrupt()
            elif stream.is_settled:  # before that, a node also answers a member that the group has given up
                self._heard_at = time.monotonic()
        if was_overdue:
            self._on_news()

    def _requests(self, stream: _Stream, renewal: Renewal) -> Iterator[Request]:
        beat_at = time.monotonic() + HEARTBEAT_SECONDS
        while True:
            try:
                seconds = min(max(beat_at - time.monotonic(), 0), renewal.check_seconds)
                if (request := stream.outbox.get(timeout=seconds)) is None:
                    return
                yield request
            except queue.Empty:
                pass
            if not self._is_leaving and (token := renewal.take()):
                yield Request(token=token)
            if (now := time.monotonic()) >= beat_at:
                beat_at = now + HEARTBEAT_SECONDS
                self._watch(stream, now)
                if not self._is_leaving:
                    yield Request(heartbeat=Request.Heartbeat())

    def _watch(self, stream: _Stream, now: float) -> None:
        """Leaves a node that hangs, and leaves the group if the program does."""
        patience = self._nodes.attempt_seconds
        if self._subscribe.member_id:
            patience = min(patience, self._subscribe.session_timeout_ms / 2000)
        with self._lock:
            if stream is self._stream and now - stream.heard_at > max(patience, 4 * HEARTBEAT_SECONDS):
                self._handle.interrupt()
            if stream is self._stream and not self._is_leaving:
                self._change_topics()
        if not stream.asks_for_coordinator and (not stream.coordinator or now - stream.heard_at > SILENCE_SECONDS):
            stream.asks_for_coordinator = True
            start_thread("coordinator", lambda: self._follow_coordinator(stream))
        limit = self._subscribe.rebalance_timeout_ms / 1000
        if (polled_at := self.polled_at) is not None and now - polled_at > limit and not self._is_leaving:
            LOG.warning("the consumer leaves group %s, since it has not polled for %g s (max_poll_interval)",
                        self._subscribe.group, limit)
            self.leave()

    def _follow_coordinator(self, stream: _Stream) -> None:
        """A stream that was passed on to a coordinator that hangs does not end when another node takes over."""
        request = group_pb2.FindCoordinatorRequest(group=self._subscribe.group)
        with contextlib.suppress(grpc.RpcError, JangadaError):
            found = stream.node.groups.FindCoordinator(request, timeout=self._nodes.attempt_seconds).node_id
            with self._lock:
                if stream is self._stream and stream.coordinator not in (0, found):
                    self._handle.interrupt()
            stream.coordinator = found
        stream.asks_for_coordinator = False

    def _hear(self, stream: _Stream, response: group_pb2.GroupMemberResponse) -> None:
        kind = response.WhichOneof("message")
        if kind == "commit_ack":
            ack = response.commit_ack
            with self._lock:
                commit = stream.commits.pop(ack.number)
            commit.lacks_only_topics = {one.error.code for one in ack.failed} == {"UNKNOWN_TOPIC"}
            commit.finish(from_detail(ack.error) if ack.HasField("error") else
                          from_failures(ack.failed, commit.offsets) if ack.failed else None)
            return
        with self._lock:
            if stream.is_outdated:
                return
            if kind == "joined":
                if response.joined.member_id != self._subscribe.member_id:
                    self._lose()
                self._subscribe.member_id = response.joined.member_id
                stream.node.changes.discard(stream)
            elif kind == "assignment" and not self._is_leaving:
                stream.is_settled = True
                (self._grant if self._subscribe.incremental else self._assign)(response.assignment)
            elif kind == "revoke":
                stream.is_settled = stream.owes_release = True
                if response.revoke.lost:
                    self._lose()
                for lease in self._held:
                    if self._subscribe.incremental:
                        lease.revoking = _partitions_in(response.revoke.partitions) or lease.granted
                    else:
                        lease.is_revoked = True
                self._answer_revoke()
            else:
                return
        self._on_news()

    def _assign(self, assignment: group_pb2.GroupMemberResponse.Assignment) -> None:
        if assignment.generation != self._subscribe.generation:
            self._lose()
        elif self._held and not self._held[-1].is_revoked:
            return  # a new stream has taken the place of a broken one
        self._subscribe.generation = assignment.generation
        self.lease = Lease(self._subscribe.member_id, assignment.generation,
                           sorted(_partitions_in(assignment.partitions)), offsets=_offsets_in(assignment))
        self._held.append(self.lease)

    def _grant(self, assignment: group_pb2.GroupMemberResponse.Assignment) -> None:
        kept = _partitions_in(assignment.kept)
        if any(lease.granted - kept for lease in self._held):
            self._lose()
        if not self._held:
            self.lease = Lease(self._subscribe.member_id, assignment.generation, [])
            self._held.append(self.lease)
        lease = self._held[-1]
        lease.generation = self._subscribe.generation = assignment.generation
        new = _partitions_in(assignment.partitions) - lease.granted
        lease.offsets = {where: offset for where, offset in lease.offsets.items() if where in lease.granted} | {
            where: offset for where, offset in _offsets_in(assignment).items() if where in new}
        lease.granted |= new

    def skip_revoked(self) -> None:
        """For a consumer that holds no lease: releases those that were revoked before it saw them."""
        with self._lock:
            for lease in [one for one in self._held if one.is_revoked]:
                self.release(lease)


_ALL: weakref.WeakSet[Member] = weakref.WeakSet()


@atexit.register
def _leave_all() -> None:
    members = [member for member in _ALL if member.process is _fork.current()]
    for member in members:
        member.leave()
    for member in members:
        run(BLOCKING.wait(member.ended, LEAVE_AT_EXIT_SECONDS))
