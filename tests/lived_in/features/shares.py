"""Shares: a group and a transactional id still count for their user, and the operator would find them."""

import jangada

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

TOPIC, NAME = "shop.tenant", "shop.tenant-job"


class Shares(Feature):
    _principal: str | None = None

    def build(self) -> None:
        if self.cluster.security is None:
            return
        self.cluster.create_topic(TOPIC, 1)
        tenant = self.cluster.user("tenant")
        self.cluster.allow(tenant, "--producer", "--consumer", "--topic", TOPIC, "--group", NAME,
                           "--transactional-id", NAME)
        with self.cluster.connection(tenant).python() as client:
            client.commit(NAME, TOPIC, {0: 0})
            with jangada.Producer(client, transactional_id=NAME) as producer, producer.transaction():
                pass
        self._principal = tenant.principal

    def check(self, stored: list[Record]) -> None:
        if self._principal is not None:
            found = self.cluster.json("user", "clean", self._principal, "--dry-run")
            expect_equal((found["groups"], found["transactional_ids"]), (1, 1), f"what {self._principal} holds")

    def on_records_lost(self) -> None:
        self._principal = None
