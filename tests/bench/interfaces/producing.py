"""Producing: records go to a new topic, and are read back to count them. Producers that batch are idempotent."""

import base64
import concurrent.futures
import contextlib
import threading
from collections.abc import Callable, Iterator

import confluent_kafka
import confluent_kafka.aio
import jangada
from jangada.v1 import common_pb2, log_pb2, log_pb2_grpc

from tests.bench.interfaces.inputs import EVERY_INPUT, HEADERS, LARGE, LOGS, SMALL, Input, Record, in_calls
from tests.bench.interfaces.rows import PARTITIONS, TIMEOUT_SECONDS, Done, Task, load, rows
from tests.bench.interfaces.stage import Stage, expect
from tests.bench.interfaces.tools import channel, cpp_load, http_api, kcat, run_program

WAITING_THREADS = 32


@contextlib.contextmanager
def producing(stage: Stage, source: Input, count: int) -> Iterator[Task]:
    task = stage.new_task(source, count)
    yield task
    read = stage.ask("bench", "consume", task.topic, "--duration", f"{TIMEOUT_SECONDS}s")
    key_bytes = sum(len(key or b"") for key, _ in task.records)
    expect("records and bytes in the topic", (read["records"], read["bytes"]), (count, key_bytes + task.value_bytes))
    stage.ask("topic", "delete", task.topic, "--purge", "--yes")


def kafka_settings(task: Task, **more: object) -> dict[str, object]:
    return task.kafka(enable_idempotence=True, compression_type=task.input.compression, **more)


def send_with_kafka(producer: confluent_kafka.Producer, task: Task, records: list[Record], partition: int = -1) -> None:
    topic, headers = task.topic, list(task.input.headers) or None
    for key, value in records:
        while True:
            try:
                producer.produce(topic, value, key, partition, headers=headers)
                break
            except BufferError:
                producer.poll(0.01)


def plain_records(task: Task, records: list[Record]) -> list[common_pb2.Record]:
    headers = [common_pb2.RecordHeader(key=name, value=value) for name, value in task.input.headers]
    return [common_pb2.Record(key=key, value=value, headers=headers) for key, value in records]


def produce_by_command(task: Task, *more: str) -> Done:
    headers = [f"--header={name}={value.decode()}" for name, value in task.input.headers]
    keys = ["--key-separator", "\t"] if task.input.has_keys else []
    _, seconds = run_program(*task.cluster.command(), "produce", task.topic, task.file, "--compression",
                             task.input.compression, *keys, *headers, *more)
    return Done(client_seconds=seconds)


def produce_by_kcat(task: Task, *more: str) -> Done:
    headers = [f"-H{name}={value.decode()}" for name, value in task.input.headers]
    keys = ["-K", "\t"] if task.input.has_keys else []
    _, seconds = run_program(*kcat(task), "-P", "-t", task.topic, "-z", task.input.compression,
                             "-X", "enable.idempotence=true", *keys, *headers, *more, stdin=task.file)
    return Done(client_seconds=seconds)


@load("Python's Producer")
def python(task: Task) -> None:
    topic, headers = task.topic, task.input.headers
    with jangada.Client(task.cluster.addresses()) as client, \
            jangada.Producer(client, compression=task.input.compression) as producer:
        for key, value in task.records:
            producer.send(topic, value, key=key, headers=headers)


@load("confluent-kafka")
def confluent(task: Task) -> None:
    producer = confluent_kafka.Producer(kafka_settings(task))
    send_with_kafka(producer, task, task.records)
    producer.flush(TIMEOUT_SECONDS)


@load("asyncio's Producer")
async def python_asyncio(task: Task) -> None:
    topic = task.topic
    async with jangada.aio.Client(task.cluster.addresses()) as client, jangada.aio.Producer(client) as producer:
        for key, value in task.records:
            await producer.send(topic, value, key=key)


@load("confluent-kafka's AIOProducer")
async def confluent_asyncio(task: Task) -> None:
    """It takes no headers, and fails the records that its queue has no room for."""
    topic, settings = task.topic, kafka_settings(task, queue_buffering_max_messages=len(task.records))
    async with confluent_kafka.aio.AIOProducer(settings) as producer:
        for key, value in task.records:
            await producer.produce(topic, value, key)
        await producer.flush(TIMEOUT_SECONDS)


def in_threads(task: Task, write: Callable[[bytes | None, bytes], object]) -> None:
    def work(first: int) -> None:
        for key, value in task.records[first::WAITING_THREADS]:
            write(key, value)

    with concurrent.futures.ThreadPoolExecutor(WAITING_THREADS) as pool:
        list(pool.map(work, range(WAITING_THREADS)))


@load(f"Client.produce in {WAITING_THREADS} threads")
def python_waiting(task: Task) -> None:
    with jangada.Client(task.cluster.addresses()) as client:
        in_threads(task, lambda key, value: client.produce(task.topic, value, key=key))


@load("confluent-kafka")
def confluent_waiting(task: Task) -> None:
    """A thread gets its delivery report from one that polls, and nothing lingers: the fastest way."""
    def write(key: bytes | None, value: bytes) -> None:
        delivered = threading.Event()
        producer.produce(task.topic, value, key, on_delivery=lambda *_: delivered.set())
        delivered.wait(TIMEOUT_SECONDS)

    producer = confluent_kafka.Producer(kafka_settings(task, linger_ms=0))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writing = pool.submit(in_threads, task, write)
        while not writing.done():
            producer.poll(0.01)
        writing.result()


@load("generated code, through one node")
def generated(task: Task) -> None:
    with channel(task) as node:
        log = log_pb2_grpc.LogStub(node)
        for number, records in enumerate(in_calls(task.records)):
            log.Produce(log_pb2.ProduceRequest(topic=task.topic, partition=number % PARTITIONS,
                                               records=plain_records(task, records)), timeout=TIMEOUT_SECONDS)


@load("HTTP, through one node")
def http(task: Task) -> None:
    with http_api(task) as call:
        for number, records in enumerate(in_calls(task.records)):
            call("Log/Produce", topic=task.topic, partition=number % PARTITIONS,
                 records=[{"value": base64.b64encode(value).decode()} for _, value in records])


@load("confluent-kafka, the same calls")
def confluent_in_calls(task: Task) -> None:
    """Lingering keeps each call's records in one batch, which the flush sends."""
    producer = confluent_kafka.Producer(task.kafka(linger_ms=1000))
    producer.list_topics(task.topic, TIMEOUT_SECONDS)
    for number, records in enumerate(in_calls(task.records)):
        send_with_kafka(producer, task, records, number % PARTITIONS)
        producer.flush(TIMEOUT_SECONDS)


ROWS = [
    *rows(producing, cpp_load("C++", "jangada", "produce"), cpp_load("librdkafka", "librdkafka", "produce"),
          EVERY_INPUT),
    *rows(producing, python, confluent, EVERY_INPUT, client_aim=1.0),
    *rows(producing, python_asyncio, confluent_asyncio, [LOGS, LARGE]),
    *rows(producing, python_waiting, confluent_waiting, [SMALL], length=0.02),
    *rows(producing, generated, confluent_in_calls, [LOGS, HEADERS, LARGE], length=0.5, nodes_aim=1.2),
    *rows(producing, http, confluent_in_calls, [LOGS, LARGE], length=0.5, client_aim=None),
    *rows(producing, load("jangada produce")(produce_by_command), load("kcat")(produce_by_kcat), EVERY_INPUT, length=2),
]
