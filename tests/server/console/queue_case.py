"""One closed node for the tests of what operators see and do, with helpers that bring queues into a state."""

import contextlib
import subprocess
import unittest
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.local_cluster import wait_until
from tests.server.console.console_client import encoded
from tests.server.grpc.raw_client import RawClient, Stream


class QueueCase(unittest.TestCase):
    cluster: ClosedCluster
    admin: RawClient

    @classmethod
    def setUpClass(cls) -> None:
        settings = ["groups.partitions=1", "transactions.partitions=1", "shards=1", "tls.http_mode=off",
                    "trash.min_free_bytes=0"]
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=1, settings=settings))
        cls.admin = cls.enterClassContext(contextlib.closing(RawClient(cls.cluster.address(1), cls.cluster.admin)))

    @classmethod
    def user(cls, name: str, *rights: str) -> Identity:
        who = cls.cluster.user(name)
        cls.cluster.allow(who, *rights)
        return who

    def topic(self, name: str, *counts: int, **fields: Any) -> None:
        """With so many records in each partition."""
        self.admin.call("Admin/CreateTopic", name=name, partitions=len(counts))
        for partition, count in enumerate(counts):
            records = [{"value": encoded(f"job {partition}.{n}"), **fields} for n in range(count)]
            if records:
                self.admin.call("Log/Produce", topic=name, partition=partition, records=records)

    def worker(self, name: str, jobs: int, outcome: str = "") -> Stream:
        """Of the queue and topic `name`. It has received so many jobs, and settled them if there is an `outcome`."""
        worker = self.admin.open("Queue/Receive").send(
            subscribe={"queue": name, "topics": [name], "max_in_flight": 100})
        self.addCleanup(worker.responses.cancel)
        responses = iter(worker)
        held = list(next(responses).deliveries)
        while len(held) < jobs:
            held += next(responses).deliveries
        if outcome:
            worker.send(settlements=[{"topic": name, "partition": job.partition, "offset": job.record.offset,
                                      "outcome": outcome} for job in held])
        return worker

    def dead_queue(self, name: str, *counts: int) -> None:
        self.topic(name, *counts)
        self.assertEqual(self.worker(name, sum(counts), "REJECT").half_close().end(), "OK")
        wait_until(lambda: self.backlog(name, "dead") == list(counts), 60, "the dead records")

    def dying_queue(self, name: str) -> None:
        """Its two records wait for a dead-letter topic that is missing."""
        self.topic(name, 2)
        self.topic(f"{name}.letters", 0)
        self.admin.call("Queue/AlterQueue", queue=name, dead_letter_topic=f"{name}.letters")
        self.admin.call("Admin/DeleteTopic", name=f"{name}.letters")
        self.worker(name, 2, "REJECT")
        wait_until(lambda: self.backlog(name, "dying") == [2], 60, "the dying records")

    def backlog(self, queue: str, field: str) -> list[int]:
        rows = self.admin.call("Queue/DescribeQueue", queue=queue).partitions
        return [getattr(row, field) for row in sorted(rows, key=lambda row: row.partition)]

    def open_transaction(self, topic: str) -> None:
        """With the topic's name as its id, and one record in the empty topic."""
        produce = ["produce", topic, "--transaction", "--transactional-id", topic, "--timeout", "600"]
        producer = self.enterContext(
            subprocess.Popen([*self.cluster.command(), *produce], stdin=subprocess.PIPE, bufsize=0))
        self.addCleanup(producer.kill)
        assert producer.stdin is not None
        producer.stdin.write(b"undecided\n")
        wait_until(lambda: self.admin.call("Admin/DescribePartitions", topics=[topic]).partitions[0].high_watermark,
                   60, "the record of the open transaction")
