"""The backup in the console, in headless Chromium: its state, its age and a node's problem."""

import contextlib
import unittest

from tests.fixture.local_cluster import Cluster
from tests.fixture.s3_stand_in import StandIn
from tests.server.console.browser import Browser
from tests.server.console.console_client import Client, encoded


class BackupConsoleTest(unittest.TestCase):
    def test_the_backup_begins_and_then_its_uploads_fail(self) -> None:
        bucket = self.enterContext(StandIn())
        settings = ["shards=1", "object_storage.interval_ms=100", *bucket.for_nodes("logs").settings]
        cluster = self.enterContext(Cluster(nodes=1, settings=settings))
        api = Client(cluster.port("http"))
        page = self.enterContext(contextlib.closing(Browser()))
        page.driver.get(f"http://{cluster.address(1, 'http')}/")
        page.press("Backup")
        page.expect(".causes li", "not begun")
        page.expect(".bar", f"s3://{bucket.name}/logs")

        api.call("Admin/CreateTopic", name="orders", partitions=2)
        page.expect(".causes li", "s old: it has all that was acknowledged before")
        page.expect(".causes li", "2 partitions, as generation 0")

        bucket.set_faults(shares={"denied": 1})
        api.call("Log/Produce", topic="orders", partition=0, records=[{"value": encoded("late")}])
        page.expect("td[data-title=Problem]", "AccessDenied")
        page.expect(".causes .warning", "running")
        page.assert_fits_a_phone()
        self.assertEqual(page.errors(), [])
