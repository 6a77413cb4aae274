"""The commands that set something for a whole cluster, against one node; run by cli_test.py."""

from tests.fixture.harness import Cluster
from tests.fixture.releases import NEWEST_LEVEL
from tests.integration.cli_harness import Cli, CliTest


class ClusterWideCommandsTest(CliTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1))
        cls.cli = Cli(cls.cluster.addresses())

    def test_a_new_cluster_uses_all_that_its_program_knows(self):
        self.assertEqual(self.json("cluster status")[0]["feature_level"], NEWEST_LEVEL)
        table, finalized = self.both("cluster finalize-upgrade")  # once more
        self.assertEqual(table, f"the upgrade is finalized: the cluster uses feature level {NEWEST_LEVEL}\n")
        self.assertEqual(finalized, {"feature_level": NEWEST_LEVEL})

    def test_a_quota_is_set_listed_and_deleted(self):
        whose = ("--for-client", "greedy")
        self.both("quota set", *whose, "--produce", "5MB")
        table, listed = self.both("quota list")
        self.assertIn("greedy", table)
        self.assertEqual(listed["quotas"], [{"user": None, "client_id": "greedy",
                                             "produce_bytes_per_second": 5_000_000, "fetch_bytes_per_second": None}])
        self.table("quota delete", *whose)
        self.table("quota set", *whose, "--fetch", "1MB")
        self.json("quota delete", *whose)
        self.assertEqual(self.json("quota list"), [{"quotas": []}])
