"""Judges how long clients pause while a fault lasts, and prints the pauses as a table. Times are seconds of the
monotonic clock. Standard library only.

A client makes progress when a record of its own is acknowledged, or when it reads one. Once the fault has begun, only
records that were written since then count, because the faulty node can serve the older ones by itself.
"""

import dataclasses
import itertools
import math
from collections.abc import Iterable, Sequence

AIM_SECONDS = 15  # a client should pause at most so long beyond its own time-out
STUCK_SECONDS = 3 * AIM_SECONDS  # beyond that time-out; it leaves room for a slow, busy machine
RECENT_SECONDS = 3


@dataclasses.dataclass
class Client:
    """One watched client. One thread adds its progress, and any may read it."""
    library: str
    role: str
    name: str  # also of its group or queue
    timeout_seconds: float  # for which it waits for a silent node
    is_new: bool  # it was started during the fault
    started: float
    progress: list[tuple[float, float]] = dataclasses.field(default_factory=list)  # when, and the record's time
    has_ended: bool = False

    def moments(self, began: float, now: float) -> list[float]:
        """The start of the fault or of the client, and each progress from then until `now`."""
        start = max(began, self.started)
        return [start, *(at for at, written in self.progress if start <= at <= now and written >= began)]

    def is_decided(self, began: float, now: float) -> bool:
        """Whether it is working, or there is no more reason to wait for it."""
        moments = self.moments(began, now)
        silence = now - moments[-1]
        is_working = len(moments) > 1 and silence < RECENT_SECONDS
        return is_working or self.has_ended or silence > self.timeout_seconds + STUCK_SECONDS


@dataclasses.dataclass(frozen=True)
class Pause:
    """The longest time without progress of one client during one fault."""
    fault: str
    client: Client
    seconds: float
    has_ended: bool  # the client gave up

    @property
    def is_stuck(self) -> bool:
        return self.has_ended or self.seconds > self.client.timeout_seconds + STUCK_SECONDS

    @property
    def misses_aim(self) -> bool:
        return self.seconds > self.client.timeout_seconds + AIM_SECONDS

    def __str__(self) -> str:
        client = self.client
        what = "gave up" if self.has_ended else f"made no progress for {self.seconds:.0f} s"
        return (f"during {self.fault}, a {'new' if client.is_new else 'running'} {client.role} of {client.library} "
                f"({client.name}) {what}")


def pause_of(fault: str, client: Client, began: float, ended: float) -> Pause:
    moments = [*client.moments(began, ended), ended]
    return Pause(fault, client, max(after - before for before, after in itertools.pairwise(moments)), client.has_ended)


def problems(pauses: Iterable[Pause]) -> list[str]:
    return [str(pause) for pause in pauses if pause.is_stuck]


def _cell(pauses: Sequence[Pause]) -> str:
    def longest(is_new: bool) -> str:
        chosen = [pause for pause in pauses if pause.client.is_new == is_new]
        if any(pause.is_stuck for pause in chosen):
            return "stuck"
        return str(math.ceil(max(pause.seconds for pause in chosen))) if chosen else "-"
    return f"{longest(False)} / {longest(True)}"


def table(pauses: Sequence[Pause]) -> list[str]:
    """In Markdown, with a row for each fault and a column for each library. Then the pauses that miss the aim."""
    if not pauses:
        return []
    libraries = list(dict.fromkeys(pause.client.library for pause in pauses))
    rows = [["fault", *libraries], ["---"] * (1 + len(libraries))]
    for fault in dict.fromkeys(pause.fault for pause in pauses):
        rows.append([fault, *(_cell([one for one in pauses if (one.fault, one.client.library) == (fault, library)])
                              for library in libraries)])
    return ["The longest pause in seconds, of running / of new clients:", *(f"| {' | '.join(row)} |" for row in rows),
            *(f"slow: {pause}" for pause in pauses if pause.misses_aim and not pause.is_stuck)]
