"""The Kafka listeners of real nodes: their addresses, TLS, SASL, and what their clients leave in the audit log."""

import base64
import concurrent.futures
import contextlib
import dataclasses
import functools
import hashlib
import hmac
import itertools
import json
import random
import socket
import ssl
import struct
import subprocess
import time
import unittest
from collections.abc import Callable

from tests.fixture.closed_cluster import ADMIN, ClosedCluster, Identity
from tests.fixture.local_cluster import Cluster, wait_until

PATIENCE = 60
DELAYED_ACK_SECONDS = 0.04  # Linux delays an acknowledgement by at least so long
METADATA, FIND_COORDINATOR, SASL_HANDSHAKE, API_VERSIONS, CREATE_TOPICS, DESCRIBE_ACLS = 3, 10, 17, 18, 19, 29
ELECT_LEADERS = 43
NO_TOPICS = struct.pack(">i", 0)


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def framed(payload: bytes) -> bytes:
    return struct.pack(">i", len(payload)) + payload


def request(key: int, version: int, body: bytes = b"") -> bytes:
    return framed(struct.pack(">hhih", key, version, 7, -1) + body)


def receive(connection: socket.socket, size: int) -> bytes:
    """Less if the node closes the connection."""
    received = b""
    with contextlib.suppress(ConnectionError):
        while len(received) < size and (piece := connection.recv(size - len(received))):
            received += piece
    return received


def exchange(connection: socket.socket, frame: bytes) -> bytes:
    connection.sendall(frame)
    return receive(connection, int.from_bytes(receive(connection, 4)))


def ask(connection: socket.socket, key: int, version: int, body: bytes = b"") -> bytes:
    """The response's body; empty if the node closes the connection."""
    return exchange(connection, request(key, version, body))[4:]


class ThreeListeners(ClosedCluster):
    """Both nodes have DEFAULT and OUTSIDE; only node 1 has LOCAL. They take the ports of nodes that are not there."""

    def extra_port(self, name: str, node: int = 1) -> int:
        return self.port("kafka", node) + {"OUTSIDE": 2, "LOCAL": 4}[name]

    def settings_of(self, number: int) -> list[str]:
        outside, port = self.extra_port("OUTSIDE", number), self.extra_port("LOCAL")
        local = f",LOCAL=PLAINTEXT://localhost:{port}/127.0.0.1:{port}" if number == 1 else ""
        return [*super().settings_of(number),
                f"kafka.listeners=OUTSIDE=SASL_SSL://localhost:{outside}/localhost:{outside}{local}"]


