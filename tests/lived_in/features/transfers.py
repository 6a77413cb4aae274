"""Transactional producers of both APIs keep writing to two topics. They abort every other transaction."""

import functools
import itertools
import random
from collections.abc import Iterator

from tests.lived_in.feature import Feature
from tests.lived_in.producers import PRODUCERS, Producer

DEBITS, CREDITS = "shop.debits", "shop.credits"
PARTITIONS = 2


class Transfers(Feature):
    def build(self) -> None:
        self._chance = random.Random(1)
        for topic in (DEBITS, CREDITS):
            self.cluster.create_topic(topic, PARTITIONS)
        for api in PRODUCERS:
            self.cluster.keep_producing(api, f"shop.transfers-{api}", functools.partial(self._step, itertools.count()),
                                        transactional=True)

    def _step(self, numbers: Iterator[int], producer: Producer) -> None:
        self._write(producer, next(numbers))
        # After an abort without a flush librdkafka uses sequence numbers again.
        if self._chance.random() < 0.5:
            producer.flush()
        producer.abort()
        while True:
            self._write(producer, next(numbers))
            if producer.commit():
                return

    def _write(self, producer: Producer, number: int) -> None:
        producer.begin()
        for topic in (DEBITS, CREDITS):
            producer.send(topic, self._chance.randrange(PARTITIONS), None, b"transfer %d" % number)
