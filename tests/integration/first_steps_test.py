"""What a newcomer meets first: the options of other tools, files from an editor, a distant node, a new group's lag.

It runs under tests/fixture/python_clients.py.
"""

import contextlib
import json
import socket
import subprocess
import threading
import time
import unittest

import jangada

from tests.fixture.local_cluster import Cluster, wait_until

WAIT = 60  # seconds, for what must happen


class DistantPort:
    """A way to a local port on which a connection takes 1.3 s, and each answer 0.6 s."""

    def __init__(self, port: int) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self._serve, args=(port,), daemon=True).start()

    def _serve(self, port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, node = self.listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                threading.Thread(target=self._copy, args=(client, node, 0, 0), daemon=True).start()
                threading.Thread(target=self._copy, args=(node, client, 0.7, 0.6), daemon=True).start()

    @staticmethod
    def _copy(source: socket.socket, sink: socket.socket, first_seconds: float, each_seconds: float) -> None:
        time.sleep(first_seconds)
        with contextlib.suppress(OSError), source:
            while source.recv(1, socket.MSG_PEEK):
                time.sleep(each_seconds)
                sink.sendall(source.recv(1 << 20))


class FirstStepsTest(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=[
            "shards=1", "groups.partitions=1", "transactions.partitions=1", "groups.initial_rebalance_delay_ms=0"]))

    def setUp(self) -> None:
        self.topic = self.id().rpartition(".")[2]

    def jangada(self, *words: str, text: str = "", code: int = 0, at: str = "") -> subprocess.CompletedProcess[str]:
        command = [self.cluster.command()[0], "-b", at or self.cluster.addresses(), *words, "--timeout", "1m"]
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=2 * WAIT, check=False)
        self.assertEqual(done.returncode, code, done)
        return done

    def test_the_options_of_other_tools_work(self) -> None:
        create = ("topic", "create", self.topic, "-r", "1", "--if-not-exists", "-o", "json")
        self.assertEqual([json.loads(self.jangada(*create).stdout)["created"] for _ in range(2)], [True, False])
        self.jangada("produce", self.topic, "-k", "key", "-H", "name=header", text="value\n")
        read = self.jangada("consume", self.topic, "-g", self.topic, "--from-beginning", "--format", "%k %v %h").stdout
        self.assertRegex(read, "^key value name.header$")
        self.assertIn("not both", self.jangada("consume", self.topic, "--from-beginning", "--from", "1", code=2).stderr)
        self.assertEqual(self.jangada("version").stdout, self.jangada("--version").stdout)

    def test_an_unknown_option_gets_a_hint(self) -> None:
        for line, hint in {"topic create t --replication-factor 3": "did you mean '--replicas'?",
                           "topic create t -c a=b": "did you mean '--set'?",
                           "produce t -K:": "did you mean '--key-separator'?",
                           "consume t -c 1": "did you mean '--count'?",
                           "--bootstrap-server=host:1 status": "did you mean '--bootstrap'?",
                           "consume --topic t": "give TOPIC without an option",
                           "consume t -u 5": "the nearest is '--until'",
                           "consume t --fill": "the nearest is '--"}.items():
            self.assertIn(hint, self.jangada(*line.split(), code=2).stderr)

    def test_lines_without_their_key_are_named_and_an_empty_last_line_is_skipped(self) -> None:
        produce = ("produce", self.topic, "--create", "--key-separator", ",")
        self.assertNotIn("warning", self.jangada(*produce, text="1,a\r\n\r\n").stderr)
        for more in ((), ("--transaction",)):
            self.assertIn("2 records without a key, from lines that lack the separator ','; the first is line 2",
                          self.jangada(*produce, *more, text="2,b\n\n3;c\n").stderr)
        self.assertIn("lack word 2", self.jangada("produce", self.topic, "--key-field", "2", text="d\n\n").stderr)
        self.jangada("produce", self.topic, text="e\n\n")
        self.assertEqual(self.jangada("consume", self.topic).stdout.splitlines(),
                         ["a", "b", "", "3;c", "b", "", "3;c", "d", "e", ""])

    def test_a_distant_node_gets_its_share_of_the_timeout(self) -> None:
        self.jangada("topic", "create", self.topic)
        port = DistantPort(self.cluster.port("grpc"))
        self.addCleanup(port.listener.close)
        self.assertIn(self.topic, self.jangada("topic", "list", at=port.address).stdout)
        self.jangada("produce", self.topic, "--value", "from afar", at=port.address)

    def test_a_lag_is_not_0_while_a_partition_without_a_commit_has_records(self) -> None:
        def listed() -> object:
            groups = json.loads(self.jangada("group", "list", "-o", "json").stdout)["groups"]
            return next(group["lag_records"] for group in groups if group["group"] == "lagging")

        def gauges() -> list[str]:
            lines = self.cluster.page(1, "/metrics").splitlines()
            return [line for line in lines if line.startswith('jangada_group_lag_records{group="lagging"}')]

        with jangada.Client(self.cluster.addresses(), timeout=WAIT) as client:
            client.create_topic(self.topic, partitions=2)
            client.produce(self.topic, "done", partition=0)
            consumer = jangada.Consumer(client, "lagging", self.topic, auto_commit=False)
            consumer.poll(WAIT)
            consumer.commit({jangada.TopicPartition(self.topic, 0): 1})
            self.assertEqual(listed(), 0)
            wait_until(gauges, WAIT, "the group's lag to be measured", 0.2)
            client.produce(self.topic, "not done", partition=1)
            self.assertIsNone(listed())
            wait_until(lambda: not gauges(), WAIT, "the lag to become unknown", 0.2)
            client.produce(self.topic, "not done", partition=0)
            self.assertEqual(listed(), 1)
