"""A queue worker's Receive streams: one after the other, at any node that answers, under the same worker id.

One thread reads the stream, and gRPC's own asks `_requests` for what to write. Safe to share between threads.
"""

import atexit
import contextlib
import math
import queue
import threading
import time
import weakref
from collections.abc import Callable, Iterator

import grpc

from . import _fork
from ._claims import Claim, Claims, Delivery, Hold, Wire, name_of
from ._errors import LOG, JangadaError, closed
from ._node import Node
from ._nodes import PAUSE_SECONDS, Nodes, StreamHandle
from ._settlement import Settlement
from ._tokens import Renewal
from ._waiting import BLOCKING, Deadline, Signal, Waiter, run, start_thread
from .v1 import queue_pb2

Request = queue_pb2.ReceiveRequest
TICK_SECONDS = 0.25
SILENCE_SECONDS = 5.0  # at least; a node speaks every two seconds, and the watchdog notices most hangs sooner
MAX_STRETCH = 32  # the patience doubles up to so many times, for a large record on a slow link
LEAVE_SECONDS = 5.0  # for a close that has no settlement of the program to wait for
LEAVE_AT_EXIT_SECONDS = 1.0
WARN_SECONDS = 30.0


class _Stream:
    def __init__(self) -> None:
        self.wakes: queue.SimpleQueue[None] = queue.SimpleQueue()  # a finalizer may put into it
        self.ended = Signal()
        self.silent_ticks = 0  # not seconds: the node is not to blame while this process is paused
        self.is_subscribed = False
        self.is_half_closed = False
        self.detaches = False


