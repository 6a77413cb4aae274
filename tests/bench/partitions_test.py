"""measure.sh partitions: its verdicts, and real nodes with more groups than may hold an election at once."""

import argparse
import unittest

from tests.bench import partitions
from tests.bench.partitions import FAILOVER, IDLE


class PartitionsTest(unittest.TestCase):
    def test_each_figure_has_its_bound(self) -> None:
        base = {"creation, s": 1.0, IDLE: 1.0, FAILOVER: 0.1}
        at_bounds = {"creation, s": 10.0, IDLE: 2.0, FAILOVER: 5.0}
        self.assertTrue(partitions.report(base, at_bounds, 10))
        for name, value in at_bounds.items():
            self.assertFalse(partitions.report(base, at_bounds | {name: value + 0.1}, 10), name)

    def test_hundreds_of_topics_keep_their_records_through_a_failover(self) -> None:
        # It raises unless every partition appends a second record behind its first.
        figures = partitions.measure(600, argparse.Namespace(per_topic=2, skip=["idle", "rolling"]))
        self.assertIn(FAILOVER, figures)
