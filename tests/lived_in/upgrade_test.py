"""The steps of docs/operate/upgrading.md, on a lived-in cluster that the programs in JANGADA_RELEASED have filled."""

import unittest

from tests.fixture.local_cluster import BIN, wait_until
from tests.fixture.releases import FLOOR_LEVEL, NEWEST_LEVEL, RELEASED, SKIP_REASON, feature_level
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.cluster import LivedInCluster
from tests.lived_in.procedures import ProcedureCase, restart


@unittest.skipUnless(RELEASED, SKIP_REASON)
class UpgradeTest(ProcedureCase):
    @classmethod
    def new_cluster(cls):
        return LivedInCluster(RELEASED, bucket_settings=cls.new_bucket())

    def upgrade(self, *nodes):
        for node in nodes:
            self.cluster.await_caught_up()
            restart(self.cluster, node, BIN)

    def test_upgrade_go_back_upgrade_again_and_finalize(self):
        cluster = self.cluster
        self.upgrade(1)
        cluster.check()
        self.upgrade(2)
        if FLOOR_LEVEL < NEWEST_LEVEL:
            self.assertRaisesRegex(RuntimeError, "node 3 still runs an older (program|version)", cluster.do,
                                   "cluster", "finalize-upgrade")
        cluster.check()
        self.upgrade(3)
        cluster.check()

        for node in (2, 3, 1):
            restart(cluster, node, RELEASED)
        cluster.check()
        self.assertEqual(feature_level(cluster), FLOOR_LEVEL)

        self.upgrade(3, 1, 2)
        cluster.programs = BIN
        wait_until(lambda: cluster.run_as(cluster.admin, "cluster", "finalize-upgrade").returncode == 0, PATIENCE,
                   "the upgrade to be finalized")
        cluster.check()
        self.assertEqual(feature_level(cluster), NEWEST_LEVEL)
        cluster.kill(1, 2, 3)
        cluster.start()
