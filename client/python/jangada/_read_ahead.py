"""Threads that read while the program works, up to a bound of bytes."""

import collections
import threading
from collections.abc import Callable, Generator, Sequence

from ._decoding import CHUNK_RECORDS
from ._errors import JangadaError
from ._nodes import Nodes, StreamHandle
from ._reading import Piece, Setback
from ._waiting import start_thread

MAX_BYTES = 4 << 20
PIECE_OVERHEAD_BYTES = 256

Source = Callable[[StreamHandle], Generator[Piece | Setback]]


class ReadAhead:
    """Safe to share between threads. It calls `on_news` after each piece, and when a source ends."""

    def __init__(self, nodes: Nodes, on_news: Callable[[], object], first: Sequence[Piece] = ()) -> None:
        """`first` was read before, and the sources go on behind it."""
        self._nodes = nodes
        self._on_news = on_news
        self.taken = 0  # of the first piece's records; it belongs to the one thread that takes
        self._lock = threading.RLock()  # guards all below; Ctrl-C within a Condition's `with` could leave it locked
        self._room = threading.Condition(self._lock)
        self._handles: set[StreamHandle] = set()  # of the sources that run
        self._pieces: collections.deque[Piece | Setback] = collections.deque(first)
        self._size = sum(piece.size + PIECE_OVERHEAD_BYTES for piece in first)
        self._error: JangadaError | None = None

    @property
    def sources(self) -> int:
        return len(self._handles)

    def add(self, source: Source) -> None:
        with self._lock:
            self._handles.add(handle := StreamHandle())
        start_thread("reader", lambda: self._run(source, handle))

    def cancel(self) -> None:
        with self._lock:
            for handle in self._handles:
                handle.cancel()
            self._room.notify_all()

    def untaken(self) -> list[Piece]:
        """Final once this is cancelled."""
        with self._lock:
            pieces = [one for one in self._pieces if isinstance(one, Piece)]
            if self.taken:
                pieces[0] = pieces[0]._replace(records=pieces[0].records[self.taken:])
            return pieces

    def has_ended(self) -> bool:
        with self._lock:
            return not self._handles and not self._pieces and not self._error

    def take(self, most: int) -> list[Piece | Setback]:
        """Up to so many records, or up to a setback. An error is raised once all that came before it is taken."""
        taken: list[Piece | Setback] = []
        with self._lock:
            if self._error and not self._pieces:
                raise self._error
            while self._pieces and most > 0:
                if isinstance(piece := self._pieces[0], Setback):
                    return [*taken, self._pieces.popleft()]
                records = piece.records[self.taken:self.taken + most]
                most -= len(records)
                self.taken += len(records)
                if self.taken < len(piece.records):
                    taken.append(Piece(piece.where, records, records[-1].offset + 1))
                    continue
                taken.append(Piece(piece.where, records, piece.next_offset, goes_back=piece.goes_back))
                self.taken = 0  # first, since a signal handler may raise after any call
                self._pieces.popleft()
                self._size -= piece.size + PIECE_OVERHEAD_BYTES
                self._room.notify_all()
        return taken

    def peek_within_piece(self) -> Piece | None:
        """Some of the next records, but neither the first nor the last of a piece. To take one, add 1 to `taken`."""
        with self._lock:
            if not self.taken or not isinstance(piece := self._pieces[0], Piece):
                return None
        stop = min(self.taken - self.taken % CHUNK_RECORDS + CHUNK_RECORDS, len(piece.records) - 1)
        return piece._replace(records=piece.records[self.taken:stop])

    def _run(self, source: Source, handle: StreamHandle) -> None:
        error = None
        try:
            for piece in source(handle):
                with self._lock:
                    self._room.wait_for(lambda: self._size < MAX_BYTES or handle.is_cancelled)
                    if handle.is_cancelled or self._error:
                        break
                    self._pieces.append(piece)
                    self._size += piece.size + PIECE_OVERHEAD_BYTES if isinstance(piece, Piece) else 0
                self._on_news()
        except Exception as failure:
            error = self._nodes.explain(failure)
        with self._lock:
            self._error = self._error or error
            self._handles.discard(handle)
        self._on_news()
