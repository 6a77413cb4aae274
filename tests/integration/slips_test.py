"""A slip loses no data without a word: settings that delete ask first, a group that missed records is shown so, and
`produce` fits its batches to the topic and leaves no gap."""

import json
import os

from tests.integration.cli_harness import Cli
from tests.integration.cluster_case import ClusterCase, new_cluster


def lines(values: list[str]) -> bytes:
    return "".join(value + "\n" for value in values).encode()


class SlipsTest(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(new_cluster(1))

    def topic(self, name: str, records: int, *settings: str) -> None:
        self.do("topic", "create", name, *(word for setting in settings for word in ("--config", setting)))
        self.do("produce", name, data=lines(["x" * 1000] * records))

    def values(self, topic: str) -> list[str]:
        return [record["value"] for record in self.records(topic)]

    def declined(self, *words: str) -> str:
        """The question, to which the answer is no; empty if the command ran without one."""
        ran = Cli(self.cluster.address(1)).on_a_terminal(*words, typed=b"n\n")
        self.assertEqual(ran.code, 5 if "[y/N]" in ran.out else 0, ran)
        return str(ran.out) if ran.code else ""

    def test_the_name_of_a_format_in_place_of_a_pattern_gets_a_hint(self) -> None:
        self.topic("formats", 2)
        ran = self.jangada("consume", "formats", "--format", "json")
        self.assertEqual((ran.returncode, ran.stdout, ran.stderr.count(b"use -o json")), (0, b"jsonjson", 1))
        self.assertEqual(self.do("consume", "formats", "--format", "x"), "xx")
        self.assertEqual(self.do("consume", "formats", "--format", "json%o"), "json0json1")

    def test_describe_shows_the_retention_in_effect(self) -> None:
        week = 604_800_000
        for name, settings, text, limits in (
                ("by-default", [], "the last 7d (retention.ms is the default)", (week, -1)),
                ("by-both", ["retention.ms=2d", "retention.bytes=512"], "the last 2d and 512 B a partition",
                 (172_800_000, 512)),
                ("by-neither", ["retention.ms=-1", "retention.bytes=-5"], "no limit of age or size", (-1, -1)),
                ("by-key", ["retention.ms=2d", "cleanup.policy=compact"], "no limit of age or size", (-1, -1))):
            self.topic(name, 0, *settings)
            self.assertIn(f"\nretention   {text}\n", self.do("topic", "describe", name))
            described = self.json("topic", "describe", name)
            self.assertEqual((described["retention_ms"], described["retention_bytes"]), limits)
        self.do("mirror", "demote", "--topics", "by-default", "--yes")
        self.assertIn("as at the source; after a promotion, the last 7d", self.do("topic", "describe", "by-default"))
        self.assertIsNone(self.json("topic", "describe", "by-default")["retention_ms"])

    def test_a_setting_that_deletes_records_says_how_many_and_asks(self) -> None:
        self.topic("events", 100, "retention.ms=30d")
        alter = ("topic", "alter", "events", "--set")
        self.assertIn("the last 7ms, and delete about 100 of its 100 records", self.declined(*alter, "retention.ms=7"))
        self.assertRegex(self.declined(*alter, "retention.bytes=50kB"), r"about 5\d of its 100 records")
        self.assertIn("delete 40 records of", self.declined("topic", "trim", "events", "--before", "40"))
        self.assertIn("with its 100 records", self.declined("topic", "delete", "events"))
        self.assertEqual(self.declined(*alter, "retention.ms=7d", "--set", "retention.bytes=1GiB"), "")
        self.assertEqual(self.json("topic", "describe", "events")["configs"],
                         {"retention.ms": "604800000", "retention.bytes": "1073741824"})
        self.do(*alter, "retention.ms=7", "--yes")

    def test_a_default_or_a_policy_that_deletes_records_asks_too(self) -> None:
        self.topic("archive", 0, "retention.ms=-1")
        self.do("produce", "archive", "--json", data=lines([json.dumps({"value": "old", "timestamp_ms": 1000})]))
        self.do("produce", "archive", "--value", "new")
        alter = ("topic", "alter", "archive")
        self.assertIn("about 1 of its 2 records", self.declined(*alter, "--reset", "retention.ms"))
        compact = (*alter, "--reset", "retention.ms", "--set", "cleanup.policy=compact")
        self.assertIn("keep only the last of its 2 records for each key", self.declined(*compact))
        self.do(*compact, "--yes")
        self.assertIn("about 1 of its 2 records", self.declined(*alter, "--reset", "cleanup.policy"))

    def test_an_option_that_erases_the_trash_or_offsets_asks(self) -> None:
        self.topic("deleted", 1)
        self.do("group", "reset-offsets", "idle", "deleted", "--to", "end")
        self.do("topic", "delete", "deleted")
        self.assertEqual(self.declined("config", "set", "trash.retention_ms=7d"), "")
        self.assertEqual(self.json("topic", "trash")["retention_ms"], 604_800_000)
        self.assertIn("This erases 1 deleted topic", self.declined("config", "set", "trash.retention_ms=7"))
        self.assertIn("may erase 1 deleted topic", self.declined("config", "unset", "trash.retention_ms"))
        self.assertIn("may erase 1 deleted topic", self.declined("config", "set", "trash.min_free_bytes=900TiB"))
        self.assertIn("may erase the offsets", self.declined("config", "set", "groups.offsets_retention_minutes=7"))

    def test_a_group_whose_unread_records_were_deleted_is_shown_so(self) -> None:
        self.topic("orders", 10)
        self.do("group", "reset-offsets", "billing", "orders", "--to", "3")
        self.do("topic", "trim", "orders", "--before", "end", "--yes")
        described = self.json("group", "describe", "billing")
        self.assertEqual((described["missed_records"], described["partitions"][0]["missed_records"]), (7, 7))
        self.assertIn(("billing", 7), [(one["group"], one["missed_records"])
                                       for one in self.json("group", "list")["groups"]])
        for words in (("list",), ("describe", "billing")):
            self.assertRegex(self.jangada("group", *words).stdout.decode(), r"MISSED\n.* 7\n")
        self.eventually(lambda: "by group billing (7 records)" in self.do("status"), "the cause")
        self.assertIn('jangada_group_missed_records{group="billing"} 7', self.metrics())
        self.await_log('read them id="billing" records=7')
        self.do("group", "reset-offsets", "billing", "orders", "--to", "beginning")
        self.assertNotIn("MISSED", self.do("group", "list"))

    def test_produce_fits_its_batches_and_stops_before_a_record_that_cannot_fit(self) -> None:
        self.topic("small", 0, "max.message.bytes=2kB")
        fitting = [os.urandom(100).hex() for _ in range(100)] + ["compressible " * 1000, "last"]
        self.refused(5, "line 103: the record does not fit", "produce", "small",
                     data=lines([*fitting, os.urandom(4000).hex(), "later"]))
        self.assertEqual(self.values("small"), fitting)

    def test_produce_writes_nothing_behind_a_line_that_the_node_refuses(self) -> None:
        self.topic("timely", 0, "max.message.bytes=200")  # a batch for each record
        records: list[dict[str, object]] = [{"value": f"{number:0100}"} for number in range(40)]
        records[4]["timestamp_ms"] = 1 << 60
        ran = self.jangada("produce", "timely", "--json", data=lines([json.dumps(record) for record in records]))
        self.assertRegex(ran.stderr.decode(), "stopped at line 5; 4 of .*, all before that line and none after it")
        self.assertEqual([int(value) for value in self.values("timely")], [0, 1, 2, 3])
