"""Tests of the chaos lab: its parts, and one short run on real processes."""

import collections
import contextlib
import io
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from tests.chaos import bucket_check
from tests.chaos import chaos
from tests.chaos import timeline
from tests.chaos.network import CLIENTS, Network, can_make_namespaces
from tests.chaos.procedures import PROCEDURES
from tests.fixture.fake_clock import FAKETIME, STEADY_TIMERS

HERE = pathlib.Path(__file__).resolve().parent


class PartsTest(unittest.TestCase):
    def test_an_unknown_class_of_faults_is_refused(self):
        with self.assertRaises(SystemExit) as ended, open(os.devnull, "w") as nowhere:
            sys.stderr, before = nowhere, sys.stderr
            try:
                chaos.parse_arguments(["--faults", "kill,earthquake"])
            finally:
                sys.stderr = before
        self.assertEqual(ended.exception.code, 2)

    def test_every_word_of_the_help_is_a_fault(self):
        self.assertEqual(chaos.parse_arguments([]).faults, list(chaos.FAULTS))
        for word in (*chaos.OVERLAPPING, *chaos.ALONE):
            self.assertIn(word, chaos.FAULTS | chaos.FURTHER_FAULTS)
        self.assertFalse(chaos.stands_alone("membership", 5))
        self.assertTrue(chaos.stands_alone("membership", 3), "it takes a node away")
        self.assertTrue(chaos.stands_alone("corrupt", 5))

    def test_all_workloads_run_unless_one_is_named(self):
        self.assertEqual(chaos.parse_arguments([]).workloads, ("grpc", "kafka", "busy"))
        self.assertEqual(chaos.parse_arguments(["--workload", "both"]).workloads, ("grpc", "kafka"))
        self.assertEqual(chaos.parse_arguments(["--workload", "kafka"]).workloads, ("kafka",))

    def test_the_bank_runs_alone_on_twelve_partitions(self):
        options = chaos.parse_arguments(["--bank"])
        self.assertEqual((options.workloads, options.partitions), (("bank",), 12))
        self.assertEqual(chaos.parse_arguments([]).partitions, 6)

    def test_only_a_compacted_topic_has_a_node_that_is_away(self):
        options = chaos.parse_arguments(["--compact"])
        self.assertEqual((options.workloads, options.faults), (("compact",), [*chaos.FAULTS, "away"]))
        self.assertTrue(chaos.stands_alone("away", 5))

    def test_everything_has_every_workload_and_every_class_of_faults(self):
        options = chaos.parse_arguments(["--everything"])
        self.assertEqual(options.workloads, ("grpc", "kafka", "busy", "bank", "compact", "python", "python-bank", "queue"))
        self.assertLessEqual({*chaos.FAULTS, "away", "slow-link", "lost-answers", "bucket", *PROCEDURES}, set(options.faults))
        self.assertTrue(all(chaos.stands_alone(word, 5) for word in PROCEDURES))
        topics = [topic for kind in chaos.KINDS.values() for topic in kind.topics]
        self.assertEqual(len(topics), len(set(topics)))

    def test_lasting_faults_strike_alone_with_everything_or_by_their_common_name(self):
        lasting = list(chaos.LASTING_FAULTS)
        self.assertEqual(chaos.parse_arguments(["--faults", "kill,lasting"]).faults, ["kill", *lasting])
        self.assertLessEqual(set(lasting), set(chaos.parse_arguments(["--everything"]).faults))
        self.assertTrue(all(chaos.stands_alone(word, 5) for word in lasting))

    def test_objects_that_no_restore_needs_are_found_by_their_keys(self):
        def dated(kind, date_ms):
            return f"id/000000/{kind}/{bucket_check.LAST_DATE_MS - date_ms}-1-80"
        needed = ["id/owners/000000", "id/chunks/live/0/0-1-1-5", dated("images", 7), dated("tails", 15),
                  dated("images", 7).replace("-1-80", "-0-80")]
        left = ["id/probe-1", "id/chunks/purged/0/0-1-1-5", dated("images", 6), dated("tails", 9), dated("tails", 21)]
        self.assertCountEqual(bucket_check.leftovers(needed + left, {"live"}, quiet_ms=10, now=20), left)

    def test_a_procedure_that_fails_is_a_problem_of_the_run(self):
        lab = mock.Mock(seed=1, nodes=[1, 2, 3])
        lab.run_command.side_effect = chaos.LabError("jangada node drain 1: no")
        schedule = chaos.Schedule(lab, ["drain"])
        with contextlib.redirect_stdout(io.StringIO()):
            schedule.strike("drain")
        self.assertEqual((schedule.trouble, schedule.counts["drain"]), (["during drain: jangada node drain 1: no"], 0))

    def test_a_cluster_grows_only_where_that_is_asked_for(self):
        self.assertFalse(chaos.parse_arguments([]).grown)
        self.assertTrue(chaos.parse_arguments(["--grown"]).grown)

    def test_every_class_strikes_once_however_short_the_time(self):
        words = ["kill", "pause", "power"]
        lab = mock.Mock(seed=1, nodes=[1, 2, 3], chance=random.Random(1))
        lab.unexpected_ends.return_value = lab.ended_workloads.return_value = []
        schedule = chaos.Schedule(lab, words)
        with mock.patch.dict(chaos.FAULTS, {word: lambda *_: "struck" for word in words}), \
                mock.patch.object(chaos.time, "sleep"), contextlib.redirect_stdout(io.StringIO()):
            schedule.run(0)
        self.assertEqual([word for word in words if schedule.counts[word] == 0], [])

    def test_a_workload_that_proves_nothing_fails_the_run(self):
        Said = collections.namedtuple("Said", "name acked")
        workloads = [Said("grpc", lambda: 5000), Said("kafka", lambda: 4000)]
        with contextlib.redirect_stdout(io.StringIO()) as said:
            self.assertEqual(chaos.conclude(True, [], workloads, 7), 0)
            self.assertEqual(chaos.conclude(True, chaos.too_few(workloads), workloads, 7), 0)
            self.assertEqual(chaos.conclude(False, [], workloads, 7), 1)
            few = [workloads[0], Said("kafka", lambda: 999)]
            self.assertEqual(chaos.conclude(True, chaos.too_few(few), few, 7), 1)
        self.assertIn("verdict: no anomaly in 9000 acknowledged records (grpc 5000, kafka 4000) under 7 faults",
                      said.getvalue())
        self.assertIn("problem: kafka: only 999 acknowledgements", said.getvalue())

    def test_the_longest_silence_begins_within_the_fault(self):
        #            at, sent, acked, ...
        progress = [(0.0, 1, 1), (0.1, 2, 2), (1.1, 3, 3), (1.2, 4, 4), (4.2, 5, 5)]
        self.assertAlmostEqual(chaos.longest_silence(progress, 0.0, 0.5), 1.0)
        self.assertAlmostEqual(chaos.longest_silence(progress, 1.15, 2.0), 3.0)

    def test_a_cut_between_two_sets_has_both_directions(self):
        self.assertEqual(Network.between([1], [2, CLIENTS]), {(1, 2), (2, 1), (1, CLIENTS), (CLIENTS, 1)})

    def test_the_picture_shows_every_fault(self):
        progress = [(0.0, 0, 0), (1.0, 9, 5), (2.0, 9, 9)]
        text = timeline.picture({"grpc": progress, "kafka": progress}, [("kill", 0.5, 1.5), ("tcp", 1.0, 2.0)],
                                0.0, 2.0, "<title>")
        self.assertEqual(text.count("<rect"), 1 + 2 * 2)
        self.assertEqual(text.count("<polyline"), 2)
        self.assertIn("&lt;title&gt;", text)
        self.assertEqual(timeline.rates([(0.5, 0, 3), (1.5, 0, 10)], 0.0, 2.0), [3, 7, 0])


