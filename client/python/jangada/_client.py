"""The blocking Client, Producer and Consumer. jangada.aio has the same for asyncio."""

import contextlib
import threading
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from typing import Any, Self

from . import _admin, _queues
from ._base import BaseClient, BaseConsumer, BaseProducer
from ._conditional import AppendOutcome
from ._delivery import Delivery, in_callback
from ._errors import JangadaError
from ._nodes import StreamHandle
from ._offsets import Isolation, Place
from ._reading import OutOfRange, Reading, ReadOptions, Start, read_topic
from ._records import Data, Headers, Message, Position, Record, TopicPartition
from ._waiting import BLOCKING, run, run_shielded


def _outside_callbacks(close: Callable[[], None]) -> None:
    """Closing waits for the thread that runs the callbacks of deliveries."""
    if in_callback():
        threading.Thread(target=close, name="jangada-close", daemon=False).start()
    else:
        close()


def _records(reading: Reading, follow: bool) -> Generator[Record]:
    try:
        with contextlib.closing(reading.pieces(StreamHandle())) as pieces:
            for piece in pieces:
                yield from piece.records
    except JangadaError as error:
        if not (follow and error.code == "CLOSED"):
            raise


class Client(BaseClient):
    """A connection to a cluster; threads may share it, and do not wait for each other."""

    def close(self, timeout: float | None = None) -> None:
        """Closes its producers, consumers and workers. Calls of other threads raise CLOSED; following consumes end."""
        _outside_callbacks(lambda: run_shielded(self._close, timeout))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        run_shielded(self._close, None, is_failing=kind is not None, has_finished_work=kind is None)

    def whoami(self) -> _admin.Principal:
        """The principal that ACLs see: "User:alice". It is a str that also has the `groups` of a provider's token."""
        return _admin.whoami(self._nodes)

    def create_topic(self, name: str, *, partitions: int = 1, replicas: int | None = None,
                     configs: _admin.Settings | None = None, exist_ok: bool = False) -> None:
        """`replicas`: by default three, or as many as there are nodes. `configs` has Kafka's keys: retention.ms, ...

        ALREADY_EXISTS with `maybe_done` means that this very call may have created it, before a retry.
        """
        _admin.create_topic(self._nodes, name, partitions, replicas, configs, exist_ok)
        self._counts.forget(name)

    def delete_topic(self, name: str) -> None:
        """Deletes the topic with its records."""
        _admin.delete_topic(self._nodes, name)
        self._read.forget(name)

    def topics(self) -> dict[str, int]:
        """{name: number of partitions}"""
        return _admin.topics(self._nodes)

    def produce(self, topic: str, value: Data, *, key: Data = None, headers: Headers = (),
                timestamp_ms: int | None = None, partition: int | None = None) -> Position:
        """Writes one record, once; returns when a majority of the replicas has synced it. See Message."""
        return self.produce_many(topic, [Message(value, key, headers, timestamp_ms, partition)])[0]

    def produce_many(self, topic: str, messages: Iterable[Message]) -> list[Position]:
        """The same in batches, which is much faster. It is not atomic: after an error some may be written."""
        return run(self._writer.write(BLOCKING, topic, messages))

    def append_at(self, topic: str, partition: int, expected_offset: int, messages: Iterable[Message]) -> AppendOutcome:
        """Appends all messages as one batch, but only if the partition ends at `expected_offset`. Of several writers
        that name the same offset exactly one is appended. A refusal is no error: look at the outcome."""
        return self._conditional.append_at(topic, partition, expected_offset, messages)

    def consume(self, topic: str, *, start: Start = "beginning", partitions: Sequence[int] | None = None,
                follow: bool = False, out_of_range: OutOfRange = "error",
                isolation: Isolation = "read_committed") -> Generator[Record]:
        """The records from `start` to the present end, those of each partition in order; with `follow` without end.

        `start` is "beginning", "end", a time, or {partition: offset}, where missing partitions start at the beginning.
        `out_of_range` says where to go on if the log does not have an offset.
        It waits for the transactions that were open at its start: TIMEOUT if one outlasts the client's timeout.
        FAILED_PRECONDITION if the cluster is restored from a backup meanwhile, since offsets are then used again.
        """
        options = ReadOptions(out_of_range, isolation)
        reading = read_topic(self._nodes, topic, start, partitions, follow, options)
        self._read.note(topic, reading.topic_ids[topic], reading.cluster_id, isinstance(start, Mapping))
        return _records(reading, follow)

    def end_offsets(self, topic: str, *, isolation: Isolation = "read_committed") -> dict[int, int]:
        """{partition: the offset that its next record will have, or where its oldest open transaction begins}"""
        return _admin.end_offsets(self._nodes, topic, isolation)

    def commit(self, group: str, topic: str, offsets: Mapping[int, int]) -> None:
        """Stores {partition: the offset to read next} for a consumer group that has no members.

        UNKNOWN_TOPIC if the topic that this client last read under that name has been replaced.
        """
        _admin.commit(self._nodes, group, topic, self._read.id_of(topic), offsets)

    def committed(self, group: str, topic: str) -> dict[int, int]:
        """What the group has committed, in the form of `start`."""
        return _admin.committed(self._nodes, group, topic)

    def lag(self, group: str) -> dict[TopicPartition, int]:
        """How many records lie behind the group's committed offsets. Partitions that are down are left out."""
        return _admin.lag(self._nodes, group)

    def create_queue(self, name: str, topics: str | Sequence[str], *, start: Place | None = None,
                     configs: _queues.QueueSettings | None = None) -> None:
        """Has a queue, new or not, read these topics. `start` counts in those that it did not read yet.

        Without a `start` it begins at the beginning, unless its setting share.auto.offset.reset says otherwise.
        """
        _queues.create(self._nodes, name, topics, start, configs)

    def alter_queue(self, name: str, configs: _queues.QueueSettings) -> None:
        """Changes these settings: share.delivery.count.limit, ... None brings the default back."""
        _queues.alter(self._nodes, name, configs)

    def describe_queue(self, name: str) -> _queues.QueueDescription:
        return _queues.describe(self._nodes, name)

    def delete_queue(self, name: str) -> None:
        """Deletes a queue without workers, with its settings. Its topics stay."""
        _queues.delete(self._nodes, name)


