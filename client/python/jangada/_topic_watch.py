"""Follows which topics a consumer's pattern matches, or warns of named ones that do not exist.

For start="end" it first notes which partitions exist.
"""

import re
from collections.abc import Callable, Sequence

from . import _admin
from ._errors import LOG, JangadaError
from ._node import Node
from ._nodes import Nodes
from ._starts import FirstTopic, Starts
from ._waiting import BLOCKING, Signal, run, start_thread
from .v1 import admin_pb2

PATTERN_SECONDS = 3.0
NAMES_SECONDS = 60.0


class TopicWatch:
    """Its thread calls `on_news` when `topics` has changed, and when `starts` has its first topics."""

    def __init__(self, nodes: Nodes, group: str, wanted: Sequence[str] | re.Pattern[str], starts: Starts,
                 on_news: Callable[[], object]) -> None:
        self.topics = [] if isinstance(wanted, re.Pattern) else list(wanted)
        self._nodes = nodes
        self._group = group
        self._pattern = wanted if isinstance(wanted, re.Pattern) else None
        self._starts = starts
        self._on_news = on_news
        self._missing: set[str] = set()
        self._stopped = Signal()
        self.error: JangadaError | None = None  # why a pattern cannot be matched
        start_thread("topics", self._run)

    def stop(self) -> None:
        self._stopped.set()

    def _run(self) -> None:
        while not self._stopped.is_set and not self._nodes.is_closed:
            pause = PATTERN_SECONDS
            try:
                if self._starts.lacks_first_topics:
                    self._starts.first_topics = (self._nodes.call(self._list_matching) if self._pattern else
                                                 self._describe_named())
                    self._on_news()
                if self._pattern:
                    self._match(self._pattern)
                else:
                    self._warn_of({name for name in self.topics if not name.startswith("__")}
                                  - _admin.topics(self._nodes).keys(), "the topic %s does not exist")
                    pause = NAMES_SECONDS
            except JangadaError as error:
                if (self._pattern or self._starts.lacks_first_topics) and error.retriable:
                    LOG.warning("the consumer of group %s goes on trying: %s", self._group, error)
                elif self._pattern:
                    self.error = error
                    self._on_news()
            run(BLOCKING.wait(self._stopped, pause))

    def _describe_named(self) -> dict[str, FirstTopic | None]:
        """One by one, since a node waits a moment for a topic that it does not know yet."""
        found: dict[str, FirstTopic | None] = {}
        for name in self.topics:
            try:
                topic = self._nodes.describe(name)
                found[name] = FirstTopic(topic.topic_id, len(topic.partitions))
            except JangadaError as error:
                if error.code == "UNKNOWN_TOPIC":
                    continue
                if error.retriable:
                    raise
                found[name] = None
        return found

    def _list_matching(self, node: Node, seconds: float) -> dict[str, FirstTopic | None]:
        """A topic that an outdated list lacks would count as new, and all its old records would be read."""
        if not node.admin.DescribeCluster(admin_pb2.DescribeClusterRequest(), timeout=seconds).controller_node_id:
            raise JangadaError(f"the node at {node.address} hears of no controller", "UNAVAILABLE", retriable=True)
        return {one.name: FirstTopic(one.topic_id, one.partitions)
                for one in node.admin.ListTopics(admin_pb2.ListTopicsRequest(), timeout=seconds).topics
                if self._pattern and self._pattern.fullmatch(one.name)}

    def _match(self, pattern: re.Pattern[str]) -> None:
        """A topic that is gone leaves the list only when a new one comes: the group needs no word of that."""
        found = [name for name in _admin.topics(self._nodes) if pattern.fullmatch(name) and not name.startswith("__")]
        self.error = None
        self._warn_of(set() if found else {pattern.pattern}, "no topic matches %r")
        if not set(found).issubset(self.topics):
            self.topics = found
            self._on_news()

    def _warn_of(self, missing: set[str], text: str) -> None:
        for name in sorted(missing - self._missing) if not self._stopped.is_set else ():
            LOG.warning(text + ", or the user may not see it; group %s waits for it", name, self._group)
        self._missing = missing
