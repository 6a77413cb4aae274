"""Compares what a cluster serves with what it acknowledged. Standard library only.

Each finding is one line that begins with its kind, such as `lost` or `torn`.
"""

import collections
import threading
from collections.abc import Iterable, Iterator

from tests.lived_in.history import Fate, History, Outcome, Record, Write


def _name(one: Write | Record) -> str:
    return f"record {one.id} of {one.topic}/{one.partition} at offset {one.offset}"


def compare(history: History, stored: list[Record]) -> list[str]:
    """`stored`: the committed records of all topics, each partition's in the order in which they were served.

    REQUIRES: no client wrote while they were read, and no transaction was open.
    """
    known = [record for record in stored if record.id in history.writes]
    return [*(f"foreign: {_name(record)} was never sent" for record in stored if record.id not in history.writes),
            *_wrong_records(history, known), *_wrong_order(history, known), *_lost_records(history, known),
            *_lost_values(history, known), *_torn_transactions(history, known)]


def _wrong_records(history: History, stored: list[Record]) -> Iterator[str]:
    for record in stored:
        write = history.writes[record.id]
        if (record.topic, record.partition, record.key, record.value) != (
                write.topic, write.partition, write.key, write.value):
            yield f"changed: {_name(record)} differs from what {write.producer} sent"
        if write.outcome.fate is Fate.ABORTED:
            yield f"aborted: {_name(record)} belongs to a transaction that {write.producer} did not commit"
        if record.offset < history.topics[record.topic].start:
            yield f"returned: {_name(record)} was trimmed"


def _wrong_order(history: History, stored: list[Record]) -> Iterator[str]:
    first: dict[int | None, Record] = {}
    newest: dict[tuple[str, str, int], int] = {}
    for record in stored:
        write = history.writes[record.id]
        if record.id in first:
            yield f"duplicate: {_name(record)} of {write.producer} is also at offset {first[record.id].offset}"
            continue
        first[record.id] = record
        # The answer to a repeated batch may lack its offset (DUPLICATE_SEQUENCE_NUMBER).
        if write.outcome.fate is Fate.ACKNOWLEDGED and write.offset not in (None, record.offset):
            yield f"moved: {_name(record)} was acknowledged to {write.producer} with offset {write.offset}"
        stream = (write.producer, write.topic, write.partition)
        if write.id < newest.get(stream, write.id):
            yield f"reordered: {_name(record)} follows record {newest[stream]}, which {write.producer} sent later"
        newest[stream] = write.id


def _is_trimmed(history: History, write: Write) -> bool:
    return write.offset is not None and write.offset < history.topics[write.topic].start


def _lost_records(history: History, stored: list[Record]) -> Iterator[str]:
    ids = {record.id for record in stored}
    for write in history.writes.values():
        if (write.outcome.fate is Fate.ACKNOWLEDGED and write.id not in ids
                and not history.topics[write.topic].compacted and not _is_trimmed(history, write)):
            yield f"lost: {_name(write)} was acknowledged to {write.producer}"


def _lost_values(history: History, stored: list[Record]) -> Iterator[str]:
    """In a compacted topic, a key ends with its last acknowledged record or a later one. After a tombstone it may
    have no record at all. Each key has one producer at a time."""
    last = {(record.topic, record.partition, record.key): record for record in stored}
    by_key: dict[tuple[str, int, bytes | None], list[Write]] = collections.defaultdict(list)
    for write in history.writes.values():
        if history.topics[write.topic].compacted and write.outcome.fate is not Fate.ABORTED:
            writes = by_key[write.topic, write.partition, write.key]
            if write.outcome.fate is Fate.ACKNOWLEDGED:
                writes.clear()
            writes.append(write)
    for key, candidates in by_key.items():
        oldest, found = candidates[0], last.get(key)
        if oldest.outcome.fate is not Fate.ACKNOWLEDGED or _is_trimmed(history, oldest):
            continue
        if found is None:
            if all(write.value is not None for write in candidates):
                yield f"lost: {_name(oldest)} was the last value of key {oldest.key!r}"
        elif all(write.id != found.id for write in candidates):
            kind = "returned" if oldest.value is None else "lost"
            yield f"{kind}: key {oldest.key!r} ends with {_name(found)}, but {_name(oldest)} replaced that"


def _torn_transactions(history: History, stored: list[Record]) -> Iterator[str]:
    ids = {record.id for record in stored}
    parts: dict[Outcome, list[Write]] = collections.defaultdict(list)
    for write in history.writes.values():
        if not history.topics[write.topic].compacted and not _is_trimmed(history, write):
            parts[write.outcome].append(write)
    for outcome, writes in parts.items():
        missing = [write for write in writes if write.id not in ids]
        if 0 < len(missing) < len(writes) and not outcome.may_be_torn:
            yield (f"torn: a transaction of {writes[0].producer} lacks {len(missing)} of its {len(writes)} records, "
                   f"such as {_name(missing[0])}")


class Receipts:
    """What the members of one consumer group have received and committed. Any thread may call it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._received: dict[int | None, Record] = {}
        self._committed: dict[tuple[str, int], int] = {}
        self._starts: dict[tuple[str, str, int], int] = {}  # what was committed when a member got a partition
        self._kept: dict[tuple[str, int], int] = {}  # the commits that survive the next loss
        self._repeated: list[str] = []

    def assign(self, member: str, topic: str, partition: int) -> None:
        with self._lock:
            self._starts[member, topic, partition] = self._committed.get((topic, partition), 0)

    def receive(self, member: str, record: Record) -> None:
        with self._lock:
            self._received[record.id] = record
            start = self._starts.get((member, record.topic, record.partition), 0)
            if record.offset < start:
                self._repeated.append(f"rewound: {member} got {_name(record)} after the commit of offset {start}")

    def commit(self, records: Iterable[Record]) -> None:
        """The cluster has acknowledged the commit of the offsets behind these records."""
        with self._lock:
            self._committed.update({(record.topic, record.partition): record.offset + 1 for record in records})

    def keep_commits(self) -> None:
        with self._lock:
            self._kept = dict(self._committed)

    def forget_commits(self) -> None:
        with self._lock:
            self._committed, self._kept = self._kept, {}
            self._starts.clear()

    def has_all(self, stored: list[Record]) -> bool:
        with self._lock:
            return all(record.id in self._received for record in stored)

    def compare(self, history: History, stored: list[Record]) -> list[str]:
        """`stored`: the committed records of the group's topics."""
        ids = {record.id for record in stored}
        with self._lock:
            return [*self._repeated,
                    *(f"skipped: {_name(record)} was never received" for record in stored
                      if record.id not in self._received),
                    *(f"phantom: {_name(record)} was received, but is no committed record"
                      for record in self._received.values()
                      if record.id not in ids and not _may_have_vanished(history.writes.get(record.id)))]


def _may_have_vanished(write: Write | None) -> bool:
    return write is not None and write.outcome.at_risk and write.outcome.fate is Fate.UNKNOWN
