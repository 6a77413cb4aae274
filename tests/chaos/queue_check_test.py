"""The checker of the queue's workload passes what a queue may do, and names what it must not."""

import unittest

from tests.chaos import queue_check

# Job 0 is accepted, the answer to job 1's acceptance is lost, and job 2 is dead after such a loss.
GOOD = ["sent 0 0 10", "sent 0 2 12", "accepting 0 0", "accepting 0 0", "accepted 0 0", "accepting 0 1",
        "accepting 0 2", "early 0 0 500000 1900", "stored 0 0 10", "stored 0 1 11", "stored 0 2 12", "letter 0 2 12",
        "ordered-accepting 0 0 0 1", "ordered-accepting 0 1 1 1", "ordered-accepting 0 2 2 1"]
# Jobs 0 and 1 of partition 2 have one key.
ONE_KEY = ["stored 2 0 1", "stored 2 1 98", "accepting 2 0", "accepting 2 1", "ordered-sent 2 1 100"]


def kinds(*more, wrong_dates=()):
    return {kind for kind, _ in queue_check.findings([*GOOD, *more, "finished"], wrong_dates)}


class QueueCheckTest(unittest.TestCase):
    def test_lost_answers_are_no_anomaly(self):
        self.assertEqual(kinds(), set())

    def test_each_broken_promise_is_named(self):
        for line, kind in {"sent 0 3 13": "lost record", "accepted 0 0": "accepted twice",
                           "accepted 0 2": "accepted and dead", "letter 0 2 12": "doubled letter",
                           "letter 0 1 99": "wrong letter", "early 0 1 500000 2001": "early",
                           "skipped 0 1": "skipped"}.items():
            self.assertEqual(kinds(line), {kind})
        self.assertEqual(kinds("stored 1 0 14"), {"lost job", "lost ordered job"})
        self.assertEqual(list(queue_check.findings(GOOD)), [("unfinished", None)])

    def test_a_ready_job_waits_only_while_its_partition_serves_nobody(self):
        waited = ("ready 0 1 100", "got 0 1 99", "got 0 1 200")
        self.assertEqual(kinds(*waited, *(f"served 1 0 {second}" for second in range(300))), set())
        self.assertEqual(kinds(*waited, *(f"served 0 0 {second}" for second in range(175, 300))), set())
        self.assertEqual(kinds(*waited, *(f"served 0 0 {second}" for second in range(174, 300))), {"held up"})

    def test_a_job_comes_after_the_confirmed_acceptance_of_its_key_was_sent(self):
        first, again = ([f"ordered-{what} 2 0 {delivery} 100" for what in ("got", "accepting")] for delivery in (7, 8))
        second = ["ordered-got 2 1 9 100", "ordered-accepting 2 1 9 100"]
        self.assertEqual(kinds(*ONE_KEY, *first, *second, *again, "ordered-accepted 2 0 7 100"), set())
        self.assertEqual(kinds(*ONE_KEY, *first, *second, *again, "ordered-accepted 2 0 8 100"), {"overtook its key"})
        self.assertEqual(kinds(*ONE_KEY, first[0], *second, first[1]), {"overtook its key"})

    def test_a_job_whose_key_is_free_waits_only_while_its_partition_serves_nobody(self):
        def history(accepted_at):
            return kinds(*ONE_KEY, "ordered-accepting 2 0 7 100", f"ordered-accepted 2 0 7 {accepted_at}",
                         "ordered-got 2 1 8 200", "ordered-accepting 2 1 8 200",
                         *(f"served 2 0 {second}" for second in range(300)))
        self.assertEqual(history(190), set())
        self.assertEqual(history(150), {"held up by another key"})

    def test_a_job_may_be_early_only_if_it_waited_while_most_clocks_were_wrong(self):
        self.assertEqual(kinds("early 0 1 500000 9000", wrong_dates=[(490_000, 495_000)]), set())
        self.assertEqual(kinds("early 0 1 500000 9000", wrong_dates=[(400_000, 405_000)]), {"early"})
