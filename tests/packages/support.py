"""What the tests of the packages share."""

import pathlib
import shutil
import subprocess
from typing import Any

from tests.fixture.closed_cluster import ADMIN, ClosedCluster
from tests.fixture.local_cluster import BIN, PORTS, ROOT, Cluster, free_offset, wait_until

HERE = pathlib.Path(__file__).resolve().parent

__all__ = ["ADMIN", "BIN", "HERE", "PORTS", "ROOT", "ClosedCluster", "Cluster", "free_offset", "run", "wait_until",
           "write_fetching_project"]


def run(*words: object, timeout: float = 500, **options: Any) -> str:
    """The output of a command that must succeed."""
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=timeout, **options)
    if done.returncode != 0:
        raise AssertionError(f"{done.args}: exit {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
    return str(done.stdout)


def write_fetching_project(folder: pathlib.Path) -> None:
    """The C++ example, with the FetchContent lines of docs/develop/clients/cpp.md in place of find_package."""
    shutil.copytree(ROOT / "docs" / "examples" / "cpp", folder)
    page = (ROOT / "docs/develop/clients/cpp.md").read_text()
    shown = page[page.index("include(FetchContent)"):].partition("```")[0]
    before, after = (folder / "CMakeLists.txt").read_text().split("find_package(jangada 0.1 REQUIRED)")
    (folder / "CMakeLists.txt").write_text(before + shown + after)
