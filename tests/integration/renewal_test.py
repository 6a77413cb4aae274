"""Certificates are replaced on all nodes while Kafka and gRPC clients write and read; expired ones are refused."""

import re
import shutil
import socket
import ssl
import time
import unittest

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.local_cluster import PORTS, wait_until
from tests.integration.traffic import PATIENCE, await_progress, named_traffic


class CertificateCase(unittest.TestCase):
    cluster: ClosedCluster

    def connect(self, node: int, port: str, who: Identity) -> ssl.SSLSocket:
        context = who.ssl_context()
        if port in ("grpc", "peer"):
            context.set_alpn_protocols(["h2"])
        return context.wrap_socket(socket.create_connection(("127.0.0.1", self.cluster.port(port, node)), PATIENCE),
                                   server_hostname="127.0.0.1")

    def shown(self, node: int, port: str) -> bytes | None:
        """The certificate that a new connection sees."""
        with self.connect(node, port, self.cluster.admin) as connection:
            return connection.getpeercert(binary_form=True)

    def on_disk(self, node: int) -> bytes:
        return ssl.PEM_cert_to_DER_cert((self.cluster.tls_dir(node) / "tls.crt").read_text())


class RenewalTest(CertificateCase):
    def await_new_certificates(self, before: list[bytes]) -> None:
        """Meanwhile new clients keep coming, and each must be served."""
        for node in self.cluster.members:
            self.assertNotIn(self.on_disk(node), before)
        stale = [(node, port) for node in self.cluster.members for port in PORTS]
        deadline = time.monotonic() + PATIENCE
        while stale := [(node, port) for node, port in stale if self.shown(node, port) != self.on_disk(node)]:
            node = stale[0][0]
            self.assertLess(time.monotonic(), deadline, f"{stale}\n{self.cluster.members[node].last_lines(20)}")
            self.cluster.run("whoami", "--timeout", str(PATIENCE), node=node)
            time.sleep(0.1)

    def replace_keys(self) -> None:
        """As a slow copy does it: for a while each node has a new key beside its old certificate."""
        cluster = self.cluster
        for node in cluster.members:
            cluster.cert("create", "--node", f"{node + 10}=127.0.0.1")
            shutil.copy(cluster.tls_dir(node + 10) / "tls.key", cluster.tls_dir(node))
        wait_until(lambda: cluster.metric("jangada_tls_files_refused") == cluster.nodes, PATIENCE, "the mismatch")
        for node in cluster.members:
            self.assertEqual({self.shown(node, port) for port in PORTS}, {self.on_disk(node)})
            shutil.copy(cluster.tls_dir(node + 10) / "tls.crt", cluster.tls_dir(node))

    def test_no_request_fails_and_new_connections_see_the_new_certificate(self) -> None:
        self.cluster = cluster = self.enterContext(ClosedCluster(settings=["groups.partitions=1"]))
        traffic = [self.enterContext(one) for one in named_traffic(cluster)]
        await_progress(traffic)
        said = [one.errors() for one in traffic]

        for replace in (lambda: cluster.cert("renew"), self.replace_keys):
            before = [self.on_disk(node) for node in cluster.members]
            replace()
            self.await_new_certificates(before)
            await_progress(traffic)
        self.assertEqual([one.errors() for one in traffic], said, "no client notices anything")

        cluster.restart(1)  # the others dial it with their new certificates
        cluster.run("wait", "--caught-up")
        for one in traffic:
            one.finish()
            one.check_stored()


class ExpiryTest(CertificateCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=["tls.http_client_certificates=required"]))

    def await_log(self, pattern: str) -> None:
        wait_until(lambda: re.search(pattern, self.cluster.members[1].log.read_text()), PATIENCE, f"'{pattern}'")

    def test_an_expired_client_certificate_is_refused_by_name_on_every_port(self) -> None:
        late = self.cluster.certified("late")
        assert late.tls_dir
        self.cluster.expire(late.tls_dir)
        sentence = "the certificate 'CN=late' expired on "
        for port in PORTS:
            with self.subTest(port), self.connect(1, port, late) as connection:
                try:
                    self.assertEqual(connection.recv(1), b"")
                except ssl.SSLError as alert:
                    self.assertEqual(alert.reason, "SSLV3_ALERT_CERTIFICATE_EXPIRED")
                except ConnectionResetError:
                    pass
                self.await_log(f"port={port} .*{sentence}")
        ran = self.cluster.run_as(late, "whoami")
        self.assertNotEqual(ran.returncode, 0)
        self.assertIn(sentence, ran.stderr)

    def test_a_node_neither_changes_to_an_expired_certificate_nor_starts_with_one(self) -> None:
        valid = self.on_disk(1)
        self.cluster.expire(self.cluster.tls_dir(1))
        sentence = "node-1/tls.crt.*the certificate 'CN=node-1,OU=jangada-nodes' expired on "
        self.await_log(sentence)
        self.assertEqual({self.shown(1, port) for port in PORTS}, {valid})
        self.assertRaisesRegex(RuntimeError, "ended while starting", self.cluster.restart, 1)
        self.assertRegex(self.cluster.members[1].last_lines(), sentence)
        self.cluster.cert("renew", "node-1")
        self.cluster.start()
