"""Disks are lost for good, and `jangada recover` saves what is left: the cluster serves again from three nodes, two of
them fresh, with every record that the lost disks did not hold alone. Judged by what the topics then hold.
"""

import contextlib
import fcntl
import json
import os
import pathlib
import socket
import struct
import subprocess
import tempfile
import termios
import unittest
from collections.abc import Iterator

from tests.fixture.local_cluster import wait_until
from tests.integration.cli_harness import Cli, harness
from tests.integration.open_transaction import OpenTransaction

PATIENCE = "60s"


def numbers(begin: int, end: int) -> list[str]:
    return [str(number) for number in range(begin, end)]


def unread_bytes(pipe: int) -> int:
    return struct.unpack("i", fcntl.ioctl(pipe, termios.FIONREAD, bytes(4)))[0]


class RecoverTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.plan = str(pathlib.Path(folder.name) / "plan.json")
        self.cluster = self.enterContext(harness.Cluster())
        self.cli = Cli(self.cluster.addresses())
        self.do("topic", "create", "three", "--partitions", "3", "--replicas", "3")
        self.do("topic", "create", "one", "--assignment", "1", "--assignment", "2", "--assignment", "3")
        self.produce("three", 0, 3000)
        for partition in range(3):
            self.produce("one", 1000 * partition, 1000 * (partition + 1), partition)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)

    # ---- what people type ----

    def do(self, *words: str, data: str = "") -> str:
        ran = self.cli.run(*words, data=data)
        self.assertEqual(ran.code, 0, f"{words}: {ran}")
        return ran.out

    def refused(self, sentence: str, *words: str) -> None:
        ran = self.cli.run(*words)
        self.assertEqual(ran.code, 5, ran)
        self.assertIn(sentence, ran.err)

    def produce(self, topic: str, begin: int, end: int, partition: int | None = None) -> None:
        where = [] if partition is None else ["--partition", str(partition)]
        self.do("produce", topic, *where, data="".join(f"{line}\n" for line in numbers(begin, end)))

    def held(self, topic: str, partition: int | None = None, begin: str = "beginning") -> list[str]:
        where = [] if partition is None else ["--partition", str(partition)]
        return sorted(self.do("consume", topic, *where, "--from", begin, "--timeout", "30s").split(), key=int)

    def lose(self, *nodes: int) -> None:
        self.cluster.kill(*nodes)
        self.cluster.wipe(*nodes)

    def silence(self, *nodes: int) -> None:
        """Linux drops what is sent to a listener whose backlog is full, as a router does for a machine that is gone."""
        for port in (self.cluster.port(listener, node) for node in nodes for listener in ("grpc", "peer")):
            self.enterContext(socket.create_server(("127.0.0.1", port), backlog=0))
            with self.assertRaises(TimeoutError):
                for _ in range(10):
                    self.enterContext(socket.create_connection(("127.0.0.1", port), timeout=0.2))

    def make_plan(self, *words: str) -> dict:
        return json.loads(self.do("recover", "--save", self.plan, *words, "-o", "json"))

    def replace(self, *nodes: int) -> None:
        for node in nodes:
            self.do("node", "add", str(node))
            self.cluster.start(node, wait=False)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)

    def replicas(self, topic: str) -> list[list[int]]:
        partitions = json.loads(self.do("partition", "list", topic, "-o", "json"))["partitions"]
        return [sorted(one["voters"]) for one in partitions]

    # ---- two of three disks ----

    def recover_from_node_1(self) -> None:
        plan = self.make_plan()
        self.assertEqual([node["node_id"] for node in plan["nodes"] if node["gone"]], [2, 3])
        fates = {(group["topic"], group["partition"]): group["fate"] for group in plan["groups"]}
        for partition in range(3):
            self.assertEqual(fates["three", partition], "GROUP_CONTINUES")
        self.assertEqual((fates["one", 1], fates["one", 2]), ("GROUP_LOST", "GROUP_LOST"))
        self.assertNotIn(("one", 0), fates, "it needs nothing")
        self.make_plan("--give-up", "one")
        for _ in range(2):  # the second time as after an interruption
            self.do("recover", "--apply", self.plan, "--yes")

    def expect_everything_from_three_nodes(self, anew: list[str]) -> None:
        """`anew`: what partition 1 of `one` holds since."""
        self.assertEqual(self.held("three"), numbers(0, 3000))
        self.replace(2, 3)
        self.assertEqual(self.replicas("three"), [[1, 2, 3]] * 3)
        self.produce("three", 3000, 3100)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        self.assertEqual([self.held("one", partition) for partition in range(3)], [numbers(0, 1000), anew, []])
        self.cluster.kill(1)  # the two fresh ones hold everything
        self.assertEqual(self.held("three"), numbers(0, 3100))

    def test_the_last_of_three_disks_brings_the_cluster_back(self) -> None:
        self.do("group", "reset-offsets", "readers", "one", "--to", "end", "--yes")
        self.lose(2, 3)
        self.recover_from_node_1()
        self.produce("one", 7000, 7010, partition=1)
        # Whoever had read everything goes on with the first new record.
        group = json.loads(self.do("group", "describe", "readers", "-o", "json"))
        read = {one["partition"]: one["lag_records"] for one in group["partitions"]}
        self.assertEqual(read, {0: 0, 1: 10, 2: 0}, group)
        self.expect_everything_from_three_nodes(numbers(7000, 7010))

    def test_replicas_that_were_given_to_lost_nodes_again_hold_up_no_removal(self) -> None:
        self.lose(2, 3)
        plan = self.make_plan("--give-up", "one")
        for group in plan["groups"]:
            if group["topic"] == "three":
                group["revision"] += 1  # as if the controller had changed its replicas since
        pathlib.Path(self.plan).write_text(json.dumps(plan))
        self.do("recover", "--apply", self.plan, "--yes")
        self.expect_everything_from_three_nodes([])

    @contextlib.contextmanager
    def recovery_overtaken_by_a_new_node_3(self) -> Iterator[subprocess.Popen[bytes]]:
        """It waits before the removal of node 3 while the block runs, and has ended afterwards."""
        self.lose(2, 3)
        self.recover_from_node_1()
        apply = ("recover", "--apply", self.plan, "--yes")
        before_the_removals, found, _ = self.do(*apply).partition("node 2 is out of the cluster")
        self.assertTrue(found, before_the_removals)

        # The pipe has room only for the earlier lines, so the command waits there before it removes node 3.
        ours, its = os.pipe()
        capacity = fcntl.fcntl(its, fcntl.F_SETPIPE_SZ, 1)
        os.write(its, bytes(capacity - len(before_the_removals.encode())))
        recovery = self.enterContext(subprocess.Popen(self.cli.words(apply), env=self.cli.environment, stdout=its,
                                                      stderr=subprocess.PIPE))
        output = self.enterContext(open(ours, "rb"))
        os.close(its)
        wait_until(lambda: unread_bytes(ours) == capacity, 60, "the recovery to come to the removals")
        self.do("node", "add", "3")
        self.cluster.start(3)
        yield recovery
        output.read()
        recovery.wait(timeout=90)

    def members(self) -> list[int]:
        return [node["node"] for node in json.loads(self.do("cluster", "status", "-o", "json"))["nodes"]]

    def test_a_node_that_takes_a_lost_id_during_the_recovery_stays(self) -> None:
        with self.recovery_overtaken_by_a_new_node_3() as recovery:
            pass
        self.assertEqual((recovery.returncode, self.members()), (0, [1, 3]), recovery.stderr.read())

    def test_a_recovery_that_cannot_tell_who_has_a_lost_id_removes_nobody(self) -> None:
        with self.recovery_overtaken_by_a_new_node_3() as recovery:
            self.enterContext(socket.create_server(("127.0.0.1", self.cluster.port("grpc", 2))))  # as a node that hangs
        self.assertEqual((recovery.returncode, self.members()), (5, [1, 3]))
        self.assertIn(b"does not report what it holds", recovery.stderr.read())

    def test_a_producer_that_outlives_its_coordinators_majority_is_fenced(self) -> None:
        transaction = OpenTransaction(self, self.cli, "one")
        transaction.write("9000", partition=0)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        self.lose(2, 3)
        self.recover_from_node_1()
        code, errors = transaction.commit()
        self.assertEqual(code, 5, errors)
        self.do("produce", "one", "--partition", "0", "--transaction", "--transactional-id", "survivor",
                "--value", "9001")
        self.assertEqual(self.held("one", 0), [*numbers(0, 1000), "9001"])

    def test_it_does_so_after_a_power_loss_too(self) -> None:
        self.lose(2, 3)
        self.cluster.kill(1)
        self.cluster.start(1, wait=False)
        harness.wait_until(lambda: harness.listens(self.cluster.port("grpc", 1)), 90, "node 1")
        self.recover_from_node_1()
        self.expect_everything_from_three_nodes([])

    def test_machines_that_are_silent_count_as_lost(self) -> None:
        self.do("group", "reset-offsets", "readers", "three", "--to", "end", "--yes")
        self.lose(2, 3)
        self.silence(2, 3)
        # With a long timeout, a call ends before gRPC gives up its connection. With the default it is the reverse.
        shown = " ".join(self.do("recover", "--timeout", PATIENCE).split())
        self.assertRegex(shown, "taken for lost 2,3 .* cut network .* make sure that these nodes do not run")
        self.make_plan("--give-up", "one")
        self.assertIn("recovered", self.do("recover", "--apply", self.plan, "--yes"))
        self.cli = Cli(self.cluster.address(1))
        self.assertEqual(self.held("three"), numbers(0, 3000))

    def test_a_node_that_is_not_lost_is_never_overruled(self) -> None:
        self.cluster.pause(2, 3)
        self.refused("a node that hangs is not lost", "recover")
        self.cluster.kill(2, 3)
        self.make_plan()
        self.cluster.start(3, wait=False)
        harness.wait_until(lambda: harness.listens(self.cluster.port("grpc", 3)), 90, "node 3")
        self.refused("node 3 answers", "recover", "--apply", self.plan, "--yes")
        self.cluster.start(2)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        self.assertEqual(self.held("three"), numbers(0, 3000))
        self.assertEqual(self.held("one"), numbers(0, 3000))

    # ---- one of three disks ----

    def test_a_transaction_that_lost_records_is_aborted(self) -> None:
        transaction = OpenTransaction(self, self.cli, "one")
        transaction.write("9000", partition=0)
        transaction.write("9001", partition=1)
        self.lose(2)
        self.make_plan("--give-up", "one/1")
        self.do("recover", "--apply", self.plan, "--yes")
        code, errors = transaction.commit()
        self.assertEqual(code, 5, errors)
        self.assertEqual(self.held("one", 0), numbers(0, 1000))

    def test_a_partition_whose_only_replica_is_lost_is_given_up_by_name(self) -> None:
        self.do("group", "reset-offsets", "readers", "one", "--to", "400", "--yes")
        self.lose(2)
        self.assertIn("make sure", self.do("recover", "--give-up", "one/1").replace("\n", " "))
        plan = self.make_plan()
        self.assertEqual([(group["topic"], group["partition"], group["fate"]) for group in plan["groups"]],
                         [("one", 1, "GROUP_LOST")])
        self.refused("is not lost", "recover", "--give-up", "one/0")
        plan = self.make_plan("--give-up", "one/1")
        self.assertEqual([node["node_id"] for node in plan["nodes"] if node["remove"]], [2])
        self.do("recover", "--apply", self.plan, "--yes")
        self.produce("one", 7000, 7010, partition=1)
        self.assertEqual(self.held("one", 1, begin="400"), numbers(7000, 7010))
        self.replace(2)
        self.assertEqual(self.held("three"), numbers(0, 3000))
        self.assertEqual(self.held("one", 0), numbers(0, 1000))
        self.assertEqual(self.held("one", 2), numbers(2000, 3000))


