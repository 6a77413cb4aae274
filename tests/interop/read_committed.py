"""The feature `read-committed`: a client reads a partition in which transactions commit, abort and stay open.

`jangada produce` writes them. The client's action `member` reads committed records and prints "got VALUE" for each.
"""

import contextlib
import signal
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from tests.fixture import harness
from tests.interop import exactly_once
from tests.interop.program import SECONDS, Failed, Program, Words


def values(*names: str) -> list[str]:
    return [f"{name}-{number}" for name in names for number in range(5)]


def write(stage: Any, topic: str, name: str, *options: str) -> None:
    stage.cluster.run("produce", topic, *options, *(f"--value={value}" for value in values(name)))


@contextlib.contextmanager
def transaction(stage: Any, topic: str, name: str, commit: bool) -> Iterator[None]:
    """Its records are in the log when the block begins, and it ends with the block."""
    def is_written() -> bool:
        return values(name)[-1] in [record.value for record in exactly_once.read(stage, topic, "read_uncommitted")]

    words = [*stage.cluster.command(), "produce", topic, "--transaction"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                          text=True) as writer:
        try:
            print(*values(name), sep="\n", file=writer.stdin, flush=True)
            harness.wait_until(is_written, 60, f"the records of the transaction {name}")
            yield
            if not commit:
                writer.send_signal(signal.SIGINT)
                writer.wait(SECONDS)
            _, errors = writer.communicate(timeout=SECONDS)
            if commit and writer.returncode != 0:
                raise Failed(f"the transaction {name} was not committed: {errors.strip()}")
        finally:
            writer.kill()


def expect(reader: Program, expected: list[str]) -> None:
    deadline = time.monotonic() + SECONDS
    for value in expected:
        while (line := reader.next_line(deadline)) is not None and not line.startswith("got "):
            pass
        if line is None:
            raise Failed(f"it ended before {value}: {reader.last_error()}")
        if line != f"got {value}":
            raise Failed(f"it {line} in place of {value}")


def play(stage: Any, words: Words, topic: str) -> None:
    """`stage` is an interop.Stage. Raises Failed."""
    stage.cluster.run("topic", "create", topic, "--partitions", "1", "--replicas", "3")
    write(stage, topic, "plain")
    with transaction(stage, topic, "around", commit=True), transaction(stage, topic, "aborted", commit=False):
        write(stage, topic, "inside", "--transaction")
    with contextlib.ExitStack() as stack:
        # A reader that passed the last stable offset would get these records before anybody knows their fate.
        with transaction(stage, topic, "open", commit=False):
            write(stage, topic, "behind")
            reader = Program(words, "member", {"BOOTSTRAP": stage.bootstrap(), "TOPIC": topic})
            stack.callback(reader.kill)
            expect(reader, values("plain", "around", "inside"))
        expect(reader, values("behind"))
        write(stage, topic, "last", "--transaction")
        expect(reader, values("last"))
