"""A plan of moves that is made at a node which has only just started. A stand-in plays the nodes.

It needs Debian's python3-grpcio.
"""

import concurrent.futures
import math
import subprocess
import unittest

import grpc

from tests.fixture.local_cluster import BIN
from tests.server.grpc.raw_client import encode_response

TOPICS = "Admin/DescribeTopics"


class NewNode(grpc.GenericRpcHandler):
    """In its first `unheard` descriptions of the topics, node 2 is not live."""

    def __init__(self, address, unheard):
        self.address = address
        self.unheard = unheard

    def service(self, details):
        def handle(*_):
            if not details.method.endswith(TOPICS):
                return b""
            self.unheard -= 1
            node = {"node_id": 2, "grpc_address": self.address, "live": self.unheard < 0}
            return encode_response(TOPICS, controller_node_id=1, nodes=[node])

        return grpc.unary_unary_rpc_method_handler(handle)


class NewNodeTest(unittest.TestCase):
    def balance(self, unheard):
        encode_response(TOPICS)  # loads the descriptors before the command's time runs
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4))
        address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.add_generic_rpc_handlers([NewNode(address, unheard)])
        server.start()
        self.addCleanup(lambda: server.stop(None).wait())
        return subprocess.run([BIN / "jangada", "-b", address, "cluster", "balance", "--dry-run", "--timeout", "1h"],
                              capture_output=True, text=True, timeout=120, check=False)

    def test_a_node_that_is_heard_a_moment_later_is_not_down(self):
        ran = self.balance(unheard=1)
        self.assertEqual(ran.returncode, 0, ran)

    def test_a_node_that_stays_silent_is_named_long_before_the_timeout(self):
        self.assertIn("node 2 is down", self.balance(unheard=math.inf).stderr)
