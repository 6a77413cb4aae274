"""What a request costs three nodes with 3 replicas: wake-ups, system calls, messages between nodes and processor time.

A thread that runs a turn in a sleeping shard's place counts it as its own time. A wake-up is a voluntary context
switch of one of the nodes' threads. System calls are counted by strace in a round of their own,
since it slows the nodes down; without strace they are left out. An idle cluster's share is not taken off."""

import argparse
import collections
import contextlib
import json
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from tests.fixture.local_cluster import BIN, Cluster

TOPIC = "requests"
PARTITIONS = 6
# By the beginnings of their names. gRPC's threads have several, or that of the program.
KINDS = {"shard": "shards", "log-writer": "log writers", "nexting": "gRPC", "grpc": "gRPC", "default-exec": "gRPC",
         "event_engine": "gRPC", "resolver": "gRPC", "timer": "gRPC"}


class Spent(NamedTuple):
    wakeups: int = 0
    processor_us: float = 0


def spent_by_threads(pids: Sequence[int]) -> dict[tuple[str, str], Spent]:
    """By kind and id of each thread, since it began."""
    found = {}
    for task in (task for pid in pids for task in pathlib.Path(f"/proc/{pid}/task").iterdir()):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            status = dict(line.split(":\t", 1) for line in (task / "status").read_text().splitlines() if ":\t" in line)
            kind = next((kind for name, kind in KINDS.items() if status["Name"].startswith(name)), "others")
            found[kind, task.name] = Spent(int(status["voluntary_ctxt_switches"]),
                                           int((task / "schedstat").read_text().split()[0]) / 1000)
    return found


def cost_of(pids: Sequence[int], load: Callable[[], int]) -> dict[str, tuple[float, float]]:
    """Wake-ups and microseconds for each of the requests that `load` says it has made, by kind of thread and "all"."""
    before = spent_by_threads(pids)
    requests = load()
    sums: dict[str, tuple[float, float]] = collections.defaultdict(lambda: (0.0, 0.0))
    for thread, after in spent_by_threads(pids).items():
        earlier = before.get(thread, Spent())
        for kind in (thread[0], "all"):
            sums[kind] = (sums[kind][0] + (after.wakeups - earlier.wakeups) / requests,
                          sums[kind][1] + (after.processor_us - earlier.processor_us) / requests)
    return sums


@contextlib.contextmanager
def counting_calls(pids: Sequence[int]) -> Iterator[collections.Counter[str]]:
    """The counter is filled when the block ends."""
    calls: collections.Counter[str] = collections.Counter()
    with tempfile.NamedTemporaryFile("r") as summary:
        words = ["strace", "-f", "-c", "-U", "calls,name", "-o", summary.name, *(f"--attach={pid}" for pid in pids)]
        with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as tracer:
            try:
                for _ in pids:
                    if tracer.stderr and "attached" not in (said := tracer.stderr.readline()):
                        raise RuntimeError(said.strip())
                yield calls
            finally:
                tracer.send_signal(signal.SIGINT)
                tracer.communicate()
        calls.update({name: int(count) for count, name in re.findall(r"^ *(\d+) (\w+)$", summary.read(), re.MULTILINE)})


def loads_of(cluster: Cluster, seconds: float) -> dict[str, Callable[[], int]]:
    def kafka(rate: int) -> int:
        words = ["produce", "--bootstrap", cluster.addresses("kafka"), "--topic", TOPIC, "--rate", str(rate),
                 "--seconds", str(seconds), "--linger-ms", "0", "--batch-records", "1", "--record-bytes", "200"]
        return json.loads(subprocess.check_output([BIN / "kafka_load", *words], timeout=seconds + 120))["acknowledged"]

    def grpc(*words: str) -> int:
        return json.loads(cluster.run("bench", "produce", TOPIC, "--one-per-request", "--record-bytes", "200",
                                      "--warmup", "0", "--duration", f"{seconds:g}s", *words, "-o", "json",
                                      timeout=seconds + 120))["records"]

    return {"Kafka, 200 a second": lambda: kafka(200), "Kafka, 2,000 a second": lambda: kafka(2000),
            "gRPC, 200 a second": lambda: grpc("--rate", "200"),
            "gRPC, six producers that wait": lambda: grpc("--producers", "6", "--in-flight", "1")}


def report(cluster: Cluster, title: str, load: Callable[[], int], with_calls: bool) -> None:
    pids = [cluster.pid(node) for node in cluster.members]
    counters = ("jangada_peer_messages_sent_total", "jangada_peer_frames_sent_total")
    made: list[int] = []

    def counted_load() -> int:
        made.append(load())
        return made[0]

    before, began = [cluster.metric(name) for name in counters], time.monotonic()
    cost = cost_of(pids, counted_load)
    rate = made[0] / (time.monotonic() - began)
    messages, frames = ((cluster.metric(name) - was) / made[0] for name, was in zip(counters, before, strict=True))
    print(f"{title}: {rate:,.0f} requests/s; each takes {messages:.1f} messages between nodes, in {frames:.1f} frames")
    for kind in ("shards", "gRPC", "log writers", "others", "all"):
        print(f"  {kind:12} {cost[kind][0]:5.1f} wake-ups {cost[kind][1]:7.0f} µs")
    if with_calls:
        with counting_calls(pids) as calls:
            requests = load()
        most = ", ".join(f"{name} {count / requests:.1f}" for name, count in calls.most_common(7))
        print(f"  system calls: {most}")


def main() -> int:
    parser = argparse.ArgumentParser(prog="measure.sh requests", description=__doc__)
    parser.add_argument("--seconds", type=float, default=5, help="of each load (%(default)s)")
    parser.add_argument("--only", default="", metavar="TEXT", help="the loads whose titles contain it")
    parser.add_argument("--without-calls", action="store_true", help="do not count system calls")
    parser.add_argument("--programs", type=pathlib.Path, default=BIN, metavar="FOLDER", help="of another release")
    options = parser.parse_args()
    with_calls = not options.without_calls and shutil.which("strace") is not None
    with Cluster(programs=options.programs.resolve()) as cluster:
        cluster.run("topic", "create", TOPIC, "--partitions", str(PARTITIONS), "--replicas", "3")
        for title, load in loads_of(cluster, options.seconds).items():
            if options.only in title:
                report(cluster, title, load, with_calls)
    return 0


if __name__ == "__main__":
    sys.exit(main())
