"""The costliest requests that can be found for a gRPC call, from its descriptor. All names begin with "mine"."""

import gzip
from collections.abc import Iterator
from typing import Any

from google.protobuf.descriptor import FieldDescriptor

from tests.fixture.bare_call import field

# A request may have some 150,000 fields; several calls take 10,000 elements at most.
COUNTS = (1_000, 10_000, 45_000)
NAMES = {"topic", "topics", "name", "names", "group", "transactional_id"}


def number(place: int, value: int) -> bytes:
    """A field with a number; both are below 2 ** 21."""
    return b"".join(bytes([n & 127 | 128, n >> 7 & 127 | 128, n >> 14]) for n in (place << 3, value))


def element(message: Any, name: bytes, index: int) -> bytes:
    """A message with its names and its partition."""
    parts = [field(one.number, name) for one in message.fields if one.name in NAMES]
    parts += [field(one.number, name + b"-queue") for one in message.fields if one.name == "queue"]
    return b"".join(parts + [number(one.number, index) for one in message.fields if one.name == "partition"])


def widened(message: Any, name: bytes, count: int, depth: int = 0) -> Iterator[tuple[str, bytes]]:
    """The message with each of its lists, and those of its parts, very long."""
    names = element(message, name, 0)
    for one in message.fields:
        is_list = one.is_repeated if hasattr(one, "is_repeated") else one.label == FieldDescriptor.LABEL_REPEATED
        if is_list and one.type == FieldDescriptor.TYPE_STRING:
            yield f"equal {one.name}", names + field(one.number, name) * count
            yield f"different {one.name}", names + b"".join(
                field(one.number, b"%s-%d" % (name, n)) for n in range(count))
        elif is_list and one.message_type:
            yield f"equal {one.name}", names + field(one.number, element(one.message_type, name, 0)) * count
            yield f"different {one.name}", names + b"".join(
                field(one.number, element(one.message_type, name, n)) for n in range(count))
        elif one.message_type and depth == 0:
            for description, part in widened(one.message_type, name, count, depth + 1):
                yield description, names + field(one.number, part)


def costly_requests(method: Any, name: bytes, has_rights: bool) -> Iterator[tuple[str, bytes]]:
    """Descriptions and messages. The node expands one that begins as gzip does."""
    request = method.input_type
    yield "of all", b""
    yield "with its names", element(request, name, 0)
    yield "that expands to 15 MB", gzip.compress(element(request, name, 0) + field(14, bytes(15_000_000)), 1)
    for count in COUNTS if has_rights else COUNTS[-1:]:
        for description, message in widened(request, name, count):
            yield f"with {count} {description}", message
    if method.name == "Produce":
        yield "with millions of records", element(request, name, 0) + field(3, b"") * 7_000_000
    if method.name == "ProduceStream":
        yield "with millions of records", field(2, field(1, name) + field(3, b"") * 7_000_000)
    if method.name == "Receive":
        subscribe = field(1, field(1, name + b"-queue") + field(2, name) + number(3, 10_000))
        yield "of many records", subscribe + field(2, field(1, name) + number(4, 2)) * 10_000
    if method.name == "Consume":
        partitions = b"".join(field(1, field(1, name) + number(2, n) + b"\x20\x01") for n in range(2))
        yield "of whole partitions", partitions + b"\x10\x01"
