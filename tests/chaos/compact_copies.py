"""Adds every copy of the compacted topic to its history, for compact_check.py: each node leads each of its partitions
and is read, once as the faults have left it, and once when nothing is left to remove. Nobody may write meanwhile."""

import concurrent.futures
import json
import pathlib
import subprocess
import time

from tests.chaos import compact_check, copies
from tests.chaos.compact_check import TOMBSTONE, TOPIC, Seen
from tests.chaos.lab import Lab, LabError, retry

COMPACT_SECONDS = 120


def read(lab: Lab, partition: int) -> list[Seen]:
    text = lab.run_command("consume", TOPIC, "--partition", str(partition), "-o", "json",
                           timeout=copies.READ_SECONDS).stdout
    return [Seen(partition, record["offset"], record["key"], (record["value"] or TOMBSTONE).partition(",")[0])
            for record in map(json.loads, text.splitlines())]


def read_copies(lab: Lab, partition: int, kind: str) -> list[str]:
    """Lines of a history. A copy that is to be compacted gets some time: its tombstones go after its old values."""
    lines = []
    replicas = copies.describe(lab, TOPIC, partition)["desired_replicas"]
    deadline = time.monotonic() + COMPACT_SECONDS
    for node in replicas:
        while True:
            copies.let_lead(lab, TOPIC, partition, node, replicas)
            seen = read(lab, partition)
            told = copies.describe(lab, TOPIC, partition)
            is_early = kind == "compacted" and compact_check.leftovers(seen) and time.monotonic() < deadline
            if told["leader"] == node and not is_early:
                break
            time.sleep(1)
        number = f"{kind}-{node}-{partition}"
        lines += [f"pass {number} node-{node} {kind}",
                  *(f"seen {number} {partition} {one.offset} {one.key} {one.value}" for one in seen),
                  f"reached {number} {partition} {told['end']}"]
    return lines


def add_to_history(lab: Lab, history: pathlib.Path) -> list[str]:
    """Answers what went wrong."""
    try:
        with concurrent.futures.ThreadPoolExecutor(max_workers=2) as pool, open(history, "a") as out:
            for kind in ("last", "compacted"):
                if kind == "compacted":
                    retry(lambda: lab.run_command("topic", "compact", TOPIC, "--wait", timeout=COMPACT_SECONDS))
                for copy in [pool.submit(read_copies, lab, partition, kind) for partition in range(lab.partitions)]:
                    out.writelines(f"{line}\n" for line in copy.result())
    except (LabError, OSError, ValueError, subprocess.SubprocessError) as error:
        return [f"the copies could not be read: {error}"]
    return []
