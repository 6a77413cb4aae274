"""A compacted topic in the console, in headless Chromium: it gets its policy, is compacted, and is read."""

import contextlib
import unittest

from tests.fixture.local_cluster import Cluster
from tests.server.console.browser import Browser
from tests.server.console.console_client import Client, encoded

OFFSETS = ".record > summary > :nth-child(2)"
UPDATES = 20_000  # of one key, in each of two holes


class CompactionConsoleTest(unittest.TestCase):
    def test_a_topic_is_compacted_and_then_read_in_both_directions(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, settings=["shards=1"]))
        api = Client(cluster.port("http"))
        api.call("Admin/CreateTopic", name="state")
        for key, count in (("first", 1), ("middle", UPDATES), ("last", UPDATES)):
            for start in range(0, count, 5000):
                records = [{"key": encoded(key), "value": encoded("v")}] * min(5000, count - start)
                api.call("Log/Produce", topic="state", partition=0, records=records)
        page = self.enterContext(contextlib.closing(Browser()))
        topic = f"http://{cluster.address(1, 'http')}/#/topics/state"

        page.driver.get(f"{topic}/settings")
        page.press("Change cleanup.policy")
        page.fill("Value", "compact")
        page.press("Save")
        page.expect("dialog", f"would keep only the last of its {2 * UPDATES + 1:,} records for each key")
        page.fill("Type the topic's name to confirm", "state")
        page.press("Delete records")
        page.expect("#toast", "cleanup.policy is now compact")

        page.press("Compaction")
        page.press("Compact now")
        page.press("Compact")
        page.expect("td", f"{2 * UPDATES - 2:,} records removed")
        page.assert_fits_a_phone()

        left = ["0", str(UPDATES), str(2 * UPDATES)]
        page.press("Records")
        page.expect_all(OFFSETS, left[::-1])
        page.choose("From", "An offset")
        page.fill("Offset", "1")
        page.press("Show")
        page.expect_all(OFFSETS, left[1:])
        self.assertEqual(page.errors(), [])
