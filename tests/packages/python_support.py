"""What the cases of the installed Python package share."""

import concurrent.futures
import unittest
from collections.abc import Callable, Iterator
from typing import Any

import grpc
import jangada
from jangada.v1 import common_pb2

from tests.packages.support import Cluster

SMALL = ["groups.partitions=1", "shards=1"]
WAIT = 60  # seconds, for what must happen


class ClusterCase(unittest.TestCase):
    """Three nodes for the class; a client and a topic of three partitions for each test."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(settings=SMALL))

    def setUp(self) -> None:
        self.client = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=WAIT))
        self.topic = self.id().rpartition(".")[2]
        self.client.create_topic(self.topic, partitions=3, exist_ok=True)
        self.threads = concurrent.futures.ThreadPoolExecutor(32)
        self.addCleanup(self.threads.shutdown, wait=False)

    def values(self, topic: str = "", **how: Any) -> list[bytes | None]:
        return [record.value for record in self.client.consume(topic or self.topic, **how)]

    def kill(self, node: int) -> None:
        self.cluster.kill(node)
        self.addCleanup(self.cluster.start, node)

    def refused(self, code: str, call: Callable[..., object], *arguments: object) -> jangada.JangadaError:
        with self.assertRaises(jangada.JangadaError) as raised:
            call(*arguments)
        self.assertEqual(raised.exception.code, code, raised.exception)
        return raised.exception

    def proxy(self, loses: Callable[[str], bool] = lambda call: False,
              refuses: Callable[[str], bool] = lambda call: False) -> str:
        """The address of a way to node 1 that breaks in place of each answer to a call for whose name `loses` holds.

        Where `refuses` holds, it answers as a node does that could not pass the call on.
        """
        channel = self.enterContext(grpc.insecure_channel(self.cluster.address(1), [("grpc.enable_http_proxy", 0)]))
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(16), [_PassesOn(channel, loses, refuses)])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(lambda: server.stop(None).wait())
        return f"127.0.0.1:{port}"


class LoneNodeCase(ClusterCase):
    """One node, whose groups begin at once."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=[
            *SMALL, "groups.initial_rebalance_delay_ms=0", "transactions.partitions=1"]))


class _PassesOn(grpc.GenericRpcHandler):
    def __init__(self, channel: grpc.Channel, loses: Callable[[str], bool], refuses: Callable[[str], bool]) -> None:
        self.channel = channel
        self.loses = loses
        self.refuses = refuses

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
        def handle(requests: Iterator[bytes], context: grpc.ServicerContext) -> Iterator[bytes]:
            if details.method.endswith("/DescribeCluster"):
                yield b""  # names no nodes, so the client finds no way around the proxy
                return
            if self.refuses(details.method.rpartition("/")[2]):
                status = common_pb2.RpcStatus()
                status.details.add().Pack(common_pb2.ErrorDetail(code="UNAVAILABLE", fate=common_pb2.FATE_NOT_DONE,
                                                                 retriable=True))
                context.set_trailing_metadata([("grpc-status-details-bin", status.SerializeToString())])
                context.abort(grpc.StatusCode.UNAVAILABLE, "try again")
            call = self.channel.stream_stream(details.method)(requests)
            context.add_callback(call.cancel)
            try:
                for answer in call:
                    if self.loses(details.method.rpartition("/")[2]):
                        context.abort(grpc.StatusCode.UNAVAILABLE, "the connection broke")
                    yield answer
            except grpc.RpcError as error:
                context.set_trailing_metadata(error.trailing_metadata() or ())
                context.abort(error.code(), error.details())

        return grpc.stream_stream_rpc_method_handler(handle)
