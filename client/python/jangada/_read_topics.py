"""Which topic had each name when a client last read it. Offsets that the client commits belong to that topic."""

import threading

from ._errors import JangadaError

MAX_TOPICS = 10_000  # beyond, the one that was read longest ago is forgotten


class ReadTopics:
    """Safe to share between threads."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._ids: dict[str, tuple[str, str]] = {}  # of the topic, and of its cluster

    def copy_after_fork(self) -> ReadTopics:
        """Takes no lock, which a thread of the parent may hold."""
        copy = ReadTopics()
        copy._ids = dict(self._ids)
        return copy

    def note(self, name: str, topic_id: str, cluster_id: str, from_offsets: bool) -> None:
        """Raises once if a read from offsets follows a restore, which keeps a topic's id and changes the cluster's."""
        with self._lock:
            last_topic_id, last_cluster_id = self._ids.pop(name, ("", ""))
            self._ids[name] = (topic_id, cluster_id)
            if len(self._ids) > MAX_TOPICS:
                del self._ids[next(iter(self._ids))]
        if from_offsets and topic_id and topic_id == last_topic_id and cluster_id != last_cluster_id:
            raise JangadaError(f"The cluster was restored from a backup since this client last read {name!r}, and new "
                               "records get the offsets of lost ones: read again from a time before the restore point.",
                               "FAILED_PRECONDITION")

    def forget(self, name: str) -> None:
        with self._lock:
            self._ids.pop(name, None)

    def id_of(self, name: str) -> str:
        """Empty if none was read: a commit is then for whichever topic has the name."""
        with self._lock:
            return self._ids.get(name, ("", ""))[0]
