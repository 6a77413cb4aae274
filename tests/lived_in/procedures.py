"""Steps of the manual that several tests take, and the test case that lends them one lived-in cluster."""

import faulthandler
import functools
import pathlib
import shutil
import subprocess
import sys
import unittest
from typing import ClassVar

from tests.fixture.local_cluster import BIN, ENDS_WITH_US, Cluster, Node
from tests.fixture.s3_stand_in import StandIn
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.cluster import LivedInCluster

# Then the program prints the stacks of its threads and ends, also if a library hangs with the interpreter's lock.
PROCEDURE_SECONDS = 1500
# So every procedure meets tails, chunks and sweeps.
BUCKET_INTERVALS = ("object_storage.interval_ms=1000", "object_storage.chunk_age_ms=10000",
                    "object_storage.delete_delay_ms=40000")


class ProcedureCase(unittest.TestCase):
    """The tests of a class share one cluster, which is checked after each. A test leaves it with nodes 1 to 3 and
    three replicas of everything. After a failure the next test gets a new one."""

    _shared: ClassVar[LivedInCluster | None] = None
    bucket: ClassVar[StandIn]
    cluster: LivedInCluster

    @classmethod
    def new_cluster(cls) -> LivedInCluster:
        return LivedInCluster(bucket_settings=cls.new_bucket())

    @classmethod
    def new_bucket(cls) -> list[str]:
        """The settings with which nodes use it."""
        cls.bucket = cls.enterClassContext(StandIn())
        return [*cls.bucket.for_nodes().settings, *BUCKET_INTERVALS]

    @classmethod
    def tearDownClass(cls) -> None:
        cluster, cls._shared = cls._shared, None
        if cluster:
            cluster.__exit__()

    def run(self, result: unittest.TestResult | None = None) -> unittest.TestResult | None:
        procedure = getattr(self, self._testMethodName)

        @functools.wraps(procedure)  # which keeps the mark of a skip
        def checked() -> None:
            self.cluster = type(self)._shared = self._shared or self.new_cluster().__enter__()
            try:
                procedure()
                self.cluster.check()
            except BaseException as error:
                for node in self.cluster.members.values():
                    error.add_note(f"\nthe log of node {node.number} ends:\n{node.last_lines(15)}")
                self.tearDownClass()
                raise
        setattr(self, self._testMethodName, checked)
        faulthandler.dump_traceback_later(PROCEDURE_SECONDS, exit=True, file=sys.__stderr__)
        try:
            return super().run(result)
        finally:
            faulthandler.cancel_dump_traceback_later()


def restart(cluster: LivedInCluster, node: int, programs: pathlib.Path | None = None) -> None:
    """One turn of a rolling restart. The producers must get on while the node is down."""
    cluster.do("node", "drain", str(node))
    cluster.stop(node)
    cluster.await_progress()
    cluster.start(node, programs=programs)
    cluster.await_caught_up()


def add_node(cluster: LivedInCluster, number: int) -> None:
    """A new machine, or one with a new disk."""
    if "cluster.admit_new_nodes=true" not in cluster.settings:
        cluster.do("node", "add", str(number))
    seeds = [node for node in cluster.members.values() if node.runs()]
    if number not in cluster.members:
        cluster.members[number] = Node(number, cluster.folder / f"node-{number}", shift=number + cluster.offset)
    if not cluster.tls_dir(number).exists():
        cluster.cert("create", "--node", f"{number}=127.0.0.1")
    cluster.members[number].start(seeds, [*cluster.settings_of(number), "cluster.join=true"], within=ENDS_WITH_US)


def remove_node(cluster: LivedInCluster, number: int) -> None:
    """A node that runs. It exits by itself once it holds nothing."""
    cluster.do("node", "remove", str(number))
    node = cluster.members[number]
    if node.wait(PATIENCE) != 1 or "was removed from the cluster" not in node.last_lines(5):
        raise AssertionError(f"node {number} did not exit because of its removal: {node.last_lines(5)}")
    cluster.wipe(number)
    del cluster.members[number]


def copy_folder(source: pathlib.Path, target: pathlib.Path) -> None:
    shutil.rmtree(target, ignore_errors=True)
    target.parent.mkdir(exist_ok=True)
    subprocess.run(["cp", "-a", source, target], timeout=PATIENCE, check=True)


def back_up(cluster: LivedInCluster) -> None:
    """Stops all nodes, copies their folders, and starts them."""
    cluster.stop()
    for node in cluster.members.values():
        copy_folder(node.data, node.folder / "backup")
    cluster.start()


def restore(source: Cluster, target: Cluster, name: str) -> None:
    """Puts the backup of `source` into the folders of `target`, whose nodes do not run."""
    for number, node in target.members.items():
        copy_folder(source.members[number].folder / "backup", node.data)
        subprocess.run([BIN / "jangada-server", f"--set=data_dir={node.data}", f"--set=node.id={number}", "--restore",
                        name], stdout=subprocess.DEVNULL, timeout=PATIENCE, check=True)


def replica_counts(cluster: LivedInCluster) -> set[int]:
    """Of all partitions, the internal ones too."""
    return {len(partition["voters"]) for topic in cluster.json("topic", "list")["topics"]
            for partition in cluster.json("partition", "list", topic["topic"])["partitions"]}
