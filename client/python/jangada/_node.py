"""One node: its services, and what is sent with every call to it."""

import math
from collections.abc import Callable

import grpc

from ._connection import Connection
from ._errors import JangadaError, from_rpc
from ._login import Login
from ._security import Security
from .v1 import admin_pb2_grpc, auth_pb2_grpc, group_pb2_grpc, log_pb2_grpc, queue_pb2_grpc, transaction_pb2_grpc


class Node:
    """Safe to share between threads. Quotas know the client by `client_id`."""

    def __init__(self, address: str, security: Security, client_id: str | None, on_wait: Callable[[], None]) -> None:
        self.address = address
        self.confirmed_at = -math.inf  # when it last showed that it serves the client's cluster
        self.hung_at = -math.inf
        self.changes: set[object] = set()  # calls under way that are costly to repeat
        self.connection = Connection(address, security.tls, on_wait)
        self.login = None
        if security.user:
            self.login = Login(address, self.connection.channel(), security.user, security.password)
        self._named_as = [("jangada-client-id", client_id)] if client_id else []
        channel = self.connection.channel(self._metadata)
        self.log = log_pb2_grpc.LogStub(channel)
        self.admin = admin_pb2_grpc.AdminStub(channel)
        self.auth = auth_pb2_grpc.AuthStub(channel)
        self.groups = group_pb2_grpc.ConsumerGroupStub(channel)
        self.queues = queue_pb2_grpc.QueueStub(channel)
        self.transactions = transaction_pb2_grpc.TransactionsStub(channel)

    def _metadata(self) -> list[tuple[str, str]]:
        return [("authorization", f"Bearer {self.login.token}"), *self._named_as] if self.login else self._named_as

    def error_of(self, failure: grpc.RpcError) -> JangadaError:
        if self.login and failure.code() == grpc.StatusCode.UNAUTHENTICATED:
            self.login.forget()
        return from_rpc(failure, self.address)
