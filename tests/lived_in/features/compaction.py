"""Producers of both APIs keep setting and deleting the keys of a topic that is compacted every few seconds."""

import contextlib
import functools
import random

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record
from tests.lived_in.producers import PRODUCERS, Producer

PRICES = "shop.prices"
PARTITIONS = 3
KEYS = 10  # of each producer in each partition


class Compaction(Feature):
    def build(self) -> None:
        self.cluster.create_topic(PRICES, PARTITIONS, "cleanup.policy=compact", "segment.ms=1000",
                                  "max.compaction.lag.ms=3000", "delete.retention.ms=10000")
        self.cluster.fill(PRICES, KEYS)  # these keys are never written again
        self._chances = {api: random.Random(api) for api in PRODUCERS}
        with contextlib.closing(self.cluster.producer("kafka", "shop.first-prices")) as producer:
            for _ in range(10 * KEYS):
                self._change("kafka", producer)
            producer.flush()
        self._written_before_first_pass = set(self.cluster.history.writes)
        self.cluster.do("topic", "compact", PRICES, "--wait")
        for api in PRODUCERS:
            self.cluster.keep_producing(api, f"shop.prices-{api}", functools.partial(self._change, api))

    def _change(self, api: str, producer: Producer) -> None:
        chance = self._chances[api]
        value = None if chance.random() < 0.25 else b"%d cents" % chance.randrange(10_000)
        producer.send(PRICES, chance.randrange(PARTITIONS), f"{api}-{chance.randrange(KEYS)}".encode(), value)

    def check(self, stored: list[Record]) -> None:
        old = [(record.partition, record.key) for record in stored
               if record.topic == PRICES and record.id in self._written_before_first_pass]
        expect_equal(len(old), len(set(old)), "records that the first pass of compaction left")
