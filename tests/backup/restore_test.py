"""Restores from a bucket: into other sizes, to earlier moments, beside other clusters; and the requests they take."""

import json
import shutil
import subprocess

from tests.backup import raw_kafka, stock_clients
from tests.backup.case import (
    PREFIX,
    QUICK_CHUNKS,
    BucketCase,
    await_cleaned,
    await_tiered,
    consume,
    listed_offset,
    produce,
    records,
    values,
)
from tests.backup.stock_clients import Reader
from tests.bench import kafka_bulk
from tests.fixture.backups import PATIENCE, await_backup, await_chunks, await_moment, await_upload, tiered
from tests.fixture.local_cluster import BIN, wait_until

COMPACTED = ("cleanup.policy=compact", "delete.retention.ms=100")
KEYED = ("--key-separator", "=", "--null-values")


def await_rounds(cluster, count):
    """An owner, also a former one, lists the backup's owners once a round."""
    least = cluster.requests("lists") + count
    wait_until(lambda: cluster.requests("lists") >= least, PATIENCE, f"{count} rounds", 0.3)


class RestoreTest(BucketCase):
    def write_transactions(self, cluster, topic):
        """One commits, one aborts, and one stays open before a plain record. Returns the values that count."""
        producer = stock_clients.producer(cluster, {"transactional.id": "clerk", "transaction.timeout.ms": 900_000})
        for fate, end in (("committed", producer.commit_transaction), ("aborted", producer.abort_transaction),
                          ("open", lambda _: None)):
            producer.begin_transaction()
            producer.produce(topic, fate)
            stock_clients.flush(producer)
            end(PATIENCE)
        produce(cluster, topic, ["plain"])
        return ["committed", "plain"]

    def test_three_nodes_are_restored_into_one_and_that_one_into_three(self):
        source = self.start("object_storage.chunk_bytes=65536", nodes=3)
        source.create("orders", "retention.ms=-1", partitions=2)
        source.create("prices", *COMPACTED)
        source.create("ledger")
        produce(source, "orders", values(300))
        produce(source, "prices", ["kept=old", "cleaned=old", "deleted=old"], *KEYED)
        source.do("topic", "compact", "prices", "--wait")  # so a chunk holds these values
        produce(source, "prices", ["cleaned=", "kept=new"], *KEYED)
        await_cleaned(source, "prices")
        produce(source, "prices", ["deleted=", "last=new"], *KEYED)
        produce(source, "orders", values(3))  # only tails hold these
        counted = self.write_transactions(source, "ledger")
        source.do("group", "reset-offsets", "billing", "orders", "--to", "7")
        orders = records(source, "orders")
        await_upload(source.json, positions=True)

        for nodes in (1, 3):
            source.kill(*source.members)
            restored = self.start(nodes=nodes)
            plan = restored.plan()
            self.assertEqual([one for topic in plan["topics"] for one in topic["partitions"] if one["missing"]], [])
            self.assertFalse(restored.apply("--force")["rehearsal"])  # the owner has been silent for under a minute
            if nodes == 3:
                restored.do("topic", "alter", "orders", "prices", "ledger", "--replicas", 3)
            self.assertEqual(records(restored, "orders"), orders)
            self.assertEqual(restored.json("topic", "describe", "orders")["configs"], {"retention.ms": "-1"})
            self.assertCountEqual(consume(restored, "prices", "--latest"), ["kept\tnew", "last\tnew"])
            self.assertEqual([one["committed"] for one in restored.json("group", "describe", "billing")["partitions"]],
                             [7, 7])
            with Reader(restored, "ledger") as reader:
                self.assertEqual(reader.read(len(counted)), counted)
            self.assertEqual(consume(restored, "ledger"), counted)

            produce(restored, "orders", values(10))
            orders = records(restored, "orders")
            await_upload(restored.json, positions=True)
            self.assertTrue(restored.json("bucket", "verify")["sound"])
            source = restored

    def test_a_rehearsal_goes_back_before_a_wrong_retention_and_a_purge_and_writes_nothing(self):
        source = self.start(*QUICK_CHUNKS)
        for topic in ("expired", "purged"):
            source.create(topic)
            produce(source, topic, values(50))
        before = {topic: records(source, topic) for topic in ("expired", "purged")}
        moment_ms = await_moment(source.json)
        source.do("topic", "alter", "expired", "--set", "retention.ms=1")
        source.do("topic", "delete", "purged", "--purge")
        wait_until(lambda: listed_offset(source, "expired", raw_kafka.EARLIEST) == 50, PATIENCE, "retention", 0.2)
        await_upload(source.json)

        rehearsal = self.start(*QUICK_CHUNKS, "object_storage.delete_delay_ms=100")
        (newest,) = rehearsal.plan()["topics"]
        self.assertEqual((newest["name"], newest["partitions"][0]["log_start_offset"]), ("expired", 50))
        rehearsal.plan("--until", f"@{moment_ms}")
        self.assertTrue(rehearsal.apply()["rehearsal"])
        self.assertEqual({topic: records(rehearsal, topic) for topic in before}, before)
        self.assertEqual(rehearsal.json("topic", "describe", "expired")["configs"], {})

        produce(rehearsal, "expired", values(50))
        rehearsal.do("topic", "delete", "purged", "--purge")
        await_rounds(source, 10)
        await_upload(source.json)  # it still owns the backup
        self.assertEqual(rehearsal.requests("puts", "deletes"), 0)

    def test_a_moment_has_its_records_though_each_tail_is_dated_after_the_date_that_it_completes(self):
        source = self.start("object_storage.interval_ms=1000")  # so that status shows each round
        source.create("orders")
        self.bucket.set_faults(delay_s=0.02, only=["list"])  # a round dates the image, lists, and dates the tail
        await_upload(source.json)
        produce(source, "orders", ["before"])
        moment_ms = await_moment(source.json)
        produce(source, "orders", ["after"])
        await_upload(source.json)
        (topic,) = source.plan("--until", f"@{moment_ms}")["topics"]
        self.assertEqual(topic["partitions"][0]["end_offset"], 1)

    def test_a_stale_rehearsal_is_not_taken_over_and_tiered_records_outlast_the_end_of_uploads(self):
        source = self.start(*QUICK_CHUNKS)
        source.create("frozen", *tiered(100))
        produce(source, "frozen", sent := values(50))
        await_tiered(source, "frozen")
        source.do("topic", "alter", "frozen", "--set", "remote.log.copy.disable=true")
        produce(source, "frozen", ["only on the disks"])
        await_upload(source.json)

        rehearsal = self.start()
        rehearsal.plan()
        rehearsal.apply("--rehearse")
        self.assertEqual(consume(rehearsal, "frozen"), sent)
        self.assertEqual(listed_offset(rehearsal, "frozen", raw_kafka.LATEST), 51)

        self.assertIn("--force", rehearsal.attempt("bucket", "take-over").stderr)
        source.do("bucket", "erase")
        self.assertIn("no longer keeps the moment", rehearsal.attempt("bucket", "take-over", "--force").stderr)

    def test_of_two_backups_one_must_be_named_and_its_former_owner_changes_nothing(self):
        former = self.start(*QUICK_CHUNKS)
        for topic in ("events", "kept"):
            former.create(topic, *tiered(100))
            produce(former, topic, sent := values(50))
            await_tiered(former, topic)
        await_upload(former.json)
        backup_id = former.json("bucket", "status")["backup_id"]
        former.stop()
        newer = self.start()
        newer.create("empty")
        await_upload(newer.json)
        newer.stop()

        owner = self.start()
        refused = owner.attempt("cluster", "restore")
        self.assertRegex(refused.stderr, f"several backups.*--backup.*{backup_id}")
        owner.plan("--backup", backup_id)
        self.assertIn("--force", owner.attempt("cluster", "restore", "--apply", owner.plan_file).stderr)
        owner.apply("--force")

        former.start(settings=["object_storage.delete_delay_ms=100"])
        await_backup(former.json, lambda status: status["state"] == "read-only", "the former owner to notice")
        former.do("topic", "delete", "kept", "--purge")
        produce(former, "events", values(50))
        await_rounds(former, 10)
        self.assertEqual(former.requests("puts", "deletes"), 0)
        self.assertEqual(listed_offset(former, "events", raw_kafka.EARLIEST_LOCAL), 50)
        self.assertEqual(len(consume(former, "events")), 100)
        self.assertEqual(consume(owner, "kept"), sent)

    def test_a_cluster_that_is_emptied_and_restored_leaves_its_former_backup_to_the_new_owner(self):
        def fill(cluster, topic):
            cluster.create(topic)
            produce(cluster, topic, sent)
            await_chunks(cluster.json)
            backup_id = cluster.json("bucket", "status")["backup_id"]
            cluster.stop()
            return backup_id

        def restore(cluster, backup_id):
            cluster.plan("--backup", backup_id)
            cluster.apply("--force")
            await_upload(cluster.json)

        sent = values(50)
        other_backup = fill(self.start(*QUICK_CHUNKS), "clicks")
        emptied = self.start(*QUICK_CHUNKS)
        former_backup = fill(emptied, "orders")
        owner = self.start()
        restore(owner, former_backup)
        owner.stop()  # so that nobody else changes its objects
        objects = self.bucket.objects(f"{PREFIX}/{former_backup}/")

        emptied.start(settings=["object_storage.delete_delay_ms=1000"])
        emptied.do("topic", "delete", "orders", "--purge")
        restore(emptied, other_backup)
        first_generation = f"{PREFIX}/{other_backup}/000000/"
        wait_until(lambda: not self.bucket.objects(first_generation), PATIENCE, "a sweep", 0.1)
        emptied.do("bucket", "erase")  # one more sweep, to its end
        self.assertEqual(self.bucket.objects(f"{PREFIX}/{former_backup}/"), objects)
        self.assertEqual(consume(emptied, "clicks"), sent)
        owner.start()
        self.assertEqual(consume(owner, "orders"), sent)

    def test_a_restore_from_copied_folders_only_reads_its_backup(self):
        original = self.start(*QUICK_CHUNKS)
        original.create("events", *tiered(100))
        produce(original, "events", sent := values(50))
        await_tiered(original, "events")
        original.stop()
        copy = self.start(*QUICK_CHUNKS, "object_storage.delete_delay_ms=100")
        copy.stop()
        data = copy.members[1].data
        shutil.rmtree(data)
        subprocess.run(["cp", "-a", original.members[1].data, data], timeout=PATIENCE, check=True)
        subprocess.run([BIN / "jangada-server", f"--set=data_dir={data}", "--set=node.id=1", "--restore", "drill"],
                       stdout=subprocess.DEVNULL, timeout=PATIENCE, check=True)
        original.start()
        copy.start()

        self.assertEqual(consume(copy, "events"), sent)
        produce(copy, "events", more := values(50))
        await_rounds(original, 10)
        await_upload(original.json)
        self.assertEqual(copy.json("bucket", "status")["state"], "read-only")
        self.assertEqual(copy.requests("puts", "deletes"), 0)

        original.stop()
        copy.do("bucket", "take-over", "--force")
        await_tiered(copy, "events")
        self.assertEqual(consume(copy, "events"), sent + more)

    def test_a_damaged_chunk_of_a_compacted_topic_holds_its_restore_up_until_it_is_skipped(self):
        source = self.start(*QUICK_CHUNKS)
        source.create("prices", "cleanup.policy=compact")
        source.create("orders")
        produce(source, "orders", ["sound"])
        for key in "abc":
            produce(source, "prices", [f"{key}=value"], *KEYED)
            await_chunks(source.json)
        damaged = self.chunks(source, "prices")[1]
        source.stop()
        self.bucket.flip_bit(damaged, at=40)

        restored = self.start()
        restored.plan()

        def gives_up():
            done = restored.attempt("cluster", "restore", "--apply", restored.plan_file, "--force", seconds=1)
            self.assertNotEqual(done.returncode, 0)
            return "--skip-damaged" in done.stderr and done.stderr
        self.assertIn(damaged.rpartition("/")[2], wait_until(gives_up, PATIENCE, "the command to name the chunk"))
        self.assertEqual(consume(restored, "orders"), ["sound"])
        restored.apply("--force", "--skip-damaged")
        self.assertEqual([(one["offset"], one["key"]) for one in records(restored, "prices")], [(0, "a"), (2, "c")])
        await_upload(restored.json)
        self.assertEqual(json.loads(restored.attempt("bucket", "verify", "-o", "json").stdout)["faults"], [])

    def test_a_missing_tail_refuses_the_restore_until_it_is_skipped(self):
        source = self.start()
        source.create("orders")
        for value in ("first value", "second value", "third value"):
            produce(source, "orders", [value])
            await_upload(source.json)
        source.stop()
        self.bucket.delete(*self.holders("second value"))

        restored = self.start()
        restored.plan()
        refused = restored.attempt("cluster", "restore", "--apply", restored.plan_file, "--force")
        self.assertRegex(refused.stderr, "is missing.*--skip-damaged")
        restored.apply("--force", "--skip-damaged")
        self.assertEqual(consume(restored, "orders"), ["first value"])

    def test_a_tail_holds_what_has_changed_of_a_queue_and_a_restore_has_all_of_it(self):
        source = self.start()
        source.create("jobs")
        dates = ({"name": "jangada-deliver-at", "value": str(2**44 + n * n)} for n in range(5000))
        produce(source, "jobs", [json.dumps({"value": "later", "headers": [date]}) for date in dates], "--json")
        for job in ("first job", "second job", "third job"):
            before = set(self.bucket.objects())
            produce(source, "jobs", [job])
            self.assertEqual(consume(source, "jobs", "--queue", "workers", "--count", 1), [job])
            await_upload(source.json, positions=True)
        self.assertLess(max(len(self.bucket.read(key)) for key in set(self.bucket.objects()) - before), 3000)
        source.stop()

        restored = self.start()
        restored.plan()
        restored.apply("--force")
        queue = restored.json("queue", "describe", "workers")
        self.assertEqual((queue["delayed"], queue["accepted_total"], queue["waiting"]), (5000, 3, 0))

    def test_the_greatest_timestamp_is_found_though_a_greater_one_was_trimmed_from_its_chunk(self):
        source = self.start(*QUICK_CHUNKS)
        source.create("events", "retention.ms=-1")
        for timestamps in ((1, 900, 2, 3), (50, 60, 60, 4)):
            produce(source, "events", [json.dumps({"value": "", "timestamp_ms": ms}) for ms in timestamps], "--json")
            await_chunks(source.json)
        source.do("topic", "trim", "events", "--partition", 0, "--before", 2)
        await_upload(source.json)
        restored = self.start()
        restored.plan()
        restored.apply("--rehearse")
        self.assertEqual([listed_offset(one, "events", raw_kafka.MAX_TIMESTAMP) for one in (source, restored)], [5, 5])


