"""`jangada dev` as a command: its output, arguments and environment. dev_test.py has its processes and faults."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile

from tests.fixture.dev_run import DevRun
from tests.fixture.local_cluster import BIN
from tests.integration.cli_harness import PRINTED, SHAPES, Cli, CliTest, mismatch


class DevCommandTest(CliTest):
    def setUp(self) -> None:
        self.cli: Cli = Cli()

    def test_it_prints_its_addresses_as_json(self) -> None:
        with DevRun() as run:
            self.assertIsNone(mismatch(SHAPES["dev"][0], run.addresses()))
        PRINTED["json"].add("dev")

    def test_the_command_keeps_its_words_its_streams_and_its_exit_code(self) -> None:
        words = ["[a,b]", "", "--", "++", "--help", "-o", "json", "--nodes=2", " a, b"]
        ran = self.cli.run("dev", "--faults", "kill,cut", "--calm", "1h", "--seed", "0", "--",
                           "sh", "-c", 'cat; printf "%s\n" "$@"; exit 42', "sh", *words, data="input\n",
                           TMPDIR=self.cli.home.name)
        self.assertEqual((ran.code, ran.out.splitlines()), (42, ["input", *words]), ran)
        self.assertRegex(ran.err, r"JANGADA_BOOTSTRAP=127.0.0.1:\d+\nexport KAFKA_BOOTSTRAP_SERVERS=127.0.0.1:\d+\n")
        self.assertEqual(ran.err.splitlines()[-1], "jangada dev: 0 faults with --seed 0: 0 kill, 0 cut")
        PRINTED["table"].add("dev")

    def test_the_settings_for_another_cluster_reach_neither_nodes_nor_command(self) -> None:
        script = 'echo "$MINE $JANGADA_PROFILE $KAFKA_BOOTSTRAP_SERVERS"; "$0" cluster nodes -o json'
        ran = self.cli.run("dev", "--", "sh", "-c", script, str(BIN / "jangada"), MINE="kept",
                           JANGADA_BOOTSTRAP="no address", KAFKA_BOOTSTRAP_SERVERS="no address", JANGADA_PROFILE="real",
                           JANGADA_USER="ana", JANGADA_TLS_DIR="missing", JANGADA_SET_TLS_DIR="missing")
        self.assertEqual(ran.code, 0, ran)
        variables, nodes = ran.out.split("\n", 1)
        self.assertEqual(variables.split(), ["kept", json.loads(nodes)["nodes"][0]["kafka"]])

    def test_mistakes_are_explained(self) -> None:
        self.refused(2, "jangada dev -- pytest", "dev", "pytest", "-x")
        self.refused(2, "did you mean 'pause'", "dev", "--faults", "kill,pauze")
        self.refused(2, "at most 9", "dev", "--nodes", "10")
        self.refused(2, "add --faults all", "dev", "--seed", "1")
        self.refused(1, "set TMPDIR", "dev", TMPDIR=f"{self.cli.home.name}/missing")
        self.assertIn("COMMAND is missing", self.cli.run("dev", "--").err)
        ran = self.cli.run("dev", "--", "./no-such-program", TMPDIR=self.cli.home.name)
        self.assertEqual(ran.code, 127, ran)
        self.assertIn("cannot run './no-such-program': No such file", ran.err)

    def test_a_server_that_is_missing_or_does_not_start_is_named(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(BIN / "jangada", folder)
        for expected in ("install jangada-server", "code 3; its log ends with: out of luck"):
            ran = subprocess.run([folder / "jangada", "dev"], capture_output=True, text=True, timeout=90, check=False,
                                 env={**os.environ, "TMPDIR": str(folder)})
            self.assertEqual(ran.returncode, 1)
            self.assertIn(expected, ran.stderr)
            (folder / "jangada-server").write_text("#!/bin/sh\necho out of luck; exit 3\n")
            (folder / "jangada-server").chmod(0o755)
