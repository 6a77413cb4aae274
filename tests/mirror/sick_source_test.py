"""A source that is half sick: one of its brokers is cut off and does not know it, or it has lost its newest records."""

import json
import unittest

import confluent_kafka
import jangada

from tests.fixture.local_cluster import Cluster
from tests.mirror.mirror_case import SETTINGS, causes, eventually, kafka_settings
from tests.mirror.mirroring import PATIENCE, Mirror, write_properties
from tests.mirror.sick_cluster import SickCluster

TOPIC, GROUP = "payments", "billing"
WHERE = (TOPIC, 0)


class SickSourceCase(unittest.TestCase):
    def begin(self, nodes: int, *topic_options: str) -> None:
        """The mirror is given only node 1, which leads all partitions."""
        self.source = self.enterContext(SickCluster(nodes, SETTINGS))
        self.target = self.enterContext(Cluster(nodes=1, settings=SETTINGS))
        self.replicas = ",".join(map(str, self.source.members))
        self.source.run("topic", "create", TOPIC, "--assignment", self.replicas, *topic_options)
        properties = write_properties(self.source.folder / "source.properties", self.source.brokers[1].address)
        self.mirror = Mirror(self.target, properties, ".*")

    def write(self, keys: range, value: str = "paid") -> None:
        with jangada.Client(self.source.addresses(), timeout=PATIENCE) as client:
            client.produce_many(TOPIC, [jangada.Message(value, key=str(key)) for key in keys])

    def commit(self, cluster: Cluster, offset: int, epoch: int = -1, group: str = GROUP) -> None:
        """Through Kafka's protocol, which takes any offset and an epoch."""
        consumer = confluent_kafka.Consumer({**kafka_settings(cluster), "group.id": group})
        consumer.commit(offsets=[confluent_kafka.TopicPartition(TOPIC, 0, offset, leader_epoch=epoch)],
                        asynchronous=False)
        consumer.close()

    def offset_here(self, group: str = GROUP) -> int | None:
        with jangada.Client(self.target.addresses(), timeout=PATIENCE) as client:
            return client.committed(group, TOPIC).get(0) if TOPIC in client.topics() else None

    def refusal(self, name: str, *words: str) -> str:
        done = self.mirror.command(name, *words)
        self.assertNotEqual(done.returncode, 0, done)
        return done.stdout + done.stderr


class CutOffBrokerTest(SickSourceCase):
    def setUp(self) -> None:
        self.begin(3)
        self.write(range(10))
        self.commit_at_source(10)
        self.source.run("partition", "move", "__consumer_offsets", "0", "--replicas", self.replicas, "--wait", "--yes")
        eventually(lambda: self.source.leaders(TOPIC) == self.source.leaders("__consumer_offsets") == {0: 1}, "node 1")

    def commit_at_source(self, offset: int) -> None:
        with jangada.Client(self.source.addresses(), timeout=PATIENCE) as client:
            client.commit(GROUP, TOPIC, {0: offset})

    def test_the_mirror_follows_the_new_leader_coordinator_and_settings(self) -> None:
        with self.mirror:
            eventually(lambda: self.offset_here() == 10, "the first offset")
            self.source.cut_off(1, like_kafka=True)
            self.write(range(20))
            self.commit_at_source(30)
            self.source.run("topic", "alter", TOPIC, "--set", "retention.ms=30d")
            self.source.run("topic", "create", "refunds")
            self.mirror.await_ends({WHERE: 30, ("refunds", 0): 0})
            eventually(lambda: self.offset_here() == 30, "the offset to follow")
            self.assertEqual(self.mirror.json("verify")["records"], 30)
            self.mirror.promote()
        self.assertEqual(self.offset_here(), 30)
        self.assertEqual(json.loads(self.target.run("topic", "describe", TOPIC, "-o", "json"))["configs"],
                         {"retention.ms": "2592000000"})

    def test_a_leader_that_was_replaced_proves_neither_an_end_nor_a_divergence(self) -> None:
        def reach_others(are_reachable: bool) -> None:
            for number in (2, 3):
                self.source.brokers[number].is_reachable = are_reachable
        with self.mirror:
            eventually(lambda: self.offset_here() == 10, "the first offset")
        self.source.cut_off(1, like_kafka=True)
        self.write(range(20))
        self.assertIn("lacks the offsets from 10 to 29", self.refusal("promote", "--quiet", "0s", "--wait", "0s"))
        reach_others(False)
        self.assertIn("is not confirmed", self.refusal("promote", "--quiet", "0s", "--wait", "0s", "--groups", ""))
        with self.assertRaisesRegex(RuntimeError, "is not confirmed"):
            self.target.run("mirror", "verify", *self.mirror.source, "--timeout", "5")
        reach_others(True)
        with self.mirror:
            self.mirror.await_ends({WHERE: 30})
            reach_others(False)
            self.assertIn("seems to differ from the copy, but", self.mirror.await_stop(TOPIC))
            reach_others(True)
            self.write(range(5))
            self.mirror.await_ends({WHERE: 35})
            self.mirror.promote()


