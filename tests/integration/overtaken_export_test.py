"""A trim overtakes `jangada consume`, which goes on behind it and says what it has missed."""

import unittest

from tests.fixture.harness import Cluster
from tests.integration.cli_harness import Cli

RECORDS = 3000  # of 10 kB: much more than the command reads ahead


class OvertakenExportTest(unittest.TestCase):
    def test_it_names_the_offsets_that_it_has_missed(self):
        cluster = self.enterContext(Cluster(nodes=1))
        cli = Cli(cluster.addresses())
        for start in (RECORDS - 500, RECORDS):
            name = f"trimmed-to-{start}"
            cluster.run("topic", "create", name, "--partitions", "1")
            self.assertEqual(cli.run("produce", name, data=("x" * 10_000 + "\n") * RECORDS).code, 0)
            with cli.start("consume", name, "--format", "%o %v\\n", bufsize=0) as consume:
                first = consume.stdout.read(2)  # it has begun, and the full pipe holds it
                cluster.run("topic", "trim", name, "--partition", "0", "--before", str(start), "--yes")
                out, errors = consume.communicate(timeout=60)
            missed = sorted(set(range(RECORDS)) - {int(line.split()[0]) for line in (first + out).splitlines()})
            self.assertEqual((consume.returncode, missed[-1]), (0, start - 1))
            self.assertIn(f"offsets {missed[0]} to {start - 1} of partition 0 were deleted before", errors.decode())
