"""Dozens of nodes in three racks on one machine, in a network namespace that holds nothing else.

The namespace frees all ports, and makes the loopback interface count only the bytes of these nodes and their clients.
"""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from tests.fixture.local_cluster import Cluster, wait_until

RACKS = "abc"
# The nodes share few cores and one disk. A node that waits for them must not cause elections.
SETTINGS = ("raft.heartbeat_ms=1000", "raft.election_timeout_ms=5000", "raft.disk_stall_ms=20000", "shards=1",
            "storage.reserve_space=false", "storage.cache_bytes=4194304", "cluster.admit_new_nodes=true")
IN_NAMESPACE = "JANGADA_MEASURE_IN_NAMESPACE"


def enter_network_namespace() -> None:
    """Starts this program again in a new network namespace, and returns only there."""
    if os.environ.get(IN_NAMESPACE):
        return
    within = ["unshare", "--map-root-user", "--net",
              "sh", "-c", 'PATH="$PATH:/usr/sbin" ip link set lo up && exec "$@"', "sh"]
    tried = subprocess.run([*within, "true"], capture_output=True, text=True, check=False)
    if tried.returncode != 0:
        raise RuntimeError(f"it needs a network namespace, and `unshare` or `ip` failed: {tried.stderr.strip()}")
    os.execvpe(within[0], [*within, sys.executable, *sys.orig_argv[1:]], os.environ | {IN_NAMESPACE: "1"})


def loopback_bytes() -> int:
    """Of all packets so far, with their headers."""
    interfaces = (line.partition(":") for line in pathlib.Path("/proc/net/dev").read_text().splitlines())
    return next(int(counters.split()[0]) for name, _, counters in interfaces if name.strip() == "lo")


class RackedCluster(Cluster):
    """Nodes 1 to `founders` form the cluster, and the others join it when they are started."""

    def __init__(self, nodes: int, founders: int, programs: pathlib.Path, settings: Sequence[str],
                 patience_seconds: float) -> None:
        super().__init__(nodes=nodes, offset=0, settings=[*SETTINGS, *settings], programs=programs)
        self.founders = range(1, founders + 1)
        self.joiners = range(founders + 1, nodes + 1)
        self.patience_seconds = patience_seconds
        self.running: set[int] = set()  # those that should

    @contextlib.contextmanager
    def killed_at_the_end(self) -> Iterator[None]:
        """An orderly stop of so many nodes would take long. Raises if a node has crashed."""
        with contextlib.ExitStack() as stack:
            stack.push(self)
            stack.callback(self.kill, *self.members)
            yield

    def rack(self, number: int) -> str:
        """Neighbouring ids share a rack, so that nothing is spread over the racks by luck."""
        peers = self.founders if number in self.founders else self.joiners
        return RACKS[peers.index(number) * len(RACKS) // len(peers)]

    def settings_of(self, number: int) -> list[str]:
        seeds = ",".join(f"{one}@{self.address(one, 'peer')}" for one in self.founders)
        return [f"cluster.seed_nodes={seeds}", f"cluster.join={str(number in self.joiners).lower()}",
                f"node.rack={self.rack(number)}", *self.settings]

    def kill(self, *numbers: int) -> None:
        """All at once, so that none of them reacts to the end of another."""
        for number in self.running.intersection(numbers):
            self.signal(number, signal.SIGKILL)
        super().kill(*numbers)
        self.running.difference_update(numbers)

    def wait_for(self, condition: Callable[[], bool], what: str) -> None:
        """Gives up at once if a node has ended."""
        def holds() -> bool:
            for node in (self.members[number] for number in self.running):
                if not node.runs():
                    raise RuntimeError(f"node {node.number} has ended: {node.last_lines(5)}")
            return condition()
        wait_until(holds, self.patience_seconds, what, pause_seconds=0.25)

    def bring_up(self, numbers: Sequence[int]) -> None:
        """Starts these nodes together; returns when all nodes are live and all replicas have caught up."""
        self.running.update(numbers)
        self.start(*numbers, wait=False)
        starting = list(numbers)

        def are_ready() -> bool:
            while starting and self._is_ready(starting[0]):
                starting.pop(0)
            return not starting
        try:
            self.wait_for(are_ready, "the nodes")
        except TimeoutError:
            raise TimeoutError(f"{len(numbers)} nodes did not get through their start in {self.patience_seconds:g} s, "
                               f"at a load of {os.getloadavg()[0]:.0f}; node {starting[0]} is not ready, and its log "
                               f"ends with: {self.members[starting[0]].last_lines()}") from None
        self.ask("wait", "--caught-up")

    def _is_ready(self, number: int) -> bool:
        try:
            return bool(self.page(number, "/readyz"))
        except OSError:
            return False

    def command_line(self, words: Sequence[object], seconds: float) -> list[str]:
        """A command of the nodes' own release, for the founders that run."""
        addresses = ",".join(self.address(number) for number in self.founders if number in self.running)
        return [str(self.programs / "jangada"), "-b", addresses, "--yes", "--timeout", f"{round(seconds * 1000)}ms",
                *map(str, words)]

    def attempt(self, *words: object, seconds: float | None = None) -> subprocess.CompletedProcess[str]:
        seconds = seconds or self.patience_seconds
        return subprocess.run(self.command_line(words, seconds), stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=seconds + 60, check=False)

    def ask(self, *words: object, seconds: float | None = None) -> str:
        """The output of a command that must succeed."""
        done = self.attempt(*words, seconds=seconds)
        if done.returncode != 0:
            raise RuntimeError(f"jangada {' '.join(map(str, words))} exited with {done.returncode}: "
                               f"{done.stderr.strip()[-500:]}")
        return done.stdout

    def partitions(self, topic: str) -> list[dict[str, Any]]:
        """As `jangada cluster leaders` lists them, which asks one node and causes no messages between nodes."""
        listed = json.loads(self.ask("cluster", "leaders", "-o", "json"))["partitions"]
        return [one for one in listed if one["topic"] == topic]

    def cpu_seconds(self) -> float:
        """Of the nodes that run."""
        return sum(time.clock_gettime((~self.pid(number) << 3) | 2) for number in self.running)  # clock_getcpuclockid
