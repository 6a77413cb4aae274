"""Transactions: records go to a new topic in transactions of 100, and the committed ones are read back. The command
line and kcat put a whole file into one transaction."""

from contextlib import AbstractContextManager

import confluent_kafka
import confluent_kafka.aio
import jangada
from jangada.v1 import log_pb2, log_pb2_grpc, transaction_pb2, transaction_pb2_grpc

from tests.bench.interfaces.inputs import LOGS, SMALL, Input, in_groups
from tests.bench.interfaces.producing import (
    kafka_settings,
    plain_records,
    produce_by_command,
    produce_by_kcat,
    producing,
    send_with_kafka,
)
from tests.bench.interfaces.rows import PARTITIONS, TIMEOUT_SECONDS, Load, Task, load, rows
from tests.bench.interfaces.stage import Stage
from tests.bench.interfaces.tools import channel, cpp_load

RECORDS_A_TRANSACTION = 100
LENGTH = 0.05


def transactions(stage: Stage, source: Input, count: int) -> AbstractContextManager[Task]:
    return producing(stage, source, count)


@load("Python")
def python(task: Task) -> None:
    with jangada.Client(task.cluster.addresses()) as client, \
            jangada.Producer(client, transactional_id=task.group) as producer:
        for records in in_groups(task.records, RECORDS_A_TRANSACTION):
            with producer.transaction():
                for key, value in records:
                    producer.send(task.topic, value, key=key)


@load("confluent-kafka")
def confluent(task: Task) -> None:
    producer = confluent_kafka.Producer(kafka_settings(task, transactional_id=task.group))
    producer.list_topics(task.topic, TIMEOUT_SECONDS)
    producer.init_transactions(TIMEOUT_SECONDS)
    for records in in_groups(task.records, RECORDS_A_TRANSACTION):
        producer.begin_transaction()
        send_with_kafka(producer, task, records)
        producer.commit_transaction(TIMEOUT_SECONDS)


@load("asyncio")
async def python_asyncio(task: Task) -> None:
    async with jangada.aio.Client(task.cluster.addresses()) as client, \
            jangada.aio.Producer(client, transactional_id=task.group) as producer:
        for records in in_groups(task.records, RECORDS_A_TRANSACTION):
            async with producer.transaction():
                for key, value in records:
                    await producer.send(task.topic, value, key=key)


@load("confluent-kafka's AIOProducer")
async def confluent_asyncio(task: Task) -> None:
    async with confluent_kafka.aio.AIOProducer(kafka_settings(task, transactional_id=task.group)) as producer:
        await producer.list_topics(task.topic, TIMEOUT_SECONDS)
        await producer.init_transactions(TIMEOUT_SECONDS)
        for records in in_groups(task.records, RECORDS_A_TRANSACTION):
            await producer.begin_transaction()
            for key, value in records:
                await producer.produce(task.topic, value, key)
            await producer.commit_transaction(TIMEOUT_SECONDS)


@load("generated code, through one node")
def generated(task: Task) -> None:
    """Each transaction writes to all partitions at once, as keys make the others do."""
    with channel(task) as node:
        log, coordinator = log_pb2_grpc.LogStub(node), transaction_pb2_grpc.TransactionsStub(node)
        producer = coordinator.Init(transaction_pb2.InitTransactionsRequest(transactional_id=task.group),
                                    timeout=TIMEOUT_SECONDS).producer
        for records in in_groups(task.records, RECORDS_A_TRANSACTION):
            calls = [log.Produce.future(log_pb2.ProduceRequest(
                topic=task.topic, partition=partition, records=plain_records(task, records[partition::PARTITIONS]),
                transactional_id=task.group, producer_id=producer.producer_id, producer_epoch=producer.producer_epoch,
                base_sequence=0), timeout=TIMEOUT_SECONDS) for partition in range(min(PARTITIONS, len(records)))]
            for call in calls:
                call.result()
            producer = coordinator.End(transaction_pb2.EndTransactionRequest(
                transactional_id=task.group, producer=producer, commit=True), timeout=TIMEOUT_SECONDS).producer


command = Load("jangada produce --transaction", lambda task: produce_by_command(task, "--transaction"))
kcat = Load("kcat", lambda task: produce_by_kcat(task, "-X", f"transactional.id={task.group}"))
CPP_WORDS = ("transact", "--per-transaction", RECORDS_A_TRANSACTION)

ROWS = [
    *rows(transactions, cpp_load("C++", "jangada", *CPP_WORDS), cpp_load("librdkafka", "librdkafka", *CPP_WORDS),
          [SMALL], length=LENGTH),
    *rows(transactions, python, confluent, [SMALL], length=LENGTH),
    *rows(transactions, python_asyncio, confluent_asyncio, [SMALL], length=LENGTH),
    *rows(transactions, generated, confluent, [SMALL], length=LENGTH),
    *rows(transactions, command, kcat, [LOGS], length=2),
]
