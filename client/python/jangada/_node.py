"""One node: its services, and what is sent with every call to it."""

import math
from collections.abc import Callable

import grpc

from ._connection import Connection
from ._errors import JangadaError, from_rpc
from ._login import Login
from ._security import Security
from ._tokens import Token, TokenRefused, Tokens
from .v1 import (
    admin_pb2_grpc,
    auth_pb2,
    auth_pb2_grpc,
    group_pb2_grpc,
    log_pb2,
    log_pb2_grpc,
    queue_pb2_grpc,
    transaction_pb2_grpc,
)


class Node:
    """Safe to share between threads. Quotas know the client by `client_id`."""

    def __init__(self, address: str, security: Security, tokens: Tokens | None, client_id: str | None,
                 on_wait: Callable[[], None]) -> None:
        self.address = address
        self._tokens = tokens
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
        self.consume: grpc.UnaryStreamMultiCallable[log_pb2.ConsumeRequest, bytes] = channel.unary_stream(
            "/jangada.v1.Log/Consume", request_serializer=log_pb2.ConsumeRequest.SerializeToString)
        self.admin = admin_pb2_grpc.AdminStub(channel)
        self.auth = auth_pb2_grpc.AuthStub(channel)
        self.groups = group_pb2_grpc.ConsumerGroupStub(channel)
        self.queues = queue_pb2_grpc.QueueStub(channel)
        self.transactions = transaction_pb2_grpc.TransactionsStub(channel)

    def _metadata(self) -> list[tuple[str, str]]:
        if self._tokens:  # "none" is refused, whereas a call without a token could pass under another name
            token = current.text if (current := self._tokens.current) else "none"
        elif self.login:
            token = self.login.token
        else:
            return self._named_as
        return [("authorization", f"Bearer {token}"), *self._named_as]

    def log_in(self, seconds: float) -> Token | None:
        """Before a call. Returns the provider's token that it will carry."""
        if self.login:
            self.login.refresh(seconds)
        return self._tokens.get(self.address, seconds) if self._tokens else None

    def who_am_i(self, seconds: float) -> auth_pb2.WhoAmIResponse:
        """The answer also tells how long the token lives by the node's clock."""
        token = self._tokens.current if self._tokens else None
        try:
            answer: auth_pb2.WhoAmIResponse = self.auth.WhoAmI(auth_pb2.WhoAmIRequest(), timeout=seconds)
        except grpc.RpcError as failure:
            raise self.error_of(failure, is_preparation=True) from None
        if self._tokens and token:
            self._tokens.confirm(token, answer.expires_in_ms / 1000)
        return answer

    def error_of(self, failure: grpc.RpcError, is_preparation: bool = False) -> JangadaError:
        """`is_preparation`: the caller's own request was not sent."""
        error = from_rpc(failure, self.address)
        error.maybe_done &= not is_preparation
        if failure.code() == grpc.StatusCode.UNAUTHENTICATED:
            if self.login:
                self.login.forget()
            if self._tokens:
                return TokenRefused(str(error), error.code, error.retriable, error.maybe_done)
        return error
