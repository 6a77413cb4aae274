"""Whom the gRPC, peer and HTTP ports admit, and how nodes find together while TLS is turned on."""

import contextlib
import os
import select
import socket
import ssl

from tests.integration.tls_case import PATIENCE, TLS_PORTS, TlsCase, wait_until


class PortsTest(TlsCase):
    def test_only_a_node_reaches_the_peer_port_and_only_a_valid_certificate_any(self) -> None:
        self.prepare()
        self.start()
        self.assertEqual(self.admitted(None), ())
        self.await_log("it uses no TLS, which this port requires")
        cases = [(self.own, TLS_PORTS), (None, ("grpc", "http")), (self.certs / "admin", ("grpc", "http")),
                 (self.issue("comma", "/CN=x,OU=jangada-nodes"), ("grpc", "http")),
                 (self.issue("by-a-client", "/OU=jangada-nodes/CN=x", issuer=self.certs / "admin"), ("http",)),
                 (self.other_authority() / "node-1", ("http",))]
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            for folder, ports in cases:
                context = self.client(folder)
                context.minimum_version = context.maximum_version = version
                self.assertEqual(self.admitted(context), ports, (version, folder))
        self.await_log("the certificate 'CN=admin,OU=jangada-admins' is not a node's")
        self.await_log("which is not trusted")

    def test_required_client_certificates(self) -> None:
        self.prepare()
        self.start("tls.client_certificates=required", "tls.http_client_certificates=required")
        self.assertEqual(self.admitted(self.client(self.issue("old", "/emailAddress=a@b/CN=old", days=-1))), ())
        self.await_log("handshake failed port=http")
        for port in TLS_PORTS:  # the subject as Java writes it
            self.assertRegex(self.log(), f"port={port} .*'CN=old,1.2.840.113549.1.9.1=#1603614062' expired on 20")
        self.assertEqual(self.admitted(self.client()), ())
        self.assertEqual(self.admitted(self.client(self.certs / "admin")), ("grpc", "http"))

    def test_an_authority_of_ones_own_with_an_intermediate(self) -> None:
        self.prepare()
        middle = self.issue("middle", "/CN=middle", "basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign",
                            days=20)
        node = self.issue("node", "/O=Example/CN=log-1", issuer=middle)
        self.start(f"tls.dir={node}", "tls.node_subjects=CN=log-*,O=Example")
        self.await_log("warning the certificate 'CN=middle' expires on")
        self.assertRegex(self.log(), f"'CN=middle' expires on .* file={node}/tls.crt")
        context = self.client(node)
        self.assertEqual(self.admitted(context), TLS_PORTS)
        self.assertEqual(self.admitted(self.client(self.own)), ("grpc", "http"))
        with self.secure("grpc", context) as first:
            self.assertTrue(self.answers("grpc", first))
            with context.wrap_socket(self.connect("grpc"), server_hostname="127.0.0.1", session=first.session) as again:
                self.assertTrue(self.answers("grpc", again))

    def test_nodes_turn_tls_on_one_by_one(self) -> None:
        self.prepare(nodes=2)
        connected = f"peer connected peer=2 address={self.cluster.address(2, 'peer')} tls="
        self.start("tls.mode=transition")
        self.start("tls.mode=off", node=2)
        self.await_log(connected + "false")
        self.await_log("node is ready")
        self.assertEqual((self.admitted(None), self.admitted(self.client(self.own))), (TLS_PORTS, TLS_PORTS))
        self.assertIn('jangada_tls_plaintext_connections_total{port="http"} 1\n', self.cluster.page(1, "/metrics"))

        self.cluster.kill(2)
        self.start("tls.mode=transition", f"tls.dir={self.other_authority() / 'node-1'}", node=2)
        self.await_log("handshake failed port=outgoing")
        self.cluster.kill(2)
        self.start("tls.mode=required", node=2)
        self.await_log(connected + "true")
        self.assertEqual(self.log().count(connected + "false"), 1, "a refused certificate is no reason for plaintext")

    def test_a_node_that_requires_tls_never_dials_without(self) -> None:
        self.prepare(nodes=2)
        self.start("tls.mode=off", node=2)
        self.start()
        self.await_log("peer unreachable peer=2")
        self.await_log("it uses no TLS")
        self.assertNotIn("peer connected", self.log(1) + self.log(2))

    def test_half_handshakes_hold_no_thread_and_are_closed(self) -> None:
        self.prepare()
        self.start()
        sent = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            self.client().wrap_bio(ssl.MemoryBIO(), sent, server_hostname="localhost").do_handshake()
        hello = sent.read()
        idle = self.enterContext(self.secure("grpc", self.client()))
        self.assertTrue(self.answers("grpc", idle))
        tasks = f"/proc/{self.cluster.pid(1)}/task"
        threads = len(os.listdir(tasks))
        halves: list[socket.socket] = []
        for port in TLS_PORTS:
            for part in (hello, hello[:40]) * 25:
                halves.append(self.enterContext(self.connect(port)))
                halves[-1].sendall(part)
        self.assertEqual(self.admitted(self.client(self.own)), TLS_PORTS)
        self.assertLess(len(os.listdir(tasks)), threads + 20)

        def is_closed(connection: socket.socket) -> bool:
            poll = select.poll()
            poll.register(connection, select.POLLRDHUP)
            return bool(poll.poll(0))
        wait_until(lambda: all(map(is_closed, halves)), PATIENCE, "the node to close them")
        self.assertFalse(is_closed(idle))
