"""A mirrored topic in the console, in headless Chromium: it follows, stops, and is promoted."""

import contextlib
import unittest

from tests.fixture.local_cluster import Cluster
from tests.mirror.mirroring import Mirror, write_properties
from tests.server.console.browser import Browser


class MirrorConsoleTest(unittest.TestCase):
    def test_a_mirror_shows_its_lag_and_why_it_has_stopped(self) -> None:
        source, target = (self.enterContext(Cluster(nodes=1, settings=["shards=1"])) for _ in range(2))
        source.run("produce", "orders", "--create", "--value", "one", "--value", "two")
        properties = write_properties(source.folder / "source.properties", source.addresses("kafka"))
        mirror = self.enterContext(Mirror(target, properties, "orders"))
        mirror.await_ends({("orders", 0): 2})
        page = self.enterContext(contextlib.closing(Browser()))

        page.driver.get(f"http://{target.address(1, 'http')}/#/topics/orders")
        page.press("Mirror")
        page.expect(".bar", "0 records and")
        page.expect("td", "mirroring")
        self.assertNotIn("Produce record", page.texts("button"))
        page.assert_fits_a_phone()

        source.run("topic", "delete", "orders", "--purge", "--yes")
        page.expect("td", mirror.await_stop("orders"))
        target.run("mirror", "promote", "--source-lost", "--topics", "orders", "--yes")
        page.expect(".bar", "This topic was promoted")
        page.expect("button", "Produce record")
        self.assertEqual(page.errors(), [])
