"""Faults for the Python package's tests: links that lose answers, and calls that are interrupted where they wait."""

import asyncio
import collections
import contextlib
import inspect
import itertools
import os
import signal
import socket
import sys
import threading
import types
from collections.abc import Callable, Generator
from typing import Any
from unittest import mock

import jangada
from jangada._waiting import BLOCKING

from tests.packages.support import Cluster


class Link:
    """A TCP proxy before one port. It uses no gRPC, so the process may fork."""

    def __init__(self, port: int) -> None:
        self.loses_answers = False
        self.refuses = False
        self._port = port
        self._open: set[socket.socket] = set()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def cut(self) -> None:
        for one in self._open.copy():
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self.cut()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, near: socket.socket) -> None:
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self._port)) as far:
            self._open.add(near)
            if not self.refuses:
                back = threading.Thread(target=self._copy, args=(far, near, True), daemon=True)
                back.start()
                self._copy(near, far, False)
                back.join()
            self._open.discard(near)

    def _copy(self, source: socket.socket, sink: socket.socket, has_answers: bool) -> None:
        has_lost = False  # a stream with a hole is of no use
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if not (has_lost := has_lost or (has_answers and self.loses_answers)):
                    sink.sendall(data)
        for one in (source, sink):
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)


class LinkedCluster(Cluster):
    """Its nodes advertise their links, so that no client finds a way around them."""

    def __init__(self, settings: list[str]) -> None:
        super().__init__(settings=settings)
        self.links = {number: Link(self.port("grpc", number)) for number in self.members}
        self.bootstrap = ",".join(link.address for link in self.links.values())

    def settings_of(self, number: int) -> list[str]:
        return [*self.settings, f"grpc.advertised={self.links[number].address}"]

    def __exit__(self, *failure: object) -> None:
        super().__exit__(*failure)
        for link in self.links.values():
            link.close()


class Interrupted(BaseException):
    """A call was cancelled, or in a blocking program interrupted as by Ctrl-C."""


class Interrupter:
    """Interrupts each kind of call at its first wait, the next time at its second, and so on until it gets through."""

    def __init__(self) -> None:
        self.count = 0
        self._turns: collections.Counter[str] = collections.Counter()

    async def run(self, kind: str, call: Callable[[], Any]) -> Any:
        """Each wait is interrupted twice: when it begins, and when it is just over."""
        wait, is_late = divmod(self._turns[kind], 2)
        self._turns[kind] = 0
        try:
            with self._interrupting_blocking(wait, bool(is_late)):
                result = call()
            if not inspect.iscoroutine(result):
                return result
            return await asyncio.create_task(_cancelled(result, wait, bool(is_late)))
        except (asyncio.CancelledError, Interrupted):
            self._turns[kind] = 2 * wait + is_late + 1
            self.count += 1
            raise Interrupted from None

    def _interrupting_blocking(self, at: int, is_late: bool) -> contextlib.AbstractContextManager[object]:
        waits, thread, real = itertools.count(), threading.current_thread(), BLOCKING.wait

        async def wait(*arguments: Any) -> None:
            is_due = threading.current_thread() is thread and next(waits) == at
            if is_late or not is_due:
                await real(*arguments)
            if is_due:
                raise Interrupted

        return mock.patch.object(BLOCKING, "wait", wait)


async def _cancelled(coroutine: Any, at: int, is_late: bool) -> Any:
    @types.coroutine
    def steps() -> Generator[Any, None, Any]:
        error: BaseException | None = None
        for wait in itertools.count():
            try:
                awaited = coroutine.throw(error) if error else coroutine.send(None)
            except StopIteration as end:
                return end.value
            if wait == at and not is_late and (task := asyncio.current_task()):
                task.cancel()
            try:
                yield awaited
                error = asyncio.CancelledError() if wait == at else None
            except asyncio.CancelledError as cancellation:
                error = cancellation

    return await steps()


def interrupted(step: Callable[[], Any], place: int, first_function: str, folders: tuple[str, ...] = (),
                signals: int = 1) -> bool:
    """Runs `step`, and the handler of SIGINT at one of the places in the package or `folders` where Python may run it.

    They count from the start of `first_function`. False: the step has ended before that place.
    """
    folders, left = (os.path.dirname(jangada.__file__), *folders), None

    def watch(frame: Any, event: str, function: Any) -> None:
        nonlocal left
        if event == "c_return" and function.__name__ == "__enter__":  # Python runs no handler before the block begins
            return
        if event in ("call", "c_return") and frame.f_code.co_filename.startswith(folders):
            if left is None and frame.f_code.co_name == first_function:
                left = place
            if left is not None and (left := left - 1) == -1:
                for _ in range(signals):
                    signal.getsignal(signal.SIGINT)(signal.SIGINT, frame)

    signal.signal(signal.SIGINT, signal.default_int_handler)
    sys.setprofile(watch)
    try:
        step()
    except KeyboardInterrupt:
        return True
    finally:
        sys.setprofile(None)
    assert left is None or left >= 0, f"the interrupt at place {place} was swallowed"
    return False
