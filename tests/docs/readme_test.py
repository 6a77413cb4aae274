"""Every command and program of README.md runs, in its order, as a new user types it.

So do the commands that install the package (docs/operate/install.md), and those that build and run the gRPC examples
(docs/examples/README.md).

The commands run in a folder that looks like a fresh checkout after its build: the programs are there, and building is
left out. Only the ports differ, so that a cluster of the user's own does not matter. apt and systemctl have stand-ins
here, which configure and start a real node; tests/packages/acceptance.py runs those commands on a bare Debian system.
"""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from tests.docs import workshop
from tests.docs.workshop import harness

# What ctest has done already, or other tests do: nothing happens, but the script must exist. pages_test
# checks their options.
LEFT_OUT = ("build.sh", "setup.sh", "test.sh", "demo.sh", "package.sh", "chaos.sh", "sim.sh")
PORTS = re.compile(r"127\.0\.0\.1:([6789]09[2-4])")


def blocks_of(page: str, language: str) -> list[str]:
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```$", (workshop.ROOT / page).read_text())


def make_checkout(folder: pathlib.Path) -> None:
    """A tree of links to the checkout, with the installed programs where the build puts them."""
    for name in ("CMakeLists.txt", "client", "docs", "proto", "pyproject.toml"):
        (folder / name).symlink_to(workshop.ROOT / name)
    (folder / "scripts").mkdir()
    for path in (workshop.ROOT / "scripts").iterdir():
        link = folder / "scripts" / path.name
        if path.name in LEFT_OUT:
            link.write_text("#!/bin/sh\n")
            link.chmod(0o755)
        else:
            link.symlink_to(path)
    (folder / "build" / "release").mkdir(parents=True)
    (folder / "build" / "release" / "bin").symlink_to(os.environ["JANGADA_BIN"])
    (folder / "build" / "installed").symlink_to(workshop.INSTALLED)


def in_test(block: str, offset: int) -> str:
    """The commands with other ports, and without the installation, which install_test makes."""
    block = block.replace("scripts/cluster.sh start", f"scripts/cluster.sh start --offset {offset}")
    block = PORTS.sub(lambda match: f"127.0.0.1:{int(match.group(1)) + offset}", block)
    return re.sub(r"^cmake --install .*$", "true", block, flags=re.MULTILINE)


def as_installed(block: str, folder: pathlib.Path, offset: int) -> str:
    """The commands that use the package, in a subshell whose node is stopped at its end."""
    config = (workshop.ROOT / "deploy" / "debian" / "first-node.yaml").read_text()
    ports = {"peer": 6092, "grpc": 7092, "http": 8092, "kafka": 9092}
    (folder / "packaged.yaml").write_text(config.replace("/var/lib/jangada", str(folder / "packaged")) + "".join(
        f"{name}.listen: 127.0.0.1:{port + offset}\n" for name, port in ports.items()))
    return f"""(
        export PATH="{workshop.ROOT}/tests/packages/stand_ins:$PWD/build/release/bin:$PATH"
        export NODE_FOLDER="$PWD" JANGADA_BOOTSTRAP=127.0.0.1:{ports["grpc"] + offset}
        apt() {{ cp packaged.yaml jangada.yaml; }}
        trap 'systemctl stop jangada' EXIT
        {block})
    """


class ReadmeTest(unittest.TestCase):
    def test_every_command_runs(self) -> None:
        blocks = blocks_of("README.md", "sh")
        self.assertGreater(len(blocks), 4)
        (program,) = blocks_of("README.md", "python")
        blocks.insert(0, blocks_of("docs/operate/install.md", "sh")[0])
        blocks.insert(-2, blocks_of("docs/examples/README.md", "bash")[0])  # before the cluster is stopped
        offset = harness.free_offset(3)
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            make_checkout(folder)
            (folder / "orders.py").write_text(in_test(program, offset))
            environment = {key: value for key, value in os.environ.items() if not key.startswith("JANGADA_")}
            environment |= workshop.OFFLINE
            script = 'set -eo pipefail\nsudo() { "$@"; }\nset -x\n' + "\n".join(
                as_installed(block, folder, offset) if "apt install" in block else in_test(block, offset)
                for block in blocks)
            try:
                result = subprocess.run(["bash", "-c", script], cwd=folder, env=environment, capture_output=True,
                                        text=True, timeout=2000)
            finally:
                subprocess.run(["scripts/cluster.sh", "stop"], cwd=folder, env=environment, capture_output=True,
                               timeout=60)
        self.assertEqual(result.returncode, 0, result.stdout[-3000:] + result.stderr[-3000:])
        for expected in ("hello, jangada", "hello, raft", "hello, Kafka", "0 alice 2 apples", "3 pears",
                         "10000 payments acknowledged"):
            self.assertIn(expected, result.stdout)
