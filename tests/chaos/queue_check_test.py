"""The checker of the queue's workload passes what a queue may do, and names what it must not."""

import unittest

from tests.chaos import queue_check

# Job 0 is accepted, the answer to job 1's acceptance is lost, and job 2 is dead after such a loss.
GOOD = ["sent 0 0 10", "sent 0 2 12", "accepting 0 0", "accepting 0 0", "accepted 0 0", "accepting 0 1",
        "accepting 0 2", "early 0 0 500000 1900", "stored 0 0 10", "stored 0 1 11", "stored 0 2 12", "letter 0 2 12"]


def kinds(*more, wrong_dates=()):
    return {kind for kind, _ in queue_check.findings([*GOOD, *more, "finished"], wrong_dates)}


class QueueCheckTest(unittest.TestCase):
    def test_lost_answers_are_no_anomaly(self):
        self.assertEqual(kinds(), set())

    def test_each_broken_promise_is_named(self):
        for line, kind in {"sent 0 3 13": "lost record", "stored 1 0 14": "lost job", "accepted 0 0": "accepted twice",
                           "accepted 0 2": "accepted and dead", "letter 0 2 12": "doubled letter",
                           "letter 0 1 99": "wrong letter", "early 0 1 500000 2001": "early",
                           "skipped 0 1": "skipped"}.items():
            self.assertEqual(kinds(line), {kind})
        self.assertEqual(list(queue_check.findings(GOOD)), [("unfinished", None)])

    def test_a_ready_job_waits_only_while_its_partition_serves_nobody(self):
        waited = ("ready 0 1 100", "got 0 1 99", "got 0 1 200")
        self.assertEqual(kinds(*waited, *(f"served 1 0 {second}" for second in range(300))), set())
        self.assertEqual(kinds(*waited, *(f"served 0 0 {second}" for second in range(175, 300))), set())
        self.assertEqual(kinds(*waited, *(f"served 0 0 {second}" for second in range(174, 300))), {"held up"})

    def test_a_job_may_be_early_only_if_it_waited_while_most_clocks_were_wrong(self):
        self.assertEqual(kinds("early 0 1 500000 9000", wrong_dates=[(490_000, 495_000)]), set())
        self.assertEqual(kinds("early 0 1 500000 9000", wrong_dates=[(400_000, 405_000)]), {"early"})
