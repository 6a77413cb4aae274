"""The console shows the node's refusals and warnings, and resets exactly the offsets of its preview."""

import contextlib
import datetime
import zoneinfo

from selenium import webdriver

from tests.integration.rules_case import RulesCase, hours_ago
from tests.server.console.browser import Browser

# Calls whose address has the first argument wait for release(), or get the status in the second.
INTERCEPT = """
    const [part, status] = arguments, send = window.fetch, gate = new Promise((open) => (window.release = open));
    Object.assign(window, {held: 0, answered: 0});
    window.fetch = async (url, options) => {
      if (!String(url).includes(part)) return send(url, options);
      if (status) return new Response("There is no such method.", {status});
      window.held++;
      await gate;
      const response = await send(url, options), text = await response.text();
      // The page goes on in microtasks, which all run before this timer.
      setTimeout(() => window.answered++);
      return {ok: response.ok, status: response.status, headers: response.headers, text: async () => text};
    };"""

CENTRE = "const box = arguments[0].getBoundingClientRect(), x = box.x + box.width / 2, y = box.y + box.height / 2;"
MOVE_DIALOG = "arguments[0].closest('dialog').style.translate = `${arguments[1] - x}px ${arguments[2] - y}px`;"


class RulesConsoleTest(RulesCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.operator = cls.cluster.user("operator")
        cls.cluster.allow(cls.operator, "--cluster", "--topic", "*", "--group", "*", "--operation", "all")
        cls.page = cls.enterClassContext(contextlib.closing(Browser()))

    def tearDown(self) -> None:
        self.assertEqual(self.page.errors(), [])
        self.page.assert_fits_a_phone()

    def open(self, view: str) -> None:
        address = self.cluster.address(1, "http")
        self.page.driver.get(f"http://operator:{self.operator.password_file.read_text()}@{address}/icon.svg")
        self.page.driver.get(f"http://{address}/#/{view}")

    def asked(self, sentence: str) -> None:
        """Waits until the question is the only dialog."""
        self.page.until(lambda: [sentence in text for text in self.page.texts("dialog")] == [True], sentence)

    def described(self, topic: str):
        return self.admin.call("Admin/DescribeTopics", names=[topic]).topics[0]

    def change_setting(self, key: str, value: str) -> None:
        self.page.press(f"Change {key}")
        self.page.fill("Value", value)
        self.page.press("Save")

    def begin_reset(self, name: str, target: str) -> None:
        """Of a group that has the topic's name, and has read nothing."""
        self.admin.call("ConsumerGroup/CommitOffsets", group=name, offsets=[{"topic": name, "offset": 0}])
        self.open(f"groups/{name}")
        self.page.press("Reset offsets")
        self.page.choose("Continue from", target)

    def committed(self, group: str) -> list[int]:
        return [one.offset for one in self.admin.call("ConsumerGroup/FetchOffsets", group=group).offsets]

    def test_a_retention_asks_behind_an_open_transaction_and_without_an_estimate(self) -> None:
        self.topic("held")
        self.open_transaction("held")
        self.produce("held", 4000)
        self.open("topics/held/settings")
        self.change_setting("retention.ms", "10s")
        self.asked("about 4,001 of its 4,001 records")
        self.page.press("Cancel")
        self.page.expect_all("dialog", [])
        self.page.script(INTERCEPT, "Preview/", 404)  # as an older node answers
        self.change_setting("retention.ms", "2d")
        self.asked("It may delete all records of held")
        self.assertEqual(self.described("held").configs, {})

    def test_a_question_is_asked_again_if_more_records_would_go_than_it_has_shown(self) -> None:
        self.topic("filling")
        self.produce("filling", 3)
        self.open("topics/filling/settings")
        self.page.press("Delete topic")
        self.produce("filling", 7)
        self.page.fill("Type the topic's name to confirm", "filling")
        self.page.press("Delete")
        self.page.expect("dialog .error", "It holds up to 10 records now")
        self.page.press("Cancel")
        self.page.expect_all("dialog", [])
        self.change_setting("retention.ms", "10s")
        self.asked("about 10 of its 10 records")
        self.produce("filling", 90)
        self.page.fill("Type the topic's name to confirm", "filling")
        self.page.press("Delete records")
        self.asked("about 100 of its 100 records")
        self.assertEqual(self.described("filling").configs, {})
        self.page.press("Delete records")
        self.page.expect("#toast", "retention.ms is now")

    def test_a_setting_that_is_cancelled_during_its_preview_is_not_saved(self) -> None:
        self.topic("cancelled")
        self.open("topics/cancelled/settings")
        self.page.script(INTERCEPT, "Preview/")
        self.change_setting("retention.ms", "2d")
        self.cancel_held_call()
        self.assertEqual(self.described("cancelled").configs, {})

    def cancel_held_call(self) -> None:
        page = self.page
        page.until(lambda: page.script("return held"), "the call", hurry=False)
        page.press("Cancel")
        page.expect_all("dialog", [])
        page.script("release()")
        page.until(lambda: page.script("return answered"), "its answer", hurry=False)
        self.assertEqual(page.texts("dialog"), [])

    def test_settings_say_what_they_mean(self) -> None:
        self.topic("plain", configs={"cleanup.policy": ""})
        self.open("topics/plain/settings")
        self.page.expect("tr", "empty: every record stays")
        self.page.expect("tr", "retention.ms It has no effect")
        self.change_setting("max.message.bytes", "20MB")
        self.page.expect("dialog .error", "no batch above 16 MiB")

    def test_growing_a_topic_with_keys_asks(self) -> None:
        self.topic("ledger", 1, key="aw==")
        self.open("topics/ledger/settings")
        self.page.press("Add partitions")
        self.page.press("Add")
        self.asked("The records of ledger have keys")
        self.assertEqual(len(self.described("ledger").partitions), 1)
        self.page.fill("Type the topic's name to confirm", "ledger")
        self.page.press("Move keys")
        self.page.expect("#toast", "ledger now has 2 partitions")

    def test_dropping_replicas_asks_and_then_shows(self) -> None:
        self.admin.call("Admin/CreateTopic", name="twice", partitions=2, replication_factor=2, timeout_ms=60_000)
        self.open("topics/twice/partitions")
        self.page.press("Change replicas")
        self.page.fill("Nodes", "1")
        self.page.press("Change")
        self.asked("would keep only 1 of its 2 replicas")
        self.page.press("Drop replicas")
        self.page.expect("main", "2 partitions · 1 to 2 replicas")

    def test_deleting_ones_own_user_or_right_warns(self) -> None:
        for button, sentence in (("Delete user operator", "You are signed in as operator"),
                                 ("Delete: allow User:operator all on the cluster", "You could not undo this")):
            self.open("access")
            self.page.press(button)
            self.page.press("Delete")
            self.asked(sentence)

    def test_the_acl_form_keeps_the_operation_and_shows_the_nodes_refusal(self) -> None:
        page = self.page
        self.open("access")
        page.press("Create ACL")
        page.choose("Operation", "alter-configs")
        for resource, operation in (("group", "ALTER_CONFIGS"), ("transactional-id", "")):
            page.choose("Resource", resource)
            self.assertEqual(page.field("Operation").get_property("value"), operation)
        page.choose("Resource", "topic")
        page.choose("Operation", "all")
        page.choose("Permission", "deny")
        for user, name, sentence in (("ana", "hr.*", "is not a pattern"), (" ", "hr", "is blank"),
                                     ("user:ana", "hr", "write User:NAME")):
            page.fill("User", user)
            page.fill("Name", name)
            page.press("Create")
            page.expect("dialog .error", sentence)

    def test_a_rate_is_taken_as_the_command_line_prints_it(self) -> None:
        self.open("quotas")
        self.page.press("Set quota")
        self.page.fill("User's name", "ana")
        self.page.fill("Produce, bytes a second", "5MB/s")
        self.page.press("Set")
        self.page.expect("#toast", "Set the quota of user ana")
        self.assertEqual(self.admin.call("Quotas/ListQuotas").quotas[0].produce_bytes_per_second, 5_000_000)

    def test_a_second_click_on_preview_resets_nothing(self) -> None:
        page = self.page
        self.topic("clicked", 8)
        self.begin_reset("clicked", "The end")
        preview = page.find('//button[. = "Preview"]')
        spot = page.script(CENTRE + "return [x, y]", preview)
        webdriver.ActionChains(page.driver, duration=0).click(preview).perform()
        self.asked("Nothing has changed yet")
        page.script(CENTRE + MOVE_DIALOG, page.find('//button[. = "Reset"]'), *spot)
        page.script("addEventListener('submit', () => (window.submitted = true), true);"
                    "addEventListener('click', (event) => (window.clicked = event.target.innerText), true)")
        webdriver.ActionChains(page.driver, duration=0).click().perform()
        self.assertEqual(page.script("return [window.clicked, window.submitted]"), ["Reset", None])

    def test_a_reset_is_refused_if_the_topic_was_created_again(self) -> None:
        self.topic("again", 8)
        self.begin_reset("again", "The end")
        self.page.press("Preview")
        self.asked("skips 8")
        self.admin.call("Admin/DeleteTopic", name="again")
        self.topic("again")
        # The group is where the preview found it, so only the topic's id tells the difference.
        self.admin.call("ConsumerGroup/CommitOffsets", group="again", offsets=[{"topic": "again", "offset": 0}])
        self.page.press("Reset")
        self.page.expect("dialog .error", "were not reset")
        self.assertEqual(self.committed("again"), [0])

    def test_a_reset_is_refused_if_the_group_has_moved(self) -> None:
        self.topic("moved", 8)
        self.begin_reset("moved", "The end")
        self.page.press("Preview")
        self.asked("skips 8")
        self.admin.call("ConsumerGroup/CommitOffsets", group="moved", offsets=[{"topic": "moved", "offset": 3}])
        self.page.press("Reset")
        self.page.expect("dialog .error", "changed since this preview")
        self.assertEqual(self.committed("moved"), [3])

    def test_cancel_ends_a_slow_preview_of_a_reset(self) -> None:
        self.topic("slow", 8)
        self.begin_reset("slow", "The end")
        self.page.script(INTERCEPT, "FetchOffsets")
        self.page.press("Preview")
        self.cancel_held_call()

    def test_a_reset_finds_a_time_behind_an_open_transaction(self) -> None:
        self.topic("timed", 2, timestamp_ms=hours_ago(9))
        self.open_transaction("timed", timestamp_ms=hours_ago(8))
        self.produce("timed", 2, timestamp_ms=hours_ago(7))
        self.produce("timed", 2, timestamp_ms=hours_ago(3))
        self.begin_reset("timed", "A time")
        local = datetime.datetime.fromtimestamp(hours_ago(5) / 1000, zoneinfo.ZoneInfo("America/Fortaleza"))
        self.page.fill("Local time", f"{local:%Y-%m-%dT%H:%M:%S}")
        self.page.press("Preview")
        self.page.expect_all("dialog tbody tr", ["0 0 5 skips 5"])

        self.begin_reset("timed", "The end")
        self.page.press("Preview")
        self.asked("In 1 partition it stops before an open transaction")
        self.page.expect_all("dialog tbody tr", ["0 0 2 skips 2"])
