"""Which partition a key belongs to. The partitioners have the names and the results of librdkafka's."""

import functools
import operator
import struct
import zlib
from collections.abc import Callable
from typing import Literal

Choose = Callable[[bytes, int], int | None]  # from a key and the number of partitions; None: as without a key
Partitioner = Literal["murmur2_random", "consistent_random", "fnv1a_random"] | Choose

MAX_REMEMBERED_KEY_BYTES = 128
_INT31 = 0x7FFFFFFF


def murmur2(data: bytes) -> int:
    """The hash of Kafka's default partitioner."""
    mask, multiplier = 0xFFFFFFFF, 0x5BD1E995
    hashed = 0x9747B28C ^ len(data)
    whole = len(data) // 4 * 4
    for word in struct.unpack_from(f"<{whole // 4}I", data):
        word = word * multiplier & mask
        hashed = (hashed * multiplier ^ (word ^ word >> 24) * multiplier) & mask
    if whole < len(data):
        hashed = (hashed ^ int.from_bytes(data[whole:], "little")) * multiplier & mask
    hashed = (hashed ^ hashed >> 13) * multiplier & mask
    return hashed ^ hashed >> 15


def _fnv1a(data: bytes) -> int:
    """As sarama has it: the magnitude of the signed hash."""
    hashed = 0x811C9DC5
    for byte in data:
        hashed = (hashed ^ byte) * 0x01000193 & 0xFFFFFFFF
    return hashed if hashed <= _INT31 else (1 << 32) - hashed


def _by_hash(hash_of: Callable[[bytes], int]) -> Choose:
    """A hash in Python costs more than all the rest of `send`, so those of short keys are remembered."""
    remembered = functools.lru_cache(maxsize=1 << 14)(hash_of)
    return lambda key, count: (remembered if len(key) <= MAX_REMEMBERED_KEY_BYTES else hash_of)(key) % count


_NAMED: dict[str, Choose] = {
    "murmur2_random": _by_hash(lambda key: murmur2(key) & _INT31),
    "consistent_random": lambda key, count: zlib.crc32(key) % count if key else None,
    "fnv1a_random": _by_hash(_fnv1a),
}


def chooser(partitioner: Partitioner) -> Choose:
    if not callable(partitioner):
        if not isinstance(partitioner, str) or partitioner not in _NAMED:
            raise ValueError(f"partitioner is {', '.join(map(repr, _NAMED))} or a function, not {partitioner!r}")
        return _NAMED[partitioner]

    def choose(key: bytes, count: int) -> int | None:
        if (partition := partitioner(key, count)) is None:
            return None
        if not 0 <= (partition := operator.index(partition)) < count:
            raise ValueError(f"the partitioner chose partition {partition}, but the topic has 0 to {count - 1}")
        return partition

    return choose
