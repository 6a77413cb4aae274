"""A queue's worker as the program sees it: its jobs, the blocking class, and what asyncio's class shares with that."""

import math
from collections.abc import Callable, Iterator, Sequence
from datetime import timedelta
from typing import Any, Self

from ._base import MAX_SECONDS, BaseClient, _check_functions, _check_range
from ._claims import Claim, Delivery, Hold, Wire
from ._decoding import headers_of
from ._errors import closed
from ._queues import topic_names
from ._receiver import Receiver, Request
from ._records import Record, new_records
from ._settlement import Settlement
from ._waiting import BLOCKING, Deadline, Waiter, run, run_shielded

MAX_IN_FLIGHT = 10_000
MAX_DELAY_SECONDS = 365 * 86_400


def _delay_ms(delay: float | timedelta) -> int:
    seconds = delay.total_seconds() if isinstance(delay, timedelta) else delay
    _check_range("delay", seconds, 0, MAX_DELAY_SECONDS, "seconds")
    return math.ceil(seconds * 1000)


class Job[Key = bytes, Value = bytes]:
    """One delivery of a record. Any thread or task may settle it, once; none of its methods waits."""

    def __init__(self, record: Record[Key, Value], delivery_count: int, claim: Claim, hold: Hold,
                 worker: BaseWorker[Key, Value]) -> None:
        self.record = record
        self.topic, self.partition, self.offset = record.topic, record.partition, record.offset
        self.key, self.value = record.key, record.value
        self.headers, self.timestamp_ms = record.headers, record.timestamp_ms
        self.delivery_count = delivery_count  # 1: the first
        self._claim, self._hold = claim, hold
        self._receiver = worker._receiver
        self._worker: object = worker  # keeps it open until the job is settled

    def __repr__(self) -> str:
        return f"Job({self.record!r}, delivery_count={self.delivery_count})"

    def __reduce__(self) -> str:
        raise TypeError("a job cannot be copied or pickled; pass its record, and settle the job in this process")

    @property
    def lost(self) -> bool:
        """The node has said that the worker no longer holds the record, which another may get."""
        return self._claim.is_lost

    def ack(self) -> Settlement:
        """The record is done, and never comes again."""
        return self._settle(Wire.ACCEPT)

    def retry(self, delay: float | timedelta | None = None, reason: object = "") -> Settlement:
        """The record comes again after `delay` seconds or the queue's back-off. If this was its last delivery, it is
        dead instead, for this `reason`: a text or an exception."""
        return self._settle(Wire.RETRY, None if delay is None else _delay_ms(delay), reason)

    def reject(self, reason: object = "") -> Settlement:
        """The record is dead: it comes again only by a redrive. Its dead letter has the `reason`."""
        return self._settle(Wire.REJECT, reason=reason)

    def postpone(self, delay: float | timedelta) -> Settlement:
        """The record comes again after `delay` seconds, and this delivery does not count."""
        return self._settle(Wire.RETURN, _delay_ms(delay))

    def renew(self) -> None:
        """The work goes on: the worker's `max_work_time` begins again."""
        self._receiver.renew(self._claim)

    def _settle(self, outcome: Wire.Outcome.ValueType, delay_ms: int | None = None,
                reason: object = "") -> Settlement:
        text = repr(reason) if isinstance(reason, BaseException) else str(reason or "")
        settlement = self._receiver.settle(self._claim, outcome, delay_ms, text)
        self._worker = None
        return settlement


