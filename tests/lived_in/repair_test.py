"""The manual's repairs, on the lived-in cluster: dead nodes, lost and damaged disks, a lost majority, restores."""

import copy
import re
import shutil
import time

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import wait_until
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.cluster import SETTINGS
from tests.lived_in.comparison import compare
from tests.lived_in.connection import Connection
from tests.lived_in.disaster import lose_all_disks_and_restore
from tests.lived_in.features.trash import TRASHED, Trash
from tests.lived_in.procedures import ProcedureCase, add_node, back_up, replica_counts, restore
from tests.lived_in.readers import read_with_python


class RepairTest(ProcedureCase):
    def test_a_node_dies_one_hangs_and_all_die(self):
        cluster = self.cluster
        cluster.kill(1)
        cluster.await_progress()
        cluster.start(1)
        cluster.await_caught_up()
        cluster.pause(2)
        wait_until(lambda: "node_silent" in cluster.run("status", "-o", "json", node=1, check=False), PATIENCE,
                   "status to name the node")
        cluster.resume(2)
        cluster.await_caught_up()
        cluster.kill(1, 2, 3)
        cluster.start()

    def test_a_lost_disk_while_a_topic_is_created(self):
        cluster = self.cluster
        cluster.kill(3)
        cluster.wipe(3)
        cluster.do("node", "remove", "3")
        cluster.do("topic", "create", "meanwhile")
        cluster.await_progress()
        add_node(cluster, 3)
        cluster.await_caught_up()
        self.assertEqual(replica_counts(cluster), {3})
        cluster.do("topic", "delete", "meanwhile", "--purge")

    def test_damaged_data(self):
        cluster = self.cluster
        for _ in range(2):  # a start writes the newest rows into tables: damage to those would be a lost end of a log
            cluster.stop(2)
            cluster.start(2)
        cluster.stop(2)
        flipped = 0
        for path in (path for kind in ("seg", "blob", "sst") for path in cluster.members[2].data.rglob(f"*.{kind}")):
            with open(path, "r+b") as file:
                for found in re.finditer(rb"\x00{64}(?=\x02\x04id)", file.read()):  # the end of a large value
                    file.seek(found.start())
                    file.write(b"\x01")
                    flipped += 1
        self.assertGreater(flipped, 0)
        cluster.start(2)
        cluster.do("node", "scrub")
        self.assertGreater(cluster.metric("jangada_store_repaired_entries_total"), 0)
        self.assertEqual([node["damaged"] for node in cluster.json("node", "scrub")["nodes"]], [0, 0, 0])

    def test_a_full_disk(self):
        cluster = self.cluster
        cluster.feature(Trash).may_be_purged = True
        cluster.stop(1)
        cluster.start(1, settings=[f"storage.min_free_bytes={2 * shutil.disk_usage(cluster.folder).free}"], wait=False)
        wait_until(lambda: "disk_full" in cluster.run("status", "-o", "json", check=False), PATIENCE, "a full disk")
        wait_until(lambda: TRASHED not in cluster.do("topic", "trash"), PATIENCE, "the trash to be purged")
        cluster.await_progress()
        cluster.do("topic", "sizes")
        cluster.restart(1)

    def test_a_lost_majority(self):
        cluster = self.cluster
        plan = str(cluster.folder / "plan.json")
        cluster.feature(Trash).may_be_purged = True
        cluster.do("topic", "create", "single", "--assignment", "1")
        with cluster.consumers_stopped():
            since = time.monotonic()
            cluster.await_caught_up()  # node 3 has all that was acknowledged before this call
            cluster.kill(1, 2)
            cluster.wipe(1, 2)
            cluster.do("recover", "--give-up", "single", "--save", plan)
            cluster.accept_loss(since, tears_transactions=True)
            cluster.do("recover", "--apply", plan, "--accept-data-loss")  # the backup may be ahead of node 3
            for node in (1, 2):
                add_node(cluster, node)
            cluster.await_caught_up()
        cluster.do("topic", "delete", "single", "--purge")
        self.assertEqual(replica_counts(cluster), {3})


class BackupTest(ProcedureCase):
    def test_all_disks_are_lost_and_the_bucket_restores_them_under_running_producers(self):
        lose_all_disks_and_restore(self.cluster)

    def test_restore_all_folders_under_running_producers(self):
        cluster = self.cluster
        since = time.monotonic()
        back_up(cluster)
        cluster.check()  # commits the transactions that are open in the backup, and opens others
        cluster.do("topic", "create", "younger")
        with cluster.consumers_stopped():
            cluster.stop()
            restore(cluster, cluster, "after-the-fire")
            cluster.accept_loss(since)
            cluster.start()
            cluster.await_caught_up()
        cluster.do("bucket", "take-over", "--force")
        self.assertNotIn("younger", cluster.do("topic", "list"))

    def drill(self, nodes, history):
        """On the copies of so many nodes. The copy of one node is recovered."""
        cluster = self.cluster
        drill = ClosedCluster(nodes=nodes, settings=[*SETTINGS, *cluster.bucket_settings])
        self.addCleanup(drill.__exit__)
        shutil.copytree(cluster.certificates, drill.certificates, dirs_exist_ok=True)
        restore(cluster, drill, f"drill-of-{nodes}")
        if nodes == 1:
            plan = str(drill.folder / "plan.json")
            drill.start(wait=False)
            wait_until(lambda: drill.run_as(drill.admin, "recover", "--save", plan).returncode == 0, PATIENCE, "a plan")
            drill.run("recover", "--apply", plan, "--yes", timeout=PATIENCE)
            history.forget(TRASHED)
        else:
            drill.start()
            drill.run("topic", "undelete", TRASHED, "--timeout", "50")
            drill.run("wait", "--caught-up")
        wait_until(lambda: '"transactions": []' in drill.run("transaction", "list", "-o", "json"), PATIENCE,
                   "the copy to abort its open transactions")
        connection = Connection(drill.addresses("kafka"), drill.addresses(), cluster.application)
        self.assertEqual(compare(history, read_with_python(connection, history.topics)), [])
        drill.stop()

    def test_a_drill_at_new_addresses_leaves_the_original_alone(self):
        cluster = self.cluster
        since = time.monotonic()
        cluster.await_caught_up()  # each copy has all that was acknowledged before this call
        back_up(cluster)
        with cluster.producers_resting():
            history = copy.deepcopy(cluster.history)
        history.accept_loss(since, tears_transactions=False)
        addresses = [node["peers"] for node in cluster.json("cluster", "nodes")["nodes"]]

        self.drill(3, history)
        history.accept_loss(since, tears_transactions=True)
        self.drill(1, history)

        cluster.restart(1)  # a node that starts must find the original too
        self.assertEqual([node["peers"] for node in cluster.json("cluster", "nodes")["nodes"]], addresses)
