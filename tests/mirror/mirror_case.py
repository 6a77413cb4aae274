"""MirrorCase: a source of one node and a target of three, which the tests of a class share. Each test has topics and
groups whose names begin with its own."""

import json
import logging
import unittest
from typing import ClassVar

import confluent_kafka
import jangada

from tests.fixture.local_cluster import Cluster, wait_until
from tests.mirror.mirroring import PATIENCE, Mirror, write_properties

SETTINGS = ("groups.partitions=1", "transactions.partitions=1", "trash.min_free_bytes=0")
logging.getLogger("jangada").setLevel(logging.ERROR)


def kafka_settings(cluster):
    return {"bootstrap.servers": cluster.addresses("kafka"), "log_level": 0, "allow.auto.create.topics": False}


def causes(cluster):
    """By kind."""
    said = json.loads(cluster.run("status", "-o", "json", check=False) or '{"causes": []}')
    return {cause["kind"]: cause for cause in said["causes"]}


def eventually(condition, what):
    return wait_until(condition, PATIENCE, what, 0.1)


class MirrorCase(unittest.TestCase):
    source: ClassVar[Cluster]
    target: ClassVar[Cluster]

    @classmethod
    def setUpClass(cls):
        cls.source = cls.enterClassContext(Cluster(nodes=1, settings=SETTINGS))
        cls.target = cls.enterClassContext(Cluster(nodes=3, settings=SETTINGS))
        cls.there = cls.enterClassContext(jangada.Client(cls.source.addresses(), timeout=PATIENCE))
        cls.here = cls.enterClassContext(jangada.Client(cls.target.addresses(), timeout=PATIENCE))
        cls.properties = write_properties(cls.source.folder / "source.properties", cls.source.addresses("kafka"))

    def setUp(self):
        self.name = self._testMethodName.removeprefix("test_")[:40]

    def mirror(self, *options):
        return Mirror(self.target, self.properties, f"{self.name}.*", *options)

    def fill(self, count, topic=None, partition=0, client=None, text="record"):
        messages = [jangada.Message(f"{text} {i}", key=str(i), partition=partition) for i in range(count)]
        (client or self.there).produce_many(topic or self.name, messages)

    def ends(self, *topics, client=None):
        client = client or self.there
        return {(topic, partition): end for topic in topics or [self.name]
                for partition, end in client.end_offsets(topic, isolation="read_uncommitted").items()}

    def assert_equal_records(self, *topics):
        def read(client, topic):
            return sorted(client.consume(topic), key=lambda record: (record.partition, record.offset))
        for topic in topics or [self.name]:
            self.assertEqual(read(self.here, topic), read(self.there, topic), topic)

    def transactional_producer(self, cluster=None, name="writer"):
        producer = confluent_kafka.Producer({**kafka_settings(cluster or self.source),
                                             "transactional.id": f"{self.name}-{name}"})
        producer.init_transactions(PATIENCE)
        return producer

    def refusal(self, done, code=5):
        """What a command that has failed says."""
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr
