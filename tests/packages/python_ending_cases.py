"""Programs that end without closing their producers: scripts, threads and the children of multiprocessing."""

import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import textwrap
import unittest

import jangada

from tests.packages.python_support import SMALL, WAIT
from tests.packages.support import Cluster

COUNT = 1000
START_METHODS = ("fork", "spawn", "forkserver")
# Records linger, and calls retry, for longer than the test waits. So only the end of the program can send them.
PRELUDE = f"""
import asyncio, atexit, concurrent.futures, gc, multiprocessing, os, select, sys, threading, time
import jangada

TOPIC = os.environ["TOPIC"]

def connect(timeout={10 * WAIT}, **options):
    return jangada.Producer(jangada.Client(timeout=timeout), linger={10 * WAIT}, **options)

def send(name, producer=None):
    producer = producer or connect()
    for number in range({COUNT}):
        producer.send(TOPIC, f"{{name}}-{{number}}")

def leave_transaction_open(name):
    producer = connect(transactional_id=f"{{TOPIC}}-{{name}}", transaction_timeout={10 * WAIT})
    producer.begin_transaction()
    send(name, producer)
    producer.flush()

def send_too_much():
    connect().send(TOPIC, bytes(2 << 20))

def send_and_wait(timeout={10 * WAIT}):
    send("waiting", connect(timeout))
    print("sent", flush=True)
    # In steps: Python handles a signal that comes just before a system call only once that has returned.
    while not select.select([int(os.environ["GO_ON"])], [], [], 0.1)[0]:
        pass

def in_child(method, target, *arguments):
    child = multiprocessing.get_context(method).Process(target=target, args=arguments)
    child.start()
    child.join()
    assert child.exitcode == 0

if __name__ == "__main__":
"""


class EndingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=[*SMALL, "transactions.partitions=1"]))

    def setUp(self):
        self.client = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=WAIT))
        self.topic = self.id().rpartition(".")[2]
        self.client.create_topic(self.topic)

    def start(self, body):
        script = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "program.py")
        script.write_text(PRELUDE + textwrap.indent(textwrap.dedent(body), "    "))
        reader, self.go_on = os.pipe()
        self.addCleanup(os.close, self.go_on)
        program = self.enterContext(subprocess.Popen(
            [sys.executable, script], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, pass_fds=[reader],
            env=dict(os.environ, TOPIC=self.topic, GO_ON=str(reader), JANGADA_BOOTSTRAP=self.cluster.addresses()),
            start_new_session=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)))
        os.close(reader)
        self.addCleanup(lambda: program.poll() is None and os.killpg(program.pid, signal.SIGKILL))
        return program

    def run_program(self, body, exit_code=0):
        """Returns its stderr."""
        program = self.start(body)
        errors = program.communicate(timeout=2 * WAIT)[1]
        self.assertEqual(program.returncode, exit_code, errors)
        return errors

    def start_and_freeze_the_node(self, body):
        program = self.start(body)
        self.assertEqual(program.stdout.readline(), "sent\n")
        self.cluster.pause(1)
        self.addCleanup(self.cluster.resume, 1)
        return program

    def assert_written_once(self, *names):
        values = sorted(record.value.decode() for record in self.client.consume(self.topic))
        self.assertEqual(len(values), COUNT * len(names))
        self.assertTrue(values == sorted(f"{name}-{number}" for name in names for number in range(COUNT)))

    def test_a_script_delivers_what_any_of_its_producers_holds(self):
        errors = self.run_program("""
            async def with_asyncio():
                producer = jangada.aio.Producer(jangada.aio.Client(), linger=600)
                for number in range(1000):
                    await producer.send(TOPIC, f"asyncio-{number}")

            def outlive_the_main_thread():
                threading.main_thread().join()
                send("thread")

            send("kept", kept := connect())
            send("dropped")
            gc.collect()
            asyncio.run(with_asyncio())
            threading.Thread(target=outlive_the_main_thread).start()
            atexit.register(send, "handler", kept)
            """)
        self.assertEqual(errors, "")
        self.assert_written_once("kept", "dropped", "asyncio", "thread", "handler")

    def test_a_log_handler_ships_its_buffer(self):
        self.run_program(f"""
            import logging.handlers
            shipper, producer = logging.Handler(), connect()
            shipper.emit = lambda line: producer.send(TOPIC, line.getMessage())
            logging.getLogger("app").addHandler(logging.handlers.MemoryHandler({COUNT + 1}, target=shipper))
            for number in range({COUNT}):
                logging.getLogger("app").warning("logged-%d", number)
            """)
        self.assert_written_once("logged")

    def test_a_script_that_fails_delivers_too(self):
        self.run_program("send('before'); raise ValueError", exit_code=1)
        self.assert_written_once("before")

    def test_children_deliver_their_own_records_and_never_their_parents(self):
        errors = self.run_program(f"""
            send("parent", producer := connect())
            in_child("fork", send, "inherited", producer)
            if not (pid := os.fork()):
                send("plain", producer)
                sys.exit()
            assert os.waitpid(pid, 0)[1] == 0
            in_child("fork", lambda: threading.Timer(0.2, send, ["late"]).start())
            for method in {START_METHODS}:
                in_child(method, send, method)
            """)
        self.assertNotIn("records", errors)
        self.assert_written_once("parent", "inherited", "plain", "late", *START_METHODS)

    def test_the_workers_of_pools_deliver(self):
        self.run_program(f"""
            for method in {START_METHODS}:
                context = multiprocessing.get_context(method)
                pool = context.Pool(1, maxtasksperchild=1)
                pool.map(send, [f"{{method}}-a", f"{{method}}-b"], chunksize=1)
                pool.close()
                pool.join()
                with concurrent.futures.ProcessPoolExecutor(1, context) as executor:
                    executor.submit(send, f"{{method}}-c").result()
            concurrent.futures.ThreadPoolExecutor().submit(send, "thread")
            """)
        self.assert_written_once("thread", *(f"{method}-{job}" for method in START_METHODS for job in "abc"))

    def test_an_open_transaction_is_aborted(self):
        errors = self.run_program("""
            in_child("fork", leave_transaction_open, "child")
            leave_transaction_open("script")
            """)
        self.assertEqual(errors.count("the end of the program aborts the open transaction"), 2, errors)
        self.client.produce(self.topic, "plain")
        program = self.start("print(next(jangada.Client().consume(TOPIC, follow=True)).value)")
        self.assertEqual(program.communicate(timeout=WAIT)[0], "b'plain'\n")

    def test_a_commit_that_was_interrupted_is_finished(self):
        self.run_program(f"""
            from unittest import mock
            jangada._ending.GRACE_SECONDS = {WAIT}
            producer = connect(transactional_id=TOPIC, transaction_timeout={10 * WAIT})
            producer.begin_transaction()
            producer.send(TOPIC, "kept")
            with mock.patch("jangada._transactions._Coordinator.end", side_effect=KeyboardInterrupt):
                producer.commit_transaction()
            """, exit_code=-signal.SIGINT)
        self.assertEqual([record.value for record in self.client.consume(self.topic)], [b"kept"])

    def test_a_record_that_fails_at_the_end_is_logged(self):
        errors = self.run_program("in_child('fork', send_too_much); in_child('spawn', send_too_much); send_too_much()")
        self.assertEqual(errors.count(f"records for {self.topic} have failed"), 3, errors)

    def test_a_daemon_thread_that_keeps_sending_does_not_keep_the_program_alive(self):
        self.run_program("""
            def keep_sending(producer):
                while True:
                    producer.send(TOPIC + "-more", "more")
                    time.sleep(0.001)

            def work(name):
                send(name, producer := connect())
                threading.Thread(target=keep_sending, args=[producer], daemon=True).start()

            jangada.Client().create_topic(TOPIC + "-more")
            in_child("fork", work, "child")
            work("script")
            """)
        self.assert_written_once("child", "script")

    def test_the_wait_for_a_frozen_node_ends_at_the_timeout(self):
        program = self.start_and_freeze_the_node("send_and_wait(timeout=5)")
        os.write(self.go_on, b".")
        self.assertIn(f"the program ends with {COUNT} records unacknowledged, which may be lost",
                      program.communicate(timeout=WAIT)[1])

    def check_that_an_interrupt_ends(self, body):
        program = self.start_and_freeze_the_node(body)
        os.killpg(program.pid, signal.SIGINT)
        self.assertIn(f"the program ends with {COUNT} records unacknowledged", program.communicate(timeout=WAIT)[1])
        self.assertEqual(program.returncode, -signal.SIGINT)

    def test_an_interrupted_script_does_not_wait_for_a_frozen_node(self):
        self.check_that_an_interrupt_ends("send_and_wait()")

    def test_an_interrupted_child_does_not_wait_for_a_frozen_node(self):
        self.check_that_an_interrupt_ends("in_child('fork', send_and_wait)")
