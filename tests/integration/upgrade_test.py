"""Upgrades. The data folders that each release wrote are read in full. Where JANGADA_RELEASED names a folder with the
two programs of the last release, three nodes are also upgraded one by one under load, taken back and upgraded again, and a
released node and a new one replicate over TLS.

`released/COMMIT` holds the folders of three nodes of that release, and what the release reported of them.

65dc037  Store format 1, feature level 1. `jangada topic list`, `topic describe` and `group describe` with `-o json`, and
         of each topic `jangada consume TOPIC --format '%p %o %t %k %h %v\\n' | LC_ALL=C sort | sha256sum`.
97071b0  Store format 2, feature level 6, a user, ACLs, a cluster option, and a `compact` topic with records without keys.
         `fingerprint.txt` has the lines that `fingerprint` computes.
756f17e  Store format 5, feature level 10, committed, aborted and open transactions, a compacted topic with tombstones,
         groups of both protocols, and a quota. `fingerprint.txt` as above.
2c728e0  See released_bucket_test.py.
a23fb6e  See released_bucket_test.py.
2736f31  See released_bucket_test.py.
bd2a845  See released_bucket_test.py.

These tests do not depend on the date. No topic of the folders has a retention by age, and the nodes run with AGELESS. The
topics in the trash expire whatever the settings, so no test looks at them.
"""

import hashlib
import itertools
import json
import lzma
import pathlib
import subprocess
import sys
import tempfile
import unittest
from typing import Any, Callable, Iterator

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import Node
from tests.fixture.releases import FLOOR_LEVEL, NEWEST_LEVEL, RELEASED, SKIP_REASON, feature_level
from tests.integration.cli_harness import Cli, harness

DATA = pathlib.Path(__file__).with_name("released")
AGELESS = ["groups.offsets_retention_minutes=52560000"]  # the longest that a node accepts: a hundred years
NEVER = "cluster.finalize_upgrade_after_minutes=never"
PATIENCE = "60s"
RATE = 300  # records a second, of each producer
PARTITIONS = 3


def recorded_level(node: Node) -> int:
    """In `meta`, whose version 1 has no level and whose version 2 ends with it."""
    meta = (node.data / "meta").read_bytes()
    return int.from_bytes(meta[-4:]) if int.from_bytes(meta[12:16]) == 2 else 0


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

    def read_with_kcat(self, topic: str, partition: int, *options: str) -> bytes:
        return subprocess.run(["kcat", "-b", self.cluster.addresses("kafka"), "-C", "-t", topic, "-p", str(partition),
                               "-o", "beginning", "-e", "-q", "-Z", "-f", r"%o %T %k %h %S %s\n",
                               "-Xfetch.wait.max.ms=10", *options], stdout=subprocess.PIPE, timeout=60, check=True).stdout

    def nodes_with_segments(self, holding: bytes) -> int:
        return sum(any(holding in path.read_bytes() for path in node.data.glob("log/db/segments/*.seg"))
                   for node in self.cluster.members.values())

    def change(self, node: int, programs: pathlib.Path) -> None:
        self.cluster.restart(node, programs)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)

    def refused_upgrade(self, pattern: str) -> None:
        ran = self.cli.run("cluster", "finalize-upgrade")
        self.assertEqual(ran.code, 5, ran)
        self.assertRegex(ran.err, pattern)

    def kill_during_the_first_start(self) -> None:
        """Once a node has recorded the floor, once it has opened its store, and once the controller has a leader."""
        nodes = self.cluster.members.values()

        def start() -> dict[int, int]:
            ends = {node.number: node.log.stat().st_size if node.log.exists() else 0 for node in nodes}
            self.cluster.start(wait=False)
            return ends

        def kill_each_when(condition: Callable[[Node], bool], what: str) -> None:
            def all_are_killed() -> bool:
                for node in nodes:
                    if node.runs() and condition(node):
                        self.cluster.kill(node.number)
                return not any(node.runs() for node in nodes)
            harness.wait_until(all_are_killed, 90, what, pause_seconds=0.001)

        def has_logged(node: Node, words: bytes) -> bool:
            return words in node.log.read_bytes()[ends[node.number]:]
        ends = start()
        kill_each_when(lambda node: recorded_level(node) == FLOOR_LEVEL, "the floor in each data directory")
        ends = start()
        kill_each_when(lambda node: has_logged(node, b"divides its partitions"), "each node to open its store")
        ends = start()
        kill_each_when(lambda _: any(has_logged(node, b"leading=true") for node in nodes), "the controller's leader")

    def check_transactions_run(self, topic: str) -> None:
        """In partitions that the released program wrote."""
        def produce(*values: str, last: str = "") -> int:
            lines = "".join(json.dumps({"key": value, "value": value}) + "\n" for value in values) + last
            ran = self.cli.run("produce", topic, "--transaction", "--json", "--timeout", PATIENCE, data=lines)
            return int(ran.code)
        before = self.do("consume", topic).splitlines()
        committed = [f"committed {number}" for number in range(20)]
        self.assertEqual(produce(*(f"aborted {number}" for number in range(20_000)), last="no record\n"), 2)
        self.assertEqual(produce(*committed), 0)
        harness.wait_until(lambda: not self.json("transaction", "list")["transactions"], 90, "both transactions to end")
        self.assertEqual(sorted(self.do("consume", topic).splitlines()), sorted(before + committed))

    def wait_for_upgrade(self) -> None:
        """Until nothing is in the way of finalizing it."""
        def waits() -> bool:
            status = self.json("cluster", "status")
            self.assertEqual(status["feature_level"], FLOOR_LEVEL)
            return "upgrade" in status and status["upgrade"]["hindrance"] is None
        harness.wait_until(waits, 90, "an upgrade that can be finalized")


