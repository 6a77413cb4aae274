"""A user that fills a shared table shuts no other user out. Status names it, and the operator removes what it left."""

import contextlib
import json
import struct
import unittest

import grpc

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.local_cluster import wait_until
from tests.neighbours.kafka_wire import KafkaWire, frame, text
from tests.server.grpc.raw_client import RawClient

PATIENCE = 60
INIT_PRODUCER_ID = 22
PARTITIONS = 50


class SharesTest(unittest.TestCase):
    def start(self, nodes: int) -> None:
        settings = ["shards=1", "groups.partitions=1", "transactions.partitions=1"]
        self.cluster = self.enterContext(ClosedCluster(nodes=nodes, settings=settings))
        self.cluster.run("wait", "--ready", "--timeout", str(PATIENCE))
        self.cluster.run("topic", "create", "orders", "--partitions", str(PARTITIONS), "--timeout", str(PATIENCE))
        self.greedy, self.modest = map(self.cluster.certified, ("greedy", "modest"))
        for who, prefix in ((self.greedy, "greedy-"), (self.modest, "modest-")):
            self.cluster.allow(who, "--operation", "all", "--prefixed", "--topic", "orders",
                               "--group", prefix, "--transactional-id", prefix)

    def client(self, who: Identity, node: int = 1) -> RawClient:
        return self.enterContext(contextlib.closing(RawClient(self.cluster.address(node), who)))

    def cause(self, kind: str) -> str:
        causes = json.loads(self.cluster.run("status", "-o", "json"))["causes"]
        return " ".join(cause["text"] for cause in causes if cause["kind"] == kind)

    def clean(self, *words: str) -> dict[str, int]:
        return dict(json.loads(self.cluster.run("user", "clean", "CN=greedy", "-o", "json", *words)))

    def commits(self, client: RawClient, group: str, metadata: str = "") -> bool:
        offsets = [{"topic": "orders", "partition": n, "offset": 0, "metadata": metadata} for n in range(PARTITIONS)]
        return not client.call("ConsumerGroup/CommitOffsets", group=group, offsets=offsets).failed

    def fill_ids(self) -> int:
        made = 0
        with contextlib.closing(KafkaWire(self.cluster.port("kafka"), self.greedy)) as wire:
            while True:
                ids = [f"greedy-{made + n}-".ljust(1024, "x") for n in range(100)]
                wire.socket.sendall(b"".join(frame(INIT_PRODUCER_ID, 1, text(one) + struct.pack(">i", 60_000))
                                             for one in ids))
                taken = sum((wire.answer() or b"")[4:6] == b"\0\0" for _ in ids)
                made += taken
                if taken < len(ids):
                    return made

    def test_transactional_ids(self) -> None:
        self.start(nodes=1)
        self.client(self.modest).call("Transactions/Init", transactional_id="modest-old")
        made = self.fill_ids()
        self.assertGreater(made, 1_000)
        self.assertIn("User:CN=greedy holds 99 %", self.cause("transactions_full"))
        self.cluster.restart(1)  # the owners come from the checkpoint
        self.cluster.run("wait", "--ready", "--timeout", str(PATIENCE))
        greedy, modest = self.client(self.greedy), self.client(self.modest)
        self.assertEqual(modest.status("Transactions/Init", transactional_id="modest-new"), "OK")
        self.assertEqual(greedy.status("Transactions/Init", transactional_id="greedy-new"), "FAILED_PRECONDITION")

        self.assertEqual(self.clean("--dry-run")["transactional_ids"], made)
        self.assertEqual(self.clean("--yes")["transactional_ids"], made)
        self.assertEqual(greedy.status("Transactions/Init", transactional_id="greedy-new"), "OK")
        self.assertEqual(modest.status("Transactions/Describe", transactional_id="modest-old"), "OK")
        self.assertIn('"action":"RemoveUnused"', (self.cluster.members[1].data / "audit.log").read_text())

    def test_groups_also_through_nodes_that_forward(self) -> None:
        self.start(nodes=3)
        greedy = [self.client(self.greedy, node) for node in (1, 2, 3)]
        made = 0
        while self.commits(greedy[made % 3], f"greedy-{made}", "x" * 4000):
            made += 1
        self.assertIn("User:CN=greedy holds 100 %", self.cause("groups_full"))
        for node in (1, 2, 3):
            self.assertTrue(self.commits(self.client(self.modest, node), f"modest-{node}"))

        member = greedy[0].open("ConsumerGroup/Join").send(subscribe={"group": "greedy-0", "topics": ["orders"]})
        self.addCleanup(member.responses.cancel)
        member.receive()
        removed = self.clean("--yes")
        self.assertEqual((removed["groups"], removed["groups_in_use"]), (made - 1, 1))
        listed = json.loads(self.cluster.run("group", "list", "-o", "json"))["groups"]
        self.assertEqual([one["group"] for one in listed], ["greedy-0", "modest-1", "modest-2", "modest-3"])
        self.assertTrue(self.commits(greedy[1], "greedy-again"))

    def test_what_anonymous_clients_left_can_be_removed(self) -> None:
        self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=["groups.partitions=1"], security=None))
        self.cluster.run("topic", "create", "orders", "--partitions", "1", "--timeout", str(PATIENCE))
        self.cluster.run("produce", "orders", "--value", "v", "--transaction", "--timeout", str(PATIENCE))
        self.cluster.run("group", "reset-offsets", "left", "orders", "--to", "end", "--yes", "--timeout", str(PATIENCE))
        clean = ("user", "clean", "ANONYMOUS")
        wait_until(lambda: "in use" not in self.cluster.run(*clean, "--dry-run"), PATIENCE, "the transaction's end")
        self.assertIn("removed 1 group and 1 transactional id", self.cluster.run(*clean, "--yes"))

    def test_resets_in_transactions_scrubs_and_erasures_are_audited(self) -> None:
        self.start(nodes=1)
        modest = self.client(self.modest)
        producer = modest.call("Transactions/Init", transactional_id="modest-a").producer
        with contextlib.suppress(grpc.RpcError):
            modest.call("ConsumerGroup/FindCoordinator", group="modest-reset")
        modest.call("Transactions/CommitOffsets", transactional_id="modest-a", group="modest-reset",
                    producer={"producer_id": producer.producer_id, "producer_epoch": producer.producer_epoch},
                    offsets=[{"topic": "orders", "offset": 7}])
        self.cluster.run("node", "scrub", "1")
        self.cluster.run("node", "erase", "1")
        log = self.cluster.members[1].data / "audit.log"
        wait_until(lambda: '"Erase"' in log.read_text(), PATIENCE, "the erasure in the audit log")
        lines = [json.loads(line) for line in log.read_text().splitlines()]
        self.assertIn(("CommitOffsets", "modest-reset"), [(line["action"], line.get("resource")) for line in lines])
        self.assertEqual([line["action"] for line in lines].count("Scrub"), 1, "asking how far it is changes nothing")
