"""How one implementation serves blocking programs and asyncio.

Threads talk to the nodes. Whatever waits for them is a coroutine that takes a Waiter. With asyncio's waiter it is
awaited; with the blocking one it never suspends, and `run` executes it like a function.
"""

import asyncio
import contextlib
import contextvars
import inspect
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, Protocol

from ._errors import LOG
from ._interrupts import exposed, shielded

TURN_SECONDS = 0.002  # for so long a loop over records that are there already keeps asyncio's other tasks waiting


class Signal:
    """Something that happens once. Safe to share between threads."""

    def __init__(self) -> None:
        self.is_set = False
        self._lock = threading.RLock()  # a signal handler may interrupt its holder
        self._listeners: dict[Callable[[], object], None] = {}

    def set(self) -> None:
        with self._lock:
            self.is_set = True
            listeners, self._listeners = self._listeners, {}
        for listener in listeners:
            listener()

    def listen(self, listener: Callable[[], object]) -> None:
        """It is called by the thread that sets the signal, or here if that has happened."""
        if not self.is_set:
            with self._lock:
                if not self.is_set:
                    self._listeners[listener] = None
                    return
        listener()

    def forget(self, listener: Callable[[], object]) -> None:
        with self._lock:
            self._listeners.pop(listener, None)


class Job:
    """Work that goes on when the task that waits for it is cancelled."""

    def __init__(self) -> None:
        self.done = Signal()
        self.error: BaseException | None = None
        self.task: object = None  # an event loop keeps its tasks only weakly

    def finish(self, error: BaseException | None) -> None:
        self.error = error
        self.done.set()


class Waiter(Protocol):
    async def wait(self, signal: Signal, seconds: float | None = None) -> None:
        """Until the signal is set, or the time is over."""

    async def call[T](self, blocking: Callable[[], T]) -> T:
        """Runs a function that blocks."""

    async def notify[T](self, callback: Callable[[T], object], argument: T) -> None:
        """Runs a callback of the program."""

    def start(self, job: Job, work: Coroutine[Any, Any, None]) -> None:
        """In a task of its own; without asyncio it runs here, to its end."""

    def caller(self) -> object:
        """The thread or task that runs now."""

    def has_succeeded(self, caller: object) -> bool:
        """Whether that thread or task is known to have ended without an exception."""


class _Blocking:
    async def wait(self, signal: Signal, seconds: float | None = None) -> None:
        gate = threading.Lock()
        gate.acquire()
        signal.listen(gate.release)
        try:
            gate.acquire(timeout=-1 if seconds is None else min(max(seconds, 0), threading.TIMEOUT_MAX))
        finally:
            signal.forget(gate.release)

    async def call[T](self, blocking: Callable[[], T]) -> T:
        return blocking()

    async def notify[T](self, callback: Callable[[T], object], argument: T) -> None:
        if inspect.iscoroutine(result := callback(argument)):
            result.close()
            raise TypeError("a callback that is a coroutine needs jangada.aio")

    def start(self, job: Job, work: Coroutine[Any, Any, None]) -> None:
        try:
            run(work)
        except BaseException as error:
            job.finish(error)
        else:
            job.finish(None)

    caller = staticmethod(threading.current_thread)

    def has_succeeded(self, caller: object) -> bool:
        return False  # a thread does not tell how it ended


class _Exposing(_Blocking):
    """Within `shielded`, it lets Ctrl-C through where asyncio could cancel a task."""

    async def wait(self, signal: Signal, seconds: float | None = None) -> None:
        exposed(lambda: run(BLOCKING.wait(signal, seconds)))

    async def call[T](self, blocking: Callable[[], T]) -> T:
        return exposed(blocking)

    async def notify[T](self, callback: Callable[[T], object], argument: T) -> None:
        exposed(lambda: run(BLOCKING.notify(callback, argument)))


class _Asyncio:
    async def wait(self, signal: Signal, seconds: float | None = None) -> None:
        loop = asyncio.get_running_loop()
        over = asyncio.Event()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # the loop has ended meanwhile
                loop.call_soon_threadsafe(over.set)

        timer = None if seconds is None else loop.call_later(seconds, over.set)
        signal.listen(wake)
        try:
            await over.wait()
        finally:
            signal.forget(wake)
            if timer:
                timer.cancel()

    async def call[T](self, blocking: Callable[[], T]) -> T:
        """Not in the loop's executor: during an outage its few threads would all be taken, from the program too."""
        job, results = Job(), []

        def work() -> None:
            try:
                results.append(blocking())
            except BaseException as error:
                job.finish(error)
            else:
                job.finish(None)

        start_thread("call", work)
        await self.wait(job.done)
        if job.error:
            raise job.error
        return results[0]

    async def notify[T](self, callback: Callable[[T], object], argument: T) -> None:
        if inspect.isawaitable(result := callback(argument)):
            await result

    def start(self, job: Job, work: Coroutine[Any, Any, None]) -> None:
        job.task = task = asyncio.create_task(work)
        task.add_done_callback(lambda _: job.finish(asyncio.CancelledError() if task.cancelled() else task.exception()))

    def caller(self) -> object:
        try:
            return asyncio.current_task()
        except RuntimeError:  # no loop runs in this thread
            return None

    def has_succeeded(self, caller: object) -> bool:
        if not isinstance(caller, asyncio.Task) or not caller.done() or caller.cancelled():
            return False
        if error := caller.exception():  # asyncio does not log it any more once it was asked for
            LOG.warning("the task that polled has failed: %r", error)
            return False
        return not caller.cancelling()  # it may have caught its cancellation


BLOCKING: Waiter = _Blocking()
ASYNCIO: Waiter = _Asyncio()

# The jobs within which the present code runs: a close that a callback or a signal handler calls must not wait for them.
JOBS_WITHIN: contextvars.ContextVar[tuple[Job, ...]] = contextvars.ContextVar("jobs", default=())


def start_job(waiter: Waiter, job: Job, work: Coroutine[Any, Any, None]) -> None:
    token = JOBS_WITHIN.set((*JOBS_WITHIN.get(), job))
    try:
        waiter.start(job, work)
    finally:
        JOBS_WITHIN.reset(token)


def run[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """REQUIRES: it waits with BLOCKING only."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    raise AssertionError("a blocking call was suspended")


def run_shielded[**P](work: Callable[Concatenate[Waiter, P], Coroutine[Any, Any, None]], *args: P.args,
                      **kwargs: P.kwargs) -> None:
    """Like `run`, but Ctrl-C interrupts it only where it waits. That costs too much to do it for each record."""
    shielded(lambda: run(work(_Exposing(), *args, **kwargs)))


class Deadline:
    def __init__(self, seconds: float | None) -> None:
        self._at = float("inf") if seconds is None else time.monotonic() + seconds

    def left(self) -> float | None:
        return None if self._at == float("inf") else max(self._at - time.monotonic(), 0)

    def has_passed(self) -> bool:
        return time.monotonic() >= self._at


def start_thread(name: str, work: Callable[[], object]) -> threading.Thread:
    thread = threading.Thread(target=work, name=f"jangada-{name}", daemon=True)
    thread.start()
    return thread
