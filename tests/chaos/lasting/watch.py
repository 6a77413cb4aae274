"""Starts the clients that are watched during one lasting fault, and records their progress.

They depend on the faulty node as much as clients can. Its address is their first, it leads the only partition of their
topics, and it coordinates every second one of their groups and queues. One thread uses a Watch.
"""

import itertools
import subprocess
import threading
import time
from collections.abc import Iterable, Sequence

from tests.chaos import copies
from tests.chaos.lab import REPLICAS, Lab, LabError, retry
from tests.chaos.lasting import libraries
from tests.chaos.lasting.judge import Client
from tests.chaos.lasting.libraries import Library
from tests.chaos.lasting.program import SEND_SECONDS
from tests.chaos.network import CLIENTS
from tests.chaos.procedures import operate
from tests.chaos.workloads import Command
from tests.fixture.local_cluster import BIN, ENDS_WITH_US

CANDIDATE_GROUPS = 200
START_SECONDS = 120
COMMAND_LINES = 10_000  # more than `jangada produce` sends during any fault


class Watch:
    def __init__(self, lab: Lab, name: str, faulty: int) -> None:
        assert lab.network
        self.lab = lab
        self._among_clients = lab.network.inside(CLIENTS)
        self.name = name
        self.faulty = faulty
        self.sound = [number for number in lab.nodes if number != faulty]
        self.output, self.feed = f"{name}-output", f"{name}-feed"
        self.folder = lab.folder / name  # for what the clients print on stderr
        self.clients: list[Client] = []
        self._processes: list[subprocess.Popen[str]] = []
        self._coordinators: dict[str, int] = {}  # of the groups that no client has yet
        self._numbers = itertools.count()

    def prepare(self) -> None:
        """Creates the topics, and starts the feeder."""
        self.folder.mkdir()
        (self.folder / "lines").write_text("x\n" * COMMAND_LINES)
        replicas = [self.faulty, *self.sound][:REPLICAS]
        for topic in (self.output, self.feed):
            operate(self.lab, "topic", "create", topic, "--assignment", ",".join(map(str, replicas)))
        self._coordinators = retry(self._find_coordinators)
        self._start_library(libraries.FEEDER, self.sound, is_new=False)

    def start(self, names: Iterable[str], is_new: bool) -> None:
        for name in names:
            self._start_library(libraries.LIBRARIES[name], [self.faulty, *self.sound], is_new)

    def await_attached(self) -> None:
        """Until every client works, and the faulty node leads."""
        deadline = time.monotonic() + START_SECONDS
        while idle := [client for client in self.clients if not client.progress]:
            if time.monotonic() > deadline or any(client.has_ended for client in idle):
                raise LabError(f"before the fault, {', '.join(f'{one.name} ({one.library})' for one in idle)} made "
                               f"no progress: see {self.folder}")
            time.sleep(0.1)
        while any(copies.describe(self.lab, topic, 0)["leader"] != self.faulty for topic in (self.output, self.feed)):
            if time.monotonic() > deadline:
                raise LabError(f"node {self.faulty} does not lead the partitions whose preferred leader it is")
            time.sleep(0.5)

    def stop(self) -> None:
        for process in self._processes:
            process.kill()
        for process in self._processes:
            process.wait()

    def purge(self) -> None:
        for topic in (self.output, self.feed):
            operate(self.lab, "topic", "delete", topic, "--purge")

    def _find_coordinators(self) -> dict[str, int]:
        names = [f"{self.name}-group-{index}" for index in range(CANDIDATE_GROUPS)]
        program = libraries.python_program("coordinators")()
        done = subprocess.run([*self._among_clients, *program, self.lab.address(self.faulty), *names],
                              capture_output=True, text=True, timeout=START_SECONDS, check=False)
        if done.returncode != 0:
            raise LabError(f"the groups' coordinators are not known: {done.stderr.strip()[-300:]}")
        return dict(zip(names, map(int, done.stdout.split()), strict=True))

    def _name_for(self, role: str, is_at_faulty: bool) -> str:
        if role not in libraries.COORDINATED_ROLES:
            return f"{role}-{next(self._numbers)}"
        name = max(self._coordinators, key=lambda one: (self._coordinators[one] == self.faulty) == is_at_faulty)
        del self._coordinators[name]
        return name

    def _start_library(self, library: Library, nodes: Sequence[int], is_new: bool) -> None:
        addresses = ",".join(self.lab.address(number, library.port) for number in nodes)
        clients = [Client(library.name, role, self._name_for(role, library.roles[:index].count(role) % 2 == 0),
                          library.timeout_seconds, is_new, time.monotonic())
                   for index, role in enumerate(library.roles)]
        self.clients += clients
        if library.program:
            self._spawn([*library.program(), addresses, self.output, self.feed,
                         *(f"{client.role}:{client.name}" for client in clients)], clients)
            return
        for client in clients:
            self._spawn([BIN / "jangada", "-b", addresses, *self._command_of(client)], [client])

    def _command_of(self, client: Client) -> Command:
        if client.role == "producer":
            return ["produce", self.output, self.folder / "lines", "--rate", str(round(1 / SEND_SECONDS)),
                    "--print-offsets"]
        shared = {"reader": [], "member": ["--group", client.name], "worker": ["--queue", client.name]}[client.role]
        return ["consume", self.feed, "--follow", "--format", f"{client.name} %v\\n", *shared]

    def _spawn(self, command: Command, clients: Sequence[Client]) -> None:
        first = clients[0]
        with open(self.folder / f"{first.library}-{'new' if first.is_new else 'running'}.errors", "ab") as errors:
            # With `nice`, so that many programs that start at once do not starve the two sound nodes.
            process = subprocess.Popen([*ENDS_WITH_US, "nice", *self._among_clients, *command], text=True,
                                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors)
        self._processes.append(process)
        self.lab.helpers.append(process)
        threading.Thread(target=record_progress, args=(process.stdout, clients), daemon=True).start()


def record_progress(lines: Iterable[str], clients: Sequence[Client]) -> None:
    """Reads the output of a program until it ends."""
    by_name = {client.name: client for client in clients}
    for line in lines:
        now = time.monotonic()
        match line.split():
            case ["begin"]:  # loading an interpreter is no pause
                for client in clients:
                    client.started = now
            case [name]:
                by_name[name].progress.append((now, now))
            case [name, written]:
                by_name[name].progress.append((now, float(written)))
            case [_partition, _offset, _line]:  # of `jangada produce`
                clients[0].progress.append((now, now))
    for client in clients:
        client.has_ended = True
