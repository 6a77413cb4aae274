"""Procedures of the manual, as classes of faults (faults.py). Each begins on a whole cluster, with no other fault
beside it, while the workloads run. So a command that fails is a finding, and so is an answer that proves untrue.
"""

import json
import random
import time
from typing import Any

from tests.chaos import bank_check, compact_check
from tests.chaos.lab import REPLICAS, Lab, LabError, retry

COMMAND_SECONDS = 120
SIDE_PARTITIONS = 2
MOST_ABORTS = 3
ABORT_SECONDS = 30


def operate(lab: Lab, *words: object) -> Any:
    """The JSON answer of a command, which gets one attempt."""
    done = lab.run_command(*map(str, words), "--yes", "-o", "json", "--timeout", str(COMMAND_SECONDS),
                           timeout=COMMAND_SECONDS + 30)
    return json.loads(done.stdout)


def partitions_of(lab: Lab, topic: str) -> list[dict[str, Any]]:
    return operate(lab, "topic", "describe", topic)["partitions"]


def check_replicas(lab: Lab, topic: str, count: int) -> None:
    for one in partitions_of(lab, topic):
        if len(one["desired_replicas"]) != count or len(one["voters"]) != count:
            raise LabError(f"{topic}/{one['partition']} should have {count} replicas, but is assigned to "
                           f"{one['desired_replicas']} and has the voters {one['voters']}")


class SideTopic:
    """A topic of one procedure, and the records that were acknowledged in it."""

    def __init__(self, lab: Lab, name: str, *options: str) -> None:
        self.lab = lab
        self.name = name
        self.values: list[str] = []
        self.id = random.getrandbits(32)  # tells its records from those of another topic of its name
        operate(lab, "topic", "create", name, "--partitions", SIDE_PARTITIONS, *options)

    def write(self) -> None:
        for partition in range(SIDE_PARTITIONS):
            values = [f"{self.id}-{len(self.values) + index}" for index in range(10)]
            operate(self.lab, "produce", self.name, "--partition", partition, *(f"--value={one}" for one in values))
            self.values += values

    def check(self) -> None:
        read = self.lab.run_command("consume", self.name, "--timeout", "30", timeout=60).stdout.split()
        if sorted(read) != sorted(self.values):
            raise LabError(f"{self.name} has {len(read)} records for {len(self.values)} that were acknowledged; "
                           f"missing or foreign: {sorted(set(read) ^ set(self.values))[:5]}")

    def purge(self) -> None:
        operate(self.lab, "topic", "delete", self.name, "--purge")


def drain(lab: Lab, chance: random.Random) -> str:
    """The restart of docs/operate/operating.md, of two nodes in a row.

    Every partition must serve without a drained node."""
    lab.wait_whole()
    numbers = chance.sample(sorted(lab.nodes), 2)
    for number in numbers:
        operate(lab, "node", "drain", number)
        chance.choice([lab.stop, lab.kill])(number)
        for topic in lab.topics:
            operate(lab, "offsets", topic)  # needs a majority of each partition
        lab.start(number)
        operate(lab, "wait", "--caught-up")
    return f"drain and restart of {numbers}"


def balance(lab: Lab, chance: random.Random) -> str:
    """One node is made the preferred leader of a whole topic, and `cluster balance` spreads the leaders again."""
    lab.wait_whole()
    topic, favourite = chance.choice(lab.topics), chance.choice(sorted(lab.nodes))
    for one in partitions_of(lab, topic):
        replicas = [favourite, *(node for node in one["desired_replicas"] if node != favourite)][:REPLICAS]
        operate(lab, "partition", "move", topic, one["partition"], "--replicas", ",".join(map(str, replicas)), "--wait")
    moves = operate(lab, "cluster", "balance")["moves"]
    leaders = [one["desired_replicas"][0] for one in partitions_of(lab, topic)]
    shares = [leaders.count(number) for number in lab.nodes]
    if max(shares) - min(shares) > 1:
        raise LabError(f"after a balance the preferred leaders of {topic} are {leaders}")
    return f"{topic} led by node {favourite}, and balanced in {len(moves)} moves"


