"""A topic was purged and created again. Neither its old records nor its old offsets count for the new one."""

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

REUSED, GROUP = "shop.reused", "shop.reused-readers"


class ReusedName(Feature):
    def build(self) -> None:
        cluster = self.cluster
        cluster.create_topic(REUSED, 2)
        cluster.fill(REUSED, 20)
        cluster.do("group", "reset-offsets", GROUP, REUSED, "--to", "end")
        cluster.do("topic", "delete", REUSED, "--purge")
        cluster.history.forget(REUSED)
        cluster.create_topic(REUSED, 2)
        cluster.fill(REUSED, 30)
        cluster.do("group", "reset-offsets", GROUP, REUSED, "--partition", "0", "--to", "5")

    def check(self, stored: list[Record]) -> None:
        expect_equal(self.cluster.committed(GROUP), {(REUSED, 0): 5}, GROUP)
