"""gRPC workers on real nodes: what one job, a replaced topic, idle workers and operators do to the others."""

import queue
import unittest
from collections.abc import Sequence
from datetime import timedelta
from typing import Any

import grpc
import jangada
from jangada import JangadaError, Job, Message, Worker
from jangada.v1 import queue_pb2, queue_pb2_grpc

from tests.fixture.local_cluster import Cluster, wait_until

PATIENCE = 60
SMALL = ["groups.partitions=1"]
BACKOFF = "share.retry.backoff.ms"
HEARTBEAT = "share.heartbeat.interval.ms"
TWO_QUICK_DELIVERIES = {"share.delivery.count.limit": 2, BACKOFF: 0}


class WorkersCase(unittest.TestCase):
    """Each test has a topic and a queue, both called `name`."""

    cluster: Cluster

    def setUp(self) -> None:
        self.client = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=PATIENCE))
        self.name = self.id().rpartition(".")[2]

    def create(self, settings: dict[str, int] | None = None, partitions: int = 1) -> None:
        self.client.create_topic(self.name, partitions=partitions)
        self.client.create_queue(self.name, self.name, configs=settings)

    def write(self, *values: str) -> None:
        self.client.produce_many(self.name, [Message(value) for value in values])

    def worker(self, **options: Any) -> Worker[Any, Any]:
        return self.enterContext(Worker(self.client, self.name, self.name, **options))

    def take(self, worker: Worker[Any, Any], value: bytes, delivery_count: int = 1) -> Job[Any, Any]:
        job = worker.poll(PATIENCE)
        assert job, f"{value!r} has not come"
        self.assertEqual((job.value, job.delivery_count), (value, delivery_count))
        return job

    def subscribe(self, max_in_flight: int = 1, worker_id: str = "", settlements: Sequence[Any] = ()) -> Any:
        """The responses of node 1 to a worker of generated code, with gRPC's default limits."""
        channel = self.enterContext(grpc.insecure_channel(self.cluster.address(1), [("grpc.enable_http_proxy", 0)]))
        requests: queue.SimpleQueue[queue_pb2.ReceiveRequest | None] = queue.SimpleQueue()
        requests.put(queue_pb2.ReceiveRequest(subscribe=queue_pb2.ReceiveRequest.Subscribe(
            queue=self.name, topics=[self.name], max_in_flight=max_in_flight, worker_id=worker_id)))
        if settlements:
            requests.put(queue_pb2.ReceiveRequest(settlements=settlements))
        self.addCleanup(requests.put, None)
        return queue_pb2_grpc.QueueStub(channel).Receive(iter(requests.get, None), timeout=2 * PATIENCE)

    @staticmethod
    def next_deliveries(responses: Any) -> Any:
        return next(response.deliveries for response in responses if response.deliveries)


