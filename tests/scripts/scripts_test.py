"""What every script of the house promises: --help, and a sentence about a wrong option before any work is begun."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "scripts"
# The others build what knows their options.
NAMES = ["arm64.sh", "bench.sh", "build.sh", "check.sh", "cluster.sh", "demo.sh", "fuzz.sh", "kubernetes.sh", "lint.sh",
         "measure.sh", "package.sh", "setup.sh", "test.sh"]


def run(name, *words):
    return subprocess.run([SCRIPTS / name, *words], capture_output=True, text=True, timeout=60)


class ScriptsTest(unittest.TestCase):
    def test_a_wrong_option_is_named_and_refused(self):
        for name in NAMES:
            with self.subTest(name):
                result = run(name, "--no-such-option")
                self.assertEqual(result.returncode, 2, result.stdout + result.stderr)
                self.assertRegex(result.stderr, rf"^{name}: --no-such-option is not .* Try .*--help\.\n$")
                self.assertEqual(result.stdout, "")

    def test_help_answers(self):
        for name in NAMES:
            with self.subTest(name):
                result = run(name, "--help")
                self.assertEqual(result.returncode, 0, result.stderr)
                self.assertIn(f"scripts/{name}", result.stdout)

    def test_test_sh_refuses_wrong_options_behind_a_preset_too(self):
        result = run("test.sh", "release", "-R", "base_test", "--no-such-option")
        self.assertEqual(result.returncode, 2, result.stdout)

    def test_test_sh_refuses_quick_with_all(self):
        self.assertEqual(run("test.sh", "--quick", "--all").returncode, 2)

    def test_the_programs_need_none_of_the_packages_of_the_tests(self):
        few, every = (set(run("setup.sh", "--list", *words).stdout.split()) for words in (["--programs"], []))
        self.assertIn("librocksdb-dev", few)
        self.assertLessEqual({"zsh", "nftables", "libgtest-dev", "python3-pytest"}, every - few)

    def test_without_root_only_a_package_of_the_build_or_its_tests_chooses_conda(self) -> None:
        for absent, libraries in (("librocksdb-dev", "conda"), ("qemu-user", "debian")):
            with self.subTest(absent), tempfile.TemporaryDirectory() as name:
                folder = pathlib.Path(name)
                shutil.copytree(SCRIPTS, folder / "scripts")  # away from the choice of this checkout's build
                installed = f"printf 'installed %s\\n' \"$@\" | grep -v {absent}"
                for tool, text in (("dpkg-query", installed), ("apt-get", "false"), ("sudo", "false")):
                    (folder / tool).write_text(f"#!/bin/sh\n{text}\n")
                    (folder / tool).chmod(0o755)
                chosen = subprocess.check_output([folder / "scripts" / "setup.sh", "--choose", "--arm64"], text=True,
                                                 env={"PATH": f"{folder}:{os.environ['PATH']}", "EUID": "1000"})
                self.assertEqual(chosen.strip(), libraries)

    def test_jobs_fit_the_cores_and_the_memory(self):
        for mib, jobs in ((100, 1), (3500, 3), (64000, 16)):
            script = f'source "$0"; nproc() {{ echo 8; }}; available_mib() {{ echo {mib}; }}; jobs_that_fit 2 1024'
            self.assertEqual(int(subprocess.check_output(["bash", "-c", script, SCRIPTS / "lib" / "common.sh"])), jobs)

    def test_fuzz_sh_refuses_an_unknown_target_with_the_list(self):
        known = run("fuzz.sh", "--list").stdout.split()
        self.assertIn("kafka_frame", known)
        result = run("fuzz.sh", "no_such_target", "--minutes", "1")
        self.assertEqual(result.returncode, 2, result.stdout)
        for name in known:
            self.assertIn(name, result.stderr)

    def test_fuzz_sh_refuses_a_time_that_is_none(self):
        for time in ["", "0", "-1", "many"]:
            with self.subTest(time):
                self.assertEqual(run("fuzz.sh", "codecs", "--minutes", time).returncode, 2)
