"""An idempotent producer whose answers are lost: the nodes store its batches, the connection breaks before it hears of
that, and it sends them again. Each record must be acknowledged, and be in the log once.

A client's program is run as `PROGRAM idempotent`, on three nodes that each advertise a relay as their address.
"""

import contextlib
import io
import socket
import threading
import time
from typing import BinaryIO

from tests.fixture import local_cluster
from tests.interop.program import SECONDS, Failed, Program, Words

FEATURES = {"lost-answers": "idempotent produce, while acknowledgements are lost"}
RECORDS = 2000  # that `PROGRAM idempotent` writes, all different
# Which acknowledgements are lost, counted from 1: the first, that of its retry, and some between ones that arrive.
LOST = (1, 2, 4, 7, 12)
SILENT_SECONDS = 0.2  # before the connection breaks; meanwhile more requests reach the node
PRODUCE = 0  # the key of the request
FIRST_FLEXIBLE_VERSION, FIRST_VERSION_WITH_TOPIC_ID = 9, 13


def number(source: BinaryIO, size: int) -> int:
    return int.from_bytes(source.read(size), "big", signed=True)


def next_frame(source: BinaryIO) -> bytes:
    """A request or a response with its size; empty at the end."""
    size = source.read(4)
    return size + source.read(int.from_bytes(size, "big"))


def produce_error(response: bytes, version: int) -> int:
    """The error code of the first partition. REQUIRES: a topic's name has fewer than 127 bytes."""
    fields = io.BytesIO(response[8:])  # behind the size and the correlation id
    if version < FIRST_FLEXIBLE_VERSION:
        fields.read(4)  # the number of topics
        fields.read(number(fields, 2))  # the name
        fields.read(4)  # the number of partitions
    else:
        fields.read(2)  # no tagged fields, and the number of topics
        fields.read(16 if version >= FIRST_VERSION_WITH_TOPIC_ID else number(fields, 1) - 1)
        fields.read(1)  # the number of partitions
    fields.read(4)  # the partition
    return number(fields, 2)


class Losses:
    """Decides for all connections which answers to Produce are lost."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.errors: list[int] = []  # of all answers; 0 is an acknowledgement
        self.count = 0

    def loses(self, error: int) -> bool:
        with self.lock:
            self.errors.append(error)
            lost = error == 0 and self.errors.count(0) in LOST
            self.count += lost
            return lost


class Connection:
    """One connection of a client, relayed to a node."""

    def __init__(self, client: socket.socket, node: socket.socket, losses: Losses) -> None:
        self.client, self.node, self.losses = client, node, losses
        self.produce_versions: dict[bytes, int] = {}  # by correlation id

    def relay(self) -> None:
        requests = threading.Thread(target=self._copy_requests, daemon=True)
        with self.client, self.node:
            requests.start()
            self._copy_answers()
            self._break()
            requests.join()

    def _break(self) -> None:
        for end in (self.client, self.node):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def _copy_requests(self) -> None:
        with contextlib.suppress(OSError), self.client.makefile("rb") as source:
            while request := next_frame(source):
                header = io.BytesIO(request[4:12])
                key, version = number(header, 2), number(header, 2)
                if key == PRODUCE:
                    self.produce_versions[header.read(4)] = version
                self.node.sendall(request)
        self._break()

    def _copy_answers(self) -> None:
        with contextlib.suppress(OSError), self.node.makefile("rb") as source:
            while answer := next_frame(source):
                version = self.produce_versions.pop(answer[4:8], None)
                if version is not None and self.losses.loses(produce_error(answer, version)):
                    time.sleep(SILENT_SECONDS)
                    return
                self.client.sendall(answer)


class RelayedCluster(local_cluster.Cluster):
    def __init__(self) -> None:
        super().__init__()
        self.losses = Losses()
        self.listeners = {node: socket.create_server(("127.0.0.1", 0)) for node in self.members}
        for node in self.members:
            threading.Thread(target=self._accept, args=(node,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        for listener in self.listeners.values():
            listener.shutdown(socket.SHUT_RDWR)  # ends its thread
            listener.close()
        super().__exit__()

    def relay_address(self, node: int) -> str:
        return f"127.0.0.1:{self.listeners[node].getsockname()[1]}"

    def settings_of(self, number: int) -> list[str]:
        return [*self.settings, f"kafka.advertised={self.relay_address(number)}"]

    def _accept(self, node: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listeners[node].accept()
                onward = socket.create_connection(("127.0.0.1", self.port("kafka", node)))
                threading.Thread(target=Connection(client, onward, self.losses).relay, daemon=True).start()


def judge(values: list[str], losses: Losses, complaint: str | None) -> None:
    """Raises Failed. `complaint`: what the program said, if it failed."""
    if complaint is not None or len(values) != RECORDS or len(set(values)) != RECORDS:
        raise Failed(f"the log has {len(set(values))} of {RECORDS} records, and {len(values) - len(set(values))} "
                     f"repetitions; the nodes' error codes were {sorted(set(losses.errors) - {0})}; "
                     f"the program said: {complaint or 'nothing'}")
    if losses.count == 0:
        raise Failed("no answer was lost, so nothing was tested")


def play(words: Words, topic: str) -> None:
    """Raises Failed."""
    with RelayedCluster() as cluster:
        bootstrap = ",".join(cluster.relay_address(node) for node in cluster.members)
        program = Program(words, "idempotent", {"BOOTSTRAP": bootstrap, "TOPIC": topic})
        deadline = time.monotonic() + SECONDS
        try:
            while program.next_line(deadline) is not None:
                pass
            complaint = None if program.end() == 0 else program.last_error()
        finally:
            program.kill()
        judge(cluster.run("consume", topic, check=False).splitlines(), cluster.losses, complaint)
