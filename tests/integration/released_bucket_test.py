"""The data of the releases that have a bucket: their folders open, and each bucket alone restores.

`released/COMMIT` has the folders of three nodes, their bucket, and in `fingerprint.txt` the lines that `fingerprint`
computes.

2c728e0  Feature level 13, objects of format 1. The same kinds of data as 756f17e's (upgrade_test.py), a queue with
         accepted, dead, delayed and waiting records, and a topic whose records only the bucket holds.
a23fb6e  Feature level 15, tails with stamps. Also a mirror with a group's copied offset, and a promoted topic.
2736f31  Feature level 16. Also a mirror that keeps records which its source has lost.
bd2a845  Feature level 17. Also a mirror whose source has diverged.

These tests do not depend on the date. No topic has a retention by age, and the nodes run with AGELESS. The queue's
delayed record comes due one day, so only the sum of its unfinished records is compared. Sweeps delete more of the
bucket as it ages, so the tests compare once more after an erasure, which deletes all that any sweep could.
"""

import json
import lzma
import pathlib
import subprocess

from tests.fixture.backups import BucketCluster, await_upload
from tests.fixture.releases import FLOOR_LEVEL, NEWEST_LEVEL, feature_level
from tests.fixture.s3_stand_in import StandIn
from tests.integration.cli_harness import Cli
from tests.integration.upgrade_test import AGELESS, DATA, PATIENCE, FingerprintTest, digest

PREFIX = "logs"
SETTINGS = [*AGELESS, "object_storage.interval_ms=200"]


class ReleasedBucketTest(FingerprintTest):
    cluster: BucketCluster
    data: pathlib.Path

    def setUp(self) -> None:
        super().setUp()
        self.expected = (self.data / "fingerprint.txt").read_text().splitlines()
        self.bucket = self.enterContext(StandIn())
        self.unpack("bucket")
        for path in (self.folder / PREFIX).rglob("*"):
            if path.is_file():
                self.bucket.write(str(path.relative_to(self.folder)), path.read_bytes())

    def unpack(self, name: str) -> None:
        subprocess.run(["tar", "--extract", "--no-same-owner"], cwd=self.folder, timeout=60, check=True,
                       input=lzma.decompress((self.data / f"{name}.tar.xz").read_bytes()))

    def start(self, nodes: int, killed_first: bool = False) -> None:
        self.cluster = BucketCluster(self.bucket.for_nodes(PREFIX), nodes, SETTINGS, self.folder)
        self.addCleanup(self.cluster.stop)
        self.cli = Cli(self.cluster.addresses())
        if killed_first:
            self.kill_during_the_first_start()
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

    def check_folders(self) -> None:
        self.unpack("cluster")
        self.start(nodes=3)
        self.assertEqual(feature_level(self.cluster), FLOOR_LEVEL)
        self.assertEqual(self.fingerprint(), self.expected)
        if FLOOR_LEVEL < NEWEST_LEVEL:
            self.wait_for_upgrade()
            self.do("cluster", "finalize-upgrade")
        self.do("transaction", "abort", "left-open", "--yes")  # an erasure waits for it
        self.check_after_an_erasure_and_a_crash()

    def check_folders_after_kills(self) -> None:
        self.unpack("cluster")
        self.start(nodes=3, killed_first=True)
        self.assertEqual(self.fingerprint(), self.expected)

    def check_restore(self) -> list[str]:
        """Returns the plan's warnings about torn transactions."""
        self.start(nodes=1)
        plan = self.cluster.plan()
        self.assertEqual([one for topic in plan["topics"] for one in topic["partitions"] if one["missing"]], [])
        self.assertFalse(self.cluster.apply()["rehearsal"])
        self.assertEqual(self.fingerprint(), self.expected)
        self.check_after_an_erasure_and_a_crash()
        return list(plan["tears"])


class Level13DataTest(ReleasedBucketTest):
    data = DATA / "2c728e0"

    def test_the_folders_open_and_continue_their_backup(self) -> None:
        self.check_folders()

    def test_the_folders_open_after_kills_during_the_first_start(self) -> None:
        self.check_folders_after_kills()

    def test_the_bucket_alone_restores(self) -> None:
        tears = self.check_restore()
        self.assertRegex(" ".join(tears), "earlier release.*may be torn")


class Level15DataTest(ReleasedBucketTest):
    data = DATA / "a23fb6e"

    def fingerprint(self) -> list[str]:
        produced = self.cluster.attempt("produce", "standby", "--value", "refused")
        is_refused = produced.returncode != 0 and "is a mirror" in produced.stderr
        return [*super().fingerprint(),
                *(f"{topic} {digest(self.sorted_records(topic))}" for topic in ("moved", "standby")),
                f"copied {self.offsets('copied')}",
                "standby refuses producers" if is_refused else f"standby answers {produced}"]

    def check_promoted_topics_take_records(self) -> None:
        """The release has promoted `moved`, and today's program promotes `standby`."""
        self.cluster.do("mirror", "promote", "--topics", "standby", "--source-lost")
        for topic in ("moved", "standby"):
            before = self.cluster.do("consume", topic, "--partition", 0)
            self.cluster.do("produce", topic, "--partition", 0, "--key", "new", "--value", "new")
            self.assertEqual(self.cluster.do("consume", topic, "--partition", 0), before + "new\n")

    def test_the_folders_open_and_continue_their_backup(self) -> None:
        self.check_folders()
        self.check_promoted_topics_take_records()

    def test_the_folders_open_after_kills_during_the_first_start(self) -> None:
        self.check_folders_after_kills()

    def test_the_bucket_alone_restores(self) -> None:
        tears = self.check_restore()
        # The topic `gone` is in the trash, which expires by the date.
        self.assertEqual([one for one in tears if "the partitions gone/0 may be torn" not in one], [])
        self.check_promoted_topics_take_records()


class Level16DataTest(Level15DataTest):
    data = DATA / "2736f31"
    is_restored = False

    def fingerprint(self) -> list[str]:
        lines = [*super().fingerprint(), f"kept {digest(self.cluster.do('consume', 'kept').encode())}"]
        if self.is_restored:
            return lines
        ends = {one["kept_end"] for one in self.cluster.json("mirror", "status")["partitions"]} - {None}
        return [*lines, "the mirror remembers: " + " ".join(f'"kept_end":{end}' for end in sorted(ends))]

    def check_restore(self) -> list[str]:
        """A restored mirror has the records that it kept, and has forgotten which they are."""
        self.is_restored = True
        self.expected = [line for line in self.expected if not line.startswith("the mirror remembers")]
        return super().check_restore()


class Level17DataTest(Level16DataTest):
    data = DATA / "bd2a845"

    def fingerprint(self) -> list[str]:
        lines = [*super().fingerprint(), f"forked {digest(self.cluster.do('consume', 'forked').encode())}"]
        if self.is_restored:
            return lines
        has_diverged = "diverged" in json.dumps(self.cluster.json("mirror", "status"))
        return [*lines, f"the mirror remembers that its source has diverged: {'yes' if has_diverged else 'no'}"]
