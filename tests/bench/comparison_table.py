"""The table of `scripts/bench.sh --against kafka`: figures, ratios, aims and verdicts. It measures nothing."""

import dataclasses
import statistics
from collections.abc import Sequence

# {system: {figure: [one value a round]}}
Figures = dict[str, dict[str, list[float]]]
OURS, RELEASED, KAFKA, SYNCING, PLAIN = "Jangada", "released", "Kafka", "Kafka, syncing", "plain file"

NOISE = 0.05  # a smaller difference from the released programs is none
DISK_SHARE = 0.85  # of the disk's speed, divided among three nodes: no design gets much more
QUIET_KAFKA_MB_PER_S = 75  # warm, on two cores


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    figure: str
    against: str
    aim: float | None = None  # our figure as a multiple of that of `against`
    required: float | None = None
    more_is_better: bool = False
    their_figure: str | None = None  # if it is not the same as ours

    def reaches(self, ratio: float, bound: float) -> bool:
        return ratio >= bound if self.more_is_better else ratio <= bound

    def bound(self, value: float) -> str:
        return f"{'at least' if self.more_is_better else 'at most'} {value:g}"


TRANSACTION_ROWS = [
    Row("transactions of one record each, disk, a second", "transactions", KAFKA, 2, more_is_better=True),
    Row("produce with a commit every 100 ms, against idempotent produce, memory disk, MB/s", "transactional produce",
        OURS, 0.9, more_is_better=True, their_figure="idempotent produce"),
]
QUEUE_ROWS = [
    Row("a queue in bulk, Java, 6 workers, 200 bytes, records acknowledged a second", "queue bulk rate", KAFKA, 2,
        more_is_better=True),
    Row("the same, processor, µs a record", "queue bulk cpu", KAFKA, 0.5),
    Row("a queue with 32 workers that take one record at a time, records acknowledged a second", "queue single rate",
        KAFKA, 2, more_is_better=True),
    Row("the same, processor, µs a record", "queue single cpu", KAFKA, 0.5),
]
ROWS = [
    Row("produce in batches of 128 KiB, memory disk, MB/s", "memory produce", KAFKA, 2, 1.5, more_is_better=True),
    Row("the same, one disk for all nodes, MB/s", "disk produce", KAFKA, 1.5, more_is_better=True),
    Row("processor of all nodes to produce, memory disk, s/GB", "memory produce cpu", KAFKA, 0.4, 0.5),
    Row("the same, disk, s/GB", "disk produce cpu", KAFKA, 0.4),
    Row("p99 at 20,000 records/s, linger 5 ms, disk, ms", "20000 p99", KAFKA, 0.8, 1),
    Row("the same, against Kafka that syncs", "20000 p99", SYNCING, 0.4),
    Row("p99 at 20,000 records/s, linger 5 ms, memory disk, ms", "memory 20000 p99", KAFKA, 0.8),
    Row("p50 at 2,000 records/s, linger 0, against a median `fdatasync`, ms", "2000 p50", PLAIN, 3,
        their_figure="sync"),
    Row("the same, p99", "2000 p99", PLAIN, 10, their_figure="sync"),
    Row("one record a request, disk, records/s", "small", RELEASED, 1.5, more_is_better=True),
    Row("consume, memory disk, MB/s", "consume", KAFKA, 1.3, more_is_better=True),
    Row("processor of all nodes to consume, s/GB", "consume cpu", KAFKA, 0.65),
    Row("the store alone, MB/s", "store", PLAIN, 1, more_is_better=True),
    Row("processor of the store alone, s/GB", "store cpu", PLAIN, 2),
    Row("memory of a node with 1,000 partitions, after the load, MiB", "memory", KAFKA, 0.15),
    *TRANSACTION_ROWS,
    *QUEUE_ROWS,
]


def against_kafka(title: str, load: str, speed: float | None = None, cpu: float | None = None) -> list[Row]:
    return [Row(f"{title}, MB/s", f"{load} speed", KAFKA, speed, more_is_better=True),
            Row("the same, processor, s/GB", f"{load} cpu", KAFKA, cpu)]


