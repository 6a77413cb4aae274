"""What the tests of the docs share: where Jangada is installed, projects outside of its tree, installers that need
no network, three nodes on free ports.
"""

import contextlib
import os
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("JANGADA_BUILD", ROOT / "build" / "release"))
INSTALLED = BUILD / "installed"
os.environ.setdefault("JANGADA_BIN", str(INSTALLED / "bin"))

from tests.fixture import harness, python_clients  # noqa: E402  (reads JANGADA_BIN)

# With these the manual's commands install what scripts/lib/test_tools.sh has downloaded.
OFFLINE = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(python_clients.TOOLS / "wheels")}


def run(*words, timeout=1500, **options):
    """The output of a command that must succeed."""
    result = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=timeout, **options)
    if result.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, words))}: exit {result.returncode}\n{result.stderr}{result.stdout}")
    return result.stdout


def build_outside(source, build, more_flags=""):
    """Builds a CMake project of somebody else's, which finds what is installed."""
    run("cmake", "-S", source, "-B", build, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={INSTALLED}",
        "-DCMAKE_BUILD_TYPE=Debug", f"-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror {more_flags}")
    run("cmake", "--build", build)


@contextlib.contextmanager
def three_nodes(folder):
    """Nodes 1 to 3 of the installed program, on free ports, once their health checks pass.

    The examples show single calls and leave out the retries that an election asks for. The compilers of other
    tests can stall this machine for longer than the default timeout, so these nodes wait longer for their leaders.
    """
    with harness.Cluster(folder, settings=["raft.election_timeout_ms=5000"]) as cluster:
        harness.wait_until(lambda: cluster.metric("jangada_ready") == cluster.nodes, 60, "ready nodes", 0.1)
        yield cluster


def with_ports_of(cluster, text):
    """The addresses that the docs use become those of the cluster."""
    return re.sub(r"127\.0\.0\.1:709([234])", lambda match: cluster.address(int(match.group(1)) - 1), text)
