"""Turns the records in a node's answers into the program's.

Asking a Protobuf message for each field of each record costs more than all the rest of reading. So a ConsumeResponse is
parsed as another message type, in which `records` is a single message whose fields are all repeated. Protobuf merges
the occurrences of a single message, so each field becomes a column with the values of all records that have it. Only
where a column does not tell whose values it has are the records parsed one by one too.

Records are made of the columns a few at a time, when the program comes to them. Thousands that wait for it would
outlive several runs of the garbage collector and leave the processor's cache, which doubles their cost.
"""

import functools
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, batched, chain, islice, repeat
from typing import Any, NamedTuple, overload

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from ._records import HeaderName, Record, TopicPartition, new_records
from .v1 import common_pb2, log_pb2

CHUNK_RECORDS = 256  # that are made at once

_Field = descriptor_pb2.FieldDescriptorProto
type _Headers = tuple[tuple[str, bytes | None], ...]


def _response_in_columns() -> Any:
    file = descriptor_pb2.FileDescriptorProto(name="columns.proto", package="jangada.v1", syntax="proto3")
    for kind in (common_pb2.RecordHeader, common_pb2.Record, log_pb2.ConsumeResponse):
        message = file.message_type.add(name=kind.DESCRIPTOR.name)
        for field in kind.DESCRIPTOR.fields:
            is_column = kind is not log_pb2.ConsumeResponse and not field.message_type
            message.field.add(name=field.name, number=field.number, type=_Field.Type.ValueType(field.type),
                              type_name=f".{field.message_type.full_name}" if field.message_type else None,
                              label=_Field.LABEL_REPEATED if is_column else _Field.LABEL_OPTIONAL)
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(log_pb2.ConsumeResponse.DESCRIPTOR.full_name))


_ResponseInColumns = _response_in_columns()


def _name_of(header: common_pb2.RecordHeader) -> str:
    if not header.raw_key:
        return header.key
    name = HeaderName(header.key)
    name.raw = header.raw_key
    return name


def headers_of(record: common_pb2.Record) -> _Headers:
    if not (headers := record.headers):
        return ()
    return tuple([(_name_of(one), one.value if one.HasField("value") else None) for one in headers])


class _Rows:
    """The records of a response as messages. They are parsed only if they are asked for."""

    def __init__(self, wire: bytes) -> None:
        self._wire = wire

    @functools.cached_property
    def all(self) -> Sequence[Any]:
        return log_pb2.ConsumeResponse.FromString(self._wire).records

    def spread(self, name: str, column: Sequence[bytes], count: int) -> Sequence[bytes | None]:
        """The column with None for each record that lacks the field."""
        if len(column) == count:
            return column
        if not column:
            return [None] * count
        present = iter(column[:])
        return [next(present) if row.HasField(name) else None for row in self.all]


class _HeaderColumns:
    """The headers of a response that has some."""

    def __init__(self, columns: Any, rows: Sequence[common_pb2.Record]) -> None:
        self._names, self._values = columns.key, columns.value
        self._counts = [len(row.headers) for row in rows]
        self._firsts = list(accumulate(self._counts, initial=0))
        is_regular = not columns.raw_key and len(self._names) == len(self._values) == self._firsts[-1]
        self._rows = None if is_regular else rows

    def between(self, start: int, stop: int) -> Iterable[_Headers]:
        if self._rows is not None:
            return map(headers_of, self._rows[start:stop])
        counts, some = self._counts[start:stop], slice(self._firsts[start], self._firsts[stop])
        pairs = zip(self._names[some], self._values[some], strict=True)
        if counts[0] and len(set(counts)) == 1:
            return batched(pairs, counts[0], strict=True)
        return map(tuple, map(islice, repeat(pairs), counts))


class _Records(Sequence[Record[Any, Any]]):
    """One thread uses it at a time. It is fastest from its beginning to its end, since it keeps only the last chunk."""

    def __init__(self, response: Any, rows: _Rows) -> None:
        columns = response.records
        self._topic, self._partition = response.topic, response.partition
        self._timestamps, self._offsets = columns.timestamp_ms, columns.offset
        self._count = len(self._timestamps)  # a node gives each record one
        if len(self._offsets) < self._count:
            self._offsets = [0, *self._offsets]  # Protobuf leaves out this offset, which only the first record can have
        self._keys = rows.spread("key", columns.key, self._count)
        self._values = rows.spread("value", columns.value, self._count)
        self._headers = _HeaderColumns(columns.headers, rows.all) if columns.HasField("headers") else None
        self._last: tuple[int, list[Record[Any, Any]]] = (-1, [])

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[Record[Any, Any]]:
        return chain.from_iterable(map(self._chunk_at, range(0, self._count, CHUNK_RECORDS)))

    @overload
    def __getitem__(self, index: int) -> Record[Any, Any]: ...

    @overload
    def __getitem__(self, index: slice) -> list[Record[Any, Any]]: ...

    def __getitem__(self, index: int | slice) -> Record[Any, Any] | list[Record[Any, Any]]:
        if isinstance(wanted := range(self._count)[index], int):
            return self._chunk_at(wanted - wanted % CHUNK_RECORDS)[wanted % CHUNK_RECORDS]
        assert wanted.step == 1
        records = []
        for start in range(wanted.start - wanted.start % CHUNK_RECORDS, wanted.stop, CHUNK_RECORDS):
            records += self._chunk_at(start)[max(wanted.start - start, 0):wanted.stop - start]
        return records

    def _chunk_at(self, start: int) -> list[Record[Any, Any]]:
        if self._last[0] != start:
            some = slice(start, stop := min(start + CHUNK_RECORDS, self._count))
            headers = self._headers.between(start, stop) if self._headers else repeat(())
            self._last = start, new_records(zip(repeat(self._partition), self._offsets[some], self._keys[some],
                                                self._values[some], headers, self._timestamps[some],
                                                repeat(self._topic), strict=False))
        return self._last[1]


class Response(NamedTuple):
    """What a reader needs of a ConsumeResponse."""

    where: TopicPartition
    records: Sequence[Record[Any, Any]]
    next_offset: int
    log_start_offset: int
    end_reached: bool


def decode(wire: bytes) -> Response:
    response = _ResponseInColumns.FromString(wire)
    return Response(TopicPartition(response.topic, response.partition), _Records(response, _Rows(wire)),
                    response.next_offset, response.log_start_offset, response.end_reached)
