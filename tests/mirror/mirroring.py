"""What the tests of mirrors share: a running `jangada mirror run`, and the other commands of a cluster that has copies.
Standard library only."""

import json
import pathlib
import signal
import subprocess
from collections.abc import Mapping
from typing import Any, Self

from tests.fixture.local_cluster import BIN, ENDS_WITH_US, Cluster, wait_until

PATIENCE = 120  # seconds; only a failure takes so long


def write_properties(path: pathlib.Path, bootstrap: str, more: Mapping[str, str] | None = None) -> pathlib.Path:
    lines = {"bootstrap.servers": bootstrap, **(more or {})}
    path.write_text("".join(f"{key}={value}\n" for key, value in lines.items()))
    return path


class Mirror:
    """Copies into `target`. As a context manager it runs a mirroring process."""

    def __init__(self, target: Cluster, properties: pathlib.Path, topics: str, *options: str) -> None:
        self.target = target
        self.topics = topics
        self.source = ("--source", str(properties), "--topics", topics)
        self.options = options
        self.client_options = target.client_options
        self.log_file = target.folder / f"mirror-{id(self)}.log"
        self.log_file.touch()
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, kind: object, error: BaseException | None, _: object) -> None:
        if error is None:
            self.stop()
            return
        self.kill()
        error.add_note(f"the mirror's log ends:\n{self.log()[-3000:]}")

    def _program(self, node: int | None = None) -> list[str]:
        addresses = self.target.address(node, "grpc") if node else self.target.addresses()
        return [str(BIN / "jangada"), "-b", addresses, *self.client_options]

    def start(self, node: int | None = None) -> None:
        """The process is given the address of `node` alone, by default those of all nodes."""
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(
                [*ENDS_WITH_US, *self._program(node), "mirror", "run", *self.source, *self.options],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self) -> None:
        """SIGTERM is the usual way to end it, so it is no failure."""
        process, self.process = self.process, None
        if process:
            process.send_signal(signal.SIGTERM)
            if (code := process.wait(PATIENCE)) not in (0, -signal.SIGTERM):
                raise AssertionError(f"the mirror ended with {code}: {self.log()[-3000:]}")

    def kill(self) -> None:
        process, self.process = self.process, None
        if process:
            process.kill()
            process.wait()

    def pid(self) -> int:
        if not self.process:
            raise RuntimeError("the mirror does not run")
        return self.process.pid

    def log(self) -> str:
        return self.log_file.read_text(errors="replace")

    def command(self, name: str, *words: str) -> subprocess.CompletedProcess[str]:
        """plan, verify or promote, which may fail."""
        return subprocess.run([*self._program(), "mirror", name, *self.source, *words, "--timeout", "60"],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=10 * PATIENCE,
                              check=False)

    def json(self, name: str, *words: str) -> Any:
        """The same, which must succeed."""
        done = self.command(name, *words, "-o", "json")
        if done.returncode != 0:
            raise AssertionError(f"mirror {name} ended with {done.returncode}: {done.stdout}{done.stderr}")
        return json.loads(done.stdout)

    def promote(self, *words: str) -> Any:
        return self.json("promote", "--quiet", "1s", "--wait", f"{PATIENCE}s", *words)

    def status(self) -> Any:
        said = self.target.run("mirror", "status", "--topics", self.topics, "-o", "json", check=False)
        return json.loads(said or '{"topics": [], "partitions": [], "omissions": []}')

    def partitions(self) -> dict[tuple[str, int], Any]:
        return {(one["topic"], one["partition"]): one for one in self.status()["partitions"]}

    def await_ends(self, ends: Mapping[tuple[str, int], int]) -> None:
        def reached() -> bool:
            copies = self.partitions()
            return all(where in copies and copies[where]["end_offset"] >= end for where, end in ends.items())
        wait_until(reached, PATIENCE, f"the copies to reach {ends}", 0.1)

    def await_stop(self, topic: str, partition: int = 0) -> str:
        """The reason."""
        return str(wait_until(lambda: self.partitions().get((topic, partition), {}).get("stop_reason"), PATIENCE,
                              f"{topic}/{partition} to stop", 0.1))
