"""A consumer's options, and how far it is in the partitions that it holds. The subscription's lock guards that."""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import NamedTuple

from ._deserializers import Deserializers
from ._errors import JangadaError
from ._member import Lease, Member, Request
from ._offsets import Place
from ._reading import ReadOptions
from ._records import TopicPartition
from ._starts import Starts
from .v1 import group_pb2

Listener = Callable[[list[TopicPartition]], object]


@dataclass(frozen=True)
class GroupOptions:
    subscribe: Request.Subscribe
    pattern: re.Pattern[str] | None  # in place of the topics of `subscribe`
    start: Place
    reading: ReadOptions
    deserializers: Deserializers | None
    auto_commit: bool
    on_assign: Listener | None
    on_revoke: Listener | None
    on_lost: Listener | None


class Progress(NamedTuple):
    """Offsets to commit."""

    group: str
    lease: Lease
    generation: int  # in which the consumer held these partitions
    offsets: dict[TopicPartition, int]
    topic_ids: dict[str, str]  # of the topics in which they were read

    def messages(self) -> list[group_pb2.GroupOffset]:
        return [group_pb2.GroupOffset(topic=topic, partition=partition, offset=offset,
                                      topic_id=self.topic_ids.get(topic, ""))
                for (topic, partition), offset in self.offsets.items()]


class Holding:
    """Of one lease."""

    def __init__(self, member: Member, lease: Lease, first_starts: Starts) -> None:
        self.member = member
        self.lease = lease
        self.first_starts = first_starts  # the consumer's, over all its leases
        self.unannounced: list[TopicPartition] = []  # on_assign has yet to succeed for these
        self.positions: dict[TopicPartition, int] = {}  # of the next record; absent: where the group is
        self.starts: dict[TopicPartition, int] = {}  # where the group had no offset; a rewind comes back to these
        self.sought: dict[TopicPartition, int] = {}  # by on_assign; a rewind comes back to these until a commit
        self.assigned_at: dict[TopicPartition, datetime] = {}  # of those whose end could not be asked for then
        self.committed: dict[TopicPartition, int] = {}
        self.returned: dict[TopicPartition, int] = {}  # the last record that a poll returned
        self.in_hand: dict[TopicPartition, int] = {}  # the first record that the last poll returned
        self.paused: set[TopicPartition] = set()
        self.topic_ids: dict[str, str] = {}  # of the topics that all these offsets belong to
        self.replaced: set[str] = set()  # they keep their ids until the next poll, so that late commits are refused
        self.has_lost_records = False  # it forgot records that were returned and not committed

    def progress(self, group: str, offsets: dict[TopicPartition, int]) -> Progress:
        return Progress(group, self.lease, self.lease.generation, offsets, dict(self.topic_ids))

    def begin_at(self, where: TopicPartition, topic_id: str, offset: int) -> None:
        """For a partition without an offset of the group. The first answer holds."""
        self.first_starts.note(where, topic_id, self.starts.setdefault(where, offset))

    def resumes_at(self, where: TopicPartition, committed: int | None) -> int | None:
        """Where a partition without a position goes on, given the group's offset. None: at the consumer's `start`."""
        if where in self.sought and committed == self.lease.offsets.get(where):
            return self.sought[where]
        return self.starts.get(where) if committed is None else committed

    def forget_offsets(self, partitions: list[TopicPartition]) -> None:
        for where in partitions:
            self.has_lost_records |= self.returned.get(where, -1) >= self.committed.get(where, 0)
            for offsets in (self.positions, self.starts, self.sought, self.committed, self.returned, self.in_hand):
                offsets.pop(where, None)

    def forget_former_topics(self) -> None:
        """Those that were replaced, and those of which it holds no partition."""
        current = {where.topic for where in self.lease.partitions} - self.replaced
        for topic in set(self.topic_ids) - current:
            del self.topic_ids[topic]
        self.replaced.clear()

    def forget(self, partitions: list[TopicPartition]) -> None:
        self.forget_offsets(partitions)
        gone = set(partitions)
        self.paused -= gone
        self.unannounced = [where for where in self.unannounced if where not in gone]
        self.assigned_at = {where: at for where, at in self.assigned_at.items() if where not in gone}
        self.lease.partitions = sorted(set(self.lease.partitions) - gone)
        self.forget_former_topics()

    def check(self, partitions: Iterable[tuple[str, int]]) -> list[TopicPartition]:
        named = [TopicPartition(*one) for one in partitions]
        if foreign := set(named).difference(self.lease.partitions):
            raise not_assigned(min(foreign))
        return named


def not_assigned(where: tuple[str, int]) -> JangadaError:
    return JangadaError(f"partition {where[1]} of {where[0]} is not assigned to this consumer", "FAILED_PRECONDITION")
