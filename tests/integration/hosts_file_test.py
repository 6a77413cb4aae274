"""Names in /etc/hosts work while the name server is down: between nodes, and for the command line."""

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


if __name__ == "__main__":
    unittest.main()
