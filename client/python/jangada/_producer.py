"""The front of a producer: it checks records, chooses their partitions, and waits for the sender."""

import contextlib
import operator
import random
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from ._delivery import Receipt, in_callback, wait_for_producer
from ._errors import LOG, JangadaError, closed
from ._nodes import Nodes
from ._partitioners import Choose
from ._records import Data, HeaderName, Headers, Message, Position
from ._sender import Sender, SenderOptions
from ._topics import PartitionCounts
from ._waiting import Deadline, Signal, Waiter
from .v1 import common_pb2

RECORD_OVERHEAD_BYTES = 16  # in a stored batch
HEADER_OVERHEAD_BYTES = 8
MAX_RECORD_BYTES = (16 << 20) - (64 << 10)  # a larger one would break the stream that all records share
_INT31 = 0x7FFFFFFF


def _bytes(data: Data) -> bytes | None:
    """A copy of what is mutable, since the program may change it after `send`."""
    if data is None or isinstance(data, bytes):
        return data
    if isinstance(data, str):
        return data.encode()
    try:
        with memoryview(data) as view:
            return view.tobytes()
    except TypeError:
        raise TypeError(f"keys, values and headers are bytes-like, str or None, not {type(data).__name__}; serialize "
                        "it first, or give the Producer a serializer") from None


def _header(name: str | bytes, value: Data) -> common_pb2.RecordHeader:
    if isinstance(name, HeaderName):
        name = name.raw
    if isinstance(name, str):
        return common_pb2.RecordHeader(key=name, value=_bytes(value))
    if not isinstance(name, bytes):
        raise TypeError(f"the name of a header is str or bytes, not {type(name).__name__}")
    text = name.decode(errors="replace")
    return common_pb2.RecordHeader(key=text, raw_key=b"" if text.encode() == name else name, value=_bytes(value))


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
        pairs = headers.items() if isinstance(headers, Mapping) else headers or ()
        whole = common_pb2.Record(key=key, value=value, timestamp_ms=timestamp_ms,
                                  headers=[_header(name, one) for name, one in pairs])
        size = RECORD_OVERHEAD_BYTES + whole.ByteSize()
    if size > MAX_RECORD_BYTES:
        raise JangadaError(f"a record has {size} bytes; split it into records of at most {MAX_RECORD_BYTES}",
                           "RECORD_TOO_LARGE")
    if partition is not None and not 0 <= operator.index(partition) <= _INT31:
        raise JangadaError(f"partitions count from 0, so there is no partition {partition}", "INVALID_ARGUMENT")
    return Checked(key, value, whole, size, partition)


