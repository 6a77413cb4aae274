"""What must hold with either set of libraries, Debian's or today's."""

import os
import pathlib
import re
import time
import unittest

from tests.fixture import local_cluster
from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.features import MISSING, needs_programs
from tests.fixture.namespaces import own_network
from tests.fixture.releases import RELEASED, SKIP_REASON
from tests.integration.cluster_case import ClusterCase, new_cluster

FUTEX_CLOCK_REALTIME = 256
FUTEX_CALL = {"x86_64": "202", "aarch64": "98"}


class StartTest(ClusterCase):
    def test_the_first_line_names_the_versions_and_a_node_on_loopback_does_not_warn(self) -> None:
        self.cluster = self.enterContext(new_cluster(1))
        log = self.cluster.members[1].log.read_text()
        self.assertRegex(log.splitlines()[0],
                         r" info starting version=\S+ commit=\S+ grpc=1\.\d+\.\d+ rocksdb=\d+\.\d+")
        self.assertNotIn("without a login", log)

    @needs_programs("ip")
    def test_only_grpc_1_51_warns_of_a_port_beyond_loopback_and_only_once(self) -> None:
        self.cluster = new_cluster(1, "allow_anonymous=true", "grpc.listen=0.0.0.0:7092",
                                   "grpc.advertised=127.0.0.1:7092")
        self.addCleanup(self.cluster.__exit__)
        self.cluster.start(wait=False, within=own_network())
        self.await_log("node is ready")
        log = self.cluster.members[1].log.read_text()
        self.assertEqual(log.count("without a login"), int("grpc=1.51." in log))

    def test_a_node_with_an_identity_provider_starts_only_if_it_can_check_tokens(self) -> None:
        cluster = ClosedCluster(nodes=1, settings=["oidc.issuer=http://127.0.0.1:1", "oidc.audience=jangada"])
        if "cjose" in MISSING:
            self.assertRaisesRegex(RuntimeError, "oidc.issuer: .* without cjose", cluster.__enter__)
        else:
            self.enterContext(cluster)


def waits_on_the_wall_clock(pid: int) -> dict[str, str]:
    """The threads that now wait for a point of the wall clock, with their names."""
    names = {}
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        try:
            call, *arguments = (task / "syscall").read_text().split()
            if call != FUTEX_CALL[os.uname().machine]:
                continue
            if int(arguments[1], 16) & FUTEX_CLOCK_REALTIME and int(arguments[3], 16):  # the timeout
                names[task.name] = (task / "comm").read_text().strip()
        except (FileNotFoundError, ProcessLookupError):
            continue  # the thread has ended
    return names


class WallClockTest(ClusterCase):
    def test_no_timer_of_a_node_waits_for_the_wall_clock(self) -> None:
        """The kernel would let it sleep for an hour if the clock were set back by one."""
        self.cluster = self.enterContext(new_cluster(2))
        self.do("produce", "events", "--create", "--value", "one")
        self.cluster.kill(2)  # so that gRPC's timers for dialing run too
        found: dict[str, str] = {}
        try:
            for _ in range(200):
                found |= waits_on_the_wall_clock(self.cluster.pid(1))
                time.sleep(0.005)
        except PermissionError:
            self.skipTest("needs root, to see the system calls of a node")
        # RocksDB's rocksdb::Timer has no name of its own. It flushes RocksDB's log lines, which we write at once.
        self.assertIn(list(found.values()), ([], ["jangada-server"]))


@unittest.skipUnless(RELEASED, SKIP_REASON)
class DataTest(ClusterCase):
    """The release has Debian's RocksDB. One node has no peer from which it could repair what it misreads."""

    def tables(self) -> set[pathlib.Path]:
        return set(self.cluster.members[1].data.glob("log/db/*.sst"))

    def flush_and_compact(self, turn: int) -> None:
        """Small records lie in RocksDB's tables, and leave them only by a compaction."""
        topic = f"erased-{turn}"
        self.do("produce", topic, "--create", "--value", f"mark-of-{topic}")
        self.do("node", "scrub")
        marked = {table for table in self.tables() if f"mark-of-{topic}".encode() in table.read_bytes()}
        self.assertTrue(marked, "nothing was flushed")
        self.do("topic", "delete", topic, "--purge", "--yes")
        self.do("node", "erase")
        self.assertEqual(marked & self.tables(), set(), "nothing was compacted")

    def test_each_program_opens_what_the_other_has_flushed_and_compacted(self) -> None:
        assert RELEASED
        self.cluster = new_cluster(1)
        self.cluster.programs = RELEASED
        self.enterContext(self.cluster)
        self.do("topic", "create", "kept", "--partitions", "1")
        written = ""
        ends = [self.cluster.stop, self.cluster.stop, self.cluster.kill, self.cluster.kill]
        for turn, end in enumerate(ends):
            for part in ("compacted", "last"):
                lines = "".join(f"{turn} {part} {number}\n" for number in range(50))
                self.do("produce", "kept", data=lines.encode())
                written += lines
                if part == "compacted":
                    self.flush_and_compact(turn)
            end(1)
            self.cluster.start(programs=RELEASED if turn % 2 else local_cluster.BIN)
            self.assertEqual(self.do("consume", "kept"), written)
        self.assertEqual(re.findall(r".* (?:error|critical|warning) .*", self.cluster.members[1].log.read_text()), [])
