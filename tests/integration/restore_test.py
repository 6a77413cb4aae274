"""Data folders are put back from copies: all nodes go back together, and one alone is refused, because it has forgotten
records that it acknowledged. With `jangada-server --restore` they become a cluster of their own, and fence the
producers of the original.
"""

import json
import re
import shutil
import subprocess
import unittest

from tests.fixture import local_cluster
from tests.integration.cli_harness import Cli, harness
from tests.integration.open_transaction import OpenTransaction

PATIENCE_S = 60
# The file "generations" up to the node's own, once that is above 0 (docs/internals/storage-format.md).
OWN_GENERATION = re.compile(rb".{29}(.{16}[\x80-\xff]*[\x01-\x7f])", re.DOTALL)


class RestoreTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster())
        self.cli = Cli(self.cluster.addresses())
        self.do("topic", "create", "events", "--partitions", "1", "--replicas", "3")
        self.produce("before the backup")
        self.await_generations()
        self.cluster.stop()
        for node in self.cluster.members.values():
            shutil.copytree(node.data, node.folder / "backup")
        self.cluster.start()
        self.produce("after the backup")
        self.await_generations()

    def do(self, *words: str) -> str:
        ran = self.cli.run(*words)
        self.assertEqual(ran.code, 0, f"{words}: {ran}")
        return ran.out

    def produce(self, value: str) -> None:
        self.do("produce", "events", "--value", value)
        self.do("wait", "--caught-up", "--timeout", str(PATIENCE_S))

    def generations(self, number: int, folder: str = "data") -> bytes:
        path = self.cluster.members[number].folder / folder / "generations"
        return path.read_bytes() if path.exists() else b""

    def own_generation(self, number: int, folder: str = "data") -> bytes | None:
        found = OWN_GENERATION.match(self.generations(number, folder))
        return found and found[1]

    def await_generations(self, *numbers: int) -> None:
        """Until each of these nodes, or all, has one that is newer than its backup's, and they have recorded it."""
        nodes = numbers or tuple(self.cluster.members)

        def known(number: int) -> bool:
            own = self.own_generation(number)
            return (own not in (None, self.own_generation(number, "backup"))
                    and all(own in self.generations(other) for other in nodes))
        harness.wait_until(lambda: all(map(known, nodes)), PATIENCE_S, "the nodes' generations")

    def restore(self, *numbers: int) -> None:
        self.cluster.wipe(*numbers)
        for number in numbers:
            node = self.cluster.members[number]
            shutil.copytree(node.folder / "backup", node.data)

    def expect_refusal(self, number: int) -> None:
        node = self.cluster.members[number]
        self.assertEqual(node.wait(PATIENCE_S), 1)
        self.assertIn(f"the data_dir of node {number} comes from an older copy", node.last_lines(3))

    def expect_records(self, *values: str) -> None:
        self.do("wait", "--caught-up", "--timeout", str(PATIENCE_S))
        self.assertEqual(self.do("consume", "events", "--timeout", "30s").splitlines(), list(values))

    def test_one_node_is_refused_until_it_is_replaced(self) -> None:
        self.cluster.stop(3)
        self.restore(3)
        for _ in range(2):
            self.cluster.start(3, wait=False)
            self.expect_refusal(3)
        self.cluster.wipe(3)
        self.do("node", "remove", "3", "--yes")
        self.do("node", "add", "3")
        self.cluster.start(3)
        self.expect_records("before the backup", "after the backup")

    def test_a_copy_that_is_started_beside_its_node_changes_nothing(self) -> None:
        def addresses() -> list[str]:
            return re.findall(r"127\.0\.0\.1:\d+", self.do("cluster", "nodes"))
        before = addresses()
        copy = local_cluster.Node(3, self.cluster.folder / "copy", shift=3 + local_cluster.free_offset(3))
        shutil.copytree(self.cluster.members[3].folder / "backup", copy.data)
        copy.start([self.cluster.members[1], self.cluster.members[2], copy], within=local_cluster.ENDS_WITH_US)
        self.addCleanup(copy.kill)
        self.assertEqual(copy.wait(PATIENCE_S), 1)
        self.assertIn("comes from an older copy", copy.last_lines(3))
        self.do("topic", "create", "later")  # what the copy asked for is decided before this
        self.assertEqual(addresses(), before)

    def test_a_node_that_was_killed_remembers_and_all_can_go_back_together(self) -> None:
        self.cluster.kill(1, 2, 3)
        self.restore(2, 3)
        self.cluster.start(1, 2, wait=False)
        self.expect_refusal(2)
        self.cluster.kill(1)
        self.restore(1)
        self.cluster.start()
        self.expect_records("before the backup")

    def test_a_restored_majority_ends_when_the_node_with_the_newer_records_comes(self) -> None:
        self.cluster.kill(1, 2, 3)
        self.restore(1, 2)
        self.cluster.start(1, 2)
        self.await_generations(1, 2)
        self.cluster.start(3, wait=False)
        self.expect_refusal(1)
        self.expect_refusal(2)
        self.cluster.wipe(1, 2)
        plan = str(self.cluster.folder / "plan.json")
        self.do("recover", "--save", plan)
        self.do("recover", "--apply", plan, "--yes")
        for number in (1, 2):
            self.do("node", "add", str(number))
            self.cluster.start(number, wait=False)
        self.expect_records("before the backup", "after the backup")

    def test_a_node_that_lost_only_its_generations_comes_back(self) -> None:
        self.cluster.stop(3)
        (self.cluster.members[3].data / "generations").write_bytes(b"damaged")
        self.cluster.start(3)
        self.expect_records("before the backup", "after the backup")


