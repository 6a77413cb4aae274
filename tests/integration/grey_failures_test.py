"""Status names a real node that hardly gets to run, and a member that is alive and does not advance."""

import contextlib
import json
import signal
import socket
import struct
import threading
import unittest
from typing import Any

from tests.fixture.local_cluster import Cluster, wait_until
from tests.neighbours.kafka_wire import frame, text

PATIENCE = 150
OFFSET_COMMIT, FIND_COORDINATOR, JOIN_GROUP, SYNC_GROUP = 8, 10, 11, 14


def sized(content: bytes) -> bytes:
    return struct.pack(">i", len(content)) + content


class GreyFailuresTest(unittest.TestCase):
    def start(self, nodes: int) -> None:
        settings = ["shards=1", "groups.partitions=1", "groups.initial_rebalance_delay_ms=0"]
        self.cluster = self.enterContext(Cluster(nodes=nodes, settings=settings))
        self.cluster.run("wait", "--ready", "--timeout", str(PATIENCE))
        self.cluster.run("topic", "create", "orders", "--partitions", "1", "--timeout", str(PATIENCE))

    def cause(self, kind: str) -> dict[str, Any]:
        def found() -> dict[str, Any] | None:
            causes = json.loads(self.cluster.run("status", "-o", "json", node=1, check=False))["causes"]
            return next((cause for cause in causes if cause["kind"] == kind), None)

        return dict(wait_until(found, PATIENCE, f"status to name {kind}", pause_seconds=2))

    def test_a_node_with_a_fifth_of_its_time(self) -> None:
        self.start(nodes=3)
        ends = threading.Event()

        def starve() -> None:
            while not ends.wait(0.08):
                self.cluster.signal(2, signal.SIGSTOP)
                ends.wait(0.32)
                self.cluster.signal(2, signal.SIGCONT)

        starver = threading.Thread(target=starve)
        starver.start()
        self.addCleanup(starver.join)
        self.addCleanup(ends.set)
        self.assertIn(2, self.cause("node_starved")["nodes"])

    def test_a_member_that_stays_at_one_record(self) -> None:
        self.start(nodes=1)
        self.cluster.run("produce", "orders", "--value", "poison")
        link = self.enterContext(socket.create_connection(("127.0.0.1", self.cluster.port("kafka")), PATIENCE))
        reader = self.enterContext(contextlib.closing(link.makefile("rb")))

        def ask(key: int, version: int, body: bytes) -> bytes | None:
            """The answer behind its error code, if that is 0."""
            link.sendall(frame(key, version, text("billing") + body))
            answer = reader.read(struct.unpack(">i", reader.read(4))[0])[4:]
            return answer[2:] if answer[:2] == b"\0\0" else None

        wait_until(lambda: ask(FIND_COORDINATOR, 0, b""), PATIENCE, "a coordinator")
        topics = b"\0\0" + struct.pack(">i", 1) + text("orders")
        join = struct.pack(">i", 600_000) + text("") + text("consumer") + struct.pack(">i", 1) + text("range")
        joined = wait_until(lambda: ask(JOIN_GROUP, 0, join + sized(topics + sized(b""))), PATIENCE, "the join")
        leader = joined[4 + len(text("range")):]
        leader = leader[:2 + struct.unpack(">h", leader[:2])[0]]
        member = joined[:4] + leader
        assignment = topics + struct.pack(">ii", 1, 0) + sized(b"")
        self.assertIsNotNone(ask(SYNC_GROUP, 0, member + struct.pack(">i", 1) + leader + sized(assignment)))
        ask(OFFSET_COMMIT, 2,
            member + struct.pack(">qi", -1, 1) + text("orders") + struct.pack(">iiq", 1, 0, 0) + text(""))

        stuck = self.cause("group_stuck")
        self.assertRegex(stuck["text"], "group billing .* 1 record waits from offset 0 of orders/0")
        self.assertIn("healthy", self.cluster.run("status"))  # and it exits 0
