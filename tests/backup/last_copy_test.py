"""No single lost object makes a backup useless, and nothing removes the last sound copy of a record."""

import json
import warnings

from confluent_kafka import KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource

from tests.backup.case import BucketCase, await_tiered, consume, listed_offset, produce, values
from tests.backup.raw_kafka import LATEST
from tests.backup.stock_clients import Reader
from tests.fixture.backups import PATIENCE, await_backup, await_chunks, await_upload, tiered
from tests.fixture.local_cluster import wait_until
from tests.lived_in.machine_faults import rot


class LastCopyTest(BucketCase):
    def test_alter_configs_that_does_not_name_tiering_is_refused(self):
        cluster = self.start()
        cluster.create("events", "retention.ms=-1", *tiered(100))
        admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{cluster.port('kafka')}"})

        def alter(settings):
            with warnings.catch_warnings(action="ignore"):  # it is deprecated, and tools still use it
                (answer,) = admin.alter_configs([ConfigResource("topic", "events", set_config=settings)]).values()
            return answer.exception(PATIENCE)
        self.assertEqual(alter({"max.message.bytes": "2000000"}).args[0].code(), KafkaError.INVALID_CONFIG)
        self.assertIsNone(alter({"max.message.bytes": "2000000", "remote.storage.enable": "true"}))

    def keys(self, folder):
        return sorted(key for key in self.bucket.objects() if f"/{folder}/" in key)

    def start_with_records(self, *settings):
        cluster = self.start(*settings)
        cluster.create("payments")
        produce(cluster, "payments", sent := values(3))
        await_upload(cluster.json)
        return cluster, sent

    def test_a_restore_needs_neither_the_owner_object_nor_both_copies_of_the_image(self):
        cluster, sent = self.start_with_records()
        cluster.kill(1)
        self.bucket.delete(*self.keys("owners"))
        self.bucket.flip_bit(damaged := self.keys("images")[0], at=20)

        restored = self.start()
        faults = json.loads(restored.attempt("bucket", "verify", "-o", "json").stdout)["faults"]
        self.assertEqual([damaged.endswith(fault["key"]) for fault in faults], [True])
        self.assertIn("/owners/000000 is missing", restored.do("cluster", "restore", "--save", restored.plan_file))
        restored.apply("--force")
        self.assertEqual(consume(restored, "payments"), sent)

    def test_the_owner_writes_its_image_and_its_owner_object_again(self):
        cluster, _ = self.start_with_records("object_storage.delete_delay_ms=2000")
        wait_until(lambda: len(self.keys("images")) == 2, PATIENCE, "the sweep to leave one image", 0.2)
        for key in (damaged := self.keys("images")):
            self.bucket.flip_bit(key, at=20)
        self.bucket.delete(*(owners := self.keys("owners")))
        wait_until(lambda: len(set(self.keys("images")) - set(damaged)) >= 2, PATIENCE, "a new image", 0.2)
        wait_until(lambda: self.keys("owners") == owners, PATIENCE, "the owner object", 0.2)
        self.assertTrue(cluster.json("bucket", "verify")["sound"])

    def test_a_former_owner_stays_fenced_when_its_successors_owner_object_is_lost(self):
        former, _ = self.start_with_records()
        former.stop()
        successor = self.start()
        successor.plan()
        successor.apply("--force")
        await_upload(successor.json)
        successor.kill(1)
        self.bucket.delete(self.keys("owners")[-1])
        objects = set(self.bucket.objects())

        former.start()
        await_backup(former.json, lambda status: status["state"] == "read-only", "the former owner to notice")
        self.assertEqual([key for key in set(self.bucket.objects()) - objects if "/000001/" not in key], [])

    def start_with_chunks(self, *settings):
        """Each of the three records of "events" has a chunk of its own."""
        cluster = self.start("object_storage.chunk_age_ms=200")
        cluster.create("events", *settings)
        for value in (sent := values(3)):
            produce(cluster, "events", [value])
            await_chunks(cluster.json)
        return cluster, sent

    def test_records_stay_on_the_disk_until_their_lost_chunk_is_uploaded_again(self):
        cluster, sent = self.start_with_chunks(*tiered(3_600_000))
        self.bucket.delete(self.chunks(cluster, "events")[1])
        cluster.do("topic", "alter", "events", "--set", "local.retention.ms=100")
        await_tiered(cluster, "events")
        cluster.restart(1)  # which empties its caches
        self.assertEqual(consume(cluster, "events"), sent)

    def test_a_restored_partition_uploads_its_own_records_again_and_status_remembers_what_is_not_mended(self):
        source, sent = self.start_with_chunks()
        source.kill(1)
        cluster = self.start("object_storage.chunk_age_ms=200", "object_storage.delete_delay_ms=2000")
        cluster.plan()
        cluster.apply("--force")
        produce(cluster, "events", later := values(1))
        await_chunks(cluster.json)
        remote, *_, local = self.chunks(cluster, "events")
        sound = self.bucket.read(remote)
        for key in (remote, local):
            self.bucket.flip_bit(key, at=500)

        def faults():
            verified = json.loads(cluster.attempt("bucket", "verify", "-o", "json").stdout)
            return [one["base_offset"] for one in verified["faults"]]
        wait_until(lambda: faults() == [0], PATIENCE, "the chunk of the local record to be mended", 0.2)
        least = cluster.requests("deletes") + 30
        wait_until(lambda: cluster.requests("deletes") > least, PATIENCE, "sweeps, which read no records", 0.2)
        self.assertIn("bucket verify", cluster.run("status", check=False))
        self.bucket.write(remote, sound)
        wait_until(lambda: "bucket verify" not in cluster.run("status", check=False), PATIENCE, "no warning", 0.2)
        await_upload(cluster.json)
        cluster.kill(1)

        restored = self.start()
        restored.plan()
        restored.apply("--rehearse")
        self.assertEqual(consume(restored, "events"), sent + later)

    def test_a_plan_names_the_partition_that_lacks_a_chunk(self):
        cluster, _ = self.start_with_chunks()
        lost = self.chunks(cluster, "events")[1]
        cluster.kill(1)
        self.bucket.delete(lost)
        ((partition,),) = (topic["partitions"] for topic in self.start().plan()["topics"])
        self.assertRegex(partition["missing"], "from offset 1: a chunk is missing")

    def test_a_damaged_owner_object_is_written_again(self):
        self.start_with_records("object_storage.delete_delay_ms=2000")
        sound = self.bucket.read(owner := self.keys("owners")[0])
        self.bucket.flip_bit(owner, at=3)
        wait_until(lambda: self.bucket.read(owner) == sound, PATIENCE, "the owner object", 0.2)

    def test_a_record_that_no_replica_has_is_repaired_from_a_chunk_or_a_tail(self):
        cluster = self.start("object_storage.chunk_bytes=300000")
        sent = {"chunked": ["rotting" * 20_000, *values(3, size=100_000)], "tailed": ["rotting" * 20_000, "sound"]}
        for topic, lines in sent.items():
            cluster.create(topic)
            for line in lines:
                produce(cluster, topic, [line])
        wait_until(lambda: self.chunks(cluster, "chunked"), PATIENCE, "a chunk", 0.2)
        await_upload(cluster.json)
        cluster.stop()
        rot(cluster.members[1], b"rotting")
        cluster.start()
        wait_until(lambda: cluster.attempt("node", "scrub").returncode == 0, PATIENCE, "a sound node", 0.2)
        self.assertGreaterEqual(cluster.metric("jangada_store_repaired_entries_total"), 2)
        self.bucket.set_faults(away=True)
        self.assertEqual({topic: consume(cluster, topic) for topic in sent}, sent)

    def test_a_record_is_not_given_up_while_the_bucket_that_holds_it_is_away(self):
        cluster = self.start()
        cluster.create("payments")
        produce(cluster, "payments", sent := ["rotting" * 20_000])
        await_upload(cluster.json)
        cluster.stop()
        rot(cluster.members[1], b"rotting")
        self.bucket.set_faults(away=True)
        cluster.start()
        wait_until(lambda: "1 " in cluster.attempt("node", "scrub").stdout and cluster.attempt(
            "recover", "--give-up", "payments/0", "--save", cluster.plan_file).returncode == 0, PATIENCE, "a plan", 0.2)
        refused = cluster.attempt("recover", "--apply", cluster.plan_file, "--yes", seconds=2)
        self.assertIn("the backup may hold these records", refused.stderr)
        self.bucket.set_faults()
        cluster.do("recover", "--apply", cluster.plan_file, "--yes")
        self.assertEqual(consume(cluster, "payments"), sent)

    def test_in_a_full_bucket_an_erasure_makes_room_and_other_topics_stay_restorable(self):
        cluster, sent = self.start_with_chunks()
        cluster.create("bulk")
        produce(cluster, "bulk", values(20))
        await_chunks(cluster.json)
        bulk = set(self.chunks(cluster, "bulk"))
        self.bucket.set_faults(shares={"quota": 1}, only=["put"])
        cluster.do("topic", "delete", "bulk", "--purge")
        wait_until(lambda: "bucket erase" in cluster.run("status", check=False), PATIENCE, "the advice", 0.2)
        wait_until(lambda: cluster.attempt("bucket", "erase", seconds=1) and not bulk & set(self.bucket.objects()),
                   PATIENCE, "the chunks of the purged topic to go")
        cluster.kill(1)
        self.bucket.set_faults()

        restored = self.start()
        restored.plan()
        restored.apply("--rehearse")
        self.assertEqual(consume(restored, "events"), sent)

    def test_a_node_without_a_bucket_hands_its_leads_over(self):
        cluster = self.start(nodes=3)
        cluster.create("events", partitions=3)  # so node 3 is the preferred leader of one
        await_upload(cluster.json)
        cluster.stop(3)
        cluster.settings = [one for one in cluster.settings if not one.startswith("object_storage.")]
        cluster.start(3)
        cluster.do("wait", "--caught-up")
        for partition in range(3):
            cluster.do("partition", "transfer-leader", "events", partition, 3)
        produce(cluster, "events", sent := values(1))
        wait_until(lambda: self.holders(sent[0]), PATIENCE, "an upload", 0.2)
        wait_until(lambda: 3 not in cluster.wait_for_leaders("events", 3).values(), PATIENCE, "other leaders", 0.2)

    def test_an_erasure_that_waits_reads_the_tails_less_and_less_often(self):
        cluster, _ = self.start_with_records("object_storage.interval_ms=500")  # time for a try in each round
        producer = Producer({"bootstrap.servers": f"127.0.0.1:{cluster.port('kafka')}", "transactional.id": "open",
                             "transaction.timeout.ms": 600_000})
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        producer.produce("payments", b"holds the erasure up")
        producer.flush(PATIENCE)
        await_upload(cluster.json)  # a tail from before the request holds it

        def request_erasure():
            cluster.attempt("bucket", "erase", seconds=1)
            return cluster.json("bucket", "status")["erase_ms"]
        wait_until(request_erasure, PATIENCE, "the request to erase")

        def await_rounds(count):
            least = len(self.keys("tails")) + count
            wait_until(lambda: len(self.keys("tails")) >= least, PATIENCE, f"{count} rounds", 0.1)
        await_rounds(10)
        before = self.bucket.counts()["get"]
        await_rounds(20)
        self.assertLess(self.bucket.counts()["get"] - before, 10 * len(self.keys("tails")))  # a try reads each twice
        self.assertFalse(cluster.json("bucket", "status")["erased_ms"])
        producer.abort_transaction(PATIENCE)
        cluster.do("bucket", "erase")

    def test_status_names_topics_that_are_left_out(self):
        cluster, _ = self.start_with_records()
        self.assertNotIn("left out", cluster.run("status", check=False))
        cluster.do("topic", "alter", "payments", "--set", "remote.log.copy.disable=true")
        wait_until(lambda: "left out of the backup" in cluster.run("status", check=False), PATIENCE, "a notice", 0.2)

    def test_a_restored_log_whose_last_entry_was_a_marker_ends_in_one(self):
        cluster = self.start("object_storage.chunk_age_ms=200")
        cluster.create("changes", "cleanup.policy=compact")
        producer = Producer({"bootstrap.servers": f"127.0.0.1:{cluster.port('kafka')}", "transactional.id": "t"})
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        producer.produce("changes", b"value", b"key")
        producer.commit_transaction(PATIENCE)
        wait_until(lambda: listed_offset(cluster, "changes", LATEST) == 2, PATIENCE, "the marker", 0.1)
        await_chunks(cluster.json)

        restored = self.start()
        restored.plan()
        restored.apply("--rehearse")
        with Reader(restored, "changes") as reader:
            self.assertEqual(reader.read(1), ["value"])

            def position():
                self.assertIsNone(reader.consumer.poll(0.1))
                return reader.consumer.position([TopicPartition("changes", 0)])[0].offset
            wait_until(lambda: position() == 2, PATIENCE, "the reader to reach the end")
