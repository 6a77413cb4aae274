"""What the Python package has reported to a program, and the comparison of that with what the topics hold."""

import collections
import itertools
from collections.abc import Iterable, Sequence

from jangada import JangadaError, Position, Record

WRITTEN, ABSENT, UNKNOWN = "written", "absent", "unknown"


class Model:
    def __init__(self) -> None:
        self.fates: dict[bytes, str] = {}
        self.places: dict[bytes, Position] = {}
        self.transactions: list[list[bytes]] = []
        self.done: collections.Counter[int] = collections.Counter()  # the offset below which a partition's work is done
        self._numbers = itertools.count()

    def new_value(self, kind: str) -> bytes:
        """It is absent until the package says otherwise."""
        value = f"{kind}-{next(self._numbers)}".encode()
        self.fates[value] = ABSENT
        return value

    def report(self, values: Iterable[bytes], outcome: Position | BaseException | None) -> None:
        """None is a commit. An interrupted call has reported nothing."""
        for value in values:
            if isinstance(outcome, BaseException):
                self.fates[value] = ABSENT if isinstance(outcome, JangadaError) and not outcome.maybe_done else UNKNOWN
                continue
            self.fates[value] = WRITTEN
            if outcome and outcome.offset >= 0:
                self.places[value] = outcome

    def work_on(self, record: Record) -> None:
        """Records may come again, but none before those ahead of it. The topic has no holes."""
        if record.offset > self.done[record.partition]:
            raise AssertionError(f"partition {record.partition} skips from {self.done[record.partition]} to {record}")
        self.done[record.partition] = max(self.done[record.partition], record.offset + 1)

    def findings(self, stored: Sequence[Record], plain: Sequence[Record], copies: Sequence[Record]) -> list[str]:
        """`stored` has all that was written, `plain` the part that consumers read, and `copies` their copies of it."""
        counts = collections.Counter(record.value for record in stored)
        allowed = {WRITTEN: (1,), ABSENT: (0,), UNKNOWN: (0, 1)}
        found = [f"{value!r} was reported as {fate}, and is there {counts[value]} times"
                 for value, fate in self.fates.items() if counts[value] not in allowed[fate]]
        found += [f"nobody wrote {value!r}" for value in counts if value not in self.fates]
        found += [f"{record} was reported at {self.places[record.value]}" for record in stored
                  if record.value in self.places and self.places[record.value] != (record.partition, record.offset)]
        found += [f"the transaction of {values} is torn" for values in self.transactions
                  if len({counts[value] for value in values}) > 1]
        found += [f"{record} was skipped" for record in plain if record.offset >= self.done[record.partition]]
        copied = collections.Counter(record.value for record in copies)
        return found + [f"{record} was copied {copied[record.value]} times" for record in plain
                        if copied[record.value] != 1]