class ReleasedDataTest(UpgradeTest):
    data: pathlib.Path

    def setUp(self) -> None:
        super().setUp()
        # Debian 12's Python has no extraction filters, and newer versions warn when none is given.
        (self.folder / "cluster.tar").write_bytes(lzma.decompress((self.data / "cluster.tar.xz").read_bytes()))
        subprocess.run(["tar", "--extract", "--no-same-owner", "--file", "cluster.tar"], cwd=self.folder, timeout=60,
                       check=True)
        self.cluster = harness.Cluster(self.folder, settings=AGELESS)
        self.addCleanup(self.cluster.stop)
        self.cli = Cli(self.cluster.addresses())

    def start(self) -> None:
        self.cluster.start()
        self.do("wait", "--caught-up", "--timeout", PATIENCE)


def digest(printed: bytes) -> str:
    count = printed.count(b"\n")
    return f"{hashlib.sha256(printed).hexdigest()[:32]} {count} records"


class Format1DataTest(ReleasedDataTest):
    data = DATA / "65dc037"

    def digests(self) -> dict[str, str]:
        found = {}
        for topic in ("logs", "payments", "solo"):
            text = self.do("consume", topic, "--format", r"%p %o %t %k %h %v\n")
            lines = sorted(line.encode() + b"\n" for line in text.removesuffix("\n").split("\n"))
            found[topic] = hashlib.sha256(b"".join(lines)).hexdigest()
        return found

    def expected(self, name: str) -> Any:
        return json.loads((self.data / f"{name}.json").read_text())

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

    def expected_digests(self) -> dict[str, str]:
        return {line.split()[1]: line.split()[0] for line in (self.data / "records.sha256").read_text().splitlines()}

    def test_everything_is_there_after_kills_during_the_first_start(self) -> None:
        self.kill_during_the_first_start()
        self.start()
        self.assertEqual(self.digests(), self.expected_digests())
        self.check_topics()
        self.check_groups()

    @unittest.skipUnless(RELEASED, SKIP_REASON)
    def test_an_upgraded_node_promises_no_trash_that_the_controller_lacks(self) -> None:
        self.cluster.settings = [*self.cluster.settings, NEVER]
        self.cluster.start(1, 2, programs=RELEASED)
        self.cluster.start(3)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        deleted = Cli(self.cluster.members[3].address("grpc")).run("topic", "delete", "logs")
        if deleted.code == 0:  # node 3 has led the controller, and raised the level
            self.do("topic", "undelete", "logs")
        else:
            self.assertIn("--yes", deleted.err)
        self.assertEqual(self.digests(), self.expected_digests())

    def test_everything_is_there_before_and_after_it_is_finalized(self) -> None:
        self.start()
        expected = self.expected_digests()
        self.assertEqual(self.digests(), expected)
        self.check_topics()
        self.check_groups()
        self.wait_for_upgrade()
        value = "written once " * 1000
        self.do("topic", "create", "new", "--partitions", "1", "--replicas", "3")
        self.do("produce", "new", "--value", value)
        harness.wait_until(lambda: self.nodes_with_segments(value.encode()) == 3, 90, "the record in a segment of each node")
        self.assertEqual(self.digests(), expected)
        self.assertIn(f"feature level {NEWEST_LEVEL}\n", self.do("cluster", "finalize-upgrade"))
        self.cluster.kill(1, 2, 3)
        self.start()
        self.assertEqual(self.json("cluster", "status")["feature_level"], NEWEST_LEVEL)
        self.assertEqual(self.do("consume", "new", "--format", "%v"), value)
        self.do("topic", "delete", "new", "--yes", "--purge")
        self.assertEqual(self.digests(), expected)
        self.check_topics()
        self.check_groups()


