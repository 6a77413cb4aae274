"""The fast paths of the installed Python package: loops over a consumer, and records that are encoded in bulk."""

import asyncio
import contextlib
import functools
import itertools
import os
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any
from unittest import mock

import grpc
import jangada
from jangada import Consumer, HeaderName, JangadaError, Message, Producer, Record, TopicPartition

from tests.packages.python_faults import interrupted
from tests.packages.python_support import WAIT, LoneNodeCase
from tests.packages.support import wait_until

COUNT = 700  # more than twice the records that are decoded at once


class LoopCase(LoneNodeCase):
    """Partition 0 has one batch of COUNT records. A test's group has the name of its topic."""

    def setUp(self) -> None:
        super().setUp()
        self.here = TopicPartition(self.topic, 0)
        self.client.append_at(self.topic, 0, 0, [Message("")] * COUNT)

    def committed(self) -> int | None:
        return self.client.committed(self.topic, self.topic).get(0)


class ShortcutCase(LoopCase):
    """Time never ends a shortcut here, so whatever else must end it is tested on a machine of any speed."""

    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch("jangada._consumer.TURN_SECONDS", 10 * WAIT))

    def consumer(self, **options: Any) -> Consumer:
        return Consumer(self.client, self.topic, self.topic, **options)

    def loop_on_shortcut(self, consumer: Consumer) -> Iterator[Record]:
        """It has returned the records up to offset 4, the last of them without a whole poll."""
        loop = iter(consumer)
        for _ in range(20):  # a late piece of another partition is news too
            self.assertEqual([record.offset for record in itertools.islice(loop, 5)], list(range(5)))
            if consumer._subscription._shortcut and not consumer._subscription._news.is_set:
                return loop
            consumer.seek(self.here, 0)
        raise AssertionError("the loop takes no shortcut")


class ForkTest(ShortcutCase):
    """It comes before the test with a proxy, whose gRPC server would not survive a fork."""

    def test_the_child_of_a_fork_cannot_go_on(self) -> None:
        with self.consumer() as consumer:
            loop = self.loop_on_shortcut(consumer)
            # Else the streams that break at the fork would end the shortcut.
            with mock.patch.object(consumer._subscription._news, "set"):
                if (child := os.fork()) == 0:
                    try:
                        signal.alarm(WAIT)
                        next(loop)
                    except JangadaError as error:
                        os._exit(error.code != "FORKED")
                    finally:
                        os._exit(1)
            self.assertEqual((os.waitpid(child, 0)[1], next(loop).offset), (0, 5))


