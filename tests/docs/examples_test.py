"""The examples do what they say: payments produced in one language are read in both, each once and in order, though
a node is killed while they run.
"""

import collections
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

import jangada

from tests.docs import topic_with_holes as holes
from tests.docs import workshop
from tests.docs.workshop import harness, python_clients
from tests.fixture.dev_run import FAULTS, DevRun

EXAMPLES = workshop.ROOT / "docs" / "examples"
COUNT, PER_SECOND = 1500, 400
UNDER_FAULTS = ("--nodes", "3", "--faults", "all", "--seed", "7", "--")
CHANCE = random.Random(1)
KILL_AFTER = 300  # payments that were read
KILL_ROUNDS = int(os.environ.get("KILL_ROUNDS", "1"))  # more make a long run of the mixed group


class Reader:
    """A consumer that runs beside the test; what it has printed so far."""

    def __init__(self, command, folder, name):
        self.path = pathlib.Path(folder) / f"{name}.out"
        self.errors = pathlib.Path(folder) / f"{name}.err"
        with open(self.path, "wb") as out, open(self.errors, "wb") as errors:
            self.process = subprocess.Popen([str(word) for word in command], stdout=out, stderr=errors)

    def lines(self):
        text = self.path.read_text()
        return text[:text.rfind("\n") + 1].splitlines()

    def finish(self, seconds):
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            return f"still running after {seconds} s, with {len(self.lines())} payments"

    def end(self):
        self.process.kill()
        self.process.wait()


class ExamplesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp())
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        workshop.build_outside(EXAMPLES / "cpp", cls.folder / "cpp")
        cls.python = python_clients.with_clients()

    def program(self, language, name):
        if language == "cpp":
            return [self.folder / "cpp" / name]
        return [self.python, EXAMPLES / "python" / f"{name}.py"]

    def check(self, lines):
        """Each payment once; offsets without holes; an account's payments in order."""
        numbers, offsets, last = [], collections.defaultdict(int), collections.defaultdict(lambda: -1)
        for line in lines:
            partition, offset, account, text = line.split(" ", 3)
            payment = json.loads(text)
            self.assertEqual(int(offset), offsets[partition], f"in partition {partition}")
            offsets[partition] += 1
            self.assertEqual(payment["account"], account)
            self.assertGreater(payment["id"], last[account], f"order of {account}")
            last[account] = payment["id"]
            numbers.append(payment["id"])
        self.assertEqual(sorted(numbers), list(range(COUNT)))

    def payments_flow(self, language):
        with workshop.three_nodes(self.folder / f"nodes-{language}") as cluster:
            producer = Reader(self.program(language, "payments_producer") + [cluster.addresses(), COUNT, PER_SECOND],
                              self.folder, f"{language}-producer")
            self.addCleanup(producer.end)
            readers = []
            for reading in ("cpp", "python"):
                readers.append(Reader(self.program(reading, "payments_consumer") + [cluster.addresses(), COUNT],
                                      self.folder, f"{language}-{reading}-consumer"))
                self.addCleanup(readers[-1].end)
            harness.wait_until(lambda: all(len(reader.lines()) >= KILL_AFTER for reader in readers), 60,
                               "the first payments")
            # The node that everybody asks first, and that leads a part of the topic.
            cluster.signal(1, harness.KILL)
            for process in [producer] + readers:
                # The Python producer waits for each sync, so a busy disk makes it slow. It must not stall.
                while True:
                    read = len(readers[0].lines())
                    ended = process.finish(60)
                    if isinstance(ended, int) or len(readers[0].lines()) == read:
                        break
                self.assertEqual(ended, 0, process.path.name + ": " + process.errors.read_text())
            self.assertLess(KILL_AFTER, COUNT)
            self.assertIn(f"{COUNT} payments acknowledged", producer.path.read_text())
            for reader in readers:
                self.check(reader.lines())

    def test_payments_of_the_cpp_producer_reach_both_consumers_though_a_node_dies(self):
        self.payments_flow("cpp")

    def test_payments_of_the_python_producer_reach_both_consumers_though_a_node_dies(self):
        self.payments_flow("python")

    def test_the_manuals_test_under_faults_passes(self):
        with DevRun(*UNDER_FAULTS, EXAMPLES / "test_under_faults.sh", self.folder / "cpp") as run:
            self.assertEqual(run.process.wait(900), 0, run.output())
            self.assertIn("passed: 18000 orders", run.output())

    def test_under_the_same_faults_the_naive_program_books_twice_and_the_right_one_does_not(self):
        program = self.program("cpp", "book_payments")
        with DevRun(*UNDER_FAULTS, *program, "naive", "600") as naive:
            self.assertEqual(naive.process.wait(900), 1, naive.output())
            self.assertIn("was booked twice", naive.output())
            met = naive.faults()
        with DevRun(*UNDER_FAULTS, *program, "right", "3600") as right:
            def has_met_all():
                self.assertIsNone(right.process.poll(), right.output())
                over = right.faults()[:-1]
                return set(over) == FAULTS and len(over) >= len(met)
            harness.wait_until(has_met_all, 900, "every kind of fault")
            right.process.terminate()
            self.assertEqual(right.process.wait(600), 0, right.output())
            self.assertRegex(right.output(), r"passed: [1-9]\d* payments")
            self.assertEqual(right.faults()[:len(met)], met)

    def test_the_cpp_readers_get_through_transactions_compaction_and_tombstones(self):
        with harness.Cluster(nodes=1, settings=holes.SETTINGS) as cluster:
            for topic in ("payments", "orders"):
                holes.fill(cluster, topic)
            for name, *words in (["payments_consumer", holes.RECORDS], ["payments_notifier", holes.RECORDS],
                                 ["bill_orders"], ["hello"]):
                self.assertEqual(holes.read_with(*self.program("cpp", name), cluster.addresses(), *words), holes.PAYMENTS)
            cluster.run("topic", "create", "ledger")
            for name, *words in (["payments_settler"], ["payments_worker", "a"]):
                self.addCleanup(Reader([*self.program("cpp", name), cluster.addresses(), *words], self.folder, name).end)
            harness.wait_until(lambda: cluster.run("consume", "ledger").count(holes.PAYMENTS[-1]) == 2, 60, "both programs", 0.2)
            self.assertCountEqual(holes.payments_in(cluster.run("consume", "ledger")), holes.PAYMENTS * 2)

    def test_book_payments_reads_its_ledger_past_an_aborted_transaction(self):
        """Its ledger holds no committed record of another writer, and has no keys for compaction."""
        with harness.Cluster(nodes=1, settings=holes.SETTINGS) as cluster:
            with jangada.Client(cluster.addresses(), timeout=holes.WAIT) as client:
                client.create_topic("ledger")
                producer = jangada.Producer(client, transactional_id="mistaken")
                producer.begin_transaction()
                producer.send("ledger", "0").result()
                producer.abort_transaction()
            printed = workshop.run(*self.program("cpp", "book_payments"), "right", 0, timeout=holes.WAIT,
                                   env=dict(os.environ, JANGADA_BOOTSTRAP=cluster.addresses()))
        self.assertRegex(printed, r"passed: [1-9]\d* payments")

    def test_send_orders_fails_with_a_warning_on_stderr_where_its_topic_is_missing(self):
        with harness.Cluster(nodes=1, settings=["shards=1"]) as cluster:
            ended = subprocess.run([*self.program("cpp", "send_orders"), cluster.addresses()], input="ana 1 fig\n",
                                   capture_output=True, text=True, timeout=120)
        self.assertEqual(ended.returncode, 1)
        self.assertIn("jangada: warning: a record without a callback has failed for topic 'orders'", ended.stderr)

    def test_the_notifier_accepts_payments_and_rejects_one_without_an_account(self):
        with harness.Cluster(nodes=1, settings=["shards=1", "groups.partitions=1"]) as cluster:
            cluster.run("produce", "payments", "--create", "--value", "{}")
            cluster.run("produce", "payments", "--key", "ana", "--value", "{}")
            printed = subprocess.check_output(self.program("cpp", "payments_notifier") + [cluster.addresses(), "1"], timeout=60)
            self.assertEqual(printed, b"ana {}\n")
            queue = json.loads(cluster.run("queue", "describe", "notifiers", "-o", "json"))
            self.assertEqual((queue["accepted_total"], queue["dead_total"]), (1, 1))

    def test_each_payment_is_settled_once_though_settlers_and_a_node_die(self):
        with workshop.three_nodes(self.folder / "nodes-settler") as cluster:
            def start(name, *words):
                reader = Reader(self.program("cpp", name) + [cluster.addresses(), *words], self.folder, name)
                self.addCleanup(reader.end)
                return reader

            def settled(topic):
                return cluster.run("consume", topic, "--timeout", "2", check=False).splitlines()

            def await_more(count):
                least = min(len(settled("ledger")) + count, COUNT)
                harness.wait_until(lambda: len(settled("ledger")) >= least, 60, f"{least} entries of the ledger")

            cluster.run("topic", "create", "payments", "--partitions", "3")
            producer = start("payments_producer", COUNT, PER_SECOND // 2)
            for _ in range(3):
                settler = start("payments_settler")
                await_more(100)
                settler.end()
            start("payments_settler")
            await_more(100)
            cluster.signal(1, harness.KILL)
            self.assertEqual(producer.finish(60), 0, producer.errors.read_text())
            for topic, prefix in (("ledger", ""), ("receipts", "settled ")):
                def numbers(topic=topic, prefix=prefix):
                    return sorted(json.loads(line.removeprefix(prefix))["id"] for line in settled(topic))
                harness.wait_until(lambda: len(set(numbers())) == COUNT, 60, f"every payment in {topic}")
                self.assertEqual(numbers(), list(range(COUNT)))

    def test_cpp_python_and_kafka_workers_in_one_group_book_each_payment_once_through_kills(self):
        python = python_clients.with_clients()
        settings = ["shards=1", "groups.partitions=1", "transactions.partitions=1", "groups.initial_rebalance_delay_ms=0",
                    "groups.consumer_session_timeout_ms=6000"]
        with harness.Cluster(self.folder / "nodes-mixed", settings=settings) as cluster:
            commands = {"cpp": [*self.program("cpp", "payments_worker"), cluster.addresses()],
                        "python": [python, EXAMPLES / "python" / "payments_worker.py", cluster.addresses()],
                        "kafka": [python, pathlib.Path(__file__).with_name("kafka_worker.py"), cluster.addresses("kafka")]}
            workers, paid = {}, []

            def start(name):
                workers[name] = Reader([*commands[name], name], self.folder, f"{name}-worker")
                self.addCleanup(workers[name].end)

            def ledger(*words):
                for name, worker in workers.items():
                    self.assertIsNone(worker.process.poll(), f"{name}: {worker.errors.read_text()}")
                return [json.loads(line) for line in cluster.run("consume", "ledger", "--timeout", "50", *words).splitlines()]

            def pay():
                numbers = range(len(paid), len(paid) + 20)
                values = [f'--value={number}|{{"id": {number}, "cents": 100}}' for number in numbers]
                cluster.run("produce", "payments", "--key-separator", "|", "--timeout", "60", *values)
                paid.extend(numbers)

            def await_work_of_all():
                first, idle = len(paid), set(commands)

                def have_all_worked():
                    pay()
                    idle.difference_update(one["worker"] for one in ledger() if one["id"] >= first)
                    return not idle
                try:
                    harness.wait_until(have_all_worked, 120, "work of all three", 0.5)
                except TimeoutError:
                    self.fail("\n".join([cluster.run("group", "describe", "booking", "--members"),
                                         cluster.run("transaction", "list"),
                                         *(f"{name} is idle: {workers[name].errors.read_text()}" for name in idle)]))

            def freezes_in_a_transaction():
                """One with entries of the ledger; else the worker goes on."""
                worker = workers["cpp"].process
                worker.send_signal(signal.SIGSTOP)
                pay()
                worker.send_signal(signal.SIGCONT)
                time.sleep(CHANCE.uniform(0, 0.02))
                worker.send_signal(signal.SIGSTOP)
                state = json.loads(cluster.run("transaction", "describe", "booking-cpp", "-o", "json"))
                if state["state"] == "ongoing" and "ledger" in str(state["partitions"]):
                    return True
                worker.send_signal(signal.SIGCONT)
                return False

            for topic in ("payments", "ledger"):
                cluster.run("topic", "create", topic, "--partitions", "3", "--timeout", "60")
            for name in commands:
                start(name)
            for _ in range(KILL_ROUNDS):
                await_work_of_all()
                harness.wait_until(freezes_in_a_transaction, 120, "an open transaction of the C++ worker")
                for name in ("cpp", CHANCE.choice(["python", "kafka"])):
                    workers[name].end()
                    start(name)
                await_work_of_all()
                node = json.loads(cluster.run("group", "describe", "booking", "-o", "json"))["coordinator"]
                pay()
                cluster.kill(node)
                pay()
                cluster.start(node)
            await_work_of_all()
            harness.wait_until(lambda: len({one["id"] for one in ledger()}) == len(paid), 120, "all payments", 0.5)
            entries = ledger()
            self.assertEqual(sorted(one["id"] for one in entries), paid)
            self.assertEqual({one["fee_cents"] for one in entries if one["worker"] != "kafka"}, {2})
            workers["cpp"].process.terminate()
            self.assertEqual(workers["cpp"].finish(60), 0)

    def test_the_python_package_puts_keys_where_kafkas_clients_do(self):
        hashes = workshop.run(self.python, "-c", "import jangada._partitioners as j; "
                              "print([j.murmur2(k) for k in (b'21', b'foobar', b'a-little-bit-longer-string', b'abc')])")
        signed = [value - 2**32 if value >= 2**31 else value for value in json.loads(hashes)]
        self.assertEqual(signed, [-973932308, -790332482, -1486304829, 479470107])
