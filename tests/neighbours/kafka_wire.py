"""A connection to a Kafka port that sends whole frames, for clients with a certificate. Standard library only."""

import socket
import struct

from tests.fixture.closed_cluster import Identity

PATIENCE = 120


def text(value: str) -> bytes:
    return struct.pack(">h", len(value.encode())) + value.encode()


def frame(key: int, version: int, body: bytes, client_id: str = "test") -> bytes:
    """Of a version that is not flexible."""
    message = struct.pack(">hhi", key, version, 1) + text(client_id) + body
    return struct.pack(">i", len(message)) + message


class KafkaWire:
    def __init__(self, port: int, who: Identity) -> None:
        plain = socket.create_connection(("127.0.0.1", port), PATIENCE)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = who.ssl_context().wrap_socket(plain, server_hostname="127.0.0.1")
        self.reader = self.socket.makefile("rb")

    def close(self) -> None:
        self.reader.close()
        self.socket.close()

    def answer(self) -> bytes | None:
        """The next one, without its correlation id; None: the node has closed the connection."""
        head = self.reader.read(4)
        return self.reader.read(struct.unpack(">i", head)[0])[4:] if head else None

    def ask(self, request: bytes) -> bytes | None:
        try:
            self.socket.sendall(request)
            return self.answer()
        except ConnectionError:
            return None
