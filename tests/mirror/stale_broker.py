"""StaleBroker: a relay for a node's Kafka port that can answer as a broker of Kafka does that is cut off from its
cluster. A node of ours notices such a cut and sends its clients away. Kafka's broker does not: it still names itself as
a leader, and serves its partitions and groups as they were. tests/interop/cut_off_kafka.py has the real one.

It knows the versions of the requests that a mirror sends to a node. Standard library only."""

import dataclasses
import io
import socket
import struct
import time
from typing import Any

from tests.mirror.links import listen, stop_listening
from tests.mirror.mirroring import PATIENCE
from tests.mirror.proxy import read_frame

# Keys and versions.
FETCH, LIST_OFFSETS, METADATA, OFFSET_FETCH, LIST_GROUPS = (1, 13), (2, 7), (3, 12), (9, 7), (16, 5)
# The bodies with which a mirror asks for all topics and for all groups. They begin with the header's tagged fields.
LISTINGS = {METADATA: b"\0\0\0\0\0", LIST_GROUPS: b"\0\1\1\0"}
OFFSET_OUT_OF_RANGE, NOT_LEADER = 1, 6
EARLIEST = -2
NO_TAGS = b"\0"
IDLE_FETCH_SECONDS = 0.5

Request = tuple[tuple[int, int], bytes]  # its key and version, and what follows the client id


@dataclasses.dataclass
class FrozenLog:
    topic: str
    topic_id: bytes
    partition: int
    start: int
    end: int
    batches: list[bytes]


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def compact(data: bytes) -> bytes:
    return varint(len(data) + 1) + data


def array(elements: list[bytes]) -> bytes:
    return varint(len(elements) + 1) + b"".join(element + NO_TAGS for element in elements)


class Body(io.BytesIO):
    def fields(self, layout: str) -> tuple[Any, ...]:
        return struct.unpack(f">{layout}", self.read(struct.calcsize(f">{layout}")))

    def length(self) -> int:
        number = shift = 0
        while (byte := self.read(1)[0]) & 0x80:
            number, shift = number | (byte & 0x7F) << shift, shift + 7
        return (number | byte << shift) - 1


def end_of(batch: bytes) -> int:
    base_offset, last_offset_delta = struct.unpack_from(">q15xi", batch)
    return int(base_offset + last_offset_delta + 1)


def list_offsets(body: Body, logs: list[FrozenLog]) -> bytes:
    by_name = {(log.topic.encode(), log.partition): log for log in logs}
    body.fields("xib")
    topics = []
    for _ in range(body.length()):
        name, partitions = body.read(body.length()), []
        for _ in range(body.length()):
            index, epoch, timestamp = body.fields("iiqx")
            log = by_name.get((name, index))
            offset = -1 if log is None else log.start if timestamp == EARLIEST else log.end
            partitions.append(struct.pack(">ihqqi", index, 0 if log else NOT_LEADER, -1, offset, epoch))
        body.fields("x")
        topics.append(compact(name) + array(partitions))
    return NO_TAGS + bytes(4) + array(topics) + NO_TAGS


def fetch(body: Body, logs: list[FrozenLog]) -> bytes:
    by_id = {(log.topic_id, log.partition): log for log in logs}
    body.fields("xiiiibii")
    topics, has_records = [], False
    for _ in range(body.length()):
        topic_id, partitions = body.read(16), []
        for _ in range(body.length()):
            index, _, offset, *_ = body.fields("iiqiqix")
            log = by_id.get((topic_id, index))
            error = NOT_LEADER if log is None else 0 if log.start <= offset <= log.end else OFFSET_OUT_OF_RANGE
            log = log or FrozenLog("", topic_id, index, -1, -1, [])
            records = b"".join(batch for batch in log.batches if not error and end_of(batch) > offset)
            has_records |= bool(records)
            partitions.append(struct.pack(">ihqqq", index, error, log.end, log.end, log.start) + array([])
                              + struct.pack(">i", -1) + compact(records))
        body.fields("x")
        topics.append(topic_id + array(partitions))
    time.sleep(0 if has_records else IDLE_FETCH_SECONDS)
    return NO_TAGS + bytes(10) + array(topics) + NO_TAGS


class StaleBroker:
    def __init__(self, port: int) -> None:
        """`port`: the node's."""
        self.is_reachable = True
        self._port = port
        self._answers: dict[Request, bytes] = {}  # the node's last ones, without their correlation ids
        self._frozen: tuple[list[FrozenLog], int] | None = None
        self._listener = listen(self._serve)
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"

    def freeze(self, logs: list[FrozenLog], sound_port: int) -> None:
        """`logs`: those that the node leads. What it was never asked before is passed to another node."""
        for request in LISTINGS.items():
            with socket.create_connection(("127.0.0.1", self._port), PATIENCE) as node:
                self._answers[request] = self._ask(node, request)
        self._frozen = (logs, sound_port)

    def thaw(self) -> None:
        self._frozen = None

    def close(self) -> None:
        stop_listening(self._listener)

    @staticmethod
    def _ask(node: socket.socket, request: Request) -> bytes:
        frame = struct.pack(">hhih", *request[0], 0, 0) + request[1]
        node.sendall(len(frame).to_bytes(4) + frame)
        with node.makefile("rb") as responses:
            if response := read_frame(responses):
                return bytes(response[8:])
        raise ConnectionResetError

    def _answer_frozen(self, request: Request, logs: list[FrozenLog], sound_port: int) -> bytes:
        if request[0] in (FETCH, LIST_OFFSETS):
            return (fetch if request[0] == FETCH else list_offsets)(Body(request[1]), logs)
        if request[0] == OFFSET_FETCH:  # `promote` asks for stable offsets, and gets those that a mirror was told
            request = (OFFSET_FETCH, request[1][:-2] + b"\0" + NO_TAGS)
        if request in self._answers:
            return self._answers[request]
        with socket.create_connection(("127.0.0.1", sound_port), PATIENCE) as node:
            return self._ask(node, request)

    def _serve(self, client: socket.socket) -> None:
        with socket.create_connection(("127.0.0.1", self._port), PATIENCE) as node, client.makefile("rb") as requests:
            while (frame := read_frame(requests)) and self.is_reachable:
                key, version, correlation_id, id_length = struct.unpack_from(">hh4sh", frame, 4)
                request = ((key, version), frame[14 + max(id_length, 0):])
                if frozen := self._frozen:
                    answer = self._answer_frozen(request, *frozen)
                else:
                    answer = self._ask(node, request)
                    if request[0] not in (FETCH, LIST_OFFSETS) and not self._frozen:
                        self._answers[request] = answer
                client.sendall((len(answer) + 4).to_bytes(4) + correlation_id + answer)
