"""Client, Producer, Consumer and Worker for asyncio. Arguments and rules are those of the blocking classes.

    async with jangada.aio.Client("127.0.0.1:7092") as client:
        await client.produce("events", "logged in", key="alice")
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Coroutine, Iterable, Mapping, Sequence
from typing import Any, Self

from . import _admin, _fork, _queues
from ._base import GRACE_SECONDS, BaseClient, BaseConsumer, BaseProducer
from ._conditional import AppendOutcome
from ._delivery import AsyncDelivery as Delivery
from ._errors import JangadaError
from ._offsets import Isolation, Place
from ._read_ahead import ReadAhead
from ._reading import OutOfRange, Piece, ReadOptions, Start, read_topic
from ._records import Data, Headers, Message, Position, Record, TopicPartition
from ._waiting import ASYNCIO, TURN_SECONDS, Signal
from ._worker import BaseWorker, Job

__all__ = ["Client", "Consumer", "Delivery", "Producer", "Worker"]

_RECORDS_PER_TURN = 500  # then other tasks run


async def _in_thread[**P, T](call: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Makes a blocking call, unless this is a forked process in which no thread may start."""
    _fork.current().check_may_connect()
    return await asyncio.to_thread(call, *args, **kwargs)


class Client(BaseClient):
    """A connection to a cluster; tasks may share it."""

    async def close(self, timeout: float | None = None) -> None:
        await self._close(ASYNCIO, timeout)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        """Only a second Ctrl-C raises KeyboardInterrupt in asyncio, and it may have cut a close short."""
        await self._close(ASYNCIO, GRACE_SECONDS if kind is KeyboardInterrupt else None, is_failing=kind is not None,
                          has_finished_work=kind is None)

    async def whoami(self) -> _admin.Principal:
        return await _in_thread(_admin.whoami, self._nodes)

    async def create_topic(self, name: str, *, partitions: int = 1, replicas: int | None = None,
                           configs: _admin.Settings | None = None, exist_ok: bool = False) -> None:
        await _in_thread(_admin.create_topic, self._nodes, name, partitions, replicas, configs, exist_ok)
        self._counts.forget(name)

    async def delete_topic(self, name: str) -> None:
        await _in_thread(_admin.delete_topic, self._nodes, name)
        self._read.forget(name)

    async def topics(self) -> dict[str, int]:
        return await _in_thread(_admin.topics, self._nodes)

    async def produce(self, topic: str, value: Data, *, key: Data = None, headers: Headers = (),
                      timestamp_ms: int | None = None, partition: int | None = None) -> Position:
        return (await self.produce_many(topic, [Message(value, key, headers, timestamp_ms, partition)]))[0]

    async def produce_many(self, topic: str, messages: Iterable[Message]) -> list[Position]:
        return await self._writer.write(ASYNCIO, topic, messages)

    async def append_at(self, topic: str, partition: int, expected_offset: int,
                        messages: Iterable[Message]) -> AppendOutcome:
        return await _in_thread(self._conditional.append_at, topic, partition, expected_offset, list(messages))

    async def consume(self, topic: str, *, start: Start = "beginning", partitions: Sequence[int] | None = None,
                      follow: bool = False, out_of_range: OutOfRange = "error",
                      isolation: Isolation = "read_committed") -> AsyncGenerator[Record]:
        """Start and end are fixed when the iteration begins."""
        nodes, options = self._nodes, ReadOptions(out_of_range, isolation)
        reading = await _in_thread(read_topic, nodes, topic, start, partitions, follow, options)
        self._read.note(topic, reading.topic_ids[topic], reading.cluster_id, isinstance(start, Mapping))
        news = Signal()
        ahead = ReadAhead(nodes, lambda: news.set())
        ahead.add(reading.pieces)
        try:
            while True:
                nodes.check_process()
                news = Signal()
                pieces = ahead.take(_RECORDS_PER_TURN)
                for piece in pieces:
                    for record in piece.records if isinstance(piece, Piece) else ():
                        yield record
                if ahead.has_ended():
                    return
                await (asyncio.sleep(0) if pieces else ASYNCIO.wait(news))
        except JangadaError as error:
            if not (follow and error.code == "CLOSED"):
                raise
        finally:
            ahead.cancel()

    async def end_offsets(self, topic: str, *, isolation: Isolation = "read_committed") -> dict[int, int]:
        return await _in_thread(_admin.end_offsets, self._nodes, topic, isolation)

    async def commit(self, group: str, topic: str, offsets: Mapping[int, int]) -> None:
        await _in_thread(_admin.commit, self._nodes, group, topic, self._read.id_of(topic), offsets)

    async def committed(self, group: str, topic: str) -> dict[int, int]:
        return await _in_thread(_admin.committed, self._nodes, group, topic)

    async def lag(self, group: str) -> dict[TopicPartition, int]:
        return await _in_thread(_admin.lag, self._nodes, group)

    async def create_queue(self, name: str, topics: str | Sequence[str], *, start: Place | None = None,
                           configs: _queues.QueueSettings | None = None) -> None:
        await _in_thread(_queues.create, self._nodes, name, topics, start, configs)

    async def alter_queue(self, name: str, configs: _queues.QueueSettings) -> None:
        await _in_thread(_queues.alter, self._nodes, name, configs)

    async def describe_queue(self, name: str) -> _queues.QueueDescription:
        return await _in_thread(_queues.describe, self._nodes, name)

    async def delete_queue(self, name: str) -> None:
        await _in_thread(_queues.delete, self._nodes, name)


