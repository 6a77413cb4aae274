"""The data of 2c728e0, the first release with queues and a bucket: its folders open, and its bucket alone restores.

`released/2c728e0` has the folders of three nodes at feature level 13, and their bucket in format 1. They hold the same
kinds of data as 756f17e's (upgrade_test.py), a queue with accepted, dead, delayed and waiting records, and a topic
whose records only the bucket holds. `fingerprint.txt` has the lines that `fingerprint` computes.

These tests do not depend on the date. No topic has a retention by age, and the nodes run with AGELESS. The queue's
delayed record comes due one day, so only the sum of its unfinished records is compared. Sweeps delete more of the
bucket as it ages, so both tests compare once more after an erasure, which deletes all that any sweep could.
"""

import lzma
import subprocess
import unittest

from tests.fixture.backups import BucketCluster, await_upload
from tests.fixture.releases import NEWEST_LEVEL, feature_level
from tests.fixture.s3_stand_in import StandIn
from tests.integration.cli_harness import Cli
from tests.integration.upgrade_test import AGELESS, DATA, PATIENCE, FingerprintTest, digest

RELEASE = DATA / "2c728e0"
RELEASE_LEVEL = 13
PREFIX = "logs"
SETTINGS = [*AGELESS, "object_storage.interval_ms=200"]


class ReleasedBucketTest(FingerprintTest):
    cluster: BucketCluster

    def setUp(self) -> None:
        super().setUp()
        self.expected = (RELEASE / "fingerprint.txt").read_text().splitlines()
        self.bucket = self.enterContext(StandIn())
        self.unpack("bucket")
        for path in (self.folder / PREFIX).rglob("*"):
            if path.is_file():
                self.bucket.write(str(path.relative_to(self.folder)), path.read_bytes())

    def unpack(self, name: str) -> None:
        subprocess.run(["tar", "--extract", "--no-same-owner"], cwd=self.folder, timeout=60, check=True,
                       input=lzma.decompress((RELEASE / f"{name}.tar.xz").read_bytes()))

    def start(self, nodes: int) -> None:
        self.cluster = BucketCluster(self.bucket.for_nodes(PREFIX), nodes, SETTINGS, self.folder)
        self.addCleanup(self.cluster.stop)
        self.cli = Cli(self.cluster.addresses())
        self.cluster.start()
        self.do("wait", "--caught-up", "--timeout", PATIENCE)

    def sorted_records(self, topic: str) -> bytes:
        printed = subprocess.run(["kcat", "-b", self.cluster.addresses("kafka"), "-C", "-t", topic, "-o", "beginning",
                                  "-e", "-q", "-f", r"%p %o %T %k %h %s\n", "-Xfetch.wait.max.ms=10"],
                                 stdout=subprocess.PIPE, timeout=90, check=True).stdout
        return b"".join(sorted(printed.splitlines(keepends=True)))

    def fingerprint(self) -> list[str]:
        partitions = self.cluster.json("queue", "describe", "doers")["partitions"]
        unfinished = sum(one["waiting"] + one["delayed"] + one["in_flight"] for one in partitions)
        return [*super().fingerprint(),
                *(f"{topic} {digest(self.sorted_records(topic))}" for topic in ("jobs", "dead", "cold")),
                f"doers unfinished {unfinished} dead {sum(one['dead'] for one in partitions)}"]

    def check_after_an_erasure_and_a_crash(self) -> None:
        """The crash also empties the cache of chunks."""
        await_upload(self.cluster.json)
        self.cluster.do("bucket", "erase")
        self.cluster.kill(*self.cluster.members)
        self.cluster.start()
        self.do("wait", "--caught-up", "--timeout", PATIENCE)
        self.assertEqual(feature_level(self.cluster), NEWEST_LEVEL)
        self.assertEqual(self.fingerprint(), self.expected)
        self.assertEqual(self.cluster.json("bucket", "verify")["faults"], [])

    def test_the_folders_open_and_continue_their_backup(self) -> None:
        self.unpack("cluster")
        self.start(nodes=3)
        self.assertEqual(feature_level(self.cluster), RELEASE_LEVEL)
        self.assertEqual(self.fingerprint(), self.expected)
        if RELEASE_LEVEL < NEWEST_LEVEL:
            self.wait_for_upgrade(RELEASE_LEVEL)
            self.do("cluster", "finalize-upgrade")
        self.do("transaction", "abort", "left-open", "--yes")  # an erasure waits for it
        self.check_after_an_erasure_and_a_crash()

    def test_the_bucket_alone_restores(self) -> None:
        self.start(nodes=1)
        plan = self.cluster.plan()
        self.assertEqual([one for topic in plan["topics"] for one in topic["partitions"] if one["missing"]], [])
        self.assertRegex(" ".join(plan["tears"]), "earlier release.*may be torn")
        self.assertFalse(self.cluster.apply()["rehearsal"])
        self.assertEqual(self.fingerprint(), self.expected)
        self.check_after_an_erasure_and_a_crash()


if __name__ == "__main__":
    unittest.main()
