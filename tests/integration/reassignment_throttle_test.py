"""The throttles of Kafka's reassignments hold back the moves that were begun through Kafka's API, and no others."""

import socket
import struct

from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster
from tests.integration.kafka_listeners_test import ask, text

LEADER_RATE = "leader.replication.throttled.rate"
FOLLOWER_RATE = "follower.replication.throttled.rate"
BROKER = b"\4"
INVALID_REPLICA_ASSIGNMENT = 39
INVALID_CONFIG = 40


class ReassignmentThrottleTest(ClusterCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(3))
        for topic in ("kafka", "ours"):
            self.do("topic", "create", topic, "--assignment", "1")
            self.do("produce", topic, data=b"".join(b"%d %s\n" % (number, b"x" * 1000) for number in range(4000)))

    def kafka(self, node: int, key: int, version: int, body: bytes) -> bytes:
        with socket.create_connection(("127.0.0.1", self.cluster.port("kafka", node)), PATIENCE) as connection:
            return ask(connection, key, version, body)

    def throttle(self, node: str, name: str, rate: str | None) -> int:
        """IncrementalAlterConfigs at node 3; returns the error code."""
        change = text(name) + (b"\1\xff\xff" if rate is None else b"\0" + text(rate))
        one = struct.pack(">i", 1)
        return int.from_bytes(self.kafka(3, 44, 0, one + BROKER + text(node) + one + change + b"\0")[8:10])

    def described(self, node: str) -> bytes:
        return self.kafka(3, 32, 0, struct.pack(">i", 1) + BROKER + text(node) + struct.pack(">i", -1))

    def reassign(self, node: int) -> int:
        """AlterPartitionReassignments of the topic `kafka` at node 2; returns the partition's error code."""
        partition = struct.pack(">iBi", 0, 2, node) + b"\0"
        answer = self.kafka(2, 45, 0, b"\0" + struct.pack(">i", 60_000) + b"\2\6kafka\2" + partition + b"\0\0")
        return int.from_bytes(answer.partition(b"kafka\2")[2][4:6])

    def voters(self, topic: str) -> list[int]:
        return list(self.json("partition", "list", topic)["partitions"][0]["voters"])

    def move_ours(self, *nodes: int) -> None:
        """Each of these copies as much as the reassignment, and begins after it."""
        for node in nodes:
            self.do("partition", "move", "ours", "0", "--replicas", str(node), "--wait")

    def test_a_move_is_held_back_until_the_throttle_is_lifted(self) -> None:
        self.assertEqual(self.throttle("2", FOLLOWER_RATE, "fast"), INVALID_CONFIG)
        self.assertEqual(self.throttle("2", FOLLOWER_RATE, "100"), 0)
        self.assertIn(text(FOLLOWER_RATE) + text("100"), self.described("2"))
        self.assertNotIn(text(FOLLOWER_RATE), self.described("1"))
        self.assertEqual(self.reassign(9), INVALID_REPLICA_ASSIGNMENT)
        self.assertEqual(self.reassign(2), 0)
        self.move_ours(2, 3)
        self.assertEqual(self.voters("kafka"), [1])

        self.cluster.restart(1)
        self.move_ours(2, 3)
        self.assertEqual(self.voters("kafka"), [1])

        self.assertEqual(self.throttle("2", FOLLOWER_RATE, None), 0)
        self.assertNotIn(text(FOLLOWER_RATE), self.described("2"))
        self.eventually(lambda: self.voters("kafka") == [2], "the end of the move")
        self.assertEqual(len(self.records("kafka")), 4000)

    def test_a_forgotten_throttle_does_not_delay_the_removal_of_a_node(self) -> None:
        self.assertEqual(self.throttle("", LEADER_RATE, "100"), 0)
        self.assertEqual(self.reassign(2), 0)
        self.move_ours(2, 3)
        self.assertEqual(self.voters("kafka"), [1])
        self.do("node", "remove", "2", "--yes")
        self.cluster.members[2].wait(2 * PATIENCE)
        self.assertIn(self.voters("kafka"), ([1], [3]))
        self.assertEqual(len(self.records("kafka")), 4000)
