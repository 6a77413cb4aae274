"""What a node does for containers: its health check, nodes that join and are refilled by themselves, a published port.

scripts/kubernetes.sh runs the chart and the compose file themselves.
"""

import os
import subprocess
import unittest

from tests.fixture.local_cluster import BIN, ROOT, Cluster, wait_until
from tests.server.console.console_client import Client

AUTOMATIC = ["cluster.admit_new_nodes=true", "cluster.replace_lost_disks=true"]


def passes(cluster: Cluster, node: int, check: str) -> bool:
    environment = {**os.environ, "JANGADA_SET_HTTP_LISTEN": f"0.0.0.0:{cluster.port('http', node)}"}
    done = subprocess.run([BIN / "jangada-server", check], env=environment, capture_output=True, timeout=60)
    assert done.returncode in (0, 1), done.stderr
    return done.returncode == 0


class ContainerTest(unittest.TestCase):
    def test_an_empty_disk_is_refilled_and_the_old_one_refused(self) -> None:
        with Cluster(settings=AUTOMATIC) as cluster:
            cluster.run("topic", "create", "events", "--replicas", "3", "--timeout", "50")
            cluster.run("produce", "events", "--value", "kept", "--timeout", "50")
            third = cluster.members[3]
            cluster.kill(3)
            self.assertFalse(passes(cluster, 3, "--check-alive"))
            old = third.data.rename(cluster.folder / "old")
            cluster.start(3, wait=False)
            wait_until(lambda: passes(cluster, 3, "--check-ready"), 120, "node 3 to be refilled")
            cluster.run("wait", "--caught-up", "--timeout", "50")
            transfer = [*cluster.command(), "partition", "transfer-leader", "events", "0", "3"]
            wait_until(lambda: subprocess.run(transfer, capture_output=True, timeout=60).returncode == 0, 120,
                       "node 3 to lead")
            self.assertEqual(cluster.run("consume", "events", "--timeout", "50"), "kept\n")

            cluster.kill(3)
            third.data.rename(cluster.folder / "new")
            old.rename(third.data)
            cluster.start(3, wait=False)
            self.assertEqual(third.wait(120), 1)
            self.assertIn("refused permanently", third.last_lines())

    def test_the_exits_of_a_new_disk_are_no_crash_loop_once_it_has_joined(self) -> None:
        with Cluster() as cluster:
            cluster.kill(3)
            cluster.wipe(3)
            for _ in range(3):  # as a restart policy does
                cluster.start(3, wait=False)
                self.assertEqual(cluster.members[3].wait(120), 1)
            cluster.run("node", "remove", "3", "--yes", "--timeout", "50")
            cluster.run("node", "add", "3", "--timeout", "50")
            cluster.start(3)
            status = cluster.run("status")
            self.assertNotIn("crash loop", status)
            self.assertNotIn("node remove", status)

    def test_a_node_that_only_the_asker_cannot_reach_is_a_notice(self) -> None:
        with Cluster(nodes=2) as cluster:
            def severities() -> list[str]:
                status = Client(cluster.port("http")).call("ClusterStatus/GetStatus", caller_reach={2: "REACH_SILENT"})
                return [one["severity"] for one in status["causes"] if one["kind"] == "client_port_unreachable"]
            wait_until(lambda: severities() == ["NOTICE"], 60, "the notice")
            cluster.stop(2)
            cluster.start(2, wait=False, settings=[f"grpc.advertised={cluster.address(2, 'http')}"])
            wait_until(lambda: severities() == ["WARNING"], 60, "the warning")

    def test_the_image_s_configuration_is_refused_with_the_variables_to_set(self) -> None:
        config = ROOT / "deploy/image/jangada.yaml"
        done = subprocess.run([BIN / "jangada-server", "--config", config, "--print-config"],
                              capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 1)
        self.assertIn("JANGADA_SET_ALLOW_ANONYMOUS=true", done.stderr)

    def test_a_node_that_waits_for_its_cluster_is_alive_and_not_ready(self) -> None:
        cluster = Cluster(settings=AUTOMATIC)
        self.addCleanup(cluster.__exit__)
        cluster.start(1, wait=False)
        wait_until(lambda: passes(cluster, 1, "--check-alive"), 120, "node 1 to be alive")
        self.assertFalse(passes(cluster, 1, "--check-ready"))

    def test_the_command_line_works_through_a_port_that_no_node_advertises(self) -> None:
        cluster = Cluster(nodes=2)
        self.addCleanup(cluster.__exit__)
        nowhere = cluster.address(2)  # node 2 never starts
        cluster.start(1, wait=False, settings=[f"cluster.seed_nodes=1@{cluster.address(1, 'peer')}",
                                               f"grpc.advertised={nowhere}"])
        wait_until(lambda: passes(cluster, 1, "--check-ready"), 120, "node 1 to be ready")
        cluster.run("produce", "events", "--create", "--value", "through", "--timeout", "50", node=1)
        self.assertEqual(cluster.run("consume", "events", "--timeout", "50", node=1), "through\n")
