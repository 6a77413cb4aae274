"""Users and ACLs: each node knows them, and a closed cluster enforces them."""

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

ALLOWED, DENIED = "shop.archive", "shop.orders"


class Access(Feature):
    def build(self) -> None:
        self._auditor = self.cluster.user("auditor")
        self.cluster.allow(self._auditor, "--topic", "shop.", "--prefixed", "--operation", "read")
        self.cluster.do("acl", "deny", "auditor", "--topic", DENIED, "--operation", "all")
        self._acls = self._listed()

    def _listed(self, node: int | None = None) -> list[dict[str, str]]:
        return [one for one in self.cluster.json("acl", "list", node=node)["acls"]
                if one["principal"] == self._auditor.principal]

    def check(self, stored: list[Record]) -> None:
        for node in self.cluster.members:
            expect_equal(self._listed(node), self._acls, f"the auditor's ACLs at node {node}")
            if self.cluster.security is not None:
                codes = [self.cluster.run_as(self._auditor, "offsets", topic, "--timeout", "60", node=node).returncode
                         for topic in (ALLOWED, DENIED)]
                expect_equal(codes, [0, 5], f"the exit codes of an allowed and a denied request at node {node}")
