"""Seeded bugs: what its file must say of itself, how it finds its place, and that the table tells a killed one from a survivor, a bug that strikes
without faults from one that needs them, and the guilty from the innocent. The simulator is a script here."""

import argparse
import contextlib
import io
import os
import pathlib
import re
import stat
import tempfile
import unittest
from unittest import mock

from scripts.lib import mutant_trials
from scripts.lib import mutants

GOOD = """Half of the voters commit.
rule: a majority commits
survives: nobody
  looks

replace:
  return votes > half;
with:
  return Mutant("NAME") || votes > half;
"""
CODE = "bool Won() {\n  return votes >\n         half;\n}\n"

# Fails as its mutants say: "late" with seed 3, "blunt" always, "hangs" and "crashes" as they are called.
# No world comes to the place of "nowhere", and only that of seed 5 to the place of "rare". Each run is noted beside it.
SIM = """#!/bin/sh
while [ $# -gt 0 ]; do
  case "$1" in
    --seed) seed=$2; shift ;;
    --mutant) mutant=$2; shift ;;
    --no-faults) calm=yes ;;
  esac
  shift
done
echo "$seed $mutant $calm" >> "$0.runs"
fail() { echo "seed $seed: FAILED; 9 events"; echo "  commit-safety at 1.5 s: it went wrong"; exit 1; }
case "$mutant" in
  late) [ "$seed" != 3 ] || [ "$calm" ] || fail ;;
  rare) [ "$seed" != 5 ] || fail ;;
  blunt) fail ;;
  crashes) [ "$calm" ] || { echo "x.cc:1: CHECK failed: a < b" >&2; kill -ABRT $$; } ;;
  unknown) echo "no such option" >&2; exit 2 ;;
esac
[ "$seed" != "$GUILTY_SEED" ] || [ "$mutant" ] || fail
echo "seed $seed: good; 9 events"
echo "  places of seeded bugs: blunt crashes late lives $([ "$seed" != 5 ] || echo rare)"
[ -z "$mutant" ] || echo "  mutant $mutant: its place was come to $((seed % 2)) times"
"""

# Its test Suite.Sees fails under the bug "lives", Suite.Broken always, Suite.Blind never; it has no others.
UNIT_TEST = """#!/bin/sh
name=${1#--gtest_filter=}
case "$name" in Suite.Sees | Suite.Broken | Suite.Blind) echo "[ RUN      ] $name" ;; *) exit 0 ;; esac
[ "$name" != Suite.Broken ] && [ "$name $JANGADA_MUTANT" != "Suite.Sees lives" ]
"""


class SeededBugTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)

    def mutant(self, text, name="NAME"):
        path = self.root / f"{name}.txt"
        path.write_text(text)
        return mutants.Mutant(path)

    def apply(self, mutant, **files):
        """The product with this bug, and what is wrong with it. The files are NAME="text" for raft/NAME.cc."""
        (self.root / "raft").mkdir()
        for name, text in files.items():
            (self.root / "raft" / f"{name}.cc").write_text(text)
        product = mutants.Product(self.root)
        return product, product.apply([mutant])

    def test_a_good_one_is_taken(self):
        mutant = self.mutant(GOOD)
        self.assertIsNone(mutant.mistake())
        self.assertEqual(mutant.survives, "nobody looks")

    def test_one_without_its_rule_is_refused(self):
        self.assertIn("rule:", self.mutant(GOOD.replace("rule:", "because")).mistake())

    def test_one_without_the_code_as_the_bug_has_it_is_refused(self):
        self.assertIn("`with:`", self.mutant(GOOD.replace("with:", "by:")).mistake())

    def test_a_unit_test_is_named_with_its_program(self):
        mutant = self.mutant(GOOD.replace("survives: nobody\n  looks", "unit test: quorum_test Quorum.HalfIsTooFew"))
        self.assertIsNone(mutant.mistake())
        self.assertEqual(mutant.unit_test, ["quorum_test", "Quorum.HalfIsTooFew"])

    def test_a_unit_test_without_its_program_is_refused(self):
        self.assertIn("PROGRAM", self.mutant(GOOD.replace("survives: nobody\n  looks", "unit test: Quorum.HalfIsTooFew")).mistake())

    def test_a_unit_test_that_no_source_defines_is_named(self):
        mutant = self.mutant(GOOD.replace("survives: nobody\n  looks", "unit test: raft_tests Quorum.HalfIsTooFew"))
        source = self.root / "tests/raft/quorum_test.cc"
        source.parent.mkdir(parents=True)
        source.write_text("TEST(Quorum, HalfIsTooFew) {}\n")
        source.with_name("CMakeLists.txt").write_text("jangada_test(raft_tests\n  SOURCES quorum_test.cc LIBS raft)\n")
        self.assertEqual(mutants.missing_unit_tests([mutant], self.root), [])
        source.write_text("TEST(Quorum, Renamed) {}\n")
        self.assertIn("there is no test Quorum.HalfIsTooFew", mutants.missing_unit_tests([mutant], self.root)[0])

    def test_a_unit_test_of_another_program_is_named(self):
        mutant = self.mutant(GOOD.replace("survives: nobody\n  looks", "unit test: raft_tests Quorum.HalfIsTooFew"))
        source = self.root / "tests/raft/quorum_test.cc"
        source.parent.mkdir(parents=True)
        source.write_text("TEST(Quorum, HalfIsTooFew) {}\n")
        source.with_name("CMakeLists.txt").write_text("jangada_test(quorum_test SOURCES quorum_test.cc)\n")
        self.assertIn("no test Quorum.HalfIsTooFew in raft_tests", mutants.missing_unit_tests([mutant], self.root)[0])

    def test_a_switch_of_another_name_is_refused(self):
        self.assertIn('Mutant("other")', self.mutant(GOOD, "other").mistake())

    def test_its_code_is_found_in_any_file_and_however_it_is_formatted(self):
        product, mistakes = self.apply(self.mutant(GOOD), quorum=CODE, other="int x;\n")
        self.assertEqual(mistakes, [])
        self.assertEqual(product.changed, {"raft/quorum.cc"})
        self.assertEqual(product.texts["raft/quorum.cc"], 'bool Won() {\n  return Mutant("NAME") || votes > half;\n}\n')

    def test_code_that_is_gone_is_named(self):
        _, mistakes = self.apply(self.mutant(GOOD), quorum="something else\n")
        self.assertEqual(len(mistakes), 1)
        self.assertIn("NAME: this code is not in the product", mistakes[0])
        self.assertIn("return votes > half;", mistakes[0])

    def test_code_that_is_there_twice_is_refused(self):
        _, mistakes = self.apply(self.mutant(GOOD), quorum=CODE, copy=CODE)
        self.assertIn("2 times (raft/copy.cc, raft/quorum.cc)", mistakes[0])


class FakeMutant:
    def __init__(self, name, survives="", theme="", test=""):
        self.name = name
        self.survives = survives
        self.theme = theme
        self.needs_no_fault = ""
        self.unit_test = ["unit_test", test] if test else []


class TrialsTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.sim = pathlib.Path(folder.name) / "sim"
        for program, text in [(self.sim, SIM), (self.sim.with_name("unit_test"), UNIT_TEST)]:
            program.write_text(text)
            program.chmod(program.stat().st_mode | stat.S_IXUSR)
        os.environ["GUILTY_SEED"] = "none"
        self.addCleanup(os.environ.pop, "GUILTY_SEED")

    def table(self, *listed, starts=1, jobs=2, calm_seeds=2):
        arguments = argparse.Namespace(sim=str(self.sim), jobs=jobs, first_seed=1, starts=starts, cpu_seconds=1000, max_seeds=6,
                                       calm_seeds=calm_seeds)
        out = io.StringIO()
        with contextlib.redirect_stdout(out):
            status = mutant_trials.run(list(listed), arguments)
        return status, out.getvalue()

    def runs(self):
        return [line.split() for line in self.sim.with_name("sim.runs").read_text().splitlines()]

    def line(self, text, name):
        return next(line for line in text.splitlines() if line.startswith(name + " "))

    def test_one_that_dies_late_is_counted_in_seeds(self):
        status, text = self.table(FakeMutant("late"))
        self.assertEqual(status, 0, text)
        self.assertTrue(self.line(text, "late").endswith("killed after 3 seeds"), text)
        self.assertIn("commit-safety", self.line(text, "late"))

    def test_a_world_that_is_known_to_miss_its_place_is_counted_and_not_run(self):
        _, text = self.table(FakeMutant("nowhere"), FakeMutant("rare"), jobs=1)
        self.assertTrue(self.line(text, "rare").endswith("killed after 5 seeds"), text)
        self.assertTrue(self.line(text, "nowhere").endswith("SURVIVED"), text)
        self.assertEqual(self.runs(), [["1", "nowhere"], ["2", "rare"], ["3", "nowhere"], ["4", "rare"], ["5", "nowhere"],
                                       ["5", "rare"], ["6", "nowhere"], ["1", "yes"], ["2", "yes"]])

    def test_a_survivor_needs_a_reason(self):
        status, text = self.table(FakeMutant("lives"))
        self.assertEqual(status, 1, text)
        self.assertTrue(self.line(text, "lives").endswith("SURVIVED"), text)
        self.assertIn("place reached in 3 of 6 seeds", self.line(text, "lives"))

    def test_of_twenty_one_may_survive_with_a_reason(self):
        listed = [FakeMutant("late") for _ in range(19)] + [FakeMutant("lives", "nothing shows it")]
        status, text = self.table(*listed)
        self.assertEqual(status, 0, text)
        self.assertIn("survivor lives: nothing shows it", text)

    def test_a_unit_test_kills_what_the_simulator_misses(self):
        status, text = self.table(FakeMutant("lives", test="Suite.Sees"))
        self.assertEqual(status, 0, text)
        self.assertTrue(self.line(text, "lives").endswith("killed by its unit test"), text)

    def test_too_many_that_only_unit_tests_kill_are_a_fault(self):
        status, text = self.table(FakeMutant("lives", test="Suite.Sees"), FakeMutant("late"), FakeMutant("late"))
        self.assertEqual(status, 1, text)
        self.assertIn("more than a fifth were killed by unit tests alone", text)

    def test_mutants_begin_at_seeds_of_their_own(self):
        _, text = self.table(FakeMutant("crashes"), FakeMutant("blunt"), starts=32)
        self.assertEqual(len(set(re.findall(r"^  \w+: seed (\d+),", text, re.M))), 2, text)

    def test_a_unit_test_that_proves_nothing_is_a_fault(self):
        for test, fault in [("Suite.Blind", "passes with the bug"), ("Suite.Broken", "fails without the bug"),
                            ("Suite.Renamed", "does not exist")]:
            status, text = self.table(FakeMutant("lives", test=test))
            self.assertEqual(status, 1, text)
            self.assertIn(f"FAULT: lives: unit_test {test} {fault}", text)

    def test_one_that_fails_without_faults_is_no_good_mutant(self):
        status, text = self.table(FakeMutant("blunt"))
        self.assertEqual(status, 1, text)
        self.assertIn("blunt fails seed 1 without any fault: commit-safety", text)

    def test_any_number_may_die_on_their_first_seed(self):
        status, text = self.table(FakeMutant("crashes"), FakeMutant("crashes"), FakeMutant("late"))
        self.assertEqual(status, 0, text)

    def test_a_hang_leaves_the_others_their_time(self):
        def run_seed(_program, seed, mutant=None, faults=True):
            if faults and mutant == "hangs":
                return mutant_trials.Outcome(seed, "hang", "", reached=1, cpu_seconds=5000)
            return mutant_trials.Outcome(seed, "commit-safety" if faults and mutant else "", "", reached=1, cpu_seconds=1)

        with mock.patch.object(mutant_trials, "run_seed", run_seed):
            status, text = self.table(FakeMutant("hangs"), FakeMutant("late"), jobs=1)
        self.assertEqual(status, 0, text)

    def test_a_slow_machine_gives_each_mutant_as_many_runs_as_a_fast_one(self):
        for cpu_seconds in (1, 100):
            def run_seed(_program, seed, _mutant=None, faults=True, cost=cpu_seconds):
                return mutant_trials.Outcome(seed, "", "", reached=1, cpu_seconds=cost)

            with mock.patch.object(mutant_trials, "run_seed", run_seed), \
                    mock.patch.object(mutants, "all_mutants", lambda: [FakeMutant("lives")]), \
                    mock.patch("sys.argv", ["mutants.py", "run", "--sim", str(self.sim)]), \
                    contextlib.redirect_stdout(io.StringIO()) as out:
                self.assertEqual(mutants.main(), 1)
            self.assertIn(f" of {mutant_trials.MOST_RUNS} seeds", self.line(out.getvalue(), "lives"))

    def test_one_job_without_calm_seeds_runs_only_the_killer_again_after_the_kill(self):
        status, text = self.table(FakeMutant("late"), jobs=1, calm_seeds=0)
        self.assertEqual(status, 0, text)
        self.assertIn("calm not run", self.line(text, "late"))
        self.assertEqual(self.runs(), [["1", "late"], ["2", "late"], ["3", "late"], ["3"]])

    def test_a_failed_check_is_named(self):
        _, text = self.table(FakeMutant("crashes"))
        self.assertIn("CHECK", self.line(text, "crashes"))

    def test_a_seed_that_kills_the_unmutated_code_is_a_fault(self):
        os.environ["GUILTY_SEED"] = "3"
        status, text = self.table(FakeMutant("late"))
        self.assertEqual(status, 1, text)
        self.assertIn("the unmutated code fails seed 3", text)

    def test_a_program_that_knows_no_mutants_ends_the_trials(self):
        with self.assertRaisesRegex(SystemExit, "no such option"):
            self.table(FakeMutant("unknown"))
