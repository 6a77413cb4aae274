"""Commands that collect the answers of many leaders, while one leader changes. A stand-in plays the node.

It needs Debian's python3-grpcio.
"""

import concurrent.futures
import math
import subprocess
import unittest

import grpc

from tests.fixture.local_cluster import BIN
from tests.server.grpc.raw_client import encode_response

CLUSTER = "Admin/DescribeCluster"
MIRROR = {"name": "t", "partitions": 1, "is_mirror": True, "source_cluster_id": "old"}
# By call: its answer without the partition's leader, and with it.
ANSWERS = {
    "Queue/DescribeQueue": ({"silent_partitions": [{"topic": "t"}]}, {"partitions": [{"topic": "t"}]}),
    "Queue/ListQueues": ({"queues": [{"queue": "q", "silent_partitions": 1}]}, {"queues": [{"queue": "q"}]}),
    "Mirror/DescribeMirrors": ({"topics": [MIRROR]}, {"topics": [MIRROR | {"sum": {"partitions": 1}}]}),
}


class Node(grpc.GenericRpcHandler):
    """Its first answers lack a partition. After `answers` of them in all, it refuses."""

    def __init__(self, incomplete, answers=math.inf):
        self.incomplete = incomplete
        self.answers = answers
        self.asked = 0

    def service(self, details):
        call = details.method.rpartition(".")[2]

        def handle(_, context):
            if call == CLUSTER:
                return encode_response(CLUSTER, controller_node_id=1)
            self.asked += 1
            if self.asked > self.answers:
                context.abort(grpc.StatusCode.PERMISSION_DENIED, "no more")
            return encode_response(call, **ANSWERS[call][self.asked > self.incomplete])

        return grpc.unary_unary_rpc_method_handler(handle) if call in (CLUSTER, *ANSWERS) else None


class LeaderChangeTest(unittest.TestCase):
    def run_at(self, node, command):
        encode_response(CLUSTER)  # loads the descriptors before the command's time runs
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4), [node])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(lambda: server.stop(None).wait())
        return subprocess.run([BIN / "jangada", "-b", f"127.0.0.1:{port}", *command.split(), "--timeout", "1h"],
                              capture_output=True, text=True, timeout=120, check=False)

    def test_a_command_asks_until_the_answer_is_complete(self):
        for command in ("queue describe q", "queue list", "mirror status"):
            for incomplete in (0, 1):
                with self.subTest(command=command, incomplete=incomplete):
                    node = Node(incomplete)
                    ran = self.run_at(node, command)
                    self.assertEqual((ran.returncode, node.asked), (0, incomplete + 1), ran)
                    self.assertNotIn("unavailable", ran.stdout)

    def test_a_partition_that_stays_without_a_leader_is_named_long_before_the_timeout(self):
        ran = self.run_at(Node(incomplete=math.inf), "queue describe q")
        self.assertEqual(ran.returncode, 4, ran)
        self.assertIn("no leader answered for t[0]", ran.stderr)

    def test_an_incomplete_answer_is_shown_if_the_next_call_fails(self):
        ran = self.run_at(Node(incomplete=1, answers=1), "queue describe q")
        self.assertEqual(ran.returncode, 4, ran)
        self.assertIn("no leader answered for t[0]", ran.stderr)
