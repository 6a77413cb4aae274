"""The manual's readers in Python and the shell get through transactions, compaction and tombstones.

The tests that build the examples in other languages run those on the same kind of topic.
"""

import base64
import json
import os
import re
import subprocess
import sys
import unittest

from tests.docs import topic_with_holes as holes
from tests.fixture.local_cluster import BIN, ROOT, Cluster, wait_until

EXAMPLES = ROOT / "docs" / "examples" / "python"
PYTHON_PAGE, QUEUES_PAGE = "docs/develop/clients/python.md", "docs/develop/queues.md"


def block_of(page: str, words: str) -> str:
    """The first block of code that has these words."""
    return str(next(one for one in re.findall(r"(?ms)^```\w+\n(.*?)^```$", (ROOT / page).read_text()) if words in one))


class ReadersTest(unittest.TestCase):
    cluster: Cluster
    environment: dict[str, str]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=holes.SETTINGS))
        for topic in ("payments", "orders", "mails"):
            holes.fill(cls.cluster, topic)
        cls.environment = dict(os.environ, no_proxy="*", JANGADA_BOOTSTRAP=cls.cluster.addresses(),
                               PATH=f"{BIN}:{os.environ['PATH']}")

    def output_of(self, *command: object) -> str:
        return subprocess.check_output(list(map(str, command)), text=True, timeout=holes.WAIT, env=self.environment)

    def start(self, *arguments: object) -> subprocess.Popen[bytes]:
        process = subprocess.Popen([sys.executable, *map(str, arguments)], env=self.environment)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def snippet(self, page: str, words: str, changes: dict[str, str]) -> str:
        """A block of Python as a program. The changes choose its topic, what it prints and where it stops."""
        code = block_of(page, words).replace("127.0.0.1:7092", self.cluster.addresses())
        for old, new in changes.items():
            self.assertIn(old, code)
            code = code.replace(old, new)
        return f"import jangada\n{code}"

    def check_snippet(self, words: str, changes: dict[str, str]) -> None:
        printed = self.output_of(sys.executable, "-c", self.snippet(PYTHON_PAGE, words, changes))
        self.assertEqual(holes.payments_in(printed), holes.PAYMENTS)

    def check_worker(self, queue: str, *arguments: object) -> None:
        """It creates its queue, accepts the two payments and rejects the tombstone."""
        process = self.start(*arguments)

        def counts() -> list[int]:
            self.assertIsNone(process.poll())
            described = json.loads(self.cluster.run("queue", "describe", queue, "-o", "json", check=False) or "{}")
            return [described.get(field) for field in ("accepted_total", "dead_total", "waiting", "in_flight")]

        wait_until(lambda: counts() == [2, 1, 0, 0], holes.WAIT, f"the three jobs of {queue}", 0.2)

    def written_to(self, topic: str, *arguments: object) -> str:
        self.cluster.run("topic", "create", topic)
        process = self.start(*arguments)
        wait_until(lambda: process.poll() is not None or len(re.findall(".+", self.cluster.run("consume", topic))) >= 2,
                   holes.WAIT, f"two records in {topic}", 0.2)
        return str(self.cluster.run("consume", topic))

    def test_the_readme(self) -> None:
        program = block_of("README.md", "log.Consume").replace("127.0.0.1:7092", self.cluster.addresses())
        self.assertEqual(holes.payments_in(self.output_of(sys.executable, "-c", program)), holes.PAYMENTS)

    def test_the_tutorial(self) -> None:
        program = block_of("docs/start/tutorial.md", "consumer.poll")
        printed = self.output_of(sys.executable, "-c", program, holes.RECORDS)
        self.assertEqual(holes.payments_in(printed), holes.PAYMENTS)

    def test_the_http_page(self) -> None:
        function, *_, fetch = block_of("docs/develop/clients/http.md", "api Log/Fetch").splitlines()
        script = f"{function}\n{fetch}".replace("8092", str(self.cluster.port("http"))).replace("notes", "payments")
        records = json.loads(self.output_of("bash", "-ec", script))["records"]
        values = b"".join(base64.b64decode(one.get("value", "")) for one in records)
        self.assertEqual(holes.payments_in(values.decode()), holes.PAYMENTS)

    def test_the_payments_consumer(self) -> None:
        program = EXAMPLES / "payments_consumer.py"
        printed = self.output_of(sys.executable, program, self.cluster.addresses(), holes.RECORDS)
        self.assertEqual(holes.payments_in(printed), holes.PAYMENTS)

    def test_the_payments_worker(self) -> None:
        written = self.written_to("ledger", EXAMPLES / "payments_worker.py", self.cluster.addresses(), "a")
        self.assertEqual(holes.payments_in(written), holes.PAYMENTS)

    def test_the_invoice_worker(self) -> None:
        self.cluster.run("topic", "create", "orders.failed")
        written = self.written_to("invoices", EXAMPLES / "invoice_worker.py", self.cluster.addresses(), "a")
        self.assertEqual(written, "please pay 100 cents\n" * 2)

    def test_the_python_pages_client(self) -> None:
        self.check_snippet("client.consume", {'consume("logins"': 'consume("payments"',
                                              '"audit", "logins"': '"audit", "payments"'})

    def test_the_python_pages_consumer(self) -> None:
        self.check_snippet('"alerts"', {"logins": "payments", "record.offset": "record.value", "alice": "last"})

    def test_the_python_pages_pattern(self) -> None:
        holes.fill(self.cluster, "sales.north")
        first_values = f"[billing.poll(max_records=1)[0].value for _ in range({holes.RECORDS})]"
        self.check_snippet("re.compile", {'"billing"': '"north"', "orders": "sales",
                                          "billing.poll()[0].value": first_values})

    def test_the_python_pages_asyncio(self) -> None:
        self.cluster.run("topic", "create", "logins", "--if-not-exists")
        self.check_snippet("aio.Consumer", {'"greetings", "logins"': '"greetings", "payments"',
                                            'record.key == b"bob"': 'print(record.value) or record.key == b"last"'})

    def test_the_python_pages_worker(self) -> None:
        self.check_snippet("jangada.Worker", {'"mailers", "mails"': '"greeters", "payments"', '"mails"': '"keyless"',
                                              "break": 'if job.key == b"last": break'})

    def test_the_python_pages_transactions(self) -> None:
        program = self.snippet(PYTHON_PAGE, "def shout", {"logins": "payments"}) + "shout(jangada.Client(), 'a')"
        self.assertEqual(holes.payments_in(self.written_to("shouts", "-c", program).lower()), holes.PAYMENTS)

    def test_the_mail_worker(self) -> None:
        self.check_worker("mailers", EXAMPLES / "mail_worker.py", self.cluster.addresses())

    def test_the_queues_pages_worker(self) -> None:
        program = self.snippet(QUEUES_PAGE, "jangada.Worker", {"mailers": "senders", "timeout=3": "timeout=None"})
        self.check_worker("senders", "-c", program)

    def test_each_kind_of_reading_command(self) -> None:
        kcat = f"kcat -b {self.cluster.addresses('kafka')}"
        for command in ("jangada consume payments", "jangada consume payments -o json",
                        "jangada consume payments --latest",
                        f"jangada consume payments --queue printers --count {holes.RECORDS}",
                        f"jangada queue work shells payments --count {holes.RECORDS} --exec cat",
                        f"{kcat} -C -t payments -e -q",
                        f"{kcat} -G readers -X auto.offset.reset=earliest -c {holes.RECORDS} payments"):
            self.assertEqual(holes.payments_in(self.output_of(*command.split())), holes.PAYMENTS, command)