class Format2DataTest(ReleasedDataTest):
    data = DATA / "97071b0"

    def records_line(self, topic: str, partition: int) -> str:
        return f"{topic}/{partition} {digest(self.read_with_kcat(topic, partition))}"

    def fingerprint(self) -> list[str]:
        offsets = sorted((one["topic"], one["partition"], one["committed"], one["end"])
                         for one in self.json("group", "describe", "readers")["partitions"])
        options = {words[0]: words[1] for words in map(str.split, self.do("config", "list").splitlines())}
        return [*(self.records_line(topic, partition)
                  for topic, partitions in (("payments", 3), ("bulk", 3), ("state", 3), ("solo", 1))
                  for partition in range(partitions)),
                f"readers {offsets}",
                f"user {sum(user['name'] == 'alice' for user in self.json('user', 'list')['users'])}",
                f"acl {sum(acl['principal'] == 'User:alice' for acl in self.json('acl', 'list')['acls'])}",
                f"config {options['kafka.default_partitions']}",
                f"policy {json.dumps(self.json('topic', 'describe', 'state')['configs']['cleanup.policy'])}"]

    def test_everything_is_there_after_kills_during_the_first_start(self) -> None:
        self.kill_during_the_first_start()
        self.start()
        self.assertEqual(self.fingerprint(), (self.data / "fingerprint.txt").read_text().splitlines())
        self.assertTrue(self.json("topic", "describe", "state")["awaits_compaction"])

    def test_everything_is_there_before_and_after_new_writes_and_a_crash(self) -> None:
        self.start()
        expected = (self.data / "fingerprint.txt").read_text().splitlines()
        self.assertEqual(self.fingerprint(), expected)
        self.wait_for_upgrade()
        self.do("cluster", "finalize-upgrade")
        self.do("topic", "create", "new", "--partitions", "1", "--replicas", "3")
        self.do("produce", "new", "--value", "after the upgrade")
        self.cluster.kill(1, 2, 3)
        self.start()
        self.assertEqual(feature_level(self.cluster), NEWEST_LEVEL)
        self.assertEqual(self.do("consume", "new", "--format", "%v"), "after the upgrade")
        self.assertEqual(self.fingerprint(), expected)
        self.check_transactions_run("payments")

    def test_a_topic_with_the_policy_compact_keeps_every_record_until_its_operator_says_so(self) -> None:
        def records() -> list[dict[str, Any]]:
            found = map(json.loads, self.do("consume", "state", "-o", "json").splitlines())
            return sorted(found, key=lambda record: (record["partition"], record["offset"]))

        def is_mentioned() -> bool:
            causes = json.loads(self.cli.run("status", "-o", "json").out)["causes"]
            return any(cause["kind"] == "compaction_not_started" for cause in causes)
        self.start()
        # With these a topic that compacts would do so at once, as `witness` shows.
        eager = ("--set", "cleanup.policy=compact", "--set", "max.compaction.lag.ms=1", "--set", "segment.ms=1")
        self.do("topic", "alter", "state", *eager)
        self.do("topic", "create", "witness", *eager)
        for value in ("old", "new"):
            self.do("produce", "witness", "--key", "k", "--value", value)
        harness.wait_until(lambda: self.do("consume", "witness") == "new\n", 60, "a new topic to be compacted")
        self.assertEqual(self.fingerprint(), (self.data / "fingerprint.txt").read_text().splitlines())
        self.assertTrue(self.json("topic", "describe", "state")["awaits_compaction"])
        self.assertTrue(is_mentioned())
        self.do("produce", "state", "--value", "still without a key")

        before = records()
        last = {(one["partition"], one["key"]): one["offset"] for one in before}
        left = [one for one in before if one["key"] is None or last[one["partition"], one["key"]] == one["offset"]]
        self.assertLess(len(left), len(before))
        self.assertIn("give --yes", self.cli.run("topic", "compact", "state").err)
        self.do("topic", "compact", "state", "--wait", "--timeout", PATIENCE, "--yes")
        harness.wait_until(lambda: records() == left, 60, "the last of each key, and the records without one")
        harness.wait_until(lambda: not is_mentioned(), 90, "the notice to go")
        self.assertEqual(self.cli.run("produce", "state", "--value", "without a key").code, 2)


