"""What has one copy left, or none: the program never destroys it, and an operator gives up no more than is lost."""

import json
import re
import subprocess

from tests.fixture.local_cluster import BIN
from tests.integration.cluster_case import new_cluster
from tests.integration.damage_case import ALL, DamageCase


class LastCopyTest(DamageCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(3))
        self.data = self.fill("large", 100, 20_000)
        self.plan = str(self.cluster.members[1].data.parent / "plan.json")

    def without(self, *offsets: int) -> bytes:
        return b"".join(line for at, line in enumerate(self.data.splitlines(keepends=True)) if at not in offsets)

    def damage(self, node: int, *offsets: int) -> None:
        places = self.places(node, "large")
        for offset in offsets:
            self.flip(*places[offset])

    def lose_a_table(self, node: int) -> None:
        next(self.cluster.members[node].data.glob("log/db/*.sst")).unlink()

    def causes(self) -> str:
        return self.jangada("status", "-o", "json").stdout.decode()

    def test_batches_without_a_sound_copy_are_given_up_and_no_others(self) -> None:
        lost = (40, 41, 70, 99)
        self.stop_with_all_in_files()
        for node in ALL:
            self.damage(node, *lost, 50 + node)
        self.cluster.start(*ALL)
        self.refused(5, "no replica has a sound copy", "node", "scrub")
        self.assertIn("jangada recover", self.causes())
        self.assertIn("--give-up TOPIC/PARTITION", self.do("recover").replace("\n", " "))
        self.assertIn("compacted topic", self.do("recover", "--give-up", "large/0"))
        plan = self.json("recover", "--give-up", "large/0", "--save", self.plan)
        self.assertEqual([(loss["range"]["base_offset"], loss["range"]["end_offset"], loss["give_up"])
                          for loss in plan["losses"]], [(40, 42, True), (70, 71, True), (99, 100, True)])
        self.cluster.stop(*ALL)  # after which no node knows of damage
        self.cluster.start(*ALL)
        self.assertIn("offsets 40 to 41 of large/0 are given up", self.do("recover", "--apply", self.plan, "--yes"))
        self.do("recover", "--apply", self.plan, "--yes")
        self.assertEqual(self.scrub()["damaged"], 0)
        self.assert_every_node_serves("large", self.without(*lost))
        self.assertTrue(self.run_kcat("-C", "-t", "large", "-e", "-q").encode() == self.without(*lost))

        self.cluster.stop(3)
        self.lose_a_table(3)
        self.cluster.start(3)
        self.assert_every_node_serves("large", self.without(*lost))

    def test_fewer_replicas_are_refused_while_those_that_stay_wait_for_a_repair(self) -> None:
        self.stop_with_all_in_files()
        for node in (1, 2):
            self.damage(node, 40)
        self.cluster.start(1, 2)
        self.eventually(lambda: "node_down" in self.causes(), "the verdict on node 3")
        self.refused(5, "wait for a sound copy", "node", "scrub", "1", "2")
        self.refused(5, "every node that would keep", "topic", "alter", "large", "--replicas", "2")
        self.cluster.start(3)
        self.eventually(lambda: self.jangada("node", "scrub").returncode == 0, "the repair")
        self.do("topic", "alter", "large", "--replicas", "2")
        self.assertTrue(self.do("consume", "large").encode() == self.data)

    def test_a_lost_abort_marker_is_rebuilt_so_that_readers_get_the_later_commits(self) -> None:
        self.do("topic", "create", "bank", "--partitions", "1")
        produce = ("produce", "bank", "--transaction", "--transactional-id", "teller")
        with subprocess.Popen([BIN / "jangada", "-b", self.cluster.address(1), *produce], stdin=subprocess.PIPE,
                              bufsize=0) as first:
            first.stdin.write(b"aborted\n")
            self.eventually(lambda: "aborted" in self.do("consume", "bank", "--isolation", "read-uncommitted"),
                            "the first record")
            first.kill()
        self.do(*produce, data=b"committed\n")
        self.eventually(lambda: self.do("consume", "bank") == "committed\n", "the second marker")
        self.stop_with_all_in_files()
        # The key and the value of an abort marker's record, and the name of its header.
        marker = re.compile(rb"\x08\0{4}\x0c\0\0.{4}\x02\x0eoffsets", re.DOTALL)
        for node in ALL:
            for table in self.cluster.members[node].data.glob("log/db/*.sst"):
                for found in marker.finditer(table.read_bytes()):
                    self.flip(table, found.end() - 1)
        self.cluster.start(*ALL)
        self.refused(5, "no replica has a sound copy", "node", "scrub")
        self.do("recover", "--give-up", "bank/0", "--save", self.plan)
        self.do("recover", "--apply", self.plan, "--yes")
        self.assertEqual(self.run_kcat("-C", "-t", "bank", "-e", "-q"), "committed\n")
        self.assertEqual(self.scrub()["damaged"], 0)
        self.assert_every_node_serves("bank", b"committed\n")

    def test_a_lost_command_costs_no_record(self) -> None:
        self.do("topic", "create", "bank", "--partitions", "1")
        self.do("produce", "bank", "--transaction", "--transactional-id", "teller", data=b"committed\n")
        self.eventually(lambda: self.do("consume", "bank") == "committed\n", "the marker")
        self.do("produce", "bank", data=b"behind\n")
        self.do("wait", "--caught-up")
        self.scrub()  # which writes the rows into tables; after a kill they are applied again
        self.cluster.kill(*ALL)
        self.remove_parity()
        beginning = re.compile(rb"\x03\0{7}.\0{12}\x01\x04.teller", re.DOTALL)
        for node in ALL:
            for table in self.cluster.members[node].data.glob("log/db/*.sst"):
                for found in beginning.finditer(table.read_bytes()):
                    self.flip(table, found.end() - 1)
        self.cluster.start(*ALL)
        self.refused(5, "no replica has a sound copy", "node", "scrub")
        self.assertIn("may have been a trim", self.do("recover", "--save", self.plan).replace("\n", " "))
        self.assertIn("recovered", self.do("recover", "--apply", self.plan, "--yes"))
        self.assertEqual(self.scrub()["damaged"], 0)
        self.assert_every_node_serves("bank", b"committed\nbehind\n")

    def test_a_node_without_its_mark_names_that_file_and_advises_nothing_that_destroys(self) -> None:
        self.cluster.stop(1)
        mark = self.cluster.members[1].data / "log/synced"
        mark.unlink()
        self.cluster.start(1, wait=False)
        self.await_log(f"touch {mark}")
        self.assertNotIn("empty data_dir", self.cluster.members[1].log.read_text())
        self.assertEqual(self.cluster.members[1].wait(120), 1)
        mark.touch()
        self.cluster.start(1)
        self.assert_every_node_serves("large", self.data)

    def test_recover_reads_the_copy_that_it_chooses(self) -> None:
        self.stop_with_all_in_files()
        self.damage(1, 40)
        self.cluster.wipe(2, 3)
        self.cluster.start(1, wait=False)
        self.eventually(lambda: self.jangada("recover", "--save", self.plan).returncode == 0, "a plan")
        groups = json.loads(self.jangada("recover", "-o", "json").stdout)["groups"]  # it also warns of revived users
        self.assertEqual([group["damaged_entries"] for group in groups if group["topic"] == "large"], [1])
        self.do("recover", "--apply", self.plan, "--yes")
        self.eventually(lambda: self.jangada("recover", "--give-up", "large", "--save", self.plan).returncode == 0,
                        "the loss")
        self.do("recover", "--apply", self.plan, "--yes")
        self.assertTrue(self.do("consume", "large").encode() == self.without(40))

    def test_a_store_that_was_moved_aside_goes_only_when_the_other_copies_are_verified(self) -> None:
        self.stop_with_all_in_files()
        self.lose_a_table(3)
        for node in (1, 2):
            self.damage(node, 40)
        aside = self.cluster.members[3].data / "log/db.damaged-1"
        self.cluster.start(*ALL, wait=False)
        self.eventually(lambda: "records_lost" in self.causes(), "the verdict")
        self.eventually(lambda: "may hold the only copy" in self.causes(), "its line in the status")
        self.refused(5, "node 3", "node", "erase")
        self.assertTrue(aside.exists())
        self.do("topic", "delete", "large", "--purge", "--yes")
        self.eventually(lambda: not aside.exists(), "its removal")

    def test_a_store_that_was_moved_aside_stays_beside_a_partition_without_other_replicas(self) -> None:
        self.do("topic", "create", "alone", "--assignment", "3")
        self.stop_with_all_in_files()
        self.lose_a_table(3)
        self.cluster.start(*ALL, wait=False)
        self.assert_every_node_serves("large", self.data)
        aside = self.cluster.members[3].data / "log/db.damaged-1"
        self.assertTrue(aside.exists())
        self.assertIn("store_moved_aside", self.causes())
        self.do("topic", "delete", "alone", "--purge", "--yes")
        self.eventually(lambda: not aside.exists(), "its removal")
