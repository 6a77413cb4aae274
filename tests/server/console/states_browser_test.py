"""Nothing old looks live in the console, and nobody is offered what the node refuses. In headless Chromium."""

import time

from tests.server.console import page_case
from tests.server.console.console_client import encoded

BADGE_COLOUR = "return getComputedStyle(document.querySelector('h1 + * .badge')).color"
MUTED_COLOUR = "return getComputedStyle(document.querySelector('h1 + *')).color"


class StatesTest(page_case.PageCase):
    def test_a_queue_is_not_green_while_something_holds_it_up(self) -> None:
        page = self.page
        self.topic("held", 0)
        self.worker("held", 0)
        self.open_transaction("held")
        self.topic("hung", 1, timestamp_ms=int(time.time() - 19 * 60) * 1000)
        self.worker("hung", 1)
        self.topic("fatal", 12)
        self.worker("fatal", 12, "REJECT")
        self.open("queues")
        page.expect("tr", "held waits for a transaction 1 0 and 1 held back")
        page.expect("tr .notice", "min behind")
        page.expect("tr", "fatal many jobs die")
        self.assertEqual(page.texts("main .good"), [])
        page.assert_fits_a_phone()
        page.press("fatal")
        page.expect(".causes", "a tenth or more of the jobs die")

    def test_a_topic_has_the_causes_of_status(self) -> None:
        self.topic("demoted", 0)
        self.admin.call("Mirror/Demote", topic="demoted")
        self.open("topics/demoted/partitions")
        self.page.expect_all("h1 + * .badge", ["topics demoted"])

    def test_records_without_their_dead_letters_do_not_count_as_dead(self) -> None:
        self.dying_queue("owing")
        self.open("queues/owing")
        self.page.expect("td[data-title=Dead]", "0 and 2 dying")
        self.assertEqual(self.page.visible("h1 ~ * button"), ["Keep key order", "Delete queue"])

    def test_commands_in_the_nodes_sentences_are_set_as_code_and_records_stay_as_they_are(self) -> None:
        page = self.page
        self.topic("quoting", 1, key=encoded("`key`"))
        self.admin.call("Mirror/Demote", topic="quoting")
        self.addCleanup(self.admin.call, "Admin/DeleteTopic", name="quoting")
        for view, selector, text in (("", ".causes", "jangada mirror run"), ("nodes/1", "td", "trash.retention_ms")):
            self.open(view)
            page.expect(selector, text)
            self.assertNotIn("`", page.texts("body")[0])
        self.open("groups/a%60b%60%20%60c%60")
        page.expect("#failure", '"a`b` `c`"')
        self.open("topics/quoting")
        page.expect(".record", "`key`")
        page.press("Partitions")
        page.press("Change replicas")
        page.fill("Nodes", "9")
        page.press("Change")
        page.expect_all("dialog .error code", ["jangada cluster nodes"])

    def test_views_forget_what_the_user_may_no_longer_see(self) -> None:
        page = self.page
        self.topic("secret", 1)
        ana = self.user("ana", "--cluster", "--topic", "secret", "--operation", "describe")
        self.cluster.allow(ana, "--topic", "secret", "--operation", "read")
        self.open("", ana)
        page.expect(".causes", "healthy")
        self.cluster.run("acl", "delete", "ana", "--cluster", "--yes")
        page.expect(".causes", "'describe' on the cluster")
        page.expect("[aria-label=nodes] td[data-title=Leaders]", "\N{EN DASH}")
        self.assertEqual((page.visible("figure"), page.visible("h2")), ([], ["Nodes"]))

        self.open("topics/secret", ana)
        page.expect(".record", "job 0.0")
        self.cluster.run("acl", "delete", "ana", "--operation", "read", "--yes")
        page.expect_all(".record", [])
        page.press("Partitions")
        page.expect("td", "node 1")
        self.cluster.run("acl", "delete", "ana", "--yes")
        page.expect("#failure.muted", "User:ana")
        self.assertEqual((page.texts("td"), page.visible("main > *")), ([], ["secret"]))
        self.cluster.allow(ana, "--topic", "secret", "--operation", "describe")
        page.until(lambda: "node 1" in page.visible("td"), "the view to return")

    def test_a_restricted_user_gets_only_the_buttons_and_sections_that_work(self) -> None:
        page = self.page
        self.topic("his", 0)
        self.open("topics/his/settings", self.user("bob", "--topic", "his", "--operation", "write"))
        page.expect("td", "retention.ms")
        page.until(lambda: page.visible("main button") == ["Produce record"], "the one button")
        self.assertEqual(page.visible("header nav a"),
                         ["Overview", "Topics", "Groups", "Queues", "Transactions", "Nodes"])

    def test_what_does_not_exist_offers_nothing(self) -> None:
        for view in ("groups/nothing", "queues/nothing"):
            self.open(view)
            self.page.expect("#failure", "nothing")
            self.assertEqual(self.page.visible("main :is(button, h2)"), [])

    def test_a_changed_password_is_called_so(self) -> None:
        self.open("nodes", self.user("carl", "--cluster", "--operation", "describe"))
        self.page.expect("td", "node 1")
        self.cluster.run("user", "set-password", "carl", "--new-password-file",
                         str(self.cluster.with_password("carl").password_file))
        self.page.expect_all("#health", ["Not signed in"])
        self.page.expect("#failure a", "Sign in again")
        self.page.expect_all("td", [])

    def test_the_sections_stand_apart_on_a_phone(self) -> None:
        self.open("nodes")
        self.page.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                         {"width": 480, "height": 844, "deviceScaleFactor": 1, "mobile": False})
        gaps = self.page.script("""
            const words = [...document.querySelectorAll("header nav a")].map((link) => {
                const range = new Range();
                range.selectNodeContents(link);
                return range.getBoundingClientRect();
            });
            return words.slice(1).map((word, i) => Math.abs(word.left - words[i].right))""")
        self.page.assert_fits_a_phone()
        self.assertGreaterEqual(min(gaps), 12)

    def test_with_a_slow_node_a_heading_loses_its_colour(self) -> None:
        page = self.page
        self.topic("green", 0)
        self.open("topics/green/partitions")
        page.expect("h1 + * .good", "healthy")
        page.disturb("DescribePartitions", "hold")
        page.expect("#failure", "slow to answer")
        self.assertEqual(page.script(BADGE_COLOUR), page.script(MUTED_COLOUR))
        page.release()
        page.until(lambda: page.script(BADGE_COLOUR) != page.script(MUTED_COLOUR), "its colour")

    def test_without_its_node_a_heading_loses_its_colour(self) -> None:
        """Runs last, by its name."""
        page = self.page
        self.topic("orphan", 0)
        self.open("topics/orphan/partitions")
        page.expect("h1 + * .good", "healthy")
        self.cluster.kill(1)
        page.expect("#failure", "does not answer")
        self.assertEqual(page.script(BADGE_COLOUR), page.script(MUTED_COLOUR))
