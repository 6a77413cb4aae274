"""The front of a producer: it checks records, chooses their partitions, and waits for the sender."""

import contextlib
import functools
import operator
import random
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from ._delivery import Receipt, wait_for_producer
from ._errors import JangadaError, closed
from ._nodes import Nodes
from ._records import Data, Headers, Message, Position
from ._sender import Sender, SenderOptions
from ._topics import PartitionCounts
from ._waiting import Deadline, Signal, Waiter
from .v1 import common_pb2

RECORD_OVERHEAD_BYTES = 16  # in a stored batch
MAX_RECORD_BYTES = (16 << 20) - (64 << 10)  # a larger one would break the stream that all records share
MAX_REMEMBERED_KEY_BYTES = 128
_INT31 = 0x7FFFFFFF


def murmur2(data: bytes) -> int:
    """The hash of Kafka's default partitioner."""
    mask, multiplier = 0xFFFFFFFF, 0x5BD1E995
    hashed = 0x9747B28C ^ len(data)
    whole = len(data) // 4 * 4
    for i in range(0, whole, 4):
        word = int.from_bytes(data[i:i + 4], "little") * multiplier & mask
        word = (word ^ word >> 24) * multiplier & mask
        hashed = hashed * multiplier & mask ^ word
    if whole < len(data):
        hashed = (hashed ^ int.from_bytes(data[whole:], "little")) * multiplier & mask
    hashed = (hashed ^ hashed >> 13) * multiplier & mask
    return hashed ^ hashed >> 15


def _bytes(data: Data) -> bytes | None:
    if data is None or isinstance(data, bytes):
        return data
    if isinstance(data, str):
        return data.encode()
    raise TypeError(f"keys, values and headers are bytes, str or None, not {type(data).__name__}; serialize it first")


_remembered_murmur2 = functools.lru_cache(maxsize=1 << 14)(murmur2)


class Checked(NamedTuple):
    """A record that Sender.offer takes."""

    key: bytes | None
    value: bytes | None
    whole: common_pb2.Record | None  # if it has more than key and value
    size: int
    partition: int | None


def check(value: Data, key: Data, headers: Headers, timestamp_ms: int | None, partition: int | None) -> Checked:
    key, value, whole = _bytes(key), _bytes(value), None
    size = RECORD_OVERHEAD_BYTES + len(key or b"") + len(value or b"")
    if headers or timestamp_ms is not None:
        pairs = headers.items() if isinstance(headers, Mapping) else headers
        whole = common_pb2.Record(key=key, value=value, timestamp_ms=timestamp_ms,
                                  headers=[common_pb2.RecordHeader(key=name, value=_bytes(one)) for name, one in pairs])
        size = RECORD_OVERHEAD_BYTES + whole.ByteSize()
    if size > MAX_RECORD_BYTES:
        raise JangadaError(f"a record has {size} bytes; split it into records of at most {MAX_RECORD_BYTES}",
                           "RECORD_TOO_LARGE")
    if partition is not None and not 0 <= operator.index(partition) <= _INT31:
        raise JangadaError(f"partitions count from 0, so there is no partition {partition}", "INVALID_ARGUMENT")
    return Checked(key, value, whole, size, partition)


class Writer:
    """Safe to share between threads."""

    def __init__(self, nodes: Nodes, counts: PartitionCounts, options: SenderOptions) -> None:
        self.sender = Sender(nodes, counts, options)
        self._counts = counts
        self._counts_in_use: dict[str, int] = {}  # as they were when the topic's last batch was begun
        self._turns: dict[str, int] = {}  # where each topic's records without a key go

    def _next_turn(self, topic: str, count: int) -> int:
        last = self._turns.get(topic, random.randrange(count))
        turns = (step % count for step in range(last + 1, last + 1 + count))
        turn = next((one for one in turns if not self.sender.is_troubled(topic, one)), (last + 1) % count)
        self._turns[topic] = turn
        return turn

    def _partition_of(self, topic: str, count: int, record: Checked) -> int:
        key, _, _, size, partition = record
        if partition is not None:
            return partition
        if key is not None:
            return ((_remembered_murmur2 if len(key) <= MAX_REMEMBERED_KEY_BYTES else murmur2)(key) & _INT31) % count
        turn = self._turns.get(topic, count)
        return turn if turn < count and self.sender.fills(topic, turn, size) else self._next_turn(topic, count)

    def join(self, topic: str, value: Data, key: Data, partition: int | None) -> tuple[Receipt, int] | None:
        """The usual case of `send`, at half its cost: a plain record joins a batch that is there. None: it did not."""
        if (count := self._counts_in_use.get(topic)) is None:
            return None
        if type(value) is not bytes and (value := _bytes(value)) is None:
            return None
        size = RECORD_OVERHEAD_BYTES + len(value)
        if key is not None:
            key = key if type(key) is bytes else _bytes(key) or b""
            size += len(key)
        if partition is None:
            if key is None:
                partition = self._turns.get(topic, count)
            else:
                hashed = _remembered_murmur2(key) if len(key) <= MAX_REMEMBERED_KEY_BYTES else murmur2(key)
                partition = (hashed & _INT31) % count
        return self.sender.join(topic, partition, key, value, size)

    async def send(self, waiter: Waiter, topic: str, message: Message) -> tuple[Receipt, int]:
        try:
            record = check(message.value, message.key, message.headers, message.timestamp_ms, message.partition)
            count = self._counts_in_use[topic] = await self._counts.count(waiter, topic)
            return await self._place(waiter, topic, self._partition_of(topic, count, record), record)
        except BaseException as error:
            self.sender.note_unqueued(error)
            raise

    async def _place(self, waiter: Waiter, topic: str, partition: int, record: Checked) -> tuple[Receipt, int]:
        while isinstance(placed := self.sender.offer(topic, partition, *record[:4]), Signal):
            await waiter.wait(placed)
        return placed

    async def write(self, waiter: Waiter, topic: str, messages: Iterable[Message]) -> list[Position]:
        """Sends and waits. The records without a key stay together, in their order."""
        records = [check(one.value, one.key, one.headers, one.timestamp_ms, one.partition) for one in messages]
        count = await self._counts.count(waiter, topic)
        turn = self._next_turn(topic, count)
        placed: list[tuple[Receipt, int]] = []
        errors: list[JangadaError] = []
        try:
            for record in records:
                is_free = record.key is None and record.partition is None
                partition = turn if is_free else self._partition_of(topic, count, record)
                placed.append(await self._place(waiter, topic, partition, record))
        except JangadaError as error:
            errors.append(error)
        for receipt in {receipt for receipt, _ in placed}:
            await wait_for_producer(waiter, receipt.done, Deadline(None))
        outcomes = [receipt.outcome(index) for receipt, index in placed]
        positions = [outcome for outcome in outcomes if isinstance(outcome, Position)]
        if errors := [outcome for outcome in outcomes if isinstance(outcome, JangadaError)] + errors:
            raise errors[0].copy(maybe_done=bool(positions) or any(error.maybe_done for error in errors))
        return positions

    async def drain(self, waiter: Waiter, timeout: float | None) -> None:
        deadline = Deadline(timeout)
        for receipt in self.sender.hurry():
            await wait_for_producer(waiter, receipt.reported, deadline)

    async def close(self, waiter: Waiter, timeout: float | None) -> None:
        self.sender.refuse(closed("producer"), closes=True)
        try:
            with contextlib.suppress(TimeoutError):
                await self.drain(waiter, timeout)
        finally:
            self.sender.fail_all(JangadaError("the producer was closed before the record was acknowledged", "CLOSED"))
