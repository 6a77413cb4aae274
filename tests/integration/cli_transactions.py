"""The commands for transactions against one node; run by cli_test.py."""

import subprocess

from tests.fixture.harness import Cluster
from tests.fixture.local_cluster import wait_until
from tests.integration.cli_harness import Cli, CliTest


class TransactionCommandsTest(CliTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1))
        cls.cli = Cli(cls.cluster.addresses())

    def test_transaction_list_describe_abort(self):
        """What they print; transactions_test.py tests what they do."""
        topic = self.topic()
        for name, abort in (("left-open", self.table), ("also-open", self.json)):
            producer = self.cli.start("produce", topic, "--transaction", "--transactional-id", name,
                                      stdin=subprocess.PIPE)
            self.enterContext(producer)
            self.addCleanup(producer.kill)
            producer.stdin.write(b"held back\n")
            producer.stdin.flush()
            wait_until(lambda name=name: f"'{name}'" in self.table("topic describe", topic), 60, "its beginning")
            self.assertIn("holding_transaction", self.json("topic describe", topic)[0]["partitions"][0])
            table, listed = self.both("transaction list")
            self.assertRegex(table, r"ID +STATE +OPEN +TIMEOUT +COORDINATOR +PARTITIONS\n"
                                    rf"{name} +ongoing +\w+ +15m +1 +{topic}\[0\]\n")
            table, described = self.both("transaction describe", name)
            self.assertIn(f"partitions   {topic}[0]\n", table)
            self.assertEqual(described["start_ms"], listed["transactions"][0]["start_ms"])
            self.refused(5, "give --yes", "transaction", "abort", name)
            abort("transaction abort", name, "--yes")
            wait_until(lambda: not self.json("transaction list")[0]["transactions"], 60, "the abort")
        self.refused(5, "no transaction of 'left-open' is ongoing", "transaction", "abort", "left-open")
        self.refused(3, "", "transaction", "describe", "unheard-of")
        self.refused(2, "1 to 1,024 bytes", "transaction", "describe", "x" * 1025)
        self.refused(2, "need --transaction", "produce", topic, "--transactional-id", "x")
        self.refused(2, "may yet be aborted", "produce", topic, "--transaction", "--print-offsets")
