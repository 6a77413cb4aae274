"""What pytest adds to every Python test.

Its nodes differ in their shards, a node that crashes fails it, and a failure keeps the logs of the nodes.
"""

import os
import pathlib
import shutil
import tempfile
from collections.abc import Iterator

import pytest

from tests.fixture.local_cluster import MIXED_SHARDS, Node
from tests.fixture.server_runs import take_crashes

NODE_LOGS = pytest.StashKey[pathlib.Path]()


def pytest_configure(config: pytest.Config) -> None:
    Node.shards = MIXED_SHARDS
    folder = os.environ["JANGADA_NODE_LOGS"] = tempfile.mkdtemp(prefix="jangada-logs-")
    config.stash[NODE_LOGS] = pathlib.Path(folder)


def pytest_report_header(config: pytest.Config) -> str:
    """A run that is killed prints no summary."""
    return f"logs of nodes, until the tests have passed: {config.stash[NODE_LOGS]}"


def pytest_terminal_summary(terminalreporter, exitstatus: int, config: pytest.Config) -> None:
    folder = config.stash[NODE_LOGS]
    if exitstatus != pytest.ExitCode.OK and any(folder.iterdir()):
        terminalreporter.line(f"The logs of the nodes are kept in {folder}")
    else:
        shutil.rmtree(folder)


def fail_after_crashes() -> None:
    if crashes := take_crashes():
        pytest.fail("\n".join(crashes), pytrace=False)


@pytest.fixture(autouse=True)
def no_crash_in_a_test() -> Iterator[None]:
    yield
    fail_after_crashes()


@pytest.fixture(autouse=True, scope="class")
def no_failure_at_the_end_of_a_class(request: pytest.FixtureRequest) -> Iterator[None]:
    """Debian 12's pytest ignores what the clean-ups of a class raise, and one of them may stop a shared cluster."""
    yield
    if errors := [error for _, error, _ in getattr(request.cls, "tearDown_exceptions", [])]:
        raise ExceptionGroup("clean-ups of the class failed", errors)
    fail_after_crashes()
