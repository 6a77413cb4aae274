"""pytest fixtures that give tests a throwaway cluster, by the command `jangada dev`. Only this module needs pytest.

    cluster = cluster_fixture()

    def test_events(cluster):
        with jangada.Client() as client:
            ...
"""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import warnings
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import IO, Any, Literal

import pytest

__all__ = ["DevCluster", "cluster_fixture"]

# The command of `jangada dev`. It prints its variables and exits with the code that it is sent. If the tests' process
# dies instead, its stdin ends, and the cluster with it.
_HOLDER = ("import json, os, sys; print(json.dumps(dict(os.environ)), flush=True); "
           "sys.exit(int(sys.stdin.readline() or 1))")


@dataclass(frozen=True)
class DevCluster:
    """A cluster that serves. Several addresses are separated by commas."""

    grpc: str
    kafka: str
    console: str
    directory: str  # has the nodes' logs
    tls_dir: str | None  # the administrator's ca.crt, tls.crt and tls.key; None: the gRPC API has no TLS


def cluster_fixture(*options: str,
                    scope: Literal["session", "package", "module", "class", "function"] = "session") -> Any:
    """A fixture whose value is a `DevCluster`, started with these options of `jangada dev`.

    While it lives, the process has the variables that `jangada dev` gives its command. If pytest itself is that
    command, a fixture of the session without options uses that cluster.
    """

    @pytest.fixture(scope=scope)
    def fixture(request: pytest.FixtureRequest) -> Iterator[DevCluster]:
        if _OUTER_VARIABLES.get("JANGADA_DEV") and not options and scope == "session":
            with _variables(_OUTER_VARIABLES):
                yield _described(_OUTER_VARIABLES)
            return
        failed_before = request.session.testsfailed
        with _run(options, lambda: request.session.testsfailed > failed_before) as variables, _variables(variables):
            yield _described(variables)

    return fixture


def _ours(variables: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in variables.items()
            if name.startswith("JANGADA_") or name == "KAFKA_BOOTSTRAP_SERVERS"}


_OUTER_VARIABLES = _ours(os.environ)  # before any fixture changes them


def _described(variables: Mapping[str, str]) -> DevCluster:
    line = json.loads(variables["JANGADA_DEV"])
    return DevCluster(line["grpc"], line["kafka"], line["console"], line["directory"], line["tls_dir"])


@contextlib.contextmanager
def _variables(wanted: Mapping[str, str]) -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        for name in _ours(os.environ):
            patch.delenv(name)
        for name, value in _ours(wanted).items():
            patch.setenv(name, value)
        yield


def _text_of(file: IO[bytes]) -> str:
    """Leaves the position alone, which the writer shares."""
    return os.pread(file.fileno(), os.fstat(file.fileno()).st_size, 0).decode(errors="replace")


@contextlib.contextmanager
def _run(options: tuple[str, ...], has_failed: Callable[[], bool]) -> Iterator[dict[str, str]]:
    program = shutil.which("jangada")
    if program is None:
        pytest.fail("there is no `jangada` on the PATH of these tests; install the server's package, or add its "
                    "directory to PATH", pytrace=False)
    words = [program, "dev", *options, "--", sys.executable, "-I", "-S", "-c", _HOLDER]
    # In a session of its own, so that after Ctrl-C other fixtures can still use the cluster to clean up.
    with (tempfile.TemporaryFile() as errors,
          subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors,
                           start_new_session=True) as process):
        assert process.stdout
        if not (printed := process.stdout.readline()):
            process.wait()
            pytest.fail(f"the cluster did not start:\n{_text_of(errors)}", pytrace=False)
        variables = json.loads(printed)
        if "JANGADA_DEV" not in variables:
            pytest.fail(f"{program} is too old for this fixture; upgrade it to this package's version", pytrace=False)
        said_at_start = _text_of(errors)
        for line in said_at_start.splitlines():
            if line.startswith("jangada dev: warning: "):
                warnings.warn(line, stacklevel=1)
        yield variables
        has_ended = process.poll() is not None
        process.communicate(b"1\n" if has_failed() else b"0\n")
        said_since = _text_of(errors).removeprefix(said_at_start).strip()
        if has_ended:
            pytest.fail(f"the cluster has ended before its tests:\n{said_since}", pytrace=False)
        if process.returncode != 0:  # it names the faults, and where the logs are kept
            warnings.warn(said_since, stacklevel=1)
