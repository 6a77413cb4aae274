"""Deleted topics on real nodes: gone for clients, back with every record, and never in the way."""

import socket
import struct
import subprocess

from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

COORDINATOR_LOAD_IN_PROGRESS = 14


class TrashCase(ClusterCase):
    def fill(self, topic: str, *how: str) -> None:
        self.do("topic", "create", topic, *how)
        self.do("produce", topic, "--key-field", "1", data=b"".join(b"%d paid\n" % number for number in range(200)))

    def trash(self) -> list[str]:
        return [topic["topic"] for topic in self.json("topic", "trash")["topics"]]

    def fetch_offset(self) -> tuple[int, int | None]:
        """The error and the offset in node 1's answer to one OffsetFetch v2 of group billing for orders/0."""
        request = struct.pack(">hhih h7s i h6s ii", 9, 2, 1, 0, 7, b"billing", 1, 6, b"orders", 1, 0)
        with socket.create_connection(("127.0.0.1", self.cluster.port("kafka")), PATIENCE) as connection:
            connection.sendall(struct.pack(">i", len(request)) + request)
            with connection.makefile("rb") as stream:
                answer = stream.read(int.from_bytes(stream.read(4)))
        error = int.from_bytes(answer[-2:])
        return error, None if error else int.from_bytes(answer[24:32], signed=True)


class OneNodeTest(TrashCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(1, "metrics.per_partition=true", "kafka.auto_create_topics=false"))
        self.fill("orders")

    def test_clients_see_nothing_of_it_until_it_is_back_with_the_offsets_of_groups(self) -> None:
        records, listed = self.records("orders"), self.json("topic", "list")["topics"]
        self.do("group", "reset-offsets", "billing", "orders", "--to", "end")
        reader = self.enterContext(subprocess.Popen(
            self.kcat("-C", "-t", "orders", "-o", "200", "-X", "fetch.wait.max.ms=50000",
                      "-X", "topic.metadata.propagation.max.ms=1"),  # so long a newer librdkafka doubts that it is gone
            stderr=subprocess.DEVNULL))
        self.addCleanup(reader.kill)
        self.eventually(lambda: self.cluster.metric("jangada_waiting_fetches") > 0, "a fetch that waits")
        self.do("topic", "delete", "orders")
        self.assertNotEqual(reader.wait(PATIENCE / 2), 0, "told long before its fetch would end")
        for seen in (self.do("topic", "list"), self.do("partition", "list"), self.run_kcat("-L"), self.metrics(),
                     self.do("group", "describe", "billing")):
            self.assertNotIn("orders", seen)
        self.refused(3, "there is no topic", "produce", "orders", "--value", "late")
        self.do("topic", "undelete", "orders")
        self.assertIn(listed[0], self.json("topic", "list")["topics"])
        self.assertEqual(self.records("orders"), records)
        self.assertEqual(self.json("group", "describe", "billing")["partitions"][0]["committed"], 200)
        self.assertEqual(self.do("produce", "orders", "--value", "next", "--print-offsets"), "0 200 1\n")

    def test_its_name_is_free_and_a_new_topic_of_that_name_is_never_touched(self) -> None:
        records = self.records("orders")
        self.do("topic", "delete", "orders")
        self.do("topic", "create", "orders")
        self.assertEqual(self.records("orders"), [])
        self.refused(5, "choose a new name with --as", "topic", "undelete", "orders")
        self.refused(5, "is internal", "topic", "undelete", "orders", "--as", "__consumer_offsets")
        self.refused(2, "is not the id of a topic", "topic", "purge", "orders", "--id", "7", "--yes")
        self.do("topic", "delete", "orders")
        self.refused(5, "holds 2 topics called", "topic", "undelete", "orders")
        first = self.json("topic", "trash")["topics"][0]["id"]
        self.do("topic", "undelete", "orders", "--id", first, "--as", "old")
        self.assertEqual(self.records("old"), records)
        self.assertEqual(self.json("topic", "describe", "old")["partitions"][0]["topic"], "old")
        self.fill("orders")
        self.do("topic", "purge", "orders", "--yes")
        self.await_log("erased replica group=2")
        self.assertEqual(len(self.records("orders")), 200)
        self.do("topic", "delete", "orders", "--purge", "--yes")
        self.assertEqual(self.trash(), [])
        self.await_log("erased replica group=3")

    def test_it_is_erased_when_it_expires_or_its_disk_is_short_or_full(self) -> None:
        for group, (key, value) in enumerate([("trash.retention_ms", "1"), ("trash.min_free_bytes", "1000TiB")], 2):
            self.fill("scratch")
            self.do("topic", "delete", "scratch")
            self.assertEqual(self.trash(), ["scratch"])
            self.do("config", "set", key, value, "--yes")
            self.await_log(f"erased replica group={group}")
            self.do("config", "unset", key)
        self.fill("scratch")
        self.do("topic", "delete", "scratch")
        self.refused(5, "choose a lower storage.min_free_bytes", "config", "set", "storage.min_free_bytes=1000TiB",
                     "--yes")
        for value in ("1MiB", "auto"):
            self.do("config", "set", "storage.min_free_bytes", value, "--yes")
        self.do("config", "unset", "storage.min_free_bytes", "--yes")
        self.assertEqual(self.trash(), ["scratch"])
        self.cluster.stop(1)
        self.cluster.start(1, settings=["storage.min_free_bytes=1000TiB"])
        self.await_log("erased replica group=4")
        self.do("config", "set", "storage.min_free_bytes=1MiB")
        self.eventually(lambda: self.cluster.metric("jangada_disk_accepts_records") == 1, "the lower limit")
        self.assertEqual(len(self.records("orders")), 200)


