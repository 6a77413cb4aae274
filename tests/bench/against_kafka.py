"""Jangada against Apache Kafka on this machine: three nodes each, one system at a time, under the same loads from
librdkafka (queues: from Java) with the same retention. Jangada always syncs before it acknowledges; Kafka does so
only where the table says it. A memory disk shows what the processor allows, the disk what the machine does.

Kafka is warmed up until that makes it no cheaper. One table is printed at the end, also after a step has failed or the
run was interrupted, and all records are deleted."""

import argparse
import collections
import contextlib
import json
import math
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping

from tests.bench import comparison_table, rival_kafka
from tests.bench.comparison_loads import GIGA, RECORD_BYTES, Loads, sync_times
from tests.bench.comparison_table import KAFKA, OURS, PLAIN, RELEASED, SYNCING, Figures
from tests.bench.conditions import Conditions, measured_delays
from tests.bench.everyday_loads import EverydayLoads, Rounds, SyncingLoads, take_turns
from tests.bench.grpc_loads import GrpcLoads
from tests.bench.queue_loads import WORKERS, QueueLoads
from tests.fixture import harness
from tests.fixture.local_cluster import BIN, ROOT, free_offset

SPARE_GB = 3  # a load notices late that its space is used up
MOST_OFFSET = 50_000  # beyond it some port would exceed 65,535