def with_latency(title: str, load: str, cpu: float | None = None) -> list[Row]:
    return [Row(f"{title}, p99, ms", f"{load} p99", KAFKA),
            Row("the same, processor, µs a record", f"{load} cpu", KAFKA, cpu)]


EVERYDAY_ROWS = [
    Row("a lone record (200 a second), processor, µs", "lone cpu", RELEASED),
    Row("the same, against Kafka", "lone cpu", KAFKA),
    Row("gRPC, six producers that wait for each record, requests/s", "grpc-1 requests", RELEASED, 2.5,
        more_is_better=True),
    Row("the same, for each batch of 16 KB", "grpc-16 requests", RELEASED, more_is_better=True),
    Row("gRPC, batches of 250 KB, requests/s", "grpc-250 requests", RELEASED, more_is_better=True),
    Row("the same, processor, against our Kafka port, s/GB", "grpc-250 cpu", OURS, 1, their_figure="large cpu"),
    *against_kafka("1 KiB in batches of 128 KiB", "large", 3.5, 0.2),
    *against_kafka("Java's producer as it comes", "java", 2.5, 0.25),
    *against_kafka("100 bytes, 1,000 keys, idempotent", "keyed", cpu=0.5),
    *against_kafka("text of 300 bytes, lz4", "lz4"),
    *against_kafka("text of 300 bytes, zstd", "zstd"),
    *against_kafka("1,000 partitions, keyed", "many"),
    Row("the same, memory of a node afterwards, MiB", "many memory", KAFKA),
    *against_kafka("four readers from the start", "readers", 1.1, 1),
    Row("100 records/s to a consumer of 1,000 partitions, against one of 6, processor, µs a record", "trickle-1000 cpu",
        OURS, 1.3, their_figure="trickle-6 cpu"),
    Row("the same, against Kafka", "trickle-1000 cpu", KAFKA),
    Row("the same over gRPC, against one of 6", "grpc-trickle-1000 cpu", OURS, their_figure="grpc-trickle-6 cpu"),
    Row("100 records/s to Java's consumer of 2,000 partitions, processor, µs a record", "trickle-2000 cpu", KAFKA, 0.5),
    Row("a reader that begins ten seconds behind 51 MB/s, MB/s", "lagging speed", KAFKA, more_is_better=True),
    Row("the same, p99 of the producer meanwhile, ms", "lagging p99", KAFKA),
    *with_latency("200 records/s to a consumer", "through-200"),
    *with_latency("2,000 records/s to a consumer", "through-2000"),
    *with_latency("40 producers of 50 records/s", "slow", 0.4),
]
GRPC_ROWS = [
    Row("a reader from the start, processor, s/GB", "grpc reader cpu", OURS, 1.5, their_figure="kafka reader cpu"),
    Row("the same, records/s", "grpc reader speed", OURS, 0.8, more_is_better=True, their_figure="kafka reader speed"),
    Row("lone writes (200 a second), processor, µs", "grpc lone cpu", OURS, 1.1, their_figure="kafka lone cpu"),
    Row("writes in batches of 128 KiB, processor, s/GB", "grpc large cpu", OURS, 1.1, their_figure="kafka large cpu"),
]
ROWS_ALONE = {"transactions": TRANSACTION_ROWS, "everyday": EVERYDAY_ROWS, "queues": QUEUE_ROWS,
              "grpc": GRPC_ROWS}  # by --only
EXTRA_ROWS = [
    Row("kill -9 of a leader to the next acknowledgement, ms", "failover", KAFKA, 0.2),
    Row("start to the first acknowledgement, ms", "start", KAFKA, 0.1),
    Row("idle processor of all nodes with 1,000 partitions, % of a core", "idle cpu", KAFKA),
]


