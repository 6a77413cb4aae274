"""The chaos lab's workload of a queue. A producer sends jobs, a fifth of them with a date. Workers of our Python
package and of stock librdkafka accept, retry and reject them, and leave and come again. Some jobs always fail,
and some outlast a restart. queue_check.py describes the history.
"""

import collections
import contextlib
import functools
import itertools
import logging
import random
import time
from collections.abc import Callable
from datetime import timedelta

import confluent_kafka
import jangada
from confluent_kafka import AcknowledgeType

from tests.chaos import ordered_queue, queue_check, remade_queue, steering
from tests.chaos.queue_check import JOBS, LETTERS, Job
from tests.fixture.abandon import CLOSE_SECONDS, call_or_abandon

QUEUE = "chaos-workers"
SETTINGS = {"errors.deadletterqueue.topic.name": LETTERS, "errors.deadletterqueue.copy.record.enable": "true",
            "share.deliver.at.enable": "true", "share.record.lock.duration.ms": "10000", "share.retry.backoff.ms": "0"}
WORKER_SECONDS = (5, 40)  # how long a worker stays
CONTROL_QUEUE = "chaos-control"
DELIVERY_LIMIT = 5
IN_FLIGHT = 20
FAILING_EVERY, LONG_EVERY = 53, 401  # by the jobs' numbers
LONG_SECONDS = 25
MOST_LONG_JOBS = 5  # of one worker
WEIGHTS = {AcknowledgeType.ACCEPT: 12, AcknowledgeType.RELEASE: 7, AcknowledgeType.REJECT: 1}

Retries = dict[jangada.Settlement, tuple[Job, int]]  # that are under way, each with its job's deliveries so far


def second() -> int:
    return int(time.monotonic())


