"""The everyday commands as whole processes, on a cluster of few topics and on one of many. A "record" of these runs is
one command. Where kcat has no such command, the rival is its nearest question."""

import contextlib
import dataclasses
from collections.abc import Callable, Iterator

from tests.bench import kafka_bulk
from tests.bench.interfaces.inputs import LOGS, Input
from tests.bench.interfaces.reading import reading
from tests.bench.interfaces.rows import Done, Load, Row, Task, rows
from tests.bench.interfaces.stage import Stage
from tests.bench.interfaces.tools import kcat, run_program

GROUP = "readers"
LAST_TOPIC = "zz-last"  # a list that has it is complete
TOPICS_A_REQUEST = 1000


def fill_cluster(stage: Stage, topics: int) -> None:
    """One of the topics has records, and a group that has read one."""
    with commands(stage, LOGS, 1) as task:
        stage.cluster.run("consume", task.topic, "--group", GROUP, "--count", "1")
    names = [LAST_TOPIC, *(f"topic-{number}" for number in range(topics - 2))]
    for first in range(0, len(names), TOPICS_A_REQUEST):
        kafka_bulk.create_topics(stage.cluster.port("kafka"), dict.fromkeys(names[first:first + TOPICS_A_REQUEST], 1),
                                 replicas=3)
    stage.cluster.run("produce", LAST_TOPIC, "--value", "first")


@contextlib.contextmanager
def commands(stage: Stage, _: Input, count: int) -> Iterator[Task]:
    with reading(stage, LOGS, 1) as task:
        yield dataclasses.replace(task, records=count * task.records)


def repeat(name: str, words: Callable[[Task], list[str]], shows: str) -> Load:
    """Counts the runs that print `shows`. Each has the one record of the task's file on stdin."""
    def run(task: Task) -> Done:
        runs = [run_program(*words(task), stdin=task.file) for _ in task.records]
        return Done(sum(shows.encode() in output for output, _ in runs), None, sum(seconds for _, seconds in runs))
    return Load(name, run)


def ours(words: str, shows: str) -> Load:
    name = "jangada " + words.replace(f" {LAST_TOPIC}", "").replace(f" {GROUP}", "")
    return repeat(name, lambda task: [*task.cluster.command(), *words.split()], shows)


def theirs(name: str, words: str, shows: str) -> Load:
    return repeat(name, lambda task: [*kcat(task), *words.split()], shows)


def curl(task: Task) -> list[str]:
    return ["curl", "--silent", "--show-error", "--fail", "--noproxy", "*", "--json", "{}",
            f"http://{task.cluster.address(1, 'http')}/api/v1/Admin/ListTopics"]


ALL_TOPICS = theirs("kcat -L", "-L", LAST_TOPIC)
ONE_TOPIC = theirs("kcat -L -t", f"-L -t {LAST_TOPIC}", "partition 0, leader")
END_OFFSET = theirs("kcat -Q", f"-Q -t {LAST_TOPIC}:0:-1", "offset")
PAIRS = [
    (ours("topic list", LAST_TOPIC), ALL_TOPICS),
    (repeat("curl Admin/ListTopics", curl, LAST_TOPIC), ALL_TOPICS),
    (ours("status", "3 nodes"), ALL_TOPICS),
    (ours(f"topic describe {LAST_TOPIC}", "CAUGHT-UP"), ONE_TOPIC),
    (ours(f"offsets {LAST_TOPIC}", "LATEST"), END_OFFSET),
    (ours("group list", GROUP), END_OFFSET),
    (ours(f"group describe {GROUP}", "LAG"), END_OFFSET),
    (ours(f"produce {LAST_TOPIC} --print-offsets", " 1\n"), theirs("kcat -P", f"-P -t {LAST_TOPIC}", "")),
    (ours(f"consume {LAST_TOPIC} --count 1", "first"), theirs("kcat -C -c 1", f"-C -t {LAST_TOPIC} -c 1", "first")),
]


def rows_for(topics: int, times: int) -> list[Row]:
    return [row for pair in PAIRS for row in rows(commands, *pair, [Input(f"{topics:,} topics", times)])]
