"""What a node tells systemd, heard at a socket of the test's: notifications, priorities of lines, exit codes."""

import contextlib
import ctypes
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import time
import unittest
from collections.abc import Iterator

from tests.packages.support import BIN, ROOT, Cluster

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000


@contextlib.contextmanager
def hanging(pid: int, name: str) -> Iterator[None]:
    """Holds one thread of a child process, as a debugger does."""
    thread = next(int(task.name) for task in pathlib.Path(f"/proc/{pid}/task").iterdir()
                  if (task / "comm").read_text().strip() == name)

    def ptrace(request: int) -> None:
        if ctypes.CDLL(None, use_errno=True).ptrace(request, thread, None, None) != 0:
            raise OSError(ctypes.get_errno(), "ptrace")

    ptrace(PTRACE_SEIZE)
    ptrace(PTRACE_INTERRUPT)
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        ptrace(PTRACE_DETACH)


class ServiceManagerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.socket = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.socket.bind(str(self.folder / "notify"))
        self.socket.settimeout(60)
        self.node, self.other = Cluster(self.folder, nodes=2).members.values()
        self.addCleanup(self.node.kill)

    def start(self, *settings: str, alone: bool = True, journal: bool = True, watchdog_us: int = 400_000) -> None:
        self.node.folder.mkdir(exist_ok=True)
        self.node.log.touch()
        stream = (self.node.log if journal else self.folder).stat()
        self.node.start([self.node] if alone else [self.node, self.other], settings, environment=dict(
            os.environ, NOTIFY_SOCKET=self.socket.getsockname(), WATCHDOG_USEC=str(watchdog_us),
            JOURNAL_STREAM=f"{stream.st_dev}:{stream.st_ino}"))

    def hear(self, text: str) -> list[str]:
        """The notifications up to one with this text."""
        heard = [self.socket.recv(4096).decode()]
        deadline = time.monotonic() + 60
        while text not in heard[-1]:
            self.assertLess(time.monotonic(), deadline, heard[-3:])
            heard.append(self.socket.recv(4096).decode())
        return heard

    def test_a_node_reports_its_life_and_outlives_a_hangup(self) -> None:
        self.start()
        self.assertEqual(self.hear("READY"), ["READY=1"])
        self.node.signal(signal.SIGHUP)
        self.hear("WATCHDOG=1\nSTATUS=ready")
        self.node.signal(signal.SIGTERM)
        self.hear("STOPPING=1")
        self.assertEqual(self.node.wait(60), 0)
        self.assertIn("\n<6>received signal=SIGTERM\n", self.node.log.read_text())

    def test_the_watchdog_is_fed_without_a_cluster_but_not_while_a_thread_hangs(self) -> None:
        self.start(alone=False, watchdog_us=2_000_000)
        self.hear("WATCHDOG=1")
        self.assertNotIn("STATUS=ready", self.hear("WATCHDOG=1")[-1])
        with hanging(self.node.pid, "log-writer"):
            self.assertEqual(self.hear("log-writer")[-1], "STATUS=The thread log-writer has not answered for 5 s.")
        self.hear("WATCHDOG=1")
        self.assertIn("\n<4>health check failed", self.node.log.read_text())

    def test_a_wrong_configuration_has_the_exit_code_that_ends_restarts(self) -> None:
        self.start("grpc.listn=1")
        self.assertEqual(self.node.wait(60), os.EX_CONFIG)
        self.assertRegex(self.node.log.read_text(), r"^<3>grpc.listn: there is no such option")
        wrong_option = subprocess.run([BIN / "jangada-server", "--conf"], capture_output=True, timeout=60)
        self.assertIn(f"\nRestartPreventExitStatus={wrong_option.returncode} {os.EX_CONFIG}\n",
                      (ROOT / "deploy" / "jangada.service").read_text())

    def test_a_busy_port_is_worth_a_restart(self) -> None:
        with socket.create_server(("127.0.0.1", self.node.port("grpc"))):
            self.start()
            self.assertEqual(self.node.wait(60), 1)
        self.assertIn("\n<2>the node ends", self.node.log.read_text())
        self.socket.setblocking(False)
        self.assertRaises(BlockingIOError, self.socket.recv, 4096)

    def test_a_log_that_is_not_the_journal_has_time_and_level(self) -> None:
        self.start(journal=False)
        self.hear("READY=1")
        self.node.signal(signal.SIGTERM)
        self.hear("STOPPING=1")
        self.assertEqual(self.node.wait(60), 0)
        self.assertRegex(self.node.log.read_text(), r"(?m)^\d{4}-\S+ info listening ")
