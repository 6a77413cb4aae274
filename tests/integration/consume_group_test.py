"""`jangada consume --group` on three nodes: what it commits, how members share a topic, and the loss of a node."""

import pathlib
import signal
import subprocess
import tempfile
import unittest
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster


class ConsumeInGroupTest(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        settings = ["shards=1", "transactions.partitions=1", "groups.initial_rebalance_delay_ms=0"]
        cls.cluster = cls.enterClassContext(new_cluster(3, *settings))

    def produce(self, topic: str, numbers: range, node: int = 1) -> None:
        lines = "".join(f"{number}\n" for number in numbers).encode()
        self.assertEqual(self.jangada("produce", topic, "--key-field", "1", data=lines, node=node).returncode, 0)

    def consume(self, topic: str, *words: str) -> list[int]:
        """In the group that has the topic's name."""
        return sorted(map(int, self.do("consume", topic, "--group", topic, *words).split()))

    def follow(self, topic: str, *more: str, group: str = "") -> tuple[subprocess.Popen[bytes], pathlib.Path]:
        output = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "printed"
        with output.open("wb") as file:
            words = ["consume", topic, "--group", group or topic, "--follow", "--timeout", str(PATIENCE), *more]
            process = self.enterContext(subprocess.Popen([*self.cluster.command(), *words], stdout=file))
        self.addCleanup(process.kill)
        return process, output

    def group(self, name: str, node: int = 1) -> Any:
        return self.json("group", "describe", name, node=node)

    def test_each_run_goes_on_where_the_last_one_ended(self) -> None:
        self.do("topic", "create", "runs", "--partitions", "3")
        self.produce("runs", range(100))
        first = self.consume("runs", "--count", "7")
        self.assertEqual(len(first), 7)
        self.assertEqual(sorted(first + self.consume("runs")), list(range(100)))
        self.assertEqual(self.consume("runs", "--from", "beginning"), [])
        self.produce("runs", range(100, 105))
        self.assertEqual(self.consume("runs"), list(range(100, 105)))
        group = self.group("runs")
        self.assertEqual((group["members"], group["lag_records"]), ([], 0))

    def test_a_new_group_begins_at_from_and_deleted_records_are_named(self) -> None:
        self.do("topic", "create", "late")
        self.produce("late", range(3))
        self.assertEqual(self.consume("late", "--from", "end"), [])
        self.produce("late", range(3, 10))
        self.assertEqual(self.consume("late", "--until", "5"), [3, 4])
        self.do("topic", "trim", "late", "--before", "8", "--yes")
        ran = self.jangada("consume", "late", "--group", "late")
        self.assertEqual((ran.returncode, ran.stdout), (0, b"8\n9\n"))
        self.assertIn(b"skipped 3 records of partition 0 of late", ran.stderr)
        self.produce("late", range(10, 12))
        self.do("topic", "trim", "late", "--before", "end", "--yes")
        self.assertEqual(self.jangada("consume", "late", "--group", "late").returncode, 0)
        self.assertEqual(self.group("late")["partitions"][0]["committed"], 12)

    def test_aborted_records_are_passed_and_leave_no_lag(self) -> None:
        self.do("topic", "create", "holes")
        self.do("produce", "holes", "--transaction", data=b"1\n2\n")
        aborted = self.enterContext(subprocess.Popen([*self.cluster.command(), "produce", "holes", "--transaction",
                                                      "--timeout", str(PATIENCE)], stdin=subprocess.PIPE, bufsize=0))
        self.addCleanup(aborted.kill)
        aborted.stdin.write(b"3\n")
        everything = ("consume", "holes", "--isolation", "read-uncommitted")
        self.eventually(lambda: "3" in self.do(*everything), "the record of the open transaction")
        aborted.send_signal(signal.SIGINT)
        self.assertEqual(self.consume("holes"), [1, 2])
        self.assertEqual(self.group("holes")["partitions"][0]["committed"], 5)
        self.assertEqual(self.do(*everything, "--group", "all").split(), ["1", "2", "3"])

        self.do("group", "reset-offsets", "holes", "holes", "--to", "2")
        self.do("produce", "holes", data=b"4\n")
        self.do("topic", "trim", "holes", "--before", "5", "--yes")
        self.assertEqual((self.group("holes")["missed_records"], self.group("holes")["lag_records"]), (0, 1))
        ran = self.jangada("consume", "holes", "--group", "holes")
        self.assertEqual((ran.stdout, ran.stderr), (b"4\n", b""))

    def test_a_member_does_not_go_on_in_a_new_topic_of_the_same_name(self) -> None:
        self.do("topic", "create", "twice")
        self.produce("twice", range(3))
        member, output = self.follow("twice")
        self.eventually(lambda: len(output.read_text().split()) == 3, "the first topic's records")
        member.send_signal(signal.SIGSTOP)
        self.do("topic", "delete", "twice")
        self.do("topic", "create", "twice")
        self.produce("twice", range(10, 15))
        member.send_signal(signal.SIGCONT)
        self.assertEqual(member.wait(PATIENCE), 3)
        self.assertEqual(output.read_text().split(), ["0", "1", "2"])
        self.assertEqual(self.consume("twice"), list(range(10, 15)))

    def test_mistakes_get_one_sentence_and_what_was_not_printed_is_not_committed(self) -> None:
        self.do("topic", "create", "kept")
        self.produce("kept", range(3))
        self.refused(2, "--group excludes --partition", "consume", "kept", "--group", "g", "--partition", "0")
        self.refused(2, "1024", "consume", "kept", "--group", "g" * 2000)
        self.refused(3, "there is no topic", "consume", "nothing", "--group", "g")
        with open("/dev/full", "wb") as full:
            failed = subprocess.run([*self.cluster.command(), "consume", "kept", "--group", "kept", "--timeout", "60"],
                                    stdout=full, stderr=subprocess.PIPE, timeout=2 * PATIENCE, check=False)
        self.assertIn(b"stdout can't be written", failed.stderr)
        self.assertEqual(self.consume("kept"), [0, 1, 2])

    def test_incremental_members_join_a_classic_group_and_leave_it_as_it_was(self) -> None:
        self.do("topic", "create", "mixed", "--partitions", "6")
        self.refused(2, "--incremental needs --group", "consume", "mixed", "--incremental")
        self.produce("mixed", range(100))
        self.assertEqual(self.consume("mixed", "--incremental"), list(range(100)))
        members: list[tuple[subprocess.Popen[bytes], pathlib.Path]] = []
        produced = 100

        def settles(kind: str, shares: list[int]) -> None:
            nonlocal produced
            self.eventually(lambda: (group := self.group("mixed"))["type"] == kind and group["state"] == "stable"
                            and [len(one["partitions"]) for one in group["members"]] == shares, f"shares {shares}")
            self.produce("mixed", range(produced, produced := produced + 100))
            self.eventually(lambda: self.group("mixed")["lag_records"] == 0, "commits")

        def stop(process: subprocess.Popen[bytes]) -> None:
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(PATIENCE), 0)
        members.append(self.follow("mixed"))
        settles("classic", [6])
        members.append(self.follow("mixed", "--incremental"))
        settles("consumer", [3, 3])
        members.append(self.follow("mixed", "--incremental"))
        settles("consumer", [2, 2, 2])
        self.assertEqual(self.group("mixed")["last_rebalance"]["cause"], "member-joined")
        self.assertIn("because a member joined", self.do("group", "describe", "mixed", "--members"))
        self.assertRegex(self.do("group", "list"), r"mixed .* consumer")
        stop(members[1][0])
        stop(members[2][0])
        settles("classic", [6])
        stop(members[0][0])
        printed = sorted(int(line) for _, output in members for line in output.read_text().split())
        self.assertEqual(printed, list(range(100, produced)))

    def test_two_members_share_a_topic_while_a_node_dies(self) -> None:
        """The last test, by its name."""
        self.do("topic", "create", "shared", "--partitions", "4")
        members = [self.follow("shared")]
        incremental, its_output = self.follow("shared", "--incremental", group="other")

        def printed() -> list[int]:
            return sorted(int(line) for _, output in members for line in output.read_text().split("\n")[:-1])
        self.produce("shared", range(100))
        self.eventually(lambda: len(printed()) >= 100, "the first member's records")
        members.append(self.follow("shared"))
        self.eventually(lambda: [len(one["partitions"]) for one in self.group("shared")["members"]] == [2, 2], "shares")
        self.produce("shared", range(100, 200))
        self.eventually(lambda: self.group("shared")["lag_records"] == 0, "commits")
        self.cluster.kill(1)  # which carries both members' streams
        self.produce("shared", range(200, 300), node=2)
        self.eventually(lambda: len(printed()) >= 300, "all records")
        for process, output in members:
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(PATIENCE), 0)
            self.assertTrue(output.read_text())
        self.assertEqual(printed(), list(range(300)))
        self.eventually(lambda: its_output.read_text().count("\n") >= 300, "the records of the incremental member")
        incremental.send_signal(signal.SIGINT)
        self.assertEqual(incremental.wait(PATIENCE), 0)
        self.assertEqual(sorted(map(int, its_output.read_text().split())), list(range(300)))
        self.assertEqual(self.group("shared", node=2)["lag_records"], 0)


