"""From the start of `jangada dev`, and of one new Kafka node, to a consumer group's first record; and their disk.

kcat produces and consumes. Kafka is set up for a quick start: no rebalance delay, and one partition for offsets.
"""

import argparse
import pathlib
import socket
import statistics
import subprocess
import tempfile
import time

from tests.bench import rival_kafka
from tests.fixture.dev_run import DevRun
from tests.fixture.harness import free_offset
from tests.fixture.local_cluster import PORTS, ROOT, wait_until

QUICK_KAFKA = """process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{controller}
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
controller.listener.names=CONTROLLER
log.dirs={folder}/data
group.initial.rebalance.delay.ms=0
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
"""


def first_record_at(address: str) -> float:
    kcat = ["timeout", "120", "kcat", "-q", "-m", "60", "-b", address]
    subprocess.run([*kcat, "-P", "-t", "events"], input=b"first\n", check=True)
    with subprocess.Popen([*kcat, "-u", "-G", "readers", "-X", "auto.offset.reset=earliest", "-c", "1", "events"],
                          stdout=subprocess.PIPE) as consumer:
        assert consumer.stdout and consumer.stdout.readline() == b"first\n"
        return time.monotonic()


def time_jangada() -> tuple[float, int]:
    began = time.monotonic()
    with DevRun() as run:
        return first_record_at(run.addresses()["kafka"]) - began, run.disk_bytes()


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def time_kafka(jars: pathlib.Path) -> tuple[float, int]:
    offset = free_offset(1) + 1
    port = PORTS["kafka"] + offset
    with tempfile.TemporaryDirectory() as folder:
        settings = pathlib.Path(folder, "server.properties")
        settings.write_text(QUICK_KAFKA.format(port=port, controller=PORTS["peer"] + offset, folder=folder))
        began = time.monotonic()
        rival_kafka.run_tool(jars, "kafka.tools.StorageTool", "format", "--cluster-id=" + "Q" * 22, "-c", settings)
        with subprocess.Popen([*rival_kafka.java(jars, rival_kafka.BROKER_JVM), "kafka.Kafka", settings],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as node:
            try:
                wait_until(lambda: listens(port), 300, "Kafka's port")
                seconds = first_record_at(f"127.0.0.1:{port}") - began
                return seconds, int(subprocess.check_output(["du", "-sB1", folder]).split()[0])
            finally:
                node.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--jars", type=pathlib.Path, help="Kafka's jars; by default Maven fetches them")
    options = parser.parse_args()
    jars = options.jars or rival_kafka.fetch(ROOT / "build" / "against-kafka")
    rounds = [{"jangada dev": time_jangada(), "Kafka": time_kafka(jars)} for _ in range(options.rounds)]
    for name in rounds[0]:
        seconds, disk = zip(*(one[name] for one in rounds), strict=True)
        print(f"{name}: median {statistics.median(seconds):.2f} s ({min(seconds):.2f} to {max(seconds):.2f}), "
              f"{max(disk) / 2**20:.1f} MiB")


if __name__ == "__main__":
    main()
