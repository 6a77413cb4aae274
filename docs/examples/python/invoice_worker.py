#!/usr/bin/env python3
"""Writes an invoice for each record of "orders", and moves those that it cannot read to "orders.failed".

  invoice_worker.py NODE[,NODE...] NAME
"""

import json
import sys

import jangada

nodes, name = sys.argv[1:]
with jangada.Client(nodes) as client:
    producer = jangada.Producer(client, transactional_id=f"invoicing-{name}")
    consumer = jangada.Consumer(client, "invoicing", "orders", auto_commit=False)
    while True:
        orders = consumer.poll()
        try:
            with producer.transaction(consumer):
                for order in orders:
                    try:
                        cents = json.loads(order.value or b"")["cents"]
                    except (ValueError, KeyError, TypeError) as error:  # no retry can help
                        origin = {"origin": f"{order.partition}/{order.offset}", "error": type(error).__name__}
                        producer.send("orders.failed", order.value, key=order.key, headers=origin)
                    else:
                        producer.send("invoices", f"please pay {cents} cents", key=order.key)
        except jangada.JangadaError as error:
            if not error.retriable:  # otherwise the next poll returns the same orders
                raise
