"""SickCluster: a mirror's source of which a node can be cut off from its peers, or that can lose its newest records."""

import contextlib
import json
import subprocess
import uuid
from collections.abc import Sequence

import grpc
from jangada.v1 import admin_pb2, admin_pb2_grpc, common_pb2, log_pb2, log_pb2_grpc

from tests.fixture.local_cluster import Cluster, wait_until
from tests.mirror.links import PeerLinks
from tests.mirror.mirroring import PATIENCE
from tests.mirror.stale_broker import FrozenLog, StaleBroker


def read_log(channel: grpc.Channel, topic: admin_pb2.Topic, partition: int) -> FrozenLog:
    stub = log_pb2_grpc.LogStub(channel)
    query = log_pb2.ListOffsetsRequest.Query(topic=topic.name, partition=partition, at=log_pb2.OFFSET_AT_EARLIEST)
    start = stub.ListOffsets(log_pb2.ListOffsetsRequest(queries=[query]), timeout=PATIENCE).answers[0].offset
    fetched = stub.Fetch(log_pb2.FetchRequest(topic=topic.name, partition=partition, offset=start,
                                              format=common_pb2.RECORD_FORMAT_BATCHES,
                                              isolation=common_pb2.ISOLATION_READ_COMMITTED), timeout=PATIENCE)
    return FrozenLog(topic.name, uuid.UUID(topic.topic_id).bytes, partition, start, fetched.high_watermark,
                     list(fetched.batches))


class SickCluster(Cluster):
    def __init__(self, nodes: int = 3, settings: Sequence[str] = ()) -> None:
        super().__init__(nodes=nodes, settings=settings)
        self.cut: int | None = None  # the node that is cut off
        self.brokers = {number: StaleBroker(self.port("kafka", number)) for number in self.members}
        self._links = PeerLinks()
        self._peers = {number: f"127.0.0.1:{self._links.to(number, self.port('peer', number))}"
                       for number in self.members}

    def __exit__(self, *reasons: object) -> None:
        try:
            self.heal()
            super().__exit__(*reasons)
        finally:
            self._links.close()
            for broker in self.brokers.values():
                broker.close()

    def settings_of(self, number: int) -> list[str]:
        founders = ",".join(f"{one}@{address}" for one, address in self._peers.items())
        return [*self.settings, f"cluster.seed_nodes={founders}", f"peer.advertised={self._peers[number]}",
                f"kafka.advertised={self.brokers[number].address}"]

    def sound_nodes(self) -> list[int]:
        return [number for number in self.members if number != self.cut]

    def addresses(self, listener: str = "grpc") -> str:
        """Only Kafka's clients are given the node that is cut off."""
        if listener == "kafka":
            return ",".join(broker.address for broker in self.brokers.values())
        return ",".join(self.address(number, listener) for number in self.sound_nodes())

    def cut_off(self, number: int, *, like_kafka: bool) -> None:
        """Returns once the others have dropped it. `like_kafka`: see StaleBroker. Nobody may write meanwhile."""
        def read_logs() -> list[list[FrozenLog]]:
            with contextlib.suppress(grpc.RpcError):  # a leader is changing
                return [self._logs_led_by(number) if like_kafka else []]
            return []
        (logs,) = wait_until(read_logs, PATIENCE, f"the logs of node {number}", 0.2)
        self.cut = number
        if like_kafka:
            self.brokers[number].freeze(logs, self.port("kafka", self.sound_nodes()[0]))
        self._links.cut_off(number, self.pid(number))

        def has_dropped_it(node: int) -> bool:
            status = json.loads(self.run("cluster", "status", "-o", "json", node=node, check=False) or "{}")
            return (status.get("controller") in self.sound_nodes()
                    and [one["node"] for one in status["nodes"] if one["live"]] == self.sound_nodes())
        wait_until(lambda: all(map(has_dropped_it, self.sound_nodes())), PATIENCE, f"node {number} to be dropped", 0.2)

    def heal(self) -> None:
        self.cut = None
        self._links.heal()
        for broker in self.brokers.values():
            broker.thaw()

    def save_disks(self) -> None:
        """All nodes restart for it."""
        self.stop()
        for node in self.members.values():
            subprocess.run(["cp", "-a", "--sparse=always", node.data, node.folder / "saved"], check=True)
        self.start()

    def lose_all_since_saving(self) -> None:
        """As after an unclean election, new records get the offsets of the lost ones."""
        self.kill(*self.members)
        self.wipe(*self.members)
        for node in self.members.values():
            (node.folder / "saved").rename(node.data)
        self.start()

    def _logs_led_by(self, number: int) -> list[FrozenLog]:
        logs = []
        with grpc.insecure_channel(self.address(number), [("grpc.enable_http_proxy", 0)]) as channel:
            described = admin_pb2_grpc.AdminStub(channel).DescribeTopics(admin_pb2.DescribeTopicsRequest(),
                                                                         timeout=PATIENCE)
            for topic in (one for one in described.topics if not one.name.startswith("__")):
                logs += [read_log(channel, topic, index) for index, partition in enumerate(topic.partitions)
                         if partition.leader_node_id == number]
        return logs
