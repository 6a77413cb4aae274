"""On a closed node a rule that is accepted works, and the audit log has what an administrator looks for."""

import contextlib
import hashlib
import json
import shutil
import socket
import struct
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.integration.kafka_listeners_test import ask, text
from tests.integration.tls_case import PATIENCE, TlsCase, wait_until
from tests.server.console.console_client import Client

OFFSET_COMMIT, ALTER_USER_SCRAM_CREDENTIALS = 8, 51


class AcceptedRulesTest(TlsCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=["shards=1", "groups.partitions=1"]))
        self.certs = self.cluster.certificates
        self.cluster.run("topic", "create", "t")

    def console(self, who: Identity, source: str = "127.0.0.1") -> Client:
        return Client(self.cluster.port("http"), who.librdkafka()["sasl.password"], who.name, who.ssl_context(), source)

    def kafka(self, key: int, version: int, body: bytes) -> bytes:
        with self.secure("kafka", self.cluster.admin.ssl_context()) as connection:
            return ask(connection, key, version, body)

    def audited(self, file: str, **wanted: str) -> list[Any]:
        lines = (self.cluster.members[1].data / file).read_text().split("\n")[:-1]
        return [line for line in map(json.loads, lines) if wanted.items() <= line.items()]

    def await_audit(self, file: str, **wanted: str) -> Any:
        wait_until(lambda: bool(self.audited(file, **wanted)), PATIENCE, f"{wanted} in {file}")
        return self.audited(file, **wanted)[0]

    def test_ranges_allow_and_deny_and_what_matches_nobody_is_refused(self) -> None:
        alice = self.cluster.user("alice")
        self.cluster.allow(alice, "--topic", "t", "--operation", "read", "--host", "127.0.0.0/16")
        self.cluster.run("acl", "deny", "alice", "--topic", "t", "--operation", "all", "--host", "127.0.1.0/24")
        self.cluster.stop(1)
        self.cluster.start()
        self.cluster.run_as(alice, "whoami").check_returncode()  # it retries until the node has loaded its users
        self.assertEqual([self.console(alice, source).topics() for source in ("127.0.0.5", "127.0.1.5", "127.1.0.5")],
                         [["t"], [], []])
        pasted = self.cluster.run_as(self.cluster.admin, "acl", "deny", "CN=a, O=b", "--cluster", "--operation", "all")
        self.assertIn("probably 'CN=a,O=b'", pasted.stderr)

    def test_subjects_are_those_of_java_and_rules_in_the_former_spelling_match(self) -> None:
        self.cluster.run("acl", "allow", "*", "--topic", "t", "--operation", "read")
        middle = self.issue("middle", "/CN=middle", "basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign")
        names = [("/CN=svc=a #4", r"CN=svc\=a \#4", "CN=svc=a #4"),
                 ("/DC=x/CN=a+UID=7", "CN=a+UID=7,DC=x", "UID=7+CN=a,DC=x")]
        for number, (subject, in_java, former) in enumerate(names):
            folder = self.issue(f"client-{number}", subject, issuer=middle)
            intermediate = (middle / "tls.crt").read_text()
            (folder / "tls.crt").write_text(intermediate + (folder / "tls.crt").read_text().replace(intermediate, ""))
            who = Identity(ca_file=self.cluster.ca_file, tls_dir=folder)
            self.assertEqual(json.loads(self.cluster.run_as(who, "whoami", "-o", "json").stdout)["principal"],
                             f"User:{in_java}")
            self.assertEqual(self.cluster.run_as(who, "topic", "describe", "t").returncode, 0)
            self.cluster.run("acl", "deny", former, "--topic", "t", "--operation", "all")
            self.assertIn("is not allowed", self.cluster.run_as(who, "topic", "describe", "t").stderr)
        nameless = Identity(ca_file=self.cluster.ca_file, tls_dir=self.issue("nameless", "/"))
        self.assertIn("has an empty subject", self.cluster.run_as(nameless, "whoami").stderr)

    def test_a_password_changed_with_kafkas_tool_ends_the_old_one(self) -> None:
        old, new = self.cluster.user("alice"), self.cluster.with_password("alice")
        self.console(old).topics()
        salted = hashlib.pbkdf2_hmac("sha512", new.librdkafka()["sasl.password"].encode(), b"salt", 4096)
        upsertion = b"\6alice" + struct.pack(">bi", 2, 4096) + b"\5salt" + bytes([len(salted) + 1]) + salted + b"\0"
        self.kafka(ALTER_USER_SCRAM_CREDENTIALS, 0, b"\0\1\2" + upsertion + b"\0")
        self.assertIn("password is wrong", self.cluster.run_as(old, "whoami").stderr)
        self.assertEqual(self.cluster.run_as(new, "whoami").returncode, 0)
        self.assertEqual(self.console(old).send("/").status, 401)
        self.await_audit("audit.refused.log", resource="alice", api="console",
                         reason="the token is not valid, or its user has changed; log in again")

    def test_a_refused_certificate_is_audited_with_its_address_at_every_port(self) -> None:
        stranger = self.client(self.other_authority() / "admin")
        for number, port in enumerate(("kafka", "grpc", "peer", "http")):
            source = f"127.0.0.{11 + number}"
            if port == "http":
                self.cluster.stop(1)
                self.start("tls.http_client_certificates=required")
            raw = socket.create_connection(("127.0.0.1", self.cluster.port(port)), PATIENCE, (source, 0))
            with contextlib.suppress(OSError), stranger.wrap_socket(raw, server_hostname="127.0.0.1") as connection:
                connection.recv(1)
            line = self.await_audit("audit.refused.log", api=port)
            self.assertIn("which is not trusted", line["reason"])
            self.assertIn(source, line.get("host") or line["reason"].partition("uncertain")[2])

    def test_resets_of_offsets_are_audited_and_trial_runs_are_not(self) -> None:
        app = self.cluster.user("app")
        self.cluster.allow(app, "--topic", "never", "--producer")
        self.console(app).call("Admin/CreateTopic", name="never", validate_only=True)
        name = "g\x1b[2J\nforged"
        self.cluster.run("group", "reset-offsets", name, "t", "--to", "beginning", "--yes")
        self.await_audit("audit.log", action="CommitOffsets", resource=name, outcome="ok")
        self.assertEqual(self.audited("audit.log", resource="never", action="CreateTopic"), [])
        self.assertIn(r"g\u001b[2J\nforged", self.cluster.run("group", "list"))
        offsets = struct.pack(">i", 1) + text("t") + struct.pack(">iiq", 1, 0, 7) + text("")
        self.kafka(OFFSET_COMMIT, 2, text("g") + struct.pack(">i", -1) + text("") + struct.pack(">q", -1) + offsets)
        self.await_audit("audit.log", action="OffsetCommit", resource="g", detail="topic=t 0:7")

    def test_the_manuals_ways_back_in_and_to_shut_a_user_out(self) -> None:
        alice = self.cluster.user("alice")
        self.cluster.allow(alice, "--topic", "t", "--operation", "read")
        shutil.rmtree(self.certs / "admin")
        node = Identity(ca_file=self.cluster.ca_file, tls_dir=self.cluster.tls_dir(1))
        self.cluster.run_as(node, "acl", "deny", "alice", "--topic", "*", "--group", "*", "--transactional-id", "*",
                            "--cluster", "--operation", "all").check_returncode()
        self.assertEqual(self.console(alice).topics(), [])
        self.cluster.cert("create")
        self.assertIn("deny", self.cluster.run("acl", "list"))
