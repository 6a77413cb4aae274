"""The features in which a node cannot answer a fetch as usual: the records are in a slow bucket, or in a restored
compacted log, or the reader is over its quota. The reader must get each record once, and then rest at the end.

The client's action `member` reads a topic from its beginning for ever, and prints "got VALUE" for each record. Each
feature has nodes of its own, whose caches are empty.
"""

import contextlib
import itertools
import queue
import re
import secrets
import tempfile
import time
from collections.abc import Iterator, Sequence

from tests.backup.case import SMALL, await_tiered, produce
from tests.fixture import backups
from tests.fixture.backups import BucketCluster
from tests.fixture.local_cluster import wait_until
from tests.fixture.s3_stand_in import StandIn
from tests.interop.program import SECONDS, Failed, Program, Words

FEATURES = {
    "read-tiered": "reads a tiered topic, while the bucket fails and then is slow",
    "read-restored": "reads a compacted topic that was restored from the bucket",
    "read-throttled": "reads beyond its quota",
}
SETTINGS = (*SMALL, "object_storage.chunk_age_ms=200", "object_storage.chunk_bytes=262144")
BATCHES, BATCH_RECORDS = 30, 100
SLOW_SECONDS = 0.7  # of each download; most clients let a fetch wait for 0.5 s
QUOTA_BYTES = 400_000  # a second
REST_SECONDS = 3
RESTING_FETCHES = 60  # at most, in that time. Kafka Connect has four consumers.

_numbers = itertools.count()


def values(count: int) -> list[str]:
    """Of 1 kB, and all different."""
    return [f"value-{next(_numbers)}-{secrets.token_hex(500)}" for _ in range(count)]


def fill(cluster: BucketCluster, topic: str) -> list[str]:
    batches = [values(BATCH_RECORDS) for _ in range(BATCHES)]
    for batch in batches:
        produce(cluster, topic, batch)
    return list(itertools.chain(*batches))


def counted(cluster: BucketCluster, series: str) -> float:
    """The sum of one series of the metrics over all nodes."""
    pages = "".join(cluster.page(node, "/metrics") for node in cluster.members)
    return sum(map(float, re.findall(rf"^{re.escape(series)} (\S+)$", pages, re.MULTILINE)))


class Reader:
    """A client's program, and what it must print."""

    def __init__(self, program: Program, cluster: BucketCluster, topic: str) -> None:
        self._program, self._cluster, self._topic = program, cluster, topic

    def _next_value(self, deadline: float) -> str | None:
        """None: none has come in time."""
        with contextlib.suppress(queue.Empty):
            while (line := self._program.lines.get(timeout=max(0, deadline - time.monotonic()))) is not None:
                if line.startswith("got "):
                    return line.removeprefix("got ")
            raise Failed(f"it ended: {self._program.last_error()}")
        return None

    def describe(self) -> str:
        """What has become of the program, for a failure. Kafka Connect prints its errors in place of values."""
        code = self._program.process.poll()
        state = "it still runs" if code is None else f"it has ended with {code}"
        printed = [line[:300] for line in list(self._program.lines.queue)[:3] if line is not None]
        return f"{state}; first on stdout: {printed or 'nothing'}; last on stderr: {self._program.last_error()}"

    def expect(self, expected: Sequence[str]) -> None:
        deadline = time.monotonic() + SECONDS
        for number, value in enumerate(expected):
            if (got := self._next_value(deadline)) != value:
                raise Failed(f"after {number} of {len(expected)} records it got {(got or 'nothing')[:16]} in place of "
                             f"{value[:16]}; last on stderr: {self._program.last_error()}")

    def expect_rest(self) -> None:
        """It repeats nothing, does not fetch in a tight loop, and gets the next record."""
        fetches = 'jangada_kafka_requests_total{request="Fetch"}'
        before = counted(self._cluster, fetches)
        if before == 0:
            raise Failed(f"the nodes do not count {fetches}")
        if got := self._next_value(time.monotonic() + REST_SECONDS):
            raise Failed(f"behind the end it got {got[:16]}")
        if (count := counted(self._cluster, fetches) - before) > RESTING_FETCHES:
            raise Failed(f"at the end it sent {count:.0f} fetches in {REST_SECONDS} s")
        produce(self._cluster, self._topic, last := values(1), "--key", "last")
        self.expect(last)


