"""Compacted topics as their users see them: what is left, what is refused, and what the tools show."""

import json
import random
import re
import signal
import subprocess
from typing import Any

from tests.fixture.local_cluster import BIN
from tests.fixture.releases import RELEASED
from tests.integration.cli_harness import Cli
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

Update = tuple[str, str | None]


def updates(count: int, keys: int) -> list[Update]:
    """Every tenth deletes its key. The last does not, for it stays whatever it is."""
    draw = random.Random(count)
    return [(f"key-{draw.randrange(keys)}", None if number % 10 == 5 else f"value-{number}-{'x' * 100}")
            for number in range(count)]


def lines_of(written: list[Update]) -> bytes:
    return "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in written).encode()


def last_of_each(written: list[Update]) -> list[tuple[int, str, str | None]]:
    """Offset, key and value, of a topic with one partition."""
    return sorted({key: (offset, key, value) for offset, (key, value) in enumerate(written)}.values())


class CompactionTest(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(new_cluster(3, "transactions.partitions=1"))

    def create(self, topic: str, *settings: str) -> None:
        """Node 1 leads it. No pass is due before somebody asks for one."""
        self.do("topic", "create", topic, "--assignment", "1,2,3", "--set", "cleanup.policy=compact",
                *(word for setting in settings for word in ("--set", setting)))

    def read(self, topic: str, *words: str) -> list[tuple[int, str, str | None]]:
        found = map(json.loads, self.do("consume", topic, "-o", "json", *words).splitlines())
        return [(record["offset"], record["key"], record["value"]) for record in found]

    def compaction(self, topic: str) -> Any:
        return self.json("topic", "describe", topic)["partitions"][0].get("compaction", {})

    def causes(self) -> dict[str, Any]:
        return {cause["kind"]: cause for cause in json.loads(self.jangada("status", "-o", "json").stdout)["causes"]}

    def compact_everywhere(self, topic: str) -> None:
        self.eventually(lambda: not self.json("topic", "compact", topic, "--wait")["absent_nodes"], "all to clean")

    def test_the_last_value_of_each_key_is_left_and_read_from_anywhere(self) -> None:
        self.create("state")
        written = updates(5000, keys=1000)
        self.do("produce", "state", "--json", data=lines_of(written))
        left = last_of_each(written)
        present = [one for one in left if one[2] is not None]
        self.assertEqual(self.read("state", "--latest"), present)
        self.assertEqual(sorted(self.read("state", "--latest", "--max-memory", "128KiB")), present)
        self.eventually(lambda: self.compaction("state").get("dirty_bytes", 0) > 400_000, "the dirty bytes")

        self.compact_everywhere("state")
        self.assertEqual(self.read("state"), left)
        self.assertEqual(self.do("consume", "state", "--latest"),
                         "".join(f"{key}\t{value}\n" for _, key, value in present))
        holes = sorted(set(range(len(written))) - {one[0] for one in left})
        start, end = holes[len(holes) // 2], holes[-1]
        self.assertEqual(self.read("state", "--from", str(start), "--until", str(end)),
                         [one for one in left if start <= one[0] < end])
        self.assertEqual(self.run_kcat("-C", "-t", "state", "-e", "-q", "-o", str(start), "-f", "%o ").split(),
                         [str(one[0]) for one in left if one[0] >= start])
        self.do("group", "reset-offsets", "readers", "state", "--to", str(end))
        self.assertIsNotNone(self.json("group", "describe", "readers")["partitions"][0]["lag_seconds"])
        self.assertEqual(self.read("state", "--group", "readers"), [one for one in left if one[0] >= end])
        self.assertEqual(self.json("group", "describe", "readers")["lag_records"], 0)

        self.eventually(lambda: self.compaction("state").get("dirty_bytes") == 0, "no dirty bytes")
        removed = len(written) - len(left)
        self.assertEqual(self.compaction("state")["last_pass"]["removed_records"], removed)
        self.assertGreaterEqual(self.cluster.metric("jangada_compaction_removed_records_total"), removed)
        if RELEASED:
            older = subprocess.run([*self.cluster.command(1, RELEASED), "consume", "state"], capture_output=True,
                                   text=True, timeout=PATIENCE, check=False)
            self.assertEqual((older.returncode, older.stdout), (0, self.do("consume", "state")), older.stderr)

    def test_an_aborted_record_supersedes_nothing(self) -> None:
        self.create("paid")
        self.do("produce", "paid", "--key", "k", "--value", "committed")
        aborted = lines_of([("k", "aborted")] * 20_000) + b"no record\n"
        self.assertEqual(self.jangada("produce", "paid", "--transaction", "--json", data=aborted).returncode, 2)
        self.eventually(lambda: not self.json("transaction", "list")["transactions"], "the abort")
        self.assertEqual(self.do("consume", "paid", "--latest"), "k\tcommitted\n")
        self.compact_everywhere("paid")
        self.assertEqual(self.do("consume", "paid", "--isolation", "read-uncommitted"), "committed\n")

    def test_a_node_that_is_away_is_named_and_tombstones_stay_until_it_has_cleaned(self) -> None:
        self.create("users", "delete.retention.ms=0")
        self.do("produce", "users", "--json", data=lines_of([("gone", "old"), ("kept", "old")]))
        self.do("wait", "--caught-up")
        self.cluster.stop(3)
        self.addCleanup(self.cluster.start, 3)
        self.do("produce", "users", "--json", data=lines_of([("gone", None), ("kept", "new")]))
        self.eventually(lambda: "except on node 3, which is down" in self.do("topic", "compact", "users", "--wait"),
                        "node 3 alone to be away")
        self.assertEqual(self.read("users"), [(2, "gone", None), (3, "kept", "new")])
        self.eventually(lambda: self.causes().get("compaction_held_back", {}).get("nodes") == [3], "the notice")
        self.cluster.start(3)
        self.eventually(lambda: self.read("users") == [(3, "kept", "new")], "the tombstone to go")
        self.eventually(lambda: "compaction_held_back" not in self.causes(), "the notice to go")

    def test_what_does_not_go_with_compaction_is_refused(self) -> None:
        self.create("keyed")
        self.do("topic", "create", "plain")
        self.refused(2, "key", "produce", "keyed", "--value", "without a key")
        self.refused(5, "compact", "topic", "trim", "keyed", "--before", "end")
        self.refused(5, "--set cleanup.policy=compact", "topic", "compact", "plain")
        self.refused(3, "keyed", "topic", "compact", "keyet")
        self.refused(2, "from 0 to 1", "topic", "alter", "keyed", "--set", "min.cleanable.dirty.ratio=2")
        self.refused(2, "must not be greater", "topic", "alter", "keyed", "--set", "min.compaction.lag.ms=2h",
                     "--set", "max.compaction.lag.ms=1h")
        self.refused(2, "--latest excludes", "consume", "keyed", "--latest", "--follow")
        self.refused(2, "--max-memory", "consume", "keyed", "--latest", "--max-memory", "much")

    def test_waiting_ends_when_another_topic_takes_the_name(self) -> None:
        self.create("brief")
        self.do("produce", "brief", "--json", data=lines_of(updates(20_000, keys=30)))
        self.do("config", "set", "compaction.max_bytes_per_second=100000")
        self.addCleanup(self.do, "config", "unset", "compaction.max_bytes_per_second")
        waiting = subprocess.Popen([BIN / "jangada", "-b", self.cluster.address(1), "topic", "compact", "brief",
                                    "--wait", "--timeout", "60"], stderr=subprocess.PIPE, text=True)
        self.addCleanup(waiting.kill)
        self.eventually(lambda: self.compaction("brief").get("clean_point"), "the pass to be due")
        waiting.send_signal(signal.SIGSTOP)  # so that it never sees the name without a topic
        self.do("topic", "delete", "brief", "-y")
        self.create("brief")
        waiting.send_signal(signal.SIGCONT)
        self.assertIn("brief", waiting.communicate(timeout=PATIENCE)[1])
        self.assertEqual(waiting.returncode, 3)

    def test_a_partition_without_a_leader_is_explained(self) -> None:
        self.do("topic", "create", "lonely", "--assignment", "3", "--set", "cleanup.policy=compact")
        self.addCleanup(self.do, "topic", "delete", "lonely", "-y")
        self.cluster.stop(3)
        self.addCleanup(self.cluster.start, 3)
        self.eventually(lambda: b"no leader" in self.jangada("topic", "compact", "lonely", "--timeout", "1").stderr,
                        "the advice")

    def test_any_node_compacts_all_partitions_and_a_terminal_shows_a_bar(self) -> None:
        self.do("topic", "create", "spread", "--partitions", "3")
        written = updates(300, keys=30)
        self.do("produce", "spread", "--json", data=lines_of(written))
        self.do("topic", "alter", "spread", "--set", "cleanup.policy=compact", "--yes", node=2)
        ran = Cli(self.cluster.address(3)).on_a_terminal("topic", "compact", "spread", "--wait", "--timeout", "60")
        self.assertEqual(ran.code, 0, ran)
        self.assertRegex(ran.out, re.compile(r"\[[#.]{30}\] \d+% .*compacted 3 partitions of spread", re.DOTALL))
        self.compact_everywhere("spread")
        self.assertCountEqual([one[1:] for one in self.read("spread")], dict(written).items())
