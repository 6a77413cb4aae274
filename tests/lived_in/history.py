"""What clients wrote to the lived-in cluster, and what the cluster answered. Any thread may add to it.

Each record carries its id in a header, so tombstones and equal values can be told apart. Standard library only.
"""

import dataclasses
import enum
import itertools
import time

ID_HEADER = "id"
_ids = itertools.count()


class Fate(enum.Enum):
    ACKNOWLEDGED = "must be stored"
    UNKNOWN = "may be stored"
    ABORTED = "must not be read"


@dataclasses.dataclass(eq=False)
class Outcome:
    """The answer to one plain record, or to all records of a transaction."""

    fate: Fate = Fate.UNKNOWN
    acknowledged_at: float | None = None  # by time.monotonic
    at_risk: bool = False  # a procedure that loses records may have removed it after it was read
    may_be_torn: bool = False

    def acknowledge(self) -> None:
        self.acknowledged_at = time.monotonic()
        self.fate = Fate.ACKNOWLEDGED
        self.may_be_torn = False


def new_transaction() -> Outcome:
    """A transaction counts as aborted until its producer asks for the commit."""
    return Outcome(Fate.ABORTED)


@dataclasses.dataclass(eq=False)
class Write:
    id: int  # rises in the order of sending
    producer: str
    topic: str
    partition: int
    key: bytes | None
    value: bytes | None
    outcome: Outcome
    offset: int | None = None  # as the cluster reported it

    @property
    def headers(self) -> list[tuple[str, bytes]]:
        return [(ID_HEADER, b"%d" % self.id)]


@dataclasses.dataclass(frozen=True)
class Record:
    """A record that was read."""

    id: int | None
    topic: str
    partition: int
    offset: int
    key: bytes | None
    value: bytes | None


@dataclasses.dataclass
class Topic:
    partitions: int
    compacted: bool = False
    start: int = 0  # each partition was trimmed to this offset


class History:
    def __init__(self) -> None:
        self.topics: dict[str, Topic] = {}
        self.writes: dict[int, Write] = {}
        self.lost_at: float | None = None  # by time.monotonic: when a loss was accepted, until the next comparison
        self.may_have_torn = False  # whether that loss may have torn transactions

    def add(self, producer: str, topic: str, partition: int, key: bytes | None, value: bytes | None,
            transaction: Outcome | None = None) -> Write:
        """Call it before the record is sent."""
        write = Write(next(_ids), producer, topic, partition, key, value, transaction or Outcome())
        self.writes[write.id] = write
        return write

    def forget(self, topic: str) -> None:
        """The topic was purged."""
        del self.topics[topic]
        for write in list(self.writes.values()):
            if write.topic == topic:
                del self.writes[write.id]

    def accept_loss(self, since: float, tears_transactions: bool) -> None:
        """The cluster may have lost what it acknowledged from `since` until now. Later answers bind it again."""
        self.lost_at = time.monotonic()
        self.may_have_torn = tears_transactions
        for write in list(self.writes.values()):
            outcome = write.outcome
            if outcome.acknowledged_at is None or outcome.acknowledged_at >= since:
                outcome.at_risk = True
                outcome.may_be_torn |= tears_transactions
                if outcome.fate is Fate.ACKNOWLEDGED:
                    outcome.fate = Fate.UNKNOWN
