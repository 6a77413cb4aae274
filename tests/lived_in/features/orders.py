"""Idempotent producers of both APIs keep writing plain records to one topic."""

import functools
import itertools
from collections.abc import Iterator

from tests.lived_in.feature import Feature
from tests.lived_in.producers import PRODUCERS, Producer

ORDERS = "shop.orders"


class Orders(Feature):
    def build(self) -> None:
        self.cluster.create_topic(ORDERS, 3)
        for api in PRODUCERS:
            self.cluster.keep_producing(api, f"shop.orders-{api}", functools.partial(self._order, itertools.count()))

    def _order(self, numbers: Iterator[int], producer: Producer) -> None:
        for partition in range(self.cluster.history.topics[ORDERS].partitions):
            number = next(numbers)
            producer.send(ORDERS, partition, b"customer-%d" % (number % 50), b"order %08d" % number)
