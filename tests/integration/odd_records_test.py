"""Generated code reads whatever a topic has accepted: header names that are not UTF-8, and records that expand far.

The node that is asked does not lead the partition.
"""

import confluent_kafka
import grpc
from jangada.v1 import log_pb2, log_pb2_grpc

from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

ANY_SIZE = 2**31 - 1


class OddRecordsTest(ClusterCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(new_cluster(2, "shards=1"))

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.do("topic", "create", self.topic, "--replicas", "1")
        follower = 3 - self.cluster.wait_for_leaders(self.topic, 1)[0]
        options = [("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1)]
        channel = self.enterContext(grpc.insecure_channel(self.cluster.address(follower), options))
        self.log = log_pb2_grpc.LogStub(channel)

    def write(self, *values):
        """As one compressed batch."""
        producer = confluent_kafka.Producer({
            "bootstrap.servers": self.cluster.addresses("kafka"), "compression.type": "zstd", "linger.ms": 30_000,
            "message.max.bytes": 60_000_000, "batch.size": 60_000_000, "enable.idempotence": True})
        producer.list_topics(self.topic, PATIENCE)
        errors = []
        for value in values:
            producer.produce(self.topic, value, partition=0, on_delivery=lambda error, _: errors.append(error))
        producer.flush(PATIENCE)
        self.assertEqual(errors, [None] * len(values))

    def fetch(self, offset, **fields):
        return self.log.Fetch(log_pb2.FetchRequest(topic=self.topic, offset=offset, **fields), timeout=PATIENCE).records

    def consume(self, **fields):
        request = log_pb2.ConsumeRequest(partitions=[log_pb2.ConsumePartition(topic=self.topic)],
                                         stop_at_current_end=True, **fields)
        return (record for response in self.log.Consume(request, timeout=PATIENCE) for record in response.records)

    def test_a_header_name_that_is_not_utf8_keeps_its_bytes(self):
        self.do("produce", self.topic, "--header", "caf\udce9=1", "--header", "th\u00e9=2", "--value", "odd")
        expected = [("caf\ufffd", b"caf\xe9"), ("th\u00e9", b"")]
        (record,) = self.fetch(0)
        self.assertEqual([(header.key, header.raw_key) for header in record.headers], expected)
        self.log.Produce(log_pb2.ProduceRequest(topic=self.topic, records=[record]), timeout=PATIENCE)
        self.assertEqual([one.headers for one in self.consume()], [record.headers] * 2)

    def test_a_record_beyond_a_message_goes_to_those_who_ask_for_it(self):
        sizes = [5, 34_000_000, 6]
        self.write(*(b"x" * size for size in sizes))
        self.assertEqual([len(record.value) for record in self.consume(max_record_bytes=ANY_SIZE)], sizes)
        self.assertEqual([len(record.value) for record in self.fetch(1, max_record_bytes=ANY_SIZE)], sizes[1:2])

        # Others get the records around it, and an error that names it.
        self.assertEqual([record.offset for offset in (0, 2) for record in self.fetch(offset)], [0, 2])
        records = self.consume()
        self.assertEqual(next(records).offset, 0)
        for read in (lambda: next(records), lambda: self.fetch(1)):
            with self.assertRaisesRegex(grpc.RpcError, "offset 1 has 34000000 bytes.*raise max_record_bytes"):
                read()
        with self.assertRaisesRegex(grpc.RpcError, "max_record_bytes is -1"):
            self.fetch(0, max_record_bytes=-1)
