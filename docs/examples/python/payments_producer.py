#!/usr/bin/env python3
"""Sends payments, as JSON, to the topic "payments": the account is the key, so that the payments of one account
stay in order.

  payments_producer.py NODE[,NODE...] COUNT [PER_SECOND]

Nodes may die meanwhile: what is acknowledged is there, once.
"""

import json
import sys
import time

import jangada


def main(nodes, count, per_second=200):
    with jangada.Client(nodes) as client:
        client.create_topic("payments", partitions=3, replicas=3, exist_ok=True)
        due = time.monotonic()
        for number in range(int(count)):
            account = f"account-{number % 10}"
            payment = {"id": number, "account": account, "cents": 100 + number % 900}
            client.produce("payments", json.dumps(payment), key=account)
            due += 1 / float(per_second)
            time.sleep(max(0, due - time.monotonic()))
    print(count, "payments acknowledged")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
