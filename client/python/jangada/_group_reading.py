"""A consumer's reading of some of its partitions. It hands back those that fail, and the others go on."""

import contextlib
import functools
from collections.abc import Generator, Iterator, Mapping, Sequence
from datetime import UTC, datetime

from ._errors import LOG, JangadaError
from ._holding import GroupOptions, Holding
from ._nodes import Nodes, StreamHandle
from ._offsets import MAX_QUERIES, Answers, Place, ask_once, locate_once
from ._reading import Piece, Reading, Setback, describe_same
from ._records import TopicPartition
from ._trail import Log, Trail
from .v1 import admin_pb2, common_pb2, group_pb2

PATIENCE_SECONDS = 0.5  # how long healthy partitions wait for one that is down; it doubles for that one
START_SECONDS = 1.0  # how long an assignment waits for the end of a partition that is down
LOOK_SECONDS = 2.0  # at least, for reading one record again
_ABOUT_TOPICS = ("UNKNOWN_TOPIC", "PERMISSION_DENIED")


def committed_offsets(nodes: Nodes, group: str, partitions: list[TopicPartition],
                      topic_ids: Mapping[str, str]) -> dict[TopicPartition, int]:
    """The group's offsets in the topics of these ids. The answer waits for transactions that hold offsets."""
    def ask(some: list[TopicPartition]) -> Sequence[group_pb2.GroupOffset]:
        request = group_pb2.FetchOffsetsRequest(group=group, partitions=[
            common_pb2.PartitionId(topic=topic, partition=partition) for topic, partition in some])
        return nodes.call(lambda node, seconds: node.groups.FetchOffsets(request, timeout=seconds)).offsets

    offsets = [one for at in range(0, len(partitions), MAX_QUERIES) for one in ask(partitions[at:at + MAX_QUERIES])]
    for one in offsets:
        if one.topic_id not in ("", topic_ids.get(one.topic, one.topic_id)):
            raise JangadaError(f"not all nodes know yet which topic has the name {one.topic}", "UNAVAILABLE", True)
    return {TopicPartition(one.topic, one.partition): one.offset for one in offsets if one.offset >= 0}


def fix_ends(nodes: Nodes, options: GroupOptions, holding: Holding, partitions: list[TopicPartition]) -> None:
    """For start="end", before on_assign. Of a partition that does not answer, the time of the assignment counts."""
    holding.assigned_at.update(dict.fromkeys(partitions, datetime.now(UTC)))
    topic_ids = dict(holding.topic_ids)
    with contextlib.suppress(JangadaError):  # reading meets it again
        describe_same(nodes, {where.topic for where in partitions}, topic_ids, timeout=2 * START_SECONDS)
        origins = holding.first_starts.origins(partitions, topic_ids)
        places: dict[TopicPartition, Place] = {
            where: "beginning" if holding.first_starts.is_young(where, topic_ids[where.topic]) else "end"
            for where in partitions if where not in origins}
        found = ask_once(nodes, places, options.reading.isolation, START_SECONDS).found
        holding.topic_ids.update((where.topic, topic_ids[where.topic]) for where in partitions)
        for where, offset in (origins | {where: one.offset for where, one in found.items()}).items():
            holding.begin_at(where, topic_ids[where.topic], offset)


