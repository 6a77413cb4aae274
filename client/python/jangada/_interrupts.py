"""Puts Ctrl-C off for the moments in which its exception would do lasting harm.

Raised within the `with` of a threading.Condition, it can leave that locked. gRPC's channels have such conditions, and
all their calls would hang. A program's own handler of SIGINT is left alone.
"""

import signal
import threading
from collections.abc import Callable
from types import FrameType


def shielded[T](work: Callable[[], T], may_wait: bool = False) -> T:
    """Raises the KeyboardInterrupt after `work`. If that `may_wait`, only one that comes within `threading`.

    A second one is never put off.
    """
    if (threading.current_thread() is not threading.main_thread()
            or signal.getsignal(signal.SIGINT) is not signal.default_int_handler):
        return work()
    is_pending = False

    def put_off(_: int, frame: FrameType | None) -> None:
        nonlocal is_pending
        if is_pending or (may_wait and frame and frame.f_globals is not vars(threading)):
            raise KeyboardInterrupt
        is_pending = True

    try:
        signal.signal(signal.SIGINT, put_off)
        return work()
    finally:
        may_wait = False  # so that no interrupt keeps the default handler from being restored
        if signal.getsignal(signal.SIGINT) is put_off:
            signal.signal(signal.SIGINT, signal.default_int_handler)
        if is_pending:
            raise KeyboardInterrupt
