"""What the loads of several jobs share: running a program, calling the HTTP API, and the C++ loads."""

import contextlib
import http.client
import json
import os
import pathlib
import resource
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

import grpc

from tests.bench.interfaces.rows import PARTITIONS, TIMEOUT_SECONDS, Done, Load, Task
from tests.fixture.local_cluster import BIN


def _children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_program(*words: object, stdin: pathlib.Path | None = None) -> tuple[bytes, float]:
    """What it has printed into a file, and its processor time. Raises if it fails."""
    with tempfile.TemporaryFile() as output, open(stdin or os.devnull, "rb") as source:
        before = _children_seconds()
        done = subprocess.run(list(map(str, words)), stdin=source, stdout=output, stderr=subprocess.PIPE,
                              timeout=TIMEOUT_SECONDS, check=False)
        seconds = _children_seconds() - before
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(map(str, words))}: {done.stderr.decode()[-500:]}")
        output.seek(0)
        return output.read(), seconds


def printed_values(*words: object) -> Done:
    """Runs a program that prints each record's value as a line."""
    output, seconds = run_program(*words)
    lines = output.count(b"\n")
    return Done(lines, len(output) - lines, seconds)


def kcat(task: Task) -> list[str]:
    """By default librdkafka waits half a second at a partition's end, and a second whenever its queue is full."""
    return ["kcat", "-q", "-b", task.cluster.addresses("kafka"), "-X", "fetch.wait.max.ms=10",
            "-X", "queued.min.messages=10000000", "-X", "queued.max.messages.kbytes=2000000"]


def cpp_load(name: str, library: str, job: str, *more: object) -> Load:
    """A run of interface_load.cc, which times itself."""
    def run(task: Task) -> Done:
        output, _ = run_program(
            BIN / "interface_load", library, job, task.topic,
            "--bootstrap", task.cluster.addresses("grpc" if library == "jangada" else "kafka"),
            "--records", len(task.records), "--partitions", PARTITIONS, "--file", task.file,
            "--group", task.group, "--compression", task.input.compression, *more,
            *(word for name, value in task.input.headers for word in ("--header", name, value.decode())))
        return Done(**json.loads(output))
    return Load(name, run)


def channel(task: Task) -> grpc.Channel:
    """To one node, which forwards calls to the leaders."""
    return grpc.insecure_channel(task.cluster.address(1), options=[("grpc.max_receive_message_length", 16 << 20)])


@contextlib.contextmanager
def http_api(task: Task) -> Iterator[Callable[..., Any]]:
    """A function that calls a method at one node, with the fields of its request as keywords."""
    def call(method: str, **fields: object) -> Any:
        connection.request("POST", f"/api/v1/{method}", json.dumps(fields), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        if answer.status != 200:
            raise RuntimeError(f"{method}: {answer.read().decode()}")
        return json.load(answer)

    address = task.cluster.address(1, "http")
    with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)) as connection:
        yield call
