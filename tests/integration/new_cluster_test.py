"""A new cluster begins at the highest feature level that all its seed nodes know."""

import unittest

from tests.fixture.releases import FLOOR_LEVEL, NEWEST_LEVEL, RELEASED, SKIP_REASON, feature_level
from tests.integration.cli_harness import Cli, harness
from tests.integration.upgrade_test import NEVER, PATIENCE, UpgradeTest


class NewClusterTest(UpgradeTest):
    def test_its_first_record_is_written_in_the_newest_store_format(self) -> None:
        self.cluster = harness.Cluster(self.folder, nodes=1)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        self.cli = Cli(self.cluster.addresses())
        self.do("topic", "create", "first")
        self.do("produce", "first", "--value", "the first record")
        self.assertEqual(self.nodes_with_segments(b"the first record"), 1)

    def new_cluster(self) -> None:
        self.cluster = harness.Cluster(self.folder, settings=[NEVER, "transactions.partitions=1"])
        self.addCleanup(self.cluster.stop)
        self.cli = Cli(self.cluster.addresses())

    def test_it_has_every_feature_though_a_seed_node_dies_as_soon_as_all_have_answered(self) -> None:
        self.new_cluster()
        self.cluster.start(wait=False)
        harness.wait_until(lambda: any(b"bootstrapping a cluster" in self.cluster.members[node].log.read_bytes()
                                       for node in (1, 2)), 90, "all seed nodes to answer", pause_seconds=0.001)
        self.cluster.kill(3)
        self.do("produce", "first", "--create", "--transaction", "--value", "committed", "--timeout", PATIENCE)
        self.assertEqual(feature_level(self.cluster), NEWEST_LEVEL)
        self.cluster.start(3)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        self.assertEqual(self.do("consume", "first"), "committed\n")

    def check_mixed_founding(self, released: int) -> None:
        assert RELEASED
        self.new_cluster()
        self.cluster.start(released, programs=RELEASED, wait=False)
        self.cluster.start()
        self.do("produce", "first", "--create", "--transaction", "--value", "committed", "--timeout", PATIENCE)
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        self.assertEqual(feature_level(self.cluster), FLOOR_LEVEL)
        self.change(2, RELEASED)
        self.assertEqual(self.do("consume", "first"), "committed\n")

    @unittest.skipUnless(RELEASED, SKIP_REASON)
    def test_it_begins_at_the_floor_if_the_first_seed_node_runs_the_last_release(self) -> None:
        self.check_mixed_founding(released=1)

    @unittest.skipUnless(RELEASED, SKIP_REASON)
    def test_it_begins_at_the_floor_if_another_seed_node_runs_the_last_release(self) -> None:
        self.check_mixed_founding(released=3)
