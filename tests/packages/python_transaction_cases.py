"""Transactions of the installed Python package, and the payments service."""

import asyncio
import datetime
import itertools
import json
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any

import grpc
import jangada
from jangada import Consumer, Message, Producer
from jangada.v1 import transaction_pb2, transaction_pb2_grpc

from tests.packages.python_support import WAIT, ClusterCase
from tests.packages.support import ROOT, wait_until


class TransactionTest(ClusterCase):
    """A test's group and transactional id have the name of its topic."""

    def producer(self, client: jangada.Client | None = None, **options: Any) -> Producer:
        return Producer(client or self.client, transactional_id=self.topic, **options)

    def expect(self, *values: bytes) -> None:
        """Readers see the end of a transaction a moment after its producer."""
        wait_until(lambda: self.client.end_offsets(self.topic)
                   == self.client.end_offsets(self.topic, isolation="read_uncommitted"), WAIT, "transactions to end")
        self.assertEqual(sorted(self.values()), sorted(values))

    def source(self, **options: Any) -> Consumer:
        """Of a topic that has the one record b"in"."""
        name = f"{self.topic}-in"
        if name not in self.client.topics():
            self.client.create_topic(name)
            self.client.produce(name, "in")
        return Consumer(self.client, self.topic, name, auto_commit=False, **options)

    def test_readers_see_only_what_is_committed(self) -> None:
        producer = self.producer(compression="gzip")
        self.refused("INVALID_TRANSACTION_STATE", producer.send, self.topic, "outside")
        with self.assertRaises(KeyError), producer.transaction():
            producer.send(self.topic, "aborted", partition=0).result()
            raise KeyError
        with producer.transaction():
            for partition in (0, 1):
                producer.send(self.topic, "committed", partition=partition).result()
            self.assertEqual(self.client.end_offsets(self.topic)[1], 0)
            self.refused("INVALID_TRANSACTION_STATE", producer.begin_transaction)
        with producer.transaction():
            pass
        producer.begin_transaction()
        producer.send(self.topic, "open at the close", partition=0).result()
        producer.close()
        self.expect(b"committed", b"committed")
        self.assertEqual(len(self.values(isolation="read_uncommitted")), 4)

    def open_transaction_between_two_records(self) -> Producer:
        self.client.produce(self.topic, "before", partition=0)
        producer = self.enterContext(self.producer(transaction_timeout=10 * WAIT))
        producer.begin_transaction()
        producer.send(self.topic, "open", partition=0).result()
        self.client.produce(self.topic, "behind", partition=0)
        return producer

    def test_a_read_to_the_end_waits_for_an_open_transaction(self) -> None:
        producer = self.open_transaction_between_two_records()
        blocking = self.client.consume(self.topic)
        self.assertEqual(next(blocking).value, b"before")
        self.assertEqual(self.values(start=datetime.datetime(2100, 1, 1)), [])

        async def read_and_commit() -> list[bytes | None]:
            async with jangada.aio.Client(self.cluster.addresses(), timeout=WAIT) as client:
                records = client.consume(self.topic)
                first = await anext(records)
                await asyncio.to_thread(producer.commit_transaction)
                return [first.value, *[record.value async for record in records]]

        self.assertEqual(asyncio.run(read_and_commit()), [b"before", b"open", b"behind"])
        self.assertEqual([record.value for record in blocking], [b"open", b"behind"])

    def test_a_read_to_the_end_names_the_transaction_that_outlasts_its_timeout(self) -> None:
        self.open_transaction_between_two_records()
        hasty = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=3))

        def names_it() -> bool:
            """On a slow machine the short timeout may also end an earlier step."""
            with self.assertRaises(jangada.JangadaError) as raised:
                list(hasty.consume(self.topic))
            error = raised.exception
            return (error.code, error.partition) == ("TIMEOUT", 0) and f"transaction of '{self.topic}'" in str(error)

        wait_until(names_it, WAIT, "the name of the transaction")

    def test_a_record_that_fails_aborts_all(self) -> None:
        producer = self.producer()
        producer.begin_transaction()
        producer.send(self.topic, "fine").result()
        producer.send(self.topic, bytes(2 << 20))
        self.assertFalse(self.refused("RECORD_TOO_LARGE", producer.commit_transaction).retriable)
        with producer.transaction():
            producer.send(self.topic, "next")
        self.expect(b"next")

    def test_a_record_that_is_refused_at_once_aborts_all_though_its_error_was_caught(self) -> None:
        producer = self.producer()
        producer.begin_transaction()
        producer.send(self.topic, "debit")
        self.refused("UNKNOWN_TOPIC", lambda: producer.send(self.topic + "-missing", "credit"))
        self.refused("UNKNOWN_TOPIC", producer.commit_transaction)
        with producer.transaction():
            producer.send(self.topic, "next")
        self.expect(b"next")

    def test_a_successor_fences_its_predecessor(self) -> None:
        former = self.producer()
        former.begin_transaction()
        former.send(self.topic, "zombie").result()
        with (successor := self.producer()).transaction():
            successor.send(self.topic, "successor")
        self.assertFalse(self.refused("PRODUCER_FENCED", former.commit_transaction).retriable)
        self.refused("PRODUCER_FENCED", former.begin_transaction)
        self.expect(b"successor")

    def test_after_a_time_out_the_consumer_reads_again_and_the_producer_goes_on(self) -> None:
        producer, consumer = self.producer(transaction_timeout=3), self.source()
        for late_records in (0, 1):
            (record,) = consumer.poll(WAIT)
            producer.begin_transaction(consumer)
            producer.send(self.topic, "too slow", partition=0).result()
            self.expect()
            for _ in range(late_records):
                producer.send(self.topic, "too late", partition=0)
            self.assertTrue(self.refused("TRANSACTION_ABORTED", producer.commit_transaction).retriable)
        with producer.transaction(consumer):
            producer.send(self.topic, consumer.poll(WAIT)[0].value)
        self.expect(b"in")
        self.assertEqual(self.client.committed(self.topic, record.topic), {0: 1})

    def test_a_worker_whose_partitions_have_moved_commits_nothing(self) -> None:
        producer, slow = self.producer(), self.source(max_poll_interval=1)
        with self.assertLogs("jangada"):
            self.assertTrue(slow.poll(WAIT))
            self.assertTrue((other := self.source()).poll(WAIT))
        for polls_again in (False, True):
            if polls_again:  # and so forgets the positions that would give it away
                other.close()
                self.assertTrue(slow.poll(WAIT))
                with self.assertLogs("jangada"):
                    self.assertTrue(self.source().poll(WAIT))
                slow.poll(0)
            producer.begin_transaction(slow)
            producer.send(self.topic, "double")
            self.refused("TRANSACTION_ABORTED", producer.commit_transaction)
        self.expect()

    def test_a_commit_whose_answer_is_lost_is_not_done_twice(self) -> None:
        consumer, is_down = self.source(), threading.Event()
        proxy = self.proxy(lambda call: call == "End" and is_down.is_set())
        producer = self.producer(self.enterContext(jangada.Client(proxy, timeout=6)))
        producer.begin_transaction(consumer)
        producer.send(self.topic, (first := consumer.poll(WAIT)[0]).value)
        is_down.set()
        self.assertTrue(self.refused("UNAVAILABLE", producer.commit_transaction).maybe_done)
        is_down.clear()
        self.client.produce(first.topic, "more")
        with producer.transaction(consumer):
            producer.send(self.topic, consumer.poll(WAIT)[0].value)
        self.expect(b"in", b"more")

    def test_a_commit_that_was_reported_as_not_done_is_never_sent_later(self) -> None:
        is_down = threading.Event()
        producer = self.producer(self.enterContext(jangada.Client(
            self.proxy(refuses=lambda call: call == "End" and is_down.is_set()), timeout=6)))
        producer.begin_transaction()
        producer.send(self.topic, "payment").result(WAIT)
        is_down.set()
        self.assertFalse(self.refused("UNAVAILABLE", producer.commit_transaction).maybe_done)
        is_down.clear()
        self.expect()  # the abort needs no further call of the program
        with producer.transaction():
            producer.send(self.topic, "payment")
        self.expect(b"payment")

    def test_an_abort_goes_back_to_where_on_assign_has_sought(self) -> None:
        self.client.produce_many(self.topic, [Message("", partition=0)] * 3)
        producer = self.producer()
        consumer = Consumer(self.client, self.topic, self.topic, auto_commit=False, start="end",
                            on_assign=lambda _: consumer.seek((self.topic, 0), 1))
        offsets = []
        for end in (producer.abort_transaction, producer.commit_transaction, producer.abort_transaction,
                    producer.commit_transaction):
            offsets += [record.offset for record in consumer.poll(WAIT, 1)]
            producer.begin_transaction(consumer)
            end()
        self.assertEqual(offsets, [1, 1, 2, 2])

    def test_a_task_that_is_cancelled_aborts(self) -> None:
        async def work() -> None:
            async def stall() -> None:
                async with producer.transaction():
                    await (await producer.send(self.topic, "cancelled"))
                    task.cancel()
                    await asyncio.sleep(WAIT)

            async with (jangada.aio.Client(self.cluster.addresses(), timeout=WAIT) as client,
                        jangada.aio.Producer(client, transactional_id=self.topic) as producer):
                await asyncio.wait([task := asyncio.create_task(stall())])
                self.assertTrue(task.cancelled())
                async with producer.transaction():
                    await producer.send(self.topic, "committed")

        asyncio.run(work())
        self.expect(b"committed")

    def start_worker(self, folder: pathlib.Path, name: str) -> subprocess.Popen[bytes]:
        with open(folder / name, "wb") as out:
            worker = subprocess.Popen([sys.executable, "payments_worker.py", self.cluster.addresses(), name],
                                      cwd=folder, stdout=out)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        return worker

    def test_the_service_books_each_payment_once_though_a_worker_and_a_node_die(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(ROOT / "docs" / "examples" / "python" / "payments_worker.py", folder)
        for topic in ("payments", "ledger"):
            self.client.create_topic(topic, partitions=3)
        workers, numbers = {name: self.start_worker(folder, name) for name in "ab"}, itertools.count()

        def ledger() -> list[dict[str, Any]]:
            return [json.loads(value) for value in self.values("ledger")]

        def pay() -> None:
            self.client.produce_many("payments", [
                Message(json.dumps({"id": number, "cents": 100}), key=str(number % 10))
                for number in itertools.islice(numbers, 20)])

        chance = random.Random(1)

        def freezes_in_a_transaction() -> bool:
            """One that has written to the ledger; else the worker goes on."""
            pay()
            time.sleep(chance.uniform(0, 0.01))
            workers["a"].send_signal(signal.SIGSTOP)
            state = transactions.Describe(transaction_pb2.DescribeTransactionRequest(transactional_id="booking-a"),
                                          timeout=WAIT)
            if state.state == transaction_pb2.TRANSACTION_STATE_ONGOING and any(
                    one.topic == "ledger" for one in state.partitions):
                return True
            workers["a"].send_signal(signal.SIGCONT)
            return False

        transactions = transaction_pb2_grpc.TransactionsStub(self.enterContext(
            grpc.insecure_channel(self.cluster.address(2), [("grpc.enable_http_proxy", 0)])))
        wait_until(lambda: pay() or {entry["worker"] for entry in ledger()} == {"a", "b"}, WAIT, "work of both")
        wait_until(freezes_in_a_transaction, WAIT, "a transaction of worker a")
        workers["a"].kill()
        pay()
        self.kill(1)
        pay()
        count = next(numbers)
        wait_until(lambda: len({entry["id"] for entry in ledger()}) == count, 2 * WAIT, "all payments")
        workers["b"].terminate()
        self.assertEqual(workers["b"].wait(WAIT), 0)
        self.assertEqual(self.client.committed("booking", "payments"), self.client.end_offsets("payments"))
        wait_until(lambda: self.client.end_offsets("ledger")
                   == self.client.end_offsets("ledger", isolation="read_uncommitted"), WAIT, "the last commit")
        entries = ledger()
        self.assertEqual(sorted(entry["id"] for entry in entries), list(range(count)))
        for account in range(10):
            booked = [entry["id"] for entry in entries if entry["id"] % 10 == account]
            self.assertEqual(booked, sorted(booked))
