"""The option topics.default_retention_ms on real nodes, and what a node tells Kafka's clients of its settings."""

import confluent_kafka
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.integration.cli_harness import Cli
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster
from tests.mirror.mirroring import Mirror, write_properties
from tests.server.console.console_client import Client


class DefaultRetentionTest(ClusterCase):
    def retention(self, topic: str) -> str | None:
        return dict(self.json("topic", "describe", topic)["configs"]).get("retention.ms")

    def node_configs(self, admin: AdminClient, node: int) -> dict[str, str]:
        asked = ConfigResource("broker", str(node))
        return {name: row.value for name, row in admin.describe_configs([asked])[asked].result(PATIENCE).items()}

    def test_only_new_topics_that_set_none_get_it(self) -> None:
        self.cluster = self.enterContext(new_cluster(1))
        kafka = {"bootstrap.servers": self.cluster.addresses("kafka")}
        admin = AdminClient(kafka)
        self.do("topic", "create", "existing")
        self.assertEqual(self.node_configs(admin, 1)["log.retention.ms"], "604800000")
        self.do("config", "set", "topics.default_retention_ms=-1")
        self.do("topic", "create", "by-grpc")
        self.do("topic", "create", "own", "--set", "retention.ms=5000")
        admin.create_topics([NewTopic("by-kafka", 1)])["by-kafka"].result(PATIENCE)
        producer = confluent_kafka.Producer(kafka)
        producer.produce("by-use", b"record")
        self.assertEqual(producer.flush(PATIENCE), 0)
        self.do("group", "reset-offsets", "readers", "existing", "--to", "end")
        expected = {"existing": None, "by-grpc": "-1", "own": "5000", "by-kafka": "-1", "by-use": "-1",
                    "__consumer_offsets": None}
        self.assertEqual({topic: self.retention(topic) for topic in expected}, expected)
        self.assertEqual(self.node_configs(admin, 1)["log.retention.ms"], "-1")
        self.do("config", "unset", "topics.default_retention_ms")
        self.do("topic", "create", "later")
        self.assertEqual((self.retention("later"), self.retention("by-grpc")), (None, "-1"))

    def test_a_reset_leads_to_it_through_every_api(self) -> None:
        self.cluster = self.enterContext(new_cluster(1))
        self.do("config", "set", "topics.default_retention_ms=-1")
        admin = AdminClient({"bootstrap.servers": self.cluster.addresses("kafka")})
        topic = ConfigResource("topic", "events")
        deletion = ConfigEntry("retention.ms", None, incremental_operation=AlterConfigOpType.DELETE)
        resets = {
            "AlterConfigs": lambda: admin.alter_configs(
                [ConfigResource("topic", "events", {"max.message.bytes": "2000000"})])[topic].result(PATIENCE),
            "IncrementalAlterConfigs": lambda: admin.incremental_alter_configs(
                [ConfigResource("topic", "events", incremental_configs=[deletion])])[topic].result(PATIENCE),
            "gRPC": lambda: Client(self.cluster.port("http")).call("Admin/AlterTopicConfigs", topic="events",
                                                                   reset=["retention.ms"]),
            "command line": lambda: self.do("topic", "alter", "events", "--reset", "retention.ms")}
        self.do("topic", "create", "events")
        for api, reset in resets.items():
            with self.subTest(api):
                self.do("topic", "alter", "events", "--set", "retention.ms=5000")
                reset()
                self.assertEqual(self.retention("events"), "-1")
        self.do("topic", "alter", "events", "--set", "retention.ms=5000")
        described = admin.describe_configs([topic])[topic].result(PATIENCE)["retention.ms"]
        self.assertEqual((described.value, described.synonyms["log.retention.ms"].value), ("5000", "-1"))
        self.do("config", "unset", "topics.default_retention_ms")
        resets["gRPC"]()
        self.assertIsNone(self.retention("events"))

    def test_the_question_before_a_reset_goes_by_it(self) -> None:
        cluster = self.cluster = self.enterContext(ClosedCluster(nodes=1))
        cluster.run("topic", "create", "events", "--set", "retention.ms=30d")
        cluster.run("produce", "events", "--value", "record")
        owner = cluster.user("owner")
        cluster.allow(owner, "--topic", "events", "--operation", "all")

        def answer_no(who: Identity) -> str:
            words = [*who.options(), "topic", "alter", "events", "--reset", "retention.ms"]
            return str(Cli(cluster.address(1)).on_a_terminal(*words, typed=b"n\n").out)
        cluster.run("config", "set", "topics.default_retention_ms=7")
        self.assertIn("the last 7ms, and delete about 1 of its 1 record", answer_no(cluster.admin))
        self.assertIn("the last 7ms, and delete about 1 of its 1 record", answer_no(owner))
        for who in (cluster.admin, owner):  # without a terminal
            self.assertIn("--yes", Cli(cluster.address(1)).run(*who.options(), "topic", "alter", "events", "--reset",
                                                               "retention.ms").err)
        cluster.run("config", "set", "topics.default_retention_ms=-1")
        self.assertIn("back to its default", answer_no(cluster.admin))

    def test_a_mirrored_topic_does_not_get_it(self) -> None:
        source = self.enterContext(new_cluster(1))
        self.cluster = self.enterContext(new_cluster(1, "topics.default_retention_ms=1000"))
        source.run("produce", "orders", "--create", "--value", "record")
        properties = write_properties(source.folder / "source.properties", source.addresses("kafka"))
        with Mirror(self.cluster, properties, "orders") as mirror:
            mirror.await_ends({("orders", 0): 1})
        self.assertIsNone(self.retention("orders"))

    def test_a_node_describes_its_advertised_listeners(self) -> None:
        self.cluster = new_cluster(1)
        self.addCleanup(self.cluster.__exit__)
        second = self.cluster.port("kafka") + 1
        self.cluster.start(settings=[f"kafka.listeners=OUTSIDE=PLAINTEXT://127.0.0.1:{second}/localhost:{second}"])
        admin = AdminClient({"bootstrap.servers": self.cluster.addresses("kafka")})
        self.assertEqual(self.node_configs(admin, 1).get("advertised.listeners"),
                         f"DEFAULT://{self.cluster.addresses('kafka')},OUTSIDE://localhost:{second}")
