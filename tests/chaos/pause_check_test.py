"""The judge of lasting faults passes a client that pauses, and names one that is stuck."""

import unittest

from tests.chaos.lasting import judge

BEGAN, TIMEOUT = 100, 10
LIMIT = TIMEOUT + judge.STUCK_SECONDS


def client(*seconds: float, started: float = 0, written: float | None = None) -> judge.Client:
    """It made progress so many seconds after the fault's start."""
    progress = [(BEGAN + second, BEGAN + second if written is None else written) for second in seconds]
    return judge.Client("library", "reader", "name", TIMEOUT, started > BEGAN, started, progress)


def pause(watched: judge.Client, seconds: float) -> judge.Pause:
    """In a fault that lasted so long."""
    return judge.pause_of("fault", watched, BEGAN, BEGAN + seconds)


class PauseTest(unittest.TestCase):
    def test_the_pause_is_the_longest_gap_within_the_fault(self) -> None:
        found = pause(client(-50, -1, 1, 13, 14), 15)
        self.assertEqual(found.seconds, 12)
        self.assertEqual(judge.problems([found]), [])

    def test_a_new_client_pauses_from_its_own_start(self) -> None:
        self.assertEqual(pause(client(11, 12, started=BEGAN + 8), 13).seconds, 3)

    def test_progress_after_the_fault_does_not_count(self) -> None:
        self.assertEqual(judge.problems([pause(client(-1, 61), 60)]),
                         ["during fault, a running reader of library (name) made no progress for 60 s"])

    def test_a_client_that_works_at_first_can_still_be_stuck(self) -> None:
        self.assertTrue(pause(client(1, 2, 3), LIMIT + 4).is_stuck)

    def test_records_from_before_the_fault_are_no_progress(self) -> None:
        self.assertTrue(pause(client(*range(LIMIT + 1), written=BEGAN - 1), LIMIT + 1).is_stuck)

    def test_a_client_that_gives_up_is_stuck_at_once(self) -> None:
        ended = client(1)
        ended.has_ended = True
        self.assertTrue(ended.is_decided(BEGAN, BEGAN + 10))
        self.assertIn("gave up", judge.problems([pause(ended, 10)])[0])

    def test_the_fault_lasts_until_a_client_works_or_is_stuck(self) -> None:
        self.assertFalse(client(started=BEGAN + 20).is_decided(BEGAN, BEGAN + 21))
        self.assertFalse(client(1).is_decided(BEGAN, BEGAN + LIMIT))
        self.assertTrue(client(1).is_decided(BEGAN, BEGAN + LIMIT + 2))
        self.assertTrue(client(1, 29).is_decided(BEGAN, BEGAN + 30))

    def test_the_table_has_the_longest_pauses_and_names_those_beyond_the_aim(self) -> None:
        pauses = [pause(client(2, 3), 4), pause(client(29.5), 30), pause(client(started=BEGAN + 1), 2 * LIMIT)]
        self.assertEqual(judge.table(pauses)[-2:], [
            "| fault | 30 / stuck |",
            "slow: during fault, a running reader of library (name) made no progress for 30 s"])
