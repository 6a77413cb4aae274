"""docs/start/tutorial.md runs from top to bottom on three real nodes, and each command prints what the page shows.

Only the ports and the directory differ from a reader's, and the Python package is the one of this interpreter.
"""

import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from collections.abc import Iterator

from tests.docs.shown_commands import ROOT
from tests.fixture.local_cluster import BIN, free_offset

PATIENCE = 90  # seconds; only a failure takes so long
INSTALLATION = "python3.15 -m venv build/python && build/python/bin/pip install ."  # readme_test runs it
# A block of code, with the text since the block before it.
BLOCK = re.compile(r"(?ms)(.*?)^```(\w+)\n(.*?)^```$")
# These only look, and may show the state of a moment ago. A busy machine adds notices to them.
REPORTS = ("jangada status", "jangada topic describe", "jangada group describe", "jangada queue dead")
VARYING = {
    r"[0-9a-f]{8}-[0-9a-f-]{27}": "ID",
    r"\b\d\d:\d\d\b": "TIME",
    r" \d+\.\d+ ": " SECONDS ",
    r"^(\d \d) \d+ (?=\d,)": r"\1 EPOCH ",
}


def lines_of(output: str) -> list[str]:
    """The lines without the widths of columns, and without what differs from run to run."""
    lines = [" ".join(line.split()) for line in output.splitlines()]
    for pattern, replacement in VARYING.items():
        lines = [re.sub(pattern, replacement, line) for line in lines]
    return lines


def commands_of(block: str) -> Iterator[tuple[str, str]]:
    """Each command of a `console` block, with the output that is shown for it."""
    for part in re.split(r"(?m)^\$ ", block)[1:]:
        command, _, output = part.partition("\n")
        yield command, output


class TutorialTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.exports: list[str] = []
        offset = free_offset(3)
        self.page = re.sub(r"127\.0\.0\.1:([78]09[2-4])", lambda port: f"127.0.0.1:{int(port[1]) + offset}",
                           (ROOT / "docs/start/tutorial.md").read_text())
        self.stand_in("scripts/cluster.sh", ROOT / "scripts" / "cluster.sh", "--dir", self.directory / "cluster",
                      "--offset", offset)
        self.stand_in("build/release/bin/jangada", BIN / "jangada")
        self.stand_in("build/python/bin/python3", sys.executable)
        self.addCleanup(self.shell, "scripts/cluster.sh stop")

    def stand_in(self, name: str, *command: object) -> None:
        """Puts a script that runs the command where a reader's checkout has the program."""
        script = self.directory / name
        script.parent.mkdir(parents=True)
        script.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, command))} "$@"\n')
        script.chmod(0o755)

    def shell(self, command: str) -> subprocess.CompletedProcess[str]:
        environment = {key: value for key, value in os.environ.items() if not key.startswith("JANGADA_")}
        return subprocess.run(["bash", "-eo", "pipefail", "-c", "\n".join([*self.exports, command])],
                              cwd=self.directory, env=environment | {"JANGADA_BIN": str(BIN)},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE, check=False)

    def check_command(self, command: str, shown: list[str]) -> None:
        """Its stdout must be as shown. Of its stderr the page may leave lines out."""
        done = self.shell(command)
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}{done.stderr}")
        logged = lines_of(done.stderr)
        self.assertEqual(lines_of(done.stdout), [line for line in shown if line not in logged],
                         f"{command}\n{done.stderr}")

    def check_report(self, command: str, shown: list[str]) -> None:
        """It must come to have every line that is shown."""
        deadline = time.monotonic() + PATIENCE
        while not set(shown) <= set(lines_of((done := self.shell(command)).stdout)):
            self.assertLess(time.monotonic(), deadline, f"{command}\n{done.stdout}{done.stderr}")
            time.sleep(0.2)

    def check_console(self, url: str) -> None:
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with without_proxy.open(url, timeout=PATIENCE) as answer:
            self.assertIn("<title>Jangada</title>", answer.read().decode())

    def test_every_command_prints_what_the_page_shows(self) -> None:
        commands, consoles = [], []
        for text, language, code in BLOCK.findall(self.page):
            for url in re.findall(r"<(http://\S+)>", text):
                self.check_console(url)
                consoles.append(url)
            if saved := re.search(r"Save this as `([\w.-]+)`", text):
                (self.directory / saved[1]).write_text(code)
            elif language == "sh":
                installation, *self.exports = code.splitlines()
                self.assertEqual(installation, INSTALLATION)
                self.assertIn(INSTALLATION, (ROOT / "README.md").read_text())
            else:
                self.assertEqual(language, "console")
                for command, shown in commands_of(code):
                    check = self.check_report if command.startswith(REPORTS) else self.check_command
                    check(command, lines_of(shown))
                    commands.append(command)
        self.assertEqual(len(consoles), 1)
        self.assertIn("scripts/cluster.sh kill 1", commands)
        self.assertGreater(len(commands), 20)
