"""Notices a node that hangs, in about a second, and moves the client to one that answers.

A call may rightly take long, so silence only leads to a ping. A ping may be stuck behind records on a slow link, so a
second connection is tried too. The node is left only if both stay silent while another node answers.
"""

import contextlib
import functools
import threading
import time
from collections.abc import Sequence
from typing import Protocol

from ._errors import LOG, JangadaError
from ._node import Node
from ._waiting import BLOCKING, Signal, run, start_thread

TICK_SECONDS = 0.1
IDLE_SECONDS = 5.0  # then its thread ends
SILENCE_SECONDS = 0.55  # a little more than lies between a member's heartbeats
PING_SECONDS = 0.25  # doubles while the node proves to be merely slow
MAX_PING_SECONDS = 4.0
GRACE_SECONDS = 0.15  # for the node to answer after another one has; more if that one was slow too


class Cluster(Protocol):
    is_closed: bool
    attempt_seconds: float

    def in_use(self) -> Sequence[Node]: ...

    def others(self, node: Node) -> Sequence[Node]: ...

    def greet(self, node: Node) -> bool: ...

    def abandon(self, node: Node, successor: Node) -> None: ...


class Watchdog:
    """Safe to share between threads. Its thread exists only while calls wait."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._running = threading.Lock()
        self._ping_seconds = PING_SECONDS

    def wake(self) -> None:
        if not self._running.locked() and self._running.acquire(blocking=False):
            try:
                start_thread("watchdog", self._run)
            except RuntimeError:  # the interpreter is ending; the call has its deadline
                self._running.release()

    def _is_needed(self) -> bool:
        return not self._cluster.is_closed and any(node.connection.is_awaited for node in self._cluster.in_use())

    def _run(self) -> None:
        needed_at = time.monotonic()
        try:
            with contextlib.suppress(JangadaError):  # the client was closed
                while not self._cluster.is_closed and time.monotonic() - needed_at < IDLE_SECONDS:
                    time.sleep(TICK_SECONDS)
                    if self._is_needed():
                        needed_at = time.monotonic()
                    for node in self._cluster.in_use():
                        if node.connection.silence() > SILENCE_SECONDS and (others := self._cluster.others(node)):
                            self._examine(node, others)
        finally:
            self._running.release()
        if self._is_needed():
            self.wake()

    def _examine(self, node: Node, others: Sequence[Node]) -> None:
        began = time.monotonic()
        if node.connection.ping(self._ping_seconds):
            self._ping_seconds = min(max(PING_SECONDS, 3 * (time.monotonic() - began)), MAX_PING_SECONDS)
            return
        began, lives, news = time.monotonic(), Signal(), Signal()
        answered: list[Node] = []
        lives.listen(news.set)

        def greet(other: Node) -> None:
            if self._cluster.greet(other):
                answered.append(other)
                news.set()

        start_thread("ping", functools.partial(self._ping_twin, node, lives))
        for other in others:
            start_thread("probe", functools.partial(greet, other))
        run(BLOCKING.wait(news, self._cluster.attempt_seconds))
        if answered:
            run(BLOCKING.wait(lives, min(max(GRACE_SECONDS, 3 * (time.monotonic() - began)), MAX_PING_SECONDS)))
        if lives.is_set or node.connection.heard_at > began:
            node.connection.heard_at = time.monotonic()
            self._ping_seconds = min(2 * self._ping_seconds, MAX_PING_SECONDS)
        elif answered:
            LOG.info("%s hangs; calls go on at %s", node.address, answered[0].address)
            self._cluster.abandon(node, answered[0])

    def _ping_twin(self, node: Node, lives: Signal) -> None:
        with contextlib.closing(node.connection.twin()) as twin, contextlib.suppress(JangadaError):
            if twin.ping(self._cluster.attempt_seconds):
                lives.set()
