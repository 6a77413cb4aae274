"""The option topics.default_retention_ms on real nodes, and what a node tells Kafka's clients of its settings."""

import confluent_kafka
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster
from tests.mirror.mirroring import Mirror, write_properties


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
