"""ClusterCase: a test that drives real nodes through the command line and reads its JSON."""

import json
import subprocess
import unittest
import urllib.request
from collections.abc import Callable
from typing import Any

from tests.fixture import local_cluster

PATIENCE = 60  # seconds; only a failure takes so long


def new_cluster(nodes: int, *settings: str) -> local_cluster.Cluster:
    """Its trash does not depend on how full this machine's disk is."""
    return local_cluster.Cluster(nodes=nodes, settings=["trash.min_free_bytes=0", "groups.partitions=1", *settings])


class ClusterCase(unittest.TestCase):
    cluster: local_cluster.Cluster

    def jangada(self, *words: str, data: bytes = b"", node: int = 1) -> subprocess.CompletedProcess[bytes]:
        patience = [] if "--timeout" in words else ["--timeout", str(PATIENCE)]
        return subprocess.run([local_cluster.BIN / "jangada", "-b", self.cluster.address(node), *words, *patience],
                              input=data, capture_output=True, timeout=2 * PATIENCE, check=False)

    def do(self, *words: str, data: bytes = b"", node: int = 1) -> str:
        ran = self.jangada(*words, data=data, node=node)
        self.assertEqual((ran.returncode, ran.stderr), (0, b""), words)
        return ran.stdout.decode()

    def json(self, *words: str, node: int = 1) -> Any:
        return json.loads(self.do(*words, "-o", "json", node=node))

    def refused(self, code: int, sentence: str, *words: str, data: bytes = b"") -> None:
        ran = self.jangada(*words, data=data)
        self.assertIn(sentence, ran.stderr.decode())
        self.assertEqual((ran.returncode, ran.stderr.count(b"\n")), (code, 1), ran)

    def records(self, topic: str, node: int = 1) -> list[dict[str, Any]]:
        """By partition and offset, without the topic's name."""
        found = [json.loads(line) for line in self.do("consume", topic, "-o", "json", node=node).split("\n")[:-1]]
        for record in found:
            self.assertEqual(record.pop("topic"), topic)
        return sorted(found, key=lambda record: (record["partition"], record["offset"]))

    def kcat(self, *words: str) -> list[str]:
        return ["kcat", "-b", self.cluster.address(1, "kafka"), *words]

    def run_kcat(self, *words: str) -> str:
        """All that it prints."""
        return subprocess.run(self.kcat(*words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=PATIENCE, check=False).stdout

    def metrics(self) -> str:
        with urllib.request.urlopen(f"http://{self.cluster.address(1, 'http')}/metrics", timeout=PATIENCE) as page:
            return str(page.read().decode())

    def eventually(self, condition: Callable[[], Any], what: str) -> None:
        local_cluster.wait_until(condition, PATIENCE, what)

    def await_log(self, text: str, node: int = 1, times: int = 1) -> None:
        self.eventually(lambda: self.cluster.members[node].log.read_text().count(text) >= times, f"'{text}' in the log")
