"""The comparison finds each kind of fault, and accepts what a correct cluster may do."""

import dataclasses
import time
import unittest

from tests.lived_in.comparison import Receipts, compare
from tests.lived_in.history import Fate, History, Record, Topic, new_transaction


def kinds(findings):
    return sorted({finding.partition(":")[0] for finding in findings})


class ComparisonCase(unittest.TestCase):
    def setUp(self):
        self.history = History()
        self.history.topics = {"log": Topic(2), "table": Topic(1, compacted=True)}

    def send(self, topic="log", partition=0, value=b"value", transaction=None):
        """The record as a correct cluster stores it. It has no answer yet."""
        offset = sum((write.topic, write.partition) == (topic, partition) for write in self.history.writes.values())
        write = self.history.add("producer", topic, partition, b"key", value, transaction)
        write.offset = offset
        return Record(write.id, topic, partition, offset, b"key", value)

    def acknowledge(self, record):
        self.history.writes[record.id].outcome.acknowledge()
        return record

    def write(self, topic="log", value=b"value"):
        return self.acknowledge(self.send(topic, value=value))

    def transaction(self, fate):
        outcome = new_transaction()
        records = [self.send(partition=partition, transaction=outcome) for partition in (0, 1)]
        if fate is Fate.ACKNOWLEDGED:
            outcome.acknowledge()
        outcome.fate = fate
        return records

    def expect(self, stored, *expected):
        self.assertEqual(kinds(compare(self.history, stored)), list(expected))


class RecordsTest(ComparisonCase):
    def test_an_acknowledged_record_must_be_stored(self):
        first, second = self.write(), self.write()
        self.expect([first, second])
        self.expect([first], "lost")
        self.expect([second], "lost")

    def test_a_record_without_an_answer_may_be_stored_once(self):
        record = self.send()
        self.expect([])
        self.expect([record])
        self.expect([record, dataclasses.replace(record, offset=1)], "duplicate")

    def test_an_acknowledged_record_must_not_be_stored_twice(self):
        record = self.write()
        self.expect([record, dataclasses.replace(record, offset=1)], "duplicate")

    def test_a_record_that_is_acknowledged_without_an_offset_must_be_stored_somewhere(self):
        record = self.write()
        self.history.writes[record.id].offset = None
        self.expect([record])
        self.expect([], "lost")

    def test_a_record_keeps_its_place_and_its_bytes(self):
        record = self.write()
        self.expect([dataclasses.replace(record, offset=1)], "moved")
        for change in ({"partition": 1}, {"key": None}, {"value": b"other"}):
            self.expect([dataclasses.replace(record, **change)], "changed")

    def test_a_producers_records_keep_their_order(self):
        first, second = self.send(), self.send()
        self.expect([dataclasses.replace(second, offset=0), dataclasses.replace(first, offset=1)], "reordered")

    def test_a_record_that_was_never_sent_is_found(self):
        self.expect([Record(None, "log", 0, 0, None, b"value")], "foreign")

    def test_exactly_the_trimmed_records_are_gone(self):
        first, second = self.write(), self.write()
        self.history.topics["log"].start = 1
        self.expect([second])
        self.expect([first, second], "returned")
        self.expect([], "lost")

    def test_records_of_a_purged_topic_do_not_count_for_its_successor(self):
        old = self.write()
        self.history.forget("log")
        self.history.topics["log"] = Topic(1)
        self.expect([])
        self.expect([old], "foreign")


class TransactionsTest(ComparisonCase):
    def test_a_committed_transaction_is_whole(self):
        debit, credit = self.transaction(Fate.ACKNOWLEDGED)
        self.expect([debit, credit])
        self.expect([debit], "lost", "torn")
        self.expect([], "lost")

    def test_a_commit_without_an_answer_leaves_all_or_nothing(self):
        debit, credit = self.transaction(Fate.UNKNOWN)
        self.expect([debit, credit])
        self.expect([])
        self.expect([credit], "torn")

    def test_an_aborted_transaction_leaves_nothing(self):
        records = self.transaction(Fate.ABORTED)
        self.expect([])
        self.expect(records, "aborted")


class CompactionTest(ComparisonCase):
    def test_the_last_value_of_a_key_stays(self):
        old, new = self.write("table"), self.write("table")
        self.expect([old, new])
        self.expect([new])
        self.expect([old], "lost")
        self.expect([], "lost")

    def test_a_deleted_key_does_not_return(self):
        value, tombstone = self.write("table"), self.write("table", None)
        self.expect([value, tombstone])
        self.expect([])
        self.expect([value], "returned")

    def test_a_record_without_an_answer_may_replace_a_value(self):
        old, new = self.write("table"), self.send("table")
        self.expect([old])
        self.expect([new])
        self.expect([], "lost")

    def test_an_aborted_tombstone_deletes_nothing(self):
        value = self.write("table")
        self.send("table", value=None, transaction=new_transaction())
        self.expect([value])
        self.expect([], "lost")


class AcceptedLossTest(ComparisonCase):
    def test_only_records_that_were_acknowledged_in_its_window_may_be_lost(self):
        before = self.write()
        since = time.monotonic()
        self.write()
        unanswered = self.send()
        self.history.accept_loss(since, tears_transactions=False)
        self.acknowledge(unanswered)
        self.expect([before, unanswered])
        self.expect([unanswered], "lost")
        self.expect([before], "lost")

    def test_a_restore_tears_no_transaction_but_a_recovery_may(self):
        since = time.monotonic()
        debit, _ = self.transaction(Fate.ACKNOWLEDGED)
        self.history.accept_loss(since, tears_transactions=False)
        self.expect([debit], "torn")
        self.history.accept_loss(since, tears_transactions=True)
        self.expect([debit])

    def test_a_commit_that_is_acknowledged_after_a_recovery_is_whole(self):
        debit, _ = self.transaction(Fate.UNKNOWN)
        self.history.accept_loss(time.monotonic(), tears_transactions=True)
        self.expect([self.acknowledge(debit)], "lost", "torn")


class ReceiptsTest(ComparisonCase):
    def setUp(self):
        super().setUp()
        self.receipts = Receipts()

    def expect(self, stored, *expected):
        self.assertEqual(kinds(self.receipts.compare(self.history, stored)), list(expected))

    def test_a_group_receives_every_record(self):
        stored = [self.write(), self.write()]
        self.receipts.receive("member", stored[1])
        self.assertFalse(self.receipts.has_all(stored))
        self.expect(stored, "skipped")
        self.receipts.receive("member", stored[0])
        self.assertTrue(self.receipts.has_all(stored))
        self.expect(stored)

    def test_a_member_starts_at_the_committed_offset(self):
        record = self.write()
        self.receipts.receive("member", record)
        self.receipts.receive("member", record)
        self.receipts.commit([record])
        self.receipts.receive("member", record)  # it has not noticed yet that another member has the partition
        self.expect([record])
        self.receipts.assign("member", "log", 0)
        self.receipts.receive("member", record)
        self.expect([record], "rewound")

    def test_a_received_record_stays_unless_its_loss_was_accepted(self):
        since = time.monotonic()
        self.receipts.receive("member", self.write())
        self.expect([], "phantom")
        self.history.accept_loss(since, tears_transactions=True)
        self.expect([])

    def test_no_loss_excuses_an_aborted_record(self):
        self.receipts.receive("member", self.transaction(Fate.ABORTED)[0])
        self.history.accept_loss(0, tears_transactions=True)
        self.expect([], "phantom")
