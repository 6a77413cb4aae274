"""The installed Python producer: its rules alone, and against three nodes."""

import asyncio
import concurrent.futures
import math
import subprocess
import sys
import threading
import time
import unittest

import jangada
from jangada import JangadaError, Producer, Record
from jangada._delivery import Receipt
from jangada._partition_queue import Batch, Identity, PartitionQueue

from tests.packages.python_support import WAIT, ClusterCase

LOST = JangadaError("lost", "UNAVAILABLE", retriable=True, maybe_done=True)


class PartitionQueueTest(unittest.TestCase):
    def setUp(self) -> None:
        """Eight batches of two records, the first acknowledged."""
        self.queue = PartitionQueue("topic", 0, 1000, may_renumber=True)
        self.queue.identity = Identity(7, 0)
        self.batches = [Batch(Receipt(0), number, 0) for number in range(8)]
        for batch in self.batches:
            batch.records.append((None, b"", b"", None))
            batch.records.append((None, b"", b"", None))
        self.queue.batches.extend(self.batches)
        self.assertEqual(self.sequences(), [0])
        self.queue.on_ack(self.batches[0], 0, now=0)
        self.assertEqual(self.sequences(), [2, 4, 6, 8, 10])

    def sequences(self) -> list[int]:
        """Of all that may be sent."""
        sent = []
        while self.queue.ready_at(0, may_pipeline=True) < math.inf:
            sent.append(self.queue.take()[1])
        return sent

    def test_retries_keep_their_numbers_and_begin_one_by_one(self) -> None:
        for batch in self.batches[1:6]:
            self.assertEqual(self.sequences(), [])
            self.queue.on_failure(batch, LOST, now=0)
        self.assertEqual(self.sequences(), [2])
        self.queue.on_ack(self.batches[1], 2, now=0)
        self.assertEqual(self.sequences(), [4, 6, 8, 10, 12])

    def test_an_open_batch_waits_for_those_in_flight_only_while_it_has_room(self) -> None:
        self.queue.open = self.batches[6]
        self.queue.on_ack(self.batches[1], 2, now=0)
        self.assertEqual(self.sequences(), [])
        self.batches[6].size = 1000
        self.assertEqual(self.sequences(), [12])

    def test_what_may_be_written_is_never_renumbered(self) -> None:
        self.queue.on_failure(self.batches[1], LOST, now=0)
        self.queue.on_failure(self.batches[2], LOST, now=0)
        for batch in self.batches[3:6]:
            self.queue.on_failure(batch, JangadaError("a hole", "OUT_OF_ORDER_SEQUENCE"), now=0)
        self.queue.expire(now=31.5, timeout=30, trouble=None)  # only the first is so old
        self.assertEqual([batch.outcome.maybe_done for batch in self.queue.take_finished()[1:]], [True, True])
        self.assertEqual((self.queue.identity, self.queue.take()), (None, (self.batches[3], 0)))

    def test_a_forgotten_producer_begins_anew_and_loses_nothing(self) -> None:
        for batch in self.batches[1:6]:
            self.queue.on_failure(batch, JangadaError("who?", "UNKNOWN_PRODUCER"), now=0)
        self.assertEqual(self.queue.take_finished(), self.batches[:1])
        self.assertEqual((self.queue.identity, self.queue.take()), (None, (self.batches[1], 0)))


