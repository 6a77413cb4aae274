"""The table and the verdicts of the comparison with Kafka, on made-up measurements."""

import unittest
from unittest import mock

from tests.bench import rival_kafka
from tests.bench.comparison_table import (
    KAFKA,
    OURS,
    PLAIN,
    RELEASED,
    ROWS,
    TRANSACTION_ROWS,
    Figures,
    requirements,
    table,
    verdict,
    why_void,
)
from tests.bench.everyday_loads import Rounds, take_turns


def of(figure: str, ours: float, theirs: float, against: str = KAFKA) -> Figures:
    return {OURS: {figure: [ours]}, against: {figure: [theirs]}}


class TableTest(unittest.TestCase):
    def test_a_row_has_medians_ranges_ratios_and_the_aim(self) -> None:
        figures: Figures = {OURS: {"memory produce": [200, 180, 120]}, KAFKA: {"memory produce": [80, 100, 90]},
                            RELEASED: {"memory produce": [99]}}
        self.assertEqual(table(figures, ROWS).splitlines()[2], f"| {ROWS[0].title} | 180 (120 - 200) | "
                         "Kafka: 90.0 (80.0 - 100.0) | 2.00 | 1.10 | at least 2 | met |")

    def test_an_aim_is_missed_in_its_own_direction(self) -> None:
        self.assertEqual([verdict(of("memory produce", ours, 100), ROWS[0]) for ours in (199, 200, 201)],
                         ["MISSED", "met", "met"])
        self.assertEqual([verdict(of("memory produce cpu", ours, 100), ROWS[2]) for ours in (39, 40, 41)],
                         ["met", "met", "MISSED"])

    def test_a_disk_at_its_limit_meets_the_aim(self) -> None:
        for ours, expected in ((86, "met: 86 %"), (84, "MISSED: 84 %")):
            figures = of("disk produce", ours, 100) | {PLAIN: {"disk speed": [300.0]}}
            self.assertEqual(verdict(figures, ROWS[1]), f"{expected} of the disk's speed")

    def test_transactions_are_set_against_kafkas_rate_and_our_own_throughput(self) -> None:
        figures: Figures = {OURS: {"transactions": [300], "transactional produce": [178], "idempotent produce": [200]},
                            KAFKA: {"transactions": [150], "idempotent produce": [10]}}
        lines = table(figures, ROWS).splitlines()
        self.assertIn(f"| {TRANSACTION_ROWS[0].title} | 300 | Kafka: 150 | 2.00 | - | at least 2 | met |", lines)
        self.assertIn(f"| {TRANSACTION_ROWS[1].title} | 178 | Jangada: 200 | 0.89 | - | at least 0.9 | MISSED |", lines)

    def test_what_was_not_measured_neither_holds_nor_fails(self) -> None:
        for figures in ({}, of("memory produce", 90, 0)):
            self.assertEqual(table(figures, ROWS).count("not measured"), len(ROWS))
            self.assertEqual([line.split(":")[0] for line in requirements(figures)], ["not measured"] * 4)


class VerdictTest(unittest.TestCase):
    def test_requirements_have_bounds_of_their_own(self) -> None:
        for line, figure, good, bad in ((0, "memory produce", 150, 149), (1, "memory produce cpu", 50, 51),
                                        (2, "20000 p99", 100, 101)):
            self.assertRegex(requirements(of(figure, good, 100))[line], "^holds")
            self.assertRegex(requirements(of(figure, bad, 100))[line], "^FAILS")

    def test_a_line_that_is_worse_than_the_release_is_named(self) -> None:
        self.assertRegex(requirements(of("consume", 96, 100, RELEASED))[-1], "^holds")
        self.assertRegex(requirements(of("consume", 90, 100, RELEASED))[-1], "^FAILS.*consume is 0.90")
        self.assertRegex(requirements(of("memory", 110, 100, RELEASED))[-1], "^FAILS.*memory is 1.10")

    def test_a_slow_kafka_voids_the_run_by_its_median(self) -> None:
        self.assertIsNone(why_void({KAFKA: {"memory produce": [20, 51, 90]}}))
        self.assertIn("VOID: Kafka made 30 MB/s", why_void({KAFKA: {"memory produce": [20, 30, 90]}}) or "")

    def test_kafka_is_warm_once_three_gigabytes_made_it_no_cheaper(self) -> None:
        """Gigabyte by gigabyte, as one run was: it stood still for a while and then went on."""
        costs = [112.4, 79.4, 60.2, 44.3, 48.5, 44.2, 40.7, 28.1, 29.7, 28.4, 28.0]
        self.assertEqual([count for count in range(len(costs) + 1) if rival_kafka.Kafka.is_warm(costs[:count])], [11])


class TurnsTest(unittest.TestCase):
    def test_systems_alternate_round_by_round_and_one_that_fails_stops_alone(self) -> None:
        order = []
        error = RuntimeError("no leader")

        def load(name: str, rounds: int) -> Rounds:
            for _ in range(rounds):
                order.append(name)
                yield
            if name == "b":
                raise error

        with mock.patch("os.sync"):
            failures = take_turns({"a": load("a", 3), "b": load("b", 2), "c": load("c", 3)})
        self.assertEqual(("".join(order), failures), ("abccbaac", {"b": error}))
