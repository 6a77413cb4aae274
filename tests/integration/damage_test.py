"""Flipped bits and missing files on real nodes: damage costs only what is damaged."""

import contextlib
import pathlib
import random
import shutil

from tests.integration.cluster_case import new_cluster
from tests.integration.damage_case import ALL, DamageCase


class ThreeNodesTest(DamageCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(3))

    def test_a_thousand_flipped_bits_are_repaired_by_one_scrub(self) -> None:
        sizes = {"large": 20_000, "small": 600}
        count = 1500
        data = {topic: self.fill(topic, count, size) for topic, size in sizes.items()}
        self.stop_with_all_in_files()
        chance = random.Random(1)
        damaged_bytes = 0
        for topic, size in sizes.items():
            places = {node: self.places(node, topic, 500) for node in ALL}
            # A damaged last block hides where a log ends, and its replica is refilled from there.
            records = [record for record in range(count - 10) if all(record in places[node] for node in ALL)]
            for record in chance.sample(records, 250):
                for node in chance.sample(ALL, 2):
                    path, position = places[node][record]
                    self.flip(path, position + chance.randrange(500), chance.randrange(8))
                    damaged_bytes += size
        self.cluster.start(*ALL)
        self.scrub()
        self.assertEqual(self.scrub()["damaged"], 0)
        self.assertEqual(self.cluster.metric("jangada_store_repaired_entries_total"), 1000)
        self.assertLess(self.cluster.metric("jangada_store_repaired_bytes_total"), 1.1 * damaged_bytes)
        self.assertEqual(self.cluster.metric("jangada_refills_started_total"), 0)
        for topic in sizes:
            self.assert_every_node_serves(topic, data[topic])
        status = self.json("status")
        self.assertEqual(sum(node["repaired_entries"] for node in status["nodes"]), 1000)
        self.assertTrue(all(node["scrubbed_at_ms"] for node in status["nodes"]))

    def test_a_damaged_table_on_every_node_loses_nothing(self) -> None:
        data = self.fill("tiny", 3000, 100)
        self.stop_with_all_in_files()
        for node in ALL:
            self.flip(*self.places(node, "tiny")[node * 700])
            (self.cluster.members[node].data / "log/suspect").touch()  # as after a compaction that met the damage
        self.cluster.start(*ALL)
        self.scrub()
        self.assertEqual(self.cluster.metric("jangada_store_repaired_entries_total"), 3)
        self.assertEqual(self.cluster.metric("jangada_refills_started_total"), 0)
        self.assert_every_node_serves("tiny", data)

    def test_an_erasure_that_meets_damaged_tables_ends_no_node(self) -> None:
        data = self.fill("tiny", 3000, 100)
        self.stop_with_all_in_files()
        for node in ALL:
            self.flip(*self.places(node, "tiny")[node * 700])
        self.cluster.start(*ALL)
        self.do("topic", "trim", "tiny", "--before", "10", "--yes")
        kept = b"".join(data.splitlines(keepends=True)[10:])
        self.refused(5, "a table is damaged", "node", "erase")
        self.eventually(lambda: "cannot be compacted" in self.jangada("status").stdout.decode(), "a warning")
        self.scrub()
        self.assert_every_node_serves("tiny", kept)
        for node in ALL:
            self.assertTrue(self.cluster.members[node].runs())
            self.cluster.restart(node)
        self.eventually(lambda: self.jangada("node", "erase").returncode == 0, "an erasure")
        self.assert_every_node_serves("tiny", kept)


