"""The background of a producer: it sends the accumulator's batches over one stream, which it replaces if it fails.

Its own thread keeps the time and reports outcomes. That thread and the stream exist only while records come.
"""

import atexit
import contextlib
import itertools
import logging
import math
import threading
import time
import weakref
from dataclasses import dataclass

from . import _ending, _fork
from ._accumulator import Accumulator, aborted
from ._delivery import Receipt, in_callback
from ._errors import LOG, JangadaError, closed, from_detail
from ._nodes import PAUSE_SECONDS, Nodes
from ._partition_queue import Identity, PartitionQueue
from ._partitioners import Choose
from ._produce_stream import ProduceStream, Try
from ._record_batch import Codec
from ._records import Fields
from ._send_window import SendWindow
from ._topics import PartitionCounts
from ._waiting import Signal, start_thread
from .v1 import log_pb2

TICK_SECONDS = 0.1
IDLE_SECONDS = 5.0
WARN_SECONDS = 5.0  # a failure is logged if the program has not looked at it for so long
# A node that says that it is cut off is left, unless it has taken records of other partitions within this time.
CUT_OFF_SECONDS = 1.0
PIPELINE_BYTES = 8 << 20  # half of what a node reads of a stream; the rest is for each partition's first batch
TRY_SHARE = 0.8  # of an attempt's time, so that the node's answer comes before the node counts as hanging


@dataclass(frozen=True)
class SenderOptions:
    linger: float = 0.0
    batch_bytes: int = 256 << 10  # well below a topic's usual max.message.bytes
    buffer_bytes: int = 32 << 20
    codec: Codec | None = None
    transactional_id: str = ""
    logs_failures: bool = True  # False where each call waits for its records