class Comparison:
    def __init__(self, options: argparse.Namespace, disk: pathlib.Path, memory: pathlib.Path) -> None:
        self.options = options
        self.disk = disk
        self.memory = memory
        self.figures: Figures = collections.defaultdict(dict)
        self.problems: list[str] = []
        self.began = time.monotonic()

    def step(self, name: str, action: Callable[..., None], *arguments: object) -> None:
        """A step that fails costs its own lines of the table only."""
        print(f"{time.monotonic() - self.began:4.0f} s  {name}", file=sys.stderr, flush=True)
        try:
            action(*arguments)
        except Exception as error:
            self.problems.append(f"FAILED: {name}: {error!r}")

    def in_turns(self, title: str, loads: Mapping[str, Rounds]) -> None:
        def measure() -> None:
            self.problems += [f"FAILED: {name}: {title}: {error!r}" for name, error in take_turns(loads).items()]
        self.step(title, measure)

    def on_memory_disk(self, name: str, loads: Loads) -> None:
        self.step(f"{name}: produce to the memory disk", loads.produce, "memory")
        if name == OURS:
            self.step(f"{name}: produce in transactions", loads.produce_in_transactions)
        self.step(f"{name}: 20000 records/s to the memory disk", loads.latency, "memory", 20000, 5)
        self.step(f"{name}: consume", loads.consume)

    def latency(self, name: str, loads: Loads, topic: str) -> None:
        self.step(f"{name}: 20000 records/s", loads.latency, topic, 20000, 5)

    def on_disk(self, name: str, loads: Loads) -> None:
        self.latency(name, loads, "disk")
        if name == KAFKA:
            self.latency(SYNCING, Loads(loads.system, self.figures[SYNCING], self.options), "synced")
        else:
            self.step(f"{name}: 2000 records/s", loads.latency, "disk", 2000, 0)
            self.step(f"{name}: one record a request", loads.small_requests)
        if name != RELEASED:  # which may have none
            self.step(f"{name}: transactions", loads.transactions)
        self.step(f"{name}: produce to the disk", loads.produce, "disk")
        self.step(f"{name}: 1,000 partitions", loads.many_partitions)
        if self.options.extras:
            self.step(f"{name}: idle", loads.idle)
            self.step(f"{name}: failover", loads.failover)

    def jangada(self, name: str, programs: pathlib.Path) -> None:
        for folder, topics, measure in ((self.disk, ["disk"], self.on_disk),
                                        (self.memory, ["memory", "read"], self.on_memory_disk)):
            with rival_kafka.Jangada(folder / name, self.options.offset, programs, self.options.dir) as system:
                loads = Loads(system, self.figures[name], self.options)
                loads.start(dict.fromkeys(topics, folder / name))
                measure(name, loads)

    def kafka(self, jars: pathlib.Path) -> None:
        """One cluster has both disks, so that it is warmed up once."""
        disk, memory = self.disk / KAFKA, self.memory / KAFKA
        with rival_kafka.Kafka([disk, memory], self.options.offset, jars, self.options.dir) as system:
            loads = Loads(system, self.figures[KAFKA], self.options)
            loads.start({"memory": memory, "read": memory, "disk": disk, "synced": disk})
            self.step("Kafka: warm up", loads.warm_up)
            self.on_memory_disk(KAFKA, loads)
            self.on_disk(KAFKA, loads)

    def transactions_alone(self, jars: pathlib.Path | None) -> None:
        def measure(name: str, system: rival_kafka.Jangada | rival_kafka.Kafka, topic: str,
                    folder: pathlib.Path) -> None:
            with system:
                loads = Loads(system, self.figures[name], self.options)
                loads.start({topic: folder})
                if topic == "disk":
                    loads.transactions()
                else:
                    loads.fill(topic)
                    loads.produce_in_transactions()

        offset, logs = self.options.offset, self.options.dir
        for topic, folder in (("disk", self.disk / OURS), ("memory", self.memory / OURS)):
            self.step(f"{OURS}: transactions, {topic}", measure, OURS, rival_kafka.Jangada(folder, offset, BIN, logs),
                      topic, folder)
        if jars:
            folder = self.disk / KAFKA
            self.step(f"{KAFKA}: transactions", measure, KAFKA, rival_kafka.Kafka([folder], offset, jars, logs), "disk",
                      folder)

    def everyday(self, jars: pathlib.Path | None, kind: type[EverydayLoads] = EverydayLoads) -> None:
        """All clusters run side by side, and one at a time has a load."""
        steps: dict[str, dict[str, Callable[[], Rounds]]] = collections.defaultdict(dict)  # by title and system

        def start(name: str, programs: pathlib.Path) -> None:
            folder, logs = self.disk / name, self.options.dir
            offset = self.options.offset if name == OURS else free_offset(3)
            system = (rival_kafka.Kafka([folder], offset, programs, logs, conditions) if name == KAFKA
                      else rival_kafka.Jangada(folder, offset, programs, logs, conditions))
            clusters.enter_context(system)
            loads = kind(system, self.figures[name], self.options)
            loads.start({"warm-up": folder} if name == KAFKA else {})
            if name == KAFKA:
                loads.warm_up("warm-up")
                system.drop("warm-up")
            for title, load in loads.steps().items():
                steps[title][name] = load
            if name == KAFKA and conditions.slow:
                for title, load in SyncingLoads(system, self.figures[SYNCING], self.options).steps().items():
                    steps[title][SYNCING] = load

        conditions = Conditions(self.options.tls, self.options.slow)
        if conditions.slow:
            self.step("the delays", lambda: self.figures[PLAIN].update(measured_delays(self.disk)))
        with contextlib.ExitStack() as clusters:
            for name, programs in ((OURS, BIN), (RELEASED, self.options.released), (KAFKA, jars)):
                if programs:
                    self.step(f"{name}: start", start, name, programs.resolve())
            chosen = [title for title in steps if not self.options.loads or self.options.loads.search(title)]
            if steps and not chosen:
                self.problems.append(f"FAILED: --loads matches none of: {'; '.join(steps)}"
                                     + ("" if jars else " (Java's clients need Kafka)"))
            for title in chosen:
                self.in_turns(title, {name: load() for name, load in steps[title].items()})

    def queues(self, jars: pathlib.Path | None) -> None:
        """The clusters run side by side, and one at a time has a load. The client is Kafka's, also without Kafka."""
        running: dict[str, QueueLoads] = {}

        def start(name: str) -> None:
            folder, logs = self.disk / name, self.options.dir / "queues"
            logs.mkdir(exist_ok=True)
            client_jars = rival_kafka.fetch(self.options.dir)
            system = (rival_kafka.Kafka([folder], free_offset(3), client_jars, logs) if name == KAFKA
                      else rival_kafka.Jangada(folder, self.options.offset, BIN, logs))
            clusters.enter_context(system)
            loads = QueueLoads(system, self.figures[name], self.options)
            clusters.enter_context(loads.started(client_jars, logs / f"{name}-client.log"))
            running[name] = loads

        with contextlib.ExitStack() as clusters:
            for name in (OURS, KAFKA) if jars else (OURS,):
                self.step(f"{name}: fill a queue", start, name)
            for load in WORKERS:
                self.in_turns(f"a queue, {load}", {name: loads.rounds(load) for name, loads in running.items()})

    def disk_speed(self) -> None:
        piece = 8 << 20
        seconds = statistics.mean(sync_times(self.disk, piece, self.options.seconds))
        self.figures[PLAIN]["disk speed"] = [piece / seconds / 1e6]

    def sync_time(self) -> None:
        self.figures[PLAIN]["sync"] = [1000 * statistics.median(sync_times(self.disk, RECORD_BYTES, 1))]

    def store(self) -> None:
        with tempfile.TemporaryDirectory(dir=self.disk) as folder:
            report = json.loads(subprocess.check_output(
                [BIN / "store_bench", "--json", "--only", "steady", "--dir", folder,
                 "--seconds", f"{self.options.seconds:g}"], timeout=120 + 4 * self.options.seconds))
        for system, key in ((OURS, "store"), (PLAIN, "plain")):
            self.figures[system]["store"] = [report[key]["mb_per_s"]]
            self.figures[system]["store cpu"] = [report[key]["cpu_s_per_gb"]]

    def measure(self, jars: pathlib.Path | None) -> None:
        if self.options.only == "grpc":
            self.everyday(None, GrpcLoads)
            return
        if self.options.only:
            alone = {"transactions": self.transactions_alone, "everyday": self.everyday, "queues": self.queues}
            alone[self.options.only](jars)
            return
        self.step("a plain fdatasync", self.sync_time)
        self.step(OURS, self.jangada, OURS, BIN)
        self.step("the disk alone", self.disk_speed)
        self.step("the store alone", self.store)
        if jars:
            self.step(KAFKA, self.kafka, jars)
        if self.options.released:
            self.step(RELEASED, self.jangada, RELEASED, self.options.released.resolve())
        self.queues(jars)

    def report(self) -> int:
        options, figures = self.options, self.figures
        (options.dir / "figures.json").write_text(json.dumps(figures, indent=1) + "\n")
        rival = "over gRPC against its Kafka port" if options.only == "grpc" else f"against Kafka {rival_kafka.VERSION}"
        print(f"\nJangada {harness.commit()} {rival}: three nodes, 3 replicas, records of "
              f"1 KiB unless named; medians of {options.rounds} times {options.seconds:g} s.")
        if options.tls:
            print("All connections have TLS. Java logs in by SCRAM-SHA-512, librdkafka by PLAIN, gRPC by certificate.")
        if options.slow:
            print(f"A round trip between nodes takes {comparison_table.shown(figures, PLAIN, 'round trip')} ms, and a "
                  f"sync {comparison_table.shown(figures, PLAIN, 'sync')} ms.")
        if options.only:
            rows = comparison_table.ROWS_ALONE[options.only]
            if options.tls or options.slow:
                rows = comparison_table.rows_under(options.slow)
            print("", comparison_table.table(figures, rows), "", sep="\n")
        else:
            print(f"The disk alone writes {comparison_table.shown(figures, PLAIN, 'disk speed')} MB/s.\n")
            rows = comparison_table.ROWS + (comparison_table.EXTRA_ROWS if options.extras else [])
            print(comparison_table.table(figures, rows), "", *comparison_table.requirements(figures), sep="\n")
        costs = figures[KAFKA].get("warm-up cpu")
        if costs is not None and not rival_kafka.Kafka.is_warm(costs):
            print(f"Kafka may NOT have been warm: its gigabytes cost {[round(cost, 1) for cost in costs]} s; "
                  "raise --warmup-seconds or --warmup-gb.")
        for load in WORKERS:
            costs = figures[KAFKA].get(f"queue {load} warm-up cpu")
            if costs and not rival_kafka.Kafka.is_warm(costs):
                print(f"Kafka may NOT have been warm for a queue ({load}): its records cost "
                      f"{[round(cost, 1) for cost in costs]} µs; raise --warmup-seconds.")
        if void := comparison_table.why_void(figures):
            self.problems.append(void)
        print(*self.problems, f"All figures and the nodes' logs are in {options.dir}.", sep="\n")
        return 1 if self.problems else 0


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"it is no regular expression: {error}") from None


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench.sh --against kafka", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--released", type=pathlib.Path, metavar="FOLDER", help="also measure the programs of an earlier release")
    add("--rounds", type=int, default=3, help="of each measurement (%(default)s)")
    add("--seconds", type=float, default=10, help="of each round (%(default)s)")
    add("--settle", type=float, default=10, help="seconds of rest before memory is measured (%(default)s)")
    add("--warmup-gb", type=int, default=30, help="the most that Kafka is warmed up with (%(default)s)")
    add("--warmup-seconds", type=float, default=300, help="the longest that Kafka is warmed up (%(default)s)")
    add("--without-kafka", action="store_true", help="measure Jangada only")
    add("--only", choices=comparison_table.ROWS_ALONE,
        help="the rows of transactions or of queues alone; or in place of all rows those of everyday loads, with "
             "default retention, or those of our gRPC API against our Kafka port")
    add("--tls", action="store_true", help="everyday loads with logins and TLS, between nodes too")
    add("--slow", action="store_true", help="everyday loads with 1 ms between nodes, there and back, and 2 ms a sync")
    add("--loads", type=pattern, metavar="PATTERN", help="only the everyday loads whose titles match: 'Java|keyed'")
    add("--touch-memory", action="store_true",
        help="touch free memory before each everyday round that writes much, which makes fresh pages cheaper")
    add("--extras", action="store_true", help="also failover, start and idle processor")
    add("--dir", type=pathlib.Path, default=ROOT / "build" / "against-kafka", help="a folder on the disk")
    add("--memory-dir", type=pathlib.Path, default="/dev/shm", help="a folder on a memory disk (%(default)s)")
    add("--space-gb", type=float, default=10, help="on each disk; a round ends early beyond it (%(default)s)")
    add("--offset", type=int, help="of the first cluster's ports, as for cluster.sh (any that are free)")
    options = parser.parse_args()
    if not all(0 < number < math.inf for number in (options.rounds, options.seconds, options.space_gb)):
        parser.error("--rounds, --seconds and --space-gb must be above 0")
    if options.offset is not None and not 0 <= options.offset <= MOST_OFFSET:
        parser.error(f"--offset must be from 0 to {MOST_OFFSET}")
    if (options.only and options.extras) or (options.only in ("transactions", "queues") and options.released):
        parser.error("--only does not go with --extras, and --only transactions or queues not with --released")
    if (options.tls or options.slow or options.loads or options.touch_memory) and options.only != "everyday":
        parser.error("--tls, --slow, --loads and --touch-memory need --only everyday")
    if options.released and not (options.released / "jangada-server").is_file():
        parser.error(f"{options.released} has no jangada-server; give --released the folder of the programs")
    options.dir = options.dir.resolve()
    with contextlib.suppress(OSError):  # the next check names the folder
        options.dir.mkdir(parents=True, exist_ok=True)
    for folder in (options.dir, options.memory_dir):
        if not folder.is_dir() or shutil.disk_usage(folder).free < (options.space_gb + SPARE_GB) * GIGA:
            parser.error(f"{folder} is no folder with {options.space_gb + SPARE_GB:g} GB free; choose another with "
                         "--dir or --memory-dir, or lower --space-gb")
    if options.offset is None:
        options.offset = free_offset(3)
    return options


def interrupt(*_: object) -> None:
    """Only once, so that cleaning up is not interrupted."""
    handle_ends(signal.SIG_IGN)
    raise KeyboardInterrupt


def handle_ends(handler: Callable[..., None] | signal.Handlers) -> None:
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, handler)


def main() -> int:
    options = parse_options()
    jars = options.jars = None if options.without_kafka or options.only == "grpc" else rival_kafka.fetch(options.dir)
    handle_ends(interrupt)
    with contextlib.ExitStack() as stack:
        disk, memory = (pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="jangada-", dir=folder)))
                        for folder in (options.dir, options.memory_dir.resolve()))
        comparison = Comparison(options, disk, memory)
        try:
            comparison.measure(jars)
        except KeyboardInterrupt:
            comparison.problems.append("INTERRUPTED: the remaining steps were not run.")
    return comparison.report()


if __name__ == "__main__":
    sys.exit(main())
