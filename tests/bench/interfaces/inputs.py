"""The records that the benchmark moves. All values are cut from log lines, so that they compress as text does."""

import dataclasses
import itertools
import pathlib
import random
from collections.abc import Iterator

Record = tuple[bytes | None, bytes]  # key and value; neither has a tab or a line break
KEYS = 1000
MOST_BYTES_A_CALL = 900_000  # fits a topic's max.message.bytes


@dataclasses.dataclass(frozen=True)
class Input:
    name: str
    records: int  # of a run whose row does not ask for more or fewer
    value_bytes: int | None = None  # None: a value is one line
    has_keys: bool = False
    headers: tuple[tuple[str, bytes], ...] = ()
    compression: str = "none"

    def sample(self, lines: list[bytes]) -> list[Record]:
        """A run repeats these records as often as it needs."""
        values = lines
        if size := self.value_bytes:
            text = b" ".join(lines)
            text *= 1 + size // len(text)
            values = [text[start:start + size] for start in range(0, len(text) - size + 1, size)]
        return [(b"account-%d" % (number % KEYS) if self.has_keys else None, value)
                for number, value in enumerate(values)]


LOGS = Input("log lines", 200_000)
LOGS_ZSTD = dataclasses.replace(LOGS, name="log lines, zstd", compression="zstd")
SMALL = Input("100 B with a key", 200_000, value_bytes=100, has_keys=True)
HEADERS = dataclasses.replace(SMALL, name="100 B, 3 headers", records=100_000, headers=(
    ("traceparent", b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"),
    ("content-type", b"text/plain"), ("source", b"billing")))
LARGE = Input("500 KB", 120, value_bytes=500_000)
LARGE_ZSTD = dataclasses.replace(LARGE, name="500 KB, zstd", compression="zstd")
EVERY_INPUT = (LOGS, LOGS_ZSTD, SMALL, HEADERS, LARGE, LARGE_ZSTD)


def log_lines(folder: pathlib.Path | None) -> list[bytes]:
    """Those of the folder's *.log files. Without a folder, lines like a web server's."""
    if folder is not None:
        return [line.replace(b"\t", b" ") for file in sorted(folder.glob("*.log"))
                for line in file.read_bytes().splitlines() if line]
    chance = random.Random(1)
    calls = (b"GET /api/orders", b"POST /api/payments", b"GET /static/images")
    return [b'level=info client=10.0.%d.%d request="%s/%d HTTP/1.1" status=200 bytes=%d agent="Mozilla/5.0" took_ms=%d'
            % (*chance.randbytes(2), chance.choice(calls), *map(chance.randrange, (1_000_000, 50_000, 300)))
            for _ in range(30_000)]


def repeated(sample: list[Record], count: int) -> Iterator[Record]:
    return itertools.islice(itertools.cycle(sample), count)


def in_groups(records: list[Record], size: int) -> Iterator[list[Record]]:
    return (records[first:first + size] for first in range(0, len(records), size))


def in_calls(records: list[Record]) -> Iterator[list[Record]]:
    """What a program without a library puts into each call: 250 records, or as many as fit."""
    return in_groups(records, max(1, min(250, MOST_BYTES_A_CALL // len(records[0][1]))))
