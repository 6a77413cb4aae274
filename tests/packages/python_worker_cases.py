"""The installed Python package's workers of queues, and the mail service."""

import asyncio
import contextlib
import functools
import itertools
import json
import logging
import os
import signal
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import Callable
from datetime import datetime, timedelta, timezone
from typing import Any

import jangada
from jangada import Client, JangadaError, Job, Message, Record, Worker

from tests.packages.python_faults import Interrupted, Interrupter, LinkedCluster, interrupted
from tests.packages.python_support import SMALL, WAIT
from tests.packages.support import ROOT, ClosedCluster, Cluster, wait_until

LOCK = "share.record.lock.duration.ms"
BACKOFF = "share.retry.backoff.ms"


class WorkerCase(unittest.TestCase):
    """A topic of one partition and a queue for each test, both called `name`."""

    cluster: Cluster

    def setUp(self) -> None:
        self.client = self.enterContext(Client(self.cluster.address(1), timeout=WAIT))
        self.name = self.id().rpartition(".")[2]
        self.create_topic()
        self.client.alter_queue(self.name, {BACKOFF: 0})

    def create_topic(self) -> None:
        self.client.create_topic(self.name)

    def write(self, *values: str) -> None:
        self.client.produce_many(self.name, [Message(value) for value in values])

    def worker(self, client: Client | None = None, **options: Any) -> Worker[Any, Any]:
        return Worker(client or self.client, self.name, self.name, **options)

    def take(self, worker: Worker[Any, Any], value: object, delivery_count: int = 1) -> Job[Any, Any]:
        job = worker.poll(WAIT)
        assert job
        self.assertEqual((job.value, job.delivery_count), (value, delivery_count))
        return job

    def expect(self, **figures: object) -> None:
        def has_them() -> bool:
            described = self.client.describe_queue(self.name)
            return all(getattr(described, field) == wanted for field, wanted in figures.items())

        wait_until(has_them, WAIT, f"a queue with {figures}", pause_seconds=0.05)

    def refused(self, code: str, call: Callable[[], object]) -> JangadaError:
        with self.assertRaises(JangadaError) as raised:
            call()
        self.assertEqual(raised.exception.code, code, raised.exception)
        return raised.exception


