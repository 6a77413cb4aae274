"""Drives the real mirror between two clusters with random steps, through planned switches, ways back, lost sources and
sources that lose their ends. ledger.py judges. A seed fixes the choices, but not where they fall among the mirror's
rounds. Unless it is a multiple of three, a mirror runs in each direction, and the operator stops neither.

JANGADA_MIRROR_SEEDS=100-120 runs other seeds than the usual two.
"""

import contextlib
import copy
import json
import os
import random
import re
import time

import jangada
import pytest

from tests.fixture.local_cluster import wait_until
from tests.mirror.ledger import COMPACTED, Announcement, Commit, Contents, Ledger, Partition
from tests.mirror.mirror_case import SETTINGS
from tests.mirror.mirroring import PATIENCE, Mirror, write_properties
from tests.mirror.sick_cluster import SickCluster

FIRST_SEED, LAST_SEED = map(int, os.environ.get("JANGADA_MIRROR_SEEDS", "2-3").split("-"))
LASTING, PASSING = "orders", ("invoices", "replies", "events")
GROUPS = ("billing", "shipping", "audit")
STEPS_IN_PHASE = 20
USUAL_KEYS = 10
UNREACHABLE = 4  # the exit code of a mirror that cannot reach a cluster at its start


def client_of(cluster):
    return jangada.Client(cluster.addresses(), timeout=PATIENCE)


def contents_of(cluster):
    found = Contents({}, {}, {})
    with client_of(cluster) as client:
        for topic in (name for name in client.topics() if not name.startswith("__")):
            for partition, end in client.end_offsets(topic).items():
                found.ends[topic, partition], found.records[topic, partition] = end, {}
            for record in client.consume(topic):
                found.records.setdefault((topic, record.partition), {})[record.offset] = record.value
            for group in GROUPS:
                found.offsets |= {(group, topic, partition): offset
                                  for partition, offset in client.committed(group, topic).items()}
    return found


def do(cluster, *words):
    return cluster.run(*map(str, words), "--yes", "--timeout", str(PATIENCE), timeout=2 * PATIENCE)


