"""How many partitions the topics have that a client writes to."""

import time
from collections.abc import Callable

from ._errors import JangadaError
from ._nodes import Nodes
from ._waiting import Signal, Waiter, start_thread

REFRESH_SECONDS = 10.0  # an older count is asked for again, in the background
EXPIRY_SECONDS = 60.0  # an older count is not used


class _Lookup:
    def __init__(self) -> None:
        self.done = Signal()
        self.count = 0
        self.error: JangadaError | None = None


class PartitionCounts:
    """Safe to share between threads. All who need a topic at the same time share one call."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._known: dict[str, tuple[int, float]] = {}  # the count, and when it came
        self._lookups: dict[str, _Lookup] = {}

    def forget(self, topic: str) -> None:
        self._known.pop(topic, None)

    def refresh(self, topic: str, on_count: Callable[[int], None]) -> None:
        """`on_count` runs on any thread; it gets 0 if the topic does not exist, or no node answers."""
        self.forget(topic)
        lookup = self._look_up(topic)
        lookup.done.listen(lambda: on_count(lookup.count))

    def _cached(self, topic: str) -> int:
        """0: there is none."""
        if (known := self._known.get(topic)) is None:
            return 0
        age = time.monotonic() - known[1]
        if age > REFRESH_SECONDS:
            self._look_up(topic)
        return known[0] if age < EXPIRY_SECONDS else 0

    async def count(self, waiter: Waiter, topic: str) -> int:
        if count := self._cached(topic):
            return count
        if not isinstance(topic, str):
            raise TypeError(f"the topic is a str, not {type(topic).__name__}")
        lookup = self._look_up(topic)
        await waiter.wait(lookup.done)
        if lookup.error:
            raise lookup.error.copy(maybe_done=False)
        return lookup.count

    def _look_up(self, topic: str) -> _Lookup:
        self._nodes.check_process()
        fresh = _Lookup()
        lookup = self._lookups.setdefault(topic, fresh)
        if lookup is fresh:
            start_thread("topics", lambda: self._describe(topic, lookup))
        return lookup

    def _describe(self, topic: str, lookup: _Lookup) -> None:
        try:
            lookup.count = len(self._nodes.describe(topic).partitions)
            self._known[topic] = (lookup.count, time.monotonic())
        except Exception as failure:
            lookup.error = self._nodes.explain(failure)
            if not lookup.error.retriable:
                self.forget(topic)
        del self._lookups[topic]
        lookup.done.set()
