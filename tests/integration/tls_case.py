"""What the tests of TLS share: nodes with certificates, other certificates by `openssl`, and a bare client."""

import contextlib
import pathlib
import shutil
import socket
import ssl
import subprocess
import unittest

from tests.fixture.closed_cluster import ClosedCluster, Identity, validity
from tests.fixture.local_cluster import wait_until

__all__ = ["PATIENCE", "TLS_PORTS", "TlsCase", "openssl", "wait_until"]

PATIENCE = 60
TLS_PORTS = ("grpc", "peer", "http")
EMPTY_SETTINGS = b"\0\0\0\4\0\0\0\0\0"


def openssl(*words: str | pathlib.Path, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words], input=given, capture_output=True, check=True, timeout=PATIENCE).stdout


class TlsCase(unittest.TestCase):
    def prepare(self, nodes: int = 1) -> None:
        """Nodes with TLS and without authentication; they are not started."""
        self.cluster = ClosedCluster(nodes=nodes, settings=["shards=1"], security=())
        if self.cluster.temporary:
            self.addCleanup(self.cluster.temporary.cleanup)
        self.addCleanup(self.cluster.stop)
        self.certs = self.cluster.certificates
        self.own = self.cluster.tls_dir(1)

    def start(self, *settings: str, node: int = 1) -> None:
        before = self.log(node).count(" listening grpc=")
        self.cluster.start(node, settings=settings, wait=False)
        wait_until(lambda: self.log(node).count(" listening grpc=") > before or not self.cluster.members[node].runs(),
                   PATIENCE, "the node to listen")
        self.assertTrue(self.cluster.members[node].runs(), self.log(node))

    def log(self, node: int = 1) -> str:
        file = self.cluster.members[node].log
        return file.read_text() if file.exists() else ""

    def await_log(self, words: str, node: int = 1) -> None:
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: words in self.log(node), PATIENCE, words)
        self.assertIn(words, self.log(node))

    def issue(self, name: str, subject: str, *extensions: str, days: int = 90,
              issuer: pathlib.Path | None = None) -> pathlib.Path:
        """A folder like those of `cert create`. `issuer`: such a folder, of an intermediate authority."""
        folder = self.cluster.folder / name
        folder.mkdir()
        signer = issuer / "tls" if issuer else self.certs / "ca"
        request = openssl("req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout",
                          folder / "tls.key", "-subj", subject,
                          *(word for one in ("subjectAltName=IP:127.0.0.1", *extensions) for word in ("-addext", one)))
        signed = openssl("x509", "-req", "-CA", f"{signer}.crt", "-CAkey", f"{signer}.key", *validity(days),
                         "-copy_extensions", "copy", given=request)
        (folder / "tls.crt").write_bytes(signed + ((issuer / "tls.crt").read_bytes() if issuer else b""))
        shutil.copy(self.cluster.ca_file, folder)
        return folder

    def other_authority(self) -> pathlib.Path:
        folder = self.cluster.folder / "other"
        self.cluster.run("cert", "create", str(folder), "--node", "1=127.0.0.1")
        return folder

    def client(self, folder: pathlib.Path | None = None) -> ssl.SSLContext:
        context = Identity(ca_file=self.cluster.ca_file, tls_dir=folder).ssl_context()
        context.set_alpn_protocols(["h2", "http/1.1"])
        return context

    def connect(self, port: str) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.cluster.port(port)), timeout=PATIENCE)

    def secure(self, port: str, context: ssl.SSLContext) -> ssl.SSLSocket:
        return context.wrap_socket(self.connect(port), server_hostname="127.0.0.1")

    def answers(self, port: str, connection: socket.socket) -> bool:
        """Whether the port goes on with its own protocol."""
        if port == "http":
            connection.sendall(b"GET /healthz HTTP/1.1\r\n\r\n")
            return connection.recv(4096).startswith(b"HTTP/1.1 200")
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + EMPTY_SETTINGS)
        return connection.recv(4096)[3:4] == EMPTY_SETTINGS[3:4]

    def admitted(self, context: ssl.SSLContext | None) -> tuple[str, ...]:
        """The ports of node 1 that serve such a client; None: one without TLS."""
        def serves(port: str) -> bool:
            try:
                with self.secure(port, context) if context else self.connect(port) as connection:
                    return self.answers(port, connection)
            except (ssl.SSLError, ConnectionError):
                return False
        return tuple(filter(serves, TLS_PORTS))
