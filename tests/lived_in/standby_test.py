"""The lived-in cluster is mirrored into a standby, hands over, and takes over again: docs/operate/mirroring.md."""

import contextlib
import json

from tests.fixture.closed_cluster import Identity
from tests.fixture.local_cluster import Cluster
from tests.lived_in.cluster import SETTINGS
from tests.lived_in.comparison import compare
from tests.lived_in.connection import Connection
from tests.lived_in.feature import expect_no_findings
from tests.lived_in.features.mirrors import DEMOTED
from tests.lived_in.features.orders import ORDERS
from tests.lived_in.features.queues import IDLE
from tests.lived_in.procedures import ProcedureCase, restart
from tests.lived_in.producers import KafkaProducer
from tests.lived_in.readers import read_with_kafka, read_with_python
from tests.mirror.mirroring import Mirror, write_properties

TOPICS = "shop[.].*"


def offsets_of_groups(cluster):
    def said(*words):
        return json.loads(cluster.run("group", *words, "-o", "json"))
    return {(group["group"], one["topic"], one["partition"]): one["committed"] for group in said("list")["groups"]
            for one in said("describe", group["group"])["partitions"] if one["committed"] is not None}


def settings_of_queue(cluster):
    return json.loads(cluster.run("queue", "describe", IDLE, "-o", "json"))["settings"]


class StandbyTest(ProcedureCase):
    def cut_over(self, mirror, source):
        """A compacted copy that was behind for long must be verified once it has caught up."""
        with source.python() as client:
            mirror.await_ends({(topic, partition): end for topic in self.cluster.history.topics
                               for partition, end in client.end_offsets(topic).items()})
        self.assertTrue(mirror.json("verify")["equal"])
        mirror.promote("--allow-undrained-queues")  # the idle queue keeps a dead and a delayed job

    def test_there_and_back(self):
        home = self.cluster
        standby = self.enterContext(Cluster(settings=SETTINGS))
        away = Connection(standby.addresses("kafka"), standby.addresses(), Identity())
        from_home = write_properties(home.folder / "home.properties", home.addresses("kafka"), home.admin.librdkafka())
        from_standby = write_properties(home.folder / "standby.properties", standby.addresses("kafka"))
        with contextlib.ExitStack() as stopped:
            with Mirror(standby, from_home, TOPICS) as mirror:
                restart(home, 1)
                standby.restart(2)
                stopped.enter_context(home.at_rest())
                home.do("mirror", "demote", "--topics", TOPICS)
                self.cut_over(mirror, home.connection())
                self.assertEqual(offsets_of_groups(standby), offsets_of_groups(home))
                self.assertEqual(settings_of_queue(standby), settings_of_queue(home))
            for stored in (read_with_python(away, home.history.topics), read_with_kafka(away, home.history.topics)):
                expect_no_findings(compare(home.history, stored), "the standby")

            with Mirror(home, from_standby, TOPICS) as back:
                with contextlib.closing(KafkaProducer(home.history, away, "away")) as producer:
                    for number in range(100):
                        producer.send(ORDERS, 0, b"%d" % number, b"written at the standby")
                    producer.flush()
                standby.run("mirror", "demote", "--topics", TOPICS, "--yes")
                self.cut_over(back, away)
            home.do("mirror", "demote", "--topics", DEMOTED)
