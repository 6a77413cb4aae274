"""Judges the history of a bank (bank_client.cc, python_bank_client.py). A history has one event a line:

    begin TRANSACTION API                       its number, and one of the bank's two APIs
    write TOPIC PARTITION VALUE
    end TRANSACTION committed|aborted|unknown   as its producer was told
    seen READER TOPIC PARTITION OFFSET VALUE    as a committed record; last-API reads everything
    ends TOPIC PARTITION STABLE_END HIGH_WATERMARK
    offset PARTITION OFFSET                     what the clerks' groups have committed in the ledger at the end
    killed PRODUCER WHY                         a fatal error, without a time-out or a successor to explain it
    finished                                    the last readers have come to the end

An entry of the ledger is TRANSACTION.INDEX,ACCOUNT,CENTS. A statement is TRANSACTION.INDEX and a copy of an entry.
"""

import collections
import dataclasses
import pathlib
from collections.abc import Iterable, Iterator

LEDGER, STATEMENTS = TOPICS = ("chaos-ledger", "chaos-statements")
APIS = ("grpc", "kafka")
FATES = ("committed", "aborted", "unknown")
ACCOUNTS = 10_000
OPENING_CENTS = 1_000_000  # of each account
MOST_SHOWN = 3  # findings of one kind

Finding = tuple[str, str]  # its kind, and a sentence


@dataclasses.dataclass(frozen=True)
class Bank:
    ledger: str
    statements: str
    apis: tuple[str, str]  # ours first

    @property
    def topics(self) -> tuple[str, str]:
        return self.ledger, self.statements


CPP_BANK = Bank(LEDGER, STATEMENTS, APIS)
PYTHON_BANK = Bank("chaos-python-ledger", "chaos-python-statements", ("package", "librdkafka"))


@dataclasses.dataclass(frozen=True)
class Seen:
    topic: str
    partition: int
    offset: int
    value: str


@dataclasses.dataclass
class Transaction:
    api: str
    fate: str = "unknown"
    values: list[str] = dataclasses.field(default_factory=list)


def transaction_of(value: str) -> str:
    return value.partition(".")[0]


class History:
    def __init__(self, lines: Iterable[str], bank: Bank = CPP_BANK) -> None:
        self.bank = bank
        self.transactions: dict[str, Transaction] = {}
        self.written: dict[str, tuple[str, int]] = {}  # the topic and partition of each value
        self.seen: dict[str, list[Seen]] = collections.defaultdict(list)
        self.ends: dict[tuple[str, int], tuple[int, int]] = {}
        self.offsets: dict[int, int] = {}
        self.killed: list[str] = []
        self.finished = False
        for line in lines:
            self._add(line.split())

    def _add(self, words: list[str]) -> None:
        match words:
            case ["begin", number, api]:
                self.transactions[number] = Transaction(api)
            case ["write", topic, partition, value]:
                self.transactions[transaction_of(value)].values.append(value)
                self.written[value] = (topic, int(partition))
            case ["end", number, fate]:
                self.transactions[number].fate = fate
            case ["seen", reader, topic, partition, offset, *value]:
                self.seen[reader].append(Seen(topic, int(partition), int(offset), " ".join(value)))
            case ["ends", topic, partition, stable, high]:
                self.ends[topic, int(partition)] = (int(stable), int(high))
            case ["offset", partition, offset]:
                self.offsets[int(partition)] = int(offset)
            case ["killed", producer, *why]:
                self.killed.append(f"{producer} got {' '.join(why)}")
            case ["finished"]:
                self.finished = True
            case _:
                raise ValueError(f"no event of a history: {' '.join(words)}")

    def final(self, topic: str | None = None) -> list[Seen]:
        """What our own library read at the end, without what nobody wrote."""
        return [one for one in self.seen[f"last-{self.bank.apis[0]}"]
                if topic in (None, one.topic) and one.value in self.written]

    def total_cents(self, topic: str) -> int:
        return ACCOUNTS * OPENING_CENTS + sum(int(one.value.rpartition(",")[2]) for one in self.final(topic))


def check_reads(history: History) -> Iterator[Finding]:
    for reader, records in history.seen.items():
        for one in records:
            if history.written.get(one.value) != (one.topic, one.partition):
                yield "foreign record", f"{reader} read {one}, which nobody wrote there"
            elif history.transactions[transaction_of(one.value)].fate == "aborted":
                yield "aborted read", f"{reader} read {one}"


