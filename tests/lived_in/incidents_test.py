"""The manual's rarer incidents, on the lived-in cluster: wrong clocks, disks that hang or rot, and lost volumes.

The nodes have the options of the Helm chart, with which empty nodes join and replace lost disks by themselves.
"""

import contextlib
import json
import os
import signal
import time
import unittest
import urllib.error

from tests.fixture.local_cluster import wait_until
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.features.compaction import PRICES
from tests.lived_in.features.orders import ORDERS
from tests.lived_in.features.transfers import DEBITS
from tests.lived_in.features.trash import Trash
from tests.lived_in.history import Fate, Outcome
from tests.lived_in.machine_faults import FAIL, HANG, faulty_syncs, restart_with_own_clock, rot
from tests.lived_in.procedures import ProcedureCase, add_node, copy_folder, remove_node

HOUR, DAY = 3600, 86400
ROTTING = b"rotting."
LARGE = 20_000  # bytes; a batch of this size shares no block of a table with others


def poll(condition, what):
    wait_until(condition, PATIENCE, what, pause_seconds=0.25)


class IncidentsTest(ProcedureCase):
    @classmethod
    def new_cluster(cls):
        cluster = super().new_cluster()
        cluster.settings += ["cluster.admit_new_nodes=true", "cluster.replace_lost_disks=true"]
        return cluster

    def await_status(self, condition, what):
        def status():
            return json.loads(self.cluster.run("status", "-o", "json", check=False))
        try:
            poll(lambda: condition(status()), f"status to show {what}")
        except TimeoutError as error:
            error.add_note(json.dumps(status()))
            raise

    def await_cause(self, kind, node, words=""):
        self.await_status(lambda status: any(cause["kind"] == kind and node in cause["nodes"] and words in cause["text"]
                                             for cause in status["causes"]), f"{kind} at node {node} {words}")

    def await_leaders(self, *nodes):
        """Until no other node leads a partition or the controller."""
        self.await_status(lambda status: status["controller"] in nodes and all(
            one["node"] in nodes for one in status["nodes"] if one["leads"]), f"only the leaders {nodes}")

    def await_line(self, log, words):
        poll(lambda: log.exists() and words in log.read_text(), f"'{words}' in {log}")

    def await_answer(self, answer, *words):
        """Repeats a command that calls single nodes, and gives up on one that is too busy to shake hands."""
        def answers():
            done = self.cluster.run_as(self.cluster.admin, *words)
            return answer in done.stdout + done.stderr
        poll(answers, f"`jangada {' '.join(words)}` to say '{answer}'")

    def offsets(self, topic):
        (found,) = self.cluster.json("offsets", topic)["partitions"]
        return found["earliest"], found["latest"]

    @unittest.skipIf(os.environ.get("JANGADA_SANITIZED") == "1", "needs programs without a sanitizer, for libfaketime")
    def test_a_wrong_clock_on_the_node_that_leads_everything(self):
        cluster = self.cluster
        set_clock = restart_with_own_clock(cluster, 1)
        cluster.do("topic", "create", "dated", "--assignment", "1", "--set", "message.timestamp.type=LogAppendTime")
        for _ in range(4):
            cluster.do("produce", "dated", "--value", "x" * 100_000)
        cluster.await_caught_up()
        self.await_answer("may stop now", "node", "drain", "2")
        self.await_answer("it is drained until it restarts", "node", "drain", "3", "--timeout", "3")
        self.await_leaders(1)

        set_clock(-3 * HOUR)  # by this clock, the producers' timestamps are too far ahead
        self.await_cause("clock_wrong", 1, "3 hours behind")
        cluster.await_progress()
        set_clock(30 * DAY)  # by this one, all records, tokens and the trash have expired
        self.await_cause("clock_wrong", 1, "30 days ahead")
        cluster.await_progress()
        cluster.do("produce", "dated", "--value", "new")
        stamp_ms = cluster.json("consume", "dated", "--from", "-1")["timestamp_ms"]
        self.assertAlmostEqual(stamp_ms / 1000, time.time(), delta=HOUR)
        cluster.do("topic", "alter", "dated", "--set", "retention.bytes=200000", "--set", "retention.ms=1")
        poll(lambda: self.offsets("dated")[0] > 0, "retention by size")
        self.assertLess(self.offsets("dated")[0], 4)

        set_clock(0)
        poll(lambda: self.offsets("dated") == (5, 5), "retention by age")
        for node in ("2", "3"):
            self.await_answer("takes its leaderships back", "node", "undrain", node)
        cluster.do("topic", "delete", "dated", "--purge")
        cluster.restart(1)

    def test_a_disk_hangs_and_later_fails_a_sync(self):
        cluster = self.cluster
        node = cluster.members[cluster.json("status")["controller"]]
        others = [number for number in cluster.members if number != node.number]
        with faulty_syncs(node, HANG):
            self.await_cause("disk_hung", node.number)
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                cluster.page(node.number, "/readyz")
            self.assertEqual(refusal.exception.code, 503)
            cluster.do("topic", "alter", ORDERS, "--set", "retention.ms=30d", node=others[0])  # moves the controller
            self.await_leaders(*others)
            cluster.await_progress()
        self.await_line(node.log, "disk works again")
        cluster.await_caught_up()

        with faulty_syncs(node, FAIL):
            node.may_die_of(signal.SIGABRT)
            self.assertIn(node.wait(PATIENCE), (1, -signal.SIGABRT))
        cluster.await_progress()
        cluster.start(node.number)

    def write_rotting_records(self):
        """Each is a batch of its own: a plain one, a compacted one, and the first of a committed and an aborted
        transaction. A sound record follows each. Returns their writes."""
        cluster = self.cluster

        def write(producer, topic):
            for key, value in ((b"rotting", ROTTING * (LARGE // len(ROTTING))), (b"sound", b"sound")):
                producer.send(topic, 0, key, value)
                producer.flush()
        with contextlib.closing(cluster.producer("kafka", "shop.rotting")) as producer:
            write(producer, ORDERS)
            write(producer, PRICES)
        with contextlib.closing(cluster.producer("kafka", "shop.rotting", transactional=True)) as producer:
            producer.begin()
            write(producer, DEBITS)
            self.assertTrue(producer.commit())
            producer.begin()
            write(producer, DEBITS)
            producer.abort()
        return [one for one in list(cluster.history.writes.values()) if one.key == b"rotting"]

    def test_give_up_batches_that_no_group_has_read(self):
        cluster = self.cluster
        plan = str(cluster.folder / "plan.json")
        with cluster.consumers_stopped():
            self.bucket.set_faults(away=True, only=["put"])  # else the records are repaired from the backup
            self.addCleanup(self.bucket.set_faults)
            lost = self.write_rotting_records()
            cluster.await_caught_up()
            cluster.stop()
            cluster.start()  # writes the newest rows into tables: damage to those would be a lost end of a log
            cluster.stop()
            for node in cluster.members.values():
                rot(node, ROTTING)
            cluster.start()
            self.await_answer("no replica has a sound copy", "node", "scrub")
            self.await_cause("records_lost", 1, ORDERS)
            losses = cluster.json("recover", *(f"--give-up={topic}/0" for topic in (ORDERS, PRICES, DEBITS)),
                                  "--save", plan)["losses"]
            self.assertCountEqual([(one["topic"], offset) for one in losses
                                   for offset in range(one["range"]["base_offset"], one["range"]["end_offset"])],
                                  [(one.topic, one.offset) for one in lost])
            cluster.do("recover", "--apply", plan)
            self.bucket.set_faults()
            for write in lost:
                write.outcome = Outcome(Fate.ABORTED)  # the comparison demands all other records, and none of these
        cluster.do("topic", "compact", PRICES, "--wait")

    def test_a_lost_table_an_older_copy_and_an_empty_volume(self):
        cluster = self.cluster
        node, old = cluster.members[3], cluster.folder / "old"
        cluster.restart(3)  # which writes tables
        cluster.stop(3)
        copy_folder(node.data, old)
        next(node.data.glob("log/db/*.sst")).unlink()
        cluster.start(3)
        cluster.await_caught_up()
        self.await_line(node.log, "removing a damaged store")

        cluster.do("topic", "create", "single", "--assignment", "3")
        cluster.do("topic", "delete", "single")
        # A replaced node leaves the metadata, which can block librdkafka's `send_offsets_to_transaction` for ever.
        with cluster.consumers_stopped():
            cluster.kill(3)
            copy_folder(old, node.data)
            cluster.start(3, wait=False)
            self.assertEqual(node.wait(PATIENCE), 1)
            self.assertIn("comes from an older copy", node.last_lines(3))

            cluster.wipe(3)
            cluster.start(3, wait=False)
            self.await_line(node.log, "jangada topic purge single")
            cluster.do("topic", "purge", "single")
            self.await_refill(3)

    def test_a_new_node_joins_by_itself(self):
        cluster = self.cluster
        add_node(cluster, 4)
        poll(lambda: len(cluster.json("cluster", "nodes", node=1)["nodes"]) == 4, "node 4 to be admitted")
        cluster.do("wait", "--ready", node=1)
        cluster.do("partition", "move", PRICES, "0", "--replicas", "4,1,2", "--wait")
        remove_node(cluster, 4)

    def await_refill(self, *nodes):
        def is_ready(node):
            with contextlib.suppress(OSError):
                return self.cluster.page(node, "/readyz")
            return False
        poll(lambda: all(map(is_ready, nodes)), f"the nodes {nodes} to be ready")
        self.await_status(lambda status: [one["replicas"] for one in status["nodes"]]
                          == 3 * [status["partitions"]["total"]], "each partition on each node")

    def test_two_empty_volumes_join_after_a_recovery(self):
        cluster = self.cluster
        plan = str(cluster.folder / "plan.json")

        def recovers():
            """A plan is refused for some seconds after an empty node has connected. It purges a topic that the last
            comparison has undeleted for a moment, and that the backup may still have."""
            return all(cluster.run_as(cluster.admin, "recover", *step, plan, "--yes", node=3).returncode == 0
                       for step in (["--save"], ["--accept-data-loss", "--apply"]))
        cluster.feature(Trash).may_be_purged = True
        with cluster.clients_stopped():  # so node 3 has all that was acknowledged
            cluster.await_caught_up()
            cluster.kill(1, 2)
            cluster.wipe(1, 2)
            cluster.start(1, 2, wait=False)
            poll(recovers, "a recovery")
            self.await_refill(1, 2)
