"""Does each job through each interface, beside what a user would take instead, and prints the ratios of processor time,
worst first. The rivals use the Kafka port of the same three nodes. Each run is checked, and printed on stderr."""

import argparse
import collections
import dataclasses
import functools
import math
import pathlib
import sys
from collections.abc import Callable

from tests.bench.against_kafka import pattern
from tests.bench.interfaces import commands, groups, lone_record, producing, queues, reading, table, transactions
from tests.bench.interfaces.inputs import LOGS, log_lines
from tests.bench.interfaces.rows import Row, Run
from tests.bench.interfaces.stage import Cost, Stage, new_stage
from tests.bench.interfaces.table import Figure, Line
from tests.bench.rounds import repeat_for
from tests.fixture.local_cluster import BIN

JOB_ROWS = [*producing.ROWS, *reading.ROWS, *groups.ROWS, *transactions.ROWS, *queues.ROWS]
COMMAND_TIMES = {10: 20, 10_000: 5}  # by the cluster's topics
IDLE_SECONDS = 1


def prepare_jobs(stage: Stage) -> None:
    """A cluster's first group and first transaction create internal topics, which no run should pay for."""
    stage.measure(Run(transactions.transactions, transactions.command, LOGS, 1))
    stage.measure(Run(groups.groups, groups.command, LOGS, 1))


class Benchmark:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.lines = log_lines(options.lines)

    def scaled(self, run: Run) -> Run:
        return run._replace(records=max(1, round(run.records * self.options.length)))

    def chosen(self, rows: list[Row]) -> list[Row]:
        return [dataclasses.replace(row, ours=self.scaled(row.ours), theirs=self.scaled(row.theirs))
                for row in rows if self.options.only.search(row.name)]

    def one_round(self, stage: Stage, run: Run) -> Cost:
        costs = repeat_for(self.options.seconds, lambda: stage.measure(run),
                           lambda cost: run.records * cost.elapsed_seconds)
        cost, records = table.mean(costs), len(costs) * run.records
        print(f"{run.job.__name__}: {run.load.name}; {run.input.name}: {records:,} in "
              f"{records * cost.elapsed_seconds:.2f} s, {1 / cost.elapsed_seconds:,.0f} a second",
              file=sys.stderr, flush=True)
        return cost

    def in_rounds(self, runs: list[tuple[Stage, Run]]) -> dict[tuple[Stage, Run], Cost]:
        costs = collections.defaultdict(list)
        for stage, run in self.options.rounds * list(dict.fromkeys(runs)):
            costs[stage, run].append(self.one_round(stage, run))
        return {key: table.median(rounds) for key, rounds in costs.items()}

    def compare(self, rows: list[Row], prepare: Callable[[Stage], None]) -> list[Line]:
        """On a cluster of their own."""
        if not (rows := self.chosen(rows)):
            return []
        with new_stage(self.lines) as stage:
            prepare(stage)
            stage.measure_idle_work(IDLE_SECONDS * min(1, self.options.length))
            costs = self.in_rounds([(stage, run) for row in rows for run in (row.ours, row.theirs)])
        return [table.line_of(row, costs[stage, row.ours], costs[stage, row.theirs]) for row in rows]

    def lone_record(self) -> list[Line]:
        """The clusters run one after the other, since an idle one would wake the processor for the other."""
        if not self.options.only.search(lone_record.NAME):
            return []
        run, costs = self.scaled(lone_record.RUN), []
        for programs in filter(None, (BIN, self.options.released)):
            with new_stage(self.lines, programs) as stage:
                stage.measure(run._replace(records=1 + run.records // 5))  # the nodes connect, and settle
                costs.append(self.in_rounds([(stage, run)])[stage, run])
        ours, released = costs[0], costs[1] if self.options.released else None
        rival = "the released nodes" if released else "none without --released"
        return [Line(lone_record.NAME, rival, None, Figure(
                    1e6 * ours.nodes_seconds, released and 1e6 * released.nodes_seconds, lone_record.NODES_AIM)),
                Line(f"{lone_record.NAME}; wake-ups, not µs", rival, None, Figure(
                    ours.wake_ups, released and released.wake_ups, lone_record.WAKE_UPS_AIM, is_count=True))]

    def run(self) -> list[Line]:
        lines = self.compare(JOB_ROWS, prepare_jobs)
        for topics, times in COMMAND_TIMES.items():
            prepare = functools.partial(commands.fill_cluster, topics=topics)
            lines += self.compare(commands.rows_for(topics, times), prepare)
        return lines + self.lone_record()


def row_names() -> list[str]:
    rows = [*JOB_ROWS, *(row for topics in COMMAND_TIMES for row in commands.rows_for(topics, 1))]
    return [*(row.name for row in rows), lone_record.NAME]


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench.sh --interfaces", description=__doc__)
    parser.add_argument("--only", type=pattern, default="", metavar="PATTERN")
    parser.add_argument("--lines", type=pathlib.Path, metavar="FOLDER")
    parser.add_argument("--released", type=pathlib.Path, metavar="FOLDER")
    parser.add_argument("--rounds", type=int, default=1, metavar="N")
    parser.add_argument("--length", type=float, default=1, metavar="FACTOR")
    parser.add_argument("--seconds", type=float, default=0, metavar="S")
    options = parser.parse_args(words)
    if options.rounds < 1 or not 0 < options.length < math.inf:
        parser.error("--rounds and --length must be positive numbers")
    if not 0 <= options.seconds < math.inf:
        parser.error("--seconds must be a number, and not negative")
    if options.lines and not log_lines(options.lines):
        parser.error(f"{options.lines} has no *.log file with a line")
    if not any(map(options.only.search, row_names())):
        parser.error("no row's name matches --only")
    if options.released and not (options.released / "jangada-server").exists():
        parser.error(f"{options.released} has no jangada-server")
    return options


def main() -> None:
    lines = Benchmark(parse(sys.argv[1:])).run()
    print(f"{table.render(lines)}\n\n{table.LEGEND}")


if __name__ == "__main__":
    main()
