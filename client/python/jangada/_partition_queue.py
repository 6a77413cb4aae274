"""The batches of one partition on their way to the log: what may be sent when, and what an answer means.

Each record is written once and in order, or fails. Batches carry consecutive sequence numbers, and a retry keeps its
number. A batch that is given up leaves a hole in the numbers, so the rest go on under a new producer id; those among
them that may be in the log cannot be renumbered, and fail too. If neither a refused batch nor a later one can be in the
log, the rest take its numbers instead. The queue sends nothing and reads no clock.
"""

import collections
import itertools
import math
from collections.abc import Sequence
from typing import NamedTuple

from ._delivery import Outcome, Receipt
from ._errors import JangadaError, after_attempts
from ._records import Fields

MAX_IN_FLIGHT = 5  # a partition remembers so many batches of a producer
BACKOFF_SECONDS = 0.1
FORGOTTEN = {"UNKNOWN_PRODUCER", "OUT_OF_ORDER_SEQUENCE", "PRODUCER_FENCED"}
_ABOUT_RECORDS = {"RECORD_TOO_LARGE", "INVALID_ARGUMENT", "CORRUPT_RECORD"}
_SEQUENCE_MASK = 0x7FFFFFFF


class Identity(NamedTuple):
    producer_id: int
    epoch: int


class Batch:
    def __init__(self, receipt: Receipt, opened_at: float, opened_ms: int) -> None:
        self.receipt = receipt
        self.first = 0  # of the receipt's records
        self.records: list[Fields] = []  # constant once the batch takes no more
        self.size = 0
        self.opened_at = opened_at
        self.opened_ms = opened_ms
        self.sequence: int | None = None
        self.in_flight = False
        self.maybe_written = False
        self.outcome: Outcome | None = None

    def parts(self, ends: Sequence[int]) -> list[Batch]:
        """They take its place in the receipt, and have no sequence numbers. The last end is that of its records."""
        parts = []
        for begin, end in itertools.pairwise([0, *ends]):
            parts.append(part := Batch(self.receipt, self.opened_at, self.opened_ms))
            part.records.extend(self.records[begin:end])
            part.first = self.first + begin
            part.size = self.size * end // ends[-1] - self.size * begin // ends[-1]
        self.receipt.open_batches += len(parts) - 1
        return parts

    def halves(self) -> tuple[Batch, Batch]:
        """They have the same sequence numbers."""
        middle = len(self.records) // 2
        left, right = self.parts([middle, len(self.records)])
        if self.sequence is not None:
            left.sequence, right.sequence = self.sequence, (self.sequence + middle) & _SEQUENCE_MASK
        return left, right


