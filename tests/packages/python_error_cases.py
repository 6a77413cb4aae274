"""The installed Python package fails no record that can be written, and its errors name their causes."""

import functools
import subprocess
import sys
import unittest
import uuid

import jangada
from jangada import JangadaError, Message, Producer
from jangada._delivery import Receipt
from jangada._partition_queue import Batch, PartitionQueue
from jangada._partitioners import chooser
from jangada.v1 import admin_pb2

from tests.packages.python_support import SMALL, WAIT
from tests.packages.support import Cluster, wait_until


class FailedRecordsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=[*SMALL, "transactions.partitions=1"]))

    def setUp(self) -> None:
        self.client = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=WAIT))
        self.topic = self.id().rpartition(".")[2]
        self.client.create_topic(self.topic, partitions=6)
        self.client.produce(self.topic, "old")  # now the client knows six partitions

    def shrink(self) -> None:
        """Behind the client's back. Two divides six, so the keys of the remaining partitions stay where they are."""
        self.cluster.run("topic", "delete", self.topic, "--yes")
        self.cluster.run("topic", "create", self.topic, "--partitions", "2")

    def check(self, positions: list[jangada.Position]) -> None:
        """Record n has the key n % 20."""
        wait_until(lambda: len(list(self.client.consume(self.topic))) >= len(positions), WAIT, "all records")
        stored = {(one.partition, one.offset): int(one.value or b"") for one in self.client.consume(self.topic)}
        places = [(one.partition, one.offset) for one in positions]
        self.assertEqual(stored, {place: number for number, place in enumerate(places)})
        for key in range(20):
            self.assertEqual(places[key::20], sorted(places[key::20]))
            self.assertEqual({place[0] for place in places[key::20]}, {chooser("murmur2_random")(b"%d" % key, 2)})

    def test_keyed_sends_follow_a_topic_that_is_created_again_with_fewer_partitions(self) -> None:
        self.shrink()
        with Producer(self.client, batch_bytes=500) as producer:
            named = producer.send(self.topic, "named", key="0", partition=5)
            deliveries = [producer.send(self.topic, str(n), key=str(n % 20)) for n in range(1000)]
            self.assertEqual(getattr(named.exception(), "code", None), "UNKNOWN_TOPIC")
        self.check([one.result() for one in deliveries])

    def test_produce_many_follows_it(self) -> None:
        self.shrink()
        self.check(self.client.produce_many(self.topic, [Message(str(n), str(n % 20)) for n in range(100)]))

    def test_a_transaction_follows_it(self) -> None:
        self.shrink()
        with Producer(self.client, transactional_id=self.topic) as producer, producer.transaction():
            deliveries = [producer.send(self.topic, str(n), key=str(n % 20)) for n in range(100)]
        self.check([one.result() for one in deliveries])

    def test_lingering_records_are_not_overtaken_once_the_client_knows_the_new_topic(self) -> None:
        with Producer(self.client, linger=3600) as producer:
            deliveries = [producer.send(self.topic, str(n), key=str(n % 20)) for n in range(40)]
            self.client.delete_topic(self.topic)
            self.client.create_topic(self.topic, partitions=2)
            # Headers of this kind make `send` look at the number of partitions.
            deliveries += [producer.send(self.topic, str(n), key=str(n % 20), headers={"é": ""}) for n in range(40, 80)]
        self.check([one.result() for one in deliveries])

    def test_a_failure_that_nobody_looks_at_is_logged_and_still_raised(self) -> None:
        producer = Producer(self.client)
        with self.assertLogs("jangada") as logged:
            producer.send(self.topic, "seen", partition=8).exception()
            producer.send(self.topic, "x" * 2_000_000)
            wait_until(lambda: logged.output, WAIT, "the warning")
        self.assertRegex(logged.output[0], f"records for {self.topic} have failed.* bytes")
        self.assertRaises(JangadaError, producer.close)

    def test_a_program_that_ends_without_a_close_hears_of_its_failed_records(self) -> None:
        program = ("import concurrent.futures, sys, jangada\n"
                   "producer = jangada.Producer(jangada.Client(sys.argv[1]))\n"
                   "concurrent.futures.wait([producer.send(sys.argv[2], 'x', partition=9)])")
        ended = subprocess.run([sys.executable, "-c", program, self.cluster.addresses(), self.topic],
                               capture_output=True, text=True, timeout=WAIT, check=True)
        self.assertIn(f"records for {self.topic} have failed", ended.stderr)


class StartingNodeTest(unittest.TestCase):
    """After a crash a node reports a cluster id of zeros, until it has read its metadata."""

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(settings=SMALL))
        self.client = self.enterContext(jangada.Client(self.cluster.address(1), timeout=WAIT))
        self.client.create_topic("events")
        self.client.produce("events", "one")

    def start_again(self, answers: int) -> None:
        """Node 1 gives that many answers as if it knew the controller's leader already, and nothing else."""
        admin = self.client._nodes.current.admin
        describe = admin.DescribeCluster
        starting = admin_pb2.DescribeClusterResponse(cluster_id=str(uuid.UUID(int=0)), node_id=1, controller_node_id=2)
        left = iter([starting] * answers)
        admin.DescribeCluster = lambda request, timeout: next(left, None) or describe(request, timeout=timeout)

    def test_it_is_not_taken_for_a_restore(self) -> None:
        for _ in range(2):
            self.assertEqual([record.value for record in self.client.consume("events", start={0: 0})], [b"one"])
            self.start_again(answers=2)

    def test_the_client_still_finds_the_other_nodes(self) -> None:
        self.start_again(answers=1)
        self.client.create_topic("more")
        self.cluster.kill(1)
        self.client.produce("events", "two")


class LostMajorityTest(unittest.TestCase):
    def test_errors_name_the_lost_majority_whichever_node_was_tried_last(self) -> None:
        cluster = self.enterContext(Cluster(settings=SMALL))
        cluster.run("topic", "create", "orders")
        cluster.kill(2, 3)
        client = self.enterContext(jangada.Client(cluster.addresses(), timeout=2))

        def names_it(topic: str) -> bool:
            with self.assertRaises(JangadaError) as raised:
                client.produce(topic, "x")
            return f"{cluster.address(1)} answers, but knows no controller, so a majority" in str(raised.exception)

        for topic in ("orders", "unknown"):  # node 1 needs a moment to miss the others
            wait_until(functools.partial(names_it, topic), WAIT, f"the cause in the error for {topic}")

    def test_a_record_that_may_be_written_is_not_said_to_be_unwritten(self) -> None:
        queue = PartitionQueue("orders", 0, 1000, may_renumber=True)
        queue.batches.append(batch := Batch(Receipt(0), 0, 0))
        for error in (JangadaError("no majority in time", "TIMEOUT", retriable=True, maybe_done=True),
                      JangadaError("nothing was appended; try again", "UNAVAILABLE", retriable=True)):
            queue.on_failure(queue.take()[0], error, 1)
        queue.expire(31, 30, None)
        self.assertIn("an earlier attempt may have taken effect", str(batch.outcome))
