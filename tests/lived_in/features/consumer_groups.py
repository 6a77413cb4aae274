"""Groups of every kind keep reading plain and transactional records. Each procedure meets a member that restarts."""

import functools
import re

from tests.fixture.local_cluster import wait_until
from tests.lived_in.client_thread import PATIENCE, ClientThread
from tests.lived_in.comparison import Receipts
from tests.lived_in.feature import Feature, expect_no_findings
from tests.lived_in.features.orders import ORDERS
from tests.lived_in.features.transfers import DEBITS
from tests.lived_in.history import Record
from tests.lived_in.members import KafkaMember, PythonMember

TOPICS = [ORDERS, DEBITS]
PATTERN = [r"^shop\.(orders|debits)$"]
COOPERATIVE = {"partition.assignment.strategy": "cooperative-sticky"}
NEW_PROTOCOL = {"group.protocol": "consumer"}
# The members of each group: their class, their subscription and their settings.
GROUPS = {
    "shop.classic": [(KafkaMember, TOPICS, {}), (KafkaMember, PATTERN, {"client.rack": "rack-3"})],
    "shop.static": [(KafkaMember, TOPICS, {**COOPERATIVE, "group.instance.id": "only"})],
    "shop.grpc": [(PythonMember, re.compile(PATTERN[0]), {})],
    "shop.mixed": [(KafkaMember, PATTERN, NEW_PROTOCOL), (PythonMember, TOPICS, {"incremental": True}),
                   (KafkaMember, TOPICS, COOPERATIVE)],
}


class ConsumerGroups(Feature):
    def build(self) -> None:
        self._receipts = {group: Receipts() for group in GROUPS}
        self._first_members = []
        for group, members in GROUPS.items():
            threads = [ClientThread(f"{group}-{number}", functools.partial(self._connect, group, number), kind.read)
                       for number, (kind, _, _) in enumerate(members)]
            self.cluster.consumers += threads
            self._first_members.append(threads[0])

    def _connect(self, group: str, number: int) -> KafkaMember | PythonMember:
        kind, topics, settings = GROUPS[group][number]
        return kind(self._receipts[group], self.cluster.connection(), f"{group}-{number}", group, topics, settings)

    def before_procedure(self) -> None:
        for thread in self._first_members:
            thread.request_reconnect()

    def on_positions_kept(self) -> None:
        for receipts in self._receipts.values():
            receipts.keep_commits()

    def on_records_lost(self) -> None:
        for receipts in self._receipts.values():
            receipts.forget_commits()

    def check(self, stored: list[Record]) -> None:
        stored = [record for record in stored if record.topic in TOPICS]
        for group, receipts in self._receipts.items():
            try:
                wait_until(functools.partial(receipts.has_all, stored), PATIENCE, f"{group} to read all records")
            finally:
                expect_no_findings(receipts.compare(self.cluster.history, stored), group)
