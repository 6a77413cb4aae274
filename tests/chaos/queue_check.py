"""Judges the history of the queue's workload (queue_client.py). Its lines, with a job as PARTITION OFFSET:

    sent JOB NUMBER         the cluster has acknowledged it
    early JOB DUE_MS BY_MS  it was delivered before its date
    accepting JOB           a worker is about to accept it
    accepted JOB            that was answered
    stored JOB NUMBER       at the end, the topic holds it
    letter JOB NUMBER       at the end, it has this dead letter
    finished

Standard library only.
"""

import collections
import pathlib
from collections.abc import Iterable, Iterator, Sequence

JOBS, LETTERS = TOPICS = ("chaos-jobs", "chaos-letters")
LONGEST_DELAY_MS = 20_000
SLACK_MS = 2_000  # with a wrong clock on one node
WRONG_DATES = "wrong-dates.txt"  # beside the history: from when to when most nodes' clocks may have been wrong

Job = tuple[int, int]


def findings(lines: Iterable[str], wrong_dates: Sequence[tuple[int, int]] = ()) -> Iterator[tuple[str, Job | None]]:
    events: dict[str, list[tuple[Job, list[int]]]] = collections.defaultdict(list)
    for kind, *words in map(str.split, lines):
        partition, offset, *more = map(int, words or (0, 0))
        events[kind].append(((partition, offset), more))
    if not events["finished"]:
        yield "unfinished", None
        return
    stored = dict(events["stored"])
    accepting, accepted, letters = (collections.Counter(job for job, _ in events[kind])
                                    for kind in ("accepting", "accepted", "letter"))
    yield from (("lost record", job) for job, number in events["sent"] if stored.get(job) != number)
    yield from (("lost job", job) for job in stored if not accepting[job] and not letters[job])
    yield from (("accepted twice", job) for job, count in accepted.items() if count > 1)
    yield from (("accepted and dead", job) for job in accepted if letters[job])
    yield from (("doubled letter", job) for job, count in letters.items() if count > 1)
    yield from (("wrong letter", job) for job, number in events["letter"] if stored.get(job) != number)
    for job, (due_ms, by_ms) in events["early"]:
        if by_ms > SLACK_MS and not any(start <= due_ms <= end + LONGEST_DELAY_MS for start, end in wrong_dates):
            yield "early", job


def judge(history: pathlib.Path) -> tuple[bool, str]:
    lines = history.read_text().splitlines()
    clocks = history.with_name(WRONG_DATES)
    spans = map(str.split, clocks.read_text().splitlines() if clocks.exists() else [])
    found = list(findings(lines, [(int(start), int(end)) for start, end in spans]))
    if found:
        return False, f"{len(found)} anomalies: " + ", ".join(f"{what} {job}" for what, job in found[:10])
    counts = collections.Counter(line.partition(" ")[0] for line in lines)
    return True, f"{counts['stored']} jobs, {counts['accepted']} answered acceptances, {counts['letter']} dead letters"