class ShortcutTest(ShortcutCase):
    def test_the_position_follows_each_record_with_few_polls(self) -> None:
        self.client.append_at(self.topic, 1, 0, [Message("")] * COUNT)
        with self.consumer() as consumer, mock.patch.object(consumer, "poll", wraps=consumer.poll) as poll:
            offsets: dict[int, list[int]] = {0: [], 1: []}
            for record in itertools.islice(consumer, 2 * COUNT):
                offsets[record.partition].append(record.offset)
                self.assertEqual(consumer.positions()[self.topic, record.partition], record.offset + 1)
        self.assertEqual(offsets, {0: list(range(COUNT)), 1: list(range(COUNT))})
        self.assertLess(poll.call_count, COUNT / 10)

    def test_the_record_in_hand_is_done_only_at_a_normal_end_or_a_commit(self) -> None:
        with self.assertRaises(KeyError), self.consumer() as consumer:
            loop = self.loop_on_shortcut(consumer)
            consumer.commit()
            self.assertEqual((self.committed(), next(loop).offset, next(loop).offset), (5, 5, 6))
            raise KeyError
        self.assertEqual(self.committed(), 6)
        with self.consumer() as consumer:
            self.assertEqual([record.offset for record in itertools.islice(consumer, 300)], list(range(6, 306)))
        self.assertEqual(self.committed(), 306)

    def test_a_record_that_another_thread_took_is_not_done_at_the_end_of_the_block(self) -> None:
        with self.consumer() as consumer:
            self.assertEqual(self.threads.submit(next, self.loop_on_shortcut(consumer)).result(WAIT).offset, 5)
        self.assertEqual(self.committed(), 5)

    def test_a_close_ends_the_loop_at_once(self) -> None:
        loop = self.loop_on_shortcut(consumer := self.consumer())
        self.threads.submit(consumer.close).result(WAIT)
        self.assertEqual((list(loop), self.committed()), ([], 4))

    def test_a_close_by_a_signal_handler_within_a_step_leaves_only_one_record_uncommitted(self) -> None:
        with mock.patch("jangada._client.BLOCKING.caller", wraps=threading.current_thread) as caller:
            loop = self.loop_on_shortcut(consumer := self.consumer())

            def handler() -> None:
                caller.side_effect = None
                consumer.close()
            caller.side_effect = handler
            self.assertEqual(([record.offset for record in loop], self.committed()), ([5], 5))

    def test_seek_and_pause_hold_for_the_next_record(self) -> None:
        with self.consumer() as consumer:
            loop = self.loop_on_shortcut(consumer)
            consumer.seek(self.here, 0)
            self.assertEqual(next(loop).offset, 0)
            consumer.seek(self.here, 0)
            loop = self.loop_on_shortcut(consumer)
            consumer.pause(self.here)
            self.client.produce(self.topic, "", partition=1)
            self.assertEqual(next(loop).partition, 1)
            consumer.resume(self.here)
            self.assertEqual(next(loop).offset, 5)

    def test_polls_and_other_loops_in_between_neither_skip_nor_repeat(self) -> None:
        with self.consumer() as consumer:
            loops, chance, read = [self.loop_on_shortcut(consumer), iter(consumer)], random.Random(1), []
            while len(read) < COUNT - 10:
                read += consumer.poll(WAIT, chance.randint(1, 3)) if chance.random() < 0.2 else [
                    next(chance.choice(loops))]
        self.assertEqual([record.offset for record in read], list(range(5, 5 + len(read))))
        self.assertEqual(self.committed(), 5 + len(read))

    def test_an_aborted_transaction_takes_the_loop_back(self) -> None:
        with Producer(self.client, transactional_id=self.topic) as producer, self.consumer(auto_commit=False) as reader:
            loop = self.loop_on_shortcut(reader)
            with producer.transaction(reader):
                pass
            with self.assertRaises(KeyError), producer.transaction(reader):
                self.assertEqual([next(loop).offset, next(loop).offset], [5, 6])
                raise KeyError
            self.assertEqual(next(loop).offset, 5)

    def test_a_member_that_has_lost_its_partitions_returns_none_of_their_records(self) -> None:
        lost: list[TopicPartition] = []
        with self.consumer(max_poll_interval=3, auto_commit=False, on_lost=lost.extend) as slow:
            loop = self.loop_on_shortcut(slow)
            with self.assertLogs("jangada"):
                wait_until(lambda: slow._subscription._member.ended.is_set, WAIT, "the loss")
            self.assertEqual((next(loop).offset, len(lost)), (0, 3))

    def test_a_member_that_was_not_heard_for_its_session_holds_its_records_back(self) -> None:
        is_cut = threading.Event()

        def breaks(call: str) -> bool:
            return call == "Join" and is_cut.is_set()

        client = self.enterContext(jangada.Client(self.proxy(breaks, breaks), timeout=WAIT))
        with Consumer(client, self.topic, self.topic, auto_commit=False, session_timeout=6) as unheard:
            loop = self.loop_on_shortcut(unheard)
            is_cut.set()
            with self.consumer() as other:
                self.assertEqual(len(list(itertools.islice(other, 100))), 100)
            following = self.threads.submit(next, loop)
            self.assertRaises(TimeoutError, following.result, 0.2)
            is_cut.clear()
            self.assertEqual(following.result(WAIT).offset, 100)


