"""Three nodes on which runs are measured, one at a time, and the topics that readers share."""

import asyncio
import contextlib
import gc
import inspect
import itertools
import json
import pathlib
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from tests.bench.interfaces.inputs import Input, repeated
from tests.bench.interfaces.rows import PARTITIONS, TIMEOUT_SECONDS, Done, Run, Task
from tests.fixture.local_cluster import BIN, Cluster


class Cost(NamedTuple):
    """Of one record, or of one command."""

    client_seconds: float
    nodes_seconds: float  # with their idle work
    idle_seconds: float  # what they would have used meanwhile without the load
    wake_ups: float  # of all threads of the nodes
    elapsed_seconds: float


def expect(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise RuntimeError(f"{what}: {found}, expected {expected}")


class Stage:
    def __init__(self, cluster: Cluster, lines: list[bytes]) -> None:
        self.cluster = cluster
        self.filled: dict[tuple[Input, int], Task] = {}
        self._lines = lines
        self._numbers = itertools.count()
        self._idle_cores = 0.0

    def ask(self, *words: object) -> Any:
        """What a command answers in JSON."""
        return json.loads(self.cluster.run(*map(str, words), "-o", "json", timeout=TIMEOUT_SECONDS))

    def new_name(self) -> str:
        return f"bench-{next(self._numbers)}"

    def new_task(self, source: Input, count: int) -> Task:
        """With an empty topic. The file of its records is written once for each input and number."""
        name = self.new_name()
        self.ask("topic", "create", name, "--partitions", PARTITIONS)
        records = list(repeated(source.sample(self._lines), count))
        file = self.cluster.folder / f"{source.value_bytes}-{source.has_keys}-{count}.txt"
        if not file.exists():
            with open(file, "wb") as lines:
                lines.writelines(b"%s\t%s\n" % (key, value) if key else value + b"\n" for key, value in records)
        return Task(self.cluster, name, source, records, file, group=name)

    def measure_idle_work(self, seconds: float) -> None:
        before = self._nodes_seconds()
        time.sleep(seconds)
        self._idle_cores = (self._nodes_seconds() - before) / seconds

    def measure(self, run: Run) -> Cost:
        """Raises unless the load has moved exactly the task's records."""
        with run.job(self, run.input, run.records) as task:
            gc.collect()
            gc.freeze()  # a load's collections must not walk the benchmark's own records
            switches, nodes, began, own = self._switches(), self._nodes_seconds(), time.monotonic(), time.process_time()
            result = run.load.function(task)
            done = (asyncio.run(result) if inspect.iscoroutine(result) else result) or Done()
            own, elapsed, nodes = time.process_time() - own, time.monotonic() - began, self._nodes_seconds() - nodes
            wake_ups = sum(count - switches.get(thread, 0) for thread, count in self._switches().items())
            gc.unfreeze()
            if done.records is not None:
                expect(f"records of {run.load.name}", done.records, run.records)
            if done.value_bytes is not None:
                expect(f"bytes of {run.load.name}", done.value_bytes, task.value_bytes)
        client = own if done.client_seconds is None else done.client_seconds
        totals = Cost(client, nodes, self._idle_cores * elapsed, wake_ups, elapsed)
        return Cost(*(total / run.records for total in totals))

    def _nodes_seconds(self) -> float:
        clocks = [(~self.cluster.pid(node) << 3) | 2 for node in self.cluster.members]  # as clock_getcpuclockid does
        return sum(map(time.clock_gettime, clocks))

    def _switches(self) -> dict[pathlib.Path, int]:
        """The context switches of each thread of the nodes, voluntary or not."""
        switches = {}
        for node in self.cluster.members:
            for thread in pathlib.Path(f"/proc/{self.cluster.pid(node)}/task").iterdir():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
                    lines = (thread / "status").read_text().splitlines()
                    switches[thread] = sum(int(line.split()[1]) for line in lines if "ctxt_switches" in line)
        return switches


@contextlib.contextmanager
def new_stage(lines: list[bytes], programs: pathlib.Path = BIN) -> Iterator[Stage]:
    with Cluster(settings=["groups.initial_rebalance_delay_ms=0"], programs=programs) as cluster:
        yield Stage(cluster, lines)
        cluster.kill(*cluster.members)  # handing over thousands of partitions would take long
