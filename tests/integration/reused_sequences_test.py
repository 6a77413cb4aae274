"""Batches that reuse sequence numbers, at real nodes: what each API answers, and how the clients go on.

It runs under tests/fixture/python_clients.py. tests/server/partition/repeated_batches_test.cc has the rules.
"""

import contextlib
import socket
import threading
import unittest

import confluent_kafka
import grpc
import jangada
from jangada._errors import from_detail, from_rpc
from jangada.v1 import admin_pb2, admin_pb2_grpc, common_pb2, log_pb2, log_pb2_grpc

from tests.fixture.local_cluster import Cluster, wait_until

WAIT = 60  # seconds, for what must happen


class LossyRelay:
    """A way to a local port that can lose answers."""

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.loses_answers = False
        self.sockets = []

    def serve(self, port):
        with contextlib.suppress(OSError):
            while True:
                client, node = self.listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                self.sockets += [client, node]
                for ends in ((client, node, False), (node, client, True)):
                    threading.Thread(target=self._copy, args=ends, daemon=True).start()

    def _copy(self, source, sink, answers):
        with contextlib.suppress(OSError), source:
            while data := source.recv(65536):
                if not (answers and self.loses_answers):
                    sink.sendall(data)

    def cut(self):
        """Breaks all connections, and returns when a client has made a new one."""
        broken, self.sockets = self.sockets, []
        for one in broken:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
        self.loses_answers = False
        wait_until(lambda: self.sockets, WAIT, "a new connection")


class ClusterBehindRelay(Cluster):
    """Kafka clients reach node 1 through the relay."""

    def __init__(self, relay):
        super().__init__(settings=["shards=1", "groups.partitions=1", "transactions.partitions=1"])
        self.relay = relay

    def settings_of(self, number):
        return [*self.settings, *([f"kafka.advertised={self.relay.address}"] if number == 1 else [])]


class ReusedSequencesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.relay = LossyRelay()
        cls.addClassCleanup(cls.relay.listener.close)
        cls.cluster = cls.enterClassContext(ClusterBehindRelay(cls.relay))
        threading.Thread(target=cls.relay.serve, args=(cls.cluster.port("kafka"),), daemon=True).start()

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.cluster.run("topic", "create", self.topic, "--assignment", "1")
        self.client = self.enterContext(jangada.Client(self.cluster.addresses(), timeout=WAIT))

    def values(self, *options):
        return self.cluster.run("consume", self.topic, *options).split()

    def stub(self, node, service=log_pb2_grpc.LogStub):
        channel = grpc.insecure_channel(self.cluster.address(node), [("grpc.enable_http_proxy", 0)])
        return service(self.enterContext(channel))

    def request(self, producer_id, sequence, value):
        return log_pb2.ProduceRequest(topic=self.topic, partition=0, producer_id=producer_id, producer_epoch=0,
                                      base_sequence=sequence, records=[common_pb2.Record(value=value.encode())])

    def write(self, producer_id, values, first=0):
        stub = self.stub(1)
        for sequence, value in enumerate(values, first):
            stub.Produce(self.request(producer_id, sequence, value), timeout=WAIT)

    def delete_records(self):
        request = admin_pb2.DeleteRecordsRequest(topic=self.topic, before_offset=-1)
        self.stub(1, admin_pb2_grpc.AdminStub).DeleteRecords(request, timeout=WAIT)

    def errors(self, request):
        """(code, maybe done, retriable) in calls and streams, at the leader and at a node that forwards."""
        errors = []
        for stub in (self.stub(1), self.stub(2)):
            with self.assertRaises(grpc.RpcError) as raised:
                stub.Produce(request, timeout=WAIT)
            errors.append(from_rpc(raised.exception, ""))
            requests = [log_pb2.ProduceStreamRequest(number=number, produce=request) for number in range(3)]
            errors += [from_detail(answer.error) for answer in stub.ProduceStream(iter(requests), timeout=WAIT)]
        return {(error.code, error.maybe_done, error.retriable) for error in errors}

    def test_every_way_over_grpc_gives_the_same_answers(self):
        producer_id = self.stub(1).InitProducer(log_pb2.InitProducerRequest(), timeout=WAIT).producer_id
        self.write(producer_id, "abcdef")
        self.assertTrue(self.stub(2).Produce(self.request(producer_id, 5, "f"), timeout=WAIT).duplicate)
        self.assertEqual(self.errors(self.request(producer_id, 5, "x")), {("UNKNOWN_PRODUCER", False, False)})
        self.assertEqual(self.errors(self.request(producer_id, 0, "a")), {("DUPLICATE_SEQUENCE", True, False)})
        self.delete_records()
        self.assertEqual(self.errors(self.request(producer_id, 0, "a")), {("INTERNAL", True, False)})
        for kind in ("sequences_reused", "sequences_unverifiable"):
            self.assertIn(f'jangada_troubles_total{{kind="{kind}"}}', self.cluster.page(1, "/metrics"))
        self.assertIn(f"refused a batch topic={self.topic}", self.cluster.members[1].log.read_text())

    def test_producer_ids_fit_a_javascript_number_and_are_no_plain_serial_numbers(self):
        for node in (1, 2, 3):
            producer_id = self.stub(node).InitProducer(log_pb2.InitProducerRequest(), timeout=WAIT).producer_id
            self.assertTrue(2**52 <= producer_id < 2**53, producer_id)

    def test_a_retry_may_have_further_headers_behind_the_stored_ones(self):
        producer_id = self.stub(1).InitProducer(log_pb2.InitProducerRequest(), timeout=WAIT).producer_id

        def with_headers(names, value="a"):
            request = self.request(producer_id, 0, value)
            request.records[0].headers.extend(common_pb2.RecordHeader(key=name, value=b"1") for name in names)
            return request

        self.stub(1).Produce(with_headers("xy"), timeout=WAIT)
        self.assertTrue(self.stub(1).Produce(with_headers("xyy"), timeout=WAIT).duplicate)
        for other in (with_headers("x"), with_headers("yxy"), with_headers("xzy"), with_headers("xyy", "b")):
            self.assertEqual(self.errors(other), {("UNKNOWN_PRODUCER", False, False)})
        self.assertEqual(self.values(), ["a"])

    def python_producer_id(self):
        """Of a producer that has written "first"; a copy of its process would go on with it."""
        self.client.produce(self.topic, "first")
        request = log_pb2.FetchRequest(topic=self.topic, format=common_pb2.RECORD_FORMAT_BATCHES)
        return int.from_bytes(self.stub(1).Fetch(request, timeout=WAIT).batches[0][43:51], "big")

    def test_python_writes_a_refused_record_under_a_new_id(self):
        self.write(self.python_producer_id(), ["copy"], first=1)
        self.assertEqual(self.client.produce(self.topic, "second").offset, 2)
        self.assertEqual(self.values(), ["first", "copy", "second"])

    def test_python_reports_an_unknown_fate_and_goes_on(self):
        self.write(self.python_producer_id(), "abcdef", first=1)
        self.delete_records()
        with self.assertRaises(jangada.JangadaError) as raised:
            self.client.produce(self.topic, "second")
        self.assertTrue(raised.exception.maybe_done)
        self.client.produce(self.topic, "third")
        self.assertEqual(self.values(), ["third"])

    def lose_answer(self, producer, values):
        """The node appends these values, and the producer does not learn it."""
        producer.produce(self.topic, "acknowledged")
        self.assertEqual(producer.flush(WAIT), 0)
        self.relay.loses_answers = True
        for value in values:
            producer.produce(self.topic, value)
        wait_until(lambda: values[0] in self.values("--isolation", "read-uncommitted"), WAIT, "the append")
        self.relay.cut()

    def librdkafka(self, settings):
        return confluent_kafka.Producer({"bootstrap.servers": self.relay.address, "log_level": 0, **settings})

    def test_librdkafka_retries_after_a_lost_answer_and_writes_once(self):
        producer = self.librdkafka({"enable.idempotence": True, "compression.type": "lz4"})
        self.lose_answer(producer, ["a", "b"])
        producer.produce(self.topic, "c")
        self.assertEqual(producer.flush(WAIT), 0)
        self.assertEqual(self.values(), ["acknowledged", "a", "b", "c"])

    def test_librdkafka_aborts_after_a_lost_answer_and_loses_nothing_of_the_next_transaction(self):
        # The abort comes before the retry, so the next transaction gets the same sequence numbers.
        producer = self.librdkafka({"transactional.id": "id", "retry.backoff.ms": 2000, "retry.backoff.max.ms": 2000})
        producer.init_transactions(WAIT)
        producer.begin_transaction()
        self.lose_answer(producer, ["again"])
        producer.abort_transaction(WAIT)
        for _ in range(2):
            producer.begin_transaction()
            producer.produce(self.topic, "again")
            try:
                producer.commit_transaction(WAIT)
                break
            except confluent_kafka.KafkaException as refusal:
                self.assertTrue(refusal.args[0].txn_requires_abort(), refusal)
                producer.abort_transaction(WAIT)
        self.assertEqual(wait_until(self.values, WAIT, "the committed record"), ["again"])