class LostEndTest(SickSourceCase):
    def diverge(self) -> None:
        """The copy has 15 records, and the source others from offset 10 on."""
        self.begin(1, "--set", "cleanup.policy=compact")
        self.write(range(10))
        self.source.save_disks()
        self.write(range(10, 15), "lost")
        with self.mirror:
            self.mirror.await_ends({WHERE: 15})
        self.source.lose_all_since_saving()
        self.write(range(20, 25))

    def assert_remembered(self) -> None:
        """Compaction removes the source's records that differ, and the copy's node starts from its checkpoint."""
        def is_compacted() -> bool:
            self.write(range(20, 25))
            self.source.run("topic", "compact", TOPIC, "--wait")
            with jangada.Client(self.source.addresses(), timeout=PATIENCE) as client:
                return all(record.offset not in range(10, 15) for record in client.consume(TOPIC))
        eventually(is_compacted, "the source to compact")
        self.target.restart(1)
        eventually(lambda: "mirror_stopped" in causes(self.target), "status to name the stop")
        logged = len(self.mirror.log())
        with self.mirror:
            eventually(lambda: "has stopped: the source has diverged" in self.mirror.log()[logged:], "a new stop")
            self.assertIn("has diverged", self.refusal("promote"))
            self.refusal("verify")
        self.assertEqual(self.mirror.partitions()[WHERE]["end_offset"], 15)
        self.assertIn("has diverged", self.target.run("mirror", "promote", "--source-lost", "--topics", ".*", "--yes"))
        self.target.run("produce", TOPIC, "--key", "k", "--value", "goes on here")

    def test_a_divergence_that_the_mirror_has_found_is_remembered(self) -> None:
        self.diverge()
        with self.mirror:
            self.assertIn("has diverged at offset 14", self.mirror.await_stop(TOPIC))
        self.assert_remembered()

    def test_a_divergence_that_verify_has_found_is_remembered(self) -> None:
        self.diverge()
        self.assertIn("at offset 10: the records differ", self.refusal("verify"))
        self.assert_remembered()

    def test_a_resting_group_goes_back_to_where_the_epoch_of_its_commit_ends(self) -> None:
        """The commits are what an unclean election leaves: one names an offset that its epoch no longer has."""
        self.begin(1)
        self.write(range(10))
        reader = confluent_kafka.Consumer({**kafka_settings(self.source), "group.id": "reader"})
        reader.assign([confluent_kafka.TopicPartition(TOPIC, 0, 0)])
        message = reader.poll(PATIENCE)
        assert message is not None
        epoch = message.leader_epoch()
        assert epoch is not None
        reader.close()
        self.source.restart(1)
        self.write(range(10))
        self.commit(self.source, 15, epoch)
        self.commit(self.source, 7, epoch, "earlier")
        self.commit(self.source, 15, group="without-epoch")
        with self.mirror:
            self.assertEqual(eventually(self.offset_here, "the offset"), 10)
            (note,) = self.mirror.promote()["notes"]
        self.assertIn(f"group '{GROUP}' goes back from offset 15 to 10", note)
        self.assertEqual([self.offset_here(group) for group in (GROUP, "earlier", "without-epoch")], [10, 7, 15])

    def test_a_group_beyond_the_end_is_refused_unless_it_is_so_at_the_source(self) -> None:
        self.begin(1)
        self.write(range(10))
        self.commit(self.source, 50, group="ahead-at-both")
        with self.mirror:
            eventually(lambda: self.offset_here("ahead-at-both") == 50, "the offset")
            self.commit(self.target, 30)
            for command in (["verify"], ["promote", "--quiet", "0s"]):
                said = self.refusal(*command)
                self.assertIn(f"group '{GROUP}' has offset 30 in {TOPIC}/0, beyond the copy's end at 10", said)
                self.assertNotIn("ahead-at-both", said)
            self.target.run("group", "delete", GROUP, "--yes")
            self.mirror.json("verify")
            self.mirror.promote()
