"""Queues: the one worker of a new queue accepts each record of a topic, and holds up to 500 at a time.

The rival is always confluent-kafka's ShareConsumer: kcat and Debian's librdkafka have none, and it has no asyncio form.
"""

import contextlib
import queue
from collections.abc import Iterator

import confluent_kafka
import jangada
from jangada.v1 import queue_pb2, queue_pb2_grpc

from tests.bench.interfaces.inputs import LOGS, Input
from tests.bench.interfaces.reading import reading
from tests.bench.interfaces.rows import TIMEOUT_SECONDS, Done, Load, Task, load, rows
from tests.bench.interfaces.stage import Stage, expect
from tests.bench.interfaces.tools import channel, cpp_load, printed_values

IN_FLIGHT = 500  # the default of max.poll.records
LENGTH = 0.25


@contextlib.contextmanager
def queues(stage: Stage, source: Input, count: int) -> Iterator[Task]:
    with reading(stage, source, count) as task:
        stage.ask("queue", "create", task.group, task.topic, "--from", "beginning")
        yield task
        expect("accepted records", stage.ask("queue", "describe", task.group)["accepted_total"], count)


@load("Python's Worker")
def python(task: Task) -> Done:
    size = 0
    with jangada.Client(task.cluster.addresses()) as client, \
            jangada.Worker(client, task.group, task.topic, max_in_flight=IN_FLIGHT) as worker:
        for _, job in zip(task.records, worker, strict=False):
            size += len(job.value)
            job.ack()
    return Done(value_bytes=size)


@load("asyncio's Worker")
async def python_asyncio(task: Task) -> Done:
    size = 0
    async with jangada.aio.Client(task.cluster.addresses()) as client, \
            jangada.aio.Worker(client, task.group, task.topic, max_in_flight=IN_FLIGHT) as worker:
        for _ in task.records:
            job = await anext(worker)
            size += len(job.value)
            job.ack()
    return Done(value_bytes=size)


@load("generated code")
def generated(task: Task) -> Done:
    request, requests, size, left = queue_pb2.ReceiveRequest, queue.SimpleQueue(), 0, len(task.records)
    requests.put(request(subscribe=request.Subscribe(queue=task.group, topics=[task.topic], max_in_flight=IN_FLIGHT)))
    with channel(task) as node:
        for response in queue_pb2_grpc.QueueStub(node).Receive(iter(requests.get, None), timeout=TIMEOUT_SECONDS):
            if not response.deliveries:
                continue
            size += sum(len(job.record.value) for job in response.deliveries)
            requests.put(request(settlements=[queue_pb2.Settlement(
                topic=job.topic, partition=job.partition, offset=job.record.offset, delivery_id=job.delivery_id,
                outcome=queue_pb2.Settlement.ACCEPT) for job in response.deliveries]))
            left -= len(response.deliveries)
            if left == 0:
                requests.put(None)  # the node answers the settlements, and ends the stream
    return Done(value_bytes=size)


@load("confluent-kafka's ShareConsumer")
def confluent(task: Task) -> Done:
    """It asks one leader at a time, and by default waits half a second at each that has run out."""
    size, left = 0, len(task.records)
    settings = task.kafka(group_id=task.group, share_acknowledgement_mode="explicit", fetch_wait_max_ms=10)
    with confluent_kafka.ShareConsumer(settings) as worker:
        worker.subscribe([task.topic])
        while left > 0:
            for message in worker.poll(TIMEOUT_SECONDS):
                size += len(message.value())
                left -= 1
                worker.acknowledge(message, confluent_kafka.AcknowledgeType.ACCEPT)
        worker.commit_sync()
    return Done(value_bytes=size)


command = Load("jangada consume --queue", lambda task: printed_values(
    *task.cluster.command(), "consume", task.topic, "--queue", task.group))
cpp = cpp_load("C++", "jangada", "work", "--in-flight", IN_FLIGHT)

ROWS = [row for ours in (cpp, python, python_asyncio, generated, command)
        for row in rows(queues, ours, confluent, [LOGS], length=LENGTH)]
