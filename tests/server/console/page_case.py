"""The node of queue_case.py with a browser, in which a user with all rights is signed in."""

import contextlib

from tests.fixture.closed_cluster import Identity
from tests.server.console.browser import Browser
from tests.server.console.queue_case import QueueCase


class PageCase(QueueCase):
    page: Browser
    operator: Identity

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.operator = cls.user("operator", "--cluster", "--topic", "*", "--group", "*", "--operation", "all")
        cls.page = cls.enterClassContext(contextlib.closing(Browser()))

    def tearDown(self) -> None:
        self.assertEqual(self.page.errors(), [])

    def open(self, view: str, who: Identity | None = None) -> None:
        """Loads the page anew."""
        who, address = who or self.operator, self.cluster.address(1, "http")
        assert who.password_file is not None
        self.page.driver.get(f"http://{who.name}:{who.password_file.read_text()}@{address}/icon.svg")
        self.page.driver.get(f"http://{address}/#/{view}")
        self.page.expect_all("#user", [who.name])
