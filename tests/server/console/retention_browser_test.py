"""A reset of a topic's retention in the console, in headless Chromium."""

import contextlib
import unittest

from tests.fixture.local_cluster import Cluster
from tests.server.console.browser import Browser
from tests.server.console.console_client import Client, encoded


class RetentionConsoleTest(unittest.TestCase):
    def test_the_question_before_a_reset_goes_by_the_clusters_default(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, settings=["shards=1", "topics.default_retention_ms=7"]))
        api = Client(cluster.port("http"))
        api.call("Admin/CreateTopic", name="kept", configs={"retention.ms": "-1"})
        api.call("Log/Produce", topic="kept", partition=0, records=[{"value": encoded("v")}] * 3)
        page = self.enterContext(contextlib.closing(Browser()))

        page.driver.get(f"http://{cluster.address(1, 'http')}/#/topics/kept/settings")
        page.press("Change retention.ms")
        page.fill("Value", "")
        page.press("Save")
        page.expect("dialog", "only the last 7ms, and delete about 3 of its 3 records")
        page.fill("Type the topic's name to confirm", "kept")
        page.press("Delete records")
        page.expect("#toast", "retention.ms is now at its default")
        self.assertEqual(api.call("Admin/DescribeTopics", names=["kept"])["topics"][0]["configs"],
                         {"retention.ms": "7"})
