"""The programs of docs/develop/recipes.md do what the page says."""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import jangada

from tests.docs.shown_commands import ROOT
from tests.fixture.local_cluster import BIN, Cluster, wait_until

EXAMPLES = ROOT / "docs" / "examples" / "python"
SETTINGS = ["shards=1", "groups.partitions=1", "transactions.partitions=1", "groups.initial_rebalance_delay_ms=0"]
PATIENCE = 120  # seconds; only a failure takes so long


class RecipesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(nodes=1, settings=SETTINGS))
        self.nodes = self.cluster.addresses()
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

    def pay(self, customer: str, event_id: int, cents: int) -> None:
        self.client.produce("payments", json.dumps({"cents": cents}), key=customer,
                            headers={"event-id": str(event_id), "traceparent": f"trace-{event_id}"})

    def start_balance_worker(self) -> subprocess.Popen[bytes]:
        worker = self.enterContext(subprocess.Popen([sys.executable, EXAMPLES / "balance_worker.py", self.nodes, "a"]))
        self.addCleanup(worker.kill)
        return worker

    def test_the_processor_restores_its_state_behind_an_open_transaction_and_drops_duplicates(self) -> None:
        self.client.create_topic("payments")
        self.client.create_topic("accounts", configs={"cleanup.policy": "compact"})
        self.pay("alice", 1, 5)
        first = self.start_balance_worker()
        self.read("accounts", 1)
        with jangada.Producer(self.client, transactional_id="former-owner") as former, former.transaction():
            former.send("accounts", json.dumps({"cents": 100, "event_id": 2}), key="bob").result()
            first.kill()
            first.wait()
            for payment in (("alice", 1, 5), ("bob", 2, 100), ("bob", 3, 20), ("alice", 4, 7)):
                self.pay(*payment)
            self.start_balance_worker()
            wait_until(lambda: self.cluster.metric('jangada_grpc_open_calls(?=.*method="(Fetch|Consume)")') >= 2,
                       PATIENCE, "the worker to wait in both topics", 0.1)
        self.assertEqual([(record.key, json.loads(record.value)["cents"], dict(record.headers).get("traceparent"))
                          for record in self.read("accounts", 4)],
                         [(b"alice", 5, b"trace-1"), (b"bob", 100, None), (b"bob", 120, b"trace-3"),
                          (b"alice", 12, b"trace-4")])

    def copy_by_the_recipe(self) -> subprocess.CompletedProcess[str]:
        page, heading = "develop/recipes.md", "More partitions for a topic with keys"
        block = re.search(rf"(?s)# {heading}\n.*?```sh\n(.*?)```", (ROOT / "docs" / page).read_text())[1]
        return subprocess.run(["bash", "-c", block], check=False, timeout=PATIENCE, input="", capture_output=True,
                              text=True,
                              env=dict(os.environ, JANGADA_BOOTSTRAP=self.nodes, PATH=f"{BIN}:{os.environ['PATH']}"))

    def test_a_copy_with_more_partitions_keeps_each_key_in_order_and_in_the_partition_of_its_producers(self) -> None:
        self.client.create_topic("payments", partitions=3)
        self.client.produce_many("payments", [jangada.Message(str(n), key=str(n % 20)) for n in range(200)])
        for partition in range(3):  # records without a key have no order to keep
            self.client.produce("payments", "-1", partition=partition)
        copied = self.copy_by_the_recipe()
        self.assertEqual(copied.returncode, 0, copied.stderr)
        self.assertEqual(self.client.committed("balances", "payments.v2"), self.client.end_offsets("payments.v2"))
        self.client.produce_many("payments.v2", [jangada.Message(str(200 + n), key=str(n)) for n in range(20)])
        records = list(self.client.consume("payments.v2"))
        for key in range(20):
            of_key = [record for record in records if record.key == b"%d" % key]
            self.assertEqual([int(record.value) for record in of_key], list(range(key, 220, 20)))
            self.assertEqual(len({record.partition for record in of_key}), 1)

    def test_a_topic_whose_growth_has_moved_keys_is_not_copied(self) -> None:
        self.client.create_topic("payments", partitions=3)
        keys = [b"", b"\x00\n\xff", *(b"%d" % n for n in range(20))]
        self.client.produce_many("payments", [jangada.Message("first", key=key) for key in keys])
        self.cluster.run("topic", "alter", "payments", "--partitions", "4", "--yes")
        with jangada.Client(self.nodes, timeout=PATIENCE) as later:
            later.produce_many("payments", [jangada.Message("second", key=key) for key in keys])
        moved = len({(record.key, record.partition) for record in self.client.consume("payments")}) - len(keys)
        copied = self.copy_by_the_recipe()
        self.assertIn(f"not copied: {moved} keys lie in several partitions", copied.stderr)
        self.assertEqual(copied.returncode, 1)
        self.assertNotIn("payments.v2", self.cluster.run("topic", "list"))

    def test_a_customer_whose_secret_is_deleted_is_gone_from_the_ledger(self) -> None:
        def ledger(*words: str) -> str:
            return subprocess.check_output([sys.executable, EXAMPLES / "ledger_worker.py", self.nodes, *words],
                                           text=True, timeout=PATIENCE)

        self.client.create_topic("ledger")
        self.client.create_topic("secrets", configs={"cleanup.policy": "compact"})
        for customer in ("17", "18"):
            ledger("sign-up", customer)
            ledger("write", customer, f"paid by {customer}")
        self.assertEqual(ledger("read"), "paid by 17\npaid by 18\n")
        self.client.produce("secrets", None, key="18")
        self.assertEqual(ledger("read"), "paid by 17\n")
        for customer in ("17", "18"):
            ledger("sign-up", customer)
        ledger("write", "18", "back again")
        self.assertEqual(ledger("read"), "paid by 17\nback again\n")
        self.assertFalse([record for record in self.read("ledger", 2) if b"paid by" in record.value])
