"""The client's single calls about queues, which block, and the header that delays a record."""

import math
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from ._admin import _text
from ._nodes import Nodes
from ._offsets import Place
from ._records import TopicPartition
from .v1 import queue_pb2

QueueSettings = Mapping[str, str | int | float | bool | None]  # None: the default
DEAD_LETTER_TOPIC = "errors.deadletterqueue.topic.name"


@dataclass(frozen=True, slots=True)
class QueueDescription:
    """Numbers of records are sums over the partitions that have answered."""

    waiting: int
    in_flight: int
    delayed: int
    dead: int  # also those whose dead letters are not written yet
    oldest_age: float  # in seconds, of the records that wait or are in flight
    workers: tuple[str, ...]  # their client ids
    hindrances: dict[TopicPartition, str]  # why a partition cannot go on, or that it has not answered
    configs: dict[str, str]
    behind_key: int = 0  # of those that wait: an earlier record of their key is unfinished


def deliver_at(when: datetime | timedelta) -> dict[str, str]:
    """The headers of a record that is due at that time, or so long from now, within its topic's retention."""
    if not isinstance(when, datetime | timedelta):
        raise TypeError(f"when is a datetime or a timedelta, not {when!r}")
    seconds = when.timestamp() if isinstance(when, datetime) else time.time() + when.total_seconds()
    return {"jangada-deliver-at": str(max(math.ceil(round(seconds * 1000, 3)), 0))}


def topic_names(topics: str | Sequence[str]) -> list[str]:
    names = list(topics) if isinstance(topics, Sequence) and not isinstance(topics, str) else [topics]
    if not all(isinstance(name, str) for name in names):
        raise TypeError(f"the topics of a queue are a name or a list of names, not {topics!r}")
    return names


def create(nodes: Nodes, name: str, topics: str | Sequence[str], start: Place | None,
           configs: QueueSettings | None) -> None:
    request = queue_pb2.CreateQueueRequest(queue=name, topics=topic_names(topics))
    if isinstance(start, datetime):
        request.start.timestamp_ms = max(round(start.timestamp() * 1000), 0)
    elif start in ("beginning", "end"):
        setattr(request.start, start, True)
    elif start is not None:
        raise ValueError(f"start is 'beginning', 'end', a datetime or None, not {start!r}")
    if configs:  # first, so that no record is delivered without them
        nodes.describe_all(request.topics)  # a misspelt topic leaves no settings behind
        alter(nodes, name, configs)
    nodes.call(lambda node, seconds: node.queues.CreateQueue(request, timeout=seconds))


def alter(nodes: Nodes, name: str, configs: QueueSettings) -> None:
    request = queue_pb2.AlterQueueRequest(queue=name)
    for key, value in configs.items():
        if value is None or (key, value) == (DEAD_LETTER_TOPIC, ""):
            request.unset.append(key)
        elif key == DEAD_LETTER_TOPIC:
            request.dead_letter_topic = _text(key, value)
        else:
            request.set[key] = _text(key, value)
    nodes.call(lambda node, seconds: node.queues.AlterQueue(request, timeout=seconds))


def describe(nodes: Nodes, name: str) -> QueueDescription:
    request = queue_pb2.DescribeQueueRequest(queue=name)
    answer = nodes.call(lambda node, seconds: node.queues.DescribeQueue(request, timeout=seconds))
    rows = answer.partitions
    hindrances = {TopicPartition(row.topic, row.partition): row.hindrance_detail for row in rows if row.hindrance}
    for silent in answer.silent_partitions:
        hindrances[TopicPartition(silent.topic, silent.partition)] = "it has no leader, or that does not answer"
    return QueueDescription(
        waiting=sum(row.waiting for row in rows), in_flight=sum(row.in_flight for row in rows),
        delayed=sum(row.delayed for row in rows), dead=sum(row.dead + row.dying for row in rows),
        oldest_age=max([0, *(row.oldest_age_ms for row in rows)]) / 1000,
        workers=tuple(worker.client_id for worker in answer.workers), hindrances=hindrances,
        configs={setting.name: setting.value for setting in answer.settings},
        behind_key=sum(row.behind_key for row in rows))


def delete(nodes: Nodes, name: str) -> None:
    request = queue_pb2.DeleteQueueRequest(queue=name)
    nodes.change(lambda node, seconds: node.queues.DeleteQueue(request, timeout=seconds))