class ProducerTest(ClusterCase):
    def test_a_full_pipeline_loses_and_doubles_nothing_when_its_node_dies(self) -> None:
        deliveries = []
        with Producer(self.client, batch_bytes=2000, buffer_bytes=50_000) as producer:
            for number in range(9000):
                deliveries.append(producer.send(self.topic, str(number), key=str(number % 10)))
                if number == 4000:
                    self.kill(1)
        read = {(record.partition, record.offset): int(record.value) for record in self.client.consume(self.topic)}
        self.assertEqual(read, {delivery.result(0): number for number, delivery in enumerate(deliveries)})
        for partition in range(3):
            numbers = [number for place, number in sorted(read.items()) if place[0] == partition]
            self.assertEqual(numbers, sorted(numbers))

    def test_a_partition_that_is_down_holds_up_no_other(self) -> None:
        self.cluster.run("topic", "create", "solo", "--assignment", "3")
        self.kill(3)
        producer = Producer(self.client, batch_bytes=100, buffer_bytes=150)
        stuck = [producer.send("solo", bytes(80)) for _ in range(2)]
        healthy = [producer.send(self.topic, bytes(80), partition=0) for _ in range(5)]
        self.assertEqual([delivery.result(WAIT).offset for delivery in healthy], [0, 1, 2, 3, 4])
        self.assertRaises(TimeoutError, producer.flush, 0.05)
        blocked = self.threads.submit(producer.send, "solo", bytes(80))
        self.assertRaises(TimeoutError, blocked.result, 0.2)
        self.refused("CLOSED", producer.close, 0)
        self.refused("CLOSED", blocked.result, WAIT)
        self.assertEqual([delivery.exception(WAIT).maybe_done for delivery in stuck], [True, False])

    def test_a_node_that_hangs_is_left(self) -> None:
        self.cluster.run("topic", "create", "elsewhere", "--assignment", "2")
        with jangada.Client(self.cluster.addresses(), timeout=9) as client:
            client.produce("elsewhere", "before")
            self.cluster.pause(1)
            try:
                self.assertEqual(client.produce("elsewhere", "after"), (0, 1))
            finally:
                self.cluster.resume(1)

    def test_records_that_no_node_takes_expire_with_the_cause(self) -> None:
        address = self.proxy(lambda call: call == "ProduceStream")
        with jangada.Client(address, timeout=3) as client:
            error = Producer(client).send(self.topic, "unheard").exception(WAIT)
        self.assertRegex(str(error), "took no record for 3 s: .*does not answer")
        self.assertEqual((error.retriable, error.maybe_done, self.values()), (True, True, [b"unheard"]))

    def test_a_bad_record_fails_alone(self) -> None:
        self.client.create_topic("small", configs={"max.message.bytes": 1000, "retention.ms": 8.64e7})
        with Producer(self.client, linger=WAIT) as producer:
            sent = [producer.send("small", bytes(2000 if number == 7 else 200),
                                  timestamp_ms=2**50 if number == 12 else None) for number in range(20)]
            self.assertFalse(sent[0].done())
            self.refused("RECORD_TOO_LARGE", producer.flush)
            producer.flush()
        self.assertEqual([sent.pop(at).exception().code for at in (12, 7)], ["INVALID_ARGUMENT", "RECORD_TOO_LARGE"])
        self.assertEqual([delivery.result().offset for delivery in sent], list(range(18)))

    def test_refused_records_cost_no_producer_ids(self) -> None:
        self.client.create_topic("table", configs={"cleanup.policy": "compact"})
        ids = 'jangada_grpc_requests_total{service="Log",method="InitProducer".*}'
        before = self.cluster.metric(ids)
        with Producer(self.client, linger=WAIT) as producer:
            sent = [producer.send("table", "", key="k" if number in (7, 1500) else None) for number in range(3000)]
            self.refused("INVALID_ARGUMENT", producer.flush)
        self.assertEqual([sent.pop(at).result().offset for at in (1500, 7)], [1, 0])
        self.assertEqual({delivery.exception().code for delivery in sent}, {"INVALID_ARGUMENT"})
        self.assertLess(self.cluster.metric(ids) - before, 5)

    def test_a_failure_is_raised_by_close_unless_it_is_known(self) -> None:
        with Producer(self.client) as producer:
            self.refused("UNKNOWN_TOPIC", producer.send(self.topic, "", partition=3).result)
        producer = Producer(self.client)
        producer.send(self.topic, "", partition=3)
        self.refused("UNKNOWN_TOPIC", producer.close)
        self.refused("CLOSED", producer.send, self.topic, "")

    def test_compressed_records_are_smaller_and_come_back_the_same(self) -> None:
        for name in ("gzip", "lz4", "zstd"):
            self.client.create_topic(name, configs={"max.message.bytes": 5000})
            with Producer(self.client, compression=name, linger=WAIT) as producer:
                producer.send(name, b"a" * 70_000, timestamp_ms=1000)
                producer.send(name, None, key="", headers=[("é", None), ("b", "")], timestamp_ms=5)
                producer.send(name, "now")
            large, odd, plain = self.client.consume(name)
            self.assertEqual([large, odd], [Record(0, 0, None, b"a" * 70_000, (), 1000),
                                            Record(0, 1, b"", None, (("é", None), ("b", b"")), 5)])
            self.assertAlmostEqual(plain.timestamp_ms / 1000, time.time(), delta=WAIT)

    def test_a_callback_may_send_and_close_but_not_wait(self) -> None:
        producer, seen, over = Producer(self.client, linger=WAIT), [], threading.Event()

        def callback(delivery: jangada.Delivery) -> None:
            second = producer.send(self.topic, "second", partition=0)
            second.add_done_callback(lambda _: over.set())
            with self.assertRaises(RuntimeError):
                second.result()
            seen.append(delivery.result())
            producer.close()

        producer.send(self.topic, "first", partition=0).add_done_callback(callback)
        producer.flush()
        self.assertEqual(seen, [(0, 0)])
        self.assertTrue(over.wait(WAIT))
        self.assertEqual(self.values(), [b"first", b"second"])

    def test_threads_share_a_client(self) -> None:
        places = list(self.threads.map(lambda number: self.client.produce(self.topic, str(number)), range(300)))
        self.assertEqual({(one.partition, one.offset): one.value for one in self.client.consume(self.topic)},
                         {place: b"%d" % number for number, place in enumerate(places)})

    def test_a_program_that_closes_nothing_ends_quietly(self) -> None:
        program = f"""if True:
            import jangada
            client = jangada.Client("{self.cluster.addresses()}")
            client.produce("{self.topic}", "one")
            assert jangada.Consumer(client, "careless", "{self.topic}").poll()
            jangada.Producer(client, linger=60).send("{self.topic}", "two")"""
        done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=WAIT)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((done.stderr, sorted(self.values())), ("", [b"one", b"two"]))

    def test_asyncio_sends_and_reads(self) -> None:
        async def work() -> None:
            async with jangada.aio.Client(self.cluster.addresses(), timeout=WAIT) as client:
                async with jangada.aio.Producer(client, batch_bytes=500, buffer_bytes=1000) as producer:
                    sent = [await producer.send(self.topic, str(number), partition=1) for number in range(700)]
                    self.assertEqual(await asyncio.gather(*sent), [(1, number) for number in range(700)])
                await asyncio.gather(*(client.produce(self.topic, "task", partition=2) for _ in range(50)))
                self.assertEqual(await client.end_offsets(self.topic), {0: 0, 1: 700, 2: 50})
                self.assertEqual([int(record.value) async for record in client.consume(self.topic, partitions=[1])],
                                 list(range(700)))
                with self.assertRaisesRegex(JangadaError, "nowhere"):
                    await client.produce("nowhere", "")

        asyncio.run(work())

    def test_a_throttled_producer_sends_little_ahead_and_gives_up_nothing_meanwhile(self) -> None:
        quota = ("--for-client", "bulk")
        self.cluster.run("quota", "set", *quota, "--produce", "20KB", node=1)
        self.addCleanup(self.cluster.run, "quota", "delete", *quota, node=1, check=False)
        client = self.enterContext(jangada.Client(self.cluster.address(1), client_id="bulk", timeout=WAIT))
        with Producer(client) as producer:
            deliveries = [producer.send(self.topic, bytes(100_000), key=str(number)) for number in range(60)]
            next(concurrent.futures.as_completed(deliveries, WAIT))
            self.assertLess(producer._writer.sender._flight_bytes, 1_000_000)
            self.cluster.run("quota", "delete", *quota, node=1)
        self.assertEqual([delivery.exception(0) for delivery in deliveries], [None] * 60)

    def test_a_producer_outwaits_a_pause_for_its_quota_at_the_same_node(self) -> None:
        quota = ("--for-client", "greedy")
        self.cluster.run("quota", "set", *quota, "--produce", "10", node=1)
        client = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=9, client_id="greedy"))
        with Producer(client) as producer:
            producer.send(self.topic, bytes(10_000), partition=0).result(WAIT)
            waiting = producer.send(self.topic, "second", partition=0)
            self.assertRaises(TimeoutError, waiting.result, 4)  # longer than it waits for a node that hangs
            self.cluster.run("quota", "delete", *quota, node=1)
            self.assertEqual(waiting.result(WAIT), (0, 1))
        self.assertRaisesRegex(ValueError, "client_id", jangada.Client, client_id="two words")

    def test_unusable_arguments_are_named(self) -> None:
        for options in ({"compression": "rar"}, {"linger": -1}, {"batch_bytes": "1"}, {"transactional_id": ""}):
            self.assertRaisesRegex(ValueError, next(iter(options)), Producer, self.client, **options)
        self.assertRaisesRegex(ValueError, "transactional_id", Producer(self.client).begin_transaction)
        self.refused("RECORD_TOO_LARGE", Producer(self.client).send, self.topic, bytes(17 << 20))
