"""Calls of any RPC by its name, with messages as dictionaries. It needs protoc and Debian's python3-grpcio."""

import queue
import subprocess
from collections.abc import Iterator
from typing import Any

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from tests.fixture.closed_cluster import Identity
from tests.fixture.local_cluster import ROOT

SECONDS = 60


def _read_methods() -> dict[str, Any]:
    files = [path for path in (ROOT / "proto").glob("jangada/v1/*.proto") if path.name != "peer.proto"]
    compiled = subprocess.check_output(["protoc", f"-I{ROOT / 'proto'}", "--include_imports", "-o/dev/stdout", *files])
    methods = {}
    for file in descriptor_pb2.FileDescriptorSet.FromString(compiled).file:
        _POOL.Add(file)
        for service in _POOL.FindFileByName(file.name).services_by_name.values():
            methods |= {f"{service.name}/{method.name}": method for method in service.methods}
    return methods


_POOL = descriptor_pool.DescriptorPool()
# Protobuf 22 has replaced the method by the function.
_class_of = getattr(message_factory, "GetMessageClass", None) or message_factory.MessageFactory(_POOL).GetPrototype
METHODS = _read_methods()  # of the client port: {"Log/Fetch": descriptor}


def decode_request(name: str, wire: bytes) -> Any:
    return _class_of(METHODS[name].input_type).FromString(wire)


def encode_response(name: str, **response: Any) -> bytes:
    message = json_format.ParseDict(response, _class_of(METHODS[name].output_type)())
    return bytes(message.SerializeToString())


class Stream:
    def __init__(self, channel: Any, name: str, metadata: dict[str, str], seconds: float = SECONDS) -> None:
        self.method = METHODS[name]
        self.requests: queue.Queue[bytes | None] = queue.Queue()
        self.responses = channel.stream_stream(f"/jangada.v1.{name}")(
            iter(self.requests.get, None), timeout=seconds, metadata=list(metadata.items()))

    def send(self, **request: Any) -> "Stream":
        message = json_format.ParseDict(request, _class_of(self.method.input_type)())
        self.requests.put(message.SerializeToString())
        return self

    def half_close(self) -> "Stream":
        self.requests.put(None)
        return self

    def __iter__(self) -> Iterator[Any]:
        return map(_class_of(self.method.output_type).FromString, self.responses)

    def receive(self) -> Any:
        return next(iter(self))

    def end(self) -> str:
        """Reads to the end; the name of the status."""
        try:
            list(self)
        except grpc.RpcError as error:
            return str(error.code().name)
        return "OK"

    def detail(self) -> Any:
        """The ErrorDetail with which it has ended."""
        status, detail = (_class_of(_POOL.FindMessageTypeByName(f"jangada.v1.{name}"))
                          for name in ("RpcStatus", "ErrorDetail"))
        trailer = dict(self.responses.trailing_metadata())["grpc-status-details-bin"]
        return detail.FromString(status.FromString(trailer).details[0].value)


class RawClient:
    def __init__(self, address: str, who: Identity, own_connection: bool = False) -> None:
        files = [who.ca_file, *([who.tls_dir / "tls.key", who.tls_dir / "tls.crt"] if who.tls_dir else [])]
        credentials = grpc.ssl_channel_credentials(*(file.read_bytes() for file in files if file))
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", int(own_connection))]
        self.channel = grpc.secure_channel(address, credentials, options)
        self.metadata: dict[str, str] = {}
        if who.password_file:
            token = self.call("Auth/Login", user=who.name, password=who.password_file.read_text()).token
            self.metadata["authorization"] = f"Bearer {token}"

    def close(self) -> None:
        self.channel.close()

    def open(self, method: str) -> Stream:
        return Stream(self.channel, method, self.metadata)

    def call(self, method: str, **request: Any) -> Any:
        return list(self.open(method).send(**request).half_close())[0]

    def status(self, method: str, **request: Any) -> str:
        return self.open(method).send(**request).half_close().end()
