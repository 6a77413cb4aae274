#!/usr/bin/env python3
"""Adds each record of "payments" to its customer's account, and keeps the accounts in the compacted topic "accounts".

  balance_worker.py NODE[,NODE...] NAME
"""

import json
import sys

import jangada

Accounts = dict[bytes | None, dict[str, int]]


def restore(client: jangada.Client, partition: int) -> Accounts:
    records = client.consume("accounts", partitions=[partition])  # waits for open transactions
    return {record.key: json.loads(record.value) for record in records if record.value}


def book(payment: jangada.Record, accounts: Accounts, producer: jangada.Producer) -> None:
    headers = dict(payment.headers)
    event_id = int(headers["event-id"] or b"")
    account = accounts.setdefault(payment.key, {"cents": 0, "event_id": 0})
    if event_id <= account["event_id"]:
        return  # its sender has sent it again
    account.update(cents=account["cents"] + json.loads(payment.value or b"")["cents"], event_id=event_id)
    trace = {name: value for name, value in headers.items() if name == "traceparent"}
    producer.send("accounts", json.dumps(account), key=payment.key, headers=trace, partition=payment.partition)


def work(client: jangada.Client, name: str) -> None:
    state: dict[int, Accounts] = {}  # by partition
    producer = jangada.Producer(client, transactional_id=f"balances-{name}")
    consumer = jangada.Consumer(client, "balances", "payments", auto_commit=False, instance_id=name,
                                on_assign=lambda _: state.clear())
    while True:
        payments = consumer.poll()
        try:
            with producer.transaction(consumer):
                for partition in {payment.partition for payment in payments} - state.keys():
                    state[partition] = restore(client, partition)
                for payment in payments:
                    book(payment, state[payment.partition], producer)
        except jangada.JangadaError as error:
            state.clear()  # it has changes that may not be committed
            if not error.retriable:
                raise


with jangada.Client(sys.argv[1]) as connected:
    work(connected, sys.argv[2])
