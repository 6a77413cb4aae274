"""The command line takes what people type: short options, ages and dates, several topics, a terminal that closes."""

import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time
from unittest import mock

from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

SETTINGS = ["shards=1", "transactions.partitions=1", "groups.initial_rebalance_delay_ms=0"]


class TypedOptionsTest(ClusterCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(new_cluster(1, *SETTINGS))

    def write(self, topic, *values):
        self.do("produce", topic, "--create", *(f"--value={value}" for value in values))

    def start(self, *command):
        """The process, and a function that returns what it has printed on both outputs."""
        output = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "printed"
        with output.open("wb") as file:
            process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=file, stderr=file, bufsize=0)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process, output.read_text

    def test_short_options(self):
        self.do("topic", "create", "short", "-p", "2")
        self.do("produce", "short", "-p", "0", "--value", "a")
        self.do("produce", "short", "-p1", data=b"b\nc\n")
        self.assertEqual(self.do("consume", "short", "-p", "1"), "b\nc\n")
        self.assertEqual(self.do("consume", "-fn", "1", "-p1", "short"), "b\n")

    def test_a_member_whose_reader_goes_away_leaves_its_group(self):
        self.do("produce", "long", "--create", data=b"line\n" * 100_000)
        command = [*self.cluster.command(None), "consume", "long", "--group", "head"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as member:
            member.stdout.readline()
            member.stdout.close()
            self.assertEqual((member.stderr.read(), member.wait(PATIENCE)), (b"", -signal.SIGPIPE))
        self.do("group", "reset-offsets", "head", "long", "--to", "2020-01-01T10:00:00+0200", "--yes")

    def test_ages_and_local_dates(self):
        now_ms = round(time.time() * 1000)
        times = {"before midnight": 1_577_833_199_999, "midnight in Berlin": 1_577_833_200_000,
                 "two hours ago": now_ms - 7_200_000, "now": now_ms}
        lines = "".join(json.dumps({"value": value, "timestamp_ms": ms}) + "\n" for value, ms in times.items())
        self.do("topic", "create", "times", "--config", "retention.ms=-1")
        self.do("produce", "times", "--json", data=lines.encode())
        self.enterContext(mock.patch.dict(os.environ, TZ="CET-1"))
        firsts = {"5m": 3, "-5m": 3, "1h90m": 2, "2020-01-01": 1, "2019-12-31 23:59": 0, "99999d": 0}
        for place, first in firsts.items():
            self.assertEqual(self.do("consume", "times", "--from", place).splitlines(), list(times)[first:], place)
        self.assertEqual(self.do("consume", "times", "--from", "2020-01-01", "--until", "1d"), "midnight in Berlin\n")
        self.refused(2, "an age such as 5m", "consume", "times", "--from", "5 minutes")

    def test_several_topics(self):
        self.do("produce", "left", "--create", "--key", "k", "--value", "1", "--value", "2")
        self.do("produce", "right", "--create", "--key", "k", "--value", "3")
        named = ("--format", r"%n:%v\n")
        for words in (["left", "right"], ["left,right", "left"], ["left", "right", "--group", "both"]):
            self.assertEqual(sorted(self.do("consume", *words, *named).split()), ["left:1", "left:2", "right:3"])
        self.assertEqual(self.do("consume", "left", "right", "--group", "both"), "")
        self.assertEqual(self.do("consume", "left", "right", "--latest", *named), "left:2\nright:3\n")
        self.refused(3, "nowhere", "consume", "left", "nowhere")
        self.assertIn(b"TOPIC is missing", self.jangada("consume").stderr)

    def test_a_follower_outlasts_the_deletion_of_one_of_its_topics(self):
        self.write("stays", "first")
        self.write("goes", "old")
        command = [*self.cluster.command(), "consume", "stays", "goes", "-f"]
        followers = [self.start(*command, *more) for more in ([], ["--group", "follower"])]

        def await_all(*lines):
            self.eventually(lambda: all(set(lines) <= set(printed().split()) for _, printed in followers), str(lines))

        await_all("first", "old")
        self.do("topic", "delete", "goes")
        self.eventually(lambda: "topic goes was deleted" in followers[0][1](), "the warning")
        self.write("stays", "second")
        self.write("goes", "new")
        await_all("second", "new")
        for process, printed in followers:
            process.terminate()
            self.assertEqual(process.wait(PATIENCE), 0, printed())

    def test_a_follower_waits_for_its_cluster(self):
        self.write("later", "there")
        self.cluster.stop()
        _, printed = self.start(*self.cluster.command(), "consume", "later", "-f")
        try:
            self.eventually(lambda: "waiting" in printed(), "a word on the wait")
        finally:
            self.cluster.start()
        self.eventually(lambda: printed().endswith("there\n"), "the record")

    def test_a_partition_without_a_leader_does_not_hold_up_a_follower(self):
        cluster = self.enterContext(new_cluster(3, *SETTINGS))
        cluster.run("topic", "create", "split", "-p", "3", "--replicas", "1", "--timeout", str(PATIENCE))
        leaders = cluster.wait_for_leaders("split", 3)
        cluster.kill(leaders[0])
        _, printed = self.start(*cluster.command(), "consume", "split", "--from", "end", "-f")
        healthy = str(next(partition for partition, node in leaders.items() if node != leaders[0]))
        write = ("produce", "split", "-p", healthy, "--value", "read", "--timeout", str(PATIENCE))
        self.eventually(lambda: cluster.run(*write) and "read" in printed().splitlines(),
                        "a record of a healthy partition")

    def test_a_dry_run_shows_the_previous_offsets_beside_the_new_ones(self):
        self.do("topic", "create", "reset", "-p", "2")
        self.do("produce", "reset", "-p", "0", data=b"1\n2\n3\n")
        self.do("group", "reset-offsets", "readers", "reset", "-p", "0", "--to", "1")
        preview = ("group", "reset-offsets", "readers", "reset", "--to", "end", "--dry-run")
        self.assertEqual([line.split() for line in self.do(*preview).splitlines()], [
            ["TOPIC", "PARTITION", "OFFSET", "PREVIOUS", "CHANGE"],
            ["reset", "0", "3", "1", "+2"], ["reset", "1", "0", "-", "-"]])
        partitions = self.json(*preview)["partitions"]
        self.assertEqual([(one["previous_offset"], one["offset"]) for one in partitions], [(1, 3), (None, 0)])

    def open_transaction(self, topic, *before):
        self.do("topic", "create", topic)
        process, _ = self.start(*before, *self.cluster.command(), "produce", topic, "--transaction",
                                "--transactional-id", topic, "--timeout", str(PATIENCE))
        process.stdin.write(b"open\n")
        self.eventually(lambda: self.do("consume", topic, "--isolation", "read-uncommitted"), "the record")
        return process

    def test_a_hangup_aborts_an_open_transaction_unless_it_is_ignored(self):
        process = self.open_transaction("hangup", "env", "--default-signal=HUP")
        process.send_signal(signal.SIGHUP)
        process.send_signal(signal.SIGHUP)
        self.assertEqual(process.wait(PATIENCE), 128 + signal.SIGHUP)
        self.assertIn("abort", self.json("transaction", "describe", "hangup")["state"])

        process = self.open_transaction("nohup", "nohup")
        process.send_signal(signal.SIGHUP)
        process.stdin.close()
        self.assertEqual(process.wait(PATIENCE), 0)
        self.assertEqual(self.do("consume", "nohup"), "open\n")

    def test_each_partitioner_places_keys_as_librdkafkas_of_that_name(self):
        lines = "".join(f"k\u00e9y-{number * 7919}:v\n" for number in range(60)).encode()
        self.do("topic", "create", "keys", "-p", "7")
        placings = set()
        for name in ("murmur2_random", "consistent_random", "fnv1a_random"):
            self.do("produce", "keys", "--key-separator", ":", "--partitioner", name,
                    data=lines.replace(b":v", b":ours"))
            chosen = [] if name == "consistent_random" else ["-X", f"partitioner={name}"]
            subprocess.run(self.kcat("-P", "-t", "keys", "-K:", *chosen), input=lines, timeout=PATIENCE, check=True)
            records = self.records("keys")
            ours, theirs = ({(one["key"], one["partition"]) for one in records if one["value"] == value}
                            for value in ("ours", "v"))
            self.assertEqual(ours, theirs, name)
            placings.add(frozenset(ours))
        self.assertEqual(len(placings), 3)
