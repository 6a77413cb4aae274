"""A member that is its own only seed node loses its disk, and founds a cluster before the others reach it."""

import json
import subprocess
import unittest
import urllib.error
from typing import Any

from tests.fixture.closed_cluster import TRANSITION, ClosedCluster
from tests.fixture.local_cluster import Cluster, wait_until
from tests.fixture.releases import RELEASED, SKIP_REASON

PATIENCE = 60
PATIENT = ("--timeout", "50")
OVERRIDE = "cluster.allow_second_cluster"


class SecondClusterCase(unittest.TestCase):
    cluster: Cluster

    def jangada(self, *words: str, node: int | None) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.cluster.command(node), *words], capture_output=True, text=True,
                              timeout=2 * PATIENCE, check=False)

    def status(self, node: int | None) -> Any:
        """With the exit code."""
        ran = self.jangada("status", "-o", "json", node=node)
        return {"causes": [], "code": ran.returncode} | json.loads(ran.stdout or "{}")

    def await_cause(self, kind: str, words: str, node: int | None) -> tuple[int, Any]:
        """The exit code and the cause."""
        def find() -> list[tuple[int, Any]]:
            status = self.status(node)
            return [(status["code"], one) for one in status["causes"] if one["kind"] == kind and words in one["text"]]
        (code, cause), = wait_until(find, PATIENCE, f"{kind} with '{words}'")
        return code, cause

    def start_first(self, *settings: str, wait: bool = False) -> None:
        seeds = f"cluster.seed_nodes=1@{self.cluster.address(1, 'peer')}"
        self.cluster.start(1, settings=[seeds, *settings], wait=wait)

    def found_second_cluster(self, *settings: str) -> None:
        """Leaves nodes 2 and 3 paused."""
        self.cluster.run("topic", "create", "orders", "--replicas", "3", *PATIENT)
        self.cluster.run("wait", "--caught-up", *PATIENT)
        self.old_id = self.status(2)["cluster_id"]
        self.cluster.pause(2, 3)
        self.cluster.kill(1)
        self.cluster.wipe(1)
        self.start_first(*settings, wait=True)
        self.new_id = self.status(1)["cluster_id"]
        self.assertNotEqual(self.new_id, self.old_id)

    def expect_status_to_name_both_clusters(self) -> None:
        for node in (1, 2, None):
            code, cause = self.await_cause("second_cluster", self.old_id, node)
            self.assertEqual((code, cause["severity"]), (4, "critical"))
            self.assertIn(self.new_id, cause["text"])

    def expect_refusal(self) -> None:
        self.await_cause("second_cluster", "refused all clients", node=1)

        def is_told() -> bool:
            ran = self.jangada("produce", "orders", "--create", "--value", "lost", "--timeout", "1", node=1)
            self.assertNotEqual(ran.returncode, 0)
            return OVERRIDE in ran.stderr
        wait_until(is_told, PATIENCE, "the reason")

    def expect_to_serve(self) -> None:
        self.cluster.run("produce", "own", "--create", "--value", "served", *PATIENT, node=1)
        self.assertEqual(self.cluster.run("consume", "own", *PATIENT, node=1), "served\n")

    def expect_callers_to_be_ignored(self) -> None:
        log = self.cluster.members[1].log
        wait_until(lambda: all(f"node {node} belongs to cluster" in log.read_text() for node in (2, 3)), PATIENCE,
                   "the calls")
        self.expect_to_serve()
        self.assertNotIn("second_cluster", [cause["kind"] for cause in self.status(1)["causes"]])


class RefusalTest(SecondClusterCase):
    def is_unready(self, path: str) -> bool:
        try:
            self.cluster.page(1, path)
        except urllib.error.HTTPError as error:
            with error:
                return OVERRIDE in error.read().decode()
        return False

    def test_a_node_without_records_refuses_clients_and_they_write_to_the_old_cluster(self) -> None:
        cluster = self.cluster = self.enterContext(Cluster())
        self.found_second_cluster()
        cluster.run("topic", "create", "orders", *PATIENT, node=1)  # as a client's first request does
        cluster.resume(2, 3)
        self.expect_refusal()
        self.expect_status_to_name_both_clusters()
        wait_until(lambda: self.is_unready("/readyz") and self.is_unready("/readyz/node"), PATIENCE, "no readiness")

        kcat = ["kcat", "-P", "-t", "orders", "-b"]
        alone = subprocess.run([*kcat, cluster.address(1, "kafka"), "-Xmessage.timeout.ms=1000"], input=b"lost\n",
                               capture_output=True, timeout=PATIENCE, check=False)
        self.assertNotEqual(alone.returncode, 0)
        cluster.run("produce", "orders", "--value", "grpc", *PATIENT)
        subprocess.run([*kcat, cluster.addresses("kafka")], input=b"kafka\n", timeout=PATIENCE, check=True)
        self.assertEqual(cluster.run("consume", "orders", *PATIENT, node=2), "grpc\nkafka\n")


