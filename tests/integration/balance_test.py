"""Real nodes are drained, balanced and replaced, and topics get other numbers of replicas; no record is lost."""

import collections
import json
import signal
import subprocess
import time
import unittest
import urllib.error
from collections.abc import Callable
from typing import Any

from tests.fixture.local_cluster import BIN, ENDS_WITH_US, Cluster, Node, free_offset


class ClusterTest(unittest.TestCase):
    def begin(self, nodes: int) -> None:
        self.cluster = self.enterContext(Cluster(nodes=nodes, offset=free_offset(5)))

    def ask(self, line: str, code: int = 0, data: str = "") -> str:
        """What it prints: the answer, or with a `code` the complaint."""
        done = subprocess.run([BIN / "jangada", "-b", self.cluster.addresses(), *line.split()], input=data,
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, code, f"{line}: {done.stdout}{done.stderr}")
        return done.stderr if code else done.stdout

    def json(self, line: str) -> Any:
        return json.loads(self.ask(f"{line} -o json"))

    def eventually(self, look: Callable[[], Any], expected: Any) -> None:
        give_up = time.monotonic() + 60
        while (found := look()) != expected and time.monotonic() < give_up:
            time.sleep(0.25)
        self.assertEqual(found, expected)

    def leaders(self, topic: str) -> dict[int, int]:
        return dict(collections.Counter(self.cluster.leaders(topic).values()))

    def voters(self, topic: str) -> dict[int, int]:
        listed = self.json(f"partition list {topic}")["partitions"]
        return dict(collections.Counter(node for one in listed for node in one["voters"]))

    def join(self, number: int) -> None:
        cluster = self.cluster
        self.ask(f"node add {number}")
        cluster.members[number] = Node(number, cluster.folder / f"node-{number}", shift=number + cluster.offset)
        cluster.members[number].start([cluster.members[1]], ["cluster.join=true"], within=ENDS_WITH_US)
        self.ask("wait --ready")


class DrainTest(ClusterTest):
    def test_a_drained_node_leads_nothing_and_says_whether_it_may_stop(self) -> None:
        self.begin(3)
        self.ask("topic create t --partitions 6")
        self.assertIn("node 1 may stop now", self.ask("node drain 1"))
        self.eventually(lambda: self.leaders("t").get(1), None)
        self.assertIn("node 1 is drained", self.ask("node drain 2 --dry-run", 5))
        self.assertIn("node 1 is drained", self.ask("cluster balance", 5))

        def first() -> Any:
            return self.json("partition list t")["partitions"][0]
        epoch = first()["leader_epoch"]
        self.cluster.run("partition", "transfer-leader", "t", "0", "1", "--timeout", "2", check=False)
        self.eventually(lambda: (now := first())["leader"] in (2, 3) and now["leader_epoch"] >= epoch + 2, True)

        self.ask("topic create wide --partitions 2 --replicas 3")
        self.eventually(lambda: (self.voters("wide"), self.leaders("wide")), ({1: 2, 2: 2, 3: 2}, {2: 1, 3: 1}))
        self.ask("topic delete wide --purge --yes")
        self.ask("node undrain 1")
        self.eventually(lambda: self.leaders("t"), {1: 2, 2: 2, 3: 2})
        self.ask("node drain 3")
        self.cluster.stop(3)
        self.assertRegex(self.ask("node drain 2 --dry-run", 5), "node 3 is .* the controller and 6 partitions")
        self.assertIn("node 3 does not answer", self.ask("node drain 3", 4))
        self.cluster.start(3)
        self.ask("topic create lone --assignment 2")
        self.assertIn("lone/0 would have no majority", self.ask("node drain 2", 5))
        self.ask("topic delete lone")
        self.eventually(lambda: "may stop" in self.cluster.run("node", "drain", "2", check=False), True)

    def test_partitions_that_are_created_while_a_node_is_down_reach_it_when_it_returns(self) -> None:
        self.cluster = self.enterContext(Cluster(settings=["groups.partitions=1", "transactions.partitions=1"]))
        self.ask("wait --ready")
        self.cluster.stop(3)
        self.eventually(lambda: [node["live"] for node in self.json("cluster status")["nodes"]], [True, True, False])
        self.ask("topic create t --replicas 3 --timeout 60")
        self.ask("topic alter t --set retention.ms=1d --partitions 2 --timeout 60")
        self.ask("produce t --transaction --value one --timeout 60")
        self.assertEqual(self.ask("consume t --group readers --count 1 --timeout 60"), "one\n")
        subprocess.run(["kcat", "-b", self.cluster.address(1, "kafka"), "-P", "-t", "on-demand"], input=b"two\n",
                       timeout=120, check=True)

        self.cluster.start(3)
        self.ask("wait --caught-up --timeout 60")
        for topic, partitions in (("t", 2), ("on-demand", 1), ("__consumer_offsets", 1), ("__transaction_state", 1)):
            self.assertEqual(self.voters(topic), dict.fromkeys((1, 2, 3), partitions), topic)
        self.cluster.kill(1)
        self.assertEqual(self.ask("consume t --timeout 60") + self.ask("consume on-demand --timeout 60"), "one\ntwo\n")

    def test_a_node_that_has_just_stopped_is_not_caught_up(self) -> None:
        self.begin(3)
        self.ask("wait --caught-up")
        self.cluster.members[3].signal(signal.SIGSTOP)
        self.addCleanup(self.cluster.members[3].signal, signal.SIGCONT)
        with self.assertRaisesRegex(RuntimeError, "not ready"):
            self.cluster.run("wait", "--caught-up", "--timeout", "1", node=1)


