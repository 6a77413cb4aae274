"""The client's single calls, which block: topics, and the offsets of groups without members."""

from collections.abc import Mapping

from ._errors import JangadaError, from_failures
from ._node import Node
from ._nodes import Nodes
from ._offsets import Isolation, list_offsets
from ._reading import ReadOptions
from ._records import TopicPartition
from .v1 import admin_pb2, group_pb2

Settings = Mapping[str, str | int | float | bool]


def _text(key: str, value: str | int | float | bool) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if not isinstance(value, str | int | float):
        raise TypeError(f"the value of {key} is text, a number or a bool, not {type(value).__name__}")
    return str(int(value) if isinstance(value, float) and value.is_integer() else value)


class Principal(str):
    """A client as ACLs name it: "User:alice", "User:oidc:alice"."""

    groups: tuple[str, ...] = ()  # of a provider's token: "Group:oidc:payments"
    authenticated_by: str = "none"  # or "password", "token", "certificate"
    expires_in: float | None = None  # the seconds that a provider's token had left


def whoami(nodes: Nodes) -> Principal:
    answer = nodes.call(Node.who_am_i)
    principal = Principal(answer.principal)
    principal.groups, principal.authenticated_by = tuple(answer.groups), answer.authenticated_by
    principal.expires_in = answer.expires_in_ms / 1000 or None
    return principal


def create_topic(nodes: Nodes, name: str, partitions: int, replicas: int | None, configs: Settings | None,
                 exist_ok: bool) -> None:
    request = admin_pb2.CreateTopicRequest(name=name, partitions=partitions, replication_factor=replicas or 0,
                                           configs={key: _text(key, value) for key, value in (configs or {}).items()})
    try:
        nodes.change(lambda node, seconds: node.admin.CreateTopic(request, timeout=seconds))
    except JangadaError as error:
        if not (exist_ok and error.code == "ALREADY_EXISTS"):
            raise


def delete_topic(nodes: Nodes, name: str) -> None:
    request = admin_pb2.DeleteTopicRequest(name=name)
    nodes.change(lambda node, seconds: node.admin.DeleteTopic(request, timeout=seconds))


def topics(nodes: Nodes) -> dict[str, int]:
    request = admin_pb2.ListTopicsRequest()
    answer = nodes.list_from(lambda node, seconds: node.admin.ListTopics(request, timeout=seconds))
    return {topic.name: topic.partitions for topic in answer.topics}


def end_offsets(nodes: Nodes, topic: str, isolation: Isolation) -> dict[int, int]:
    partitions = [TopicPartition(topic, one.partition) for one in nodes.describe(topic).partitions]
    ends = list_offsets(nodes, partitions, "end", ReadOptions(isolation=isolation).isolation)
    return {where.partition: offset for where, offset in ends.items()}


def commit(nodes: Nodes, group: str, topic: str, topic_id: str, offsets: Mapping[int, int]) -> None:
    if not offsets:
        return
    request = group_pb2.CommitOffsetsRequest(group=group)
    for partition, offset in offsets.items():
        request.offsets.add(topic=topic, topic_id=topic_id, partition=partition, offset=offset)
    answer = nodes.call(lambda node, seconds: node.groups.CommitOffsets(request, timeout=seconds))
    if answer.failed:
        raise from_failures(answer.failed, len(offsets))


def committed(nodes: Nodes, group: str, topic: str) -> dict[int, int]:
    request = group_pb2.FetchOffsetsRequest(group=group)
    answer = nodes.call(lambda node, seconds: node.groups.FetchOffsets(request, timeout=seconds))
    return {one.partition: one.offset for one in answer.offsets if one.topic == topic and one.offset >= 0}


def lag(nodes: Nodes, group: str) -> dict[TopicPartition, int]:
    request = group_pb2.DescribeGroupRequest(group=group)
    answer = nodes.call(lambda node, seconds: node.groups.DescribeGroup(request, timeout=seconds))
    return {TopicPartition(one.topic, one.partition):
            one.lag_records if one.lag_records >= 0 else one.log_end_offset - one.log_start_offset
            for one in answer.partitions if not one.HasField("error")}
