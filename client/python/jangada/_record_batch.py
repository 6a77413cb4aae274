"""Kafka's RecordBatch v2, the form in which a node takes compressed records and stores them as they are."""

import gzip
import importlib
import struct
from collections.abc import Callable, Sequence
from typing import Literal, NamedTuple
lazy from compression import zstd  # a Python may be built without it

import google_crc32c

from .v1 import common_pb2

Compression = Literal["none", "gzip", "lz4", "zstd"]
_TRANSACTIONAL = 0x10
_MAGIC = 2
_SHORT_VARINTS = [bytes([number << 1]) for number in range(64)]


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


def _varint(number: int) -> bytes:
    if 0 <= number < 64:
        return _SHORT_VARINTS[number]
    rest = number << 1 if number >= 0 else ~number << 1 | 1
    encoded = bytearray()
    while rest > 0x7F:
        encoded.append(rest & 0x7F | 0x80)
        rest >>= 7
    encoded.append(rest)
    return bytes(encoded)


def _sized(data: bytes, is_present: bool) -> bytes:
    return _varint(len(data)) + data if is_present else b"\1"


def _record(record: common_pb2.Record, offset_delta: int, timestamp_delta: int) -> bytes:
    parts = [b"\0", _varint(timestamp_delta), _varint(offset_delta), _sized(record.key, record.HasField("key")),
             _sized(record.value, record.HasField("value")), _varint(len(record.headers))]
    for header in record.headers:
        parts += (_sized(header.raw_key or header.key.encode(), True), _sized(header.value, header.HasField("value")))
    return _sized(b"".join(parts), True)


def encode(records: Sequence[common_pb2.Record], codec: Codec, *, now_ms: int, producer_id: int, epoch: int,
           sequence: int, transactional: bool) -> bytes:
    """Records without a timestamp get `now_ms`."""
    times = [record.timestamp_ms if record.HasField("timestamp_ms") else now_ms for record in records]
    body = b"".join([_record(record, index, times[index] - times[0]) for index, record in enumerate(records)])
    checked = struct.pack(">hiqqqhii", codec.attribute | (_TRANSACTIONAL if transactional else 0), len(records) - 1,
                          times[0], max(times), producer_id, epoch, sequence, len(records)) + codec.compress(body)
    counted = struct.pack(">ibI", -1, _MAGIC, google_crc32c.value(checked)) + checked
    return struct.pack(">qi", 0, len(counted)) + counted