class FirstGroupTest(ClusterCase):
    def test_a_healthy_node_is_not_blamed_while_too_few_nodes_are_up_for_the_first_group(self) -> None:
        self.cluster = self.enterContext(new_cluster(3))
        self.do("topic", "create", "events", "--assignment", "1")
        self.do("node", "drain", "2")
        self.cluster.kill(3)
        # While the controller counts two nodes as fit, it creates the groups' topic, and the group gets a coordinator.
        for node in (1, 2):
            self.eventually(lambda node=node: [one["live"] and not one["draining"]
                                               for one in self.json("cluster", "nodes", node=node)["nodes"]]
                            == [True, False, False], "only node 1 to count as fit")
        self.eventually(lambda: b"has no coordinator" in self.jangada(
            "consume", "events", "--group", "first", "--count", "1", "--timeout", "2").stderr, "the cause to be named")


class ClosedClusterTest(unittest.TestCase):
    def test_a_member_logs_in_and_needs_the_right_on_its_group(self) -> None:
        with ClosedCluster(nodes=1, settings=["shards=1", "groups.partitions=1"]) as cluster:
            alice = cluster.user("alice")
            cluster.allow(alice, "--consumer", "--topic", "events", "--group", "hers")
            cluster.run("produce", "events", "--create", "--value", "one")
            ran = cluster.run_as(alice, "consume", "events", "--group", "hers", "--timeout", "60")
            self.assertEqual((ran.returncode, ran.stdout), (0, "one\n"), ran.stderr)
            ran = cluster.run_as(alice, "consume", "events", "--group", "other")
            self.assertEqual(ran.stdout, "")
            self.assertIn("'read' on", ran.stderr)