class OneNodeTest(DamageCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(1))
        self.data = self.fill("large", 100, 20_000)
        self.stop_with_all_in_files()

    def test_a_batch_without_a_sound_copy_is_named_and_all_others_are_served(self) -> None:
        self.flip(*self.places(1, "large")[40])
        self.cluster.start(1)
        self.refused(5, "no replica has a sound copy", "node", "scrub")
        ran = self.jangada("consume", "large")
        records = self.data.splitlines(keepends=True)
        self.assertTrue(ran.stdout == b"".join(records[:40]))
        self.assertIn("offsets 40 to 40 are damaged", ran.stderr.decode())
        self.assertIn("Invalid message", self.run_kcat("-C", "-t", "large", "-o", "40", "-e"))
        self.assertTrue(self.do("consume", "large", "--from", "41").encode() == b"".join(records[41:]))
        self.assertIn("1 record of large/0 (within offsets 40 to 40)", self.jangada("status").stdout.decode())
        self.do("topic", "trim", "large", "--before", "41", "--yes")
        self.eventually(lambda: self.jangada("node", "scrub").returncode == 0, "the end of the report")

    def test_a_missing_file_refuses_the_start_and_loses_nothing(self) -> None:
        path, _ = self.places(1, "large")[40]
        away = path.rename(self.cluster.members[1].data.parent / "away")
        self.cluster.start(1, wait=False)
        self.assertNotIn(self.cluster.members[1].wait(60), (None, 0))
        self.assertIn(path.name, self.cluster.members[1].last_lines())
        away.rename(path)
        self.cluster.start(1)
        self.assertTrue(self.do("consume", "large").encode() == self.data)

    def test_the_newest_writes_are_given_up_only_when_the_operator_says_so(self) -> None:
        self.cluster.start(1)
        self.do("produce", "large", "--value", "newest")
        self.cluster.kill(1)
        node = self.cluster.members[1]
        max(node.data.rglob("*.seg")).write_bytes(b"")
        self.cluster.start(1, wait=False)
        self.assertNotIn(node.wait(60), (None, 0))
        consent = pathlib.Path(node.last_lines().split("touch ")[1].split()[0].strip('."'))
        consent.touch()
        self.cluster.start(1)
        self.assertFalse(consent.exists())
        # A flush may have put the small record into a table.
        self.assertTrue(self.do("consume", "large").encode().removesuffix(b"newest\n") == self.data)
        self.do("produce", "large", "--value", "it goes on")

    def test_a_bit_in_a_write_that_the_start_must_replay_costs_nothing(self) -> None:
        self.cluster.start(1)
        for value in ("newest-00000001-", "newest-00000002-"):
            self.do("produce", "large", "--value", value)
        self.cluster.kill(1)
        self.flip(*self.places(1, "newest")[1])
        self.cluster.start(1)
        self.assertTrue(self.do("consume", "large").encode() == self.data + b"newest-00000001-\nnewest-00000002-\n")

    def test_nothing_is_acknowledged_once_a_copy_has_taken_the_folders_path(self) -> None:
        node = self.cluster.members[1]
        shutil.copytree(node.data, node.folder / "copy", ignore=shutil.ignore_patterns("ballast"))
        self.cluster.start(1)
        self.do("produce", "large", "--value", "kept")
        own = node.data.rename(node.folder / "own")
        (node.folder / "copy").rename(node.data)
        self.assertNotEqual(self.jangada("produce", "large", "--value", "unsure", "--timeout", "3").returncode, 0)
        self.assertNotIn(node.wait(60), (None, 0))
        self.assertIn("put the node's own directory back", node.log.read_text())
        shutil.rmtree(node.data)
        own.rename(node.data)
        self.cluster.start(1)
        self.assertTrue(self.do("consume", "large").encode().removesuffix(b"unsure\n") == self.data + b"kept\n")

    def test_a_scrub_mends_all_that_the_next_start_needs(self) -> None:
        self.cluster.start(1)
        self.scrub()
        data = self.cluster.members[1].data
        files = [*data.glob("log/db/*.sst"), *data.glob("log/db/MANIFEST-*"), data / "log/db/CURRENT",
                 data / "meta.copy", data / "generations"]
        for path in files:
            with contextlib.suppress(FileNotFoundError):  # RocksDB may have compacted a table away
                self.flip(path, 10)
        (data / "meta").unlink()
        (data / "log/synced").unlink()
        # A compaction may mend the others first.
        self.assertGreaterEqual(self.scrub()["mended_files"], len(("CURRENT", "meta", "meta.copy", "synced")))
        self.eventually(lambda: "file_mended" in self.jangada("status", "-o", "json").stdout.decode(), "a notice")
        self.cluster.kill(1)
        self.remove_parity()
        self.cluster.start(1)
        self.assertTrue(self.do("consume", "large").encode() == self.data)

    def test_a_scrub_names_a_file_that_it_cannot_mend_and_a_node_that_has_lost_its_store(self) -> None:
        self.cluster.start(1)
        self.scrub()
        next(self.cluster.members[1].data.glob("log/db/MANIFEST-*")).unlink()  # RocksDB appends to it all the same
        self.refused(5, "Do not restart it", "node", "scrub")
        self.eventually(lambda: "file_damaged" in self.jangada("status", "-o", "json").stdout.decode(), "a warning")
        self.cluster.kill(1)
        self.cluster.start(1, wait=False)
        self.await_log("moved aside")
        self.refused(5, "has lost its store", "node", "scrub")

    def test_the_last_pass_is_remembered_across_a_restart(self) -> None:
        self.cluster.start(1)
        self.scrub()
        completed = self.json("status")["nodes"][0]["scrubbed_at_ms"]
        self.assertIsNotNone(completed)
        self.cluster.restart(1)
        self.eventually(lambda: self.jangada("status").returncode == 0, "a healthy node")
        self.assertEqual(self.json("status")["nodes"][0]["scrubbed_at_ms"], completed)
        self.refused(3, "no node 7", "node", "scrub", "7")
