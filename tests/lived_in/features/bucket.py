"""With a bucket: the backup keeps up and is sound, and a topic that is written all the time leaves the disks."""

from tests.fixture.backups import await_backup, await_upload, tiered
from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

CLICKS = "shop.clicks"


class Backup(Feature):
    def build(self) -> None:
        if not self.cluster.bucket_settings:
            return
        self.cluster.create_topic(CLICKS, 1, *tiered(local_retention_ms=2000))
        self.cluster.fill(CLICKS, 20)
        self.cluster.keep_producing("kafka", CLICKS, lambda producer: producer.send(CLICKS, 0, None, b"click"))

    def check(self, stored: list[Record]) -> None:
        if not self.cluster.bucket_settings:
            return
        await_upload(self.cluster.json)
        await_backup(self.cluster.json, lambda status: any(node["tiered_partitions"] for node in status["nodes"]),
                     "records to leave the disks")
        expect_equal(self.cluster.json("bucket", "verify")["faults"], [], "the faults of the backup")
