"""A restore keeps each transaction whole or not at all, also if one node's uploads are behind the others'."""

import concurrent.futures
import json

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient

from tests.backup import raw_kafka, stock_clients
from tests.backup.case import QUICK_CHUNKS, BucketCase, await_tiered, consume, listed_offset, produce
from tests.fixture.backups import PATIENCE, await_upload, now_ms, tiered
from tests.fixture.local_cluster import wait_until

WRONG_BUCKET = "object_storage.url=s3://mistyped/logs"
MARKER = "offsets"  # the name of a header that only markers have


class Booker:
    """Books each order in all three partitions of the ledger, and commits its offset in the same transaction."""

    def __init__(self, cluster):
        self.producer = stock_clients.producer(cluster, {"transactional.id": "booker"})
        consumer = Consumer({**stock_clients.connection(cluster), "group.id": "booking"})
        self.member = consumer.consumer_group_metadata()
        consumer.close()

    def book(self, order):
        self.producer.begin_transaction()
        for partition in range(3):
            self.producer.produce("ledger", f"booking {order} in {partition}", partition=partition)
        self.producer.send_offsets_to_transaction([TopicPartition("orders", 0, order + 1)], self.member, PATIENCE)
        self.producer.commit_transaction(PATIENCE)


def bookings(*orders):
    return [f"booking {order} in {partition}" for order in orders for partition in range(3)]


def booked_to(cluster):
    return [one["committed"] for one in cluster.json("group", "describe", "booking")["partitions"]]