class Users:
    """Change the primary, and write each change into the ledger."""

    def __init__(self, chance, primary):
        self.chance, self.primary = chance, primary
        self.ledger = Ledger(contents_of(primary))

    def _any_partition(self):
        where = self.chance.choice(sorted(self.ledger.partitions))
        return where, self.ledger.partitions[where]

    def _delete_offsets(self, sent, is_deleted):
        for key in filter(is_deleted, self.ledger.offsets()):
            self.ledger.note_commit(key, Commit(None, sent, time.monotonic()))

    def _commit(self, key, offset):
        group, topic, partition = key
        sent = time.monotonic()
        with client_of(self.primary) as client:
            client.commit(group, topic, {partition: offset})
        self.ledger.note_commit(key, Commit(offset, sent, time.monotonic()))
        return key, offset

    def _await_topics(self):
        """So the next step may go to any node."""
        def is_known(node):
            listed = json.loads(self.primary.run("topic", "list", "-o", "json", node=node))["topics"]
            return self.ledger.topics() == {one["topic"]: one["partitions"] for one in listed
                                            if not one["topic"].startswith("__")}
        wait_until(lambda: all(map(is_known, self.primary.sound_nodes())), PATIENCE, "all nodes to know the topics")

    def write(self, where=None, keys=None):
        topic, number = where = where or self._any_partition()[0]
        keys = keys or self.chance.choices(range(USUAL_KEYS), k=self.chance.randint(5, 30))
        values = [bytes([key]) + self.chance.randbytes(7) for key in keys]
        messages = [jangada.Message(value, key=value[:1], partition=number) for value in values]
        with client_of(self.primary) as client:
            positions = client.produce_many(topic, messages)
        partition = self.ledger.partitions[where]
        partition.records |= {at.offset: (value, time.monotonic()) for at, value in zip(positions, values, strict=True)}
        partition.end = positions[-1].offset + 1
        if topic == COMPACTED:
            partition.forget_overwritten()
        return where, partition.end

    def create_or_delete_topic(self, topic=None):
        topic = topic or self.chance.choice(PASSING)
        if topic not in self.ledger.topics():
            do(self.primary, "topic", "create", topic, "--partitions", 1,
               *(("--set", "cleanup.policy=compact") if topic == COMPACTED else ()))
            self.ledger.partitions[topic, 0] = Partition()
            self._await_topics()
            return "created", self.write((topic, 0))
        sent = time.monotonic()
        do(self.primary, "topic", "delete", topic)
        self.ledger.partitions = {where: one for where, one in self.ledger.partitions.items() if where[0] != topic}
        self._await_topics()
        self._delete_offsets(sent, lambda key: key[1] == topic)
        return "deleted", topic

    def use_topic_briefly(self):
        topic = f"brief-{self.chance.randrange(10**6)}"
        self.create_or_delete_topic(topic)
        time.sleep(self.chance.uniform(0.5, 3))
        return self.create_or_delete_topic(topic)

    def grow_topic(self):
        topic, count = self.chance.choice(sorted(self.ledger.topics().items()))
        do(self.primary, "topic", "alter", topic, "--partitions", count + 1)
        self.ledger.partitions[topic, count] = Partition()
        self._await_topics()
        return self.write((topic, count))

    def trim(self):
        where, partition = self._any_partition()
        if where[0] == COMPACTED:
            return self.compact()
        return self.trim_before(where, self.chance.choice([partition.end, self.chance.randint(0, partition.end)]))

    def trim_before(self, where, start):
        do(self.primary, "topic", "trim", where[0], "--partition", where[1], "--before", start)
        partition = self.ledger.partitions[where]
        partition.records = {offset: record for offset, record in partition.records.items() if offset >= start}
        return where, start

    def compact(self):
        self.write((COMPACTED, 0))
        do(self.primary, "topic", "compact", COMPACTED)

    def commit(self):
        where, partition = self._any_partition()
        return self._commit((self.chance.choice(GROUPS), *where), partition.end)

    def rewind(self):
        if not self.ledger.offsets():
            return self.commit()
        key, offset = self.chance.choice(sorted(self.ledger.offsets().items()))
        return self._commit(key, offset // 2)

    def delete_group(self):
        if not self.ledger.offsets():
            return self.commit()
        group, sent = self.chance.choice(sorted(self.ledger.offsets()))[0], time.monotonic()
        do(self.primary, "group", "delete", group)
        self._delete_offsets(sent, lambda key: key[0] == group)
        return group


class Regions(contextlib.ExitStack):
    """Two clusters and the mirrors between them, with their faults and their operator."""

    def begin(self, seed):
        self.chance, self.began = random.Random(seed), time.monotonic()
        self.primary, self.standby = (self.enter_context(SickCluster(3, [*SETTINGS, "shards=1"])) for _ in range(2))
        self.runs_both = seed % 3 != 0
        self.mirror = self._mirror_of(self.primary, self.standby)
        self.opposite = self._mirror_of(self.standby, self.primary)
        self.users = Users(self.chance, self.primary)
        self.users.create_or_delete_topic(LASTING)
        self.users.create_or_delete_topic(COMPACTED)
        if self.runs_both:
            self.opposite.start()
        self._start_mirror()

    def _mirror_of(self, source, target):
        mirror = Mirror(target, write_properties(source.folder / "source.properties", source.addresses("kafka")), ".*")
        self.push(mirror)
        return mirror

    def _swap(self):
        self.primary, self.standby = self.standby, self.primary
        self.mirror, self.opposite = self.opposite, self.mirror

    def take(self, step):
        print(f"{time.monotonic() - self.began:6.1f} {step.__name__}", step() or "", flush=True)

    def take_random_steps(self):
        users = self.users
        weights = {users.write: 5, users.commit: 6, users.rewind: 2, users.delete_group: 1, users.trim: 1,
                   users.create_or_delete_topic: 3, users.use_topic_briefly: 2, users.grow_topic: 1, self.idle: 3,
                   self.kill_or_start_mirror: 1, self.restart_node_of_primary: 1, self.kill_or_start_node_of_standby: 2,
                   users.compact: 1, self.cut_off_or_heal_node_of_primary: 2,
                   # The opposite mirror would copy that topic.
                   self.use_topic_that_cannot_be_mirrored: 0 if self.runs_both else 1}
        for step in self.chance.choices(list(weights), list(weights.values()), k=STEPS_IN_PHASE):
            self.take(step)
            self._supervise_mirror()

    def _start_mirror(self):
        """Returns once the topics have their source, from when on deletions are followed too."""
        self._supervise_mirror()
        if not self.mirror.process:
            self.mirror.start()
        wait_until(lambda: {one["topic"] for one in self.mirror.status()["topics"] if one["source_cluster_id"]}
                   == self.users.ledger.topics().keys(), PATIENCE, "the mirror to follow all topics", 0.2)

    def _supervise_mirror(self):
        """As its systemd unit does."""
        for mirror in (self.mirror, self.opposite):
            if mirror.process and mirror.process.poll() is not None:
                assert mirror.process.returncode == UNREACHABLE
                mirror.start()

    # ---- faults ----

    def idle(self):
        time.sleep(self.chance.uniform(0, 3))

    def kill_or_start_mirror(self):
        if self.mirror.process:
            self.mirror.kill()
            return "killed"
        return self.mirror.start()

    def use_topic_that_cannot_be_mirrored(self):
        """It lives for about one round of the groups, whose offsets wait for it."""
        topic = f"taken-{self.chance.randrange(10**6)}"
        self.standby.start()
        do(self.standby, "topic", "create", topic, "--replicas", 1)
        self.users.create_or_delete_topic(topic)
        self.users.commit()
        time.sleep(self.chance.uniform(4, 7))
        self.users.create_or_delete_topic(topic)
        do(self.standby, "topic", "delete", topic)

    def cut_off_or_heal_node_of_primary(self):
        if self.primary.cut:
            return self._heal_primary()
        node, like_kafka = self.chance.choice([1, 1, 2, 3]), self.chance.random() < 0.7  # 1 is the first address
        self.primary.cut_off(node, like_kafka=like_kafka)
        return node, "like Kafka" if like_kafka else "as it is"

    def _heal_primary(self):
        if self.primary.cut:
            self.primary.heal()
            self.primary.start()
            do(self.primary, "wait", "--caught-up")

    def restart_node_of_primary(self):
        self._heal_primary()
        self.primary.kill(self.chance.randint(1, 3))
        self.primary.start()
        do(self.primary, "wait", "--caught-up")

    def kill_or_start_node_of_standby(self):
        if all(node.runs() for node in self.standby.members.values()):
            self.standby.kill(self.chance.randint(1, 3))
            return "killed"
        return self.standby.start()

    # ---- the operator ----

    def catch_up(self):
        """The faults end, but for a cut. The operator only deletes the copies of deleted topics, as status advises."""
        self.standby.start()
        if not self.mirror.process:
            self.mirror.start()
        self.take(self.users.write)
        self.take(self.users.rewind)
        deadline = time.monotonic() + PATIENCE
        while True:
            self._supervise_mirror()
            status = self.mirror.status()
            for topic in {one["topic"] for one in status["partitions"]
                          if re.search("no longer has the topic|created again", one["stop_reason"] or "")}:
                do(self.standby, "topic", "delete", topic)
            try:
                differences = self.users.ledger.differences(contents_of(self.standby))
            except jangada.JangadaError as error:  # a topic was deleted or trimmed while it was read
                differences = [str(error)]
            if not differences and self.mirror.command("verify").returncode == 0:
                return
            assert time.monotonic() < deadline, f"the standby does not catch up: {differences[:9]}\n{status}"
            time.sleep(1)

    def switch(self):
        self.take(self.catch_up)
        for step in (self.users.delete_group, self.users.write, self.users.commit, self.users.rewind):
            self.take(step)
        do(self.primary, "mirror", "demote", "--topics", ".*")
        if self.runs_both:
            time.sleep(self.chance.uniform(0, 10))  # for up to two rounds of the mirrors, no cluster owns the topics
        # After a way back the primary may still keep records that were trimmed, and that the ledger has forgotten.
        assert [note for note in self.mirror.promote("--quiet", "3s")["notes"] if " begins at " not in note] == []
        if not self.runs_both:
            self.mirror.stop()
        assert self.users.ledger.differences(contents_of(self.standby)) == []
        self._heal_primary()
        self._swap()
        self.users.primary = self.primary
        for step in (self.users.write, self.users.rewind):
            self.take(step)
        self._start_mirror()

    def lose_source(self):
        self.primary.kill(*self.primary.members)
        self.primary.heal()
        asked = time.monotonic()
        failover = ("mirror", "promote", "--source-lost", "--topics", ".*", "-o", "json")
        notes = json.loads(do(self.standby, *failover))["notes"]
        if not self.runs_both:
            self.mirror.kill()
        self.standby.start()
        do(self.standby, *failover)  # the mirror may have been creating a topic
        assert self.users.ledger.unannounced(contents_of(self.standby), Announcement(notes, asked)) == [], notes
        self.primary.wipe(*self.primary.members)
        self._swap()
        self.standby.start()
        do(self.primary, "wait", "--caught-up")
        self.users = Users(self.chance, self.primary)
        self._start_mirror()
        return notes

    def lose_end(self):
        """The source gives the offsets of copied records to others, and then removes those by a trim or by compaction.
        A new mirroring process and a new leader must still know that the copy has diverged."""
        self._heal_primary()
        self.take(self.catch_up)
        topic = self.chance.choice([LASTING, COMPACTED, COMPACTED])
        where, rare_keys = (topic, 0), range(USUAL_KEYS, USUAL_KEYS + 5)
        self.primary.save_disks()
        saved = copy.deepcopy(self.users.ledger)
        _, end = self.users.write(where, rare_keys)
        self._supervise_mirror()
        self.mirror.await_ends({where: end})
        self.primary.lose_all_since_saving()
        self.users.ledger = saved
        self.users.write(where, rare_keys)
        wait_until(lambda: "diverged" in (self.mirror.partitions().get(where, {}).get("stop_reason") or ""), PATIENCE,
                   "the copy to stop", 0.2)
        assert "the records differ" in self.mirror.command("verify").stdout
        self.mirror.kill()
        self.users.write(where, rare_keys)
        if topic == COMPACTED:
            do(self.primary, "topic", "compact", topic, "--wait")
        else:
            self.users.trim_before(where, end)
        self.standby.restart(self.standby.wait_for_leaders(topic, saved.topics()[topic], PATIENCE)[0])
        self.mirror.start()
        refused = self.mirror.command("promote", "--quiet", "1s")
        assert refused.returncode != 0 and "has diverged" in refused.stderr, refused
        do(self.standby, "topic", "delete", topic)
        self.take(self.catch_up)
        return topic


@pytest.mark.parametrize("seed", range(FIRST_SEED, LAST_SEED + 1))
def test_nothing_is_lost_skipped_or_repeated_unannounced(seed):
    with Regions() as regions:
        regions.begin(seed)
        endings = [regions.switch, regions.switch, regions.lose_source, regions.lose_end]
        for ending in regions.chance.sample(endings, len(endings)):
            regions.take_random_steps()
            regions.take(ending)
        regions.take(regions.catch_up)
