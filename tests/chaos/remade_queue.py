"""A part of the queue's workload: a topic that is deleted and created again while a worker holds its first jobs. The
worker then accepts those, and must still see each job of the new topic. queue_check.py describes the history."""

import contextlib
import itertools
import logging
import subprocess
import time

import jangada

from tests.chaos import steering
from tests.fixture.local_cluster import BIN

TOPIC = QUEUE = "chaos-remade"
HELD, JOBS = 3, 6  # of each topic
PAUSE_SECONDS = 20
# No job dies unseen, however many deliveries are lost on their way.
SETTINGS = {"share.delivery.count.limit": 10_000, "share.record.lock.duration.ms": 10_000,
            "share.retry.backoff.ms": 0, "share.heartbeat.interval.ms": 500}

Job = jangada.Job[bytes, bytes]


class Remaker:
    def __init__(self, run: steering.Run) -> None:
        self.run = run
        self.client = jangada.Client(run.options.grpc)
        self.client.create_topic(TOPIC, exist_ok=True)
        self.client.create_queue(QUEUE, TOPIC, configs=SETTINGS)
        self.worker: jangada.Worker[bytes, bytes] = jangada.Worker(self.client, QUEUE, TOPIC, max_in_flight=4 * JOBS,
                                                                   max_work_time=3600)
        self.held: list[Job] = []

    def keep_remaking(self) -> None:
        for generation in itertools.count():
            try:
                self.remake(b"%d" % generation)
            except jangada.JangadaError as error:  # a fault; perhaps a deletion that came late
                logging.warning("topic %d is not judged: %s", generation, error)
            if self.run.closing.wait(PAUSE_SECONDS):
                return

    def remake(self, value: bytes) -> None:
        with contextlib.suppress(jangada.JangadaError):
            self.client.delete_topic(TOPIC)
        self.client.create_topic(TOPIC)
        with jangada.Client(self.run.options.grpc) as client:
            client.produce_many(TOPIC, [jangada.Message(value)] * JOBS)
        former, self.held = self.held, []
        seen: set[int] = set()
        settle_at = time.monotonic() + 2
        while len(seen) < JOBS:
            if time.monotonic() > settle_at:
                while former:
                    former.pop().ack()
            if job := self.worker.poll(0.5):
                self.work(job, value, seen)
            elif seen and not former and not self.held and self.is_finished():
                for offset in set(range(JOBS)) - seen:
                    self.run.record("skipped", 0, offset)
                return
        for job in former:
            job.ack()
        self.run.record("remade", 0, 0)

    def work(self, job: Job, value: bytes, seen: set[int]) -> None:
        if job.value == value and job.offset < HELD and job.offset not in seen:
            self.held.append(job)
        else:
            job.ack()
        if job.value == value:
            seen.add(job.offset)

    def is_finished(self) -> bool:
        queue = self.client.describe_queue(QUEUE)
        return not (queue.waiting or queue.in_flight or queue.delayed or queue.hindrances)


def purge(run: steering.Run) -> None:
    """The lab expects no chunks of other topics than its own in the bucket. REQUIRES: the faults are over."""
    for words in (("delete", TOPIC), ("purge", TOPIC)):
        subprocess.run([BIN / "jangada", "-b", run.options.grpc, "topic", *words, "--yes", "--timeout", "60"],
                       stdout=subprocess.DEVNULL, check=False)
