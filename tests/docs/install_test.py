"""What `cmake --install` leaves behind is complete, no more than was meant, and enough for somebody else's project."""

import os
import pathlib
import re
import shutil
import tempfile
import unittest

from tests.docs import workshop

HEADERS = sorted(path.name for path in (workshop.ROOT / "include" / "jangada").glob("*.h"))
OTHERS = {
    "bin/jangada", "bin/jangada-server", "share/jangada/jangada.yaml", "share/jangada/jangada-server.service",
    *(f"share/jangada/proto/jangada/v1/{path.name}" for path in (workshop.ROOT / "proto").rglob("*.proto")
      if path.stem not in ("peer", "backup_calls", "bucket_objects", "controller_calls", "controller_records")),
    "share/jangada/jangada-mirror.service",
    "share/jangada/prometheus-alerts.yml", "share/jangada/grafana-dashboard.json",
    "share/bash-completion/completions/jangada", "share/zsh/site-functions/_jangada"}
PACKAGE = {"jangada-config.cmake", "jangada-config-version.cmake", "jangada-targets.cmake",
           "jangada-targets-relwithdebinfo.cmake", "jangada-targets-debug.cmake"}
SHARED_PROJECT = {
    "CMakeLists.txt": """cmake_minimum_required(VERSION 3.25...4.4)
project(bus CXX)
find_package(jangada REQUIRED)
add_library(bus SHARED bus.cc)
target_link_libraries(bus PRIVATE "$<LINK_LIBRARY:WHOLE_ARCHIVE,jangada::client>")
add_executable(main main.cc)
target_link_libraries(main PRIVATE bus)
""",
    "bus.cc": """#include <jangada/client.h>
using namespace jangada::client;
void Create() { Client::Make({.bootstrap = BootstrapFromEnvironment()}).value()->CreateTopic({.name = "bus"}, 60'000).value(); }
""",
    "main.cc": "void Create();\nint main() { Create(); }\n"}


class InstallTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        shutil.rmtree(workshop.INSTALLED, ignore_errors=True)
        workshop.run("cmake", "--install", workshop.BUILD, "--prefix", workshop.INSTALLED)

    def installed(self):
        return {path.relative_to(workshop.INSTALLED).as_posix()
                for path in workshop.INSTALLED.rglob("*") if path.is_file()}

    def test_it_is_what_was_meant_and_no_more(self):
        library = {path for path in self.installed() if path.startswith("lib")}
        rest = self.installed() - library - {f"include/jangada/{header}" for header in HEADERS}
        self.assertEqual(rest, OTHERS)
        self.assertEqual({path.rpartition("/")[2] for path in library} - PACKAGE, {"libjangada.a"})

    def test_public_headers_bring_in_nothing_but_the_standard_library(self):
        with tempfile.TemporaryDirectory() as folder:
            everything = pathlib.Path(folder) / "everything.cc"
            everything.write_text("".join(f"#include <jangada/{header}>\n" for header in HEADERS))
            text = workshop.run("c++", "-std=c++23", "-E", "-I", workshop.INSTALLED / "include", everything)
        files = set(re.findall(r'^# \d+ "(/[^"]+)"', text, re.MULTILINE)) - {str(everything)}
        foreign = {file for file in files if re.search(r"grpc|google|absl|rocksdb|boost|spdlog|asio", file)}
        self.assertEqual(foreign, set())
        ours = {path.name for path in map(pathlib.Path, files) if path.is_relative_to(workshop.INSTALLED)}
        self.assertEqual(ours, set(HEADERS))

    def test_the_whole_archive_links_into_a_shared_library_that_finds_its_cluster_in_the_environment(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in SHARED_PROJECT.items():
            (folder / name).write_text(text)
        workshop.build_outside(folder, folder / "build")
        with workshop.harness.Cluster(nodes=1, settings=["shards=1"]) as cluster:
            nodes = f"{cluster.address(1)} , {cluster.address(1)}"
            workshop.run(folder / "build" / "main", env=dict(os.environ, JANGADA_BOOTSTRAP=nodes))
            self.assertIn("bus", cluster.run("topic", "list"))

    def test_the_installed_program_takes_the_installed_configuration(self):
        server = workshop.INSTALLED / "bin" / "jangada-server"
        self.assertRegex(workshop.run(server, "--version"), r"^\d+\.\d+\.\d+ \([\w-]+\)$")
        config = workshop.INSTALLED / "share" / "jangada" / "jangada.yaml"
        self.assertIn("127.0.0.1:7092", workshop.run(server, "--config", config, "--print-config"))

    def test_the_installed_completion_is_what_the_program_prints(self):
        script = (workshop.INSTALLED / "share" / "bash-completion" / "completions" / "jangada").read_text()
        self.assertEqual(script, workshop.run(workshop.INSTALLED / "bin" / "jangada", "completion", "bash"))
        self.assertIn("complete -F _jangada jangada", script)

    def test_the_configuration_that_the_operators_page_shows_is_valid(self):
        page = (workshop.ROOT / "docs/operate/install.md").read_text()
        shown = re.findall(r"^```yaml\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
        nodes = [text for text in shown if text.startswith("data_dir:")]
        self.assertEqual(len(nodes), 1)
        with tempfile.TemporaryDirectory() as folder:
            config = pathlib.Path(folder) / "jangada.yaml"
            config.write_text(nodes[0])
            printed = workshop.run(workshop.INSTALLED / "bin" / "jangada-server", "--config", config, "--print-config")
        self.assertIn("advertised: 10.0.0.1:7092", printed)
