"""The commands for mirrors between two nodes; run by cli_test.py. tests/mirror tests what they do."""

from tests.fixture.harness import Cluster
from tests.integration.cli_harness import Cli, CliTest
from tests.mirror.mirroring import Mirror, write_properties


class MirrorCommandsTest(CliTest):
    def test_plan_status_verify_promote_demote(self):
        source, target = (self.enterContext(Cluster(nodes=1)) for _ in range(2))
        self.cli = Cli(target.addresses())
        source.run("produce", "orders", "--create", "--value", "one", "--value", "two")
        source.run("topic", "alter", "orders", "--set", "flush.ms=5", "--set", "compression.type=zstd")
        properties = write_properties(source.folder / "source.properties", source.addresses("kafka"))
        mirror = Mirror(target, properties, "orders")
        self.assertRegex(self.both("mirror plan", *mirror.source)[0],
                         r"TOPIC +PARTITIONS +RECORDS +MIRRORED\norders +1 +2 +yes\n")
        self.assertEqual([warning for warning in mirror.json("plan")["warnings"] if "effect" in warning],
                         ["flush.ms=5 of orders would not have its effect here"])
        with mirror:
            mirror.await_ends({("orders", 0): 2})
            self.assertRegex(self.both("mirror status")[0],
                             r"TOPIC +STATE +PARTITIONS +LAG +BEHIND +SOURCE +OFFSETS\norders ")
            self.assertEqual(self.both("mirror verify", *mirror.source)[0], "2 records in 1 partition are equal\n")
        self.assertIn("refuses writers", self.both("topic describe", "orders")[0])
        self.assertIn("no partition keeps records", self.both("mirror trim", "--topics", "orders")[0])
        self.assertIn("promoted 1 topic", self.both("mirror promote", *mirror.source, "--quiet", "0s")[0])
        self.assertIn("demoted 1 topic", self.both("mirror demote", "--topics", "orders")[0])
        self.refused(2, "--source-lost", "mirror", "promote", "--topics", "orders")
        self.refused(3, "must match the whole name", "mirror", "demote", "--topics", "order")
