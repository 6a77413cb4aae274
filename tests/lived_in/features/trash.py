"""A topic lies in the trash during each procedure. It is undeleted for the comparison, with its group's offsets."""

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

TRASHED, GROUP = "shop.trashed", "shop.trash-readers"
OFFSET = 7


class Trash(Feature):
    may_be_purged = False  # a procedure sets it where the manual says so

    def build(self) -> None:
        self.cluster.create_topic(TRASHED, 2)
        self.cluster.fill(TRASHED, 20, "python")
        self.cluster.do("group", "reset-offsets", GROUP, TRASHED, "--to", str(OFFSET))

    def before_procedure(self) -> None:
        self.cluster.do("topic", "delete", TRASHED)

    def after_procedure(self) -> None:
        if self.may_be_purged and all(one["topic"] != TRASHED for one in self.cluster.json("topic", "trash")["topics"]):
            self.cluster.history.forget(TRASHED)
            self.build()
        else:
            self.cluster.do("topic", "undelete", TRASHED)
            self.cluster.await_topic(TRASHED)
        self.may_be_purged = False

    def check(self, stored: list[Record]) -> None:
        expect_equal(self.cluster.committed(GROUP), {(TRASHED, 0): OFFSET, (TRASHED, 1): OFFSET}, GROUP)
