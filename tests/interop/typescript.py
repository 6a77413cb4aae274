"""The feature `typescript`: docs/examples/typescript is built as its page says, with generated code and the generator's
default types. Its producer and its consumer then run while their node is killed, and while their next one is paused."""

import collections
import json
import pathlib
import shutil
import socket
import subprocess
import time

from tests.docs import topic_with_holes as holes
from tests.fixture import harness
from tests.interop import installers, matrix
from tests.interop.program import SECONDS, Failed, Program

FEATURE = "typescript"
PAYMENTS = 3000
ACCOUNTS = 10


class Example(installers.Client):
    def install(self) -> None:
        """In a copy, which has the .proto files where a checkout has them."""
        example = self.folder / "docs" / "examples" / FEATURE
        shutil.copytree(installers.EXAMPLES / FEATURE, example, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("node_modules", "generated", "bin"))
        shutil.copytree(harness.ROOT / "proto", self.folder / "proto", dirs_exist_ok=True)
        self.run("npm", "install", "--silent", "--no-audit", "--no-fund", folder=example)
        built = subprocess.run(["npm", "run", "build"], cwd=example, capture_output=True, text=True, timeout=SECONDS,
                               check=False)
        if built.returncode != 0:
            raise Failed(f"it does not build: {built.stdout[-600:]} {built.stderr[-300:]}")
        self.programs = example / "bin"

    def start(self, name: str, addresses: str) -> Program:
        return Program(["node", self.programs / f"{name}.js", addresses], str(PAYMENTS), {})


def judge(lines: list[str], stored: list[str]) -> None:
    """`lines`: what the consumer has printed. `stored`: the same from our command line."""
    if sorted(lines) != sorted(stored):
        raise Failed(f"the consumer printed {len(lines)} lines, {len(set(lines))} different ones, of {len(stored)}")
    ids = collections.defaultdict(list)
    for line in lines:
        _, _, account, payment = line.split(" ", 3)
        ids[account].append(json.loads(payment)["id"])
    for number in range(ACCOUNTS):
        if ids[f"account-{number}"] != list(range(number, PAYMENTS, ACCOUNTS)):
            raise Failed(f"the payments of account-{number} are not there once and in order")


def read_with_ours(cluster: harness.Cluster) -> list[str]:
    records = map(json.loads, cluster.run("consume", "payments", "-o", "json").splitlines())
    return [f"{one['partition']} {one['offset']} {one['key']} {one['value']}" for one in records]


def check_partitioner(cluster: harness.Cluster, lines: list[str]) -> None:
    """Our command line writes each account once more, and must choose the same partitions."""
    for number in range(ACCOUNTS):
        cluster.run("produce", "payments", "--key", f"account-{number}", "--value", "{}")
    places = {(line.split()[0], line.split()[2]) for line in lines + read_with_ours(cluster)}
    if len(places) != ACCOUNTS:
        raise Failed("it puts keys into other partitions than our clients do")


def run_through_faults(example: Example, cluster: harness.Cluster) -> None:
    programs = consumer, producer = [example.start(name, cluster.addresses()) for name in ("consumer", "producer")]
    lines: list[str] = []
    deadline = time.monotonic() + SECONDS

    def read_until(count: int) -> None:
        while len(lines) < count:
            if (line := consumer.next_line(deadline)) is None:
                raise Failed(f"the consumer ended after {len(lines)} payments: {consumer.last_error()}")
            lines.append(line)
    try:
        read_until(PAYMENTS // 10)
        cluster.kill(1)  # both programs begin at the first node, and go on at the second
        read_until(PAYMENTS // 5)
        cluster.start(1)
        cluster.pause(2)
        if producer.process.poll() is not None:
            raise Failed(f"the producer ended before the second fault: {producer.last_error()}")
        read_until(PAYMENTS)
        for program in programs:
            if program.end() != 0:
                raise Failed(program.last_error())
    finally:
        cluster.resume(2)
        for program in programs:
            program.kill()
    judge(lines, read_with_ours(cluster))
    check_partitioner(cluster, lines)


def follow_a_changing_topic(example: Example, cluster: harness.Cluster, silent: socket.socket) -> None:
    """The consumer's node restarts, and its other address never answers. Then the topic grows."""
    def write(partition: int, value: str) -> None:
        subprocess.run([*cluster.command(), "produce", "payments", "--partition", str(partition), "--timeout", "60"],
                       input=value, text=True, stdout=subprocess.DEVNULL, timeout=SECONDS, check=True)
        if not (line := consumer.next_line(time.monotonic() + SECONDS)) or not line.endswith(value):
            raise Failed(f"the consumer did not print the record of partition {partition}: {consumer.last_error()}")

    cluster.run("topic", "create", "payments", "--partitions", "1", "--config", "max.message.bytes=8388608")
    consumer = example.start("consumer", f"{cluster.addresses()},127.0.0.1:{silent.getsockname()[1]}")
    try:
        write(0, "first")
        cluster.kill(1)
        cluster.start(1)
        write(0, "second")
        cluster.run("topic", "alter", "payments", "--partitions", "2", "--yes")
        write(1, "x" * (5 << 20))
    finally:
        consumer.kill()


def read_through_holes(example: Example) -> None:
    with harness.Cluster(nodes=1, settings=holes.SETTINGS) as cluster:
        holes.fill(cluster, "payments")
        read = holes.read_with("node", example.programs / "consumer.js", cluster.addresses(), holes.RECORDS)
    if read != holes.PAYMENTS:
        raise Failed(f"of a compacted topic with transactions, the consumer printed {read}")


def play(folder: pathlib.Path) -> tuple[dict[str, dict[str, object]], dict[str, str]]:
    """Its column if it ran, or else why it is skipped."""
    example, started, result = Example(FEATURE, folder / FEATURE), time.monotonic(), matrix.WORKS
    try:
        example.install()
        with harness.Cluster() as cluster:
            run_through_faults(example, cluster)
        with harness.Cluster(nodes=1) as cluster, socket.create_server(("127.0.0.1", 0)) as silent:
            follow_a_changing_topic(example, cluster, silent)
        read_through_holes(example)
    except installers.Impossible as error:
        harness.say(f"{FEATURE}: SKIPPED: {error}")
        return {}, {FEATURE: str(error)}
    except (Failed, subprocess.SubprocessError, RuntimeError, TimeoutError) as error:
        result = str(error)
    verdict = "ok" if result == matrix.WORKS else f"FAILED: {result}"
    harness.say(f"{FEATURE} {verdict} ({time.monotonic() - started:.1f} s)")
    return {FEATURE: {"results": {FEATURE: result}}}, {}
