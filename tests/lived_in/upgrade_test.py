"""The steps of docs/operate/upgrading.md, on a lived-in cluster that the programs in JANGADA_RELEASED have filled."""

import unittest

from tests.fixture.local_cluster import BIN, wait_until
from tests.fixture.releases import (
    BUCKET_LEVEL,
    NEWEST_LEVEL,
    RELEASED,
    SKIP_REASON,
    feature_level,
    level_of,
    skip_for_old_release,
)
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.cluster import LivedInCluster
from tests.lived_in.procedures import ProcedureCase, restart

OLDEST_LEVEL = 10  # earlier releases lack features that the cluster uses


@unittest.skipUnless(RELEASED, SKIP_REASON)
class UpgradeTest(ProcedureCase):
    @classmethod
    def setUpClass(cls):
        cls.old_level = level_of(RELEASED)
        if cls.old_level < OLDEST_LEVEL:
            skip_for_old_release(f"feature level {OLDEST_LEVEL} or more")

    @classmethod
    def new_cluster(cls):
        return LivedInCluster(RELEASED, bucket_settings=cls.new_bucket() if cls.old_level >= BUCKET_LEVEL else ())

    def upgrade(self, *nodes):
        """The drain of 756f17e fails beside compacted topics: `wait --caught-up` and SIGTERM take its place."""
        for node in nodes:
            self.cluster.await_caught_up()
            restart(self.cluster, node, BIN, drain=self.old_level > OLDEST_LEVEL)

    def test_upgrade_go_back_upgrade_again_and_finalize(self):
        cluster = self.cluster
        self.upgrade(1)
        cluster.check()
        self.upgrade(2)
        if self.old_level < NEWEST_LEVEL:
            self.assertRaisesRegex(RuntimeError, "node 3 still runs an older program", cluster.do, "cluster",
                                   "finalize-upgrade")
        cluster.check()
        self.upgrade(3)
        cluster.check()

        for node in (2, 3, 1):
            restart(cluster, node, RELEASED)
        cluster.check()
        self.assertEqual(feature_level(cluster), self.old_level)

        self.upgrade(3, 1, 2)
        cluster.programs = BIN
        wait_until(lambda: cluster.run_as(cluster.admin, "cluster", "finalize-upgrade").returncode == 0, PATIENCE,
                   "the upgrade to be finalized")
        cluster.check()
        self.assertEqual(feature_level(cluster), NEWEST_LEVEL)
        cluster.kill(1, 2, 3)
        cluster.start()
