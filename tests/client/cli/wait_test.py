"""What `jangada wait` reports when its time is up. A stand-in plays the node. It needs Debian's python3-grpcio."""

import concurrent.futures
import json
import subprocess
import unittest

import grpc

from tests.fixture.local_cluster import BIN
from tests.server.grpc.raw_client import decode_request, encode_response

CLUSTER, PARTITIONS = "Admin/DescribeCluster", "Admin/DescribePartitions"
LEADER_ANSWERS_IN_MS = 150


class NodeWithDistantLeader(grpc.GenericRpcHandler):
    """Node 2 has not started. The partition is healthy, but only a request that waits hears its leader."""

    def service(self, details):
        def handle(request, _):
            if details.method.endswith(CLUSTER):
                return encode_response(CLUSTER, controller_node_id=1, nodes=[{"node_id": 2}])
            heard = decode_request(PARTITIONS, request).max_wait_ms >= LEADER_ANSWERS_IN_MS
            health = "PARTITION_HEALTHY" if heard else "PARTITION_WITHOUT_LEADER"
            return encode_response(PARTITIONS, partitions=[{"topic": "t", "from_leader": heard, "health": health}])

        return grpc.unary_unary_rpc_method_handler(handle) if details.method.endswith((CLUSTER, PARTITIONS)) else None


class WaitTest(unittest.TestCase):
    def test_a_leader_is_not_blamed_because_the_last_poll_had_no_time_for_it(self):
        encode_response(CLUSTER)  # loads the descriptors before the command's time runs
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4), [NodeWithDistantLeader()])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(lambda: server.stop(None).wait())
        command = [BIN / "jangada", "-b", f"127.0.0.1:{port}", "wait", "--ready", "--timeout", "4s", "-o", "json"]
        ran = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(ran.returncode, 4, ran)
        self.assertEqual(json.loads(ran.stdout)["missing"], ["node 2 has not started yet"])
