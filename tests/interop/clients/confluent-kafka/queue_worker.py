"""A worker that writes down what it gets and accepts: see tests/interop/queues.py for how this is run."""

import os
import select
import sys
import time

from confluent_kafka import AcknowledgeType, KafkaException, Message, ShareConsumer


def outcome(message: Message) -> AcknowledgeType:
    if message.value() == b"reject":
        return AcknowledgeType.REJECT
    fails = message.value() == b"fail" or (message.value() == b"retry" and message.delivery_count() == 1)
    return AcknowledgeType.RELEASE if fails else AcknowledgeType.ACCEPT


def main() -> None:
    topic = os.environ["TOPIC"]
    journal = os.open(os.environ["JOURNAL"], os.O_WRONLY | os.O_APPEND)

    def note(event: str, message: Message) -> None:
        os.write(journal, f"{os.environ['NAME']} {event} {message.partition()} {message.offset()}\n".encode())

    with ShareConsumer({"bootstrap.servers": os.environ["BOOTSTRAP"], "group.id": topic,
                        "share.acknowledgement.mode": "explicit"}) as worker:
        worker.subscribe([topic])
        while not select.select([sys.stdin], [], [], 0)[0]:
            if not (messages := list(worker.poll(0.2))):
                continue
            for message in messages:
                if message.error():
                    raise KafkaException(message.error())
                note("got", message)
            time.sleep(int(os.environ["WORK_MS"]) / 1000)
            for message in messages:
                if outcome(message) == AcknowledgeType.ACCEPT:
                    note("accepting", message)
                worker.acknowledge(message, outcome(message))
            for place, error in worker.commit_sync().items():
                if error is not None:
                    print("not acknowledged:", error, file=sys.stderr)
                    continue
                for message in messages:
                    if message.partition() == place.partition and outcome(message) == AcknowledgeType.ACCEPT:
                        note("accepted", message)
