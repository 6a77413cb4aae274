"""`jangada produce --json` reads what `consume -o json` writes, byte for byte, and refuses what it would misread."""

import base64
import json
import subprocess
import time
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

EVERY_KIND: list[dict[str, Any]] = [
    {"key": "gone", "value": None},
    {"key": "", "value": ""},
    {"key": None, "value": "null"},
    {"key": "\ufeffsão 🛶", "value": 'two\r\nlines, "quotes", \\ \0 \u2028 '},
    *({"key_base64": "/w==", "value_base64": base64.b64encode(bytes(range(size))).decode()}
      for size in (254, 255, 256)),
    {"key": None, "value": "headers", "headers": [
        {"name": "z", "value": "1"}, {"name": "z", "value": ""}, {"name": "", "value": None},
        {"name": "\ufffd", "name_base64": "/w==", "value_base64": "gAA="}]},
]


def lines(*records: Any) -> bytes:
    return b"".join(json.dumps(record).encode() + b"\n" for record in records)


def aged(value: str, days: int) -> dict[str, Any]:
    return {"key": value, "value": value, "timestamp_ms": round((time.time() - days * 86_400) * 1000)}


class ProduceJsonTest(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(new_cluster(1))

    def create(self, *topics: str) -> None:
        for topic in topics:
            self.do("topic", "create", topic, "--partitions", "3", "--config", "retention.ms=-1")

    def copy(self, source: str, target: str) -> None:
        self.do("produce", target, "--json", data=self.do("consume", source, "-o", "json").encode())

    def test_a_copy_has_everything(self) -> None:
        self.create("source", "copy")
        records = [{"partition": partition, "offset": offset, "timestamp_ms": 1_600_000_000_000 - offset,
                    "headers": [], **record} for partition in (0, 2) for offset, record in enumerate(EVERY_KIND)]
        self.do("produce", "source", "--json", data=lines(*records))
        self.copy("source", "copy")
        self.assertEqual(self.records("copy"), records)

    def test_a_kafka_client_reads_in_the_copy_what_it_wrote(self) -> None:
        self.create("kafka", "kafka-copy")
        subprocess.run(self.kcat("-P", "-t", "kafka", "-p", "1", "-K:", "-Z", "-z", "gzip", "-H", "a=1", "-H", "b"),
                       input=b"k:\n:\xff\x00\n", timeout=PATIENCE, check=True)
        self.copy("kafka", "kafka-copy")
        source, copy = (self.run_kcat("-C", "-q", "-t", topic, "-p", "1", "-c", "2", "-f", "%T %K %S %h\n",
                                      "-X", "log_level=3")  # newer versions warn of kcat's own settings
                        for topic in ("kafka", "kafka-copy"))
        self.assertRegex(source, r"^\d+ 1 -1 a=1,b=NULL\n\d+ -1 2 ")
        self.assertEqual(copy, source)

    def test_a_wrong_line_ends_it_after_all_before_it_are_produced(self) -> None:
        self.create("cut")
        self.refused(2, "(produced the 2 records before it, and nothing after)", "produce", "cut", "--json",
                     data=b'\xef\xbb\xbf{"value": "a"}\r\n \r\n{"value": "b"}\n{"value": "c\n{"value": "d"}\n')
        self.assertEqual(sorted(record["value"] for record in self.records("cut")), ["a", "b"])

    def test_what_would_be_misread_is_refused(self) -> None:
        self.create("empty")
        for line, sentence in {
                b'{"key": "k"}': 'it has no "value"',
                b'{"value": "", "timestamp": 5}': 'a record has no field "timestamp"; use "timestamp_ms"',
                b'{"value": {"a": 1}}': '"value" must be a string or null',
                b'{"value": "", "value_base64": ""}': '"value" and "value_base64" exclude',
                b'{"value_base64": "QUJDR"}': '"value_base64" is not base64',
                b'{"value_base64": "Q=Q="}': '"value_base64" is not base64',
                b'{"value": "", "headers": {"a": "b"}}': '"headers" must be like',
                b'{"value": "", "headers": [{"value": "b"}]}': '"headers" must be like',
                b'{"value": "", "timestamp_ms": 1.5}': '"timestamp_ms" must be a 64-bit integer',
                b'{"value": "", "partition": 4294967296}': '"partition" is out of range',
                b'{"value": "\xe9"}': "it is not UTF-8",
                b'{"value": "a"}\0{"value": "b"}': "it is not one complete JSON object",
                b"[" * 100_000: "it is a list"}.items():
            self.refused(2, f"line 2: {sentence}", "produce", "empty", "--json", data=b"\n" + line)
        self.refused(2, "leave out --key", "produce", "empty", "--json", "--key", "k")
        self.assertEqual(self.records("empty"), [])

    def test_a_record_changes_its_partition_only_when_told_to(self) -> None:
        self.create("narrow")
        record = lines({"partition": 3, "key": "k", "value": "v"})
        produce = ("produce", "narrow", "--print-offsets")
        self.refused(3, "has no partition 3", *produce, "--json", data=record)
        by_key = self.do(*produce, "--key", "k", "--value", "v")[0]
        self.assertEqual(self.do(*produce, "--json", "--repartition", data=record)[0], by_key)
        other = "1" if by_key == "0" else "0"
        self.assertEqual(self.do(*produce, "--json", "--partition", other, data=record)[0], other)

    def test_a_line_that_retention_would_delete_is_refused_before_it_is_sent(self) -> None:
        data = lines(aged("young", 6), aged("old", 8), {"value": "new"})
        for number, (words, written) in enumerate([([], ["young"]), (["--transaction"], []), (["--at-offset=0"], [])]):
            topic = f"week-{number}"
            ran = self.jangada("produce", topic, "--create", "--json", *words, data=data)
            self.assertEqual((ran.returncode, ran.stdout), (5, b""), ran)
            self.assertRegex(ran.stderr.decode(), r"line 2: .* older than 7d; .*retention\.ms=-1.* --skip-expired")
            self.assertEqual([record["value"] for record in self.records(topic)], written)

    def test_such_lines_are_skipped_and_counted_on_request(self) -> None:
        data = lines(aged("oldest", 9), aged("young", 6), aged("old", 8), {"value": "new"})
        for number, words in enumerate([[], ["--transaction"], ["--at-offset=0"], ["--print-offsets"]]):
            topic = f"mature-{number}"
            self.refused(0, "skipped 2 records older than the 7d", "produce", topic, "--create", "--json",
                         "--skip-expired", *words, data=data)
            self.assertEqual([record["value"] for record in self.records(topic)], ["young", "new"])
        ran = self.jangada("produce", "mature-0", "--json", "--skip-expired", "-o", "json", data=data)
        self.assertEqual([json.loads(ran.stdout)[field] for field in ("sent", "skipped")], [2, 2])
        self.refused(2, "--skip-expired needs --json", "produce", "mature-0", "--skip-expired")

    def test_an_old_line_is_taken_where_the_topic_keeps_it(self) -> None:
        old = lines(aged("old", 8))
        for topic, setting in (("month", "retention.ms=30d"), ("keys", "cleanup.policy=compact")):
            self.do("topic", "create", topic, "--set", setting)
            self.do("produce", topic, "--json", "--skip-expired", data=old)
            self.assertEqual(len(self.records(topic)), 1)
        self.do("topic", "create", "stamps", "--set", "message.timestamp.type=LogAppendTime")
        self.refused(0, "has replaced the records' timestamps", "produce", "stamps", "--json", data=old)

    def test_a_user_who_cannot_see_the_retention_must_confirm_old_lines(self) -> None:
        with ClosedCluster(nodes=1) as cluster:
            alice = cluster.user("alice")
            cluster.run("topic", "create", "hers", "--set", "retention.ms=1d")
            cluster.allow(alice, "--producer", "--topic", "hers")
            words = ("produce", "hers", "--json", "--value", json.dumps(aged("old", 2)))
            refused = cluster.run_as(alice, *words)
            self.assertEqual((refused.returncode, cluster.run("consume", "hers")), (5, ""))
            self.assertIn("needs the right describe-configs", refused.stderr)
            self.assertEqual(cluster.run_as(alice, *words, "--yes").returncode, 0)
            cluster.allow(alice, "--operation", "describe-configs", "--topic", "hers")
            self.assertEqual(cluster.run_as(alice, *words).returncode, 5)
