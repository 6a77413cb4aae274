"""An open cluster is closed node by node while Kafka and gRPC clients work: docs/operate/security/security.md.

Where JANGADA_RELEASED names a folder with the programs of a release, the cluster and its first gRPC clients
begin with those, and it is upgraded and finalized first.
"""

import subprocess
import sys
import unittest

from tests.fixture.closed_cluster import CLOSED, TRANSITION, ClosedCluster, Identity
from tests.fixture.local_cluster import BIN, wait_until
from tests.fixture.releases import RELEASED
from tests.integration.traffic import PATIENCE, Traffic, await_progress, named_traffic

FIRST_PROGRAMS = RELEASED or BIN


class ClosingTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = ClosedCluster(settings=["groups.partitions=3"], security=None)
        self.cluster.programs = FIRST_PROGRAMS
        self.enterContext(self.cluster)
        self.cluster.programs = BIN

    def restart_each_node(self, traffic: list[Traffic]) -> None:
        await_progress(traffic)
        for node in self.cluster.members:
            self.cluster.restart(node)
            self.cluster.run("wait", "--caught-up")
            await_progress(traffic)
            for asked in self.cluster.members:  # whatever their settings, each node can call the others
                self.cluster.run("group", "describe", traffic[0].topic, "--timeout", str(PATIENCE), node=asked)

    def counts_old_clients(self, traffic: list[Traffic]) -> bool:
        """Whether the metrics by which an operator decides to leave the transition rise meanwhile."""
        names = r"jangada_\w*(anonymous|plaintext)\w*"
        before = self.cluster.metric(names)
        await_progress(traffic)
        return self.cluster.metric(names) > before

    def assert_closed_to(self, who: Identity, topic: str) -> None:
        for node in self.cluster.members:
            ran = self.cluster.run_as(who, "produce", topic, "--value", "stranger", "--timeout", "30", node=node)
            self.assertEqual(ran.returncode, 5, ran)
        ran = subprocess.run(["kcat", "-b", self.cluster.addresses("kafka"), *who.kcat_options(), "-L", "-m", "1"],
                             capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertNotIn(topic, ran.stdout)

    def test_no_record_is_lost_and_no_client_with_its_new_settings_is_refused(self) -> None:
        cluster = self.cluster
        old = [self.enterContext(Traffic(cluster, api, Identity(), FIRST_PROGRAMS)) for api in ("kafka", "grpc")]
        if FIRST_PROGRAMS != BIN:
            self.restart_each_node(old)
            wait_until(lambda: cluster.run_as(Identity(), "cluster", "finalize-upgrade").returncode == 0, PATIENCE,
                       "the upgrade to be finalized")

        cluster.security = CLOSED + TRANSITION
        self.restart_each_node(old)

        cluster.client_options = cluster.admin.options()
        new = [self.enterContext(one) for one in named_traffic(cluster)]
        self.assertTrue(self.counts_old_clients(old + new))
        for one in old:
            one.finish()
        wait_until(lambda: not self.counts_old_clients(new), PATIENCE, "the metrics to show that no old client is left")

        cluster.security = CLOSED
        self.restart_each_node(new)

        for stranger in (Identity(), Identity(ca_file=cluster.ca_file), cluster.certified("mallory")):
            self.assert_closed_to(stranger, old[0].topic)
        for one in new:
            one.finish()
        for one in old + new:
            one.check_stored()
        print(f"{sum(one.sent for one in old + new)} records acknowledged, none lost", file=sys.stderr)
