"""Kafka connections that logged in with a password end when their user is deleted or gets another password."""

import base64
import hashlib
import hmac
import json
import secrets
import socket
import struct
import unittest

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.local_cluster import wait_until
from tests.integration.kafka_listeners_test import NO_TOPICS, PATIENCE, ask, exchange, request, text

FETCH, METADATA, SASL_HANDSHAKE, SASL_AUTHENTICATE, ALTER_USER_SCRAM_CREDENTIALS, SHARE_FETCH = 1, 3, 17, 36, 51, 78
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
LONG_WAIT_MS = 10 * PATIENCE * 1000


def password_of(who: Identity) -> bytes:
    return who.librdkafka()["sasl.password"].encode()


def compact(value: bytes) -> bytes:
    return bytes([len(value) + 1]) + value


def sasl_step(connection: socket.socket, message: bytes) -> bytes | None:
    """The node's message; None if it refuses."""
    answer = ask(connection, SASL_AUTHENTICATE, 0, struct.pack(">i", len(message)) + message)
    if answer[:2] != b"\0\0":
        return None
    return answer[8 + max(0, int.from_bytes(answer[2:4], signed=True)):]


def log_in(connection: socket.socket, who: Identity, mechanism: str = "PLAIN") -> bool:
    ask(connection, SASL_HANDSHAKE, 1, text(mechanism))
    if mechanism == "PLAIN":
        return sasl_step(connection, b"\0" + who.name.encode() + b"\0" + password_of(who)) is not None
    digest, first = "sha" + mechanism[-3:], f"n={who.name},r=nonce".encode()
    challenge = sasl_step(connection, b"n,," + first)
    assert challenge
    nonce, salt, iterations = (field[2:] for field in challenge.split(b","))
    salted = hashlib.pbkdf2_hmac(digest, password_of(who), base64.b64decode(salt), int(iterations))
    key, final = hmac.digest(salted, b"Client Key", digest), b"c=biws,r=" + nonce
    signature = hmac.digest(hashlib.new(digest, key).digest(), b",".join([first, challenge, final]), digest)
    proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True)))
    return sasl_step(connection, final + b",p=" + proof) is not None


def is_served(connection: socket.socket) -> bool:
    try:
        return bool(ask(connection, METADATA, 1, NO_TOPICS))
    except ConnectionError:
        return False


