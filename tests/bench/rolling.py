"""How long partitions pause in a rolling restart or upgrade under full load, beside planned moves of their leaders.

`jangada bench produce` writes as fast as three nodes acknowledge. A gRPC and a Kafka producer write a trickle to each
of the same partitions; a pause is the time between two of their acknowledgements. The columns are the longest pause

steady    while nothing is done
planned   around three moves of that partition's leader, one to each node
rolling   from the first SIGTERM until every node was restarted, has caught up and leads its partitions again

A plain file beside the nodes' is synced all the time. The columns on the right leave out of every pause, planned or
not, the time in which that file waited for a slow sync. They tell a stalled device from a slow hand-over, and do not
change the exit code.

Exit: 0 no record failed and no rolling pause is longer than twice the planned one, 1 otherwise.
"""

import argparse
import contextlib
import dataclasses
import gc
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

from tests.bench.failover import endless
from tests.fixture import harness
from tests.fixture.harness import say
from tests.fixture.local_cluster import BIN, ENDS_WITH_US, ROOT, Cluster

TOPIC = "rolling"
GIVE_UP_S = 120
PROBES_PER_S = 200  # of each producer, to each partition
STEADY_S = 4
RETAINED_BYTES = 1 << 30  # on each node, so that a run fits a memory disk
SLOW_SYNC_S = 0.02
MOVE_S = 0.9  # a move begins within a quarter of a second, and its pause with it


@dataclasses.dataclass(frozen=True)
class Pause:
    partition: int
    began: float
    ended: float

    @property
    def ms(self) -> float:
        return (self.ended - self.began) * 1000

    def overlap_ms(self, other: "Pause") -> float:
        return max(0.0, min(self.ended, other.ended) - max(self.began, other.began)) * 1000


@dataclasses.dataclass(frozen=True)
class Step:
    phase: str
    what: str
    began: float
    ended: float
    partition: int | None = None  # None: it concerns all

    def covers(self, pause: Pause) -> bool:
        return self.partition in (None, pause.partition) and self.began <= pause.began < self.ended


class Operator:
    """Acts on the cluster, and notes when."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.steps: list[Step] = []

    @contextlib.contextmanager
    def step(self, phase: str, what: str, partition: int | None = None) -> Iterator[None]:
        began = self.steps[-1].ended if self.steps else time.monotonic()
        yield
        self.steps.append(Step(phase, what, began, time.monotonic(), partition))

    def partitions(self) -> list[dict[str, Any]]:
        return list(json.loads(self.cluster.run("cluster", "leaders", "-o", "json"))["partitions"])

    def await_preferred_leaders(self) -> None:
        give_up = time.monotonic() + GIVE_UP_S
        while any(one["leader"] != one["replicas"][0] for one in self.partitions()):
            if time.monotonic() > give_up:
                raise TimeoutError(f"the preferred leaders did not take over within {GIVE_UP_S} s")
            time.sleep(0.5)  # each look costs a process

    def move_leaders(self) -> None:
        for _ in self.cluster.members:
            for one in self.partitions():
                replicas = ",".join(map(str, one["replicas"][1:] + one["replicas"][:1]))
                with self.step("planned", "a move", one["partition"]):
                    self.cluster.run("partition", "move", TOPIC, str(one["partition"]), "--replicas", replicas)
                    time.sleep(MOVE_S)
                    self.await_preferred_leaders()

    def restart_nodes(self) -> None:
        for node in self.cluster.members:
            with self.step("rolling", f"node {node} stops"):
                self.cluster.stop(node)
            with self.step("rolling", f"node {node} starts"):
                self.cluster.start(node, programs=BIN, wait=False)
                self.cluster.run("wait", "--caught-up", "--timeout", str(GIVE_UP_S), timeout=2 * GIVE_UP_S)
            with self.step("rolling", f"node {node} leads again"):
                self.await_preferred_leaders()
                time.sleep(MOVE_S)

    def records(self) -> int:
        listed = json.loads(self.cluster.run("partition", "list", TOPIC, "-o", "json"))
        return sum(one["end"] or 0 for one in listed["partitions"])


@contextlib.contextmanager
def running(program: str, *words: object) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen([*ENDS_WITH_US, BIN / program, *map(str, words)], stdout=subprocess.PIPE, text=True) as child:
        try:
            yield child
        finally:
            child.kill()


@contextlib.contextmanager
def slow_syncs(file: pathlib.Path) -> Iterator[list[Pause]]:
    slow: list[Pause] = []
    stop = threading.Event()

    def watch() -> None:
        with file.open("wb") as plain:
            while not stop.wait(SLOW_SYNC_S):
                began = time.monotonic()
                os.pwrite(plain.fileno(), b"x", 0)
                os.fdatasync(plain)
                if time.monotonic() - began > SLOW_SYNC_S:
                    slow.append(Pause(-1, began, time.monotonic()))
    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield slow
    finally:
        stop.set()
        thread.join()


@contextlib.contextmanager
def unhindered() -> Iterator[pathlib.Path]:
    """A folder for the probe's notes. This process feeds the probe and times its acknowledgements, so a wait of its own
    would count as a pause: for the loaded disk, or for Python's collector, which takes longer as the run goes on."""
    gc.disable()
    try:
        with tempfile.TemporaryDirectory(prefix="rolling-", dir="/dev/shm") as folder:
            yield pathlib.Path(folder)
    finally:
        gc.enable()


