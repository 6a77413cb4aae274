"""What a service needs of the installed Python package, against one node."""

import array
import asyncio
import concurrent.futures
import contextlib
import json
import os
import pickle
import re
import signal
import threading
import traceback
from collections.abc import Callable
from typing import Any
from unittest import mock

import jangada
from jangada import Consumer, JangadaError, Message, Producer, Record, TopicPartition
from jangada._nodes import StreamHandle
from jangada._reading import Reading, ReadOptions
from jangada.v1 import log_pb2

from tests.packages.python_support import SMALL, WAIT, ClusterCase
from tests.packages.support import Cluster, wait_until

KEYS = (b"alice", b"bob", b"carol", b"user-17", b"\xff\xfe", b"x" * 200)
# What librdkafka 2.16 answers for them with seven partitions.
PARTITIONS = {"murmur2_random": [1, 5, 1, 6, 0, 4], "consistent_random": [5, 2, 5, 2, 1, 6],
              "fnv1a_random": [5, 1, 2, 5, 1, 1]}


class OneNodeCase(ClusterCase):
    """A test's group has the name of its topic. It uses no proxy, whose gRPC server would not survive a fork."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=[*SMALL, "groups.initial_rebalance_delay_ms=0"]))

    def write(self, *values: str, partition: int = 0, topic: str = "") -> None:
        self.client.produce_many(topic or self.topic, [Message(value, partition=partition) for value in values])

    def read(self, consumer: Consumer, count: int) -> list[Any]:
        records: list[Record] = []
        wait_until(lambda: records.extend(consumer.poll(0.2, count - len(records))) or len(records) == count, WAIT,
                   f"{count} records")
        return [record.value for record in records]


class ProducerTest(OneNodeCase):
    def test_partitioners_put_keys_where_librdkafkas_do(self) -> None:
        self.client.create_topic("seven", partitions=7)
        for name, expected in PARTITIONS.items():
            with jangada.Client(self.cluster.addresses(), partitioner=name) as client:
                self.assertEqual([client.produce("seven", "", key=key).partition for key in KEYS], expected)
                for producer in (Producer(client), Producer(self.client, partitioner=name)):
                    sent = [producer.send("seven", "", key=key) for key in 2 * KEYS]
                    self.assertEqual([delivery.result(WAIT).partition for delivery in sent], 2 * expected)
        own = Producer(self.client, partitioner=lambda key, count: len(key))
        self.assertEqual(own.send("seven", "", key="bob").result(WAIT).partition, 3)
        self.assertRaisesRegex(ValueError, "chose partition 7", own.send, "seven", "", key="user-17")
        self.assertRaisesRegex(ValueError, "consistent_random", Producer, self.client, partitioner="crc32")

    def test_bytes_like_values_are_copied_and_a_refused_record_leaves_nothing(self) -> None:
        changing = bytearray(b"ab")
        with Producer(self.client, linger=WAIT) as producer:
            for value in (changing, memoryview(b"abcd")[::2], array.array("B", b"ef"), changing):
                producer.send(self.topic, value, key=value, headers={"copy": value}, timestamp_ms=1, partition=0)
            changing[0] = 0
            for wrong in ({"headers": {"a": 1}}, {"headers": {1: "a"}}, {"timestamp_ms": "now"}, {"key": 1}):
                self.assertRaises(TypeError, producer.send, self.topic, "refused", partition=0, **wrong)
        self.assertEqual(list(self.client.consume(self.topic)), [
            Record(0, offset, value, value, (("copy", value),), 1)
            for offset, value in enumerate((b"ab", b"ac", b"ef", b"ab"))])

    def test_a_header_name_that_is_not_utf8_keeps_its_bytes(self) -> None:
        self.client.produce(self.topic, "", headers=[(b"caf\xe9", "1"), (b"plain", "2")], partition=0)
        headers = pickle.loads(pickle.dumps(next(self.client.consume(self.topic)))).headers
        self.assertEqual(headers, (("caf\ufffd", b"1"), ("plain", b"2")))
        for compression in ("none", "gzip"):
            with Producer(self.client, compression=compression, linger=WAIT) as producer:
                for _ in range(2):
                    producer.send(self.topic, "", headers=headers, partition=0)
        self.assertEqual([record.headers[0][0].raw for record in self.client.consume(self.topic)], [b"caf\xe9"] * 5)

    def test_deliveries_are_futures(self) -> None:
        producer = Producer(self.client, linger=WAIT)
        sent = [producer.send(self.topic, "", partition=partition) for partition in (0, 0, 3)]
        self.assertEqual(concurrent.futures.wait(sent[1:], 0).not_done, set(sent[1:]))
        self.assertFalse(sent[0].cancel())
        flushed = self.threads.submit(producer.flush)
        self.assertEqual(concurrent.futures.wait(sent, WAIT).done, set(sent))
        self.refused("UNKNOWN_TOPIC", flushed.result, WAIT)  # to wait for a failure is not to learn of it
        self.assertEqual({one.result().offset for one in concurrent.futures.as_completed(sent[:2], WAIT)}, {0, 1})

    def test_deliveries_of_asyncio_are_futures(self) -> None:
        async def work() -> None:
            async with jangada.aio.Client(self.cluster.addresses(), timeout=WAIT) as client:
                producer = jangada.aio.Producer(client, linger=0.2)
                sent = [await producer.send(self.topic, "", partition=partition) for partition in (0, 0, 3)]
                await asyncio.wait(sent, timeout=0)
                done, pending = await asyncio.wait(sent, timeout=WAIT)
                self.assertEqual((len(done), pending), (3, set()))
                self.assertEqual({one.exception().code if one.exception() else one.result().offset for one in done},
                                 {0, 1, "UNKNOWN_TOPIC"})

        asyncio.run(work())

    def test_a_close_logs_what_it_gives_up_also_while_an_exception_is_on_its_way(self) -> None:
        with self.assertLogs("jangada") as logged, self.assertRaises(KeyError), Producer(self.client) as producer:
            producer.send(self.topic, "", partition=3)
            raise KeyError
        self.assertIn("failed to write records", logged.output[0])
        (producer := Producer(self.client, linger=WAIT)).send(self.topic, "")
        self.cluster.pause(1)
        self.addCleanup(self.cluster.resume, 1)
        with self.assertLogs("jangada") as logged:
            self.refused("CLOSED", producer.close, 0)
        self.assertIn("gives up 1 records", logged.output[0])


class ConsumerTest(OneNodeCase):
    def test_a_record_that_cannot_be_deserialized_stops_only_its_partition(self) -> None:
        with Producer(self.client, key_serializer=str, value_serializer=json.dumps) as producer:
            for value in ({"n": 1}, None):
                producer.send(self.topic, value, key=7, partition=0)
        self.write("no JSON", "3")
        consumer = Consumer(self.client, self.topic, self.topic, key_deserializer=int, value_deserializer=json.loads)
        first = consumer.poll(WAIT, 1)[0]
        self.assertEqual((first.key, first.value, self.read(consumer, 1)), (7, {"n": 1}, [None]))
        error = self.refused("DESERIALIZATION_FAILED", consumer.poll, WAIT)
        self.assertEqual((error.partition, error.offset, type(error.__cause__)), (0, 2, json.JSONDecodeError))
        self.write("4", partition=1)
        values: list[Any] = []

        def reads_on() -> list[Any]:
            with contextlib.suppress(JangadaError):
                values.extend(record.value for record in consumer.poll(1))
            return values

        self.assertEqual(wait_until(reads_on, WAIT, "the other partition"), [4])
        self.refused("DESERIALIZATION_FAILED", consumer.poll, WAIT)
        consumer.seek((self.topic, 0), error.offset + 1)
        self.assertEqual(self.read(consumer, 1), [3])

    def test_a_pattern_takes_in_topics_that_come_later(self) -> None:
        self.enterContext(mock.patch("jangada._topic_watch.PATTERN_SECONDS", 0.1))
        kinds = ({}, {"incremental": True}, {"instance_id": "static"})
        consumers = [Consumer(self.client, f"pattern-{number}", re.compile(r"shop\.\d|_.*"), **options)
                     for number, options in enumerate(kinds)]
        with self.assertLogs("jangada") as logged:
            wait_until(lambda: not consumers[0].poll(0.05) and logged.output, WAIT, "a warning")
        self.assertIn("no topic matches", logged.output[0])
        for topic in ("shop.12", "shop.1", "shop.2"):
            self.client.create_topic(topic)
            self.write(topic, topic=topic)
            for consumer in consumers if topic != "shop.12" else ():
                self.assertEqual(self.read(consumer, 1), [topic.encode()])
        self.write("more", topic="shop.1")
        for consumer in consumers:
            self.assertEqual(self.read(consumer, 1), [b"more"])
            self.assertEqual(consumer.assignment(), [("shop.1", 0), ("shop.2", 0)])

    def test_lag_counts_records_and_no_markers(self) -> None:
        with (producer := Producer(self.client, transactional_id=self.topic)).transaction():
            for _ in range(5):
                producer.send(self.topic, "", partition=0)
        consumer = Consumer(self.client, self.topic, self.topic, auto_commit=False)
        self.assertEqual(consumer.lag(), {})
        self.read(consumer, 1)
        consumer.commit()
        self.read(consumer, 2)
        self.write("", partition=1)
        self.assertEqual(consumer.lag(), {(self.topic, 0): 2, (self.topic, 1): 1, (self.topic, 2): 0})
        self.assertEqual(self.client.lag(self.topic), {(self.topic, 0): 4, (self.topic, 1): 1, (self.topic, 2): 0})

    def test_a_missing_topic_and_a_deleted_one_stop_no_other(self) -> None:
        self.client.create_topic("doomed")
        self.write("first", topic="doomed")
        consumers = [Consumer(self.client, f"{self.topic}-{kind}", [self.topic, "doomed", "mistyped"],
                              auto_commit=False, incremental=kind) for kind in (False, True)]
        with self.assertLogs("jangada") as logged:
            for consumer in consumers:
                self.read(consumer, 1)
            wait_until(lambda: any("mistyped does not exist" in line for line in logged.output), WAIT, "a warning")
            self.client.delete_topic("doomed")
            self.write("second")
            for consumer in consumers:
                consumer.commit()
                self.assertEqual(self.read(consumer, 1), [b"second"])

    def test_a_topic_that_takes_the_name_of_another_is_told_of(self) -> None:
        self.write("old")
        with Consumer(self.client, self.topic, self.topic, incremental=True) as consumer:
            self.read(consumer, 1)
            consumer.commit()
            with self.assertLogs("jangada") as logged:
                self.client.delete_topic(self.topic)
                self.client.create_topic(self.topic, partitions=3)
                self.write("new")
                self.assertEqual(self.read(consumer, 1), [b"new"])
        self.assertEqual(sum("deleted and created again" in line for line in logged.output), 1)

    def test_a_record_that_expands_beyond_a_message_is_read(self) -> None:
        self.enterContext(mock.patch("jangada._producer.MAX_RECORD_BYTES", 1 << 30))  # as Kafka's clients allow
        with Producer(self.client, compression="zstd") as packer:
            packer.send(self.topic, bytes(20_000_000))
        self.assertEqual(len(self.read(Consumer(self.client, self.topic, self.topic), 1)[0]), 20_000_000)

    def test_a_callback_that_fails_runs_again_before_any_record(self) -> None:
        self.write("skipped", "wanted")
        tries = []

        def on_assign(partitions: list[TopicPartition]) -> None:
            tries.append(partitions)
            if len(tries) == 1:
                raise KeyError
            consumer.seek(partitions[0], 1)

        consumer = Consumer(self.client, self.topic, self.topic, on_assign=on_assign)
        self.assertRaises(KeyError, consumer.poll, WAIT)
        self.assertEqual((self.read(consumer, 1), tries[0]), ([b"wanted"], tries[1]))

    def test_the_end_is_fixed_before_on_assign(self) -> None:
        self.write("before")
        consumer = Consumer(self.client, self.topic, self.topic, start="end", on_assign=lambda _: self.client.produce(
            self.topic, "after", partition=0, timestamp_ms=1))
        self.assertEqual(self.read(consumer, 1), [b"after"])

    def test_another_thread_closes_with_the_callback_and_takes_no_commit_back(self) -> None:
        self.write("one", "two")
        revoked: list[TopicPartition] = []
        consumer = Consumer(self.client, self.topic, self.topic, on_revoke=revoked.extend)
        self.read(consumer, 2)
        consumer.commit()
        self.threads.submit(consumer.close).result(WAIT)
        self.assertEqual((len(revoked), self.client.committed(self.topic, self.topic)), (3, {0: 2}))

    def test_the_last_commit_follows_how_the_polling_task_ended_and_not_who_closes(self) -> None:
        async def work(group: str, is_cancelled: bool) -> None:
            async def on_assign(partitions: list[TopicPartition]) -> None:
                await asyncio.sleep(0.1)  # longer than a poll is given
                consumer.seek(partitions[0], 1)

            async def worker() -> None:
                while True:
                    with contextlib.suppress(TimeoutError):
                        if await asyncio.wait_for(consumer.poll(), 0.02):
                            break
                if is_cancelled:
                    task.cancel()
                    await asyncio.sleep(WAIT)

            revoked: list[TopicPartition] = []
            async with (jangada.aio.Client(self.cluster.addresses(), timeout=WAIT) as client,
                        jangada.aio.Consumer(client, group, self.topic, on_assign=on_assign,
                                             on_revoke=revoked.extend) as consumer):
                await asyncio.wait([task := asyncio.create_task(worker())], timeout=WAIT)
            self.assertEqual(len(revoked), 3)

        self.write("skipped", "wanted")
        for is_cancelled, offset in ((False, 2), (True, 1)):
            asyncio.run(work(group := f"{self.topic}-{is_cancelled}", is_cancelled))
            self.assertEqual(self.client.committed(group, self.topic), {0: offset})

    def test_answers_that_bring_nothing_are_no_progress(self) -> None:
        def consume(*_: object, **__: object) -> Any:
            def answers() -> Any:
                yield log_pb2.ConsumeResponse(topic=self.topic, next_offset=0).SerializeToString()
                raise broken

            return mock.MagicMock(__iter__=lambda _: answers())

        nodes = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=WAIT))._nodes
        with self.assertRaises(Exception) as raised:
            nodes.current.log.Fetch(log_pb2.FetchRequest(topic=self.topic, min_bytes=1, max_wait_ms=1000), timeout=0)
        broken, nodes.current.consume, nodes.timeout = raised.exception, consume, 1
        where = TopicPartition(self.topic, 0)
        reading = Reading(nodes, {where: 0}, ReadOptions(), {where: 1})
        self.refused("TIMEOUT", self.threads.submit(list, reading.pieces(StreamHandle())).result, WAIT)


class ForkTest(OneNodeCase):
    def in_child(self, work: Callable[[], object]) -> None:
        if (child := os.fork()) == 0:
            try:
                signal.alarm(WAIT)
                work()
                self.client.close()
                os._exit(0)
            except BaseException:
                traceback.print_exc()
            os._exit(1)
        self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_children_of_a_busy_parent_write_each_record_once(self) -> None:
        producer, over, written = Producer(self.client), threading.Event(), []

        def keep_writing() -> None:
            while not over.is_set():
                producer.send(self.topic, value := f"parent-{len(written)}", partition=0).result(WAIT)
                written.append(value)

        writing = self.threads.submit(keep_writing)
        self.addCleanup(over.set)
        for number in range(5):
            self.write(f"before-{number}")
            self.in_child(lambda n=number: (self.write(f"child-{n}"),
                                            producer.send(self.topic, f"sent-{n}", partition=0)))
        over.set()
        writing.result(WAIT)
        written += [f"{kind}-{number}" for kind in ("before", "child", "sent") for number in range(5)]
        self.assertEqual(sorted(self.values()), sorted(value.encode() for value in written))

    def test_what_a_child_cannot_share_raises_at_once_and_stays_the_parents(self) -> None:
        self.write("first")
        events: list[object] = []
        member = Consumer(self.client, self.topic, self.topic, on_revoke=events.append, on_lost=events.append)
        unused = Consumer(self.client, f"{self.topic}-2", self.topic)
        records = self.client.consume(self.topic, follow=True)
        self.assertEqual((self.read(member, 1), next(records).value), ([b"first"], b"first"))
        transactional = Producer(self.client, transactional_id=self.topic, linger=WAIT)
        transactional.begin_transaction()
        queued = transactional.send(self.topic, "second", partition=0)

        def work() -> None:
            for call in (member.poll, member.commit, lambda: next(records), queued.result,
                         transactional.commit_transaction, lambda: transactional.send(self.topic, "")):
                self.refused("FORKED", call)
            self.assertEqual(self.read(unused, 1), [b"first"])

        self.in_child(work)
        transactional.commit_transaction()
        self.assertEqual((self.read(member, 1), next(records).value, events), ([b"second"], b"second", []))
