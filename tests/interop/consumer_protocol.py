"""The features of Kafka's new consumer protocol (KIP-848): members come and go while records keep coming.

The program's action `share` reads TOPIC in the group TOPIC-group by PROTOCOL, `consumer` or `classic`, commits what it
has read, and leaves when a line comes on stdin. All members append to the file JOURNAL, which so orders their events:

  NAME assigned PARTITION     before it reads any of it
  NAME got PARTITION OFFSET
  NAME revoked PARTITION      after it has committed, and before it tells the coordinator
  NAME lost PARTITION         the group went on without it

`NAME killed` is added here.
"""

import collections
import contextlib
import itertools
import json
import pathlib
import tempfile
import time
from collections.abc import Callable
from typing import Any

from tests.fixture import harness
from tests.interop.program import SECONDS, Failed, Program, Words

FEATURES = {
    "consumer-protocol": "`group.protocol=consumer`: members join, leave and are killed, the coordinator is killed",
    "protocol-change": "a group changes from the classic protocol to `consumer` and back, member by member",
}
CLIENTS = ("java-4", "confluent-kafka", "franz-go")
PARTITIONS = 6
RATE = 200     # records a second
PROGRESS = 10  # so many new records of each partition must be read after each step
SESSION = ("groups.consumer_session_timeout_ms", "15000")  # a killed member holds its partitions for so long


def is_written_for(client: str, feature: str) -> bool:
    return feature not in FEATURES or client in CLIENTS


class Judge:
    """Takes the journal line by line, and raises Failed at the first that breaks a promise."""

    def __init__(self, repeats_allowed: bool) -> None:
        """Without `repeats_allowed`, only what a killed member has read may be read again."""
        self.repeats_allowed = repeats_allowed
        self.owners: dict[int, str] = {}
        self.assignments = 0
        self.ends = [0] * PARTITIONS         # all offsets below were read
        self.uncommitted = [0] * PARTITIONS  # offsets below may have been read by a member that was killed

    def take(self, line: str) -> None:
        name, event, *numbers = line.split()
        if event == "killed":
            for partition in [partition for partition, owner in self.owners.items() if owner == name]:
                del self.owners[partition]
                self.uncommitted[partition] = self.ends[partition]
            return
        partition = int(numbers[0])
        owner = self.owners.get(partition)
        if event == "lost":
            raise Failed(f"the group went on without {name}, which was alive: it lost partition {partition}")
        if event == "assigned":
            if owner not in (None, name):
                raise Failed(f"partition {partition} has two owners: {owner} and {name}")
            self.owners[partition] = name
            self.assignments += 1
        elif event == "revoked":
            if owner == name:
                del self.owners[partition]
        elif owner != name:
            raise Failed(f"{name} read partition {partition}, which belongs to {owner or 'nobody'}")
        else:
            self._take_record(name, partition, int(numbers[1]))

    def _take_record(self, name: str, partition: int, offset: int) -> None:
        end = self.ends[partition]
        if offset > end:
            raise Failed(f"{name} skipped offsets {end} to {offset - 1} of partition {partition}")
        if self.uncommitted[partition] <= offset < end and not self.repeats_allowed:
            raise Failed(f"{name} read offset {offset} of partition {partition} again, though its owner lived")
        self.ends[partition] = max(end, offset + 1)


