"""What a mirror does not copy is seen in status, and what only the copy has stays."""

import concurrent.futures
import json
import os
import signal
import socket
import struct
import time

import confluent_kafka
import jangada

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import Cluster
from tests.integration.cli_harness import Cli
from tests.mirror.mirror_case import SETTINGS, MirrorCase, causes, eventually, kafka_settings
from tests.mirror.mirroring import PATIENCE, Mirror, write_properties
from tests.mirror.proxy import rewriting_proxy


class OmissionsTest(MirrorCase):
    def setUp(self):
        super().setUp()
        self.there.create_topic(self.name)
        self.fill(20)

    def await_offsets(self, offsets):
        eventually(lambda: self.name in self.here.topics() and self.here.committed(self.name, self.name) == offsets,
                   f"the offsets {offsets}")

    def await_rounds(self, mirror, count):
        """Of topics. Two outlast one round of groups."""
        for _ in range(count):
            late = f"{self.name}-{len(self.there.topics())}"
            self.there.create_topic(late)
            mirror.await_ends({(late, 0): 0})

    def await_omission(self, mirror, text):
        return eventually(lambda: [one for one in mirror.status()["omissions"] if text in one["text"]], text)[0]

    def lose_source(self, mirror):
        promote = ("mirror", "promote", "--source-lost", "--topics", mirror.topics)
        self.assertRegex(Cli(self.target.addresses()).run(*promote).err, r"(?s)\A  \S.*\njangada: .*give --yes")
        said = self.target.run(*promote, "--yes", "-o", "json")
        return "\n".join(json.loads(said)["notes"])

    def test_a_refused_topic_is_named_and_holds_the_offsets_until_it_is_deleted(self):
        output = f"{self.name}-output"
        self.there.commit(self.name, self.name, {0: 2})
        with self.mirror() as mirror:
            self.await_offsets({0: 2})
            for client in (self.here, self.there):
                client.create_topic(output)
            self.fill(5, output)
            self.there.commit(self.name, self.name, {0: 7})
            self.await_rounds(mirror, 3)
            self.assertEqual(self.here.committed(self.name, self.name), {0: 2})
            self.assertTrue(self.await_omission(mirror, f"{output} is not mirrored")["is_fault"])
            self.assertIn(output, causes(self.target)["mirror_omits"]["text"])
            self.assertGreaterEqual(self.target.metric("jangada_mirror_omissions"), 1)
            self.assertGreater(mirror.partitions()[self.name, 0]["offsets_age_ms"], 10_000)
            self.assertIn(output, self.refusal(mirror.command("verify")))
            self.there.delete_topic(output)
            self.await_offsets({0: 7})
            eventually(lambda: "mirror_omits" not in causes(self.target), "the warning to end")

    def test_one_topic_can_be_left_out(self):
        canary = f"{self.name}-canary"
        self.there.create_topic(canary)
        self.fill(1, canary)
        with self.mirror("--exclude", ".*-canary") as mirror:
            mirror.await_ends(self.ends())
            self.assertTrue(mirror.json("verify", *mirror.options)["equal"])
            self.assertEqual(mirror.promote(*mirror.options)["topics"], [self.name])
        self.assertNotIn(canary, self.here.topics())

    def test_an_offset_belongs_to_who_set_it_through_deletions_and_restarts(self):
        self.there.commit(self.name, self.name, {0: 10})
        mirror = self.mirror()
        with mirror:
            self.await_offsets({0: 10})
        self.source.run("group", "delete", self.name, "--yes")
        with mirror:
            self.await_offsets({})
        self.assertEqual(json.loads(self.target.run("group", "describe", self.name, "-o", "json"))["partitions"], [])
        self.there.commit(self.name, self.name, {0: 15})
        self.here.commit(self.name, self.name, {0: 3})
        with mirror:
            self.assertTrue(self.await_omission(mirror, f"keeps offset 3 in {self.name}/0")["is_fault"])
            self.assertIn("the source has 15", self.refusal(mirror.command("verify")))
            self.target.run("group", "delete", self.name, "--yes")
            self.await_offsets({0: 15})
            eventually(lambda: self.name not in str(mirror.status()["omissions"]), "the warning to end")

    def test_verify_waits_for_a_report_that_was_lost_with_its_node(self):
        self.there.commit(self.name, self.name, {0: 15})
        with self.mirror() as mirror:
            self.await_offsets({0: 15})
            for node in (1, 2):  # node 1 keeps an older report, without the fault
                mirror.stop()
                mirror.start(node)
                self.await_rounds(mirror, 2)
            self.here.commit(self.name, self.name, {0: 3})
            self.await_omission(mirror, "keeps offset 3")
            os.kill(mirror.pid(), signal.SIGSTOP)
            self.target.kill(2, 3)
            self.target.start(2, 3)
            self.target.run("wait", "--ready", "--timeout", "60")
            with concurrent.futures.ThreadPoolExecutor() as pool:
                verified = pool.submit(mirror.command, "verify")
                concurrent.futures.wait([verified], timeout=3)  # time for a verify that does not wait to end
                os.kill(mirror.pid(), signal.SIGCONT)
                self.assertIn("the source has 15", self.refusal(verified.result()))
        self.target.run("group", "delete", self.name, "--yes")

    def test_a_faulty_group_stays_reported_through_a_restart_and_an_outage(self):
        self.target = self.enterContext(Cluster(nodes=3, settings=SETTINGS))
        self.here = self.enterContext(jangada.Client(self.target.addresses(), timeout=PATIENCE))
        self.there.commit(self.name, self.name, {0: 15})

        def assert_reported_for(seconds):
            until = time.monotonic() + seconds
            while time.monotonic() < until:
                self.assertIn("the source has 15", str(mirror.status()["omissions"]))
                time.sleep(0.5)
        with self.mirror() as mirror:
            self.await_offsets({0: 15})
            self.target.run("partition", "move", "__consumer_offsets", "0", "--replicas", "3", "--wait", "--yes")
            self.here.commit(self.name, self.name, {0: 3})
            self.await_omission(mirror, "keeps offset 3")
            mirror.stop()
            mirror.options = ("--timeout", "2")
            mirror.start(node=1)
            assert_reported_for(6)
            self.await_rounds(mirror, 2)
            self.target.stop(3)
            assert_reported_for(16)  # a round of groups whose calls time out, and a report

    def test_verify_gives_a_silent_source_no_more_than_the_timeout(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        properties = write_properties(self.source.folder / "silent.properties", f"127.0.0.1:{silent.getsockname()[1]}",
                                      {"request.timeout.ms": "3600000"})
        with self.assertRaisesRegex(RuntimeError, str(silent.getsockname()[1])):
            self.target.run("mirror", "verify", "--source", str(properties), "--topics", self.name, "--timeout", "5")

    def test_a_copy_without_a_leader_is_not_said_to_differ(self):
        with self.mirror("--replicas", "1") as mirror:
            mirror.await_ends(self.ends())
            node = self.target.leaders(self.name)[0]
            self.target.stop(node)
            self.addCleanup(self.target.start, node)
            self.assertIn("not all topics could be compared", self.refusal(mirror.command("verify"), code=4))

    def test_the_way_back_follows_a_rewind(self):
        with self.mirror() as mirror:
            self.source.run("mirror", "demote", "--topics", self.name)
            self.there.commit(self.name, self.name, {0: 18})  # consumers may finish after the demotion
            mirror.await_ends(self.ends())
            mirror.promote()
        self.here.commit(self.name, self.name, {0: 4})
        properties = write_properties(self.target.folder / "back.properties", self.target.addresses("kafka"))
        with Mirror(self.source, properties, self.name):
            eventually(lambda: self.there.committed(self.name, self.name) == {0: 4}, "the rewind")

    def test_the_last_copy_stays_while_records_and_offsets_flow(self):
        mirror = self.mirror()
        with mirror:
            mirror.await_ends(self.ends())
        self.source.run("topic", "trim", self.name, "--partition", "0", "--before", "20", "--yes")
        for end in (25, 30):  # the second process finds a source that shares records with the copy
            self.target.stop()
            self.target.start()
            with mirror:
                self.fill(5)
                self.there.commit(self.name, self.name, {0: end})
                self.await_offsets({0: end})
            self.assertEqual([record.offset for record in self.here.consume(self.name)], list(range(end)))
        self.assertIn("jangada mirror trim", eventually(lambda: causes(self.target).get("mirror_keeps_records"),
                                                        "the warning")["text"])
        self.assertIn("give --yes", Cli(self.target.addresses()).run("mirror", "trim", "--topics", self.name).err)
        self.target.run("mirror", "trim", "--topics", self.name, "--yes")
        self.assert_equal_records()
        self.assertNotIn("mirror_keeps_records", causes(self.target))

    def test_the_last_copy_outlasts_a_switch_and_the_way_back(self):
        mirror = self.mirror()
        with mirror:
            mirror.await_ends(self.ends())
        self.source.run("topic", "trim", self.name, "--partition", "0", "--before", "20", "--yes")
        self.fill(5)
        self.source.run("mirror", "demote", "--topics", self.name)
        with mirror:
            mirror.promote()
        properties = write_properties(self.target.folder / "back.properties", self.target.addresses("kafka"))
        with Mirror(self.source, properties, self.name) as back:
            late_start = self.await_omission(back, "begins at 20 here, and at 0 at the source")["text"]
            self.target.run("mirror", "demote", "--topics", self.name)
            self.assertEqual(back.promote()["notes"], [late_start])
        self.fill(5)
        with mirror:
            mirror.await_ends(self.ends())
        self.assertEqual([record.offset for record in self.here.consume(self.name)], list(range(30)))
        self.here.delete_topic(self.name)

    def test_a_queue_without_a_worker_so_far_gets_its_rule(self):
        self.there.alter_queue(self.name, {"share.auto.offset.reset": "by_duration:PT12H"})
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            mirror.promote()
        self.here.create_queue(self.name, self.name)
        self.assertIn("by_duration:PT12H", self.target.run("queue", "describe", self.name, "-o", "json"))

    def test_a_failover_says_what_retention_will_delete_and_how_old_the_offsets_are(self):
        old, month_ago_ms = f"{self.name}-old", int(time.time() - 30 * 86_400) * 1000
        self.there.create_topic(old, configs={"retention.ms": -1})
        self.there.produce_many(old, [jangada.Message("old", timestamp_ms=month_ago_ms)] * 7)
        self.fill(3, old)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends(self.name, old))
            eventually(lambda: mirror.partitions()[old, 0].get("offsets_age_ms") is not None, "the age")
        self.target.run("topic", "alter", old, "--reset", "retention.ms", "--yes")
        self.assertIn(f"{old} has another retention.ms than the source", self.refusal(mirror.command("verify")))
        notes = self.lose_source(mirror)
        self.assertRegex(notes, "the groups' offsets are up to [0-9]")
        self.assertIn(f"retention will delete about 7 records of {old}, which are older than 7d; to keep them", notes)
        self.assertEqual(notes.count("retention will"), 1)

    def test_a_queue_begins_as_at_its_source_and_follows_a_rewind(self):
        later = f"{self.name}-later"
        self.there.create_topic(later)
        self.fill(5, later)
        self.there.create_queue(self.name, self.name, configs={"share.auto.offset.reset": "latest"})
        mirror = self.mirror()

        def starts():
            said = self.target.run("queue", "describe", self.name, "-o", "json", check=False) or "{}"
            return {one["topic"]: one["start"] for one in json.loads(said).get("partitions", [])}
        for offset in (15, 6):
            self.source.run("queue", "reset", self.name, self.name, "--to", str(offset), "--yes")
            with mirror:
                eventually(lambda offset=offset: starts() == {self.name: offset}, "the start to follow")
        mirror.promote()
        self.here.create_queue(self.name, later)
        eventually(lambda: later in starts(), "the queue to read the topic")
        self.assertEqual(starts(), {self.name: 6, later: 5})

    def test_promote_sees_members_before_kafka_2_6(self):
        consumer = confluent_kafka.Consumer({**kafka_settings(self.source), "group.id": self.name,
                                             "auto.offset.reset": "earliest"})
        self.addCleanup(consumer.close)
        consumer.subscribe([self.name])
        consumer.commit(consumer.poll(PATIENCE), asynchronous=False)
        list_groups, without_states = struct.pack(">hhh", 16, 0, 5), struct.pack(">hhh", 16, 0, 3)
        with (rewriting_proxy(self.source.addresses("kafka"), list_groups, without_states) as proxy,
              Mirror(self.target, write_properties(self.source.folder / "old.properties", proxy), self.name) as mirror):
            mirror.await_ends(self.ends())
            self.assertIn("still has members", self.refusal(mirror.command("promote", "--wait", "0s", "--quiet", "0s")))

    def test_a_hidden_topic_is_not_taken_for_a_deleted_one(self):
        source = self.enterContext(ClosedCluster(nodes=1, settings=SETTINGS))
        user = source.user("mirror")
        source.allow(user, "--topic", self.name, "--operation", "read,describe-configs")
        source.run("topic", "create", self.name)
        properties = write_properties(source.folder / "client.conf", source.addresses("kafka"), user.librdkafka())
        with Mirror(self.target, properties, self.name, "--groups", "some") as mirror:
            self.assertFalse(self.await_omission(mirror, "cannot see all groups")["is_fault"])
            source.run("acl", "deny", user.principal, "--topic", self.name, "--operation", "describe")
            self.assertIn("ACLs hide the topic; keep the copy", mirror.await_stop(self.name))
