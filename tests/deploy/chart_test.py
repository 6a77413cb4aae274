"""The rendered chart runs with the unpacked image, each pod in a network namespace whose name resolves late."""

import json
import shutil
import unittest

from tests.deploy import support
from tests.deploy.clients import Clients, jangada_program, logs_on_failure
from tests.deploy.pods import DOMAIN, SERVICE, Pods
from tests.deploy.support import OPEN, wait_for
from tests.packages.support import run

PASSWORD = "a password of the test"
RECORDS = {f"early-{number}" for number in range(60)}


class ChartTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = logs_on_failure(self)
        self.secrets = {"password": {"password": PASSWORD.encode()}}
        self.pods = Pods(self.folder, self.secrets)
        self.addCleanup(self.pods.close)

    def install_open(self, replicas: int = 3) -> None:
        self.pods.apply({**OPEN, "replicas": replicas})
        self.pods.await_ready()
        self.clients = Clients(["-b", f"{SERVICE}:7092"], ["-b", SERVICE])
        self.clients.jangada("topic", "create", "events", "--partitions", 6, "--replicas", 3)
        self.clients.jangada("produce", "events", *(f"--value={record}" for record in RECORDS))
        self.clients.jangada("wait", "--caught-up")

    def make_certificates(self) -> None:
        """One for all nodes, with the names that the chart asks cert-manager for."""
        names = support.render({"tls": {"issuerRef": {"name": "any"}}})["Certificate", "jangada"]["spec"]["dnsNames"]
        self.assertIn(f"*.jangada-nodes.{DOMAIN}", names)
        run(jangada_program(), "cert", "create", self.folder / "certs", "--node", ",".join(["jangada", *names[:2]]))
        made = self.folder / "certs" / "node-jangada"
        self.secrets["tls"] = {name: (made / name).read_bytes() for name in ("tls.crt", "tls.key", "ca.crt")}

    def nodes(self) -> dict[int, dict]:
        listed = json.loads(self.clients.jangada("cluster", "nodes", "-o", "json"))["nodes"]
        return {node["node"]: node for node in listed}

    def await_healthy(self) -> None:
        pod = self.pods.running[0]
        try:
            wait_for(lambda: pod.succeeds("jangada", "status"), "the cluster is healthy")
        finally:
            pod.exec("jangada", "status")

    def lose_volume(self, ordinal: int) -> None:
        """The pod dies, and its volume is set aside."""
        self.pods.delete(ordinal, gracefully=False)
        self.pods.volume(ordinal).rename(self.folder / f"lost-{ordinal}")

    def bring_volume_back(self, ordinal: int) -> None:
        self.pods.delete(ordinal)
        shutil.rmtree(self.pods.volume(ordinal))
        (self.folder / f"lost-{ordinal}").rename(self.pods.volume(ordinal))
        self.pods.create(ordinal)

    def await_log(self, ordinal: int, text: str, times: int = 1) -> None:
        log = self.pods.running[ordinal].log
        wait_for(lambda: log.read_text().count(text) >= times, f"pod {ordinal} logs '{text}'")

    def assert_waits(self, *ordinals: int) -> None:
        for ordinal in ordinals:
            self.assertTrue(self.pods.passes(ordinal, "livenessProbe"))
            self.assertFalse(self.pods.passes(ordinal, "readinessProbe"))

    def test_a_closed_cluster_starts_and_restarts_pod_by_pod_with_new_addresses_under_load(self) -> None:
        self.make_certificates()
        self.pods.apply({"tls": {"secret": "tls"}, "firstUser": {"passwordSecret": "password"},
                         "external": {"type": "NodePort", "host": "127.0.0.1"}})
        self.pods.await_ready()
        self.assertEqual([self.pods.run_job(), self.pods.run_job()], [0, 0])
        authority = self.folder / "certs" / "ca.crt"
        grpc = ["--tls-ca", authority, "--user", "admin", "--password-file", self.folder / "user" / "password"]
        kafka = ["-Xsecurity.protocol=SASL_SSL", f"-Xssl.ca.location={authority}", "-Xsasl.mechanism=SCRAM-SHA-512",
                 "-Xsasl.username=admin", f"-Xsasl.password={PASSWORD}"]
        self.clients = Clients(["-b", f"{SERVICE}:7092", *grpc], ["-b", SERVICE, *kafka])
        self.clients.jangada("topic", "create", "events", "--partitions", 6)
        self.assertEqual([node["rack"] for node in self.nodes().values()], ["zone-0", "zone-1", "zone-2"])
        with self.clients.load("events"):
            for ordinal in (2, 1, 0):
                self.pods.delete(ordinal)
                self.pods.create(ordinal)
                self.pods.await_ready(ordinal)
        self.await_healthy()
        outside = Clients(["-b", "127.0.0.1:30090", *grpc], ["-b", "127.0.0.1:30091", *kafka], inside=False)
        outside.check_both_apis("events", "outside")

    def test_probes_work_as_any_user_where_the_http_port_demands_a_certificate(self) -> None:
        self.make_certificates()
        self.pods.apply({"replicas": 1, "tls": {"secret": "tls"},
                         "config": {"tls.http_client_certificates": "required"},
                         "podSecurityContext": {"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000}})
        self.pods.await_ready()
        self.pods.running[0].exec("jangada", "produce", "events", "--create", "--value", "one")

    def test_options_as_people_write_them_reach_the_server_and_its_probes(self) -> None:
        self.make_certificates()
        self.pods.apply({"replicas": 1, "tls": {"secret": "tls"}, "firstUser": {"passwordSecret": "password"},
                         "config": {"tls": {"http_mode": False}, "http.listen": "0.0.0.0:8080",
                                    "security": {"super_users": ["User:ops"]}},
                         "extraEnv": [{"name": "JANGADA_SET_KAFKA_DEFAULT_PARTITIONS", "value": 7}]})
        self.pods.await_ready()
        options = self.pods.running[0].exec("jangada", "cluster", "config")
        self.assertRegex(options, r"super_users +User:admin;User:ops")
        self.assertRegex(options, r"default_partitions +7")

    def test_one_node_grows_to_three_replicas_that_survive_its_loss(self) -> None:
        self.pods.apply({**OPEN, "replicas": 1})
        self.pods.await_ready()
        self.clients = Clients(["-b", f"{SERVICE}:7092"], ["-b", SERVICE])
        self.clients.jangada("produce", "events", "--create", *(f"--value={record}" for record in RECORDS))
        self.pods.apply({**OPEN, "replicas": 3})
        self.pods.await_ready()
        self.clients.jangada("wait", "--caught-up")
        self.pods.delete(0, gracefully=False)
        self.assertEqual(self.clients.read("events"), RECORDS)

    def test_three_nodes_grow_to_five_and_shrink_again_under_load(self) -> None:
        self.install_open()
        with self.clients.load("events") as load:
            self.pods.apply({**OPEN, "replicas": 5})
            self.pods.await_ready()
            self.clients.jangada("wait", "--ready")
            self.assertEqual(list(self.nodes()), [1, 2, 3, 4, 5])
            self.clients.jangada("cluster", "balance", "--yes")
            self.await_healthy()
            load.await_progress()
            for node in (5, 4):
                self.clients.jangada("node", "remove", node, "--yes")
            self.pods.apply({**OPEN, "replicas": 3})
        self.assertEqual(list(self.nodes()), [1, 2, 3])
        self.await_healthy()

    def test_a_pod_with_an_empty_volume_is_refilled_and_its_old_volume_refused(self) -> None:
        self.install_open()
        self.clients.jangada("topic", "create", "deleted", "--replicas", 3)
        self.clients.jangada("produce", "deleted", "--value", "kept")
        self.clients.jangada("topic", "delete", "deleted", "--yes")
        with self.clients.load("events"):
            for ordinal in (0, 1, 2):  # in the end no record is on a disk that first acknowledged it
                self.lose_volume(ordinal)
                self.pods.create(ordinal)
                self.pods.await_ready(ordinal)
                self.clients.jangada("wait", "--caught-up")
        self.clients.jangada("topic", "undelete", "deleted")
        self.assertEqual(self.clients.read("deleted"), {"kept"})
        self.assertLessEqual(RECORDS, self.clients.read("events"))
        self.await_healthy()

        # Node 1 is alone after a crash, so its controller has no leader, which the old disk could help to elect.
        self.pods.delete(1)
        self.pods.delete(0, gracefully=False)
        self.bring_volume_back(2)
        self.pods.create(0)
        self.await_log(2, "refused permanently")

    def test_a_pod_waits_while_a_deleted_topic_needs_its_old_volume(self) -> None:
        self.install_open()
        self.clients.jangada("topic", "create", "single", "--partitions", 3, "--replicas", 1)
        self.clients.jangada("produce", "single", *(f"--value={record}" for record in RECORDS))
        self.clients.jangada("topic", "delete", "single", "--yes")
        self.lose_volume(2)
        self.pods.create(2)
        self.await_log(2, "the deleted topic 'single' has no majority", times=2)
        self.assert_waits(2)
        self.bring_volume_back(2)
        self.pods.await_ready()
        self.clients.jangada("topic", "undelete", "single")
        self.assertEqual(self.clients.read("single"), RECORDS)

    def test_two_empty_volumes_of_three_wait_for_an_operator(self) -> None:
        self.install_open()
        for ordinal in (0, 1):
            self.lose_volume(ordinal)
        for ordinal in (0, 1):
            self.pods.create(ordinal)
        for ordinal in (0, 1):
            self.await_log(ordinal, "jangada recover", times=3)
        self.assert_waits(0, 1)
        self.assertTrue(self.pods.passes(2, "readinessProbe"), "the probes judge the pod, not the cluster")
        self.assertTrue(self.pods.passes(2, "livenessProbe"))
        survivor = self.pods.running[2]
        survivor.exec("jangada", "recover", "--save", "/var/lib/jangada/plan.json")
        survivor.exec("jangada", "recover", "--apply", "/var/lib/jangada/plan.json", "--yes")
        self.pods.await_ready()
        self.clients.jangada("wait", "--caught-up")
        self.assertEqual(self.clients.read("events"), RECORDS)
        self.await_healthy()

    def test_the_first_three_pods_found_no_second_cluster_beside_later_ones_that_they_cannot_reach(self) -> None:
        self.install_open()
        self.pods.apply({**OPEN, "replicas": 5})
        self.pods.await_ready()
        for ordinal in (3, 4):
            self.pods.delete(ordinal)
        for ordinal in (0, 1, 2):
            self.lose_volume(ordinal)
        for ordinal in (0, 1, 2):
            self.pods.create(ordinal)
        for ordinal in (0, 1, 2):
            self.await_log(ordinal, f"node 4 at {self.pods.name_of(3)}:6092 has not answered")
        for ordinal in (3, 4):
            self.pods.create(ordinal)
        for ordinal in (0, 1, 2):
            self.await_log(ordinal, "jangada recover")
        self.assert_waits(0, 1, 2)


if __name__ == "__main__":
    support.main()
