#!/usr/bin/env python3
"""Reads the payments of all partitions of the topic "payments" from the beginning on, and prints each: partition,
offset, account, and the JSON as it is.

  payments_consumer.py NODE[,NODE...] COUNT

Ends after COUNT payments. Nodes may die meanwhile: none is missed, none comes twice.
"""

import itertools
import sys

import jangada


def main(nodes, count):
    with jangada.Client(nodes) as client:
        client.create_topic("payments", partitions=3, replicas=3, exist_ok=True)
        for record in itertools.islice(client.consume("payments", follow=True), int(count)):
            account, payment = record.key or b"(no key)", record.value or b"(no value)"
            print(record.partition, record.offset, account.decode(), payment.decode(), flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
