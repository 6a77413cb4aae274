#!/usr/bin/env python3
"""Reads the payments of the topic "payments" from the first one on, and waits for more; Ctrl-C ends it
(pip install 'kafka-python>=2.2')."""

import json

from kafka import KafkaConsumer

consumer = KafkaConsumer('payments',
                         bootstrap_servers='localhost:9092',
                         group_id='bookkeeping',
                         auto_offset_reset='earliest',
                         isolation_level='read_committed',  # leaves out aborted transactions
                         value_deserializer=lambda value: value and json.loads(value.decode('utf-8')))

for message in consumer:
    payment = message.value
    if not payment:  # a tombstone
        continue
    print(f"{message.partition}:{message.offset} {payment['account']} {payment['id']} {payment['cents']} cents")
