"""Real nodes for tests and measurements: jangada-server processes that are started, watched and stopped here.

A `Cluster` is nodes 1 to n on this machine, by default on free ports and in a temporary folder; they end with the
program that started them, however that ends. A `Node` is one process, also for tests that give it a network or a disk
of its own. Python 3, standard library only.
"""

import collections
import contextlib
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Self

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("JANGADA_BIN", ROOT / "build" / "release" / "bin"))
PORTS = {"kafka": 9091, "grpc": 7091, "peer": 6091, "http": 8091}  # node i of a cluster adds i and the cluster's offset
SERVE_SECONDS = 30  # for a node to serve
STOP_SECONDS = 30   # for a node to end after SIGTERM
# The kernel ends the process with the thread that started it.
ENDS_WITH_US = ("setpriv", "--pdeathsig", "KILL")


def wait_until(condition: Callable[[], Any], seconds: float, what: str) -> Any:
    """Polls `condition` until it answers something true, which is answered."""
    deadline = time.monotonic() + seconds
    while True:
        answer = condition()
        if answer:
            return answer
        if time.monotonic() >= deadline:
            raise TimeoutError(f"waited {seconds} s in vain for {what}")
        time.sleep(0.01)


def is_free(port: int) -> bool:
    """Whether a node of ours could listen there, on this machine."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True


def listens(port: int) -> bool:
    """Whether somebody takes connections there, on this machine."""
    try:
        socket.create_connection(("127.0.0.1", port), timeout=5).close()
        return True
    except OSError:
        return False


# Ports 10,092 to 18,090: below those of the C++ tests, and below those that outgoing connections take.
OFFSETS = [base + step for base in (4_000, 8_000) for step in range(0, 1_000, 10)]
_reserved: collections.deque[socket.socket] = collections.deque()


def free_offset(nodes: int) -> int:
    """What to add to the usual ports so that all are free, for up to nine nodes.

    A node that is down leaves its ports free, so a program reserves its last few offsets against tests beside it.
    """
    if len(_reserved) == 8:
        _reserved.popleft().close()
    for offset in random.sample(OFFSETS, len(OFFSETS)):
        reservation = socket.socket(socket.AF_UNIX)
        with contextlib.suppress(OSError):
            reservation.bind(f"\0jangada-test-offset-{offset}")
            if all(is_free(port + node + offset) for port in PORTS.values() for node in range(1, nodes + 1)):
                _reserved.append(reservation)
                return offset
        reservation.close()
    raise RuntimeError("other tests hold all ports")


class Node:
    """One jangada-server. It listens at `host`, each port `shift` above those of PORTS."""

    def __init__(self, number: int, folder: pathlib.Path, host: str = "127.0.0.1", shift: int = 1) -> None:
        self.number = number
        self.folder = folder
        self.host = host
        self.shift = shift
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def data(self) -> pathlib.Path:
        return self.folder / "data"

    @property
    def log(self) -> pathlib.Path:
        return self.folder / "log"

    def port(self, listener: str) -> int:
        return PORTS[listener] + self.shift

    def address(self, listener: str = "grpc") -> str:
        return f"{self.host}:{self.port(listener)}"

    def start(self, seeds: Iterable["Node"], settings: Iterable[str] = (), programs: pathlib.Path = BIN,
              within: Sequence[str] = (), environment: Mapping[str, str] | None = None) -> None:
        """`settings` as --set takes them. `within`: the words of a command that runs the server."""
        self.folder.mkdir(parents=True, exist_ok=True)
        listed = ",".join(f"{one.number}@{one.address('peer')}" for one in seeds)
        every = [f"data_dir={self.data}", f"node.id={self.number}", f"cluster.founders={listed}",
                 *(f"{listener}.listen={self.address(listener)}" for listener in PORTS),
                 "groups.initial_rebalance_delay_ms=500",  # consumer groups begin soon
                 *settings]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*within, programs / "jangada-server", *(f"--set={one}" for one in every)],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)

    def runs(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def is_paused(self) -> bool:
        """REQUIRES: it was started."""
        stat = pathlib.Path(f"/proc/{self.pid}/stat").read_text()
        return stat.rpartition(") ")[2].startswith("T")

    @property
    def pid(self) -> int:
        return self._started().pid

    def _started(self) -> subprocess.Popen[bytes]:
        if self.process is None:
            raise RuntimeError(f"node {self.number} was never started")
        return self.process

    def signal(self, number: int) -> None:
        self._started().send_signal(number)

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def wait(self, seconds: float) -> int | None:
        """Its exit code; None: it still runs."""
        try:
            return self._started().wait(seconds)
        except subprocess.TimeoutExpired:
            return None

    def last_lines(self, count: int = 1) -> str:
        lines = self.log.read_text(errors="replace").splitlines() if self.log.exists() else []
        return "\n".join(lines[-count:]) or "(no line in its log)"


class Cluster:
    """Nodes 1 to n on this machine. As a context manager it begins anew, and stops what it started."""

    def __init__(self, folder: str | pathlib.Path | None = None, nodes: int = 3, offset: int | None = None,
                 settings: Sequence[str] = (), programs: pathlib.Path = BIN) -> None:
        """Without a folder it has a temporary one, without an offset free ports."""
        self.temporary = tempfile.TemporaryDirectory(prefix="jangada-") if folder is None else None
        self.folder = pathlib.Path(self.temporary.name if self.temporary else folder or "")
        self.nodes = nodes
        self.offset = free_offset(nodes) if offset is None else offset
        self.settings = list(settings)
        self.programs = programs
        self.client_options: list[str] = []  # with which the command line connects
        self.members = {number: Node(number, self.folder / f"node-{number}", shift=number + self.offset)
                        for number in range(1, nodes + 1)}

    def __enter__(self) -> Self:
        self.forget()
        try:
            self.start()
        except BaseException:
            self.__exit__()  # some of them may run
            raise
        return self

    def __exit__(self, *_: object) -> None:
        try:
            self.stop()
        except RuntimeError as error:
            print(f"NOT stopped cleanly: {error}", flush=True)
        if self.temporary:
            self.temporary.cleanup()

    def forget(self) -> None:
        """What an earlier cluster left in this folder goes."""
        for node in self.members.values():
            shutil.rmtree(node.folder, ignore_errors=True)

    # ---- processes ----

    def settings_of(self, number: int) -> list[str]:
        return self.settings

    def start(self, *numbers: int, settings: Sequence[str] = (), programs: pathlib.Path | None = None,
              wait: bool = True) -> None:
        """Starts these nodes, or all, as far as they don't run; with `wait` until every node that runs serves."""
        chosen = [self.members[number] for number in numbers or self.members if not self.members[number].runs()]
        programs = programs or self.programs
        for node in chosen:
            for listener in PORTS:
                if not is_free(node.port(listener)):
                    raise RuntimeError(f"nothing was started: {node.address(listener)}, which node {node.number} "
                                       "needs, is taken by another process, perhaps another cluster")
        for node in chosen:
            node.start(self.members.values(), [*self.settings_of(node.number), *settings], programs, ENDS_WITH_US)
        if wait:
            for node in self.members.values():
                if node in chosen or (node.runs() and not node.is_paused()):
                    self._wait_until_serving(node, programs)

    def _wait_until_serving(self, node: Node, programs: pathlib.Path) -> None:
        """Until it answers clients, knows the controller, and hears every other node that runs."""
        def serves() -> bool:
            done = subprocess.run([*self.command(node.number, programs), "cluster", "status", "--timeout", "2"],
                                  capture_output=True, text=True, timeout=60, check=False)
            if not node.runs():
                raise RuntimeError(f"node {node.number} ended while starting: {node.last_lines(5)}")
            heard = {int(number) for number in re.findall(r"^(\d+) +live\b", done.stdout, re.MULTILINE)}
            return done.returncode == 0 and heard >= {number for number, one in self.members.items()
                                                      if one.runs() and not one.is_paused()}
        wait_until(serves, SERVE_SECONDS, f"node {node.number} to serve; its log is {node.log}")

    def stop(self, *numbers: int) -> None:
        """SIGTERM to these nodes, or all: they hand over what they lead, and end. Raises if one did not end well."""
        asked = [self.members[number] for number in numbers or self.members if self.members[number].runs()]
        for node in asked:
            node.signal(signal.SIGCONT)
            node.signal(signal.SIGTERM)
        complaints = []
        for node in asked:
            code = node.wait(STOP_SECONDS)
            if code is None:
                node.kill()
                complaints.append(f"node {node.number} did not end within {STOP_SECONDS} s of SIGTERM")
            elif code not in (0, -signal.SIGTERM):  # the latter: before it could hear signals
                complaints.append(f"node {node.number} ended with {code} after SIGTERM: {node.last_lines()}")
        if complaints:
            raise RuntimeError("; ".join(complaints))

    def restart(self, number: int, programs: pathlib.Path | None = None, wait: bool = True) -> None:
        """Stops the node if it runs, and starts it."""
        self.stop(number)
        self.start(number, programs=programs, wait=wait)

    def kill(self, *numbers: int) -> None:
        for number in numbers:
            self.members[number].kill()

    def signal(self, node: int, number: int) -> None:
        """Returns at once, also from SIGKILL."""
        self.members[node].signal(number)

    def pause(self, *numbers: int) -> None:
        for number in numbers:
            self.signal(number, signal.SIGSTOP)

    def resume(self, *numbers: int) -> None:
        for number in numbers:
            self.signal(number, signal.SIGCONT)

    def wipe(self, *numbers: int) -> None:
        """These nodes, which must not run, lose their disks."""
        for number in numbers:
            if self.members[number].runs():
                raise RuntimeError(f"node {number} runs")
            shutil.rmtree(self.members[number].data)

    def pid(self, node: int) -> int:
        return self.members[node].pid

    # ---- addresses ----

    def port(self, listener: str, node: int = 1) -> int:
        return self.members[node].port(listener)

    def address(self, node: int, listener: str = "grpc") -> str:
        return self.members[node].address(listener)

    def addresses(self, listener: str = "grpc") -> str:
        return ",".join(node.address(listener) for node in self.members.values())

    # ---- what the cluster says ----

    def command(self, node: int | None = None, programs: pathlib.Path = BIN) -> list[str]:
        """The words with which a command to one node, or to any, begins."""
        return [str(programs / "jangada"), "-b", self.address(node) if node else self.addresses(), *self.client_options]

    def run(self, *words: str, node: int | None = None, check: bool = True, timeout: float = 60) -> str:
        """A command of the command line; its output."""
        result = subprocess.run([*self.command(node), *words],
                                capture_output=True, text=True, timeout=timeout, check=False)
        if check and result.returncode != 0:
            raise RuntimeError(f"jangada {' '.join(words)}: {result.stderr.strip()}")
        return result.stdout

    def page(self, node: int, path: str) -> str:
        with urllib.request.urlopen(f"http://{self.address(node, 'http')}{path}", timeout=10) as page:
            return str(page.read().decode())

    def metric(self, name: str) -> float:
        """The sum over all nodes and labels of what they count under `name`."""
        lines = [line for node in self.members for line in self.page(node, "/metrics").splitlines()]
        return sum(float(line.rpartition(" ")[2]) for line in lines if re.match(rf"{name}[ {{]", line))

    def leaders(self, topic: str) -> dict[int, int]:
        """{partition: node}; a partition without a leader is absent."""
        listed = self.run("cluster", "leaders", check=False)
        found = re.findall(rf"^{re.escape(topic)}\s+(\d+)\s+(\d+)\b", listed, re.MULTILINE)
        return {int(partition): int(node) for partition, node in found}

    def wait_for_leaders(self, topic: str, partitions: int, seconds: float = 60) -> dict[int, int]:
        leaders: dict[int, int] = wait_until(lambda: len(found := self.leaders(topic)) == partitions and found, seconds,
                                             f"a leader of each partition of {topic}")
        return leaders

    def caught_up(self, topic: str, partitions: int) -> bool:
        """Has every replica of every partition what its leader has?"""
        rows = [line.split() for line in self.run("topic", "describe", topic, check=False).splitlines()]
        headers = [index for index, row in enumerate(rows) if row[:1] == ["PARTITION"]]
        if not headers:
            return False
        table = [dict(zip(rows[headers[0]], row, strict=False)) for row in rows[headers[0] + 1:]]
        good = [row for row in table if row.get("CAUGHT-UP") not in (None, "-")
                and len(row["CAUGHT-UP"].split(",")) == len(row["REPLICAS"].split(","))]
        return len(good) == partitions

    def consume_all(self, topic: str, partitions: int, folder: pathlib.Path, node: int | None = None) -> None:
        """A file PARTITION.txt per partition, as tests/tools/check_history.py reads it."""
        folder.mkdir(parents=True, exist_ok=True)
        for partition in range(partitions):
            with open(folder / f"{partition}.txt", "wb") as out:
                subprocess.run([*self.command(node),
                                "consume", topic, "--partition", str(partition), "--from", "beginning",
                                "--format", r"%o\t%k\t%v\n", "--timeout", "60"],
                               stdout=out, check=True, timeout=600)