class TransactionsTest(BucketCase):
    def lose_all_disks_after_a_booking_that_one_node_has_not_uploaded(self, *settings):
        """Order 0 is booked whole in the bucket. Of order 1 it has two parts. Returns the restored cluster."""
        source = self.start(*settings, nodes=3)
        source.create("orders")
        source.do("topic", "create", "ledger", "--partitions", 3, "--replicas", 1)
        self.assertEqual(sorted(source.wait_for_leaders("ledger", 3).values()), [1, 2, 3])
        produce(source, "orders", ["first", "second"])
        Booker(source).book(0)
        wait_until(lambda: len(consume(source, "ledger")) == 3 and booked_to(source) == [1], PATIENCE, "the markers")
        await_upload(source.json, positions=True)
        source.stop(3)
        source.start(3, settings=[WRONG_BUCKET])
        Booker(source).book(1)
        wait_until(lambda: len(consume(source, "ledger")) == 6, PATIENCE, "the markers")
        folder = "/chunks/" if settings else "/tails/"
        wait_until(lambda: sum(folder in key for key in self.holders("booking 1 in")) >= 2, PATIENCE, "two parts", 0.2)
        tails = len(self.bucket.objects())
        wait_until(lambda: len(self.bucket.objects()) >= tails + 10, PATIENCE, "the tails that name them", 0.1)
        source.kill(1, 2, 3)

        restored = self.start(*settings)
        plan, text = restored.plan(), restored.do("cluster", "restore")
        restored.apply("--force")
        self.assertCountEqual(consume(restored, "ledger"), bookings(0))
        self.assertEqual(booked_to(restored), [1])
        self.assertEqual((plan["aborted_transactions"], plan["tears"]), (1, []))
        self.assertIn("aborts 1 committed transaction", " ".join(text.split()))
        return restored

    def test_a_plan_is_not_complete_beyond_a_commit_whose_coordinator_could_not_upload(self):
        source = self.start(nodes=3)
        source.do("topic", "create", "ledger", "--assignment", 1)
        stock_clients.producer(source, {"transactional.id": "booker"})
        source.do("partition", "move", "__transaction_state", 0, "--replicas", 3, "--wait")
        await_upload(source.json)
        source.stop(3)
        source.start(3, settings=[WRONG_BUCKET])
        producer = stock_clients.producer(source, {"transactional.id": "booker"})
        producer.begin_transaction()
        producer.produce("ledger", "payment")
        producer.commit_transaction(PATIENCE)
        committed_ms = now_ms()
        wait_until(lambda: consume(source, "ledger"), PATIENCE, "the marker")
        for value in ("first later record", "second later record"):
            produce(source, "ledger", [value])
            wait_until(lambda value=value: self.holders(value), PATIENCE, "a tail", 0.1)
        reported_ms = source.json("bucket", "status")["complete_ms"] or 0
        source.kill(1, 2, 3)

        restored = self.start()
        plan = restored.plan()
        restored.apply("--force")
        self.assertEqual(consume(restored, "ledger"), ["first later record", "second later record"])
        self.assertLess(plan["complete_ms"], committed_ms)
        self.assertLess(reported_ms, committed_ms)

    def test_a_transaction_whose_abort_is_in_a_damaged_tail_is_not_committed_by_the_next_one(self):
        source = self.start()
        source.create("ledger")
        producer = stock_clients.producer(source, {"transactional.id": "booker"})
        producer.begin_transaction()
        producer.produce("ledger", "aborted")
        producer.flush(PATIENCE)
        wait_until(lambda: self.holders("aborted"), PATIENCE, "a tail", 0.2)
        producer.abort_transaction(PATIENCE)
        wait_until(lambda: listed_offset(source, "ledger", raw_kafka.LATEST) == 2, PATIENCE, "the marker")
        await_upload(source.json)
        (with_marker,) = (key for key in self.holders(MARKER) if "/tails/" in key)
        producer.begin_transaction()
        producer.produce("ledger", "committed")
        producer.commit_transaction(PATIENCE)
        wait_until(lambda: consume(source, "ledger"), PATIENCE, "the marker")
        await_upload(source.json)
        source.kill(1)
        self.bucket.flip_bit(with_marker, at=self.bucket.read(with_marker).index(MARKER.encode()))

        restored = self.start()
        (fault,) = json.loads(restored.attempt("bucket", "verify", "-o", "json").stdout)["faults"]
        self.assertEqual((fault["topic"], fault["base_offset"]), ("ledger", 1))
        restored.plan()
        apply = ("cluster", "restore", "--apply", restored.plan_file, "--force")
        wait_until(lambda: with_marker.rpartition("/")[2] in restored.attempt(*apply, seconds=1).stderr, PATIENCE,
                   "the command to name the tail")
        restored.apply("--force", "--skip-damaged")
        self.assertEqual(consume(restored, "ledger"), ["committed"])

    def test_a_transaction_that_lacks_a_part_is_aborted_with_its_offset_and_is_then_booked_once(self):
        restored = self.lose_all_disks_after_a_booking_that_one_node_has_not_uploaded()
        Booker(restored).book(1)
        wait_until(lambda: len(consume(restored, "ledger")) >= 6, PATIENCE, "the markers")
        self.assertCountEqual(consume(restored, "ledger"), bookings(0, 1))

    def test_aborted_records_that_chunks_held_return_neither_by_tiering_nor_by_a_second_restore(self):
        restored = self.lose_all_disks_after_a_booking_that_one_node_has_not_uploaded(*QUICK_CHUNKS)
        restored.do("topic", "alter", "ledger", *(f"--set={one}" for one in tiered(100)))
        await_tiered(restored, "ledger")
        self.assertCountEqual(consume(restored, "ledger"), bookings(0))
        await_upload(restored.json, positions=True)
        restored.kill(1)

        again = self.start()
        self.assertEqual(again.plan()["aborted_transactions"], 0)
        again.apply("--force")
        self.assertCountEqual(consume(again, "ledger"), bookings(0))
        self.assertEqual(booked_to(again), [1])

    def test_a_log_that_starts_within_a_batch_keeps_its_rest_if_an_aborted_record_is_in_the_same_chunk(self):
        source = self.start(*QUICK_CHUNKS, nodes=3)
        source.create("orders")
        source.do("topic", "create", "ledger", "--partitions", 3, "--replicas", 1)
        leaders = source.wait_for_leaders("ledger", 3)
        partition = next(one for one, leader in leaders.items() if leader == 1)
        produce(source, "orders", ["first"])
        await_upload(source.json)
        source.stop(3)
        source.start(3, settings=[WRONG_BUCKET])
        self.bucket.set_faults(away=True)  # so that one chunk takes all that follows
        writer = stock_clients.producer(source, {"linger.ms": 10_000})
        writer.list_topics("ledger", PATIENCE)
        for value in ("trimmed", "survivor"):
            writer.produce("ledger", value, partition=partition)
        self.assertEqual(writer.flush(PATIENCE), 0)
        source.do("topic", "trim", "ledger", "--partition", partition, "--before", 1, "--yes")
        Booker(source).book(0)
        wait_until(lambda: len(consume(source, "ledger")) == 4, PATIENCE, "the markers")
        self.bucket.set_faults()
        wait_until(lambda: any("/chunks/" in key for key in self.holders(f"booking 0 in {partition}")), PATIENCE,
                   "the chunk", 0.2)
        tails = len(self.bucket.objects())
        wait_until(lambda: len(self.bucket.objects()) >= tails + 10, PATIENCE, "the tails that name it", 0.1)
        source.kill(1, 2, 3)

        restored = self.start(*QUICK_CHUNKS)
        self.assertEqual(restored.plan()["aborted_transactions"], 1)
        restored.apply("--force")
        self.assertEqual(consume(restored, "ledger"), ["survivor"])

    def test_deleting_records_and_compaction_wait_for_the_backup_and_commits_do_not(self):
        cluster = self.start(*QUICK_CHUNKS)
        cluster.create("repartition")
        cluster.create("changelog", "cleanup.policy=compact")
        producer = stock_clients.producer(cluster, {"transactional.id": "streams"})

        def commit(value):
            producer.begin_transaction()
            for topic in ("repartition", "changelog"):
                producer.produce(topic, value, "key")
            producer.commit_transaction(PATIENCE)
        commit("old")
        await_upload(cluster.json)
        self.bucket.set_faults(away=True)
        commit("new")

        admin = AdminClient(stock_clients.connection(cluster))
        (deleted,) = admin.delete_records([TopicPartition("repartition", 0, 2)], operation_timeout=60).values()
        self.assertFalse(concurrent.futures.wait([deleted], timeout=3).done)
        self.assertEqual(listed_offset(cluster, "repartition", raw_kafka.EARLIEST), 0)
        cluster.attempt("topic", "compact", "changelog", "--wait", seconds=1)
        self.assertEqual(consume(cluster, "changelog"), ["old", "new"])

        self.bucket.set_faults()
        self.assertEqual(deleted.result(PATIENCE).low_watermark, 2)
        wait_until(lambda: cluster.do("topic", "compact", "changelog", "--wait") is not None
                   and consume(cluster, "changelog") == ["new"], PATIENCE, "compaction", 0.2)
