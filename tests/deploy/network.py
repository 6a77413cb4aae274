"""The network between containers: a bridge, a new address at every start, names that resolve late, published ports.

It changes the network and the mounts of this process, so it needs the isolation of support.main.
"""

import contextlib
import functools
import ipaddress
import itertools
import os
import pathlib
import socket
import struct
import tempfile
import threading
import time
from collections.abc import Callable

from tests.packages.support import run

SUBNET = ipaddress.ip_network("10.77.0.0/16")
GATEWAY = str(SUBNET[1])  # also the name server of the containers
LATE_SECONDS = 3.0
TYPE_A = 1
NO_SUCH_NAME = 3


class Names:
    """A name server that answers with what a name meant some seconds ago."""

    def __init__(self) -> None:
        self._history: dict[str, list[tuple[float, list[str]]]] = {}
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        self._socket.bind((GATEWAY, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def set(self, name: str, addresses: list[str], late: float = LATE_SECONDS) -> None:
        self._history.setdefault(name, []).append((time.monotonic() + late, addresses))

    def clear(self) -> None:
        self._history = {}

    def resolve(self, name: str) -> list[str]:
        now = time.monotonic()
        return next((addresses for since, addresses in reversed(self._history.get(name, [])) if since <= now), [])

    def _serve(self) -> None:
        while True:
            query, asker = self._socket.recvfrom(512)
            labels, at = [], 12
            while query[at]:
                labels.append(query[at + 1:at + 1 + query[at]].decode())
                at += 1 + query[at]
            addresses = self.resolve(".".join(labels).lower())
            shown = addresses if struct.unpack_from("!H", query, at + 1)[0] == TYPE_A else []
            head = query[:2] + struct.pack("!5H", 0x8580 | (0 if addresses else NO_SUCH_NAME), 1, len(shown), 0, 0)
            records = [struct.pack("!3HIH", 0xC00C, TYPE_A, 1, 0, 4) + socket.inet_aton(one) for one in shown]
            self._socket.sendto(head + query[12:at + 5] + b"".join(records), asker)


class Network:
    """This process is the host: it reaches every container's address, and knows none of their names."""

    def __init__(self) -> None:
        assert os.getpid() == 1, "run the test as a program, which isolates it"
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        folder = pathlib.Path(tempfile.mkdtemp())
        self.resolver_file = folder / "resolv.conf"
        self.resolver_file.write_text(f"nameserver {GATEWAY}\n")
        (folder / "host.conf").write_text("nameserver 127.0.0.1\n")  # where nobody listens
        pathlib.Path("/etc/resolv.conf").resolve().parent.mkdir(parents=True, exist_ok=True)
        if not pathlib.Path("/etc/resolv.conf").exists():  # it was a link into /run
            pathlib.Path("/etc/resolv.conf").resolve().touch()
        run("mount", "--bind", folder / "host.conf", "/etc/resolv.conf")
        run("ip", "-batch", "-", input=f"link add name pods address 02:00:00:00:00:01 type bridge\n"
                                      f"addr add {GATEWAY}/16 dev pods\nlink set pods up\n")
        self.names = Names()
        self._numbers = itertools.count(2)
        self._targets: dict[int, Callable[[], tuple[str, int]]] = {}

    def attach(self) -> str:
        """Makes a network namespace, named by its address, which no other has had."""
        number = next(self._numbers)
        address = str(SUBNET[number])
        run("ip", "-batch", "-", input=f"netns add {address}\nlink add pod{number} master pods up type veth peer eth0 "
                                      f"netns {address}\n")
        run("ip", "-netns", address, "-batch", "-",
            input=f"addr add {address}/16 dev eth0\nlink set eth0 up\nlink set lo up\n")
        return address

    def detach(self, address: str) -> None:
        run("ip", "netns", "delete", address)

    def inside(self, address: str) -> list[str]:
        """The words that run a program of this machine in that namespace, with the containers' name server."""
        return ["ip", "netns", "exec", address, "sh", "-ec", 'mount --bind "$0" /etc/resolv.conf; exec "$@"',
                str(self.resolver_file)]

    def publish(self, port: int, target: Callable[[], tuple[str, int]]) -> None:
        """Passes each connection to 127.0.0.1:port on to where `target` says."""
        if port not in self._targets:
            threading.Thread(target=self._accept, args=[socket.create_server(("127.0.0.1", port))], daemon=True).start()
        self._targets[port] = target

    def _accept(self, listener: socket.socket) -> None:
        while True:
            client = listener.accept()[0]
            threading.Thread(target=self._relay, args=[client, listener.getsockname()[1]], daemon=True).start()

    def _relay(self, client: socket.socket, port: int) -> None:
        target = self._targets[port]
        with client, contextlib.suppress(OSError, LookupError), socket.create_connection(target()) as server:
            back = threading.Thread(target=_copy, args=[server, client], daemon=True)
            back.start()
            _copy(client, server)
            back.join()


def _copy(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


@functools.cache
def network() -> Network:
    return Network()
