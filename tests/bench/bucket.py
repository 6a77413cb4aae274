"""What a bucket costs three nodes, and how fast they read from it and restore it. The bucket is a MinIO on the same
cores. Records have 1 KiB of random bytes and three replicas; the nodes' intervals and sizes are the defaults.

upload   processor seconds a GB of a cluster with a bucket and one without, which take turns; MinIO's own apart
backlog  p99 of a paced producer before and while a full topic is uploaded
read     a Kafka reader of records that only the bucket holds, beside curl's download of the same objects
memory   the nodes' peak while many readers fetch from random offsets in the bucket
restore  from `--apply` until many partitions with a trickle of records serve
"""

import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import random
import re
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

from tests.backup import raw_kafka
from tests.bench import kafka_bulk
from tests.bench.rounds import repeat_for
from tests.fixture import harness
from tests.fixture.backups import PATIENCE, BucketCluster, await_upload, tiered
from tests.fixture.harness import say
from tests.fixture.local_cluster import BIN, ROOT, wait_until
from tests.fixture.real_s3 import MinIO, NotInstalled
from tests.fixture.s3_bucket import NodeAccess

RECORD_BYTES = 1024
PARTITIONS = 3
PACED_RECORDS_PER_SECOND = 1000
TRICKLE_PASSES = 3
HISTORY = "history"  # the topic of the backlog, which is then tiered and read


