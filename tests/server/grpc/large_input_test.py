"""A closed node bounds the memory that gRPC fills before the caller is known."""

import gzip
import pathlib
import socket
import struct
import unittest
import zlib

from tests.fixture.closed_cluster import ClosedCluster, Identity

MIB = 1 << 20
QUOTA = 256 * MIB  # the smallest
FRAME_BYTES = 16_384
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
ACK, END_HEADERS, INITIAL_WINDOW_SIZE = 1, 4, 4


class LoginCall:
    """One call in bare HTTP/2, because a gRPC client would hold the whole message in memory."""

    def __init__(self, connection: socket.socket, encoding: str) -> None:
        self.connection = connection
        self.initial_window = 65_535
        self.windows = [self.initial_window] * 2  # of the connection and of stream 1
        self.ended = False
        headers = {":method": "POST", ":scheme": "https", ":path": "/jangada.v1.Auth/Login", ":authority": "localhost",
                   "content-type": "application/grpc", "te": "trailers", "grpc-encoding": encoding}
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.write(SETTINGS, 0, 0, b"")
        block = "".join(f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in headers.items())
        self.write(HEADERS, END_HEADERS, 1, block.encode())

    def write(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self.connection.sendall(len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload)

    def read(self, size: int) -> bytes:
        received = b""
        while len(received) < size:
            piece = self.connection.recv(size - len(received))
            assert piece, "the node closed the connection"
            received += piece
        return received

    def read_frame(self) -> None:
        size, kind, flags, stream = struct.unpack(">3sBBI", self.read(9))
        payload = self.read(int.from_bytes(size))
        self.ended = kind in (HEADERS, RST_STREAM, GOAWAY)
        if kind == WINDOW_UPDATE:
            self.windows[stream] += int.from_bytes(payload)
        elif kind == PING:
            self.write(PING, ACK, 0, payload)
        elif kind == SETTINGS and flags != ACK:
            window = dict(struct.iter_unpack(">HI", payload)).get(INITIAL_WINDOW_SIZE, self.initial_window)
            self.windows[1] += window - self.initial_window
            self.initial_window = window
            self.write(SETTINGS, ACK, 0, b"")

    def send(self, data: bytes) -> None:
        """Stops early if the node ends the call."""
        while data and not self.ended:
            if (size := min(len(data), FRAME_BYTES, *self.windows)) <= 0:
                self.read_frame()
                continue
            self.write(DATA, 0, 1, data[:size])
            self.windows = [window - size for window in self.windows]
            data = data[size:]


class LargeInputTest(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["groups.partitions=1", "shards=1", f"limits.max_request_bytes={MIB}"]
        self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=settings))

    def tearDown(self) -> None:
        self.cluster.run("topic", "list")

    def call(self, encoding: str) -> LoginCall:
        tls = Identity(ca_file=self.cluster.ca_file).ssl_context()
        tls.set_alpn_protocols(["h2"])
        connection = socket.create_connection(("127.0.0.1", self.cluster.port("grpc")), 60)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return LoginCall(self.enterContext(tls.wrap_socket(connection, server_hostname="127.0.0.1")), encoding)

    def peak_memory(self) -> int:
        status = pathlib.Path(f"/proc/{self.cluster.pid(1)}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) << 10

    def test_a_message_that_outgrows_the_quota_is_cut_off(self) -> None:
        call = self.call("identity")
        call.send(struct.pack(">?I", False, 4 * QUOTA))
        for _ in range(2 * QUOTA // FRAME_BYTES):
            call.send(bytes(FRAME_BYTES))
        self.assertTrue(call.ended, f"the node holds {self.peak_memory() // MIB} MiB")

    def test_a_compressed_message_is_not_expanded(self) -> None:
        before, plain = self.peak_memory(), bytes(96 * MIB)
        for encoding, message in (("gzip", gzip.compress(plain, 1)), ("deflate", zlib.compress(plain, 1))):
            call = self.call(encoding)
            call.send(struct.pack(">?I", True, len(message)) + message)
            while not call.ended:
                call.read_frame()
            self.assertLess(self.peak_memory() - before, len(plain) // 2, encoding)


if __name__ == "__main__":
    unittest.main()