class OneNodeTest(WorkerCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=SMALL))

    def test_jobs_are_accepted_retried_and_rejected(self) -> None:
        self.client.produce(self.name, "a", key="", headers=[("h", None)], timestamp_ms=(now := int(time.time() * 1e3)))
        worker = self.worker()
        job = self.take(worker, b"a")
        self.assertEqual((job.record, job.topic), (Record(0, 0, b"", b"a", (("h", None),), now), self.name))
        self.assertRaisesRegex(ValueError, "delay is a number of seconds", job.retry, -1)
        job.retry()
        self.assertRaisesRegex(RuntimeError, "settled already", job.ack)
        job, began = self.take(worker, b"a", 2), time.monotonic()
        job.retry(timedelta(seconds=0.3))
        job = self.take(worker, b"a", 3)
        self.assertGreaterEqual(time.monotonic() - began, 0.3)
        job.reject().result(WAIT)
        self.write("b", "c")
        self.take(worker, b"b").ack().result(WAIT)
        self.take(worker, b"c").retry(3600).result(WAIT)
        self.assertIsNone(worker.poll(0.05))
        self.expect(waiting=0, in_flight=0, delayed=1, dead=1, workers=("jangada-python",))

    def test_a_job_that_is_left_unsettled_is_retried(self) -> None:
        self.write("a")
        with self.assertLogs("jangada") as logged:
            with self.worker() as worker:
                skipped, held = self.take(worker, b"a"), self.take(worker, b"a", 2)
                self.assertRaisesRegex(RuntimeError, "give the worker a max_in_flight", skipped.ack)
            self.assertFalse(self.refused("CLOSED", held.ack).maybe_done)
            self.assertIsNone(worker.poll())
            self.refused("CLOSED", worker.poll)
            worker = self.worker(max_in_flight=1)
            self.take(worker, b"a", 3)
            self.take(worker, b"a", 4).ack().result(WAIT)
        self.assertRegex(" ".join(logged.output), "the loop went on.*unsettled at the close.*dropped its job")

    def test_a_close_costs_unseen_records_no_delivery_and_waits_for_settlements(self) -> None:
        self.write("a", "b", "c")
        with Client(self.cluster.address(1)) as client:
            job = self.take(worker := self.worker(client, max_in_flight=3), b"a")
            self.expect(in_flight=3)
            settlement = job.ack()
        self.assertTrue(worker.closed)
        settlement.result(0)
        self.assertEqual(self.client.describe_queue(self.name).workers, ())
        self.take(self.worker(), b"b").ack()  # and no one has that worker any more
        self.expect(workers=(), waiting=1)
        self.take(self.worker(), b"c").ack()

    def test_a_worker_goes_on_wherever_a_poll_or_an_ack_was_interrupted(self) -> None:
        with self.worker(max_work_time=10 * WAIT) as worker:
            for place in itertools.count():
                self.write("first", "second")
                worker.poll(WAIT).ack().result(WAIT)
                self.expect(waiting=0, in_flight=1)
                was_interrupted = interrupted(lambda: worker.poll(WAIT).ack(), place, "poll")
                deadline = time.monotonic() + WAIT
                while (queue := self.client.describe_queue(self.name)).waiting + queue.in_flight + queue.delayed:
                    self.assertLess(time.monotonic(), deadline, f"after an interrupt at place {place}")
                    if job := worker.poll(0.02):
                        job.ack()
                if not was_interrupted:
                    break
        self.assertGreater(place, 30)
        self.expect(dead=0)

    def test_and_wherever_its_first_poll_was(self) -> None:
        for place in itertools.count():
            with self.worker() as worker:
                if not interrupted(functools.partial(worker.poll, 0), place, "poll"):
                    break
                self.write("a")
                self.take(worker, b"a").ack().result(WAIT)
        self.assertGreater(place, 10)

    def in_another_program(self, end: str) -> None:
        program = f"import jangada, os, sys\njob = jangada.Worker(jangada.Client(), *sys.argv[1:]).poll()\n{end}"
        subprocess.run([sys.executable, "-c", program, self.name, self.name], timeout=WAIT,
                       env=dict(os.environ, JANGADA_BOOTSTRAP=self.cluster.address(1)))

    def test_the_job_of_a_killed_worker_comes_again(self) -> None:
        self.write("a")
        self.in_another_program("os.kill(os.getpid(), 9)")
        self.take(self.worker(), b"a", 2).ack()

    def test_a_program_that_ends_without_a_close_sends_its_last_settlement(self) -> None:
        self.write("a")
        self.in_another_program("job.reject()")
        self.expect(dead=1)

    def test_a_record_that_cannot_be_deserialized_dies_and_stops_no_other(self) -> None:
        self.client.create_topic("dead-letters")
        self.client.create_queue(self.name, self.name, configs={"share.delivery.count.limit": 2,
                                                                "errors.deadletterqueue.topic.name": "dead-letters"})
        self.write("{", "[1]")
        with self.assertLogs("jangada") as logged:
            self.take(self.worker(value_deserializer=json.loads, key_deserializer=int), [1]).ack()
        self.assertRegex(logged.output[0], "offset 0 of partition 0 .* cannot be deserialized .JSONDecodeError")
        worker = self.worker(value_deserializer=json.loads)
        wait_until(lambda: worker.poll(0.05) or self.client.end_offsets("dead-letters") == {0: 1}, WAIT, "the letter")
        self.expect(dead=1, waiting=0, in_flight=0)

    def test_a_job_outlasts_its_lock_while_it_is_renewed_and_is_lost_afterwards(self) -> None:
        self.client.create_queue(self.name, self.name, configs={LOCK: 2000})
        self.write("a", "b")
        with self.assertLogs("jangada") as logged:
            late = self.take(self.worker(max_work_time=0.1), b"a")
            renewed = self.take(self.worker(max_work_time=2), b"b")
            until = time.monotonic() + 2.6
            wait_until(lambda: renewed.renew() or (late.lost and time.monotonic() > until), WAIT, "the time", 0.1)
            self.assertFalse(renewed.lost)
            self.assertFalse(self.refused("FAILED_PRECONDITION", late.ack().result).maybe_done)
            renewed.ack().result(WAIT)
        self.assertRegex(" ".join(logged.output), "has lost the record at offset 0.*may deliver the record at offset 0")

    def test_threads_share_a_worker_and_hold_no_more_than_it_allows(self) -> None:
        self.write(*map(str, range(200)))
        worker, all_hold = self.worker(max_in_flight=4, value_deserializer=int), threading.Barrier(4)
        done: list[int] = []

        def work() -> None:
            for job in worker:
                if all_hold.wait(WAIT) == 0 and not done:
                    self.assertIsNone(worker.poll(0.05))
                all_hold.wait(WAIT)
                job.ack()
                done.append(job.value)

        threads = [threading.Thread(target=work, daemon=True) for _ in range(4)]
        for thread in threads:
            thread.start()
        wait_until(lambda: len(done) == 200, WAIT, "all jobs")
        worker.close()
        for thread in threads:
            thread.join(WAIT)
            self.assertFalse(thread.is_alive())
        self.assertEqual(sorted(done), list(range(200)))
        self.expect(waiting=0, in_flight=0)

    def test_cancellation_at_any_wait_loses_no_job_and_no_settlement(self) -> None:
        self.write(*map(str, range(20)))
        interrupter = Interrupter()

        async def insist(kind: str, call: Callable[[], Any]) -> Any:
            while True:
                with contextlib.suppress(Interrupted):
                    return await interrupter.run(kind, call)

        async def answer(settlement: jangada.Settlement) -> None:
            await settlement

        async def work() -> list[tuple[int, int]]:
            seen = []
            async with jangada.aio.Client(self.cluster.address(1)) as client:
                for _ in range(10):
                    worker = jangada.aio.Worker(client, self.name, self.name, max_in_flight=3, value_deserializer=int)
                    jobs = [await insist("poll", worker.poll), await insist("next", worker.__anext__)]
                    first, last = [job.ack() for job in jobs]
                    await insist("answer", lambda first=first: answer(first))
                    await insist("close", worker.close)
                    last.result(0)
                    seen += [(job.value, job.delivery_count) for job in jobs] + [job async for job in worker]
                self.assertEqual((await client.describe_queue(self.name)).waiting, 0)
            return seen

        self.assertEqual(sorted(asyncio.run(work())), [(number, 1) for number in range(20)])
        self.assertGreater(interrupter.count, 20)

    def test_forks_leave_the_job_with_the_parent_and_a_fresh_worker_works_in_the_child(self) -> None:
        self.write("a")
        job, fresh = self.take(polled := self.worker(), b"a"), self.worker()
        for value in "bcd":
            self.write(value)
            if (child := os.fork()) == 0:
                try:
                    signal.alarm(WAIT)
                    self.refused("FORKED", job.ack)
                    self.refused("FORKED", polled.poll)
                    self.take(fresh, value.encode()).ack()
                    self.client.close()
                    os._exit(0)
                except BaseException:
                    logging.exception("the child has failed")
                os._exit(1)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
        job.ack().result(WAIT)
        self.expect(waiting=0, in_flight=0, dead=0)

    def test_a_queue_is_created_altered_described_and_deleted(self) -> None:
        self.client.alter_queue(self.name, {BACKOFF: None})  # without settings the queue is unknown
        self.write("before")
        self.refused("UNKNOWN_TOPIC", lambda: self.client.create_queue(self.name, "nowhere", configs={LOCK: 5000}))
        self.refused("NOT_FOUND", lambda: self.client.describe_queue(self.name))
        self.client.create_queue(self.name, [self.name], start="end", configs={LOCK: 5000})
        self.client.alter_queue(self.name, {"share.deliver.at.enable": True, LOCK: None})
        self.refused("INVALID_ARGUMENT", lambda: self.client.alter_queue(self.name, {"colour": "red"}))
        configs = self.client.describe_queue(self.name).configs
        self.assertEqual((configs["share.deliver.at.enable"], configs[LOCK]), ("true", "30000"))
        self.assertEqual(jangada.deliver_at(datetime(1970, 1, 1, 0, 0, 1, 1, timezone.utc)),  # noqa: UP017
                         {"jangada-deliver-at": "1001"})
        self.client.produce(self.name, "later", headers=jangada.deliver_at(timedelta(hours=1)))
        self.write("now")
        with self.worker() as worker:
            self.take(worker, b"now").ack()
            self.expect(delayed=1, waiting=0, hindrances={})
            self.refused("FAILED_PRECONDITION", lambda: self.client.delete_queue(self.name))
        self.client.delete_queue(self.name)
        self.refused("NOT_FOUND", lambda: self.client.describe_queue(self.name))
        self.refused("INVALID_ARGUMENT", Worker(self.client, "x" * 2000, self.name).poll)

    def test_the_mail_service_works(self) -> None:
        self.client.create_topic("mails")
        self.client.produce_many("mails", [Message(text) for text in ('{"to": "ana"}', "[]", '{"to": "rui"}')])
        with subprocess.Popen([sys.executable, ROOT / "docs" / "examples" / "python" / "mail_worker.py",
                               self.cluster.address(1)], stdout=subprocess.PIPE, text=True) as service:
            deadline = threading.Timer(WAIT, service.kill)
            deadline.start()
            self.addCleanup(deadline.cancel)
            assert service.stdout
            printed = [service.stdout.readline() for _ in range(2)]
            service.terminate()
        self.assertEqual((service.returncode, printed), (0, ["mail to ana, attempt 1\n", "mail to rui, attempt 1\n"]))
        self.name = "mailers"
        self.expect(waiting=0, in_flight=0, dead=1, workers=())


