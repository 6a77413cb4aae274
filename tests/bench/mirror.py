"""The first copy from three nodes of Kafka into three of Jangada, by `jangada mirror run` and by MirrorMaker 2, which
take turns. Time and processor seconds count from the first record that arrives, so MirrorMaker's start is left out.
MirrorMaker has a task for each core, and its producer has the source's codec and batches of 512 KiB.
Then the mirror's peak memory, for a source of one Jangada node with many partitions and records in each."""

import argparse
import collections
import contextlib
import functools
import json
import os
import pathlib
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import NamedTuple

from tests.bench import kafka_bulk, rival_kafka
from tests.bench.bucket import cpu_seconds, spread
from tests.bench.rounds import repeat_for
from tests.fixture import harness
from tests.fixture.local_cluster import BIN, ROOT, Cluster, free_offset, listens, wait_until
from tests.mirror.mirroring import Mirror, write_properties

OURS, MIRROR_MAKER = "mirror run", "MirrorMaker 4.4.0"
MIRROR_MAKER_JVM = ("-Xms256M", "-Xmx2G", *rival_kafka.BROKER_JVM[2:])  # as its start script has them
PARTITIONS = 6
PARTITIONS_IN_TOPIC = 100
ROUND_SECONDS = 10  # a shorter copy is repeated
PATIENCE = 600  # seconds


class Load(NamedTuple):
    topic: str
    record_bytes: int
    codec: str
    options: tuple[str, ...]


LOADS = (Load("random-1KiB", 1024, "none", ()),
         Load("text-200B-lz4", 200, "lz4", ("--text", "--keys", "100000")))


def kafka_load(action: str, bootstrap: str, topic: str, *options: object) -> None:
    subprocess.run([BIN / "kafka_load", action, "--bootstrap", bootstrap, "--topic", topic, *map(str, options)],
                   stdout=subprocess.DEVNULL, timeout=PATIENCE, check=True)


def copied_records(target: Cluster, topic: str) -> int:
    described = json.loads(target.run("topic", "describe", topic, "-o", "json", check=False) or "{}")
    return sum(one["end"] or 0 for one in described.get("partitions", []))


def start_mirror_maker(jars: pathlib.Path, source: str, target: Cluster, load: Load) -> subprocess.Popen[bytes]:
    settings = {"clusters": "kafka, jangada", "kafka.bootstrap.servers": source,
                "jangada.bootstrap.servers": target.addresses("kafka"), "kafka->jangada.enabled": "true",
                "kafka->jangada.topics": load.topic, "tasks.max": os.cpu_count(), "replication.factor": 3,
                "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
                "kafka.consumer.isolation.level": "read_committed", "sync.topic.acls.enabled": "false",
                "sync.topic.configs.enabled": "false", "emit.heartbeats.enabled": "false",
                "jangada.producer.compression.type": load.codec, "jangada.producer.batch.size": 512 << 10,
                "jangada.producer.linger.ms": 20}
    file = target.folder / "mirror-maker.properties"
    file.write_text("".join(f"{key} = {value}\n" for key, value in settings.items()))
    with open(target.folder / "mirror-maker.log", "wb") as log:
        return subprocess.Popen([*rival_kafka.java(jars, MIRROR_MAKER_JVM),
                                 "org.apache.kafka.connect.mirror.MirrorMaker", file], stdout=log, stderr=log)


@contextlib.contextmanager
def copier(name: str, jars: pathlib.Path, source: str, target: Cluster, load: Load) -> Iterator[int]:
    """The id of its process."""
    if name == OURS:
        with Mirror(target, write_properties(target.folder / "source.properties", source), load.topic) as mirror:
            yield mirror.pid()
        return
    process = start_mirror_maker(jars, source, target, load)
    try:
        yield process.pid
    finally:
        process.kill()
        process.wait()


def time_copy(pid: int, others: list[int], target: Cluster, load: Load, records: int) -> dict[str, float]:
    """Bytes are those of the values, before compression."""
    early = wait_until(lambda: copied_records(target, load.topic), PATIENCE, "the first record", 0.05)
    began, own_before, others_before = time.monotonic(), cpu_seconds(pid), cpu_seconds(*others)
    wait_until(lambda: copied_records(target, load.topic) >= records, PATIENCE, "the last record", 0.1)
    gigabytes = (records - early) * load.record_bytes / 1e9
    seconds = time.monotonic() - began
    return {"seconds of one copy": seconds,
            "MB/s": 1000 * gigabytes / seconds,
            "processor s/GB of the copier": (cpu_seconds(pid) - own_before) / gigabytes,
            "processor s/GB of both clusters": (cpu_seconds(*others) - others_before) / gigabytes,
            "peak MiB of the copier": peak_mib(pid)}