class MovedClockTest(unittest.TestCase):
    # A timer of the monotonic clock that is due at once, set as Asio does it.
    SCRIPT = """
import ctypes, select
libc = ctypes.CDLL(None)
timer = libc.timerfd_create(1, 0)
libc.timerfd_settime(timer, 1, (ctypes.c_long * 4)(0, 0, 0, 1), None)
print("fired" if select.select([timer], [], [], 5)[0] else "never")
"""

    def test_a_timer_that_is_due_fires_while_the_wall_clock_is_moved(self):
        environment = dict(os.environ, LD_PRELOAD=f"{STEADY_TIMERS}:{FAKETIME}", FAKETIME="@2020-01-01 00:00:00",
                           FAKETIME_DONT_FAKE_MONOTONIC="1")
        result = subprocess.run([sys.executable, "-c", self.SCRIPT], env=environment, capture_output=True, text=True,
                                timeout=60)
        self.assertEqual(result.stdout, "fired\n", result.stderr)


class RunTest(unittest.TestCase):
    def test_a_short_run_loses_nothing_and_leaves_nothing(self):
        if os.geteuid() != 0 or not can_make_namespaces():
            self.skipTest("needs root, network namespaces and loop devices")
        with tempfile.TemporaryDirectory() as folder:
            result = subprocess.run(
                [HERE.parents[1] / "scripts" / "chaos.sh", "--workload", "both", "--minutes", "0.4", "--seed", "1",
                 "--faults",
                 "kill,pause,partition,power,corrupt", "--dir", pathlib.Path(folder) / "run"],
                capture_output=True, text=True)
            self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
            self.assertRegex(result.stdout.splitlines()[-1],
                             r"^verdict: no anomaly in \d+ acknowledged records \(grpc \d+, kafka \d+\) under \d+ faults$")
            mounts = pathlib.Path("/proc/mounts").read_text()
            self.assertNotIn(folder, mounts)
