"""The connection to one node. Every call into gRPC passes here, so it knows who waits for the node and since when.

Its channel is made at the first call, and again after `reset`. Safe to share between threads.
"""

import functools
import threading
import time
from collections.abc import Callable
from typing import Any, cast

import grpc

from . import _fork, _green_threads
from ._errors import closed
from ._interrupts import shielded
from ._tls import Tls
from ._waiting import start_thread

_CHANNEL_OPTIONS = [
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1000),
    ("grpc.dns_min_time_between_resolutions_ms", 500),  # a container returns with another address
    ("grpc.max_receive_message_length", -1),  # a compressed record may expand to 256 MiB
    ("grpc.enable_http_proxy", 0),  # $http_proxy is meant for the web
    ("grpc.use_local_subchannel_pool", 1),  # else a new channel could get the socket of the one that was reset
]
# gRPC asks the name servers for a host's other addresses even if /etc/hosts has one, and waits for them to answer.
_LISTED_HOST_OPTIONS = [("grpc.dns_ares_query_timeout", 100)]
_PING = "/grpc.health.v1.Health/Check"  # needs no login

Metadata = Callable[[], list[tuple[str, str]]]


def _is_in_hosts_file(address: str) -> bool:
    host = address.rpartition(":")[0].lower()
    try:
        with open("/etc/hosts", encoding="ascii", errors="replace") as lines:
            return any(host in line.partition("#")[0].lower().split()[1:] for line in lines)
    except OSError:
        return False


class Connection:
    def __init__(self, address: str, tls: Tls | None, on_wait: Callable[[], None] = lambda: None) -> None:
        self.address = address
        self.heard_at = 0.0
        self._tls = tls
        self._on_wait = on_wait
        self._process = _fork.current()
        self._lock = threading.RLock()  # guards all below
        self._channel: grpc.Channel | None = None
        self._is_closed = False
        self._waiting = 0
        self._waits_since = 0.0

    def channel(self, metadata: Metadata = list) -> grpc.Channel:
        """What a generated stub needs of a channel."""
        return cast(grpc.Channel, _StubChannel(self, metadata))

    def twin(self) -> Connection:
        return Connection(self.address, self._tls)

    @property
    def is_inherited(self) -> bool:
        return self._process is not _fork.current()

    @property
    def is_awaited(self) -> bool:
        return self._waiting > 0

    def silence(self) -> float:
        """For how many seconds threads have been waiting without a word from the node."""
        return time.monotonic() - max(self.heard_at, self._waits_since) if self._waiting else 0.0

    def ping(self, seconds: float) -> bool:
        """False: the node is silent. A refusal, also of the connection, is an answer."""
        def check(channel: Any) -> None:
            channel.unary_unary(_PING)(b"", timeout=seconds)

        try:
            self._invoke(self._process.streams, check)
        except grpc.RpcError as failure:
            if failure.code() == grpc.StatusCode.DEADLINE_EXCEEDED:
                return False
        self.heard_at = time.monotonic()
        return True

    def reset(self) -> None:
        """Its calls fail as if the connection broke. Closing may wait for a node that hangs, so a thread does it."""
        gate = self._process.streams
        with self._lock:
            if (channel := self._channel) is None:
                return
            self._channel = None
            gate.enter_at_once()

        def close() -> None:
            try:
                channel.close()
            finally:
                gate.__exit__()

        try:
            start_thread("disconnect", close)
        except RuntimeError:  # the interpreter is ending
            close()

    def close(self) -> None:
        if self.is_inherited:
            return
        with self._process.streams:
            with self._lock:
                channel, self._channel, self._is_closed = self._channel, None, True
            if channel:
                channel.close()

    def _connect(self) -> grpc.Channel:
        with self._lock:
            if self._is_closed:
                raise closed("client")
            if self._channel is None:
                self._process.check_may_connect()
                _green_threads.prepare_grpc()
                self._process.add_connection(self)
                options: list[tuple[str, int | str]] = [*_CHANNEL_OPTIONS]
                options += _LISTED_HOST_OPTIONS if _is_in_hosts_file(self.address) else []
                if tls := self._tls:
                    options += [("grpc.ssl_target_name_override", tls.server_name)] if tls.server_name else []
                    self._channel = grpc.secure_channel(self.address, tls.credentials, options)
                else:
                    self._channel = grpc.insecure_channel(self.address, options)
            return self._channel

    def _invoke[T](self, gate: _fork.Gate, call: Callable[[grpc.Channel], T]) -> T:
        while True:
            with gate:
                channel = self._connect()
                try:
                    return call(channel)
                except ValueError:  # as which gRPC refuses calls on a closed channel
                    if channel is self._channel:
                        raise

    def _await[T](self, answer: Callable[[], T]) -> T:
        if self.is_inherited:
            raise _fork.forked("this call")
        with self._lock:
            if not self._waiting:
                self._waits_since = time.monotonic()
            self._waiting += 1
        try:
            self._on_wait()
            result = answer()
            self.heard_at = time.monotonic()
            return result
        finally:
            with self._lock:
                self._waiting -= 1

    def call[T](self, call: Callable[[grpc.Channel], T]) -> T:
        return self._await(lambda: shielded(lambda: self._invoke(self._process.calls, call), may_wait=True))

    def stream(self, begin: Callable[[grpc.Channel], Any]) -> _Stream:
        if self.is_inherited:
            raise _fork.forked("this stream")
        open_streams = self._process.open_streams

        def begin_and_count(channel: grpc.Channel) -> Any:
            call = begin(channel)
            open_streams.add(token := object())
            if not call.add_callback(lambda: open_streams.discard(token)):  # it has ended already
                open_streams.discard(token)
            return call

        return _Stream(self, shielded(lambda: self._invoke(self._process.streams, begin_and_count)))

    def read(self, call: Any) -> Any:
        def answer() -> Any:
            with self._process.streams:
                return next(call)

        return self._await(answer)


class _Stream:
    def __init__(self, connection: Connection, call: Any) -> None:
        self._connection = connection
        self._call = call

    def __iter__(self) -> _Stream:
        return self

    def __next__(self) -> Any:
        return self._connection.read(self._call)

    def cancel(self) -> None:
        if self._connection.is_inherited:
            _fork.keep(self._call)
        else:
            shielded(self._call.cancel)


class _StubChannel:
    """Binds each call of a stub to the channel that the connection has at that time."""

    def __init__(self, connection: Connection, metadata: Metadata) -> None:
        self.unary_unary = functools.partial(self._method, connection.call, "unary_unary")
        self.unary_stream = functools.partial(self._method, connection.stream, "unary_stream")
        self.stream_stream = functools.partial(self._method, connection.stream, "stream_stream")
        self._metadata = metadata

    def _method(self, run: Callable[[Callable[[grpc.Channel], Any]], Any], kind: str, path: str,
                **codecs: Any) -> Callable[..., Any]:
        def invoke(request: Any, timeout: float | None = None) -> Any:
            return run(lambda channel: getattr(channel, kind)(path, **codecs)(request, timeout=timeout,
                                                                              metadata=self._metadata()))

        return invoke
