"""What a restore downloads of the tails, and what each partition waits for."""

import concurrent.futures
import os

from confluent_kafka import Producer

from tests.backup.case import BucketCase, consume, produce
from tests.bench import kafka_bulk
from tests.fixture.backups import PATIENCE, await_backup, await_upload
from tests.fixture.s3_http import Request

CHUNK_BYTES = 1 << 20
BUSY_RECORD_BYTES = 100_000


class TailsTest(BucketCase):
    def tails(self) -> dict[str, int]:
        return {key: size for key, size in self.bucket.objects().items() if "/tails/" in key}

    def test_a_quiet_partition_does_not_make_a_restore_download_what_chunks_hold_of_its_neighbour(self) -> None:
        source, rounds = self.start(f"object_storage.chunk_bytes={CHUNK_BYTES}"), 24
        source.create("busy")
        source.create("quiet")
        producer = Producer({"bootstrap.servers": source.addresses("kafka"), "log_level": 0})
        for number in range(rounds):
            producer.produce("busy", os.urandom(BUSY_RECORD_BYTES // 2).hex().encode())
            producer.produce("quiet", str(number).encode())
            self.assertEqual(producer.flush(PATIENCE), 0)
            await_upload(source.json, pause_seconds=0.05)
        await_backup(source.json, lambda status: status["pending_bytes"] < CHUNK_BYTES / 4, "the chunks")
        await_upload(source.json)
        source.kill(1)
        self.assertGreater(sum(self.tails().values()), CHUNK_BYTES)

        restored = self.start()
        restored.plan()
        restored.apply("--rehearse")
        directories = sum(int(key.rpartition("-")[2]) for key in self.tails())
        # The plan, the command and the node each read the directories twice, and so does the replay at most.
        self.assertLess(restored.requests("downloaded_bytes") - 8 * directories, CHUNK_BYTES / 2)
        self.assertEqual(consume(restored, "quiet"), [str(number) for number in range(rounds)])
        self.assertEqual(len(consume(restored, "busy")), rounds)

    def test_a_partition_serves_while_the_records_of_an_older_and_of_a_newer_one_are_awaited(self) -> None:
        source = self.start()
        topics = ["oldest", *["between"] * 10, "recent", "newest"]
        for topic in dict.fromkeys(topics):
            source.create(topic)
        for topic in topics:
            produce(source, topic, [f"a record of {topic}"])
            await_upload(source.json, pause_seconds=0.05)
        source.kill(1)
        awaited = (*self.holders("a record of oldest"), *self.holders("a record of newest"))

        def reads_awaited_records(request: Request) -> bool:
            return request.path.endswith(awaited) and not request.headers.get("range", "").startswith("bytes=0-")
        restored = self.start()
        restored.plan()
        self.bucket.set_faults(held=True, only=["get"], only_if=reads_awaited_records)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            applied = pool.submit(restored.apply, "--rehearse")
            try:
                await_backup(restored.json, lambda status: status["restored_partitions"] > 0, "a partition to serve")
                self.assertEqual(consume(restored, "recent"), ["a record of recent"])
                self.assertFalse(applied.done())
            finally:
                self.bucket.set_faults()
            applied.result()
        self.assertEqual(consume(restored, "oldest"), ["a record of oldest"])

    def test_small_pieces_share_a_request_and_a_tail_that_is_cut_short_loses_only_its_last(self) -> None:
        source, count = self.start(), 200
        kafka_bulk.create_topics(source.port("kafka"), {"quiet": count}, replicas=1)
        self.assertEqual(len(kafka_bulk.produce(source.port("kafka"), [("quiet", n) for n in range(count)])), count)
        await_upload(source.json)
        source.kill(1)
        record_bytes = {key: size - int(key.rpartition("-")[2]) for key, size in self.tails().items()}
        fullest = max(record_bytes, key=record_bytes.__getitem__)
        self.bucket.write(fullest, self.bucket.read(fullest)[:-1])

        range_reads = []

        def note(request: Request) -> bool:
            if "/tails/" in request.path and not request.headers.get("range", "").startswith("bytes=0-"):
                range_reads.append(request.path)
            return False
        restored = self.start()
        restored.plan()
        self.bucket.set_faults(only_if=note)
        restored.apply("--rehearse", "--skip-damaged")
        self.assertEqual(len(consume(restored, "quiet")), count - 1)
        self.assertLess(len(range_reads), count / 4)
