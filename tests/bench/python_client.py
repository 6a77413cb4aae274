"""The Python package beside confluent-kafka, against the same three nodes, in turns: records a second.

  JANGADA_BIN=FOLDER PYTHON -m tests.bench.python_client [--rounds N]

PYTHON has both packages. Records have a key and 100 bytes, and go to six partitions. Both producers are idempotent.
"""

import argparse
import concurrent.futures
import statistics
import threading
import time
from collections.abc import Callable

import confluent_kafka
import jangada

from tests.fixture.local_cluster import Cluster

VALUE = b"v" * 100
KEYS = [b"account-%d" % number for number in range(1000)]
THREADS, PER_THREAD, BULK = 32, 200, 500_000


def in_threads(write: Callable[[bytes], object]) -> int:
    def work(first: int) -> None:
        for number in range(first, first + PER_THREAD):
            write(KEYS[number % len(KEYS)])

    with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(work, range(THREADS)))
    return THREADS * PER_THREAD


class Ours:
    def __init__(self, cluster: Cluster, topic: str) -> None:
        self.client = jangada.Client(cluster.addresses())
        self.topic = topic
        self.client.produce(topic, VALUE)

    def waiting(self) -> int:
        return in_threads(lambda key: self.client.produce(self.topic, VALUE, key=key))

    def bulk(self) -> int:
        with jangada.Producer(self.client) as producer:
            for number in range(BULK):
                producer.send(self.topic, VALUE, key=KEYS[number % 1000])
        return BULK


class Theirs:
    """A waiting thread gets its delivery report from a thread that polls, without lingering: the fastest way."""

    def __init__(self, cluster: Cluster, topic: str) -> None:
        common = {"bootstrap.servers": cluster.addresses("kafka"), "enable.idempotence": True}
        self.prompt = confluent_kafka.Producer({**common, "linger.ms": 0})
        self.batching = confluent_kafka.Producer(common)
        self.topic = topic
        for producer in (self.prompt, self.batching):
            producer.produce(topic, VALUE)
            producer.flush()

    def waiting(self) -> int:
        def write(key: bytes) -> None:
            done = threading.Event()
            self.prompt.produce(self.topic, VALUE, key, on_delivery=lambda *_: done.set())
            done.wait()

        def poll() -> None:
            while not over.is_set():
                self.prompt.poll(0.01)

        over = threading.Event()
        threading.Thread(target=poll).start()
        try:
            return in_threads(write)
        finally:
            over.set()

    def bulk(self) -> int:
        for number in range(BULK):
            while True:
                try:
                    self.batching.produce(self.topic, VALUE, KEYS[number % 1000])
                    break
                except BufferError:
                    self.batching.poll(0.01)
        self.batching.flush()
        return BULK


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    rounds = parser.parse_args().rounds
    with Cluster(settings=["shards=1"]) as cluster, jangada.Client(cluster.addresses()) as admin:
        admin.create_topic("bench", partitions=6)
        clients = {"jangada": Ours(cluster, "bench"), "confluent-kafka": Theirs(cluster, "bench")}
        for load in ("waiting", "bulk"):
            rates: dict[str, list[int]] = {name: [] for name in clients}
            for name in rounds * list(clients):
                before, began = sum(admin.end_offsets("bench").values()), time.monotonic()
                count = getattr(clients[name], load)()
                rates[name].append(round(count / (time.monotonic() - began)))
                if sum(admin.end_offsets("bench").values()) - before != count:
                    raise SystemExit(f"{name} did not write each record once")
            for name, found in rates.items():
                print(f"{load:8} {name:16} median {statistics.median(found):9,.0f} of {found}", flush=True)


if __name__ == "__main__":
    main()
