"""The console of a closed cluster in headless Chromium: users, ACLs, queues, calls to another node, and signing out."""

import contextlib
import unittest

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.local_cluster import wait_until
from tests.server.console.browser import Browser
from tests.server.console.console_client import Client
from tests.server.grpc.raw_client import RawClient

PASSWORD = "água: doze letras"
MARKUP = "<b>shop"


class ClosedConsoleTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        settings = ["groups.partitions=1", "shards=1", "tls.http_mode=off"]
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=2, settings=settings))
        cls.operator = cls.cluster.user("operator")
        cls.cluster.allow(cls.operator, "--cluster", "--operation", "all")
        cls.page = cls.enterClassContext(contextlib.closing(Browser()))

    def tearDown(self) -> None:
        self.assertEqual(self.page.errors(), [])
        self.page.assert_fits_a_phone()

    def sign_in(self, who: Identity, view: str) -> None:
        """Leaves the password with the browser, as its prompt would, and not in the page's address."""
        address = self.cluster.address(1, "http")
        self.page.driver.get(f"http://{who.name}:{who.password_file.read_text()}@{address}/icon.svg")
        self.page.driver.get(f"http://{address}/#/{view}")
        self.page.expect_all("#user", [who.name])

    def confirm(self, action: str, answer: str) -> None:
        self.page.press(action)
        self.page.expect_all("dialog", [])
        self.page.expect("#toast", answer)

    def status_of(self, user: str, password: str) -> int:
        return Client(self.cluster.port("http"), password, user).send("/").status

    def test_a_queue_is_shown_redriven_and_deleted(self) -> None:
        page, name, keeper = self.page, f"{MARKUP}/mails?", self.cluster.user("keeper")
        self.cluster.run("produce", "mails", "--create", *(f"--value={number}" for number in range(10)))
        self.cluster.allow(keeper, "--topic", "mails", "--group", name, "--operation", "all")
        self.addCleanup(self.cluster.run, "user", "delete", "keeper", "--yes")
        self.addCleanup(self.cluster.run, "acl", "delete", "keeper", "--yes")
        self.sign_in(keeper, "queues")
        page.expect("td", "There are no queues yet.")
        admin = self.enterContext(contextlib.closing(RawClient(self.cluster.address(1), self.cluster.admin)))
        admin.call("Queue/AlterQueue", queue=name, set={"share.retry.backoff.ms": "3600000"})
        worker = admin.open("Queue/Receive").send(
            subscribe={"queue": name, "topics": ["mails"], "max_in_flight": 4, "client_id": MARKUP})
        next(response for response in worker if response.deliveries)
        worker.send(settlements=[{"topic": "mails", "offset": offset, "outcome": outcome}
                                 for offset, outcome in enumerate(("REJECT", "REJECT", "RETRY"))])
        page.expect("[aria-label=queues] tr", f"{name} working 1 3 4 1 2 ")
        page.assert_fits_a_phone()

        page.press(name)
        page.expect("[aria-label=partitions] tr", "mails 0 2 10 3 4 1 2 ")
        page.expect("[aria-label=workers] tr", f"{MARKUP} /127.0.0.1 1")
        page.expect("[aria-label=settings] tr", "share.retry.backoff.ms 3600000 (1 h)")
        self.assertEqual(page.texts("main b"), [])
        page.assert_fits_a_phone()

        self.cluster.run("topic", "trim", "mails", "--before", "1", "--yes")
        page.press("Redrive dead records")
        page.press("Redrive")
        page.expect("dialog .error", "Redrove 1 record. 1 dead record can no longer be redriven: offset 0 of partition")
        page.press("Cancel")
        page.expect("[aria-label=partitions] tr", "mails 0 1 10 4 4 1 0 ")

        admin.call("Admin/CreateTopic", name="letters")
        admin.call("Queue/AlterQueue", queue=name, dead_letter_topic="letters")
        admin.call("Admin/DeleteTopic", name="letters")
        page.expect("[aria-label=settings] tr", "topic.name letters")
        worker.send(settlements=[{"topic": "mails", "offset": 3, "outcome": "REJECT"}])
        page.expect("[aria-label=partitions] td", "cannot write dead letters")
        page.expect("[aria-label=partitions] small", "letters")
        page.assert_fits_a_phone()

        page.press("Delete queue")
        for typed, refusal in (("mails", f"Type {name} to delete"), (name, "worker")):
            page.fill("Type the queue's name to confirm", typed)
            page.press("Delete")
            page.expect("dialog .error", refusal)
        self.assertEqual(worker.half_close().end(), "OK")
        page.press("Delete")
        page.expect("dialog .error", "dead letters to write")
        admin.call("Queue/AlterQueue", queue=name, unset=["errors.deadletterqueue.topic.name"])
        wait_until(lambda: not admin.call("Queue/DescribeQueue", queue=name).partitions[0].dying, 30,
                   "the letter to be given up")
        self.confirm("Delete", f"Deleted queue {name}.")
        page.expect("td", "There are no queues yet.")

    def test_dead_records_are_listed_and_chosen_ones_are_discarded_or_redriven(self) -> None:
        page, sorter = self.page, self.cluster.user("sorter")
        self.cluster.run("produce", "parcels", "--create", *(f"--value=parcel {number}" for number in range(3)))
        self.cluster.allow(sorter, "--topic", "parcels", "--group", "sorters", "--operation", "all")
        for words in (("user", "delete", "sorter"), ("acl", "delete", "sorter"), ("queue", "delete", "sorters")):
            self.addCleanup(self.cluster.run, *words, "--yes")
        admin = self.enterContext(contextlib.closing(RawClient(self.cluster.address(1), self.cluster.admin)))
        worker = admin.open("Queue/Receive").send(
            subscribe={"queue": "sorters", "topics": ["parcels"], "max_in_flight": 3})
        next(response for response in worker if response.deliveries)
        worker.send(settlements=[{"topic": "parcels", "offset": offset, "outcome": "REJECT", "reason": MARKUP}
                                 for offset in range(3)])
        self.assertEqual(worker.half_close().end(), "OK")

        self.sign_in(sorter, "")
        page.expect("[aria-label=queues] tr", "sorters ")
        page.press("sorters")
        page.expect("[aria-label='dead records'] .record", "parcel 2")
        self.assertEqual(page.texts("main b"), [])
        page.assert_fits_a_phone()
        for offset, action, done, left in ((0, "Discard", "Discarded", (1, 2)), (2, "Redrive", "Redrove", (1,))):
            page.find(f'//label[. = "Offset {offset}: {MARKUP}"]/input').send_keys(" ")
            page.press(f"{action} chosen")
            self.confirm(action, f"{done} 1 record.")
            page.expect_all(".dead-choice", [f"Offset {one}: {MARKUP}" for one in left])
        page.expect("[aria-label=partitions] tr", "parcels 0 2 3 1 0 0 1 ")

    def test_users_and_acls_are_listed_created_and_deleted(self) -> None:
        page = self.page
        self.sign_in(self.operator, "access")
        page.expect("[aria-label=ACLs] tr", "User:operator allow all any host the cluster")
        page.press("Create user")
        page.fill("Name", "bob")
        page.fill("Password", PASSWORD)
        page.fill("Password again", "another")
        page.press("Create")
        page.expect("dialog .error", "differ")
        page.fill("Password again", PASSWORD)
        self.confirm("Create", "Created user bob")
        page.expect("[aria-label=users] tr", "bob SCRAM-SHA-256, SCRAM-SHA-512 0")
        self.assertEqual(self.status_of("bob", PASSWORD), 200)
        page.press("Set the password of bob")
        for label in ("Password", "Password again"):
            page.fill(label, "a second password")
        self.confirm("Set", "Set the password of bob")
        page.until(lambda: self.status_of("bob", "a second password") == 200, "the new password")
        log = self.cluster.members[1].log.read_text()
        self.assertRegex(log, r"Security/SetPassword from=127.0.0.1 status=200 request=\{\}")
        self.assertNotIn("letras", log)

        page.press("Create ACL")
        page.fill("User", "bob")
        page.choose("Resource", "group")
        page.fill("Name", MARKUP)
        page.choose("It is", "The beginning")
        page.assert_fits_a_phone()
        self.confirm("Create", "Created the ACL")
        page.expect("[aria-label=users] tr", "SCRAM-SHA-512 1")
        self.assertIn(MARKUP, self.cluster.run("acl", "list", node=1))
        page.press(f"Delete: allow User:bob read on every group that begins with {MARKUP}")
        self.confirm("Delete", "Deleted the ACL")
        page.expect_all("[aria-label=ACLs] td:first-child", ["User:operator"])
        page.press("Delete user bob")
        self.confirm("Delete", "Deleted user bob")
        page.expect_all("[aria-label=users] td:first-child", ["operator"])

    def test_another_node_is_asked_with_the_rights_of_the_user(self) -> None:
        self.sign_in(self.operator, "nodes/2")
        self.page.expect("td", "2 changed from 1")
        guest = self.cluster.user("guest")
        self.addCleanup(self.cluster.run, "user", "delete", "guest", "--yes")
        client = Client(self.cluster.port("http"), guest.password_file.read_text(), "guest")
        refused = client.send("/api/v1/Admin/DescribeConfig", "{}", {"Jangada-Node": "2"})
        self.assertEqual(refused.status, 403)
        self.assertIn("User:guest", refused.text)
        for method, node in (("DescribeConfig", "two"), ("DescribeConfig", "0"), ("ListTopics", "2")):
            self.assertEqual(client.send(f"/api/v1/Admin/{method}", "{}", {"Jangada-Node": node}).status, 400)

    def test_after_signing_out_the_browser_has_no_password(self) -> None:
        page = self.page
        self.sign_in(self.operator, "nodes")
        page.expect("tr", "node 2")
        page.press("Sign out")
        page.expect_all("h1", ["Signed out"])
        self.assertNotIn("operator", page.texts("body")[0])
        # Without a window the browser cannot ask for the password, and gives up.
        status = page.script("return fetch('api/v1/Auth/WhoAmI', {method: 'POST'}).then((answer) => answer.status)")
        self.assertEqual(status, 401)
