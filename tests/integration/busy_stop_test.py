"""A node that is told to stop while the threads of its store or of its libraries are at work ends cleanly."""

import os
import pathlib
import re
import signal
import subprocess
import unittest
import unittest.mock

from tests.fixture.local_cluster import STOP_SECONDS
from tests.integration.cluster_case import ClusterCase, new_cluster

TOPIC = "cold"
READ_SECONDS = 6  # longer than a node that stops waits for its calls


class BusyStopTest(ClusterCase):
    def setUp(self) -> None:
        # Freed memory is overwritten, so that whoever uses it crashes.
        self.enterContext(unittest.mock.patch.dict(os.environ, MALLOC_PERTURB_="165"))
        self.cluster = self.enterContext(new_cluster(1))
        self.node = self.cluster.members[1]

    def spawn(self, *words: str | pathlib.Path) -> subprocess.Popen[bytes]:
        process = self.enterContext(subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        return process

    def slow_down_the_readers(self) -> pathlib.Path:
        """Answers the file in which each read of a segment is noted when it begins."""
        threads = [task for task in pathlib.Path(f"/proc/{self.node.pid}/task").iterdir()
                   if (task / "comm").read_text().startswith("store-read")]
        self.assertTrue(threads)
        trace = self.node.folder / "reads"
        tracer = self.spawn("strace", "-o", trace, "-e", "trace=pread64", "-e",
                            f"inject=pread64:delay_enter={READ_SECONDS}s:when=1",
                            *(f"--attach={task.name}" for task in threads))

        def all_are_traced() -> bool:
            return all(re.search(r"TracerPid:\s+[1-9]", (task / "status").read_text()) for task in threads)

        self.eventually(lambda: tracer.poll() is not None or all_are_traced(), "strace to attach")
        if tracer.poll() is not None:
            self.skipTest("needs root: this user may not trace a process")
        return trace

    def test_a_read_that_outlasts_the_stop(self) -> None:
        self.do("topic", "create", TOPIC)
        self.do("produce", TOPIC, data=(b"x" * 10_000 + b"\n") * 100)
        self.cluster.restart(1)  # the records are in no cache
        self.do("wait", "--caught-up")
        trace = self.slow_down_the_readers()
        self.spawn(*self.cluster.command(1), "consume", TOPIC)
        self.eventually(lambda: "pread64" in trace.read_text(), "a read to begin")
        self.node.signal(signal.SIGTERM)
        self.assertEqual(self.node.wait(STOP_SECONDS), 0, self.node.last_lines(5))


class ExitTest(unittest.TestCase):
    def test_no_library_is_finalized_under_the_threads_that_outlive_the_node(self) -> None:
        cluster = self.enterContext(new_cluster(1))
        cluster.stop()
        cluster.start(within=["env", "LD_DEBUG=files", f"LD_DEBUG_OUTPUT={cluster.folder}/loader"])
        told = cluster.folder / f"loader.{cluster.members[1].pid}"
        cluster.stop()
        self.assertIn("calling init", told.read_text())
        self.assertEqual(re.findall("calling fini.*grpc.*", told.read_text()), [])
