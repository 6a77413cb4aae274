"""Two mirrors that point at each other, as services that nobody stops."""

import unittest

import jangada

from tests.fixture.local_cluster import Cluster
from tests.mirror.mirror_case import SETTINGS, causes, eventually
from tests.mirror.mirroring import PATIENCE, Mirror, write_properties

TOPIC, GROUP = "payments", "billing"


def client_of(cluster: Cluster) -> jangada.Client:
    return jangada.Client(cluster.addresses(), timeout=PATIENCE)


def mirror_of(source: Cluster, target: Cluster) -> Mirror:
    return Mirror(target, write_properties(source.folder / "source.properties", source.addresses("kafka")), ".*")


def work(cluster: Cluster, count: int) -> None:
    """Writes records, and commits the offset behind them."""
    with client_of(cluster) as client:
        client.commit(GROUP, TOPIC, {0: client.produce_many(TOPIC, [jangada.Message("paid")] * count)[-1].offset + 1})


def offset_at(cluster: Cluster) -> int | None:
    with client_of(cluster) as client:
        return client.committed(GROUP, TOPIC).get(0) if TOPIC in client.topics() else None


class BothWaysTest(unittest.TestCase):
    def setUp(self) -> None:
        self.old, self.new = (self.enterContext(Cluster(nodes=1, settings=SETTINGS)) for _ in range(2))
        self.old.run("topic", "create", TOPIC)
        work(self.old, 10)
        self.forth, self.back = self.enterContext(mirror_of(self.old, self.new)), mirror_of(self.new, self.old)
        eventually(lambda: offset_at(self.new) == 10, "the first offset")

    def await_round(self, source: Cluster, mirror: Mirror, topic: str) -> None:
        """Until the mirror has read topics and groups anew, and written them."""
        source.run("topic", "create", topic)
        with client_of(source) as there, client_of(mirror.target) as here:
            there.commit("witness", topic, {0: 0})
            eventually(lambda: topic in here.topics() and here.committed("witness", topic), "a round")

    def test_an_old_reading_of_the_groups_does_not_outlive_a_demotion(self) -> None:
        self.new.run("mirror", "promote", "--source-lost", "--topics", ".*", "--yes")
        self.old.run("topic", "delete", TOPIC, "--yes")
        with self.back:
            eventually(lambda: offset_at(self.old) == 10, "the copy on the way back")
            self.await_round(self.new, self.back, "first")  # by now the first mirror has read the offset 10
            work(self.new, 90)
            eventually(lambda: offset_at(self.old) == 100, "the offset to follow")
            self.new.run("mirror", "demote", "--topics", ".*", "--yes")
            self.await_round(self.old, self.forth, "second")
            self.assertEqual((offset_at(self.old), offset_at(self.new)), (100, 100))
            self.assertEqual(self.back.promote("--exclude", "second")["notes"], [])
        self.assertEqual(offset_at(self.old), 100)

    def test_a_demoted_topic_does_not_follow_its_lagging_standby(self) -> None:
        self.forth.stop()
        work(self.old, 90)
        self.old.run("mirror", "demote", "--topics", ".*", "--yes")
        with self.back:
            self.await_round(self.new, self.back, "other")
            self.assertEqual(offset_at(self.old), 100)
            self.forth.start()
            self.assertEqual(self.forth.promote("--exclude", "other")["notes"], [])
            self.assertEqual(offset_at(self.new), 100)
            work(self.new, 5)
            eventually(lambda: offset_at(self.old) == 105, "the way back")
            self.assertNotIn("diverged", self.back.log())
            self.assertEqual({"mirror_stopped"} & (causes(self.old).keys() | causes(self.new).keys()), set())

    def test_of_two_demoted_topics_the_later_one_is_the_source(self) -> None:
        self.old.run("mirror", "demote", "--topics", ".*", "--yes")
        self.await_round(self.old, self.forth, "first")
        self.forth.promote()
        work(self.new, 90)
        self.new.run("mirror", "demote", "--topics", TOPIC, "--yes")
        self.await_round(self.old, self.forth, "second")
        self.assertEqual(offset_at(self.new), 100)
        with self.back:
            eventually(lambda: offset_at(self.old) == 100, "the way back")

    def test_a_deleted_topic_does_not_come_back_from_its_copy(self) -> None:
        with self.back:
            self.old.run("topic", "delete", TOPIC, "--yes")
            self.await_round(self.new, self.back, "other")
        with client_of(self.old) as client:
            self.assertNotIn(TOPIC, client.topics())