def peak_mib(pid: int) -> float:
    return int(re.findall(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def copy_once(name: str, jars: pathlib.Path, kafka: rival_kafka.Kafka, folder: pathlib.Path, load: Load,
              records: int) -> dict[str, float]:
    os.sync()
    with Cluster(folder) as target, copier(name, jars, kafka.bootstrap(), target, load) as pid:
        figures = time_copy(pid, [*kafka.pids(), *map(target.pid, target.members)], target, load, records)
    target.forget()
    return figures


def compare(folder: pathlib.Path, options: argparse.Namespace) -> None:
    kafka_jars = rival_kafka.fetch(options.dir)
    jars = rival_kafka.fetch(options.dir, "mirror-maker-4.4.0", "mirror-maker-pom.xml")
    with rival_kafka.Kafka([folder / "kafka"], free_offset(3), kafka_jars, options.dir) as kafka:
        kafka.start()
        wait_until(lambda: all(map(listens, kafka.ports)), PATIENCE, "Kafka to listen")
        for load in LOADS:
            records = options.megabytes * 1_000_000 // load.record_bytes
            kafka_load("create", kafka.bootstrap(), load.topic, "--partitions", PARTITIONS, "--replicas", 1,
                       "--config", "min.insync.replicas", 1)
            kafka_load("produce", kafka.bootstrap(), load.topic, "--records", records, "--record-bytes",
                       load.record_bytes, "--compression", load.codec, "--idempotent", *load.options)
            found: dict[str, dict[str, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
            for turn in range(options.rounds):
                for name in sorted((OURS, MIRROR_MAKER), reverse=turn % 2 == 1):
                    copy = functools.partial(copy_once, name, jars, kafka, folder / "target", load, records)
                    copies = repeat_for(ROUND_SECONDS, copy, lambda figures: figures["seconds of one copy"])
                    for title in copies[0]:
                        found[title][name].append(statistics.mean(figures[title] for figures in copies))
            harness.say(f"{load.topic}:")
            for title, values in found.items():
                ratios = [ours / theirs for ours, theirs in zip(values[OURS], values[MIRROR_MAKER], strict=True)]
                harness.say(f"  {title}: {OURS} {spread(values[OURS])}, {MIRROR_MAKER} {spread(values[MIRROR_MAKER])}; "
                            f"ratio {spread(ratios)}")


def measure_memory(folder: pathlib.Path, partitions: int) -> None:
    topics = {f"many-{number}": PARTITIONS_IN_TOPIC for number in range(partitions // PARTITIONS_IN_TOPIC)}
    with Cluster(folder / "source", nodes=1) as source, Cluster(folder / "target", nodes=1) as target:
        kafka_bulk.create_topics(source.port("kafka"), topics, 1)
        for topic in topics:
            kafka_load("produce", source.addresses("kafka"), topic, "--records", 500_000 // len(topics),
                       "--round-robin", PARTITIONS_IN_TOPIC)
        with Mirror(target, write_properties(folder / "source.properties", source.addresses("kafka")), ".*") as mirror:
            mirror.await_ends({(topic, number): 500_000 // partitions
                               for topic in topics for number in range(PARTITIONS_IN_TOPIC)})
            cpu_before = cpu_seconds(mirror.pid())
            time.sleep(10)
            harness.say(f"{partitions} partitions with 512 MB: the mirror's peak is {peak_mib(mirror.pid()):.0f} MiB; "
                        f"idle, it takes {10 * (cpu_seconds(mirror.pid()) - cpu_before):.1f} % of a core")


def main() -> None:
    parser = argparse.ArgumentParser(prog="measure.sh mirror", description=__doc__)
    parser.add_argument("--megabytes", type=int, default=1000, help="of each topic that is copied (%(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="(%(default)s)")
    parser.add_argument("--only", choices=("rate", "memory"))
    parser.add_argument("--dir", type=pathlib.Path, default=ROOT / "build" / "against-kafka",
                        help="for Kafka's jars, and for the nodes, which are removed")
    options = parser.parse_args()
    if min(options.megabytes, options.rounds) < 1:
        parser.error("--megabytes and --rounds must be 1 or more")
    options.dir.mkdir(parents=True, exist_ok=True)
    harness.say(f"commit {harness.commit()}; medians and ranges of {options.rounds} rounds")
    with tempfile.TemporaryDirectory(prefix="mirror-", dir=options.dir) as folder:
        if options.only != "memory":
            compare(pathlib.Path(folder), options)
        for partitions in (1_000, 10_000) if options.only != "rate" else ():
            measure_memory(pathlib.Path(folder), partitions)


if __name__ == "__main__":
    main()