class GrowthTest(ClusterTest):
    def test_new_nodes_get_their_share_no_faster_than_the_rate(self) -> None:
        self.begin(1)
        self.ask("topic create t --partitions 6 --replicas 1")
        records = [f"{number} {'x' * 1000}" for number in range(6000)]
        self.ask("produce t --key-field 1", data="\n".join(records))
        self.assertIn("the cluster has 1", self.ask("topic alter t --replicas 3", 2))
        self.join(2)
        self.join(3)

        plan = self.json("cluster balance --dry-run")
        self.assertEqual((len(plan["moves"]), self.voters("t")), (4, {1: 6}))
        # Without the limit these 4 MB are moved in about a second.
        self.assertIn("(0 of 4 moves", self.ask("cluster balance --rate 100KB --timeout 3", 4))
        self.assertEqual(self.voters("t"), {1: 6})
        self.assertIn("4 of 4 moves", self.ask("cluster balance"))
        self.assertEqual(self.voters("t"), {1: 2, 2: 2, 3: 2})
        self.assertEqual(self.json("cluster balance")["moves"], [])

        self.assertEqual(self.json("topic alter t --replicas 3 --set min.insync.replicas=1")["replicas"], 3)
        self.assertEqual(self.voters("t"), {1: 6, 2: 6, 3: 6})
        self.ask("topic alter t --set min.insync.replicas=2")
        self.assertIn("min.insync.replicas", self.ask("topic alter t --replicas 1", 2))
        self.ask("topic create earlier --partitions 1")
        self.assertIn("topic t: min.insync.replicas", self.ask("topic alter earlier t --replicas 1", 2))
        self.assertEqual(self.json("topic describe earlier")["replicas"], 3)
        self.ask("topic delete earlier --purge --yes")
        self.ask("topic alter t --replicas 2")
        self.assertEqual((self.json("topic describe t")["replicas"], self.voters("t")), (2, {1: 4, 2: 4, 3: 4}))
        self.eventually(lambda: self.leaders("t"), {1: 2, 2: 2, 3: 2})
        self.assertEqual(sorted(self.ask("consume t").splitlines()), sorted(records))


