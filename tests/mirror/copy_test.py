"""What a mirror copies, and where it stops."""

import json
import shutil
import struct
import threading

import confluent_kafka
import grpc
import jangada
from jangada.v1 import common_pb2, log_pb2, log_pb2_grpc

from tests.fixture.backups import BucketCluster, await_upload
from tests.fixture.s3_stand_in import StandIn
from tests.mirror.mirror_case import SETTINGS, MirrorCase, causes, eventually, kafka_settings
from tests.mirror.mirroring import PATIENCE, Mirror, write_properties
from tests.mirror.proxy import rewriting_proxy

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


def stored_batches(cluster, topic):
    """The codec and the bytes of the records, for each batch of partition 0."""
    with grpc.insecure_channel(cluster.address(1)) as channel:
        fetched = log_pb2_grpc.LogStub(channel).Fetch(log_pb2.FetchRequest(
            topic=topic, format=common_pb2.RECORD_FORMAT_BATCHES, isolation=common_pb2.ISOLATION_READ_COMMITTED),
            timeout=PATIENCE)
    return [(struct.unpack_from(">h", batch, 21)[0] & 7, batch[61:]) for batch in fetched.batches]


class CopyTest(MirrorCase):
    def test_every_codec_keeps_its_bytes(self):
        self.there.create_topic(self.name, configs={"message.timestamp.type": "LogAppendTime"})
        for codec in CODECS:
            producer = confluent_kafka.Producer({**kafka_settings(self.source), "compression.type": codec,
                                                 "enable.idempotence": True, "linger.ms": 1000})
            producer.list_topics(self.name, PATIENCE)
            for i in range(20):
                producer.produce(self.name, None if i == 3 else b"v" * 100, key=[None, b"", b"\xff"][i % 3],
                                 headers=[("h", None), ("h", b"\0")])
            self.assertEqual(producer.flush(PATIENCE), 0)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            self.assertEqual(mirror.json("verify")["records"], 100)
        self.assert_equal_records()
        self.assertEqual(stored_batches(self.target, self.name), stored_batches(self.source, self.name))
        self.assertEqual({codec for codec, _ in stored_batches(self.target, self.name)}, set(range(5)))

    def test_transactions_leave_holes_and_an_open_one_holds_the_copy(self):
        self.there.create_topic(self.name)
        producer = self.transactional_producer()
        with self.mirror() as mirror:
            for commits in (False, True, True, False):
                producer.begin_transaction()
                for i in range(3):  # more than one fetch takes
                    producer.produce(self.name, b"%d" % commits * 900_000, key=b"%d" % i)
                    producer.flush(PATIENCE)
                (producer.commit_transaction if commits else producer.abort_transaction)(PATIENCE)
            mirror.await_ends({(self.name, 0): 16})
            producer.begin_transaction()
            producer.produce(self.name, b"open")
            producer.flush(PATIENCE)
            self.assertIn("open transaction at the source, from offset 16",
                          self.refusal(mirror.command("promote", "--wait", "1s")))
            self.assertEqual(self.ends(client=self.here), {(self.name, 0): 16})
            producer.abort_transaction(PATIENCE)
            mirror.await_ends({(self.name, 0): 18})
        self.assertEqual([record.offset for record in self.here.consume(self.name)], [4, 5, 6, 8, 9, 10])
        self.assert_equal_records()
        consumer = confluent_kafka.Consumer({**kafka_settings(self.target), "group.id": self.name,
                                             "enable.partition.eof": True})
        self.addCleanup(consumer.close)
        consumer.assign([confluent_kafka.TopicPartition(self.name, 0, 10)])
        self.assertEqual([consumer.poll(PATIENCE).offset() for _ in range(2)], [10, 18])  # the second is the end

    def test_two_mirrors_that_are_killed_with_the_leaders_write_nothing_twice(self):
        self.there.create_topic(self.name, partitions=3)
        done = threading.Event()

        def produce():
            while not done.wait(0.01):
                self.there.produce_many(self.name, [jangada.Message("r", partition=i % 3) for i in range(30)])
        producer = threading.Thread(target=produce)
        producer.start()
        with self.mirror() as first, self.mirror() as second:
            try:
                for node in (1, 2, 3):
                    first.await_ends(self.ends())
                    self.target.kill(node)
                    (first if node % 2 else second).kill()
                    first.await_ends(self.ends())
                    (first if node % 2 else second).start()
                    self.target.start(node)
            finally:
                done.set()
                producer.join()
            first.await_ends(self.ends())
            self.assertNotIn("diverged", first.log() + second.log())
        self.assert_equal_records()

    def test_partitions_settings_and_new_topics_follow(self):
        self.there.create_topic(self.name, configs={"retention.ms": 86_400_000, "min.insync.replicas": 1})
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            self.source.run("topic", "alter", self.name, "--partitions", "3", "--yes")
            self.source.run("topic", "alter", self.name, "--reset", "retention.ms", "--set", "retention.bytes=1000000")
            self.there.create_topic(f"{self.name}-new")
            self.fill(5, partition=2)
            mirror.await_ends(self.ends(self.name, f"{self.name}-new"))

            def settings():
                return json.loads(self.target.run("topic", "describe", self.name, "-o", "json"))["configs"]
            eventually(lambda: settings() == {"retention.bytes": "1000000"}, "the settings")

    def test_defaults_that_differ_from_ours_are_copied_and_outlast_the_promotion(self):
        """The source answers like a Kafka with log.retention.hours=240 and log.roll.hours=240."""
        week_ms, ten_days_ms = "604800000", "864000000"
        expected = {"retention.ms": ten_days_ms, "segment.ms": ten_days_ms}

        def settings():
            return json.loads(self.target.run("topic", "describe", self.name, "-o", "json"))["configs"]
        self.there.create_topic(self.name)
        self.fill(3)
        with rewriting_proxy(self.source.addresses("kafka"), week_ms.encode(), ten_days_ms.encode()) as proxy:
            properties = write_properties(self.source.folder / "proxy.properties", proxy)
            with Mirror(self.target, properties, self.name) as mirror:
                mirror.await_ends(self.ends())
                self.assertEqual(settings(), expected)
                mirror.promote()
        self.assertEqual(settings(), expected)

    def test_a_mirror_refuses_every_other_change(self):
        self.there.create_topic(self.name)
        self.fill(3)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
        for words in (("produce", self.name, "--value", "x"),
                      ("produce", self.name, "--value", "x", "--at-offset", "3"),
                      ("produce", self.name, "--value", "x", "--transaction"),
                      ("topic", "trim", self.name, "--partition", "0", "--before", "1", "--yes"),
                      ("topic", "alter", self.name, "--partitions", "2", "--yes")):
            self.assertRaisesRegex(RuntimeError, "is a mirror", self.target.run, *words)
        errors = []
        producer = confluent_kafka.Producer(kafka_settings(self.target))
        producer.produce(self.name, b"x", on_delivery=lambda error, _: errors.append(error.code()))
        producer.flush(PATIENCE)
        self.assertEqual(errors, [confluent_kafka.KafkaError.POLICY_VIOLATION])
        producer = self.transactional_producer(self.target)
        producer.begin_transaction()
        producer.produce(self.name, b"x")
        self.assertRaises(confluent_kafka.KafkaException, producer.commit_transaction, PATIENCE)
        self.transactional_producer(self.target)  # aborts what is left
        self.assertEqual(self.ends(client=self.here), {(self.name, 0): 3})

    def test_the_start_follows_and_a_loss_is_told(self):
        self.there.create_topic(self.name)
        self.fill(20)

        def trim(offset):
            self.source.run("topic", "trim", self.name, "--partition", "0", "--before", str(offset), "--yes")
        trim(5)  # inside a batch
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            trim(12)  # of an idle source
            eventually(lambda: mirror.partitions()[self.name, 0]["start_offset"] == 12, "the start")
            self.assert_equal_records()
            self.assertNotIn("mirror_missed_records", causes(self.target))
        self.fill(20)
        trim(27)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            eventually(lambda: "the source deleted 7 offsets before they were copied" in mirror.log(), "the warning")
            self.assertIn("7 records", causes(self.target)["mirror_missed_records"]["text"])
            trim(30)  # until then the copy keeps what the source might have lost
            eventually(lambda: mirror.partitions()[self.name, 0]["start_offset"] == 30, "the start")
        self.assert_equal_records()
        self.here.delete_topic(self.name)

    def test_from_begins_the_copy_later(self):
        self.there.create_topic(self.name)
        self.fill(20)
        with self.mirror("--from", f"{self.name}/0=15") as mirror:
            mirror.await_ends(self.ends())
            eventually(lambda: mirror.partitions()[self.name, 0]["start_offset"] == 15, "the start")
            self.assertIn("begins at 15 here, and at 0 at the source", mirror.command("verify").stdout)

    def test_a_source_that_went_back_stops_its_partitions(self):
        self.there.create_topic(self.name, partitions=2)
        data, saved = self.source.members[1].data, self.source.folder / "saved"
        self.fill(10)
        self.source.stop()
        shutil.copytree(data, saved)
        self.source.start()
        for partition in (0, 1):
            self.fill(5, partition=partition, text="lost")
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
        self.source.stop()
        shutil.rmtree(data)
        saved.rename(data)
        self.source.start()
        with jangada.Client(self.source.addresses(), timeout=PATIENCE) as client:
            self.fill(8, client=client, text="other")
        with self.mirror() as mirror:
            self.assertIn("offset 14 or earlier: the source has another record there", mirror.await_stop(self.name))
            self.assertIn("offset 0 or earlier: the source ends there", mirror.await_stop(self.name, 1))
            self.assertIn(f"{self.name}/", causes(self.target)["mirror_stopped"]["text"])
            self.assertEqual(self.target.metric("jangada_mirror_stopped_partitions"), 2)
            self.assertIn("at offset 10: the records differ", self.refusal(mirror.command("verify")))
            self.refusal(mirror.command("promote", "--wait", "1s"))
            self.assertEqual(self.ends(client=self.here), {(self.name, 0): 15, (self.name, 1): 5})
            self.here.delete_topic(self.name)  # the manual's way out
            eventually(lambda: mirror.partitions().get((self.name, 0), {}).get("end_offset") == 18, "a new copy")
        self.assert_equal_records()
        type(self).there = self.enterClassContext(jangada.Client(self.source.addresses(), timeout=PATIENCE))

    def test_a_topic_that_is_created_again_or_is_no_mirror_is_refused(self):
        ordinary = f"{self.name}-ordinary"
        for client, topic in ((self.there, self.name), (self.there, ordinary), (self.here, ordinary)):
            client.create_topic(topic)
        self.fill(3)
        self.fill(3, ordinary)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            self.assertIn(f"{ordinary} is not mirrored: topic '{ordinary}' exists here, and is no mirror", mirror.log())
            self.there.delete_topic(self.name)
            self.assertIn("no longer has the topic", mirror.await_stop(self.name))
            self.there.create_topic(self.name)
            self.source.run("produce", self.name, *["--value", "new"] * 5)
            eventually(lambda: "created again" in mirror.await_stop(self.name), "the reason")
            self.assertEqual(self.ends(self.name, ordinary, client=self.here), {(self.name, 0): 3, (ordinary, 0): 0})
        self.here.delete_topic(self.name)

    def test_a_thinned_mirror_is_restored_from_the_bucket_as_it_was_and_follows_on(self):
        self.there.create_topic(self.name, configs={"cleanup.policy": "compact"})
        for turn in range(5):
            self.there.produce_many(self.name, [jangada.Message("v", key=f"{i % 2 * turn}-{i}") for i in range(100)])
        self.source.run("topic", "compact", self.name, "--wait")
        producer = self.transactional_producer()
        producer.begin_transaction()
        producer.produce(self.name, "aborted", key="key")
        producer.flush(PATIENCE)
        producer.abort_transaction(PATIENCE)
        batches = stored_batches(self.source, self.name)[:5]
        bucket = self.enterContext(StandIn()).for_nodes()
        target = self.enterContext(BucketCluster(bucket, settings=[*SETTINGS, "object_storage.interval_ms=200"]))
        mirror = Mirror(target, self.properties, self.name)
        with mirror:
            mirror.await_ends({(self.name, 0): 502})
        await_upload(target.json)
        target.kill(1)
        target.wipe(1)
        target.start()
        target.plan()
        target.apply("--force")
        target.do("wait", self.name, "--ready")
        self.assertEqual(stored_batches(target, self.name)[:5], batches)
        self.assertEqual([(one["state"], one["lag_records"]) for one in mirror.status()["topics"]], [("waiting", None)])
        self.assertIn("is a mirror", target.attempt("produce", self.name, "--key", "k", "--value", "v").stderr)
        self.fill(1)
        with mirror:
            mirror.await_ends({(self.name, 0): 503})
            self.assertEqual(mirror.json("verify")["records"], 301)
            mirror.promote()

    def test_a_missed_tombstone_is_found(self):
        self.there.create_topic(self.name, partitions=2,
                                configs={"cleanup.policy": "compact", "delete.retention.ms": 0})
        for partition in (0, 1):
            self.fill(3, partition=partition)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
        self.there.produce(self.name, None, key="1", partition=0)
        self.there.produce(self.name, "overwritten", key="1", partition=1)

        def is_compacted():
            for partition in (0, 1):
                self.there.produce(self.name, "later", key=str(partition), partition=partition)
            self.source.run("topic", "compact", self.name, "--wait")
            return all(record.offset != 3 for record in self.there.consume(self.name))
        eventually(is_compacted, "the tombstone to go")
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            self.assertIn(self.name, causes(self.target)["mirror_needs_verify"]["text"])
            self.assertIn("may lack tombstones", self.refusal(mirror.command("promote")))
            said = self.refusal(mirror.command("verify"))
            self.assertIn(f"{self.name}/0 at offset 1: only the copy has this value of its key", said)
            self.assertEqual([one["needs_verify"] for one in mirror.partitions().values()], [True, False])
        self.here.delete_topic(self.name)
