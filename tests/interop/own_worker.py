"""A worker of the Python package that writes down what it gets and accepts: see queues.py for how this is run."""

import contextlib
import os
import select
import sys
import time

import jangada


def main() -> None:
    topic = os.environ["TOPIC"]
    journal = os.open(os.environ["JOURNAL"], os.O_WRONLY | os.O_APPEND)

    def note(event: str, job: jangada.Job[bytes, bytes]) -> None:
        os.write(journal, f"{os.environ['NAME']} {event} {job.partition} {job.offset}\n".encode())

    with jangada.Client(os.environ["JANGADA_BOOTSTRAP"]) as client, jangada.Worker(client, topic, topic) as worker:
        while not select.select([sys.stdin], [], [], 0)[0]:
            if not (job := worker.poll(0.2)):
                continue
            note("got", job)
            time.sleep(int(os.environ["WORK_MS"]) / 1000)
            if job.value == b"reject":
                job.reject()
            elif job.value == b"fail" or (job.value == b"retry" and job.delivery_count == 1):
                job.retry()
            else:
                note("accepting", job)
                with contextlib.suppress(jangada.JangadaError):  # the package logs it
                    job.ack().result()
                    note("accepted", job)


if __name__ == "__main__":
    main()
