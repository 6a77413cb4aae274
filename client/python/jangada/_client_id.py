"""The name by which quotas know a client, sent with every call."""

import re
from typing import Any

import grpc


class ClientId(grpc.UnaryUnaryClientInterceptor, grpc.UnaryStreamClientInterceptor, grpc.StreamStreamClientInterceptor):
    def __init__(self, name: str) -> None:
        if not isinstance(name, str) or not re.fullmatch(r"[!-~]{1,255}", name):
            raise ValueError(f"client_id has 1 to 255 characters of ASCII and no spaces, not {name!r}")
        self._header = ("jangada-client-id", name)

    def intercept_unary_unary(self, continuation: Any, client_call_details: Any, request: Any) -> Any:
        metadata = [*(client_call_details.metadata or ()), self._header]
        return continuation(client_call_details._replace(metadata=metadata), request)

    intercept_unary_stream = intercept_unary_unary

    def intercept_stream_stream(self, continuation: Any, client_call_details: Any, request_iterator: Any) -> Any:
        return self.intercept_unary_unary(continuation, client_call_details, request_iterator)
