"""What happens at a fork: no thread is within gRPC, no connection is open, and the child's clients begin anew.

gRPC survives a fork only while it is idle. So the parent closes its connections first, and opens them again afterwards;
its streams go on as after any broken connection. `subprocess` and `spawn` cause none of this.

A program in C, such as uWSGI, can fork without Python's hooks. Its child is recognized by its process id, at the first
use of a client. It may connect only if the parent was idle, so under uWSGI the parent's writes leave no stream open.
"""

import contextlib
import mmap
import os
import sys
import threading
import time
import weakref
from typing import Protocol

from . import _green_threads
from ._errors import JangadaError
from ._waiting import BLOCKING, Deadline, Signal, run

FINISH_SECONDS = 0.5  # for single calls to get their answers, since not all of them can be repeated
PART_SECONDS = 2.0  # for nodes to end the streams of queue workers, whose locks then stay
LEAVE_SECONDS = 10.0  # for threads to leave gRPC once their calls are cancelled; they usually need milliseconds
_MADV_WIPEONFORK = 18  # of Linux; the module mmap has no name for it


class Connected(Protocol):
    def reset(self) -> None:
        """Cancels all calls; the next one connects again."""


class Parting(Protocol):
    def part(self) -> Signal | None:
        """Asks the node to end a stream that must not be cancelled. The signal is set once it has ended."""


class Inherited(Protocol):
    def _after_fork(self) -> None:
        """Runs in the child, before any thread uses a client. It must take no lock that existed before."""


class Gate:
    """Counts the threads within its `with` blocks, and holds others back while it is shut."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._inside = 0
        self._is_shut = False

    def __enter__(self) -> None:
        with self._changed:
            while self._is_shut:
                self._changed.wait()
            self._inside += 1

    def __exit__(self, *_: object) -> None:
        with self._changed:
            self._inside -= 1
            if self._is_shut:
                self._changed.notify_all()

    @property
    def is_empty(self) -> bool:
        """It takes no lock, so a child may ask its parent's gate."""
        return not self._inside

    def enter_at_once(self) -> None:
        with self._changed:
            self._inside += 1

    def set_shut(self, is_shut: bool) -> None:
        with self._changed:
            self._is_shut = is_shut
            self._changed.notify_all()

    def empties_within(self, seconds: float) -> bool:
        with self._changed:
            return self._changed.wait_for(lambda: not self._inside, seconds)


