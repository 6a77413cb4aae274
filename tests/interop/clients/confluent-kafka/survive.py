"""A producer and a member that outlive their cluster: see tests/interop/disaster.py for how this is run."""

import itertools
import os
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer


def report(error: KafkaError) -> None:
    if error.fatal():
        sys.exit(error.str())
    print("error", error.name(), flush=True)


def on_delivery(error: KafkaError | None, message: Message) -> None:
    if error:
        report(error)
    else:
        print("acked", message.value().decode(), message.partition(), message.offset(), flush=True)


def main(connection: dict[str, str]) -> None:
    topic = os.environ["TOPIC"]
    producer = Producer({**connection, "error_cb": report, "enable.idempotence": True})
    consumer = Consumer({**connection, "error_cb": report, "group.id": os.environ["GROUP"],
                         "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    for number in itertools.count():
        value = f"{os.environ['NAME']}-{number}"
        try:
            producer.produce(topic, value, value, on_delivery=on_delivery)
        except KafkaException as refusal:
            report(refusal.args[0])
        producer.poll(0)
        for message in consumer.consume(500, 0):
            if message.error():
                report(message.error())
            else:
                print("got", message.value().decode(), flush=True)
        time.sleep(0.05)
