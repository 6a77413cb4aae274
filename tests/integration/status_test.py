"""jangada status and the cluster-wide metrics, with real nodes. tests/chaos/causes.py has the faults that need root."""

import datetime
import json
import re
import time
import unittest
import urllib.request
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import Cluster, wait_until
from tests.fixture.releases import NEWEST_LEVEL, RELEASED, SKIP_REASON, feature_level
from tests.integration.cli_harness import SHAPES, Cli, mismatch


def gauge(cluster: Cluster, node: int, series: str) -> float | None:
    with urllib.request.urlopen(f"http://{cluster.address(node, 'http')}/metrics", timeout=30) as page:
        found = re.search(rf"^{re.escape(series)} (\S+)$", page.read().decode(), re.MULTILINE)
    return float(found[1]) if found else None


class StatusCase(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = Cluster()
        self.addCleanup(self.cluster.__exit__)
        self.addCleanup(self.cluster.kill, 1, 2, 3)
        self.cli = Cli(self.cluster.address(1))  # it learns of the others

    def create_topic(self) -> None:
        self.cluster.run("topic", "create", "events", "--partitions", "6", "--replicas", "3", "--timeout", "60s")
        self.cluster.run("wait", "--caught-up", "--timeout", "60s")

    def await_status(self, kind: str | None, words: str, code: int = 0, zone: str = "UTC") -> Any:
        """Until there is this one cause, or none; answers it. The disk that tests share may be slow or nearly full."""
        deadline = time.monotonic() + 60
        while True:
            ran = self.cli.run("status", "-o", "json", TZ=zone)
            status = json.loads(ran.out)
            self.assertIsNone(mismatch(SHAPES["status"][0], status))
            causes = [cause for cause in status["causes"]
                      if cause["severity"] != "notice" and cause["kind"] not in ("disk_slow", "disk_low")]
            if [cause["kind"] for cause in causes] == ([kind] if kind else []) and words in ran.out:
                self.assertEqual(ran.code, code, ran)
                return causes[0] if causes else None
            self.assertLess(time.monotonic(), deadline, f"expected {kind} with '{words}': {ran}")
            time.sleep(0.25)


class StatusTest(StatusCase):
    def test_each_stage_of_an_outage_is_one_line(self) -> None:
        cluster = self.cluster
        self.await_status("no_answer", f"nothing listens at {cluster.address(1)}", code=4)
        cluster.start(1, wait=False)
        self.await_status("no_cluster", "cannot reach seed nodes 2 and 3", code=4)
        cluster.start()
        self.create_topic()
        self.await_status(None, '3 of 3 nodes up, 6 partitions"')

        killed_at = time.time()
        cluster.kill(3)
        down = self.await_status("node_down", "6 partitions become unavailable if one more node fails", zone="IST-5:30")
        since = datetime.datetime.fromisoformat(down["since"])
        self.assertTrue(killed_at - 10 <= since.timestamp() <= time.time(), down)
        self.assertTrue(down["what"].endswith(f" {since + datetime.timedelta(hours=5.5):%H:%M}"), down)
        self.assertTrue(down["next"].endswith("jangada node remove 3"), down)
        wait_until(lambda: gauge(cluster, 2, "jangada_partitions_short_of_replicas") == 6, 60, "the gauge")

        cluster.wipe(3)
        cluster.start(3, wait=False)
        self.assertEqual(cluster.members[3].wait(60), 1)
        self.await_status("data_lost", "jangada node remove 3 && jangada node add 3")

        cluster.kill(2)
        wait_until(lambda: gauge(cluster, 1, "jangada_partitions_without_leader") == 6, 60, "the gauge")
        ran = self.cli.run("status")
        self.assertEqual(ran.code, 4, ran)
        self.assertRegex(ran.out, r"(?m)^critical: node 2 has been down since .*6 partitions are unavailable.*recover$")

    def test_trouble_with_a_certificate_is_named_while_clients_are_still_served(self) -> None:
        cluster = self.enterContext(ClosedCluster(nodes=1))
        self.assertNotIn("certificate", cluster.run("status", check=False))
        cluster.cert("renew", "--days", "3")
        wait_until(lambda: "warning: the certificate of node 1 expires in 3 days" in cluster.run("status"), 60, "it")
        (cluster.tls_dir(1) / "tls.key").write_text("no key")
        wait_until(lambda: "node 1 has refused its changed TLS files" in cluster.run("status"), 60, "the refusal")

    def test_addresses_of_two_clusters_are_a_cause(self) -> None:
        one, other = (self.enterContext(Cluster(nodes=1)) for _ in range(2))
        self.cli = Cli(f"{one.address(1)},{other.address(1)}")
        cause = self.await_status("second_cluster", "failing: 1 of 1", code=4)
        self.assertCountEqual(re.findall(r"\S+:\d+", cause["what"]), [one.address(1), other.address(1)])
        for cluster in (one, other):
            self.assertIn(json.loads(cluster.run("status", "-o", "json"))["cluster_id"], cause["impact"])

    def test_metrics_have_the_lag_of_each_group(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, settings=["groups.partitions=1"]))
        cluster.run("topic", "create", "events")
        began = time.time()
        cluster.run("produce", "events", "--value", "unread")
        cluster.run("group", "reset-offsets", "readers", "events", "--to", "beginning", "--yes", "--timeout", "60s")
        while (lag := gauge(cluster, 1, 'jangada_group_lag_seconds{group="readers"}')) is None:
            self.assertLess(time.time(), began + 120)
            time.sleep(0.5)
        listed = json.loads(cluster.run("group", "list", "-o", "json", "--timeout", "60s"))["groups"][0]
        self.assertTrue(0 < lag <= listed["lag_seconds"] <= time.time() - began, (lag, listed))
        self.assertEqual(listed["lag_records"], 1)


@unittest.skipUnless(RELEASED, SKIP_REASON)
class ReleasedNodesTest(StatusCase):
    def test_causes_are_named_before_and_during_an_upgrade(self) -> None:
        self.cluster.start(programs=RELEASED)
        self.create_topic()
        level = feature_level(self.cluster)  # a new cluster raises it before its first topic
        self.await_status(None, '3 of 3 nodes up, 6 partitions"')
        self.cluster.kill(3)
        down = self.await_status("node_down", ": 6 partitions ")  # releases word the rest differently
        self.assertRegex(down["what"], r"^node 3 has been down")
        self.assertIsNotNone(down["since"])
        self.cluster.start(3)
        self.await_status(None, "upgrade_unfinished" if level < NEWEST_LEVEL else "3 of 3 nodes up")
        self.cluster.pause(2)
        self.await_status("node_silent", "node 2 has not answered since")
