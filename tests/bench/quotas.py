"""How closely stock clients of both APIs keep to a quota on one partition, and the latency of a neighbour that sends
200 records a second beside a greedy producer, without and with that quota. The Kafka client is kcat."""

import argparse
import contextlib
import json
import pathlib
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

from tests.fixture.local_cluster import BIN, Cluster

APIS = ("kafka", "grpc")
LINE = b"v" * 999 + b"\n"
TOLERANCE = 0.2
SETTLE_SECONDS = 2


def command(cluster: Cluster, api: str, verb: str, topic: str) -> list[str]:
    """`verb` is produce or consume."""
    if api == "kafka":
        mode = ["-P"] if verb == "produce" else ["-C", "-q", "-o", "beginning"]
        return ["kcat", "-b", cluster.addresses("kafka"), "-X", "client.id=greedy", *mode, "-t", topic]
    return [str(BIN / "jangada"), "-b", cluster.addresses(), "--client-id", "greedy", verb, topic]


@contextlib.contextmanager
def running(words: list[str], pump: Callable[[subprocess.Popen[bytes]], None]) -> Iterator[None]:
    """A client that must not end by itself, and a thread that feeds or drains it."""
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as client:
        thread = threading.Thread(target=pump, args=(client,))
        thread.start()
        try:
            yield
            if client.poll() is not None:
                raise RuntimeError(f"{words[0]} ended early")
        finally:
            client.kill()
            thread.join()


def feed(client: subprocess.Popen[bytes]) -> None:
    with contextlib.suppress(BrokenPipeError):
        while client.stdin:
            client.stdin.write(LINE * 64)


def produced_rate(cluster: Cluster, api: str, topic: str, seconds: int) -> float:
    """What the log took, from the client's start on."""
    began, before = time.monotonic(), cluster.metric("jangada_appended_bytes_total")
    with running(command(cluster, api, "produce", topic), feed):
        time.sleep(seconds)
        return (cluster.metric("jangada_appended_bytes_total") - before) / (time.monotonic() - began)


def fetched_rate(cluster: Cluster, api: str, topic: str, seconds: int) -> float:
    """What the client printed, from its start on."""
    pieces: list[int] = []

    def drain(client: subprocess.Popen[bytes]) -> None:
        while client.stdout and (piece := client.stdout.read(1 << 20)):
            pieces.append(len(piece))

    began = time.monotonic()
    with running(command(cluster, api, "consume", topic), drain):
        time.sleep(seconds)
        return sum(pieces) / (time.monotonic() - began)


def neighbour(cluster: Cluster, title: str, api: str | None, seconds: int) -> None:
    with running(command(cluster, api, "produce", "flood"), feed) if api else contextlib.nullcontext():
        time.sleep(SETTLE_SECONDS)
        began, before = time.monotonic(), cluster.metric("jangada_appended_bytes_total")
        report = json.loads(cluster.run("bench", "produce", "probe", "--rate", "200", "--linger", "0", "--duration",
                                        f"{seconds}s", "-o", "json", timeout=seconds + 60))
        rate = (cluster.metric("jangada_appended_bytes_total") - before) / (time.monotonic() - began)
    p50, p99 = (report["latency_us"][one] / 1000 for one in ("p50", "p99"))
    print(f"neighbour {title:34} p50 {p50:6.1f} ms   p99 {p99:6.1f} ms   cluster {rate / 1e6:6.1f} MB/s", flush=True)


def measure(cluster: Cluster, quota: int, seconds: int) -> bool:
    for topic in ("written", "probe"):
        cluster.run("topic", "create", topic, "--partitions", "1")
    cluster.run("topic", "create", "flood", "--partitions", "1", "--set", "retention.bytes=256MiB")
    cluster.run("quota", "set", "--for-client", "greedy", "--produce", str(quota), "--fetch", str(quota))
    kept = True
    for verb, rate_of in (("producer", produced_rate), ("consumer", fetched_rate)):
        for api in APIS:
            time.sleep(SETTLE_SECONDS)
            rate = rate_of(cluster, api, "written", seconds)
            kept = kept and abs(rate / quota - 1) <= TOLERANCE
            print(f"{api:5} {verb}: {rate / 1e6:.2f} MB/s over {seconds} s, {rate / quota - 1:+.1%}", flush=True)
    neighbour(cluster, "alone", None, seconds // 3)
    for api in APIS:
        neighbour(cluster, f"beside {api}, with the quota", api, seconds // 3)
    cluster.run("quota", "delete", "--for-client", "greedy")
    for api in APIS:
        neighbour(cluster, f"beside {api}, without it", api, seconds // 3)
    return kept


def main() -> int:
    parser = argparse.ArgumentParser(prog="measure.sh quotas", description=__doc__)
    parser.add_argument("--quota", type=int, default=5_000_000, help="bytes a second")
    parser.add_argument("--seconds", type=int, default=30, help="of each rate; a third of it for each latency")
    parser.add_argument("--dir", type=pathlib.Path, default=BIN.parent, help="where the nodes' folder is made")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.dir) as folder, Cluster(folder) as cluster:
        return 0 if measure(cluster, options.quota, max(options.seconds, 3)) else 1


if __name__ == "__main__":
    sys.exit(main())