class ThreeNodesTest(TrashCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(3))
        self.fill("orders", "--assignment", "1,2,3", "--assignment", "2,3,1")

    def test_it_outlives_a_crash_of_all_nodes_and_a_replaced_disk(self) -> None:
        records = self.records("orders")
        self.fill("single", "--assignment", "3")
        for topic in ("orders", "single"):
            self.do("topic", "delete", topic)
        self.cluster.kill(1, 2, 3)
        self.cluster.wipe(3)
        self.cluster.start(1, 2)
        self.eventually(lambda: not self.json("cluster", "nodes")["nodes"][2]["live"], "node 3 to be missed")
        self.refused(5, "give --yes", "node", "remove", "3")
        self.assertCountEqual(self.trash(), ["orders", "single"])
        self.do("node", "remove", "3", "--yes")
        self.assertEqual(self.trash(), ["orders"])
        self.do("node", "add", "3")
        self.cluster.start(3)
        self.eventually(lambda: any("adding missing replicas" in node.log.read_text()
                                    for node in self.cluster.members.values()), "replicas on the new disk")
        self.do("topic", "undelete", "orders")
        self.do("wait", "--caught-up")
        self.cluster.kill(2)
        self.assertEqual(self.records("orders"), records)

    def test_a_coordinator_that_may_have_missed_an_undeletion_does_not_deny_the_offset(self) -> None:
        self.do("group", "reset-offsets", "billing", "orders", "--to", "7")
        self.do("partition", "move", "__consumer_offsets", "0", "--replicas", "1")
        self.eventually(lambda: self.fetch_offset() == (0, 7), "node 1 to coordinate")
        for node in (2, 3):
            self.await_log("erased replica group=3", node)
        for words, offset in (("delete", -1), ("create", -1), ("delete --purge --yes", -1), ("undelete", 7)):
            self.do("topic", *words.split(), "orders")
            self.eventually(lambda: self.fetch_offset()[0] == 0, "an answer")
            self.assertIn(self.fetch_offset(), [(0, offset), (COORDINATOR_LOAD_IN_PROGRESS, None)], words)
        self.do("topic", "delete", "orders")
        self.cluster.kill(2, 3)  # for all that node 1 knows, they go on without it
        self.assertEqual(self.fetch_offset(), (COORDINATOR_LOAD_IN_PROGRESS, None))

    def test_recovery_purges_it_rather_than_bring_back_a_part(self) -> None:
        self.do("topic", "delete", "orders")
        self.cluster.kill(2, 3)
        plan = str(self.cluster.folder / "plan.json")
        for step in ("--save", "--apply"):
            ran = self.jangada("recover", step, plan)
            self.assertEqual(ran.returncode, 0, ran)
        self.assertEqual(self.trash(), [])
        self.await_log("erased replica", times=2)


class FourNodesTest(TrashCase):
    def test_removing_a_live_node_during_an_outage_purges_nothing(self) -> None:
        self.cluster = self.enterContext(new_cluster(4))
        self.fill("pair", "--assignment", "3,4")
        self.do("topic", "delete", "pair")
        self.cluster.kill(4)
        self.eventually(lambda: all(sum(one["live"] for one in self.json("cluster", "nodes", node=node)["nodes"]) == 3
                                    for node in (1, 2, 3)), "node 4 to be missed")
        self.refused(5, "`jangada topic purge pair --id ", "node", "remove", "3")
        self.assertEqual(self.trash(), ["pair"])
        self.do("topic", "purge", "pair", "--yes")
        self.do("node", "remove", "3")
