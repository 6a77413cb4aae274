"""clang-tidy finds nothing in the C++ files that older_cpp_files.txt does not list.

JANGADA_BUILD names the build folder, whose compile commands and generated headers it needs.
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("JANGADA_BUILD", ROOT / "build" / "release"))
CPP_FOLDERS = ["include", "base", "raft", "storage", "server", "client", "tests", "docs"]
OLDER = [line for line in pathlib.Path(__file__).with_name("older_cpp_files.txt").read_text().splitlines()
         if not line.startswith("#")]


def new_files() -> list[pathlib.Path]:
    found = {path for folder in CPP_FOLDERS for path in (ROOT / folder).rglob("*") if path.suffix in (".h", ".cc")}
    return sorted(found - {ROOT / name for name in OLDER})


def included_by(sources: list[pathlib.Path]) -> set[pathlib.Path]:
    """Also through other headers."""
    found: set[pathlib.Path] = set()
    unread = list(sources)
    while unread:
        file = unread.pop()
        for name in re.findall(r'(?m)^#include "(.*)"', file.read_text()):
            places = (folder / name for folder in (file.parent, ROOT, ROOT / "include"))
            new = {place for place in places if place.is_file()} - found
            found |= new
            unread += new
    return found


def lint(files: list[pathlib.Path]) -> subprocess.CompletedProcess[str]:
    """A header is judged with the given sources that include it, or else by itself. Other headers are not judged."""
    headers = [file for file in files if file.suffix == ".h"]
    sources = [file for file in files if file.suffix == ".cc"]
    alone = sorted(set(headers) - included_by(sources))
    header_filter = "^(" + "|".join(re.escape(str(header)) for header in headers) + ")$"
    return subprocess.run([sys.executable, ROOT / "scripts" / "lib" / "lint.py", "--build", BUILD, "--together",
                           "--header-filter", header_filter, *sources, *alone],
                          cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


class NewFilesTest(unittest.TestCase):
    def test_new_files_pass(self) -> None:
        done = lint(new_files())
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_older_files_are_there(self) -> None:
        gone = [name for name in OLDER if not (ROOT / name).is_file()]
        self.assertEqual(gone, [], "moved or deleted: say so in tests/lint/older_cpp_files.txt")

    def test_findings_are_reported_for_the_given_files_only(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("included.h", "alone.h", "older.h", "source.cc"):
            (folder / name).write_text(f"struct In{name.replace('.', '_')} {{ In{name.replace('.', '_')}(int); }};\n")
        with (folder / "source.cc").open("a") as source:
            source.write('#include "included.h"\n#include "older.h"\n')
        done = lint([folder / name for name in ("included.h", "alone.h", "source.cc")])
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertEqual(sorted(re.findall(r"([\w.]+):\d+:\d+: error: .*explicit-constructor", done.stdout)),
                         ["alone.h", "included.h", "source.cc"], done.stdout)


if __name__ == "__main__":
    unittest.main()