class InterruptTest(ShortcutCase):
    """The program catches the interrupt, so it may poll on, or end its block normally."""

    def test_an_interrupted_poll_skips_no_record(self) -> None:
        with self.consumer() as consumer:
            for place in itertools.count():
                self.assertEqual(consumer.poll(WAIT, 1)[0].offset, place)
                if not interrupted(lambda: consumer.poll(WAIT, 3), place, "take"):
                    break
                self.assertEqual(consumer.positions()[self.here], place + 1)
        self.assertGreater(place, 10)

    def test_a_consumer_polls_on_wherever_a_poll_was_interrupted(self) -> None:
        with self.consumer() as consumer:
            for place in itertools.count():
                self.assertEqual(consumer.poll(WAIT, 1)[0].offset, place)
                if not interrupted(lambda: consumer.poll(WAIT, 3), place, "poll"):
                    break
        self.assertGreater(place, 20)

    def test_and_wherever_its_first_poll_was(self) -> None:
        self.client.create_topic("one", partitions=1)
        self.client.produce("one", "a")
        for place in itertools.count():
            with Consumer(self.client, f"one-{place}", "one") as consumer:
                if not interrupted(functools.partial(consumer.poll, WAIT), place, "poll"):
                    break
                self.assertEqual(consumer.poll(WAIT, 1)[0].offset, 0)
        self.assertGreater(place, 20)

    def test_an_interrupted_call_leaves_the_client_to_other_threads(self) -> None:
        call = functools.partial(self.client.committed, self.topic, self.topic)
        folders = (threading.__file__, contextlib.__file__, os.path.dirname(grpc.__file__))
        self.enterContext(mock.patch("jangada._interrupts.REPEAT_SECONDS", WAIT))

        def call_in_both_threads() -> None:
            try:
                call()
            except KeyboardInterrupt:  # whose traceback keeps generators alive, and the locks that they hold
                self.threads.submit(call).result(WAIT)
                raise

        for signals in (1, 2):
            for place in itertools.count():
                if not interrupted(call_in_both_threads, place, "committed", folders, signals):
                    break
            self.assertGreater(place, 30)

    def test_an_interrupted_release_does_not_hold_up_the_group(self) -> None:
        for place in range(4):
            group = f"{self.topic}-{place}"
            with Consumer(self.client, group, self.topic) as first, Consumer(self.client, group, self.topic) as second:
                first.poll(WAIT)
                while not interrupted(functools.partial(first.poll, 0.02), place, "release"):
                    second.poll(0)
                deadline = time.monotonic() + WAIT
                while not (first.assignment() and second.assignment()):
                    self.assertLess(time.monotonic(), deadline, f"after an interrupt at place {place}")
                    first.poll(0.01)
                    second.poll(0.01)

    def test_an_interrupted_loop_neither_skips_nor_repeats_a_record(self) -> None:
        with self.consumer() as consumer:
            for place in itertools.count():
                if not interrupted(self.loop_on_shortcut(consumer).__next__, place, "shortcut"):
                    break
                self.assertEqual((consumer.positions()[self.here], next(iter(consumer)).offset), (5, 5))
                consumer.seek(self.here, 0)
        self.assertGreater(place, 3)

    def test_an_interrupted_close_holds_up_no_other_close(self) -> None:
        for place in itertools.count():
            consumer = Consumer(self.client, f"{self.topic}-{place}", self.topic)
            consumer.poll(WAIT)
            if not interrupted(consumer.close, place, "_close"):
                break
            self.threads.submit(consumer.close).result(WAIT)
        self.assertGreater(place, 30)

    def test_an_interrupted_transaction_neither_skips_a_record_nor_stays_open(self) -> None:
        self.client.create_topic("copies")
        producer = self.enterContext(Producer(self.client, transactional_id=self.topic))
        consumer = self.enterContext(self.consumer(auto_commit=False))

        def copy() -> None:
            with producer.transaction(consumer):
                producer.send("copies", str(consumer.poll(WAIT, 1)[0].offset), partition=0)

        self.client.append_at(self.topic, 0, COUNT, [Message("")] * 10 * COUNT)
        for place in itertools.count():
            copy()
            if not interrupted(copy, place, "transaction"):
                break
        self.assertGreater(place, 100)
        self.assertEqual(self.values("copies"), [b"%d" % offset for offset in range(self.committed() or 0)])

    def test_a_close_ends_the_transaction_whose_end_was_interrupted(self) -> None:
        self.enterContext(mock.patch("jangada._transactions.ABORT_SECONDS", WAIT))

        def has_ended() -> bool:
            ends = functools.partial(self.client.end_offsets, self.topic)
            return ends() == ends(isolation="read_uncommitted")

        for end in (Producer.commit_transaction, Producer.abort_transaction):
            for place in itertools.count(step=3):
                with jangada.Client(self.cluster.addresses(), timeout=WAIT) as client:
                    producer = Producer(client, transactional_id=self.topic, transaction_timeout=10 * WAIT)
                    producer.begin_transaction()
                    producer.send(self.topic, "open", partition=0).result(WAIT)
                    if not interrupted(functools.partial(end, producer), place, end.__name__):
                        break
                wait_until(has_ended, WAIT, f"the end of the transaction that was interrupted at {place}")
            self.assertGreater(place, 30)


