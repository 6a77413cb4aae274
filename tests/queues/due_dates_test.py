"""A job comes at its time or is refused: due dates and delays that the topic's retention would not let a job reach."""

import json
import subprocess
import time
import unittest
from datetime import timedelta

import confluent_kafka
import jangada
from jangada import JangadaError, Message, Worker

from tests.fixture.local_cluster import Cluster, wait_until

PATIENCE = 60
DAY_MS = 86_400_000
TOO_LATE = "retention.ms of 604800000 would delete it"
BACKOFF = "share.retry.backoff.ms"
DATES = "share.deliver.at.enable"


def in_days(days):
    return jangada.deliver_at(timedelta(days=days))


def days_ago_ms(days):
    return int(time.time() * 1000) - days * DAY_MS


class DueDatesTest(unittest.TestCase):
    """Each test has a topic with the default retention of seven days and a queue, both called `name`."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=["groups.partitions=1"]))

    def setUp(self):
        self.client = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=PATIENCE))
        self.name = self.id().rpartition(".")[2]

    def create(self, topic=None, queue=None):
        self.client.create_topic(self.name, configs=topic)
        self.client.create_queue(self.name, self.name, configs=queue)

    def values(self, topic=None):
        return [record.value for record in self.client.consume(topic or self.name)]

    def assert_refused(self, call, *arguments, **options):
        with self.assertRaisesRegex(JangadaError, TOO_LATE) as refusal:
            call(*arguments, **options)
        self.assertEqual((refusal.exception.code, refusal.exception.maybe_done), ("INVALID_ARGUMENT", False))

    def test_retention_counts_from_the_timestamp_and_leaves_a_worker_time(self):
        self.create()
        self.client.produce(self.name, "in time", headers=in_days(6.9))
        self.client.produce(self.name, "due already", headers=in_days(-1), timestamp_ms=days_ago_ms(9))
        self.client.produce(self.name, "malformed", headers={"jangada-deliver-at": "next month"})
        for headers in (in_days(30), in_days(7), {"jangada-deliver-at": str(2**63 - 1)}):
            self.assert_refused(self.client.produce, self.name, "late", headers=headers)
        self.assert_refused(self.client.produce, self.name, "old", headers=in_days(2), timestamp_ms=days_ago_ms(6))
        self.assertEqual(self.values(), [b"in time", b"due already", b"malformed"])

    def test_a_topic_that_stamps_its_records_counts_from_now(self):
        self.create({"message.timestamp.type": "LogAppendTime"})
        self.client.produce(self.name, "old", headers=in_days(2), timestamp_ms=days_ago_ms(6))
        self.assert_refused(self.client.produce, self.name, "late", headers=in_days(8))

    def test_only_a_queue_that_heeds_dates_and_a_retention_refuse(self):
        def produce():
            self.client.produce(self.name, "next month", headers=in_days(30))
        self.client.create_topic(self.name)
        produce()
        self.client.create_queue(f"{self.name}-eager", self.name, configs={DATES: False})
        produce()
        self.client.create_queue(self.name, self.name)
        self.assert_refused(produce)
        for retention in ("31d", "-1"):
            self.cluster.run("topic", "alter", self.name, "--set", f"retention.ms={retention}")
            produce()

    def test_our_producer_fails_only_that_record(self):
        self.create()
        producer = jangada.Producer(self.client, linger=PATIENCE)
        sent = [producer.send(self.name, str(days), headers=in_days(days)) for days in (1, 30, 2)]
        self.assertRaisesRegex(JangadaError, TOO_LATE, producer.close)
        self.assert_refused(sent[1].result, PATIENCE)
        self.assertEqual(self.values(), [b"1", b"2"])

    def test_the_command_line_stops_at_that_line(self):
        self.create()
        dates = {days: in_days(days)["jangada-deliver-at"] for days in (1, 2, 30, 3)}
        lines = "".join(json.dumps({"value": str(days), "headers": [{"name": "jangada-deliver-at", "value": date}]})
                        + "\n" for days, date in dates.items())
        ran = subprocess.run([*self.cluster.command(), "produce", self.name, "--json"], input=lines, text=True,
                             capture_output=True, timeout=PATIENCE, check=False)
        self.assertRegex(ran.stderr, f"stopped at line 3; .*{TOO_LATE}")
        self.assertEqual(self.values(), [b"1", b"2"])

    def test_a_kafka_producer_loses_the_batch(self):
        self.create()
        producer = confluent_kafka.Producer({"bootstrap.servers": self.cluster.addresses("kafka"), "log_level": 0,
                                             "linger.ms": 1000 * PATIENCE, "compression.type": "lz4"})
        producer.list_topics(self.name, PATIENCE)
        errors = []
        for days in (1, 30):
            producer.produce(self.name, b"job" * 1000, partition=0, headers=in_days(days),
                             on_delivery=lambda error, _: errors.append(error))
        self.assertEqual(producer.flush(PATIENCE), 0)
        self.assertEqual(errors[1].code(), confluent_kafka.KafkaError.INVALID_RECORD)
        self.assertEqual(self.values(), [])

    def test_a_refused_delay_fails_the_delivery_and_the_job_dies_in_sight(self):
        self.create(queue={BACKOFF: 0, "share.delivery.count.limit": 3})
        self.client.produce_many(self.name, [Message("job", timestamp_ms=days_ago_ms(6))])
        worker = self.enterContext(Worker(self.client, self.name, self.name))
        for count, settle in enumerate((jangada.Job.postpone, jangada.Job.retry, jangada.Job.postpone), 1):
            job = worker.poll(PATIENCE)
            self.assertEqual(job.delivery_count, count)
            self.assert_refused(settle(job, timedelta(days=2)).result, PATIENCE)
        wait_until(lambda: self.client.describe_queue(self.name).dead == 1, PATIENCE, "the job to die", 0.1)
        self.assertIn(TOO_LATE, self.cluster.run("queue", "dead", self.name, "-o", "json"))
        self.cluster.run("queue", "redrive", self.name)
        worker.poll(PATIENCE).postpone(timedelta(hours=12)).result(PATIENCE)
        self.assertEqual(self.client.describe_queue(self.name).delayed, 1)

    def test_a_dead_letter_is_never_refused(self):
        letters = f"{self.name}-letters"
        self.client.create_topic(letters)
        self.client.create_queue(letters, letters)
        self.create(queue={DATES: False})
        self.cluster.run("queue", "alter", self.name, "--dead-letters", letters)
        self.client.produce(self.name, "next month", headers=in_days(30))
        with Worker(self.client, self.name, self.name) as worker:
            worker.poll(PATIENCE).reject().result(PATIENCE)
        wait_until(lambda: self.values(letters) == [b"next month"], PATIENCE, "the letter", 0.1)
