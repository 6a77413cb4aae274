"""The command line finds and erases a key, whichever partitioner has placed it."""

import json
import os
import pty
import subprocess
import unittest

import jangada

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import Cluster, wait_until

SETTINGS = ["shards=1", "groups.partitions=1", "transactions.partitions=1"]
PATIENCE = 120  # seconds; only a failure takes so long
KEYS = [str(n) for n in range(20)]


def lines_of(*records):
    return "".join(json.dumps(record) + "\n" for record in records)


def tombstones(keys):
    return lines_of(*({"key": key, "value": None} for key in keys))


class KeysTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=SETTINGS))
        cls.client = cls.enterClassContext(jangada.Client(cls.cluster.addresses(), timeout=PATIENCE))

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.client.create_topic(self.topic, partitions=6, configs={"cleanup.policy": "compact"})

    def produce(self, lines, *words):
        subprocess.run([*self.cluster.command(), "produce", self.topic, "--json", *words], input=lines, text=True,
                       timeout=PATIENCE, check=True)

    def scatter(self, topic=None):
        """Each key lies in two partitions."""
        for key in KEYS:
            for partition in (int(key) % 6, (int(key) + 1) % 6):
                self.client.produce(topic or self.topic, f"of {key}", key=key, partition=partition)

    def latest_keys(self):
        return self.cluster.run("consume", self.topic, "--latest", "--format", "%k\\n").split()

    def test_a_tombstone_reaches_each_partition_that_holds_its_key(self):
        self.scatter()
        self.produce(tombstones(KEYS[1:10]))
        self.produce(tombstones(KEYS[10:]), "--transaction")
        self.assertEqual(self.latest_keys(), ["0", "0"])
        self.produce(tombstones(KEYS[1:]))
        places = {(int(record.key), record.partition) for record in self.client.consume(self.topic)}
        self.assertEqual(places, {(key, (key + n) % 6) for key in range(20) for n in (0, 1)})

    def test_many_tombstones_cost_one_read_of_the_topic(self):
        def bytes_read_by(action):
            before = self.cluster.metric("jangada_fetched_bytes_total")
            action()
            return self.cluster.metric("jangada_fetched_bytes_total") - before

        self.scatter()
        one_read = bytes_read_by(self.latest_keys)
        reads = bytes_read_by(lambda: self.produce(tombstones(KEYS))) / one_read
        self.assertEqual(int(reads), 1)  # it may also read its own tombstones

    def test_compact_waits_for_the_transaction_before_a_tombstone_and_fails_if_that_stays_open(self):
        self.client.produce(self.topic, "secret", key="k", partition=0)
        with jangada.Producer(self.client, transactional_id=self.topic) as producer, producer.transaction():
            producer.send(self.topic, "pending", key="other", partition=0).result()
            self.cluster.run("topic", "compact", self.topic, "--wait")
            self.produce(tombstones(["k"]))
            with self.assertRaisesRegex(RuntimeError, "tombstone at offset 2 .* open transaction"):
                self.cluster.run("topic", "compact", self.topic, "--wait", "--timeout", "5s")
        self.cluster.run("topic", "compact", self.topic, "--wait")
        self.assertEqual([record.value for record in self.client.consume(self.topic)], [b"pending", None])

    def test_compact_fails_while_the_least_lag_spares_a_tombstone(self):
        self.cluster.run("topic", "alter", self.topic, "--set", "min.compaction.lag.ms=86400000")
        self.client.produce(self.topic, "secret", key="k")
        self.produce(tombstones(["k"]))
        with self.assertRaisesRegex(RuntimeError, "tombstone at offset 1 .*min.compaction.lag.ms"):
            self.cluster.run("topic", "compact", self.topic, "--wait", "--timeout", "5s")

    def test_compaction_is_not_advised_without_a_warning_for_histories(self):
        self.client.create_topic("ledger")
        with self.assertRaisesRegex(RuntimeError, "destroys a history such as a ledger"):
            self.cluster.run("topic", "compact", "ledger")

    def test_the_lines_of_one_input_take_effect_in_their_order(self):
        placed = [{"key": key, "value": "old", "partition": int(key) % 6} for key in KEYS]
        by_key = [{"key": key, "value": "old"} for key in KEYS]
        self.produce(lines_of(*placed, *by_key) + tombstones(KEYS) + lines_of(placed[3], {"key": "4", "value": "new"}))
        self.assertEqual(sorted(self.latest_keys()), ["3", "4"])

    def test_a_tombstone_reaches_the_record_of_an_open_transaction(self):
        with jangada.Producer(self.client, transactional_id=self.topic) as producer, producer.transaction():
            for partition in range(6):
                producer.send(self.topic, "pending", key="k", partition=partition).result()
            self.produce(tombstones(["k"]))
        self.assertEqual(self.latest_keys(), [])

    def test_a_pipe_that_stays_open_erases_what_others_have_written_meanwhile(self):
        with subprocess.Popen([*self.cluster.command(), "produce", self.topic, "--json", "--print-offsets"], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as command:
            print(tombstones(["first"]), end="", file=command.stdin, flush=True)
            command.stdout.readline()
            self.scatter()
            command.communicate(tombstones(KEYS), timeout=PATIENCE)
        self.assertEqual((command.returncode, self.latest_keys()), (0, []))

    def test_a_named_partition_and_repartition_send_one_tombstone(self):
        self.scatter()
        self.produce(tombstones(["0"]), "--repartition")
        self.produce(tombstones(["1"]), "--partition", "5")
        self.produce(lines_of({"key": "2", "value": None, "partition": 5}))
        self.assertEqual(sum(record.value is None for record in self.client.consume(self.topic)), 3)

    def test_consume_finds_keys_in_all_partitions_of_several_topics(self):
        other = f"{self.topic}.other"
        self.client.create_topic(other, partitions=6)
        self.scatter()
        self.scatter(other)
        self.assertEqual(self.cluster.run("consume", self.topic, other, "--key", "1"), "of 1\n" * 4)
        self.assertEqual(self.cluster.run("consume", other, "--key", "7", "--count", "1"), "of 7\n")
        self.assertEqual(self.cluster.run("consume", other, "--key", "0", "--key", "19", "--from", "-1"), "of 19\n" * 2)
        with self.assertRaisesRegex(RuntimeError, "--key excludes --group"):
            self.cluster.run("consume", other, "--key", "1", "--group", "readers")

    def test_a_search_shows_its_progress_on_the_terminal_that_shows_its_records(self):
        self.scatter()
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        subprocess.run([*self.cluster.command(), "consume", self.topic, "--key", "none"], stdout=theirs, stderr=theirs,
                       env=dict(os.environ, TERM="xterm"), timeout=PATIENCE, check=True)
        os.write(theirs, b"\n")  # so that the read ends even if nothing was shown
        self.assertIn(b"records read, 0 with the key", os.read(ours, 4096))

    def test_queue_dead_finds_a_key_behind_many_other_dead_records(self):
        self.client.create_queue(self.topic, self.topic)
        jobs = [jangada.Message(str(n), key="late" if n >= 448 else "early", partition=0) for n in range(450)]
        self.client.produce_many(self.topic, jobs)
        with jangada.Worker(self.client, self.topic, self.topic, max_in_flight=len(jobs)) as worker:
            for _, job in zip(jobs, worker, strict=False):
                job.reject()
        wait_until(lambda: self.client.describe_queue(self.topic).dead == len(jobs), PATIENCE, "the jobs to die", 0.1)

        def dead(*words):
            listed = json.loads(self.cluster.run("queue", "dead", self.topic, "-o", "json", *words))
            return [record["value"] for record in listed["records"]], listed["has_more"]

        self.assertEqual(dead("--key", "late"), (["448", "449"], False))
        self.assertEqual(dead("--key", "early", "--from", "7", "--count", "2"), (["7", "8"], True))


class WithoutTheRightToReadTest(unittest.TestCase):
    def test_a_tombstone_is_refused_unless_it_names_its_partition(self):
        cluster = self.enterContext(ClosedCluster(nodes=1, settings=SETTINGS))
        cluster.run("topic", "create", "customers", "--partitions", "3", "--set", "cleanup.policy=compact")
        cluster.run("produce", "customers", "--key", "18", "--value", "Natal", "--partition", "2")
        writer = cluster.certified("writer")
        cluster.allow(writer, "--topic", "customers", "--operation", "write")
        erase = ["produce", "customers", "--key", "18", "--value", "", "--null-values"]
        refused = cluster.run_as(writer, *erase)
        self.assertNotEqual(refused.returncode, 0)
        self.assertRegex(refused.stderr, "right to read.*--partition.*nothing was produced")
        self.assertEqual(cluster.run_as(writer, *erase, "--partition", "2").returncode, 0)
        self.assertEqual(cluster.run("consume", "customers", "--latest"), "")
