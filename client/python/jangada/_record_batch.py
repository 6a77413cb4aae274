"""Kafka's RecordBatch v2, the form in which a node takes compressed records and stores them as they are."""

import functools
import gzip
import importlib
import struct
from collections.abc import Callable, Sequence
from typing import Literal, NamedTuple
lazy from compression import zstd  # a Python may be built without it

import google_crc32c

from ._records import Fields

Compression = Literal["none", "gzip", "lz4", "zstd"]
_TRANSACTIONAL = 0x10
_MAGIC = 2
_ABSENT = b"\1"  # the length -1


class Codec(NamedTuple):
    attribute: int
    compress: Callable[[bytes], bytes]


def codec_named(name: Compression) -> Codec | None:
    if name == "none":
        return None
    if name == "gzip":
        return Codec(1, lambda data: gzip.compress(data, compresslevel=6, mtime=0))
    if name == "zstd":
        return Codec(4, zstd.compress)
    if name != "lz4":
        raise ValueError(f"compression is 'none', 'gzip', 'lz4' or 'zstd', not {name!r}")
    try:
        cramjam = importlib.import_module("cramjam")
    except ImportError:
        raise ValueError(f"compression={name!r} needs another package: pip install cramjam") from None

    def lz4(data: bytes) -> bytes:
        # Java's client reads only blocks that are independent.
        compressor = cramjam.lz4.Compressor(level=0, content_checksum=False, block_linked=False)
        compressor.compress(data)
        return bytes(compressor.finish())

    return Codec(3, lz4)


def varint(number: int) -> bytes:
    """REQUIRES: it is not negative."""
    encoded = bytearray()
    while number > 0x7F:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    encoded.append(number)
    return bytes(encoded)


@functools.lru_cache(maxsize=1 << 14)
def signed_varint(number: int) -> bytes:
    return varint(number << 1 if number >= 0 else ~number << 1 | 1)


@functools.lru_cache(maxsize=1 << 12, typed=True)
def header_start(name: str | bytes, length: int | None) -> bytes:
    """A header up to the `length` bytes of its value. None: it has no value."""
    raw = name.encode() if isinstance(name, str) else name
    return signed_varint(len(raw)) + raw + (_ABSENT if length is None else signed_varint(length))


def _body(records: Sequence[Fields], times: Sequence[int]) -> bytes:
    parts: list[bytes] = []
    last_ms, start = times[0], b"\0\0"  # the attributes, and the time since the first record
    for index, (key, value, headers, _) in enumerate(records):
        if times[index] != last_ms:
            last_ms = times[index]
            start = b"\0" + signed_varint(last_ms - times[0])
        head = start + signed_varint(index) + (_ABSENT if key is None else signed_varint(len(key)) + key)
        if value is None:
            head, value = head + _ABSENT, b""
        else:
            head += signed_varint(len(value))
        tail = headers or b"\0"
        parts += (signed_varint(len(head) + len(value) + len(tail)), head, value, tail)
    return b"".join(parts)


def encode(records: Sequence[Fields], codec: Codec, *, now_ms: int, producer_id: int, epoch: int, sequence: int,
           transactional: bool) -> bytes:
    """Records without a timestamp get `now_ms`."""
    times = [now_ms if timestamp_ms is None else timestamp_ms for _, _, _, timestamp_ms in records]
    body = _body(records, times)
    checked = struct.pack(">hiqqqhii", codec.attribute | (_TRANSACTIONAL if transactional else 0), len(records) - 1,
                          times[0], max(times), producer_id, epoch, sequence, len(records)) + codec.compress(body)
    counted = struct.pack(">ibI", -1, _MAGIC, google_crc32c.value(checked)) + checked
    return struct.pack(">qi", 0, len(counted)) + counted