class FingerprintTest(UpgradeTest):
    """What the data of 756f17e and of later releases have in common."""

    def last_values(self, partition: int) -> bytes:
        """The same before and after a pass of compaction."""
        lines = self.read_with_kcat("state", partition).splitlines(keepends=True)
        last = {line.split()[2]: line for line in lines}
        return b"".join(line for line in lines if last[line.split()[2]] == line and not line.endswith(b" -1 NULL\n"))

    def offsets(self, group: str) -> list[tuple[str, int, int]]:
        return sorted((one["topic"], one["partition"], one["committed"])
                      for one in self.json("group", "describe", group)["partitions"])

    def fingerprint(self) -> list[str]:
        options = {words[0]: words[1] for words in map(str.split, self.do("config", "list").splitlines())}
        quotas = [(one["client_id"], one["produce_bytes_per_second"]) for one in self.json("quota", "list")["quotas"]]
        with_aborted = self.read_with_kcat("transfers", 0, "-Xisolation.level=read_uncommitted")
        return [*(f"{topic}/{partition} {digest(self.read_with_kcat(topic, partition))}"
                  for topic in ("payments", "bulk", "transfers") for partition in range(3)),
                *(f"state/{partition} last values {digest(self.last_values(partition))}" for partition in range(3)),
                f"solo/0 {digest(self.read_with_kcat('solo', 0))}",
                f"transfers/0 with aborted {digest(with_aborted)}",
                f"open/0 {digest(self.read_with_kcat('open', 0))}",
                *(f"{group} {self.offsets(group)}" for group in ("readers", "workers", "movers")),
                f"user {sum(user['name'] == 'alice' for user in self.json('user', 'list')['users'])}",
                f"acl {sum(acl['principal'] == 'User:alice' for acl in self.json('acl', 'list')['acls'])}",
                f"quota {quotas}",
                f"config {options['kafka.default_partitions']}",
                f"policy {json.dumps(self.json('topic', 'describe', 'state')['configs']['cleanup.policy'])}"]


