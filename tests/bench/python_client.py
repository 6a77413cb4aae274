"""The Python package beside confluent-kafka, against the same three nodes, in turns: records a second.

  JANGADA_BIN=FOLDER PYTHON -m tests.bench.python_client [--rounds N] [--records N] [--load NAME]

PYTHON has both packages. Records have a key and 100 bytes, and go to six partitions. Both producers are idempotent.
The load `header` is `bulk` with one header in each record.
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
HEADERS = {"trace": b"0123456789abcdef"}
LOADS = ("waiting", "bulk", "header")
THREADS, PER_THREAD = 32, 200


def in_threads(write: Callable[[bytes], object]) -> int:
    def work(first: int) -> None:
        for number in range(first, first + PER_THREAD):
            write(KEYS[number % len(KEYS)])

    with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(work, range(THREADS)))
    return THREADS * PER_THREAD


class Ours:
    def __init__(self, cluster: Cluster, topic: str, records: int) -> None:
        self.client = jangada.Client(cluster.addresses())
        self.topic = topic
        self.records = records
        self.client.produce(topic, VALUE)

    def waiting(self) -> int:
        return in_threads(lambda key: self.client.produce(self.topic, VALUE, key=key))

    def header(self) -> int:
        return self.bulk(HEADERS)

    def bulk(self, headers: dict[str, bytes] | tuple[()] = ()) -> int:
        with jangada.Producer(self.client) as producer:
            for number in range(self.records):
                producer.send(self.topic, VALUE, key=KEYS[number % 1000], headers=headers)
        return self.records


class Theirs:
    """A waiting thread gets its delivery report from a thread that polls, without lingering: the fastest way."""

    def __init__(self, cluster: Cluster, topic: str, records: int) -> None:
        common = {"bootstrap.servers": cluster.addresses("kafka"), "enable.idempotence": True}
        self.prompt = confluent_kafka.Producer({**common, "linger.ms": 0})
        self.batching = confluent_kafka.Producer(common)
        self.topic = topic
        self.records = records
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

    def header(self) -> int:
        return self.bulk(HEADERS)

    def bulk(self, headers: dict[str, bytes] | None = None) -> int:
        for number in range(self.records):
            while True:
                try:
                    self.batching.produce(self.topic, VALUE, KEYS[number % 1000], headers=headers)
                    break
                except BufferError:
                    self.batching.poll(0.01)
        self.batching.flush()
        return self.records


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--load", action="append", choices=LOADS, help="only this one; may be repeated")
    parser.add_argument("--records", type=int, default=500_000, help="of a round of bulk or header")
    options = parser.parse_args()
    with Cluster(settings=["shards=1"]) as cluster, jangada.Client(cluster.addresses()) as admin:
        admin.create_topic("bench", partitions=6)
        clients = {"jangada": Ours(cluster, "bench", options.records),
                   "confluent-kafka": Theirs(cluster, "bench", options.records)}
        for load in options.load or LOADS:
            rates: dict[str, list[int]] = {name: [] for name in clients}
            costs: dict[str, list[float]] = {name: [] for name in clients}
            for name in options.rounds * list(clients):
                before, began = sum(admin.end_offsets("bench").values()), time.monotonic()
                used = time.process_time()
                count = getattr(clients[name], load)()
                costs[name].append((time.process_time() - used) / count * 1e6)
                rates[name].append(round(count / (time.monotonic() - began)))
                if sum(admin.end_offsets("bench").values()) - before != count:
                    raise SystemExit(f"{name} did not write each record once")
            for name, found in rates.items():
                print(f"{load:8} {name:16} median {statistics.median(found):9,.0f} of {found}; "
                      f"{statistics.median(costs[name]):.1f} µs of the client's processor time a record", flush=True)


if __name__ == "__main__":
    main()
