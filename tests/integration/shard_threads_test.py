"""How many threads a node gives its shards, and nodes that have many or differ in them."""

import os
import pathlib
import re
import time
import unittest

from tests.fixture.local_cluster import Cluster, wait_until


class ShardThreadsTest(unittest.TestCase):
    def threads_and_shards(self, *settings: str) -> tuple[int, int]:
        """Of a node on two cores, which has served records of both shards."""
        cores = sorted(os.sched_getaffinity(0))[:2]
        if len(cores) < 2:
            self.skipTest("the machine has one core")
        cluster = Cluster(nodes=1, settings=list(settings))
        self.addCleanup(cluster.__exit__, None, None, None)
        cluster.start(within=["taskset", "-c", ",".join(map(str, cores))])
        cluster.run("topic", "create", "t", "--partitions", "2")
        for partition in "01":
            cluster.run("produce", "t", "--partition", partition, "--value", partition)
        self.assertEqual(sorted(cluster.run("consume", "t").split()), ["0", "1"])
        names = [path.read_text() for path in pathlib.Path(f"/proc/{cluster.pid(1)}/task").glob("*/comm")]
        responding = re.findall(r"^jangada_shard_responding\{.*\} 1$", cluster.page(1, "/metrics"), re.MULTILINE)
        return len({name for name in names if name.startswith("shard-")}), len(responding)

    def test_the_default_shards_of_two_cores_share_a_thread(self) -> None:
        self.assertEqual(self.threads_and_shards("shards=0"), (1, 2))

    def test_shards_that_the_operator_asks_for_have_a_thread_each(self) -> None:
        self.assertEqual(self.threads_and_shards("shards=2"), (2, 2))


class ManyShardsTest(unittest.TestCase):
    def test_each_node_leads_a_topic_on_all_of_its_shards(self) -> None:
        cluster = self.enterContext(Cluster(settings=["shards=6"]))
        cluster.run("topic", "create", "t", "--partitions", "18")
        wait_until(lambda: len({(node, number % 6) for number, node in cluster.leaders("t").items()}) == 18, 120,
                   "a leader on each shard of each node")

    def test_nodes_that_differ_batch_their_heartbeats_also_after_a_resize(self) -> None:
        partitions = 300
        cluster = self.enterContext(Cluster())
        cluster.run("topic", "create", "t", "--partitions", str(partitions), "--timeout", "120", timeout=180)

        def is_calm() -> bool:
            """Without batches each partition takes over 20 messages a second."""
            began, before = time.monotonic(), cluster.metric("jangada_peer_messages_sent_total")
            time.sleep(2)
            sent = cluster.metric("jangada_peer_messages_sent_total") - before
            return sent < 3 * partitions * (time.monotonic() - began) and len(cluster.leaders("t")) == partitions
        cluster.wait_for_leaders("t", partitions, 120)
        wait_until(is_calm, 120, "batched heartbeats")
        cluster.stop(1)
        cluster.start(1, settings=["shards=4"])
        wait_until(is_calm, 120, "batched heartbeats after the resize")
