"""How one implementation serves blocking programs and asyncio.

Threads talk to the nodes. Whatever waits for them is a coroutine that takes a Waiter. With asyncio's waiter it is
awaited; with the blocking one it never suspends, and `run` executes it like a function.
"""

import asyncio
import contextlib
import inspect
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar

T = TypeVar("T")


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
        with self._lock:
            if not self.is_set:
                self._listeners[listener] = None
                return
        listener()

    def forget(self, listener: Callable[[], object]) -> None:
        with self._lock:
            self._listeners.pop(listener, None)


class Waiter(Protocol):
    async def wait(self, signal: Signal, seconds: float | None = None) -> None:
        """Until the signal is set, or the time is over."""

    async def call(self, blocking: Callable[[], T]) -> T:
        """Runs a function that blocks."""

    async def notify(self, callback: Callable[[T], object], argument: T) -> None:
        """Runs a callback of the program."""

    def caller(self) -> object:
        """The thread or task that runs now."""


class _Blocking:
    async def wait(self, signal: Signal, seconds: float | None = None) -> None:
        gate = threading.Lock()
        gate.acquire()
        signal.listen(gate.release)
        try:
            gate.acquire(timeout=-1 if seconds is None else min(max(seconds, 0), threading.TIMEOUT_MAX))
        finally:
            signal.forget(gate.release)

    async def call(self, blocking: Callable[[], T]) -> T:
        return blocking()

    async def notify(self, callback: Callable[[T], object], argument: T) -> None:
        if inspect.iscoroutine(result := callback(argument)):
            result.close()
            raise TypeError("a callback that is a coroutine needs jangada.aio")

    def caller(self) -> object:
        return threading.current_thread()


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

    async def call(self, blocking: Callable[[], T]) -> T:
        return await asyncio.to_thread(blocking)

    async def notify(self, callback: Callable[[T], object], argument: T) -> None:
        if inspect.isawaitable(result := callback(argument)):
            await result

    def caller(self) -> object:
        return asyncio.current_task()


BLOCKING: Waiter = _Blocking()
ASYNCIO: Waiter = _Asyncio()


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """REQUIRES: it waits with BLOCKING only."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    raise AssertionError("a blocking call was suspended")


class Deadline:
    def __init__(self, seconds: float | None) -> None:
        self._at = float("inf") if seconds is None else time.monotonic() + seconds

    def left(self) -> float | None:
        return None if self._at == float("inf") else max(self._at - time.monotonic(), 0)

    def has_passed(self) -> bool:
        return time.monotonic() >= self._at


def start_thread(name: str, work: Callable[[], object]) -> None:
    threading.Thread(target=work, name=f"jangada-{name}", daemon=True).start()
