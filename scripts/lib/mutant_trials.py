"""The trials of seeded bugs: which seed kills which mutant, and what the table says. Used by mutants.py.

Seeds are tried in turns, one of each mutant that still lives, until each is dead or has had its number of runs. So the
verdict does not depend on the machine's speed, unless --cpu-seconds ends the trials early.
Mutants begin at different seeds, so that the table does not depend on what one world is like.
A world that never comes to a mutant's place is the same with it and without it. So each such run tells which other
mutants that world cannot kill, and they pass over its seed.
"""

import concurrent.futures
import functools
import os
import pathlib
import re
import resource
import signal
import subprocess
import sys
import tempfile
import time
import zlib

# These only detect hangs. A world or a unit test takes a few seconds, and many times as long under a sanitizer.
HANG_CPU_SECONDS = 900
UNIT_TEST_SECONDS = 1800
MAY_SURVIVE = 1 / 20
MAY_NEED_A_UNIT_TEST = 1 / 5
SEEDS_OF_A_THEME = 2_000  # more than there is time for
MOST_RUNS = 200  # of one mutant
RUNS_OF_SURVIVORS = 15  # of those whose file says why they may live, or names a unit test: the others need the time
TURNS_OF_THE_OTHERS = 4  # for the same reason, the others get so many runs for each run of theirs


class Outcome:
    """Of one seed: the checker that failed it ("" if none did), and whether the mutant's place was come to."""

    def __init__(self, seed, checker, what, reached, cpu_seconds):
        self.seed = seed
        self.checker = checker
        self.what = what
        self.reached = reached
        self.cpu_seconds = cpu_seconds
        self.places: set[str] | None = None  # the mutants whose places it came to; None: it did not tell

    def misses(self, mutant: str) -> bool:
        """Whether this world passed without coming to the mutant's place."""
        return not self.checker and self.places is not None and mutant not in self.places


def judge(seed, status, stdout, stderr, cpu_seconds):
    reached = re.search(r"come to (\d+) times", stdout)
    # Who ended before he could count has been where it ended.
    count = int(reached.group(1)) if reached else 1
    if os.WIFEXITED(status) and os.WEXITSTATUS(status) == 0:
        outcome = Outcome(seed, "", "", count, cpu_seconds)
        if places := re.search(r"^  places of seeded bugs:(.*)", stdout, re.M):
            outcome.places = set(places.group(1).split())
        return outcome
    failed = re.search(r"^  (\S+) at [0-9.]+ s: (.*)", stdout, re.M)
    if failed and os.WIFEXITED(status):
        return Outcome(seed, failed.group(1), failed.group(2), count, cpu_seconds)
    if os.WIFSIGNALED(status) and os.WTERMSIG(status) == signal.SIGXCPU:
        return Outcome(seed, "hang", "it did not end", count, cpu_seconds)
    last = stderr.strip().splitlines()[-1] if stderr.strip() else f"it ended with status {status}"
    return Outcome(seed, "CHECK" if "CHECK failed" in stderr else "crash", last, count, cpu_seconds)


def run_seed(program, seed, mutant=None, faults=True):
    """One world in a process of its own."""
    command = [program, "--seed", str(seed)]
    if mutant:
        command += ["--mutant", mutant]
    if not faults:
        command.append("--no-faults")
    with tempfile.TemporaryFile("w+") as stdout, tempfile.TemporaryFile("w+") as stderr:
        limit = lambda: resource.setrlimit(resource.RLIMIT_CPU, (HANG_CPU_SECONDS, HANG_CPU_SECONDS + 5))
        process = subprocess.Popen(command, stdout=stdout, stderr=stderr, preexec_fn=limit)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode == 2:
            stderr.seek(0)
            raise SystemExit(f"{' '.join(command)}: {stderr.read().strip()}")
        stdout.seek(0)
        stderr.seek(0)
        return judge(seed, status, stdout.read(), stderr.read(), usage.ru_utime + usage.ru_stime)


