"""The lived-in cluster loses all its disks and is restored from MinIO, with default intervals, while stock clients
keep running. object_storage.py starts this with the Python clients' interpreter, and the programs as JSON.

A client's program is run as `PROGRAM survive`. It writes "NAME-0", "NAME-1" and so on to TOPIC with an idempotent
producer, and reads TOPIC in the group GROUP, until it is killed. It prints "acked VALUE PARTITION OFFSET" and
"got VALUE". It reports an error as "error TEXT" and goes on with the same producer and consumer; only an error that
its library calls fatal ends it. Exit: 0, or 1 with the findings.
"""

import collections
import contextlib
import json
import sys
import time
from collections.abc import Callable, Iterator, Mapping

from tests.fixture.local_cluster import wait_until
from tests.fixture.real_s3 import MinIO
from tests.interop import secured
from tests.interop.program import Program, Words
from tests.lived_in.cluster import LivedInCluster
from tests.lived_in.disaster import REFUSAL, lose_all_disks_and_restore
from tests.lived_in.feature import expect_no_findings

PATIENCE = 180  # seconds; a group waits 45 s for a member of the old cluster
ENOUGH = 50  # acknowledgements of each producer, before the disaster and after it
Place = tuple[int, int]  # a partition and an offset


class Application:
    """One program, and what it has printed."""

    def __init__(self, cluster: LivedInCluster, words: Words, topic: str, name: str) -> None:
        who = cluster.application
        self.name = name
        self.acked: dict[str, Place] = {}
        self.got: collections.Counter[str] = collections.Counter()
        self.errors: collections.Counter[str] = collections.Counter()
        self.program = Program(words, "survive", {
            "BOOTSTRAP": cluster.addresses("kafka"), "TOPIC": topic, "GROUP": f"{topic}-{name}", "NAME": name,
            "RDKAFKA_PROPERTIES": secured.properties_file(cluster.folder, who.librdkafka()),
            "JAVA_PROPERTIES": secured.properties_file(cluster.folder, secured.java_settings(who)),
            **{secured.VARIABLES[key]: value for key, value in who.librdkafka().items()}})

    def listen(self) -> "Application":
        while not self.program.lines.empty():
            line = self.program.lines.get()
            if line is None:
                raise AssertionError(f"the program has ended: {self.program.last_error()}")
            word, _, rest = line.partition(" ")
            if word == "acked":
                value, partition, offset = rest.split()
                self.acked[value] = int(partition), int(offset)
            elif word == "got":
                self.got[rest] += 1
            elif word == "error":
                self.errors[rest[:200]] += 1
        return self


class Trial:
    """One client on a topic of its own. A survivor runs all the time. A newcomer starts after the restore, and
    would get the survivor's producer id if ids went back."""

    def __init__(self, cluster: LivedInCluster, client: str, words: Words, running: contextlib.ExitStack) -> None:
        self._cluster, self._client, self._words, self._running = cluster, client, words, running
        self._topic = f"shop.{client}"
        cluster.do("topic", "create", self._topic, "--partitions", "2")
        self._survivor = self._start("survivor")
        self._safe: set[str] = set()
        self._before_restore: set[str] = set()
        self._lost = 0

    def _start(self, name: str) -> Application:
        application = Application(self._cluster, self._words, self._topic, name)
        self._running.callback(application.program.kill)
        return application

    def _await(self, condition: Callable[[], bool], what: str) -> None:
        wait_until(condition, PATIENCE, what, 0.2)

    def before_disaster(self) -> None:
        self._await(lambda: len(self._survivor.listen().got) >= ENOUGH, f"{self._client} to write and read")
        self._safe = set(self._survivor.acked)

    def on_cluster_empty(self) -> None:
        """What is acknowledged from now on must be stored."""
        self._before_restore = set(self._survivor.listen().acked)

    def after_restore(self) -> Iterator[str]:
        """The findings."""
        survivor, newcomer = self._survivor, self._start("newcomer")
        self._await(lambda: len(survivor.listen().acked) >= len(self._before_restore) + ENOUGH, "the survivor to write")
        self._await(lambda: len(newcomer.listen().acked) >= ENOUGH, "the newcomer to write")
        binding = {value: place for value, place in (survivor.listen().acked | newcomer.acked).items()
                   if value in self._safe or value not in self._before_restore}
        stored = collections.defaultdict(list)
        for record in map(json.loads, self._cluster.do("consume", self._topic, "-o", "json").splitlines()):
            stored[record["value"]].append((record["partition"], record["offset"]))
        yield from (f"{value} was acknowledged at {place}, and is stored at {stored.get(value, [])}"
                    for value, place in binding.items() if stored.get(value) != [place])
        self._lost = len(self._before_restore - stored.keys())
        yield from (f"the survivor was refused: {error}" for error in survivor.errors if REFUSAL.search(error))
        last = list(newcomer.acked)[-ENOUGH // 2:]
        self._await(lambda: all(survivor.listen().got[value] for value in last), "the survivor to read on")
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: stored.keys() <= survivor.listen().got.keys(), 10, "the other partition", 0.2)
        yield from (f"the survivor has skipped {value} at {stored[value]}" for value in stored
                    if not survivor.got[value])
        newcomer.program.kill()

    def summary(self) -> str:
        survivor = self._survivor
        repeated = sum(count > 1 for count in survivor.got.values())
        return (f"{self._client}: {len(survivor.acked)} records acknowledged, the last {self._lost} before the "
                f"disaster lost, {repeated} read again; errors: {dict(survivor.errors.most_common(6)) or 'none'}")


def judge(trial: Trial) -> list[str]:
    try:
        findings = list(trial.after_restore())
    except (AssertionError, TimeoutError) as error:
        findings = [str(error)]
    print(trial.summary(), flush=True)
    return findings[:3] + [f"and {len(findings) - 3} more"] * (len(findings) > 3)


def play(programs: Mapping[str, Words]) -> None:
    with (MinIO() as bucket, LivedInCluster(bucket_settings=bucket.for_nodes("lived-in").settings) as cluster,
          contextlib.ExitStack() as running):
        trials = {client: Trial(cluster, client, words, running) for client, words in programs.items()}
        for trial in trials.values():
            trial.before_disaster()

        def on_empty() -> None:
            for trial in trials.values():
                trial.on_cluster_empty()
        lost_seconds = lose_all_disks_and_restore(cluster, on_empty)
        restored_at = time.monotonic()
        findings = [f"{client}: {finding}" for client, trial in trials.items() for finding in judge(trial)]
        print(f"the backup was {lost_seconds:.1f} s behind; the clients were checked "
              f"{time.monotonic() - restored_at:.0f} s after the restore", flush=True)
        running.close()
        try:
            cluster.check()
        finally:
            expect_no_findings(findings, "stock clients")


if __name__ == "__main__":
    play(json.loads(sys.argv[1]))