class FailureTest(WorkerCase):
    """Node 1 has the topics and the coordinator, and lives. Workers begin at node 3."""

    cluster: LinkedCluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(LinkedCluster(SMALL))
        with Client(cls.cluster.address(1), timeout=WAIT) as client:
            client.committed("readers", "events")
        cls.cluster.run("partition", "move", "__consumer_offsets", "0", "--replicas", "1", "--wait")

    def create_topic(self) -> None:
        self.cluster.run("topic", "create", self.name, "--assignment", "1")

    def at_node_3(self, timeout: float = WAIT) -> Client:
        return self.enterContext(Client([self.cluster.links[node].address for node in (3, 2)], timeout=timeout))

    def test_a_job_outlasts_a_node_that_is_killed_and_the_end_of_its_lock(self) -> None:
        self.client.create_queue(self.name, self.name, configs={LOCK: 5000, "share.delivery.count.limit": 1})
        self.write("a", "b")
        job = self.take(worker := self.worker(self.at_node_3(), max_in_flight=2), b"a")
        self.expect(in_flight=2)
        self.cluster.kill(3)
        self.addCleanup(self.cluster.start, 3)
        until = time.monotonic() + 5.5
        self.take(worker, b"b").ack().result(WAIT)
        wait_until(lambda: time.monotonic() > until, WAIT, "the end of the first lock", 0.1)
        self.assertFalse(job.lost)
        self.assertEqual(len(self.client.describe_queue(self.name).workers), 1)
        job.ack().result(WAIT)

    def test_a_connection_that_breaks_costs_no_delivery_if_the_worker_comes_back(self) -> None:
        self.write("seen", "unseen")
        job = self.take(worker := self.worker(self.at_node_3(), max_in_flight=2), b"seen")
        self.expect(in_flight=2)
        stream = worker._receiver._stream
        self.cluster.links[3].cut()
        wait_until(lambda: worker._receiver._stream not in (stream, None), WAIT, "the next stream")
        self.take(worker, b"unseen").ack().result(WAIT)
        job.ack().result(WAIT)

    def test_a_settlement_at_a_node_that_hangs_is_sent_again(self) -> None:
        self.write("a")
        job = self.take(worker := self.worker(self.at_node_3()), b"a")
        self.cluster.pause(3)
        self.addCleanup(self.cluster.resume, 3)
        job.ack().result(WAIT)
        self.write("b")
        self.take(worker, b"b").ack().result(WAIT)

    def test_a_settlement_whose_answer_is_lost_is_not_called_undone(self) -> None:
        self.write("a")
        job, link = self.take(worker := self.worker(self.at_node_3()), b"a"), self.cluster.links[3]
        link.loses_answers = True
        self.addCleanup(setattr, link, "loses_answers", False)
        with self.assertLogs("jangada"):
            settlement = job.ack()
            self.expect(in_flight=0, waiting=0)
            link.cut()
            self.assertTrue(self.refused("TIMEOUT", settlement.result).maybe_done)
        self.write("b")
        self.take(worker, b"b").ack().result(WAIT)

    def test_a_settlement_that_reaches_no_node_fails_and_the_worker_goes_on_later(self) -> None:
        self.client.create_queue(self.name, self.name, configs={LOCK: 3000})  # the nodes use the links too
        self.write("a")
        job = self.take(worker := self.worker(self.at_node_3(timeout=2)), b"a")
        with self.assertLogs("jangada") as logged:
            for link in self.cluster.links.values():
                link.refuses = True
                self.addCleanup(setattr, link, "refuses", False)
                link.cut()
            wait_until(lambda: logged.output, WAIT, "the warning")
            with self.assertRaises(JangadaError) as raised:
                job.ack().result(WAIT)
        self.assertFalse(raised.exception.maybe_done)
        for link in self.cluster.links.values():
            link.refuses = False
        self.take(worker, b"a", 2).ack().result(WAIT)


