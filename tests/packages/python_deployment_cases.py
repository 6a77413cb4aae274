"""The installed Python package in the servers and pools in which programs run: uWSGI, gunicorn, gevent and Celery.

Each program makes its client while it is loaded, and its workers write equal records, which a shared producer id
would drop as duplicates.
"""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import urllib.request

from tests.packages.python_support import WAIT, LoneNodeCase
from tests.packages.support import run, wait_until

HEAD = f"""
import os, jangada
TOPIC = os.environ["TOPIC"]
client = jangada.Client(timeout={WAIT})
"""
WEB = """
def application(environ, start_response):
    try:
        client.produce(TOPIC, "+1", partition=0)
        answer = str(os.getpid())
    except jangada.JangadaError as error:
        answer = f"{error.code} {error}"
    start_response("200 OK", [])
    return [answer.encode()]
"""
WRITES_AT_START = "client.produce(TOPIC, 'started', partition=1)\n"
FLUSHES_AT_START = WRITES_AT_START + """
import threading
producer = jangada.Producer(client)
producer.send(TOPIC, "")
producer.flush()
client.topics()
assert "jangada-producer" not in [thread.name for thread in threading.enumerate()]  # it would wait for a lock
"""
READS_AT_START = WRITES_AT_START + "held = client.consume(TOPIC, follow=True)\nnext(held)\n"
CELERY = """
import celery, celery.signals
app = celery.Celery(broker="memory://")
app.conf.update(broker_transport_options={"polling_interval": 0.05}, worker_prefetch_multiplier=20)
producer = jangada.Producer(client)

@app.task
def like():
    producer.send(TOPIC, "+1", partition=0)
    producer.flush()

@celery.signals.worker_ready.connect
def begin(**_):
    for _ in range(20):
        like.delay()
"""
POOLS = """
import multiprocessing, sys

def like(_):
    client.produce(TOPIC, "+1", partition=0)

if __name__ == "__main__":
    client.produce(TOPIC, "started", partition=1)
    with multiprocessing.get_context(sys.argv[1]).Pool(2) as pool:
        pool.map(like, range(10), chunksize=1)
"""
# PyDLL holds the interpreter's lock during the call, as uWSGI does.
FORK_WITHOUT_HOOKS = """
import ctypes, signal, sys, threading, time
# If a thread has asked for that lock at the fork, the interpreter itself waits for this thread in the child, for ever.
sys.setswitchinterval(1000)

def in_child(work):
    if (child := ctypes.PyDLL(None).fork()) == 0:
        sys.setswitchinterval(0.005)  # the parent's threads still count as waiters here, and may swallow a wake-up
        signal.alarm(60)
        work()
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0

def is_refused(call):
    # A second thread may deadlock the interpreter here, depending on what the parent's threads did at the fork.
    threading.Thread.start = lambda thread: sys.exit(f"the child has started the thread {thread.name}")
    try:
        call()
    except jangada.JangadaError as error:
        assert error.code == "FORKED", error
    else:
        raise AssertionError("the call was not refused")
"""
IDLE_PARENT = """
jangada._sender.IDLE_SECONDS = 0.1
producer, unused = jangada.Producer(client), jangada.Consumer(client, TOPIC, TOPIC)
transactional = jangada.Producer(client, transactional_id=TOPIC)
producer.send(TOPIC, "started", partition=1).result()
while len(sys._current_frames()) > 1:  # until the producer rests
    time.sleep(0.05)
for _ in range(3):
    in_child(lambda: producer.send(TOPIC, "+1", partition=0).result())
in_child(lambda: unused.poll()[0])
in_child(lambda: is_refused(transactional.begin_transaction))
"""
BUSY_PARENT = """
import asyncio, jangada.aio
aio_client = jangada.aio.Client()
producer, member = jangada.Producer(client, linger=600), jangada.Consumer(client, TOPIC, TOPIC)
worker = jangada.Worker(client, TOPIC + "-queue", TOPIC)
client.produce(TOPIC, "started", partition=1)
job, _ = worker.poll(), member.poll()
queued = producer.send(TOPIC, "+1", partition=0)
for call in (lambda: producer.send(TOPIC, "+1", partition=0), queued.result, member.poll, worker.poll, job.ack,
             client.topics, lambda: client.produce(TOPIC, "+1"), lambda: client.consume(TOPIC),
             lambda: client.append_at(TOPIC, 0, 0, [jangada.Message("+1")]),
             lambda: asyncio.run(aio_client.topics()), lambda: asyncio.run(aio_client.end_offsets(TOPIC)),
             lambda: jangada.Consumer(client, TOPIC, TOPIC).poll(),
             lambda: jangada.Worker(client, TOPIC + "-queue", TOPIC).poll(),
             lambda: jangada.Producer(client, transactional_id=TOPIC).begin_transaction()):
    in_child(lambda: is_refused(call))
in_child(client.close)
client.close()
"""
GREENLETS = """
import gevent
readers = [jangada.Client().consume(TOPIC, follow=True) for _ in range(12)]  # more than gevent's pool has threads
waiting = [gevent.spawn(next, reader) for reader in readers]
gevent.sleep(0.2)
gevent.joinall([gevent.spawn(client.produce, TOPIC, "+1", partition=0) for _ in range(30)], raise_error=True)
assert [one.get().value for one in waiting] == 12 * [b"+1"]
with jangada.Consumer(client, TOPIC, TOPIC, auto_commit=False) as consumer:
    with jangada.Producer(client, transactional_id=TOPIC) as producer, producer.transaction(consumer):
        producer.send(TOPIC, consumer.poll(max_records=1)[0].value, partition=0)
with jangada.Worker(client, TOPIC + "-queue", TOPIC) as worker:
    worker.poll().ack().result()
"""