def replicas(lab: Lab, chance: random.Random) -> str:
    """Topics, the internal ones too, get another number of replicas, and then their old number."""
    lab.wait_whole()
    topics = chance.sample(sorted(lab.partitions_of_all()), min(3, len(lab.topics)))
    other = chance.choice([count for count in range(2, len(lab.nodes) + 1) if count != REPLICAS])
    for count in (other, REPLICAS):
        operate(lab, "topic", "alter", *topics, "--replicas", count)
        for topic in topics:
            check_replicas(lab, topic, count)
        time.sleep(chance.uniform(0, 2))
    return f"{other} replicas of {', '.join(topics)}, then {REPLICAS}"


def replace(lab: Lab, chance: random.Random) -> str:
    """A dead node is removed, and replaced by an empty one. A topic that is created meanwhile gets all its replicas."""
    lab.wait_whole()
    lab.find_all_damage()
    number = chance.choice(sorted(lab.nodes))
    lab.kill(number)
    lab.wipe(number)
    retry(lambda: operate(lab, "node", "remove", number))
    side = SideTopic(lab, "chaos-meanwhile")
    side.write()
    operate(lab, "node", "add", number)
    lab.start(number)
    operate(lab, "wait", "--caught-up")
    check_replicas(lab, side.name, REPLICAS)
    side.check()
    side.purge()
    return f"node {number} replaced, and a topic created meanwhile"


def trash(lab: Lab, chance: random.Random) -> str:
    """A topic is deleted, its name is used again, a node is killed, and the first topic is undeleted."""
    lab.wait_whole()
    first = SideTopic(lab, "chaos-trashed", "--replicas", str(REPLICAS))
    first.write()
    operate(lab, "topic", "delete", first.name)
    second = SideTopic(lab, first.name, "--replicas", str(REPLICAS))
    second.write()
    number = chance.choice(sorted(lab.nodes))
    lab.kill(number)
    lab.start(number)
    operate(lab, "wait", "--caught-up")
    operate(lab, "topic", "undelete", first.name, "--as", "chaos-undeleted")
    first.name = "chaos-undeleted"
    for topic in (first, second):
        topic.write()
        topic.check()
        topic.purge()
    return f"a topic deleted, created again and undeleted, around a kill of node {number}"


def upkeep(lab: Lab, chance: random.Random) -> str:
    """A compaction, an erasure and a scrub, also of a bucket, in any order."""
    lab.wait_whole()
    lab.find_all_damage()
    commands = [("node", "erase"), ("node", "scrub")]
    if compact_check.TOPIC in lab.topics:
        commands.append(("topic", "compact", compact_check.TOPIC, "--wait"))
    if lab.bucket:
        commands += [("bucket", "erase"), ("bucket", "verify")]
    chance.shuffle(commands)
    for command in commands:
        operate(lab, *command)
    return ", ".join(" ".join(command[:2]) for command in commands)


def abort(lab: Lab, chance: random.Random) -> str | None:
    """An operator aborts transactions under their producers. Most transactions end before the command arrives.

    The Python bank is spared: an abort fences librdkafka, and that bank's checker reports every fatal error.
    """
    lab.wait_whole()
    listed = operate(lab, "transaction", "list", "--all")["transactions"]
    ids = [one["transactional_id"] for one in listed
           if not one["transactional_id"].startswith(bank_check.PYTHON_BANK.apis)]
    aborted = []
    deadline = time.monotonic() + ABORT_SECONDS
    while ids and len(aborted) < MOST_ABORTS and time.monotonic() < deadline:
        victim = chance.choice(ids)
        done = lab.run_command("transaction", "abort", victim, "--yes", "-o", "json", check=False)
        if done.returncode == 0 and json.loads(done.stdout)["aborted"]:
            aborted.append(victim)
    return f"an operator aborts the transactions of {', '.join(aborted)}" if aborted else None


PROCEDURES = {"drain": drain, "balance": balance, "replicas": replicas, "replace": replace, "trash": trash,
              "upkeep": upkeep, "abort": abort}
