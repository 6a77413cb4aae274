"""Relays that cut one server off from its peers, without root: the servers advertise the relays' ports to each other.
Standard library only."""

import contextlib
import os
import pathlib
import select
import socket
import threading
from collections.abc import Callable
from typing import NamedTuple


def listen(serve: Callable[[socket.socket], None]) -> socket.socket:
    """A listener on a free port. Each connection is served by a thread of its own, until `stop_listening`."""
    listener = socket.create_server(("127.0.0.1", 0))

    def serve_and_close(connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            serve(connection)

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve_and_close, args=(listener.accept()[0],), daemon=True).start()
    threading.Thread(target=accept, daemon=True).start()
    return listener


def stop_listening(listener: socket.socket) -> None:
    listener.shutdown(socket.SHUT_RDWR)
    listener.close()


def is_caller(pid: int, connection: socket.socket) -> bool:
    """Whether that process has the other end of the connection."""
    ports = [f"{port:04X}" for port in (connection.getpeername()[1], connection.getsockname()[1])]
    rows = [line.split() for table in pathlib.Path("/proc/net").glob("tcp*") for line in table.read_text().splitlines()]
    sockets = {f"socket:[{row[9]}]" for row in rows if [row[1][-4:], row[2][-4:]] == ports}
    for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if os.readlink(descriptor) in sockets:
                return True
    return False


class Cut(NamedTuple):
    number: int
    pid: int
    healed: threading.Event


class PeerLinks:
    def __init__(self) -> None:
        self._listeners: list[socket.socket] = []
        self._cut: Cut | None = None

    def to(self, number: int, port: int) -> int:
        """A port that leads to this one, of the server with that number."""
        self._listeners.append(listen(lambda caller: self._relay(caller, number, port)))
        return int(self._listeners[-1].getsockname()[1])

    def cut_off(self, number: int, pid: int) -> None:
        """From now on no byte passes between that server and another."""
        self._cut = Cut(number, pid, threading.Event())

    def heal(self) -> None:
        cut, self._cut = self._cut, None
        if cut:
            cut.healed.set()

    def close(self) -> None:
        self.heal()
        while self._listeners:
            stop_listening(self._listeners.pop())

    def _relay(self, caller: socket.socket, number: int, port: int) -> None:
        with socket.create_connection(("127.0.0.1", port)) as server:
            server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            other_end = {caller.fileno(): (caller, server), server.fileno(): (server, caller)}
            poller = select.poll()
            for descriptor in other_end:
                poller.register(descriptor, select.POLLIN)
            passed = None
            while True:
                reader, writer = other_end[poller.poll()[0][0]]
                if (cut := self._cut) and cut is not passed:
                    if number == cut.number or is_caller(cut.pid, caller):
                        cut.healed.wait()  # in silence, since a closed connection would be opened again at once
                        return
                    passed = cut
                if not (data := reader.recv(1 << 16)):
                    return
                writer.sendall(data)
