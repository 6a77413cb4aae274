"""What the usual linters say: ruff and mypy of Python code, clang-format of C++ code.

ruff reads all Python files but the older ones that pyproject.toml lists, and mypy those of them that are no tests.
scripts/lint.sh runs this file, in the environment that has both.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sysconfig
import tempfile
import tomllib
import unittest

from tests.fixture.python_clients import FOLDER, ROOT, TOOLS

CPP_FOLDERS = ["include", "base", "raft", "storage", "server", "client", "tests"]


def run(*words: str | pathlib.Path, stdin: str = "", cwd: pathlib.Path = ROOT) -> tuple[int, str]:
    """The exit code, and all that was printed."""
    done = subprocess.run(words, cwd=cwd, input=stdin, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


class PythonTest(unittest.TestCase):
    ruff = FOLDER / "bin" / "ruff"
    mypy = FOLDER / "bin" / "mypy"

    def test_new_files_pass_the_linter(self) -> None:
        code, printed = run(self.ruff, "check", "--quiet", ROOT)
        self.assertEqual(code, 0, printed)

    def test_new_sources_pass_the_type_checker(self) -> None:
        code, printed = run(self.ruff, "check", "--show-files", ROOT)
        self.assertEqual(code, 0, printed)
        files = [pathlib.Path(line).relative_to(ROOT) for line in printed.splitlines() if line.endswith(".py")]
        self.assertIn(pathlib.Path(__file__).relative_to(ROOT), files)
        # The Python package needs its generated code: the next test checks its types.
        elsewhere = ("tests", "client/python", "docs/examples/python")
        sources = [file for file in files if not any(map(file.is_relative_to, elsewhere))]
        if sources:
            code, printed = run(self.mypy, *sources)
            self.assertEqual(code, 0, printed)

    def test_the_client_its_page_and_the_service_pass_the_type_checker(self) -> None:
        shown = re.findall(r"(?ms)^```python\n(.*?)^```", (ROOT / "docs/develop/clients/python.md").read_text())
        shown.append("import grpc\nfrom jangada.v1 import admin_pb2, admin_pb2_grpc\n"
                     "admin = admin_pb2_grpc.AdminStub(grpc.insecure_channel('127.0.0.1:7092'))")
        # An ignored error that is none is an error, so these lines prove that the types are more than Any.
        wrong = ["client.produce('events', 1)  # type: ignore[arg-type]",
                 "jangada.Producer(client).send('events', 1)  # type: ignore[arg-type]",
                 "jangada.Producer(client, value_serializer=hex).send('events', b'')  # type: ignore[arg-type]",
                 "text: str | None = jangada.Consumer(client, 'g', 't').poll()[0].value  # type: ignore[assignment]",
                 "word: str | None = next(iter(jangada.Worker(client, 'q', 't'))).value  # type: ignore[assignment]",
                 "admin.ListTopics(admin_pb2.DeleteTopicRequest())  # type: ignore[arg-type]"]
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(pathlib.Path(sysconfig.get_path("purelib"), "jangada"), folder / "jangada")
        (folder / "page.py").write_text("\n".join([*shown, *wrong]))
        code, printed = run(self.mypy, "--strict", "--follow-imports=silent", "--cache-dir", TOOLS / "mypy-of-package",
                            "--python-version", "3.15", "page.py", *ROOT.glob("docs/examples/python/*_worker.py"),
                            *(f"jangada/{file.name}" for file in folder.glob("jangada/*.py")), cwd=folder)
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
        cores = int(os.environ.get("JOBS", 1))
        jobs = [subprocess.Popen(["clang-format-19", "--dry-run", "--Werror", *files[part::cores]],
                                 text=True, stderr=subprocess.PIPE) for part in range(cores)]
        found = "".join(job.communicate()[1] for job in jobs)
        self.assertFalse(found, f"{found}\nscripts/check.sh --fix formats every file")
