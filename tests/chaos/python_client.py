"""The chaos lab's workload of plain records through our Python package. Two producers, one of which compresses, send
unique values. Two members of a group read them with automatic commits, and leave and join again. The history is in EDN
(tests/history/edn.h), for check_history. At the end the group must have read every record of the log.
"""

import functools
import itertools
import logging
import random
import time
from collections.abc import Iterable

import jangada

from tests.chaos import steering
from tests.chaos.workloads import PYTHON_TOPIC

GROUP = "chaos-python"
COMPRESSIONS = ("none", "gzip")  # a producer each
MEMBERS = 2
SESSION_SECONDS = 10
MEMBER_SECONDS = (5, 40)  # how long a member stays
VALUE_BYTES = 100


def value_of(number: int) -> bytes:
    return f"{number} ".encode().ljust(VALUE_BYTES, bytes([ord("a") + number % 26]))


def number_of(value: bytes | None) -> int:
    """-1: no producer has sent this value."""
    head = (value or b"").partition(b" ")[0]
    return int(head) if head.isdigit() and value == value_of(int(head)) else -1


class Workload:
    def __init__(self, run: steering.Run) -> None:
        self.run = run
        self.client = jangada.Client(run.options.grpc)
        self.numbers = itertools.count(1)  # of values, and of the history's processes
        self.read_by_group: set[tuple[int, int]] = set()  # partition and offset

    def record(self, process: int, kind: str, function: str, value: str, more: str = "") -> None:
        self.run.record(f"{{:process {process} :type :{kind} :f :{function} :value {value}{more}}}")

    def record_assign(self, process: int, partitions: Iterable[int]) -> None:
        keys = f"[{' '.join(map(str, partitions))}]"
        for kind in ("invoke", "ok"):
            self.record(process, kind, "assign", keys)

    def record_polled(self, process: int, records: list[jangada.Record]) -> None:
        pairs: dict[int, list[str]] = {}
        for one in records:
            pairs.setdefault(one.partition, []).append(f"[{one.offset} {number_of(one.value)}]")
        polled = ", ".join(f"{partition} [{' '.join(ones)}]" for partition, ones in pairs.items())
        self.record(process, "invoke", "poll", "[[:poll]]")
        self.record(process, "ok", "poll", f"[[:poll {{{polled}}}]]")
        self.run.count("polled", len(records))

    def keep_sending(self, index: int, chance: random.Random) -> None:
        tag = f" :producer {-1 - index}"  # below 0: only acknowledged records must keep their order
        with jangada.Producer(self.client, compression=COMPRESSIONS[index]) as producer:
            while not self.run.closing.wait(chance.expovariate(self.run.options.rate / len(COMPRESSIONS))):
                number, partition = next(self.numbers), chance.randrange(self.run.options.partitions)
                self.record(number, "invoke", "send", f"[[:send {partition} {number}]]", tag)
                self.run.count("sent")
                try:
                    delivery = producer.send(PYTHON_TOPIC, value_of(number), partition=partition)
                except jangada.JangadaError as error:
                    self.record_failure(number, partition, tag, error)
                else:
                    delivery.add_done_callback(functools.partial(self.record_delivery, number, partition, tag))

    def record_delivery(self, number: int, partition: int, tag: str, delivery: jangada.Delivery) -> None:
        if error := delivery.exception():
            return self.record_failure(number, partition, tag, error)
        offset = delivery.result().offset
        written = f"[{offset} {number}]" if offset >= 0 else number
        self.record(number, "ok", "send", f"[[:send {partition} {written}]]", tag)
        self.run.count("acked")

    def record_failure(self, number: int, partition: int, tag: str, error: jangada.JangadaError) -> None:
        kind, count = ("info", "unknown") if error.maybe_done else ("fail", "failed")
        self.record(number, kind, "send", f"[[:send {partition} {number}]]", f'{tag} :error "{error.code}"')
        self.run.count(count)

    def be_member(self, seconds: float) -> None:
        process = next(self.numbers)
        deadline = time.monotonic() + seconds
        with jangada.Consumer(self.client, GROUP, PYTHON_TOPIC, session_timeout=SESSION_SECONDS,
                              on_assign=lambda own: self.record_assign(process, (one.partition for one in own))
                              ) as consumer:
            while time.monotonic() < deadline and not self.run.closed.wait(steering.PAUSE_SECONDS):
                if records := consumer.poll(timeout=1):
                    self.record_polled(process, records)
                    self.read_by_group.update((one.partition, one.offset) for one in records)

    def keep_reading(self, chance: random.Random) -> None:
        while not self.run.closed.is_set():
            try:
                self.be_member(chance.uniform(*MEMBER_SECONDS))
            except jangada.JangadaError as error:
                if not error.retriable:
                    raise
                logging.warning("a member ends: %s", error)

    def read_everything(self) -> set[tuple[int, int]]:
        process = next(self.numbers)
        self.record_assign(process, range(self.run.options.partitions))
        records = list(self.client.consume(PYTHON_TOPIC))
        self.record_polled(process, records)
        return {(one.partition, one.offset) for one in records}


def main() -> None:
    run = steering.Run(steering.parse_arguments(__doc__))
    workload, seeds = Workload(run), random.Random(run.options.seed)
    senders = [run.start(f"producer-{index}",
                         functools.partial(workload.keep_sending, index, random.Random(seeds.random())))
               for index in range(len(COMPRESSIONS))]
    for index in range(MEMBERS):
        run.start(f"member-{index}", functools.partial(workload.keep_reading, random.Random(seeds.random())))
    run.await_finish()
    for sender in senders:
        sender.join()
    stored = workload.read_everything()
    run.await_true("the group to read every record", lambda: stored <= workload.read_by_group)
    run.exit(0)


if __name__ == "__main__":
    main()
