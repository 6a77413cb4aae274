"""A client's program while it runs, and the exception with which a feature fails."""

import os
import queue
import signal
import subprocess
import threading
import time
from collections.abc import Mapping, Sequence

SECONDS = 240  # for one feature: Kafka's tools start Java twenty times in some

Words = Sequence[str | os.PathLike[str]]


class Failed(Exception):
    """The feature does not work; the sentence says how."""


class Program:
    """A client's program while it runs; its lines come out of a queue."""

    def __init__(self, words: Words, feature: str, environment: Mapping[str, str]) -> None:
        self.process = subprocess.Popen([*words, feature], env=dict(os.environ, **environment), text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                        start_new_session=True)
        self.lines: queue.Queue[str | None] = queue.Queue()
        self.errors: list[str] = []
        self.readers = [threading.Thread(target=self._read_lines, daemon=True),
                        threading.Thread(target=self._read_errors, daemon=True)]
        for reader in self.readers:
            reader.start()

    def _read_lines(self) -> None:
        for line in self.process.stdout:
            self.lines.put(line.strip())
        self.lines.put(None)

    def _read_errors(self) -> None:
        self.errors.extend(self.process.stderr)

    def next_line(self, deadline: float) -> str | None:
        """None: it ended."""
        try:
            return self.lines.get(timeout=max(0.0, deadline - time.monotonic()))
        except queue.Empty:
            raise Failed(f"did not end within {SECONDS} s; last on stderr: {self.last_error()}") from None

    def answer(self) -> None:
        self.process.stdin.write("done\n")
        self.process.stdin.flush()

    def last_error(self) -> str:
        said = [line.strip() for line in self.errors if line.strip()]
        return said[-1] if said else "nothing"

    def end(self) -> int | None:
        """Its exit code."""
        try:
            code = self.process.wait(10)
        except subprocess.TimeoutExpired:
            code = None
        self.kill()
        for reader in self.readers:
            reader.join(5)
        return code

    def signal(self, number: int) -> None:
        """The signal also reaches what it started: Kafka's tools hang as children of a script."""
        if self.process.poll() is None:
            os.killpg(self.process.pid, number)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        self.process.wait()
