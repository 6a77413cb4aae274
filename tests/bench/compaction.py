"""One pass of the cleaner over many updates of random keys, beside Kafka's cleaner in the same run.

Each cluster has three nodes and one partition with one replica. The pass begins when all records are written, and
neither cleaner has a limit on its pace. Processor time is that of the whole node that holds the partition. What is left
must be exactly the last value of each key. Exit: 0 it is, 1 not."""

import argparse
import array
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

from tests.bench import rival_kafka
from tests.fixture.local_cluster import ROOT, Cluster, free_offset, wait_until

VALUE_BYTES = 100
PATIENCE = 1800
ROLL = "roll"  # the key of a last record, which closes Kafka's active segment
TOOLS = "org.apache.kafka.tools."
JARS = ROOT / "build" / "against-kafka"


class Cost(NamedTuple):
    seconds: float
    processor_seconds: float
    memory_mib: float  # by which the node grew at most


def write_updates(path: pathlib.Path, updates: int, keys: int) -> "array.array[int]":
    """The offset of each key's last update; -1: it has none. A value begins with its offset."""
    last = array.array("q", [-1]) * keys
    choose = random.Random(keys)
    padding = choose.randbytes(VALUE_BYTES).hex()[:VALUE_BYTES - 10]
    with path.open("w") as file:
        for offset in range(updates):
            key = int(choose.random() * keys)
            last[key] = offset
            file.write(f"{key}:{offset:010}{padding}\n")
    return last


def produce(bootstrap: str, topic: str, path: pathlib.Path) -> None:
    subprocess.run(["kcat", "-b", bootstrap, "-t", topic, "-P", "-K:", "-X", "enable.idempotence=true", "-X",
                    "batch.size=65536", "-l", path], check=True, timeout=PATIENCE)


def holds_last_values(bootstrap: str, topic: str, last: "array.array[int]") -> bool:
    words = ["kcat", "-b", bootstrap, "-t", topic, "-C", "-e", "-q", "-o", "beginning", "-f", r"%o %k %s\n"]
    count, right = 0, True
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as reader:
        for line in reader.stdout or ():
            offset, key, value = line.split()
            if key != ROLL:
                count += 1
                right &= last[int(key)] == int(offset) == int(value[:10])
    return right and reader.returncode == 0 and count == len(last) - last.count(-1)


def processor_seconds(stat: pathlib.Path) -> float:
    fields = stat.read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def memory_mib(pid: int) -> float:
    lines = pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("RssAnon:")) / 1024


def cost_of(pid: int, work: Callable[[], object]) -> Cost:
    stat = pathlib.Path(f"/proc/{pid}/stat")
    sizes, over = [memory_mib(pid)], threading.Event()

    def watch() -> None:
        while not over.wait(0.05):
            sizes.append(memory_mib(pid))

    watcher = threading.Thread(target=watch)
    began, used = time.monotonic(), processor_seconds(stat)
    watcher.start()
    try:
        work()
    finally:
        over.set()
        watcher.join()
    return Cost(time.monotonic() - began, processor_seconds(stat) - used, max(sizes) - sizes[0])


def clean_with_jangada(cluster: Cluster, topic: str, path: pathlib.Path) -> Cost:
    cluster.run("topic", "create", topic, "--assignment", "1", "--set", "retention.ms=-1")
    produce(cluster.addresses("kafka"), topic, path)

    def clean() -> None:
        cluster.run("topic", "alter", topic, "--set", "cleanup.policy=compact", "--yes")
        cluster.run("topic", "compact", topic, "--wait", timeout=PATIENCE)
    return cost_of(cluster.pid(1), clean)


def clean_with_kafka(kafka: rival_kafka.Kafka, topic: str, path: pathlib.Path, updates: int) -> Cost:
    """The pass counts from the cleaner thread's first work, since that thread sleeps 15 s between its looks."""
    connection = ("--bootstrap-server", kafka.bootstrap(), "--topic", topic)
    kafka.tool(TOOLS + "TopicCommand", *connection, "--create", "--replica-assignment", "1")
    produce(kafka.bootstrap(), topic, path)
    change = (TOOLS + "ConfigCommand", *connection, "--alter", "--add-config")
    kafka.tool(*change, "segment.ms=1000")
    subprocess.run(["kcat", "-b", kafka.bootstrap(), "-t", topic, "-P", "-K:"], input=f"{ROLL}:0\n", text=True,
                   check=True)
    pid = kafka.pids()[0]
    thread = next(task / "stat" for task in pathlib.Path(f"/proc/{pid}/task").iterdir()
                  if (task / "comm").read_text().startswith("kafka-log-clean"))
    idle = processor_seconds(thread)
    checkpoint = kafka.disks[0] / "data-1" / "cleaner-offset-checkpoint"
    alter = threading.Thread(target=kafka.tool, args=(*change, "cleanup.policy=compact,min.cleanable.dirty.ratio=0"))
    alter.start()
    wait_until(lambda: processor_seconds(thread) > idle + 0.03, 120, "Kafka's cleaner")
    cost = cost_of(pid, lambda: wait_until(lambda: f"{topic} 0 {updates}\n" in checkpoint.read_text(), PATIENCE,
                                           "the end of Kafka's pass"))
    alter.join()
    return cost


def report(name: str, keys: int, cost: Cost, right: bool) -> bool:
    print(f"{name:8} {keys:>9} keys   {cost.seconds:6.1f} s   processor {cost.processor_seconds:6.2f} s   "
          f"memory +{cost.memory_mib:4.0f} MiB   {'last values left' if right else 'WRONG RECORDS'}", flush=True)
    return right


def measure(folder: pathlib.Path, updates: int, keys: int, against_kafka: bool) -> bool:
    path, topic = folder / "updates.txt", f"keys-{keys}"
    last = write_updates(path, updates, keys)
    with Cluster() as cluster:
        cluster.run("config", "set", "compaction.max_bytes_per_second", "0")
        cost = clean_with_jangada(cluster, topic, path)
        right = report("Jangada", keys, cost, holds_last_values(cluster.addresses("kafka"), topic, last))
    if against_kafka:
        JARS.mkdir(parents=True, exist_ok=True)
        jars = rival_kafka.fetch(JARS)
        with rival_kafka.Kafka([folder / "kafka"], free_offset(3), jars, folder) as kafka:
            kafka.start()
            cost = clean_with_kafka(kafka, topic, path, updates)
            report("Kafka", keys, cost, holds_last_values(kafka.bootstrap(), topic, last))
    return right


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--updates", type=int, default=10_000_000)
    parser.add_argument("--keys", type=int, nargs="+", default=[100_000, 5_000_000])
    parser.add_argument("--against-kafka", action="store_true")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="jangada-compaction-") as folder:
        results = [measure(pathlib.Path(folder), arguments.updates, keys, arguments.against_kafka)
                   for keys in arguments.keys]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