class RevokedLoginTest(unittest.TestCase):
    cluster: ClosedCluster

    @classmethod
    def setUpClass(cls) -> None:
        settings = ["kafka.protocol=SASL_PLAINTEXT", "groups.partitions=1", "security.allow_everyone_if_no_acl=true"]
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=1, settings=settings))

    def user(self) -> Identity:
        return self.cluster.user(secrets.token_hex(4))

    def connect(self, who: Identity, mechanism: str = "PLAIN") -> socket.socket:
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.cluster.port("kafka")), PATIENCE))
        self.assertTrue(log_in(connection, who, mechanism))
        self.assertTrue(is_served(connection))
        return connection

    def set_password(self, who: Identity, command: str = "set-password") -> None:
        self.cluster.run("user", command, who.name, "--new-password-file", str(who.password_file))

    def assert_closed(self, connection: socket.socket) -> None:
        """Waits until the node closes it, without another byte."""
        self.assertEqual(exchange(connection, b""), b"")

    def test_connections_of_every_mechanism_end_and_those_of_other_users_stay(self) -> None:
        deleted, changed, recreated, bystander = users = [self.user() for _ in range(4)]
        busy, idle = ({who: [self.connect(who, one) for one in MECHANISMS] for who in users} for _ in range(2))
        self.cluster.run("user", "delete", deleted.name, "--yes")
        self.assertEqual([is_served(one) for one in busy[deleted]], [False] * 3)
        self.set_password(self.cluster.with_password(changed.name))
        self.assertEqual([is_served(one) for one in busy[changed]], [False] * 3)
        self.cluster.run("user", "delete", recreated.name, "--yes")
        self.set_password(recreated, "create")
        self.assertEqual([is_served(one) for one in busy[recreated]], [False] * 3)
        for connection in (*idle[deleted], *idle[changed], *idle[recreated]):
            self.assert_closed(connection)
        self.assertEqual([is_served(one) for one in busy[bystander] + idle[bystander]], [True] * 6)
        self.assertIn("its user was deleted, or has a new password", self.cluster.members[1].log.read_text())

    def test_the_same_password_ends_no_connection(self) -> None:
        who = self.cluster.with_password("steady")
        self.cluster.run("user", "create", who.name, "--new-password-file", str(who.password_file),
                         "--mechanism", "scram-sha-512", "--iterations", "8192")
        connections = [self.connect(who, one) for one in ("PLAIN", "SCRAM-SHA-512")]
        self.set_password(who)  # which adds the other mechanism
        connections.append(self.connect(who, "SCRAM-SHA-256"))
        self.set_password(who)
        self.assertEqual([is_served(one) for one in connections], [True] * 3)

    def test_a_user_who_changes_its_password_through_kafkas_api_gets_the_answer(self) -> None:
        who = self.user()
        connection = self.connect(who)
        salted = hashlib.pbkdf2_hmac("sha512", password_of(who), b"salt", 4096)
        name = compact(who.name.encode())
        upsertion = name + struct.pack(">bi", 2, 4096) + compact(b"salt") + compact(salted) + b"\0"
        answer = ask(connection, ALTER_USER_SCRAM_CREDENTIALS, 0, b"\0\1\2" + upsertion + b"\0")
        self.assertIn(name + b"\0\0", answer)
        self.assertFalse(is_served(connection))
        self.connect(who)

    def test_reauthentication_neither_saves_nor_delays_a_revoked_login(self) -> None:
        who = self.user()
        renewed, halfway = self.connect(who, "SCRAM-SHA-256"), self.connect(who)
        self.assertTrue(log_in(renewed, who, "SCRAM-SHA-256"))
        self.assertEqual(ask(halfway, SASL_HANDSHAKE, 1, text("PLAIN"))[:2], b"\0\0")
        self.cluster.run("user", "delete", who.name, "--yes")
        self.assertFalse(is_served(renewed))
        self.assert_closed(halfway)

    def test_a_fetch_that_waits_gets_no_later_record(self) -> None:
        for topic in ("written", "quiet"):
            self.cluster.run("topic", "create", topic)
        leaver, bystander = self.user(), self.user()
        written, quiet, control = self.connect(leaver), self.connect(leaver), self.connect(bystander)
        for connection, topic in ((written, "written"), (quiet, "quiet"), (control, "written")):
            connection.sendall(request(FETCH, 4, struct.pack(">iiiibi", -1, LONG_WAIT_MS, 1, 1 << 20, 0, 1)
                                       + text(topic) + struct.pack(">iiqi", 1, 0, 0, 1 << 20)))
        wait_until(lambda: self.cluster.metric("jangada_waiting_fetches") == 3, PATIENCE, "the fetches to wait")
        self.cluster.run("user", "delete", leaver.name, "--yes")
        self.cluster.run("produce", "written", "--value", "secret")
        self.assertIn(b"secret", exchange(control, b""))
        self.assert_closed(written)
        self.assert_closed(quiet)

    def test_a_share_fetch_that_waits_gets_no_later_record_and_another_worker_does(self) -> None:
        self.cluster.run("topic", "create", "jobs")
        self.cluster.run("queue", "create", "workers", "jobs")
        topic_id = bytes.fromhex(json.loads(self.cluster.run("topic", "describe", "jobs", "-o", "json"))["id"]
                                 .replace("-", ""))

        def share_fetch(who: Identity) -> socket.socket:
            connection = self.connect(who)
            limits = struct.pack(">6i", 0, LONG_WAIT_MS, 1, 1 << 20, 10, 10)
            topics = b"\2" + topic_id + b"\2" + struct.pack(">i", 0) + b"\1\0\0"
            connection.sendall(request(SHARE_FETCH, 1, b"\0" + compact(b"workers") + compact(who.name.encode())
                                       + limits + topics + b"\1\0"))
            return connection
        leaver = self.user()
        waiting = share_fetch(leaver)
        self.cluster.run("user", "delete", leaver.name, "--yes")
        self.cluster.run("produce", "jobs", "--value", "secret")
        self.assert_closed(waiting)
        self.assertIn(b"secret", exchange(share_fetch(self.user()), b""))