class RecoverGroupsTest(unittest.TestCase):
    """The group "ahead" has read records that the recovery loses. It and the group "behind" each have a member."""

    def setUp(self):
        cluster = self.cluster = self.enterContext(harness.Cluster(nodes=4, settings=["groups.partitions=1"]))
        self.plan = str(cluster.folder / "plan.json")
        self.do("topic", "create", "events", "--assignment", "3,4,2")
        self.do("produce", "events", data="kept\n")
        self.do("group", "reset-offsets", "behind", "events", "--to", "0", "--yes")
        self.do("partition", "move", "__consumer_offsets", "0", "--replicas", "1", "--wait")
        self.do("wait", "--caught-up")
        cluster.kill(2)
        self.do("produce", "events", data="lost\nlost\n")
        self.assertEqual(self.do("consume", "events", "--group", "ahead").split(), ["kept", "lost", "lost"])
        self.members = [self.join("ahead"), self.join("behind")]
        cluster.kill(3, 4)
        cluster.start(2, wait=False)
        wait_until(lambda: Cli(cluster.address(2)).run("recover").code == 0, 60, "node 2 to answer")
        self.do("recover", "--save", self.plan)

    def do(self, *words, data=""):
        ran = Cli(self.cluster.addresses()).run(*words, "--timeout", PATIENCE, data=data)
        self.assertEqual(ran.code, 0, f"{words}: {ran}")
        return ran.out

    def join(self, group):
        """With -E, or kcat exits when the nodes that lack their majority close its connections."""
        member = self.enterContext(subprocess.Popen(
            ["kcat", "-q", "-E", "-b", self.cluster.address(1, "kafka"), "-G", group, "-X", "session.timeout.ms=6000",
             "-X", "reconnect.backoff.max.ms=500",  # by default it may stay away for longer than its session lasts
             "-X", "enable.auto.offset.store=false", "events"], stdout=subprocess.DEVNULL))
        self.addCleanup(member.kill)
        wait_until(lambda: json.loads(self.do("group", "describe", group, "-o", "json"))["members"], 60, "it to join")
        return member

    def test_a_group_that_has_read_lost_records_misses_no_new_one(self):
        said = self.cluster.folder / "said"
        with said.open("w") as out:
            applying = self.enterContext(subprocess.Popen(
                [*self.cluster.command(), "recover", "--apply", self.plan, "--yes", "--timeout", PATIENCE], stdout=out))
        self.addCleanup(applying.kill)
        # The members of that group have read lost records too, and might still commit that.
        wait_until(lambda: "group behind has members" in said.read_text(), 60, "the recovery to wait for the members")
        for member in self.members:
            member.kill()  # it stays a member until its session ends
        self.assertEqual(applying.wait(120), 0)
        self.assertIn("group ahead has read lost records of events/0, and is moved back to offset 1", said.read_text())
        self.do("produce", "events", data="new\n" * 3)
        self.assertEqual(self.do("consume", "events", "--group", "ahead").split(), ["new"] * 3)
        self.assertEqual(self.do("consume", "events", "--group", "behind").split(), ["kept"] + ["new"] * 3)
        self.do("recover", "--apply", self.plan, "--yes")  # as after an interruption
        self.assertEqual(self.do("consume", "events", "--group", "ahead"), "")

    def test_a_group_that_cannot_be_moved_back_is_named_also_beside_json(self):
        ran = Cli(self.cluster.addresses()).run("recover", "--apply", self.plan, "--yes", "-o", "json", "--timeout", "15s")
        self.assertEqual(ran.code, 5, ran)
        self.assertIn("groups", json.loads(ran.out))
        self.assertRegex(ran.err, "warning: .* could not be moved back .*group ahead has members")
