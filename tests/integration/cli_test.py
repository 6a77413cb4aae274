"""The command line against real nodes, as people and scripts use it: every command prints its table and its JSON, in the
shape that docs/reference/cli.md shows; mistakes get their sentence and their exit code.

The tests of one class share a cluster; each makes topics of its own.
"""

import unittest

from tests.fixture.features import MISSING
from tests.integration.cli_apply import ApplyOnThreeNodesTest, ApplyTest, ApplyWithRightsTest
from tests.integration.cli_backup import BackupCommandsTest
from tests.integration.cli_cluster_wide import ClusterWideCommandsTest
from tests.integration.cli_dev import DevCommandTest
from tests.integration.cli_harness import PRINTED, SHAPES
from tests.integration.cli_login import LoginCommandsTest
from tests.integration.cli_mirror import MirrorCommandsTest
from tests.integration.cli_one_node import OneNodeTest
from tests.integration.cli_queues import QueueCommandsTest
from tests.integration.cli_three_nodes import ThreeNodesTest
from tests.integration.cli_transactions import TransactionCommandsTest

# pytest runs the classes that are imported here, and then the one below.


class EveryCommandTest(unittest.TestCase):
    """Runs last."""

    def test_every_command_was_seen_to_print_its_table_and_its_json(self):
        skipped = {"login", "logout"} if "cjose" in MISSING else set()
        for form, seen in PRINTED.items():
            self.assertEqual(set(SHAPES) - skipped - seen, set(), f"never run for its {form}")
