"""Data folders are put back from copies: all nodes go back together, and one alone is refused, because it has forgotten
records that it acknowledged.
"""

import re
import shutil
import unittest

from tests.fixture import local_cluster
from tests.integration.cli_harness import Cli, harness

PATIENCE_S = 60
# The file "generations" up to the node's own, once that is above 0 (docs/storage-format.md).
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


if __name__ == "__main__":
    unittest.main()
