"""A transaction of the command line that stays open while a test does something to its cluster."""

import subprocess
import unittest

from tests.integration.cli_harness import Cli, harness

PATIENCE_S = 60


class OpenTransaction:
    def __init__(self, test: unittest.TestCase, cli: Cli, topic: str) -> None:
        self.cli = cli
        self.topic = topic
        self.process = test.enterContext(cli.start(
            "produce", topic, "--transaction", "--transactional-id", "survivor", "--json",
            "--timeout", str(2 * PATIENCE_S), stdin=subprocess.PIPE, bufsize=0))
        test.addCleanup(self.process.kill)

    def write(self, value: str, partition: int = 0) -> None:
        """Returns when the record is in the log."""
        self.process.stdin.write(f'{{"value": "{value}", "partition": {partition}}}\n'.encode())
        words = ("consume", self.topic, "--partition", str(partition), "--isolation", "read-uncommitted")
        harness.wait_until(lambda: value in self.cli.run(*words).out.splitlines(), PATIENCE_S, f"the record '{value}'")

    def commit(self) -> tuple[int, str]:
        """The exit code of the command, and its errors."""
        errors = self.process.communicate(timeout=3 * PATIENCE_S)[1]
        return self.process.returncode, errors.decode()
