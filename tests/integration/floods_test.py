"""A node with few open files and little memory serves its clients while floods reach all its ports."""

import concurrent.futures
import contextlib
import os
import pathlib
import resource
import socket
import struct
import subprocess
import unittest

import grpc

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import ENDS_WITH_US, PORTS, wait_until

PATIENCE = 60
MIB = 1 << 20
MEMORY = 1024 * MIB
API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)
METADATA = struct.pack(">ihhihi", 14, 3, 1, 1, -1, 0)
# The node finds the files of a control group with that limit; the test judges what it took.
LIMITED = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else []), "sh", "-ec",
           f"mount -t tmpfs none /sys/fs/cgroup; cd /sys/fs/cgroup; mkdir memory; echo {MEMORY} > memory.max; "
           'cp memory.max memory/memory.limit_in_bytes; exec "$@"', "-"]


class FloodsTest(unittest.TestCase):
    def setUp(self) -> None:
        if subprocess.run([*LIMITED, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs root, for a mount namespace")
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        self.cluster = ClosedCluster(nodes=1)
        self.addCleanup(self.cluster.__exit__)
        self.node = self.cluster.members[1]
        core = str(min(os.sched_getaffinity(0)))
        self.node.start([self.node], self.cluster.settings_of(1),
                        within=[*LIMITED, "prlimit", "--nofile=1024", "taskset", "-c", core, *ENDS_WITH_US])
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

    def call(self, method: str, request: bytes, named: bool) -> grpc.StatusCode:
        folder = self.cluster.certificates / "admin"
        own = [(folder / name).read_bytes() for name in ("tls.key", "tls.crt") if named]
        credentials = grpc.ssl_channel_credentials(self.cluster.ca_file.read_bytes(), *own)
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
        with grpc.secure_channel(self.node.address(), credentials, options) as channel:
            return channel.unary_unary(method).future(request, timeout=PATIENCE).code()

    def send(self, listener: str, data: bytes) -> None:
        with contextlib.suppress(OSError), self.with_tls(self.connect(listener, "127.0.0.2")) as connection:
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
                    "/jangada.v1.Auth/Login", "/jangada.v1.Admin/ListTopics",
                    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo")]
                others += [pool.submit(self.send, listener, data)
                           for listener, data in (("kafka", largest), ("peer", unknown_fields), ("http", page))]
            guess = b"\x0a\x01x\x12\x01y"
            others += [pool.submit(self.call, "/jangada.v1.Auth/Login", guess, False) for _ in range(40)]
            while concurrent.futures.wait(strangers + others, timeout=0.5).not_done:
                self.assert_served()
        self.assertIn(grpc.StatusCode.UNAUTHENTICATED, [call.result() for call in strangers])
        self.assertNotIn(grpc.StatusCode.OK, [call.result() for call in strangers + others])

    def test_the_node_serves_throughout_and_stays_within_its_limits(self) -> None:
        self.flood_with_connections()
        self.flood_with_requests()
        self.assert_served()
        process = pathlib.Path(f"/proc/{self.node.pid}")
        peak = next(int(line.split()[1]) for line in (process / "status").read_text().splitlines() if "VmHWM" in line)
        print(f"at most {peak >> 10} MiB, {self.records} records")
        self.assertLess(peak << 10, MEMORY)
        self.assertEqual(self.cluster.page(1, "/metrics").count("\njangada_shard_responding{"), 1)
        self.assertNotIn("run out of open files", self.node.log.read_text())
        self.assertIn("turned connections away", self.node.log.read_text())

    def test_a_node_without_a_descriptor_waits_for_one(self) -> None:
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


if __name__ == "__main__":
    unittest.main()