class Group(contextlib.ExitStack):
    """The members of one group, and a producer that goes on."""

    def __init__(self, stage: Any, words: Words, topic: str, judge: Judge) -> None:
        super().__init__()
        self.stage, self.words, self.topic, self.judge = stage, words, topic, judge
        self.members: dict[str, Program] = {}
        self.protocols: dict[str, str] = {}
        self.unfinished_line = ""

    def __enter__(self) -> "Group":
        cluster = self.stage.cluster
        folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="jangada-interop-")))
        cluster.run("topic", "create", self.topic, "--partitions", str(PARTITIONS), "--replicas", "3")
        cluster.run("config", "set", "=".join(SESSION))
        self.journal = folder / "journal"
        self.journal.touch()
        self.reader = self.enter_context(self.journal.open())
        records = ((b"%d" % (number % 100), b"%d" % number) for number in itertools.count())
        self.producer = harness.Producer(cluster, self.topic, records, RATE, folder, "records")
        self.callback(self.producer.finish)
        return self

    def wait_for(self, condition: Callable[[], Any], what: str) -> None:
        deadline = time.monotonic() + SECONDS
        while True:
            *lines, self.unfinished_line = (self.unfinished_line + self.reader.read()).split("\n")
            try:
                for line in lines:
                    self.judge.take(line)
            except Failed as broken:
                raise Failed(f"{broken}; last on stderr: {self.last_errors()}") from None
            if condition():
                return
            for name, member in self.members.items():
                if member.process.poll() is not None:
                    raise Failed(f"{name} ended with {member.end()} before {what}: {member.last_error()}")
            if time.monotonic() > deadline:
                raise Failed(f"waited in vain until {what}; owners: {self.judge.owners}; "
                             f"last on stderr: {self.last_errors()}")
            time.sleep(0.1)

    def last_errors(self) -> dict[str, str]:
        return {name: member.last_error() for name, member in self.members.items()}

    def described(self) -> dict[str, Any]:
        return json.loads(self.stage.cluster.run("group", "describe", f"{self.topic}-group", "-o", "json",
                                                 "--timeout", "30s"))

    def acknowledged(self) -> list[int]:
        """The end of each partition, as far as the producer knows."""
        counts = collections.Counter(partition for _, partition, _, _ in list(self.producer.acks))
        return [counts[partition] for partition in range(PARTITIONS)]

    def settle(self, when: str) -> None:
        """Until the members have equal shares and read new records of each partition."""
        shares = dict.fromkeys(self.members, PARTITIONS // len(self.members))
        self.wait_for(lambda: collections.Counter(self.judge.owners.values()) == shares,
                      f"the members had equal shares {when}")
        goals = [end + PROGRESS for end in self.acknowledged()]
        self.wait_for(lambda: all(end >= goal for end, goal in zip(self.judge.ends, goals, strict=True)),
                      f"each partition was read on {when}")
        # A client may fall back to the classic protocol without a word.
        expected = "consumer" if "consumer" in {self.protocols[name] for name in self.members} else "classic"
        self.wait_for(lambda: self.described()["type"] == expected, f"the group's type was {expected} {when}")

    def join(self, name: str, protocol: str) -> None:
        self.protocols[name] = protocol
        self.members[name] = Program(self.words, "share", {
            "BOOTSTRAP": self.stage.bootstrap(), "TOPIC": self.topic, "PROTOCOL": protocol, "NAME": name,
            "JOURNAL": str(self.journal)})
        self.callback(self.members[name].kill)

    def leave(self, name: str) -> None:
        member = self.members.pop(name)
        member.answer()
        self.wait_for(lambda: member.process.poll() is not None, f"{name} had left")
        if member.end() != 0:
            raise Failed(f"{name} did not leave in order: {member.last_error()}")

    def kill(self, name: str) -> None:
        self.members.pop(name).kill()
        with self.journal.open("a") as journal:
            journal.write(f"{name} killed\n")

    def finish(self) -> None:
        if self.producer.finish() != 0:
            raise Failed(f"the records were not taken: {self.producer.errors()}")
        self.wait_for(lambda: self.judge.ends == self.acknowledged(), "every record was read")
        self.wait_for(lambda: self.described()["lag_records"] == 0, "every record was committed")


def come_and_go(group: Group) -> None:
    for name in "ab":
        group.join(name, "consumer")
        group.settle(f"after {name} joined")

    before = group.judge.assignments
    group.stage.kill(group.described()["coordinator"])
    group.settle("after the coordinator was killed")
    if group.judge.assignments != before:
        raise Failed("partitions were assigned again only because the coordinator was killed")
    group.stage.mend()

    # The coordinator dies while partitions are on their way: as soon as one is released for the newcomer.
    coordinator, owners = group.described()["coordinator"], dict(group.judge.owners)
    group.join("c", "consumer")
    group.wait_for(lambda: group.judge.owners != owners, "a partition was released for c")
    group.stage.kill(coordinator)
    group.settle("after the coordinator was killed while c joined")
    group.stage.mend()

    group.leave("a")
    group.settle("after a left")
    group.kill("b")
    group.join("d", "consumer")
    group.settle("after b was killed and d joined")


def change_and_return(group: Group) -> None:
    for name in ("old-1", "old-2"):
        group.join(name, "classic")
    group.settle("at first")
    for leaver, joiner, protocol in (("old-1", "new-1", "consumer"), ("old-2", "new-2", "consumer"),
                                     ("new-1", "old-3", "classic"), ("new-2", "old-4", "classic")):
        group.join(joiner, protocol)
        group.settle(f"after {joiner} joined")
        group.leave(leaver)
        group.settle(f"after {leaver} left")


def play(stage: Any, words: Words, feature: str, topic: str) -> None:
    """`stage` is an interop.Stage. Raises Failed."""
    # The classic protocol refuses commits during a part of each rebalance.
    changes = feature == "protocol-change"
    with Group(stage, words, topic, Judge(repeats_allowed=changes)) as group:
        (change_and_return if changes else come_and_go)(group)
        group.finish()