class Workload:
    def __init__(self, run: steering.Run) -> None:
        self.run = run
        self.got: collections.Counter[Job] = collections.Counter()
        self.client = jangada.Client(run.options.grpc)
        self.client.create_queue(QUEUE, JOBS, configs=SETTINGS)
        self.client.create_queue(CONTROL_QUEUE, JOBS)

    def keep_sending(self, chance: random.Random) -> None:
        with jangada.Producer(self.client) as producer:
            for number in itertools.count():
                if self.run.closing.wait(chance.expovariate(self.run.options.rate)):
                    return
                delay = timedelta(milliseconds=chance.randrange(queue_check.LONGEST_DELAY_MS))
                headers = jangada.deliver_at(delay) if number % queue_check.DATED_EVERY == 0 else {}
                self.run.count("sent")
                try:
                    delivery = producer.send(JOBS, str(number), key=queue_check.key_of(number), headers=headers)
                except jangada.JangadaError:
                    self.run.count("failed")
                else:
                    delivery.add_done_callback(functools.partial(self.on_sent, number, bool(headers)))

    def on_sent(self, number: int, has_date: bool, delivery: jangada.Delivery) -> None:
        if error := delivery.exception():
            return self.run.count("unknown" if error.maybe_done else "failed")
        written = delivery.result()
        if written.offset >= 0:
            self.run.record("sent", written.partition, written.offset, number)
            self.run.record("ordered-sent", written.partition, written.offset, second())
            if not has_date and (written.partition, written.offset) not in self.got:
                self.run.record("ready", written.partition, written.offset, second())
        self.run.count("acked")

    def decide(self, job: Job, number: int, headers: dict[str, bytes | None], chance: random.Random) -> AcknowledgeType:
        self.run.count("polled")
        self.got[job] += 1
        self.run.record("got", *job, second())
        due_ms = int(headers.get("jangada-deliver-at") or 0)
        if (early_ms := due_ms - round(1000 * time.time())) > 0:
            self.run.record("early", *job, due_ms, early_ms)
        if number % FAILING_EVERY == 0:
            return AcknowledgeType.RELEASE
        [verdict] = chance.choices(list(WEIGHTS), list(WEIGHTS.values()))
        if verdict == AcknowledgeType.ACCEPT:
            self.run.record("accepting", *job)
        return verdict

    def work_through_grpc(self, until: float, chance: random.Random) -> None:
        settlements: dict[jangada.Settlement, Job] = {}
        retries: Retries = {}
        long_jobs: dict[jangada.Job[bytes, bytes], float] = {}  # and when each is done
        with jangada.Worker(self.client, QUEUE, JOBS, max_in_flight=IN_FLIGHT) as worker:
            while (polls := time.monotonic() < until or bool(long_jobs)) or settlements:
                if not polls:
                    time.sleep(steering.PAUSE_SECONDS)
                elif job := worker.poll(0.5):
                    place, number = (job.partition, job.offset), int(job.value or 0)
                    verdict = self.decide(place, number, dict(job.headers), chance)
                    if verdict != AcknowledgeType.ACCEPT:
                        self.fail(job, verdict, retries)
                    elif number % LONG_EVERY == 0 and len(long_jobs) < MOST_LONG_JOBS and time.monotonic() < until:
                        long_jobs[job] = time.monotonic() + LONG_SECONDS
                    else:
                        settlements[job.ack()] = place
                for done in [one for one, end in long_jobs.items() if end < time.monotonic()]:
                    del long_jobs[done]
                    settlements[done.ack()] = (done.partition, done.offset)
                for settlement in [one for one in settlements if one.done()]:
                    self.on_settled(settlement, settlements.pop(settlement))
                for settlement in [one for one in retries if one.done()]:
                    self.on_retried(settlement, *retries.pop(settlement))

    def fail(self, job: jangada.Job[bytes, bytes], verdict: AcknowledgeType, retries: Retries) -> None:
        if verdict == AcknowledgeType.REJECT:
            job.reject("by chance")
            return
        settlement = job.retry(reason="by chance")
        # A suspect's last delivery waits for a worker without other jobs.
        if job.delivery_count + 1 < DELIVERY_LIMIT:
            retries[settlement] = (place := (job.partition, job.offset)), self.got[place]

    def on_retried(self, settlement: jangada.Settlement, job: Job, deliveries: int) -> None:
        """The job is ready only once its retry is stored, unless it has come again already."""
        with contextlib.suppress(jangada.JangadaError):
            settlement.result()
            now = second()
            if self.got[job] == deliveries:
                self.run.record("ready", *job, now)

    def keep_controlling(self) -> None:
        noted = {}
        for job in jangada.Worker(self.client, CONTROL_QUEUE, JOBS, max_in_flight=10 * IN_FLIGHT):
            if noted.get(job.partition) != (now := second()):
                noted[job.partition] = now
                self.run.record("served", job.partition, 0, now)
            job.ack()

    def on_settled(self, settlement: jangada.Settlement, job: Job) -> None:
        try:
            settlement.result()
        except jangada.JangadaError:
            return
        self.run.record("accepted", *job)

    def work_through_kafka(self, until: float, chance: random.Random) -> None:
        worker = confluent_kafka.ShareConsumer({"bootstrap.servers": self.run.options.kafka, "group.id": QUEUE,
                                                "share.acknowledgement.mode": "explicit", "log_level": 0})
        try:
            worker.subscribe([JOBS])
            while time.monotonic() < until:
                accepting = []
                for message in worker.poll(0.5):
                    job = (message.partition(), message.offset())
                    verdict = self.decide(job, int(message.value() or 0), dict(message.headers() or ()), chance)
                    worker.acknowledge(message, verdict)
                    accepting += [job] if verdict == AcknowledgeType.ACCEPT else []
                answered = {place.partition for place, error in worker.commit_sync().items() if error is None}
                for job in accepting:
                    if job[0] in answered:
                        self.run.record("accepted", *job)
        except confluent_kafka.KafkaException as error:
            logging.warning("a worker ends: %s", error)
        finally:
            call_or_abandon(worker.close, CLOSE_SECONDS + 2 * ordered_queue.REQUEST_SECONDS)

    def keep_working(self, work: Callable[[float, random.Random], None], chance: random.Random) -> None:
        while not self.run.closed.wait(steering.PAUSE_SECONDS):
            work(time.monotonic() + chance.uniform(*WORKER_SECONDS), chance)

    def is_finished(self) -> bool:
        queue = self.client.describe_queue(QUEUE)
        if queue.waiting or queue.in_flight or queue.delayed or queue.hindrances:
            return False
        return queue.dead <= sum(1 for _ in self.client.consume(LETTERS))

    def read_everything(self) -> None:
        for record in self.client.consume(JOBS):
            self.run.record("stored", record.partition, record.offset, int(record.value or -1))
        for letter in self.client.consume(LETTERS):
            headers = dict(letter.headers)
            job = [int(headers[f"__dlq.errors.{name}"] or -1) for name in ("partition", "offset")]
            self.run.record("letter", *job, int(letter.value or -1))
        self.run.record("finished")


def main() -> None:
    run = steering.Run(steering.parse_arguments(__doc__))
    workload, seeds = Workload(run), random.Random(run.options.seed)
    sender = run.start("producer", functools.partial(workload.keep_sending, random.Random(seeds.random())))
    ordered = ordered_queue.Workers(run, workload.client)
    for index, work in enumerate((workload.work_through_grpc, workload.work_through_grpc, workload.work_through_kafka,
                                  ordered.work_through_grpc, ordered.work_through_kafka)):
        run.start(f"worker-{index}", functools.partial(workload.keep_working, work, random.Random(seeds.random())))
    run.start("control", workload.keep_controlling)
    remaker = run.start("remaker", remade_queue.Remaker(run).keep_remaking)
    run.await_finish()
    sender.join()
    run.await_true("the jobs of the topic that was created again", lambda: not remaker.is_alive())
    remade_queue.purge(run)
    run.await_true("the queue to finish every job", workload.is_finished)
    run.await_true("the ordered queue to finish every job", ordered.is_finished)
    workload.read_everything()
    run.exit(0)


if __name__ == "__main__":
    main()