class ListenersTest(unittest.TestCase):
    cluster: ThreeListeners
    alice: Identity

    @classmethod
    def setUpClass(cls) -> None:
        settings = ["allow_anonymous=true", "tls.kafka_mode=transition", "groups.partitions=1"]
        cls.cluster = cls.enterClassContext(ThreeListeners(nodes=2, settings=settings))
        cls.alice = cls.cluster.user("alice")
        cls.cluster.allow(cls.alice, "--operation", "all", "--topic", "events", "--group", "readers")
        cls.cluster.run("topic", "create", "events", "--partitions", "2", "--replicas", "1")

    def connect(self, listener: str = "", tls: ssl.SSLContext | None = None) -> socket.socket:
        port = self.cluster.extra_port(listener) if listener else self.cluster.port("kafka")
        connection = self.enterContext(socket.create_connection(("127.0.0.1", port), PATIENCE))
        return self.enterContext(tls.wrap_socket(connection, server_hostname="localhost")) if tls else connection

    def kcat(self, port: int, who: Identity, *words: str, data: bytes = b"") -> bytes:
        ran = subprocess.run(["kcat", "-b", f"127.0.0.1:{port}", *who.kcat_options(), "-m", str(PATIENCE), *words],
                             input=data, capture_output=True, timeout=2 * PATIENCE, check=False)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return ran.stdout

    def test_each_listener_names_its_own_addresses(self) -> None:
        def expect(who: Identity, host: str, *ports: int) -> None:
            wanted = [{"id": node, "name": f"{host}:{port}"} for node, port in enumerate(ports, 1)]
            wait_until(lambda: json.loads(self.kcat(ports[0], who, "-L", "-J"))["brokers"] == wanted, PATIENCE,
                       str(wanted))

        expect(Identity(), "127.0.0.1", *(self.cluster.port("kafka", node) for node in (1, 2)))
        expect(self.alice, "localhost", *(self.cluster.extra_port("OUTSIDE", node) for node in (1, 2)))
        expect(Identity(), "127.0.0.1", self.cluster.extra_port("LOCAL"))

    def test_records_of_every_size_pass_through_tls_unchanged(self) -> None:
        sizes = [1, 100, 8_150, 8_192, 70_000, *[400_000] * 10]
        noise = random.Random(1)
        lines = [noise.randbytes(size).hex().encode() for size in sizes]
        port = self.cluster.extra_port("OUTSIDE")
        self.kcat(port, self.alice, "-P", "-t", "events", data=b"\n".join(lines))
        # With a small window the node's writes are partial.
        read = self.kcat(port, dataclasses.replace(self.alice, mechanism="PLAIN"), "-C", "-t", "events", "-e",
                         "-Xsocket.receive.buffer.bytes=65536", "-Xfetch.message.max.bytes=16000000",
                         "-Xfetch.wait.max.ms=10")
        self.assertTrue(sorted(read.split()) == sorted(lines))

    def test_a_sasl_listener_admits_nobody_else_despite_allow_anonymous(self) -> None:
        for tls in (None, self.alice.ssl_context(), self.cluster.admin.ssl_context()):
            self.assertEqual(ask(self.connect("OUTSIDE", tls), METADATA, 1, NO_TOPICS), b"")

    def test_a_large_request_before_the_login_is_refused_by_its_length(self) -> None:
        self.assertEqual(exchange(self.connect("OUTSIDE", self.alice.ssl_context()), struct.pack(">i", 1 << 20)), b"")
        wait_until(lambda: "not authenticated sent a request of 1048576" in self.cluster.members[1].log.read_text(),
                   PATIENCE, "the reason in the log")

    def test_a_listener_in_transition_takes_both_and_counts_the_old_clients(self) -> None:
        def counted() -> list[int]:
            page = self.cluster.page(1, "/metrics")
            return [int(page.split(f"\njangada_kafka_{kind}_requests_total ")[1].split()[0])
                    for kind in ("plaintext", "anonymous")]

        plaintext, anonymous = counted()
        old_tls = self.cluster.admin.ssl_context()
        old_tls.maximum_version = ssl.TLSVersion.TLSv1_2
        for tls in (None, self.alice.ssl_context(), old_tls):
            self.assertTrue(ask(self.connect(tls=tls), METADATA, 1, NO_TOPICS))
        self.assertEqual(counted(), [plaintext + 1, anonymous + 2])

    def test_tls_clients_go_on_when_their_requests_exceed_the_buffer_of_their_address(self) -> None:
        padded = request(API_VERSIONS, 0, bytes(17 << 20))  # two are more than its 32 MiB
        connections = [self.connect(tls=self.cluster.admin.ssl_context()) for _ in range(2)]
        for connection in connections:
            connection.sendall(padded[:-100_000])
        for connection in connections:
            answer = exchange(connection, padded[-100_000:] + request(API_VERSIONS, 0))
            self.assertTrue(answer)
            self.assertEqual(exchange(connection, b""), answer)

    def test_scram_in_bare_frames_after_handshake_v0(self) -> None:
        connection = self.connect("OUTSIDE", self.alice.ssl_context())
        self.assertEqual(ask(connection, SASL_HANDSHAKE, 0, text("SCRAM-SHA-256"))[:2], b"\0\0")
        first = b"n=alice,r=nonce"
        challenge = exchange(connection, framed(b"n,," + first))
        nonce, salt, iterations = (field[2:] for field in challenge.split(b","))
        salted = hashlib.pbkdf2_hmac("sha256", self.alice.librdkafka()["sasl.password"].encode(),
                                     base64.b64decode(salt), int(iterations))
        key, final = hmac.digest(salted, b"Client Key", "sha256"), b"c=biws,r=" + nonce
        signature = hmac.digest(hashlib.sha256(key).digest(), b",".join([first, challenge, final]), "sha256")
        proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True)))
        # A request that comes with the proof waits for the verdict.
        verdict = exchange(connection, framed(final + b",p=" + proof) + request(METADATA, 0, NO_TOPICS))
        self.assertEqual(verdict[:2], b"v=")
        self.assertIn(b"events", exchange(connection, b""))
        wait_until(lambda: b"localhost" in ask(connection, FIND_COORDINATOR, 0, text("readers")), PATIENCE,
                   "the coordinator's address on this listener")

    def test_tls_does_not_depend_on_how_its_bytes_are_cut(self) -> None:
        for piece in (1, 1 << 20):  # whole, the requests come with the handshake's last message
            connection, incoming, outgoing = self.connect(), ssl.MemoryBIO(), ssl.MemoryBIO()
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            expected = framed(exchange(self.connect(), request(API_VERSIONS, 0))) * 20
            tls = self.alice.ssl_context().wrap_bio(incoming, outgoing, server_hostname="localhost")
            unsent, answers = request(API_VERSIONS, 0) * 20, b""
            while len(answers) < len(expected):
                try:
                    if unsent:
                        unsent = unsent[tls.write(unsent):]
                    answers += tls.read(1 << 16)
                except ssl.SSLWantReadError:
                    while outgoing.pending:
                        connection.sendall(outgoing.read(piece))
                    self.assertTrue(incoming.write(connection.recv(1 << 16)))
            self.assertEqual(answers, expected)
            connection.sendall(b"\x17\x03\x03\x00\x20" + bytes(32))  # a damaged record ends the connection
            self.assertLess(len(receive(connection, 100)), 100)

    def assert_no_delayed_acknowledgement(self, prepare: Callable[[], Callable[[], object]]) -> None:
        """`prepare` answers the exchange that is timed. A busy machine makes a series of them late by chance, the
        delayed acknowledgement every series. Our sockets keep Nagle's algorithm, as librdkafka's before 2.10 do."""
        def is_prompt() -> bool:
            timed = prepare()
            began = time.monotonic()
            self.assertTrue(timed())
            return time.monotonic() - began < 0.8 * DELAYED_ACK_SECONDS

        wait_until(lambda: all(is_prompt() for _ in range(20)), PATIENCE, "a series of requests without a delay")

    def test_a_request_in_pieces_waits_for_no_delayed_acknowledgement(self) -> None:
        def in_pieces(connection: socket.socket, frame: bytes) -> bytes:
            connection.sendall(frame[:40])
            return exchange(connection, frame[40:])

        for tls, size in itertools.product((None, self.alice.ssl_context()), (200, 100_000, 140_000)):
            frame = request(API_VERSIONS, 99, bytes(size))  # an unknown version is answered, whatever its body
            timed = functools.partial(in_pieces, self.connect(tls=tls), frame)
            with self.subTest(tls=bool(tls), size=size):
                self.assert_no_delayed_acknowledgement(lambda timed=timed: timed)

    def test_the_first_request_after_a_handshake_waits_for_no_delayed_acknowledgement(self) -> None:
        context = self.alice.ssl_context()
        self.assert_no_delayed_acknowledgement(
            lambda: functools.partial(ask, self.connect(tls=context), API_VERSIONS, 0))

    def test_a_tls_record_in_pieces_waits_for_no_delayed_acknowledgement(self) -> None:
        connection, incoming, outgoing = self.connect(), ssl.MemoryBIO(), ssl.MemoryBIO()
        tls = self.alice.ssl_context().wrap_bio(incoming, outgoing, server_hostname="localhost")

        def in_pieces(step: Callable[[], object]) -> object:
            while True:
                try:
                    return step()
                except ssl.SSLWantReadError:
                    connection.sendall(outgoing.read(15))
                    connection.sendall(outgoing.read())
                    self.assertTrue(incoming.write(connection.recv(1 << 16)))

        def prepare() -> Callable[[], object]:
            tls.write(request(API_VERSIONS, 0))
            return lambda: in_pieces(lambda: tls.read(1 << 16))

        in_pieces(tls.do_handshake)
        self.assert_no_delayed_acknowledgement(prepare)

    def test_an_election_of_all_partitions_names_only_visible_topics(self) -> None:
        operator = self.cluster.certified("operator")
        self.cluster.allow(operator, "--cluster", "--operation", "alter")
        self.cluster.allow(operator, "--topic", "visible", "--operation", "describe")
        topics = ("visible", "hidden")
        for topic in topics:
            self.cluster.run("topic", "create", topic, "--partitions", "2", "--replicas", "2")

        def elects() -> bool:
            """False if the nodes have returned the leaderships by themselves."""
            connection = self.connect(tls=operator.ssl_context())
            with concurrent.futures.ThreadPoolExecutor(4) as threads:  # at once: a leadership soon returns
                for where in itertools.product(topics, "01"):
                    threads.submit(self.cluster.run, "partition", "transfer-leader", *where, "1", check=False)
            everything = struct.pack(">ii", -1, PATIENCE * 1000)
            answer = ask(connection, ELECT_LEADERS, 0, everything)
            self.assertNotIn(b"hidden", answer)
            return b"visible" in answer

        wait_until(elects, PATIENCE, "an election")

    def test_changes_and_refusals_are_audited(self) -> None:
        def expect(file: str, **wanted: str) -> None:
            wanted |= {"action": "CreateTopics", "resource": "audited", "api": "kafka", "host": "127.0.0.1"}
            path = self.cluster.members[1].data / file
            wait_until(lambda: any(wanted.items() <= json.loads(line).items()
                                   for line in path.read_text().split("\n")[:-1]), PATIENCE, f"{wanted} in {file}")

        create = struct.pack(">i", 1) + text("audited") + struct.pack(">ihiii", 1, 1, 0, 0, PATIENCE * 1000)
        self.assertEqual(ask(self.connect(), CREATE_TOPICS, 0, create)[-1], 29)
        self.assertEqual(ask(self.connect(tls=self.cluster.admin.ssl_context()), CREATE_TOPICS, 0, create)[-1], 0)
        expect("audit.refused.log", principal="User:ANONYMOUS", outcome="denied")
        expect("audit.log", principal=ADMIN, outcome="ok", detail="partitions=1 replicas=1")


class OpenNodeTest(unittest.TestCase):
    def test_it_says_at_once_that_it_has_neither_acls_nor_sasl(self) -> None:
        with Cluster(nodes=1) as cluster, \
                socket.create_connection(("127.0.0.1", cluster.port("kafka")), PATIENCE) as connection:
            any_acl = struct.pack(">bhhhbb", 1, -1, -1, -1, 1, 1)
            self.assertEqual(int.from_bytes(ask(connection, DESCRIBE_ACLS, 0, any_acl)[4:6]), 54)
            self.assertEqual(int.from_bytes(ask(connection, SASL_HANDSHAKE, 1, text("PLAIN"))[:2]), 34)
