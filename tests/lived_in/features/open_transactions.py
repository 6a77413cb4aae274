"""Transactions stay open through each procedure, and are committed after it.

Of each API one has all its records by then, and one gets its second half afterwards. One of their topics is compacted.
"""

import dataclasses
import itertools

import confluent_kafka
import jangada

from tests.lived_in.cluster import LivedInCluster
from tests.lived_in.feature import Feature
from tests.lived_in.producers import PRODUCERS, Producer

BOOKINGS, PAYMENTS, SEATS = "shop.bookings", "shop.payments", "shop.seats"


@dataclasses.dataclass
class Holder:
    api: str
    transactional_id: str
    is_half_written: bool
    producer: Producer | None = None
    was_aborted: bool = False  # by an operator


class OpenTransactions(Feature):
    def __init__(self, cluster: LivedInCluster) -> None:
        super().__init__(cluster)
        self._numbers = itertools.count()
        self.holders = [Holder(api, f"shop.{'half' if half else 'whole'}-{api}", half)
                        for api in PRODUCERS for half in (False, True)]

    def build(self) -> None:
        self.cluster.create_topic(BOOKINGS, 1)
        self.cluster.create_topic(PAYMENTS, 1)
        self.cluster.create_topic(SEATS, 1, "cleanup.policy=compact", "segment.ms=1000", "max.compaction.lag.ms=2000")

    def before_procedure(self) -> None:
        for holder in self.holders:
            producer = holder.producer or self._connect(holder)
            producer.begin()
            self._send(holder, BOOKINGS, SEATS, *(() if holder.is_half_written else (PAYMENTS,)))

    def after_procedure(self) -> None:
        for holder in self.holders:
            if holder.producer is None:
                self._connect(holder)  # which aborts what its predecessor left open
            elif self.cluster.has_lost_records or holder.was_aborted:
                self._finish_if_possible(holder)
            elif not self._finish(holder):
                raise AssertionError(f"the open transaction of {holder.transactional_id} was aborted")

    def on_clients_stopped(self) -> None:
        for holder in self.holders:
            self._close(holder)

    def _connect(self, holder: Holder) -> Producer:
        holder.producer = self.cluster.producer(holder.api, holder.transactional_id, transactional=True)
        return holder.producer

    @staticmethod
    def _close(holder: Holder) -> None:
        if holder.producer:
            holder.producer.close()
        holder.producer = None

    def _send(self, holder: Holder, *topics: str) -> None:
        assert holder.producer
        for topic in topics:
            holder.producer.send(topic, 0, holder.transactional_id.encode(), b"booking %d" % next(self._numbers))
        holder.producer.flush()

    def _finish(self, holder: Holder) -> bool:
        assert holder.producer
        if holder.is_half_written:
            self._send(holder, PAYMENTS)
        return holder.producer.commit()

    def _finish_if_possible(self, holder: Holder) -> None:
        """The producer may be fenced. If its commit is acknowledged, the comparison holds the cluster to that."""
        try:
            is_committed = self._finish(holder)
        except (confluent_kafka.KafkaException, jangada.JangadaError, TimeoutError):
            is_committed = False
        self._close(holder)
        self._connect(holder)
        if is_committed and holder.was_aborted:
            raise AssertionError(f"{holder.transactional_id} committed a transaction that an operator had aborted")
        holder.was_aborted = False
