"""A node with few open files and little memory serves its clients while floods reach all its ports."""

import concurrent.futures
import contextlib
import functools
import os
import pathlib
import resource
import socket
import struct
import subprocess
import unittest
import zlib

import grpc

from tests.fixture.bare_call import BareCall, field, framed
from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.local_cluster import ENDS_WITH_US, PORTS, wait_until

PATIENCE = 60
MIB = 1 << 20
MEMORY = 1024 * MIB
API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)
METADATA = struct.pack(">ihhihi", 14, 3, 1, 1, -1, 0)
# The system refuses the node any memory beyond this, stacks included, and the node ends of that.
LIMITED = ["prlimit", f"--data={MEMORY}", "--nofile=1024"]
FLOODER = "127.0.0.2"
BATCH_BYTES = 900_000
LOG = "/jangada.v1.Log/"
REFLECTION = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"
MAX_4_MIB = b"\x80\x80\x80\x02"  # as Protobuf writes the number


def kafka_fetch(topic: bytes, max_bytes: int) -> bytes:
    """Version 4, from the start of partition 0."""
    request = struct.pack(">hhihiiiibih", 1, 4, 1, -1, -1, 0, 1, max_bytes, 0, 1, len(topic)) + topic
    request += struct.pack(">iiqi", 1, 0, 0, max_bytes)
    return len(request).to_bytes(4) + request