class VariantsTest(SecondClusterCase):
    def test_a_restart_ends_the_refusal_only_with_the_override(self) -> None:
        cluster = self.cluster = self.enterContext(Cluster())
        self.found_second_cluster()
        cluster.resume(2, 3)
        self.expect_refusal()
        cluster.pause(2, 3)
        cluster.stop(1)
        self.start_first()
        self.await_cause("second_cluster", "refused all clients", node=1)
        cluster.resume(2, 3)
        cluster.stop(1)
        self.start_first(f"{OVERRIDE}=true")
        self.await_cause("second_cluster", "listed by two clusters", node=1)
        self.expect_to_serve()

    def test_a_node_that_has_stored_a_record_serves_until_it_is_replaced(self) -> None:
        cluster = self.cluster = self.enterContext(Cluster())
        self.found_second_cluster()
        cluster.run("produce", "early", "--create", "--value", "stored", *PATIENT, node=1)
        cluster.run("topic", "trim", "early", "--before", "end", "--yes", *PATIENT, node=1)
        cluster.resume(2, 3)
        self.expect_status_to_name_both_clusters()
        self.expect_to_serve()

        cluster.stop(1)
        cluster.wipe(1)
        cluster.run("node", "remove", "1", "--yes", *PATIENT, node=2)
        cluster.run("node", "add", "1", *PATIENT, node=2)
        cluster.start(1)
        cluster.run("wait", "--caught-up", *PATIENT)
        status = self.status(1)
        self.assertEqual((status["code"], status["cluster_id"]), (0, self.old_id), status)

    def test_the_refusal_ends_with_the_data_that_it_was_about(self) -> None:
        cluster = self.cluster = self.enterContext(Cluster())
        self.found_second_cluster()
        cluster.resume(2, 3)
        self.expect_refusal()
        cluster.stop(1)
        claim = cluster.members[1].data / "claim"
        saved = claim.read_bytes()
        cluster.wipe(1)
        claim.parent.mkdir()
        claim.write_bytes(saved)  # as `node join --set-aside` leaves it
        cluster.run("node", "remove", "1", "--yes", *PATIENT, node=2)
        cluster.run("node", "add", "1", *PATIENT, node=2)
        cluster.start(1)
        self.assertNotIn("second_cluster", [cause["kind"] for cause in self.status(1)["causes"]])

    def test_a_caller_that_lists_another_address_does_not_count(self) -> None:
        cluster = self.cluster = self.enterContext(Cluster())
        other = f"127.0.0.2:{cluster.port('peer')}"
        self.found_second_cluster(f"peer.advertised={other}", f"cluster.seed_nodes=1@{other}")
        cluster.resume(2, 3)
        self.expect_callers_to_be_ignored()

    def test_with_tls_a_caller_with_a_certificate_counts(self) -> None:
        self.cluster = self.enterContext(ClosedCluster())
        self.found_second_cluster()
        self.cluster.resume(2, 3)
        self.expect_refusal()
        self.expect_status_to_name_both_clusters()

    def test_a_user_with_a_password_goes_on_to_the_old_cluster(self) -> None:
        cluster = self.cluster = self.enterContext(ClosedCluster())
        alice = cluster.user("alice")
        self.found_second_cluster()
        cluster.resume(2, 3)
        self.expect_refusal()
        listed = cluster.run_as(alice, "topic", "list", *PATIENT)
        self.assertEqual(listed.returncode, 0, listed.stderr)

    def test_with_tls_a_caller_in_plaintext_does_not_count(self) -> None:
        cluster = self.cluster = self.enterContext(ClosedCluster(security=None))
        self.found_second_cluster(f"tls.dir={cluster.tls_dir(1)}", *TRANSITION)
        cluster.resume(2, 3)
        self.expect_callers_to_be_ignored()

    @unittest.skipUnless(RELEASED, SKIP_REASON)
    def test_callers_of_a_release_count(self) -> None:
        cluster = self.cluster = Cluster()
        self.addCleanup(cluster.__exit__)
        cluster.start(programs=RELEASED)
        self.found_second_cluster()
        cluster.resume(2, 3)
        self.expect_refusal()
        self.expect_status_to_name_both_clusters()

    def test_a_notice_names_a_member_whose_options_would_found_a_cluster(self) -> None:
        cluster = self.cluster = Cluster(nodes=2)
        self.addCleanup(cluster.__exit__)
        self.start_first(wait=True)
        self.assertNotIn("seed_nodes", cluster.run("status", node=1))
        cluster.run("node", "add", "2", *PATIENT, node=1)
        cluster.start(2, settings=["cluster.join=true", f"cluster.seed_nodes=1@{cluster.address(1, 'peer')}"])
        code, cause = self.await_cause("only_seed_node", "cluster.seed_nodes", node=2)
        self.assertEqual((code, cause["severity"], cause["nodes"]), (0, "notice", [1]))
        cluster.restart(1)
        self.assertNotIn("seed_nodes", cluster.run("status"))
