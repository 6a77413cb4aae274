"""A part of the queue's workload: another queue of the same jobs, which keeps each key's order. Workers of our Python
package and of stock librdkafka retry a job in four, and all jobs of one key for as long as the faults last.
queue_check.py describes the history."""

import contextlib
import itertools
import logging
import random
import time

import confluent_kafka
import jangada
from confluent_kafka import AcknowledgeType

from tests.chaos import queue_check, steering
from tests.chaos.queue_check import JOBS, Job
from tests.fixture.abandon import CLOSE_SECONDS, call_or_abandon

QUEUE = "chaos-ordered"
# No job dies, however long it fails.
SETTINGS = {"share.key.order.enable": "true", "share.delivery.count.limit": 10_000,
            "share.record.lock.duration.ms": 10_000, "share.retry.backoff.ms": 10, "share.retry.backoff.max.ms": 2_000}
IN_FLIGHT = 20
REQUEST_SECONDS = 60  # how long librdkafka waits for a silent node, also for the last requests of a worker that closes

Delivery = tuple[int, int, int]  # a job, and a number that no other delivery has


class Workers:
    def __init__(self, run: steering.Run, client: jangada.Client) -> None:
        self.run, self.client = run, client
        self.deliveries = itertools.count()
        client.create_queue(QUEUE, JOBS, configs=SETTINGS)

    def decide(self, job: Job, number: int, chance: random.Random) -> Delivery | None:
        """None: the job is retried."""
        delivery = (*job, next(self.deliveries))
        self.note("got", delivery)
        # Dated jobs stand outside the order. Stuck ones would pile up, until their retries left no worker for new jobs.
        has_stuck_key = queue_check.key_of(number) == queue_check.STUCK_KEY and number % queue_check.DATED_EVERY != 0
        is_stuck = has_stuck_key and not self.run.closing.is_set()
        if is_stuck or chance.random() < 1 / 4:
            return None
        self.note("accepting", delivery)
        return delivery

    def note(self, what: str, delivery: Delivery) -> None:
        self.run.record(f"ordered-{what}", *delivery, int(time.monotonic()))

    def work_through_grpc(self, until: float, chance: random.Random) -> None:
        settlements: dict[jangada.Settlement, Delivery] = {}
        with jangada.Worker(self.client, QUEUE, JOBS, max_in_flight=IN_FLIGHT) as worker:
            while time.monotonic() < until:
                if job := worker.poll(0.5):
                    if delivery := self.decide((job.partition, job.offset), int(job.value or 0), chance):
                        settlements[job.ack()] = delivery
                    else:
                        job.retry()
                for settlement in [one for one in settlements if one.done()]:
                    delivery = settlements.pop(settlement)
                    with contextlib.suppress(jangada.JangadaError):
                        settlement.result()
                        self.note("accepted", delivery)

    def work_through_kafka(self, until: float, chance: random.Random) -> None:
        worker = confluent_kafka.ShareConsumer({"bootstrap.servers": self.run.options.kafka, "group.id": QUEUE,
                                                "share.acknowledgement.mode": "explicit", "log_level": 0})
        try:
            worker.subscribe([JOBS])
            while time.monotonic() < until:
                accepting = []
                for message in worker.poll(0.5):
                    delivery = self.decide((message.partition(), message.offset()), int(message.value() or 0), chance)
                    worker.acknowledge(message, AcknowledgeType.ACCEPT if delivery else AcknowledgeType.RELEASE)
                    accepting += [delivery] if delivery else []
                answered = {place.partition for place, error in worker.commit_sync().items() if error is None}
                for delivery in accepting:
                    if delivery[0] in answered:
                        self.note("accepted", delivery)
        except confluent_kafka.KafkaException as error:
            logging.warning("a worker of the ordered queue ends: %s", error)
        finally:
            call_or_abandon(worker.close, CLOSE_SECONDS + 2 * REQUEST_SECONDS)

    def is_finished(self) -> bool:
        queue = self.client.describe_queue(QUEUE)
        return not (queue.waiting or queue.in_flight or queue.delayed or queue.hindrances)
