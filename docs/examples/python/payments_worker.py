#!/usr/bin/env python3
"""A worker of the service that books payments: it reads the topic "payments" and writes an entry for each to "ledger".

  payments_worker.py NODE[,NODE...] NAME

Start two or more under different names; they share the partitions. The entries and the group's offsets are committed in
one transaction, so each payment is booked once, whichever worker or node dies. SIGTERM or Ctrl-C ends a worker.
"""

import json
import signal
import sys
import threading

import jangada

FEE_PERCENT = 2


def entry_for(record: jangada.Record, worker: str) -> str:
    payment = json.loads(record.value or b"")
    return json.dumps({**payment, "fee_cents": payment["cents"] * FEE_PERCENT // 100, "worker": worker})


def main(nodes: str, name: str) -> None:
    stopping = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stopping.set())
    with jangada.Client(nodes) as client:
        for topic in ("payments", "ledger"):
            client.create_topic(topic, partitions=3, exist_ok=True)
        # The two time-outs say how long the others wait for a worker that was killed.
        producer = jangada.Producer(client, transactional_id=f"booking-{name}", transaction_timeout=10)
        consumer = jangada.Consumer(client, "booking", "payments", auto_commit=False, session_timeout=6,
                                    on_assign=lambda partitions: print(name, "has", len(partitions), flush=True))
        while not stopping.is_set():
            if not (records := consumer.poll(timeout=0.5)):
                continue
            try:
                with producer.transaction(consumer):
                    for record in records:
                        if record.value is not None:  # else it is a tombstone
                            producer.send("ledger", entry_for(record, name), key=record.key)
            except jangada.JangadaError as error:
                if not error.retriable:
                    raise
                print(error, file=sys.stderr)  # the consumer has gone back to what is committed


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
