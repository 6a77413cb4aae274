"""The judge of seeded_test.py: what the primary has acknowledged and when, and whether a promoted standby differs from
that only as its promotion has announced. Times are those of time.monotonic(). Standard library only."""

import dataclasses
import math
import re

LONG_AGO = -math.inf
COMPACTED = "balances"  # a topic; the key of a record is the first byte of its value
SECONDS = {"h": 3600, "m": 60, "s": 1}
# An age is counted from the arrival of the mirror's report, so it lacks the time that the report was under way.
TRANSIT_SECONDS = 3


@dataclasses.dataclass
class Contents:
    """What a cluster holds."""

    records: dict  # {(topic, partition): {offset: value}}
    ends: dict     # {(topic, partition): offset}
    offsets: dict  # {(group, topic, partition): offset}


@dataclasses.dataclass
class Partition:
    end: int = 0
    records: dict = dataclasses.field(default_factory=dict)  # {offset: (value, acknowledged)}, without trimmed ones

    def forget_overwritten(self):
        """In a compacted topic only the last value of each key must stay."""
        last = {value[:1]: offset for offset, (value, _) in sorted(self.records.items())}
        self.records = {offset: self.records[offset] for offset in last.values()}


@dataclasses.dataclass
class Commit:
    offset: int | None  # None: it was deleted
    sent: float = LONG_AGO
    acknowledged: float = LONG_AGO


class Announcement:
    """The notes of `promote --source-lost`. Each method returns the time before which nothing may be missing."""

    def __init__(self, notes, asked):
        self.text, self.asked = "\n".join(notes), asked

    def _since(self, known, unknown):
        if re.search(unknown, self.text, re.MULTILINE):
            return LONG_AGO
        if found := re.search(known, self.text, re.MULTILINE):
            age = sum(int(count) * SECONDS[unit] for count, unit in re.findall(r"(\d+)(.)", found[1]))
            return self.asked - age - TRANSIT_SECONDS
        return math.inf

    def records(self, topic, partition):
        line = rf"^{topic}/{partition} ends at offset \d+, and "
        since = self._since(rf"{line}may lack the last (\w+)",
                            rf"{line}its age is not known|^{topic} has .* without a leader")
        return self.offsets(topic) if since == math.inf else since  # a partition that is not named is a newer one

    def offsets(self, topic):
        return self._since(r"^the groups' offsets are up to (\w+) old",
                           rf"^the age of the groups' offsets (in {topic} )?is not known")


class Ledger:
    def __init__(self, contents):
        self.partitions = {where: Partition(contents.ends[where],
                                            {offset: (value, LONG_AGO) for offset, value in records.items()})
                           for where, records in contents.records.items()}
        for (topic, _), partition in self.partitions.items():
            if topic == COMPACTED:
                partition.forget_overwritten()
        self.commits = {key: [Commit(offset)] for key, offset in contents.offsets.items()}

    def topics(self):
        """With their numbers of partitions."""
        return {topic: partition + 1 for topic, partition in sorted(self.partitions)}

    def offsets(self):
        return {key: commits[-1].offset for key, commits in self.commits.items() if commits[-1].offset is not None}

    def note_commit(self, key, commit):
        self.commits.setdefault(key, [Commit(None)]).append(commit)

    def _missing(self, found):
        """(where, offset, acknowledged) of each record that `found` lacks."""
        return [(where, offset, acknowledged) for where, partition in self.partitions.items()
                for offset, (value, acknowledged) in partition.records.items()
                if found.records.get(where, {}).get(offset) != value]

    def differences(self, found):
        """For a standby that has caught up, and after a planned switch."""
        findings = [f"{where} lacks offset {offset}" for where, offset, _ in self._missing(found)]
        ends = {where: partition.end for where, partition in self.partitions.items()}
        for what, expected, got in (("the end of", ends, found.ends), ("the offset of", self.offsets(), found.offsets)):
            findings += [f"{what} {key} is {got.get(key)}, not {expected.get(key)}"
                         for key in sorted(expected.keys() | got.keys()) if got.get(key) != expected.get(key)]
        return findings

    def unannounced(self, found, announcement):
        """After a failover."""
        missing = self._missing(found)
        findings = [f"{where} has lost offset {offset}" for where, offset, acknowledged in missing
                    if acknowledged < announcement.records(*where)]
        first_missing = min((acknowledged for _, _, acknowledged in missing), default=math.inf)
        for key in sorted(self.commits.keys() | found.offsets.keys()):
            commits, offset = self.commits.get(key, [Commit(None)]), found.offsets.get(key)
            replaced = [*(commit.acknowledged for commit in commits[1:]), math.inf]
            copied = [commit for commit, until in zip(commits, replaced, strict=True)
                      if commit.offset == offset and until >= announcement.offsets(key[1])]
            is_not_yet_copied = offset is None and announcement.offsets(key[1]) == LONG_AGO
            if not copied and not is_not_yet_copied:
                findings.append(f"{key} skips or repeats records: its offset is {offset}, not {commits[-1].offset}")
            elif offset is not None and copied[0].sent > first_missing:
                findings.append(f"{key} has an offset that was committed after a record that is lost")
        return findings
