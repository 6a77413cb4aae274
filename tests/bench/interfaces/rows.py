"""What the table is made of. A row compares two loads, ours and a rival's, that do one job with one input.

A load is a function of a Task. A job is a context manager: it prepares the cluster, yields the task, and then checks
what the load has left in the cluster.
"""

import dataclasses
import pathlib
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from typing import Any, NamedTuple

from tests.bench.interfaces.inputs import Input, Record
from tests.fixture.local_cluster import Cluster

PARTITIONS = 6
TIMEOUT_SECONDS = 120  # detects a hang


@dataclasses.dataclass(frozen=True)
class Task:
    cluster: Cluster
    topic: str
    input: Input
    records: list[Record]
    file: pathlib.Path  # the records, one a line, with a tab behind a key
    group: str = ""  # also the name of a queue, or a transactional id

    @property
    def value_bytes(self) -> int:
        return sum(len(value) for _, value in self.records)

    def kafka(self, **settings: object) -> dict[str, Any]:
        """Settings of confluent-kafka, with underscores for dots."""
        return {"bootstrap.servers": self.cluster.addresses("kafka"), "log_level": 3,
                **{name.replace("_", "."): value for name, value in settings.items()}}


class Done(NamedTuple):
    """What a load reports. One that writes leaves the counting to its job."""

    records: int | None = None
    value_bytes: int | None = None
    client_seconds: float | None = None  # None: it ran in this process, whose processor time counts


class Load(NamedTuple):
    name: str
    function: Callable[[Task], Any]  # returns a Done or None; may be a coroutine function


def load(name: str) -> Callable[[Callable[[Task], Any]], Load]:
    return lambda function: Load(name, function)


class Run(NamedTuple):
    """Rows that have a run in common share its measurement."""

    job: Callable[[Any, Input, int], AbstractContextManager[Task]]  # of a Stage, an input and a number of records
    load: Load
    input: Input
    records: int


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    ours: Run
    theirs: Run
    client_aim: float | None = 2  # None: the client is the user's own code, and its time is not shown
    nodes_aim: float = 2


def rows(job: Any, ours: Load, theirs: Load, inputs: Iterable[Input], length: float = 1, **aims: Any) -> list[Row]:
    """One for each input. `length` multiplies the input's records, so that starting a program counts for little."""
    return [Row(f"{job.__name__}: {ours.name}; {one.name}",
                *(Run(job, side, one, int(one.records * length)) for side in (ours, theirs)), **aims) for one in inputs]
