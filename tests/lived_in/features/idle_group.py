"""A group without members keeps its offsets, also one that a trim has passed."""

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

ARCHIVE, GROUP = "shop.archive", "shop.idle"
OFFSETS = {0: 3, 1: 15, 2: 20}


class IdleGroup(Feature):
    def build(self) -> None:
        self.cluster.create_topic(ARCHIVE, len(OFFSETS))
        self.cluster.fill(ARCHIVE, 20)
        with self.cluster.connection().python() as client:
            client.commit(GROUP, ARCHIVE, OFFSETS)
        self.cluster.trim(ARCHIVE, 10)

    def check(self, stored: list[Record]) -> None:
        expect_equal(self.cluster.committed(GROUP), {(ARCHIVE, one): offset for one, offset in OFFSETS.items()}, GROUP)
