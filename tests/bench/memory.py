"""Whether nodes that are held to 1 GiB survive three loads at once, with 5,000 partitions of three replicas.

producers  short-lived idempotent producers write one record to every partition, until the nodes make new ones wait
fetches    a consumer asks for 16 KiB of each of many partitions whose batches have 900 KB
metadata   node 1 pauses, and finds a crowd of connections that each ask for all topics

The producers first fill their budget, and go on during the other two. At the end the nodes are restarted, and must
still recognize the first producer's batch as a duplicate. Each node gets a control group below this program's own.
Where none can be made, a limit on its data (RLIMIT_DATA) holds it.

Exit 1: a node ended or passed its limit, or a load was not served.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import resource
import socket
import struct
import sys
import threading
from collections.abc import Iterator

from tests.bench import kafka_bulk
from tests.bench.kafka_bulk import Partition, array, sized, string
from tests.fixture import harness
from tests.fixture.harness import say
from tests.fixture.local_cluster import Cluster, wait_until

FETCH_V4, INIT_PRODUCER_ID_V0 = (1, 4), (22, 0)
TOPIC = "wide"
LARGE_VALUE_BYTES = 900_000
SMALL_FETCH_BYTES = 16 << 10
PATIENCE_SECONDS = 600


def own_control_groups() -> Iterator[tuple[pathlib.Path, str]]:
    """The directories that may limit this process's memory, each with the name of the limit's file."""
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers in ("memory", ""):
            limit_file = "memory.limit_in_bytes" if controllers else "memory.max"
            yield pathlib.Path(f"/sys/fs/cgroup/{controllers}{path}"), limit_file


def within_control_group(name: str, limit_bytes: int, cleanup: contextlib.ExitStack) -> list[str] | None:
    """The words that run a program in a new control group; None: this process can make none."""
    for parent, limit_file in own_control_groups():
        group = parent / name
        with contextlib.suppress(OSError):
            group.mkdir()
            cleanup.callback(group.rmdir)
            with open(group / limit_file, "r+") as limit:  # it exists only where the group controls memory
                limit.write(str(limit_bytes))
            return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]
    return None


@dataclasses.dataclass
class Loads:
    cluster: Cluster
    options: argparse.Namespace
    within: dict[int, list[str]]  # by node: the words that hold it to its memory

    def start_nodes(self) -> None:
        for node, words in self.within.items():
            self.cluster.start(node, wait=False, within=words)
        self.cluster.run("wait", "--ready", "--timeout", f"{PATIENCE_SECONDS}s", timeout=2 * PATIENCE_SECONDS)

    def by_leader(self, count: int) -> dict[int, list[Partition]]:
        """The first `count` partitions that have a leader, by its Kafka port."""
        led: dict[int, list[Partition]] = {}
        for partition, node in kafka_bulk.leaders(self.cluster.port("kafka")).items():
            if partition[0] == TOPIC and partition[1] < count and node > 0:
                led.setdefault(self.cluster.port("kafka", node), []).append(partition)
        return led

    def write_large_batches(self) -> None:
        batch = kafka_bulk.batch_of(os.urandom(LARGE_VALUE_BYTES))
        written: dict[Partition, int] = {}

        def write_the_rest() -> bool:
            for port, partitions in self.by_leader(self.options.large).items():
                for partition in set(partitions) - written.keys():
                    written.update(kafka_bulk.produce(port, [partition], batch))
            return bool(len(written) == self.options.large)
        wait_until(write_the_rest, PATIENCE_SECONDS, "the large batches")

    def new_producers_batch(self) -> bytes:
        def ask() -> bytes | None:
            reply = kafka_bulk.call(self.cluster.port("kafka"), INIT_PRODUCER_ID_V0, struct.pack(">hi", -1, 0))
            _, error, producer_id = reply.take("ihq")
            return None if error else kafka_bulk.batch_of(b"x", producer_id)
        batch: bytes = wait_until(ask, PATIENCE_SECONDS, "a producer id")
        return batch

    def write_everywhere(self, batch: bytes) -> dict[Partition, int]:
        offsets: dict[Partition, int] = {}
        for port, partitions in self.by_leader(self.options.partitions).items():
            offsets.update(kafka_bulk.produce(port, partitions, batch))
        return offsets

    def fill_with_producers(self) -> None:
        for count in range(1, self.options.producers + 1):
            taken = len(self.write_everywhere(self.new_producers_batch()))
            if taken < self.options.partitions and "refused new idempotent producers" in self.status():
                say(f"producer {count} must wait")
                return
        say(f"all {self.options.producers} producers were taken")

    def status(self) -> str:
        return self.cluster.run("status", "--timeout", "60s", check=False, timeout=PATIENCE_SECONDS)

    def keep_producing(self, done: threading.Event) -> None:
        while not done.wait(0.5):
            self.write_everywhere(self.new_producers_batch())

    def keep_fetching(self, done: threading.Event) -> int:
        """Returns how many responses had a large batch."""
        served = 0
        while not done.wait(0.2):
            served += self.fetch_from_each_leader()
        return served + int(wait_until(self.fetch_from_each_leader, PATIENCE_SECONDS, "a fetch", pause_seconds=1))

    def fetch_from_each_leader(self) -> int:
        served = 0
        for port, partitions in self.by_leader(self.options.large).items():
            asked = array([struct.pack(">iqi", number, 0, SMALL_FETCH_BYTES) for _, number in partitions])
            body = struct.pack(">iiiib", -1, 500, 1, 50 << 20, 0) + array([string(TOPIC) + asked])
            served += len(kafka_bulk.call(port, FETCH_V4, body).getvalue()) > LARGE_VALUE_BYTES
        return served

    def crowd(self) -> None:
        request = sized(struct.pack(">hhi", *kafka_bulk.METADATA_V1, 1) + string("crowd") + struct.pack(">i", -1))
        address = ("127.0.0.1", self.cluster.port("kafka"))

        def read_answer(client: socket.socket) -> bool:
            with contextlib.suppress(ConnectionError, struct.error), client.makefile("rb") as stream:
                (size,) = struct.unpack(">i", stream.read(4))
                return bool(len(stream.read(size)) == size)
            return False
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(socket.create_connection(address, PATIENCE_SECONDS))
                       for _ in range(self.options.crowd)]
            self.cluster.pause(1)
            for client in clients:
                client.sendall(request)
            self.cluster.resume(1)
            with concurrent.futures.ThreadPoolExecutor(len(clients)) as readers:
                answered = sum(readers.map(read_answer, clients))
        if answered < len(clients):
            raise RuntimeError(f"only {answered} of {len(clients)} requests for metadata were answered")

    def check_memory(self, step: str) -> None:
        peaks = []
        for node in self.cluster.members.values():
            if not node.runs():
                raise RuntimeError(f"node {node.number} has ended: {node.last_lines(3)}")
            peaks.append(int(pathlib.Path(f"/proc/{node.pid}/status").read_text().split("VmHWM:")[1].split()[0]) >> 10)
        say(f"{step}: the most MiB of each node since its start: {' '.join(map(str, peaks))}")
        if max(peaks) > self.options.mib:
            raise RuntimeError(f"a node took more than {self.options.mib} MiB")

    def run(self) -> None:
        self.start_nodes()
        self.cluster.run("topic", "create", TOPIC, "--partitions", str(self.options.partitions),
                         "--timeout", f"{PATIENCE_SECONDS}s", timeout=2 * PATIENCE_SECONDS)
        self.write_large_batches()
        self.check_memory("partitions")
        first_batch = self.new_producers_batch()
        first_offsets = self.write_everywhere(first_batch)
        self.fill_with_producers()
        self.check_memory("producers")
        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            producing, fetching = pool.submit(self.keep_producing, done), pool.submit(self.keep_fetching, done)
            try:
                self.crowd()
            finally:
                done.set()
            producing.result()
            say(f"{fetching.result()} small fetches brought a large batch")
        self.check_memory("all loads")
        self.cluster.stop()
        self.start_nodes()
        self.check_duplicates(first_batch, first_offsets)
        self.check_memory("restart")

    def check_duplicates(self, batch: bytes, first_offsets: dict[Partition, int]) -> None:
        """REQUIRES: the run has taken under 15 minutes, so that no producer was forgotten."""
        offsets: dict[Partition, int] = {}

        def repeat() -> bool:
            offsets.update(self.write_everywhere(batch))
            return offsets.keys() >= first_offsets.keys()
        wait_until(repeat, PATIENCE_SECONDS, "the answers to a repeated batch", pause_seconds=1)
        if not first_offsets or not first_offsets.items() <= offsets.items():
            raise RuntimeError("the first producer's batch was not recognized as a duplicate")


def main() -> int:
    parser = argparse.ArgumentParser(prog="measure.sh memory", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=3, help="(%(default)s)")
    parser.add_argument("--mib", type=int, default=1024, help="of each node (%(default)s)")
    parser.add_argument("--partitions", type=int, default=5000, help="(%(default)s)")
    parser.add_argument("--large", type=int, default=1200, help="partitions with a large batch (%(default)s)")
    parser.add_argument("--producers", type=int, default=1000, help="at most so many fill the budget (%(default)s)")
    parser.add_argument("--crowd", type=int, default=2000, help="connections that ask for metadata (%(default)s)")
    parser.add_argument("--no-control-group", action="store_true", help="hold the nodes by a limit on their data")
    options = parser.parse_args()
    if not 0 < options.large <= options.partitions:
        parser.error("--large must be between 1 and --partitions")
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    say(f"commit {harness.commit()}")
    try:
        with contextlib.ExitStack() as cleanup:
            cluster = Cluster(nodes=options.nodes)
            within = {}
            for node in cluster.members:
                name, limit_bytes = f"jangada-{os.getpid()}-{node}", options.mib << 20
                words = None if options.no_control_group else within_control_group(name, limit_bytes, cleanup)
                say(f"node {node} is held by {'a control group' if words else 'a limit on its data'}")
                within[node] = words or ["prlimit", f"--data={limit_bytes}"]
            cleanup.push(cluster)  # the nodes end before their control groups are removed
            Loads(cluster, options, within).run()
    except (RuntimeError, OSError, struct.error) as error:
        print(f"measure.sh memory: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