class DeploymentTest(LoneNodeCase):
    def setUp(self) -> None:
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = dict(os.environ, JANGADA_BOOTSTRAP=self.cluster.addresses(), TOPIC=self.topic)

    def likes(self) -> int:
        return self.values().count(b"+1")

    def run_program(self, source: str, *arguments: str) -> None:
        (self.folder / "app.py").write_text(source)
        run(sys.executable, "app.py", *arguments, cwd=self.folder, env=self.environment, timeout=2 * WAIT)

    def start(self, source: str, *arguments: str, descriptors: tuple[int, ...] = ()) -> None:
        (self.folder / "app.py").write_text(source)
        process = subprocess.Popen([sys.executable, *arguments], cwd=self.folder, env=self.environment,
                                   pass_fds=descriptors, start_new_session=True, stdout=subprocess.DEVNULL)

        def end() -> None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

        self.addCleanup(end)

    def serve(self, source: str, *arguments: str) -> None:
        """The server inherits a socket that listens already, so requests wait for its start."""
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.url = f"http://127.0.0.1:{listener.getsockname()[1]}/"
            self.start(HEAD + source + WEB, *(word.format(fd=listener.fileno()) for word in arguments),
                       descriptors=(listener.fileno(),))

    def uwsgi(self, source: str, *options: str) -> None:
        self.serve(source, "-c", "import pyuwsgi; pyuwsgi.run()", "--http-socket", "fd://{fd}", "--master",
                   "--processes", "2", "--threads", "2", "--module", "app", "--logto", "uwsgi.log", *options)

    def gunicorn(self, *options: str) -> None:
        self.serve("", "-m", "gunicorn", "--bind", "fd://{fd}", "--workers", "2", "--log-level", "error",
                   "--no-control-socket", *options, "app")

    def request(self, _: object = None) -> str:
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.url, timeout=WAIT) as answer:
                return str(answer.read().decode())
        except OSError as error:
            logs = "".join(path.read_text(errors="replace") for path in self.folder.glob("*.log"))
            raise AssertionError(f"the server did not answer; its log ends:\n{logs[-3000:]}") from error

    def check_that_both_workers_write_each_record(self) -> None:
        answers: list[str] = []

        def have_both_answered() -> bool:
            answers.extend(self.threads.map(self.request, range(8)))
            self.assertEqual([answer for answer in answers if not answer.isdigit()], [])
            return len(set(answers)) == 2

        wait_until(have_both_answered, WAIT, "answers of both workers")
        self.assertEqual(self.likes(), len(answers))

    def test_uwsgi_with_a_client_that_has_written_before_the_fork(self) -> None:
        self.uwsgi(FLUSHES_AT_START)
        self.check_that_both_workers_write_each_record()

    def test_uwsgi_with_a_busy_client_names_the_options_that_help(self) -> None:
        self.uwsgi(READS_AT_START)
        self.assertRegex(self.request(), "^FORKED .*--lazy-apps or --py-call-uwsgi-fork-hooks")

    def test_uwsgi_with_lazy_apps(self) -> None:
        self.uwsgi(READS_AT_START, "--lazy-apps")
        self.check_that_both_workers_write_each_record()

    def test_uwsgi_with_fork_hooks(self) -> None:
        self.uwsgi(READS_AT_START, "--py-call-uwsgi-fork-hooks")
        self.check_that_both_workers_write_each_record()

    def test_children_of_an_idle_parent_need_no_hooks(self) -> None:
        self.run_program(HEAD + FORK_WITHOUT_HOOKS + IDLE_PARENT)
        self.assertEqual(self.likes(), 3)

    def test_children_of_a_busy_parent_without_hooks_raise_and_never_hang(self) -> None:
        self.run_program(HEAD + FORK_WITHOUT_HOOKS + BUSY_PARENT)
        self.assertEqual(self.likes(), 1)

    def test_gunicorn_with_gevent(self) -> None:
        self.gunicorn("--worker-class", "gevent")
        self.check_that_both_workers_write_each_record()

    def test_a_patch_by_gevent_after_the_import_is_named(self) -> None:
        self.gunicorn("--worker-class", "gevent", "--preload")
        self.assertRegex(self.request(), r"^UNSUPPORTED .*patch_all\(\) before that import")

    def test_greenlets_produce_consume_and_work_side_by_side(self) -> None:
        self.run_program("import gevent.monkey\ngevent.monkey.patch_all()\n" + HEAD + GREENLETS)
        self.assertEqual(self.likes(), 31)

    def test_a_child_of_a_parent_with_greenlets_can_exit(self) -> None:
        fork = "import os\nif os.fork():\n    assert os.wait()[1] == 0\nclient.produce(TOPIC, '+1')\n"
        self.run_program("import gevent.monkey\ngevent.monkey.patch_all()\n" + HEAD + WRITES_AT_START + fork)
        self.assertEqual(self.likes(), 2)

    def test_celerys_pools(self) -> None:
        for number, pool in enumerate(("prefork", "threads", "gevent"), 1):
            self.start(HEAD + WRITES_AT_START + CELERY, "-m", "celery", "--app", "app", "--quiet", "worker", "--pool",
                       pool, "--concurrency", "2", "--without-mingle", "--without-gossip", "--without-heartbeat")
            wait_until(lambda wanted=20 * number: self.likes() == wanted, WAIT, f"the tasks of {pool}", 0.2)

    def test_the_pools_of_multiprocessing(self) -> None:
        for method in ("fork", "forkserver", "spawn"):
            self.run_program(HEAD + POOLS, method)
        self.assertEqual(self.likes(), 30)
