"""The Python package: its wheel is built and installed, and its types are checked outside the checkout.

The first run installs the tools of requirements.txt into build/python-tools, and needs Python's package registry.
The wheel is installed there too. CMakeLists.txt then runs each python_*_cases.py with that Python.
"""

import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

from tests.packages.support import HERE, ROOT, run

TOOLS = ROOT / "build" / "python-tools"


def install_tools() -> None:
    wanted, installed = HERE / "requirements.txt", TOOLS / "installed.txt"
    if installed.exists() and installed.read_text() == wanted.read_text():
        return
    run(sys.executable, "-m", "venv", "--clear", TOOLS)
    run(TOOLS / "bin" / "pip", "install", "--no-compile", "--requirement", wanted)
    shutil.copy(wanted, installed)


class PythonPackageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        install_tools()
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        run("hatchling", "build", "--target", "wheel", "--directory", cls.folder, cwd=ROOT,
            env=dict(os.environ, PATH=f"{TOOLS / 'bin'}:{os.defpath}"))
        wheel = next(cls.folder.glob("jangada-*-py3-none-any.whl"))
        shutil.unpack_archive(wheel, cls.folder, "zip")
        run(TOOLS / "bin" / "pip", "install", "--no-index", "--no-deps", "--force-reinstall", wheel)

    def test_the_wheel_says_that_it_is_typed_and_what_it_needs(self) -> None:
        self.assertTrue((self.folder / "jangada" / "py.typed").exists())
        metadata = next(self.folder.glob("*.dist-info/METADATA")).read_text()
        self.assertEqual(re.findall(r"(?m)^Requires-Dist: ([\w-]+)>=[\d.]+$", metadata),
                         ["grpcio", "protobuf", "google-crc32c"])

    def test_the_client_its_page_and_the_service_pass_the_type_checker_for_the_oldest_python(self) -> None:
        shown = re.findall(r"(?ms)^```python\n(.*?)^```", (ROOT / "docs" / "python.md").read_text())
        shown.append("import grpc\nfrom jangada.v1 import admin_pb2, admin_pb2_grpc\n"
                     "admin = admin_pb2_grpc.AdminStub(grpc.insecure_channel('127.0.0.1:7092'))")
        # An ignored error that is none is an error, so these lines prove that the types are more than Any.
        wrong = ["client.produce('events', 1)  # type: ignore[arg-type]",
                 "jangada.Producer(client).send('events', 1)  # type: ignore[arg-type]",
                 "jangada.Producer(client, value_serializer=hex).send('events', b'')  # type: ignore[arg-type]",
                 "text: str | None = jangada.Consumer(client, 'g', 't').poll()[0].value  # type: ignore[assignment]",
                 "word: str | None = next(iter(jangada.Worker(client, 'q', 't'))).value  # type: ignore[assignment]",
                 "admin.ListTopics(admin_pb2.DeleteTopicRequest())  # type: ignore[arg-type]"]
        (self.folder / "page.py").write_text("\n".join([*shown, *wrong]))
        run(TOOLS / "bin" / "mypy", "--strict", "--follow-imports=silent", "--cache-dir", TOOLS / "cache",
            "--python-version", "3.10", "page.py", *(ROOT / "docs" / "examples" / "python").glob("*_worker.py"),
            *(f"jangada/{file.name}" for file in self.folder.glob("jangada/*.py")), cwd=self.folder)


if __name__ == "__main__":
    unittest.main()
