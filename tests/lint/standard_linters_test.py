"""What the usual linters say: ruff and mypy of Python code, clang-format of C++ code.

ruff reads all Python files but the older ones that pyproject.toml lists, and mypy those of them that are no tests. The
first run installs both into build/linters, in the versions of requirements.txt, and needs Python's package registry.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import tomllib
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
REQUIREMENTS = pathlib.Path(__file__).with_name("requirements.txt")
LINTERS = ROOT / "build" / "linters"
CPP_FOLDERS = ["include", "base", "raft", "storage", "server", "client", "tests"]


def install() -> None:
    """Makes the virtual environment, unless it has what requirements.txt asks for."""
    installed = LINTERS / "installed.txt"
    if installed.exists() and installed.read_text() == REQUIREMENTS.read_text():
        return
    shutil.rmtree(LINTERS, ignore_errors=True)
    subprocess.run([sys.executable, "-m", "venv", LINTERS], check=True)
    subprocess.run([LINTERS / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check", "--no-deps",
                    "--requirement", REQUIREMENTS], check=True)
    installed.write_text(REQUIREMENTS.read_text())


def run(*words: str | pathlib.Path, stdin: str = "") -> tuple[int, str]:
    """The exit code, and all that was printed."""
    done = subprocess.run(words, cwd=ROOT, input=stdin, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


class PythonTest(unittest.TestCase):
    ruff = LINTERS / "bin" / "ruff"
    mypy = LINTERS / "bin" / "mypy"

    @classmethod
    def setUpClass(cls) -> None:
        install()

    def test_new_files_pass_the_linter(self) -> None:
        code, printed = run(self.ruff, "check", "--quiet", ROOT)
        self.assertEqual(code, 0, printed)

    def test_new_sources_pass_the_type_checker(self) -> None:
        code, printed = run(self.ruff, "check", "--show-files", ROOT)
        self.assertEqual(code, 0, printed)
        files = [pathlib.Path(line).relative_to(ROOT) for line in printed.splitlines() if line.endswith(".py")]
        self.assertIn(pathlib.Path(__file__).relative_to(ROOT), files)
        # The Python package needs its generated code: tests/packages/python_package_test.py checks its types.
        elsewhere = ("tests", "client/python", "docs/examples/python")
        sources = [file for file in files if not any(map(file.is_relative_to, elsewhere))]
        if sources:
            code, printed = run(self.mypy, *sources)
            self.assertEqual(code, 0, printed)

    def test_bad_code_is_found(self) -> None:
        code, printed = run(self.ruff, "check", "--stdin-filename", "scripts/lib/new.py", "-", stdin="import os\n")
        self.assertEqual(code, 1, printed)
        self.assertIn("`os` imported but unused", printed)
        with tempfile.TemporaryDirectory() as folder:
            new = pathlib.Path(folder) / "new.py"
            new.write_text("def twice(number):\n    return 2 * number\n")
            code, printed = run(self.mypy, new)
        self.assertEqual(code, 1, printed)
        self.assertIn("missing a type annotation", printed)

    def test_older_files_are_there(self) -> None:
        older = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["ruff"]["extend-exclude"]
        gone = [file for file in older if not (ROOT / file).is_file()]
        self.assertEqual(gone, [], "moved or deleted: say so in pyproject.toml")


class CppTest(unittest.TestCase):
    def test_files_are_formatted(self) -> None:
        files = sorted(str(path) for folder in CPP_FOLDERS for path in (ROOT / folder).rglob("*")
                       if path.suffix in (".h", ".cc"))
        cores = os.cpu_count() or 1
        jobs = [subprocess.Popen(["clang-format-19", "--dry-run", "--Werror", *files[part::cores]],
                                 text=True, stderr=subprocess.PIPE) for part in range(cores)]
        found = "".join(job.communicate()[1] for job in jobs)
        self.assertFalse(found, f"{found}\nscripts/check.sh --fix formats every file")


if __name__ == "__main__":
    unittest.main()
