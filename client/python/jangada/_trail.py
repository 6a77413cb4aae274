"""Notices that a partition has lost records which the consumer has read, as after `jangada recover`.

New records then take the offsets of the lost ones, so a consumer that went on at its position would skip them. When a
partition has had another leader, two records that were read are therefore read again. If one is gone or different,
reading goes back to the first record that a later leader wrote.
"""

import time
from typing import NamedTuple

import google_crc32c

from ._errors import JangadaError
from ._nodes import Nodes
from ._offsets import Answer
from ._records import Record, TopicPartition
from .v1 import common_pb2, log_pb2

_EPOCH_AT = 12  # in a RecordBatch, after base offset and length
ANY_RECORD_BYTES = 0x7FFFFFFF


def _epoch_of(batch: bytes) -> int:
    return int.from_bytes(batch[_EPOCH_AT:_EPOCH_AT + 4], "big", signed=True)


def _digest(record: Record | common_pb2.Record) -> int:
    """Python's own hash of a large value would take six times as long."""
    return hash((record.timestamp_ms, record.key or b"", google_crc32c.value(record.value or b"")))


class _Mark(NamedTuple):
    offset: int
    digest: int


class Log:
    """One partition, for single looks at it. Each raises if it takes longer than `seconds`."""

    def __init__(self, nodes: Nodes, where: TopicPartition, topic_id: str, is_compacted: bool, seconds: float) -> None:
        self._nodes = nodes
        self._where = where
        self._topic_id = topic_id
        self._is_compacted = is_compacted
        self._seconds = seconds

    def _fetch(self, offset: int, form: common_pb2.RecordFormat.ValueType) -> log_pb2.FetchResponse | None:
        """None: the offset is out of range."""
        request = log_pb2.FetchRequest(
            topic=self._where.topic, partition=self._where.partition, topic_id=self._topic_id, offset=offset,
            max_bytes=1, format=form, isolation=common_pb2.ISOLATION_READ_UNCOMMITTED,
            max_record_bytes=ANY_RECORD_BYTES)
        try:
            return self._nodes.call(lambda node, seconds: node.log.Fetch(request, timeout=seconds),
                                    timeout=self._seconds)
        except JangadaError as error:
            if error.code != "OFFSET_OUT_OF_RANGE":
                raise
            return None

    def has_lost(self, mark: _Mark, end: int) -> bool:
        """What retention or compaction may have removed does not count."""
        if mark.offset >= end:
            return True
        if (answer := self._fetch(mark.offset, common_pb2.RECORD_FORMAT_RECORDS)) is None:
            return False
        if not answer.records or (found := answer.records[0]).offset != mark.offset:
            return answer.next_offset > mark.offset and not self._is_compacted  # a quota may empty the answer
        return _digest(found) != mark.digest

    def end_of_epoch(self, epoch: int, end: int) -> int:
        """The first offset that a later leader wrote, or `end`. In doubt it answers an earlier one."""
        low, high = 0, end
        while low < high:
            middle = (low + high) // 2
            answer = self._fetch(middle, common_pb2.RECORD_FORMAT_BATCHES)
            if answer is None or (answer.batches and _epoch_of(answer.batches[0]) <= epoch):
                low = middle + 1
            else:
                high = middle
        return low


class Trail:
    """What a consumer remembers of its way through one partition."""

    def __init__(self, topic_id: str, cluster_id: str) -> None:
        self.topic_id = topic_id
        self.cluster_id = cluster_id
        self.has_grown = False  # since the last check
        self.lost_from: int | None = None  # is kept until the group has an offset in the new log
        self.has_gone_back = False  # the consumer's position has followed `lost_from`
        self._epoch: int | None = None  # of the leader at the last check
        self._newest: _Mark | None = None
        self._noted_at = 0.0
        # A stream may outlast a quick recovery, which it shows only as a pause.
        self._before_pause: _Mark | None = None
        self._pause = 0.0

    def note(self, record: Record) -> None:
        now = time.monotonic()
        if self._newest and now - self._noted_at > self._pause:
            self._before_pause, self._pause = self._newest, now - self._noted_at
        self._newest = _Mark(record.offset, _digest(record))
        self._noted_at, self.has_grown = now, True

    def check(self, log: Log, end: Answer) -> bool:
        """Whether records are newly found to be lost. `end` has the high watermark and the present leader's epoch."""
        marks = [mark for mark in (self._before_pause, self._newest) if mark]
        may_differ = end.leader_epoch != self._epoch or any(mark.offset >= end.offset for mark in marks)
        is_cut = may_differ and any(log.has_lost(mark, end.offset) for mark in marks)
        if is_cut:
            first = log.end_of_epoch(min(self._epoch or 0, end.leader_epoch - 1), end.offset)
            self.lost_from = first if self.lost_from is None else min(first, self.lost_from)
            self.has_gone_back, self._newest = False, None
        self._epoch, self._before_pause, self._pause, self.has_grown = end.leader_epoch, None, 0.0, False
        return is_cut