class Consumer[Key = bytes, Value = bytes](BaseConsumer[Key, Value]):
    """A member of a consumer group. Its callbacks may be coroutines. A poll that is cancelled loses no record."""

    def poll(self, timeout: float | None = None,
             max_records: int = 500) -> Coroutine[Any, Any, list[Record[Key, Value]]]:
        """The records belong to the task that calls this, also if `wait_for` awaits it in another."""
        return self._poll(ASYNCIO.caller(), timeout, max_records)

    async def _poll(self, poller: object, timeout: float | None, max_records: int) -> list[Record[Key, Value]]:
        await asyncio.sleep(0)  # other tasks run even while records never run out
        return await self._own().poll(ASYNCIO, poller, timeout, max_records)

    async def lag(self) -> dict[TopicPartition, int]:
        return await _in_thread(self._own().lag)

    async def __aiter__(self) -> AsyncIterator[Record[Key, Value]]:
        while not self.closed:
            for record in await self.poll(max_records=1):
                yield record
            for record in self._subscription.shortcut(ASYNCIO):
                yield record

    async def commit(self, offsets: Mapping[TopicPartition, int] | None = None) -> None:
        await self._own().commit(ASYNCIO, offsets)

    async def close(self, timeout: float | None = None) -> None:
        await self._close(ASYNCIO, timeout)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        await self._close(ASYNCIO, None, has_finished_work=kind is None)


class Worker[Key = bytes, Value = bytes](BaseWorker[Key, Value]):
    """A worker of a queue; tasks may share it. A poll that is cancelled has taken no record."""

    _turn_ends_at = 0.0

    def poll(self, timeout: float | None = None) -> Coroutine[Any, Any, Job[Key, Value] | None]:
        """The job belongs to the task that calls this, also if `wait_for` awaits it in another."""
        return self._after_other_tasks(ASYNCIO.caller(), timeout)

    async def _after_other_tasks(self, poller: object, timeout: float | None) -> Job[Key, Value] | None:
        await self._let_other_tasks_run()
        return await self._poll_unless_told(ASYNCIO, poller, timeout)

    async def _let_other_tasks_run(self) -> None:
        """They run even while records never run out. A turn of the event loop costs more than a job."""
        if time.monotonic() >= self._turn_ends_at:
            await asyncio.sleep(0)
            self._turn_ends_at = time.monotonic() + TURN_SECONDS

    def __aiter__(self) -> Self:
        return self

    def __anext__(self) -> Coroutine[Any, Any, Job[Key, Value]]:
        return self._next(ASYNCIO.caller())

    async def _next(self, poller: object) -> Job[Key, Value]:
        await self._let_other_tasks_run()
        if (job := await self._poll(ASYNCIO, poller, None)) is None:
            raise StopAsyncIteration
        return job

    async def close(self, timeout: float | None = None) -> None:
        await self._receiver._close(ASYNCIO, timeout)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class Producer[SentKey = Data, SentValue = Data](BaseProducer[SentKey, SentValue]):
    """It takes its transactional id over in `async with`, or at its first transaction."""

    async def send(self, topic: str, value: SentValue | None, *, key: SentKey | None = None, headers: Headers = (),
                   timestamp_ms: int | None = None, partition: int | None = None) -> Delivery:
        """Returns once the record is queued. Await the delivery for its position."""
        plain_key: Any = key
        plain_value: Any = value
        if self._serializers:
            plain_key, plain_value = self._serialize(key, value)
        if not (placed := self._writer.join(topic, plain_value, plain_key, headers, timestamp_ms, partition)):
            message = Message(plain_value, plain_key, headers, timestamp_ms, partition)
            placed = await self._writer.send(ASYNCIO, topic, message)
        return Delivery(placed)

    async def flush(self, timeout: float | None = None) -> None:
        await self._flush(ASYNCIO, timeout)

    @contextlib.asynccontextmanager
    async def transaction(self, consumer: Consumer[Any, Any] | None = None) -> AsyncIterator[None]:
        await self.begin_transaction(consumer)
        try:
            yield
        except BaseException:
            await self.abort_transaction()
            raise
        await self.commit_transaction()

    async def begin_transaction(self, consumer: Consumer[Any, Any] | None = None) -> None:
        await self._begin(ASYNCIO, consumer)

    async def commit_transaction(self) -> None:
        await self._transactional().commit(ASYNCIO)

    async def abort_transaction(self) -> None:
        await self._transactional().abort(ASYNCIO)

    async def close(self, timeout: float | None = None) -> None:
        await self._close(ASYNCIO, timeout)

    async def __aenter__(self) -> Self:
        if self._transactions:
            await self._transactions.prepare(ASYNCIO)
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        await self._close(ASYNCIO, None, is_failing=kind is not None)