class Receiver:
    def __init__(self, get_nodes: Callable[[], Nodes], subscribe: Request.Subscribe) -> None:
        self.is_stopped = False  # it hands out no more records
        self.on_end: Callable[[], object] = lambda: None
        self._get_nodes = get_nodes
        self._subscribe = subscribe  # names the worker id once that is known
        self._is_leaving = self._is_started = False
        self._warned_at = -math.inf
        self._stretch = 1
        self._open()

    def _open(self) -> None:
        self.ended = Signal()
        self.ended.listen(lambda: self.on_end())
        self._process = _fork.current()
        self._nodes = self._get_nodes()
        self._handle = StreamHandle()
        self._running = threading.Lock()  # an interrupted poll and the next one may each start a thread
        self._news = Signal()
        self._lock = threading.RLock()  # guards all below
        self._claims = Claims(self._subscribe.queue, self._nodes.timeout)
        self._stream: _Stream | None = None
        self._error: JangadaError | None = None  # why it has ended, unless it has left

    # ---- the program ----

    def check_process(self) -> None:
        if _fork.current() is not self._process:
            raise _fork.forked("a worker that has polled, and each of its jobs,")
        self._process.check_may_connect()

    async def take(self, waiter: Waiter, deadline: Deadline, hold: Hold) -> tuple[Claim, Delivery] | None:
        """None: the time is over, or it is stopped."""
        while True:
            with self._lock:
                if self._news.is_set:
                    self._news = Signal()
                news = self._news
                if self.is_stopped:
                    return None
                if self._error:
                    raise self._error.copy()
                if not self._is_started:
                    _ALL.add(self)
                    self._process.add_parting(self)
                    start_thread("worker", self._run)
                    self._is_started = True
                if (taken := self._claims.take(hold)) or deadline.has_passed():
                    return taken
            await waiter.wait(news, deadline.left())

    def settle(self, claim: Claim, outcome: Wire.Outcome.ValueType, delay_ms: int | None = None,
               reason: str = "") -> Settlement:
        self.check_process()
        with self._lock:
            if not claim.is_awaited and (self._is_leaving or self._error):
                raise (self._error or closed("worker")).copy(maybe_done=False)
            if claim.settlement:
                raise RuntimeError(f"{name_of(claim.place)} is settled already" + (
                    "" if claim.is_awaited else ": the loop went on, so it is retried; to settle jobs later, give the "
                                                "worker a max_in_flight"))
            claim.is_awaited = True
            settlement = self._claims.settle(claim, outcome, delay_ms, reason)
        self._wake()
        return settlement

    def renew(self, claim: Claim) -> None:
        self.check_process()
        with self._lock:
            self._claims.renew(claim)
        self._wake()

    def fail(self, claim: Claim, why: str) -> None:
        """Retries the record, unless it is settled."""
        with self._lock:
            if claim.settlement:
                return
            self._claims.settle(claim, Wire.RETRY, reason=why)
        self._wake()
        LOG.warning("queue %s retries %s: %s", self._subscribe.queue, name_of(claim.place), why)

    # ---- for finalizers and signal handlers, which must not take the lock ----

    def stop(self) -> None:
        self.is_stopped = True
        if _fork.current() is self._process:
            self._news.set()

    def leave(self) -> None:
        _fork.notice()
        self._is_leaving = True
        self.stop()
        if _fork.current() is self._process:
            self._wake()
            if not self._is_started:
                self.ended.set()

    def _wake(self) -> None:
        if (stream := self._stream) and stream.wakes.empty():
            stream.wakes.put(None)

    # ---- what the client and a fork call ----

    async def _close(self, waiter: Waiter, timeout: float | None, has_finished_work: bool = False) -> None:
        """It goes on in the background if the caller is cancelled. Finished work is still no reason to accept a job."""
        self.leave()
        if _fork.current() is not self._process:
            return
        seconds = self._nodes.timeout if timeout is None else timeout
        deadline = Deadline(seconds)
        await waiter.wait(self.ended, min(seconds, LEAVE_SECONDS))
        with self._lock:
            waits_on = self._claims.has_awaited()
        if waits_on:
            await waiter.wait(self.ended, deadline.left())
        self._end(closed("worker"))

    def _after_fork(self) -> None:
        """One that has polled stays the parent's. One that has not becomes a worker of its own."""
        if not self._is_started and not self._is_leaving:
            self._open()

    def part(self) -> Signal | None:
        """A stream that is cancelled would count as a failure of the jobs that the program works on."""
        if stream := self._stream:
            stream.detaches = True
            stream.wakes.put(None)
        return stream.ended if stream else None

    # ---- the streams ----

    def _run(self) -> None:
        if not self._running.acquire(blocking=False):
            return
        error = closed("worker")
        try:
            while not self._is_over():
                try:
                    node = self._nodes.reach(self._on_trouble)
                except JangadaError as failure:
                    if not failure.retriable:
                        raise
                    self._on_trouble(failure)
                    time.sleep(PAUSE_SECONDS)
                    continue
                stream = _Stream()
                try:
                    self._talk(stream, node)
                except grpc.RpcError as failure:
                    if not (trouble := node.error_of(failure)).retriable:
                        raise trouble from None
                    if not stream.is_subscribed:
                        self._on_trouble(trouble)
                    if not stream.is_subscribed or failure.code() != grpc.StatusCode.UNAUTHENTICATED:
                        self._nodes.pass_over(node)
        except Exception as failure:
            error = self._nodes.explain(failure)
            if error.code == "PERMISSION_DENIED":
                error = JangadaError(f"{str(error).rstrip('.')}. This worker has ended; make a new one", error.code)
        self._end(error)

    def _is_over(self) -> bool:
        with self._lock:
            self._retry_abandoned()
            return self._handle.is_cancelled or (self._is_leaving and not self._claims)

    def _end(self, error: JangadaError) -> None:
        with self._lock:
            if not self._is_leaving:
                self._error = error
            self._stream = None
            self._claims.give_up(error)
            self._handle.cancel()
        self.ended.set()
        self._news.set()

    def _on_trouble(self, error: JangadaError) -> None:
        with self._lock:
            self._claims.expire(error)
        if self._is_over():
            raise closed("worker")
        if (now := time.monotonic()) - self._warned_at > WARN_SECONDS:
            self._warned_at = now
            LOG.warning("the worker of queue %s goes on trying: %s", self._subscribe.queue, error)

    def _talk(self, stream: _Stream, node: Node) -> None:
        has_left = False
        with self._process.calls, self._lock:  # a fork either finds the stream or holds it back
            self._stream = stream
        try:
            for response in self._handle.hold(node.queues.Receive(self._requests(stream, Renewal(self._nodes.tokens)))):
                stream.silent_ticks = 0
                self._hear(stream, response)
            has_left = stream.is_half_closed
        finally:
            with self._lock:
                self._stream = None
                self._claims.end_stream(has_returned_unseen=has_left)
            stream.ended.set()
            stream.wakes.put(None)
        if has_left and not self._is_over():  # some settlements are to be sent again
            time.sleep(PAUSE_SECONDS)

    def _hear(self, stream: _Stream, response: queue_pb2.ReceiveResponse) -> None:
        if response.HasField("subscribed"):
            stream.is_subscribed = True
            if (missing := response.subscribed.missing_topics) and not self._subscribe.worker_id:
                LOG.warning("queue %s waits for topics that do not exist: %s", self._subscribe.queue,
                            ", ".join(missing))
            self._subscribe.worker_id = response.subscribed.worker_id
        with self._lock:
            if stream is self._stream:
                self._claims.hear(response)
        if response.deliveries:
            self._stretch = 1
        if response.settled:  # a delivery may have waited for one
            self._wake()
        if response.settled or response.deliveries:
            self._news.set()

    def _retry_abandoned(self) -> None:
        while self._claims.dropped:
            self.fail(self._claims.dropped.popitem()[0], "the program has dropped its job unsettled")
        if self._is_leaving and (jobs := self._claims.retry_seen()):
            LOG.warning("queue %s retries the jobs that were unsettled at the close: %d", self._subscribe.queue, jobs)

    def _requests(self, stream: _Stream, renewal: Renewal) -> Iterator[Request]:
        """Its end is the half-close."""
        subscribe: Request.Subscribe | None = self._subscribe
        tick_at = time.monotonic() + TICK_SECONDS
        while True:
            with self._lock:
                if stream is not self._stream:
                    return
                is_leaving, detaches = self._is_leaving, stream.detaches
                self._retry_abandoned()
                if time.monotonic() >= tick_at:
                    tick_at = time.monotonic() + TICK_SECONDS
                    self._tick(stream)
                request = self._claims.take_due()
            if (token := renewal.take()) or subscribe is not None or request.settlements:
                request.MergeFrom(Request(subscribe=subscribe, token=token))
                yield request
                subscribe = None
            elif is_leaving:
                stream.is_half_closed = True
                return
            elif detaches:
                yield Request(detach=True)
                run(BLOCKING.wait(stream.ended))
            else:
                with contextlib.suppress(queue.Empty):
                    stream.wakes.get(timeout=max(tick_at - time.monotonic(), 0))

    def _tick(self, stream: _Stream) -> None:
        self._claims.tick()
        stream.silent_ticks += 1
        if stream.silent_ticks * TICK_SECONDS > self._stretch * max(SILENCE_SECONDS, self._nodes.attempt_seconds):
            stream.silent_ticks, self._stretch = 0, min(2 * self._stretch, MAX_STRETCH)
            self._handle.interrupt()


_ALL: weakref.WeakSet[Receiver] = weakref.WeakSet()


@atexit.register
def _leave_all() -> None:
    receivers = [one for one in _ALL if one._process is _fork.current()]
    for receiver in receivers:
        receiver.leave()
    for receiver in receivers:
        run(receiver._close(BLOCKING, LEAVE_AT_EXIT_SECONDS))
