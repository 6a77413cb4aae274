"""The workloads of the lab: the topics of each, the command that runs it, and the checker of its history.

Each has topics, groups and transactional ids of its own, so that any of them can share a cluster.
"""

import dataclasses
import functools
import pathlib
import subprocess
from collections.abc import Callable

from tests.chaos import bank_check, compact_check, queue_check
from tests.fixture import python_clients
from tests.fixture.local_cluster import BIN

PYTHON_TOPIC = "chaos-python"
BUSY_FACTOR = 10  # among all workloads, busy sends so many times the others' rate

Command = list[str | pathlib.Path]


@dataclasses.dataclass(frozen=True)
class Target:
    """The cluster and the options of a run, as a workload's command needs them."""
    grpc: str
    kafka: str
    partitions: int
    rate: float
    seed: int
    is_paced: bool  # busy leaves processor time to the others


@dataclasses.dataclass(frozen=True)
class Kind:
    topics: tuple[str, ...]
    command: Callable[[Target], Command]
    history: str | None = None  # the name of its file; None: the workload judges itself
    judge: Callable[[pathlib.Path], tuple[bool, str]] | None = None  # whether the history is good, and the findings


def judge_edn(history: pathlib.Path) -> tuple[bool, str]:
    result = subprocess.run([BIN / "check_history", history], capture_output=True, text=True)
    return result.returncode == 0, (result.stdout + result.stderr).strip()


def load(target: Target) -> Command:
    return ["--partitions", str(target.partitions), "--rate", str(target.rate), "--seed", str(target.seed)]


def grpc_command(target: Target) -> Command:
    return [BIN / "chaos_client", "-b", target.grpc, "--topic", "chaos", *load(target)]


def kafka_command(target: Target) -> Command:
    return [BIN / "kafka_client", "-b", target.kafka, "--grpc", target.grpc, "--topic", "chaos-kafka", *load(target),
            *(["--cooperative"] if target.seed % 2 == 0 else [])]


def busy_command(target: Target) -> Command:
    return [BIN / "busy_client", "-b", target.kafka, "--topic", "chaos-busy", "--partitions", str(target.partitions),
            *(["--rate", str(BUSY_FACTOR * target.rate)] if target.is_paced else [])]


def cpp_command(program: str, target: Target) -> Command:
    return [BIN / program, "--grpc", target.grpc, "--kafka", target.kafka, *load(target)]


def python_command(module: str, target: Target) -> Command:
    return [python_clients.with_clients(), "-m", f"tests.chaos.{module}", "--grpc", target.grpc,
            "--kafka", target.kafka, *load(target)]


KINDS = {
    "grpc": Kind(("chaos",), grpc_command, "history.edn", judge_edn),
    "kafka": Kind(("chaos-kafka",), kafka_command, "history-kafka.edn", judge_edn),
    "busy": Kind(("chaos-busy",), busy_command),
    "bank": Kind(bank_check.TOPICS, functools.partial(cpp_command, "bank_client"), "history-bank.txt",
                 bank_check.judge),
    "compact": Kind((compact_check.TOPIC,), functools.partial(cpp_command, "compact_client"), "history-compact.txt",
                    compact_check.judge),
    "python": Kind((PYTHON_TOPIC,), functools.partial(python_command, "python_client"), "history-python.edn",
                   judge_edn),
    "python-bank": Kind(bank_check.PYTHON_BANK.topics, functools.partial(python_command, "python_bank_client"),
                        "history-python-bank.txt", functools.partial(bank_check.judge, bank=bank_check.PYTHON_BANK)),
    "queue": Kind(queue_check.TOPICS, functools.partial(python_command, "queue_client"), "history-queue.txt",
                  queue_check.judge),
}
DEFAULT_WORKLOADS = ("grpc", "kafka", "busy")
