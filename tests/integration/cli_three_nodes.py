"""The command line against three nodes: what moves, who leads, who is down. Part of cli_test.py."""

import signal
import subprocess
import threading

from tests.integration.cli_harness import NUMBERS, Cli, CliTest
from tests.fixture.harness import Cluster, wait_until


class ThreeNodesTest(CliTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.cli = Cli(cls.cluster.addresses())

    def test_whoami(self):
        table, identity = self.both("whoami")
        self.assertEqual(table, "User:ANONYMOUS from 127.0.0.1; ACLs are not enforced\n")
        self.assertEqual(identity["authenticated_by"], "none")

    def test_topic_compact_and_what_describe_shows_of_it(self):
        self.table("topic create", "state", "--set", "cleanup.policy=compact")
        self.table("produce", "state", "--key", "k", data="old\nnew\n")
        self.assertFalse(self.json("topic compact", "state")[0]["done"])
        self.assertEqual(self.table("topic compact", "state", "--wait"), "compacted 1 partition of state\n")
        table, topic = self.both("topic describe", "state")
        self.assertRegex(table, r"DIRTY +CLEANED-TO +LAST-PASS")
        self.assertEqual(topic["partitions"][0]["compaction"]["clean_point"], 2)
        self.assertEqual([record["value"] for record in self.json("consume", "state", "--latest")], ["new"])
        self.table("topic delete", "state")

    def test_a_node_is_drained_and_a_topic_balanced(self):
        """Runs first: later tests leave topics of one replica, whose nodes may never stop."""
        self.table("topic create", "skewed", *["--assignment", "1,2,3"] * 3)
        table, plan = self.both("cluster balance", "skewed", "--dry-run")
        self.assertIn("2 moves", table)
        self.assertEqual([node["after"]["leaders"] for node in plan["nodes"]], [1, 1, 1])
        self.refused(3, "skewed", "cluster", "balance", "skewd")
        self.refused(2, "--rate", "cluster", "balance", "--rate", "0")
        self.assertTrue(self.both("node drain", "2")[1]["may_stop"])
        self.both("node undrain", "2")
        self.refused(3, "no node 7", "node", "drain", "7")
        self.assertEqual([node["damaged"] for node in self.both("node scrub")[1]["nodes"]], [0, 0, 0])
        self.assertEqual([node["erased"] for node in self.both("node erase")[1]["nodes"]], [True] * 3)
        self.table("topic delete", "skewed")
        self.table("wait", "--ready")

    def test_a_node_that_is_slow_to_accept_a_connection_is_waited_for(self):
        self.cluster.pause(2)
        resumption = threading.Timer(2.5, self.cluster.resume, [2])  # longer than one attempt to connect
        resumption.start()
        try:
            self.table("node undrain", "2")
        finally:
            resumption.join()
        self.table("wait", "--caught-up")

    def test_all_topics_or_several_get_other_replicas_and_settings_take_one_option(self):
        self.table("topic create", "one", "--replicas", "1", "--set", "retention.ms=1d")
        self.table("topic create", "two", "--replicas", "1", "--config", "retention.ms=1d")
        self.assertEqual(self.json("topic alter", "one", "--config", "retention.ms=2s")[0]["set"],
                         {"retention.ms": "2000"})
        self.refused(3, "did you mean 'two'", "topic", "alter", "one", "twoo", "--replicas", "2")
        self.refused(2, "only --replicas", "topic", "alter", "--all", "--set", "retention.ms=1")
        self.refused(2, "not both", "topic", "alter", "one", "--all", "--replicas", "2")
        self.refused(2, "TOPIC is missing", "topic", "alter", "--replicas", "2")

        def replicas():
            return {one["topic"]: one["replicas"] for one in self.json("topic list")[0]["topics"]}
        expected = replicas() | {"one": 2, "two": 2}
        self.assertEqual(self.json("topic alter", "two", "one", "two", "--replicas", "2"),
                         [{"topics": ["one", "two"], "replicas": 2}])
        wait_until(lambda: replicas() == expected, 60, "two replicas")
        printed = self.table("topic alter", "--all", "--replicas", "3")
        self.assertIn(f"altered {len(expected)} topics: 3 replicas", printed)
        wait_until(lambda: set(replicas().values()) == {3}, 60, "three replicas")
        for name in ("one", "two"):
            self.table("topic delete", name)

    def test_leaders_are_transferred_and_the_new_one_is_awaited(self):
        name = self.topic(replicas=3)
        self.table("wait", "--caught-up", name)

        def leader():
            return next(one["leader"] for one in self.json("cluster leaders")[0]["partitions"] if one["topic"] == name)
        for path in ("table", "json"):
            to = wait_until(leader, 60, "a leader") % 3 + 1
            if path == "json":
                self.assertEqual(self.json("partition transfer-leader", name, "0", str(to))[0]["leader"], to)
            else:
                self.assertIn(f"node {to} leads partition 0",
                              self.table("partition transfer-leader", name, "0", str(to)))
        self.refused(2, "node 9 is not a voter", "partition", "transfer-leader", name, "0", "9")

    def test_leadership_goes_to_a_node_that_missed_the_first_try(self):
        self.table("topic create", "late", "--assignment", "1,2,3")
        self.table("wait", "--caught-up", "late")
        self.cluster.pause(3)
        try:
            self.cluster.run("produce", "late", "--value", "it lacks this", node=1)
            transfer = [*self.cluster.command(1), "partition", "transfer-leader", "late", "0", "3", "--timeout"]
            failed = subprocess.run([*transfer, "1.5"], capture_output=True, text=True, timeout=60, check=False)
            self.assertIn("asked for, but node 1 leads", failed.stderr)
            command = self.enterContext(subprocess.Popen([*transfer, "50"], stdout=subprocess.PIPE, text=True))
            with self.assertRaises(subprocess.TimeoutExpired):
                command.wait(1.5)  # longer than a leader waits for its successor
        finally:
            self.cluster.resume(3)
        self.assertIn("node 3 leads partition 0", command.communicate(timeout=60)[0])
        self.table("topic delete", "late")
        self.table("wait", "--caught-up")

    def test_partitions_move_and_the_end_is_awaited(self):
        name = self.topic(replicas=1, records=100)
        home = self.json("topic describe", name)[0]["partitions"][0]["desired_replicas"][0]
        first, second = home % 3 + 1, (home + 1) % 3 + 1
        self.assertIn(f"is on nodes {first}\n", self.table("partition move", name, "0", "--replicas", str(first), "--wait"))
        moved = self.json("partition move", name, "0", "--replicas", str(second), "--wait")[0]
        self.assertTrue(moved["done"])
        state = self.json("partition list", name)[0]["partitions"][0]
        self.assertEqual((state["voters"], state["leader"]), ([second], second))
        self.assertEqual(len(self.table("consume", name).splitlines()), 100)
        self.refused(2, "node 9", "partition", "move", name, "0", "--replicas", "1,9")

    def test_a_partition_gets_more_replicas_and_fewer(self):
        name = self.topic(replicas=1, records=100)
        for replicas in ("1,2,3", "3,1,2", "2"):
            self.table("partition move", name, "0", "--replicas", replicas, "--wait")
            state = self.json("partition list", name)[0]["partitions"][0]
            self.assertEqual(sorted(state["voters"]), sorted(int(node) for node in replicas.split(",")))
            self.assertEqual(self.json("topic describe", name)[0]["replicas"], len(replicas.split(",")))
        self.assertEqual(len(self.table("consume", name).splitlines()), 100)

    def test_manual_placement_is_kept(self):
        name = f"t{next(NUMBERS)}"
        self.table("topic create", name, "--assignment", "3,1", "--assignment", "2,3")
        placed = [one["desired_replicas"] for one in self.json("partition list", name)[0]["partitions"]]
        self.assertEqual(placed, [[3, 1], [2, 3]])
        self.refused(2, "leave --partitions and --replicas out", "topic", "create", "x", "--assignment", "1",
                     "--partitions", "2")

    def test_nodes_are_admitted_and_removed(self):
        self.assertIn("node 8 is admitted", self.table("node add", "8"))
        self.assertEqual(self.json("node add", "9")[0], {"node": 9, "state": "admitted"})
        self.refused(4, "node 8 has not started yet", "wait", "--ready", "--timeout", "1")
        self.table("node remove", "8")
        self.assertEqual(self.json("node remove", "9")[0], {"node": 9, "state": "removed"})
        self.refused(5, "1", "node", "add", "1")
        self.refused(3, "7", "node", "remove", "7")
        self.table("wait", "--ready")

    def test_status_names_each_partition_in_trouble_and_why(self):
        short = self.topic(replicas=3)
        lone = f"t{next(NUMBERS)}"
        self.table("topic create", lone, "--assignment", "3")
        self.cluster.kill(3)
        try:
            def in_trouble():
                status = self.json("cluster status")[0]
                found = {one["topic"]: one for one in status["troubled"]}
                return {short, lone} <= set(found) and found
            troubled = wait_until(in_trouble, 90, "both topics to be in trouble")
            self.assertEqual((troubled[short]["state"], troubled[lone]["state"]), ("short", "no-leader"))
            self.assertIn("node 3", troubled[short]["why"])
            self.assertIn("node 3", troubled[lone]["why"])
            table = self.table("cluster status")
            self.assertRegex(table, rf"\n{lone} +0 +3 +no-leader +.*node 3")
            self.assertRegex(table, rf"\n{short} +0 +[123,]+ +short +.*node 3")
            self.assertRegex(table, r"\n3 +DEAD")
            self.refused(4, "node 3", "wait", "--ready", "--timeout", "1")
            self.refused(4, "groups may be missing: 3", "group", "list")
            self.assertEqual(self.json("group list", code=4)[0]["unanswered"], [3])
        finally:
            self.cluster.start(3)
        self.table("wait", "--caught-up")
        self.assertEqual(self.json("cluster status")[0]["troubled"], [])

    def test_who_follows_a_partition_without_a_leader_is_told_what_it_waits_for(self):
        lone = f"t{next(NUMBERS)}"
        self.table("topic create", lone, "--assignment", "3")
        follower = self.cli.start("consume", lone, "--follow")
        try:
            self.table("produce", lone, "--value", "before")
            self.assertEqual(follower.stdout.readline(), b"before\n")
            self.cluster.kill(3)
            self.assertRegex(follower.stderr.readline().decode(), r"^jangada: waiting: .*\n$")
            self.cluster.start(3)
            self.table("produce", lone, "--value", "after")
            self.assertEqual(follower.stdout.readline(), b"after\n")
        finally:
            follower.send_signal(signal.SIGINT)
            follower.communicate()
            self.cluster.start()
        self.assertEqual(follower.returncode, 0)
        self.table("wait", "--caught-up")

    def test_where_all_majorities_live_nothing_is_recovered(self):
        self.assertIn("nothing needs to be recovered", self.table("recover"))
        self.assertEqual(self.json("recover")[0]["groups"], [])

    def test_without_a_majority_status_still_tells_what_it_knows(self):
        self.cluster.kill(2)
        self.cluster.kill(3)
        try:
            def both_are_missed():
                ran = self.cli.run("cluster", "status", "--timeout", "3")
                return ran.code == 4 and ran.out.count(" DEAD ") == 2 and ran
            ran = wait_until(both_are_missed, 90, "node 1 to miss the controller and both other nodes")
            self.assertIn("controller      none\n", ran.out)
            self.assertIn("a majority of the nodes must run", ran.err)
            self.assertIsNone(self.json("cluster status", "--timeout", "3", code=4)[0]["controller"])
        finally:
            self.cluster.start()
        self.table("wait", "--caught-up")
