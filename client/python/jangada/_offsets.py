"""Where partitions begin and end, and where a time lies in them."""

import functools
from collections.abc import Mapping
from datetime import datetime
from typing import Literal, NamedTuple

import grpc

from ._errors import JangadaError, from_detail
from ._node import Node
from ._nodes import Nodes
from ._records import TopicPartition
from ._waiting import BLOCKING, Signal, run, start_thread
from .v1 import common_pb2, log_pb2

Place = Literal["beginning", "end"] | datetime
Isolation = Literal["read_committed", "read_uncommitted"]
Answer = log_pb2.ListOffsetsResponse.Answer

ISOLATIONS = {"read_committed": common_pb2.ISOLATION_READ_COMMITTED,
              "read_uncommitted": common_pb2.ISOLATION_READ_UNCOMMITTED}
MAX_QUERIES = 10_000  # of one call


class Answers(NamedTuple):
    found: dict[TopicPartition, Answer]
    failed: dict[TopicPartition, JangadaError]


def _requests(places: Mapping[TopicPartition, Place], isolation: Isolation) -> list[log_pb2.ListOffsetsRequest]:
    requests: list[log_pb2.ListOffsetsRequest] = []
    for number, ((topic, partition), at) in enumerate(places.items()):
        if number % MAX_QUERIES == 0:
            requests.append(log_pb2.ListOffsetsRequest(isolation=ISOLATIONS[isolation]))
        query = requests[-1].queries.add(topic=topic, partition=partition)
        if isinstance(at, datetime):
            query.timestamp_ms = round(at.timestamp() * 1000)
        else:
            query.at = log_pb2.OFFSET_AT_LATEST if at == "end" else log_pb2.OFFSET_AT_EARLIEST
    return requests


def _ask(nodes: Nodes, places: Mapping[TopicPartition, Place], isolation: Isolation, patience: float) -> Answers | None:
    """None: the answer was late."""
    def attempt(node: Node, seconds: float) -> Answers | None:
        try:
            listed = [one for request in _requests(places, isolation)
                      for one in node.log.ListOffsets(request, timeout=min(seconds, patience)).answers]
        except grpc.RpcError as failure:
            if failure.code() != grpc.StatusCode.DEADLINE_EXCEEDED:
                raise
            return None
        named = [(TopicPartition(one.topic, one.partition), one) for one in listed]
        failed = {where: from_detail(one.error) for where, one in named if one.HasField("error")}
        if any(error.reason == "CUT_OFF" for error in failed.values()):
            nodes.leave(node)  # the call itself has succeeded, so the next one would come here again
        return Answers({where: one for where, one in named if where not in failed}, failed)

    return nodes.call(attempt) if places else Answers({}, {})


def _ask_by_leader(nodes: Nodes, places: Mapping[TopicPartition, Place], isolation: Isolation,
                   patience: float) -> Answers:
    """One call for the partitions of each leader, all at the same time."""
    leaders = {(topic.name, one.partition): one.leader_node_id
               for topic in nodes.describe_all({where.topic for where in places}) for one in topic.partitions}
    shares: dict[int, dict[TopicPartition, Place]] = {}
    for where, at in places.items():
        shares.setdefault(leaders.get(where, 0), {})[where] = at
    answers, ends = Answers({}, {}), [Signal() for _ in shares]

    def ask(share: dict[TopicPartition, Place], end: Signal) -> None:
        try:
            if (some := _ask(nodes, share, isolation, patience)) is None:
                topic, partition = next(iter(share))
                raise JangadaError(f"partition {partition} of {topic} does not answer in time", "TIMEOUT", True)
            answers.found.update(some.found)
            answers.failed.update(some.failed)
        except Exception as failure:
            answers.failed.update(dict.fromkeys(share, nodes.explain(failure)))
        end.set()

    for share, end in zip(shares.values(), ends, strict=True):
        start_thread("offsets", functools.partial(ask, share, end))
    for end in ends:
        run(BLOCKING.wait(end))
    return answers


def ask_once(nodes: Nodes, places: Mapping[TopicPartition, Place], isolation: Isolation, patience: float) -> Answers:
    """A partition that is down fails after about `patience` seconds, and the others are answered all the same."""
    # A node waits for such a partition almost to the deadline, so on a slow link the whole answer is late.
    return _ask(nodes, places, isolation, patience) or _ask_by_leader(nodes, places, isolation, 2 * patience)


def locate_once(nodes: Nodes, places: Mapping[TopicPartition, Place], isolation: Isolation, patience: float) -> Answers:
    """Like `ask_once`, but a time after the last record is at the end."""
    # The end is asked for first. Afterwards it would lie beyond records that came in between.
    first: dict[TopicPartition, Place] = {
        where: "end" if isinstance(at, datetime) else at for where, at in places.items()}
    found, failed = ask_once(nodes, first, isolation, patience)
    timed = ask_once(nodes, {where: at for where in found if isinstance(at := places[where], datetime)}, isolation,
                     patience)
    found.update((where, one) for where, one in timed.found.items() if one.offset >= 0)
    return Answers({where: one for where, one in found.items() if where not in timed.failed}, failed | timed.failed)


def list_offsets(nodes: Nodes, partitions: list[TopicPartition], at: Place,
                 isolation: Isolation) -> dict[TopicPartition, int]:
    """Of all these partitions, or it raises. A time after the last record is at the end."""
    if not partitions:
        return {}
    ends = list_offsets(nodes, partitions, "end", isolation) if isinstance(at, datetime) else {}
    requests = _requests(dict.fromkeys(partitions, at), isolation)

    def attempt(node: Node, seconds: float) -> dict[TopicPartition, int]:
        answers = [one for request in requests for one in node.log.ListOffsets(request, timeout=seconds).answers]
        for answer in answers:
            if answer.HasField("error"):
                raise from_detail(answer.error)
        return {TopicPartition(one.topic, one.partition): one.offset for one in answers if one.offset >= 0}

    return ends | nodes.call(attempt)
