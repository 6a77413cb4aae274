"""A member that writes down what it owns and reads: see tests/interop/consumer_protocol.py for how this is run."""

import os
import select
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition


def main(connection: dict[str, str]) -> None:
    topic = os.environ["TOPIC"]
    journal = os.open(os.environ["JOURNAL"], os.O_WRONLY | os.O_APPEND)
    # librdkafka may retry an automatic commit after a later commit has succeeded, which sets the offset back.
    consumer = Consumer({**connection, "group.id": f"{topic}-group",
                         "group.protocol": os.environ["PROTOCOL"], "auto.offset.reset": "earliest",
                         "enable.auto.commit": False})

    def note(event: str) -> None:
        os.write(journal, f"{os.environ['NAME']} {event}\n".encode())

    def note_each(event: str, partitions: list[TopicPartition]) -> None:
        for one in partitions:
            note(f"{event} {one.partition}")

    def commit() -> None:
        try:
            consumer.commit(asynchronous=False)
        except KafkaException as error:
            if error.args[0].code() != KafkaError._NO_OFFSET:
                print("not committed:", error, file=sys.stderr)

    def on_revoke(_: Consumer, partitions: list[TopicPartition]) -> None:
        commit()
        note_each("revoked", partitions)

    consumer.subscribe([topic], on_assign=lambda _, partitions: note_each("assigned", partitions),
                       on_revoke=on_revoke, on_lost=lambda _, partitions: note_each("lost", partitions))
    commit_at = 0.0
    while not select.select([sys.stdin], [], [], 0)[0]:
        if time.monotonic() >= commit_at:
            commit()
            commit_at = time.monotonic() + 0.2
        if (message := consumer.poll(0.2)) is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        note(f"got {message.partition()} {message.offset()}")
    consumer.close()