class Writer:
    """Safe to share between threads."""

    def __init__(self, nodes: Nodes, counts: PartitionCounts, options: SenderOptions, choose: Choose) -> None:
        self.sender = Sender(nodes, counts, options, choose)
        self._choose = choose
        self._counts = counts
        self._counts_in_use: dict[str, int] = {}  # as they were when the topic's last batch was begun
        self._turns: dict[str, int] = {}  # where each topic's records without a key go

    def _next_turn(self, topic: str, count: int) -> int:
        last = self._turns.get(topic, random.randrange(count))
        turns = (step % count for step in range(last + 1, last + 1 + count))
        turn = next((one for one in turns if not self.sender.is_troubled(topic, one)), (last + 1) % count)
        self._turns[topic] = turn
        return turn

    def _fixed_partition(self, count: int, record: Checked) -> int | None:
        """None: any will do."""
        if record.partition is not None or record.key is None:
            return record.partition
        return self._choose(record.key, count)

    def _partition_of(self, topic: str, count: int, record: Checked) -> int:
        if (partition := self._fixed_partition(count, record)) is not None:
            return partition
        turn = self._turns.get(topic, count)
        return turn if turn < count and self.sender.fills(topic, turn, record.size) else self._next_turn(topic, count)

    def join(self, topic: str, value: Any, key: Any, headers: Any, timestamp_ms: int | None,
             partition: int | None) -> tuple[Receipt, int] | None:
        """The usual case of `send`, at a third of its cost: a record joins a batch that is there. None: it did not."""
        if (count := self._counts_in_use.get(topic)) is None:
            return None
        try:
            if type(value) is not bytes and (value := _bytes(value)) is None:
                return None
            size = RECORD_OVERHEAD_BYTES + len(value)
            if key is not None:
                key = key if type(key) is bytes else _bytes(key) or b""
                size += len(key)
            pairs: Sequence[tuple[str, bytes | None]] = ()
            if headers:
                if (kind := type(headers)) is not dict and kind is not list and kind is not tuple:
                    return None
                pairs = []
                for name, one in headers.items() if kind is dict else headers:
                    if type(name) is not str or not name.isascii():
                        return None
                    pairs.append((name, one := one if type(one) is bytes else _bytes(one)))
                    size += HEADER_OVERHEAD_BYTES + len(name) + len(one or b"")
            is_pinned = partition is not None
            if partition is None and (key is None or (partition := self._choose(key, count)) is None):
                partition = self._turns.get(topic, count)
            return self.sender.join(topic, partition, key, value, pairs, timestamp_ms, size, is_pinned)
        except BaseException as error:
            self.sender.note_unqueued(error)
            raise

    async def send(self, waiter: Waiter, topic: str, message: Message) -> tuple[Receipt, int]:
        try:
            record = check(message.value, message.key, message.headers, message.timestamp_ms, message.partition)
            count = await self._counts.count(waiter, topic)
            if count < self._counts_in_use.get(topic, 0) and not in_callback():
                # The topic was created again. This record must not overtake those that have yet to be placed again.
                while stranded := self.sender.hurry_beyond(topic, count):
                    await waiter.wait(stranded[-1].done)
            self._counts_in_use[topic] = count
            return await self._place(waiter, topic, self._partition_of(topic, count, record), record)
        except BaseException as error:
            self.sender.note_unqueued(error)
            raise

    async def _place(self, waiter: Waiter, topic: str, partition: int, record: Checked) -> tuple[Receipt, int]:
        is_pinned = record.partition is not None
        while isinstance(placed := self.sender.offer(topic, partition, *record[:4], is_pinned), Signal):
            await waiter.wait(placed)
        return placed

    async def write(self, waiter: Waiter, topic: str, messages: Iterable[Message]) -> list[Position]:
        """Sends and waits. The records without a key stay together, in their order."""
        records = [check(one.value, one.key, one.headers, one.timestamp_ms, one.partition) for one in messages]
        count = await self._counts.count(waiter, topic)
        partitions = [self._fixed_partition(count, record) for record in records]
        turn = self._next_turn(topic, count)
        placed: list[tuple[Receipt, int]] = []
        errors: list[JangadaError] = []
        try:
            for record, partition in zip(records, partitions, strict=True):
                placed.append(await self._place(waiter, topic, turn if partition is None else partition, record))
        except JangadaError as error:
            errors.append(error)
        for receipt in {receipt for receipt, _ in placed}:
            await wait_for_producer(waiter, receipt.done, Deadline(None))
        self.sender.rest_before_uwsgi_forks()
        outcomes = [receipt.outcome(index) for receipt, index in placed]
        positions = [outcome for outcome in outcomes if isinstance(outcome, Position)]
        if errors := [outcome for outcome in outcomes if isinstance(outcome, JangadaError)] + errors:
            raise errors[0].copy(maybe_done=bool(positions) or any(error.maybe_done for error in errors))
        return positions

    async def drain(self, waiter: Waiter, timeout: float | None) -> None:
        deadline = Deadline(timeout)
        for receipt in self.sender.hurry():
            await wait_for_producer(waiter, receipt.reported, deadline)
        self.sender.rest_before_uwsgi_forks()

    async def close(self, waiter: Waiter, timeout: float | None) -> None:
        self.sender.refuse(closed("producer"), closes=True)
        try:
            with contextlib.suppress(TimeoutError):
                await self.drain(waiter, timeout)
        finally:
            why = JangadaError("the producer was closed before the record was acknowledged", "CLOSED")
            if given_up := self.sender.fail_all(why):
                LOG.warning("a close gives up %d records that were not acknowledged", given_up)
