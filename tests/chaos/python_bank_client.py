"""The bank of bank_client.cc as a Python service would run it, through our package and through stock librdkafka.

It differs in two ways. Its programs are impatient: they abort without a flush, at random and whenever an answer is
late, and go on with the same producer. Its clerks are members of one group, so partitions move between the libraries.
bank_check.py describes and judges the history.
"""

import collections
import functools
import itertools
import logging
import random
import time

import confluent_kafka
import jangada

from tests.chaos import steering
from tests.chaos.bank_check import ACCOUNTS, PYTHON_BANK, Seen
from tests.chaos.python_bank_sessions import GROUP, SESSIONS, Broken, Killed, Session, seen_of

LEDGER, STATEMENTS = PYTHON_BANK.topics
TELLERS_PER_API = 2
MOST_TRANSFERS = 5  # in one transaction
CRASH_ONCE_IN = 200  # transactions
CLERK_PAUSE_SECONDS = 0.2
COUNT_OF_FATE = {"committed": "acked", "aborted": "failed", "unknown": "unknown"}
NUMBERS = itertools.count(1)  # of transactions


def record_seen(run: steering.Run, reader: str, records: list[Seen]) -> None:
    for one in records:
        run.record("seen", reader, one.topic, one.partition, one.offset, one.value)
    run.count("polled", len(records))


class Desk:
    """A teller or a clerk: the transactions of one transactional id."""

    def __init__(self, run: steering.Run, api: str, role: str, seed: float) -> None:
        self.run = run
        self.api = api
        self.name = f"{api}-{role}"
        self.is_clerk = role == "clerk"
        self.chance = random.Random(seed)
        self.endings: collections.Counter[str] = collections.Counter()  # of its sessions, by their cause

    def work(self) -> None:
        stop = self.run.closed if self.is_clerk else self.run.closing
        # A teller's transaction has MOST_TRANSFERS + 1 entries on average.
        pause = CLERK_PAUSE_SECONDS if self.is_clerk else (
            len(SESSIONS) * TELLERS_PER_API * (MOST_TRANSFERS + 1) / self.run.options.rate)
        session = None
        while not stop.wait(steering.PAUSE_SECONDS):
            try:
                # The successor comes first, so that it is the cluster that aborts an open transaction.
                old, session = session, SESSIONS[self.api](self.run.options, self.name, self.is_clerk)
                if old is not None:
                    old.close()
                while not session.is_suspect and not stop.wait(pause):
                    if entries := self.statements(session) if self.is_clerk else self.transfers():
                        self.transact(session, entries)
            except Broken as error:
                logging.warning("the session ends: %s", error)
                self.endings[f"{self.api} {str(error).partition(':')[0]}"] += 1
                if isinstance(error, Killed):
                    self.run.record("killed", self.name, " ".join(str(error).split()))

    def transfers(self) -> list[tuple[int, str]]:
        entries = []
        for _ in range(self.chance.randint(1, MOST_TRANSFERS)):
            cents = self.chance.randint(1, 100_000)
            for change in (-cents, cents):
                account = self.chance.randrange(ACCOUNTS)
                entries.append((account % self.run.options.partitions, f"{account},{change}"))
        return entries

    def statements(self, session: Session) -> list[tuple[int, str]]:
        seen = session.poll()
        record_seen(self.run, self.name, seen)
        return [(one.partition, one.value) for one in seen]

    def transact(self, session: Session, entries: list[tuple[int, str]]) -> None:
        number, topic = next(NUMBERS), STATEMENTS if self.is_clerk else LEDGER
        self.run.record("begin", number, self.api)
        self.run.count("sent", len(entries))
        fate = "aborted"
        try:
            session.begin()
            for index, (partition, text) in enumerate(entries):
                value = f"{number}.{index},{text}"
                self.run.record("write", topic, partition, value)
                session.send(topic, partition, value)
            if self.wants_to_commit(session):
                fate = "unknown"  # if the call raises
                fate = session.commit()
            else:
                session.abort()
        finally:
            self.run.record("end", number, fate)
            self.run.count(COUNT_OF_FATE[fate], len(entries))

    def wants_to_commit(self, session: Session) -> bool:
        if self.chance.randrange(CRASH_ONCE_IN) == 0:
            session.await_deliveries(1)
            raise Broken("CRASH: it leaves its transaction open, as a program that dies")
        match self.chance.choice(("commit", "commit unless late", "commit unless late", "abort")):
            case "commit":
                return True
            case "commit unless late":
                return session.await_deliveries(self.chance.uniform(0.1, 1.5))
        session.await_deliveries(self.chance.uniform(0, 0.02))  # the abort races with the records
        return False


