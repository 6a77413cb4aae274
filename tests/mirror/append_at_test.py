"""Appends at an expected offset, on real nodes: through the Python package, the command line and bare gRPC."""

import asyncio
import concurrent.futures
import json
import logging
import subprocess
import unittest

import grpc
import jangada
from jangada.v1 import common_pb2, log_pb2, log_pb2_grpc

from tests.fixture.local_cluster import Cluster
from tests.mirror.mirroring import PATIENCE

WRITERS = 8
ROUNDS_PER_KILL = 15
logging.getLogger("jangada").setLevel(logging.ERROR)


class AppendAtTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(settings=["transactions.partitions=1"]))
        cls.client = cls.enterClassContext(jangada.Client(cls.cluster.addresses(), timeout=PATIENCE))

    def setUp(self):
        self.topic = self._testMethodName[:40]
        self.client.create_topic(self.topic)

    def test_exactly_one_of_eight_writers_wins_each_offset_through_kills(self):
        clients = [self.enterContext(jangada.Client(self.cluster.addresses(), timeout=PATIENCE))
                   for _ in range(WRITERS)]
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(WRITERS))
        winners = []
        for offset in range(4 * ROUNDS_PER_KILL):
            kills = offset % ROUNDS_PER_KILL == 1
            leader = self.cluster.wait_for_leaders(self.topic, 1)[0] if kills else 0
            calls = [pool.submit(client.append_at, self.topic, 0, offset, [jangada.Message(str(number))])
                     for number, client in enumerate(clients)]
            if kills:
                self.cluster.kill(leader)
            outcomes = [call.result() for call in calls]
            self.assertEqual({outcome.end_offset for outcome in outcomes}, {offset + 1})
            self.assertEqual(sum(map(bool, outcomes)), 1, f"at offset {offset}")
            winners.append(b"%d" % list(map(bool, outcomes)).index(True))
            if kills:
                self.cluster.start(leader)
        self.assertEqual([record.value for record in self.client.consume(self.topic)], winners)

    def test_a_retry_gets_its_first_answer_and_a_refusal_spends_no_sequence(self):
        for node in self.cluster.members:  # one leads, and two forward
            stub = log_pb2_grpc.LogStub(self.enterContext(grpc.insecure_channel(self.cluster.address(node))))
            producer = stub.InitProducer(log_pb2.InitProducerRequest(), timeout=PATIENCE).producer_id

            def append(offset, value, stub=stub, producer=producer, **more):
                return stub.AppendAt(log_pb2.AppendAtRequest(expected_offset=offset, produce=log_pb2.ProduceRequest(
                    topic=self.topic, partition=0, records=[common_pb2.Record(value=value, timestamp_ms=1)] * 2,
                    producer_id=producer, producer_epoch=0, base_sequence=0, **more)), timeout=PATIENCE)
            end = self.client.end_offsets(self.topic)[0]
            self.assertEqual(append(end + 1, b"refused"), log_pb2.AppendAtResponse(end_offset=end))
            first = append(end, b"taken")
            self.client.produce(self.topic, "another writer's")
            again = append(end, b"taken")
            self.assertEqual([(one.appended, one.end_offset, one.ack.duplicate) for one in (first, again)],
                             [(True, end + 2, False), (True, end + 2, True)])
            with self.assertRaisesRegex(grpc.RpcError, "not possible in a transaction"):
                append(end + 3, b"no", transactional_id="t")

    def test_the_command_line_counts_markers(self):
        self.cluster.run("produce", self.topic, "--value", "a", "--transaction")
        refused = subprocess.run([*self.cluster.command(), "produce", self.topic, "--value", "b", "--at-offset", "1",
                                  "-o", "json"], capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual((refused.returncode, json.loads(refused.stdout)),
                         (5, {"topic": self.topic, "partition": 0, "appended": False, "end_offset": 2}))
        self.assertEqual(self.cluster.run("produce", self.topic, "--value", "b", "--value", "c", "--at-offset", "2"),
                         f"appended 2 records; partition 0 of {self.topic} now ends at 4\n")

    def test_asyncio(self):
        async def race():
            async with jangada.aio.Client(self.cluster.addresses(), timeout=PATIENCE) as client:
                return await asyncio.gather(*(client.append_at(self.topic, 0, 0, [jangada.Message("x")]) for _ in "ab"))
        self.assertEqual(sorted(asyncio.run(race())), [(False, 1), (True, 1)])