def rows_under(slow: bool) -> list[Row]:
    """The everyday rows with the aims for slow disks and links, or else with those for TLS."""
    rows = []
    for row in EVERYDAY_ROWS:
        aimed = row.against == KAFKA and row.figure.endswith(" speed" if slow else " cpu")
        rows.append(dataclasses.replace(row, aim=(1 if slow else 0.5) if aimed else None))
        reads = row.figure.startswith(("readers", "lagging"))
        if slow and row.against == KAFKA and row.figure.endswith((" speed", " p99")) and not reads:
            rows.append(dataclasses.replace(row, title="the same, against Kafka that syncs", against=SYNCING,
                                            aim=2 if aimed else None))
    return rows


def median(figures: Figures, system: str, figure: str) -> float | None:
    values = figures.get(system, {}).get(figure)
    return statistics.median(values) if values else None


def divide(a: float | None, b: float | None) -> float | None:
    return a / b if a is not None and b else None


def ratio_of(figures: Figures, row: Row, system: str = OURS) -> float | None:
    against = system if row.against == OURS else row.against
    return divide(median(figures, system, row.figure), median(figures, against, row.their_figure or row.figure))


def shown(figures: Figures, system: str, figure: str) -> str:
    """The median, and the range of the rounds."""
    middle = median(figures, system, figure)
    if middle is None:
        return "-"
    values = figures[system][figure]
    form = ",.0f" if middle >= 100 else ".1f" if middle >= 10 else ".2f"
    return f"{middle:{form}}" + (f" ({min(values):{form}} - {max(values):{form}})" if len(values) > 1 else "")


def verdict(figures: Figures, row: Row) -> str:
    ratio = ratio_of(figures, row)
    if ratio is None:
        return "not measured"
    if row.aim is None:
        return ""
    if row.reaches(ratio, row.aim):
        return "met"
    share = divide(median(figures, OURS, row.figure), median(figures, PLAIN, "disk speed"))
    if row.figure == "disk produce" and share is not None:
        return f"{'met' if 3 * share >= DISK_SHARE else 'MISSED'}: {300 * share:.0f} % of the disk's speed"
    return "MISSED"


def table(figures: Figures, rows: Sequence[Row]) -> str:
    lines = [["what", OURS, "against", "ratio", "released", "aim", "verdict"], ["---"] * 7]
    for row in rows:
        ratios = [ratio_of(figures, row, system) for system in (OURS, RELEASED)]
        aim = "" if row.aim is None else row.bound(row.aim)
        if row.figure == "disk produce":
            aim += f", or {100 * DISK_SHARE:.0f} % of the disk's speed"
        lines.append([row.title, shown(figures, OURS, row.figure),
                      f"{row.against}: {shown(figures, row.against, row.their_figure or row.figure)}",
                      *("-" if ratio is None else f"{ratio:.2f}" for ratio in ratios), aim, verdict(figures, row)])
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)


def requirements(figures: Figures) -> list[str]:
    """One line for each thing that must hold."""
    lines, compared, worse = [], 0, []
    for row in ROWS:
        if row.required is not None:
            ratio = ratio_of(figures, row)
            word = "not measured" if ratio is None else "holds" if row.reaches(ratio, row.required) else "FAILS"
            lines.append(f"{word}: {row.title}: {row.bound(row.required)} times {row.against}'s")
        change = divide(median(figures, OURS, row.figure), median(figures, RELEASED, row.figure))
        if change is not None:
            compared += 1
            if not row.reaches(change, 1 - NOISE if row.more_is_better else 1 + NOISE):
                worse.append(f"; {row.figure} is {change:.2f} times theirs")
    word = "FAILS" if worse else "holds" if compared else "not measured"
    return [*lines, f"{word}: none of {compared} lines is over {100 * NOISE:.0f} % worse than the released programs'"
            + "".join(worse)]


def why_void(figures: Figures) -> str | None:
    """None: the run counts."""
    speed = median(figures, KAFKA, "memory produce")
    if speed is None or speed >= QUIET_KAFKA_MB_PER_S * 2 / 3:
        return None
    return (f"VOID: Kafka made {speed:.0f} MB/s, and makes at least {QUIET_KAFKA_MB_PER_S} when it is warm and the "
            "machine quiet; run it again when nobody else uses the machine.")
