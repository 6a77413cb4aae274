"""How much a produce stream may send ahead of what its node has read.

A node does not read a stream that pauses for its quota, and gRPC would let that stream park megabytes there. So the
window is small at first and after an answer that names a pause. Any other answer opens it.
"""

import sys
from collections import deque

LEAST_BYTES = 256 << 10
PATIENCE_SECONDS = 0.5  # a node that is silent for so long outside a pause waits for some partition, and reads on


class SendWindow:
    def __init__(self) -> None:
        self._unread: deque[tuple[int, int]] = deque()  # the number and the bytes of each request
        self._unread_bytes = 0
        self._limit = LEAST_BYTES
        self._quiet_until = 0.0

    @property
    def is_full(self) -> bool:
        return self._unread_bytes >= self._limit

    def opens_at(self) -> float:
        """When the next request may leave, unless an answer comes first."""
        return self._quiet_until + PATIENCE_SECONDS if self.is_full else 0.0

    def on_sent(self, number: int, size: int, now: float) -> None:
        """REQUIRES: the numbers ascend."""
        if self.is_full:
            self._read_up_to(number)
        self._unread.append((number, size))
        self._unread_bytes += size
        self._quiet_until = max(self._quiet_until, now)

    def on_answer(self, number: int, pause_seconds: float, now: float) -> None:
        self._read_up_to(number)
        self._limit = LEAST_BYTES if pause_seconds > 0 else sys.maxsize
        self._quiet_until = max(self._quiet_until, now + pause_seconds)

    def _read_up_to(self, number: int) -> None:
        while self._unread and self._unread[0][0] <= number:
            self._unread_bytes -= self._unread.popleft()[1]
