"""Threads that read while the program works, up to a bound of bytes."""

import collections
import functools
import threading
from collections.abc import Callable, Generator, Sequence

from ._errors import JangadaError
from ._nodes import Nodes, StreamHandle
from ._reading import Piece
from ._waiting import start_thread

MAX_BYTES = 4 << 20
PIECE_OVERHEAD_BYTES = 256

Source = Callable[[StreamHandle], Generator[Piece, None, None]]


class ReadAhead:
    """Safe to share between threads. It calls `on_news` after each piece, and when a source ends."""

    def __init__(self, nodes: Nodes, sources: Sequence[Source], on_news: Callable[[], object],
                 first: Sequence[Piece] = ()) -> None:
        """`first` was read before, and the sources go on behind it."""
        self._nodes = nodes
        self._on_news = on_news
        self._handles = [StreamHandle() for _ in sources]
        self._room = threading.Condition()  # guards all below
        self._pieces: collections.deque[Piece] = collections.deque(first)
        self._taken = 0  # of the first piece's records
        self._size = sum(piece.size + PIECE_OVERHEAD_BYTES for piece in first)
        self._running = len(sources)
        self._error: JangadaError | None = None
        for source, handle in zip(sources, self._handles, strict=True):
            start_thread("reader", functools.partial(self._run, source, handle))

    def cancel(self) -> None:
        for handle in self._handles:
            handle.cancel()
        with self._room:
            self._room.notify_all()

    def untaken(self) -> list[Piece]:
        """Final once this is cancelled."""
        with self._room:
            pieces = list(self._pieces)
            if pieces:
                pieces[0] = pieces[0]._replace(records=pieces[0].records[self._taken:])
            return pieces

    def has_ended(self) -> bool:
        with self._room:
            return not self._running and not self._pieces and not self._error

    def take(self, most: int) -> list[Piece]:
        """Up to so many records. An error is raised once all that came before it is taken."""
        taken: list[Piece] = []
        with self._room:
            if self._error and not self._pieces:
                raise self._error
            while self._pieces and most > 0:
                piece = self._pieces[0]
                records = piece.records[self._taken:self._taken + most]
                most -= len(records)
                self._taken += len(records)
                if self._taken < len(piece.records):
                    taken.append(Piece(piece.where, records, records[-1].offset + 1))
                    continue
                taken.append(Piece(piece.where, records, piece.next_offset))
                self._pieces.popleft()
                self._taken = 0
                self._size -= piece.size + PIECE_OVERHEAD_BYTES
                self._room.notify_all()
        return taken

    def _run(self, source: Source, handle: StreamHandle) -> None:
        error = None
        try:
            for piece in source(handle):
                with self._room:
                    self._room.wait_for(lambda: self._size < MAX_BYTES or handle.is_cancelled)
                    if handle.is_cancelled or self._error:
                        break
                    self._pieces.append(piece)
                    self._size += piece.size + PIECE_OVERHEAD_BYTES
                self._on_news()
        except Exception as failure:
            error = self._nodes.explain(failure)
        with self._room:
            self._error = self._error or error
            self._running -= 1
        self._on_news()
