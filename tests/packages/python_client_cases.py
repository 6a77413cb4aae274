"""The installed Python client against three nodes. acceptance.py runs this file too."""

import contextlib
import datetime
import decimal
import io
import itertools
import os
import re
import socket
import time
import unittest
from collections.abc import Callable
from unittest import mock

import jangada
from jangada import JangadaError, Message, Record

from tests.fixture import silent_dns
from tests.packages.python_support import WAIT, ClusterCase
from tests.packages.support import ROOT, Cluster, wait_until


class ClientTest(ClusterCase):
    def test_the_page_runs(self) -> None:
        page = (ROOT / "docs/develop/clients/python.md").read_text()
        shown = "".join(re.findall(r"(?ms)^```python\n(.*?)^```", page))
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            exec(shown.replace("127.0.0.1:7092", self.cluster.address(1)), {})
        self.assertIn("b'alice' b'logged in'", printed.getvalue())

    def test_absent_and_empty_differ(self) -> None:
        self.client.produce(self.topic, None, key="", headers=[("a", None), ("a", "é")], timestamp_ms=5, partition=1)
        self.client.produce(self.topic, b"", timestamp_ms=0, partition=1)
        self.assertEqual(list(self.client.consume(self.topic)), [
            Record(1, 0, b"", None, (("a", None), ("a", "é".encode())), 5), Record(1, 1, None, b"", (), 0)])

    def test_a_record_that_was_read_is_like_any_other(self) -> None:
        self.client.produce(self.topic, "v", key="k", timestamp_ms=5, partition=0)
        [record] = self.client.consume(self.topic)
        made = Record(0, 0, b"k", b"v", (), 5, self.topic)
        self.assertEqual((type(record), repr(record), hash(record)), (Record, repr(made), hash(made)))
        with self.assertRaises(AttributeError):
            record.offset = 1

    def test_keys_go_where_the_command_line_puts_them(self) -> None:
        keys = ["é" * length + str(length) for length in range(30)]
        self.cluster.run("produce", self.topic, "--key-field", "1", *(f"--value={key}" for key in keys))
        theirs = {record.key.decode(): record.partition for record in self.client.consume(self.topic)}
        ours = self.client.produce_many(self.topic, [Message("", key) for key in keys])
        self.assertEqual([position.partition for position in ours], [theirs[key] for key in keys])

    def test_reading_starts_where_it_is_told(self) -> None:
        self.cluster.run("topic", "alter", self.topic, "--set", "retention.ms=-1")  # the records are of 1970
        self.client.produce_many(self.topic, [Message(str(n), timestamp_ms=n * 1000, partition=0) for n in range(3)])
        self.assertEqual(self.values(start=datetime.datetime.fromtimestamp(1, datetime.UTC)), [b"1", b"2"])
        self.assertEqual(self.values(start="end") + self.values(partitions=[1, 2]), [])
        self.client.commit("readers", self.topic, {0: 2})
        self.assertEqual(self.values(start=self.client.committed("readers", self.topic)), [b"2"])
        self.assertEqual(self.client.end_offsets(self.topic), {0: 3, 1: 0, 2: 0})

    def test_a_record_whose_answer_is_lost_is_written_once(self) -> None:
        calls = []
        proxy = self.proxy(lambda call: calls.append(call) or call == "ProduceStream")
        with jangada.Client([proxy, self.cluster.address(2)]) as client:
            self.assertEqual(client.produce(self.topic, "once", partition=0), (0, 0))
        self.assertEqual((calls.count("ProduceStream"), self.values()), (1, [b"once"]))

    def test_writing_and_reading_go_on_when_their_node_dies(self) -> None:
        messages = [Message(b"%1000d" % number, key=str(number)) for number in range(3000)]
        with contextlib.closing(self.client.consume(self.topic, start="end", follow=True)) as records:
            written = self.client.produce_many(self.topic, messages[:1500])
            read = list(itertools.islice(records, 1000))
            self.cluster.kill(1)
            self.addCleanup(self.cluster.start, 1)
            written += self.client.produce_many(self.topic, messages[1500:])
            read += itertools.islice(records, 2000)
        self.assertEqual({(record.partition, record.offset): record.value for record in read},
                         {position: message.value for position, message in zip(written, messages, strict=True)})
        with jangada.Client(self.cluster.address(1), timeout=0.3) as alone:
            self.assertRaisesRegex(JangadaError, "does not answer", alone.topics)

    def test_every_call_succeeds_after_the_only_named_node_has_died(self) -> None:
        self.client.commit("survivors", self.topic, {0: 0})
        calls: list[Callable[[jangada.Client], object]] = [
            lambda client: client.whoami(),
            lambda client: client.topics(),
            lambda client: client.create_topic("short-lived", replicas=1),
            lambda client: client.delete_topic("short-lived"),
            lambda client: client.produce(self.topic, "value"),
            lambda client: list(client.consume(self.topic)),
            lambda client: client.end_offsets(self.topic),
            lambda client: client.commit("survivors", self.topic, {0: 0}),
            lambda client: client.committed("survivors", self.topic)]
        clients = [self.enterContext(jangada.Client(self.cluster.address(1), timeout=WAIT)) for _ in calls]
        self.cluster.run("wait", "--ready")
        for client in clients:
            client.whoami()
        self.kill(1)
        self.client.create_topic("elected", replicas=1, exist_ok=True)
        for client, call in zip(clients, calls, strict=True):
            call(client)

    def test_a_node_that_hangs_is_left_long_before_a_call_gives_it_up(self) -> None:
        self.enterContext(mock.patch("jangada._nodes.ATTEMPT_SECONDS", 2 * WAIT))
        self.cluster.run("topic", "create", "far", "--assignment", "2")
        client = self.enterContext(jangada.Client(self.cluster.address(1), timeout=30 * WAIT))
        new = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=30 * WAIT))
        wait_until(lambda: client.whoami() and client._nodes.others(client._nodes.current), WAIT, "the other nodes")
        client.produce("far", "before")
        records = client.consume("far", follow=True)
        next(records)
        self.cluster.pause(1)
        self.addCleanup(self.cluster.resume, 1)
        os.waitid(os.P_PID, self.cluster.pid(1), os.WSTOPPED | os.WNOWAIT)
        calls = [self.threads.submit(client.produce, "far", "after"), self.threads.submit(next, records),
                 self.threads.submit(new.topics)]
        self.assertEqual([call.result(WAIT) for call in calls][1].value, b"after")

    def test_an_advertised_address_of_another_cluster_is_not_used(self) -> None:
        with (Cluster(nodes=1, settings=[f"grpc.advertised={self.cluster.address(2)}"]) as tunnelled,
              jangada.Client(tunnelled.address(1), timeout=3) as client):
            self.assertEqual(client.topics(), {})
            tunnelled.kill(1)
            self.refused("UNAVAILABLE", client.delete_topic, self.topic)
        self.assertIn(self.topic, self.client.topics())

    def test_no_retry_begins_without_time_for_its_answer(self) -> None:
        errors = itertools.chain([JangadaError("try again", "UNAVAILABLE", retriable=True)],
                                 itertools.repeat(JangadaError("late", "TIMEOUT", retriable=True, maybe_done=True)))
        self.client.topics()
        deadline = time.monotonic() + 8

        def fail_shortly_before_the_deadline(*_: object) -> None:
            time.sleep(max(0, deadline - 0.4 - time.monotonic()))
            raise next(errors)

        error = self.refused("UNAVAILABLE", lambda: self.client._nodes.call(fail_shortly_before_the_deadline, None, 8))
        self.assertFalse(error.maybe_done)

    def test_a_call_without_time_for_a_retry_makes_the_next_one_begin_at_another_node(self) -> None:
        dead = self.enterContext(socket.socket())
        dead.bind(("127.0.0.1", 0))
        nodes = f"127.0.0.1:{dead.getsockname()[1]},{self.cluster.address(1)}"
        client = self.enterContext(jangada.Client(nodes, timeout=WAIT))
        self.assertRaises(JangadaError, client._nodes.describe_all, [self.topic], timeout=0.2)
        self.assertEqual(client._nodes.current.address, self.cluster.address(1))

    def test_the_timeout_may_be_any_kind_of_number(self) -> None:
        with jangada.Client(self.cluster.addresses(), timeout=decimal.Decimal(WAIT)) as client:
            self.assertIn(self.topic, client.topics())

    def test_a_topic_that_is_created_again_takes_records(self) -> None:
        self.client.produce(self.topic, "old", partition=0)
        self.client.delete_topic(self.topic)
        self.client.create_topic(self.topic)
        self.client.produce(self.topic, "new")
        self.assertEqual((self.client.topics()[self.topic], self.values()), (1, [b"new"]))

    def test_offsets_of_a_deleted_topic_are_not_committed_for_its_namesake(self) -> None:
        self.client.produce(self.topic, "old", partition=0)
        self.assertEqual(self.values(), [b"old"])
        with jangada.Client(self.cluster.addresses()) as other:
            other.delete_topic(self.topic)
            other.create_topic(self.topic)
            other.produce(self.topic, "new")
        with self.assertRaises(JangadaError) as raised:
            self.client.commit("audit", self.topic, {0: 1})
        self.assertEqual(raised.exception.code, "UNKNOWN_TOPIC")
        self.assertEqual(self.values(start=self.client.committed("audit", self.topic)), [b"new"])
        self.client.commit("audit", self.topic, {0: 1})
        self.assertEqual(self.client.committed("audit", self.topic), {0: 1})

    def test_mistakes_are_named(self) -> None:
        for code, call in {"UNKNOWN_TOPIC": lambda: self.client.produce("nowhere", ""),
                           "ALREADY_EXISTS": lambda: self.client.create_topic(self.topic),
                           "RECORD_TOO_LARGE": lambda: self.client.produce(self.topic, bytes(2 << 20)),
                           "OFFSET_OUT_OF_RANGE": lambda: self.values(start={0: 1})}.items():
            with self.assertRaises(JangadaError) as raised:
                call()
            self.assertEqual((raised.exception.code, raised.exception.maybe_done), (code, False))
        self.assertRaisesRegex(TypeError, "not dict", self.client.produce, self.topic, {})
        self.assertRaisesRegex(ValueError, "not 'first'", self.values, start="first")
        self.assertRaisesRegex(ValueError, "partition numbers, not '0'", self.values, start={"0": 1})
        self.assertRaisesRegex(ValueError, "host:port", jangada.Client, "http://127.0.0.1:1")
        for timeout in (None, "30", 0, float("nan")):
            self.assertRaisesRegex(ValueError, "timeout is a number of seconds", jangada.Client, timeout=timeout)
        self.client.produce(self.topic, "fine")
        self.assertEqual(self.values(), [b"fine"])


class HostsFileTest(unittest.TestCase):
    def test_a_listed_name_needs_no_name_server(self) -> None:
        if silent_dns.entered(self):
            cluster = self.enterContext(Cluster(nodes=1, offset=0))
            with jangada.Client(f"{silent_dns.HOST}:{cluster.port('grpc')}", timeout=20) as client:
                self.assertEqual(client.topics(), {})