def await_stable_ends(run: steering.Run, client: jangada.Client, topic: str) -> dict[int, int]:
    """Waits until no transaction is open in the topic, and records its ends also if one stays open."""
    deadline = time.monotonic() + steering.FINISH_SECONDS
    while True:
        stable, ends = client.end_offsets(topic), client.end_offsets(topic, isolation="read_uncommitted")
        if stable == ends or time.monotonic() > deadline:
            break
        time.sleep(steering.PAUSE_SECONDS)
    for partition, end in ends.items():
        run.record("ends", topic, partition, stable[partition], end)
    if stable != ends:
        run.exit(1)
    return ends


def read_with_librdkafka(run: steering.Run, topic: str, ends: dict[int, int]) -> list[Seen]:
    consumer = confluent_kafka.Consumer({"bootstrap.servers": run.options.kafka, "group.id": f"{GROUP}-auditor",
                                         "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True})
    consumer.assign([confluent_kafka.TopicPartition(topic, partition, 0) for partition in ends])
    seen, unfinished = [], set(ends)

    def read_on() -> bool:
        while unfinished and (message := consumer.poll(1)) is not None:
            if not (error := message.error()):
                seen.append(Seen(topic, message.partition(), message.offset(),
                                 (message.value() or b"").decode(errors="replace")))
            elif error.code() == error._PARTITION_EOF and message.offset() >= ends[message.partition()]:
                unfinished.discard(message.partition())
        return not unfinished

    run.await_true(f"librdkafka to read {topic}", read_on)
    consumer.close()
    return seen


def audit(run: steering.Run, client: jangada.Client, topic: str) -> list[Seen]:
    """Reads the whole topic through both libraries. REQUIRES: its writers have ended."""
    ends = await_stable_ends(run, client, topic)
    ours, theirs = PYTHON_BANK.apis
    seen = [seen_of(record) for record in client.consume(topic)]
    record_seen(run, f"last-{ours}", seen)
    record_seen(run, f"last-{theirs}", read_with_librdkafka(run, topic, ends))
    return seen


def main() -> None:
    run = steering.Run(steering.parse_arguments(__doc__))
    seeds = random.Random(run.options.seed)
    roles = ("clerk", *(f"teller-{index}" for index in range(TELLERS_PER_API)))
    desks = [Desk(run, api, role, seeds.random()) for api in SESSIONS for role in roles]
    threads = {desk: run.start(desk.name, desk.work) for desk in desks}
    run.await_finish()
    client = jangada.Client(run.options.grpc)
    committed = functools.partial(client.committed, GROUP, LEDGER)
    for desk in desks:
        if not desk.is_clerk:
            threads[desk].join()
    last = {one.partition: one.offset for one in audit(run, client, LEDGER)}
    run.await_true("the clerks to reach the end",
                   lambda: all(committed().get(partition, 0) > offset for partition, offset in last.items()))
    run.closed.set()
    for thread in threads.values():
        thread.join()
    endings = sum((desk.endings for desk in desks), collections.Counter())
    run.note(f"producers replaced: {', '.join(f'{cause} {count}' for cause, count in sorted(endings.items())) or 0}")
    audit(run, client, STATEMENTS)
    for partition, offset in committed().items():
        run.record("offset", partition, offset)
    run.record("finished")
    run.exit(0)


if __name__ == "__main__":
    main()
