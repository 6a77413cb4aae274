"""A node that is cut off from the others sends its clients on, and serves what it can.

The other two nodes are paused, which looks the same to node 1 and needs no root. tests/chaos cuts real links, and
watches whole clients.
"""

import contextlib
import json
import socket
import struct
import subprocess
import unittest
from typing import Any

import grpc

from tests.fixture.local_cluster import Cluster, wait_until
from tests.server.grpc.raw_client import SECONDS, Stream

RECORDS = [{"value": "aGk="}]
METADATA, FIND_COORDINATOR, INIT_PRODUCER_ID = 3, 10, 22


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def metadata_of(*topics: str) -> tuple[int, bytes]:
    return METADATA, struct.pack(">i", len(topics)) + b"".join(map(text, topics))


class CutOffTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(settings=["groups.partitions=1"]))
        self.addCleanup(self.cluster.resume, 2, 3)
        self.channel = self.enterContext(
            grpc.insecure_channel(self.cluster.address(1), [("grpc.enable_http_proxy", 0)]))
        for topic, replicas in (("led-here", "1,2,3"), ("led-there", "2,3,1"), ("alone", "1")):
            self.cluster.run("topic", "create", topic, "--assignment", replicas, "--timeout", "60s")

    def open(self, method: str, **request: Any) -> Stream:
        stream = Stream(self.channel, method, {}).send(**request)
        self.addCleanup(stream.half_close)
        return stream

    def reader(self, topic: str) -> Stream:
        self.open("Log/Produce", topic=topic, records=RECORDS).half_close().receive()
        stream = self.open("Log/Consume", partitions=[{"topic": topic}]).half_close()
        self.assertTrue(stream.receive().records)
        return stream

    def worker(self, topic: str) -> Stream:
        stream = self.open("Queue/Receive", subscribe={"queue": topic, "topics": [topic], "max_in_flight": 10})
        self.assertTrue(any(response.deliveries for response in stream))
        return stream

    def is_sent_on_after(self, key: int, body: bytes) -> bool:
        """Whether a new Kafka connection is closed after the answer to this request of version 0."""
        with socket.create_connection(("127.0.0.1", self.cluster.port("kafka")), SECONDS) as connection:
            answers = connection.makefile("rb")

            def ask(key: int, body: bytes) -> bool:
                frame = struct.pack(">hhi", key, 0, 1) + text("test") + body
                with contextlib.suppress(ConnectionError):
                    connection.sendall(struct.pack(">i", len(frame)) + frame)
                    return bool(answers.read(int.from_bytes(answers.read(4))))
                return False
            self.assertTrue(ask(key, body))
            return not ask(*metadata_of("alone"))

    def assert_sent_on(self, stream: Stream) -> None:
        self.assertIn(stream.end(), ("UNAVAILABLE", "DEADLINE_EXCEEDED"))
        self.assertEqual((stream.detail().reason, stream.detail().retriable), ("CUT_OFF", True))

    def test_clients_are_sent_on_unless_their_partitions_have_a_majority(self) -> None:
        waiting = [self.reader("led-here"), self.reader("led-there"), self.worker("led-here"), self.worker("led-there")]
        served = [self.reader("alone"), self.worker("alone")]
        self.assertFalse(self.is_sent_on_after(*metadata_of("led-there")))
        self.cluster.pause(2, 3)

        for stream in waiting:
            self.assert_sent_on(stream)
        for method, request in (("Log/Produce", {"topic": "led-there", "records": RECORDS, "timeout_ms": 120_000}),
                                ("Log/InitProducer", {}),
                                ("Admin/CreateTopic", {"name": "new"}),
                                ("ConsumerGroup/FetchOffsets", {"group": "g"})):
            with self.subTest(method):
                stream = self.open(method, **request).half_close()
                self.assert_sent_on(stream)
                self.assertEqual(stream.detail().code, "UNAVAILABLE", "it is known that nothing was done")
        acks = self.open("Log/ProduceStream", produce={"topic": "led-here", "records": RECORDS, "timeout_ms": 120_000})
        self.assertEqual(acks.receive().error.reason, "CUT_OFF")
        for key, body in (metadata_of("led-there"), metadata_of("unheard-of"), (FIND_COORDINATOR, text("g")),
                          (INIT_PRODUCER_ID, struct.pack(">hi", -1, 60_000))):
            self.assertTrue(self.is_sent_on_after(key, body), (key, body))

        self.assertFalse(self.is_sent_on_after(*metadata_of("alone", "led-there")))
        subprocess.run(["kcat", "-b", self.cluster.address(1, "kafka"), "-P", "-t", "alone"], input=b"one\n",
                       timeout=SECONDS, check=True)
        self.assertEqual(served[0].receive().records[0].value, b"one")
        self.assertTrue(any(response.deliveries for response in served[1]))
        self.assertEqual(json.loads(self.cluster.run("status", "-o", "json", node=1, check=False))["answered_by"], 1)

        self.cluster.resume(2, 3)
        wait_until(lambda: not self.is_sent_on_after(*metadata_of("led-there")), SECONDS, "the node to serve again")
        self.reader("led-there")

    def test_the_deadline_of_a_quiet_stream_sends_no_client_away_from_a_sound_node(self) -> None:
        self.reader("led-there")
        quiet = [{"topic": "led-there", "offset": 1}]
        streams = [Stream(self.channel, "Log/Consume", {}, seconds=3).send(partitions=quiet).half_close()
                   for _ in range(10)]
        self.assertEqual({stream.end() for stream in streams}, {"DEADLINE_EXCEEDED"})


class LearnerTest(unittest.TestCase):
    def test_two_of_four_nodes_serve_if_they_are_a_majority_of_the_voters(self) -> None:
        cluster = Cluster(nodes=4)
        self.addCleanup(cluster.__exit__)
        seeds = "cluster.seed_nodes=" + ",".join(f"{node}@{cluster.address(node, 'peer')}" for node in (1, 2, 3))
        cluster.start(1, 2, 3, settings=[seeds])
        cluster.run("node", "add", "4", "--timeout", "60s", node=1)
        cluster.start(4, settings=[seeds, "cluster.join=true"])
        cluster.run("wait", "--caught-up", "--timeout", "60s")
        cluster.kill(3, 4)

        def down_for_ms() -> int:
            ask = Stream(channel, "ClusterStatus/GetNodeReport", {}).send().half_close()
            return min(member.unheard_for_ms for member in ask.receive().members if member.node_id > 2)
        with grpc.insecure_channel(cluster.address(1), [("grpc.enable_http_proxy", 0)]) as channel:
            wait_until(lambda: down_for_ms() > 8_000, SECONDS, "a silence beyond the nodes' patience", 0.2)
        listed = subprocess.run(["kcat", "-b", cluster.address(1, "kafka"), "-L", "-J", "-m", "60"],
                                stdout=subprocess.PIPE, timeout=SECONDS, check=True).stdout
        self.assertEqual([broker["id"] for broker in json.loads(listed)["brokers"]], [1, 2])


if __name__ == "__main__":
    unittest.main()
