"""A user's token at one node: fetched before the first call, renewed at half of its lifetime, sent with every call."""

import threading
import time

import grpc

from ._errors import JangadaError, from_rpc
from .v1 import auth_pb2, auth_pb2_grpc


class Login:
    """Safe to share between threads."""

    def __init__(self, address: str, channel: grpc.Channel, user: str, password: str) -> None:
        self._address = address
        self._auth = auth_pb2_grpc.AuthStub(channel)
        self._request = auth_pb2.LoginRequest(user=user, password=password)
        self._lock = threading.Lock()
        self.token = "none"  # is refused, whereas a call without a token could pass under another name
        self._renew_at = self._expires_at = 0.0

    def forget(self) -> None:
        self._renew_at = self._expires_at = 0.0

    def refresh(self, seconds: float) -> None:
        if not self._lock.acquire(timeout=max(seconds, 0)):
            raise JangadaError(f"{self._address} does not answer the login; check that the node runs", "TIMEOUT",
                               retriable=True)
        now = time.monotonic()
        try:
            if now >= self._renew_at:
                answer = self._auth.Login(self._request, timeout=seconds)
                lifetime = answer.lifetime_ms / 1000
                self.token, self._renew_at, self._expires_at = answer.token, now + lifetime / 2, now + lifetime
        except grpc.RpcError as failure:
            error = from_rpc(failure, self._address)
            error.maybe_done = False  # the call that waits was never sent
            if not error.retriable or now >= self._expires_at:
                raise error from None
            self._renew_at = time.monotonic() + 1  # the old token still serves
        finally:
            self._lock.release()