class Process:
    """The state of this module. A child gets a new one, by which objects notice that they are inherited."""

    def __init__(self, may_connect: bool) -> None:
        self.pid = os.getpid()
        self.may_connect = may_connect
        self.calls = Gate()
        self.streams = Gate()
        self.fetches = Gate()  # of tokens
        self.open_streams: set[object] = set()  # gRPC works for them also while no thread reads them
        self._forking = threading.RLock()
        self._was_idle: bool | None = None  # None: it is not paused
        self._keeper: object = None
        self._lock = threading.RLock()  # guards the sets
        self._connections: weakref.WeakSet[Connected] = weakref.WeakSet()
        self._clients: weakref.WeakSet[Inherited] = weakref.WeakSet()
        self._partings: weakref.WeakSet[Parting] = weakref.WeakSet()

    def check_may_connect(self) -> None:
        """Call it before a thread is started, too.

        After a fork without hooks, the parent's threads may still count as waiting for the interpreter's lock. A new
        thread can then deadlock the interpreter.
        """
        if not self.may_connect:
            raise JangadaError("this process was forked while gRPC was at work, and cannot use it; start uWSGI with "
                               "--lazy-apps or --py-call-uwsgi-fork-hooks; elsewhere fork before the first call, or "
                               "start processes with 'spawn'", "FORKED")

    def add_connection(self, connection: Connected) -> None:
        with self._lock:
            self._connections.add(connection)
            if self._keeper is None:
                # With its last channel gRPC shuts down in the background, under a lock that a child would inherit.
                self._keeper = _green_threads.make_keeper()

    def add_client(self, client: Inherited) -> None:
        with self._lock:
            self._clients.add(client)

    def add_parting(self, parting: Parting) -> None:
        with self._lock:
            self._partings.add(parting)

    def _end_streams(self) -> None:
        with self._lock:
            partings = list(self._partings)
        deadline = Deadline(PART_SECONDS)
        for ended in [parting.part() for parting in partings]:
            if ended:
                run(BLOCKING.wait(ended, deadline.left()))

    def _reset_connections(self) -> None:
        with self._lock:
            connections = list(self._connections)
        for connection in connections:
            connection.reset()

    def pause(self) -> None:
        self._forking.acquire()
        self._was_idle = False
        # A fetch may hold a lock of the resolver or of OpenSSL. One that takes longer most likely waits for a socket.
        self.fetches.set_shut(True)
        self.fetches.empties_within(FINISH_SECONDS)
        self.calls.set_shut(True)
        self.calls.empties_within(FINISH_SECONDS)
        self._end_streams()
        self.streams.set_shut(True)
        deadline = time.monotonic() + LEAVE_SECONDS
        while not self._was_idle and time.monotonic() < deadline:
            # A thread that is inside may still connect, so the last reset comes after all have left.
            were_out = self.calls.empties_within(0) and self.streams.empties_within(0)
            self._reset_connections()
            self._was_idle = self.calls.empties_within(0.05) and self.streams.empties_within(0.05) and were_out
        _green_threads.let_threads_leave_grpc(FINISH_SECONDS)

    def resume(self) -> None:
        self._was_idle = None
        self.fetches.set_shut(False)
        self.calls.set_shut(False)
        self.streams.set_shut(False)
        self._forking.release()

    def _is_idle(self) -> bool:
        if self._was_idle is not None:
            return self._was_idle
        return self.calls.is_empty and self.streams.is_empty and not self.open_streams

    def become_child(self) -> None:
        global _current
        keep(self._keeper)
        _current = Process(self.may_connect and self._is_idle())
        for client in list(self._clients):
            _current.add_client(client)
            client._after_fork()


def _page_that_forks_wipe() -> mmap.mmap | None:
    """Every fork fills the child's copy with zeros. None: this system cannot do that."""
    if sys.platform == "linux":
        page = mmap.mmap(-1, mmap.PAGESIZE, flags=mmap.MAP_PRIVATE)
        try:
            page.madvise(-1)  # an emulator that takes this advice ignores all
        except OSError:
            with contextlib.suppress(OSError):
                page.madvise(_MADV_WIPEONFORK)
                return page
    return None


_current = Process(may_connect=True)
_ready_pid = _current.pid  # the process whose clients are its own
_page = _page_that_forks_wipe()  # begins with 1 in that process, which spares each record a system call
_renewals: dict[int, threading.RLock] = {}  # by process id, since a lock of the parent may be held for good
_parents: list[object] = []


def notice() -> None:
    """The first call in a child renews the clients. So call it before reading what `_after_fork` replaces."""
    global _ready_pid
    if _page is not None and _page[0]:
        return
    if (pid := os.getpid()) != _ready_pid:
        with _renewals.setdefault(pid, threading.RLock()):
            if _current.pid != pid:  # else another thread was first, or the renewal itself asks
                _current.become_child()
                _ready_pid = pid
    elif _page is not None:
        _page[0] = 1


def current() -> Process:
    notice()
    return _current


def keep(*inherited: object) -> None:
    """The parent's objects are never finalized in the child, where their locks may be held for good."""
    _parents.extend(inherited)


def is_loading_for_uwsgi() -> bool:
    """Whether this thread loads an application in the process that uWSGI is about to fork."""
    uwsgi = sys.modules.get("uwsgi")
    if not (uwsgi and hasattr(uwsgi, "worker_id")) or threading.current_thread() is not threading.main_thread():
        return False
    is_spooler = hasattr(uwsgi, "i_am_the_spooler") and uwsgi.i_am_the_spooler()
    return not (uwsgi.worker_id() or uwsgi.mule_id() or is_spooler)


def forked(what: str) -> JangadaError:
    return JangadaError(f"{what} belongs to the process from which this one was forked; make one after the fork",
                        "FORKED")


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=lambda: current().pause(), after_in_parent=lambda: current().resume(),
                        after_in_child=notice)
