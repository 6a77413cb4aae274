"""The manual's readers in Python and curl get through transactions, compaction and tombstones.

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
from tests.fixture.local_cluster import ROOT, Cluster, wait_until

EXAMPLES = ROOT / "docs" / "examples" / "python"


def block_of(page: str, words: str) -> str:
    """The first block of code that has these words."""
    return str(next(one for one in re.findall(r"(?ms)^```\w+\n(.*?)^```$", (ROOT / page).read_text()) if words in one))


class ReadersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=holes.SETTINGS))
        for topic in ("payments", "orders"):
            holes.fill(cls.cluster, topic)

    def output_of(self, *command: object) -> str:
        return subprocess.check_output(list(map(str, command)), text=True, timeout=holes.WAIT, env=dict(
            os.environ, no_proxy="*", JANGADA_BOOTSTRAP=self.cluster.addresses()))

    def written_by(self, worker: str, topic: str) -> str:
        self.cluster.run("topic", "create", topic)
        process = subprocess.Popen([sys.executable, EXAMPLES / worker, self.cluster.addresses(), "a"])
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until(lambda: process.poll() is not None or self.cluster.run("consume", topic).count("\n") >= 2,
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
        self.assertEqual(holes.payments_in(self.written_by("payments_worker.py", "ledger")), holes.PAYMENTS)

    def test_the_invoice_worker(self) -> None:
        self.cluster.run("topic", "create", "orders.failed")
        self.assertEqual(self.written_by("invoice_worker.py", "invoices"), "please pay 100 cents\n" * 2)
