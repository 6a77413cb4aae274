"""The lab's procedures pass on a model of a right cluster, and find each untrue answer that is seeded into it."""

import dataclasses
import json
import random
import subprocess
import unittest
from unittest import mock

from tests.chaos import procedures
from tests.chaos.lab import LabError

NODES = [1, 2, 3]


@dataclasses.dataclass
class Topic:
    replicas: list[list[int]]  # of each partition
    values: list[str] = dataclasses.field(default_factory=list)


class Cluster:
    """Answers the command line, with the named bug."""

    def __init__(self, bug: str) -> None:
        self.bug = bug
        self.members = list(NODES)
        self.topics = {"events": Topic(self.spread(3))}
        self.trash: dict[str, Topic] = {}

    def spread(self, count: int) -> list[list[int]]:
        return [(self.members * 3)[partition:partition + count] for partition in range(3)]

    def run_command(self, *words: str, **_: object) -> subprocess.CompletedProcess[str]:
        if words[0] == "consume":
            values = self.topics[words[1]].values
            text = "\n".join({"loses": values[1:], "doubles": values + values[:1]}.get(self.bug, values))
        else:
            text = json.dumps(self.answer(list(words)))
        return subprocess.CompletedProcess(words, 0, text)

    def answer(self, words: list[str]) -> object:
        match words:
            case ["topic", "describe", name, *_]:
                return {"partitions": [{"partition": partition, "desired_replicas": nodes,
                                        "voters": nodes[:2] if self.bug == "learner stays" else nodes}
                                       for partition, nodes in enumerate(self.topics[name].replicas)]}
            case ["topic", "create", name, *_]:
                old = self.trash[name].values if name in self.trash and self.bug == "old records" else []
                self.topics[name] = Topic(self.spread(len(self.members)), list(old))
            case ["topic", "delete", name, *_]:
                self.trash[name] = self.topics.pop(name)
            case ["topic", "undelete", name, "--as", new, *_]:
                self.topics[new] = self.trash.pop(name)
            case ["topic", "alter", name, "--replicas", count, *_] if self.bug != "does nothing":
                self.topics[name].replicas = self.spread(int(count))
            case ["produce", name, *options]:
                self.topics[name].values += [one.partition("=")[2] for one in options if one.startswith("--value=")]
            case ["partition", "move", name, partition, "--replicas", nodes, *_]:
                self.topics[name].replicas[int(partition)] = [int(node) for node in nodes.split(",")]
            case ["cluster", "balance", *_]:
                if self.bug != "does nothing":
                    self.topics["events"].replicas = self.spread(3)
                return {"moves": []}
            case ["node", "remove", node, *_]:
                self.members.remove(int(node))
            case ["node", "add", node, *_]:
                self.members.append(int(node))
                for topic in self.topics.values() if self.bug != "does nothing" else ():
                    topic.replicas = self.spread(3)
        return {}


def carry_out(name: str, bug: str = "") -> str | None:
    lab = mock.Mock(nodes=NODES, topics=["events"], run_command=Cluster(bug).run_command,
                    partitions_of_all=lambda: {"events": 3})
    with mock.patch.object(procedures.time, "sleep"):
        return procedures.PROCEDURES[name](lab, random.Random(1))


class ProcedureChecksTest(unittest.TestCase):
    def test_a_right_cluster_passes(self) -> None:
        for name in ("balance", "replicas", "replace", "trash"):
            self.assertTrue(carry_out(name))

    def test_each_untrue_answer_is_found(self) -> None:
        for name, bug, finding in (("balance", "does nothing", "after a balance the preferred leaders"),
                                   ("replicas", "does nothing", "should have 2 replicas"),
                                   ("replicas", "learner stays", "should have 3 replicas"),
                                   ("replace", "does nothing", "should have 3 replicas"),
                                   ("replace", "loses", "has 19 records for 20"),
                                   ("trash", "loses", "has 39 records for 40"),
                                   ("trash", "doubles", "has 41 records for 40"),
                                   ("trash", "old records", "has 60 records for 40")):
            with self.subTest(procedure=name, bug=bug), self.assertRaisesRegex(LabError, finding):
                carry_out(name, bug)