class OneNodeTest(WorkersCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=SMALL))

    def test_a_job_that_was_retried_has_its_last_delivery_beside_others(self) -> None:
        self.create(TWO_QUICK_DELIVERIES)
        self.write("slow", "failing")
        worker = self.worker(max_in_flight=4)
        slow = self.take(worker, b"slow")
        self.take(worker, b"failing").retry()
        last = self.take(worker, b"failing", 2)
        self.write("next")
        for job in (self.take(worker, b"next"), last, slow):
            job.ack().result(PATIENCE)

    def test_new_jobs_pass_a_suspect_whose_last_delivery_is_alone_with_its_worker(self) -> None:
        self.create(TWO_QUICK_DELIVERIES)
        self.write("suspect")
        self.next_deliveries(crashing := self.subscribe())
        self.write("slow")
        worker = self.worker(max_in_flight=4)
        slow = self.take(worker, b"slow")
        crashing.cancel()
        self.assertIsNone(worker.poll(4))  # the lock runs out meanwhile
        for value in ("passes", "passes too"):
            self.write(value)
            self.take(worker, value.encode()).ack().result(PATIENCE)
        slow.ack()
        last = self.take(worker, b"suspect", 2)
        self.write("next")
        self.assertIsNone(worker.poll(0.5))
        last.ack()
        self.take(worker, b"next").ack()

    def test_a_job_that_waits_too_long_in_its_worker_loses_no_delivery(self) -> None:
        self.create({BACKOFF: 0})
        self.write("seen", "unseen")
        with self.assertLogs("jangada"):
            hung = self.worker(max_in_flight=2, max_work_time=1)
            seen = self.take(hung, b"seen")
            other = self.worker(max_in_flight=2)
            self.assertIsNone(other.poll(0))
            wait_until(lambda: seen.lost, PATIENCE, "the time to be up")
            hung.close()
        jobs = [other.poll(PATIENCE) for _ in range(2)]
        self.assertCountEqual([(job.value, job.delivery_count) for job in jobs if job], [(b"seen", 2), (b"unseen", 1)])
        for job in filter(None, jobs):
            job.ack()

    def test_a_job_that_hangs_comes_again_to_its_own_worker_and_its_first_delivery_is_void(self) -> None:
        self.create({BACKOFF: 0})
        self.write("hangs")
        with self.assertLogs("jangada"):
            worker = self.worker(max_in_flight=2, max_work_time=1)
            hung = self.take(worker, b"hangs")
            again = self.take(worker, b"hangs", 2)
        self.assertRaisesRegex(JangadaError, "delivered again", hung.reject().result, PATIENCE)
        self.assertEqual(self.client.describe_queue(self.name).dead, 0)
        again.ack()

    def test_messages_fit_the_default_limit_and_a_larger_record_travels_alone(self) -> None:
        self.create()
        sizes = [20_000] * 300 + [3_900_000] + [20_000] * 10
        with jangada.Producer(self.client, compression="gzip", batch_bytes=4 << 20, linger=1) as producer:
            for size in sizes:
                producer.send(self.name, "x" * size)
        responses = self.subscribe(max_in_flight=len(sizes))
        messages: list[list[int]] = []
        while sum(map(len, messages)) < len(sizes):
            messages.append([len(one.record.value) for one in self.next_deliveries(responses)])
        self.assertEqual([size for message in messages for size in message], sizes)
        self.assertIn([3_900_000], messages)

    def test_the_ack_of_an_old_job_accepts_no_job_of_a_topic_that_was_created_again(self) -> None:
        self.create({HEARTBEAT: 100})
        self.write("old")
        worker = self.worker(max_in_flight=2)
        old = self.take(worker, b"old")
        with self.assertLogs("jangada"):
            self.client.delete_topic(self.name)
            self.client.create_topic(self.name)
            self.write("same offset", "next offset")
            self.take(worker, b"next offset").ack().result(PATIENCE)
            self.assertRaisesRegex(JangadaError, "another topic has its name", old.ack().result, PATIENCE)
        self.assertTrue(old.lost)
        self.take(worker, b"same offset").ack().result(PATIENCE)

    def test_a_new_stream_of_a_worker_accepts_no_job_of_a_topic_that_was_created_again(self) -> None:
        self.create()
        self.write("old")
        (old,) = self.next_deliveries(self.subscribe(worker_id="same"))
        self.client.delete_topic(self.name)
        self.client.create_topic(self.name)
        self.write("new")
        (new,) = self.next_deliveries(self.subscribe(worker_id="same"))
        self.assertEqual((new.record.value, new.record.offset), (b"new", old.record.offset))
        late = queue_pb2.Settlement(topic=self.name, offset=0, outcome="ACCEPT", delivery_id=old.delivery_id)
        answer = next(one.settled[0] for one in self.subscribe(worker_id="same", settlements=[late]) if one.settled)
        self.assertIn("another topic has its name", answer.error.message)
        self.assertEqual(self.client.describe_queue(self.name).in_flight, 1)

    def test_a_job_is_postponed_without_a_delivery_and_its_letter_says_why_it_died(self) -> None:
        self.client.create_topic(letters := f"{self.name}-letters")
        self.create({"share.delivery.count.limit": 1})
        self.cluster.run("queue", "alter", self.name, "--dead-letters", letters)
        self.write("job")
        worker = self.worker()
        self.take(worker, b"job").postpone(0.2).result(PATIENCE)
        self.take(worker, b"job").retry(reason=ValueError("no \udcff such " + "é" * 5000 + " user")).result(PATIENCE)
        message = dict(next(self.client.consume(letters, follow=True)).headers)["__dlq.errors.message"] or b""
        self.assertRegex(message.decode(), r"Reason: ValueError\('no .* such é+")
        self.assertLess(len(message), 600)

    def test_a_new_queue_backs_off_and_heeds_dates_unless_it_was_told_otherwise(self) -> None:
        self.client.create_topic(self.name)
        self.client.produce(self.name, "tomorrow", headers=jangada.deliver_at(timedelta(days=1)))
        self.write("failing")
        self.take(self.worker(), b"failing").retry().result(PATIENCE)
        described = self.client.describe_queue(self.name)
        self.assertEqual((described.delayed, described.configs[BACKOFF]), (2, "10000"))
        self.client.create_queue("eager", self.name, configs={BACKOFF: 0})
        self.client.create_queue("eager", self.name)
        self.assertEqual(self.client.describe_queue("eager").configs[BACKOFF], "0")

    def test_a_greatest_back_off_that_is_set_bounds_the_default_one(self) -> None:
        self.create({"share.retry.backoff.max.ms": 0})
        self.write("failing")
        self.take(worker := self.worker(), b"failing").retry().result(PATIENCE)
        self.assertEqual(self.client.describe_queue(self.name).delayed, 0)
        self.take(worker, b"failing", 2).ack()

    def test_a_topic_does_not_grow_beyond_the_partitions_that_queues_may_read(self) -> None:
        self.client.create_topic(self.name)
        for number in range(64):
            self.client.create_queue(f"{self.name}-{number}", self.name)
        with self.assertRaisesRegex(RuntimeError, "queues may read 50,000 partitions in all"):
            self.cluster.run("topic", "alter", self.name, "--partitions", "782", "--yes")
        self.cluster.run("topic", "alter", self.name, "--partitions", "2", "--yes")


