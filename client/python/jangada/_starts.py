"""Where a consumer begins in a partition for which its group has no offset. It outlasts rebalances."""

import threading
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from ._offsets import Place
from ._records import TopicPartition

MAX_ORIGINS = 100_000  # beyond, the oldest is forgotten


class FirstTopic(NamedTuple):
    topic_id: str
    partitions: int


class Starts:
    """Safe to share between threads."""

    def __init__(self, start: Place) -> None:
        self._start = start
        self._lock = threading.Lock()
        # The topics that existed at the first poll. None in place of one: the user may not describe it.
        self.first_topics: Mapping[str, FirstTopic | None] | None = None
        self._origins: dict[TopicPartition, tuple[str, int]] = {}  # the topic's id, and the offset

    @property
    def lacks_first_topics(self) -> bool:
        return self._start == "end" and self.first_topics is None

    def is_young(self, where: TopicPartition, topic_id: str) -> bool:
        """The partition came after the consumer, so all its records lie behind "the end"."""
        if self.first_topics is None:
            return False
        if where.topic not in self.first_topics:
            return True
        first = self.first_topics[where.topic]
        return first is not None and (first.topic_id != topic_id or where.partition >= first.partitions)

    def origins(self, partitions: Iterable[TopicPartition], topic_ids: Mapping[str, str]) -> dict[TopicPartition, int]:
        """Where the consumer first began in those of the partitions that it has held before."""
        with self._lock:
            return {where: origin[1] for where in partitions
                    if (origin := self._origins.get(where)) and origin[0] == topic_ids.get(where.topic)}

    def note(self, where: TopicPartition, topic_id: str, offset: int) -> None:
        if self.is_young(where, topic_id):  # its beginning is looked up again, since retention moves it
            return
        with self._lock:
            self._origins[where] = (topic_id, offset)
            if len(self._origins) > MAX_ORIGINS:
                del self._origins[next(iter(self._origins))]

    def forget(self, partitions: Iterable[TopicPartition]) -> None:
        """The group has offsets for these."""
        with self._lock:
            for where in partitions:
                self._origins.pop(where, None)
