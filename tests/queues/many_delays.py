"""One partition of a queue holds ordinary jobs, delayed ones with distinct dates between them, and one that its worker
never settles. Meanwhile the partition's leader is killed again and again. No job may be early or lost, and the
ordinary ones must be done while the one is held. It prints how late the delayed jobs came, and the nodes' memory.

    python3 -m tests.fixture.python_clients tests/queues/many_delays.py --ordinary 1000000 --delayed 50000 --kills 10
"""

import argparse
import os
import pathlib
import random
import re
import sys
import threading
import time

import confluent_kafka
import jangada

from tests.fixture.harness import percentile
from tests.fixture.local_cluster import Cluster, wait_until

JOBS = "jobs"
HELD = 0  # its offset
PATIENCE = 90
NODE_MIB, QUEUE_MIB = 300, 60  # the bounds of docs/operate/production.md and docs/reference/limits.md
EXPECTED_RATE = 10_000  # jobs a second: the first date comes when the ordinary ones should be done


def produce(cluster, ordinary, delayed):
    """The dates in milliseconds, by offset. They follow each other by a millisecond, in no order."""
    first_ms = round(1000 * (time.time() + 5 + ordinary / EXPECTED_RATE))
    total = 1 + ordinary + delayed
    offsets = range(1, total, total // delayed)[:delayed]
    chance = random.Random(1)
    dates = dict(zip(offsets, chance.sample(range(first_ms, first_ms + delayed), delayed), strict=True))
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.addresses("kafka"), "enable.idempotence": True,
                                         "queue.buffering.max.messages": total, "log_level": 0})
    for offset in range(total):
        headers = {"jangada-deliver-at": str(dates[offset])} if offset in dates else None
        producer.produce(JOBS, b"%0100d" % offset, headers=headers)
    if producer.flush(PATIENCE):
        sys.exit("the jobs could not be written")
    return dates


def peak_mib(cluster):
    statuses = (pathlib.Path(f"/proc/{cluster.pid(node)}/status").read_text() for node in (1, 2, 3))
    return max(int(re.search(r"VmHWM:\s+(\d+)", status)[1]) for status in statuses) // 1024


class Killer(threading.Thread):
    def __init__(self, cluster, kills, seconds):
        super().__init__(daemon=True)
        self.cluster, self.kills, self.pause = cluster, kills, seconds / (kills + 1)
        self.peak_mib = 0
        self.has_finished = False

    def run(self):
        began = time.monotonic()
        for kill in range(1, self.kills + 1):
            time.sleep(max(0, began + kill * self.pause - time.monotonic()))
            leader = self.cluster.wait_for_leaders(JOBS, 1)[0]
            self.peak_mib = max(self.peak_mib, peak_mib(self.cluster))
            self.cluster.kill(leader)
            self.cluster.start(leader)
        self.has_finished = True
        threading.Event().wait()  # the nodes that it has started would end with it


def work(client, dates, total, killer):
    """How late each delayed job came, in milliseconds."""
    began = last_job = time.monotonic()
    unseen, late, held = set(range(total)), {}, []
    with jangada.Worker(client, JOBS, JOBS, max_in_flight=1_500, max_work_time=86_400) as worker:
        while True:
            if job := worker.poll(0.5):
                last_job = time.monotonic()
                if int(job.value) != job.offset:
                    sys.exit(f"offset {job.offset} has another job's value")
                if job.offset in dates:
                    late.setdefault(job.offset, 1000 * time.time() - dates[job.offset])
                held.append(job) if job.offset == HELD else job.ack()
                if job.offset == total - 1 and job.offset in unseen:
                    print(f"the worker has come through {total} jobs after {last_job - began:.0f} s")
                unseen.discard(job.offset)
            elif time.monotonic() - last_job > PATIENCE + total / EXPECTED_RATE:
                sys.exit(f"the queue stands, with {len(unseen)} jobs unseen: {client.describe_queue(JOBS)}")
            elif not killer.is_alive():
                sys.exit("a node did not come back")
            elif not unseen and killer.has_finished:
                queue = client.describe_queue(JOBS)
                if (queue.waiting, queue.delayed, queue.in_flight) == (0, 0, 1):
                    return list(late.values())


def main(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ordinary", type=int, default=10_000)
    parser.add_argument("--delayed", type=int, default=2_500)
    parser.add_argument("--kills", type=int, default=1)
    options = parser.parse_args(arguments)
    total = 1 + options.ordinary + options.delayed
    with Cluster(settings=["groups.partitions=1"]) as cluster, jangada.Client(cluster.addresses()) as client:
        cluster.run("wait", "--ready", "--timeout", str(PATIENCE), timeout=PATIENCE + 5)
        client.create_topic(JOBS, partitions=1)
        client.create_queue(JOBS, JOBS, configs={"share.retry.backoff.ms": 0, "share.delivery.count.limit": 25})
        dates = produce(cluster, options.ordinary, options.delayed)
        print(f"with all jobs written, the largest node has {peak_mib(cluster)} MiB")
        killer = Killer(cluster, options.kills, max(dates.values()) / 1000 - time.time())
        killer.start()
        late = work(client, dates, total, killer)
        if min(late) < 0:
            sys.exit(f"a job came {-min(late):.0f} ms early")
        wait_until(lambda: client.describe_queue(JOBS).in_flight == 0, PATIENCE, "the held job to be given back")
        if (queue := client.describe_queue(JOBS)).dead or queue.waiting != 1:
            sys.exit(f"only the held job should be left: {queue}")
        most_mib = max(killer.peak_mib, peak_mib(cluster))
        is_sanitized = os.environ.get("JANGADA_SANITIZED") == "1"  # a sanitizer keeps what is freed
        if most_mib > NODE_MIB + QUEUE_MIB and not is_sanitized:
            sys.exit(f"a node took {most_mib} MiB")
        print(f"{len(late)} delayed jobs through {options.kills} kills, late by: p50 {percentile(late, 0.5):.0f} ms, "
              f"p99 {percentile(late, 0.99):.0f} ms, at most {max(late):.0f} ms; "
              f"the largest node had {most_mib} MiB")


def test_no_job_is_early_or_lost():
    main([])


if __name__ == "__main__":
    main(sys.argv[1:])
