"""No request of any user holds up a thread that Raft needs.

A user without rights and one with rights on its own names send the costliest requests that can be found, for every
Kafka key and every gRPC call. The judge is the processor time of the node's longest turn, so a busy machine does not
matter, and its limit grows on a slow processor. Meanwhile a neighbour's records must be acknowledged.
With VERBOSE=1 it prints the slow requests.
"""

import contextlib
import json
import os
import re
import struct
import subprocess
import threading
import time
import unittest
from collections.abc import Iterator

import grpc

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.local_cluster import BIN
from tests.neighbours.costly_calls import costly_requests
from tests.neighbours.kafka_wire import KafkaWire
from tests.server.grpc.raw_client import METHODS, RawClient

# Half of the election timeout; the node calls a longer turn a trouble.
LONG_TURN_SECONDS = 0.25
# A turn may take as long as a set of so many names takes to build, where that is longer.
CALIBRATION_NAMES = 1_000_000
# These would take away what the other requests need.
DELETING = ("DeleteTopic", "EraseTopic", "DeleteRecords", "DeleteGroup", "DeleteQueue", "CompactTopic")


def calibration_seconds() -> float:
    """The processor time of fixed work that allocates and hashes, as the handling of a large request does."""
    began = time.thread_time()
    set(map(str, range(CALIBRATION_NAMES)))
    return time.thread_time() - began


def kafka_requests(has_rights: bool, topic_id: str = "") -> Iterator[tuple[str, bytes]]:
    words = ["--with-rights", topic_id] if has_rights else []
    with subprocess.Popen([BIN / "costly_requests", *words], stdout=subprocess.PIPE) as writer:
        assert writer.stdout
        while description := writer.stdout.readline().decode().strip():
            head = writer.stdout.read(4)
            yield description, head + writer.stdout.read(struct.unpack(">i", head)[0])
    assert writer.returncode == 0


class Neighbour(threading.Thread):
    """Writes a record every 50 ms, and never repeats one."""

    def __init__(self, client: RawClient) -> None:
        super().__init__()
        self.client = client
        self.ends = threading.Event()
        self.outcomes: list[str] = []

    def run(self) -> None:
        while not self.ends.wait(0.05):
            self.outcomes.append(self.client.status("Log/Produce", topic="orders", records=[{"value": "eA=="}]))


class CostlyRequestsTest(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["shards=1", "groups.partitions=1", "transactions.partitions=1",
                    "groups.initial_rebalance_delay_ms=0"]
        self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=settings))
        self.cluster.run("wait", "--ready", "--timeout", "60")
        self.cluster.run("topic", "create", "mine", "--partitions", "200", "--timeout", "60")
        self.cluster.run("topic", "create", "orders", "--partitions", "1", "--timeout", "60")
        modest = self.cluster.certified("modest")
        self.cluster.allow(modest, "--producer", "--topic", "orders")
        admin = self.connect(self.cluster.admin)
        admin.call("ConsumerGroup/FindCoordinator", group="any")
        admin.call("Transactions/Init", transactional_id="mine")
        self.cluster.wait_for_leaders("mine", 200)
        self.neighbour = Neighbour(self.connect(modest))
        self.neighbour.start()
        self.addCleanup(self.neighbour.join)
        self.addCleanup(self.neighbour.ends.set)
        self.longest = (0.0, "")
        self.long_turns: list[str] = []

    def connect(self, who: Identity) -> RawClient:
        return self.enterContext(contextlib.closing(RawClient(self.cluster.address(1), who)))

    def judge(self, description: str, began: float) -> None:
        """A turn that was long has taken as long by the wall clock, so quick requests need no look."""
        seconds = time.monotonic() - began
        if seconds < LONG_TURN_SECONDS / 5:
            return
        page = self.cluster.page(1, "/metrics")
        turn = max(map(float, re.findall(r"(?m)^jangada_longest_turn_seconds\S* (\S+)$", page)))
        if turn > self.longest[0]:
            self.longest = (turn, description)
        counted = re.search(r'(?m)^jangada_troubles_total\{kind="long_turn"\} (\d+)', page)
        self.long_turns += [description] * (int(counted[1]) - len(self.long_turns) if counted else 0)
        if os.environ.get("VERBOSE") and (seconds > 1 or self.longest[1] == description):
            print(f"{seconds:5.2f} s, longest turn {turn:.3f} s: {description}", flush=True)

    def send_to_kafka(self, who: Identity, has_rights: bool) -> None:
        wire = None
        topic_id = json.loads(self.cluster.run("topic", "describe", "mine", "-o", "json"))["id"]
        for description, request in kafka_requests(has_rights, topic_id):
            wire = wire or KafkaWire(self.cluster.port("kafka"), who)
            began = time.monotonic()
            if wire.ask(request) is None or description.startswith("Sasl"):
                wire.close()
                wire = None
            self.judge(description, began)
        if wire:
            wire.close()

    def send_to_grpc(self, who: Identity, has_rights: bool) -> None:
        channel = self.connect(who).channel
        for name, method in METHODS.items():
            own = b"mine-unused" if method.name in (*DELETING, "CreateTopic") else b"mine"
            for description, request in costly_requests(method, own, has_rights):
                began = time.monotonic()
                with contextlib.suppress(grpc.RpcError):
                    answers = channel.stream_stream(f"/jangada.v1.{name}")(iter([request]), timeout=30)
                    next(answers, None)
                    answers.cancel()
                self.judge(f"{name} {description}", began)

    def check(self) -> None:
        self.judge("the last request", began=0)
        print(f"the longest turn took {self.longest[0]:.3f} s: {self.longest[1]}")
        if self.longest[0] < LONG_TURN_SECONDS:
            self.assertEqual(self.long_turns, [])
        else:
            self.assertLess(self.longest[0], calibration_seconds(), self.long_turns)
        self.assertEqual(set(self.neighbour.outcomes), {"OK"})

    def test_user_without_rights(self) -> None:
        nobody = self.cluster.certified("nobody")
        self.send_to_kafka(nobody, has_rights=False)
        self.send_to_grpc(nobody, has_rights=False)
        self.check()

    def test_user_with_rights_on_its_own_names(self) -> None:
        greedy = self.cluster.certified("greedy")
        self.cluster.allow(greedy, "--operation", "all", "--prefixed",
                           "--topic", "mine", "--group", "mine", "--transactional-id", "mine")
        with contextlib.closing(KafkaWire(self.cluster.port("kafka"), greedy)) as wire:
            self.assertIsNotNone(wire.ask(next(kafka_requests(has_rights=True))[1]))  # batches to expand
        self.send_to_grpc(greedy, has_rights=True)
        self.send_to_kafka(greedy, has_rights=True)  # which deletes the topic at last
        self.check()
