"""Our readers and workers outlive a restore: they go on rightly, or stop with an error that names it.

The restore gives up the record "lost", which they have seen, and a new record takes its offset.
"""

import contextlib
import os
import queue
import signal
import subprocess
from collections.abc import Iterator

import grpc
import jangada
from jangada.v1 import log_pb2, log_pb2_grpc, queue_pb2, queue_pb2_grpc

from tests.backup.case import BucketCase, consume, produce
from tests.fixture.backups import PATIENCE, BucketCluster, await_moment
from tests.fixture.local_cluster import BIN, wait_until

NEW = ["new1", "new2"]


@contextlib.contextmanager
def paused(program: subprocess.Popen[str]) -> Iterator[None]:
    program.send_signal(signal.SIGSTOP)
    os.waitpid(program.pid, os.WUNTRACED)
    yield
    program.send_signal(signal.SIGCONT)


def next_line(program: subprocess.Popen[str]) -> str:
    assert program.stdout
    return str(program.stdout.readline()).strip()


def step(program: subprocess.Popen[str], name: str) -> str:
    print(name, file=program.stdin, flush=True)
    return next_line(program)


class SurvivorsTest(BucketCase):
    def setUp(self) -> None:
        super().setUp()
        self.cluster = self.start("groups.initial_rebalance_delay_ms=0")
        self.cluster.create("orders")
        self.client = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=PATIENCE))

    def write_lost_record(self, positions: bool = False) -> None:
        self.moment_ms = await_moment(self.cluster.json, positions)
        produce(self.cluster, "orders", ["lost"])

    def lose_disk(self) -> None:
        self.cluster.kill(1)
        self.cluster.wipe(1)
        self.cluster.start()

    def restore_into(self, cluster: BucketCluster) -> None:
        cluster.plan("--until", f"@{self.moment_ms}")
        cluster.apply("--take-over", "--force")
        produce(cluster, "orders", NEW)

    def restore(self) -> None:
        self.lose_disk()
        self.restore_into(self.cluster)

    @contextlib.contextmanager
    def restored_out_of_reach(self) -> Iterator[BucketCluster]:
        """The clients reach the restored cluster only after the block."""
        spare = self.start()
        self.cluster.kill(1)
        self.cluster.wipe(1)
        self.restore_into(spare)
        yield spare
        spare.stop()
        spare.members[1].data.rename(self.cluster.members[1].data)
        self.cluster.start()

    def spawn(self, *words: object, errors: int | None = subprocess.STDOUT) -> subprocess.Popen[str]:
        program = self.enterContext(subprocess.Popen(list(map(str, words)), stdin=subprocess.PIPE, text=True,
                                                     stdout=subprocess.PIPE, stderr=errors))
        self.addCleanup(program.kill)
        return program

    @contextlib.contextmanager
    def readers_that_stop_with(self, sentence: str) -> Iterator[None]:
        """One of Python, and the command line with the C++ library's Consumer."""
        self.write_lost_record()
        records = self.client.consume("orders", follow=True)
        command = self.spawn(*self.cluster.command(), "consume", "orders", "--count", 2, "--timeout", 10 * PATIENCE)
        self.assertEqual((next(records).value, next_line(command)), (b"lost", "lost"))
        with paused(command):
            yield
        with self.subTest("Python"), self.assertRaisesRegex(jangada.JangadaError, sentence):
            next(records)
        self.assertIn(sentence, command.communicate(timeout=PATIENCE)[0])
        self.assertNotEqual(command.returncode, 0)

    def test_readers_without_a_group_stop_at_a_restored_cluster(self) -> None:
        with self.readers_that_stop_with("restored from a backup"):
            self.restore()
        self.assertEqual([record.value for record in self.client.consume("orders")], [b"new1", b"new2"])

    def test_a_loop_of_reads_from_offsets_stops_at_a_restore_between_two_of_them(self) -> None:
        self.write_lost_record()
        (lost,) = self.client.consume("orders", start={0: 0})
        self.restore()
        with self.assertRaisesRegex(jangada.JangadaError, "restored from a backup"):
            self.client.consume("orders", start={0: lost.offset + 1})

    def test_readers_without_a_group_stop_at_a_cluster_that_awaits_its_restore(self) -> None:
        with self.readers_that_stop_with("awaits a restore"):
            self.lose_disk()

    def test_restored_batches_have_no_later_epoch_than_a_grpc_reader_knows(self) -> None:
        def epoch_at(offset: int) -> int:
            request = log_pb2.FetchRequest(topic="orders", offset=offset, format="RECORD_FORMAT_BATCHES")
            with grpc.insecure_channel(self.cluster.address(1)) as channel:
                answer = log_pb2_grpc.LogStub(channel).Fetch(request, timeout=PATIENCE, wait_for_ready=True)
            return int.from_bytes(answer.batches[0][12:16], "big")

        produce(self.cluster, "orders", ["kept"])
        self.write_lost_record()
        known = epoch_at(1)
        self.restore()
        self.assertLessEqual(epoch_at(0), known)
        self.assertGreater(epoch_at(1), known)

    def test_pythons_exactly_once_loop_books_each_order_once(self) -> None:
        self.cluster.create("ledger")
        producer = self.enterContext(jangada.Producer(self.client, transactional_id="booker"))
        consumer = self.enterContext(jangada.Consumer(self.client, "booking", "orders", auto_commit=False))

        def books(order: bytes) -> bool:
            records = consumer.poll(0.1)
            try:
                with producer.transaction(consumer):
                    for record in records:
                        producer.send("ledger", record.value)
            except jangada.JangadaError as error:
                if not error.retriable:
                    raise
                return False
            return order in [record.value for record in records]

        produce(self.cluster, "orders", ["kept"])
        wait_until(lambda: books(b"kept"), PATIENCE, "the first booking")
        self.write_lost_record(positions=True)
        wait_until(lambda: books(b"lost"), PATIENCE, "the booking that is lost")
        self.restore()
        wait_until(lambda: books(b"new2"), PATIENCE, "the new bookings")
        wait_until(lambda: "new2" in consume(self.cluster, "ledger"), PATIENCE, "the marker")
        self.assertEqual(consume(self.cluster, "ledger"), ["kept", *NEW])

    def test_a_transactional_producer_is_told_that_the_restored_cluster_does_not_know_it(self) -> None:
        producer = self.enterContext(jangada.Producer(self.client, transactional_id="booker"))
        self.write_lost_record()
        with producer.transaction():
            producer.send("orders", b"lost too")
        self.restore()
        with self.assertRaises(jangada.JangadaError) as refused, producer.transaction():
            producer.send("orders", b"refused")
        self.assertEqual(refused.exception.code, "TRANSACTION_ABORTED", refused.exception)
        self.assertNotIn("took no record", str(refused.exception))  # it has not waited for its time-out
        with producer.transaction():
            producer.send("orders", b"committed")

    def test_a_python_member_does_not_repeat_what_its_group_has_done_since_the_restore(self) -> None:
        self.write_lost_record()
        consumer = self.enterContext(jangada.Consumer(self.client, "booking", "orders", auto_commit=False))
        self.assertEqual([record.value for record in consumer.poll(PATIENCE)], [b"lost"])
        consumer.pause(("orders", 0))  # until it has joined the restored group
        with self.restored_out_of_reach() as restored:
            restored.do("group", "reset-offsets", "booking", "orders", "--to", 1)
        self.assertEqual([record.value for record in consumer.poll(PATIENCE)], [b"new2"])

    def test_a_python_worker_gets_the_job_that_has_the_offset_of_the_one_that_it_holds(self) -> None:
        self.write_lost_record()
        worker = self.enterContext(jangada.Worker(self.client, "workers", "orders", max_in_flight=3))
        held = worker.poll(PATIENCE)
        with self.restored_out_of_reach():
            pass
        job = worker.poll(PATIENCE)
        assert held and job
        self.assertEqual((held.record.value, job.record.value), (b"lost", b"new1"))

    def test_a_settlement_from_before_the_restore_does_not_settle_the_new_job_at_its_offset(self) -> None:
        def first_delivery() -> tuple[int, queue.SimpleQueue[object], Iterator[queue_pb2.ReceiveResponse]]:
            requests: queue.SimpleQueue[object] = queue.SimpleQueue()
            self.addCleanup(requests.put, None)
            requests.put(queue_pb2.ReceiveRequest(subscribe={"queue": "workers", "topics": ["orders"]}))
            stub = queue_pb2_grpc.QueueStub(self.enterContext(grpc.insecure_channel(self.cluster.address(1))))
            stream = stub.Receive(iter(requests.get, None), timeout=PATIENCE, wait_for_ready=True)
            return next(one.delivery_id for answer in stream for one in answer.deliveries), requests, stream

        self.write_lost_record()
        former_id, _, _ = first_delivery()
        self.restore()
        _, requests, stream = first_delivery()
        late = queue_pb2.Settlement(topic="orders", offset=0, outcome="ACCEPT", delivery_id=former_id)
        requests.put(queue_pb2.ReceiveRequest(settlements=[late]))
        self.assertIn("restored from a backup", next(one.error.message for answer in stream for one in answer.settled))

    def test_a_member_and_a_worker_of_the_cpp_library_skip_nothing(self) -> None:
        self.write_lost_record()
        program = self.spawn(BIN / "surviving_program", self.cluster.address(1), errors=None)
        self.assertEqual([step(program, "poll"), step(program, "take")], ["lost", "lost"])
        with paused(program):
            self.restore()
        self.assertEqual(step(program, "poll").split()[0], "new1")
        self.assertEqual([step(program, name) for name in ("ack", "take", "ack")], ["refused", "new1", "accepted"])
