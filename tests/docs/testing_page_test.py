"""The pytest fixture and the cluster with users of docs/develop/testing.md do what the page says."""

import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

from tests.docs.shown_commands import ROOT
from tests.fixture.dev_run import DevRun
from tests.fixture.local_cluster import BIN, PORTS, free_offset, listens, wait_until

EXAMPLES = ROOT / "docs" / "examples"
PATIENCE = 300  # seconds; only a failure takes so long
IMPORTS = "import json, os, signal, jangada\nfrom jangada.testing import cluster_fixture\n"


class UsersTest(unittest.TestCase):
    def test_the_command_of_the_page_passes(self) -> None:
        page = (ROOT / "docs/develop/testing.md").read_text().replace("\\\n", "")
        (line,) = re.findall(r"(?m)^jangada dev (.*test_with_users.sh)$", page)
        port = str(PORTS["kafka"] + free_offset(1) + 1)
        with DevRun(*shlex.split(line.replace("9092", port)), cwd=ROOT) as run:
            self.assertEqual(run.process.wait(PATIENCE), 0, run.output())
            self.assertIn("passed\n", run.output())


class FixtureTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.temporary = self.folder / "tmp"
        self.temporary.mkdir()

    def pytest(self, tests: str, *within: str, **variables: str) -> tuple[int, str]:
        (self.folder / "test_it.py").write_text(tests)
        environment = {**os.environ, "TMPDIR": str(self.temporary), "PATH": f"{BIN}:{os.environ['PATH']}",
                       "PYTEST_ADDOPTS": "", **variables}
        done = subprocess.run([*within, sys.executable, "-m", "pytest", "test_it.py"], cwd=self.folder, env=environment,
                              capture_output=True, text=True, timeout=PATIENCE, check=False)
        return done.returncode, done.stdout + done.stderr

    def test_the_example_passes_beside_the_settings_for_another_cluster_and_leaves_nothing(self) -> None:
        code, printed = self.pytest((EXAMPLES / "python" / "test_orders.py").read_text(),
                                    JANGADA_BOOTSTRAP="no address", JANGADA_USER="ana")
        self.assertEqual((code, list(self.temporary.iterdir())), (0, []), printed)
        self.assertRegex(printed, r"= 1 passed in ")

    def test_under_jangada_dev_only_a_fixture_with_options_starts_a_cluster_and_its_variables_end_with_it(self) -> None:
        code, printed = self.pytest(IMPORTS + """
outer = os.environ["JANGADA_BOOTSTRAP"]
plain = cluster_fixture()
secured = cluster_fixture("--set", "security.authentication=true", "--set", "security.acls=true", scope="function")
def test_secured(plain, secured):
    assert os.environ["JANGADA_BOOTSTRAP"] == secured.grpc != outer
    with jangada.Client() as client:
        assert "CN=admin" in str(client.whoami())
def test_plain(plain):
    assert os.environ["JANGADA_BOOTSTRAP"] == plain.grpc == outer
    assert plain.tls_dir is None and "JANGADA_TLS_DIR" not in os.environ
""", "jangada", "dev", "--")
        self.assertEqual(code, 0, printed)

    def test_a_failed_test_keeps_the_logs_and_warnings_are_shown(self) -> None:
        code, printed = self.pytest(IMPORTS + """
cluster = cluster_fixture("--set", "node.id=7")
def test_it(cluster):
    assert False
""")
        (log,) = self.temporary.glob("*/node-1.log")
        self.assertEqual(code, 1, printed)
        self.assertIn(f"logs are kept in {log.parent}", printed)
        self.assertIn("--set node.id is ignored", printed)

    def test_a_cluster_that_cannot_start_says_why(self) -> None:
        tests = IMPORTS + "cluster = cluster_fixture('--set', 'num.partitions=3')\ndef test_it(cluster): pass\n"
        self.assertRegex(self.pytest(tests)[1], r"\njangada: .*here the option is kafka.default_partitions\n")
        self.assertIn("no `jangada` on the PATH", self.pytest(tests, PATH=str(self.folder))[1])

    def test_a_jangada_that_does_not_describe_its_cluster_is_named_as_too_old(self) -> None:
        old = self.folder / "jangada"  # as 0.5.0, it leaves stdout to the command and sets no JANGADA_DEV
        old.write_text('#!/bin/sh\nwhile [ "$1" != -- ]; do shift; done\nshift\nexec "$@"\n')
        old.chmod(0o755)
        tests = IMPORTS + "cluster = cluster_fixture()\ndef test_it(cluster): pass\n"
        self.assertIn(f"{old} is too old", self.pytest(tests, PATH=f"{self.folder}:{os.environ['PATH']}")[1])

    def test_the_cluster_ends_when_the_tests_are_killed(self) -> None:
        code, printed = self.pytest(IMPORTS + """
cluster = cluster_fixture()
def test_it(cluster):
    with open("cluster.json", "w") as file:
        json.dump(vars(cluster), file)
    os.kill(os.getpid(), signal.SIGKILL)
""")
        self.assertEqual(code, -9, printed)
        cluster = json.loads((self.folder / "cluster.json").read_text())
        wait_until(lambda: not os.path.exists(cluster["directory"]), PATIENCE, "the end of the run")
        self.assertFalse(listens(int(cluster["grpc"].rpartition(":")[2])))