class RequestsTest(BucketCase):
    def test_a_trickle_into_many_partitions_takes_one_upload_a_round_and_is_restored(self):
        source, count, passes = self.start(), 500, 5
        kafka_bulk.create_topics(source.port("kafka"), {"quiet": count}, replicas=1)
        partitions = [("quiet", number) for number in range(count)]
        await_upload(source.json)
        before = self.bucket.counts()
        for offset in range(passes):
            self.assertEqual(kafka_bulk.produce(source.port("kafka"), partitions), dict.fromkeys(partitions, offset))
            await_upload(source.json)
        source.kill(1)
        made = self.bucket.counts() - before
        self.assertLessEqual(made["put"], made["list"] + 1, made)  # a round lists the owners, and writes a tail
        self.assertEqual((made["get"], [key for key in self.bucket.objects() if "/chunks/" in key]), (0, []))

        restored = self.start()
        restored.plan()
        restored.apply("--rehearse")
        self.assertEqual(len(consume(restored, "quiet")), count * passes)
        self.assertEqual(kafka_bulk.produce(restored.port("kafka"), partitions), dict.fromkeys(partitions, passes))

    def test_ten_times_the_history_takes_a_restore_no_more_requests(self):
        # A restore reads the heads of the last 30 s of tails, so both backups must be of the same age.
        urls = [f"object_storage.url=s3://{self.bucket.name}/{prefix}" for prefix in ("short", "long")]
        sources = [self.start(*QUICK_CHUNKS, url, "object_storage.interval_ms=500") for url in urls]
        histories = [values(400), values(4000)]
        for source in sources:
            source.create("events", "max.message.bytes=16000")
        for source, sent in zip(sources, histories, strict=True):
            produce(source, "events", sent)
        for source in sources:
            await_chunks(source.json)
        await_upload(sources[-1].json, positions=True)
        self.assertGreater(len(self.chunks(sources[-1], "events")), 100)
        for source in sources:
            source.kill(1)

        requests = []
        for url, sent in zip(urls, histories, strict=True):
            rehearsal = self.start(url)
            rehearsal.plan()
            rehearsal.apply("--rehearse")
            requests.append(rehearsal.requests("gets", "lists"))
            downloaded = rehearsal.requests("downloaded_bytes")
            self.assertEqual(consume(rehearsal, "events"), sent)
        self.assertLess(requests[1], 1.25 * requests[0] + 20, requests)
        self.assertLess(downloaded, sum(map(len, sent)) / 10)