class ThreeNodesTest(WorkersCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(settings=SMALL))
        cls.cluster.run("wait", "--ready", "--timeout", str(PATIENCE), timeout=PATIENCE + 5)

    def test_the_idle_workers_of_a_node_share_one_call_at_each_leader_and_all_get_jobs(self) -> None:
        workers = 20
        self.cluster.run("topic", "create", self.name, "--assignment", "2", "--timeout", str(PATIENCE))
        streams = [self.subscribe() for _ in range(workers + 1)]
        for stream in streams:
            next(stream)
        streams.pop(0).cancel()  # another takes its place in the line

        def open_calls() -> float:
            return self.cluster.metric('jangada_grpc_open_calls(?=.*method="Acquire")')
        wait_until(lambda: open_calls() == 1, PATIENCE, "a single call that waits for records", 0.1)
        self.write(*map(str, range(workers)))
        self.assertCountEqual([self.next_deliveries(stream)[0].record.offset for stream in streams], range(workers))

    def test_running_jobs_stay_with_their_worker_while_each_node_is_restarted(self) -> None:
        self.create(partitions=3)
        for partition in range(3):
            self.client.produce(self.name, "running", partition=partition)
        worker = self.worker(max_in_flight=3)
        jobs = [self.take(worker, b"running") for _ in range(3)]
        idle = self.worker(max_in_flight=3)
        self.assertIsNone(idle.poll(0))
        for node in self.cluster.members:
            self.cluster.restart(node)
            self.cluster.run("wait", "--caught-up", "--timeout", str(PATIENCE), timeout=PATIENCE + 5)
        self.assertEqual([job.lost for job in jobs], [False] * 3)
        for job in jobs:
            job.ack().result(PATIENCE)
        self.assertIsNone(idle.poll(0.5))

    def test_a_queue_is_not_deleted_under_a_worker_that_its_new_coordinator_has_not_heard(self) -> None:
        self.create({HEARTBEAT: 2000})
        self.write("job")
        worker = self.worker()
        self.take(worker, b"job").ack().result(PATIENCE)
        coordinator = str(self.cluster.wait_for_leaders("__consumer_offsets", 1)[0])
        self.cluster.run("node", "drain", coordinator, "--timeout", str(PATIENCE))
        self.addCleanup(self.cluster.run, "node", "undrain", coordinator)
        delete = ("queue", "delete", self.name, "--yes", "--timeout", str(PATIENCE))
        self.assertRaisesRegex(RuntimeError, "has workers", self.cluster.run, *delete)
        worker.close()
        self.cluster.run(*delete)


class OutageTest(WorkersCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(settings=SMALL))
        super().setUp()

    def test_a_node_that_has_restarted_alone_does_not_call_its_cluster_new(self) -> None:
        self.create()
        self.cluster.kill(1, 2, 3)
        self.cluster.start(1, wait=False)

        def refusal() -> str:
            with self.assertRaises(grpc.RpcError) as failed:
                next(self.subscribe())
            self.assertEqual(failed.exception.code(), grpc.StatusCode.UNAVAILABLE)
            self.assertNotIn("is new", failed.exception.details())
            return str(failed.exception.details())
        wait_until(lambda: "has not reached the controller" in refusal(), PATIENCE, "the node's answer", 0.1)
        for command in ("topic list", "partition list", "queue list", "topic trash"):
            with self.assertRaises(RuntimeError, msg=command):
                self.cluster.run(*command.split(), "--timeout", "1s", node=1)
