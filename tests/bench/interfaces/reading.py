"""Reading a topic from its beginning, without a group. kcat has filled it, and each reader looks at every value."""

import base64
import contextlib
import dataclasses
import itertools
from collections.abc import AsyncIterable, Iterable, Iterator
from typing import Any

import confluent_kafka
import confluent_kafka.aio
import jangada
from jangada.v1 import log_pb2, log_pb2_grpc

from tests.bench.interfaces.inputs import EVERY_INPUT, HEADERS, LARGE, LOGS, LOGS_ZSTD, Input
from tests.bench.interfaces.producing import produce_by_kcat
from tests.bench.interfaces.rows import PARTITIONS, TIMEOUT_SECONDS, Done, Load, Task, load, rows
from tests.bench.interfaces.stage import Stage
from tests.bench.interfaces.tools import channel, cpp_load, http_api, kcat, printed_values, run_program

RECORDS_A_POLL = 500
NATIVE_LENGTH = 3


@contextlib.contextmanager
def reading(stage: Stage, source: Input, count: int) -> Iterator[Task]:
    if (source, count) not in stage.filled:
        task = stage.filled[source, count] = stage.new_task(source, count)
        produce_by_kcat(task)
        stage.cluster.run("wait", "--caught-up")  # or the last follower's work would count as reading
    yield dataclasses.replace(stage.filled[source, count], group=stage.new_name())


def tally(task: Task, records: Iterable[Any]) -> Done:
    """Takes the task's number of records, of the package or of generated code, and no more."""
    count, size, wanted, has_headers = 0, 0, len(task.records), bool(task.input.headers)
    for count, record in enumerate(records, 1):
        size += len(record.value)
        if has_headers and not record.headers:
            raise RuntimeError("a record lacks its headers")
        if count == wanted:
            break
    return Done(count, size)


async def tally_async(task: Task, records: AsyncIterable[Any]) -> Done:
    count, size, wanted = 0, 0, len(task.records)
    async for record in records:
        count += 1
        size += len(record.value)
        if count == wanted:
            break
    return Done(count, size)


def tally_kafka(task: Task, messages: Iterable[confluent_kafka.Message]) -> Done:
    count, size, wanted, has_headers = 0, 0, len(task.records), bool(task.input.headers)
    for count, message in enumerate(messages, 1):
        size += len(message.value())
        if has_headers and not message.headers():
            raise RuntimeError("a record lacks its headers")
        if count == wanted:
            break
    return Done(count, size)


def total(parts: list[Done]) -> Done:
    return Done(sum(part.records for part in parts), sum(part.value_bytes for part in parts))


def poll_sizes(task: Task) -> Iterator[int]:
    """confluent-kafka's consume waits until it has as many as it is asked for, so the last call asks for the rest."""
    return (min(RECORDS_A_POLL, left) for left in range(len(task.records), 0, -RECORDS_A_POLL))


def consumed(task: Task, consumer: confluent_kafka.Consumer) -> Iterator[confluent_kafka.Message]:
    return itertools.chain.from_iterable(consumer.consume(size, TIMEOUT_SECONDS) for size in poll_sizes(task))


async def tally_consumed_async(task: Task, consumer: confluent_kafka.aio.AIOConsumer) -> Done:
    return total([tally_kafka(task, await consumer.consume(size, TIMEOUT_SECONDS)) for size in poll_sizes(task)])


def kafka_settings(task: Task, **more: object) -> dict[str, Any]:
    """By default librdkafka waits half a second at a partition's end, and a second whenever its queue is full."""
    return task.kafka(group_id=task.group, auto_offset_reset="earliest", fetch_wait_max_ms=10,
                      fetch_queue_backoff_ms=10, **more)


def beginnings(task: Task) -> list[confluent_kafka.TopicPartition]:
    return [confluent_kafka.TopicPartition(task.topic, partition, 0) for partition in range(PARTITIONS)]


@load("Python's Client.consume")
def python(task: Task) -> Done:
    with jangada.Client(task.cluster.addresses()) as client:
        return tally(task, client.consume(task.topic))


@load("confluent-kafka's consume")
def confluent(task: Task) -> Done:
    with confluent_kafka.Consumer(kafka_settings(task, enable_auto_commit=False)) as consumer:
        consumer.assign(beginnings(task))
        return tally_kafka(task, consumed(task, consumer))


@load("asyncio's Client.consume")
async def python_asyncio(task: Task) -> Done:
    async with jangada.aio.Client(task.cluster.addresses()) as client, \
            contextlib.aclosing(client.consume(task.topic)) as records:
        return await tally_async(task, records)


@load("AIOConsumer's consume")
async def confluent_asyncio(task: Task) -> Done:
    async with confluent_kafka.aio.AIOConsumer(kafka_settings(task, enable_auto_commit=False)) as consumer:
        await consumer.assign(beginnings(task))
        return await tally_consumed_async(task, consumer)


def responses(task: Task, log: log_pb2_grpc.LogStub) -> Iterator[log_pb2.ConsumeResponse]:
    return log.Consume(log_pb2.ConsumeRequest(partitions=[log_pb2.ConsumePartition(topic=task.topic)],
                                              stop_at_current_end=True), timeout=TIMEOUT_SECONDS)


@load("generated code, through one node")
def generated(task: Task) -> Done:
    with channel(task) as node:
        return tally(task, itertools.chain.from_iterable(
            response.records for response in responses(task, log_pb2_grpc.LogStub(node))))


@load("HTTP, through one node")
def http(task: Task) -> Done:
    sizes = []
    with http_api(task) as call:
        for partition in range(PARTITIONS):
            offset = 0
            while (answer := call("Log/Fetch", topic=task.topic, partition=partition, offset=offset))["records"]:
                sizes += [len(base64.b64decode(record["value"])) for record in answer["records"]]
                offset = answer["next_offset"]
    return Done(len(sizes), sum(sizes))


def printed_objects(*words: object) -> Done:
    output, seconds = run_program(*words)
    return Done(output.count(b"}\n"), client_seconds=seconds)


command = Load("jangada consume", lambda task: printed_values(*task.cluster.command(), "consume", task.topic))
command_json = Load("jangada consume -o json",
                    lambda task: printed_objects(*task.cluster.command(), "consume", task.topic, "-o", "json"))
kcat_plain = Load("kcat", lambda task: printed_values(*kcat(task), "-C", "-e", "-t", task.topic))
kcat_json = Load("kcat -J", lambda task: printed_objects(*kcat(task), "-C", "-e", "-t", task.topic, "-J"))

ROWS = [
    *rows(reading, cpp_load("C++", "jangada", "read"), cpp_load("librdkafka", "librdkafka", "read"), EVERY_INPUT,
          length=NATIVE_LENGTH),
    *rows(reading, python, confluent, EVERY_INPUT),
    *rows(reading, python_asyncio, confluent_asyncio, [LOGS]),
    *rows(reading, generated, confluent, [LOGS, LOGS_ZSTD, HEADERS, LARGE]),
    *rows(reading, http, confluent, [LOGS, LARGE], client_aim=None),
    *rows(reading, command, kcat_plain, [LOGS, LOGS_ZSTD, LARGE], length=NATIVE_LENGTH),
    *rows(reading, command_json, kcat_json, [LOGS, HEADERS], length=NATIVE_LENGTH, client_aim=0.8),
]
