"""What clients without credentials can cost a closed node: handshakes that they never finish, and wrong passwords.

JANGADA_STRANGERS sets how many connections come to each port.
"""

import concurrent.futures
import contextlib
import os
import resource
import select
import socket
import ssl
import struct
import subprocess
import sys
import time
import unittest
from collections.abc import Callable

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.harness import process_cost
from tests.fixture.local_cluster import PORTS, wait_until

PATIENCE = 60
STRANGERS = int(os.environ.get("JANGADA_STRANGERS", 300))
HTTP_CONNECTIONS = 64
ALLOWED_MIB = 128  # however many they are
ALLOWED_THREADS = 8  # gRPC's pools grow a little when they are first used
SASL_HANDSHAKE, SASL_AUTHENTICATE, SASL_AUTHENTICATION_FAILED = 17, 36, 58


def client_hello(who: Identity) -> bytes:
    context, sent = who.ssl_context(), ssl.MemoryBIO()
    context.set_alpn_protocols(["h2", "http/1.1"])
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), sent, server_hostname="localhost").do_handshake()
    return sent.read()


def kafka_error(connection: ssl.SSLSocket, key: int, body: bytes) -> int:
    """Of a request in version 1 whose answer begins with its error code."""
    request = struct.pack(">hhih", key, 1, 7, -1) + body
    connection.sendall(struct.pack(">i", len(request)) + request)
    with connection.makefile("rb") as answer:
        return int.from_bytes(answer.read(int.from_bytes(answer.read(4)))[4:6] or b"\xff\xff", signed=True)


class StrangersTest(unittest.TestCase):
    def setUp(self) -> None:
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.cluster = self.enterContext(ClosedCluster(nodes=1))

    def connect(self, port: str) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.cluster.port(port)), PATIENCE)

    def cost(self) -> tuple[float, int]:
        """MiB and threads, after a client was served on each of the clients' ports."""
        cluster = self.cluster
        cluster.run("produce", "events", "--create", "--value", "served", "--timeout", str(PATIENCE))
        subprocess.run(["kcat", "-b", cluster.addresses("kafka"), *cluster.admin.kcat_options(), "-L", "-m",
                        str(PATIENCE)], stdout=subprocess.DEVNULL, check=True)
        cluster.page(1, "/healthz")
        return process_cost(cluster.pid(1))[1], len(os.listdir(f"/proc/{cluster.pid(1)}/task"))

    def test_a_node_takes_all_the_descriptors_that_it_may_have(self) -> None:
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (256, most))
        self.cluster.restart(1)
        self.assertEqual(resource.prlimit(self.cluster.pid(1), resource.RLIMIT_NOFILE), (most, most))

    def test_half_handshakes_hold_bounded_memory_and_no_thread_and_are_closed(self) -> None:
        hello = client_hello(self.cluster.admin)
        # Nothing, half a hello, a whole one, and a whole one with most of the largest record behind it.
        halves = [b"", hello[:100], hello, hello + b"\x17\x03\x03\x40\x00" + bytes(16_000)]
        mib_before, threads_before = self.cost()
        strangers = []
        for number in range(STRANGERS):
            for port in PORTS:
                strangers.append(self.enterContext(self.connect(port)))
                with contextlib.suppress(ConnectionError):
                    strangers[-1].sendall(halves[number % len(halves)])
        mib, threads = self.cost()
        print(f"{len(strangers)} half handshakes: {mib - mib_before:+.0f} MiB, {threads - threads_before:+} threads",
              file=sys.stderr)
        self.assertLessEqual(threads - threads_before, ALLOWED_THREADS)
        if os.environ.get("JANGADA_SANITIZED") != "1":  # a sanitizer takes memory of its own
            self.assertLess(mib - mib_before, ALLOWED_MIB)
        for stranger in strangers:
            with contextlib.suppress(ConnectionError):
                while stranger.recv(1 << 16):  # raises TimeoutError unless the node closes it
                    pass

    def test_a_crowd_at_the_http_port_does_not_close_a_handshake_that_was_begun(self) -> None:
        def is_closed(connection: socket.socket) -> bool:
            poll = select.poll()
            poll.register(connection, select.POLLRDHUP)
            return bool(poll.poll(0))

        context, hello = self.cluster.admin.ssl_context(), client_hello(self.cluster.admin)
        begun = self.enterContext(context.wrap_socket(self.connect("http"), server_hostname="localhost"))
        crowd = [self.enterContext(self.connect("http")) for _ in range(HTTP_CONNECTIONS - 1)]
        for stranger in crowd:
            stranger.sendall(hello)
        for stranger in crowd:
            self.assertTrue(stranger.recv(1))
        self.enterContext(self.connect("http"))
        wait_until(lambda: any(map(is_closed, [begun, *crowd])), PATIENCE, "one to give way")
        begun.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
        self.assertTrue(begun.recv(100).startswith(b"HTTP/1.1 200"))
        self.assertIn("delayed or dropped TLS handshakes", self.cluster.run("status", check=False))

    def kafka_admits(self, who: Identity) -> bool:
        message = f"\0{who.name}\0{who.librdkafka()['sasl.password']}".encode()
        with who.ssl_context().wrap_socket(self.connect("kafka"), server_hostname="localhost") as connection:
            self.assertEqual(kafka_error(connection, SASL_HANDSHAKE, b"\0\5PLAIN"), 0)
            error = kafka_error(connection, SASL_AUTHENTICATE, struct.pack(">i", len(message)) + message)
        self.assertIn(error, (0, SASL_AUTHENTICATION_FAILED))
        return error == 0

    def grpc_admits(self, who: Identity) -> bool:
        ran = self.cluster.run_as(who, "whoami", "--timeout", str(PATIENCE))
        self.assertIn(ran.returncode, (0, 5), ran)
        return ran.returncode == 0

    def guess(self, name: str, admits: Callable[[Identity], bool]) -> None:
        user = self.cluster.user(name)
        guesses = [self.cluster.with_password(name) for _ in range(4)]
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(len(guesses)) as pool:
            self.assertEqual(set(pool.map(admits, guesses)), {False})
        self.assertGreater(time.monotonic() - began, 0.8, "the delay doubles from 0.1 s over all connections")
        self.assertTrue(admits(user), "the user is not locked out")

        self.cluster.stop()
        node = self.cluster.members[1]
        self.assertEqual(sum(name in line for line in (node.data / "audit.refused.log").read_text().splitlines()),
                         len(guesses))
        written = b"".join(path.read_bytes() for path in node.folder.rglob("*") if path.is_file())
        for who in (user, *guesses):
            self.assertFalse(who.librdkafka()["sasl.password"].encode() in written, "a password is on the disk")

    def test_parallel_guesses_are_answered_ever_later_on_the_kafka_port(self) -> None:
        self.guess("alice", self.kafka_admits)

    def test_parallel_guesses_are_answered_ever_later_on_the_grpc_port(self) -> None:
        self.guess("alice", self.grpc_admits)
