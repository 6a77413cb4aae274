"""The worker of the payments service with stock confluent-kafka: kafka_worker.py BOOTSTRAP NAME"""

import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Message, Producer


def book(consumer: Consumer, producer: Producer, payments: list[Message], name: str) -> None:
    producer.begin_transaction()
    for payment in payments:
        producer.produce("ledger", json.dumps({**json.loads(payment.value() or b""), "worker": name}), payment.key())
    producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
    while True:
        try:
            return producer.commit_transaction()
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def main(bootstrap: str, name: str) -> None:
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": f"booking-{name}",
                         "transaction.timeout.ms": 10_000})
    producer.init_transactions()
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
            if payments:
                book(consumer, producer, payments, name)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            producer.abort_transaction()
            for place in consumer.committed(consumer.assignment()):
                place.offset = OFFSET_BEGINNING if place.offset < 0 else place.offset
                consumer.seek(place)


if __name__ == "__main__":
    main(*sys.argv[1:])
