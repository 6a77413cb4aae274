"""Faults of one node's machine: a wrong clock, syncs that hang or fail, and bytes that rot."""

import contextlib
import os
import pathlib
import re
import subprocess
import unittest
from collections.abc import Callable, Iterator

from tests.fixture import fake_clock
from tests.fixture.local_cluster import ENDS_WITH_US, Cluster, Node, wait_until
from tests.lived_in.client_thread import PATIENCE

HANG = "delay_enter=3600s"
FAIL = "error=EIO"


def restart_with_own_clock(cluster: Cluster, number: int) -> Callable[[int], None]:
    """Returns a function that sets the node's clock so many seconds ahead. Its next start has the true clock."""
    clock = cluster.members[number].folder / "clock"

    def set_clock(seconds: int) -> None:
        clock.with_suffix(".new").write_text(f"{seconds:+d}")
        clock.with_suffix(".new").replace(clock)
    for library in (fake_clock.STEADY_TIMERS, fake_clock.FAKETIME):
        library.stat()  # the loader would go on without a missing one
    set_clock(0)
    cluster.stop(number)
    cluster.start(number, within=["env", *(f"{key}={value}" for key, value in fake_clock.environment(clock).items())])
    return set_clock


@contextlib.contextmanager
def faulty_syncs(node: Node, fault: str) -> Iterator[None]:
    """Each sync of the node's log meets `fault`, HANG or FAIL. Only its writer is traced: tracing is slow."""
    (writer,) = (task.name for task in pathlib.Path(f"/proc/{node.pid}/task").iterdir() if _name(task) == "log-writer")
    trace = node.folder / "syncs"
    trace.write_text("")
    with subprocess.Popen([*ENDS_WITH_US, "strace", "-qq", "-o", trace, "-e", "trace=fdatasync,fsync", "-e",
                           f"inject=fdatasync,fsync:{fault}", f"--attach={writer}"]) as tracer:
        try:
            wait_until(lambda: tracer.poll() is not None or trace.read_text(), PATIENCE, "a sync to meet the fault")
            if not trace.read_text():
                if os.geteuid() != 0:
                    raise unittest.SkipTest("needs root: this user may not trace a process")
                raise RuntimeError(f"strace exited with {tracer.returncode}")
            yield
        finally:
            tracer.kill()  # the kernel lets the writer go on


def _name(task: pathlib.Path) -> str:
    try:
        return (task / "comm").read_text().strip()
    except (FileNotFoundError, ProcessLookupError):  # the thread has ended
        return ""


def rot(node: Node, word: bytes) -> None:
    """Changes one byte in each run of `word` in the store of a node that does not run."""
    for path in (path for kind in ("seg", "blob", "sst") for path in node.data.rglob(f"*.{kind}")):
        with open(path, "r+b") as file:
            for found in re.finditer(word + b"(?:%b)+" % word, file.read()):
                file.seek(found.start())
                file.write(b"?")