class Format5DataTest(FingerprintTest, ReleasedDataTest):
    data = DATA / "756f17e"

    def test_everything_is_there_after_kills_during_the_first_start(self) -> None:
        self.kill_during_the_first_start()
        self.start()
        self.assertEqual(self.fingerprint(), (self.data / "fingerprint.txt").read_text().splitlines())

    @unittest.skipUnless(RELEASED, SKIP_REASON)
    def test_nodes_of_the_last_release_that_never_finalized_are_upgraded_and_taken_back(self) -> None:
        expected = (self.data / "fingerprint.txt").read_text().splitlines()
        self.cluster.settings = [*self.cluster.settings, NEVER]
        self.cluster.start(programs=RELEASED)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        self.assertEqual(feature_level(self.cluster), 10)
        for programs in (harness.BIN, RELEASED):
            for node in (1, 2, 3):
                self.change(node, programs)
                self.do("produce", "new", "--create", "--value", "written")
            self.assertEqual(feature_level(self.cluster), FLOOR_LEVEL)
            self.assertEqual(self.fingerprint(), expected)
        self.assertEqual(self.do("consume", "new"), "written\n" * 6)

    def test_everything_is_there_before_and_after_it_is_finalized_compacted_and_crashed(self) -> None:
        self.start()
        expected = (self.data / "fingerprint.txt").read_text().splitlines()
        self.assertEqual(self.fingerprint(), expected)
        self.wait_for_upgrade()
        self.do("cluster", "finalize-upgrade")
        self.do("topic", "compact", "state", "--wait", "--timeout", PATIENCE, "--yes")
        self.cluster.kill(1, 2, 3)
        self.start()
        self.assertEqual(feature_level(self.cluster), NEWEST_LEVEL)
        self.assertEqual(self.fingerprint(), expected)

    def test_its_open_transaction_holds_readers_back_until_it_is_aborted(self) -> None:
        """A transaction's timeout begins anew with each coordinator, so this one is open on any date."""
        self.start()
        (partition,) = self.json("topic", "describe", "open")["partitions"]
        before = self.do("consume", "open", "--until", str(partition["holding_transaction"]["last_stable_offset"]))
        self.do("produce", "open", "--value", "behind it")
        self.assertEqual(self.json("topic", "describe", "open")["partitions"][0]["holding_transaction"],
                         partition["holding_transaction"])
        self.assertEqual(self.cli.run("consume", "open", "--timeout", "1s").code, 4)
        self.do("transaction", "abort", "left-open", "--yes")
        harness.wait_until(lambda: self.do("consume", "open") == before + "behind it\n", 90, "readers to go on")
        self.check_transactions_run("transfers")


def numbered(name: str) -> Iterator[tuple[bytes, bytes]]:
    """Records whose keys spread over the partitions."""
    for number in itertools.count():
        yield f"{name}-{number % 100}".encode(), f"{name} {number}".encode()


