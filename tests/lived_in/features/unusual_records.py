"""Batches of every codec, with null, empty and non-UTF-8 keys and values, and a large value that compresses well."""

import contextlib
import itertools

from tests.lived_in.feature import Feature

UNUSUAL = "shop.unusual"
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
BYTES = (None, b"", b"\xff\x00\xfe")


class UnusualRecords(Feature):
    def build(self) -> None:
        self.cluster.create_topic(UNUSUAL, 1, "compression.type=lz4")  # for the batch that arrives uncompressed
        for codec in CODECS:
            producer = self.cluster.producer("kafka", f"shop.{codec}",
                                             settings={"compression.type": codec, "linger.ms": 1000})
            with contextlib.closing(producer):
                for key, value in [*itertools.product(BYTES, BYTES), (b"large", bytes(100_000))]:
                    producer.send(UNUSUAL, 0, key, value)
                producer.flush()