class BulkTest(ClusterTest):
    def test_small_moves_begin_together(self) -> None:
        self.begin(1)
        self.ask("topic create t --partitions 60")
        self.join(2)
        with subprocess.Popen([BIN / "jangada", "-b", self.cluster.address(1), "cluster", "balance"],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as balance:
            assert balance.stdout is not None
            self.assertTrue(any(line.startswith("1 of 30 moves") for line in balance.stdout))
            balance.kill()
        begun = sum(one["desired_replicas"] == [2] for one in self.json("partition list t")["partitions"])
        self.assertGreater(begun, 2 * 8)
        self.ask("cluster balance")
        self.assertEqual(self.voters("t"), {1: 30, 2: 30})

    def test_a_replica_that_is_being_copied_is_not_called_damaged(self) -> None:
        self.begin(2)
        self.ask("topic create t --assignment 1")
        self.ask("produce t", data="\n".join(f"{number} {'x' * 1000}" for number in range(4000)))
        with subprocess.Popen([BIN / "jangada", "-b", self.cluster.address(1), "topic", "alter", "t", "--replicas", "2",
                               "--rate", "1KB"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as alter:
            try:
                self.assert_is_being_copied(2)
                self.cluster.restart(2)
                self.assert_is_being_copied(2)
            finally:
                alter.terminate()

    def assert_is_being_copied(self, node: int) -> None:
        def readiness() -> str:
            try:
                return self.cluster.page(node, "/readyz")
            except urllib.error.HTTPError as refusal:
                return refusal.read().decode()

        self.eventually(lambda: "are new here" in (text := readiness()) or "damaged" in text, True)
        self.assertNotRegex(readiness() + self.cluster.members[node].log.read_text(), r"\bdamaged\b")
        self.assertEqual(self.cluster.metric("jangada_damage_found_total"), 0)


class ShrinkTest(ClusterTest):
    def test_a_refused_number_leaves_the_topic_as_it_was(self) -> None:
        self.begin(3)
        self.ask("topic create t --partitions 3 --config min.insync.replicas=2")
        for numbers in ("--replicas 1", "--replicas 4", "--replicas 2 --partitions 1", "--partitions 2",
                        "--replicas 2 --partitions 10001"):
            self.ask(f"topic alter t --set retention.ms=123456789 {numbers}", 2)
            self.assertNotIn("123456789", self.ask("topic describe t -o json"))
            self.assertEqual(self.json("topic describe t")["replicas"], 3)
        self.assertIn("unknown topic config", self.ask("topic alter t --reset retention.msec --replicas 2", 2))
        self.ask("node drain 3")
        self.ask("node drain 2 --timeout 1", 5)  # it may not stop, and stays drained
        self.eventually(lambda: {self.cluster.run("cluster", "nodes", node=n).count("drained") for n in (1, 2, 3)}, {2})
        self.ask("topic alter t --set retention.ms=123456789 --partitions 4", 5)
        self.assertNotIn("123456789", self.ask("topic describe t -o json"))
        self.assertRegex(self.ask("topic create wide", 5), "need 2 nodes that are up and not drained.*node undrain")
        self.ask("node undrain 2")
        self.ask("node undrain 3")
        self.eventually(lambda: any("drained" in self.cluster.run("cluster", "nodes", node=n) for n in (1, 2)), False)
        self.ask("topic alter t --reset min.insync.replicas --replicas 1")

    def test_an_internal_topic_keeps_its_replicas_when_more_partitions_are_refused(self) -> None:
        self.begin(3)
        self.ask("topic create t")
        self.ask("produce t", data="one\n")
        self.ask("consume t --group g --from beginning --count 1")
        self.assertIn("cannot be increased", self.ask("topic alter __consumer_offsets --replicas 2 --partitions 99", 5))
        self.assertEqual(self.json("topic describe __consumer_offsets")["replicas"], 3)

    def test_a_node_that_was_frozen_during_its_removal_exits(self) -> None:
        self.begin(3)
        self.ask("topic create t --partitions 3")
        self.cluster.pause(3)
        self.eventually(lambda: "DEAD" in self.cluster.run("cluster", "nodes", node=1, check=False), True)
        self.cluster.run("node", "remove", "3", "--timeout", "60", node=1, timeout=90)
        self.cluster.resume(3)
        self.assertEqual(self.cluster.members[3].wait(120), 1)
        self.assertIn("node 3 is not a member of this cluster", self.cluster.members[3].last_lines(5))

    def test_the_exits_of_a_removed_node_are_no_crash_loop_once_it_is_back(self) -> None:
        self.begin(3)
        self.cluster.run("node", "remove", "3", "--timeout", "60", node=1, timeout=90)
        removed = self.cluster.members[3]
        self.assertEqual(removed.wait(120), 1)
        for _ in range(2):
            self.cluster.start(3, wait=False)
            self.assertEqual(removed.wait(120), 1)
        self.cluster.run("node", "add", "3", node=1)
        self.cluster.start(3)
        self.ask("wait --ready")
        self.assertNotIn("crash loop", self.cluster.run("status", node=3, check=False))

    def test_seed_nodes_that_were_all_replaced_exit_at_each_start_until_they_are_added_again(self) -> None:
        self.cluster = self.enterContext(Cluster(nodes=3, offset=free_offset(6)))
        seeds = [self.cluster.members[number] for number in (1, 2, 3)]
        for number in (4, 5, 6):
            self.join(number)
        for seed in seeds:
            self.cluster.run("node", "remove", str(seed.number), "--timeout", "60", node=4, timeout=90)
        self.assertEqual([seed.wait(120) for seed in seeds], [1, 1, 1])
        for seed in seeds:
            seed.start(seeds, within=ENDS_WITH_US)
        self.assertEqual([seed.wait(120) for seed in seeds], [1, 1, 1])
        self.cluster.run("node", "add", "1", node=4)
        seeds[0].start(seeds, within=ENDS_WITH_US)
        self.cluster.run("wait", "--ready", "--timeout", "60", node=4, timeout=90)

    def test_a_change_waits_for_a_stopped_node_and_names_it(self) -> None:
        self.begin(3)
        self.ask("topic create t --assignment 1,3")
        self.cluster.stop(3)
        self.eventually(lambda: "node_down" in self.cluster.run("status", "-o", "json", check=False), True)
        self.eventually(lambda: self.cluster.leaders("t").get(0) in (1, 3), False)
        said = self.ask("topic alter t --replicas 1 --timeout 8", 4)
        self.assertRegex(said, "start its nodes: 1,3\n.*partition 0 of t has no leader")
        self.assertEqual(self.json("partition list t")["partitions"][0]["desired_replicas"], [1, 3])
        self.cluster.start(3)
        self.ask("topic alter t --replicas 1")

    def test_a_topic_can_keep_the_replicas_that_are_left(self) -> None:
        self.begin(3)
        self.ask("topic create t --partitions 3 --config min.insync.replicas=2")
        self.assertIn("--replicas N", self.ask("topic alter t --set replication.factor=2", 2))
        for node in (3, 2):
            self.ask("wait --ready")
            self.cluster.run("node", "remove", str(node), "--timeout", "60", node=1, timeout=90)
            self.cluster.kill(node)
            self.assertIn(self.cluster.members[node].wait(0), (-signal.SIGKILL, 1))  # 1: it has left by itself
            del self.cluster.members[node]
        self.eventually(lambda: "alter t --replicas 1" in self.cluster.run("status", check=False), True)
        self.assertIn("min.insync.replicas", self.ask("topic alter t --replicas 1", 2))
        self.ask("topic alter t --set min.insync.replicas=1")
        self.assertEqual(self.json("topic alter t --replicas 1")["replicas"], 1)
        self.eventually(lambda: self.json("status")["healthy"], True)


class ReplacementTest(ClusterTest):
    def test_a_node_that_replaces_another_leads_its_share_of_each_topic(self) -> None:
        self.begin(3)
        self.ask("topic create idle --partitions 15")
        self.ask("topic create used --partitions 6")
        self.cluster.kill(3)
        self.ask("node remove 3")
        self.join(4)
        self.eventually(lambda: self.leaders("used"), {1: 2, 2: 2, 4: 2})
        self.eventually(lambda: self.leaders("idle"), {1: 5, 2: 5, 4: 5})

    def test_in_a_cluster_that_grew_it_has_its_share_when_the_wait_ends(self) -> None:
        self.begin(1)
        self.ask("topic create t --partitions 8 --replicas 1")
        for number in (2, 3, 4):
            self.join(number)
        self.ask("topic alter t --replicas 3")
        before = self.voters("t")
        self.cluster.kill(3)
        self.ask("node remove 3")
        self.join(5)
        self.ask("wait --caught-up")
        self.assertEqual(self.voters("t").get(5), before[3])
