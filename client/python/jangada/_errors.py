"""The one exception for everything that a cluster refuses or fails to do."""

import logging
from collections.abc import Sequence

import grpc

from .v1 import common_pb2, group_pb2

LOG = logging.getLogger("jangada")

_BROKEN_CONNECTION = {grpc.StatusCode.UNAVAILABLE: "UNAVAILABLE", grpc.StatusCode.CANCELLED: "UNAVAILABLE",
                      grpc.StatusCode.DEADLINE_EXCEEDED: "TIMEOUT"}
_RESET_STREAM = ("Stream removed", "RST_STREAM")  # gRPC reports these as UNKNOWN or INTERNAL


class JangadaError(Exception):
    """Its text says what is wrong and what to do."""

    def __init__(self, message: str, code: str = "INTERNAL", retriable: bool = False, maybe_done: bool = False) -> None:
        super().__init__(message)
        self.code = code  # a stable name of docs/develop/clients/grpc.md, such as "UNKNOWN_TOPIC"
        self.retriable = retriable  # the same call may succeed later
        self.maybe_done = maybe_done  # the call may have taken effect, or a part of it
        self.reason = ""  # tells apart some errors that share a code, such as "CUT_OFF"; listed with the codes
        self.topic: str | None = None  # the partition concerned, where the node named one
        self.partition: int | None = None
        self.offset: int | None = None  # of a record that could not be deserialized or settled

    def copy(self, maybe_done: bool | None = None) -> JangadaError:
        """An error is raised as a copy wherever several callers may get it."""
        maybe_done = self.maybe_done if maybe_done is None else maybe_done
        error = JangadaError(str(self), self.code, self.retriable, maybe_done)
        error.topic, error.partition, error.offset = self.topic, self.partition, self.offset
        error.reason = self.reason
        return error

    def _reworded(self, message: str) -> JangadaError:
        error = self.copy()
        error.args = (message,)
        return error


def after_attempts(last: JangadaError, maybe_done: bool) -> JangadaError:
    """The error of a whole call. A node's "nothing was done" speaks only of the last attempt."""
    if maybe_done and not last.maybe_done:
        last = last._reworded(f"an earlier attempt may have taken effect; the last one failed: {last}")
    return last.copy(maybe_done)


def closed(what: str) -> JangadaError:
    return JangadaError(f"the {what} is closed", "CLOSED")


def from_detail(detail: common_pb2.ErrorDetail) -> JangadaError:
    error = JangadaError(detail.message, detail.code, detail.retriable, detail.fate != common_pb2.FATE_NOT_DONE)
    error.reason = detail.reason
    if detail.topic:
        error.topic, error.partition = detail.topic, detail.partition
    return error


def from_failures(failed: Sequence[group_pb2.OffsetFailure], offsets: int) -> JangadaError:
    """Of a commit of so many offsets."""
    error = from_detail(failed[0].error)
    error.maybe_done |= len(failed) < offsets
    return error


def from_rpc(error: grpc.RpcError, address: str) -> JangadaError:
    """The error that the node sent; without one, gRPC's own, after which the fate of the call is unknown."""
    for entry in error.trailing_metadata() or ():
        if entry.key == "grpc-status-details-bin":
            detail = common_pb2.ErrorDetail()
            if any(packed.Unpack(detail) for packed in common_pb2.RpcStatus.FromString(entry.value).details):
                return from_detail(detail)
    is_reset = any(words in (error.details() or "") for words in _RESET_STREAM)
    if code := _BROKEN_CONNECTION.get(error.code(), "UNAVAILABLE" if is_reset else None):
        return JangadaError(f"{address} does not answer ({error.details()}); check that a node runs with this gRPC "
                            "address", code, retriable=True, maybe_done=True)
    said = error.details()
    if not said and error.code() == grpc.StatusCode.UNIMPLEMENTED:
        said = "the node does not know this call; it runs an older version"
    return JangadaError(f"{address}: {said}", error.code().name, maybe_done=True)
