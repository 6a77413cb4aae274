"""BucketCase: tests of small clusters with a stand-in for S3, whose intervals are short."""

import contextlib
import json
import secrets
import unittest
from collections.abc import Iterable, Sequence
from typing import Any

from tests.backup import raw_kafka
from tests.fixture.backups import PATIENCE, BucketCluster
from tests.fixture.local_cluster import wait_until
from tests.fixture.s3_stand_in import StandIn

PREFIX = "logs"
SMALL = ("groups.partitions=1", "transactions.partitions=1", "trash.min_free_bytes=0",
         "object_storage.interval_ms=100")
QUICK_CHUNKS = ("object_storage.chunk_age_ms=200", "object_storage.chunk_bytes=16384")


def values(count: int, mark: str = "value", size: int = 1000) -> list[str]:
    return [f"{mark}-{number}-{secrets.token_hex(size // 2)}" for number in range(count)]


def produce(cluster: BucketCluster, topic: str, lines: Iterable[str], *options: object) -> None:
    cluster.do("produce", topic, *options, stdin="".join(f"{line}\n" for line in lines))


def consume(cluster: BucketCluster, topic: str, *options: object) -> list[str]:
    return cluster.do("consume", topic, *options).splitlines()


def records(cluster: BucketCluster, topic: str) -> list[dict[str, Any]]:
    """The committed ones with all their fields, in the order of partitions and offsets."""
    found = map(json.loads, consume(cluster, topic, "-o", "json"))
    return sorted(found, key=lambda record: (record["partition"], record["offset"]))


def listed_offset(cluster: BucketCluster, topic: str, timestamp: int) -> int:
    """What the leader of partition 0 answers to ListOffsets."""
    def ask() -> list[int]:
        answers = [raw_kafka.list_offset(node.port("kafka"), topic, timestamp)
                   for node in cluster.members.values() if node.runs()]
        return [offset for error, offset in answers if error == 0]
    return int(wait_until(ask, PATIENCE, f"the leader of {topic} to list offset {timestamp}", 0.1)[0])


def await_tiered(cluster: BucketCluster, topic: str) -> None:
    """Until only the bucket holds the records of partition 0."""
    end = listed_offset(cluster, topic, raw_kafka.LATEST)
    wait_until(lambda: listed_offset(cluster, topic, raw_kafka.EARLIEST_LOCAL) >= end, PATIENCE,
               f"the records of {topic} to leave the disks", 0.1)


def await_cleaned(cluster: BucketCluster, topic: str) -> None:
    """Until a compacted topic holds no tombstone. REQUIRES: delete.retention.ms is short; its last record is none."""
    def is_clean() -> bool:
        cluster.do("topic", "compact", topic, "--wait")
        return all(record["value"] is not None for record in records(cluster, topic))
    wait_until(is_clean, PATIENCE, f"the tombstones of {topic} to go", 0.3)


class BucketCase(unittest.TestCase):
    """Each test has a bucket of its own."""

    def setUp(self) -> None:
        self.bucket = self.enterContext(StandIn())

    def start(self, *settings: str, nodes: int = 1, credentials: str = "file",
              within: Sequence[str] = ()) -> BucketCluster:
        cluster = BucketCluster(self.bucket.for_nodes(PREFIX, credentials), nodes, [*SMALL, *settings])
        cluster.within += within
        return self.enterContext(cluster)

    def chunks(self, cluster: BucketCluster, topic: str) -> list[str]:
        """Their keys, the oldest first."""
        folder = f"/chunks/{cluster.json('topic', 'describe', topic)['id']}/"
        return sorted((key for key in self.bucket.objects() if folder in key),
                      key=lambda key: [int(number) for number in key.rpartition("/")[2].split("-")])

    def holders(self, text: str) -> list[str]:
        """The keys of the objects that hold the text."""
        found = []
        for key in self.bucket.objects():
            with contextlib.suppress(KeyError):  # a sweep has taken it
                found += [key] if text.encode() in self.bucket.read(key) else []
        return found
