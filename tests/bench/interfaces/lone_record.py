"""A lone record: librdkafka sends 200 records of 200 bytes a second, each at once, and nobody reads them."""

import time

import confluent_kafka

from tests.bench.interfaces.inputs import Input
from tests.bench.interfaces.producing import producing
from tests.bench.interfaces.rows import TIMEOUT_SECONDS, Run, Task, load

RECORDS_A_SECOND = 200
LONE = Input("200 B, 200 a second", 1000, value_bytes=200)
NODES_AIM = 0.65  # against the released nodes
WAKE_UPS_AIM = 30
NAME = f"lone record: librdkafka; {LONE.name}"


@load("librdkafka")
def at_a_rate(task: Task) -> None:
    producer = confluent_kafka.Producer(task.kafka(linger_ms=0))
    producer.list_topics(task.topic, TIMEOUT_SECONDS)
    began = time.monotonic()
    for number, (_, value) in enumerate(task.records):
        time.sleep(max(0, began + number / RECORDS_A_SECOND - time.monotonic()))
        producer.produce(task.topic, value)
    producer.flush(TIMEOUT_SECONDS)


RUN = Run(producing, at_a_rate, LONE, LONE.records)
