"""Upgrades. What the first release wrote is read whole. And where JANGADA_RELEASED names a folder with its two programs, three
nodes are upgraded one by one under load, taken back, upgraded again and finalized: no record is lost, and the older program is
refused from then on.

`released/` holds the folders of three nodes of the first release (commit 65dc037), and what that release said of them:
`jangada topic list`, `topic describe` and `group describe` with `-o json`, and of each topic
`jangada consume TOPIC --format '%p %o %t %k %h %v\\n' | LC_ALL=C sort | sha256sum`.
"""

import hashlib
import itertools
import json
import os
import pathlib
import sys
import tarfile
import tempfile
import unittest
from typing import Any, Iterator

from tests.integration.cli_harness import Cli, harness

DATA = pathlib.Path(__file__).with_name("released") / "65dc037"
RELEASED = os.environ.get("JANGADA_RELEASED")
PATIENCE = "60s"
RATE = 300  # records a second, of each producer
PARTITIONS = 3
NEWEST_LEVEL = 6


class UpgradeTest(unittest.TestCase):
    cluster: harness.Cluster
    cli: Cli

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def do(self, *words: str) -> str:
        ran = self.cli.run(*words)
        self.assertEqual(ran.code, 0, f"{words}: {ran}")
        return ran.out

    def json(self, *words: str) -> Any:
        return json.loads(self.do(*words, "-o", "json"))

    def nodes_with_segments(self, holding: bytes = b"") -> int:
        """How many nodes write store format 2."""
        return sum(any(holding in path.read_bytes() for path in node.data.glob("log/db/segments/*.seg"))
                   for node in self.cluster.members.values())

    def refused_upgrade(self, sentence: str) -> None:
        ran = self.cli.run("cluster", "finalize-upgrade")
        self.assertEqual(ran.code, 5, ran)
        self.assertIn(sentence, ran.err)

    def wait_for_upgrade(self) -> None:
        """Until nothing is in the way of finalizing it."""
        def waits() -> bool:
            status = self.json("cluster", "status")
            self.assertEqual(status["feature_level"], 1)
            return "upgrade" in status and status["upgrade"]["hindrance"] is None
        harness.wait_until(waits, 30, "an upgrade that can be finalized")


class ReleasedDataTest(UpgradeTest):
    def setUp(self) -> None:
        super().setUp()
        with tarfile.open(DATA / "cluster.tar.xz") as archive:
            archive.extractall(self.folder, filter="data")
        self.cluster = harness.Cluster(self.folder)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        self.cli = Cli(self.cluster.addresses())
        self.do("wait", "--caught-up", "--timeout", PATIENCE)

    def digests(self) -> dict[str, str]:
        found = {}
        for topic in ("logs", "payments", "solo"):
            text = self.do("consume", topic, "--format", r"%p %o %t %k %h %v\n")
            lines = sorted(line.encode() + b"\n" for line in text.removesuffix("\n").split("\n"))
            found[topic] = hashlib.sha256(b"".join(lines)).hexdigest()
        return found

    def meta_versions(self) -> set[int]:
        return {int.from_bytes((node.data / "meta").read_bytes()[12:16]) for node in self.cluster.members.values()}

    def expected(self, name: str) -> Any:
        return json.loads((DATA / f"{name}.json").read_text())

    def check_groups(self) -> None:
        for name in ("done", "readers"):
            then, now = self.expected(name), self.json("group", "describe", name)
            for key in ("state", "door", "members", "lag_records"):
                self.assertEqual(now[key], then[key], f"{key} of {name}")
            for key in ("topic", "partition", "committed", "metadata", "start", "end", "lag_records"):
                self.assertEqual([one[key] for one in now["partitions"]], [one[key] for one in then["partitions"]],
                                 f"{key} of {name}")

    def check_topics(self) -> None:
        self.assertEqual(self.json("topic", "list"), self.expected("topics"))
        then, now = self.expected("payments"), self.json("topic", "describe", "payments")
        self.assertEqual(now["configs"], then["configs"])
        for key in ("partition", "state", "desired_replicas", "voters", "caught_up", "start", "end"):
            self.assertEqual([one[key] for one in now["partitions"]], [one[key] for one in then["partitions"]], key)

    def test_everything_is_there_before_and_after_it_is_finalized(self) -> None:
        expected = dict(reversed(line.split()) for line in (DATA / "records.sha256").read_text().splitlines())
        self.assertEqual(self.digests(), expected)
        self.check_topics()
        self.check_groups()
        self.wait_for_upgrade()
        self.assertEqual(self.json("topic", "trash"), {"topics": [], "retention_ms": 0})
        self.assertEqual(self.meta_versions(), {1})
        self.assertEqual(self.nodes_with_segments(), 0)
        self.assertIn(f"feature level {NEWEST_LEVEL}\n", self.do("cluster", "finalize-upgrade"))
        harness.wait_until(lambda: self.meta_versions() == {2}, 30, "folders that older programs refuse")
        value = "written once " * 1000
        self.do("topic", "create", "new", "--partitions", "1", "--replicas", "3")
        self.do("produce", "new", "--value", value)
        harness.wait_until(lambda: self.nodes_with_segments(value.encode()) == 3, 30, "the record in a segment of each node")
        self.assertEqual(self.digests(), expected)
        self.cluster.kill(1, 2, 3)
        self.cluster.start()
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        self.assertEqual(self.json("cluster", "status")["feature_level"], NEWEST_LEVEL)
        self.assertEqual(self.do("consume", "new", "--format", "%v"), value)
        self.do("topic", "delete", "new", "--yes", "--purge")
        self.assertEqual(self.digests(), expected)
        self.check_topics()
        self.check_groups()


