"""The programs of docs/develop/recipes.md do what the page says."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

import jangada

from tests.docs.shown_commands import ROOT
from tests.fixture.local_cluster import Cluster, wait_until

EXAMPLES = ROOT / "docs" / "examples" / "python"
SETTINGS = ["shards=1", "groups.partitions=1", "transactions.partitions=1", "groups.initial_rebalance_delay_ms=0"]
PATIENCE = 120  # seconds; only a failure takes so long


class RecipesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.nodes = self.enterContext(Cluster(nodes=1, settings=SETTINGS)).addresses()
        self.client = self.enterContext(jangada.Client(self.nodes, timeout=PATIENCE))

    def read(self, topic: str, count: int) -> list[jangada.Record]:
        wait_until(lambda: len(list(self.client.consume(topic))) >= count, PATIENCE, f"records in {topic}", 0.2)
        return list(self.client.consume(topic))

    def test_poison_records_are_set_aside_and_the_next_order_gets_its_invoice(self) -> None:
        for topic in ("orders", "orders.failed", "invoices"):
            self.client.create_topic(topic)
        poison = [b"\xff", b"{}", b"[]", None]
        for value in (*poison, b'{"cents": 7}'):
            self.client.produce("orders", value)
        worker = self.enterContext(subprocess.Popen([sys.executable, EXAMPLES / "invoice_worker.py", self.nodes, "a"]))
        self.addCleanup(worker.kill)
        self.assertEqual([record.value for record in self.read("invoices", 1)], [b"please pay 7 cents"])
        self.assertEqual([(record.value, dict(record.headers)["origin"]) for record in self.read("orders.failed", 4)],
                         [(value, b"0/%d" % offset) for offset, value in enumerate(poison)])

    def test_the_outbox_keeps_an_event_until_it_is_acknowledged_and_reuses_no_id(self) -> None:
        database = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "shop.db")

        def order(line: str) -> subprocess.CompletedProcess[str]:
            return subprocess.run([sys.executable, EXAMPLES / "outbox_worker.py", self.nodes, database], input=line,
                                  capture_output=True, text=True, timeout=PATIENCE, check=False)

        self.assertIn("JangadaError", order("alice apples").stderr, "the topic does not exist yet")
        self.client.create_topic("orders")
        for line in ("bob pears", "alice figs"):
            done = order(line)
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([(dict(record.headers)["event-id"], record.value) for record in self.read("orders", 3)],
                         [(b"1", b"apples"), (b"2", b"pears"), (b"3", b"figs")])
