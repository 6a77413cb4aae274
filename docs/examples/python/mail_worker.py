#!/usr/bin/env python3
"""Works off the topic "mails", beside any number of other workers, until SIGTERM: mail_worker.py NODE[,NODE...]"""

import json
import signal
import sys

import jangada

with jangada.Client(sys.argv[1]) as client:
    worker = jangada.Worker(client, "mailers", "mails", value_deserializer=json.loads)
    signal.signal(signal.SIGTERM, lambda *_: worker.stop())  # the job at hand is finished first
    for job in worker:
        if not isinstance(job.value, dict) or "to" not in job.value:
            job.reject()  # no attempt can succeed
            continue
        try:
            print(f"mail to {job.value['to']}, attempt {job.delivery_count}", flush=True)  # send it here
        except OSError:
            job.retry(delay=30)
        else:
            job.ack()
