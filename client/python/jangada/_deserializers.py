"""The program's functions that turn keys and values into its objects."""

import threading
from collections.abc import Callable, Iterator
from typing import Any

from ._errors import JangadaError
from ._reading import Piece
from ._records import new_records

Deserializer = Callable[[bytes], Any]


class Deserializers:
    """They run on the threads that read, one at a time. None stays None."""

    def __init__(self, key: Deserializer | None, value: Deserializer | None) -> None:
        self.key = key
        self.value = value
        self._lock = threading.Lock()

    def apply(self, piece: Piece) -> Iterator[Piece]:
        """Yields the records before one that fails, and then raises."""
        rows = []
        try:
            with self._lock:
                for one in piece.records:
                    key = self.key(one.key) if self.key and one.key is not None else one.key
                    value = self.value(one.value) if self.value and one.value is not None else one.value
                    rows.append((one.partition, one.offset, key, value, one.headers, one.timestamp_ms, one.topic))
        except Exception as cause:
            (topic, partition), offset = piece.where, one.offset
            yield piece._replace(records=new_records(rows), next_offset=offset)
            error = JangadaError(f"the record at offset {offset} of partition {partition} of {topic} cannot be "
                                 f"deserialized ({cause!r}); to skip it, seek to {offset + 1}",
                                 "DESERIALIZATION_FAILED")
            error.topic, error.partition, error.offset = topic, partition, offset
            raise error from cause
        yield piece._replace(records=new_records(rows))