class Consumer[Key = bytes, Value = bytes](BaseConsumer[Key, Value]):
    """A member of a consumer group. One thread polls; any may commit or close."""

    def poll(self, timeout: float | None = None, max_records: int = 500) -> list[Record[Key, Value]]:
        """Waits up to `timeout` seconds for records. The poll that notices a close returns none; later ones raise."""
        return self._own().poll_blocking(timeout, max_records)

    def __iter__(self) -> Iterator[Record[Key, Value]]:
        """Record by record, until the consumer is closed."""
        while not self.closed:
            yield from self.poll(max_records=1)
            yield from self._subscription.shortcut(BLOCKING)

    def lag(self) -> dict[TopicPartition, int]:
        """How many records of its partitions no poll has returned yet. Partitions that are down are left out."""
        return self._own().lag()

    def commit(self, offsets: Mapping[TopicPartition, int] | None = None) -> None:
        """Stores the offsets to read next: these, or those after all records that polls have returned."""
        run(self._own().commit(BLOCKING, offsets))

    def close(self, timeout: float | None = None) -> None:
        """Leaves the group. `auto_commit` commits all but the last poll's records, which may be at work."""
        run_shielded(self._close, timeout)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        """Without an exception the last poll's records are done too."""
        run_shielded(self._close, None, has_finished_work=kind is None)


class Producer[SentKey = Data, SentValue = Data](BaseProducer[SentKey, SentValue]):
    """Sends batches in the background: each record once, and in order within its partition. Threads may share it."""

    def _on_made(self) -> None:
        if self._transactions:
            run(self._transactions.prepare(BLOCKING))

    def send(self, topic: str, value: SentValue | None, *, key: SentKey | None = None, headers: Headers = (),
             timestamp_ms: int | None = None, partition: int | None = None) -> Delivery:
        """Queues a record; see Message. It waits only to look a topic up, and while the buffer is full."""
        plain_key: Any = key
        plain_value: Any = value
        if self._serializers:
            plain_key, plain_value = self._serialize(key, value)
        if not (placed := self._writer.join(topic, plain_value, plain_key, headers, timestamp_ms, partition)):
            message = Message(plain_value, plain_key, headers, timestamp_ms, partition)
            placed = run(self._writer.send(BLOCKING, topic, message))
        return Delivery(placed)

    def flush(self, timeout: float | None = None) -> None:
        """Waits for all that was sent, or raises TimeoutError. Raises the first failure that no Delivery has told."""
        run(self._flush(BLOCKING, timeout))

    @contextlib.contextmanager
    def transaction(self, consumer: Consumer[Any, Any] | None = None) -> Iterator[None]:
        """Commits at the end of the block, and aborts at an exception."""
        try:
            self.begin_transaction(consumer)
            try:
                yield
            except BaseException:
                self.abort_transaction()
                raise
            self.commit_transaction()
        except KeyboardInterrupt:  # it may come just after the begin, or just before the end
            self.abort_transaction()
            raise

    def begin_transaction(self, consumer: Consumer[Any, Any] | None = None) -> None:
        """The consumer's positions are committed with the transaction. If that fails, it reads the records again."""
        run_shielded(self._begin, consumer)

    def commit_transaction(self) -> None:
        """Whatever it raises, the transaction is over: aborted, unless the error says `maybe_done`."""
        run_shielded(self._transactional().commit)

    def abort_transaction(self) -> None:
        """Does nothing if none is open."""
        run_shielded(self._transactional().abort)

    def close(self, timeout: float | None = None) -> None:
        """Flushes, and aborts an open transaction. Records that are under way after `timeout` fail with CLOSED."""
        _outside_callbacks(lambda: run_shielded(self._close, timeout))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        run_shielded(self._close, None, is_failing=kind is not None)