class GroupReading(Reading):
    """A position of None is where the group is. A partition that needs longer than `patience` is handed back."""

    def __init__(self, nodes: Nodes, options: GroupOptions, holding: Holding, trails: dict[TopicPartition, Trail],
                 positions: Mapping[TopicPartition, int | None], patience: float) -> None:
        super().__init__(nodes, positions, options.reading)
        self.topic_ids = holding.topic_ids
        self._group_options = options
        self._holding = holding
        self._trails = trails
        self._patience = patience
        self._is_new = True
        self._first_cluster_id = functools.cache(nodes.ask_cluster_id)

    def items(self, handle: StreamHandle) -> Generator[Piece | Setback]:
        deserializers = self._group_options.deserializers
        try:
            with contextlib.closing(self._items(handle)) as items:
                for item in items:
                    if isinstance(item, Setback) or not item.records:
                        yield item
                        continue
                    if trail := self._trails.get(item.where):
                        trail.note(item.records[-1])
                    yield from deserializers.apply(item) if deserializers else [item]
        except Exception as failure:
            error = self._nodes.explain(failure)
            culprits = [where for where in self._positions if where.topic == error.topic
                        and (error.code in _ABOUT_TOPICS or error.partition in (None, where.partition))]
            yield Setback(error, culprits or list(self._positions), list(self._positions), self._patience)

    def _prepare(self, handle: StreamHandle, was_broken: bool) -> Iterator[Piece | Setback]:
        topics = {topic.name: topic for topic in self._refresh_topics()}
        unknown = {where for where, offset in self._positions.items() if offset is None and self._is_new}
        if unknown:
            yield from self._locate(sorted(unknown), handle)
        for where in self._positions if self._is_new and not handle.is_cancelled else ():
            if (trail := self._trails.get(where)) is None or trail.topic_id != topics[where.topic].topic_id:
                self._trails[where] = Trail(topics[where.topic].topic_id, self._first_cluster_id())
        doubtful = {where: trail for where in self._positions if (trail := self._trails.get(where))
                    and (self._is_new or was_broken or trail.has_grown)}
        yield from self._check(doubtful, topics, unknown)
        self._is_new = False

    def _locate(self, unknown: list[TopicPartition], handle: StreamHandle) -> Iterator[Piece | Setback]:
        holding, start = self._holding, self._group_options.start
        topic_ids = dict(self.topic_ids)
        found = committed_offsets(self._nodes, self._group_options.subscribe.group, unknown, topic_ids)
        for where in found:
            # A restore takes the group's offsets back too, and other members may have advanced them since.
            if (trail := self._trails.get(where)) and trail.cluster_id != self._first_cluster_id():
                self._trails.pop(where, None)
        new = [where for where in unknown
               if start != "beginning" and holding.resumes_at(where, found.get(where)) is None]
        origins = holding.first_starts.origins(new, topic_ids)
        places: dict[TopicPartition, Place] = {
            where: "beginning" if holding.first_starts.is_young(where, topic_ids.get(where.topic, ""))
            else holding.assigned_at.get(where, start) for where in new if where not in origins}
        starts = locate_once(self._nodes, places, self._options.isolation, self._patience)
        if handle.is_cancelled:
            return
        for where, offset in (origins | {where: one.offset for where, one in starts.found.items()}).items():
            holding.begin_at(where, topic_ids.get(where.topic, ""), offset)
        for where in unknown:
            self._positions[where] = position = holding.resumes_at(where, found.get(where))
            if position is not None:
                yield Piece(where, [], position)
        yield from self._hand_back(starts)

    def _check(self, trails: Mapping[TopicPartition, Trail], topics: Mapping[str, admin_pb2.Topic],
               from_group: set[TopicPartition]) -> Iterator[Piece | Setback]:
        """No stream begins for a partition before it has shown that it still has what was read of it."""
        ends = ask_once(self._nodes, dict.fromkeys(trails, "end"), "read_uncommitted", self._patience)
        for where, end in ends.found.items():
            trail, topic = trails[where], topics[where.topic]
            log = Log(self._nodes, where, topic.topic_id, topic.compacted, max(self._patience, LOOK_SECONDS))
            try:
                is_cut = trail.check(log, end)
            except JangadaError as error:
                ends.failed[where] = error
                continue
            is_due = is_cut or (self._is_new and (where in from_group or not trail.has_gone_back))
            if (position := self._positions[where]) is None:
                trail.lost_from = None  # it reads from the beginning anyway
            elif is_due and trail.lost_from is not None:
                if trail.lost_from < position:
                    LOG.warning("partition %d of %s has lost records that were read; reading goes back from offset %d "
                                "to %d", where.partition, where.topic, position, trail.lost_from)
                self._positions[where] = position = min(position, trail.lost_from)
                yield Piece(where, [], position, goes_back=True)
        yield from self._hand_back(ends)

    def _hand_back(self, answers: Answers) -> Iterator[Setback]:
        by_code: dict[str, list[TopicPartition]] = {}
        for where, error in answers.failed.items():
            by_code.setdefault(error.code, []).append(where)
            del self._positions[where]
        for partitions in by_code.values():
            error = answers.failed[partitions[0]]
            yield Setback(error, partitions, partitions, 2 * self._patience,
                          is_first_miss=error.retriable and self._patience == PATIENCE_SECONDS)
