"""Nodes that could not run for a while have heard nobody, which says nothing of the others: once all of them go on, every
leader leads on. And a leader that alone falls silent is replaced.
"""

import json
import time
import unittest

from tests.integration.cli_harness import Cli, harness

TOPIC = "steady"
PARTITIONS = 12
NODES = (1, 2, 3)
STOPPED_S = 3  # some times the election timeout


class StoppedNodesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster(nodes=len(NODES)))
        self.cli = Cli(self.cluster.addresses())
        self.do("topic", "create", TOPIC, "--partitions", str(PARTITIONS), "--replicas", str(len(NODES)))
        self.do("wait", "--caught-up", "--timeout", "60s")

    def do(self, *words: str, data: str = "") -> str:
        ran = self.cli.run(*words, data=data)
        self.assertEqual(ran.code, 0, f"{words}: {ran}")
        return ran.out

    def produce_everywhere(self) -> None:
        for partition in range(PARTITIONS):
            self.do("produce", TOPIC, "--partition", str(partition), "--timeout", "30s", data="record\n")

    def terms(self) -> dict[int, tuple[int, int]]:
        """Who leads each partition, and in which term."""
        partitions = json.loads(self.do("partition", "list", TOPIC, "-o", "json"))["partitions"]
        return {one["partition"]: (one["leader"], one["leader_epoch"]) for one in partitions}

    def test_all_that_were_stopped_keep_their_leaders(self) -> None:
        self.produce_everywhere()
        before = self.terms()
        self.cluster.pause(*NODES)
        time.sleep(STOPPED_S)  # what is tested
        self.cluster.resume(*NODES)
        self.produce_everywhere()
        self.assertEqual(self.terms(), before)

    def test_a_leader_that_falls_silent_is_replaced(self) -> None:
        silent = self.terms()[0][0]
        others = [self.cluster.address(node) for node in NODES if node != silent]
        self.cluster.pause(silent)
        self.addCleanup(self.cluster.resume, silent)
        self.cli = Cli(",".join(others))
        harness.wait_until(lambda: all(leader not in (None, silent) for leader, _ in self.terms().values()), 30,
                           "new leaders")
        self.produce_everywhere()
