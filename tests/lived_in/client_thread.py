"""ClientThread: an application that keeps using one client while a test changes the cluster."""

import contextlib
import sys
import threading
import traceback
from collections.abc import Callable
from typing import Generic, Protocol, TypeVar

from tests.fixture.abandon import describe_clients

PATIENCE = 90  # seconds; only a failure takes so long
PAUSE_SECONDS = 0.15  # between two steps


class Client(Protocol):
    def flush(self) -> None: ...

    def close(self) -> None: ...


C = TypeVar("C", bound=Client)


class ClientThread(Generic[C]):
    """Repeats `step` with the client that `connect` returns. If either raises, it keeps the error in `failures` and
    connects again, as a supervisor restarts a service. The test's thread calls all methods."""

    def __init__(self, name: str, connect: Callable[[], C], step: Callable[[C], None]) -> None:
        self.name = name
        self.failures: list[str] = []
        self._connect = connect
        self._step = step
        self._thread: threading.Thread | None = None
        self._stopping = threading.Event()
        self._reconnecting = threading.Event()
        self._may_work = threading.Event()
        self._resting = threading.Event()

    def start(self) -> None:
        self._stopping.clear()
        self.resume()
        self._thread = threading.Thread(target=self._run, name=self.name, daemon=True)
        self._thread.start()

    def request_stop(self) -> None:
        self._stopping.set()
        self._may_work.set()

    def join(self) -> None:
        if self._thread:
            self._thread.join(PATIENCE)
            if self._thread.is_alive():
                raise TimeoutError(f"{self.name} did not stop; {self._whereabouts()}")

    def request_reconnect(self) -> None:
        self._reconnecting.set()

    def request_rest(self) -> None:
        """It makes one more whole step, waits for all answers, and then rests with its connections open."""
        self._may_work.clear()

    def await_rest(self) -> None:
        if not self._resting.wait(PATIENCE):
            raise TimeoutError(f"{self.name} makes no progress; {self._whereabouts()}")

    def resume(self) -> None:
        self._resting.clear()
        self._may_work.set()

    def _whereabouts(self) -> str:
        frame = sys._current_frames().get(self._thread and self._thread.ident or 0)
        stack = traceback.format_stack(frame, limit=4) if frame else []
        return "".join(["it is at\n", *stack, "its last failures:\n", *self.failures[-3:], describe_clients()])

    def _run(self) -> None:
        while not self._stopping.wait(PAUSE_SECONDS):
            self._reconnecting.clear()
            try:
                with contextlib.closing(self._connect()) as client:
                    self._work(client)
            except Exception:
                self.failures.append(traceback.format_exc(limit=-3))

    def _work(self, client: C) -> None:
        while not self._stopping.wait(PAUSE_SECONDS) and not self._reconnecting.is_set():
            is_last = not self._may_work.is_set()
            self._step(client)
            if is_last and not self._stopping.is_set():
                client.flush()
                self._resting.set()
                self._may_work.wait()
        client.flush()
