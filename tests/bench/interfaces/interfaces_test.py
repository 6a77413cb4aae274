"""bench.sh --interfaces: each load still moves its records, one that does not is found, and the table is in order."""

import contextlib
import io
import pathlib
import re
import tempfile
import unittest

from tests.bench.interfaces import commands, lone_record, main, producing, reading, table
from tests.bench.interfaces.inputs import LOGS, log_lines
from tests.bench.interfaces.rows import Done, Load, Run
from tests.bench.interfaces.stage import new_stage
from tests.bench.interfaces.table import Figure, Line
from tests.bench.rounds import repeat_for
from tests.fixture.local_cluster import BIN


class InterfacesTest(unittest.TestCase):
    def test_each_load_moves_its_records(self) -> None:
        first_rows = {row.ours.load: row for row in reversed(main.JOB_ROWS)}.values()
        names = [row.name for row in (*first_rows, *commands.rows_for(10, 1))] + [lone_record.NAME]
        pattern = f"^({'|'.join(map(re.escape, names))})$"
        lines = main.Benchmark(main.parse(["--only", pattern, "--length", "0.01", "--released", str(BIN)])).run()
        self.assertLessEqual(set(names), {line.name for line in lines})

    def test_a_load_that_moves_other_records_fails(self) -> None:
        with new_stage(log_lines(None)) as stage:
            for job, done, complaint in ((producing.producing, None, r"in the topic: \(0, 0\), expected \(10, "),
                                         (reading.reading, Done(records=9), "records of lazy: 9, expected 10"),
                                         (reading.reading, Done(10, value_bytes=1), "bytes of lazy: 1, expected")):
                with self.subTest(complaint), self.assertRaisesRegex(RuntimeError, complaint):
                    stage.measure(Run(job, Load("lazy", lambda _, done=done: done), LOGS, 10))

    def test_a_wrong_argument_is_named_before_a_node_starts(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "empty.log").touch()
        for option, value in (("--only", "("), ("--only", "nothing"), ("--length", "nan"), ("--length", "inf"),
                              ("--seconds", "inf"), ("--lines", str(folder))):
            with self.subTest(value), contextlib.redirect_stderr(io.StringIO()) as said:
                with self.assertRaises(SystemExit) as ended:
                    main.parse([option, value])
                self.assertEqual(ended.exception.code, 2)
                self.assertRegex(said.getvalue(), f"error: .*({option}|{re.escape(value)})")

    def test_a_round_repeats_its_work_until_it_has_lasted_long_enough(self) -> None:
        for seconds, expected in ((0, [4]), (4, [4]), (10, [4, 5, 3])):
            with self.subTest(seconds):
                self.assertEqual(repeat_for(seconds, iter([4, 5, 3, 9]).__next__, float), expected)

    def test_the_worst_ratio_comes_first_and_missed_aims_are_marked(self) -> None:
        printed = table.render([Line("good", "a", Figure(1, 2, aim=1), Figure(2, 2, aim=1)),
                                Line("wake-ups", "b", None, Figure(31, 62, aim=30, is_count=True)),
                                Line("bad", "c", Figure(1, 2, aim=2), Figure(6, 2, aim=2))])
        self.assertEqual([line.split() for line in printed.splitlines()[1:]],
                         [["3.00", "1.00", "2.00", "0.50", "2", "6.00", "2.00", "3.00", "2!", "bad", "c"],
                          ["1.00", "1.00", "2.00", "0.50", "1", "2.00", "2.00", "1.00", "1", "good", "a"],
                          ["0.50", "31.0", "62.0", "0.50", "30!", "wake-ups", "b"]])
