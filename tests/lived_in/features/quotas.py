"""Quotas: all clients of the application are accounted, and a greedy one is throttled."""

import contextlib

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

UPLOADS, GREEDY = "shop.uploads", "shop.greedy"
BYTES_PER_SECOND = 10_000


class Quotas(Feature):
    def build(self) -> None:
        self.cluster.create_topic(UPLOADS, 1)
        self.cluster.do("quota", "set", "--default-client", "--produce", "100MB", "--fetch", "100MB")
        self.cluster.do("quota", "set", "--for-client", GREEDY, "--produce", str(BYTES_PER_SECOND))
        self._quotas = self.cluster.json("quota", "list")

    def after_procedure(self) -> None:
        """A client may use one second's quota at once, so this record leaves it in debt."""
        pauses = []
        producer = self.cluster.producer("kafka", GREEDY, settings={"throttle_cb": pauses.append})
        with contextlib.closing(producer):
            producer.send(UPLOADS, 0, None, bytes(BYTES_PER_SECOND * 3 // 2))
            producer.flush()
        expect_equal(any(pause.throttle_time > 0 for pause in pauses), True, f"{GREEDY} is throttled")

    def check(self, stored: list[Record]) -> None:
        for node in self.cluster.members:
            expect_equal(self.cluster.json("quota", "list", node=node), self._quotas, f"the quotas at node {node}")