def pauses_of(acks: list[tuple[float, int, int, int]]) -> list[Pause]:
    times = sorted((partition, at) for at, partition, _, _ in acks)
    return [Pause(one, began, ended) for (one, began), (other, ended) in itertools.pairwise(times) if one == other]


def measure(operator: Operator, options: argparse.Namespace) -> dict[str, list[Pause]]:
    """The pauses that each client saw."""
    cluster, rate = operator.cluster, PROBES_PER_S * options.partitions
    cluster.run("topic", "create", TOPIC, "--partitions", str(options.partitions), "--replicas", "3",
                "--config", f"retention.bytes={RETAINED_BYTES // options.partitions}")
    operator.await_preferred_leaders()
    began = time.monotonic()
    with (running("jangada", "-b", cluster.addresses(), "bench", "produce", TOPIC, "--duration", "1h",
                  "--in-flight", options.in_flight) as load,
          running("kafka_load", "produce", "--bootstrap", cluster.addresses("kafka"), "--topic", TOPIC, "--rate", rate,
                  "--record-bytes", 50, "--seconds", 3600, "--round-robin", options.partitions) as kafka,
          unhindered() as notes):
        grpc = harness.Producer(cluster, TOPIC, endless(), rate, notes, "probe")
        try:
            time.sleep(2)  # the clients connect
            with operator.step("steady", "nothing"):
                time.sleep(STEADY_S)
            operator.move_leaders()
            operator.restart_nodes()
            load_lasted = load.poll() is None
        finally:
            code, errors = grpc.finish(), grpc.errors()
        kafka.send_signal(signal.SIGUSR1)
        seen = json.loads(kafka.communicate(timeout=2 * GIVE_UP_S)[0])
    if code != 0 or kafka.returncode != 0 or not load_lasted:
        harness.stop_with(f"records failed: {errors or seen['last_error'] or 'the load ended early'}")
    seconds = time.monotonic() - began
    loaded = operator.records() - len(grpc.acks) - seen["acknowledged"]
    kind = "upgrade" if options.older else "restart"
    say(f"commit {harness.commit()}, {kind} of 3 nodes, {seconds:.0f} s at "
        f"{loaded * 1024 / seconds / 1e6:.0f} MB/s, no record failed; longest pauses in ms")
    return {"gRPC": pauses_of(grpc.acks),
            "Kafka": [Pause(partition, start / 1e6, end / 1e6) for partition, start, end in seen["pauses"]]}


