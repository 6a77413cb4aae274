"""The checks and estimates that the node makes for every gRPC client, and how the command line uses them."""

import base64
import contextlib
import json
import struct
from typing import Any

from tests.integration.cli_harness import Cli
from tests.integration.rules_case import RulesCase, hours_ago
from tests.neighbours.kafka_wire import KafkaWire, frame, text
from tests.server.grpc.raw_client import RawClient

DENY = {"permission": "DENY", "principal": "User:ana", "host": "*", "operation": "ALL", "resource_type": "TOPIC",
        "pattern_type": "LITERAL", "resource_name": "hr"}
PASSWORD = {"password": base64.b64encode(b"secret").decode()}
KEY = "aw=="
ONE = struct.pack(">i", 1)  # the length of an array in Kafka's protocol


def compact(data: bytes) -> bytes:
    return bytes([len(data) + 1]) + data


class NodeRulesTest(RulesCase):
    def refused(self, sentence: str, method: str, **request: Any) -> None:
        call = self.admin.open(method).send(**request).half_close()
        self.assertEqual(call.end(), "INVALID_ARGUMENT", request)
        self.assertIn(sentence, call.detail().message)

    def warnings(self, method: str, client: RawClient | None = None, **change: Any) -> str:
        answer = (client or self.admin).call(f"Preview/{method}", change=change)
        return " ".join(warning.text for warning in answer.warnings)

    def ask_kafka(self, key: int, version: int, body: bytes) -> None:
        with contextlib.closing(KafkaWire(self.cluster.port("kafka"), self.cluster.admin)) as wire:
            self.assertIsNotNone(wire.ask(frame(key, version, body)))

    def causes(self) -> dict[str, str]:
        return {cause.kind: cause.text for cause in self.admin.call("ClusterStatus/GetStatus").causes}

    def test_an_acl_that_can_match_nothing_is_refused(self) -> None:
        for sentence, fields in (("'hr.*' is not a pattern", {"resource_name": "hr.*"}),
                                 ("'*' is not a pattern", {"resource_name": "*", "pattern_type": "PREFIXED"}),
                                 ("no topic can be named", {"resource_name": "h r"}),
                                 ("is blank", {"principal": "User:"}),
                                 ("ends with a blank", {"principal": "User:ana "}),
                                 ("leave out 'user:'", {"principal": "User:user:ana"}),
                                 ("write User:NAME", {"principal": "user:ana"}),
                                 ("is no pattern", {"principal": "User:an*"}),
                                 ("no client has the host", {"host": "db.example.com"}),
                                 ("no operation on a group", {"resource_type": "GROUP", "operation": "WRITE"})):
            for permission in ("DENY", "ALLOW"):
                with self.subTest(permission, **fields):
                    self.refused(sentence, "Security/CreateAcls", acls=[{**DENY, **fields, "permission": permission}])
        # The provider may be configured later.
        self.admin.call("Security/CreateAcls", acls=[{**DENY, "principal": "Group:oidc:hr", "permission": "ALLOW"}])

    def test_a_quota_that_can_match_nobody_is_refused(self) -> None:
        for sentence, entity in (("leave out 'User:'", {"user": "User:ana"}), ("with a blank", {"user": "ana "}),
                                 ("no groups", {"user": "Group:hr"}), ("no pattern", {"user": "*"}),
                                 ("with a blank", {"client_id": "app "})):
            with self.subTest(**entity):
                self.refused(sentence, "Quotas/AlterQuotas", changes=[{**entity, "fetch_bytes_per_second": 5}])
                self.admin.call("Quotas/AlterQuotas", changes=[{**entity, "fetch_bytes_per_second": 0}])

    def test_a_user_that_could_not_sign_in_is_refused(self) -> None:
        for sentence, name in (("without ':'", "team:dora"), ("without ':'", "User:carl"), ("blank", "dora ")):
            with self.subTest(name):
                self.refused(sentence, "Security/CreateUser", name=name, password=PASSWORD)

    def test_kafka_stores_such_a_deny_and_quota_and_status_names_them(self) -> None:
        self.ask_kafka(30, 1, ONE + b"\2" + text("pay.*") + b"\3" + text("User:ana") + text("*") + b"\2\2")
        self.ask_kafka(49, 0, ONE + ONE + text("user") + text("User:bia") + ONE + text("consumer_byte_rate")
                       + struct.pack(">d??", 5, False, False))
        causes = self.causes()
        self.assertIn("1 deny can match nothing: `deny User:ana from *: all on topic 'pay.*'`",
                      causes.get("deny_matches_nothing", ""))
        self.assertIn("`user=User:bia`", causes.get("quota_matches_nothing", ""))
        self.assertIn("is not a pattern", " ".join(self.admin.call("Security/ListAcls").warnings))

        self.cluster.run("acl", "deny", "ana", "--topic", "pay.*", "--operation", "all", node=1)
        self.admin.call("Quotas/AlterQuotas", changes=[{"user": "User:bia", "fetch_bytes_per_second": 5}])
        self.cluster.run("acl", "delete", "ana", "--topic", "pay.*", node=1)
        self.cluster.run("quota", "delete", "--for-user", "User:bia", node=1)
        self.assertEqual([kind for kind in self.causes() if kind.endswith("matches_nothing")], [])

    def test_a_user_that_kafka_has_stored_stays_usable(self) -> None:
        name = "user:eva"
        upsertion = compact(name.encode()) + struct.pack(">bi", 1, 4096) + compact(b"salt") + compact(bytes(32)) + b"\0"
        self.ask_kafka(51, 0, b"\0\1\2" + upsertion + b"\0")
        self.assertEqual(self.admin.status("Security/CreateUser", name=name, password=PASSWORD), "ALREADY_EXISTS")
        self.admin.call("Security/SetPassword", name=name, password=PASSWORD)
        self.admin.call("Security/CreateAcls", acls=[{**DENY, "principal": f"User:{name}"}])
        self.admin.call("Security/DeleteAcls", filters=[{"principal": f"User:{name}"}])
        self.admin.call("Security/DeleteUser", name=name)

    def test_a_batch_limit_above_what_a_node_takes_is_refused_unless_it_is_stored(self) -> None:
        large = {"max.message.bytes": str((16 << 20) + 1)}
        self.refused("give at most 16777216", "Admin/CreateTopic", name="large", configs=large)
        self.topic("large", configs={"max.message.bytes": str(16 << 20)})
        self.refused("no batch above 16 MiB", "Admin/AlterTopicConfigs", topic="large", set=large)
        ran = self.cluster.run_as(self.cluster.admin, "topic", "alter", "large", "--set", "max.message.bytes=20MB")
        self.assertEqual(ran.returncode, 2, ran)

        self.ask_kafka(44, 0, ONE + b"\2" + text("large") + ONE + text("max.message.bytes") + b"\0"
                       + text(large["max.message.bytes"]) + b"\0")
        self.admin.call("Admin/AlterTopicConfigs", topic="large", set=large)
        self.assertEqual(self.admin.status("Admin/CreateTopic", name="large", configs=large), "ALREADY_EXISTS")

    def test_the_estimate_counts_the_records_behind_an_open_transaction(self) -> None:
        self.topic("held")
        self.open_transaction("held")
        self.produce("held", 4000)
        [warning] = self.admin.call("Preview/AlterTopicConfigs",
                                    change={"topic": "held", "set": {"retention.ms": "10000"}}).warnings
        self.assertEqual(warning.records, 4001)
        self.assertIn("the last 10s, and delete about 4,001 of its 4,001 records", warning.text)
        self.assertEqual(self.admin.call("Admin/DescribeTopics", names=["held"]).topics[0].configs, {})

    def test_only_a_change_that_deletes_records_has_a_warning(self) -> None:
        for name, configs in (("forever", {"retention.ms": "-1"}), ("no-policy", {"cleanup.policy": ""}),
                              ("by-key", {"cleanup.policy": "compact", "min.compaction.lag.ms": str(10**15)})):
            self.topic(name, 3, configs, key=KEY, timestamp_ms=hours_ago(24 * 30))
            self.produce(name, 1, key=KEY, value="A" * 40_000)
        week = "the last 7d, and delete about 3 of its 4 records"
        for name, change, expected in (
                ("forever", {"reset": ["retention.ms"]}, week),
                ("forever", {"set": {"retention.bytes": "16384"}}, "16 KiB a partition, and delete about 2 of its 4"),
                ("forever", {"set": {"cleanup.policy": "compact"}}, "only the last of its 4 records for each key"),
                ("forever", {"set": {"retention.ms": str(10**12), "retention.bytes": "1000000"}}, ""),
                ("forever", {"set": {"retention.ms": "long"}}, ""),
                ("no-policy", {"set": {"retention.ms": "7"}}, ""),
                ("no-policy", {"reset": ["cleanup.policy"]}, week),
                ("by-key", {"set": {"retention.ms": "7", "cleanup.policy": "compact"}}, ""),
                ("by-key", {"set": {"cleanup.policy": "compact,delete"}}, week)):
            with self.subTest(name, **change):
                found = self.warnings("AlterTopicConfigs", topic=name, **change)
                self.assertIn(expected, found)
                self.assertEqual(bool(found), bool(expected), found)

    def test_growing_a_topic_asks_only_if_its_records_have_keys(self) -> None:
        self.topic("unused")
        self.topic("keyless", 300)
        self.topic("keyed-then", 1, key=KEY)
        self.produce("keyed-then", 300)
        self.topic("keyed-now", 30_000)
        self.produce("keyed-now", 1, key=KEY)

        def grow(name: str, *words: str) -> Any:
            return self.cluster.run_as(self.cluster.admin, "topic", "alter", name, "--partitions", "2", "--timeout",
                                       "60", *words, node=1)
        for name in ("keyed-then", "keyed-now"):
            ran = grow(name, "--set", "segment.ms=5")
            self.assertEqual(ran.returncode, 5, ran)
            self.assertRegex(ran.stderr, f"records of {name} have keys.*give --yes")
        described = json.loads(self.cluster.run("topic", "describe", "keyed-now", "-o", "json", node=1))
        self.assertEqual((len(described["partitions"]), described["configs"]), (1, {}))
        self.assertIn("have keys", self.declined(self.cluster.admin, "topic", "alter", "keyed-now", "-p", "2"))
        # The last one has that number already.
        for words in (["unused"], ["keyless"], ["keyed-now", "--yes"], ["keyed-now"]):
            self.assertEqual(grow(*words).returncode, 0, words)

    def declined(self, who: Any, *words: str) -> str:
        ran = Cli(self.cluster.address(1)).on_a_terminal(*who.options(), *words, "--timeout", "60", typed=b"n\n")
        self.assertEqual(ran.code, 5, ran)
        return str(ran.out)

    def test_dropping_replicas_of_a_partition_asks(self) -> None:
        self.admin.call("Admin/CreateTopic", name="twice", replication_factor=2, timeout_ms=60_000)
        self.assertIn("only 1 of its 2 replicas. Its records would be lost with the disk of node 2.",
                      self.declined(self.cluster.admin, "partition", "move", "twice", "0", "--replicas", "2"))
        self.assertEqual(self.warnings("MovePartition", topic="twice", replicas=[2, 1]), "")

    def test_taking_ones_own_access_away_has_a_warning(self) -> None:
        keeper = self.cluster.user("keeper")
        self.cluster.allow(keeper, "--cluster", "--operation", "alter", "--operation", "describe")
        self.assertIn("You are signed in as keeper", self.declined(keeper, "user", "delete", "keeper"))
        for words in (("delete", "keeper", "--cluster", "--operation", "alter"),
                      ("deny", "*", "--cluster", "--operation", "alter")):
            self.assertIn("on the cluster: alter. You could not undo this.", self.declined(keeper, "acl", *words))
        client = self.enterContext(contextlib.closing(RawClient(self.cluster.address(1), keeper)))
        self.assertEqual(self.warnings("DeleteUser", client, name="other"), "")
        # Alter implies describe.
        self.assertEqual(self.warnings("DeleteAcls", client, filters=[{"operation": "DESCRIBE"}]), "")
        self.assertEqual(self.warnings("DeleteAcls", filters=[{}]), "")  # a super user needs none
        client.call("Security/DeleteAcls", filters=[{"principal": keeper.principal}])


