"""Single Kafka requests, where a library would hide or retry the node's answer."""

import struct
from collections.abc import Sequence
from typing import NamedTuple

from tests.bench.kafka_bulk import TIMEOUT_MS, array, call, string

LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD = -1, -2, -3, -4, -5, -6
FETCH_V4, LIST_OFFSETS_V11 = (1, 4), (2, 11)
NO_TAGS, ONE_ITEM = b"\x00", b"\x02"


class Fetched(NamedTuple):
    error: int
    batches: bytes


def list_offset(port: int, topic: str, timestamp: int, partition: int = 0) -> tuple[int, int]:
    """The error code and the offset. REQUIRES: the name has fewer than 127 bytes."""
    name = bytes([len(topic) + 1]) + topic.encode()
    asked = struct.pack(">iiq", partition, -1, timestamp) + NO_TAGS
    reply = call(port, LIST_OFFSETS_V11, NO_TAGS + struct.pack(">ib", -1, 0) + ONE_ITEM + name + ONE_ITEM + asked
                 + NO_TAGS + struct.pack(">i", TIMEOUT_MS) + NO_TAGS)
    reply.read(len(NO_TAGS) + 4 + len(ONE_ITEM + name + ONE_ITEM))  # the 4 bytes are the throttle time
    _, error, _, offset = reply.take("ihqq")
    return error, offset


def fetch(port: int, topics: Sequence[str], max_wait_ms: int, partition: int = 0, offset: int = 0,
          max_bytes: int = 1 << 20, min_bytes: int = 1) -> dict[str, Fetched]:
    """The same partition and offset of each topic."""
    asked = [string(topic) + array([struct.pack(">iqi", partition, offset, max_bytes)]) for topic in topics]
    limits = struct.pack(">iiiib", -1, max_wait_ms, min_bytes, len(topics) * max_bytes, 0)
    reply = call(port, FETCH_V4, limits + array(asked))
    reply.take("i")  # throttle time
    answers = {}
    for _ in reply.array():
        topic, (_, _, error, _, _) = reply.string(), reply.take("iihqq")
        reply.read(16 * len(reply.array()))  # aborted transactions
        answers[topic] = Fetched(error, reply.read(len(reply.array())))
    return answers


def offsets_in(batches: bytes) -> list[int]:
    """REQUIRES: the batches are complete, and compaction has not thinned them."""
    offsets: list[int] = []
    while batches:
        base_offset, length, _, _, _, _, last_delta = struct.unpack_from(">qiibIhi", batches)
        offsets += range(base_offset, base_offset + last_delta + 1)
        batches = batches[12 + length:]
    return offsets
