"""The console's figures claim no more than is known, in headless Chromium."""

import contextlib
import unittest

from tests.fixture.local_cluster import Cluster
from tests.server.console.browser import Browser
from tests.server.console.console_client import Client


class FiguresTest(unittest.TestCase):
    def test_counts_that_include_markers_are_called_offsets(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, settings=["transactions.partitions=1"]))
        cluster.run("produce", "orders", "--create", "--value", "one", "--transaction", "--timeout", "50")
        page = self.enterContext(contextlib.closing(Browser()))
        for view in ("topics", "topics/orders/partitions"):
            page.driver.get(f"http://{cluster.address(1, 'http')}/#/{view}")
            page.expect("th", "End offset" if "/" in view else "Size")
            self.assertNotIn("Records", " ".join(page.texts("th, figcaption")))
            page.expect("th", "Offsets")
        page.expect("main", "2 offsets")

    def test_the_total_lag_never_lacks_the_groups_of_a_lost_coordinator(self) -> None:
        cluster = self.enterContext(Cluster(settings=["groups.partitions=3"]))
        cluster.run("topic", "create", "orders", "--assignment", "1", "--timeout", "50")
        cluster.run("produce", "orders", "--value", "unread", "--timeout", "50")
        api = Client(cluster.port("http"))
        for group in "abcdef":
            cluster.run("group", "reset-offsets", group, "orders", "--to", "beginning", "--yes", "--timeout", "50")
        page = self.enterContext(contextlib.closing(Browser()))
        page.driver.get(f"http://{cluster.address(1, 'http')}/")
        whole = "Lag of all groups 6 records"
        page.expect("figure", whole)

        def other_coordinators() -> set[int]:
            return {group["coordinator_node_id"] for group in api.call("ConsumerGroup/ListGroups")["groups"]} - {1}
        lost = min(page.until(other_coordinators, "a coordinator on another node"))
        cluster.kill(lost)
        page.expect(".causes", f"node {lost} has been down")

        def is_whole_again() -> bool:
            shown = " ".join(page.texts("figure"))
            self.assertRegex(shown, f"{whole}|Lag, as far as known (\N{EN DASH}|6 records)")
            return whole in shown
        page.until(is_whole_again, "the new coordinator's measurement")
