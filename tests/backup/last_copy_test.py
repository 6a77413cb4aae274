"""No single lost object makes a backup useless, and nothing removes the last sound copy of a record."""

import json
import unittest
import warnings

from confluent_kafka import KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource

from tests.backup.case import BucketCase, await_tiered, consume, listed_offset, produce, values
from tests.backup.raw_kafka import EARLIEST_LOCAL, LATEST
from tests.backup.stock_clients import Reader
from tests.fixture.backups import PATIENCE, await_backup, await_chunks, await_upload, tiered
from tests.fixture.local_cluster import wait_until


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

    def test_records_stay_on_the_disk_while_the_bucket_lacks_their_chunk(self):
        cluster = self.start("object_storage.chunk_age_ms=200")
        cluster.create("events", *tiered(3_600_000))
        sent = values(3)
        for value in sent:
            produce(cluster, "events", [value])
            await_chunks(cluster.json)
        contents = self.bucket.read(lost := self.chunks(cluster, "events")[1])
        self.bucket.delete(lost)

        cluster.do("topic", "alter", "events", "--set", "local.retention.ms=100")
        wait_until(lambda: listed_offset(cluster, "events", EARLIEST_LOCAL) > 0, PATIENCE, "a local trim", 0.1)
        self.assertEqual(listed_offset(cluster, "events", EARLIEST_LOCAL), 1)
        wait_until(lambda: "bucket verify" in cluster.run("status", check=False), PATIENCE, "a warning", 0.2)
        self.assertEqual(consume(cluster, "events"), sent)
        self.bucket.write(lost, contents)
        await_tiered(cluster, "events")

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


if __name__ == "__main__":
    unittest.main()
