"""Fault injection on real processes; run through scripts/chaos.sh.

Three or five jangada-server processes, each in a network namespace and on a disk of its own (a small ext4 over a loop
device), serve clients that write down what they were told, while faults strike one after the other and at times two
together. At the end everything heals, every partition is read from its beginning to its end, the histories are judged, and
the copies of each partition are compared.
There are three workloads: grpc, our own client; kafka, librdkafka with idempotent producers and a group of three members
that leave, die, stand still and come again; and busy, one producer without idempotence that writes as fast as it is answered
and whose records must stand in the order in which they were sent.
With --bank there are transactions in their place: money moves among 10,000 accounts through both APIs, a third of the
transactions is aborted, and every committed transfer must be there once.
With --compact, transactions set and delete the keys of a compacted topic. Every reading and every copy is judged against a
model, and there is one more class of faults: away, a node that is gone for longer than delete.retention.ms.
With --everything all of these share one cluster with three more: python, plain records and a group through our Python package;
python-bank, a second bank through that package and stock librdkafka, which abort without a flush; and queue, workers of both
that accept, retry and reject jobs. Busy is paced, at ten times --rate.
Slow links, lost answers, the procedures of the manual, and a bucket that is slow, failing or away join the faults.
With that bucket some topics are tiered, and at the end it must be sound, hold only what a restore needs, and restore every topic.
Lasting faults of one node join them too; --faults lasting names all of these. Such a fault ends only when running and newly
started clients of five libraries all make progress, or are stuck. A client that is stuck fails the run.
"""

import argparse
import collections
import math
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import threading
import time

from tests.chaos import bucket_check
from tests.chaos import compact_copies
from tests.chaos import copies
from tests.chaos import faults
from tests.chaos.faults import ALONE, COMPACTION_FAULTS, FAULTS, FURTHER_FAULTS, OVERLAPPING, stands_alone
from tests.chaos.lab import ROOT, Lab, LabError
from tests.chaos.lasting import judge
from tests.chaos.lasting.faults import LASTING_FAULTS
from tests.chaos.timeline import picture
from tests.chaos.workloads import DEFAULT_WORKLOADS, KINDS

LEAST_ACKED = 1000
FINISH_SECONDS = 300
PEACE_SECONDS = 10  # of full load before the first fault
AFTERMATH = 5.0  # seconds after a fault's end that still count as its own
OVERLAP = 0.35   # how often a second fault strikes while the first one lasts
MODES = ("bank", "compact", "everything")  # each has an option of its own


def say(text):
    print(text, flush=True)


def parse_arguments(arguments):
    parser = argparse.ArgumentParser(
        prog="chaos.sh", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="Exit: 0 no anomaly, 1 an anomaly, a class of faults that was never injected, too few acknowledgements, "
               "a stuck client, or a cluster that did not come back, 2 wrong arguments.")
    parser.add_argument("--faults", metavar="WORD[,WORD...]",
                        help="classes of faults, of: " + ", ".join(FAULTS) + " (default: all); and of these, "
                             "by default only with --everything: " + ", ".join(FURTHER_FAULTS))
    parser.add_argument("--minutes", type=float, default=5, help="how long faults strike, but each class once at least (default: 5)")
    parser.add_argument("--nodes", type=int, choices=(3, 5), default=3)
    parser.add_argument("--grown", action="store_true",
                        help="the cluster begins with one node; the others are admitted, and partitions get more replicas, under load")
    parser.add_argument("--seed", type=int, default=None, help="of the choice of faults (default: drawn, and printed)")
    who = parser.add_mutually_exclusive_group()
    who.add_argument("--bank", action="store_const", dest="workload", const="bank", default="all",
                     help="the workload of transactions, in place of the others")
    who.add_argument("--compact", action="store_const", dest="workload", const="compact",
                     help="the workload of a compacted topic, in place of the others")
    who.add_argument("--everything", action="store_const", dest="workload", const="everything",
                     help="all workloads in one cluster, with slow links, a bucket, procedures and lasting faults")
    who.add_argument("--workload", choices=(*DEFAULT_WORKLOADS, "python", "python-bank", "queue", "both", "all"),
                     default="all",
                     help="who writes and reads meanwhile; both: grpc and kafka; all: those and busy (default: all)")
    parser.add_argument("--rate", type=float,
                        help="records a second of each workload but busy (default: 300; with --everything 60)")
    parser.add_argument("--partitions", type=int, help="of each topic (default: 6; with --bank 12, with --everything 3)")
    parser.add_argument("--dir", type=pathlib.Path, default=ROOT / "build" / "chaos",
                        help="where logs, history and picture go (default: build/chaos); emptied first")
    options = parser.parse_args(arguments)
    is_everything = options.workload == "everything"
    options.workloads = {"all": DEFAULT_WORKLOADS, "both": ("grpc", "kafka"),
                         "everything": tuple(KINDS)}.get(options.workload, (options.workload,))
    usual = [*FAULTS, *(COMPACTION_FAULTS if "compact" in options.workloads else ())]
    known = [*usual, *FURTHER_FAULTS]
    options.faults = (known if is_everything else usual) if options.faults is None else options.faults.split(",")
    options.faults = [one for word in options.faults for one in (LASTING_FAULTS if word == "lasting" else [word])]
    if options.rate is None:
        options.rate = 60 if is_everything else 300
    if options.partitions is None:
        options.partitions = {"bank": 12, "everything": 3}.get(options.workload, 6)
    if {"bank", "python-bank"} & set(options.workloads) and options.partitions < 2:
        parser.error("a bank needs --partitions 2 or more")
    for word in options.faults:
        if word not in known:
            parser.error(f"{word!r} is not a class of faults; there are: {', '.join(known)}")
    if options.minutes <= 0 or options.rate <= 0 or options.partitions < 1:
        parser.error("--minutes, --rate and --partitions must be above 0")
    if options.seed is None:
        options.seed = int.from_bytes(os.urandom(4), "big")
    return options


