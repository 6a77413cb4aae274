"""librdkafka turns each order into one invoice, and commits its group's offsets in the same transaction."""

import collections
import contextlib

import confluent_kafka

from tests.fixture.abandon import CLOSE_SECONDS, call_or_abandon, call_unless_deadlocked, send_offsets_or_abandon
from tests.fixture.local_cluster import wait_until
from tests.lived_in.client_thread import PATIENCE, ClientThread
from tests.lived_in.connection import Connection
from tests.lived_in.feature import Feature, expect_no_findings
from tests.lived_in.features.orders import ORDERS
from tests.lived_in.history import Record
from tests.lived_in.members import close_kafka, kafka_consumer, poll_kafka
from tests.lived_in.producers import retry
from tests.lived_in.readers import read_with_python

INVOICES = "shop.invoices"
NAME = "shop.invoicing"  # of the group and the transactional id
REQUEST_SECONDS = 5  # the producer's timeout of a request, and of `send_offsets_to_transaction`


class Invoicer:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._orders: list[confluent_kafka.Message] = []
        self._start_producer()
        self._join()

    def _start_producer(self) -> None:
        """Aborts what the last one left open."""
        self._producer = confluent_kafka.Producer({**self._connection.librdkafka(), "transactional.id": NAME,
                                                   "socket.timeout.ms": 1000 * REQUEST_SECONDS})
        retry(self._producer.init_transactions)

    def _join(self) -> None:
        """A new member starts at the committed offsets."""
        self._consumer = kafka_consumer(self._connection, NAME, {})
        self._consumer.subscribe([ORDERS], on_revoke=lambda *_: self._orders.clear())

    def _replace(self) -> None:
        close_kafka(self._consumer)
        self._orders.clear()
        self._join()

    def step(self) -> None:
        if not call_unless_deadlocked(self._step):
            self._join()

    def _step(self) -> None:
        self._orders.clear()
        while (message := poll_kafka(self._consumer, self._replace)) is not None:
            self._orders.append(message)
        if not self._orders:
            return
        try:
            self._invoice()
        except confluent_kafka.KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            retry(self._producer.abort_transaction)
            self._replace()

    def _invoice(self) -> None:
        self._producer.begin_transaction()
        for order in self._orders:
            self._producer.produce(INVOICES, order.value(), order.key(), headers=order.headers())
        ends = {order.partition(): order.offset() + 1 for order in self._orders}
        offsets = [confluent_kafka.TopicPartition(ORDERS, partition, end) for partition, end in ends.items()]
        member = self._consumer.consumer_group_metadata()
        if retry(lambda _: send_offsets_or_abandon(self._producer, offsets, member, REQUEST_SECONDS)):
            retry(self._producer.commit_transaction)
        else:
            self._start_producer()
            self._replace()

    def flush(self) -> None:
        """Each step ends its transaction."""

    def close(self) -> None:
        call_or_abandon(lambda: delattr(self, "_producer"), CLOSE_SECONDS)
        call_unless_deadlocked(lambda: close_kafka(self._consumer))


class ExactlyOnce(Feature):
    def build(self) -> None:
        self._kept: set[int | None] | None = None  # orders whose invoicing survives the next loss
        self._in_doubt: set[int | None] = set()  # a loss that tears may have had these invoiced again
        self.cluster.do("topic", "create", INVOICES, "--partitions", "1")
        self.cluster.consumers.append(ClientThread(NAME, lambda: Invoicer(self.cluster.connection()), Invoicer.step))

    def _invoices(self) -> list[int | None]:
        return [record.id for record in read_with_python(self.cluster.connection(), [INVOICES])]

    def on_positions_kept(self) -> None:
        self._kept = set(self._invoices())

    def on_records_lost(self) -> None:
        if self._kept is not None and self.cluster.history.may_have_torn:
            self._in_doubt |= set(self.cluster.history.writes) - self._kept
        self._kept = None

    def check(self, stored: list[Record]) -> None:
        orders = collections.Counter(record.id for record in stored if record.topic == ORDERS)
        invoices: collections.Counter[int | None] = collections.Counter()

        def has_invoiced_all() -> bool:
            invoices.clear()
            invoices.update(self._invoices())
            return invoices >= orders
        with contextlib.suppress(TimeoutError):
            wait_until(has_invoiced_all, PATIENCE, "an invoice for each order")
        expect_no_findings([f"record {one} is stored {orders[one]} times and has {invoices[one]} invoices"
                            for one in orders | invoices if orders[one] > invoices[one]
                            or (orders[one] < invoices[one] and one not in self._in_doubt)], NAME)
