"""RulesCase: a closed cluster of two nodes, for the tests of the node's checks and previews."""

import contextlib
import time
import unittest
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster
from tests.server.grpc.raw_client import RawClient

HOUR_MS = 3_600_000


def hours_ago(hours: int) -> int:
    return int(time.time() * 1000) - hours * HOUR_MS


class RulesCase(unittest.TestCase):
    cluster: ClosedCluster
    admin: RawClient

    @classmethod
    def setUpClass(cls) -> None:
        settings = ["groups.partitions=1", "transactions.partitions=1", "shards=1", "tls.http_mode=off"]
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=2, settings=settings))
        cls.admin = cls.enterClassContext(contextlib.closing(RawClient(cls.cluster.address(1), cls.cluster.admin)))

    def topic(self, name: str, records: int = 0, configs: dict[str, str] | None = None, **record: Any) -> None:
        """With one partition, on the node that the tests do not ask."""
        self.admin.call("Admin/CreateTopic", name=name, configs=configs or {}, assignment=[{"node_ids": [2]}],
                        timeout_ms=60_000)
        if records:
            self.produce(name, records, **record)

    def produce(self, topic: str, records: int, **record: Any) -> None:
        self.admin.call("Log/Produce", topic=topic, partition=0, records=[{"value": "dg==", **record}] * records,
                        timeout_ms=60_000)

    def open_transaction(self, topic: str, **record: Any) -> None:
        """With one record."""
        producer = self.admin.call("Transactions/Init", transactional_id=topic, transaction_timeout_ms=900_000).producer
        self.admin.call("Log/Produce", topic=topic, partition=0, records=[{"value": "dg==", **record}],
                        transactional_id=topic, producer_id=producer.producer_id,
                        producer_epoch=producer.producer_epoch, base_sequence=0, timeout_ms=60_000)
