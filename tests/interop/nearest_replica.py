"""A consumer that names its rack, on three nodes in three racks: its bytes come from the follower in that rack, and it
reads on without a gap when that node is killed.

A client's program is run as `PROGRAM near` with RACK in its environment. It reads partition 0 of TOPIC from offset 0
for ever, prints "got OFFSET" for each record, and ends with an error where it would reset its offset.
"""

import queue
import re
import subprocess

from tests.fixture import local_cluster
from tests.interop.program import Failed, Program, Words

FEATURES = {"rack": "`client.rack`: reads at a follower, and on when that is killed"}
CLIENTS = ("kcat", "confluent-kafka", "franz-go", "java-3.9", "java-4")
PATIENCE = 90  # seconds; only a failure takes so long
RECORDS = 50  # at a time


class RackedCluster(local_cluster.Cluster):
    def settings_of(self, number: int) -> list[str]:
        return [*self.settings, f"node.rack=rack-{number}"]

    def count(self, node: int, name: str) -> float:
        return sum(float(value) for value in re.findall(rf"^{name} (\S+)$", self.page(node, "/metrics"), re.MULTILINE))

    def fetched(self) -> dict[int, float]:
        """The bytes that each node has served which runs."""
        return {number: self.count(number, "jangada_fetched_bytes_total")
                for number, node in self.members.items() if node.runs()}


class Reader:
    """The program, and the records that it should get."""

    def __init__(self, cluster: RackedCluster, words: Words, topic: str, near: int) -> None:
        self.cluster, self.topic, self.near = cluster, topic, near
        self.program = Program(words, "near",
                               {"BOOTSTRAP": cluster.addresses("kafka"), "TOPIC": topic, "RACK": f"rack-{near}"})
        self.written = self.read = 0

    def write(self) -> None:
        subprocess.run([*self.cluster.command(), "produce", self.topic, "--timeout", str(PATIENCE)],
                       input=b"a record\n" * RECORDS, capture_output=True, timeout=2 * PATIENCE, check=True)
        self.written += RECORDS

    def catch_up(self) -> None:
        while self.read < self.written:
            try:
                line = self.program.lines.get(timeout=PATIENCE)
            except queue.Empty:
                line = None
            if line != f"got {self.read}":
                raise Failed(f"offset {self.read} was due, and came: {line}; on stderr: {self.program.last_error()}")
            self.read += 1

    def reads_only_near(self) -> bool:
        """Of the next records."""
        before = self.cluster.fetched()
        self.write()
        self.catch_up()
        return [node for node, count in self.cluster.fetched().items() if count > before[node]] == [self.near]


def play(words: Words, topic: str) -> None:
    """Raises Failed, or TimeoutError."""
    with RackedCluster() as cluster:
        cluster.run("topic", "create", topic, "--partitions", "1", "--replicas", "3")
        near = cluster.wait_for_leaders(topic, 1)[0] % 3 + 1
        reader = Reader(cluster, words, topic, near)

        def reads_at_follower() -> bool:
            if cluster.leaders(topic).get(0) == near:  # An election on a busy machine.
                cluster.restart(near)
            name = "jangada_follower_fetched_bytes_total"
            before = cluster.count(near, name)
            return reader.reads_only_near() and cluster.count(near, name) > before

        try:
            local_cluster.wait_until(reads_at_follower, PATIENCE, "all bytes to come from the reader's rack")
            reader.write()
            cluster.kill(near)
            reader.write()
            reader.catch_up()
            cluster.start(near)
            local_cluster.wait_until(reader.reads_only_near, PATIENCE, "the reader to be back in its rack")
        finally:
            reader.program.kill()
            reader.program.end()
