"""What the tests of damaged data share: topics whose records can be found in the files, and flipped bits."""

import collections
import pathlib
import re
import shutil
import subprocess

from tests.integration.cluster_case import PATIENCE, ClusterCase

ALL = (1, 2, 3)


def lines(name: str, count: int, size: int) -> bytes:
    return b"".join((b"%s-%08d-" % (name.encode(), number)).ljust(size, b"x") + b"\n" for number in range(count))


class DamageCase(ClusterCase):
    def fill(self, topic: str, count: int, size: int) -> bytes:
        """Each record is a batch of its own."""
        data = lines(topic, count, size)
        self.do("topic", "create", topic, "--partitions", "1", "--config", "retention.ms=-1")
        subprocess.run(self.kcat("-P", "-t", topic, "-X", "batch.num.messages=1", "-X", "enable.idempotence=true"),
                       input=data, timeout=PATIENCE, check=True)
        return data

    def stop_with_all_in_files(self) -> None:
        """A stop writes the newest rows into tables. Their parity goes, so that a bit counts as damage beyond it."""
        self.do("wait", "--caught-up")
        self.cluster.stop()
        self.remove_parity()

    def remove_parity(self) -> None:
        for node in self.cluster.members.values():
            shutil.rmtree(node.data / "log/db/parity")

    def places(self, node: int, topic: str, unbroken: int = 0) -> dict[int, tuple[pathlib.Path, int]]:
        """The file and the position of each record of which so many bytes lie together. Where RocksDB has a record,
        its copy in a segment is never read."""
        pattern = re.compile(topic.encode() + rb"-(\d{8})-(?=x{%d})" % unbroken)
        return {int(found[1]): (path, found.end())
                for suffix in ("seg", "blob", "sst")
                for path in sorted(self.cluster.members[node].data.rglob(f"*.{suffix}"))
                for found in pattern.finditer(path.read_bytes())}

    @staticmethod
    def flip(path: pathlib.Path, position: int, bit: int = 0) -> None:
        with open(path, "r+b") as file:
            file.seek(position)
            byte = file.read(1)[0]
            file.seek(position)
            file.write(bytes([byte ^ (1 << bit)]))

    def scrub(self) -> collections.Counter[str]:
        total: collections.Counter[str] = collections.Counter()
        for node in self.json("node", "scrub")["nodes"]:
            total.update(node)
        return total

    def assert_every_node_serves(self, topic: str, data: bytes) -> None:
        for node in ALL:
            self.eventually(lambda node=node: self.jangada("partition", "transfer-leader", topic, "0", str(node))
                            .returncode == 0, f"node {node} as the leader")
            self.assertTrue(self.do("consume", topic).encode() == data, f"node {node} serves {topic}")
