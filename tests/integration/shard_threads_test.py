"""How many threads a node gives its shards."""

import os
import pathlib
import re
import unittest

from tests.fixture.local_cluster import Cluster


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
        self.assertEqual(self.threads_and_shards(), (1, 2))

    def test_shards_that_the_operator_asks_for_have_a_thread_each(self) -> None:
        self.assertEqual(self.threads_and_shards("shards=2"), (2, 2))
