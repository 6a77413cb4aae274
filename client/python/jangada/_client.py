"""Client: topics, records and committed offsets of one cluster."""

import os
import re
from collections.abc import Generator, Iterable, Mapping, Sequence
from typing import Self

from ._consumer import Consumer, Start, list_offsets
from ._errors import JangadaError, from_detail
from ._nodes import Nodes
from ._producer import Producer
from ._records import Data, Headers, Message, Position, Record
from ._security import File, choose
from .v1 import admin_pb2, auth_pb2, group_pb2


class Client:
    """A connection to a cluster; threads may share it.

    `bootstrap` names the gRPC addresses of nodes, as a list or as "host:port,host:port"; by default those of
    $JANGADA_BOOTSTRAP, or 127.0.0.1:7092. The client uses these nodes only, so name several. Calls block. They retry at
    the next node for `timeout` seconds, then raise JangadaError.

    The other arguments are the command line's options for TLS and the user, and default to the same variables, such as
    $JANGADA_TLS_CA. Any of them turns TLS on, unless `tls` is False. Files are read once, here.
    """

    def __init__(self, bootstrap: str | Sequence[str] | None = None, *, timeout: float = 30.0, tls: bool | None = None,
                 tls_dir: File = None, tls_ca: File = None, tls_cert: File = None, tls_key: File = None,
                 tls_server_name: str | None = None, user: str | None = None, password: str | None = None,
                 password_file: File = None) -> None:
        if bootstrap is None:
            bootstrap = os.environ.get("JANGADA_BOOTSTRAP") or "127.0.0.1:7092"
        addresses = [one.strip() for one in (bootstrap.split(",") if isinstance(bootstrap, str) else bootstrap)]
        if not addresses or not all(re.fullmatch(r"[^\s/,]+:\d{1,5}", address) for address in addresses):
            raise ValueError(f"bootstrap is host:port of one or more nodes, such as 127.0.0.1:7092, not {bootstrap!r}")
        if not timeout > 0:
            raise ValueError(f"timeout is a number of seconds above 0, not {timeout!r}")
        security = choose(tls=tls, folder=tls_dir, ca=tls_ca, cert=tls_cert, key=tls_key, server_name=tls_server_name,
                          user=user, password=password, password_file=password_file)
        self._nodes = Nodes(addresses, timeout, security)
        self._producer = Producer(self._nodes)

    def close(self) -> None:
        self._nodes.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def whoami(self) -> str:
        """The principal that ACLs see: "User:alice"."""
        request = auth_pb2.WhoAmIRequest()
        return self._nodes.call(lambda node, seconds: node.auth.WhoAmI(request, timeout=seconds)).principal

    def create_topic(self, name: str, *, partitions: int = 1, replicas: int | None = None,
                     configs: Mapping[str, str] | None = None, exist_ok: bool = False) -> None:
        """`replicas`: by default three, or as many as there are nodes. `configs` has Kafka's keys: retention.ms, ...

        ALREADY_EXISTS with `maybe_done` means that this very call may have created it, before a retry.
        """
        request = admin_pb2.CreateTopicRequest(name=name, partitions=partitions, replication_factor=replicas or 0,
                                               configs=configs)
        try:
            self._nodes.call(lambda node, seconds: node.admin.CreateTopic(request, timeout=seconds))
        except JangadaError as error:
            if not (exist_ok and error.code == "ALREADY_EXISTS"):
                raise
        self._producer.forget_topics()

    def delete_topic(self, name: str) -> None:
        """Deletes the topic with its records."""
        request = admin_pb2.DeleteTopicRequest(name=name)
        self._nodes.call(lambda node, seconds: node.admin.DeleteTopic(request, timeout=seconds))

    def topics(self) -> dict[str, int]:
        """{name: number of partitions}"""
        request = admin_pb2.ListTopicsRequest()
        answer = self._nodes.call(lambda node, seconds: node.admin.ListTopics(request, timeout=seconds))
        return {topic.name: topic.partitions for topic in answer.topics}

    def produce(self, topic: str, value: Data, *, key: Data = None, headers: Headers = (),
                timestamp_ms: int | None = None, partition: int | None = None) -> Position:
        """Writes one record, once; returns when a majority of the replicas has synced it. See Message."""
        return self.produce_many(topic, [Message(value, key, headers, timestamp_ms, partition)])[0]

    def produce_many(self, topic: str, messages: Iterable[Message]) -> list[Position]:
        """The same in batches, which is much faster. It is not atomic: after an error some may be written."""
        return self._producer.send(topic, list(messages))

    def consume(self, topic: str, *, start: Start = "beginning", partitions: Sequence[int] | None = None,
                follow: bool = False) -> Generator[Record, None, None]:
        """The records from `start` to the present end, those of each partition in order; with `follow` without end.

        `start` is "beginning", "end", a time, or {partition: offset}, where missing partitions start at the beginning.
        """
        return Consumer(self._nodes, topic, start, partitions, follow).records()

    def end_offsets(self, topic: str) -> dict[int, int]:
        """{partition: the offset that its next record will have}"""
        return list_offsets(self._nodes, topic, range(len(self._nodes.describe(topic).partitions)))

    def commit(self, group: str, topic: str, offsets: Mapping[int, int]) -> None:
        """Stores {partition: the offset to read next} for a consumer group that has no members."""
        if not offsets:
            return
        request = group_pb2.CommitOffsetsRequest(group=group)
        for partition, offset in offsets.items():
            request.offsets.add(topic=topic, partition=partition, offset=offset)
        answer = self._nodes.call(lambda node, seconds: node.groups.CommitOffsets(request, timeout=seconds))
        if answer.failed:
            error = from_detail(answer.failed[0].error)
            error.maybe_done |= len(answer.failed) < len(offsets)
            raise error

    def committed(self, group: str, topic: str) -> dict[int, int]:
        """What the group has committed, in the form of `start`."""
        request = group_pb2.FetchOffsetsRequest(group=group)
        answer = self._nodes.call(lambda node, seconds: node.groups.FetchOffsets(request, timeout=seconds))
        return {one.partition: one.offset for one in answer.offsets if one.topic == topic and one.offset >= 0}
