"""Groups: the one member of a new group reads a topic, commits and leaves. The group must then have no lag."""

import contextlib
import itertools
import queue
from collections.abc import Iterator

import confluent_kafka
import confluent_kafka.aio
import jangada
from jangada.v1 import group_pb2, group_pb2_grpc, log_pb2_grpc

from tests.bench.interfaces.inputs import HEADERS, LARGE, LOGS, Input
from tests.bench.interfaces.reading import (
    NATIVE_LENGTH,
    RECORDS_A_POLL,
    consumed,
    kafka_settings,
    reading,
    responses,
    tally,
    tally_async,
    tally_consumed_async,
    tally_kafka,
    total,
)
from tests.bench.interfaces.rows import TIMEOUT_SECONDS, Done, Load, Task, load, rows
from tests.bench.interfaces.stage import Stage, expect
from tests.bench.interfaces.tools import channel, cpp_load, kcat, printed_values


@contextlib.contextmanager
def groups(stage: Stage, source: Input, count: int) -> Iterator[Task]:
    with reading(stage, source, count) as task:
        yield task
        partitions = stage.ask("group", "describe", task.group)["partitions"]
        expect("committed records", sum(partition["committed"] or 0 for partition in partitions), count)


@load("Python's for")
def python_for(task: Task) -> Done:
    with jangada.Client(task.cluster.addresses()) as client, \
            jangada.Consumer(client, task.group, task.topic) as consumer:
        return tally(task, consumer)


@load("asyncio's async for")
async def asyncio_for(task: Task) -> Done:
    async with jangada.aio.Client(task.cluster.addresses()) as client, \
            jangada.aio.Consumer(client, task.group, task.topic) as consumer:
        return await tally_async(task, consumer)


@load("confluent-kafka's poll")
def confluent_poll(task: Task) -> Done:
    with confluent_kafka.Consumer(kafka_settings(task)) as consumer:
        consumer.subscribe([task.topic])
        return tally_kafka(task, map(consumer.poll, itertools.repeat(TIMEOUT_SECONDS)))


@load("Python's poll")
def python_poll(task: Task) -> Done:
    with jangada.Client(task.cluster.addresses()) as client, \
            jangada.Consumer(client, task.group, task.topic) as consumer:
        polls = iter(lambda: consumer.poll(TIMEOUT_SECONDS, RECORDS_A_POLL), [])
        return tally(task, itertools.chain.from_iterable(polls))


@load("confluent-kafka's consume")
def confluent_consume(task: Task) -> Done:
    with confluent_kafka.Consumer(kafka_settings(task)) as consumer:
        consumer.subscribe([task.topic])
        return tally_kafka(task, consumed(task, consumer))


@load("asyncio's poll")
async def asyncio_poll(task: Task) -> Done:
    polls, left = [], len(task.records)
    async with jangada.aio.Client(task.cluster.addresses()) as client, \
            jangada.aio.Consumer(client, task.group, task.topic) as consumer:
        while left > 0 and (records := await consumer.poll(TIMEOUT_SECONDS, RECORDS_A_POLL)):
            polls.append(tally(task, records))
            left -= len(records)
    return total(polls)


@load("AIOConsumer's consume")
async def confluent_asyncio(task: Task) -> Done:
    async with confluent_kafka.aio.AIOConsumer(kafka_settings(task)) as consumer:
        await consumer.subscribe([task.topic])
        return await tally_consumed_async(task, consumer)


@load("generated code, through one node")
def generated(task: Task) -> Done:
    """It commits after each response, and ends before its session needs a heartbeat."""
    request, requests, parts = group_pb2.GroupMemberRequest, queue.SimpleQueue(), []
    requests.put(request(subscribe=request.Subscribe(group=task.group, topics=[task.topic])))
    with channel(task) as node:
        answers = group_pb2_grpc.ConsumerGroupStub(node).Join(iter(requests.get, None), timeout=TIMEOUT_SECONDS)
        next(answer for answer in answers if answer.HasField("assignment"))
        for response in responses(task, log_pb2_grpc.LogStub(node)):
            parts.append(tally(task, response.records))
            requests.put(request(commit=request.Commit(offsets=[group_pb2.GroupOffset(
                topic=task.topic, partition=response.partition, offset=response.next_offset)])))
        requests.put(request(leave=request.Leave()))
        list(answers)
        requests.put(None)
    return total(parts)


command = Load("jangada consume --group", lambda task: printed_values(
    *task.cluster.command(), "consume", task.topic, "--group", task.group, "--count", len(task.records)))
kcat_member = Load("kcat -G", lambda task: printed_values(
    *kcat(task), "-X", "auto.offset.reset=earliest", "-c", len(task.records), "-G", task.group, task.topic))

ROWS = [
    *rows(groups, cpp_load("C++", "jangada", "group"), cpp_load("librdkafka", "librdkafka", "group"), [LOGS],
          length=NATIVE_LENGTH),
    *rows(groups, python_for, confluent_poll, [LOGS, HEADERS, LARGE], client_aim=1.5),
    *rows(groups, asyncio_for, confluent_poll, [LOGS], client_aim=1.5),
    *rows(groups, python_poll, confluent_consume, [LOGS, HEADERS]),
    *rows(groups, asyncio_poll, confluent_asyncio, [LOGS]),
    *rows(groups, generated, confluent_consume, [LOGS]),
    *rows(groups, command, kcat_member, [LOGS], length=NATIVE_LENGTH),
]
