"""`wait --caught-up`, `node drain` and readiness, while one node gets heartbeats but no records.

Each node has a namespace of its own. That takes root.
"""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from tests.chaos.network import CLIENTS, Network, can_make_namespaces, run
from tests.fixture.local_cluster import BIN, Node, wait_until

NODES = (1, 2, 3)
PATIENCE = 60  # seconds; only a failure takes so long
FETCH = """import http.client, sys
connection = http.client.HTTPConnection(sys.argv[1], timeout=10)
connection.request("GET", sys.argv[2])
print(connection.getresponse().read().decode())"""
DROP_LARGE_PACKETS = """table inet mtu {{
  chain input {{
    type filter hook input priority 0;
    ip saddr {{ {peers} }} meta length gt 1000 drop
  }}
}}
"""


@unittest.skipUnless(can_make_namespaces(), "needs root, for network namespaces")
class CaughtUpTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.network = Network(f"jangada-caught{os.getpid()}", len(NODES))
        self.addCleanup(self.network.close)
        self.nodes = {node: Node(node, folder / str(node), self.network.address(node)) for node in NODES}
        for number, node in self.nodes.items():
            self.addCleanup(node.kill)
            node.start(self.nodes.values(), ["allow_anonymous=true", "trash.min_free_bytes=0"],
                       within=self.network.inside(number))
        self.do("wait", "--ready")

    def jangada(self, *words: str, seconds: int = PATIENCE) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.network.inside(CLIENTS), BIN / "jangada", "-b", self.nodes[1].address(), *words,
                               "--timeout", f"{seconds}s"],
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)

    def do(self, *words: str) -> str:
        ran = self.jangada(*words)
        self.assertEqual(ran.returncode, 0, ran)
        return ran.stdout

    def refused(self, sentence: str, *words: str, seconds: int = 3) -> None:
        """Never succeeds. On a busy machine it may first name another reason."""
        def names_it() -> bool:
            ran = self.jangada(*words, seconds=seconds)
            self.assertNotEqual(ran.returncode, 0, ran)
            return re.search(sentence, ran.stderr) is not None
        with self.subTest(sentence):
            wait_until(names_it, PATIENCE, sentence)

    def await_readiness(self, text: str) -> None:
        command = [*self.network.inside(3), "python3", "-c", FETCH, self.nodes[3].address("http"), "/readyz"]
        wait_until(lambda: text in subprocess.run(command, capture_output=True, text=True, check=False).stdout,
                   PATIENCE, text)

    def test_a_replica_that_lacks_one_record_has_not_caught_up(self) -> None:
        self.do("topic", "create", "kv", "--assignment", "1,2,3", "--set", "cleanup.policy=compact")
        self.do("topic", "create", "events", "--assignment", "1,2,3")
        self.do("wait", "--caught-up")
        with self.subTest("a compacted topic is no obstacle"):
            self.do("node", "drain", "2")
        self.do("node", "undrain", "2")
        self.do("topic", "delete", "kv", "--purge", "--yes")
        self.do("wait", "--caught-up")
        self.await_readiness("ready\n")

        peers = ", ".join(self.network.address(node) for node in (1, 2))
        run(*self.network.inside(3), "nft", "-f", "-", stdin=DROP_LARGE_PACKETS.format(peers=peers))
        self.do("produce", "events", "--value", "x" * 3_000)
        self.refused("node 3 is catching up", "wait", "--caught-up")
        self.refused("node 3 is still catching up on events/0", "node", "drain", "2", "--dry-run")
        with self.subTest("describe"):
            listed = json.loads(self.do("partition", "list", "events", "-o", "json"))
            self.assertNotIn(3, listed["partitions"][0]["caught_up"])

        self.do("topic", "delete", "events", "--yes")
        self.refused("the deleted topic events has not caught up", "wait", "--caught-up")
        # If node 1 leads the controller too, that log is stuck behind the large packet as well.
        self.refused(r"events/0 \(in the trash\)|the controller and 1 partition", "node", "drain", "2", "--dry-run")
        self.await_readiness("not caught up")

        run(*self.network.inside(3), "nft", "delete", "table", "inet", "mtu")
        self.do("wait", "--caught-up")
        self.await_readiness("ready\n")
        self.do("node", "drain", "2")
