"""Status names a group that never commits, because each of its transactions outlasts its time-out."""

import json
import unittest

import jangada

from tests.fixture.local_cluster import Cluster, wait_until

WAIT = 180
SETTINGS = ["shards=1", "groups.partitions=1", "transactions.partitions=1", "groups.initial_rebalance_delay_ms=0"]


class SlowTransactionsTest(unittest.TestCase):
    def test_status_names_the_group_until_a_transaction_commits(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, settings=SETTINGS))
        client = self.enterContext(jangada.Client(cluster.addresses(), timeout=WAIT))
        for topic in ("payments", "ledger"):
            client.create_topic(topic)
        client.produce("payments", "one")
        consumer = jangada.Consumer(client, "booking", "payments", auto_commit=False)
        self.assertTrue(consumer.poll(WAIT))

        def lines() -> list[str]:
            causes = json.loads(cluster.run("status", "-o", "json", check=False))["causes"]
            return [one["text"] for one in causes if one["kind"] == "group_transactions_time_out"]

        with jangada.Producer(client, transactional_id="clerk", transaction_timeout=1) as producer:
            for _ in range(2):
                with self.assertRaises(jangada.JangadaError), producer.transaction(consumer):
                    producer.send("ledger", "entry").result()
                    wait_until(lambda: "clerk" not in cluster.run("transaction", "list"), WAIT, "the time-out", 0.5)
                self.assertTrue(consumer.poll(WAIT))
        (line,) = wait_until(lines, WAIT, "status to name the group", 2)
        self.assertRegex(line, "group booking has not advanced.* 1 record waits; 2 transactions of clerk in a row")

        with jangada.Producer(client, transactional_id="clerk") as producer, producer.transaction(consumer):
            producer.send("ledger", "entry")
        self.assertEqual(lines(), [])
