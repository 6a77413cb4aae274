"""The worker of the payments service with stock confluent-kafka: kafka_worker.py BOOTSTRAP NAME"""

import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Message, Producer

from tests.fixture.abandon import send_offsets_or_abandon

TRANSACTION_SECONDS = 10


def new_producer(bootstrap: str, name: str) -> Producer:
    """It aborts the transaction of the one before it."""
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": f"booking-{name}",
                         "transaction.timeout.ms": TRANSACTION_SECONDS * 1000})
    producer.init_transactions()
    return producer


def rewind(consumer: Consumer) -> None:
    for place in consumer.committed(consumer.assignment()):
        place.offset = OFFSET_BEGINNING if place.offset < 0 else place.offset
        consumer.seek(place)


def book(consumer: Consumer, producer: Producer, payments: list[Message], name: str) -> bool:
    """False: the producer is blocked for ever, as librdkafka's may be once the group's coordinator has died."""
    producer.begin_transaction()
    for payment in payments:
        producer.produce("ledger", json.dumps({**json.loads(payment.value() or b""), "worker": name}), payment.key())
    offsets, member = consumer.position(consumer.assignment()), consumer.consumer_group_metadata()
    if not send_offsets_or_abandon(producer, offsets, member, TRANSACTION_SECONDS):
        return False
    while True:
        try:
            producer.commit_transaction()
            return True
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def main(bootstrap: str, name: str) -> None:
    producer = new_producer(bootstrap, name)
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "booking", "group.protocol": "consumer",
                         "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    payments: list[Message] = []
    moving: set[int] = set()
    consumer.subscribe(["payments"], on_revoke=lambda _, places: moving.update(place.partition for place in places))
    while True:
        payments.clear()
        while len(payments) < 50 and (payment := consumer.poll(0.005 if payments else 1)) is not None:
            if not payment.error():
                payments = [one for one in payments if one.partition() not in moving] + [payment]
                moving.clear()
        # Whoever gets a partition next reads its uncommitted payments again.
        payments = [one for one in payments if one.partition() not in moving]
        moving.clear()
        try:
            if payments and not book(consumer, producer, payments, name):
                print("the producer is blocked, and is replaced", file=sys.stderr)
                producer = new_producer(bootstrap, name)
                rewind(consumer)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            producer.abort_transaction()
            rewind(consumer)


if __name__ == "__main__":
    main(*sys.argv[1:])