class NewClusterTest(UpgradeTest):
    def test_its_first_record_is_written_in_the_newest_store_format(self) -> None:
        self.cluster = harness.Cluster(self.folder, nodes=1)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        self.cli = Cli(self.cluster.addresses())
        self.do("topic", "create", "first")
        self.do("produce", "first", "--value", "the first record")
        self.assertEqual(self.nodes_with_segments(b"the first record"), 1)


def numbered(name: str) -> Iterator[tuple[bytes, bytes]]:
    """Records whose keys spread over the partitions."""
    for number in itertools.count():
        yield f"{name}-{number % 100}".encode(), f"{name} {number}".encode()


@unittest.skipUnless(RELEASED, "needs the programs of the first release: JANGADA_RELEASED names their folder")
class RollingUpgradeTest(UpgradeTest):
    def setUp(self) -> None:
        super().setUp()
        self.old, self.new = pathlib.Path(RELEASED or ""), harness.BIN
        self.cluster = harness.Cluster(self.folder / "cluster")
        self.addCleanup(self.cluster.stop)
        self.cluster.start(programs=self.old)
        self.cli = Cli(self.cluster.addresses())
        self.do("topic", "create", "load", "--partitions", str(PARTITIONS), "--replicas", "3")

    def change(self, node: int, programs: pathlib.Path) -> None:
        self.cluster.restart(node, programs)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)

    def change_something(self, name: str) -> None:
        """Whatever runs, the records of such changes must be known to all."""
        self.do("topic", "create", name, "--partitions", "2", "--replicas", "2")
        self.do("topic", "alter", name, "--set", "retention.ms=1000000")
        self.do("partition", "move", name, "0", "--replicas", "1,2,3", "--wait")
        self.do("partition", "move", name, "0", "--replicas", "2,3", "--wait")
        self.do("topic", "delete", name, "--yes")
        self.do("topic", "create", name)
        self.do("topic", "delete", name, "--yes", "--purge")

    def test_nodes_are_upgraded_taken_back_and_upgraded_for_good(self) -> None:
        producers = [harness.Producer(self.cluster, "load", numbered(name), RATE, self.folder / "load", name,
                                      programs=programs)
                     for name, programs in (("old", self.old), ("new", self.new))]
        for producer in producers:
            self.addCleanup(producer.finish, 10)
        for node in (1, 2, 3):
            self.change(node, self.new)
            if node < 3:
                self.refused_upgrade("node 3 still runs an older program")
            self.change_something(f"up-{node}")
            refused = Cli(self.cluster.address(1)).run("config", "set", "log.level=warn")
            self.assertIn("needs feature level 3", refused.err)
            cli = Cli(self.cluster.address(1))
            self.do("topic", "create", "gone")
            self.assertIn("deleted topic gone permanently", cli.run("topic", "delete", "gone", "--yes").out)
            self.assertNotIn("finalize-upgrade", cli.run("topic", "undelete", "gone").err, "it would not help")
        self.wait_for_upgrade()
        for node in (3, 1, 2):
            self.change(node, self.old)
            self.change_something(f"back-{node}")
        for node in (2, 3, 1):
            self.change(node, self.new)
        self.wait_for_upgrade()
        self.assertEqual(self.json("cluster", "finalize-upgrade"), {"feature_level": NEWEST_LEVEL})
        self.assertNotIn("upgrade", self.json("cluster", "status"))
        harness.wait_until(lambda: self.nodes_with_segments() == 3, 30, "store format 2 on each node")

        # By what its own folder says, before it opens the log: after a clean stop, and after a kill.
        with self.assertRaisesRegex(RuntimeError, "meta has format version 2"):
            self.cluster.restart(2, self.old)
        self.change(2, self.new)
        self.cluster.kill(3)
        with self.assertRaisesRegex(RuntimeError, "meta has format version 2"):
            self.cluster.restart(3, self.old)
        self.change(3, self.new)
        self.change_something("after")

        for producer in producers:
            self.assertEqual(producer.finish(), 0, producer.errors())
            self.assertGreater(len(producer.acks), 10 * RATE)
        self.cluster.consume_all("load", PARTITIONS, self.folder / "consumed")
        self.assertTrue(harness.judge(producers, self.folder / "consumed"))
        print(f"{sum(len(producer.acks) for producer in producers)} records acknowledged, none lost", file=sys.stderr)


if __name__ == "__main__":
    unittest.main()