def check_stable_ends(history: History) -> Iterator[Finding]:
    for (topic, partition), (stable, high) in history.ends.items():
        if stable != high:
            yield "hanging transaction", f"{topic}/{partition} is stable to {stable} and ends at {high}"


def check_readers_agree(history: History) -> Iterator[Finding]:
    """What any reader saw at any time is there at the end, at the same offset, through both APIs."""
    for api in history.bank.apis:
        last = set(history.seen[f"last-{api}"])
        for reader, records in list(history.seen.items()):
            for one in records:
                if one not in last:
                    yield "readers differ", f"{reader} read {one}, and last-{api} did not"
        previous: dict[tuple[str, int], int] = {}
        for one in history.seen[f"last-{api}"]:
            if one.offset <= previous.get((one.topic, one.partition), -1):
                yield "out of order", f"last-{api} read {one} after an offset that is no lower"
            previous[one.topic, one.partition] = one.offset


def check_all_or_nothing(history: History) -> Iterator[Finding]:
    times = collections.Counter(one.value for one in history.final())
    for value, count in times.items():
        if count > 1:
            yield "doubled record", f"{value} is there {count} times"
    for number, transaction in history.transactions.items():
        there = sum(value in times for value in transaction.values)
        if 0 < there < len(transaction.values):
            yield "torn transaction", f"{number} ({transaction.api}) has {there} of {len(transaction.values)} records"
        elif transaction.fate == "committed" and there < len(transaction.values):
            yield "lost transaction", f"{number} ({transaction.api}) was committed, and has no record"


def check_offsets(history: History) -> Iterator[Finding]:
    """Offsets without their statements leave entries out, and statements without their offsets copy them again."""
    copies = collections.Counter(one.value.partition(",")[2] for one in history.final(history.bank.statements))
    last: dict[int, int] = {}
    for one in history.final(history.bank.ledger):
        last[one.partition] = one.offset
        if (count := copies.pop(one.value, 0)) != 1:
            yield "offsets apart from records", f"{one} has {count} statements"
    for value in copies:
        yield "statement without entry", f"{value} is not in the ledger"
    for partition, offset in last.items():
        committed = history.offsets.get(partition, -1)
        if not offset < committed <= history.ends[history.bank.ledger, partition][1]:
            yield "wrong offset", f"the group is at {committed} in {partition}, whose last entry is at {offset}"


def check_sum(history: History) -> Iterator[Finding]:
    for topic in history.bank.topics:
        if (total := history.total_cents(topic)) != ACCOUNTS * OPENING_CENTS:
            yield "wrong sum", f"by {topic} the accounts hold {total} cents, not {ACCOUNTS * OPENING_CENTS}"


def check_it_proves_something(history: History) -> Iterator[Finding]:
    done = {(one.api, history.written[one.values[0]][0], one.fate)
            for one in history.transactions.values() if one.values}
    for api in history.bank.apis:
        for topic in history.bank.topics:
            for fate in ("committed", "aborted"):
                if (api, topic, fate) not in done:
                    yield "nothing proved", f"no transaction in {topic} was {fate} through {api}"


def findings(history: History) -> list[Finding]:
    found = [*check_reads(history), *check_stable_ends(history), *(("killed producer", why) for why in history.killed)]
    if not history.finished:
        return [*found, ("unfinished", "the workload did not read everything back")]
    checks = (check_readers_agree, check_all_or_nothing, check_offsets, check_sum, check_it_proves_something)
    return [*found, *(finding for check in checks for finding in check(history))]


def summary(history: History) -> str:
    fates = collections.Counter((one.api, one.fate) for one in history.transactions.values())
    shares = "; ".join(f"{api} " + ", ".join(f"{fates[api, fate]} {fate}" for fate in FATES)
                       for api in history.bank.apis)
    ledger = history.bank.ledger
    return (f"{len(history.final(ledger)) // 2} transfers among {ACCOUNTS} accounts, which hold "
            f"{history.total_cents(ledger)} cents; transactions: {shares}")


def judge(path: pathlib.Path, bank: Bank = CPP_BANK) -> tuple[bool, str]:
    """Whether the history is good, and what there is to say of it."""
    with open(path, errors="replace") as lines:
        history = History((line for line in lines if line.endswith("\n")), bank)  # a killed workload leaves half a line
    by_kind = collections.defaultdict(list)
    for kind, sentence in findings(history):
        by_kind[kind].append(sentence)
    said = [f"{kind}, {len(sentences)} times: {'; '.join(sentences[:MOST_SHOWN])}"
            for kind, sentences in by_kind.items()]
    return not by_kind, "\n".join([summary(history), *said])
