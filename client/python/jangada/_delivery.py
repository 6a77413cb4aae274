"""What became of records that were sent: one Receipt for each batch, and a small future for each record."""

import bisect
import threading
from collections.abc import Callable, Generator
from typing import Any

from ._errors import LOG, JangadaError
from ._records import Position
from ._waiting import ASYNCIO, BLOCKING, Deadline, Signal, Waiter, run

Outcome = int | JangadaError  # the offset of the first record, -1 where the log has forgotten it; or why they failed


class _Thread(threading.local):
    reports = False


_thread = _Thread()


def in_callback() -> bool:
    return _thread.reports


async def wait_for_producer(waiter: Waiter, signal: Signal, deadline: Deadline) -> None:
    if signal.is_set:
        return
    if in_callback():
        raise RuntimeError("a callback of a delivery must not wait for other records; hand that to another thread")
    await waiter.wait(signal, deadline.left())
    if not signal.is_set:
        raise TimeoutError("records are still under way")


class Receipt:
    """A batch that was split has several outcomes, in the order of its records."""

    def __init__(self, partition: int) -> None:
        self.partition = partition
        self.done = Signal()
        self.reported = Signal()  # the callbacks have run too
        self.watched: set[int] = set()  # the records whose outcome the program has asked for
        self._firsts: list[int] = []
        self._outcomes: list[Outcome] = []

    def add(self, first: int, outcome: Outcome) -> None:
        self._firsts.append(first)
        self._outcomes.append(outcome)

    def report(self) -> None:
        _thread.reports = True
        try:
            self.done.set()
        finally:
            _thread.reports = False
            self.reported.set()

    def outcome(self, index: int) -> Position | JangadaError:
        part = bisect.bisect_right(self._firsts, index) - 1
        outcome = self._outcomes[part]
        if isinstance(outcome, JangadaError):
            return outcome.copy()
        return Position(self.partition, -1 if outcome < 0 else outcome + index - self._firsts[part])

    async def wait(self, waiter: Waiter, index: int, timeout: float | None) -> Position | JangadaError:
        await wait_for_producer(waiter, self.done, Deadline(timeout))
        return self.outcome(index)


class BaseDelivery:
    __slots__ = ("_index", "_receipt")

    def __init__(self, placed: tuple[Receipt, int]) -> None:
        self._receipt, self._index = placed

    def done(self) -> bool:
        return self._receipt.done.is_set

    async def _outcome(self, waiter: Waiter, timeout: float | None) -> Position | JangadaError:
        self._receipt.watched.add(self._index)
        try:
            return await self._receipt.wait(waiter, self._index, timeout)
        except BaseException:
            self._receipt.watched.discard(self._index)
            raise

    async def _position(self, waiter: Waiter, timeout: float | None) -> Position:
        outcome = await self._outcome(waiter, timeout)
        if isinstance(outcome, JangadaError):
            raise outcome
        return outcome


class Delivery(BaseDelivery):
    """The future of one record. Waiting for it raises TimeoutError after `timeout` seconds; the record stays queued."""

    __slots__ = ()

    def result(self, timeout: float | None = None) -> Position:
        return run(self._position(BLOCKING, timeout))

    def exception(self, timeout: float | None = None) -> JangadaError | None:
        outcome = run(self._outcome(BLOCKING, timeout))
        return outcome if isinstance(outcome, JangadaError) else None

    def add_done_callback(self, callback: Callable[["Delivery"], object]) -> None:
        """It runs on a thread of the producer, or here if the record is done. It may send, but not wait."""
        def call() -> None:
            try:
                callback(self)
            except BaseException:
                LOG.exception("a callback of a delivery failed")

        self._receipt.done.listen(call)


class AsyncDelivery(BaseDelivery):
    """The future of one record: await it. To cancel the waiting does not take the record back."""

    __slots__ = ()

    def __await__(self) -> Generator[Any, None, Position]:
        return self._position(ASYNCIO, None).__await__()
