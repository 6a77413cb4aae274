"""What readers of tiered topics make a node download: each request and each byte is a line of a cloud's bill."""

import contextlib
import itertools
import os
import time

import grpc
import jangada
from confluent_kafka import Consumer, Producer, TopicPartition
from jangada.v1 import log_pb2, log_pb2_grpc

from tests.backup import raw_kafka
from tests.backup.case import QUICK_CHUNKS, BucketCase, await_tiered, produce
from tests.fixture.backups import PATIENCE, tiered
from tests.fixture.local_cluster import wait_until

TOPIC = "history"
RECORD_BYTES = 100_000
BLOCK_BYTES = 1 << 20
SECONDS = 2  # for which a reader asks as fast as it can


class DownloadsTest(BucketCase):
    def start_tiered(self, records, partitions=1, nodes=1):
        """So many records in each partition, which only the bucket holds. Returns the cluster and the leaders."""
        cluster = self.start("object_storage.cache_bytes=64MiB", nodes=nodes)
        cluster.create(TOPIC, partitions=partitions)
        producer = Producer({"bootstrap.servers": cluster.addresses("kafka"), "enable.idempotence": True,
                             "batch.num.messages": 1, "log_level": 0})
        for partition in range(partitions):
            for _ in range(records):
                producer.produce(TOPIC, os.urandom(RECORD_BYTES), partition=partition)
            self.assertEqual(producer.flush(PATIENCE), 0)
        cluster.do("topic", "alter", TOPIC, *(f"--set={one}" for one in tiered(100)))

        def tiered_at():
            leaders = cluster.wait_for_leaders(TOPIC, partitions)
            starts = {raw_kafka.list_offset(cluster.port("kafka", leader), TOPIC, raw_kafka.EARLIEST_LOCAL, partition)
                      for partition, leader in leaders.items()}
            return starts == {(0, records)} and leaders
        return cluster, wait_until(tiered_at, PATIENCE, "the records to leave the disks", 0.2)

    def cost_of_asking(self, ask, offsets):
        """The bucket's counts while `ask(offset)` is repeated, and how many seconds that took."""
        before, began = self.bucket.counts(), time.monotonic()
        for offset in itertools.cycle(offsets):
            ask(offset)
            if time.monotonic() > began + SECONDS:
                break
        return self.bucket.counts() - before, time.monotonic() - began

    def test_a_replay_of_more_partitions_than_the_cache_has_blocks_downloads_each_byte_once(self):
        records, partitions = 20, 70
        cluster, _ = self.start_tiered(records, partitions)
        before, read, deadline = self.bucket.counts(), 0, time.monotonic() + PATIENCE
        settings = {"bootstrap.servers": cluster.addresses("kafka"), "group.id": "replay", "log_level": 0}
        with contextlib.closing(Consumer(settings)) as consumer:
            consumer.assign([TopicPartition(TOPIC, partition, 0) for partition in range(partitions)])
            while read < records * partitions and time.monotonic() < deadline:
                read += sum(not message.error() for message in consumer.consume(100, 0.1))
        self.assertEqual(read, records * partitions)
        self.assertLess((self.bucket.counts() - before)["get_bytes"], 1.2 * read * RECORD_BYTES)

    def test_a_fetch_that_does_not_wait_for_new_records_still_waits_for_a_download(self):
        cluster, _ = self.start_tiered(records=5)
        self.bucket.set_faults(held=True, only=["get"])
        began = time.monotonic()
        raw_kafka.fetch(cluster.port("kafka"), [TOPIC], max_wait_ms=0)
        self.assertGreater(time.monotonic() - began, 0.49)

    def test_a_refused_or_damaged_block_is_tried_at_a_modest_pace_and_read_once_it_is_sound(self):
        cluster, _ = self.start_tiered(records=5)

        def fetch(offset):
            return raw_kafka.fetch(cluster.port("kafka"), [TOPIC], 500, offset=offset)[TOPIC]
        self.bucket.set_faults(shares={"denied": 1}, only=["get"])
        counts, seconds = self.cost_of_asking(fetch, [0])
        self.assertLess(counts["get"], 20 * seconds)

        key = self.chunks(cluster, TOPIC)[0]
        sound = self.bucket.read(key)
        self.bucket.write(key, sound[:1000] + bytes([sound[1000] ^ 1]) + sound[1001:])
        self.bucket.set_faults()
        counts, seconds = self.cost_of_asking(fetch, [0])
        self.assertLess(counts["get_bytes"], (2 + seconds) * len(sound))

        self.bucket.write(key, sound)
        wait_until(lambda: fetch(0).batches, PATIENCE, "the records", 0.1)

    def test_the_new_leader_of_an_ordered_queue_downloads_scattered_keys_side_by_side(self):
        cluster, jobs = self.start(*QUICK_CHUNKS), 100
        cluster.create(TOPIC, *tiered(100))
        cluster.do("queue", "create", "workers", TOPIC, "--set=share.key.order.enable=true",
                   "--set=share.retry.backoff.ms=3600000", "--set=share.retry.backoff.max.ms=3600000")
        with jangada.Client(cluster.addresses()) as client:
            with jangada.Producer(client) as producer:
                for _ in range(jobs):
                    producer.send(TOPIC, b"waits", key=b"stuck").result(PATIENCE)
                    producer.send(TOPIC, os.urandom(20_000)).result(PATIENCE)
            with jangada.Worker(client, "workers", TOPIC) as worker:
                for _ in range(jobs + 1):
                    job = worker.poll(PATIENCE)
                    (job.retry() if job.key else job.ack()).result(PATIENCE)
        await_tiered(cluster, TOPIC)
        self.bucket.set_faults(delay_s=0.3, only=["get"])
        cluster.restart(1)  # which empties its caches
        produce(cluster, TOPIC, ["new"])
        with jangada.Client(cluster.addresses()) as client, jangada.Worker(client, "workers", TOPIC) as worker:
            self.assertEqual(worker.poll(PATIENCE).value, b"new")
        self.assertGreater(self.bucket.counts()["most_under_way"], 12)

    def test_look_ups_download_no_more_than_their_quota_whichever_node_they_ask(self):
        quota, records = 200_000, 300
        cluster, leaders = self.start_tiered(records, nodes=3)
        cluster.do("quota", "set", "--for-user", "ANONYMOUS", "--fetch", quota)
        for node in cluster.members:
            wait_until(lambda node=node: "ANONYMOUS" in cluster.run("quota", "list", node=node), PATIENCE, "the quota")
        follower = next(node for node in cluster.members if node != leaders[0])
        channel = self.enterContext(grpc.insecure_channel(f"127.0.0.1:{cluster.port('grpc', follower)}"))
        log = log_pb2_grpc.LogStub(channel)

        def over_grpc(offset):
            with contextlib.suppress(grpc.RpcError):  # it gives up before the download ends
                log.Fetch(log_pb2.FetchRequest(topic=TOPIC, offset=offset, max_bytes=1), timeout=0.05)

        def over_kafka(offset):  # each on a new connection, which no pause holds
            raw_kafka.fetch(cluster.port("kafka", leaders[0]), [TOPIC], 0, offset=offset, max_bytes=1)
        for ask, offsets in ((over_grpc, range(0, 150, 10)), (over_kafka, range(150, records, 10))):
            with self.subTest(ask.__name__):
                counts, seconds = self.cost_of_asking(ask, offsets)
                # A second's quota is saved up, a debt of two passes, and the last download goes beyond it.
                self.assertLess(counts["get_bytes"], quota * (seconds + 3) + 1.5 * BLOCK_BYTES)
        wait_until(lambda: log.Fetch(log_pb2.FetchRequest(topic=TOPIC, offset=records - 1), timeout=PATIENCE).records,
                   PATIENCE, "the reader to be served once its debt is paid", 0.2)