class BaseWorker[Key = bytes, Value = bytes]:
    def __init__(self, client: BaseClient, queue: str, topics: str | Sequence[str], *,
                 max_in_flight: int | None = None, max_work_time: float = 300.0, client_id: str = "jangada-python",
                 key_deserializer: Callable[[bytes], Key] | None = None,
                 value_deserializer: Callable[[bytes], Value] | None = None) -> None:
        """It subscribes with its first poll, which creates `queue` if need be.

        By default it holds one job, which is retried if the program asks for the next without settling it. With
        `max_in_flight` so many may be unsettled, for threads or tasks. A job that is neither settled nor renewed for
        `max_work_time` seconds has failed. The deserializers run within `poll`; if one raises, the record is retried.
        """
        names = topic_names(topics)
        if not queue or not names:
            raise ValueError("a worker needs the name of a queue and at least one topic")
        if max_in_flight is not None:
            _check_range("max_in_flight", max_in_flight, 1, MAX_IN_FLIGHT, "jobs")
        _check_range("max_work_time", max_work_time, 0.001, MAX_SECONDS, "seconds")
        _check_functions(key_deserializer=key_deserializer, value_deserializer=value_deserializer)
        self._deserializers = (key_deserializer, value_deserializer)
        self._is_a_loop = max_in_flight is None
        self._last: tuple[object, Claim] | None = None  # a loop's last poller, and what it got
        self._has_told_of_close = False
        self._receiver = receiver = Receiver(lambda: client._nodes, Request.Subscribe(
            queue=queue, topics=names, max_in_flight=max_in_flight or 1, max_work_ms=round(max_work_time * 1000),
            client_id=client_id))
        client._adopt(receiver)
        receiver.on_end = lambda: client._users.discard(receiver)

    def __del__(self) -> None:
        """A worker that no one can poll must not keep records from the others."""
        if hasattr(self, "_receiver"):
            self._receiver.leave()

    @property
    def closed(self) -> bool:
        """It returns no more jobs: it is closed or stopped."""
        return self._receiver.is_stopped

    def stop(self) -> None:
        """Ends the loop over the worker; its jobs can be settled until `close`. A signal handler may call it."""
        self._receiver.stop()

    async def _poll(self, waiter: Waiter, poller: object, timeout: float | None) -> Job[Key, Value] | None:
        self._receiver.check_process()
        if (last := self._last) and last[0] is poller:
            self._last = None
            self._receiver.fail(last[1], "the loop went on without ack, retry or reject")
        deadline = Deadline(timeout)
        while taken := await self._receiver.take(waiter, deadline, hold := Hold()):
            claim, delivery = taken
            try:
                job = Job(self._record_of(delivery), delivery.delivery_count, claim, hold, self)
            except Exception as failure:
                self._receiver.fail(claim, f"it cannot be deserialized ({failure!r})")
                if deadline.has_passed():
                    break
                continue
            except BaseException as failure:
                self._receiver.fail(claim, f"its poll was interrupted ({failure!r})")
                raise
            if self._is_a_loop:
                self._last = (poller, claim)
            return job
        return None

    async def _poll_unless_told(self, waiter: Waiter, poller: object, timeout: float | None) -> Job[Key, Value] | None:
        """Else a loop of polls would spin after the close."""
        if self._has_told_of_close:
            raise closed("worker")
        job = await self._poll(waiter, poller, timeout)
        self._has_told_of_close = job is None and self.closed
        return job

    def _record_of(self, delivery: Delivery) -> Record[Any, Any]:
        record, (of_key, of_value) = delivery.record, self._deserializers
        key = record.key if record.HasField("key") else None
        value = record.value if record.HasField("value") else None
        return new_records([(delivery.partition, record.offset, of_key(key) if of_key and key is not None else key,
                             of_value(value) if of_value and value is not None else value, headers_of(record),
                             record.timestamp_ms, delivery.topic)])[0]


class Worker[Key = bytes, Value = bytes](BaseWorker[Key, Value]):
    """A worker of a queue. Threads may share it."""

    def poll(self, timeout: float | None = None) -> Job[Key, Value] | None:
        """Waits up to `timeout` seconds for a job. The poll that notices a close returns None; later ones raise."""
        return run(self._poll_unless_told(BLOCKING, BLOCKING.caller(), timeout))

    def __iter__(self) -> Iterator[Job[Key, Value]]:
        """Job by job, until the worker is stopped or closed."""
        return iter(lambda: run(self._poll(BLOCKING, BLOCKING.caller(), None)), None)

    def close(self, timeout: float | None = None) -> None:
        """Waits for the answers to its settlements. Unsettled jobs are retried; unseen records cost no delivery."""
        run_shielded(self._receiver._close, timeout)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
