"""docs/develop/clients/grpc.md names every call, shows the main ones in three languages, and each example runs.

The examples of one language share three nodes and run from the top of the page to its bottom. A `json` block is
what the `sh` block before it answers, field by field; "..." stands for any value, and fields may be left out.
"""

import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.docs import topic_with_holes as holes
from tests.docs import workshop

PAGE = workshop.ROOT / "docs/develop/clients/grpc.md"
PROJECT = """cmake_minimum_required(VERSION 3.25...4.4)
project(page CXX)
find_package(jangada 0.1 REQUIRED)
add_executable(page page.cc)
target_link_libraries(page PRIVATE jangada::client)
"""


# Calls that the C++ library does not make.
NOT_IN_THE_LIBRARY = {"Join", "FindCoordinator", "FetchOffsets"}


def blocks():
    """[(heading, language, code, the block that follows at once)]"""
    found, heading = [], ""
    pattern = r"^#+ (?P<heading>[^\n]+)$|^```(?P<language>\w+)\n(?P<code>.*?)^```$"
    for match in re.finditer(pattern, PAGE.read_text(), re.MULTILINE | re.DOTALL):
        if match["heading"]:
            heading = match["heading"]
        else:
            found.append((heading, match["language"], match["code"]))
    following = found[1:] + [("", "", "")]
    return [(heading, language, code, after[1:]) for (heading, language, code), after in zip(found, following)]


def calls(name):
    """The calls that one .proto file defines."""
    return set(re.findall(r"(?m)^  rpc (\w+)", (workshop.ROOT / "proto/jangada/v1" / f"{name}.proto").read_text()))


def agrees(shown, real):
    if isinstance(shown, dict):
        return isinstance(real, dict) and all(key in real and agrees(value, real[key]) for key, value in shown.items())
    if isinstance(shown, list):
        return isinstance(real, list) and len(shown) == len(real) and all(map(agrees, shown, real))
    return shown == "..." or shown == real


class ServiceTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.folder)

    def of(self, language):
        return [block for block in blocks() if block[1] == language]

    def test_every_call_of_the_log_has_an_example_in_every_language(self):
        for language in ("cpp", "python", "sh"):
            self.assertEqual(calls("log") - {heading for heading, _, _, _ in self.of(language)}, set(), language)

    def test_the_calls_of_groups_and_of_admin_have_an_example(self):
        def called(language):
            return set(re.findall(r"(\w+)\(", "".join(code for _, _, code, _ in self.of(language))))

        self.assertEqual((calls("admin") | calls("group")) - called("cpp"), NOT_IN_THE_LIBRARY)
        self.assertEqual(calls("group") - called("python"), set())

    def test_every_service_and_every_other_call_is_named(self):
        sections = dict(part.split("\n", 1) for part in PAGE.read_text().split("\n## "))
        for file in (workshop.ROOT / "proto/jangada/v1").glob("*.proto"):
            for service in re.findall(r"(?m)^service (\w+) {", file.read_text()):
                link = f"[`{service}`](../../../proto/jangada/v1/{file.name})"
                (row,) = (line for line in sections["# The gRPC API"].splitlines() if link in line)
                if file.stem not in ("log", "group", "peer"):
                    for call in calls(file.stem):
                        self.assertIn(f"`{call}`", sections.get(service, row), service)

    def test_expectations_can_fail(self):
        self.assertTrue(agrees({"a": "...", "b": [1]}, {"a": 7, "b": [1], "c": 0}))
        self.assertFalse(agrees({"a": 1}, {"a": 2}))
        self.assertFalse(agrees({"a": "..."}, {}))
        self.assertFalse(agrees([1], [1, 2]))

    def run_cpp(self, cluster, examples):
        code = self.of("cpp")[0][2]
        for number, (heading, text) in enumerate(examples):
            code += f"\n// {heading}\nstatic void Example{number}(const std::unique_ptr<Client>& client) {{\n{text}}}\n"
        code += "\nint main() {\n  const auto client = Connect();\n"
        for number, (heading, _) in enumerate(examples):
            code += f'  std::cerr << "{heading}\\n";\n  Example{number}(client);\n'
        (self.folder / "page.cc").write_text(workshop.with_ports_of(cluster, code + "}\n"))
        (self.folder / "CMakeLists.txt").write_text(PROJECT)
        # What an example makes to be looked at need not be used.
        workshop.build_outside(self.folder, self.folder / "build", "-Wno-unused-variable")
        return workshop.run(self.folder / "build" / "page", timeout=60)

    def test_the_cpp_examples_run(self):
        with workshop.three_nodes(self.folder / "nodes") as cluster:
            self.run_cpp(cluster, [(heading, text) for heading, _, text, _ in self.of("cpp")[1:]])

    def test_the_python_examples_run(self):
        python = workshop.python_clients.with_clients()
        with workshop.three_nodes(self.folder / "nodes") as cluster:
            code = "".join(f"# {heading}\n{text}\n" for heading, _, text, _ in self.of("python"))
            (self.folder / "page.py").write_text(workshop.with_ports_of(cluster, code))
            workshop.run(python, self.folder / "page.py", timeout=60)

    def test_the_grpcurl_examples_run_and_answer_what_the_page_shows(self):
        environment = dict(os.environ, PATH=f"{workshop.python_clients.TOOLS}:{os.environ['PATH']}")
        with workshop.three_nodes(self.folder / "nodes") as cluster:
            for heading, _, text, (kind, shown) in self.of("sh"):
                command = workshop.with_ports_of(cluster, text)
                answer = workshop.run("bash", "-euc", command, env=environment, timeout=60)
                if kind == "json":
                    self.assertTrue(agrees(json.loads(shown), json.loads(answer)), f"{heading}: {answer}")

    def test_the_plain_readers_get_through_transactions_and_compaction(self):
        def readers(language):
            return [text for heading, _, text, _ in self.of(language)
                    if heading != "Transactions" and re.search(r"[Ll]og[./](Consume|Fetch|ListOffsets)\b", text)]

        environment = dict(os.environ, PATH=f"{workshop.python_clients.TOOLS}:{os.environ['PATH']}")
        with workshop.harness.Cluster(nodes=1, settings=holes.SETTINGS) as cluster:
            holes.fill(cluster, "orders")
            self.assertEqual((len(readers("sh")), len(readers("python"))), (3, 4))
            code = workshop.with_ports_of(cluster, "".join(readers("sh")).replace('"partition": 1', '"partition": 0'))
            printed = workshop.run("bash", "-euc", code, env=environment, timeout=60)
            values = b"".join(map(base64.b64decode, re.findall(r'"value": "(.*)"', printed)))
            self.assertEqual(holes.payments_in(values.decode()), holes.PAYMENTS * 2)

            code = self.of("python")[0][2] + "first = log_pb2.ProduceResponse()\n" + "".join(readers("python"))
            code = workshop.with_ports_of(cluster, code.replace("read == 1004", f"read == {holes.RECORDS}"))
            printed = workshop.run(workshop.python_clients.with_clients(), "-c", code, timeout=60)
            self.assertEqual(holes.payments_in(printed), holes.PAYMENTS)
            self.assertIn(f"{holes.RECORDS} orders were billed", printed)

    def test_the_cpp_readers_get_through_transactions_and_compaction(self):
        readers = [(heading, text.replace("read < 1002", f"read < {holes.RECORDS}").replace('== "alice"', '!= "alice"'))
                   for heading, _, text, _ in self.of("cpp") if re.search(r"\b(Poll|ListOffsets)\(", text)]
        with workshop.three_nodes(self.folder / "nodes") as cluster:
            holes.fill(cluster, "orders")
            printed = self.run_cpp(cluster, readers)
        self.assertEqual(holes.payments_in(printed), holes.PAYMENTS)
        self.assertIn(f"{holes.RECORDS} records of ", printed)
