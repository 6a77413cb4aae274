"""The bank's checker passes right histories, and names the fault that is seeded into each wrong one."""

import collections
import dataclasses
import itertools
import pathlib
import random
import tempfile
import unittest

from tests.chaos import bank_check
from tests.chaos.bank_check import APIS, LEDGER, PYTHON_BANK, STATEMENTS, TOPICS

PARTITIONS = 3
SEEDS = range(10)


@dataclasses.dataclass
class Written:
    """A transaction: what its producer was told, and the records that the log shows of it."""
    topic: str
    fate: str
    records: list[tuple[int, str]]
    shown: list[tuple[int, str]]


class Model:
    """A right run of the workload, which a test may spoil before it takes the lines."""

    def __init__(self, seed: int) -> None:
        self.chance = random.Random(seed)
        self.transactions: list[Written] = []
        for fate, _ in itertools.product(("committed", "aborted", "unknown"), range(8)):
            cents = self.chance.randrange(1, 1000)
            accounts = [self.chance.randrange(bank_check.ACCOUNTS) for _ in range(2)]
            self.add(LEDGER, fate, [(account % PARTITIONS, f"{account},{change}")
                                    for account, change in zip(accounts, (-cents, cents), strict=True)])
        for entries in [one.shown for one in self.transactions if one.shown]:
            for fate in ("aborted", "aborted", "committed"):
                self.add(STATEMENTS, fate, entries)

    def add(self, topic: str, fate: str, texts: list[tuple[int, str]]) -> None:
        number = len(self.transactions)
        records = [(partition, f"{number}.{index},{text}") for index, (partition, text) in enumerate(texts)]
        shown = fate == "committed" or (fate == "unknown" and number % 2 == 0)
        self.transactions.append(Written(topic, fate, records, list(records) if shown else []))

    def one(self, topic: str, fate: str) -> Written:
        return self.chance.choice([one for one in self.transactions if (one.topic, one.fate) == (topic, fate)])

    def lines(self) -> list[str]:
        lines = []
        ends: collections.Counter[tuple[str, int]] = collections.Counter()
        for number, one in enumerate(self.transactions):
            lines += [f"begin {number} {APIS[number % 2]}",
                      *(f"write {one.topic} {partition} {value}" for partition, value in one.records),
                      f"end {number} {one.fate}"]
            for partition, value in one.shown:
                lines += [f"seen last-{api} {one.topic} {partition} {ends[one.topic, partition]} {value}"
                          for api in APIS]
                ends[one.topic, partition] += 2  # a marker follows
        for topic, partition in itertools.product(TOPICS, range(PARTITIONS)):
            lines.append(f"ends {topic} {partition} {ends[topic, partition]} {ends[topic, partition]}")
        lines += [f"offset {partition} {ends[LEDGER, partition]}" for partition in range(PARTITIONS)]
        return [*lines, "finished"]


def kinds(lines: list[str]) -> set[str]:
    return {kind for kind, _ in bank_check.findings(bank_check.History(lines))}