class ClosedNodeTest(WorkerCase):
    def setUp(self) -> None:
        self.name = "jobs"

    def test_a_worker_waits_for_the_cluster_and_its_job_outlasts_a_token(self) -> None:
        cluster = self.enterContext(ClosedCluster(nodes=1, settings=SMALL))
        alice = cluster.user("alice")
        cluster.allow(alice, "--consumer", "--topic", "jobs", "--group", "jobs")
        cluster.run("produce", "jobs", "--create", "--value", "a")
        cluster.stop()
        client = self.enterContext(Client(cluster.addresses(), tls_ca=cluster.ca_file, user="alice",
                                          password_file=alice.password_file))
        with self.assertLogs("jangada") as logged:
            worker = self.worker(client)
            wait_until(lambda: worker.poll(0.05) or logged.output, WAIT, "the warning")
        cluster.start()
        job, stream = self.take(worker, b"a"), worker._receiver._stream
        cluster.run("user", "set-password", "alice", "--new-password-file", str(alice.password_file),
                    "--iterations", "8192")  # new credentials void the tokens
        wait_until(lambda: worker._receiver._stream not in (stream, None), WAIT, "a stream with a new token")
        job.ack().result(WAIT)
        self.refused("PERMISSION_DENIED", Worker(client, "others", "jobs").poll)

    def test_a_waiting_worker_gets_no_record_that_is_written_after_its_user_was_deleted(self) -> None:
        cluster = self.enterContext(ClosedCluster(nodes=1, settings=SMALL))
        cluster.run("topic", "create", "jobs")
        for name in ("alice", "bob", "carol"):  # the node's check of each second may come in between
            user = cluster.user(name)
            cluster.allow(user, "--consumer", "--topic", "jobs", "--group", name)
            client = self.enterContext(Client(cluster.addresses(), tls_ca=cluster.ca_file, user=name,
                                              password_file=user.password_file))
            cluster.run("queue", "create", name, "jobs", "--from", "end")
            worker = Worker(client, name, "jobs")
            cluster.run("produce", "jobs", "--value", "before")
            self.take(worker, b"before").ack().result(WAIT)
            cluster.run("user", "delete", name, "--yes")
            cluster.run("produce", "jobs", "--value", "after")
            self.assertRaises(JangadaError, worker.poll, WAIT)