class OptionsPreviewTest(RulesCase):
    def warnings(self, **change: Any) -> str:
        return " ".join(one.text for one in self.admin.call("Preview/AlterClusterConfig", change=change).warnings)

    def test_only_an_option_that_erases_the_trash_or_offsets_has_a_warning(self) -> None:
        self.admin.call("ClusterConfig/AlterClusterConfig", values={"trash.min_free_bytes": "0"})
        harmful = {"trash.retention_ms": "10s", "groups.offsets_retention_minutes": "1"}
        self.assertEqual(self.warnings(values=harmful), "")
        self.topic("read")
        self.topic("deleted")
        self.admin.call("ConsumerGroup/CommitOffsets", group="idle", offsets=[{"topic": "read", "offset": 0}])
        self.admin.call("Admin/DeleteTopic", name="deleted")
        self.assertEqual(self.warnings(values=harmful),
                         "This erases 1 deleted topic from the trash permanently. "
                         "This may erase the offsets of 1 group without members permanently.")
        for change in ({"values": {"trash.min_free_bytes": "900TiB"}}, {"unset": ["trash.min_free_bytes"]}):
            self.assertEqual(self.warnings(**change), "This may erase 1 deleted topic from the trash permanently.")
        # The other node may have a longer retention of its own, until the cluster sets one.
        self.assertIn("may erase the offsets", self.warnings(values={"groups.offsets_retention_minutes": "365d"}))
        self.admin.call("ClusterConfig/AlterClusterConfig", values={"groups.offsets_retention_minutes": "7d"})
        harmless = {"trash.retention_ms": "1h", "trash.min_free_bytes": "1KiB", "log.level": "info",
                    "groups.offsets_retention_minutes": "365d"}
        self.assertEqual(self.warnings(values=harmless, unset=["storage.min_free_bytes"]), "")
        self.assertEqual(self.admin.status("Preview/AlterClusterConfig", change={"values": {"shards": "1"}}),
                         "INVALID_ARGUMENT")
        self.assertEqual(len(self.admin.call("Trash/ListTrash").topics), 1)


class SilentPartitionTest(RulesCase):
    def test_without_a_leader_the_preview_assumes_the_worst(self) -> None:
        self.topic("silent")
        self.cluster.kill(2)
        calls = [self.admin.open(f"Preview/{method}").send(change={"topic": "silent", **change}).half_close()
                 for method, change in (("AlterTopicConfigs", {"set": {"retention.ms": "1"}}),
                                        ("CreatePartitions", {"total": 2}))]
        [deletion], [growth] = (call.receive().warnings for call in calls)
        self.assertIn("an unknown number of its records", deletion.text)
        self.assertFalse(deletion.HasField("records"))
        self.assertIn("may have keys", growth.text)
