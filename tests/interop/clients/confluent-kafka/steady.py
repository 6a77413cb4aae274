"""A producer and a member that outlive their tokens: see tests/interop/oidc.py for how this is run."""

import collections
import json
import logging
import os
import select
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer


class Counter(logging.Handler):
    """librdkafka tells of a reauthentication only in its debug log, and of a lost connection in its statistics."""

    def __init__(self) -> None:
        super().__init__()
        self.reauthentications = 0
        self.disconnects: dict[tuple[str, str], int] = {}

    def emit(self, record: logging.LogRecord) -> None:
        self.reauthentications += "state UP -> REAUTH" in record.getMessage()
        if record.levelno >= logging.WARNING:
            print(record.getMessage(), file=sys.stderr)

    def take_statistics(self, text: str) -> None:
        statistics = json.loads(text)
        for name, broker in statistics["brokers"].items():
            if broker["source"] == "logical" or broker["nodeid"] >= 0:  # it closes those of the bootstrap itself
                self.disconnects[statistics["name"], name] = broker["disconnects"]


def main(connection: dict[str, str]) -> None:
    topic, counter, logger = os.environ["TOPIC"], Counter(), logging.Logger("librdkafka")
    logger.addHandler(counter)
    counts: collections.Counter[str] = collections.Counter()
    settings = {**connection, "logger": logger, "debug": "broker", "stats_cb": counter.take_statistics,
                "statistics.interval.ms": 1000}
    producer = Producer({**settings, "enable.idempotence": True})
    consumer = Consumer({**settings, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic], on_assign=lambda *_: print("assigned", flush=True))

    def report(event: str, error: KafkaError | None, message: Message) -> None:
        if error:
            raise KafkaException(error)
        counts[event] += 1
        print(event, message.value().decode(), flush=True)

    sent = 0
    while (is_writing := not select.select([sys.stdin], [], [], 0)[0]) or min(counts["acked"], counts["got"]) < sent:
        if is_writing:
            producer.produce(topic, str(sent), str(sent), on_delivery=lambda *outcome: report("acked", *outcome))
            sent += 1
        producer.poll(0)
        for message in consumer.consume(500, 0):
            report("got", message.error(), message)
        time.sleep(0.05)
    print("reauthenticated", counter.reauthentications)
    print("broke", sum(counter.disconnects.values()))
    consumer.close()
