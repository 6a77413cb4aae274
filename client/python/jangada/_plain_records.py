"""Puts a producer's records into a ProduceRequest, the form in which a node takes them without compression."""

import functools
from collections.abc import Iterable

from ._record_batch import varint
from ._records import Fields
from .v1 import common_pb2, log_pb2


def _field_start(number: int, length: int) -> bytes:
    """What precedes the bytes of a field in Protobuf's wire format: its tag and their length."""
    return varint(number << 3 | 2) + varint(length)


@functools.lru_cache(maxsize=1 << 12, typed=True)
def header_start(name: str | bytes, length: int | None) -> bytes:
    """A header as a field of a Record, up to the `length` bytes of its value. None: it has no value.

    Protobuf's own classes take as long for one header as for three records.
    """
    raw = name.encode() if isinstance(name, str) else name
    text = raw.decode(errors="replace")
    start = common_pb2.RecordHeader(key=text, raw_key=b"" if text.encode() == raw else raw).SerializeToString()
    if length is not None:
        start += _field_start(common_pb2.RecordHeader.VALUE_FIELD_NUMBER, length)
    return _field_start(common_pb2.Record.HEADERS_FIELD_NUMBER, len(start) + (length or 0)) + start


def add_records(request: log_pb2.ProduceRequest, records: Iterable[Fields]) -> None:
    """It assigns each field, since Protobuf takes nearly twice as long for keyword arguments."""
    add = request.records.add
    for key, value, headers, timestamp_ms in records:
        record = add()
        if key is not None:
            record.key = key
        if value is not None:
            record.value = value
        if headers:
            record.MergeFromString(headers)
        if timestamp_ms is not None:
            record.timestamp_ms = timestamp_ms
