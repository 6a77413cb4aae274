"""A sample of scripts/sweep.sh: about one bit of each kind."""

import unittest

from tests.lived_in import sweep


class SweepTest(unittest.TestCase):
    def test_one_node_serves_no_flipped_bit(self) -> None:
        self.assertEqual(sweep.main(["--nodes=1", "--bits=21", "--seed=1"]), 0)

    def test_three_nodes_serve_no_flipped_bit(self) -> None:
        self.assertEqual(sweep.main(["--nodes=3", "--bits=21", "--seed=1"]), 0)
