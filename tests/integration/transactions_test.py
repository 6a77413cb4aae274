"""Transactions through the command line, at three real nodes: a file is written whole or not at all, and whoever holds
readers back is named. Where JANGADA_RELEASED names the programs of a release, they read too."""

import pathlib
import signal
import subprocess
import tempfile
import unittest
from typing import Any

from tests.fixture.releases import RELEASED, SKIP_REASON
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

MAX_TIMEOUT_MS = 300_000  # less than the command line would ask for


def lines(name: str, count: int) -> bytes:
    return "".join(f"{name} {number}\n" for number in range(count)).encode()


class TransactionsTest(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            new_cluster(3, "transactions.partitions=2", f"transactions.max_timeout_ms={MAX_TIMEOUT_MS}"))

    def setUp(self) -> None:
        self.topic = self.id().rpartition(".")[2]
        self.do("topic", "create", self.topic, "--partitions", "3")

    def read(self, *words: str) -> list[bytes]:
        ran = self.jangada("consume", self.topic, *words)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return sorted(ran.stdout.splitlines())

    def commit(self, data: bytes) -> None:
        self.assertIn("committed ", self.do("produce", self.topic, "--transaction", "--key-field", "2", data=data))

    def begin(self, data: bytes, *words: str) -> subprocess.Popen[bytes]:
        """A command whose input has not ended; its records are in the log."""
        before = len(self.read("--isolation", "read-uncommitted"))
        producer = self.enterContext(subprocess.Popen(
            [*self.cluster.command(), "produce", self.topic, "--transaction", "--transactional-id", self.topic,
             "--key-field", "2", "--timeout", str(PATIENCE), *words],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0))
        self.addCleanup(producer.kill)
        producer.stdin.write(data)
        self.eventually(lambda: len(self.read("--isolation", "read-uncommitted")) == before + data.count(b"\n"),
                        "the records of the open transaction")
        return producer

    def ends(self, producer: subprocess.Popen[bytes], code: int, *sentences: str, data: bytes = b"") -> None:
        errors = producer.communicate(data, timeout=2 * PATIENCE)[1].decode()
        self.assertEqual(producer.returncode, code, errors)
        for sentence in sentences:
            self.assertIn(sentence, errors)

    def holders(self) -> list[Any]:
        return [one["holding_transaction"] for one in self.json("topic", "describe", self.topic)["partitions"]
                if "holding_transaction" in one]

    def await_end(self) -> None:
        self.eventually(lambda: not self.holders(), "the transaction to end")

    def test_a_file_is_readable_through_both_apis_when_the_command_ends(self) -> None:
        data = lines("payment", 5000)
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "payments"
        path.write_bytes(data)
        answer = self.json("produce", self.topic, str(path), "--transaction", "--key-field", "2",
                           "--compression", "zstd")
        self.assertEqual(answer["acknowledged"], 5000)
        self.assertEqual(self.read(), sorted(data.splitlines()))
        self.assertEqual(sorted(self.run_kcat("-C", "-t", self.topic, "-e", "-q").encode().splitlines()), self.read())
        self.assertEqual(len(self.read("--from", "-1")), 3, "the last record of each partition, and not its marker")
        self.assertEqual(self.json("bench", "consume", self.topic)["records"], 5000)
        self.commit(b"")

    def test_a_bad_line_commits_nothing(self) -> None:
        producer = self.begin(lines("aborted", 100))
        self.ends(producer, 5, "line 101", "nothing was committed", data=b"x" * (20 << 20) + b"\n")
        self.commit(lines("committed", 30))
        self.await_end()
        self.assertEqual(self.read(), sorted(lines("committed", 30).splitlines()))
        self.assertEqual(len(self.read("--isolation", "read-uncommitted")), 130)

    def test_an_interrupt_commits_nothing(self) -> None:
        producer = self.begin(lines("aborted", 100))
        producer.send_signal(signal.SIGINT)
        self.ends(producer, 130, "nothing was committed")
        self.await_end()
        self.assertEqual(self.read(), [])

    def test_an_input_that_outlasts_the_timeout_commits_nothing(self) -> None:
        producer = self.begin(b"aborted 1\n", "--transaction-timeout", "3s")
        self.await_end()
        self.ends(producer, 5, "nothing was committed", "longer than 3s, raise --transaction-timeout")
        self.assertEqual(self.read(), [])
        self.refused(2, "", "produce", self.topic, "--transaction", "--transaction-timeout", "1h")

    def test_a_killed_command_is_named_until_an_operator_aborts_it(self) -> None:
        self.begin(lines("aborted", 100)).kill()
        self.do("produce", self.topic, "--value", "behind it")
        for words in ((), ("--until", "2100-01-01T00:00:00Z"), ("--latest",), ("--group", self.topic)):
            def names_it(words: tuple[str, ...] = words) -> bool:
                """On a slow machine the short timeout may also end an earlier step."""
                held = self.jangada("consume", self.topic, *words, "--timeout", "1s")
                self.assertEqual((held.returncode, held.stdout), (4, b""), held.stderr)
                return f"readers wait at offset 0 for the transaction of '{self.topic}'" in held.stderr.decode()
            self.eventually(names_it, f"consume {words} to name the transaction")
        self.assertEqual([(one["transactional_id"], one["last_stable_offset"]) for one in self.holders()],
                         [(self.topic, 0)] * 3)
        self.assertIn(f"readers wait at offset 0 for the transaction of '{self.topic}'", self.do("partition", "list"))
        (listed,) = [one for one in self.json("transaction", "list", node=2)["transactions"]
                     if one["transactional_id"] == self.topic]
        self.assertEqual((listed["state"], listed["partition_count"], listed["timeout_ms"]),
                         ("ongoing", 3, MAX_TIMEOUT_MS))
        reset = self.json("group", "reset-offsets", "late", self.topic, "--to", "end", "--dry-run")
        self.assertEqual([one["offset"] for one in reset["partitions"]], [0, 0, 0])
        self.do("transaction", "abort", self.topic, "--yes", node=3)
        self.await_end()
        self.assertEqual(self.read(), [b"behind it"])

    def test_a_queue_is_not_drained_while_an_open_transaction_holds_jobs_back(self) -> None:
        self.do("queue", "create", self.topic, self.topic)
        producer = self.begin(lines("open", 30))
        self.do("produce", self.topic, "--partition", "0", "--value", "behind")
        held = self.jangada("consume", self.topic, "--queue", self.topic, "--timeout", "2s")
        self.assertEqual((held.returncode, held.stdout), (4, b""), held.stderr)
        self.ends(producer, 0)
        self.assertIn(b"behind", self.jangada("consume", self.topic, "--queue", self.topic).stdout.splitlines())

    def test_a_read_to_the_end_waits_for_an_open_transaction(self) -> None:
        self.do("produce", self.topic, "--partition", "0", "--value", "before")
        producer = self.begin(lines("open", 30))
        self.do("produce", self.topic, "--partition", "0", "--value", "behind")
        readers = [self.enterContext(subprocess.Popen(
            [*self.cluster.command(), "consume", self.topic, "--timeout", str(PATIENCE), *words],
            stdout=subprocess.PIPE, bufsize=0)) for words in ((), ("--group", self.topic))]
        for reader in readers:
            self.assertEqual(reader.stdout.readline(), b"before\n")
        self.assertEqual(self.read("--from", "2100-01-01T00:00:00Z"), [])
        self.ends(producer, 0)
        for reader in readers:
            rest = reader.communicate(timeout=2 * PATIENCE)[0].splitlines()
            self.assertEqual(reader.returncode, 0)
            self.assertCountEqual(rest, [b"behind", *lines("open", 30).splitlines()])

    def test_a_second_run_under_the_same_id_fences_the_first(self) -> None:
        for runs, late in enumerate((b"late 1\n", b""), start=1):
            first = self.begin(lines("first", 100))
            self.do("produce", self.topic, "--transaction", "--transactional-id", self.topic, "--value", "second")
            self.ends(first, 5, "nothing was committed", data=late)
            self.assertEqual(self.read(), [b"second"] * runs)

    def test_a_transaction_outlives_the_death_of_its_coordinator(self) -> None:
        producer = self.begin(lines("before", 100))
        coordinator = self.json("transaction", "describe", self.topic)["coordinator"]
        self.cluster.kill(coordinator)
        try:
            self.ends(producer, 0, data=lines("after", 100))
        finally:
            self.cluster.start(coordinator)
        self.assertEqual(self.read(), sorted((lines("before", 100) + lines("after", 100)).splitlines()))

    @unittest.skipUnless(RELEASED, SKIP_REASON)
    def test_a_released_reader_gets_a_transaction(self) -> None:
        def read() -> subprocess.CompletedProcess[str]:
            return subprocess.run([*self.cluster.command(programs=RELEASED), "consume", self.topic, "--partition", "0"],
                                  capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.do("produce", self.topic, "--partition", "0", "--value", "plain")
        ran = read()
        self.assertEqual((ran.returncode, ran.stdout), (0, "plain\n"))
        self.do("produce", self.topic, "--partition", "0", "--value", "committed", "--transaction")
        ran = read()
        self.assertEqual((ran.returncode, ran.stdout), (0, "plain\ncommitted\n"), ran.stderr)
