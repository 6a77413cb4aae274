"""The verdict of `measure.sh rolling`, on pauses that are made up."""

import contextlib
import io
import unittest

from tests.bench import rolling
from tests.bench.rolling import Pause, Step

STEPS = [Step("steady", "nothing", 0, 1), Step("planned", "a move", 1, 2, partition=0),
         Step("rolling", "node 1 stops", 2, 4)]
MOVE = Pause(0, 1.0, 1.05)
RESTART = Pause(0, 3.0, 3.2)


def judge(pauses, syncs=()):
    printed = io.StringIO()
    with contextlib.redirect_stdout(printed):
        good = rolling.report({"gRPC": pauses}, STEPS, 1, list(syncs))
    return good, printed.getvalue()


class RollingTest(unittest.TestCase):
    def test_twice_a_planned_move_is_the_limit(self):
        self.assertTrue(judge([MOVE, Pause(0, 3.0, 3.09)])[0])
        self.assertFalse(judge([MOVE, Pause(0, 3.0, 3.11)])[0])

    def test_a_stalled_disk_is_shown_and_excuses_nothing(self):
        good, printed = judge([MOVE, RESTART], [Pause(-1, 3.05, 3.3)])
        self.assertFalse(good)
        self.assertIn("4.0 times as long as in a planned move: NOT within twice; 1.0 times without", printed)
        self.assertIn("0 ms of 2 s (longest 0) before the first stop, and for 250 ms of 2 s (longest 250)", printed)

    def test_a_stall_is_left_out_of_a_planned_move_too(self):
        _, printed = judge([Pause(0, 1.0, 1.2), RESTART], [Pause(-1, 1.0, 1.15)])
        self.assertIn("1.0 times as long as in a planned move: within twice; 4.0 times without", printed)
