"""Judges the history of the workload of a compacted topic (compact_client.cc, compact_copies.py) against a model:
each key has one writer, so its last committed write is known. A history has one event a line:

    begin TRANSACTION API                       its number, and grpc or kafka
    write TRANSACTION PARTITION KEY VALUE       a value is TRANSACTION.INDEX, and a tombstone is -
    end TRANSACTION committed|aborted|unknown   as its producer was told
    pass NUMBER READER KIND                     a reading from the beginning: meanwhile, last (nobody writes any more),
                                                or compacted (nor is anything left to remove)
    seen NUMBER PARTITION OFFSET KEY VALUE      as a committed record
    reached NUMBER PARTITION OFFSET             the pass has read all below it
    finished                                    the last readers have come to the end
"""

import collections
import dataclasses
import pathlib
from collections.abc import Iterable, Iterator

TOPIC = "chaos-compacted"
RETENTION_SECONDS = 3
SETTINGS = ("cleanup.policy=compact", f"delete.retention.ms={RETENTION_SECONDS * 1000}", "segment.ms=1000",
            "max.compaction.lag.ms=2000")
TOMBSTONE = "-"
MOST_SHOWN = 3  # findings of one kind

Finding = tuple[str, str]  # its kind, and a sentence


@dataclasses.dataclass(frozen=True, slots=True)
class Seen:
    partition: int
    offset: int
    key: str
    value: str


@dataclasses.dataclass
class Pass:
    name: str
    kind: str
    began: int  # lines of the history
    ended: int = 0
    seen: list[Seen] = dataclasses.field(default_factory=list)
    reached: dict[int, int] = dataclasses.field(default_factory=dict)

    def state(self) -> dict[str, str]:
        return {one.key: one.value for one in self.seen}


class History:
    def __init__(self, lines: Iterable[str]) -> None:
        self.fates: dict[str, str] = {}
        self.partitions: dict[str, int] = {}
        self.passes: dict[str, Pass] = {}
        self.finished = False
        self._writes: dict[str, list[tuple[str, str]]] = collections.defaultdict(list)
        for at, line in enumerate(lines):
            self._add(at, line.split())
        # Of each key, the values that may be committed, in their order, and whether they surely are.
        self.values = {key: [(value, self.fates[number] == "committed")
                             for number, value in writes if self.fates[number] != "aborted"]
                       for key, writes in self._writes.items()}

    def _add(self, at: int, words: list[str]) -> None:
        match words:
            case ["begin", number, _]:
                self.fates[number] = "unknown"
            case ["write", number, partition, key, value]:
                self.partitions[key] = int(partition)
                self._writes[key].append((number, value))
            case ["end", number, fate]:
                self.fates[number] = fate
            case ["pass", number, reader, kind]:
                self.passes[number] = Pass(f"{reader} in pass {number}", kind, at)
            case ["seen", number, partition, offset, key, value]:
                self.passes[number].seen.append(Seen(int(partition), int(offset), key, value))
            case ["reached", number, partition, offset]:
                self.passes[number].reached[int(partition)] = int(offset)
                self.passes[number].ended = at
            case ["finished"]:
                self.finished = True
            case _:
                raise ValueError(f"this is no line of a history: {' '.join(words)}")

    def last_values(self, key: str) -> set[str]:
        """That of the last committed write, and those of later ones whose fate is unknown."""
        values = set()
        for value, is_committed in reversed(self.values[key]):
            values.add(value)
            if is_committed:
                return values
        return values | {TOMBSTONE}


def check_records(history: History) -> Iterator[Finding]:
    """What holds of every record that anybody was given."""
    ranks = {(key, value): rank for key, values in history.values.items() for rank, (value, _) in enumerate(values)}
    at_offset: dict[tuple[int, int], Seen] = {}
    of_value: dict[str, Seen] = {}
    for one in history.passes.values():
        last_offsets: dict[int, int] = {}
        last_ranks: dict[str, int] = {}
        for seen in one.seen:
            rank = ranks.get((seen.key, seen.value))
            if rank is None or history.partitions[seen.key] != seen.partition:
                yield "not committed", f"{one.name} was given {seen}"
                continue
            if at_offset.setdefault((seen.partition, seen.offset), seen) != seen:
                yield "offset reused", f"{one.name} was given {seen}, another {at_offset[seen.partition, seen.offset]}"
            if seen.offset <= last_offsets.get(seen.partition, -1):
                yield "out of order", f"{one.name} was given {seen} after offset {last_offsets[seen.partition]}"
            last_offsets[seen.partition] = seen.offset
            if seen.value == TOMBSTONE:
                continue
            if of_value.setdefault(seen.value, seen) != seen:
                yield "record moved", f"{one.name} was given {seen}, another {of_value[seen.value]}"
            if rank <= last_ranks.get(seen.key, -1):
                yield "out of order", f"{one.name} was given {seen} after a later value of its key"
            last_ranks[seen.key] = rank


