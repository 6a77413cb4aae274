"""The benchmark's table: a line for each comparison, the worst ratio first. It measures nothing."""

import statistics
from typing import NamedTuple

from tests.bench.interfaces.rows import Row
from tests.bench.interfaces.stage import Cost

LEGEND = """\
Processor time in µs, of one record or one command: ours, the rival's, and their ratio. ! marks a missed aim.
The nodes' time is that of all three, less their idle work. It is left out where idle work was most of it.
The lone record's figures include idle work."""


class Figure(NamedTuple):
    ours: float
    theirs: float | None  # None: no rival was run
    aim: float
    is_count: bool = False  # the aim bounds the figure itself, not its ratio

    @property
    def ratio(self) -> float:
        return self.ours / self.theirs if self.theirs else 0

    def cells(self) -> list[str]:
        missed = (self.ours if self.is_count else self.ratio) > self.aim
        return [_number(self.ours), _number(self.theirs), _number(self.ratio), f"{self.aim:g}{'!' if missed else ' '}"]


class Line(NamedTuple):
    name: str
    rival: str
    client: Figure | None
    nodes: Figure | None

    @property
    def worst(self) -> float:
        return max((figure.ratio for figure in (self.client, self.nodes) if figure), default=0)


def _number(value: float | None) -> str:
    return "-" if not value else f"{value:,.0f}" if value >= 100 else f"{value:.{1 if value >= 10 else 2}f}"


def mean(costs: list[Cost]) -> Cost:
    return Cost(*map(statistics.mean, zip(*costs, strict=True)))


def median(costs: list[Cost]) -> Cost:
    return Cost(*map(statistics.median, zip(*costs, strict=True)))


def line_of(row: Row, ours: Cost, theirs: Cost) -> Line:
    client = nodes = None
    if row.client_aim is not None:
        client = Figure(1e6 * ours.client_seconds, 1e6 * theirs.client_seconds, row.client_aim)
    if all(cost.nodes_seconds > 1.5 * cost.idle_seconds for cost in (ours, theirs)):
        nodes = Figure(*(1e6 * (cost.nodes_seconds - cost.idle_seconds) for cost in (ours, theirs)), row.nodes_aim)
    return Line(row.name, row.theirs.load.name, client, nodes)


def render(lines: list[Line]) -> str:
    table = [["worst", "client", "rival's", "ratio", "aim ", "nodes", "rival's", "ratio", "aim ", "row", "rival"]]
    for line in sorted(lines, key=lambda line: -line.worst):
        figures = [cell for one in (line.client, line.nodes) for cell in (one.cells() if one else 4 * [""])]
        table.append([_number(line.worst), *figures, line.name, line.rival])
    *widths, name_width, _ = (max(map(len, column)) for column in zip(*table, strict=True))
    return "\n".join("  ".join([*map(str.rjust, figures, widths), name.ljust(name_width), rival])
                     for *figures, name, rival in table)
