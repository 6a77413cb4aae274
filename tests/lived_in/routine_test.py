"""The manual's everyday procedures, on the lived-in cluster: restarts, options, topics, groups and transactions."""

import json
import signal
import subprocess

from tests.fixture.local_cluster import wait_until
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.features.compaction import PRICES
from tests.lived_in.features.open_transactions import SEATS, OpenTransactions
from tests.lived_in.features.orders import ORDERS
from tests.lived_in.features.reused_name import REUSED
from tests.lived_in.features.transfers import CREDITS
from tests.lived_in.features.trash import TRASHED
from tests.lived_in.features.trimming import EMPTIED
from tests.lived_in.features.unusual_records import UNUSUAL
from tests.lived_in.procedures import ProcedureCase, restart


class RoutineTest(ProcedureCase):
    def test_rolling_restart(self):
        for node in self.cluster.members:
            restart(self.cluster, node)

    def test_restart_of_all_nodes_at_once(self):
        self.cluster.stop()
        self.cluster.start()

    def test_rotate_the_log(self):
        cluster = self.cluster
        log = cluster.folder / "node.log"
        cluster.stop(1)
        cluster.start(1, settings=[f"log.file={log}"])
        rotated = log.rename(log.with_suffix(".1"))
        cluster.members[1].signal(signal.SIGHUP)
        wait_until(log.exists, PATIENCE, "a new log")
        cluster.restart(1)
        self.assertIn("listening", rotated.read_text())
        self.assertIn("stopp", log.read_text())

    def test_change_options_topics_and_groups(self):
        cluster = self.cluster
        cluster.do("config", "set", "log.level=warn", "groups.max_members=100")
        cluster.do("topic", "alter", ORDERS, "--set", "retention.ms=30d")
        cluster.do("topic", "alter", CREDITS, "--partitions", "3")
        cluster.history.topics[CREDITS].partitions = 3
        cluster.await_topic(CREDITS)
        cluster.fill(CREDITS, 1)
        cluster.do("config", "unset", "log.level", "groups.max_members")

        self.assertRaisesRegex(RuntimeError, "member", cluster.do, "group", "delete", "shop.mixed")
        cluster.do("group", "reset-offsets", "shop.passing", REUSED, "--to", "-1")
        self.assertEqual(cluster.committed("shop.passing"), {(REUSED, 0): 29, (REUSED, 1): 29})
        cluster.do("group", "delete", "shop.passing")
        self.assertNotIn("shop.passing", cluster.do("group", "list"))

    def test_export_the_cluster_and_apply_the_file(self):
        file = self.cluster.folder / "cluster.yaml"
        file.write_text(self.cluster.do("apply", "--export"))
        self.assertIn(f"  {ORDERS}:\n", file.read_text())
        self.assertEqual(self.cluster.json("apply", str(file))["changes"], [])

    def test_abort_open_transactions(self):
        for holder in self.cluster.feature(OpenTransactions).holders:
            self.assertIn(holder.transactional_id, self.cluster.do("transaction", "list"))
            self.cluster.do("transaction", "abort", holder.transactional_id)
            holder.was_aborted = True

    def test_compact_and_erase_deleted_records(self):
        cluster = self.cluster

        def files_with_secrets():
            return subprocess.run(["grep", "-rls", "--exclude=ballast", "record [0-9]* of shop.secrets",
                                   *(node.data for node in cluster.members.values())],
                                  capture_output=True, timeout=PATIENCE, check=False).stdout
        cluster.create_topic("shop.secrets", 1)
        cluster.fill("shop.secrets", 10)
        self.assertTrue(files_with_secrets())
        cluster.do("topic", "delete", "shop.secrets")
        cluster.do("topic", "purge", "shop.secrets")
        cluster.history.forget("shop.secrets")
        for topic in (PRICES, SEATS):
            cluster.do("topic", "compact", topic, "--wait")
        cluster.do("node", "erase")
        self.assertFalse(files_with_secrets())

    def test_undelete_a_topic_whose_name_is_taken(self):
        cluster = self.cluster
        cluster.do("topic", "create", TRASHED)
        cluster.do("topic", "undelete", TRASHED, "--as", "shop.saved")
        cluster.await_topic("shop.saved")
        self.assertEqual(len(cluster.do("consume", "shop.saved").splitlines()), 40)
        self.assertEqual(cluster.do("consume", TRASHED), "")
        cluster.do("topic", "delete", TRASHED, "--purge")
        cluster.do("topic", "delete", "shop.saved")
        cluster.do("topic", "undelete", "shop.saved", "--as", TRASHED)
        cluster.do("topic", "delete", TRASHED)

    def test_back_up_and_restore_as_records(self):
        cluster = self.cluster

        def contents(export):
            records = [{**json.loads(line), "topic": None, "offset": None} for line in export.splitlines()]
            return sorted(records, key=lambda record: record["partition"])
        for topic in (ORDERS, CREDITS, PRICES, UNUSUAL, EMPTIED):
            export = cluster.do("consume", topic, "-o", "json")
            self.assertEqual(export == "", topic == EMPTIED, topic)
            file = cluster.folder / "export.jsonl"
            file.write_text(export)
            cluster.do("topic", "create", "restored", "--partitions", "3", "--set", "retention.ms=-1")
            cluster.await_topic("restored")
            cluster.do("produce", "restored", str(file), "--json")
            self.assertEqual(contents(cluster.do("consume", "restored", "-o", "json")), contents(export), topic)
            cluster.do("topic", "delete", "restored", "--purge")
