"""What happens at a fork: no thread is within gRPC, no connection is open, and the child's clients begin anew.

gRPC survives a fork only while it is idle. So the parent closes its connections first, and opens them again afterwards;
its streams go on as after any broken connection. `subprocess` and `spawn` cause none of this.
"""

import multiprocessing.util
import os
import threading
import time
import weakref
from collections.abc import Callable
from typing import Protocol

import grpc

from ._errors import JangadaError
from ._waiting import BLOCKING, Deadline, Signal, run

FINISH_SECONDS = 0.5  # for single calls to get their answers, since not all of them can be repeated
PART_SECONDS = 2.0  # for nodes to end the streams of queue workers, whose locks then stay
LEAVE_SECONDS = 10.0  # for threads to leave gRPC once their calls are cancelled; they usually need milliseconds


class Connected(Protocol):
    def reset(self) -> None:
        """Cancels all calls; the next one connects again."""


class Parting(Protocol):
    def part(self) -> Signal | None:
        """Asks the node to end a stream that must not be cancelled. The signal is set once it has ended."""


class Inherited(Protocol):
    def _after_fork(self) -> None:
        """Runs in the child, which has no other thread. It must take no lock that existed before."""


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
        self.may_connect = may_connect
        self.has_last_task = False
        self.calls = Gate()
        self.streams = Gate()
        self.fetches = Gate()  # of tokens
        self._forking = threading.RLock()
        self._was_idle = True
        self._keeper: grpc.Channel | None = None
        self._lock = threading.RLock()  # guards the sets
        self._connections: weakref.WeakSet[Connected] = weakref.WeakSet()
        self._clients: weakref.WeakSet[Inherited] = weakref.WeakSet()
        self._partings: weakref.WeakSet[Parting] = weakref.WeakSet()

    def add_connection(self, connection: Connected) -> None:
        with self._lock:
            self._connections.add(connection)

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
        if self._keeper is None and self.may_connect and self._connections:
            # With its last channel gRPC shuts down in the background, under a lock that a child would inherit.
            self._keeper = grpc.insecure_channel("127.0.0.1:1")  # it makes no call, so it never connects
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

    def resume(self) -> None:
        self.fetches.set_shut(False)
        self.calls.set_shut(False)
        self.streams.set_shut(False)
        self._forking.release()

    def become_child(self) -> None:
        global current
        keep(self._keeper)
        current = Process(self.may_connect and self._was_idle)
        for client in list(self._clients):
            current.add_client(client)
            client._after_fork()


current = Process(may_connect=True)
_parents: list[object] = []


def keep(*inherited: object) -> None:
    """The parent's objects are never finalized in the child, where their locks may be held for good."""
    _parents.extend(inherited)


def at_end_of_child(task: Callable[[], None]) -> None:
    """A child of multiprocessing ends without atexit. Only the first call counts."""
    if not current.has_last_task and multiprocessing.parent_process() is not None:
        current.has_last_task = True
        multiprocessing.util.Finalize(None, task, exitpriority=0)


def forked(what: str) -> JangadaError:
    return JangadaError(f"{what} belongs to the process from which this one was forked; make one after the fork",
                        "FORKED")


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=lambda: current.pause(), after_in_parent=lambda: current.resume(),
                        after_in_child=lambda: current.become_child())
