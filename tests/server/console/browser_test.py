"""The console in headless Chromium, on three real nodes: every view, every change, and the guards a browser keeps."""

import contextlib
import http.server
import json
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import Cluster, wait_until
from tests.server.console.browser import Browser, Keys
from tests.server.console.console_client import Client, encoded

MARKUP = "<img src=x onerror=alert(1)><b>?#/%"
NOON_MS = 1_704_121_200_000  # 2024-01-01 12:00 in the browser's time zone
ORDERS = 300  # order n is in partition n % 3, and was written n seconds after noon
KEYS = ".record > summary > :nth-child(4)"
VALUES = ".record > summary > :nth-child(5)"
PASSWORD = "twelve-letters"


class OtherSite(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<body>another site")


class ConsoleTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        settings = ["groups.partitions=1", "transactions.partitions=1", "shards=1",
                    "trash.min_free_bytes=0"]  # the trash must not depend on how full the disk is
        cls.cluster = cls.enterClassContext(Cluster(settings=settings))
        cls.api = Client(cls.cluster.port("http"))
        cls.url = f"http://{cls.cluster.address(1, 'http')}/"
        cls.api.call("Admin/CreateTopic", name="orders", partitions=3, configs={"retention.ms": "-1"})
        for partition in range(3):
            records = [{"key": encoded(str(n)), "value": encoded(f"Order {n}."), "timestamp_ms": NOON_MS + 1000 * n}
                       for n in range(partition, ORDERS, 3)]
            cls.api.call("Log/Produce", topic="orders", partition=partition, records=records)
        cls.topic("late", [{"timestamp_ms": int(time.time() - 48 * 3600) * 1000}] * 7)
        cls.api.call("ConsumerGroup/CommitOffsets", group=MARKUP, offsets=[{"topic": "late", "offset": 2}])
        cls.page = cls.enterClassContext(contextlib.closing(Browser()))

    @classmethod
    def topic(cls, name: str, *batches: list[dict[str, Any]]) -> None:
        cls.api.call("Admin/CreateTopic", name=name)
        for records in batches:
            cls.api.call("Log/Produce", topic=name, partition=0, records=records)

    def tearDown(self) -> None:
        self.assertEqual(self.page.errors(), [])
        self.page.assert_fits_a_phone()

    def open(self, view: str, title: str) -> None:
        self.page.driver.get(f"{self.url}#/{view}")
        self.page.expect_all("h1", [title])

    def expect_keys(self, numbers: range) -> None:
        self.page.expect_all(KEYS, [str(number) for number in numbers])

    def confirm(self, action: str, answer: str) -> None:
        self.page.press(action)
        self.page.expect_all("dialog", [])
        self.page.expect("#toast", answer)

    def calls_of_first_refresh(self, cluster: Cluster, section: str) -> list[list[Any]]:
        """Goes to `section`; [method, request] of its calls until the first one recurs, but for those of all views."""
        self.page.driver.get(f"http://{cluster.address(1, 'http')}/#/nothing")  # a view that makes no calls
        self.page.expect_all("h1", ["No such page"])
        self.page.script("""
            const send = fetch, calls = window.calls = [];
            window.fetch = (url, options) => {
                const method = url.pathname.split("/").pop();
                if (!["GetStatus", "DescribeReplicas", "WhoAmI"].includes(method))
                    calls.push([method, JSON.parse(options.body)]);
                return send(url, options);
            };""")
        self.page.press(section)
        self.page.refresh_now()

        def first_refresh() -> list[list[Any]]:
            calls = self.page.script("return calls")
            return calls[:calls.index(calls[0], 1)] if calls and calls[0] in calls[1:] else []
        return self.page.until(first_refresh, "a second refresh")

    def test_a_topic_is_read_from_the_end_an_offset_or_a_time_and_searched(self) -> None:
        page = self.page
        self.open("topics/orders", "orders")
        self.expect_keys(range(299, 249, -1))
        page.press("More")
        self.expect_keys(range(299, 199, -1))
        page.fill("Search", "oRDER 7.")
        page.press("Show")
        page.expect_all(".record", ["1 2 2024-01-01 12:00:07.000 7 Order 7."])
        page.expect("main", "Searched 300. There are no more.")
        page.fill("Search", "")
        page.choose("From", "A time")
        page.fill("Local time", "2024-01-01T12:04:58")
        page.press("Show")
        self.expect_keys(range(298, 300))
        page.choose("From", "An offset")
        page.choose("Partition", "1")
        page.fill("Offset", "90")
        page.press("Show")
        self.expect_keys(range(271, 300, 3))
        page.driver.refresh()  # the address holds the query
        self.expect_keys(range(271, 300, 3))

    def test_large_records_are_read_backwards_without_a_gap(self) -> None:
        self.topic("large", *([{"key": encoded(str(n)), "value": encoded("x" * 720_000 * (n < 3))}] for n in range(8)))
        self.open("topics/large", "large")
        self.expect_keys(range(7, -1, -1))

    def test_records_unfold_exactly_and_their_text_stays_text(self) -> None:
        page = self.page
        value = f'{{"id": 12345678901234567891, "2": [1.10, {{}}], "id": "{MARKUP}\\""}}'
        headers = [{"key": MARKUP, "value": encoded(b"\xff\x00A")}]
        self.topic("odd", [{}, {"value": ""}, {"value": encoded(b"\x00\x01")},
                           {"key": encoded(MARKUP), "value": encoded(value), "headers": headers}])
        self.open("topics/odd", "odd")
        page.expect_all(VALUES, [value, "hex 00 01", "empty", "tombstone"])
        page.find("//summary").send_keys(Keys.ENTER)
        tree = f'{{3 fields}} "id": 12345678901234567891 "2": [2 items] 1.10 {{}} "id": "{MARKUP}\\""'
        page.expect_all(".part .card", [MARKUP, tree, "000000 ff 00 41 ..A"])
        page.expect(".part", f"Header {MARKUP}")
        page.press("Hex")
        page.expect(".part .card", "000000 3c 69 6d 67")
        self.assertEqual(page.texts("main img, main b"), [])
        self.assertEqual(page.errors(), [])
        # Even a bug in the page could not make markup of a string.
        refusal = page.script("try { document.body.innerHTML = '<b>' } catch (error) { return error.message }")
        self.assertIn("TrustedHTML", refusal)
        page.errors()

    def test_a_match_is_marked_in_its_surroundings_also_in_escaped_json_and_in_headers(self) -> None:
        page = self.page
        deep = json.dumps({"padding": "x" * 500, "a": {"b": {"c": {"d": {"name": "Maria José (Zé)"}}}}})
        self.topic("names", [{"value": encoded(deep)}, {"value": encoded("Jose (")},
                             {"value": encoded("v"), "headers": [{"key": "by", "value": encoded("JOSÉ (")}]}])
        self.open("topics/names/records?search=jos%C3%A9%20(", "names")
        page.expect_all(VALUES, ["header by: JOSÉ (", '…: {"c": {"d": {"name": "Maria José (Zé)"}}}}}'])
        page.expect_all("mark", ["JOSÉ (", "José ("])
        page.find("//details[2]/summary").send_keys(Keys.ENTER)
        page.until(lambda: page.find("//*[@class='json']//mark").is_displayed(), "the match in the open tree")

    def test_a_record_is_downloaded_as_bytes_and_as_json_that_can_be_produced_again(self) -> None:
        page = self.page
        folder = self.cluster.folder
        page.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(folder)})
        headers = [{"key": "none"}, {"key": "h", "value": encoded(b"\xfe")}]
        self.topic("saved", [{"key": encoded("é\n"), "value": encoded(b"\xff\x00"), "headers": headers}])
        self.open("topics/saved", "saved")
        page.find("//summary").send_keys(Keys.ENTER)
        for name, file in (("Download the value", "saved-0-0.value"), ("Record as JSON", "saved-0-0.json")):
            page.press(name)
            page.until(lambda file=file: (folder / file).exists() and (folder / file).read_bytes(), file)
        self.assertEqual((folder / "saved-0-0.value").read_bytes(), b"\xff\x00")
        self.assertEqual(json.loads((folder / "saved-0-0.json").read_text()),
                         json.loads(self.cluster.run("consume", "saved", "-o", "json")))

    def test_a_topic_shows_its_size_also_from_other_nodes_and_its_groups(self) -> None:
        page = self.page
        self.api.call("Admin/CreateTopic", name="far", assignment=[{"node_ids": [2]}, {"node_ids": [3]}])
        for partition in (0, 1):
            self.api.call("Log/Produce", topic="far", partition=partition, records=[{"value": encoded("x" * 2**19)}])
        self.open("topics/far/groups", "far")
        page.expect("main", "2 offsets · 1 MiB")
        page.expect("td", "No group reads this topic")
        self.api.call("ConsumerGroup/CommitOffsets", group="both", offsets=[{"topic": "far"}, {"topic": "late"}])
        page.expect("tr", "both no members 0 1")
        self.assertEqual(page.texts("td a"), ["both"])
        page.press("Topics")
        page.expect("tr", "2 1 MiB")
        self.api.call("Admin/DeleteTopic", name="far")
        self.api.call("ConsumerGroup/DeleteGroup", group="both")

    def test_the_options_of_any_node_are_shown(self) -> None:
        self.open("nodes", "Nodes")
        self.page.expect("tr", "node 2")
        self.page.assert_fits_a_phone()
        self.page.press("node 2")
        self.page.expect_all("h1", ["Node 2"])
        self.page.type("/", "node.id")
        self.page.expect("td", "2 changed from 1")
        self.open("nodes/7", "Node 7")
        self.page.expect("#failure", "no node 7")

    def test_a_record_is_produced_and_new_ones_are_followed(self) -> None:
        page = self.page
        self.topic("notes")
        self.open("topics/notes", "notes")
        page.expect("main", "No records found.")
        page.press("Follow")
        page.press("Produce record")
        page.fill("Key", "ação")
        page.choose("Type of value", "Bytes")
        page.fill("Value", "ff 0")
        page.fill("Headers", "a=b=c")
        page.press("Produce")
        page.expect("dialog .error", "pairs of digits")
        page.fill("Value", "ff 00")
        self.confirm("Produce", "partition 0 at offset 0")
        page.expect_all(KEYS, ["ação"])
        [record] = self.api.call("Log/Fetch", topic="notes")["records"]
        self.assertEqual(record["value"], encoded(b"\xff\x00"))
        self.assertEqual(record["headers"], [{"key": "a", "raw_key": "", "value": encoded("b=c")}])
        self.api.call("Log/Produce", topic="notes", records=[{"key": encoded("later")}])
        page.expect_all(KEYS, ["later", "ação"])

    def test_a_topic_is_created_changed_deleted_and_undeleted(self) -> None:
        page = self.page
        self.open("topics", "Topics")
        page.type(Keys.TAB, Keys.ENTER, "new!", Keys.ENTER)
        page.expect("dialog .error", "new!")
        page.type(Keys.BACKSPACE, Keys.TAB, "2", Keys.ENTER)
        page.expect("main", "2 partitions · 3 replicas")
        page.press("Settings")
        page.press("Change retention.ms")
        page.fill("Value", "2h")
        self.confirm("Save", "retention.ms is now 7200000")
        page.expect("td", "7200000 (2 h)")
        page.press("Add partitions")
        self.confirm("Add", "3 partitions")
        page.expect("main", "3 partitions · 3 replicas")
        page.press("Delete topic")
        page.field("Type the topic's name to confirm").send_keys("ne", Keys.ENTER)
        page.expect("dialog .error", "Type new to delete")
        self.assertIn("new", self.api.topics())
        page.type("w", Keys.ENTER)
        page.expect("[aria-label='deleted topics']", "new")
        self.assertNotIn("new", self.api.topics())
        page.press("Undelete")
        self.confirm("Undelete", "Undeleted topic new")
        page.expect("[aria-label=topics] a", "new")

    def test_a_quota_is_set_changed_and_deleted_and_its_clients_are_named(self) -> None:
        page = self.page
        self.open("quotas", "Quotas")
        page.press("Set quota")
        page.choose("User", "Each")
        page.choose("Client id", "This one")
        page.fill("Client id's name", "greedy")
        page.fill("Fetch, bytes a second", "50")
        self.confirm("Set", "Set the quota of each user with client id greedy.")
        page.expect("tr", "default greedy – 50 B/s")
        self.cluster.run("consume", "orders", "--client-id", "greedy", "--count", "1")
        page.expect("main", "user ANONYMOUS with client id greedy (50 bytes/s)")
        page.press("Change")
        page.fill("Fetch, bytes a second", "")
        page.fill("Produce, bytes a second", "2MiB")
        self.confirm("Change", "Changed the quota")
        self.assertEqual(self.api.call("Quotas/ListQuotas")["quotas"],
                         [{"user": "", "client_id": "greedy", "produce_bytes_per_second": "2097152"}])
        page.press("Delete")
        self.confirm("Delete", "Deleted the quota")
        page.expect("td", "There are no quotas.")

    def test_an_open_transaction_is_named_where_it_holds_readers_back_and_is_aborted(self) -> None:
        page = self.page
        self.topic("paid")
        produce = ["produce", "paid", "--transaction", "--timeout", "60"]
        self.cluster.run(*produce, "--value", "before")
        producer = self.enterContext(subprocess.Popen(
            [*self.cluster.command(), *produce, "--transactional-id", MARKUP], stdin=subprocess.PIPE, bufsize=0))
        self.addCleanup(producer.kill)
        producer.stdin.write(b"undecided\n" * 200)  # more than the first fetches of the page span
        wait_until(lambda: self.api.call("Admin/DescribePartitions", topics=["paid"])["partitions"][0]["high_watermark"]
                   == "202", 60, "the records of the open transaction")
        self.api.call("Log/Produce", topic="paid", records=[{"value": encoded("after")}])
        self.open("topics/paid", "paid")
        page.expect_all(VALUES, ["before"])
        page.expect("main", f"Partition 0 is held back at offset 2 by transaction {MARKUP} since 2")
        page.choose("Transactions", "Open and aborted")
        page.press("Show")
        page.expect_all(VALUES, ["held back after"] + ["held back undecided"] * 49)
        page.press("Partitions")
        page.press(f"transaction {MARKUP}")
        page.expect("tr", f"{MARKUP} open")
        page.expect("td", "paid 0")
        page.assert_fits_a_phone()
        page.press(f"Abort {MARKUP}")
        self.confirm("Abort", "Aborted the transaction")
        page.expect("td", "No transaction is open.")
        page.press("Show ended ones")
        page.expect("tr", f"{MARKUP} aborted")
        for query, values in (("from=end", ["after", "before"]), ("from=start", ["before", "after"]),
                              ("from=offset&offset=1", ["after"])):
            self.open(f"topics/paid/records?{query}", "paid")
            page.expect_all(VALUES, values)
            page.expect("main", "There are no more.")
        page.press("Topics")
        page.expect("td", "__transaction_state internal")

    def test_a_leader_and_replicas_are_moved(self) -> None:
        self.api.call("Admin/CreateTopic", name="led", assignment=[{"node_ids": [1, 2]}])
        wait_until(lambda: self.cluster.leaders("led") == {0: 1}, 60, "the preferred leader")
        self.open("topics/led/partitions", "led")
        self.page.press("Move leader")
        self.confirm("Move", "handed to node 2")
        self.page.expect("tr", "node 2 2, 1")
        self.page.press("Change replicas")
        self.page.fill("Nodes", "2, 1, 3")
        self.confirm("Change", "moving to 2, 1, 3")
        self.page.expect("tr", "node 2 2, 1, 3")

    def test_long_lists_have_pages_and_a_refresh_keeps_the_focus(self) -> None:
        page = self.page
        for n in range(55):
            self.api.call("ConsumerGroup/CommitOffsets", group=f"g{n}", offsets=[{"topic": "late", "offset": 7}])
        self.open("groups", "Consumer groups")
        page.type("/", "g5")
        page.expect_all("td a", ["g5", "g50", "g51", "g52", "g53", "g54"])
        page.type(Keys.BACKSPACE)
        page.press("Group")
        page.press("Next")
        page.expect("td a", "g54")
        self.assertNotIn("g9", page.texts("td a"))
        self.api.call("ConsumerGroup/DeleteGroup", group="g54")
        page.until(lambda: "g54" not in page.texts("td a"), "a refresh", hurry=False)
        self.assertEqual(page.texts(":focus"), ["Next"])

    def test_of_a_thousand_topics_only_those_in_view_are_drawn_and_asked_about(self) -> None:
        page = self.page
        cluster = self.enterContext(Cluster(nodes=1, settings=["shards=1"]))
        api = Client(cluster.port("http"))
        names = [f"t{n:03}" for n in range(1000)]
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda name: api.call("Admin/CreateTopic", name=name), names))
        api.call("Log/Produce", topic="t999", records=[{}] * 7)

        self.assertEqual(self.calls_of_first_refresh(cluster, "Overview"),
                         [["DescribeCluster", {}], ["ListQueues", {}]])
        page.expect("main", "as node 1 sees")
        page.expect("[aria-label=nodes] td", "1,000")
        self.assertLess(page.script("return document.querySelectorAll('main *').length"), 200)

        calls = [call for call in self.calls_of_first_refresh(cluster, "Topics") if call[0] != "DescribeCluster"]
        self.assertEqual([(method, request.get("topics")) for method, request in calls],
                         [("ListTopics", None), ("DescribePartitions", names[:50]), ("ListTrash", None)])
        self.assertEqual(page.texts("td a"), names[:50])
        page.expect("main", "1 to 50 of 1,000")
        page.type("/", "999")
        page.expect_all("td a", ["t999"])
        page.expect("tr", "t999 healthy 1 1 7")

    def test_a_setting_that_deletes_records_asks_and_the_group_that_misses_them_is_marked(self) -> None:
        page = self.page
        self.topic("slip", [{"value": encoded("x" * 1000)}] * 9)
        self.api.call("ConsumerGroup/CommitOffsets", group="slow", offsets=[{"topic": "slip", "offset": 2}])
        self.open("topics/slip/settings", "slip")
        page.press("Change retention.bytes")
        page.fill("Value", "7d")
        page.press("Save")
        page.expect("dialog .error", "a size such as")
        page.fill("Value", "3.5KiB")
        page.press("Save")
        page.expect("dialog", "only 3.5 KiB a partition, and delete about 6 of its 9 records")
        page.type(Keys.ESCAPE)
        page.expect_all("dialog", [])
        page.press("Change retention.ms")
        page.fill("Value", "7")
        page.press("Save")
        page.expect("dialog", "only the last 7ms, and delete about 9 of its 9 records")
        self.assertEqual(self.api.call("Admin/DescribeTopics", names=["slip"])["topics"][0]["configs"], {})
        page.type("slip")
        self.confirm("Delete records", "retention.ms is now 7")
        self.open("groups/slow", "slow")
        page.expect("tr", "7 deleted unread")
        page.press("Groups")
        page.expect("tr", "7 deleted unread")

    def test_offsets_are_reset_and_a_group_is_deleted(self) -> None:
        page = self.page
        self.api.call("ConsumerGroup/CommitOffsets", group="audit", offsets=[{"topic": "orders", "offset": 5}])
        self.open("groups/audit", "audit")
        for target, offsets in (("The end", [100, 100, 100]), ("The beginning", [0, 0, 0]), ("A time", [100, 99, 99])):
            page.press("Reset offsets")
            page.choose("Continue from", target)
            page.fill("Local time", "2024-01-01T12:04:58")
            page.press("Preview")
            page.expect("dialog", "Nothing has changed yet")
            self.confirm("Reset", "Reset 3 partitions of orders")
            page.expect_all("td:nth-child(3)", [str(offset) for offset in offsets])
        page.press("Reset offsets")
        page.choose("Continue from", "An offset")
        page.fill("Partition", "1")
        page.fill("Offset", "101")
        page.press("Preview")
        page.expect("dialog .error", "from 0 to 100")
        page.fill("Offset", "40")
        page.press("Preview")
        page.expect_all("dialog tbody tr", ["1 99 40 reads 59 again"])
        page.assert_fits_a_phone()
        offsets = self.api.call("ConsumerGroup/FetchOffsets", group="audit")["offsets"]
        self.assertEqual([one["offset"] for one in offsets], ["100", "99", "99"])
        self.confirm("Reset", "Reset 1 partition")
        page.expect_all("td:nth-child(3)", ["100", "40", "99"])
        page.press("Delete group")
        self.confirm("Delete", "Deleted group audit")
        self.assertNotIn("audit", self.cluster.run("group", "list"))

    def test_the_lists_show_sizes_and_lag(self) -> None:
        self.open("topics", "Topics")
        self.page.expect("tr", "orders healthy 3 3 300")
        self.page.press("Groups")
        self.page.expect("tr", "5 2 d")
        self.page.press(MARKUP)
        self.page.expect_all("h1", [MARKUP])
        self.page.expect("tr", "late 0 2 7 5 2 d")

    def test_the_page_of_another_site_can_neither_act_nor_frame(self) -> None:
        page = self.page
        site = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherSite))
        threading.Thread(target=site.serve_forever, args=(0.05,)).start()
        self.addCleanup(site.shutdown)
        page.driver.get(f"http://127.0.0.1:{site.server_port}/")
        outcomes = page.script("""
            const [url, body] = arguments;
            const frame = Object.assign(document.createElement("iframe"), {src: url});
            const loaded = new Promise((resolve) => { document.body.appendChild(frame).onload = resolve; });
            const post = (mode) => fetch(`${url}api/v1/Admin/CreateTopic`,
                {method: "POST", mode, body, headers: {"Content-Type": "application/json"}});
            return loaded.then(() => Promise.allSettled([post("cors"), post("no-cors")]))
                .then((results) => results.map((result) => result.status));
            """, self.url, json.dumps({"name": "forged"}))
        self.assertEqual(outcomes[0], "rejected")
        self.assertNotIn("forged", self.api.topics())
        self.assertIn("frame-ancestors", " ".join(page.errors()))

    def test_when_a_node_dies_the_page_says_so_in_the_words_of_status(self) -> None:
        """Node 3 dies, comes back with a password, and dies under its own console. Runs late, by its name."""
        page = self.page
        third = self.cluster.address(3, "http")
        self.cluster.kill(3)
        self.open("", "Overview")
        page.expect(".causes", "node 3")
        page.until(lambda: any(page.texts(".causes li > :last-child")[0] == cause["text"] for cause in
                               self.api.call("ClusterStatus/GetStatus", utc_offset_minutes=-180)["causes"]), "its text")
        page.expect("#health", "problem")
        page.press("Nodes")
        page.expect("tr", "3 down")
        file = self.cluster.folder / "password"
        file.write_text(PASSWORD)
        self.cluster.start(3, settings=[f"console.password_file={file}"])
        page.driver.get(f"http://admin:{PASSWORD}@{third}/")
        page.expect("main", "as node 3 sees")
        self.cluster.kill(3)
        page.expect("#failure", f"The node at {third} does not answer")
        page.expect_all("#health", ["No answer"])
        page.press("Groups")
        page.press(f"node 1 at {self.cluster.address(1, 'http')}")
        page.until(lambda: page.driver.current_url == f"{self.url}#/groups", "the same view at node 1")

    def test_without_a_majority_figures_are_unknown_and_not_zero(self) -> None:
        """Runs after the test that kills node 3."""
        page = self.page
        self.cluster.kill(2, 3)
        self.open("groups", "Consumer groups")
        page.expect("main", "Groups may be missing")
        page.expect("td", "Which groups there are is not known.")
        self.open("", "Overview")
        page.expect("figure", "Lag, as far as known \N{EN DASH}")
        self.open("topics/orders", "orders")
        page.expect("main", "offsets unknown")
        page.expect("main", "What the partitions without a leader hold is not known.")

    def test_a_user_of_a_closed_cluster_works_without_rights_on_the_cluster(self) -> None:
        page = self.page
        with ClosedCluster(nodes=1, settings=["shards=1", "tls.http_mode=off"]) as closed:
            alice = closed.user("alice")
            closed.allow(alice, "--topic", "hers", "--operation", "read")
            closed.run("topic", "create", "hers")
            page.driver.get(f"http://alice:{alice.password_file.read_text()}@{closed.address(1, 'http')}/")
            page.expect_all("#user", ["alice"])
            page.expect(".causes", "'describe' on the cluster")
            for link in ("Topics", "hers", "Settings"):
                page.press(link)
            page.expect("tr", "needs the right describe-configs")
            page.expect_all("#failure", [""])

    def test_rates_leave_out_counters_that_are_new_or_reset(self) -> None:
        self.open("", "Overview")
        rates = self.page.script("""
            return import("/chart.js").then(({Rate}) => {
                const rate = new Rate();
                [{a: "10", b: "900"}, {a: "30", b: "1000"}, {a: "40", b: "5", c: "7000"}].forEach((counters, i) => {
                    performance.now = () => 2000 * i;
                    rate.observe(Object.entries(counters));
                });
                delete performance.now;
                return rate.points.map((point) => point.value);
            });""")
        self.assertEqual(rates, [60, 5])
        self.page.expect("figure", "B/s")
