"""The installed Python consumer when nodes with the only copies of records fail."""

import subprocess
import unittest
from collections.abc import Callable

import jangada
from jangada import Consumer, Message
from jangada.v1 import log_pb2

from tests.packages.python_support import SMALL, WAIT
from tests.packages.support import Cluster, wait_until


class FailureTest(unittest.TestCase):
    """Node 1 keeps the groups, and lives."""

    def start(self, nodes: int) -> None:
        self.cluster = self.enterContext(Cluster(nodes=nodes, settings=SMALL))
        self.client = self.enterContext(jangada.Client(self.cluster.address(1), timeout=WAIT))
        self.client.committed("readers", "events")
        self.cluster.run("partition", "move", "__consumer_offsets", "0", "--replicas", "1", "--wait")
        self.read: list[bytes | None] = []

    def poll_until(self, consumer: Consumer, condition: Callable[[], object]) -> None:
        wait_until(lambda: self.read.extend(record.value for record in consumer.poll(0.1)) or condition(), WAIT,
                   "the consumer")

    def write(self, *values: str, partition: int = 0) -> None:
        self.client.produce_many("events", [Message(value, partition=partition) for value in values])

    def test_a_partition_that_is_down_at_the_assignment_delays_no_other_and_misses_nothing(self) -> None:
        self.start(3)
        self.cluster.run("topic", "create", "events", "--assignment", "1", "--assignment", "3")
        for partition in (0, 1):
            self.write("before", partition=partition)
        self.cluster.kill(3)
        log = self.client._nodes.current.log
        ask = log.ListOffsets

        def from_afar(request: log_pb2.ListOffsetsRequest, timeout: float) -> log_pb2.ListOffsetsResponse:
            """A node answers for a partition that is down just before the deadline, which is too late."""
            answer = ask(request, timeout=timeout)
            return ask(request, timeout=0) if any(one.HasField("error") for one in answer.answers) else answer

        log.ListOffsets = from_afar
        consumer = Consumer(self.client, "readers", "events", start="end")
        self.poll_until(consumer, consumer.assignment)
        self.write("during")
        self.poll_until(consumer, lambda: self.read)
        consumer.pause(("events", 1))  # so that it cannot ask for the end before the next record is there
        self.cluster.start(3)
        self.write("after", partition=1)
        consumer.resume(("events", 1))
        self.poll_until(consumer, lambda: b"after" in self.read)
        self.assertEqual(self.read, [b"during", b"after"])

    def test_records_that_take_the_offsets_of_lost_ones_are_read(self) -> None:
        self.start(4)
        self.cluster.run("topic", "create", "events", "--assignment", "3,4,2")
        self.write("kept")
        self.cluster.run("wait", "--caught-up")
        self.cluster.kill(2)
        self.write("lost", "lost")
        consumer = Consumer(self.client, "readers", "events")
        self.poll_until(consumer, lambda: self.client.committed("readers", "events") == {0: 3})
        consumer.pause(("events", 0))  # so that the new records are there before it looks
        self.cluster.kill(3, 4)
        self.cluster.start(2, wait=False)
        plan = str(self.cluster.folder / "plan.json")
        wait_until(lambda: subprocess.run([*self.cluster.command(2), "recover", "--save", plan], capture_output=True,
                                          timeout=WAIT).returncode == 0, WAIT, "a plan")
        # It waits in vain for the member to end, and leaves the group's offset as it is.
        wait_until(lambda: "recovered" in self.cluster.run("recover", "--apply", plan, "--yes", "--timeout", "6s",
                                                           check=False), 2 * WAIT, "the recovery")
        self.write("new 1", "new 2", "new 3")
        with self.assertLogs("jangada") as logged:
            consumer.resume(("events", 0))
            self.poll_until(consumer, lambda: b"new 3" in self.read)
        self.assertEqual(self.read, [b"kept", b"lost", b"lost", b"new 1", b"new 2", b"new 3"])
        self.assertIn("goes back from offset 3 to 1", "".join(logged.output))
