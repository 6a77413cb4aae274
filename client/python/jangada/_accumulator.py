"""The records that a producer holds: a queue for each partition, within a bound of bytes.

The sender's lock guards all of it.
"""

import collections
import itertools
import time
from typing import NamedTuple

from ._delivery import Receipt
from ._errors import JangadaError
from ._partition_queue import FORGOTTEN, Batch, PartitionQueue
from ._partitioners import Choose
from ._topics import PartitionCounts
from ._waiting import Signal

BATCHES_BEYOND_BOUND = 2  # a partition may always hold so many, so that one that is down does not stop the others
MAX_KEPT_FAILURES = 1024


class _Failure(NamedTuple):
    error: JangadaError
    receipt: Receipt
    records: range
    topic: str
    at: float

    def is_known(self) -> bool:
        return self.receipt.watched.issuperset(self.records)


def aborted(cause: JangadaError | str) -> JangadaError:
    if isinstance(cause, JangadaError) and cause.code == "TRANSACTION_ABORTED":
        return JangadaError(str(cause), cause.code, retriable=True)
    return JangadaError(f"the transaction is aborted; do its work again ({cause})", "TRANSACTION_ABORTED",
                        retriable=True)


class Accumulator:
    def __init__(self, counts: PartitionCounts, batch_bytes: int, buffer_bytes: int, transactional: bool) -> None:
        self.queues: dict[tuple[str, int], PartitionQueue] = {}
        self.active: dict[PartitionQueue, None] = {}  # those with batches; the one that has waited longest first
        self.size = 0
        self.room = Signal()  # is set and replaced whenever bytes become free
        self.unreported: set[Receipt] = set()
        self.finished: list[Receipt] = []
        self.doom: JangadaError | None = None  # why the transaction cannot be committed
        self._counts = counts
        self._batch_bytes = batch_bytes
        self._buffer_bytes = buffer_bytes
        self._transactional = transactional
        self._failures: collections.deque[_Failure] = collections.deque()
        self._logged_until = 0.0  # the failures up to then

    def _queue_of(self, topic: str, partition: int) -> PartitionQueue:
        if (queue := self.queues.get((topic, partition))) is None:
            queue = PartitionQueue(topic, partition, self._batch_bytes, may_renumber=not self._transactional)
            self.queues[topic, partition] = queue
        return queue

    def open_batch(self, topic: str, partition: int, beyond_bound: bool) -> Batch | None:
        """None: wait for `room`."""
        queue = self._queue_of(topic, partition)
        queue.open = None
        if self.size >= self._buffer_bytes and len(queue.batches) >= BATCHES_BEYOND_BOUND and not beyond_bound:
            return None
        queue.open = Batch(Receipt(partition), time.monotonic(), time.time_ns() // 1_000_000)
        queue.batches.append(queue.open)
        self.active[queue] = None
        self.unreported.add(queue.open.receipt)
        return queue.open

    def repartition(self, queue: PartitionQueue, count: int, choose: Choose) -> None:
        """Places the records of a denied partition again, if its topic was created again with only `count`."""
        denial = queue.denial

        def target_of(batch: Batch, index: int) -> int:
            if batch.first + index in batch.receipt.pinned:
                return queue.partition
            key = batch.records[index][0]
            try:
                chosen = None if key is None else choose(key, count)
            except Exception:  # of the program's partitioner; the record fails with the denial
                return queue.partition
            return queue.partition % count if chosen is None else chosen

        for batch in queue.end_denial(count):
            targets = [target_of(batch, index) for index in range(len(batch.records))]
            ends = list(itertools.accumulate(len(list(run)) for _, run in itertools.groupby(targets)))
            for part, end in zip(batch.parts(ends), ends, strict=True):
                target = self._queue_of(queue.topic, targets[end - 1])
                part.outcome = denial if target is queue else None
                target.open = None
                target.batches.append(part)
                self.active[target] = None

    def free_waiters(self) -> None:
        room, self.room = self.room, Signal()
        room.set()

    def collect(self, queue: PartitionQueue) -> None:
        """Moves what the queue has finished into the receipts."""
        finished = queue.take_finished()
        for batch in finished:
            outcome = batch.outcome
            assert outcome is not None
            if isinstance(outcome, JangadaError):
                outcome = self._note_failure(queue, batch, outcome)
            batch.receipt.add(batch.first, queue.partition, outcome)
            self.size -= batch.size
            if not batch.receipt.open_batches:
                self.finished.append(batch.receipt)
        if not queue.batches:
            self.active.pop(queue, None)
        if finished:
            self.free_waiters()

    def _note_failure(self, queue: PartitionQueue, batch: Batch, error: JangadaError) -> JangadaError:
        if error.code == "UNKNOWN_TOPIC":
            self._counts.forget(queue.topic)
        if self._transactional:
            may_pass = error.retriable or error.code in FORGOTTEN or error.code == "TRANSACTION_ABORTED"
            error = aborted(error) if may_pass else error.copy(maybe_done=False)
            self.doom = self.doom or error
        while self._failures and self._failures[0].is_known():
            self._failures.popleft()
        if len(self._failures) == MAX_KEPT_FAILURES and self._failures[1].at <= self._logged_until:
            del self._failures[1]  # the first stays for `flush`
        if len(self._failures) < MAX_KEPT_FAILURES:
            records = range(batch.first, batch.first + len(batch.records))
            self._failures.append(_Failure(error, batch.receipt, records, queue.topic, time.monotonic()))
        return error

    def take_warning(self, until: float) -> str:
        """About the failures since the last call and until then that the program has not looked at; may be empty."""
        since, self._logged_until = self._logged_until, max(until, self._logged_until)
        unknown = [one for one in self._failures if since < one.at <= until and not one.is_known()]
        if not unknown or self._transactional:  # a transaction's commit raises them
            return ""
        return f"records for {unknown[0].topic} have failed, and nobody has asked for their result: {unknown[0].error}"

    def take_unknown_failure(self) -> JangadaError | None:
        """The first failure since the last call that the program has not learned of from a delivery."""
        failures, self._failures = self._failures, collections.deque()
        return next((failure.error.copy() for failure in failures if not failure.is_known()), None)