class ExplicitStepTest(unittest.TestCase):
    def mark(self, node: local_cluster.Node, name: str, refusal: str = "") -> None:
        ran = subprocess.run([local_cluster.BIN / "jangada-server", f"--set=data_dir={node.data}",
                              f"--set=node.id={node.number}", "--restore", name],
                             capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        self.assertEqual(ran.returncode, 1 if refusal else 0, ran)
        self.assertIn(refusal, ran.stderr)

    def new_cluster(self, nodes: int = 3) -> local_cluster.Cluster:
        """It is not started."""
        cluster = local_cluster.Cluster(nodes=nodes, settings=["transactions.partitions=1"])
        self.addCleanup(cluster.__exit__)
        return cluster

    def original(self, nodes: int = 3) -> local_cluster.Cluster:
        cluster = self.new_cluster(nodes)
        cluster.start()
        cluster.run("topic", "create", "events", "--partitions", "1")
        cluster.run("produce", "events", "--value", "backed-up")
        cluster.run("wait", "--caught-up", "--timeout", "50s")
        return cluster

    def copy_of(self, original: local_cluster.Cluster) -> local_cluster.Cluster:
        """At other addresses. Both clusters are stopped."""
        original.stop()
        copy = self.new_cluster(original.nodes)
        for number, node in copy.members.items():
            shutil.copytree(original.members[number].data, node.data)
            self.mark(node, "drill")
        return copy

    def records(self, cluster: local_cluster.Cluster) -> list[str]:
        return cluster.run("consume", "events", "--timeout", "50s").split()

    def test_a_copy_and_its_original_never_meet(self) -> None:
        original = self.original()
        copy = self.copy_of(original)
        copy.start(1, 2)
        copy.run("produce", "events", "--value", "drill")
        original.start()
        original.run("produce", "events", "--value", "real")
        self.assertNotIn(original.address(3), copy.run("cluster", "nodes"))
        copy.start(3)
        for cluster, value in ((original, "real"), (copy, "drill")):
            cluster.run("wait", "--caught-up", "--timeout", "50s")
            self.assertEqual(self.records(cluster), ["backed-up", value])
            for node in cluster.members.values():
                self.assertNotIn("belongs to cluster " + self.cluster_id(copy), node.log.read_text())
        self.assertNotEqual(self.cluster_id(original), self.cluster_id(copy))

        # A node that joins replays the log from before the restore.
        copy.kill(3)
        copy.wipe(3)
        copy.run("node", "remove", "3", "--yes")
        copy.run("node", "add", "3")
        copy.start(3)
        copy.run("wait", "--caught-up", "--timeout", "50s")

    def cluster_id(self, cluster: local_cluster.Cluster) -> str:
        return str(json.loads(cluster.run("cluster", "status", "-o", "json"))["cluster_id"])

    def test_the_copy_of_one_node_is_recovered_beside_the_original(self) -> None:
        original = self.original()
        copy = self.copy_of(original)
        original.start()
        copy.start(1, wait=False)
        harness.wait_until(lambda: harness.listens(copy.port("grpc", 1)), PATIENCE_S, "node 1")
        plan = str(copy.folder / "plan.json")
        copy.run("recover", "--save", plan)
        copy.run("recover", "--apply", plan, "--yes")
        self.assertEqual(self.records(copy), ["backed-up"])
        original.run("wait", "--caught-up", "--timeout", "50s")

    def test_a_surviving_producer_is_fenced_by_each_restore_and_by_no_restart(self) -> None:
        cluster = self.original(nodes=1)
        node, cli = cluster.members[1], Cli(cluster.addresses())
        for name in ("first", "second"):
            transaction = OpenTransaction(self, cli, "events")
            transaction.write(f"{name}-debit")
            cluster.stop()
            shutil.copytree(node.data, node.folder / "backup")
            cluster.start()
            transaction.write(f"{name}-credit")
            cluster.stop()
            cluster.wipe(1)
            (node.folder / "backup").rename(node.data)
            self.mark(node, name)
            cluster.start()
            code, errors = transaction.commit()
            self.assertEqual(code, 5, errors)
        transaction = OpenTransaction(self, cli, "events")
        transaction.write("after")
        cluster.restart(1)
        self.assertEqual(transaction.commit()[0], 0)
        self.assertEqual(self.records(cluster), ["backed-up", "after"])

    def test_the_step_can_be_repeated_and_corrected_until_the_cluster_has_run(self) -> None:
        cluster = self.original(nodes=1)
        node = cluster.members[1]
        self.mark(node, "one", "in use by another process")
        cluster.stop()
        self.mark(node, "two words", "no space")
        self.mark(local_cluster.Node(1, cluster.folder / "missing"), "one", "holds no node of a cluster")
        self.assertFalse((cluster.folder / "missing").exists())
        self.mark(node, "one")
        marked = (node.data / "meta").read_bytes()
        (node.data / "meta.new").write_bytes(marked[:20])  # as a kill leaves it
        for name in ("one", "a-typo", "one"):
            self.mark(node, name)
        self.assertEqual((node.data / "meta").read_bytes(), marked)
        cluster.start()
        self.assertEqual(self.records(cluster), ["backed-up"])
        cluster.stop()
        self.mark(node, "one", "is complete in this data_dir")