class BankCheckTest(unittest.TestCase):
    def setUp(self) -> None:
        self.models = [Model(seed) for seed in SEEDS]

    def test_a_right_history_passes_whatever_became_of_unknown_fates(self) -> None:
        for model in self.models:
            self.assertEqual(kinds(model.lines()), set())

    def test_an_aborted_transaction_that_shows_is_found(self) -> None:
        for model in self.models:
            aborted = model.one(LEDGER, "aborted")
            aborted.shown = aborted.records
            self.assertIn("aborted read", kinds(model.lines()))

    def test_an_aborted_record_that_only_a_clerk_saw_is_found(self) -> None:
        for model in self.models:
            partition, value = model.one(LEDGER, "aborted").records[0]
            self.assertIn("aborted read", kinds([*model.lines(), f"seen clerk-kafka {LEDGER} {partition} 1 {value}"]))

    def test_a_lost_transaction_is_found_though_the_sum_is_right(self) -> None:
        for model in self.models:
            model.one(LEDGER, "committed").shown = []
            self.assertEqual(kinds(model.lines()), {"lost transaction", "statement without entry"})

    def test_half_a_transfer_is_found_also_where_its_fate_is_unknown(self) -> None:
        for model, fate in zip(self.models, itertools.cycle(("committed", "unknown"))):
            torn = model.one(LEDGER, fate)
            torn.shown = torn.records[:1]
            self.assertLessEqual({"torn transaction", "wrong sum"}, kinds(model.lines()))

    def test_a_transfer_that_is_there_twice_is_found(self) -> None:
        for model in self.models:
            model.one(LEDGER, "committed").shown *= 2
            self.assertIn("doubled record", kinds(model.lines()))

    def test_statements_without_their_offsets_are_found(self) -> None:
        for model in self.models:
            model.add(STATEMENTS, "committed", model.one(LEDGER, "committed").records)
            self.assertEqual(kinds(model.lines()), {"offsets apart from records"})

    def test_offsets_without_their_statements_are_found(self) -> None:
        for model in self.models:
            copy = model.one(STATEMENTS, "committed")
            copy.fate, copy.shown = "aborted", []
            self.assertEqual(kinds(model.lines()), {"offsets apart from records"})

    def test_wrong_ends_offsets_and_records_are_found(self) -> None:
        for line, kind in ((f"ends {STATEMENTS} 1 3 900", "hanging transaction"), ("offset 1 0", "wrong offset"),
                           ("offset 1 900", "wrong offset"), (f"seen last-grpc {LEDGER} 1 900 ", "foreign record")):
            self.assertIn(kind, kinds([*self.models[0].lines(), line]))

    def test_an_api_that_misses_or_repeats_a_record_is_found(self) -> None:
        for model in self.models:
            lines = model.lines()
            line = model.chance.choice([line for line in lines if line.startswith("seen last-kafka")])
            self.assertEqual(kinds([other for other in lines if other != line]), {"readers differ"})
            self.assertEqual(kinds([*lines, line]), {"out of order"})

    def test_a_producer_that_a_fatal_error_killed_is_found(self) -> None:
        self.assertEqual(kinds([*self.models[0].lines(), "killed teller OUT_OF_ORDER_SEQUENCE_NUMBER: why"]),
                         {"killed producer"})

    def test_the_python_bank_is_judged_by_its_own_topics_and_libraries(self) -> None:
        def python_kinds(model: Model) -> set[str]:
            text = "\n".join(model.lines())
            for old, new in zip((*TOPICS, *APIS), (*PYTHON_BANK.topics, *PYTHON_BANK.apis), strict=True):
                text = text.replace(old, new)
            return {kind for kind, _ in bank_check.findings(bank_check.History(text.splitlines(), PYTHON_BANK))}

        for model in self.models:
            self.assertEqual(python_kinds(model), set())
            model.add(STATEMENTS, "committed", model.one(LEDGER, "committed").records)
            self.assertEqual(python_kinds(model), {"offsets apart from records"})
            model.one(LEDGER, "committed").shown.pop()
            self.assertLessEqual({"torn transaction", "wrong sum"}, python_kinds(model))

    def test_a_history_that_proves_nothing_does_not_pass(self) -> None:
        lines = self.models[0].lines()
        self.assertEqual(kinds(lines[:-1]), {"unfinished"})
        self.assertEqual(kinds([line.replace(" kafka", " grpc") for line in lines]), {"nothing proved"})

    def test_the_verdict_names_the_sum_and_each_kind_of_finding(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder) / "history"
            path.write_text("\n".join(self.models[0].lines()) + "\n")
            good, said = bank_check.judge(path)
            self.assertTrue(good)
            self.assertIn("12 transfers among 10000 accounts, which hold 10000000000 cents", said)
            path.write_text(path.read_text() + "offset 1 0\nseen last")
            good, said = bank_check.judge(path)
            self.assertFalse(good)
            self.assertIn("wrong offset, 1 times", said)
