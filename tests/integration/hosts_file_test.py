"""Names in /etc/hosts work while the name server is down: between nodes, and for the command line."""

import http.client
import socket
import struct
import subprocess
import unittest

from tests.fixture import silent_dns
from tests.fixture.local_cluster import BIN, Cluster


class HostsFileTest(unittest.TestCase):
    def test_nodes_meet_and_serve_by_their_names(self) -> None:
        if not silent_dns.entered(self):
            return
        cluster = Cluster(nodes=2, offset=0, settings=["allow_anonymous=true", "shards=1"])
        for node in cluster.members.values():
            node.host = silent_dns.HOST
        self.enterContext(cluster)
        cluster.run("topic", "create", "t", "--assignment", "2")
        cluster.run("produce", "t", "--value", "by name", node=1)
        self.assertEqual(cluster.run("consume", "t", node=1), "by name\n")
        status = subprocess.run([BIN / "jangada", "-b", cluster.address(1), "status"], capture_output=True, text=True,
                                timeout=60, check=False)
        self.assertEqual(status.returncode, 0, status)

    def test_a_node_serves_at_every_address_of_a_name_even_if_one_is_listed_twice(self) -> None:
        if not silent_dns.entered(self, more_addresses=["::1", "127.0.0.2", "127.0.0.2"]):
            return
        cluster = Cluster(nodes=1, offset=0, settings=["allow_anonymous=true", "shards=1"])
        cluster.members[1].host = silent_dns.HOST
        self.enterContext(cluster)
        api_versions = struct.pack(">ihhih", 10, 18, 0, 7, 0)  # its correlation id is 7
        for address in ("127.0.0.1", "127.0.0.2"):
            with socket.create_connection((address, cluster.port("kafka")), 60) as kafka, kafka.makefile("rb") as reply:
                kafka.sendall(api_versions)
                self.assertEqual(struct.unpack(">4xih", reply.read(10)), (7, 0))
            web = http.client.HTTPConnection(address, cluster.port("http"), timeout=60)
            self.addCleanup(web.close)
            web.request("GET", "/healthz")
            self.assertEqual(web.getresponse().read(), b"alive\n")