@unittest.skipUnless(RELEASED, SKIP_REASON)
class RollingUpgradeTest(UpgradeTest):
    def setUp(self) -> None:
        super().setUp()
        self.old, self.new = RELEASED, harness.BIN
        self.cluster = harness.Cluster(self.folder / "cluster")
        self.addCleanup(self.cluster.stop)
        self.cluster.start(programs=self.old)
        self.cli = Cli(self.cluster.addresses())
        for topic in ("load", "transfers"):
            self.do("topic", "create", topic, "--partitions", str(PARTITIONS), "--replicas", "3")
        self.do("produce", "transfers", "--value", "before the upgrade")
        self.assertEqual(feature_level(self.cluster), FLOOR_LEVEL)

    def change_something(self, name: str) -> None:
        """Whatever runs, the records of such changes must be known to all."""
        self.do("topic", "create", name, "--partitions", "2", "--replicas", "2")
        self.do("topic", "alter", name, "--set", "retention.ms=1000000", "--yes")  # an older node gives no estimate
        self.do("partition", "move", name, "0", "--replicas", "1,2,3", "--wait")
        self.do("partition", "move", name, "0", "--replicas", "2,3", "--wait")
        self.do("topic", "delete", name, "--yes")
        self.do("topic", "create", name)
        self.do("topic", "delete", name, "--yes", "--purge")

    def check_old_program_is_refused(self) -> None:
        """It refuses the folder before it opens the log: after a clean stop, and after a kill."""
        with self.assertRaisesRegex(RuntimeError, f"uses feature level {NEWEST_LEVEL}"):
            self.cluster.restart(2, self.old)
        self.change(2, self.new)
        self.cluster.kill(3)
        with self.assertRaisesRegex(RuntimeError, f"uses feature level {NEWEST_LEVEL}"):
            self.cluster.restart(3, self.old)
        self.change(3, self.new)

    def test_nodes_are_upgraded_taken_back_and_upgraded_for_good(self) -> None:
        level_rises = FLOOR_LEVEL < NEWEST_LEVEL
        producers = [harness.Producer(self.cluster, "load", numbered(name), RATE, self.folder / "load", name,
                                      programs=programs)
                     for name, programs in (("old", self.old), ("new", self.new))]
        for producer in producers:
            self.addCleanup(producer.finish, 10)
        for node in (1, 2, 3):
            self.change(node, self.new)
            if level_rises and node < 3:
                self.refused_upgrade("node 3 still runs an older (program|version)")
            if not level_rises:  # finalizing changes nothing then, and the way back stays open
                self.assertNotIn("upgrade", self.json("cluster", "status"))
                self.assertEqual(self.json("cluster", "finalize-upgrade"), {"feature_level": FLOOR_LEVEL})
            self.change_something(f"up-{node}")
        if level_rises:
            self.wait_for_upgrade()
        for node in (3, 1, 2):
            self.change(node, self.old)
            self.change_something(f"back-{node}")
        for node in (2, 3, 1):
            self.change(node, self.new)
        if level_rises:
            self.wait_for_upgrade()
        ordered_queue = ("queue", "create", "ordered", "transfers", "--set", "share.key.order.enable=true")
        self.assertIn("feature level 18", self.cli.run(*ordered_queue).err)
        self.assertEqual(self.json("cluster", "finalize-upgrade"), {"feature_level": NEWEST_LEVEL})
        self.assertNotIn("upgrade", self.json("cluster", "status"))
        self.do(*ordered_queue)
        if level_rises:
            harness.wait_until(lambda: {recorded_level(node) for node in self.cluster.members.values()} == {NEWEST_LEVEL},
                               90, "each node to record the level")
            self.check_old_program_is_refused()
        self.change_something("after")
        self.check_transactions_run("transfers")

        for producer in producers:
            harness.wait_until(lambda: len(producer.acks) > 10 * RATE, 60, "ten seconds of acknowledged records")
            self.assertEqual(producer.finish(), 0, producer.errors())
        self.cluster.consume_all("load", PARTITIONS, self.folder / "consumed")
        self.assertTrue(harness.judge(producers, self.folder / "consumed"))
        print(f"{sum(len(producer.acks) for producer in producers)} records acknowledged, none lost", file=sys.stderr)


@unittest.skipUnless(RELEASED, SKIP_REASON)
class MixedTlsTest(UpgradeTest):
    """Node 1 is released and node 2 is new. A majority needs both, so each acknowledged record has crossed their link."""

    def setUp(self) -> None:
        super().setUp()
        self.cluster = ClosedCluster(self.folder, nodes=2, settings=["groups.partitions=1"])
        self.addCleanup(self.cluster.stop)
        self.cluster.start(programs=RELEASED)
        self.cluster.restart(2, harness.BIN)
        self.cluster.run("topic", "create", "mixed", "--partitions", "1", "--replicas", "2", "--timeout", PATIENCE)

    def client(self, programs: pathlib.Path, node: int, *words: str, given: bytes = b"") -> bytes:
        return subprocess.run([*self.cluster.command(node, programs), *words, "--timeout", PATIENCE], input=given,
                              stdout=subprocess.PIPE, timeout=120, check=True).stdout

    def test_a_released_leader_and_a_new_leader_replicate_to_each_other(self) -> None:
        written = b""
        for leader, follower in ((1, 2), (2, 1), (1, 2)):
            self.cluster.run("partition", "move", "mixed", "0", "--replicas", f"{leader},{follower}", "--wait")
            harness.wait_until(lambda: self.cluster.leaders("mixed") == {0: leader}, 60, f"node {leader} to lead")
            for programs in (RELEASED, harness.BIN):
                # Several MB fill many TLS records and flow-control windows.
                lines = b"".join(b"%01023d\n" % (len(written) + number) for number in range(4000))
                self.client(programs, leader, "produce", "mixed", given=lines)
                written += lines
                read = self.client(programs, leader, "consume", "mixed")
                self.assertTrue(read == written, f"node {leader} served {len(read)} bytes of {len(written)}, or others")
            self.assertEqual(self.cluster.leaders("mixed"), {0: leader})
