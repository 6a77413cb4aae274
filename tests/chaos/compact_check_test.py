"""The checker of a compacted topic passes what compaction may do, and names what it must not."""

import unittest

from tests.chaos import compact_check

# Key a is set twice, b is deleted for good, and c is set and then perhaps set again.
WRITES = """
begin 1 grpc
write 1 0 a 1.0
write 1 0 b 1.1
write 1 0 c 1.2
end 1 committed
begin 2 kafka
write 2 0 a 2.0
write 2 0 b -
end 2 committed
begin 3 grpc
write 3 0 a 3.0
write 3 0 c -
end 3 aborted
begin 4 kafka
write 4 0 c 4.0
end 4 unknown
begin 5 kafka
write 5 0 d 5.0
end 5 aborted
"""
WHOLE = ["0 a 1.0", "1 b 1.1", "2 c 1.2", "4 a 2.0", "5 b -"]
CLEAN = ["2 c 1.2", "4 a 2.0"]


def reading(number, kind, records, end=12):
    return [f"pass {number} reader {kind}", *(f"seen {number} 0 {record}" for record in records),
            f"reached {number} 0 {end}"]


def kinds(*passes):
    lines = [line for one in passes for line in one]
    history = compact_check.History([*WRITES.strip().splitlines(), *lines, "finished"])
    return {kind for kind, _ in compact_check.findings(history)}


def after_compaction(*passes):
    return kinds(reading(1, "meanwhile", WHOLE), reading(2, "meanwhile", CLEAN), *passes)


class CompactCheckTest(unittest.TestCase):
    def test_superseded_records_and_old_tombstones_may_go(self):
        self.assertEqual(after_compaction(reading(3, "last", CLEAN), reading(4, "compacted", CLEAN)), set())

    def test_a_transaction_of_unknown_fate_may_count_but_for_all_readers_alike(self):
        counted = reading(3, "last", ["4 a 2.0", "10 c 4.0"])
        self.assertEqual(after_compaction(counted), set())
        self.assertEqual(after_compaction(counted, reading(4, "last", CLEAN)), {"copies differ"})

    def test_a_slow_reader_may_miss_a_tombstone(self):
        slow = reading(3, "meanwhile", ["1 b 1.1", *CLEAN])
        self.assertEqual(kinds(reading(1, "meanwhile", WHOLE), slow[:2], reading(2, "meanwhile", CLEAN), slow[2:],
                               reading(4, "last", CLEAN)), set())

    def test_a_deleted_key_must_not_return(self):
        self.assertEqual(after_compaction(reading(3, "meanwhile", WHOLE[:3], end=3)), {"deleted key returned"})
        self.assertIn("deleted key returned", kinds(reading(1, "last", ["1 b 1.1", *CLEAN])))

    def test_the_last_value_must_stay(self):
        self.assertEqual(after_compaction(reading(3, "last", ["2 c 1.2"])), {"key lost"})
        self.assertEqual(after_compaction(reading(3, "last", ["0 a 1.0", "2 c 1.2"])), {"stale value"})

    def test_no_aborted_or_foreign_record_may_be_read(self):
        for record in ("7 a 3.0", "8 c -", "9 a 9.9"):
            self.assertEqual(after_compaction(reading(3, "meanwhile", [record])), {"not committed"})

    def test_offsets_and_order_never_change(self):
        self.assertEqual(after_compaction(reading(3, "meanwhile", ["3 a 2.0"])), {"record moved"})
        self.assertEqual(after_compaction(reading(3, "meanwhile", ["5 a 2.0"])), {"record moved", "offset reused"})
        self.assertEqual(after_compaction(reading(3, "meanwhile", CLEAN[::-1])), {"out of order"})

    def test_a_copy_that_is_compacted_holds_the_last_values_only(self):
        self.assertEqual(after_compaction(reading(3, "compacted", ["0 a 1.0", *CLEAN])), {"not compacted"})
        self.assertEqual(kinds(reading(1, "compacted", [*CLEAN, "5 b -"])), {"not compacted", "nothing proved"})

    def test_a_run_in_which_no_tombstone_went_proves_nothing(self):
        self.assertEqual(kinds(reading(1, "meanwhile", WHOLE), reading(2, "last", WHOLE)), {"nothing proved"})