class PartitionQueue:
    def __init__(self, topic: str, partition: int, batch_bytes: int, may_renumber: bool) -> None:
        self.topic = topic
        self.partition = partition
        self.batch_bytes = batch_bytes
        self.batches: collections.deque[Batch] = collections.deque()
        self.open: Batch | None = None  # the last batch, while it takes records
        self.identity: Identity | None = None  # nothing is sent without one
        self.former_identity: Identity | None = None
        self.trouble: JangadaError | None = None  # why the last try failed
        # A node has said that the partition does not exist. Nothing is sent until the topic is looked up.
        self.denial: JangadaError | None = None
        self._may_renumber = may_renumber
        self._next_sequence = 0
        self._in_flight = 0
        # Batches go one by one until one is acknowledged: a partition that does not know the producer could take the
        # second without the first, and one that is down should occupy little of the stream.
        self._is_flowing = False
        self._must_renumber = False
        self._unused_sequence: int | None = None  # of a refused batch, while the log has nothing from there on
        self._retry_at = 0.0
        self._acknowledged_at = -math.inf

    def _first_waiting(self) -> Batch | None:
        for batch in self.batches:
            if not batch.in_flight and batch.outcome is None:
                return batch
        return None

    def ready_at(self, linger: float, may_pipeline: bool) -> float:
        """From when on `take` may be called; infinite while that depends on an answer."""
        window = MAX_IN_FLIGHT if self._is_flowing and may_pipeline else 1
        if self._in_flight >= window or self._must_renumber or self.denial or (batch := self._first_waiting()) is None:
            return math.inf
        if batch is not self.open or batch.size >= self.batch_bytes:
            return self._retry_at
        # Each batch costs both sides far more than a record, so one that has room fills while another is in flight.
        return math.inf if self._in_flight else max(self._retry_at, batch.opened_at + linger)

    def take(self) -> tuple[Batch, int]:
        """The next batch to send, and its sequence number."""
        batch = self._first_waiting()
        assert batch is not None
        if batch is self.open:
            self.open = None
        if batch.sequence is None:
            batch.sequence = self._next_sequence
            self._next_sequence = (batch.sequence + len(batch.records)) & _SEQUENCE_MASK
        batch.in_flight = True
        self._in_flight += 1
        return batch, batch.sequence

    def on_ack(self, batch: Batch, offset: int, now: float) -> None:
        self._land(batch)
        batch.outcome = offset
        self._unused_sequence = None  # a partition that has forgotten the producer takes any sequence
        self._is_flowing, self._acknowledged_at, self.trouble = True, now, None

    def on_failure(self, batch: Batch, error: JangadaError, now: float) -> None:
        if error.code == "DUPLICATE_SEQUENCE":
            self.on_ack(batch, -1, now)
            return
        self._land(batch)
        self._is_flowing = False
        batch.maybe_written |= error.maybe_done
        if error.retriable:
            self.trouble, self._retry_at = error, now + BACKOFF_SECONDS
        elif self._must_renumber or batch is not next(one for one in self.batches if one.outcome is None):
            pass  # this may be the echo of an earlier failure; the batch is judged when it is the oldest
        elif error.code in FORGOTTEN and self._may_renumber and not batch.maybe_written:
            self._must_renumber, self._retry_at = True, now + BACKOFF_SECONDS
        elif error.code in _ABOUT_RECORDS and not batch.maybe_written:
            if len(batch.records) > 1 and error.reason != "EVERY_RECORD_REFUSED":
                self._split(batch, error)
            else:
                if self._may_renumber and all(one.outcome is None and not one.maybe_written for one in self.batches):
                    self._unused_sequence = batch.sequence
                self._give_up(batch, error)
        elif error.code == "UNKNOWN_TOPIC" and self.partition > 0 and not batch.maybe_written:
            self.trouble = self.denial = error
        else:
            self._give_up(batch, error)

    def awaits_lookup(self) -> bool:
        return self.denial is not None and not self._in_flight

    def end_denial(self, partitions: int) -> list[Batch]:
        """Hands all batches over if the topic now has too few `partitions` for it. Otherwise the denied batch fails.

        REQUIRES: `awaits_lookup`.
        """
        assert self.denial is not None
        taken = list(self.batches)
        # The log takes sequences in their order, so it lacks all that follow an unwritten batch.
        is_unwritten = not taken[0].maybe_written and all(one.outcome is None for one in taken)
        if not 0 < partitions <= self.partition or not is_unwritten:
            self._give_up(taken[0], self.denial)
            return []
        if taken[0].sequence is not None:
            self._next_sequence = taken[0].sequence
        self.batches.clear()
        self.open = self.denial = self.trouble = None
        return taken

    def _land(self, batch: Batch) -> None:
        batch.in_flight = False
        self._in_flight -= 1

    def _split(self, batch: Batch, error: JangadaError) -> None:
        """Neither a bad record nor a topic's small max.message.bytes must fail records that are fine."""
        if error.code == "RECORD_TOO_LARGE":
            self.batch_bytes = min(self.batch_bytes, batch.size // 2)
        place = self.batches.index(batch)
        self.batches[place], right = batch.halves()
        self.batches.insert(place + 1, right)

    def _give_up(self, batch: Batch, error: JangadaError) -> None:
        batch.outcome = error.copy(maybe_done=batch.maybe_written)
        self.denial = None
        if batch.maybe_written:
            self._unused_sequence = None
        self._must_renumber |= batch.sequence is not None
        if batch is self.open:
            self.open = None

    def waits_since(self, batch: Batch) -> float:
        return max(batch.opened_at, self._acknowledged_at)

    def excuse(self, until: float) -> None:
        """The node pauses for a quota, which is no fault of a partition that has no trouble."""
        if self.trouble is None:
            self._acknowledged_at = max(self._acknowledged_at, until)

    def expire(self, now: float, timeout: float, trouble: JangadaError | None) -> None:
        """Gives up the batches that have waited for `timeout` seconds in which the partition took nothing."""
        for batch in self.batches:
            if batch.in_flight or now < self.waits_since(batch) + timeout:
                return
            if batch.outcome is None:
                cause = self.trouble or trouble or JangadaError("no node answered in time", "TIMEOUT")
                cause = after_attempts(cause, batch.maybe_written)
                self._give_up(batch, JangadaError(
                    f"partition {self.partition} of {self.topic} took no record for {timeout:g} s: {cause}", cause.code,
                    retriable=True))

    def fail_all(self, error: JangadaError) -> None:
        """REQUIRES: answers to the batches in flight are dropped."""
        for batch in self.batches:
            if batch.in_flight:
                self._land(batch)
                batch.maybe_written = True
            if batch.outcome is None:
                self._give_up(batch, error)

    def take_finished(self) -> list[Batch]:
        """In their order. To be called after each answer and each failure."""
        if self._must_renumber and not self._in_flight:
            self._renumber()
        finished = []
        while self.batches and self.batches[0].outcome is not None:
            finished.append(self.batches.popleft())
        return finished

    def _renumber(self) -> None:
        for batch in self.batches:
            if batch.outcome is None and batch.maybe_written:
                self._give_up(batch, JangadaError("an earlier record of the partition failed while the fate of this "
                                                  "one was unknown", "TIMEOUT", retriable=True))
            batch.sequence = None
        self._is_flowing = self._must_renumber = False
        if self._unused_sequence is not None:
            self._next_sequence, self._unused_sequence = self._unused_sequence, None
        else:
            self.former_identity, self.identity, self._next_sequence = self.identity, None, 0