def longest(pauses: list[Pause], steps: list[Step], phase: str, without: Sequence[Pause] = ()) -> tuple[float, str]:
    """Its milliseconds outside of `without`, and what was being done. kafka_load lists no pause below 30 ms."""
    return max([(30.0, "-"), *((pause.ms - sum(map(pause.overlap_ms, without)), step.what)
                               for step in steps if step.phase == phase for pause in pauses if step.covers(pause))])


def stalls_during(steps: list[Step], syncs: list[Pause]) -> str:
    began, ended = steps[0].began, steps[-1].ended
    stalls = [sync.ms for sync in syncs if began <= sync.began < ended]
    return f"{sum(stalls):.0f} ms of {ended - began:.0f} s (longest {max(stalls, default=0):.0f})"


def report(seen: dict[str, list[Pause]], steps: list[Step], partitions: int, syncs: list[Pause]) -> bool:
    say(f"{'':53}without the disk's stalls")
    say("client  partition  steady  planned  rolling  ratio   planned  rolling  ratio  longest while")
    worst = worst_net = 0.0
    for (client, pauses), partition in itertools.product(seen.items(), range(partitions)):
        own = [pause for pause in pauses if pause.partition == partition]
        (steady, _), (planned, _), (rolling, what) = (longest(own, steps, phase)
                                                      for phase in ("steady", "planned", "rolling"))
        (net_planned, _), (net_rolling, _) = (longest(own, steps, phase, syncs) for phase in ("planned", "rolling"))
        worst, worst_net = max(worst, rolling / planned), max(worst_net, net_rolling / net_planned)
        say(f"{client:6}{partition:11}{steady:8.0f}{planned:9.0f}{rolling:9.0f}{rolling / planned:7.1f}"
            f"{net_planned:10.0f}{net_rolling:9.0f}{net_rolling / net_planned:7.1f}  {what}")
    before, during = ([step for step in steps if (step.phase == "rolling") == rolls] for rolls in (False, True))
    say(f"the disk stalled for {stalls_during(before, syncs)} before the first stop, "
        f"and for {stalls_during(during, syncs)} after it")
    say(f"the worst partition paused {worst:.1f} times as long as in a planned move: "
        f"{'within' if worst <= 2 else 'NOT within'} twice; {worst_net:.1f} times without the disk's stalls")
    return worst <= 2


def main() -> int:
    parser = argparse.ArgumentParser(prog="measure.sh rolling", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--from", dest="older", type=pathlib.Path, metavar="FOLDER",
                        help="the nodes begin with the programs of this folder")
    parser.add_argument("--partitions", type=int, default=6)
    parser.add_argument("--in-flight", type=int, default=2000, help="records of 1 KiB that the load keeps under way")
    parser.add_argument("--dir", type=pathlib.Path, default=ROOT / "build", help="for some GB, which are removed")
    parser.add_argument("--timeline", action="store_true", help="also each step, with its longest pauses")
    options = parser.parse_args()
    if options.older and not (options.older / "jangada-server").is_file():
        parser.error(f"{options.older} holds no jangada-server; name the folder of a release's programs")
    if min(options.partitions, options.in_flight) < 1:
        parser.error("--partitions and --in-flight must be 1 or more")

    options.dir.mkdir(parents=True, exist_ok=True)
    with (tempfile.TemporaryDirectory(prefix="rolling-", dir=options.dir) as folder,
          Cluster(folder, programs=(options.older or BIN).resolve()) as cluster,
          slow_syncs(pathlib.Path(folder) / "plain") as syncs):
        operator = Operator(cluster)
        seen = measure(operator, options)
    for step in operator.steps if options.timeline else []:
        say(f"{step.what:20}{step.ended - step.began:5.1f} s" +
            "".join(f"  {client}{longest(pauses, [step], step.phase)[0]:6.0f}" for client, pauses in seen.items()))
    return 0 if report(seen, operator.steps, options.partitions, syncs) else 1


if __name__ == "__main__":
    sys.exit(main())
