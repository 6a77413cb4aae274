"""The example of docs/develop/queues.md runs and prints what it says, and its settings have those defaults."""

import json
import os
import re
import subprocess
import sys
import unittest

import jangada

from tests.docs.shown_commands import ROOT
from tests.fixture.local_cluster import BIN, Cluster

PAGE = (ROOT / "docs/develop/queues.md").read_text()
PATIENCE = 90


class QueuesPageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=["shards=1", "groups.partitions=1"]))

    def described(self, queue):
        return json.loads(self.cluster.run("queue", "describe", queue, "-o", "json"))

    def test_the_example_runs(self):
        environment = os.environ | {"JANGADA_BOOTSTRAP": self.cluster.addresses(),
                                    "PATH": f"{BIN}:{os.environ['PATH']}"}
        printed = ""
        for language, code in re.findall(r"(?ms)^```(sh|python)\n(.*?)^```$", PAGE):
            ran = subprocess.run(["bash", "-ec", code] if language == "sh" else [sys.executable, "-c", code],
                                 env=environment, capture_output=True, text=True, timeout=PATIENCE, check=False)
            self.assertEqual(ran.returncode, 0, ran.stderr)
            printed += ran.stdout
        self.assertEqual(printed.splitlines().count("nobody"), 2, printed)
        self.assertIn(re.findall(r"(?ms)^```text\n(.*?)^```$", PAGE)[0], printed)
        self.assertIn("mail to carol@example.com", printed)
        queue = self.described("mailers")
        self.assertEqual((queue["accepted_total"], queue["dead_total"], queue["waiting"]), (4, 1, 0))

    def test_every_setting_is_listed_with_its_default(self):
        listed = dict(re.findall(r"(?m)^\| `([\w.]+)` \| (?:`([^`]+)`|empty)", PAGE))
        with jangada.Client(self.cluster.addresses()) as client:
            client.create_topic("plain")
            client.create_queue("plain", "plain")
            by_grpc = {"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed",
                       "share.retry.backoff.ms": "10000", "share.deliver.at.enable": "true"}
            self.assertEqual(client.describe_queue("plain").configs, listed | by_grpc)
