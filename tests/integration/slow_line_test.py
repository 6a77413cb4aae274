"""One follower sits behind a slow line: it is sent every record once, and catches up about as fast as the line allows.

Each node has a namespace of its own. That takes root.
"""

import base64
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import unittest

from tests.fixture.local_cluster import BIN, Node, wait_until
from tests.chaos.network import CLIENTS, Network, can_make_namespaces, enter, run

NODES = (1, 2, 3)
SLOW = 3
TOPIC = "slow"
# The slow node leads none: what it would have to send is not the question here.
ASSIGNMENTS = ("1,2,3", "2,1,3") * 6
LINE_SECONDS = 4  # what the data takes on the slow line, at best
RECORD_BYTES = 1000
CALIBRATION_BYTES = 20_000_000  # sent before the line is slowed: the machine may be the slower of the two
FETCH = "import sys, urllib.request; print(urllib.request.urlopen(sys.argv[1], timeout=60).read().decode())"


def incompressible_lines(size: int) -> bytes:
    text = base64.b64encode(os.urandom(size * 3 // 4))
    return b"\n".join(text[begin:begin + RECORD_BYTES - 1] for begin in range(0, len(text), RECORD_BYTES - 1)) + b"\n"


@unittest.skipUnless(can_make_namespaces(), "needs root, for network namespaces")
class SlowLineTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.network = Network(f"jangada-slow{os.getpid()}", len(NODES))
        self.addCleanup(self.network.close)
        self.nodes = {node: Node(node, self.folder / str(node), self.network.address(node)) for node in NODES}
        for number, node in self.nodes.items():
            self.addCleanup(node.kill)
            node.start(self.nodes.values(), ["allow_anonymous=true"], within=self.network.inside(number))
        self.do("wait", "--ready", "--timeout", "60s")
        self.do("topic", "create", TOPIC, *(word for nodes in ASSIGNMENTS for word in ("--assignment", nodes)))
        self.do("wait", "--caught-up", "--timeout", "60s")

    def do(self, *words: str, data: bytes = b"") -> str:
        bootstrap = ",".join(node.address() for node in self.nodes.values())
        ran = subprocess.run([*self.network.inside(CLIENTS), BIN / "jangada", "-b", bootstrap, *words], input=data,
                             capture_output=True, timeout=120, check=False)
        self.assertEqual(ran.returncode, 0, ran)
        return ran.stdout.decode()

    def slow_down(self, megabits: int) -> None:
        """Whatever leaves for the slow node, and whatever it says."""
        limit = ["root", "tbf", "rate", f"{megabits}mbit", "burst", "64kb", "latency", "100ms"]
        run(*enter(f"{self.network.name}-hub"), "tc", "qdisc", "replace", "dev", f"port{SLOW}", *limit)
        run(*self.network.inside(SLOW), "tc", "qdisc", "replace", "dev", "eth0", *limit)

    def of_slow(self, metric: str) -> float:
        """What the other nodes count of the slow one, in sum."""
        total = 0.0
        for node in NODES:
            if node == SLOW:
                continue
            page = subprocess.run([*self.network.inside(node), "python3", "-c", FETCH,
                                   f"http://{self.nodes[node].address('http')}/metrics"],
                                  capture_output=True, text=True, timeout=60, check=True).stdout
            total += sum(float(value) for value in
                         re.findall(rf'^{metric}{{peer="{SLOW}"}} (\S+)$', page, re.MULTILINE))
        return total

    def seconds_to_replicate(self, size: int) -> float:
        began = time.monotonic()
        self.do("produce", TOPIC, data=incompressible_lines(size))
        wait_until(lambda: self.of_slow("jangada_peer_lag_entries") == 0, 100, "the slow node to catch up")
        return time.monotonic() - began

    def catch_up(self, megabits: int, machine_seconds_per_byte: float) -> None:
        self.slow_down(megabits)
        size = megabits * 1_000_000 // 8 * LINE_SECONDS
        before = self.of_slow("jangada_peer_sent_bytes_total")
        took = self.seconds_to_replicate(size)
        sent = self.of_slow("jangada_peer_sent_bytes_total") - before
        self.assertLess(sent, 1.2 * size, f"{sent / size:.2f} times the data left for the slow node")
        self.assertLess(took, 6 * max(LINE_SECONDS, size * machine_seconds_per_byte), f"at {megabits} Mbit/s")

    def test_a_follower_is_sent_every_record_once(self) -> None:
        machine_seconds_per_byte = self.seconds_to_replicate(CALIBRATION_BYTES) / CALIBRATION_BYTES
        for megabits in (10, 40, 100):
            with self.subTest(megabits=megabits):
                self.catch_up(megabits, machine_seconds_per_byte)