def expanding(window: int, size: int) -> bytes:
    """The beginning of a compressed message, a thousandth of the `size` zeros that it expands to."""
    compressor = zlib.compressobj(wbits=window)
    first, further = (compressor.compress(bytes(MIB)) + compressor.flush(zlib.Z_FULL_FLUSH) for _ in range(2))
    return first + further * (size // MIB - 1)


class FloodsTest(unittest.TestCase):
    def start(self, *settings: str) -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        self.cluster = ClosedCluster(nodes=1, settings=["shards=0", *settings])  # by its one core
        self.addCleanup(self.cluster.__exit__)
        self.node = self.cluster.members[1]
        core = str(min(os.sched_getaffinity(0)))
        self.node.start([self.node], self.cluster.settings_of(1),
                        within=[*LIMITED, "taskset", "-c", core, *ENDS_WITH_US])
        self.cluster.run("wait", "--ready", "--timeout", str(PATIENCE))
        self.cluster.run("topic", "create", "events", "--partitions", "1", "--timeout", str(PATIENCE))
        self.producer = self.enterContext(subprocess.Popen([*self.cluster.command(1), "produce", "events"],
                                                           stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0))
        self.addCleanup(self.producer.kill)
        self.kafka = self.enterContext(self.with_tls(self.connect("kafka", "127.0.0.1")))
        self.records = 0
        self.assert_served()

    def connect(self, listener: str, source: str) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.node.port(listener)), PATIENCE, (source, 0))

    def with_tls(self, connection: socket.socket) -> socket.socket:
        return self.cluster.admin.ssl_context().wrap_socket(connection, server_hostname="127.0.0.1")

    def assert_served(self) -> None:
        """The producer and the Kafka client that were there before, and an administrator who comes now."""
        assert self.producer.stdin
        self.producer.stdin.write(b"record\n")
        self.records += 1
        wait_until(lambda: self.cluster.run("consume", "events", check=False).count("\n") == self.records, PATIENCE,
                   f"record {self.records}; {self.node.last_lines()}")
        self.kafka.sendall(METADATA)
        self.assertTrue(self.kafka.recv(MIB))

    def channel(self, named: bool) -> grpc.Channel:
        folder = self.cluster.certificates / "admin"
        own = [(folder / name).read_bytes() for name in ("tls.key", "tls.crt") if named]
        credentials = grpc.ssl_channel_credentials(self.cluster.ca_file.read_bytes(), *own)
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
        return grpc.secure_channel(self.node.address(), credentials, options)

    def call(self, method: str, request: bytes, named: bool) -> grpc.StatusCode:
        with self.channel(named) as channel:
            return channel.unary_unary(method).future(request, timeout=PATIENCE).code()

    def bare_call(self, method: str, source: str, who: Identity | None = None, encoding: str = "identity",
                  listener: str = "grpc") -> BareCall:
        tls = (who or self.cluster.admin).ssl_context()
        tls.set_alpn_protocols(["h2"])
        connection = self.enterContext(tls.wrap_socket(self.connect(listener, source), server_hostname="127.0.0.1"))
        return BareCall(connection, method, encoding)

    def assert_within_memory(self) -> None:
        self.assert_served()
        status = pathlib.Path(f"/proc/{self.node.pid}/status").read_text()
        peak = int(status.split("VmHWM:")[1].split()[0]) << 10
        print(f"at most {peak // MIB} MiB, {self.records} records")
        self.assertLess(peak, MEMORY)

    def send(self, listener: str, data: bytes) -> None:
        with contextlib.suppress(OSError), self.with_tls(self.connect(listener, FLOODER)) as connection:
            connection.sendall(data)
            connection.recv(1)

    def flood_with_connections(self) -> None:
        for listener in PORTS:
            for number in range(1100):
                with contextlib.suppress(OSError):
                    connection = self.enterContext(self.connect(listener, "127.0.0.1"))
                    if listener == "kafka" and number % 4 == 0:
                        self.enterContext(self.with_tls(connection)).sendall(API_VERSIONS)
                    elif listener == "grpc":
                        connection.sendall(b"\x16\x03\x01\x02\x00")  # the beginning of a handshake
            self.assert_served()

    def flood_with_requests(self) -> None:
        empty_records = b"\x0a\x04none" + b"\x1a\x00" * (8 * MIB - 16)
        unknown_fields = b"\x7a\x00" * (8 * MIB - 16)
        largest = struct.pack(">ihhih", 100 * MIB, 3, 1, 1, -1) + bytes(100 * MIB - 10)
        page = b"POST /api/v1/Log/Produce HTTP/1.1\r\nContent-Length: %d\r\n\r\n" % (2 * MIB) + bytes(2 * MIB)
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            strangers = [pool.submit(self.call, "/jangada.v1.Log/Produce", empty_records, False) for _ in range(8)]
            others = [pool.submit(self.call, "/jangada.v1.Log/Produce", empty_records, True) for _ in range(2)]
            for _ in range(4):
                others += [pool.submit(self.call, method, unknown_fields, True) for method in (
                    "/jangada.v1.Auth/Login", "/jangada.v1.Admin/ListTopics", REFLECTION)]
                others += [pool.submit(self.send, listener, data)
                           for listener, data in (("kafka", largest), ("peer", unknown_fields), ("http", page))]
            guess = b"\x0a\x01x\x12\x01y"
            others += [pool.submit(self.call, "/jangada.v1.Auth/Login", guess, False) for _ in range(40)]
            while concurrent.futures.wait(strangers + others, timeout=0.5).not_done:
                self.assert_served()
        # During the flood their address's buffers are full, and any of its calls may be reset.
        self.assertEqual(self.call(LOG + "Produce", empty_records, named=False), grpc.StatusCode.UNAUTHENTICATED)
        self.assertNotIn(grpc.StatusCode.OK, [call.result() for call in strangers + others])

    def test_the_node_serves_throughout_and_stays_within_its_limits(self) -> None:
        self.start()
        self.assertIn(f"memory_bytes={MEMORY} ", self.node.log.read_text())
        self.flood_with_connections()
        self.flood_with_requests()
        self.assert_within_memory()
        self.assertEqual(self.cluster.page(1, "/metrics").count("\njangada_shard_responding{"), 1)
        self.assertNotIn("run out of open files", self.node.log.read_text())
        self.assertIn("turned connections away", self.node.log.read_text())

    def test_compressed_messages_are_expanded_only_up_to_the_limit(self) -> None:
        self.start("allow_anonymous=true")
        stranger = Identity(ca_file=self.cluster.ca_file)
        peer = Identity(ca_file=self.cluster.ca_file, tls_dir=self.cluster.tls_dir(1))
        methods = (LOG + "Produce", LOG + "ProduceStream", LOG + "Consume", "/jangada.v1.ConsumerGroup/Join",
                   "/jangada.v1.Auth/Login", "/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch",
                   REFLECTION)
        for encoding, window in (("gzip", 31), ("deflate", 15)):
            message = framed(expanding(window, 2 * MEMORY), compressed=True)
            calls = [self.bare_call(method, FLOODER, stranger, encoding) for method in methods]
            with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
                answers = pool.map(BareCall.finish, calls, [message] * len(calls))
                self.assert_served()
                self.assertEqual(set(answers), {b""})
            for method in ("Connect", "Ask"):
                call = self.bare_call(f"/jangada.v1.Peer/{method}", FLOODER, peer, encoding, "peer")
                self.assertEqual(call.finish(message), b"")
        self.assert_within_memory()

    def test_half_messages_of_one_address_end_no_call_of_another(self) -> None:
        self.start()
        request = framed(field(1, b"events") + field(14, bytes(100_000)))
        slow = self.bare_call(LOG + "Fetch", "127.0.0.3")
        slow.send(request[:-1])
        half = framed(bytes(16 * MIB))[:15 * MIB]
        for _ in range(20):
            with contextlib.suppress(OSError):
                self.bare_call(LOG + "Produce", FLOODER, Identity(ca_file=self.cluster.ca_file)).send(half)
        self.assertIn(b"record", slow.finish(request[-1:]))
        self.assert_within_memory()

    def fill_backlog(self) -> None:
        self.cluster.run("topic", "create", "backlog", "--partitions", "1", "--timeout", str(PATIENCE))
        request = field(1, b"backlog") + field(3, field(2, bytes(BATCH_BYTES)))
        for _ in range(10):
            self.assertEqual(self.call(LOG + "Produce", request, named=True), grpc.StatusCode.OK)

    def test_grpc_answers_that_one_address_does_not_read_take_none_from_another(self) -> None:
        self.start()
        self.fill_backlog()
        budget = 32 * MIB
        consume = field(1, field(1, b"backlog") + b"\x20\x01") + b"\x18\x02\x28" + MAX_4_MIB
        fetch = field(1, b"backlog") + b"\x38\x02\x20" + MAX_4_MIB
        flood = [self.bare_call(LOG + method, FLOODER) for method in ["Consume", "Fetch"] * 30]
        for call, request in zip(flood, [consume, fetch] * 30, strict=True):
            call.send(framed(request))
        held = functools.partial(self.cluster.metric, "jangada_consume_in_flight_bytes")
        wait_until(lambda: held() >= budget, PATIENCE, "the flood to hold the budget")
        with self.channel(named=True) as channel:
            self.assertGreater(len(channel.unary_unary(LOG + "Fetch")(fetch, timeout=PATIENCE)), 4 * BATCH_BYTES)
        self.assert_within_memory()
        self.assertLess(held(), budget + 4 * MIB)
        late = self.bare_call(LOG + "Consume", FLOODER)
        late.send(framed(consume))
        for call in flood:
            call.connection.close()
        while not late.received:
            self.assertFalse(late.ended, "the address is served again")
            late.read_frame()

    def test_grpc_lists_that_one_address_does_not_read_are_bounded(self) -> None:
        self.start()
        acls = [struct.pack(">bh1000sbh6sh1sbb", 2, 1000, b"%01000d" % number, 3, 6, b"User:u", 1, b"*", 3, 3)
                for number in range(1000)]
        create = struct.pack(">hhihi", 30, 1, 1, -1, len(acls)) + b"".join(acls)
        self.kafka.sendall(len(create).to_bytes(4) + create)
        with self.kafka.makefile("rb") as answer:
            answer.read(int.from_bytes(answer.read(4)))
        list_acls = "/jangada.v1.Security/ListAcls"
        flood = [self.bare_call(list_acls, FLOODER) for _ in range(48)]
        for call in flood:
            call.send(framed(b""))
            while not call.received and not call.ended:
                call.read_frame()
        held = sum(int.from_bytes(call.received[1:5]) for call in flood)
        self.assertTrue(30 * MIB < held < 34 * MIB, held)
        self.assertEqual(self.call(list_acls, b"", named=True), grpc.StatusCode.OK)

    def test_status_names_the_refusal_of_an_address_with_too_many_calls(self) -> None:
        self.start()

        def status() -> str:
            done = self.cluster.run_as(self.cluster.admin, "status", "--timeout", str(PATIENCE))
            return done.stdout + done.stderr

        with self.channel(named=True) as channel:
            consume = channel.unary_stream(LOG + "Consume")
            calls = [consume(field(1, field(1, b"events"))) for _ in range(4196)]  # an address may have 4,096
            wait_until(lambda: "refused gRPC calls" in self.node.log.read_text(), PATIENCE, "the first refusal")
            self.assertIn("serves too many calls of this address", status())
            for other in range(2, 6):  # one of them shares its receive buffers
                fetch = self.bare_call(LOG + "Fetch", f"127.0.0.{other}")
                self.assertIn(b"record", fetch.finish(framed(field(1, b"events"))))
            for call in calls:
                call.cancel()
        wait_until(lambda: "refused gRPC calls" in status(), PATIENCE, "status to name the refusals", 0.5)

    def test_kafka_answers_that_one_address_does_not_read_take_none_from_another(self) -> None:
        self.start()
        self.fill_backlog()
        fetch = kafka_fetch(b"backlog", 8 * MIB)
        for _ in range(20):
            connection = self.enterContext(self.with_tls(self.connect("kafka", FLOODER)))
            connection.sendall(fetch * 100)
            self.assertTrue(connection.recv(1))
        with self.with_tls(self.connect("kafka", "127.0.0.3")) as connection:
            connection.sendall(fetch)
            self.assertGreater(int.from_bytes(connection.recv(4)), 8 * BATCH_BYTES)
        self.assertIn("held records back", self.node.log.read_text())
        self.assert_within_memory()

    def test_a_node_without_a_descriptor_waits_for_one(self) -> None:
        self.start()
        assert self.producer.stdin
        resource.prlimit(self.node.pid, resource.RLIMIT_NOFILE, (3, 1024))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            count = 150  # more than a segment
            written = pool.submit(self.producer.stdin.writelines,
                                  (os.urandom(MIB // 4).hex().encode() + b"\n" for _ in range(count)))
            try:
                wait_until(lambda: "run out of open files" in self.node.log.read_text(), PATIENCE, "the shortage")
            finally:
                resource.prlimit(self.node.pid, resource.RLIMIT_NOFILE, (1024, 1024))
            written.result()
        self.records += count
        self.assert_served()
