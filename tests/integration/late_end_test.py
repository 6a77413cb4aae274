"""An EndTxn of the older protocol that arrives after its producer has gone on (KAFKA-17754), at three real nodes.

Mostly the test itself is the Kafka client, so that it chooses the connection of each request.
"""

import contextlib
import itertools
import socket
import struct
import time

from confluent_kafka import Producer

from tests.bench.kafka_bulk import PRODUCE_V3, TIMEOUT_MS, Reply, array, call, crc32c, sized, string
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

FIND_COORDINATOR_V1, API_VERSIONS_V0, INIT_PRODUCER_ID_V1 = (10, 1), (18, 0), (22, 1)
ADD_PARTITIONS_V1, END_TXN_V2 = (24, 1), (26, 2)
COORDINATOR_NOT_AVAILABLE, PRODUCER_FENCED = 15, 90
TRANSACTIONAL = 0x10
COORDINATORS = "__transaction_state"


class Connection:
    """The node has accepted it when the constructor returns."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
        self.stream = self.socket.makefile("rb")
        self.call(API_VERSIONS_V0, b"")

    def call(self, api: tuple[int, int], body: bytes) -> Reply:
        self.socket.sendall(sized(struct.pack(">hhi", *api, 1) + string("late") + body))
        size, _ = Reply(self.stream.read(8)).take("ii")
        return Reply(self.stream.read(size - 4))

    def close(self) -> None:
        self.stream.close()
        self.socket.close()


def transactional_batch(identity: bytes, sequence: int, value: str) -> bytes:
    """REQUIRES: the value has fewer than 50 bytes."""
    record = b"\x00\x00\x00\x01" + bytes([2 * len(value)]) + value.encode() + b"\x00"
    now_ms = int(time.time() * 1000)
    checked = (struct.pack(">hiqq", TRANSACTIONAL, 0, now_ms, now_ms) + identity + struct.pack(">ii", sequence, 1)
               + bytes([2 * len(record)]) + record)
    return sized(bytes(8) + sized(struct.pack(">ibI", -1, 2, crc32c(checked)) + checked))


class LateEndTest(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            new_cluster(3, "transactions.partitions=1", "raft.election_timeout_ms=3000"))

    def setUp(self) -> None:
        self.name = self.id().rpartition(".")[2]  # of the topic and of the transactional id
        self.do("topic", "create", self.name, "--partitions", "1", "--replicas", "1")
        self.leader = self.cluster.wait_for_leaders(self.name, 1)[0]
        self.eventually(lambda: call(self.cluster.port("kafka"), FIND_COORDINATOR_V1,
                                     string(self.name) + b"\x01").take("ih")[1] == 0, "a coordinator")
        self.move_coordinator(1)
        self.init(self.connect())

    def move_coordinator(self, node: int) -> None:
        """It also becomes the preferred leader, so it stays."""
        replicas = ",".join(map(str, dict.fromkeys([node, 1, 2, 3])))
        self.do("partition", "move", COORDINATORS, "0", "--replicas", replicas)
        self.do("partition", "transfer-leader", COORDINATORS, "0", str(node))
        self.eventually(lambda: call(self.cluster.port("kafka", node), INIT_PRODUCER_ID_V1,
                                     string("other") + struct.pack(">i", TIMEOUT_MS)).take("ih")[1] == 0,
                        "the coordinator to serve")
        self.coordinator = node

    def connect(self) -> Connection:
        return self.enterContext(contextlib.closing(Connection(self.cluster.port("kafka", self.coordinator))))

    def init(self, connection: Connection) -> None:
        reply = connection.call(INIT_PRODUCER_ID_V1, string(self.name) + struct.pack(">i", 5 * TIMEOUT_MS))
        self.assertEqual(reply.take("ih")[1], 0)
        self.identity = reply.read(10)  # the producer id and its epoch
        self.sequences = itertools.count()

    def write(self, connection: Connection, value: str) -> None:
        partition = array([string(self.name) + array([bytes(4)])])
        added = connection.call(ADD_PARTITIONS_V1, string(self.name) + self.identity + partition)
        self.assertEqual(added.getvalue()[-2:], bytes(2))
        batch = transactional_batch(self.identity, next(self.sequences), value)
        reply = call(self.cluster.port("kafka", self.leader), PRODUCE_V3,
                     string(self.name) + struct.pack(">hi", -1, TIMEOUT_MS)
                     + array([string(self.name) + array([bytes(4) + batch])]))
        _, _, (_, _, error) = reply.array(), reply.string(), reply.take("iih")
        self.assertEqual(error, 0)

    def end(self, connection: Connection, commit: bool = True, identity: bytes = b"") -> int:
        request = string(self.name) + (identity or self.identity) + bytes([commit])
        return connection.call(END_TXN_V2, request).take("ih")[1]

    def assert_refused(self, connection: Connection, commit: bool = True) -> None:
        self.assertEqual(self.end(connection, commit), COORDINATOR_NOT_AVAILABLE)
        self.assertEqual(connection.stream.read(), b"", "the node closes the connection")

    def committed(self) -> list[str]:
        self.eventually(lambda: self.name not in self.do("transaction", "list"), "the transaction to end")
        return self.do("consume", self.name).splitlines()

    def test_a_late_commit_commits_no_part_of_the_next_transaction(self) -> None:
        left = self.connect()
        self.write(left, "whole")
        current = self.connect()
        self.assertEqual(self.end(current), 0)
        self.write(current, "half")
        self.assert_refused(left)
        self.assertEqual(self.end(current, commit=False), 0)
        self.assertEqual(self.committed(), ["whole"])

    def test_a_late_abort_loses_no_part_of_the_next_transaction_also_if_its_connection_is_the_newer_one(self) -> None:
        current, left = self.connect(), self.connect()
        self.write(left, "aborted")
        self.assertEqual(self.end(current, commit=False), 0)
        self.write(current, "first")
        self.write(left, "second")  # so a late AddPartitionsToTxn does not clear its connection either
        self.assert_refused(left, commit=False)
        self.assertEqual(self.end(current), 0)
        self.assertEqual(self.committed(), ["first", "second"])

    def test_a_coordinator_that_returns_refuses_a_commit_that_was_repeated_at_another(self) -> None:
        left = self.connect()
        self.write(left, "earlier")
        self.assertEqual(self.end(left), 0)
        self.write(left, "whole")
        self.move_coordinator(2)
        current = self.connect()
        self.assertEqual(self.end(current), 0)
        self.write(current, "half")
        self.move_coordinator(1)
        self.assert_refused(left)
        self.assertEqual(self.end(self.connect(), commit=False), 0)
        self.assertEqual(self.committed(), ["earlier", "whole"])

    def test_a_producer_that_keeps_a_connection_to_each_node_is_not_refused_when_its_coordinator_moves(self) -> None:
        """As kafkajs, which does not repeat an EndTxn."""
        self.cluster.restart(2)  # so it has never been the coordinator
        self.do("wait", "--caught-up")
        to_first = self.connect()
        to_second = self.enterContext(contextlib.closing(Connection(self.cluster.port("kafka", 2))))
        self.write(to_first, "open during the move")
        self.move_coordinator(2)
        self.assertEqual(self.end(to_second), 0)
        self.move_coordinator(1)
        self.write(to_first, "begun after the return")
        self.assertEqual(self.end(to_first), 0)
        self.assertEqual(self.committed(), ["open during the move", "begun after the return"])

    def test_librdkafka_repeats_a_refused_commit_and_its_program_sees_no_error(self) -> None:
        producer = Producer({"bootstrap.servers": self.cluster.addresses("kafka"), "transactional.id": self.name,
                             "log_level": 0})
        producer.init_transactions(PATIENCE)
        for value in ("first", "second"):
            producer.begin_transaction()
            producer.produce(self.name, value.encode())
            producer.commit_transaction(PATIENCE)
            # A repetition of its commit makes librdkafka's connection a former one.
            described = self.json("transaction", "describe", self.name)
            identity = struct.pack(">qh", described["producer_id"], described["producer_epoch"])
            self.assertEqual(self.end(self.connect(), identity=identity), 0)
        self.await_log(f'over a former connection id="{self.name}"')
        self.assertEqual(self.committed(), ["first", "second"])

    def test_a_client_that_takes_turns_with_a_pool_of_connections_commits_all_by_retrying(self) -> None:
        pool, values = [self.connect() for _ in range(3)], [str(number) for number in range(9)]
        turns = itertools.cycle(range(len(pool)))
        for value in values:
            self.write(pool[next(turns)], value)
            for turn in itertools.islice(turns, len(pool) + 1):
                if (error := self.end(pool[turn])) != COORDINATOR_NOT_AVAILABLE:
                    break
                pool[turn] = self.connect()
            self.assertEqual(error, 0)
        self.assertEqual(self.committed(), values)

    def test_a_producer_that_keeps_its_connection_is_never_refused_whatever_its_predecessor_sends(self) -> None:
        former, own = self.identity, self.connect()
        self.write(self.connect(), "former")
        self.assertEqual(self.end(self.connect()), 0)
        self.init(own)
        for value in ("first", "second"):
            self.write(own, value)
            self.assertEqual(self.end(self.connect(), identity=former), PRODUCER_FENCED)
            self.assertEqual((self.end(own), self.end(own)), (0, 0))
        self.assertEqual(self.committed(), ["former", "first", "second"])
