"""Clients that compress their messages are served by every kind of call, up to the size of a plain message."""

import gzip
import signal
import socket
import unittest
import zlib

import grpc

from tests.fixture.bare_call import BareCall, field, framed
from tests.fixture.local_cluster import Cluster, wait_until

PATIENCE = 60
MIB = 1 << 20
COMPRESSIONS = (grpc.Compression.Gzip, grpc.Compression.Deflate)
SERVING, NOT_SERVING, SERVICE_UNKNOWN = b"\x08\x01", b"\x08\x02", b"\x08\x03"
# An unknown field. gRPC compresses only what becomes smaller.
PADDING = field(14, bytes(1000))


def produce(value: bytes) -> bytes:
    return field(1, b"events") + field(3, field(2, value))


class CompressionTest(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["groups.partitions=1", "shards=1", f"limits.max_request_bytes={MIB}"]
        self.cluster = self.enterContext(Cluster(nodes=1, settings=settings))
        self.cluster.run("wait", "--ready", "--timeout", str(PATIENCE))
        self.cluster.run("topic", "create", "events", "--partitions", "1", "--timeout", str(PATIENCE))
        options = [("grpc.enable_http_proxy", 0)]
        self.channel = self.enterContext(grpc.insecure_channel(self.cluster.address(1), options))
        check = self.channel.unary_unary("/grpc.health.v1.Health/Check")
        wait_until(lambda: check(b"", timeout=PATIENCE) == SERVING, PATIENCE, "the node to say that it serves")

    def answers(self, method: str, requests: list[bytes], compression: grpc.Compression) -> list[bytes]:
        call = self.channel.stream_stream(f"/jangada.v1.{method}")
        return list(call(iter(requests), timeout=PATIENCE, compression=compression))

    def test_calls_and_streams_are_served(self) -> None:
        value = b"v" * 100_000
        for compression in COMPRESSIONS:
            self.answers("Log/Produce", [produce(value)], compression)
            acks = self.answers("Log/ProduceStream", [field(2, produce(one)) for one in (value, b"plain")], compression)
            self.assertEqual([ack[0] >> 3 for ack in acks], [2, 2])
            from_start = field(1, field(1, b"events") + b"\x20\x01") + b"\x10\x01" + PADDING
            self.assertIn(value, b"".join(self.answers("Log/Consume", [from_start], compression)))
            with self.assertRaises(grpc.RpcError) as heartbeat:
                self.answers("ConsumerGroup/Join", [field(2, PADDING)], compression)
            self.assertIn("must be subscribe", heartbeat.exception.details())
        self.assertEqual(self.cluster.run("consume", "events").split(), [value.decode(), value.decode(), "plain"] * 2)

    def test_a_message_that_expands_beyond_the_limit_is_refused(self) -> None:
        for compression in COMPRESSIONS:
            for method in ("Log/Produce", "Log/ProduceStream", "Log/Consume", "ConsumerGroup/Join"):
                with self.assertRaises(grpc.RpcError) as refused:
                    self.answers(method, [field(14, bytes(MIB))], compression)
                self.assertEqual(refused.exception.code(), grpc.StatusCode.RESOURCE_EXHAUSTED, method)
                self.assertIn(f"expands to more than {MIB} bytes", refused.exception.details())

    def test_health_and_reflection_read_small_compressed_requests(self) -> None:
        """Go's and Java's clients compress these too."""
        for encoding, compress in (("gzip", gzip.compress), ("deflate", zlib.compress)):
            for method, request, answer in (
                    ("/grpc.health.v1.Health/Check", b"", SERVING),
                    ("/grpc.health.v1.Health/Check", field(1, b"jangada.v1.Log"), SERVING),
                    ("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", field(7, b"*"), b"v1.Admin")):
                with socket.create_connection(("127.0.0.1", self.cluster.port("grpc")), PATIENCE) as connection:
                    call = BareCall(connection, method, encoding)
                    self.assertIn(answer, call.finish(framed(compress(request), compressed=True)))

    def test_a_watcher_of_health_hears_of_a_stop(self) -> None:
        watch = self.channel.unary_stream("/grpc.health.v1.Health/Watch")
        node, unknown = (watch(field(1, name) + PADDING, timeout=PATIENCE, compression=grpc.Compression.Gzip)
                         for name in (b"", b"none"))
        self.assertEqual((next(node), next(unknown)), (SERVING, SERVICE_UNKNOWN))
        self.cluster.signal(1, signal.SIGTERM)
        self.assertEqual(next(node), NOT_SERVING)
        node.cancel()
        unknown.cancel()
        self.assertEqual(self.cluster.members[1].wait(PATIENCE), 0)
