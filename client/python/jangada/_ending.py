"""The end of a program that has not closed its producers: records are flushed, and open transactions aborted.

An ordinary process does this in an exit handler. A child of multiprocessing may skip those handlers, but waits for
its threads that are not daemons. So there such a thread runs while anything is unfinished, and watches for the end.
"""

import contextlib
import math
import multiprocessing
import signal
import sys
import threading
import time
from types import FrameType
from typing import Protocol

from . import _fork
from ._waiting import BLOCKING, Deadline, Signal, run

GRACE_SECONDS = 1.0  # all that an interrupted program waits; others add it to their time-out
POLL_SECONDS = 0.05
THREAD_NAME = "jangada-ending"
INTERRUPT_SECONDS = 10.0  # a child that ends so soon after SIGINT counts as interrupted
ROUNDS = 2  # callbacks may send further records, but a daemon thread must not keep the program alive


class Unfinished(Protocol):
    def start_finishing(self) -> list[Signal]:
        """Does not block. The work is finished when all signals are set."""

    def give_up(self) -> None:
        """Logs what has failed or is still unfinished."""


class Ending:
    """One for each process. Safe to share between threads."""

    def __init__(self) -> None:
        self._lock = threading.RLock()  # guards the next two
        # The references are strong, since the program may drop its own. Each has its time-out and its expiry.
        self._unfinished: dict[Unfinished, tuple[float, Deadline]] = {}
        self._is_watching = False
        self._interrupted_at = -math.inf

    def add(self, work: Unfinished, timeout: float, expires_in: float | None = None) -> None:
        """The end of the program waits for it, until nothing has been finished for `timeout` seconds."""
        with self._lock:
            self._forget_expired()
            self._unfinished[work] = (timeout, Deadline(expires_in))
            if multiprocessing.parent_process() is None:
                return
            self._notice_interrupts()
            if not self._is_watching and _program_runs():
                threading.Thread(target=self._watch, name=THREAD_NAME, daemon=False).start()
                self._is_watching = True

    def remove(self, work: Unfinished) -> None:
        with self._lock:
            self._unfinished.pop(work, None)

    def finish(self) -> None:
        started: set[Unfinished] = set()
        try:
            for _ in range(ROUNDS):
                with self._lock:
                    timeouts = {work: timeout for work, (timeout, _) in self._unfinished.items()}
                started.update(timeouts)
                signals = [one for work in timeouts for one in work.start_finishing()]
                if self._was_interrupted():
                    _wait_until(signals, Deadline(GRACE_SECONDS))
                    return
                if not _wait_while_any_finishes(signals, max(timeouts.values(), default=0) + GRACE_SECONDS):
                    return
        finally:
            for work in started:
                work.give_up()

    def _forget_expired(self) -> None:
        self._unfinished = {work: times for work, times in self._unfinished.items() if not times[1].has_passed()}

    def _watch(self) -> None:
        while _program_runs():
            with self._lock:
                self._forget_expired()
                if not self._unfinished:
                    self._is_watching = False
                    return
            time.sleep(POLL_SECONDS)
        self.finish()

    def _notice_interrupts(self) -> None:
        """multiprocessing catches a child's KeyboardInterrupt and leaves no trace. A program's own handler stays."""
        def note(number: int, frame: FrameType | None) -> None:
            current()._interrupted_at = time.monotonic()  # a fork inherits this handler
            signal.default_int_handler(number, frame)

        if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
            with contextlib.suppress(ValueError):  # only the main thread may
                signal.signal(signal.SIGINT, note)

    def _was_interrupted(self) -> bool:
        is_interactive = hasattr(sys, "ps1")  # there the last exception has not ended the program
        if not is_interactive and isinstance(getattr(sys, "last_exc", None), KeyboardInterrupt):
            return True
        return time.monotonic() - self._interrupted_at < INTERRUPT_SECONDS


def _program_runs() -> bool:
    return threading.main_thread().is_alive() or any(
        not thread.daemon and thread.is_alive() and thread.name != THREAD_NAME for thread in threading.enumerate())


def _wait_until(signals: list[Signal], deadline: Deadline) -> None:
    for one in signals:
        run(BLOCKING.wait(one, deadline.left()))


def _wait_while_any_finishes(signals: list[Signal], seconds: float) -> bool:
    """False: none was set for `seconds`. A slow link or a quota may need longer than that for all of them."""
    while signals:
        _wait_until(signals, Deadline(seconds))
        before, signals = len(signals), [one for one in signals if not one.is_set]
        if len(signals) == before:
            return False
    return True


_endings: dict[_fork.Process, Ending] = {}


def current() -> Ending:
    """That of a forked child starts empty: only the parent finishes the parent's work."""
    process = _fork.current()
    return _endings.get(process) or _endings.setdefault(process, Ending())
