"""What became of records that were sent: one Receipt for each batch, and a small future for each record."""

import asyncio
import bisect
import concurrent.futures
import contextlib
import threading
from collections.abc import Callable, Generator
from typing import TYPE_CHECKING, Any

from . import _fork
from ._errors import LOG, JangadaError
from ._records import Position
from ._waiting import ASYNCIO, BLOCKING, Deadline, Signal, Waiter, run

Outcome = int | JangadaError  # the offset of the first record, -1 where the log has forgotten it; or why they failed


class _Thread(threading.local):
    reports_in: _fork.Process | None = None  # a child that is forked in a callback is in none


_thread = _Thread()


def in_callback() -> bool:
    return _thread.reports_in is _fork.current()


async def wait_for_producer(waiter: Waiter, signal: Signal, deadline: Deadline) -> None:
    if signal.is_set:
        return
    if in_callback():
        raise RuntimeError("a callback of a delivery must not wait for other records; hand that to another thread")
    await waiter.wait(signal, deadline.left())
    if not signal.is_set:
        raise TimeoutError("records are still under way")


class Receipt:
    """A batch that was split has several outcomes, and its parts may have moved to other partitions."""

    def __init__(self, partition: int) -> None:
        self.partition = partition
        self.open_batches = 1  # its parts that have no outcome yet
        self.pinned: set[int] = set()  # the records whose partition the program has named
        self.done = Signal()
        self.reported = Signal()  # the callbacks have run too
        self.watched: set[int] = set()  # the records whose outcome the program has asked for
        self.futures: list[Callable[[], None]] = []  # each settles a Delivery that concurrent.futures waits for
        self.lock = threading.RLock()  # guards them
        self._firsts: list[int] = []
        self._outcomes: list[tuple[int, Outcome]] = []  # each with its partition

    def add(self, first: int, partition: int, outcome: Outcome) -> None:
        part = bisect.bisect_right(self._firsts, first)
        self._firsts.insert(part, first)
        self._outcomes.insert(part, (partition, outcome))
        self.open_batches -= 1

    def report(self) -> None:
        _thread.reports_in = _fork.current()
        try:
            self.done.set()
        finally:
            _thread.reports_in = None
            self.reported.set()

    def disown(self, error: JangadaError) -> None:
        """In the child of a fork, where the parent's callbacks must not run."""
        self.lock = threading.RLock()
        if not self.done.is_set:
            self._firsts, self._outcomes, self.done = [0], [(self.partition, error)], Signal()
            self.done.set()
        for settle in self.futures:
            settle()

    def outcome(self, index: int) -> Position | JangadaError:
        part = bisect.bisect_right(self._firsts, index) - 1
        partition, outcome = self._outcomes[part]
        if isinstance(outcome, JangadaError):
            return outcome.copy()
        return Position(partition, -1 if outcome < 0 else outcome + index - self._firsts[part])

    async def wait(self, waiter: Waiter, index: int, timeout: float | None) -> Position | JangadaError:
        _fork.notice()
        await wait_for_producer(waiter, self.done, Deadline(timeout))
        return self.outcome(index)


class BaseDelivery:
    def __init__(self, placed: tuple[Receipt, int]) -> None:
        self._receipt, self._index = placed

    def done(self) -> bool:
        _fork.notice()
        return self._receipt.done.is_set

    def running(self) -> bool:
        return not self.done()

    def cancel(self, msg: object = None) -> bool:
        """A record that is queued cannot be taken back."""
        return False

    def cancelled(self) -> bool:
        return False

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


class Delivery(BaseDelivery, concurrent.futures.Future[Position]):
    """The future of one record. Waiting for it raises TimeoutError after `timeout` seconds; the record stays queued."""

    if not TYPE_CHECKING:
        def __getattr__(self, name):
            """A Future costs more than `send`, so it is initialized only when concurrent.futures asks for its state."""
            if name.startswith("__") or name in ("_receipt", "_index"):
                raise AttributeError(name)
            self._become_future()
            return object.__getattribute__(self, name)

    def _become_future(self) -> None:
        _fork.notice()
        with self._receipt.lock:
            if "_is_settled" in vars(self):
                return
            self._is_settled = False
            concurrent.futures.Future.__init__(self)
            self._receipt.futures.append(self._settle)
        self._receipt.done.listen(self._settle)

    def _settle(self) -> None:
        if not self._is_settled:
            self._is_settled = True
            outcome = self._receipt.outcome(self._index)
            self.set_exception(outcome) if isinstance(outcome, JangadaError) else self.set_result(outcome)

    def result(self, timeout: float | None = None) -> Position:
        return run(self._position(BLOCKING, timeout))

    def exception(self, timeout: float | None = None) -> JangadaError | None:
        outcome = run(self._outcome(BLOCKING, timeout))
        return outcome if isinstance(outcome, JangadaError) else None

    def add_done_callback(self, callback: Callable[[Delivery], object]) -> None:
        """It runs on a thread of the producer, or here if the record is done. It may send, but not wait."""
        def call() -> None:
            try:
                callback(self)
            except BaseException:
                LOG.exception("a callback of a delivery failed")

        _fork.notice()
        self._receipt.done.listen(call)


if TYPE_CHECKING:  # asyncio.wait is declared for futures, and takes whatever has their methods
    _AsyncFuture = asyncio.Future[Position]
else:
    _AsyncFuture = object


class AsyncDelivery(BaseDelivery, _AsyncFuture):
    """The future of one record: await it, or give it to asyncio.wait. To cancel the waiting does not take it back."""

    _wakers: list[tuple[object, Callable[[], None]]] | None = None

    def __await__(self) -> Generator[Any, None, Position]:
        return self._position(ASYNCIO, None).__await__()

    def exception(self) -> JangadaError | None:
        if not self.done():
            raise asyncio.InvalidStateError("the record is still under way; await its delivery")
        outcome = run(self._outcome(BLOCKING, None))
        return outcome if isinstance(outcome, JangadaError) else None

    def result(self) -> Position:
        if error := self.exception():
            raise error
        return run(self._position(BLOCKING, None))

    def add_done_callback(self, callback: Callable[[AsyncDelivery], object], *, context: Any = None) -> None:
        """It runs in the event loop that calls this."""
        loop = asyncio.get_running_loop()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # the loop has ended meanwhile
                loop.call_soon_threadsafe(callback, self, context=context)

        _fork.notice()
        self._wakers = [*(self._wakers or ()), (callback, wake)]
        self._receipt.done.listen(wake)

    def remove_done_callback(self, callback: Callable[[AsyncDelivery], object]) -> int:
        removed = [wake for one, wake in self._wakers or () if one == callback]
        self._wakers = [(one, wake) for one, wake in self._wakers or () if one != callback]
        for wake in removed:
            self._receipt.done.forget(wake)
        return len(removed)
