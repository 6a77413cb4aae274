"""The part `life` of nodes.py: a cluster grows, loses racks, starts cold and shrinks, under a writing client."""

import contextlib
import itertools
import subprocess
import time
from collections.abc import Iterator

from tests.bench.racked_cluster import RACKS, RackedCluster
from tests.fixture import harness
from tests.fixture.harness import say

TOPIC = "events"
RECORDS_A_SECOND = 50
# The controller's voters need two election timeouts at most for a new leader, unless their votes split.
CREATION_SECONDS = 45
WRITING_SECONDS = 3  # while a rack is lost, after its partitions have new leaders
# A balance or a removal may take the cluster's patience, plus what its moves take at this rate.
SLOWEST_MOVES_A_SECOND = 10


class Writer:
    """One `jangada produce`, which is idempotent. Each record has a key of its own, so they go to all partitions."""

    def __init__(self, cluster: RackedCluster) -> None:
        self.cluster = cluster
        self.sent_at: list[float] = []  # of each line
        self.reported = 0               # lines whose wait has been reported
        self.producer = harness.Producer(cluster, TOPIC, self._records(), RECORDS_A_SECOND, cluster.folder, "writer",
                                         timeout=round(2 * cluster.patience_seconds), programs=cluster.programs)

    def _records(self) -> Iterator[tuple[bytes, bytes]]:
        for number in itertools.count(1):
            self.sent_at.append(time.monotonic())
            yield b"key-%d" % number, b"value-%d" % number

    def longest_wait(self) -> float:
        """Of the records since the last call, in seconds; waits until they and one more are acknowledged."""
        lines = range(self.reported + 1, len(self.sent_at) + 2)
        acknowledged_at: dict[int, float] = {}

        def are_acknowledged() -> bool:
            if self.producer.process.poll() is not None:
                raise RuntimeError(f"the writer has ended: {self.producer.errors()}")
            acknowledged_at.update((line, at) for at, _, _, line in self.producer.acks[len(acknowledged_at):])
            return all(line in acknowledged_at for line in lines)
        self.cluster.wait_for(are_acknowledged, "the writer's records to be acknowledged")
        self.reported = lines[-1]
        return max(acknowledged_at[line] - self.sent_at[line - 1] for line in lines)

    def kill(self) -> None:
        self.producer.process.kill()
        self.producer.finish()

    def read_back(self) -> None:
        """Ends the writing. Raises unless each record is there once, at the place that its acknowledgement named."""
        if self.producer.finish(self.cluster.patience_seconds) != 0:
            raise RuntimeError(f"the writer failed: {self.producer.errors()}")
        consumed = self.cluster.folder / "consumed"
        consumed.mkdir()
        for line in self.cluster.ask("consume", TOPIC, "--format", r"%p\t%o\t%k\t%v\n").splitlines(keepends=True):
            partition, _, record = line.partition("\t")
            with open(consumed / f"{partition}.txt", "a") as file:
                file.write(record)
        if not harness.judge([self.producer], consumed, "--all-acked"):
            raise RuntimeError("the records did not come back as they were acknowledged")


@contextlib.contextmanager
def step(name: str, writer: Writer | None = None) -> Iterator[None]:
    began = time.monotonic()
    try:
        yield
        row = f"{name:44}{time.monotonic() - began:9.1f}"
        say(f"{row}{writer.longest_wait():18.2f}" if writer else row)
    except (RuntimeError, OSError) as error:
        raise RuntimeError(f'in the step "{name}": {error}') from error


def create_during_loss(cluster: RackedCluster, topic: str) -> None:
    """The command gives up when the controller has no leader, so it is repeated."""
    deadline = time.monotonic() + CREATION_SECONDS
    while (done := cluster.attempt("topic", "create", topic, "--if-not-exists", seconds=15)).returncode != 0:
        if time.monotonic() > deadline:
            raise RuntimeError(f"no topic could be created for {CREATION_SECONDS} s: {done.stderr.strip()}")
        time.sleep(0.5)


def remove_joiners(cluster: RackedCluster, seconds: float) -> None:
    """All at once, or replicas would move to nodes that are removed next."""
    with contextlib.ExitStack() as stack:
        removals = {}
        for number in cluster.joiners:
            removals[number] = stack.enter_context(subprocess.Popen(
                cluster.command_line(["node", "remove", number], seconds),
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
            stack.callback(removals[number].kill)
        for number, removal in removals.items():
            errors = removal.communicate(timeout=seconds + 60)[1]
            if removal.returncode != 0:
                raise RuntimeError(f"node {number} was not removed: {errors.strip()[-500:]}")
    cluster.kill(*cluster.joiners)
    for number in cluster.joiners:
        cluster.members[number].wait(0)  # a removed node exits with 1, which is no crash
    cluster.ask("wait", "--caught-up")


def live(cluster: RackedCluster, partitions: int) -> None:
    """Prints a row for each step. Raises if one fails."""
    moving_seconds = cluster.patience_seconds + partitions / SLOWEST_MOVES_A_SECOND
    say(f"{'step':44}{'s':>9}{'longest wait, s':>18}")
    with step(f"{len(cluster.founders)} nodes start"):
        cluster.bring_up(cluster.founders)
    with step(f"a topic of {partitions:,} partitions is created"):
        cluster.ask("topic", "create", TOPIC, "--partitions", partitions, "--replicas", 3)
    with contextlib.ExitStack() as stack:
        writer = Writer(cluster)
        stack.callback(writer.kill)
        with step("the writer starts", writer):
            pass
        with step(f"{len(cluster.joiners)} nodes join", writer):
            cluster.bring_up(cluster.joiners)
        with step("balance", writer):
            cluster.ask("cluster", "balance", seconds=moving_seconds)
        for rack in RACKS:
            lost = [number for number in cluster.members if cluster.rack(number) == rack]
            with step(f"rack {rack} is lost, and a topic is created", writer):
                cluster.kill(*lost)
                create_during_loss(cluster, f"without-{rack}")
                cluster.wait_for(lambda: all(one["leader"] in cluster.running for one in cluster.partitions(TOPIC)),
                                 "a live leader of each partition")
                time.sleep(WRITING_SECONDS)
            with step(f"rack {rack} returns", writer):
                cluster.bring_up(lost)
        with step("all nodes are killed, and start", writer):
            cluster.kill(*cluster.members)
            cluster.bring_up(list(cluster.members))
        with step(f"{len(cluster.joiners)} nodes are removed", writer):
            remove_joiners(cluster, moving_seconds)
        with step("all records are read back"):
            writer.read_back()