@contextlib.contextmanager
def reading(words: Words, cluster: BucketCluster, topic: str) -> Iterator[Reader]:
    with tempfile.TemporaryDirectory(prefix="jangada-interop-") as folder:
        program = Program(words, "member", {"BOOTSTRAP": cluster.addresses("kafka"), "TOPIC": topic, "FOLDER": folder})
        try:
            yield Reader(program, cluster, topic)
        finally:
            program.kill()
            program.end()


def new_cluster(bucket: StandIn) -> BucketCluster:
    return BucketCluster(bucket.for_nodes(), 3, SETTINGS)


def read_tiered(bucket: StandIn, words: Words, topic: str) -> None:
    with new_cluster(bucket) as cluster:
        cluster.create(topic, *backups.tiered(100))
        sent = fill(cluster, topic)
        await_tiered(cluster, topic)
        bucket.set_faults(shares={"denied": 1.0}, only=["get"])
        downloads = bucket.counts()["get"]
        with reading(words, cluster, topic) as reader:
            if not bucket.await_count("get", downloads + 2, SECONDS):
                raise Failed(f"it did not ask again after an error: {bucket.counts()['get'] - downloads} downloads "
                             f"were tried, and {reader.describe()}")
            bucket.set_faults(delay_s=SLOW_SECONDS, only=["get"])
            reader.expect(sent)
            reader.expect_rest()


def fill_compacted(cluster: BucketCluster, topic: str) -> list[str]:
    """Batches that lose most of their records or all, in transactions, so that the log ends in a marker."""
    cluster.create(topic, "cleanup.policy=compact")
    latest: dict[str, str] = {}
    for batch in range(BATCHES):
        keys = [f"{batch}-{i}" if batch % 3 and i % 10 == 5 else f"hot-{i % 7}" for i in range(BATCH_RECORDS)]
        records = list(zip(keys, values(BATCH_RECORDS), strict=True))
        produce(cluster, topic, map(":".join, records), "--key-separator", ":", "--transaction")
        for key, value in records:
            latest.pop(key, None)
            latest[key] = value

    def is_clean() -> bool:
        cluster.do("topic", "compact", topic, "--wait")
        return cluster.do("consume", topic).splitlines() == list(latest.values())
    wait_until(is_clean, backups.PATIENCE, f"the compaction of {topic}", 0.2)
    return list(latest.values())


def read_restored(bucket: StandIn, words: Words, topic: str) -> None:
    with new_cluster(bucket) as lost:
        left = fill_compacted(lost, topic)
        backups.await_chunks(lost.json)
        lost.kill(*lost.members)
    with new_cluster(bucket) as cluster:
        cluster.plan()
        cluster.apply("--force")
        # The bucket may have records that were compacted later than their chunk was written.
        stored = cluster.do("consume", topic).splitlines()
        if not set(left) <= set(stored) or len(stored) == BATCHES * BATCH_RECORDS:
            raise Failed(f"the restored topic has {len(stored)} records, the compacted one had {len(left)}")
        with reading(words, cluster, topic) as reader:
            reader.expect(stored)
            reader.expect_rest()


def read_throttled(bucket: StandIn, words: Words, topic: str) -> None:
    with new_cluster(bucket) as cluster:
        cluster.create(topic)
        sent = fill(cluster, topic)
        cluster.do("quota", "set", "--for-user", "ANONYMOUS", "--fetch", QUOTA_BYTES)
        with reading(words, cluster, topic) as reader:
            reader.expect(sent)
            if counted(cluster, 'jangada_quota_throttled_requests_total{direction="fetch"}') == 0:
                raise Failed("it was never throttled")
            reader.expect_rest()


def play(words: Words, feature: str, topic: str) -> None:
    """Raises Failed, or TimeoutError."""
    reads = {"read-tiered": read_tiered, "read-restored": read_restored, "read-throttled": read_throttled}
    with StandIn() as bucket:
        reads[feature](bucket, words, topic)
