"""The one exception for everything that a cluster refuses or fails to do."""

import grpc

from .v1 import common_pb2

_BROKEN_CONNECTION = {grpc.StatusCode.UNAVAILABLE: "UNAVAILABLE", grpc.StatusCode.CANCELLED: "UNAVAILABLE",
                      grpc.StatusCode.DEADLINE_EXCEEDED: "TIMEOUT"}


class JangadaError(Exception):
    """Its text says what is wrong and what to do."""

    def __init__(self, message: str, code: str = "INTERNAL", retriable: bool = False, maybe_done: bool = False) -> None:
        super().__init__(message)
        self.code = code  # a stable name of docs/grpc.md, such as "UNKNOWN_TOPIC"
        self.retriable = retriable  # the same call may succeed later
        self.maybe_done = maybe_done  # the call may have taken effect, or a part of it


def from_detail(detail: common_pb2.ErrorDetail) -> JangadaError:
    return JangadaError(detail.message, detail.code, detail.retriable, detail.fate != common_pb2.FATE_NOT_DONE)


def from_rpc(error: grpc.RpcError, address: str) -> JangadaError:
    """The error that the node sent; without one, gRPC's own, after which the fate of the call is unknown."""
    for entry in error.trailing_metadata() or ():
        if entry.key == "grpc-status-details-bin":
            detail = common_pb2.ErrorDetail()
            if any(packed.Unpack(detail) for packed in common_pb2.RpcStatus.FromString(entry.value).details):
                return from_detail(detail)
    if code := _BROKEN_CONNECTION.get(error.code()):
        return JangadaError(f"{address} does not answer ({error.details()}); check that a node runs with this gRPC "
                            "address", code, retriable=True, maybe_done=True)
    return JangadaError(f"{address}: {error.details()}", error.code().name, maybe_done=True)
