"""What the metrics of two real nodes count of the calls that one passes on to the other."""

import contextlib
import unittest

from tests.fixture.closed_cluster import ClosedCluster
from tests.server.grpc.raw_client import RawClient

RECORD = {"partition": 0, "records": [{"value": "dg=="}], "timeout_ms": 60_000}


class CallMetricsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=2, settings=["shards=1"]))
        cls.admin = cls.enterClassContext(contextlib.closing(RawClient(cls.cluster.address(1), cls.cluster.admin)))
        cls.admin.call("Admin/CreateTopic", name="far", assignment=[{"node_ids": [2]}], timeout_ms=60_000)

    def counted(self, method: str, code: str) -> float:
        """By both nodes together."""
        return self.cluster.metric(f'jangada_grpc_requests_total(?=.*method="{method}")(?=.*"{code}")')

    def test_a_call_that_is_passed_on_counts_once(self) -> None:
        self.admin.call("Log/Produce", topic="far", **RECORD)
        before = self.counted("Fetch", "OK")
        for _ in range(3):
            self.admin.call("Log/Fetch", topic="far")
        self.assertEqual(self.counted("Fetch", "OK") - before, 3)

    def test_each_request_that_a_produce_stream_refuses_counts(self) -> None:
        stream = self.admin.open("Log/ProduceStream")
        for topic in ("no such topic!", "far", "no such topic!"):
            stream.send(produce={"topic": topic, **RECORD})
        self.assertEqual([answer.HasField("error") for answer in stream.half_close()].count(True), 2)
        self.assertEqual(self.counted("ProduceStream", "INVALID_ARGUMENT"), 2)
