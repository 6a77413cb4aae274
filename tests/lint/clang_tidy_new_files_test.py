"""clang-tidy finds nothing in the C++ files that older_cpp_files.txt does not list.

The last release has passed this test, so only the files that differ from it are judged. All are judged if the checks
differ too, or if git does not know that release, as in a tarball or a shallow clone.
JANGADA_BUILD names the build folder, whose compile commands and generated headers it needs.
"""

import functools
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
RELEASE = "bd2a845"
OLDER_LIST = "tests/lint/older_cpp_files.txt"
CONFIG = ".clang-tidy"
OLDER = [line for line in (ROOT / OLDER_LIST).read_text().splitlines() if not line.startswith("#")]


def new_files() -> list[pathlib.Path]:
    found = {path for folder in CPP_FOLDERS for path in (ROOT / folder).rglob("*") if path.suffix in (".h", ".cc")}
    return sorted(found - {ROOT / name for name in OLDER})


def git(root: pathlib.Path, *words: str) -> str:
    return subprocess.run(["git", "-C", root, *words], capture_output=True, text=True, timeout=120, check=True).stdout


def unchanged_since(release: str, root: pathlib.Path = ROOT) -> set[pathlib.Path]:
    """The files that were judged in that release as they are now, with the same checks."""
    try:
        released = set(git(root, "ls-tree", "-r", "-z", "--name-only", release).split("\0")[:-1])
        changed = set(git(root, "diff", "-z", "--name-only", "--no-renames", "--relative", release, "--").split("\0"))
        unjudged = set(git(root, "show", f"{release}:./{OLDER_LIST}").splitlines())
    except (OSError, subprocess.CalledProcessError):
        return set()
    return set() if CONFIG in changed else {root / name for name in released - changed - unjudged}


def with_includers(changed: list[pathlib.Path], others: list[pathlib.Path]) -> list[pathlib.Path]:
    """Adds a source of `others` for each header that no changed source includes: its own, or else the first."""
    files = list(changed)
    covered = included_by([file for file in files if file.suffix == ".cc"])
    includes = functools.cache(lambda source: included_by([source]))
    for header in (file for file in changed if file.suffix == ".h"):
        sources = sorted((file for file in others if file.suffix == ".cc"),
                         key=lambda file: file != header.with_suffix(".cc"))
        if header not in covered and (source := next((one for one in sources if header in includes(one)), None)):
            files.append(source)
            covered |= includes(source)
    return files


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
        every, unchanged = new_files(), unchanged_since(RELEASE)
        files = with_includers([file for file in every if file not in unchanged],
                               [file for file in every if file in unchanged])
        print(f"judging {len(files)} of {len(every)} files", file=sys.stderr)
        if files:
            done = lint(files)
            self.assertEqual(done.returncode, 0, done.stdout)

    def test_only_files_that_a_release_has_judged_are_skipped(self) -> None:
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / OLDER_LIST).parent.mkdir(parents=True)
        for name in ("same.cc", "edited.cc", "moved.cc", "older.cc", ".clang-tidy", OLDER_LIST):
            (root / name).write_text("older.cc\n")
        self.assertEqual(unchanged_since("HEAD", root), set(), "without a repository")
        git(root, "init")
        git(root, "add", ".")
        release = git(root, "write-tree").strip()
        git(root, "mv", "moved.cc", "elsewhere.cc")
        for name in ("edited.cc", "untracked.cc", OLDER_LIST):
            (root / name).write_text("")
        self.assertEqual(unchanged_since(release, root), {root / "same.cc", root / ".clang-tidy"})
        self.assertEqual(unchanged_since(RELEASE, root), set(), "without that release")
        (root / ".clang-tidy").write_text("")
        self.assertEqual(unchanged_since(release, root), set(), "with other checks")

    def test_a_changed_header_is_judged_through_one_source_that_includes_it(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        texts = {"inner.h": "", "outer.h": '#include "inner.h"', "apart.cc": "", "user.cc": '#include "outer.h"',
                 "outer.cc": '#include "outer.h"'}
        for name, text in texts.items():
            (folder / name).write_text(text)

        def judged(*changed: str) -> list[str]:
            return [file.name for file in with_includers([folder / name for name in changed],
                                                         [folder / name for name in texts if name not in changed])]
        self.assertEqual(judged("inner.h"), ["inner.h", "user.cc"])
        self.assertEqual(judged("outer.h", "inner.h"), ["outer.h", "inner.h", "outer.cc"])
        self.assertEqual(judged("outer.h", "user.cc"), ["outer.h", "user.cc"])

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
