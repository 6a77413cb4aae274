"""Three Kafka requests that each cover thousands of partitions, for tools that need no client library to be installed.

Nothing is retried: the caller sees exactly what a node answers.
"""

import io
import socket
import struct
import time
from collections.abc import Iterable, Mapping

Partition = tuple[str, int]
TIMEOUT_MS = 60_000
PRODUCE_V3, METADATA_V1, CREATE_TOPICS_V2 = (0, 3), (3, 1), (19, 2)


class Reply(io.BytesIO):
    def take(self, layout: str) -> tuple[int, ...]:
        return struct.unpack(">" + layout, self.read(struct.calcsize(">" + layout)))

    def string(self) -> str:
        return self.read(max(0, self.take("h")[0])).decode()

    def array(self) -> range:
        return range(self.take("i")[0])


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode("ascii")


def array(items: list[bytes]) -> bytes:
    return struct.pack(">i", len(items)) + b"".join(items)


def sized(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def call(port: int, api: tuple[int, int], body: bytes) -> Reply:
    with socket.create_connection(("127.0.0.1", port), timeout=2 * TIMEOUT_MS / 1000) as connection:
        connection.sendall(sized(struct.pack(">hhi", *api, 1) + string("bulk") + body))
        with connection.makefile("rb") as stream:
            size, _ = Reply(stream.read(8)).take("ii")
            return Reply(stream.read(size - 4))


def create_topics(port: int, partitions: Mapping[str, int], replicas: int) -> None:
    """Returns when every partition has a leader."""
    topics = [string(name) + struct.pack(">ihii", count, replicas, 0, 0) for name, count in partitions.items()]
    reply = call(port, CREATE_TOPICS_V2, array(topics) + struct.pack(">i?", TIMEOUT_MS, False))
    reply.take("i")  # throttle time
    for _ in reply.array():
        name, (error,), message = reply.string(), reply.take("h"), reply.string()
        if error:
            raise RuntimeError(f"creating {name} failed with error {error}: {message}")


def leaders(port: int) -> dict[Partition, int]:
    """Of all partitions; -1 where the node knows none."""
    reply = call(port, METADATA_V1, struct.pack(">i", -1))
    for _ in reply.array():
        _broker = reply.take("i"), reply.string(), reply.take("i"), reply.string()
    reply.take("i")  # controller
    found = {}
    for _ in reply.array():
        _error, name, _internal = reply.take("h"), reply.string(), reply.take("b")
        for _ in reply.array():
            _, number, leader, replicas = reply.take("hiii")
            reply.read(4 * replicas)
            reply.read(4 * len(reply.array()))  # in sync
            found[name, number] = leader
    return found


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def varint(number: int) -> bytes:
    """REQUIRES: number >= 0."""
    rest, out = 2 * number, bytearray()
    while rest >= 0x80:
        out.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes([*out, rest])


def batch_of(value: bytes, producer_id: int = -1) -> bytes:
    """One record without a key. With `producer_id` it is that idempotent producer's first."""
    now_ms = int(time.time() * 1000)
    record = b"\x00\x00\x00\x01" + varint(len(value)) + value + b"\x00"
    first = min(producer_id, 0)  # the epoch and the sequence number
    checked = struct.pack(">hiqqqhii", 0, 0, now_ms, now_ms, producer_id, first, first, 1)
    checked += varint(len(record)) + record
    return bytes(8) + sized(struct.pack(">ibI", -1, 2, crc32c(checked)) + checked)


def produce(port: int, partitions: Iterable[Partition], batch: bytes | None = None) -> dict[Partition, int]:
    """Appends the batch, or one record, to each; the offsets of those that were acknowledged."""
    records = sized(batch or batch_of(b"x"))
    topics: dict[str, list[bytes]] = {}
    for name, number in partitions:
        topics.setdefault(name, []).append(struct.pack(">i", number) + records)
    reply = call(port, PRODUCE_V3, struct.pack(">hhi", -1, -1, TIMEOUT_MS)
                 + array([string(name) + array(parts) for name, parts in topics.items()]))
    offsets = {}
    for _ in reply.array():
        name = reply.string()
        for _ in reply.array():
            number, error, offset, _ = reply.take("ihqq")
            if not error:
                offsets[name, number] = offset
    return offsets
