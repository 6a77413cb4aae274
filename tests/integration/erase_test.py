"""Deleted means gone: after `jangada node erase` no file of any node holds a deleted record."""

import json
import re
import subprocess

from tests.integration.cluster_case import PATIENCE, new_cluster
from tests.integration.damage_case import ALL, DamageCase, lines


class EraseTest(DamageCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(3))

    def found(self, topic: str) -> set[int]:
        pattern = re.compile(topic.encode() + rb"-(\d{8})-")
        numbers: set[int] = set()
        for path in (path for node in ALL for path in self.cluster.members[node].data.rglob("*")):
            try:
                numbers.update(map(int, pattern.findall(path.read_bytes()) if path.name != "ballast" else []))
            except (IsADirectoryError, FileNotFoundError):
                continue
        return numbers

    def test_purged_and_trimmed_records_leave_all_files_to_the_record(self) -> None:
        kept = self.fill("kept", 200, 5000)
        self.fill("purged", 200, 5000)
        self.fill("small", 200, 30)
        self.fill("trashed", 10, 100)
        batched = lines("batched", 1000, 100)
        self.do("topic", "create", "batched", "--partitions", "1")
        self.do("produce", "batched", data=batched)
        self.do("wait", "--caught-up")
        for topic in ("purged", "small"):
            self.assertEqual(len(self.found(topic)), 200)
            self.do("topic", "delete", topic, "--purge", "--yes")
        self.do("topic", "delete", "trashed", "--yes")
        self.do("topic", "trim", "batched", "--before", "777", "--yes")
        self.assertTrue(all(node["erased"] for node in self.json("node", "erase")["nodes"]))
        self.assertEqual(self.found("purged") | self.found("small"), set())
        self.assertEqual(self.found("batched"), set(range(777, 1000)))
        erased = [node["erased_before_ms"] for node in self.json("status")["nodes"]]

        self.cluster.kill(*ALL)
        self.cluster.start(*ALL)
        rest = b"".join(batched.splitlines(keepends=True)[777:])
        self.assert_every_node_serves("batched", rest)
        self.assertTrue(self.run_kcat("-C", "-t", "batched", "-e", "-q").encode() == rest)
        self.assertTrue(self.do("consume", "kept").encode() == kept)
        self.do("topic", "undelete", "trashed")
        self.assertEqual(len(self.records("trashed")), 10)
        self.assertEqual(self.cluster.metric("jangada_erased_before_timestamp_seconds"),
                         sum(at // 1000 for at in erased))

    def test_the_rest_of_a_compressed_batch_is_read_as_before(self) -> None:
        data = lines("packed", 100, 100)
        codecs = ("gzip", "snappy", "lz4", "zstd")
        for codec in codecs:
            self.do("topic", "create", codec, "--partitions", "1")
            subprocess.run(self.kcat("-P", "-t", codec, "-z", codec, "-X", "linger.ms=200"), input=data,
                           timeout=PATIENCE, check=True)
            self.do("topic", "trim", codec, "--before", "33", "--yes")
        self.do("node", "erase")
        for codec in codecs:
            self.assertTrue(self.run_kcat("-C", "-t", codec, "-e", "-q", "-X", "check.crcs=true").encode()
                            == b"".join(data.splitlines(keepends=True)[33:]), codec)

    def test_the_values_of_a_deleted_key_leave_all_files(self) -> None:
        def produce(key: str, value: str | None) -> None:
            self.do("produce", "customers", "--json", data=json.dumps({"key": key, "value": value}).encode())

        self.do("topic", "create", "customers", "--partitions", "1", "--set", "cleanup.policy=compact")
        for number, key in enumerate(["17", "18", "18", "19"]):
            produce(key, f"address-{number:08}-")
        self.assertEqual(self.found("address"), {0, 1, 2, 3})
        produce("18", None)
        self.do("topic", "compact", "customers", "--wait")
        self.do("node", "erase")
        self.assertEqual(self.found("address"), {0, 3})

    def test_a_node_that_is_down_is_named(self) -> None:
        self.cluster.stop(3)
        self.refused(4, "may be left on node 3", "node", "erase", "--timeout", "3")
        self.do("node", "erase", "1", "2")
