"""Which topic had each name when a client last read it. Offsets that the client commits belong to that topic."""

import threading

MAX_TOPICS = 10_000  # beyond, the one that was read longest ago is forgotten


class ReadTopics:
    """Safe to share between threads."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._ids: dict[str, str] = {}

    def copy_after_fork(self) -> "ReadTopics":
        """Takes no lock, which a thread of the parent may hold."""
        copy = ReadTopics()
        copy._ids = dict(self._ids)
        return copy

    def note(self, name: str, topic_id: str) -> None:
        with self._lock:
            self._ids.pop(name, None)
            self._ids[name] = topic_id
            if len(self._ids) > MAX_TOPICS:
                del self._ids[next(iter(self._ids))]

    def forget(self, name: str) -> None:
        with self._lock:
            self._ids.pop(name, None)

    def id_of(self, name: str) -> str:
        """Empty if none was read: a commit is then for whichever topic has the name."""
        with self._lock:
            return self._ids.get(name, "")
