"""A client that pauses for its quota holds nothing that its neighbours need."""

import concurrent.futures
import contextlib
import pathlib
import re
import struct
import subprocess
import unittest
from typing import Any

import grpc

from tests.fixture.bare_call import field
from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import wait_until
from tests.neighbours.kafka_wire import KafkaWire, frame, text
from tests.server.grpc.raw_client import RawClient

PATIENCE = 60
MB = 1_000_000
PRODUCE, API_VERSIONS = 0, 18
LARGE_PRODUCE = field(2, field(1, b"bulk") + b"\x10\x00" + field(3, field(2, bytes(200_000))))


def kafka_produce(size: int) -> bytes:
    """Its bytes are charged, although they are no batch."""
    topics = struct.pack(">i", 1) + text("bulk") + struct.pack(">iii", 1, 0, size) + bytes(size)
    return frame(PRODUCE, 3, struct.pack(">hhi", -1, -1, 30_000) + topics, client_id="bulk")


class ThrottledTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=["shards=1"]))
        self.cluster.run("wait", "--ready", "--timeout", str(PATIENCE))
        self.cluster.run("topic", "create", "bulk", "--partitions", "8", "--timeout", str(PATIENCE))

    def wire(self) -> KafkaWire:
        return self.enterContext(contextlib.closing(KafkaWire(self.cluster.port("kafka"), self.cluster.admin)))

    def client(self, own_connection: bool = False) -> RawClient:
        client = RawClient(self.cluster.address(1), self.cluster.admin, own_connection)
        return self.enterContext(contextlib.closing(client))

    def stream(self, client: RawClient, method: str, requests: list[bytes]) -> Any:
        answers = client.channel.stream_stream(f"/jangada.v1.Log/{method}")(
            iter(requests), timeout=4 * PATIENCE, metadata=[("jangada-client-id", "bulk")])
        self.addCleanup(answers.cancel)
        return answers

    def resident_bytes(self) -> int:
        status = pathlib.Path(f"/proc/{self.cluster.pid(1)}/status").read_text()
        return 1024 * int(re.findall(r"RssAnon:\s*(\d+)", status)[0])

    def await_full_windows(self) -> None:
        sizes: list[int] = []

        def has_settled() -> bool:
            sizes.append(self.resident_bytes() // MB)
            return len(sizes) > 10 and sizes[-1] <= sizes[-10]

        wait_until(has_settled, PATIENCE, "the windows to be full", pause_seconds=0.1)

    def test_paused_kafka_connections_keep_no_buffers_of_their_address(self) -> None:
        self.cluster.run("quota", "set", "--for-client", "bulk", "--produce", "1KB")
        for _ in range(45):
            wire = self.wire()
            wire.socket.settimeout(PATIENCE)
            self.assertIsNotNone(wire.ask(kafka_produce(510_000) + kafka_produce(990_000)[:100]))
        neighbour = self.wire()
        neighbour.socket.settimeout(PATIENCE)  # the pauses last five minutes
        self.assertIsNotNone(neighbour.ask(frame(API_VERSIONS, 0, b"")))

    def test_paused_grpc_readers_give_their_records_back_and_lose_none(self) -> None:
        client = self.client()
        for partition in range(8):
            request = field(1, b"bulk") + bytes([0x10, partition]) + field(3, field(2, bytes(900_000)))
            client.channel.unary_unary("/jangada.v1.Log/Produce")(request, timeout=PATIENCE)
        self.cluster.run("quota", "set", "--for-client", "bulk", "--fetch", "1KB")
        whole_topic = field(1, field(1, b"bulk") + b"\x20\x01") + b"\x10\x01"
        answers = self.stream(client, "Consume", [whole_topic])
        read = len(next(answers))
        wait_until(lambda: self.cluster.metric("jangada_consume_in_flight_bytes") == 0, PATIENCE,
                   "the records to be given back")
        self.cluster.run("quota", "set", "--for-client", "bulk", "--fetch", "4MB")
        self.assertEqual((read + sum(map(len, answers))) // 900_000, 8)

    def test_paused_grpc_producers_hold_little_memory(self) -> None:
        producers = 10
        self.cluster.run("topic", "create", "wide", "--partitions", "32", "--timeout", str(PATIENCE))
        self.cluster.wait_for_leaders("wide", 32)
        self.cluster.run("quota", "set", "--for-client", "bulk", "--produce", "1KB")
        lines = self.cluster.folder / "lines"
        lines.write_text("".join(f"{key} {'x' * 1000}\n" for key in range(8_000)))
        before = self.resident_bytes()
        words = ["produce", "wide", str(lines), "--key-field", "1", "--client-id", "bulk", "--timeout", "600"]
        for _ in range(producers):
            self.addCleanup(self.enterContext(subprocess.Popen([*self.cluster.command(None), *words])).kill)
        streams = 'jangada_grpc_open_calls{service="Log",method="ProduceStream"}'
        wait_until(lambda: self.cluster.metric(streams) == producers, PATIENCE, "all streams")
        self.await_full_windows()
        self.assertLess((self.resident_bytes() - before) / producers, 2.5 * MB)

    def test_further_connections_of_an_address_park_little_and_are_never_ended(self) -> None:
        wide, narrow = 16, 45
        self.cluster.run("quota", "set", "--for-client", "bulk", "--produce", "1KB")
        clients = [self.client(own_connection=True) for _ in range(wide + narrow)]
        for client in clients:
            client.call("Auth/WhoAmI")
        before = self.resident_bytes()
        calls = [self.stream(client, "ProduceStream", [LARGE_PRODUCE] * 15) for client in clients[wide:]]
        for call in calls:
            next(call)
        self.await_full_windows()
        self.assertLess((self.resident_bytes() - before) / narrow, 1.8 * MB)
        self.cluster.run("quota", "delete", "--for-client", "bulk")
        self.assertEqual([sum(1 for _ in call) for call in calls], [14] * narrow)

    def test_streams_that_send_on_during_their_pauses_are_bounded_by_address_and_lose_nothing(self) -> None:
        streams, most_parked, each = 55, 42, 10
        self.cluster.run("quota", "set", "--for-client", "bulk", "--produce", "1KB")

        def send_all(client: RawClient) -> tuple[int, str]:
            acks = 0
            try:
                for _ in self.stream(client, "ProduceStream", [LARGE_PRODUCE] * each):
                    acks += 1
            except grpc.RpcError as error:
                return acks, error.code().name
            return acks, "OK"

        pool = concurrent.futures.ThreadPoolExecutor(streams)
        client = self.client()
        calls = [pool.submit(send_all, client) for _ in range(streams)]
        wait_until(lambda: sum(call.done() for call in calls) >= streams - most_parked, PATIENCE, "the refusals")
        self.cluster.run("quota", "delete", "--for-client", "bulk")
        ends = [call.result(PATIENCE) for call in calls]
        self.assertLessEqual({status for acks, status in ends if acks < each}, {"RESOURCE_EXHAUSTED"})
        written = self.cluster.run("consume", "bulk", "--format", "%o\\n").split()
        self.assertEqual(len(written), sum(acks for acks, _ in ends))
