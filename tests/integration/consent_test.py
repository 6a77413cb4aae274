"""Without a terminal, a command that would lose records needs --yes, and any other goes on without it."""

import json
import subprocess
import time
from typing import Any

from tests.integration.cluster_case import ClusterCase, new_cluster

RECORDS = 10


class ConsentTest(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(new_cluster(1, "shards=1", "groups.initial_rebalance_delay_ms=0"))

    def topic(self, name: str) -> None:
        self.do("produce", name, "--create", "--key", "k", data=b"record\n" * RECORDS)

    def needs_yes(self, *words: str) -> None:
        self.refused(5, "give --yes", *words, data=b"y\n")  # what a pipe says is no answer

    def committed(self, group: str) -> Any:
        return self.json("group", "describe", group)["partitions"][0]["committed"]

    def test_records_are_not_deleted(self) -> None:
        self.topic("kept")
        for setting in ("retention.ms=30", "retention.bytes=1", "cleanup.policy=compact"):
            self.needs_yes("topic", "alter", "kept", "--set", setting, "--partitions", "2")
        self.needs_yes("topic", "trim", "kept", "--before", "end")
        self.needs_yes("topic", "delete", "kept", "--purge")
        described = self.json("topic", "describe", "kept")
        self.assertEqual((described["configs"], len(described["partitions"])), ({}, 1))
        self.assertEqual(len(self.records("kept")), RECORDS)
        self.do("topic", "trim", "kept", "--before", "4", "--yes")
        self.assertEqual(len(self.records("kept")), RECORDS - 4)

    def test_the_same_commands_go_on_where_they_delete_nothing(self) -> None:
        self.topic("young")
        self.do("topic", "alter", "young", "--set", "retention.ms=1d", "--set", "retention.bytes=1GiB")
        self.do("topic", "trim", "young", "--before", "1h")
        self.do("topic", "create", "empty")
        self.do("topic", "alter", "empty", "--set", "retention.ms=30", "--set", "cleanup.policy=compact,delete")
        self.do("topic", "delete", "empty", "--purge")
        self.refused(3, "there is no topic", "topic", "delete", "empty", "--purge")

    def test_the_retention_is_not_shortened_under_a_delayed_job(self) -> None:
        self.do("topic", "create", "reminders")
        self.do("queue", "create", "reminding", "reminders")
        due_ms = round((time.time() + 3 * 86_400) * 1000)
        self.do("produce", "reminders", "--value", "later", "--header", f"jangada-deliver-at={due_ms}")
        # The job counts as waiting until a worker has asked for it.
        self.refused(5, "1 waiting or delayed job", "topic", "alter", "reminders", "--set", "retention.ms=1d")
        self.assertEqual(self.do("consume", "reminders", "--queue", "reminding"), "")
        self.refused(5, "1 waiting or delayed job", "topic", "alter", "reminders", "--set", "retention.ms=1d")
        self.do("topic", "alter", "reminders", "--set", "retention.ms=30d")

    def test_a_topic_goes_into_the_trash_but_not_out_of_it(self) -> None:
        self.topic("trashed")
        self.do("topic", "delete", "trashed")
        self.needs_yes("topic", "purge", "trashed")
        self.needs_yes("config", "set", "trash.retention_ms=0")
        self.do("topic", "undelete", "trashed")
        self.do("config", "set", "trash.retention_ms=0")
        self.addCleanup(self.do, "config", "unset", "trash.retention_ms")
        self.needs_yes("topic", "delete", "trashed")
        self.assertEqual(len(self.records("trashed")), RECORDS)

    def test_a_group_is_placed_or_set_back_but_skips_nothing(self) -> None:
        self.topic("orders")
        reset = ("group", "reset-offsets", "billing", "orders", "--to")
        self.do(*reset, "5")
        self.do(*reset, "4")
        self.needs_yes(*reset, "5")
        self.needs_yes("group", "delete", "billing")
        self.needs_yes("user", "clean", "ANONYMOUS")
        self.needs_yes("config", "set", "groups.offsets_retention_minutes=1")
        self.assertEqual(self.committed("billing"), 4)
        self.do(*reset, "end", "--yes")
        self.do("topic", "alter", "orders", "--partitions", "2", "--yes")
        self.do("produce", "orders", "--partition", "1", "--value", "in a partition without a commit")
        self.needs_yes("group", "delete", "billing")
        self.do(*reset, "end", "--yes")
        self.do("group", "delete", "billing")

    def test_a_queue_is_not_deleted_while_jobs_wait_behind_an_open_transaction(self) -> None:
        self.do("topic", "create", "held")
        self.do("queue", "create", "held", "held")
        with subprocess.Popen([*self.cluster.command(), "produce", "held", "--transaction"], text=True,
                              stdin=subprocess.PIPE) as writer:
            print("pending", file=writer.stdin, flush=True)
            self.do("consume", "held", "--isolation", "read-uncommitted", "--count", "1")
            self.do("produce", "held", "--value", "acknowledged")
            self.needs_yes("queue", "delete", "held")

    def test_a_queue_is_set_back_but_skips_nothing(self) -> None:
        self.topic("jobs")
        self.do("queue", "create", "workers", "jobs")
        self.needs_yes("queue", "reset", "workers", "--to", "1")
        self.needs_yes("queue", "delete", "workers")
        self.do("queue", "discard", "workers", "--all")
        self.do("queue", "reset", "workers", "--to", "end", "--yes")
        self.do("queue", "reset", "workers", "--to", str(RECORDS - 1))
        self.jangada("queue", "work", "workers", "jobs", "--count", "1", "--exec", "exit 65")
        for words in (("discard", "workers", "--all"), ("reset", "workers", "--to", "end"), ("delete", "workers")):
            self.needs_yes("queue", *words)
        self.assertEqual(len(self.json("queue", "dead", "workers")["records"]), 1)
        self.do("queue", "discard", "workers", "--all", "--yes")
        self.do("queue", "delete", "workers")

    def test_a_mirror_is_not_promoted_without_its_source(self) -> None:
        self.topic("standby")
        self.do("mirror", "demote", "--topics", "standby")
        promote = ("mirror", "promote", "--source-lost", "--topics", "standby")
        self.needs_yes(*promote)
        self.assertEqual(json.loads(self.jangada(*promote, "-o", "json").stderr)["error"]["exit_code"], 5)
        self.assertEqual(self.jangada("produce", "standby", "--value", "refused").returncode, 5)
        self.do(*promote, "--yes")
        self.do("produce", "standby", "--value", "taken")