def gone_tombstones(history: History) -> dict[str, int]:
    """The keys that were deleted once and for good, and the line by which a reader had found the tombstone gone."""
    final = {key for key, values in history.values.items()
             if values[-1:] == [(TOMBSTONE, True)] and all(value != TOMBSTONE for value, _ in values[:-1])}
    waiting = {seen.key: seen for one in history.passes.values() for seen in one.seen
               if seen.value == TOMBSTONE and seen.key in final}
    gone = {}
    for one in sorted(history.passes.values(), key=lambda one: one.ended):
        state = one.state()
        for key, tombstone in list(waiting.items()):
            if tombstone.offset < one.reached.get(tombstone.partition, 0) and state.get(key) != TOMBSTONE:
                gone[key] = one.ended
                del waiting[key]
    return gone


def check_nothing_returns(history: History) -> Iterator[Finding]:
    """A tombstone goes only when no replica has an older value any more."""
    gone = gone_tombstones(history)
    for one in history.passes.values():
        for seen in one.seen:
            if seen.value != TOMBSTONE and gone.get(seen.key, one.began) < one.began:
                yield "deleted key returned", f"{one.name} was given {seen} after its tombstone had gone"
    if not gone:
        yield "nothing proved", "no tombstone that a reader had seen was removed"


def check_last_values(history: History) -> Iterator[Finding]:
    first_said: dict[str, tuple[str, str]] = {}
    for one in history.passes.values():
        if one.kind == "meanwhile":
            continue
        state = one.state()
        for key in (key for key, partition in history.partitions.items() if partition in one.reached):
            value, allowed = state.get(key, TOMBSTONE), history.last_values(key)
            other, other_value = first_said.setdefault(key, (one.name, value))
            if value not in allowed:
                is_deleted = allowed == {TOMBSTONE}
                kind = "key lost" if value == TOMBSTONE else "deleted key returned" if is_deleted else "stale value"
                yield kind, f"{one.name} has {value} for {key}, not {' or '.join(sorted(allowed))}"
            elif value != other_value:
                yield "copies differ", f"{one.name} has {value} for {key}, {other} has {other_value}"


def leftovers(seen: list[Seen]) -> list[Seen]:
    """What a complete compaction removes. A partition ends with a marker, so no record is spared as its last."""
    last = {one.key: one for one in seen}
    return [one for one in seen if one.value == TOMBSTONE or last[one.key] != one]


def findings(history: History) -> list[Finding]:
    found = [*check_records(history), *check_nothing_returns(history), *check_last_values(history)]
    found += [("not compacted", f"{one.name} was given {seen}")
              for one in history.passes.values() if one.kind == "compacted" for seen in leftovers(one.seen)]
    return found if history.finished else [*found, ("unfinished", "the workload did not read everything back")]


def summary(history: History) -> str:
    fates = collections.Counter(history.fates.values())
    kinds = collections.Counter(one.kind for one in history.passes.values() if one.reached)
    return (f"{len(history.values)} keys, {len(gone_tombstones(history))} of them seen to go with their tombstones; "
            f"transactions: {', '.join(f'{count} {fate}' for fate, count in sorted(fates.items()))}; "
            f"readings: {', '.join(f'{count} {kind}' for kind, count in kinds.items())}")


def judge(path: pathlib.Path) -> tuple[bool, str]:
    """Whether the history is good, and what there is to say of it."""
    with open(path, errors="replace") as lines:
        history = History(line for line in lines if line.endswith("\n"))  # a killed workload leaves half a line
    by_kind = collections.defaultdict(list)
    for kind, sentence in findings(history):
        by_kind[kind].append(sentence)
    said = [f"{kind}, {len(sentences)} times: {'; '.join(sentences[:MOST_SHOWN])}"
            for kind, sentences in by_kind.items()]
    return not by_kind, "\n".join([summary(history), *said])
