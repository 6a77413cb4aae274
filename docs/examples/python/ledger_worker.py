#!/usr/bin/env python3
"""Keeps a history in "ledger" from which one customer can be erased: each has a secret in the compacted "secrets".

  ledger_worker.py NODE[,NODE...] sign-up CUSTOMER | write CUSTOMER TEXT | read
"""

import contextlib
import sys
from collections.abc import Iterator

import jangada
from cryptography.fernet import Fernet, InvalidToken


def secrets_of(client: jangada.Client) -> dict[bytes | None, Fernet]:
    latest = {record.key: record.value for record in client.consume("secrets")}
    return {customer: Fernet(secret) for customer, secret in latest.items() if secret}


def sign_up(client: jangada.Client, customer: bytes) -> None:
    if customer not in secrets_of(client):  # a second secret would erase the customer's entries
        client.produce("secrets", Fernet.generate_key(), key=customer)


def write(client: jangada.Client, secret: Fernet, customer: bytes, entry: bytes) -> None:
    client.produce("ledger", secret.encrypt(entry), key=customer)


def read(client: jangada.Client) -> Iterator[bytes]:
    secrets = secrets_of(client)
    for record in client.consume("ledger"):
        if record.key in secrets and record.value:  # otherwise the customer was erased
            with contextlib.suppress(InvalidToken):  # erased, and signed up again later
                yield secrets[record.key].decrypt(record.value)


nodes, command, *words = sys.argv[1:]
with jangada.Client(nodes) as connected:
    if command == "sign-up":
        sign_up(connected, words[0].encode())
    elif command == "write":
        write(connected, secrets_of(connected)[words[0].encode()], words[0].encode(), words[1].encode())
    else:
        for line in read(connected):
            print(line.decode())
