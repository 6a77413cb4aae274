"""One topic is trimmed in the middle of a compressed batch, and one is empty again."""

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

TRIMMED, EMPTIED = "shop.trimmed", "shop.emptied"
RECORDS = 100
STARTS = {TRIMMED: 33, EMPTIED: RECORDS}


class Trimming(Feature):
    def build(self) -> None:
        for topic, start in STARTS.items():
            self.cluster.create_topic(topic, 1)
            self.cluster.fill(topic, RECORDS, settings={"compression.type": "zstd", "linger.ms": 1000})
            self.cluster.trim(topic, start)

    def check(self, stored: list[Record]) -> None:
        for topic in STARTS:
            (found,) = self.cluster.json("offsets", topic)["partitions"]
            expect_equal((found["earliest"], found["latest"]), (self.cluster.history.topics[topic].start, RECORDS),
                         f"the offsets of {topic}")
