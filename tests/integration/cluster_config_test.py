"""`jangada config` on real nodes: options take effect on all nodes without a restart, and outlast one."""

import socket

from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster


class OneNodeTest(ClusterCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(1))

    def test_a_mistake_gets_one_sentence_and_changes_nothing(self) -> None:
        for setting, sentence in {
                "shards=4": "shards needs a restart: change it in each node's configuration file",
                "log.levle=warn": "did you mean log.level?",
                "retention.ms=1": "jangada topic alter",
                "auto.create.topics.enable=false": "here the option is kafka.auto_create_topics",
                "log.retention.bytes=1": "--set retention.bytes=",
                "log.level=loud": "is none of trace",
                "log.level": "key=value",
                "kafka.default_partitions=0": "from 1 to 10000",
                "groups.max_session_timeout_ms=10": "change both in one command"}.items():
            self.refused(2, sentence, "config", "set", "groups.max_members=5", setting)
        self.refused(2, "there is no option", "config", "unset", "nonsense")
        self.assertNotIn("cluster", {option["source"] for option in self.json("config", "list")["options"]})

    def test_kafka_clients_and_metrics_follow(self) -> None:
        self.do("config", "set", "kafka.auto_create_topics=false", "kafka.default_partitions=3")
        self.assertIn("Unknown topic", self.run_kcat("-L", "-t", "asked"))
        self.do("config", "unset", "kafka.auto_create_topics")
        self.eventually(lambda: "with 3 partitions" in self.run_kcat("-L", "-t", "asked"), "a created topic")
        self.assertNotIn('partition="2"', self.metrics())
        self.do("config", "set", "metrics.per_partition=on", "kafka.max_connections=1")
        self.assertIn('partition="2"', self.metrics())
        for _ in range(2):
            self.enterContext(socket.create_connection(("127.0.0.1", self.cluster.port("kafka")), PATIENCE))
        self.await_log("refused Kafka connections")

    def test_a_running_coordinator_follows(self) -> None:
        self.do("topic", "create", "t")
        self.do("group", "reset-offsets", "g", "t", "--to", "end")
        self.do("config", "set", "groups.max_session_timeout_ms=7000")
        self.assertIn("Invalid session timeout", self.run_kcat("-G", "g", "-e", "-X", "session.timeout.ms=8000", "t"))


class ThreeNodesTest(ClusterCase):
    def value(self, node: int, key: str) -> str:
        options = self.json("cluster", "config", "--node", str(node), node=node)["options"]
        return str(next(option["value"] for option in options if option["key"] == key))

    def await_level(self, level: str) -> None:
        self.eventually(lambda: all(self.value(node, "log.level") == level for node in (1, 2, 3)), level)
        self.assertEqual(self.do("log-level").count(level), 3)

    def test_it_overrides_every_node_also_after_a_restart_until_it_is_unset(self) -> None:
        self.cluster = self.enterContext(new_cluster(3, "log.level=warn"))
        self.do("config", "set", "trash.min_free_bytes", "1KiB")
        self.cluster.kill(3)
        self.do("config", "set", "log.level=ERROR", node=2)
        self.cluster.stop(1)  # from a checkpoint
        self.cluster.kill(2)  # from its log
        self.cluster.start()
        self.await_level("error")
        self.assertEqual(self.value(3, "trash.min_free_bytes"), "1024")
        self.assertIn("set by `jangada config set`: trash.min_free_bytes, log.level\n", self.do("cluster", "config"))
        self.do("config", "unset", "log.level")
        self.await_level("warn")
        self.assertRegex(self.do("config", "list"), r"log.level +warn +node")
