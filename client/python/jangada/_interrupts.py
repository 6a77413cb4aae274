"""Puts the handler of Ctrl-C off for the moments in which its exception would do lasting harm.

Raised while a context manager that is written in Python takes or frees a lock, it can leave that locked. gRPC has such
locks, and all its calls would hang. It can also leave a close or a transaction half done.
"""

import signal
import threading
import time
from collections.abc import Callable
from types import FrameType

type _Handler = Callable[[int, FrameType | None], object]

REPEAT_SECONDS = 0.5  # signals so close together are one Ctrl-C, which a wrapper such as `timeout` has repeated


def _may_hold_lock(frame: FrameType | None) -> bool:
    """Looks at the calls within `shielded`."""
    while frame and frame.f_code is not shielded.__code__:
        if frame.f_globals is vars(threading) or frame.f_code.co_name in ("__enter__", "__exit__"):
            return True
        frame = frame.f_back
    return False


class _Shield:
    """Stands in for the handler of SIGINT. It puts off one Ctrl-C at a time, so a second ends work that hangs."""

    def __init__(self, handler: _Handler, may_wait: bool) -> None:
        self.handler = handler
        self.may_wait = may_wait
        self._pending: FrameType | None = None
        self._pending_since = 0.0

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if frame is None or (self.may_wait and not _may_hold_lock(frame)):
            self._pending = None
            self.handler(number, frame)
        elif self._pending is None or time.monotonic() > self._pending_since + REPEAT_SECONDS:
            self.run_pending()
            self._pending_since = time.monotonic()
            self._pending = frame

    def run_pending(self) -> None:
        if frame := self._pending:
            self._pending = None
            self.handler(signal.SIGINT, frame)


def _handler() -> _Handler | None:
    """None where SIGINT runs no Python code in this thread."""
    if threading.current_thread() is not threading.main_thread():
        return None
    return handler if callable(handler := signal.getsignal(signal.SIGINT)) else None


def shielded[T](work: Callable[[], T], may_wait: bool = False) -> T:
    """Runs the handler after `work`. If that `may_wait`, only for a signal that could leave a lock held."""
    if (handler := _handler()) is None or isinstance(handler, _Shield):
        return work()
    shield = _Shield(handler, may_wait)
    try:
        signal.signal(signal.SIGINT, shield)
        return work()
    finally:
        shield.may_wait = False  # so that no interrupt keeps the handler from being restored
        if signal.getsignal(signal.SIGINT) is shield:
            signal.signal(signal.SIGINT, handler)
        shield.run_pending()


def exposed[T](work: Callable[[], T]) -> T:
    """Lifts the shield for a part that may take long. What was put off runs before it."""
    if not isinstance(shield := _handler(), _Shield):
        return work()
    try:
        signal.signal(signal.SIGINT, shield.handler)
        shield.run_pending()
        return work()
    finally:
        if signal.getsignal(signal.SIGINT) is shield.handler:
            signal.signal(signal.SIGINT, shield)
