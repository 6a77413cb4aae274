"""The bytes of a stopped node's data folder, by kind of file and block (docs/internals/storage-format.md).

Standard library only.
"""

import collections
import dataclasses
import pathlib
import random
import struct
from collections.abc import Iterator

PAYLOADS = "segment: payloads"
FRAME_HEADER = struct.Struct(">4sQQQIIIIIII")
TABLE_FOOTER_BYTES = 53
BLOCK_TRAILER_BYTES = 5
MARK_SLOTS, MARK_SLOT_BYTES = (0, 4096), 28
FAMILIES = ("entries", "sparse", "meta")


@dataclasses.dataclass(frozen=True)
class Span:
    path: pathlib.Path  # within the data folder
    begin: int
    end: int


@dataclasses.dataclass(frozen=True)
class Bit:
    kind: str
    path: pathlib.Path
    byte: int
    number: int

    def flip(self, data: pathlib.Path) -> None:
        with open(data / self.path, "r+b") as file:
            file.seek(self.byte)
            (value,) = file.read(1)
            file.seek(self.byte)
            file.write(bytes([value ^ 1 << self.number]))

    def __str__(self) -> str:
        return f"bit {self.number} of byte {self.byte} of {self.path} ({self.kind})"


def _varints(data: bytes) -> Iterator[int]:
    value = shift = 0
    for byte in data:
        value |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            yield value
            value = shift = 0


def _parts_of_table(data: bytes) -> Iterator[tuple[str, int, int]]:
    footer = len(data) - TABLE_FOOTER_BYTES
    _, _, index, index_bytes, *_ = _varints(data[footer + 1:])
    properties = data[index:].partition(b"column.family.id")[2][:64]
    family = next(name for name in FAMILIES if b"name" + name.encode() in properties)
    yield f"table of {family}: rows", 0, index
    yield "table: index", index, index + index_bytes + BLOCK_TRAILER_BYTES
    yield "table: deletions and properties", index + index_bytes + BLOCK_TRAILER_BYTES, footer
    yield "table: footer", footer, len(data)


def _parts_of_segment(data: bytes) -> Iterator[tuple[str, int, int]]:
    at = 0
    while at + FRAME_HEADER.size <= len(data) and data.startswith(b"JFRM", at):
        *_, payload_bytes, extents, row_bytes, _, _ = FRAME_HEADER.unpack_from(data, at)
        payloads = at + FRAME_HEADER.size
        trailer = payloads + payload_bytes
        yield "segment: frame headers", at, payloads
        yield PAYLOADS, payloads, trailer
        at = trailer + 8 * extents + row_bytes
        yield "segment: frame trailers", trailer, at


def _parts(path: pathlib.Path) -> Iterator[tuple[str, int, int]]:
    if path.suffix == ".sst":
        yield from _parts_of_table(path.read_bytes())
    elif path.suffix == ".seg":
        yield from _parts_of_segment(path.read_bytes())
    elif path.name == "synced":
        yield from (("synced", slot, slot + MARK_SLOT_BYTES) for slot in MARK_SLOTS)
    elif path.suffix in (".parity", ".blob", ".log"):
        yield f"*{path.suffix}", 0, path.stat().st_size
    elif path.suffix != ".spare" and path.name != "ballast":  # no start reads those
        yield path.name.partition("-")[0], 0, path.stat().st_size


class StoredBytes:
    def __init__(self, data: pathlib.Path) -> None:
        self._spans: dict[str, list[Span]] = collections.defaultdict(list)
        for path in sorted(path for path in data.rglob("*") if path.is_file()):
            for kind, begin, end in _parts(path):
                if begin < min(end, path.stat().st_size):
                    self._spans[kind].append(Span(path.relative_to(data), begin, end))

    @property
    def kinds(self) -> list[str]:
        return sorted(self._spans)

    def draw(self, kind: str, dice: random.Random) -> Bit:
        """Each bit of that kind is as likely as any other."""
        spans = self._spans[kind]
        (span,) = dice.choices(spans, [span.end - span.begin for span in spans])
        return Bit(kind, span.path, dice.randrange(span.begin, span.end), dice.randrange(8))