def cpu_seconds(*pids: int) -> float:
    """The ids are those of clock_getcpuclockid(3); /proc counts in steps of 10 ms only."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def pids_of(cluster: BucketCluster) -> list[int]:
    return [node.pid for node in cluster.members.values()]


def await_rest(pids: list[int]) -> None:
    def rests() -> bool:
        before = cpu_seconds(*pids)
        time.sleep(0.2)
        return cpu_seconds(*pids) - before < 0.02
    wait_until(rests, PATIENCE, "the nodes to rest")


def load(cluster: BucketCluster, action: str, topic: str, *options: object) -> subprocess.Popen[str]:
    return subprocess.Popen([BIN / "kafka_load", action, "--bootstrap", cluster.addresses("kafka"), "--topic", topic,
                             *map(str, options)], stdout=subprocess.PIPE, text=True)


def report_of(program: subprocess.Popen[str]) -> Any:
    output, _ = program.communicate(timeout=10 * PATIENCE)
    if program.returncode != 0:
        harness.stop_with(f"kafka_load has failed: {output}")
    return json.loads(output)


def fill(cluster: BucketCluster, topic: str, megabytes: int) -> float:
    """Returns the GB that it wrote."""
    count = megabytes * 1_000_000 // RECORD_BYTES
    report_of(load(cluster, "produce", topic, "--records", count, "--record-bytes", RECORD_BYTES))
    return count * RECORD_BYTES / 1e9


def spread(values: list[float], digits: int = 2) -> str:
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f} to {max(values):.{digits}f})"


class Bench:
    def __init__(self, bucket: MinIO, folder: pathlib.Path, options: argparse.Namespace) -> None:
        self.bucket, self.folder, self.options = bucket, folder, options
        self.local_rates: list[float] = []  # MB/s of the reader while the disks still hold its records

    def cluster(self, name: str, prefix: str | None) -> BucketCluster:
        access = NodeAccess([], {}) if prefix is None else self.bucket.for_nodes(prefix)
        return BucketCluster(access, nodes=3, folder=self.folder / name)

    def read_rates(self, read_history: Callable[[], float]) -> list[float]:
        """MB/s of each round, which repeats a read that answers its own."""
        def duration(rate: float) -> float:
            return float(self.options.history_megabytes / rate)
        return [statistics.harmonic_mean(repeat_for(self.options.seconds, read_history, duration))
                for _ in range(self.options.rounds)]

    # ---- uploads ----

    def write_once(self, cluster: BucketCluster, has_bucket: bool) -> tuple[float, float]:
        """Processor seconds a GB of the nodes and of MinIO, until the bucket has every record."""
        nodes, minio = pids_of(cluster), self.bucket.process.pid
        await_rest(nodes)
        before = cpu_seconds(*nodes), cpu_seconds(minio)
        gigabytes = fill(cluster, "written", self.options.megabytes)
        if has_bucket:
            await_upload(cluster.json, pause_seconds=1)
        await_rest(nodes)
        return (cpu_seconds(*nodes) - before[0]) / gigabytes, (cpu_seconds(minio) - before[1]) / gigabytes

    def upload(self) -> None:
        costs: dict[bool, list[tuple[float, float]]] = {False: [], True: []}
        with self.cluster("without", None) as without, self.cluster("with", "upload") as with_bucket:
            clusters = {False: without, True: with_bucket}
            for cluster in clusters.values():
                cluster.create("written", partitions=PARTITIONS)
            for turn in range(1 + self.options.rounds):
                for has_bucket in clusters if turn % 2 else reversed(clusters):
                    cost = self.write_once(clusters[has_bucket], has_bucket)
                    costs[has_bucket] += [cost] if turn else []  # the first round warms up
            uploaded = with_bucket.requests("uploaded_bytes") / ((1 + self.options.rounds) * self.options.megabytes)
            for cluster in clusters.values():
                cluster.kill(*cluster.members)
                cluster.forget()
        plain, backed_up = ([nodes for nodes, _ in costs[has_bucket]] for has_bucket in (False, True))
        say(f"upload: the nodes' CPU s/GB without a bucket {spread(plain)}, with one {spread(backed_up)}; "
            f"ratio {spread([one / other for one, other in zip(backed_up, plain, strict=True)])}")
        say(f"upload: MinIO's CPU s/GB {spread([minio for _, minio in costs[True]])}; "
            f"{uploaded / 1e6:.2f} bytes uploaded for each one written")

    def backlog(self, cluster: BucketCluster) -> None:
        def paced_p99(meanwhile: Callable[[], object]) -> float:
            producer = load(cluster, "produce", "paced", "--rate", PACED_RECORDS_PER_SECOND, "--seconds", 10 * PATIENCE,
                            "--record-bytes", RECORD_BYTES, "--warmup-seconds", 0.5)
            try:
                time.sleep(1)
                meanwhile()
            finally:
                producer.send_signal(signal.SIGUSR1)
            return float(report_of(producer)["p99_ms"])
        cluster.create("paced", partitions=PARTITIONS)
        cluster.create(HISTORY, "remote.log.copy.disable=true", partitions=PARTITIONS)
        gigabytes = fill(cluster, HISTORY, self.options.history_megabytes)
        await_rest(pids_of(cluster))
        self.local_rates = self.read_rates(lambda: report_of(load(cluster, "consume", HISTORY))["mb_per_s"])
        alone = paced_p99(lambda: time.sleep(self.options.seconds))

        def uploaded() -> int:
            return sum(size for key, size in self.bucket.objects(HISTORY).items() if "/chunks/" in key)
        cluster.do("topic", "alter", HISTORY, "--reset", "remote.log.copy.disable",
                   *(f"--set={one}" for one in tiered(local_retention_ms=1000)))
        # The upload begins with a node's next round.
        wait_until(lambda: cluster.metric("jangada_bucket_upload_memory_bytes") or uploaded(), PATIENCE, "an upload")
        began = time.monotonic()
        beside = paced_p99(lambda: wait_until(lambda: uploaded() > 0.9e9 * gigabytes, PATIENCE, "the backlog", 0.2))
        say(f"backlog: p99 of {PACED_RECORDS_PER_SECOND} records/s {alone:.1f} ms alone, {beside:.1f} ms in the "
            f"{time.monotonic() - began:.1f} s in which {1000 * gigabytes:.0f} MB are uploaded")

    # ---- reads ----

    def download_rate(self, keys: list[str]) -> float:
        """MB/s, with as many connections as the topic has partitions."""
        bucket, began = self.bucket, time.monotonic()
        sizes = subprocess.run(
            ["curl", "--silent", "--fail", "--no-progress-meter", "--noproxy", "*", "--parallel", "--parallel-max",
             str(PARTITIONS), "--aws-sigv4", f"aws:amz:{bucket.region}:s3", "--user",
             f"{bucket.access_key}:{bucket.secret_key}", "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
             "--write-out", "%{size_download}\n",
             *(word for key in keys for word in ("--output", "/dev/null", f"{bucket.endpoint}/{bucket.name}/{key}"))],
            stdout=subprocess.PIPE, text=True, timeout=10 * PATIENCE, check=True).stdout
        return sum(map(int, sizes.split())) / (time.monotonic() - began) / 1e6

    def read(self, cluster: BucketCluster) -> None:
        folder = f"/chunks/{cluster.json('topic', 'describe', HISTORY)['id']}/"
        keys = [key for key in self.bucket.objects(HISTORY) if folder in key]
        downloads = []

        def read_through_nodes() -> float:
            cluster.stop()  # which empties the caches
            cluster.start()
            cluster.do("wait", "--caught-up")
            read = report_of(load(cluster, "consume", HISTORY))
            downloads.append(cluster.requests("downloaded_bytes") / read["bytes"])
            if downloads[-1] < 1:
                harness.stop_with("the reader's records did not all come from the bucket")
            return float(read["mb_per_s"])
        plain, kafka = self.read_rates(lambda: self.download_rate(keys)), self.read_rates(read_through_nodes)
        say(f"read: MB/s of a Kafka reader from the bucket {spread(kafka, 0)}, of a plain download {spread(plain, 0)}; "
            f"ratio {spread([one / other for one, other in zip(kafka, plain, strict=True)])}")
        say(f"read: MB/s of the same reader from the disks {spread(self.local_rates, 0)}; the bucket gives "
            f"{statistics.median(kafka) / statistics.median(self.local_rates):.2f} of that; bytes downloaded for "
            f"each one read {spread(downloads)}")

    def memory(self, cluster: BucketCluster) -> None:
        def mebibytes(field: str) -> float:
            statuses = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in pids_of(cluster)]
            return max(int(re.findall(rf"{field}:\s+(\d+)", status)[0]) for status in statuses) / 1024
        cluster.stop()
        cluster.start()
        cluster.do("wait", "--caught-up")
        before, partitions = mebibytes("VmRSS"), cluster.json("topic", "describe", HISTORY)["partitions"]
        deadline = time.monotonic() + self.options.seconds

        def read_one(partition: Any) -> None:
            offset = random.randrange(partition["end"])
            while True:
                fetched = raw_kafka.fetch(cluster.port("kafka", partition["leader"]), [HISTORY], 500,
                                          partition["partition"], offset, 65_536)[HISTORY]
                if fetched.batches:
                    return
                if time.monotonic() > deadline + PATIENCE:
                    raise TimeoutError(f"no records came from offset {offset}; the last error code is {fetched.error}")
                if fetched.error:  # leaders move back after the restart
                    time.sleep(0.2)
                    leader = kafka_bulk.leaders(cluster.port("kafka"))[HISTORY, partition["partition"]]
                    partition["leader"] = leader if leader > 0 else partition["leader"]

        def read_at_random(_: int) -> int:
            served = 0
            while time.monotonic() < deadline:
                read_one(random.choice(partitions))
                served += 1
            return served
        with concurrent.futures.ThreadPoolExecutor(self.options.readers) as pool:
            served = sum(pool.map(read_at_random, range(self.options.readers)))
        say(f"memory: a node's peak is {mebibytes('VmHWM'):.0f} MiB, from {before:.0f} at rest, while "
            f"{self.options.readers} readers make {served} reads at random offsets in "
            f"{time.monotonic() - deadline + self.options.seconds:.0f} s")

    def history(self) -> None:
        with self.cluster(HISTORY, HISTORY) as cluster:
            self.backlog(cluster)
            ends = {one["partition"]: one["end"] for one in cluster.json("topic", "describe", HISTORY)["partitions"]}
            wait_until(lambda: all(raw_kafka.list_offset(cluster.port("kafka", leader), HISTORY,
                                                         raw_kafka.EARLIEST_LOCAL, number) == (0, ends[number])
                                   for number, leader in cluster.wait_for_leaders(HISTORY, PARTITIONS).items()),
                       PATIENCE, "the records to leave the disks", 0.5)
            self.read(cluster)
            self.memory(cluster)
            cluster.kill(*cluster.members)
            cluster.forget()

    # ---- a restore ----

    @staticmethod
    def append_to_all(cluster: BucketCluster, count: int) -> set[int]:
        """One record to each partition; their offsets."""
        offsets: dict[kafka_bulk.Partition, int] = {}

        def has_appended() -> bool:
            leaders = kafka_bulk.leaders(cluster.port("kafka"))
            for node in cluster.members:
                led = [one for one, leader in leaders.items() if leader == node and one not in offsets]
                offsets.update(kafka_bulk.produce(cluster.port("kafka", node), led))
            return len(offsets) == count
        wait_until(has_appended, PATIENCE, "a record in each partition", 0.5)
        return set(offsets.values())

    def restore(self) -> None:
        count = self.options.partitions
        with self.cluster("lost", "restore") as cluster:
            topics = {f"t{first}": min(1000, count - first) for first in range(0, count, 1000)}
            kafka_bulk.create_topics(cluster.port("kafka"), topics, replicas=3)
            for _ in range(TRICKLE_PASSES):
                self.append_to_all(cluster, count)
                await_upload(cluster.json, pause_seconds=1)
            cluster.kill(*cluster.members)
        with self.cluster("restored", "restore") as cluster:
            began = time.monotonic()
            cluster.plan()
            planned = time.monotonic()
            cluster.apply("--force")
            seconds, requests = time.monotonic() - planned, cluster.requests("gets", "lists", "puts")
            if (offsets := self.append_to_all(cluster, count)) != {TRICKLE_PASSES}:
                harness.stop_with(f"after {TRICKLE_PASSES} records, restored partitions go on at {offsets}")
            cluster.kill(*cluster.members)
        say(f"restore: {count} partitions serve {seconds:.1f} s after --apply; the plan took {planned - began:.1f} s; "
            f"both made {requests} requests")


STEPS = {"upload": Bench.upload, "history": Bench.history, "restore": Bench.restore}


def main() -> None:
    parser = argparse.ArgumentParser(prog="measure.sh bucket", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    sizes = {"--megabytes": (256, "for each cluster in a round of uploads"),
             "--rounds": (3, "of uploads, after one that warms up, and of reads"),
             "--history-megabytes": (1000, "of the topic that is the backlog, and is then read"),
             "--readers": (200, "at random offsets"),
             "--seconds": (10, "of a round of reads, of the paced producer alone, and of the random readers"),
             "--partitions": (10_000, "of the restore")}
    for name, (default, meaning) in sizes.items():
        parser.add_argument(name, type=int, default=default, help=f"{meaning} (default: {default})")
    parser.add_argument("--only", choices=STEPS, action="append", help="history is backlog, read and memory")
    parser.add_argument("--dir", type=pathlib.Path, default=ROOT / "build", help="for some GB, which are removed")
    parser.add_argument("--bucket-dir", type=pathlib.Path,
                        help="for MinIO's objects (default: --dir); /dev/shm keeps them off the nodes' disk")
    options = parser.parse_args()
    if min(getattr(options, name[2:].replace("-", "_")) for name in sizes) < 1:
        parser.error("all sizes must be 1 or more")

    options.dir.mkdir(parents=True, exist_ok=True)
    say(f"commit {harness.commit()}, MinIO {MinIO.version}; medians and ranges of {options.rounds} rounds")
    with contextlib.ExitStack() as stack:
        nodes, tempfile.tempdir = (stack.enter_context(tempfile.TemporaryDirectory(prefix="bucket-", dir=folder))
                                   for folder in (options.dir, options.bucket_dir or options.dir))
        try:
            bucket = stack.enter_context(MinIO())
        except NotInstalled as error:
            harness.stop_with(str(error))
        for step in options.only or STEPS:
            STEPS[step](Bench(bucket, pathlib.Path(nodes), options))


if __name__ == "__main__":
    main()
