"""A storm of TLS handshakes on all ports of a cluster causes no election, and a client goes on writing."""

import concurrent.futures
import contextlib
import socket
import sys
import time
import unittest

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import PORTS

NODES = (1, 2, 3)
CALLERS_OF_A_PORT = 3
STORM_SECONDS = 6  # several election timeouts
PATIENCE = 60


class HandshakeStormTest(unittest.TestCase):
    def shake_hands(self, cluster: ClosedCluster, node: int, port: str, until: float) -> int:
        """One handshake after the other, with a certificate that the node must verify. Answers how many ended."""
        context = self.caller.ssl_context()
        context.set_alpn_protocols(["h2", "http/1.1"])
        completed = 0
        while time.monotonic() < until:
            with (contextlib.suppress(OSError),  # a node may cut a connection that waits for its turn
                  socket.create_connection(("127.0.0.1", cluster.port(port, node)), STORM_SECONDS) as plain,
                  context.wrap_socket(plain, server_hostname="localhost")):
                completed += 1
        return completed

    def test_no_election_is_held(self) -> None:
        cluster = self.enterContext(ClosedCluster(nodes=len(NODES)))
        self.caller = cluster.certified("storm")
        cluster.run("topic", "create", "events", "--partitions", "6", "--timeout", str(PATIENCE))
        cluster.run("produce", "events", "--value", "before", "--timeout", str(PATIENCE))
        cluster.run("wait", "--caught-up", "--timeout", str(PATIENCE))
        elections = cluster.metric("jangada_elections_started_total")
        self.assertGreaterEqual(elections, 6)

        until = time.monotonic() + STORM_SECONDS
        targets = [(node, port) for node in NODES for port in PORTS] * CALLERS_OF_A_PORT
        with concurrent.futures.ThreadPoolExecutor(len(targets)) as pool:
            storm = [(port, pool.submit(self.shake_hands, cluster, node, port, until)) for node, port in targets]
            cluster.run("produce", "events", "--value", "meanwhile", "--timeout", str(PATIENCE))
        completed = {name: sum(caller.result() for port, caller in storm if port == name) for name in PORTS}
        print(f"handshakes in {STORM_SECONDS} s: {completed}", file=sys.stderr)
        self.assertGreater(min(completed.values()), len(NODES) * CALLERS_OF_A_PORT, completed)
        self.assertEqual(cluster.metric("jangada_elections_started_total"), elections)
