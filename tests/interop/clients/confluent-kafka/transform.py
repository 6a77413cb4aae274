"""A consume-transform-produce loop with confluent-kafka: see tests/interop/exactly_once.py for how this is run."""

import concurrent.futures
import os
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Message, Producer

BOOTSTRAP, TOPIC = os.environ["BOOTSTRAP"], os.environ["TOPIC"]
STUCK_SECONDS = 20


def new_producer() -> Producer:
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "transactional.id": f"{TOPIC}-id"})
    producer.init_transactions()
    return producer


def send_offsets(consumer: Consumer, producer: Producer) -> None:
    """Raises TimeoutError if librdkafka waits for ever for a group's coordinator that has left the metadata (its issue
    5511). The manual's remedy is a new producer."""
    pool = concurrent.futures.ThreadPoolExecutor(1)
    sent = pool.submit(producer.send_offsets_to_transaction, consumer.position(consumer.assignment()),
                       consumer.consumer_group_metadata())
    pool.shutdown(wait=False)
    sent.result(STUCK_SECONDS)


def transact(consumer: Consumer, producer: Producer, payments: list[Message]) -> None:
    producer.begin_transaction()
    for payment in payments:
        producer.produce(f"{TOPIC}-out", payment.value().upper(), payment.key())
    producer.flush()
    send_offsets(consumer, producer)
    producer.commit_transaction()


def rewind(consumer: Consumer) -> None:
    for place in consumer.committed(consumer.assignment()):
        if place.offset < 0:
            place.offset = OFFSET_BEGINNING
        consumer.seek(place)


def main() -> None:
    producer = new_producer()
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": f"{TOPIC}-group", "enable.auto.commit": False,
                         "auto.offset.reset": "earliest", "session.timeout.ms": 6000, "heartbeat.interval.ms": 500})
    payments: list[Message] = []
    # Whoever gets the partitions next reads their uncommitted payments again.
    consumer.subscribe([TOPIC], on_revoke=lambda *_: payments.clear())
    while True:
        payments.clear()
        while len(payments) < 50 and (payment := consumer.poll(0.005 if payments else 1)) is not None:
            if payment.error():
                raise KafkaException(payment.error())
            payments.append(payment)
        try:
            if payments:
                transact(consumer, producer, payments)
        except TimeoutError:
            print("replacing a producer that is stuck in send_offsets_to_transaction", file=sys.stderr)
            producer = new_producer()
            rewind(consumer)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            print("aborting:", error, file=sys.stderr)
            producer.abort_transaction()
            rewind(consumer)
