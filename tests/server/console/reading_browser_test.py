"""The Records tab in headless Chromium, on three real nodes, while the topic and the nodes change under it."""

import contextlib
import json
import subprocess
import unittest
from collections.abc import Iterable
from typing import Any

from tests.fixture.local_cluster import Cluster, wait_until
from tests.server.console.browser import Browser, Keys
from tests.server.console.console_client import Client, encoded

OFFSETS = ".record > summary > :nth-child(2)"
VALUES = ".record > summary > :nth-child(5)"
SUMMARY = ".below [role=status]"
FOLLOWING = "form [aria-pressed=true]"
# Between the page and its node: while `line` is "slow" a fetch of records waits, and while it is "broken" it fails.
# "throttled" answers one fetch as a node does when the reader is far over its quota. "slow offsets" holds ListOffsets.
LINE = """
    const send = fetch;
    Object.assign(window, {line: arguments[0], waiting: 0});
    window.fetch = async (url, options) => {
        if (!url.pathname.endsWith(line === "slow offsets" ? "/ListOffsets" : "/Fetch")) return send(url, options);
        waiting++;
        while (line.startsWith("slow")) await new Promise((resolve) => setTimeout(resolve, 20));
        waiting--;
        if (line === "broken") throw new TypeError("Failed to fetch");
        const answer = await send(url, options);
        if (line !== "throttled") return answer;
        line = "";
        const nothing = {records: [], next_offset: String(JSON.parse(options.body).offset), throttle_time_ms: 100};
        return Response.json({...await answer.json(), ...nothing});
    };"""


class ReadingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        settings = ["groups.partitions=1", "transactions.partitions=1", "shards=1"]
        cls.cluster = cls.enterClassContext(Cluster(settings=settings))
        cls.api = Client(cls.cluster.port("http"))
        cls.page = cls.enterClassContext(contextlib.closing(Browser()))

    def tearDown(self) -> None:
        self.assertEqual(self.page.errors(), [])
        self.page.assert_fits_a_phone()

    def topic(self, name: str, values: Iterable[Any] = (), nodes: Iterable[int] = (1,)) -> None:
        """It has a partition on each of `nodes`, and the values in the first."""
        self.api.call("Admin/CreateTopic", name=name, assignment=[{"node_ids": [node]} for node in nodes],
                      configs={"retention.ms": "-1"})
        self.produce(name, values)

    def produce(self, topic: str, values: Iterable[Any], partition: int = 0, **fields: Any) -> None:
        if records := [{"value": encoded(value if isinstance(value, bytes) else str(value)), **fields}
                       for value in values]:
            self.api.call("Log/Produce", topic=topic, partition=partition, records=records, timeout_ms=25_000)

    def long_topic(self, name: str) -> None:
        """The values 0 to 299, in batches so large that the page does not fetch them all for its first page."""
        self.topic(name)
        for first in range(0, 300, 50):
            self.produce(name, range(first, first + 50), key=encoded("k" * 2000))

    def open(self, view: str, node: int = 1, line: str = "") -> None:
        self.page.driver.get("about:blank")
        self.page.driver.get(f"http://{self.cluster.address(node, 'http')}/#/nothing")
        self.page.expect_all("h1", ["No such page"])
        self.page.script(LINE, line)
        self.page.script("location.hash = arguments[0]", f"#/topics/{view}")

    def set_line(self, state: str) -> None:
        self.page.script("line = arguments[0]", state)

    def await_slow_fetch(self) -> None:
        self.page.until(lambda: self.page.script("return waiting"), "a fetch")

    def expect(self, values: Iterable[Any]) -> None:
        self.page.expect_all(VALUES, [str(value) for value in values])

    def follow(self, values: Iterable[Any]) -> None:
        self.page.press("Follow")
        self.expect(values)

    def trim(self, topic: str, before: int) -> None:
        self.cluster.run("topic", "trim", topic, "--partition", "0", "--before", str(before), "--yes")

    def test_reading_goes_on_behind_a_trim_in_both_directions(self) -> None:
        page = self.page
        self.long_topic("trimmed")
        for query, before, values in (("from=start", 100, range(100, 150)), ("from=end", 295, range(299, 294, -1))):
            self.open(f"trimmed/records?{query}", line="slow")
            self.await_slow_fetch()
            self.trim("trimmed", before)
            self.set_line("")
            self.expect(values)
            page.expect("p.warning", "Records of partition 0 were deleted before they could be read.")
        self.open("trimmed/records?from=offset&offset=7")
        self.expect(range(295, 300))
        page.expect("p.warning", "were deleted before they could be read")

    def test_after_a_failure_reading_goes_on_where_it_stopped(self) -> None:
        page = self.page
        self.long_topic("broken")
        self.open("broken/records?from=start")
        self.expect(range(50))
        self.set_line("broken")
        page.press("More")
        page.expect(SUMMARY, "Reading has stopped.")
        self.set_line("")
        page.press("Try again")
        self.expect(range(100))
        page.expect_all("main .error:not(:empty)", [])

    def test_reading_goes_on_after_the_pause_of_a_quota(self) -> None:
        self.topic("throttled", "ab")
        self.open("throttled", line="throttled")
        self.expect("ba")

    def test_more_does_not_continue_in_another_topic_of_the_same_name(self) -> None:
        page = self.page
        self.long_topic("twice")
        self.open("twice/records?from=start")
        self.expect(range(50))
        page.script("Object.defineProperty(document, 'hidden', {value: true})")  # no refresh notices the change
        self.set_line("slow")
        page.press("More")
        self.api.call("Admin/DeleteTopic", name="twice")
        self.topic("twice", ["new"] * 100)
        self.set_line("")
        page.expect("main .error", "The topic has been deleted.")
        self.expect(range(50))

    def test_the_old_records_of_a_partition_that_returns_do_not_replace_the_newest(self) -> None:
        page = self.page
        self.topic("returns", nodes=(1, 3))
        self.produce("returns", ["old"] * 60, partition=1, timestamp_ms=1000)
        self.produce("returns", ["new"])
        self.cluster.kill(3)
        self.addCleanup(self.cluster.start, 3)
        self.open("returns")
        self.follow(["new"])
        page.expect("main .error", "without a leader are left out: 1.")
        self.produce("returns", ["newer"])
        self.expect(["newer", "new"])
        self.cluster.start(3)
        self.expect(["newer", "new"] + ["old"] * 48)
        self.produce("returns", ["newest"], partition=1)
        self.expect(["newest", "newer", "new"] + ["old"] * 48)

    def test_a_leader_that_dies_during_the_first_read_does_not_hold_up_the_other_partitions(self) -> None:
        self.topic("orphaned", ["alive"], nodes=(1, 3))
        self.produce("orphaned", ["back"], partition=1)
        self.open("orphaned", line="slow")
        self.await_slow_fetch()
        self.cluster.kill(3)
        self.addCleanup(self.cluster.start, 3)
        self.set_line("")
        self.expect(["alive"])
        self.page.expect_all("main .error:not(:empty)", ["Partitions without a leader are left out: 1."])
        self.page.expect_all(SUMMARY, ["1 record, newest first."])

    def test_a_leader_that_dies_while_a_time_is_looked_up_does_not_hold_up_the_other_partitions(self) -> None:
        self.topic("timeless", ["alive"], nodes=(1, 3))
        self.open("timeless/records?from=time&time=1000", line="slow offsets")
        self.await_slow_fetch()
        self.cluster.kill(3)
        self.addCleanup(self.cluster.start, 3)
        self.set_line("")
        self.expect(["alive"])
        self.page.expect_all("main .error:not(:empty)", ["Partitions without a leader are left out: 1."])

    def test_follow_takes_up_a_partition_whose_leader_died_during_its_first_read(self) -> None:
        self.topic("resumed", ["alive"], nodes=(1, 3))
        self.produce("resumed", ["back"], partition=1)
        self.open("resumed")
        self.expect(["back", "alive"])
        self.set_line("slow")
        self.page.press("Follow")
        self.await_slow_fetch()
        self.cluster.kill(3)
        self.addCleanup(self.cluster.start, 3)
        self.set_line("")
        self.expect(["alive"])
        self.cluster.start(3)
        self.expect(["back", "alive"])
        self.page.expect_all("main .error:not(:empty)", [])

    def test_follow_turns_to_a_new_topic_of_the_same_name(self) -> None:
        self.topic("again", "abc")
        self.open("again")
        self.follow("cba")
        self.api.call("Admin/DeleteTopic", name="again")
        self.topic("again", "x")
        self.expect("x")
        self.page.expect("p.warning", "The topic was deleted, and another one has its name now.")
        self.produce("again", "y")
        self.expect("yx")

    def test_follow_says_that_it_pauses_while_a_record_is_unfolded(self) -> None:
        page = self.page
        self.topic("unfolded", "a")
        self.open("unfolded")
        self.follow("a")
        page.find("//summary").send_keys(Keys.ENTER)
        page.expect("form", "Paused while a record is unfolded")
        page.assert_fits_a_phone()
        self.produce("unfolded", "b")
        page.type(Keys.ENTER)
        self.expect("ba")
        self.assertNotIn("Paused", page.texts("form")[0])

    def test_follow_that_is_pressed_while_the_node_is_down_begins_when_it_returns(self) -> None:
        page = self.page
        self.topic("down", "a")
        self.open("down", node=3)
        self.expect("a")
        self.cluster.kill(3)
        self.addCleanup(self.cluster.start, 3)
        page.press("Follow")
        page.expect("form", "Paused until reading works again")
        self.produce("down", "b")
        self.cluster.start(3)
        self.expect("ba")
        page.expect_all("form [role=status]", [""])
        self.assertEqual(page.texts(FOLLOWING), ["Follow"])

    def test_more_reads_on_below_what_follow_has_listed_or_skipped(self) -> None:
        page = self.page
        self.topic("busy", range(60))
        self.open("busy")
        self.follow(range(59, 9, -1))
        self.set_line("slow")
        self.produce("busy", [60])
        self.await_slow_fetch()
        page.press("More")
        self.set_line("")
        self.expect(range(60, -1, -1))
        self.assertEqual(page.texts(FOLLOWING), [])
        self.follow(range(60, 10, -1))
        self.produce("busy", range(61, 141))
        self.expect(range(140, 90, -1))
        page.expect("p.warning", "Follow has dropped or skipped older records")
        page.press("More")
        self.expect(range(140, 40, -1))

    def test_a_search_counts_the_matches_that_the_list_has_dropped(self) -> None:
        page = self.page
        self.topic("many", (f"match {n}" for n in range(572)))
        self.open("many/records?from=start&search=match")
        for found in range(50, 572, 50):
            page.expect(SUMMARY, f"Searched {found}.")
            page.press("Search further")
        page.expect_all(SUMMARY, ["572 records, oldest first. The list keeps 500, and has dropped the first 72. "
                                  "Searched 572. There are no more."])
        self.assertEqual(page.texts(VALUES), [f"match {n}" for n in range(72, 572)])

    def test_a_search_that_pauses_says_how_much_is_left(self) -> None:
        page = self.page
        self.topic("hay")
        for _ in range(10):
            self.produce("hay", [""] * 10_000)
        self.produce("hay", ["needle"])
        self.open("hay/records?from=start&search=needle")
        page.expect_all(SUMMARY, ["No records found so far. Searched 100,000. Paused with up to 1 left to search."])
        page.press("Search further")
        self.expect(["needle"])

    def test_a_search_in_a_wide_topic_says_that_it_has_read_one_partition(self) -> None:
        self.topic("wide", nodes=[1] * 260)
        self.addCleanup(self.api.call, "Admin/DeleteTopic", name="wide")
        self.produce("wide", ["hay"])
        self.open("wide/records?search=needle")
        self.page.expect_all(SUMMARY, ["No records found. Searched 1. Only partition 0 of the 260 was read."])

    def test_a_search_in_json_does_not_depend_on_blanks(self) -> None:
        order = {"id": "a-17", "state": "PAID", "to": ["Ana Lima"]}
        forms = [json.dumps(order, separators=(",", ":")), json.dumps(order), json.dumps(order, indent=2)]
        self.topic("json", [*forms, '{"id": "a-1 7", "state": "UNPAID", "to": ["AnaLima"]}'])
        self.open("json/records?from=start")
        for text in ('"state": "PAID"', '"state":"PAID"', " a-17 ", '"paid" ,"to":["', "Ana Lima"):
            self.page.fill("Search", text)
            self.page.press("Show")
            self.page.expect_all(OFFSETS, ["0", "1", "2"])

    def test_aborted_records_and_those_that_are_held_back_are_marked(self) -> None:
        self.topic("paid", ["plain"])
        produce = ["produce", "paid", "--transaction", "--timeout", "300"]
        self.cluster.run(*produce, "--value", "committed")
        producer = self.enterContext(subprocess.Popen(
            [*self.cluster.command(), *produce, "--transactional-id", "till"], stdin=subprocess.PIPE, bufsize=0))
        self.addCleanup(producer.kill)
        assert producer.stdin
        producer.stdin.write(b"doomed\n")
        wait_until(lambda: self.api.call("Admin/DescribePartitions", topics=["paid"])["partitions"][0]["high_watermark"]
                   == "4", 60, "the record of the open transaction", 0.1)
        self.produce("paid", ["after"])
        self.open("paid/records?isolation=uncommitted")
        self.follow(["held back after", "held back doomed", "committed", "plain"])
        self.api.call("Transactions/Abort", transactional_id="till")
        self.expect(["after", "aborted doomed", "committed", "plain"])
        self.open("paid/records?isolation=uncommitted&from=start")
        self.expect(["plain", "committed", "aborted doomed", "after"])

    def test_an_address_with_a_time_that_occurs_twice_shows_the_same_records(self) -> None:
        second_half_past_one = 1_730_615_400_000  # on 2024-11-03 in New York
        self.topic("autumn")
        for value, later_ms in (("summer time", -3_600_000), ("too early", 100), ("winter time", 500)):
            self.produce("autumn", [value], timestamp_ms=second_half_past_one + later_ms)
        self.page.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "America/New_York"})
        self.addCleanup(self.page.driver.execute_cdp_cmd, "Emulation.setTimezoneOverride", {"timezoneId": ""})
        self.open(f"autumn/records?from=time&time={second_half_past_one + 500}")
        self.expect(["winter time"])
        self.page.press("Show")
        self.expect(["winter time"])
        self.assertIn(f"time={second_half_past_one + 500}", self.page.driver.current_url)

    def test_an_address_with_a_partition_that_does_not_exist_shows_no_other(self) -> None:
        self.topic("narrow", "a")
        self.open("narrow/records?partition=99")
        self.page.expect("main .error", "The topic has no partition 99")
        self.assertEqual(self.page.texts(VALUES), [])
        self.page.choose("Partition", "All")
        self.page.press("Show")
        self.expect("a")

    def test_a_new_partition_is_followed_and_can_be_chosen(self) -> None:
        page = self.page
        self.topic("grows", "a")
        self.open("grows")
        self.follow("a")
        self.cluster.run("topic", "alter", "grows", "--partitions", "2", "--yes")
        self.produce("grows", "b", partition=1)
        self.expect("ba")
        page.choose("Partition", "1")
        page.press("Show")
        self.expect("b")

    def test_the_query_is_kept_for_a_user_who_comes_back(self) -> None:
        page = self.page
        self.topic("kept", "ab")
        self.open("kept")
        page.fill("Search", "a")
        page.press("Show")
        self.expect("a")
        page.press("Partitions")
        self.expect([])
        page.press("Records")
        self.expect("a")
        self.assertIn("search=a", page.driver.current_url)

    def test_a_value_that_merely_begins_with_a_zero_raises_no_warning(self) -> None:
        page = self.page
        self.topic("longs", [(1_730_615_400_000).to_bytes(8, "big")])
        self.open("longs")
        page.expect(SUMMARY, "1 record")
        page.find("//summary").send_keys(Keys.ENTER)
        page.expect(".part", "there is no topic _schemas")
        self.assertEqual(page.texts("main p.warning:not(:empty)"), [])
        page.fill("Search", "x")
        page.press("Show")
        page.expect(SUMMARY, "1 value could be searched only as bytes.")