def unit_test_fault(folder: pathlib.Path, program: str, test: str, mutant: str) -> str:
    """Why this test of a program below the folder does not show the bug; empty if it does."""
    paths = [path for path in sorted(folder.rglob(program)) if path.is_file()]
    if not paths:
        return "is not built"

    def run_test(chosen: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([paths[0], f"--gtest_filter={test}"], env={**os.environ, "JANGADA_MUTANT": chosen},
                              capture_output=True, text=True, errors="replace", timeout=UNIT_TEST_SECONDS)

    try:
        unmutated = run_test("")
        if unmutated.returncode != 0:
            return "fails without the bug"
        if "[ RUN      ]" not in unmutated.stdout:  # a filter that matches nothing passes
            return "does not exist"
        return "passes with the bug" if run_test(mutant).returncode == 0 else ""
    except subprocess.TimeoutExpired:
        return "does not end"


@functools.cache
def seeds_of_theme(program, first_seed, count, theme):
    listed = subprocess.run([program, "--seeds", str(count), "--first-seed", str(first_seed), "--list-theme", theme],
                            capture_output=True, text=True)
    if listed.returncode != 0:
        raise SystemExit(f"no seeds of the theme {theme!r}: {listed.stderr.strip()}")
    return [int(line) for line in listed.stdout.split()]


def seeds_of(mutant, arguments):
    """The seeds on which a mutant is tried, one after the other. They are the same with --only."""
    skipped = zlib.crc32(mutant.name.encode()) % arguments.starts
    if not mutant.theme:
        return range(arguments.first_seed + skipped, arguments.first_seed + skipped + arguments.max_seeds)
    return seeds_of_theme(arguments.sim, arguments.first_seed, SEEDS_OF_A_THEME, mutant.theme)[skipped:]


class Trial:
    """One mutant's life."""

    def __init__(self, mutant, seeds):
        self.mutant = mutant
        self.seeds = seeds      # in the order in which they are tried
        self.given = 0          # so many of them are done, under way or passed over
        self.runs = 0           # so many of those were not passed over
        self.under_way = 0
        self.reached_seeds = 0
        self.cpu_seconds = 0.0
        self.killer = None      # the first seed's outcome that failed
        self.calm = []          # outcomes without faults
        self.innocent = None    # what the unmutated code does with the killer's seed
        self.unit_test_fault = None  # None: no unit test was run; empty: it found the bug

    def is_killed(self) -> bool:
        return self.killer is not None or self.unit_test_fault == ""

    def seeds_tried(self):
        return self.seeds.index(self.killer.seed) + 1 if self.killer else self.given

    def take_seed(self):
        self.given += 1
        self.runs += 1
        self.under_way += 1
        return self.seeds[self.given - 1]

    def pass_over(self, unmutated: dict[int, Outcome], max_seeds: int) -> None:
        """Leaves out the next seeds whose worlds are known to miss its place."""
        while self.may_go_on(max_seeds):
            known = unmutated.get(self.seeds[self.given])
            if known is None or not known.misses(self.mutant.name):
                return
            self.given += 1

    def add(self, outcome):
        self.cpu_seconds += outcome.cpu_seconds
        self.reached_seeds += outcome.reached > 0
        if outcome.checker and (self.killer is None or outcome.seed < self.killer.seed):
            self.killer = outcome

    def needs_a_seed(self) -> bool:
        return not self.mutant.survives and not self.mutant.unit_test

    def turns_taken(self) -> int:
        return self.runs if self.needs_a_seed() else self.runs * TURNS_OF_THE_OTHERS

    def may_go_on(self, max_seeds):
        has_runs = self.runs < (MOST_RUNS if self.needs_a_seed() else RUNS_OF_SURVIVORS)
        return self.killer is None and has_runs and self.given < min(max_seeds, len(self.seeds))

    def passes_calm(self):
        return all(not outcome.checker for outcome in self.calm)

    def is_sound(self):
        return self.passes_calm() and (self.killer is None or not self.innocent.checker)

    def verdict(self):
        if self.killer:
            return f"killed after {self.seeds_tried()} seeds"
        return "killed by its unit test" if self.is_killed() else "SURVIVED"

    def line(self, calm_seeds: int) -> str:
        calm = "calm ok" if self.passes_calm() else "calm FAILED"
        if self.mutant.needs_no_fault:
            calm = "no fault"
        elif calm_seeds == 0:
            calm = "calm not run"
        if self.killer:
            by = self.killer.checker + ("" if not self.innocent.checker else " (SO IS THE UNMUTATED CODE)")
        else:
            by = f"place reached in {self.reached_seeds} of {self.seeds_tried()} seeds"
        return f"{self.mutant.name:34} {calm:12} {self.cpu_seconds:6.0f} s  {by:28} {self.verdict()}"


def hunt(trials, unmutated, arguments, say):
    """Tries seeds until every mutant is dead or has had its runs. Notes the runs that missed their mutant in `unmutated`."""
    spent = 0.0
    running = {}
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        while True:
            while len(running) < arguments.jobs and spent < arguments.cpu_seconds:
                for trial in trials:
                    trial.pass_over(unmutated, arguments.max_seeds)
                alive = [trial for trial in trials if trial.may_go_on(arguments.max_seeds)]
                if not alive:
                    break
                trial = min(alive, key=lambda each: (each.turns_taken(), each.under_way))
                future = pool.submit(run_seed, arguments.sim, trial.take_seed(), trial.mutant.name)
                running[future] = trial
            if not running:
                return spent
            done, _ = concurrent.futures.wait(running, return_when=concurrent.futures.FIRST_COMPLETED)
            for future in done:
                trial = running.pop(future)
                trial.under_way -= 1
                outcome = future.result()
                trial.add(outcome)
                if outcome.checker != "hang":  # one hang would use up the time of all other mutants
                    spent += outcome.cpu_seconds
                if outcome.misses(trial.mutant.name):
                    unmutated[outcome.seed] = outcome
            say(f"{sum(trial.killer is not None for trial in trials)} of {len(trials)} killed, "
                f"{spent:.0f} s of the processor")


def check_innocence(trials, unmutated, arguments, say):
    """Without faults a mutant passes, and without the mutant its killer does."""
    killers = sorted({trial.killer.seed for trial in trials if trial.killer} - unmutated.keys())
    calm_seeds = range(arguments.first_seed, arguments.first_seed + arguments.calm_seeds)
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        calm_worlds = list(pool.map(lambda seed: run_seed(arguments.sim, seed, faults=False), calm_seeds))
        calm = {trial: [pool.submit(run_seed, arguments.sim, world.seed, trial.mutant.name, False) for world in calm_worlds
                        if not trial.mutant.needs_no_fault and not world.misses(trial.mutant.name)] for trial in trials}
        for trial in trials:
            trial.calm = [future.result() for future in calm[trial]]
            say(f"seeds without faults: {trial.mutant.name}")
        for outcome in pool.map(functools.partial(run_seed, arguments.sim), killers):
            unmutated[outcome.seed] = outcome
            say(f"killers without the mutant: seed {outcome.seed}")
    for trial in trials:
        trial.innocent = unmutated[trial.killer.seed] if trial.killer else None


def run_unit_tests(trials: list[Trial], sim: str) -> None:
    """Each named test runs, also if a seed has found its bug: the next run's seeds may not."""
    for trial in trials:
        if trial.mutant.unit_test:
            program, test = trial.mutant.unit_test
            trial.unit_test_fault = unit_test_fault(pathlib.Path(sim).parent, program, test, trial.mutant.name)


def progress(text):
    """On a terminal in place; elsewhere now and then."""
    terminal = sys.stderr.isatty()
    now = time.monotonic()
    if now - progress.shown < (0.5 if terminal else 30):
        return
    progress.shown = now
    print(("\r\x1b[K" if terminal else "") + text, end="" if terminal else "\n", file=sys.stderr, flush=True)


progress.shown = 0.0


def summarize(trials, spent, wall, arguments):
    killed = [trial for trial in trials if trial.is_killed()]
    by_tests = [trial for trial in killed if not trial.killer]
    lines = [f"{len(killed)} of {len(trials)} killed, {len(by_tests)} of them by a unit test alone; "
             f"{spent:.0f} s of the processor, {wall:.0f} s with {arguments.jobs} jobs"]
    faults = []
    if len(trials) - len(killed) > len(trials) * MAY_SURVIVE:
        faults.append("more than one in twenty survived")
    if len(trials) > 2 and len(by_tests) > len(trials) * MAY_NEED_A_UNIT_TEST:
        faults.append("more than a fifth were killed by unit tests alone: the simulator sees too little")
    for trial in trials:
        for outcome in [outcome for outcome in trial.calm if outcome.checker][:1]:
            faults.append(f"{trial.mutant.name} fails seed {outcome.seed} without any fault: {outcome.checker}: {outcome.what}")
        if trial.killer and trial.innocent.checker:
            faults.append(f"the unmutated code fails seed {trial.killer.seed}: {trial.innocent.checker}: {trial.innocent.what}")
        if trial.unit_test_fault:
            faults.append(f"{trial.mutant.name}: {' '.join(trial.mutant.unit_test)} {trial.unit_test_fault}")
        if not trial.is_killed():
            reason = trial.mutant.survives
            lines.append(f"survivor {trial.mutant.name}: {reason or 'nobody knows why'}")
            if not reason:
                faults.append(f"{trial.mutant.name} survived, and its file does not say why it may")
    return lines, faults


def run(mutants, arguments):
    begun = time.monotonic()
    trials = [Trial(mutant, seeds_of(mutant, arguments)) for mutant in mutants]
    unmutated = {}  # outcomes without a mutant, by their seeds
    spent = hunt(trials, unmutated, arguments, progress)
    wall = time.monotonic() - begun
    check_innocence(trials, unmutated, arguments, progress)
    run_unit_tests(trials, arguments.sim)
    if sys.stderr.isatty():
        print(file=sys.stderr)
    for trial in trials:
        print(trial.line(arguments.calm_seeds))
    lines, faults = summarize(trials, spent, wall, arguments)
    print()
    for line in lines:
        print(line)
    for trial in trials:
        if trial.killer:
            print(f"  {trial.mutant.name}: seed {trial.killer.seed}, {trial.killer.checker}: {trial.killer.what[:160]}")
    for fault in faults:
        print(f"FAULT: {fault}")
    print("verdict: " + ("the simulator kills what it should" if not faults else "not good"))
    return 1 if faults else 0
