"""Judges the history of the queue's workload (queue_client.py). Its lines, with a job as PARTITION OFFSET:

    sent JOB NUMBER         the cluster has acknowledged it
    early JOB DUE_MS BY_MS  it was delivered before its date
    accepting JOB           a worker is about to accept it
    accepted JOB            that was answered
    stored JOB NUMBER       at the end, the topic holds it
    letter JOB NUMBER       at the end, it has this dead letter
    ready JOB SECOND        from then on it is due, and no worker holds it: it was written without a date, or retried
    got JOB SECOND          a worker has got it
    served PARTITION 0 SECOND   a second queue of the topic, whose worker accepts all at once, has got a job from there
    skipped 0 OFFSET        a topic was created again, and its queue finished this job without a worker seeing it
    remade 0 0              all jobs of such a topic were seen
    ordered-sent JOB SECOND     for a third queue of the topic, which keeps each key's order
    ordered-got JOB DELIVERY SECOND, and ordered-accepting and ordered-accepted with the same words
    finished

Workers always have room. So a job that is ready must come within LONGEST_WAIT of the seconds in which its partition
served the second queue: whatever holds it up for longer is no fault of the machines, but another job. In the ordered
queue, a job is ready once it is sent and the one before it of its key is accepted.

Standard library only.
"""

import bisect
import collections
import pathlib
from collections.abc import Iterable, Iterator, Sequence

from tests.fixture import key_order

JOBS, LETTERS = TOPICS = ("chaos-jobs", "chaos-letters")
LONGEST_DELAY_MS = 20_000
DATED_EVERY, STUCK_EVERY, KEYS = 5, 199, 97  # by the jobs' numbers
STUCK_KEY = "stuck"
# Seconds. A delivery that is lost on its way costs a lock of 10 s, and that can happen twice in a row.
LONGEST_WAIT = 25
SLACK_MS = 2_000  # with a wrong clock on one node
WRONG_DATES = "wrong-dates.txt"  # beside the history: from when to when most nodes' clocks may have been wrong

Job = tuple[int, int]
Events = dict[str, list[tuple[Job, list[int]]]]  # by kind


def key_of(number: int) -> str:
    return STUCK_KEY if number % STUCK_EVERY == 0 else str(number % KEYS)


def waits(events: Events) -> Iterator[tuple[Job, int]]:
    """For each time that a job was ready, the seconds until its next delivery in which its partition served."""
    served, got = collections.defaultdict(list), collections.defaultdict(list)
    for (partition, _), (second,) in sorted(events["served"]):
        served[partition].append(second)
    for job, (second,) in sorted(events["got"]):
        got[job].append(second)
    for job, (second,) in events["ready"]:
        if (later := bisect.bisect_left(got[job], second)) < len(got[job]):
            yield job, bisect.bisect_left(served[job[0]], got[job][later]) - bisect.bisect(served[job[0]], second)


def parse(lines: Iterable[str]) -> Events:
    events: Events = collections.defaultdict(list)
    for kind, *words in map(str.split, lines):
        partition, offset, *more = map(int, words or (0, 0))
        events[kind].append(((partition, offset), more))
    return events


def order_findings(lines: Sequence[str], events: Events) -> Iterator[tuple[str, Job]]:
    keys = {job: key_of(number) for job, (number,) in events["stored"] if number % DATED_EVERY != 0}
    journal = [key_order.Event(words[2], kind.removeprefix("ordered-"), (int(words[0]), int(words[1])))
               for kind, *words in map(str.split, lines) if kind.startswith("ordered-")]
    yield from (("overtook its key", job) for job in key_order.overtakers(keys, journal))
    accepting = dict(events["ordered-accepting"])
    yield from (("lost ordered job", job) for job, _ in events["stored"] if job not in accepting)
    sent, accepted = ({job: more[-1] for job, more in events[kind]} for kind in ("ordered-sent", "ordered-accepted"))
    first_got = {job: more[-1:] for job, more in reversed(events["ordered-got"])}
    ready = [(later, [max(sent[later], accepted[earlier])]) for earlier, later in key_order.pairs(keys)
             if later in sent and earlier in accepted]
    waited = waits({"served": events["served"], "got": list(first_got.items()), "ready": ready})
    yield from (("held up by another key", job) for job, seconds in waited if seconds > LONGEST_WAIT)


def findings(lines: Sequence[str], wrong_dates: Sequence[tuple[int, int]] = ()) -> Iterator[tuple[str, Job | None]]:
    events = parse(lines)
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
    yield from (("skipped", job) for job, _ in events["skipped"])
    yield from (("held up", job) for job, seconds in waits(events) if seconds > LONGEST_WAIT)
    yield from order_findings(lines, events)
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
    longest = max([0, *(seconds for _, seconds in waits(parse(lines)))])
    return True, (f"{counts['stored']} jobs, {counts['accepted']} answered acceptances, "
                  f"{counts['letter']} dead letters, {counts['remade']} topics created again, "
                  f"{counts['ordered-accepted']} answered acceptances in order; "
                  f"the longest wait took {longest} s")
