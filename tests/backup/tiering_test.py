"""Readers of a topic whose older records only the bucket holds. A twin on the disks says what they must get."""

import subprocess

import confluent_kafka

from tests.backup import raw_kafka, stock_clients
from tests.backup.case import (
    PREFIX,
    QUICK_CHUNKS,
    SMALL,
    BucketCase,
    await_tiered,
    consume,
    listed_offset,
    records,
    values,
)
from tests.backup.stock_clients import Reader
from tests.fixture.backups import PATIENCE, BucketCluster, await_chunks, now_ms, tiered
from tests.fixture.local_cluster import wait_until
from tests.fixture.s3_stand_in import StandIn

TIERED, TWIN = "tiered", "twin"
# A replica trims its log in steps of 64 KiB, so it may keep the last records before the border.
REMOTE, NEAR, LOCAL = "only-in-the-bucket", "near-the-border", "also-on-the-disks"
SMALL_FETCHES = {"max.partition.fetch.bytes": 20_000}


class TieringTest(BucketCase):
    """The tests share a cluster, in which nodes 1 and 2 hold both topics."""

    @classmethod
    def setUpClass(cls):
        cls.bucket = cls.enterClassContext(StandIn())
        cls.cluster = cls.enterClassContext(BucketCluster(cls.bucket.for_nodes(PREFIX), 3, [*SMALL, *QUICK_CHUNKS]))
        cls.first_ms = now_ms() - 1_000_000
        cls.written, cls.committed = [], []
        cls.cluster.do("topic", "create", TWIN, "--assignment", "1,2")
        cls.cluster.do("topic", "create", TIERED, "--assignment", "1,2", *(f"--set={one}" for one in tiered(100)))
        producer = stock_clients.producer(cls.cluster, {"transactional.id": "writer", "batch.size": 8000})
        for replicas, mark in (("1,2", REMOTE), ("2,1", REMOTE), ("1,2", NEAR)):  # each in a leader epoch of its own
            cls.move(replicas)
            cls.write(producer, mark)
        await_tiered(cls.cluster, TIERED)
        cls.cluster.do("topic", "alter", TIERED, "--set", "local.retention.ms=1d")
        cls.move("2,1")
        cls.write(producer, LOCAL)
        await_chunks(cls.cluster.json)

    @classmethod
    def move(cls, replicas):
        cls.cluster.do("partition", "move", TIERED, 0, "--replicas", replicas, "--wait")
        wait_until(lambda: cls.cluster.leaders(TIERED) == {0: int(replicas[0])}, PATIENCE, "the preferred leader", 0.1)

    @classmethod
    def write(cls, producer, mark):
        """Timestamps rise by 100 ms a record, and every seventh lags."""
        for count, commits in ((150, True), (30, False), (30, True)):
            producer.begin_transaction()
            for value in (sent := values(count, mark)):
                timestamp = cls.first_ms + 100 * len(cls.written) - (750 if len(cls.written) % 7 == 6 else 0)
                for topic in (TIERED, TWIN):
                    producer.produce(topic, value, timestamp=timestamp)
                cls.written.append(value)
            stock_clients.flush(producer)
            (producer.commit_transaction if commits else producer.abort_transaction)(PATIENCE)
            cls.committed += sent if commits else []

    def setUp(self):
        """The tests share the bucket of their class."""

    def test_librdkafka_reads_committed_and_all_records_across_the_border(self):
        for level, expected in (("read_committed", self.committed), ("read_uncommitted", self.written)):
            with (Reader(self.cluster, TIERED, {"isolation.level": level, **SMALL_FETCHES}) as reader,
                  Reader(self.cluster, TWIN, {"isolation.level": level}) as twin):
                self.assertEqual(reader.read(len(expected)), expected)
                twin.read(len(expected))
                self.assertEqual(reader.offsets, twin.offsets)

    def test_grpc_and_a_queue_read_across_the_border(self):
        self.assertEqual([{**record, "topic": TWIN} for record in records(self.cluster, TIERED)],
                         records(self.cluster, TWIN))
        worked = consume(self.cluster, TIERED, "--queue", "workers", "--count", len(self.committed))
        self.assertCountEqual(worked, self.committed)

    def test_a_group_goes_on_from_an_offset_and_epoch_that_only_the_bucket_holds(self):
        self.cluster.do("group", "reset-offsets", "readers", TIERED, "--to", "0")
        with Reader(self.cluster, TIERED, SMALL_FETCHES, group="readers") as first:
            first.read(200)
            first.consumer.commit(asynchronous=False)
        slow = {**SMALL_FETCHES, "queued.min.messages": 1, "fetch.queue.backoff.ms": 1}
        with Reader(self.cluster, TIERED, slow, group="readers") as second:
            second.read(50)
            for replicas in ("1,2", "2,1"):  # after each election it has its position's epoch validated
                self.move(replicas)
                second.read(len(second.values) + 100)
            second.read(len(self.committed) - len(first.values))
        self.assertEqual(first.values + second.values, self.committed)

    def test_a_reader_in_a_followers_rack_gets_all_records(self):
        def reads_at_follower():
            follower = 3 - self.cluster.wait_for_leaders(TIERED, 1)[0]
            before = self.cluster.metric("jangada_follower_fetched_bytes_total")
            with Reader(self.cluster, TIERED, {"client.rack": f"rack-{follower}", **SMALL_FETCHES}) as reader:
                self.assertEqual(reader.read(len(self.committed)), self.committed)
            return self.cluster.metric("jangada_follower_fetched_bytes_total") > before
        wait_until(reads_at_follower, PATIENCE, "a follower to serve the reader")

    def test_list_offsets_names_both_ends_and_the_border(self):
        def listed(timestamp):
            return listed_offset(self.cluster, TIERED, timestamp)
        end = listed_offset(self.cluster, TWIN, raw_kafka.LATEST)
        border = next(one["offset"] for one in records(self.cluster, TWIN) if one["value"].startswith(LOCAL))
        self.assertEqual((listed(raw_kafka.EARLIEST), listed(raw_kafka.LATEST)), (0, end))
        self.assertIn(listed(raw_kafka.EARLIEST_LOCAL), (border - 1, border))  # a marker follows its commit's answer
        self.assertEqual((listed(raw_kafka.LATEST_TIERED), listed(raw_kafka.EARLIEST_PENDING_UPLOAD)), (end - 1, end))
        self.assertEqual(listed_offset(self.cluster, TWIN, raw_kafka.EARLIEST_LOCAL), 0)

    def test_searches_by_time_find_what_they_find_in_the_twin(self):
        with Reader(self.cluster, TWIN) as reader:
            def found(topic, timestamp):
                asked = confluent_kafka.TopicPartition(topic, 0, timestamp)
                return reader.consumer.offsets_for_times([asked], PATIENCE)[0].offset
            timestamps = [1, *range(self.first_ms - 50, self.first_ms + 100 * len(self.written), 3_130)]
            self.assertEqual([found(TIERED, one) for one in timestamps], [found(TWIN, one) for one in timestamps])
        self.assertEqual(*(listed_offset(self.cluster, topic, raw_kafka.MAX_TIMESTAMP) for topic in (TIERED, TWIN)))

    def test_a_new_replica_copies_only_the_local_part_and_serves_everything(self):
        def node_3_holds(mark):
            return subprocess.run(["grep", "-rqF", "--exclude=ballast", mark, self.cluster.members[3].data],
                                  timeout=PATIENCE, check=False).returncode == 0

        def has_trimmed():
            sizes = {one["topic"]: one["bytes"] for one in self.cluster.json("topic", "sizes")["topics"]}
            return sizes[TIERED] < 0.4 * sizes[TWIN]
        wait_until(has_trimmed, PATIENCE, "both replicas to trim their logs", 1)
        self.addCleanup(self.move, "2,1")
        self.move("3,2")
        self.assertEqual((node_3_holds(LOCAL), node_3_holds(REMOTE)), (True, False))
        with Reader(self.cluster, TIERED) as reader:
            self.assertEqual(reader.read(len(self.committed)), self.committed)
