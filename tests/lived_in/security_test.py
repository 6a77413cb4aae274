"""The procedures of docs/operate/security/security.md and tls.md, on the lived-in cluster, which begins open."""

import shutil
import socket
import ssl

from tests.fixture.closed_cluster import CLOSED, TRANSITION, ClosedCluster, Identity
from tests.fixture.local_cluster import wait_until
from tests.integration.kafka_listeners_test import receive
from tests.integration.revoked_login_test import log_in
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.cluster import LivedInCluster
from tests.lived_in.features.orders import ORDERS
from tests.lived_in.procedures import ProcedureCase


class SecurityTest(ProcedureCase):
    @classmethod
    def new_cluster(cls):
        return LivedInCluster(security=None)

    def restart_each_node(self, security):
        self.cluster.security = security
        for node in self.cluster.members:
            self.cluster.do("node", "drain", str(node))
            self.cluster.restart(node)
            self.cluster.await_caught_up()

    def close(self):
        cluster = self.cluster
        self.restart_each_node(CLOSED + TRANSITION)
        cluster.client_options = cluster.admin.options()
        with cluster.clients_stopped():
            cluster.admit_application()
        cluster.check()
        self.restart_each_node(CLOSED)
        self.assertEqual(cluster.run_as(Identity(), "offsets", ORDERS).returncode, 5)

    def await_certificates(self):
        """Until each node shows the one in its folder."""
        def shows_it(node):
            context = self.cluster.admin.ssl_context()
            with context.wrap_socket(socket.create_connection(("127.0.0.1", self.cluster.port("http", node)), PATIENCE),
                                     server_hostname="127.0.0.1") as connection:
                shown = connection.getpeercert(binary_form=True)
            return shown == ssl.PEM_cert_to_DER_cert((self.cluster.tls_dir(node) / "tls.crt").read_text())
        wait_until(lambda: all(map(shows_it, self.cluster.members)), PATIENCE, "the nodes' new certificates")

    def replace_the_authority(self):
        cluster = self.cluster
        new = ClosedCluster(cluster.folder / "new")  # only its certificates are used
        holders = [cluster.admin.tls_dir, *map(cluster.tls_dir, cluster.members)]

        def trust(authorities):
            with cluster.clients_stopped():  # they read the file when they start
                for folder in (cluster.certificates, *holders):
                    (folder / "ca.new").write_text(authorities)
                    (folder / "ca.new").replace(folder / "ca.crt")

        def accept(who):
            return [cluster.run_as(who, "whoami", node=node).returncode == 0 for node in cluster.members]
        old_client = cluster.certified("old")
        trust(cluster.ca_file.read_text() + new.ca_file.read_text())
        for folder in (old_client.tls_dir, new.admin.tls_dir):
            shutil.copy(cluster.ca_file, folder)
        wait_until(lambda: all(accept(new.admin)), PATIENCE, "all nodes to trust the new authority")
        for folder in holders:
            for name in ("tls.key", "tls.crt"):
                shutil.copy(new.certificates / folder.name / name, folder)
        self.await_certificates()
        trust(new.ca_file.read_text())
        wait_until(lambda: not any(accept(old_client)), PATIENCE, "all nodes to refuse the old authority")

    def shut_a_user_out(self):
        cluster = self.cluster
        user = cluster.user("leaver")
        cluster.allow(user, "--consumer", "--topic", ORDERS, "--group", "leavers")

        def may_read():
            return [cluster.run_as(user, "offsets", ORDERS, node=node).returncode == 0 for node in cluster.members]
        self.assertTrue(all(may_read()))
        cluster.do("acl", "deny", "leaver", "--topic", "*", "--group", "*", "--transactional-id", "*", "--cluster",
                   "--operation", "all")
        wait_until(lambda: not any(may_read()), PATIENCE, "all nodes to refuse the user")
        by_node = Identity(ca_file=cluster.ca_file, tls_dir=cluster.tls_dir(1))  # as without the administrator's key
        sockets = (socket.create_connection(("127.0.0.1", cluster.port("kafka", node)), PATIENCE)
                   for node in cluster.members)
        connections = [self.enterContext(user.ssl_context().wrap_socket(one, server_hostname="127.0.0.1"))
                       for one in sockets]
        self.assertTrue(all(log_in(connection, user) for connection in connections))
        self.assertEqual(cluster.run_as(by_node, "user", "delete", "leaver", "--yes").returncode, 0)
        self.assertEqual({receive(connection, 1) for connection in connections}, {b""}, "all nodes close them")

    def test_close_the_cluster_renew_its_certificates_and_shut_a_user_out(self):
        self.close()
        self.cluster.cert("renew")
        self.await_certificates()
        self.shut_a_user_out()
        self.cluster.check()
        self.replace_the_authority()
