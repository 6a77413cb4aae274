"""The watched clients of librdkafka, through confluent-kafka. libraries.py says how they are run."""

import functools
import logging
import time

import confluent_kafka

from tests.chaos.lasting import program


def produce(task: program.Task, is_idempotent: bool) -> None:
    def on_delivery(error: confluent_kafka.KafkaError | None, _: confluent_kafka.Message) -> None:
        if error:
            logging.warning("%s", error)
        else:
            task.report()

    producer = confluent_kafka.Producer({"bootstrap.servers": task.addresses, "client.id": task.name,
                                         "enable.idempotence": is_idempotent})
    while True:
        producer.produce(task.output, b"x", on_delivery=on_delivery)
        due = time.monotonic() + program.SEND_SECONDS
        while (left := due - time.monotonic()) > 0:
            producer.poll(left)


def be_member(task: program.Task) -> None:
    consumer = confluent_kafka.Consumer({"bootstrap.servers": task.addresses, "client.id": task.name,
                                         "group.id": task.name})
    consumer.subscribe([task.feed])
    while True:
        if (message := consumer.poll(1)) is None:
            continue
        if message.error():
            logging.warning("%s", message.error())
        else:
            task.report(message.value())


if __name__ == "__main__":
    program.run({"producer": functools.partial(produce, is_idempotent=False),
                 "idempotent-producer": functools.partial(produce, is_idempotent=True), "member": be_member})
