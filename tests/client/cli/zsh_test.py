"""Completion in a real zsh on a terminal, from the script sourced and from the script as a file of $fpath."""

import os
import pathlib
import pty
import re
import select
import subprocess
import tempfile
import unittest

from tests.fixture.local_cluster import BIN

# Return prints the line in place of running it.
SETUP = """autoload -U compinit; compinit -u -D
show() { print -r -- "<<$BUFFER>>"; BUFFER=""; zle accept-line }; zle -N show; bindkey '^M' show; bindkey '^J' show
"""
CASES = {
    "jangada par": "jangada partition ",
    "jangada consume events --gr": "jangada consume events --group ",
    "jangada topic create events --se": "jangada topic create events --set ",
    "jangada --timeout=5 topic list --output=j": "jangada --timeout=5 topic list --output=json ",
    "jangada -b localhost:1 --tls-ca some": "jangada -b localhost:1 --tls-ca some-file.crt ",
}


class ZshTest(unittest.TestCase):
    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.home / "some-file.crt").touch()

    def assert_completes(self, zshrc: str) -> None:
        (self.home / ".zshrc").write_text(f"PS1='<<ready>>'\n{zshrc}")
        ours, its = pty.openpty()
        self.addCleanup(os.close, ours)
        environment = {"HOME": str(self.home), "PATH": f"{BIN}:{os.environ['PATH']}", "TERM": "dumb"}
        shell = self.enterContext(subprocess.Popen(["setsid", "--ctty", "zsh", "-d", "-i"], stdin=its, stdout=its,
                                                   stderr=its, cwd=self.home, env=environment))
        self.addCleanup(shell.kill)
        os.close(its)

        def read_until(pattern: str) -> str:
            shown = ""
            while not (found := re.search(pattern, shown, re.DOTALL)):
                self.assertTrue(select.select([ours], [], [], 60)[0], shown)
                shown += os.read(ours, 4096).decode()
            return found[1]
        read_until("(<<ready>>)")
        for typed, completed in CASES.items():
            os.write(ours, f"{typed}\t\n".encode())
            self.assertEqual(read_until("<<(jangada[^>]*)>>.*<<ready>>"), completed)

    def test_sourced(self) -> None:
        self.assert_completes(f"{SETUP}source <(jangada completion zsh)")

    def test_as_a_file_of_fpath(self) -> None:
        (self.home / "_jangada").write_bytes(subprocess.check_output([BIN / "jangada", "completion", "zsh"]))
        self.assert_completes(f"fpath=(~ $fpath)\n{SETUP}")
