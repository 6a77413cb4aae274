"""The front of a producer: it checks records, chooses their partitions, and waits for the sender."""

import contextlib
import operator
import random
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from . import _plain_records, _record_batch
from ._delivery import Receipt, in_callback, wait_for_producer
from ._errors import LOG, JangadaError, closed
from ._nodes import Nodes
from ._partitioners import Choose
from ._records import Data, Fields, HeaderName, Headers, Message, Position
from ._sender import Sender, SenderOptions
from ._topics import PartitionCounts
from ._waiting import Deadline, Signal, Waiter

RECORD_OVERHEAD_BYTES = 16  # in a stored batch
MAX_RECORD_BYTES = (16 << 20) - (64 << 10)  # a larger one would break the stream that all records share
_INT31 = 0x7FFFFFFF
_INT63 = 0x7FFFFFFFFFFFFFFF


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


def _raw_name(name: object) -> bytes:
    if isinstance(name, str):
        return name.raw if isinstance(name, HeaderName) else name.encode()
    if not isinstance(name, bytes):
        raise TypeError(f"the name of a header is str or bytes, not {type(name).__name__}")
    return name


def _headers(headers: Any, is_compressed: bool) -> bytes:
    """As Fields has them."""
    if (kind := type(headers)) is dict or (kind is not list and kind is not tuple and isinstance(headers, Mapping)):
        headers = headers.items()
    start_of = _record_batch.header_start if is_compressed else _plain_records.header_start
    encoded = []
    for name, value in headers:
        if type(name) is not str:
            name = _raw_name(name)
        if type(value) is not bytes and (value := _bytes(value)) is None:
            encoded.append(start_of(name, None))
        else:
            encoded.append(start_of(name, len(value)) + value)
    return _record_batch.signed_varint(len(encoded)) + b"".join(encoded) if is_compressed else b"".join(encoded)


def _timestamp(timestamp_ms: int) -> int:
    if not -_INT63 - 1 <= (timestamp_ms := operator.index(timestamp_ms)) <= _INT63:
        raise ValueError(f"timestamp_ms is a number of milliseconds since 1970 that fits 64 bits, not {timestamp_ms}")
    return timestamp_ms


class Checked(NamedTuple):
    """A record that Sender.offer takes. Nothing can fail when it is put into a request."""

    fields: Fields
    size: int
    partition: int | None


def check(value: Data, key: Data, headers: Headers, timestamp_ms: int | None, partition: int | None,
          is_compressed: bool = False) -> Checked:
    key, value, encoded = _bytes(key), _bytes(value), _headers(headers, is_compressed) if headers else b""
    size = RECORD_OVERHEAD_BYTES + len(key or b"") + len(value or b"") + len(encoded)
    if size > MAX_RECORD_BYTES:
        raise JangadaError(f"a record has {size} bytes; split it into records of at most {MAX_RECORD_BYTES}",
                           "RECORD_TOO_LARGE")
    if partition is not None and not 0 <= operator.index(partition) <= _INT31:
        raise JangadaError(f"partitions count from 0, so there is no partition {partition}", "INVALID_ARGUMENT")
    return Checked((key, value, encoded, None if timestamp_ms is None else _timestamp(timestamp_ms)), size, partition)


class Writer:
    """Safe to share between threads."""

    def __init__(self, nodes: Nodes, counts: PartitionCounts, options: SenderOptions, choose: Choose) -> None:
        self.sender = Sender(nodes, counts, options, choose)
        self._choose = choose
        self._is_compressed = options.codec is not None
        self._counts = counts
        self._counts_in_use: dict[str, int] = {}  # as they were when the topic's last batch was begun
        self._turns: dict[str, int] = {}  # where each topic's records without a key go

    def _check(self, one: Message) -> Checked:
        return check(one.value, one.key, one.headers, one.timestamp_ms, one.partition, self._is_compressed)

    def _next_turn(self, topic: str, count: int) -> int:
        last = self._turns.get(topic, random.randrange(count))
        turns = (step % count for step in range(last + 1, last + 1 + count))
        turn = next((one for one in turns if not self.sender.is_troubled(topic, one)), (last + 1) % count)
        self._turns[topic] = turn
        return turn

    def _fixed_partition(self, count: int, record: Checked) -> int | None:
        """None: any will do."""
        if record.partition is not None or (key := record.fields[0]) is None:
            return record.partition
        return self._choose(key, count)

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
            encoded = b""
            if headers:
                if (kind := type(headers)) is not dict and kind is not list and kind is not tuple:
                    return None  # `send` must be able to read them again
                size += len(encoded := _headers(headers, self._is_compressed))
            if timestamp_ms is not None:
                timestamp_ms = _timestamp(timestamp_ms)
            is_pinned = partition is not None
            if partition is None and (key is None or (partition := self._choose(key, count)) is None):
                partition = self._turns.get(topic, count)
            return self.sender.join(topic, partition, (key, value, encoded, timestamp_ms), size, is_pinned)
        except BaseException as error:
            self.sender.note_unqueued(error)
            raise

    async def send(self, waiter: Waiter, topic: str, message: Message) -> tuple[Receipt, int]:
        try:
            record = self._check(message)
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
        fields, size, is_pinned = record.fields, record.size, record.partition is not None
        while isinstance(placed := self.sender.offer(topic, partition, fields, size, is_pinned), Signal):
            await waiter.wait(placed)
        return placed

    async def write(self, waiter: Waiter, topic: str, messages: Iterable[Message]) -> list[Position]:
        """Sends and waits. The records without a key stay together, in their order."""
        records = [self._check(message) for message in messages]
        count = await self._counts.count(waiter, topic)
        partitions = [self._fixed_partition(count, record) for record in records]
        turn = self._next_turn(topic, count)
        placed: list[tuple[Receipt, int]] = []
        errors: list[JangadaError] = []
        try:
            for record, partition in zip(records, partitions, strict=True):
                partition, is_pinned = turn if partition is None else partition, record.partition is not None
                placed.append(self.sender.join(topic, partition, record.fields, record.size, is_pinned)
                              or await self._place(waiter, topic, partition, record))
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
