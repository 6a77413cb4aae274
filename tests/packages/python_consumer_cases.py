"""The installed Python consumer against three nodes."""

import asyncio
import contextlib
import itertools
import re
import threading
from typing import Any
from unittest import mock

import jangada
from jangada import Consumer, JangadaError, Message, Record
from jangada.v1 import group_pb2

from tests.packages.python_support import WAIT, ClusterCase
from tests.packages.support import wait_until


class ConsumerTest(ClusterCase):
    """A test's group has the name of its topic."""

    def consumer(self, **options: Any) -> Consumer:
        return Consumer(self.client, self.topic, self.topic, **options)

    def write(self, count: int, partition: int = 0) -> None:
        self.client.produce_many(self.topic, [Message(str(number), partition=partition) for number in range(count)])

    def read(self, consumer: Consumer, count: int) -> list[Record]:
        records: list[Record] = []
        wait_until(lambda: records.extend(consumer.poll(1, count - len(records))) or len(records) == count, WAIT,
                   f"{count} records")
        return records

    def committed(self) -> dict[int, int]:
        return self.client.committed(self.topic, self.topic)

    def test_members_share_several_topics_and_hand_over_without_doubles(self) -> None:
        self.assertEqual(self.share("second"), [("assign", 4), ("revoke", 4), ("assign", 2), ("revoke", 2)])

    def test_incremental_members_give_up_only_what_moves(self) -> None:
        self.assertEqual(self.share("third", incremental=True), [("assign", 4), ("revoke", 2), ("revoke", 2)])

    def test_what_was_read_ahead_of_the_partitions_that_stay_outlasts_a_rebalance(self) -> None:
        self.client.create_topic(topic := "stays", partitions=2)
        self.client.produce_many(topic, [Message(str(number), partition=number % 2) for number in range(2_000)])
        with Consumer(self.client, topic, topic, incremental=True) as first:
            read = self.read(first, 1)
            with Consumer(self.client, topic, topic, incremental=True) as second:
                wait_until(lambda: read.extend(first.poll(0.1, 1) + second.poll(0.1, 1)) or second.assignment(), WAIT,
                           "a partition for each")
                wait_until(lambda: read.extend(first.poll(0.1) + second.poll(0.1)) or len(read) >= 2_000, WAIT,
                           "all records")
        for partition in range(2):
            self.assertEqual([one.offset for one in read if one.partition == partition], list(range(1_000)))

    def share(self, other_topic: str, **options: Any) -> list[tuple[str, int]]:
        """A second member comes, and the first leaves; what the first was told."""
        self.client.create_topic(other_topic)
        topics, events, read = [self.topic, other_topic], [], []
        first = Consumer(self.client, self.topic, topics, on_assign=lambda some: events.append(("assign", len(some))),
                         on_revoke=lambda some: events.append(("revoke", len(some))), **options)
        second, numbers = Consumer(self.client, self.topic, topics, **options), itertools.count()

        def turn(*consumers: Consumer) -> list[int]:
            self.client.produce(topics[(number := next(numbers)) % 2], str(number))
            read.extend(record for consumer in consumers for record in consumer.poll(0.02))
            return [len(consumer.assignment()) for consumer in consumers]

        wait_until(lambda: turn(first) and read, WAIT, "the first records")
        wait_until(lambda: turn(first, second) == [2, 2], WAIT, "an even share")
        with first:
            turn(first, second)
        wait_until(lambda: turn(second) == [4], WAIT, "the rest")
        count = next(numbers)
        read += self.read(second, count - len(read)) if len(read) < count else []
        self.assertEqual(sorted((int(record.value), record.topic) for record in read),
                         [(number, topics[number % 2]) for number in range(count)])
        return events

    def test_only_records_that_are_done_are_committed(self) -> None:
        self.write(9)
        with self.assertRaises(KeyError), self.consumer() as consumer:
            for record in consumer:
                if record.offset == 3:
                    raise KeyError
        self.assertEqual(self.committed(), {0: 3})
        with self.consumer() as consumer:
            self.assertEqual([record.offset for record in self.read(consumer, 2)], [3, 4])
        self.assertEqual(self.committed(), {0: 5})
        with self.consumer() as consumer:
            self.read(consumer, 4)
            wait_until(lambda: not consumer.poll(0.1) and self.committed() == {0: 9}, WAIT, "a commit by polling")

    def test_the_program_steers_positions_and_commits(self) -> None:
        self.write(5)
        here = jangada.TopicPartition(self.topic, 0)
        with self.consumer(auto_commit=False, start="end") as consumer:
            wait_until(lambda: not consumer.poll(0.1) and consumer.positions().get(here) == 5, WAIT, "the start")
            consumer.pause(here)
            consumer.seek(here, 1)
            self.write(1, partition=1)
            self.assertEqual((self.read(consumer, 1)[0].partition, consumer.poll(0.1)), (1, []))
            consumer.resume(here)
            self.assertEqual(self.read(consumer, 1)[0].offset, 1)
            consumer.commit()
            self.assertEqual(self.committed(), {0: 2, 1: 1, 2: 0})
            consumer.commit({here: 4})
            self.refused("FAILED_PRECONDITION", consumer.seek, ("another", 0), 0)
        self.assertEqual(self.committed()[0], 4)

    def test_offsets_that_retention_has_passed_follow_the_policy(self) -> None:
        self.write(9)
        self.client.commit(self.topic, self.topic, {0: 2})
        self.cluster.run("topic", "trim", self.topic, "--partition", "0", "--before", "7", "--yes")
        self.assertRaisesRegex(JangadaError, "out_of_range='beginning'", self.values, start={0: 2})
        with self.consumer() as consumer:
            self.assertIn("out_of_range=", str(self.refused("OFFSET_OUT_OF_RANGE", consumer.poll, WAIT)))
        with self.assertLogs("jangada") as logged:
            self.assertEqual(self.values(start={0: 2}, out_of_range="beginning"), [b"7", b"8"])
            self.assertEqual(self.values(start={0: 2}, out_of_range="end"), [])
            self.assertEqual(self.read(self.consumer(out_of_range="beginning"), 1)[0].offset, 7)
        self.assertIn("has no offset 2; reading goes on at 7", logged.output[0])

    def test_deleted_markers_and_aborted_records_are_not_out_of_range(self) -> None:
        with jangada.Producer(self.client, transactional_id=self.topic) as producer:
            for end in (producer.commit_transaction, producer.abort_transaction, producer.commit_transaction):
                producer.begin_transaction()
                producer.send(self.topic, "", partition=0).result(WAIT)
                end()
        wait_until(lambda: len(self.values()) == 2, WAIT, "the markers")
        self.cluster.run("topic", "trim", self.topic, "--partition", "0", "--before", "4", "--yes")
        self.assertRaisesRegex(JangadaError, "out_of_range=", self.values, start={0: 0})
        self.client.commit(self.topic, self.topic, {0: 1})
        with self.consumer() as consumer:
            self.assertEqual(self.read(consumer, 1)[0].offset, 4)

    def test_a_new_topic_of_the_same_name_is_read_from_its_start(self) -> None:
        self.write(5)
        consumers = [self.enterContext(Consumer(self.client, f"{self.topic}-{kind}", self.topic, auto_commit=False,
                                                incremental=kind == "incremental"))
                     for kind in ("classic", "incremental")]
        for consumer in consumers:
            self.read(consumer, 5)
        self.client.delete_topic(self.topic)
        self.client.create_topic(self.topic, partitions=3)
        self.write(8)
        for consumer in consumers:
            with contextlib.suppress(JangadaError):  # the group may have given the member up
                consumer.commit()
            self.assertEqual([record.offset for record in self.read(consumer, 8)], list(range(8)))

    def test_a_transaction_commits_no_offset_of_a_former_topic(self) -> None:
        self.write(5)
        with (jangada.Producer(self.client, transactional_id=self.topic) as producer,
              self.consumer(auto_commit=False) as consumer):
            self.read(consumer, 5)
            with contextlib.suppress(JangadaError), producer.transaction(consumer):
                self.client.delete_topic(self.topic)
                self.client.create_topic(self.topic, partitions=3)
                self.write(1)
        wait_until(lambda: not self.committed(), WAIT, "a group without offsets")

    def test_the_death_of_each_node_moves_no_partitions(self) -> None:
        events = []
        listeners = dict.fromkeys(("on_assign", "on_revoke", "on_lost"), events.append)
        consumers = [self.consumer(**listeners),
                     Consumer(self.client, f"{self.topic}-2", self.topic, incremental=True, **listeners)]
        self.write(1)
        for consumer in consumers:
            self.read(consumer, 1)
        for node in (1, 2, 3):
            self.cluster.kill(node)
            try:
                self.write(1)
                for consumer in consumers:
                    self.assertEqual(self.read(consumer, 1)[0].offset, node)
                    consumer.commit()
            finally:
                self.cluster.start(node)
        self.assertEqual((self.committed(), len(events)), ({0: 4}, 2))

    def test_a_coordinator_that_hangs_behind_another_node_is_left_long_before_a_call_gives_it_up(self) -> None:
        self.enterContext(mock.patch("jangada._nodes.ATTEMPT_SECONDS", 2 * WAIT))
        self.write(1)
        request = group_pb2.FindCoordinatorRequest(group=self.topic)
        coordinator = self.client._nodes.call(lambda node, left: node.groups.FindCoordinator(request, left)).node_id
        client = self.enterContext(jangada.Client(self.cluster.address(coordinator % 3 + 1), timeout=30 * WAIT))
        self.read(consumer := Consumer(client, self.topic, self.topic, auto_commit=False, session_timeout=10 * WAIT), 1)
        wait_until(lambda: consumer._subscription._member._stream.coordinator, WAIT, "the member's first heartbeat")
        self.cluster.pause(coordinator)
        self.addCleanup(self.cluster.resume, coordinator)
        self.threads.submit(consumer.commit).result(WAIT)
        self.assertEqual(client.committed(self.topic, self.topic), {0: 1})

    def test_a_member_that_stops_polling_loses_its_partitions_and_cannot_commit(self) -> None:
        self.write(3)
        lost = []
        slow = self.consumer(max_poll_interval=1, auto_commit=False, on_lost=lost.extend)
        with self.assertLogs("jangada"):
            self.read(slow, 1)
            with self.consumer() as other:
                self.assertEqual([record.offset for record in self.read(other, 2)], [0, 1])
        self.refused("FAILED_PRECONDITION", slow.commit)
        self.assertEqual((self.read(slow, 1)[0].offset, len(lost)), (2, 3))

    def test_a_member_that_loses_a_partition_before_its_first_commit_goes_back_to_its_first_end(self) -> None:
        self.write(2)
        with self.consumer(start="end", auto_commit=False, max_poll_interval=1) as consumer, self.assertLogs("jangada"):
            wait_until(lambda: not consumer.poll(0.1) and consumer.positions(), WAIT, "the start")
            self.write(1)
            self.assertEqual(self.read(consumer, 1)[0].offset, 2)
            wait_until(lambda: consumer._subscription._holding.lease.is_lost, WAIT, "the loss")
            self.assertEqual(self.read(consumer, 1)[0].offset, 2)

    def test_partitions_that_are_younger_than_the_consumer_are_read_from_their_beginning(self) -> None:
        grown, later, replaced = names = [f"young-{word}" for word in ("grown", "later", "replaced")]
        for name in (grown, replaced):
            self.client.create_topic(name, partitions=1)
            self.client.produce(name, "before")
        consumers = [self.enterContext(Consumer(self.client, "young-names", names, start="end")),
                     self.enterContext(Consumer(self.client, "young-pattern", re.compile("young-.*"), start="end",
                                                incremental=True))]
        for consumer in consumers:
            wait_until(lambda one=consumer: not one.poll(0.1) and len(one.positions()) == 2, WAIT, "the start")
        self.cluster.run("topic", "alter", grown, "--partitions", "2")
        self.client.delete_topic(replaced)
        for name in (later, replaced):
            self.client.create_topic(name, partitions=1)
        with jangada.Client(self.cluster.addresses(), timeout=WAIT) as writer:
            for name, partition in ((grown, 1), (later, 0), (replaced, 0)):
                writer.produce(name, name, partition=partition)
        for consumer in consumers:
            values: set[bytes | None] = set()
            wait_until(lambda one=consumer, seen=values: seen.update(record.value for record in one.poll(0.1))
                       or len(seen) >= 3, WAIT, "a record of each new partition")
            self.assertEqual(values, {name.encode() for name in names})

    def test_a_member_that_was_not_heard_for_its_session_returns_no_records_that_it_read_ahead(self) -> None:
        self.write(3)
        is_cut, lost = threading.Event(), []

        def breaks(call: str) -> bool:
            return call == "Join" and is_cut.is_set()

        client = self.enterContext(jangada.Client(self.proxy(breaks, breaks), timeout=WAIT))
        with Consumer(client, self.topic, self.topic, auto_commit=False, session_timeout=6,
                      on_lost=lost.extend) as unheard:
            self.read(unheard, 1)
            is_cut.set()
            with self.consumer() as other:
                self.read(other, 3)
            self.assertEqual(unheard.poll(0.1), [])
            is_cut.clear()
            self.write(1)
            self.assertEqual((self.read(unheard, 1)[0].offset, len(lost)), (3, 3))

    def test_a_static_member_is_replaced_for_good(self) -> None:
        self.write(1)
        former = self.consumer(instance_id="one", auto_commit=False)
        self.read(former, 1)
        self.read(self.consumer(instance_id="one"), 1)
        for _ in range(2):
            self.assertRaisesRegex(JangadaError, "same instance_id", former.poll, WAIT)

    def test_another_thread_closes(self) -> None:
        self.write(1)
        consumer, followed = self.consumer(), self.client.consume(self.topic, follow=True)
        loops = [self.threads.submit(list, consumer), self.threads.submit(list, followed)]
        wait_until(self.committed, WAIT, "a commit")
        self.client.close()
        self.assertEqual(len(loops[0].result(WAIT)), 1)
        self.assertIsNone(loops[1].exception(WAIT))
        self.refused("CLOSED", consumer.poll)
        self.refused("CLOSED", self.client.topics)
        self.assertRegex(self.cluster.run("group", "list"), rf"(?i){self.topic} .*empty")

    def test_a_cluster_that_does_not_answer_yet_is_waited_for(self) -> None:
        self.write(1)
        is_up = threading.Event()
        client = self.enterContext(jangada.Client(self.proxy(lambda call: not is_up.is_set()), timeout=0.5))
        consumer = Consumer(client, self.topic, self.topic)
        with self.assertLogs("jangada") as logged:
            self.assertEqual(consumer.poll(1.5), [])  # longer than the client's timeout
        self.assertRegex(logged.output[0], "goes on trying: .*does not answer")
        client._nodes.timeout = client._nodes.attempt_seconds = WAIT  # for a busy machine
        is_up.set()
        self.read(consumer, 1)

    def test_asyncio_awaits_callbacks_and_survives_cancelled_polls(self) -> None:
        async def work() -> None:
            async def on_revoke(partitions: object) -> None:
                await consumer.commit()

            async with (jangada.aio.Client(self.cluster.addresses(), timeout=WAIT) as client,
                        jangada.aio.Consumer(client, self.topic, self.topic, auto_commit=False,
                                             on_revoke=on_revoke) as consumer):
                while not consumer.assignment():
                    with self.assertRaises(TimeoutError):
                        await asyncio.wait_for(consumer.poll(), 0.05)
                await client.produce_many(self.topic, [Message("", partition=0)] * 3)
                async for record in consumer:
                    if record.offset == 1:
                        break

        asyncio.run(asyncio.wait_for(work(), WAIT))
        self.assertEqual(self.committed(), {0: 2})
