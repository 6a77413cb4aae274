"""arm64 and x86-64 programs read each other's data folders, and form one cluster. scripts/arm64.sh runs this file.

JANGADA_BIN names the x86-64 programs, and JANGADA_ARM64 a folder whose programs run those of arm64.
"""

import json
import os
import pathlib
import random
import unittest

from tests.integration.traffic import await_progress, named_traffic
from tests.packages.support import BIN, ClosedCluster, Cluster, run

ARM64 = pathlib.Path(os.environ["JANGADA_ARM64"])
CODECS = ("none", "gzip", "lz4", "zstd")
# A char is signed on one and unsigned on the other, so hashes see bytes above 127.
KEYS = [f"chave-{'ç' * number}-日本" for number in range(12)]
GROUP = "razão"


class DataFolderTest(unittest.TestCase):
    """One node, which has no peer to repair what it cannot read."""

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(nodes=1))
        self.cluster.stop()
        self.cluster.wipe(1)
        self.written: list[str] = []

    def do(self, programs: pathlib.Path, *words: str, lines: list[str] | None = None) -> list[str]:
        return run(*self.cluster.command(programs=programs), *words, "--timeout", "60s",
                   input="".join(f"{line}\n" for line in lines or ())).splitlines()

    def write(self, programs: pathlib.Path) -> None:
        for codec in CODECS:
            noise = random.Random(len(self.written))
            lines = [f"{key}\t{noise.randbytes(3 ** size).hex()}" for size, key in enumerate(KEYS)]
            self.do(programs, "produce", "events", "--key-separator", "\t", "--compression", codec,
                    *(["--transaction"] if codec == "zstd" else []), lines=lines)
            self.written += lines

    def check(self, programs: pathlib.Path) -> None:
        rows = [line.split("\t", 1) for line in self.do(programs, "consume", "events", "--format", r"%p\t%k\t%v\n")]
        self.assertTrue(sorted(record for _, record in rows) == sorted(self.written), "other records came back")
        self.assertEqual(len({(partition, record.split()[0]) for partition, record in rows}), len(KEYS),
                         "a key is in two partitions")

    def committed(self, programs: pathlib.Path) -> list[int]:
        group = json.loads("".join(self.do(programs, "group", "describe", GROUP, "-o", "json")))
        return [row["committed"] for row in group["partitions"]]

    def hand_over(self, first: pathlib.Path, second: pathlib.Path) -> None:
        self.cluster.start(programs=first)
        self.do(first, "topic", "create", "events", "--partitions", "5")
        self.write(first)
        self.do(first, "consume", "events", "--group", GROUP)
        committed = self.committed(first)
        self.assertGreaterEqual(sum(committed), len(self.written))
        for end, programs in ((self.cluster.kill, second), (self.cluster.stop, first)):
            end(1)
            self.cluster.start(programs=programs)
            self.write(programs)
            for reader in (first, second):
                self.check(reader)
            self.assertEqual(self.committed(programs), committed)
        self.assertNotRegex(self.cluster.members[1].log.read_text(), r"(?m)^\S+ error |damage")

    def test_a_folder_of_x86_64_opens_on_arm64_and_again_where_it_came_from(self) -> None:
        self.hand_over(BIN, ARM64)

    def test_a_folder_of_arm64_opens_on_x86_64_and_again_where_it_came_from(self) -> None:
        self.hand_over(ARM64, BIN)


class MixedClusterTest(unittest.TestCase):
    def test_both_apis_are_served_over_tls_by_majorities_of_both_kinds(self) -> None:
        cluster = self.enterContext(ClosedCluster())
        cluster.restart(1, ARM64)
        traffic = [self.enterContext(one) for one in named_traffic(cluster)]
        await_progress(traffic)
        # Two nodes of different kinds commit; the third returns as the other kind, and catches up.
        for node, programs in ((3, ARM64), (1, BIN), (2, ARM64)):
            cluster.kill(node)
            await_progress(traffic)
            cluster.start(node, programs=programs)
            cluster.run("wait", "--caught-up", "--timeout", "120s", timeout=150)
        for one in traffic:
            one.finish()
        for one in traffic:
            one.check_stored()


if __name__ == "__main__":
    unittest.main()
