"""A topic's compression.type on real nodes. tests/server/partition/compression_test.cc has the rules for each codec."""

from tests.fixture.local_cluster import Cluster
from tests.integration.cluster_case import ClusterCase, new_cluster
from tests.mirror.mirroring import Mirror, write_properties

LINES = (b"x" * 999 + b"\n") * 200


class TopicCompressionTest(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(new_cluster(1, "shards=1", "transactions.partitions=1"))

    def stored_bytes(self, topic: str) -> float:
        """Readers get the batches as they are stored."""
        before = self.cluster.metric("jangada_fetched_bytes_total")
        self.assertEqual(self.do("consume", topic), LINES.decode())
        return self.cluster.metric("jangada_fetched_bytes_total") - before

    def test_plain_batches_are_stored_in_the_codec_that_the_topic_names(self) -> None:
        for codec in ("zstd", "gzip", "lz4", "snappy"):
            with self.subTest(codec):
                self.do("topic", "create", codec, "--set", f"compression.type={codec}")
                self.do("produce", codec, "--compression", "none", data=LINES)
                self.assertIn(self.stored_bytes(codec), range(1, len(LINES) // 4))

    def test_mirrored_batches_stay_plain(self) -> None:
        source = self.enterContext(Cluster(nodes=1, settings=["shards=1", "groups.partitions=1"]))
        lines = source.folder / "lines"
        lines.write_bytes(LINES)
        source.run("produce", "orders", str(lines), "--create", "--compression", "none")
        source.run("topic", "alter", "orders", "--set", "compression.type=zstd")
        properties = write_properties(source.folder / "source.properties", source.addresses("kafka"))
        with Mirror(self.cluster, properties, "orders") as mirror:
            mirror.await_ends({("orders", 0): 200})
        self.assertEqual(self.json("topic", "describe", "orders")["configs"]["compression.type"], "zstd")
        self.assertGreater(self.stored_bytes("orders"), len(LINES))