class TurnTest(LoopCase):
    """Each record takes longer than a turn, and the work never awaits anything."""

    def work(self) -> None:
        time.sleep(2 * jangada._waiting.TURN_SECONDS)

    def test_a_loop_commits_while_it_has_records(self) -> None:
        self.enterContext(mock.patch("jangada._consumer.AUTO_COMMIT_SECONDS", 0))
        with Consumer(self.client, self.topic, self.topic) as consumer:
            for _ in itertools.islice(consumer, 5):
                self.work()
                wait_until(lambda: not (last := consumer._subscription._auto_commit) or last.done.is_set, WAIT,
                           "the answer to the last commit")
            self.assertEqual(self.committed(), 4)

    def offsets_until_cancelled(self, kind: Callable[..., Any], **options: Any) -> list[int]:
        """The event loop is to cancel the task once it runs after the fifth record."""
        offsets: list[int] = []

        async def read() -> None:
            async with (jangada.aio.Client(self.cluster.addresses(), timeout=WAIT) as client,
                        kind(client, self.topic, self.topic, **options) as reader):
                async for one in reader:
                    self.work()
                    offsets.append(one.offset)
                    if isinstance(one, jangada.Job):
                        one.ack()
                    if len(offsets) == 5:
                        asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)

        self.assertRaises(asyncio.CancelledError, asyncio.run, read())
        return offsets

    def test_other_tasks_run_beside_a_consumer_and_a_cancellation_loses_no_record(self) -> None:
        self.assertEqual(self.offsets_until_cancelled(jangada.aio.Consumer), list(range(5)))
        self.assertEqual(self.committed(), 4)

    def test_other_tasks_run_beside_a_worker(self) -> None:
        self.assertEqual(self.offsets_until_cancelled(jangada.aio.Worker, max_in_flight=100), list(range(5)))


