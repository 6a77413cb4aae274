"""local_cluster.py with stand-ins for the programs: it names nodes that start or end badly, and leaves none behind."""

import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

from tests.tools import local_cluster
from tests.tools.local_cluster import Cluster

# A node serves once there is a file named as its port beside the programs.
SERVER = """#!/usr/bin/env bash
for word in "$@"; do
  case "$word" in
    *=fail) echo "no such option" >&2; exit 1 ;;
    *=crash) code=3 ;;
    --set=grpc.listen=*) port="${word##*:}" ;;
  esac
done
trap 'echo "going down"; exit ${code:-0}' TERM
touch "$(dirname "$0")/$port"
while true; do sleep 0.02; done
"""
CLIENT = """#!/usr/bin/env bash
test -e "$(dirname "$0")/${2##*:}" || exit 1
for node in 1 2 3; do echo "$node live"; done
"""
# Starts nodes, says which, and is killed.
VICTIM = """
import os, pathlib, signal, sys
from tests.tools.local_cluster import Cluster
cluster = Cluster(sys.argv[1], programs=pathlib.Path(sys.argv[2]))
cluster.start()
print(*(node.pid for node in cluster.members.values()), flush=True)
os.kill(os.getpid(), signal.SIGKILL)
"""


def is_alive(pid: int) -> bool:
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except FileNotFoundError:
        return False


class LocalClusterTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.programs = pathlib.Path(folder.name)
        for name, text in (("jangada-server", SERVER), ("jangada", CLIENT)):
            (self.programs / name).write_text(text)
            (self.programs / name).chmod(0o755)

    def test_nodes_and_their_folder_are_gone_at_the_end(self) -> None:
        with Cluster(programs=self.programs) as cluster:
            pids = [node.pid for node in cluster.members.values()]
            self.assertEqual([is_alive(pid) for pid in pids], [True] * 3)
            cluster.pause(2)
            cluster.kill(3)
        self.assertEqual([is_alive(pid) for pid in pids], [False] * 3)
        self.assertFalse(cluster.folder.exists())

    def test_nodes_end_with_a_test_that_is_killed(self) -> None:
        done = subprocess.run([sys.executable, "-c", VICTIM, self.programs / "cluster", self.programs], text=True,
                              cwd=local_cluster.ROOT, capture_output=True, timeout=60, check=False)
        self.assertEqual(done.returncode, -signal.SIGKILL, done.stderr)
        pids = [int(pid) for pid in done.stdout.split()]
        self.assertEqual(len(pids), 3)
        local_cluster.wait_until(lambda: not any(map(is_alive, pids)), 10, "the nodes to end")

    def test_a_node_that_ends_while_starting_is_named_with_its_last_lines(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "node 1 ended while starting: no such option"):
            self.enterContext(Cluster(programs=self.programs, settings=["x=fail"]))

    def test_a_node_that_ends_badly_is_named(self) -> None:
        cluster = Cluster(self.programs / "cluster", nodes=1, settings=["x=crash"], programs=self.programs)
        cluster.start()
        with self.assertRaisesRegex(RuntimeError, "node 1 ended with 3 after SIGTERM: going down"):
            cluster.stop()

    def test_a_port_that_another_process_holds_is_named_and_nothing_is_started(self) -> None:
        cluster = Cluster(self.programs / "cluster", programs=self.programs)
        with socket.create_server(("127.0.0.1", cluster.port("peer", 2))):
            with self.assertRaisesRegex(RuntimeError, f"{cluster.address(2, 'peer')}, which node 2 needs, is taken"):
                cluster.start()
        self.assertFalse(any(node.runs() for node in cluster.members.values()))


if __name__ == "__main__":
    unittest.main()
