"""What is written to a topic, and what is read from it."""

from collections.abc import Buffer, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

type Data = Buffer | str | None
type Headers = Mapping[str, Data] | Sequence[tuple[str | bytes, Data]]
# A producer's record once it is checked: key, value, headers and timestamp. The headers are encoded already, as
# _record_batch or _plain_records needs them, and are empty if it has none.
type Fields = tuple[bytes | None, bytes | None, bytes, int | None]


class HeaderName(str):
    """The name of a header that is not UTF-8. Its text has U+FFFD for each bad byte; a producer writes `raw`."""

    raw: bytes


@dataclass(frozen=True, slots=True)
class Message:
    """A record to write. Text is written as UTF-8. None is not the same as empty: a value of None is a tombstone."""

    value: Data
    key: Data = None
    headers: Headers = ()
    timestamp_ms: int | None = None  # since 1970; None: the node's clock, or with compression this machine's
    partition: int | None = None  # None: where the partitioner puts the key; without a key, the partitions in turn


class Position(NamedTuple):
    """Where a record was written."""

    partition: int
    offset: int


class TopicPartition(NamedTuple):
    topic: str
    partition: int


@dataclass(frozen=True, slots=True)
class Record[Key = bytes, Value = bytes]:
    """A record that was read."""

    partition: int
    offset: int
    key: Key | None
    value: Value | None
    headers: tuple[tuple[str, bytes | None], ...]
    timestamp_ms: int
    topic: str = field(default="", compare=False)


class _OpenRecord(Record[Any, Any]):
    """Becomes a Record once it is filled. A frozen dataclass's own constructor takes several times as long."""

    __slots__ = ()
    __setattr__ = object.__setattr__
    __delattr__ = object.__delattr__  # Python assigns directly only if both are the defaults
    __init__ = object.__init__


def new_records(rows: Iterable[tuple[Any, ...]]) -> list[Record[Any, Any]]:
    """Each row has the arguments of Record."""
    records = []
    blank: Any = _OpenRecord
    for row in rows:
        one = blank()
        one.partition, one.offset, one.key, one.value, one.headers, one.timestamp_ms, one.topic = row
        one.__class__ = Record
        records.append(one)
    return records
