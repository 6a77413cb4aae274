"""`jangada consume --group --incremental` when a revoke is withdrawn while the member commits for it, as after a broken
stream. A proxy plays the group, and passes all other calls on to a node. It needs Debian's python3-grpcio.
"""

import concurrent.futures
import subprocess
import tempfile
import threading
import unittest
from collections.abc import Iterator
from typing import Any

import grpc

from tests.fixture.local_cluster import Cluster, wait_until
from tests.server.grpc.raw_client import decode_request, encode_response

PATIENCE = 60
JOIN = "ConsumerGroup/Join"
PLACE = {"topic": "t", "partition": 0}


class Proxy(grpc.GenericRpcHandler):
    def __init__(self, node: grpc.Channel) -> None:
        self.node = node
        self.withdrawn = threading.Event()

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
        def handle(requests: Iterator[bytes], context: grpc.ServicerContext) -> Iterator[bytes]:
            if details.method.endswith(JOIN):
                answers = self.play_group(decode_request(JOIN, request) for request in requests)
                return (encode_response(JOIN, **answer) for answer in answers)
            if details.method.endswith("/DescribeCluster"):
                return iter([b""])  # names no nodes, so the client finds no way around the proxy
            call = self.node.stream_stream(details.method)(requests)
            context.add_callback(call.cancel)
            return iter(call)

        return grpc.stream_stream_rpc_method_handler(handle)

    def play_group(self, requests: Iterator[Any]) -> Iterator[dict[str, Any]]:
        revoked = False
        for request in requests:
            ack = {"number": request.commit.number}
            if request.HasField("subscribe"):
                yield {"joined": {"member_id": "m"}}
                yield {"assignment": {"generation": 1, "partitions": [{**PLACE, "offset": -1}]}}
            elif not request.HasField("commit") or self.withdrawn.is_set():
                yield {"commit_ack": ack} if request.HasField("commit") else {"heartbeat_ack": {}}
            elif not revoked:
                # The commit fails, so that another one is due at the revoke.
                revoked = request.commit.offsets[0].offset > 0
                if revoked:
                    yield {"revoke": {"partitions": [PLACE]}}
                yield {"commit_ack": {**ack, "error": {"code": "FAILED_PRECONDITION", "message": "not now"}}}
            else:
                yield {"assignment": {"generation": 2, "kept": [PLACE]}}
                yield {"commit_ack": ack}
                self.withdrawn.set()


class WithdrawnRevokeTest(unittest.TestCase):
    def test_the_member_goes_on_behind_what_it_has_printed(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, settings=["shards=1"]))
        cluster.run("produce", "t", "--create", "--value", "before", "--timeout", str(PATIENCE))
        proxy = Proxy(self.enterContext(grpc.insecure_channel(cluster.address(1), [("grpc.enable_http_proxy", 0)])))
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(16), [proxy])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(lambda: server.stop(None).wait())
        words = ["consume", "t", "--group", "g", "--incremental", "--count", "2", "--timeout", str(PATIENCE)]
        printed = self.enterContext(tempfile.TemporaryFile("w+"))
        member = self.enterContext(subprocess.Popen(
            [cluster.command()[0], "-b", f"127.0.0.1:{port}", *words], stdout=printed))
        self.addCleanup(member.kill)
        wait_until(proxy.withdrawn.is_set, PATIENCE, "the revoke to be withdrawn")
        cluster.run("produce", "t", "--value", "after")
        member.wait(PATIENCE)
        printed.seek(0)
        self.assertEqual(printed.read().split(), ["before", "after"])
