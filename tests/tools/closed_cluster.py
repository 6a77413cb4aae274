"""A local cluster with TLS, authentication and ACLs, and the identities of its clients.

    with ClosedCluster(nodes=1) as cluster:
        alice = cluster.user("alice")
        cluster.allow(alice, "--producer", "--topic", "events")
        subprocess.run(["kcat", "-b", cluster.addresses("kafka"), *alice.kcat_options(), "-P", "-t", "events"])

What the cluster runs itself, it runs as the administrator. Python 3, standard library only.
"""

import dataclasses
import functools
import pathlib
import secrets
import shutil
import ssl
import subprocess
import urllib.request
from collections.abc import Sequence

from tests.tools.local_cluster import BIN, SERVE_SECONDS, Cluster, wait_until

ADMIN = "User:CN=admin,OU=jangada-admins"
CLOSED = ("security.authentication=true", "security.acls=true")
# With these as well a node still serves everybody whom it served when it was open.
TRANSITION = ("tls.mode=transition", "allow_anonymous=true", f"security.super_users={ADMIN};User:ANONYMOUS")


@dataclasses.dataclass(frozen=True)
class Identity:
    """How a client connects. The default is an anonymous one without TLS."""

    principal: str = "User:ANONYMOUS"
    ca_file: pathlib.Path | None = None
    tls_dir: pathlib.Path | None = None  # with its certificate, as `jangada cert create` writes it
    password_file: pathlib.Path | None = None
    mechanism: str = "SCRAM-SHA-512"

    @property
    def name(self) -> str:
        return self.principal.removeprefix("User:")

    def options(self) -> list[str]:
        """Of the command line."""
        words = ["--tls-ca", str(self.ca_file)] if self.ca_file else []
        if self.tls_dir:
            words = ["--tls-dir", str(self.tls_dir)]
        if self.password_file:
            words += ["--user", self.name, "--password-file", str(self.password_file)]
        return words

    def librdkafka(self) -> dict[str, str]:
        protocol = ("SASL_" if self.password_file else "") + ("SSL" if self.ca_file else "PLAINTEXT")
        settings = {"security.protocol": protocol}
        if self.ca_file:
            settings["ssl.ca.location"] = str(self.ca_file)
        if self.tls_dir:
            settings["ssl.certificate.location"] = str(self.tls_dir / "tls.crt")
            settings["ssl.key.location"] = str(self.tls_dir / "tls.key")
        if self.password_file:
            settings |= {"sasl.mechanism": self.mechanism, "sasl.username": self.name,
                         "sasl.password": self.password_file.read_text()}
        return settings

    def kcat_options(self) -> list[str]:
        return [f"-X{key}={value}" for key, value in self.librdkafka().items()]

    def ssl_context(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.ca_file)
        if self.tls_dir:
            context.load_cert_chain(self.tls_dir / "tls.crt", self.tls_dir / "tls.key")
        return context


class ClosedCluster(Cluster):
    def __init__(self, folder: str | pathlib.Path | None = None, nodes: int = 3, settings: Sequence[str] = (),
                 security: Sequence[str] | None = CLOSED) -> None:
        """`security`: what nodes start with beside their certificate; None: they are open, and have none."""
        super().__init__(folder, nodes, settings=settings)
        self.security = security
        self.certificates = self.folder / "certificates"
        self.ca_file = self.certificates / "ca.crt"
        self.admin = Identity(ADMIN, self.ca_file, self.certificates / "admin")
        if security is not None:
            self.client_options = self.admin.options()
        shutil.rmtree(self.certificates, ignore_errors=True)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.cert("create", *(word for number in self.members for word in ("--node", f"{number}=127.0.0.1")))

    def tls_dir(self, node: int) -> pathlib.Path:
        return self.certificates / f"node-{node}"

    def settings_of(self, number: int) -> list[str]:
        if self.security is None:
            return self.settings
        return [f"tls.dir={self.tls_dir(number)}", *self.security, *self.settings]

    def page(self, node: int, path: str) -> str:
        with urllib.request.urlopen(f"https://{self.address(node, 'http')}{path}", timeout=10,
                                    context=self.admin.ssl_context()) as page:
            return str(page.read().decode())

    def cert(self, command: str, *words: str) -> None:
        subprocess.run([BIN / "jangada", "cert", command, self.certificates, *words], stdout=subprocess.DEVNULL,
                       timeout=60, check=True)

    def expire(self, tls_dir: pathlib.Path) -> None:
        """Replaces the certificate in a folder by one that ended yesterday."""
        openssl = ["openssl", "x509", "-copy_extensions", "copy"]
        request = subprocess.check_output([*openssl, "-x509toreq", "-in", "tls.crt", "-key", "tls.key"], cwd=tls_dir)
        subprocess.run([*openssl, "-req", "-days", "-1", "-out", tls_dir / "expired.crt", "-CA", self.ca_file,
                        "-CAkey", self.certificates / "ca.key"], input=request, capture_output=True, check=True)
        (tls_dir / "expired.crt").replace(tls_dir / "tls.crt")

    def certified(self, name: str) -> Identity:
        """A new client with a certificate."""
        self.cert("create", "--client", name)
        return Identity(f"User:CN={name}", self.ca_file, self.certificates / f"client-{name}")

    def with_password(self, name: str) -> Identity:
        """A client with a new password, which the cluster does not know."""
        password_file = self.folder / f"{secrets.token_hex(8)}.password"
        password_file.write_text(secrets.token_hex(12))
        return Identity(f"User:{name}", self.ca_file, password_file=password_file)

    def user(self, name: str) -> Identity:
        """A new user, whom all nodes know."""
        user = self.with_password(name)
        self._change("user", "create", name, "--new-password-file", str(user.password_file))
        return user

    def allow(self, who: Identity, *words: str) -> None:
        """`jangada acl allow`, until all nodes know of it."""
        self._change("acl", "allow", who.principal, *words)

    def _change(self, kind: str, *words: str) -> None:
        first, *others = (number for number, node in self.members.items() if node.runs())
        self.run(kind, *words, "--timeout", str(SERVE_SECONDS), node=first)
        listed = functools.partial(self.run, kind, "list")
        expected = listed(node=first) if others else ""
        wait_until(lambda: all(listed(node=node) == expected for node in others), SERVE_SECONDS,
                   f"all nodes to know the {kind}")

    def run_as(self, who: Identity, *words: str, node: int | None = None) -> subprocess.CompletedProcess[str]:
        """A command that may fail."""
        bootstrap = self.address(node) if node else self.addresses()
        return subprocess.run([BIN / "jangada", "-b", bootstrap, *who.options(), *words], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=120, check=False)
