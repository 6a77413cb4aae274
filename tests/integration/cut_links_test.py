"""Our clients leave a node whose links to the others are cut, even where its answer is no error.

Each node has a namespace of its own, and the clients reach all of them. That takes root.
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.chaos.network import CLIENTS, Network, can_make_namespaces
from tests.fixture.local_cluster import BIN, Node, wait_until

PATIENCE = 60  # seconds; only a failure takes so long
LIST_TOPICS = """import sys, jangada
print(*jangada.Client(sys.argv[1]).topics())"""
# A consumer asks so before each stream. The call succeeds, and has an error for each partition.
ASK_FOR_END = """import sys, jangada
from jangada._offsets import ask_once
nodes = jangada.Client(sys.argv[1])._nodes
ends = {jangada.TopicPartition("old", 0): "end"}
print(*(len(ask_once(nodes, ends, "read_uncommitted", 10).found) for _ in range(2)))"""


@unittest.skipUnless(can_make_namespaces(), "needs root, for network namespaces")
class CutLinksTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.network = Network(f"jangada-cut{os.getpid()}", 3)
        self.addCleanup(self.network.close)
        self.nodes = {node: Node(node, folder / str(node), self.network.address(node)) for node in (1, 2, 3)}
        for number, node in self.nodes.items():
            self.addCleanup(node.kill)
            node.start(self.nodes.values(), ["allow_anonymous=true", "groups.partitions=1"],
                       within=self.network.inside(number))
        self.jangada((1,), "wait", "--ready")

    def addresses(self, numbers: tuple[int, ...]) -> str:
        return ",".join(self.nodes[number].address() for number in numbers)

    def run_as_client(self, *words: str | pathlib.Path, exit_code: int = 0) -> str:
        ran = subprocess.run([*self.network.inside(CLIENTS), *words], input="", capture_output=True, text=True,
                             timeout=3 * PATIENCE, check=False)
        self.assertEqual(ran.returncode, exit_code, ran)
        return ran.stdout + ran.stderr if exit_code else ran.stdout

    def jangada(self, numbers: tuple[int, ...], *words: str, exit_code: int = 0) -> str:
        return self.run_as_client(BIN / "jangada", "-b", self.addresses(numbers), *words, "--timeout", f"{PATIENCE}s",
                                  exit_code=exit_code)

    def cut_off_node_1(self) -> None:
        logged = self.nodes[1].log.stat().st_size
        self.network.block([(1, 2), (1, 3), (2, 1), (3, 1)])
        wait_until(lambda: b"no contact with a majority" in self.nodes[1].log.read_bytes()[logged:], PATIENCE,
                   "node 1 to notice")
        wait_until(lambda: json.loads(self.jangada((2,), "cluster", "status", "-o", "json"))["controller"] in (2, 3),
                   PATIENCE, "a controller")

    def test_lists_and_offsets_come_from_the_other_nodes(self) -> None:
        self.jangada((1,), "topic", "create", "old", "--assignment", "2,3,1")
        self.jangada((1,), "wait", "--caught-up")
        self.cut_off_node_1()
        self.jangada((2,), "topic", "create", "new", "--assignment", "2,3")
        self.jangada((2,), "queue", "create", "jobs", "new")

        every = (1, 2, 3)
        for kind, name in (("topic", "new"), ("queue", "jobs")):
            with self.subTest(kind):
                self.assertIn(name, self.jangada(every, kind, "list"))
        with self.subTest("a queue that node 1 has not heard of"):
            self.assertIn("new", self.jangada(every, "queue", "describe", "jobs"))
        for kind in ("group", "transaction"):
            with self.subTest(kind):
                self.assertRegex(self.jangada(every, kind, "list", exit_code=4), r"may be missing: 1\b")
        with self.subTest("Python's list of topics"):
            self.assertIn("new", self.run_as_client(sys.executable, "-c", LIST_TOPICS, self.addresses(every)).split())
        with self.subTest("the ends of a Python consumer's partitions"):
            self.assertEqual(self.run_as_client(sys.executable, "-c", ASK_FOR_END, self.addresses(every)), "0 1\n")
        with self.subTest("a client with one address gets what that node knows"):
            self.assertIn("old", self.jangada((1,), "topic", "list"))


if __name__ == "__main__":
    unittest.main()
