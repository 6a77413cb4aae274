"""A member that leaves and closes its side of the stream at once has left when the stream ends, at any node."""

import unittest

import grpc

from tests.fixture.local_cluster import Cluster
from tests.server.grpc.raw_client import Stream

ROUNDS = 10  # the leave races with the end of the requests


class LeaveTest(unittest.TestCase):
    def test_the_group_is_empty_once_the_stream_has_ended(self) -> None:
        cluster = self.enterContext(Cluster(settings=["groups.partitions=1", "groups.initial_rebalance_delay_ms=0"]))
        cluster.run("topic", "create", "orders", "--timeout", "60s")
        for node in cluster.members:
            channel = self.enterContext(grpc.insecure_channel(cluster.address(node), [("grpc.enable_http_proxy", 0)]))
            for _ in range(ROUNDS):
                member = Stream(channel, "ConsumerGroup/Join", {}).send(subscribe={"group": "g", "topics": ["orders"]})
                next(response for response in member if response.HasField("assignment"))
                self.assertEqual(member.send(leave={}).half_close().end(), "OK")
                group = Stream(channel, "ConsumerGroup/DescribeGroup", {}).send(group="g").half_close().receive()
                self.assertEqual(len(group.members), 0, f"at node {node}")
