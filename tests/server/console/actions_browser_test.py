"""An action of the console applies to what was shown, also with a slow or failing node. In headless Chromium."""

from tests.server.console import page_case
from tests.server.console.console_client import encoded


class ActionsTest(page_case.PageCase):
    def tick(self, offset: int) -> None:
        self.page.find(f'//label[starts-with(., "Offset {offset}: ")]/input').send_keys(" ")

    def create_again(self, topic: str) -> None:
        self.admin.call("Admin/DeleteTopic", name=topic)
        self.topic(topic, 3)

    def test_ticks_and_rows_of_one_partition_never_stand_under_another(self) -> None:
        page = self.page
        self.dead_queue("slow", 3, 3)
        self.open("queues/slow")
        page.expect(".record", "job 0.2")
        self.tick(0)
        page.disturb("ListDeadRecords", "hold")
        page.refresh_now()
        page.await_held_answer()  # for partition 0
        page.find('//option[. = "slow/1"]').click()
        self.assertEqual(page.texts(".dead-choice"), [])
        page.release()
        page.expect(".record", "job 1.2")
        self.tick(1)
        page.press("Discard chosen")
        page.expect("dialog", "Topic slow, partition 1, offset 1.")
        page.press("Discard")
        page.expect("#toast", "Discarded 1 record.")
        self.assertEqual(self.backlog("slow", "dead"), [3, 2])

    def test_ticks_outlast_pages_and_the_partition_stays_chosen(self) -> None:
        page = self.page
        self.dead_queue("paged", 22, 1)
        self.open("queues/paged")
        self.tick(3)
        page.press("Next page")
        self.tick(21)
        page.expect("[aria-label='dead records']", "Partition Offset Local time Key Value")
        page.assert_fits_a_phone()
        page.press("Discard chosen")
        page.expect("dialog", "offset 3, 21.")
        page.press("Discard")
        page.expect("#toast", "Discarded 2 records.")
        self.cluster.run("queue", "discard", "paged", "paged", "--partition", "0", "--all", "--yes")
        page.expect("main", "This partition has no dead records.")
        self.assertEqual(page.texts("option:checked"), ["paged/0"])

    def test_no_line_divides_a_checkbox_from_its_record(self) -> None:
        self.dead_queue("lined", 2)
        self.open("queues/lined")
        self.page.expect(".record", "job 0.1")
        lines = self.page.script("""
            const choice = document.querySelectorAll(".dead-choice")[1];
            const record = document.querySelectorAll(".record")[1];
            return [choice.parentElement, record].map((one) => getComputedStyle(one).borderTopWidth)""")
        self.assertEqual(lines, ["1px", "0px"])

    def test_a_dead_record_that_could_not_be_read_is_read_again(self) -> None:
        self.dead_queue("unread", 1)
        self.open("queues")
        self.page.disturb("Fetch", "fail")
        self.page.press("unread")
        self.page.expect("[aria-label='dead records']", "does not answer")
        self.page.release()
        self.page.expect(".record", "job 0.0")

    def test_a_choice_is_refused_if_one_of_its_records_is_no_longer_dead(self) -> None:
        self.dead_queue("raced", 2)
        self.open("queues/raced")
        self.tick(0)
        self.tick(1)
        self.page.press("Discard chosen")
        self.cluster.run("queue", "redrive", "raced", "--offsets", "1")
        self.page.press("Discard")
        self.page.expect("dialog .error", "Offset 1 is no longer dead")
        self.assertEqual(self.backlog("raced", "dead"), [1])

    def test_no_dialog_acts_on_a_topic_that_was_created_again(self) -> None:
        page = self.page
        self.dead_queue("twice", 1)
        for view, opener, action in (("queues/twice", "Redrive dead records", "Redrive"),
                                     ("topics/twice/settings", "Delete topic", "Delete"),
                                     ("topics/twice/settings", "Add partitions", "Add"),
                                     ("topics/twice/records", "Produce record", "Produce")):
            self.open(view)
            page.press(opener)
            if action == "Delete":
                page.fill("Type the topic's name to confirm", "twice")
            self.create_again("twice")
            page.press(action)
            page.expect("dialog .error", "was deleted and created again")
            states = self.admin.call("Admin/DescribePartitions", topics=["twice"]).partitions
            self.assertEqual([state.high_watermark for state in states], [3])

    def test_key_order_is_turned_on_and_the_jobs_that_wait_for_their_key_are_counted(self) -> None:
        self.topic("ordered", 3, key=encoded("one customer"))
        self.cluster.run("queue", "create", "ordered", "ordered")
        self.open("queues/ordered")
        self.page.press("Keep key order")
        self.page.press("Keep key order")  # in the dialog
        self.page.expect("main", "Give up key order")
        self.worker("ordered", 1)
        self.page.expect("main", "2 behind their keys")

    def test_a_group_whose_offsets_have_changed_is_not_deleted(self) -> None:
        self.topic("moved", 2)
        self.admin.call("ConsumerGroup/CommitOffsets", group="mover", offsets=[{"topic": "moved", "offset": 1}])
        self.open("groups/mover")
        self.page.expect("td", "moved")
        self.page.press("Delete group")
        self.admin.call("ConsumerGroup/CommitOffsets", group="mover", offsets=[{"topic": "moved", "offset": 2}])
        self.page.press("Delete")
        self.page.expect("dialog .error", "offsets have changed")

    def test_a_late_answer_leads_nobody_away_from_another_view(self) -> None:
        page = self.page
        self.open("topics")
        page.disturb("CreateTopic", "hold")
        page.press("Create topic")
        page.fill("Name", "late")
        page.press("Create")
        page.await_held_answer()
        page.press("Cancel")
        page.press("Nodes")
        page.expect_all("h1", ["Nodes"])
        page.release()
        page.expect("#toast", "Created topic late.")
        self.assertEqual(page.script("return location.hash"), "#/nodes")

    def test_a_double_click_opens_one_dialog(self) -> None:
        page = self.page
        self.topic("clicked", 1)
        self.open("topics/clicked/settings")
        page.disturb("ListTrash", "hold")
        page.click_twice("Delete topic")
        page.await_held_answer()
        page.release()
        page.expect("dialog", "It can be undeleted")
        page.until(lambda: page.script("return fetch(new URL('/healthz', location)).then(() => true)"), "a round trip")
        self.assertEqual(len(page.texts("dialog")), 1)

    def test_a_second_click_does_not_confirm_the_next_dialog_and_a_cancelled_one_has_no_next(self) -> None:
        page = self.page
        self.open("nodes")
        ask = """return import("/form.js").then(({openDialog}) => {
            async function submit() {
                await new Promise((resolve) => (window.answer = resolve));
                openDialog({title: "Second", action: "Go", submit: async () => (window.done = "Done.")});
                return "Asked.";
            }
            openDialog({title: "First", action: "Go", submit});
        })"""
        page.script(ask)
        spot = page.script("const box = arguments[0].getBoundingClientRect(); return [box.x + 9, box.y + 9]",
                           page.find('//button[. = "Go"]'))
        page.click_at(*spot)
        page.until(lambda: page.script("window.answer?.(); return window.answer !== undefined"), "the first click")
        page.expect_all("dialog h2", ["Second"])
        page.click_at(*spot)
        self.assertEqual((page.texts("dialog h2"), page.script("return window.done")), (["Second"], None))
        page.click_at(*spot)
        page.expect("#toast", "Done.")
        page.expect_all("dialog", [])

        page.script(ask)
        page.press("Go")
        page.press("Cancel")
        page.script("answer()")
        page.expect("#toast", "Asked.")
        page.expect_all("dialog", [])

    def test_refusals_speak_of_the_form(self) -> None:
        page = self.page
        self.topic("taken", 0)
        self.create_again("taken")
        self.open("topics")
        page.find('//tr[td = "taken"]//button[. = "Undelete"]').send_keys(" ")
        page.press("Undelete")
        page.expect("dialog .error", "choose a new name")
        self.assertNotIn("--as", page.texts("dialog")[0])
        page.press("Cancel")
        page.press("Create topic")
        page.fill("Name", "huge")
        page.fill("Partitions", "99999999999")
        page.press("Create")
        page.expect("dialog .error", "A number is too large")