class ShapeTest(LoneNodeCase):
    def test_records_of_every_shape_come_back_as_they_were_sent(self) -> None:
        chance = random.Random(1)
        sizes = (0, 1, 63, 64, 127, 128)  # at which lengths take another byte
        filled, names = [b"x" * size for size in sizes], ["a", "é", "n" * 200, b"plain"]
        shapes = {  # the choices of keys, of values, of the number of headers, of their names and of their values
            "values": ([None], filled, [0], [], []),
            "keys": (filled, [None], [0], [], []),
            "some": ([None, *filled], [None, *filled], [0], [], []),
            "two-headers": (filled, filled, [2], names, filled),
            "any-headers": ([None], filled, [0, 1, 3], names, filled),
            "headers-without-values": ([None], filled, [1, 2], names, [None, b""]),
            "headers-without-names": ([None], filled, [1], ["", "a"], filled),
            "headers-not-utf8": ([None], filled, [1], [b"caf\xe9", b"caf\xff", "caf\ufffd"], filled),
        }
        for (shape, choices), compression in itertools.product(shapes.items(), ("none", "gzip")):
            keys, values, counts, some_names, header_values = choices
            messages = [Message(chance.choice(values), chance.choice(keys),
                                [(chance.choice(some_names), chance.choice(header_values))
                                 for _ in range(chance.choice(counts))], chance.choice((0, 5, 1 << 40)))
                        for _ in range(COUNT)]
            with self.subTest(shape=shape, compression=compression):
                self.check_round_trip(f"{shape}-{compression}", messages, compression)

    def test_large_headers_and_a_lone_one_come_back(self) -> None:
        messages = [Message(b"", None, [("a", b"x" * size)], 5) for size in (8_191, 8_192, 16_383, 16_384)]
        for compression in ("none", "gzip"):
            self.check_round_trip(f"large-{compression}", [Message(b"", timestamp_ms=5)] * COUNT + messages,
                                  compression)

    def test_a_header_name_may_be_text_once_and_bytes_once_where_python_forbids_comparing_them(self) -> None:
        program = """
import jangada, sys
with jangada.Client(sys.argv[1]) as client:
    for compression in ("none", "gzip"):
        with jangada.Producer(client, compression=compression) as producer:
            producer.send(sys.argv[2], "", headers=[("name", b""), (b"name", b"")]).result()"""
        subprocess.run([sys.executable, "-bb", "-c", program, self.cluster.addresses(), self.topic], check=True,
                       timeout=WAIT)

    def check_round_trip(self, topic: str, messages: list[Message], compression: Any) -> None:
        def raw(name: str | bytes) -> bytes:
            return name.raw if isinstance(name, HeaderName) else name.encode() if isinstance(name, str) else name

        def seen(records: Any) -> list[object]:
            return [(one.key, one.value, [(raw(name), value) for name, value in one.headers], one.timestamp_ms)
                    for one in records]

        self.client.create_topic(topic, configs={"retention.ms": -1})
        with Producer(self.client, compression=compression, linger=WAIT, batch_bytes=900_000) as producer:
            for one in messages:
                producer.send(topic, one.value, key=one.key, headers=one.headers, timestamp_ms=one.timestamp_ms)
        read = list(self.client.consume(topic))
        self.assertEqual(seen(read), seen(messages))
        self.assertEqual([one.offset for one in read], list(range(len(messages))))
        self.assertEqual(list(self.client.consume(topic, start={0: 300})), read[300:])
        with Consumer(self.client, topic, topic) as consumer:
            polled: list[Record] = []
            wait_until(lambda: polled.extend(consumer.poll(1, 257)) or len(polled) >= len(read), WAIT, "all records")
        self.assertEqual(polled, read)

    def test_send_refuses_what_no_request_can_hold_and_the_others_are_written(self) -> None:
        for compression in ("none", "gzip"):
            with Producer(self.client, compression=compression, linger=WAIT) as producer:
                for _ in range(2):  # without a batch to join, and with one
                    for wrong in ({"timestamp_ms": 1 << 63}, {"headers": {"\ud800": ""}}):
                        self.assertRaises(ValueError, producer.send, self.topic, "refused", partition=0, **wrong)
                    self.assertRaises(TypeError, producer.send, self.topic, "refused", partition=0, timestamp_ms=1.5)
                    producer.send(self.topic, "taken", partition=0)
        self.assertEqual(self.values(), [b"taken"] * 4)
