"""What is written to a topic, and what is read from it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

Data = bytes | str | None
Headers = Mapping[str, Data] | Sequence[tuple[str, Data]]


@dataclass(frozen=True, slots=True)
class Message:
    """A record to write. Text is written as UTF-8. None is not the same as empty: a value of None is a tombstone."""

    value: Data
    key: Data = None
    headers: Headers = ()
    timestamp_ms: int | None = None  # since 1970; None: the node's clock, or with compression this machine's
    partition: int | None = None  # None: where Kafka's clients put the key; without a key, the partitions in turn


class Position(NamedTuple):
    """Where a record was written."""

    partition: int
    offset: int


class TopicPartition(NamedTuple):
    topic: str
    partition: int


@dataclass(frozen=True, slots=True)
class Record:
    """A record that was read."""

    partition: int
    offset: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]
    timestamp_ms: int
    topic: str = field(default="", compare=False)
