"""Whether all copies of a partition hold the same records: each of its nodes leads it once and is read from beginning to
end. The histories can't tell: their last reads go to whoever leads then."""

import concurrent.futures
import hashlib
import json
import subprocess
import time

from tests.chaos import bank_check
from tests.chaos import compact_check
from tests.chaos.lab import LabError

LEAD_SECONDS = 60
READ_SECONDS = 120


def describe(lab, topic, partition):
    answer = json.loads(lab.run_command("topic", "describe", topic, "-o", "json").stdout)
    return answer["partitions"][partition]


def let_lead(lab, topic, partition, node, replicas):
    """As the preferred leader: any other would soon be asked to give the partition back."""
    order = [node, *(other for other in replicas if other != node)]
    lab.run_command("partition", "move", topic, str(partition), "--replicas", ",".join(map(str, order)))
    deadline = time.monotonic() + LEAD_SECONDS
    while describe(lab, topic, partition)["leader"] != node:
        if time.monotonic() > deadline:
            raise LabError(f"node {node} does not lead {topic}/{partition} {LEAD_SECONDS} s after it was to")
        time.sleep(0.1)


def read(lab, topic, partition):
    """(how many records, what they are: keys, values, headers, timestamps and offsets)"""
    text = lab.run_command("consume", topic, "--partition", str(partition), "-o", "json", timeout=READ_SECONDS).stdout
    return text.count("\n"), hashlib.sha256(text.encode()).hexdigest()


def differences_of(lab, topic, partition):
    replicas = describe(lab, topic, partition)["desired_replicas"]
    copies = {}
    for node in replicas:
        while node not in copies:
            let_lead(lab, topic, partition, node, replicas)
            copy = read(lab, topic, partition)
            if describe(lab, topic, partition)["leader"] == node:  # else it was perhaps another's
                copies[node] = copy
    told = describe(lab, topic, partition)
    start, end = told["start"], told["end"]
    has_holes = topic in (*bank_check.TOPICS, *bank_check.PYTHON_BANK.topics)  # markers and aborted records are not read
    if len(set(copies.values())) == 1 and (has_holes or copies[replicas[0]][0] == end - start):
        return []
    counts = ", ".join(f"node {node} has {count} records" for node, (count, _) in copies.items())
    return [f"the copies of {topic}/{partition}, which goes from {start} to {end}, are not alike or not whole: {counts}"]


def differences(lab):
    """One sentence for each partition whose copies are not alike. Nobody may write meanwhile.
    The copies of a compacted topic may differ, so compact_copies.py judges those."""
    found = []
    with concurrent.futures.ThreadPoolExecutor(max_workers=2) as pool:
        work = [pool.submit(differences_of, lab, topic, partition)
                for topic in lab.topics if topic != compact_check.TOPIC for partition in range(lab.partitions)]
        for one in work:
            try:
                found += one.result()
            except (LabError, OSError, ValueError, subprocess.SubprocessError) as error:
                found.append(f"the copies could not be compared: {error}")
    return found
