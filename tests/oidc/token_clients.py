"""Clients that show a node exactly the token that a test gives them: generated gRPC code, and Kafka's bare protocol."""

import queue
import socket
import struct

import grpc
from jangada.v1 import auth_pb2, auth_pb2_grpc

PATIENCE = 60
METADATA, SASL_HANDSHAKE, SASL_AUTHENTICATE = 3, 17, 36


def bearer(token):
    return [("authorization", f"Bearer {token}")]


def open_channel(cluster, node=1):
    return grpc.secure_channel(cluster.address(node), grpc.ssl_channel_credentials(cluster.ca_file.read_bytes()))


def who_am_i(channel, token):
    return auth_pb2_grpc.AuthStub(channel).WhoAmI(auth_pb2.WhoAmIRequest(), metadata=bearer(token), timeout=PATIENCE)


def outcome(channel, token):
    """The principal, or the status and its sentence."""
    try:
        return who_am_i(channel, token).principal
    except grpc.RpcError as error:
        return f"{error.code().name}: {error.details()}"


class Stream:
    """A call with a stream of requests."""

    def __init__(self, method, token):
        self.requests = queue.SimpleQueue()
        self.answers = method(iter(self.requests.get, None), metadata=bearer(token), timeout=PATIENCE)
        self.send = self.requests.put

    def end(self):
        """Waits until the node ends it. The status and its sentence."""
        try:
            list(self.answers)
        except grpc.RpcError as error:
            return f"{error.code().name}: {error.details()}"
        finally:
            self.send(None)
        return "OK"


class KafkaConnection:
    def __init__(self, address, context=None):
        host, port = address.rsplit(":", 1)
        plain = socket.create_connection((host, int(port)), timeout=PATIENCE)
        self.socket = context.wrap_socket(plain, server_hostname=host) if context else plain
        self.received = self.socket.makefile("rb")

    def close(self):
        self.received.close()
        self.socket.close()

    def call(self, key, version, body):
        """None: the node has closed the connection."""
        request = struct.pack(">hhih", key, version, 1, 0) + body
        try:
            self.socket.sendall(struct.pack(">i", len(request)) + request)
            size = self.received.read(4)
        except OSError:
            return None
        return self.received.read(int.from_bytes(size))[4:] if size else None

    def handshake(self):
        """Its error code."""
        return int.from_bytes(self.call(SASL_HANDSHAKE, 1, b"\x00\x0bOAUTHBEARER")[:2])

    def log_in(self, token, authorization_id=""):
        """The session's lifetime in ms, or the refusal's sentence, or None if the client is to try again."""
        assert self.handshake() == 0
        message = f"n,{authorization_id and 'a=' + authorization_id},\x01auth=Bearer {token}\x01\x01".encode()
        answer = self.call(SASL_AUTHENTICATE, 1, struct.pack(">i", len(message)) + message)
        if answer is None:
            return None
        code, length = struct.unpack(">hh", answer[:4])
        return answer[4:4 + length].decode() if code else int.from_bytes(answer[-8:])

    def is_served(self):
        return self.call(METADATA, 1, struct.pack(">i", 0)) is not None
