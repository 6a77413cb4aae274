"""An idempotent producer: each batch has a sequence number, so a retry after a lost answer is written once."""

import random
import threading
import time
from collections.abc import Iterator, Mapping, Sequence

from ._errors import JangadaError
from ._nodes import Nodes
from ._records import Data, Message, Position
from .v1 import common_pb2, log_pb2

BATCH_BYTES = 256 << 10  # well below a topic's usual max.message.bytes
RECORD_OVERHEAD_BYTES = 16  # in a stored batch
METADATA_SECONDS = 10.0  # new partitions are used after this long
_INT31 = 0x7FFFFFFF
_FORGOTTEN = {"UNKNOWN_PRODUCER", "OUT_OF_ORDER_SEQUENCE", "PRODUCER_FENCED"}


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


def _encode(message: Message) -> common_pb2.Record:
    pairs = message.headers.items() if isinstance(message.headers, Mapping) else message.headers
    return common_pb2.Record(key=_bytes(message.key), value=_bytes(message.value), timestamp_ms=message.timestamp_ms,
                             headers=[common_pb2.RecordHeader(key=key, value=_bytes(value)) for key, value in pairs])


def _batches(records: Sequence[common_pb2.Record], partitions: Sequence[int]) -> Iterator[tuple[int, list[int]]]:
    """(partition, indexes of records), in the order of the records within each partition."""
    batches: dict[int, list[int]] = {}
    sizes: dict[int, int] = {}
    for index, partition in enumerate(partitions):
        size = records[index].ByteSize() + RECORD_OVERHEAD_BYTES
        if partition in batches and sizes[partition] + size > BATCH_BYTES:
            yield partition, batches.pop(partition)
            del sizes[partition]
        batches.setdefault(partition, []).append(index)
        sizes[partition] = sizes.get(partition, 0) + size
    yield from batches.items()


class Producer:
    """Safe to share between threads, which take turns."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._lock = threading.Lock()
        self._identity: log_pb2.InitProducerResponse | None = None
        self._sequences: dict[tuple[str, int], int] = {}
        self._partition_counts: dict[str, int] = {}
        self._counts_expire = 0.0
        self._turn = random.randrange(_INT31)

    def forget_topics(self) -> None:
        self._counts_expire = 0.0

    def send(self, topic: str, messages: Sequence[Message]) -> list[Position]:
        records = [_encode(message) for message in messages]
        written: dict[int, Position] = {}
        with self._lock:
            count = self._count_partitions(topic)
            self._turn += 1
            partitions = [self._partition_of(message, count) for message in messages]
            for partition, indexes in _batches(records, partitions):
                try:
                    base = self._append(topic, partition, [records[index] for index in indexes])
                except JangadaError as error:
                    error.maybe_done |= bool(written)
                    self.forget_topics()
                    raise
                written.update((index, Position(partition, offset)) for offset, index in enumerate(indexes, base))
        return [written[index] for index in range(len(records))]

    def _count_partitions(self, topic: str) -> int:
        if time.monotonic() >= self._counts_expire:
            self._partition_counts.clear()
            self._counts_expire = time.monotonic() + METADATA_SECONDS
        if topic not in self._partition_counts:
            self._partition_counts[topic] = len(self._nodes.describe(topic).partitions)
        return self._partition_counts[topic]

    def _partition_of(self, message: Message, count: int) -> int:
        if message.partition is not None:
            return message.partition
        key = _bytes(message.key)
        return (self._turn if key is None else murmur2(key) & _INT31) % count

    def _append(self, topic: str, partition: int, records: list[common_pb2.Record]) -> int:
        """The offset of the first record."""
        try:
            return self._append_numbered(topic, partition, records)
        except JangadaError as error:
            if error.code not in _FORGOTTEN or error.maybe_done:
                raise
        # The partition does not know this producer any more, and certainly lacks the batch.
        return self._append_numbered(topic, partition, records)

    def _append_numbered(self, topic: str, partition: int, records: list[common_pb2.Record]) -> int:
        # The id is kept only after a success: a failed batch may be in the log, and its number must not be used again.
        identity, self._identity = self._identity, None
        if identity is None:
            self._sequences.clear()
            identity = self._nodes.call(
                lambda node, seconds: node.log.InitProducer(log_pb2.InitProducerRequest(), timeout=seconds))
        sequence = self._sequences.get((topic, partition), 0)
        request = log_pb2.ProduceRequest(topic=topic, partition=partition, records=records, base_sequence=sequence,
                                         producer_id=identity.producer_id, producer_epoch=identity.producer_epoch)
        ack = self._nodes.call(lambda node, seconds: node.log.Produce(request, timeout=seconds))
        self._sequences[topic, partition] = (sequence + len(records)) & _INT31
        self._identity = identity
        return ack.base_offset
