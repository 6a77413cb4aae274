"""Three real brokers of Kafka are mirrored. The only one that the mirror was given loses its links to the other two,
while clients still reach it, so it goes on naming itself as leader and coordinator. The mirror must follow the new
leaders, and `promote` must not pass before it has. mirror.py starts this with the Python clients' interpreter and the
folder of Kafka's jars. Exit: 0, or 1 with the finding.
"""

import contextlib
import functools
import json
import pathlib
import sys
import tempfile
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.bench import rival_kafka
from tests.fixture.harness import say
from tests.fixture.local_cluster import Cluster, free_offset, listens, wait_until
from tests.interop import kafka_in_use
from tests.interop.kafka_in_use import PARTITIONS, Settings
from tests.interop.program import Failed
from tests.mirror.links import PeerLinks
from tests.mirror.mirroring import PATIENCE, Mirror, write_properties

TOPIC = "payments"
GROUPS = [f"billing-{number}" for number in range(6)]  # spread over the coordinators
RECORDS = 100  # of each partition, before the cut and after it


class CuttableKafka(rival_kafka.Kafka):
    """Its brokers and controllers reach each other through relays."""

    def __init__(self, folder: pathlib.Path, jars: pathlib.Path) -> None:
        super().__init__([folder / "kafka"], free_offset(3), jars, folder)
        self.peers = PeerLinks()
        self._controllers = {node: self.peers.to(node, port) for node, port in self.controller_ports.items()}
        voters = ",".join(f"{node}@127.0.0.1:{port}" for node, port in self._controllers.items())
        self.more_settings += [f"controller.quorum.voters={voters}", "offsets.topic.num.partitions=3"]

    def _listeners(self, node: int) -> str:
        clients, replication = f"PLAINTEXT://127.0.0.1:{self.ports[node - 1]}", self.replication_ports[node]
        return (f"listeners={clients},NODES://127.0.0.1:{replication},"
                f"CONTROLLER://127.0.0.1:{self.controller_ports[node]}\n"
                f"advertised.listeners={clients},NODES://127.0.0.1:{self.peers.to(node, replication)},"
                f"CONTROLLER://127.0.0.1:{self._controllers[node]}\n"
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
                "inter.broker.listener.name=NODES\n")

    def client(self, *nodes: int) -> dict[str, Any]:
        return {"bootstrap.servers": ",".join(f"127.0.0.1:{self.ports[node - 1]}" for node in nodes), "log_level": 0}

    def leaders_named_by(self, node: int) -> set[int]:
        """librdkafka asks any broker that it knows, so new clients ask until that one has answered."""
        with contextlib.suppress(KafkaException, KeyError):
            for _ in range(100):
                answer = AdminClient(self.client(node)).list_topics(timeout=PATIENCE)
                if answer.orig_broker_id == node:
                    return {one.leader for one in answer.topics[TOPIC].partitions.values()}
        return {-1}


def work(settings: Settings, end: int) -> None:
    """Fills each partition up to `end`, and has all groups commit that."""
    producer = Producer({**settings, "enable.idempotence": True})
    for partition in range(PARTITIONS):
        for offset in range(end - RECORDS, end):
            producer.produce(TOPIC, str(offset), partition=partition)
    if producer.flush(PATIENCE):
        raise Failed("Kafka has not taken the records")

    def commits(consumer: Consumer) -> bool:
        with contextlib.suppress(KafkaException):  # its coordinator may still be loading
            consumer.commit(offsets=[TopicPartition(TOPIC, one, end) for one in range(PARTITIONS)], asynchronous=False)
            return True
        return False
    for group in GROUPS:
        with contextlib.closing(Consumer({**settings, "group.id": group})) as consumer:
            wait_until(functools.partial(commits, consumer), PATIENCE, f"{group} to commit", 0.5)


def await_copy(mirror: Mirror, end: int) -> None:
    def has_offsets(group: str) -> bool:
        lines = mirror.target.run("mirror", "offsets", group, check=False).splitlines()
        return lines == [f"{TOPIC},{partition},{end}" for partition in range(PARTITIONS)]
    mirror.await_ends({(TOPIC, partition): end for partition in range(PARTITIONS)})
    wait_until(lambda: all(map(has_offsets, GROUPS)), PATIENCE, f"the groups to reach offset {end}", 0.5)


def play(kafka: CuttableKafka, mirror: Mirror) -> None:
    wait_until(lambda: all(map(listens, kafka.ports)), 3 * PATIENCE, "Kafka to listen", 0.5)
    wait_until(lambda: len(AdminClient(kafka.client(1)).list_topics(timeout=PATIENCE).brokers) == 3, PATIENCE,
               "three brokers", 0.5)
    admin = AdminClient(kafka.client(1, 2, 3))
    replicas = [[1, 2, 3], *[[2, 3, 1]] * (PARTITIONS - 1)]
    admin.create_topics([NewTopic(TOPIC, PARTITIONS, replica_assignment=replicas)])[TOPIC].result(PATIENCE)
    work(kafka.client(1, 2, 3), RECORDS)
    with mirror:
        await_copy(mirror, RECORDS)
        kafka.peers.cut_off(1, kafka.processes[1].pid)
        wait_until(lambda: kafka.leaders_named_by(2) | kafka.leaders_named_by(3) <= {2, 3}, PATIENCE, "new leaders", 1)
        work(kafka.client(2, 3), 2 * RECORDS)
        await_copy(mirror, 2 * RECORDS)
    work(kafka.client(2, 3), 3 * RECORDS)
    if (early := mirror.command("promote", "--quiet", "0s", "--wait", "0s")).returncode != 5:
        raise Failed(f"promote has not refused a copy that lacks records: {early}")
    with mirror:
        await_copy(mirror, 3 * RECORDS)
        say(json.dumps({"verified": mirror.json("verify")["records"], **mirror.promote()}))
    here = {"bootstrap.servers": mirror.target.addresses("kafka"), "log_level": 0}
    if kafka_in_use.read(here, [TOPIC]) != kafka_in_use.read(kafka.client(2, 3), [TOPIC]):
        raise Failed("the promoted topic differs from Kafka's")
    if 1 not in kafka.leaders_named_by(1):
        raise Failed("broker 1 does not name itself as a leader, so nothing was shown")


def main(jars: pathlib.Path) -> None:
    with (tempfile.TemporaryDirectory(prefix="jangada-interop-") as name,
          CuttableKafka(pathlib.Path(name), jars) as kafka, contextlib.closing(kafka.peers),
          Cluster(nodes=1) as target):
        kafka.start()
        source = write_properties(pathlib.Path(name) / "kafka.properties", f"127.0.0.1:{kafka.ports[0]}")
        play(kafka, Mirror(target, source, ".*"))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