class Schedule:
    """Which faults strike when: a shuffled deck of all words, dealt anew when it is empty."""

    def __init__(self, lab, words):
        self.lab = lab
        self.words = words
        self.deck = []
        self.number = 0
        self.events = []  # (word, start, end)
        self.counts = collections.Counter({word: 0 for word in words})
        self.trouble = []  # what a fault found that must not be
        self.began = time.monotonic()

    def next_word(self):
        if not self.deck:
            self.deck = list(self.words)
            self.lab.chance.shuffle(self.deck)
        return self.deck.pop()

    def strike(self, word):
        self.number += 1
        chance = faults.seeded(self.lab.seed, self.number)
        start = time.monotonic()
        try:
            what = (FAULTS | COMPACTION_FAULTS | FURTHER_FAULTS)[word](self.lab, chance)
        except (LabError, RuntimeError, OSError, subprocess.TimeoutExpired) as error:
            self.trouble.append(f"during {word}: {error}")
            say(f"{start - self.began:7.1f} s  {word} failed: {error}")
            return
        if what is None:
            return
        end = time.monotonic()
        self.counts[word] += 1
        self.events.append((word, start, end))
        say(f"{start - self.began:7.1f} s  {what}, {end - start:.1f} s  ({self.lab.acked()} acknowledged)")

    def turn(self):
        first = self.next_word()
        words = [first]
        alone = {word for word in self.words if stands_alone(word, len(self.lab.nodes))}
        others = [word for word in self.words if word in OVERLAPPING and word not in alone and word != first]
        if first not in alone and others and self.lab.chance.random() < OVERLAP:
            words.append(self.lab.chance.choice(others))
        threads = [threading.Thread(target=self.strike, args=(word,)) for word in words]
        for thread in threads:
            thread.start()
            time.sleep(self.lab.chance.uniform(0, 0.5))
        for thread in threads:
            thread.join()
        self.trouble += self.lab.unexpected_ends() + self.lab.ended_workloads()
        time.sleep(self.lab.chance.uniform(0.3, 2))

    def run(self, seconds):
        """For so long, and on until every word was dealt once: on a slow machine a short time is over before."""
        turns = 0
        while (time.monotonic() < self.began + seconds or turns < len(self.words)) and not self.trouble:
            self.turn()
            turns += 1


def longest_silence(progress, start, end):
    """The longest time without any acknowledgement that begins between start and end, in seconds."""
    last_acked, since, longest = None, None, 0.0
    for at, _, acked, *_ in progress:
        if acked != last_acked:
            if since is not None and start <= since <= end:
                longest = max(longest, at - since)
            last_acked, since = acked, at
    return longest


def percentile(values, fraction):
    ordered = sorted(values)
    return ordered[max(0, math.ceil(fraction * len(ordered)) - 1)]


def report(schedule, workloads, options):
    """A table a workload, then what was injected, then what each workload did."""
    for workload in workloads:
        say("")
        say(f"{workload.name:<20}{'faults':>8}{'silence p50':>14}{'p99':>9}{'max':>9}   seconds without any acknowledgement, a fault")
        for word in options.faults:
            waits = [longest_silence(workload.progress, start, end + AFTERMATH)
                     for name, start, end in schedule.events if name == word]
            if waits:
                say(f"{word:<20}{len(waits):>8}{percentile(waits, 0.5):>14.2f}{percentile(waits, 0.99):>9.2f}"
                    f"{max(waits):>9.2f}")
    say("")
    for word in options.faults:
        say(f"fault {word} {schedule.counts[word]}")
    for workload in workloads:
        _, sent, acked, failed, unknown, polled = workload.progress[-1] if workload.progress else (0,) * 6
        say(f"{workload.name}: sent {sent}, acknowledged {acked}, failed {failed}, fate unknown {unknown}, polled {polled}")
        for note in workload.notes:
            say(f"{workload.name}: {note}")


def finish(workloads):
    """Ends all of them, at once; answers what went wrong."""
    problems = []
    for workload in workloads:
        workload.tell_to_finish()
    for workload in workloads:
        code = workload.finish(FINISH_SECONDS)
        if code == 3:
            problems.append(f"{workload.name}: a consumer was given what the log must not hold, or not what it must: "
                            f"see {workload.errors.name}")
        elif code != 0:
            problems.append(f"{workload.name}: the cluster did not answer everything at the end (the workload ended with "
                            f"{code}): see {workload.errors.name}")
    return problems


