"""How far a consumer is behind the ends of its partitions."""

from collections.abc import Mapping

from ._nodes import Nodes
from ._offsets import Isolation, ask_once
from ._records import TopicPartition

PATIENCE_SECONDS = 2.0


def lag_behind(nodes: Nodes, positions: Mapping[TopicPartition, int | None],
               isolation: Isolation) -> dict[TopicPartition, int]:
    """A position of None is the beginning. Partitions that do not answer are left out."""
    ends = ask_once(nodes, dict.fromkeys(positions, "end"), isolation, PATIENCE_SECONDS).found
    firsts = ask_once(nodes, dict.fromkeys(ends, "beginning"), isolation, PATIENCE_SECONDS).found
    lags = {}
    for where, first in firsts.items():
        end = ends[where].offset
        if isolation == "read_committed":
            end = min(end, ends[where].records_end_offset)  # markers and aborted records at the end are no lag
        lags[where] = max(end - max(positions[where] or 0, first.offset), 0)
    return lags
