"""What became of a job's `ack`, `retry`, `reject` or `postpone`."""

from collections.abc import Generator
from typing import Any

from . import _fork
from ._errors import JangadaError
from ._waiting import ASYNCIO, BLOCKING, Signal, Waiter, run


class Settlement:
    """The node's answer, which comes in the background. Under asyncio, await it in place of calling `result`."""

    def __init__(self) -> None:
        self._answered = Signal()
        self._error: JangadaError | None = None
        self._process = _fork.current()

    def done(self) -> bool:
        return self._answered.is_set

    def result(self, timeout: float | None = None) -> None:
        """Returns once a majority of the replicas has synced the outcome, or raises JangadaError or TimeoutError.

        After an error without `maybe_done`, the outcome never takes effect.
        """
        run(self._wait(BLOCKING, timeout))

    def __await__(self) -> Generator[Any]:
        return self._wait(ASYNCIO, None).__await__()

    async def _wait(self, waiter: Waiter, timeout: float | None) -> None:
        if not self.done():
            if self._process is not _fork.current():
                raise _fork.forked("this settlement").copy(maybe_done=True)
            await waiter.wait(self._answered, timeout)
        if not self.done():
            raise TimeoutError("the settlement is still under way")
        if self._error:
            raise self._error.copy()

    def _finish(self, error: JangadaError | None) -> None:
        self._error = error
        self._answered.set()