def too_few(workloads):
    return [f"{workload.name}: only {workload.acked()} acknowledgements: this proves nothing, {LEAST_ACKED} are needed"
            for workload in workloads if workload.acked() < LEAST_ACKED]


def keep(options):
    """Moves the logs, the disks and the history out of the way of the next run; returns where they are."""
    kept = options.dir.with_name(f"{options.dir.name}-failed-{options.seed}")
    shutil.rmtree(kept, ignore_errors=True)
    options.dir.rename(kept)
    return kept


def load_in_peace(workload):
    """Under full load alone every record must stand in its order; what went wrong."""
    deadline = time.monotonic() + PEACE_SECONDS
    while time.monotonic() < deadline and workload.process.poll() is None:
        time.sleep(0.1)
    if workload.process.poll() is not None or workload.acked() < LEAST_ACKED:
        return [f"{workload.name}: acknowledged {workload.acked()} records in {PEACE_SECONDS} s without a fault: "
                f"see {workload.errors.name}"]
    workload.tell_of_faults()
    return []


def compare_copies(lab):
    """What went wrong. The copies of a compacted topic may differ, so they are judged with its history."""
    problems = copies.differences(lab)
    for workload in lab.workloads:
        if workload.name == "compact":
            problems += compact_copies.add_to_history(lab, workload.history)
    return problems


def run(options):
    seconds = options.minutes * 60
    say(f"chaos: {options.nodes} nodes{' grown from one' if options.grown else ''}, {options.minutes:g} minutes of {','.join(options.faults)}, "
        f"--{'' if options.workload in MODES else 'workload '}{options.workload}, --seed {options.seed}")
    try:
        lab = Lab(options.dir, options.nodes, options.seed, options.faults, options.partitions, options.rate,
                  options.workloads, options.grown)
    except (LabError, RuntimeError, OSError, subprocess.SubprocessError) as error:
        say(f"problem: the cluster did not come up: {error}")
        say("verdict: nothing was tried: see the problem above")
        return 1
    problems = []
    for workload in lab.workloads:
        if workload.name == "busy":
            problems += load_in_peace(workload)
    schedule = Schedule(lab, options.faults)
    try:
        schedule.run(seconds)
        problems += schedule.trouble
        say("healing, and reading everything back ...")
        try:
            lab.heal()
            lab.wait_whole()
        except (LabError, RuntimeError) as error:
            problems.append(str(error))
        problems += finish(lab.workloads)
        ended = time.monotonic()
        if not problems:
            say("comparing the copies of every partition ...")
            try:
                lab.find_all_damage()
                problems += compare_copies(lab)
            except LabError as error:
                problems.append(str(error))
        if not problems and lab.bucket:
            say("checking the bucket, and restoring from it ...")
            problems += bucket_check.problems(lab)
        problems += lab.unexpected_ends()
    finally:
        lab.close()
    report(schedule, lab.workloads, options)
    (options.dir / "timeline.svg").write_text(
        picture({workload.name: workload.progress for workload in lab.workloads}, schedule.events, schedule.began,
                ended - schedule.began, f"Acknowledgements under faults: {options.nodes} nodes, seed {options.seed}"))
    for line in judge.table(lab.pauses):
        say(line)
    problems += judge.problems(lab.pauses) + too_few(lab.workloads)
    problems += [f"{word} was never injected" for word in options.faults if schedule.counts[word] == 0]
    good = True
    told = [workload for workload in lab.workloads if workload.history]  # busy judges itself
    for workload in told:
        well, findings = KINDS[workload.name].judge(workload.history)
        say(f"{workload.name}: {findings}")
        good = good and well
    folder = keep(options) if problems or not good else options.dir  # until this seed fails again
    say(f"picture: {folder / 'timeline.svg'}; "
        f"histories: {', '.join(str(folder / workload.history.name) for workload in told)}")
    return conclude(good, problems, lab.workloads, sum(schedule.counts.values()))


def conclude(good, problems, workloads, faults_struck):
    for problem in problems:
        say(f"problem: {problem}")
    if not good:
        say("verdict: ANOMALY, see above")
    elif problems:
        say("verdict: no anomaly in the histories, but the run is not good: see the problems above")
    else:
        shares = ", ".join(f"{workload.name} {workload.acked()}" for workload in workloads)
        say(f"verdict: no anomaly in {sum(workload.acked() for workload in workloads)} acknowledged records ({shares}) "
            f"under {faults_struck} faults")
    return 0 if good and not problems else 1


ENDING_SIGNALS = (signal.SIGTERM, signal.SIGHUP, signal.SIGINT)


def end(*_):
    for number in ENDING_SIGNALS:
        signal.signal(number, lambda *_: None)  # a second one would end the clean-up, and leave nodes behind
    sys.exit("chaos.sh: told to end; cleaning up")


if __name__ == "__main__":
    for number in ENDING_SIGNALS:
        signal.signal(number, end)
    sys.exit(run(parse_arguments(sys.argv[1:])))
