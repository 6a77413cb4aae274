"""The watched clients of our Python package. libraries.py says how they are run. None of them handles an error: with
one faulty node of three, the package must raise none.
"""

import time

import jangada

from tests.chaos.lasting import program


def produce(task: program.Task) -> None:
    producer = jangada.Producer(jangada.Client(task.addresses))
    while True:
        producer.send(task.output, b"x").result()
        task.report()
        time.sleep(program.SEND_SECONDS)


def read(task: program.Task) -> None:
    for record in jangada.Client(task.addresses).consume(task.feed, follow=True):
        task.report(record.value)


def be_member(task: program.Task) -> None:
    for record in jangada.Consumer(jangada.Client(task.addresses), task.name, task.feed):
        task.report(record.value)


def work(task: program.Task) -> None:
    for job in jangada.Worker(jangada.Client(task.addresses), task.name, task.feed):
        task.report(job.value)
        job.ack()


if __name__ == "__main__":
    program.run({"producer": produce, "reader": read, "member": be_member, "worker": work})
