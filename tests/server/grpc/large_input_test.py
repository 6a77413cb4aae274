"""A closed node bounds the memory that gRPC fills before the caller is known."""

import gzip
import pathlib
import socket
import struct
import unittest
import zlib

from tests.fixture.bare_call import FRAME_BYTES, BareCall
from tests.fixture.closed_cluster import ClosedCluster, Identity

MIB = 1 << 20
QUOTA = 768 * MIB  # of one address, on a node of 8 GiB or more


class LargeInputTest(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["groups.partitions=1", "shards=1", f"limits.max_request_bytes={MIB}"]
        self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=settings))

    def tearDown(self) -> None:
        self.cluster.run("topic", "list")

    def call(self, encoding: str) -> BareCall:
        tls = Identity(ca_file=self.cluster.ca_file).ssl_context()
        tls.set_alpn_protocols(["h2"])
        connection = socket.create_connection(("127.0.0.1", self.cluster.port("grpc")), 60)
        secured = self.enterContext(tls.wrap_socket(connection, server_hostname="127.0.0.1"))
        return BareCall(secured, "/jangada.v1.Auth/Login", encoding)

    def peak_memory(self) -> int:
        status = pathlib.Path(f"/proc/{self.cluster.pid(1)}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) << 10

    def test_a_message_that_outgrows_the_quota_is_cut_off(self) -> None:
        call = self.call("identity")
        call.send(struct.pack(">?I", False, 4 * QUOTA))
        for _ in range(2 * QUOTA // FRAME_BYTES):
            call.send(bytes(FRAME_BYTES))
        self.assertTrue(call.ended, f"the node holds {self.peak_memory() // MIB} MiB")

    def test_a_compressed_message_is_not_expanded_whole(self) -> None:
        before, plain = self.peak_memory(), bytes(96 * MIB)
        for encoding, message in (("gzip", gzip.compress(plain, 1)), ("deflate", zlib.compress(plain, 1))):
            call = self.call(encoding)
            call.send(struct.pack(">?I", True, len(message)) + message)
            while not call.ended:
                call.read_frame()
            self.assertLess(self.peak_memory() - before, len(plain) // 2, encoding)