class Sender:
    """Safe to share between threads."""

    def __init__(self, nodes: Nodes, counts: PartitionCounts, options: SenderOptions, choose: Choose) -> None:
        self._nodes = nodes
        self._counts = counts
        self._choose = choose
        self._process = _fork.current()
        self._options = options
        self._timeout = nodes.timeout + options.linger
        self._lock = threading.RLock()  # guards all below
        self._sendable = threading.Condition(self._lock)
        self._reportable = threading.Condition(self._lock)
        self._held = Accumulator(counts, options.batch_bytes, options.buffer_bytes, bool(options.transactional_id))
        self._refusal: JangadaError | None = None  # why no record is taken
        self._is_closed = False
        self._thread: threading.Thread | None = None
        self._ends_once_idle = False
        self._identity: Identity | None = None
        self._asks_for_identity = False
        self._trouble: JangadaError | None = None
        self._stream: ProduceStream | None = None
        self._flights: dict[int, Try] = {}
        self._flight_bytes = 0
        self._window = SendWindow()
        self._looking_up: set[PartitionQueue] = set()
        self._numbers = itertools.count()
        self._reopen_at = self._heard_at = self._succeeded_at = 0.0
        _ALL.add(self)

    # ---- for the producer ----

    def offer(self, topic: str, partition: int, record: Fields, size: int,
              is_pinned: bool) -> tuple[Receipt, int] | Signal:
        """Queues a record. A signal: there is no room until it is set."""
        held = self._held
        with self._lock:
            if refusal := self._refusal or held.doom:
                raise refusal.copy()
            queue = held.queues.get((topic, partition))
            if queue is None or (batch := queue.open) is None or batch.size + size > queue.batch_bytes:
                batch = held.open_batch(topic, partition, beyond_bound=in_callback())
                self._wake(held.queues[topic, partition])
                if batch is None:
                    return held.room
            index = len(batch.records)
            batch.records.append(record)
            if is_pinned:
                batch.receipt.pinned.add(index)
            batch.size += size
            held.size += size
            if batch.size >= (queue := held.queues[topic, partition]).batch_bytes:
                self._wake(queue)
            return batch.receipt, index

    def join(self, topic: str, partition: int, record: Fields, size: int,
             is_pinned: bool) -> tuple[Receipt, int] | None:
        """`offer` for a batch that is there and has room. There is none while records are refused."""
        held = self._held
        with self._lock:
            queue = held.queues.get((topic, partition))
            if queue is None or (batch := queue.open) is None or batch.size + size > queue.batch_bytes:
                return None
            index = len(batch.records)
            batch.records.append(record)
            if is_pinned:
                batch.receipt.pinned.add(index)
            batch.size += size
            held.size += size
            return batch.receipt, index

    def fills(self, topic: str, partition: int, size: int) -> bool:
        """Whether a record would join a batch that is there. Like `is_troubled`, a hint that needs no lock."""
        queue = self._held.queues.get((topic, partition))
        return queue is not None and (batch := queue.open) is not None and batch.size + size <= queue.batch_bytes

    def is_troubled(self, topic: str, partition: int) -> bool:
        queue = self._held.queues.get((topic, partition))
        return queue is not None and queue.trouble is not None and bool(queue.batches)

    def hurry_beyond(self, topic: str, count: int) -> list[Receipt]:
        """`hurry` for the partitions that a topic with `count` of them lacks."""
        with self._lock:
            queues = [queue for queue in self._held.active if queue.topic == topic and queue.partition >= count]
            for queue in queues:
                queue.open = None
            self._sendable.notify_all()
            return [batch.receipt for queue in queues for batch in queue.batches]

    def hurry(self) -> list[Receipt]:
        """Ends all lingering. The receipts of all that was offered and is not reported yet."""
        with self._lock:
            for queue in self._held.active:
                queue.open = None
            self._sendable.notify_all()
            return list(self._held.unreported)

    def rest_before_uwsgi_forks(self) -> None:
        """Ends the stream and the thread, which would otherwise stay for some seconds.

        A fork without hooks cannot close the stream. And the child of such a fork may crash if a thread of the parent
        was waiting for a lock.
        """
        if not _fork.is_loading_for_uwsgi():
            return
        with self._lock:
            if self._held.active or (thread := self._thread) is None:
                return
            self._ends_once_idle = True
            self._reportable.notify()
        thread.join(_fork.LEAVE_SECONDS)
        self._process.pause()  # returns once all threads have left gRPC
        self._process.resume()

    def take_failure(self) -> JangadaError | None:
        """The transaction's, or else one that the program does not know of."""
        with self._lock:
            unknown = self._held.take_unknown_failure()
            return self._held.doom.copy() if self._held.doom else unknown

    def note_unqueued(self, why: BaseException) -> None:
        """A record was refused before it joined a batch. Its transaction must not commit without it."""
        with self._lock:
            if self._options.transactional_id and not self._refusal and not self._held.doom:
                self._held.doom = why if isinstance(why, JangadaError) and not why.retriable else aborted(repr(why))

    def refuse(self, why: JangadaError, closes: bool = False) -> None:
        with self._lock:
            if not self._is_closed:
                self._refusal, self._is_closed = why, closes
            self.hurry()
            self._held.free_waiters()

    def begin_transaction(self, identity: Identity) -> None:
        """REQUIRES: it holds no records."""
        with self._lock:
            if self._is_closed:
                raise closed("producer")
            self._identity, self._refusal, self._held.doom = identity, None, None
            self._held.queues.clear()
            self._held.take_unknown_failure()

    def _count_open(self) -> int:
        return sum(len(batch.records) for queue in self._held.active for batch in queue.batches
                   if batch.outcome is None)

    def fail_all(self, error: JangadaError) -> int:
        """How many records had no outcome yet."""
        with self._lock:
            failed = self._count_open()
            self._flights.clear()
            self._flight_bytes = 0
            for queue in list(self._held.active):
                queue.fail_all(error)
                self._held.collect(queue)
            if self._is_closed:
                self._drop_stream()
            self._reportable.notify()
            return failed

    # ---- its own thread ----

    def _wake(self, queue: PartitionQueue) -> None:
        if self._thread is None:
            self._thread = start_thread("producer", self._run)
            if self._options.logs_failures and not self._options.transactional_id:  # else a call waits for each record
                _ending.current().add(self, self._nodes.timeout)
        if self._stream is None:
            self._reportable.notify()
        if queue.ready_at(self._options.linger, may_pipeline=True) < math.inf:
            self._sendable.notify_all()

    def _run(self) -> None:
        busy_at = tick_at = warned_at = time.monotonic()
        while True:
            if (now := time.monotonic()) - warned_at > WARN_SECONDS:
                warned_at = now
                self._warn_of_failures(now - WARN_SECONDS)
            with self._lock:
                now = time.monotonic()
                if now >= tick_at:
                    tick_at = now + TICK_SECONDS
                    self._tick(now)
                if self._held.active and self._stream is None and now >= self._reopen_at:
                    self._stream = ProduceStream(self._nodes, self, self._options.codec, self._options.transactional_id)
                    self._succeeded_at = now
                finished, self._held.finished = self._held.finished, []
                if finished or self._held.active:
                    busy_at = now
                elif self._is_closed or self._ends_once_idle or now - busy_at > IDLE_SECONDS:
                    self._drop_stream()
                    self._thread, self._ends_once_idle = None, False
                    break
                if not finished:
                    self._reportable.wait(tick_at - now)
                    continue
            for receipt in finished:
                receipt.report()
            with self._lock:
                self._held.unreported.difference_update(finished)
        self._warn_of_failures(now - WARN_SECONDS)
        with self._lock:
            if self._thread is None:
                _ending.current().remove(self)

    def _warn_of_failures(self, until: float) -> None:
        with self._lock:
            warning = self._held.take_warning(until)
        if warning and self._options.logs_failures:
            LOG.warning("%s", warning)

    def _tick(self, now: float) -> None:
        if self._flights and now - self._heard_at > self._nodes.attempt_seconds:
            self._leave_node(JangadaError("the node does not answer", "TIMEOUT", retriable=True, maybe_done=True))
        for queue in list(self._held.active):
            queue.expire(now, self._timeout, self._trouble)
            self._collect(queue)

    def _collect(self, queue: PartitionQueue) -> None:
        self._held.collect(queue)
        if self._held.doom and self._held.active:
            self.fail_all(self._held.doom)
        if self._held.finished:
            self._reportable.notify()
        if queue.batches:
            self._sendable.notify_all()
        if queue.awaits_lookup() and queue not in self._looking_up:
            self._looking_up.add(queue)
            self._counts.refresh(queue.topic, lambda count: self._on_lookup(queue, count))

    def _on_lookup(self, queue: PartitionQueue, count: int) -> None:
        with self._lock:
            self._looking_up.discard(queue)
            if queue.awaits_lookup():
                self._held.repartition(queue, count, self._choose)
                self._collect(queue)
                self._sendable.notify_all()

    def _drop_stream(self) -> None:
        if self._stream:
            self._stream.cancel()
        self._stream, self._heard_at, self._window = None, 0.0, SendWindow()
        self._sendable.notify_all()

    def _leave_node(self, error: JangadaError) -> None:
        """What was in flight is sent again, over a stream to the next node."""
        now, error = time.monotonic(), self._nodes.with_cause(error)
        if self._stream and self._stream.node:
            self._nodes.leave(self._stream.node)
        self._drop_stream()
        self._reopen_at, self._trouble = now + PAUSE_SECONDS, error
        flights, self._flights, self._flight_bytes = self._flights, {}, 0
        for flight in flights.values():
            flight.queue.on_failure(flight.batch, error, now)
        for flight in flights.values():
            flight.queue.expire(now, self._timeout, error)
            self._collect(flight.queue)

    # ---- for the stream ----

    def next_try(self, stream: ProduceStream, seconds: float) -> Try | None:
        deadline = time.monotonic() + seconds
        with self._lock:
            while stream is self._stream and (now := time.monotonic()) < deadline:
                due = deadline
                for queue in self._held.active:
                    if identity := queue.identity or self._identify(queue):
                        ready_at = queue.ready_at(self._options.linger, self._flight_bytes < PIPELINE_BYTES)
                        due = min(due, max(ready_at, self._window.opens_at()))
                        if due <= now:
                            return self._take(queue, identity, now)
                self._sendable.wait(None if due == math.inf else due - now)
            return None

    def _take(self, queue: PartitionQueue, identity: Identity, now: float) -> Try:
        batch, sequence = queue.take()
        self._held.active[queue] = self._held.active.pop(queue)
        if not self._flights:
            self._heard_at = max(self._heard_at, now)
        left = max(queue.waits_since(batch) + self._timeout - now, TICK_SECONDS)
        timeout_ms = math.ceil(min(self._nodes.attempt_seconds * TRY_SHARE, left) * 1000)
        attempt = Try(next(self._numbers), queue, batch, identity, sequence, timeout_ms)
        self._flights[attempt.number] = attempt
        self._flight_bytes += batch.size
        self._window.on_sent(attempt.number, batch.size, now)
        return attempt

    def on_trouble(self, error: JangadaError) -> None:
        self._trouble = error

    def on_answer(self, stream: ProduceStream, answer: log_pb2.ProduceStreamResponse) -> None:
        with self._lock:
            if stream is not self._stream or (flight := self._flights.pop(answer.number, None)) is None:
                return
            now = time.monotonic()
            pause = answer.ack.throttle_time_ms / 1000
            self._heard_at = now + pause  # a node that throttles is silent, and alive
            if self._flight_bytes >= PIPELINE_BYTES or self._window.is_full:
                self._sendable.notify_all()
            self._window.on_answer(answer.number, pause, now)
            for queue in self._held.active if pause else ():
                queue.excuse(now + pause)
            self._flight_bytes -= flight.batch.size
            if answer.HasField("ack"):
                self._succeeded_at, self._trouble = now, None
                flight.queue.on_ack(flight.batch, answer.ack.base_offset, now)
                self._collect(flight.queue)
                return
            error = self._nodes.with_cause(from_detail(answer.error))
            flight.queue.on_failure(flight.batch, error, now)
            flight.queue.expire(now, self._timeout, self._trouble)
            self._collect(flight.queue)
            # The node may be cut off from the others. To leave it while batches are in flight hides their fate.
            patience = self._nodes.attempt_seconds * (1 if self._flights else 0.5)
            if error.reason == "CUT_OFF" and not self._flights:
                patience = min(patience, CUT_OFF_SECONDS)
            if error.retriable and now - self._succeeded_at > patience:
                self._leave_node(error.copy(maybe_done=True))

    def on_end(self, stream: ProduceStream, error: JangadaError) -> None:
        with self._lock:
            if stream is not self._stream:
                return
            if error.retriable:
                self._leave_node(error)
            else:
                self.fail_all(error)
                self._drop_stream()

    # ---- producer ids ----

    def _identify(self, queue: PartitionQueue) -> Identity | None:
        if self._identity not in (None, queue.former_identity):
            queue.identity = self._identity
        elif not self._asks_for_identity and not self._options.transactional_id:
            self._asks_for_identity = True
            start_thread("identity", self._ask_for_identity)
        return queue.identity

    def _ask_for_identity(self) -> None:
        try:
            answer = self._nodes.call(
                lambda node, seconds: node.log.InitProducer(log_pb2.InitProducerRequest(), timeout=seconds),
                self.on_trouble)
            with self._lock:
                self._identity = Identity(answer.producer_id, answer.producer_epoch)
        except JangadaError as error:
            with self._lock:
                for queue in list(self._held.active):
                    if queue.identity is None and not error.retriable:
                        queue.fail_all(error)
                        self._collect(queue)
        finally:
            with self._lock:
                self._asks_for_identity = False
                self._sendable.notify_all()

    # ---- the end ----

    def disown(self) -> None:
        """In the child of a fork: the parent sends these records, and only it learns what became of them."""
        _fork.keep(self)
        for receipt in self._held.unreported:
            receipt.disown(_fork.forked("this delivery").copy(maybe_done=True))

    def start_finishing(self) -> list[Signal]:
        return [receipt.reported for receipt in self.hurry()]

    def give_up(self) -> None:
        self._warn_of_failures(time.monotonic())
        with self._lock:
            cause = f": {self._trouble}" if self._trouble else ""
            left = self.fail_all(closed("producer"))
            self._held.take_warning(time.monotonic())  # the line below is about these
        if left:
            LOG.warning("the program ends with %d records unacknowledged, which may be lost%s", left, cause)

    def abandon(self) -> None:
        if self._process is _fork.current():
            self.refuse(closed("producer"), closes=True)
            self.give_up()


_ALL: weakref.WeakSet[Sender] = weakref.WeakSet()


def _flush_log_handlers() -> None:
    """A handler may ship its buffer through a producer, and logging flushes it only when those are closed."""
    for logger in [logging.root, *logging.root.manager.loggerDict.values()]:
        for handler in getattr(logger, "handlers", ()):
            with contextlib.suppress(Exception):  # logging flushes it again, and reports the failure
                handler.flush()


@atexit.register
def _finish_all() -> None:
    """It is registered after the handler of _nodes, and so runs while the connections are open."""
    try:
        _flush_log_handlers()
        _ending.current().finish()
    finally:
        for sender in list(_ALL):
            sender.abandon()
