"""The bucket after a run: it is sound, it holds only what a restore needs, and a restore gives what the cluster has.

REQUIRES: the faults are over, and no client writes.
"""

import functools
import json
import subprocess
import time
from collections.abc import Collection, Iterable
from typing import Any

from tests.chaos import compact_check
from tests.chaos.bucket import CHUNK_AGE_MS, DELETE_DELAY_MS
from tests.chaos.lab import Lab, LabError, retry
from tests.chaos.network import CLIENTS
from tests.chaos.procedures import COMMAND_SECONDS, operate
from tests.fixture.backups import PATIENCE, await_chunks, now_ms
from tests.fixture.local_cluster import BIN, Node

LAST_DATE_MS = 99_999_999_999_999  # the names of images and tails count backwards from it


def leftovers(keys: Iterable[str], topic_ids: Collection[str], quiet_ms: int, now: int) -> list[str]:
    """The objects that no restore needs once delete_delay_ms has passed since `quiet_ms`, judged by their keys alone.
    `bucket verify` counts the chunks of live topics."""
    found, images = [], []
    for key in keys:
        match key.split("/")[1:]:
            case ["owners", _]:
                pass
            case ["chunks", topic_id, _, _] if topic_id in topic_ids:
                pass
            case [_, "images", _]:
                images.append(key)
            case [_, "tails", name] if quiet_ms <= LAST_DATE_MS - int(name.partition("-")[0]) <= now:
                pass
            case _:
                found.append(key)
    newest = min(images, default="").rsplit("-", 2)[0]  # up to its date, which both copies have
    return found + [key for key in images if not key.startswith(newest)]


def await_sweep(lab: Lab) -> list[str]:
    assert lab.bucket
    quiet_ms = now_ms()
    topic_ids = {operate(lab, "topic", "describe", topic)["id"] for topic in lab.topics}
    time.sleep((DELETE_DELAY_MS + CHUNK_AGE_MS) / 1000)
    deadline = time.monotonic() + PATIENCE
    while True:
        unneeded = operate(lab, "bucket", "verify", "--quick")["unneeded_objects"]
        left = leftovers(lab.bucket.call("objects"), topic_ids, quiet_ms, now_ms())
        if not unneeded and not left:
            return []
        if time.monotonic() > deadline:
            return [f"{PATIENCE} s after delete_delay_ms the bucket holds {unneeded} chunks that no restore needs; "
                    f"of other objects {len(left)}, such as {left[:3]}"]
        time.sleep(1)


def compare_with_restore(lab: Lab) -> list[str]:
    """A rehearsal on one more node, beside the clients."""
    assert lab.bucket
    node = Node(1, lab.folder / "rehearsal")
    node.start([node], lab.bucket.access, within=lab.network.inside(CLIENTS))

    def run(address: str, *words: str) -> str:
        done = subprocess.run([*lab.network.inside(CLIENTS), BIN / "jangada", "-b", address, *words, "--timeout", "60"],
                              capture_output=True, text=True, timeout=5 * COMMAND_SECONDS, check=False)
        if done.returncode != 0:
            raise LabError(f"jangada -b {address} {' '.join(words)}: {done.stderr.strip()}")
        return done.stdout

    def read(address: str, topic: str) -> list[str]:
        latest = ["--latest"] if topic == compact_check.TOPIC else []
        return sorted(run(address, "consume", topic, *latest, "-o", "json").splitlines())
    try:
        plan = str(node.folder / "plan.json")
        retry(lambda: run(node.address(), "cluster", "restore", "--save", plan))
        run(node.address(), "cluster", "restore", "--apply", plan, "--rehearse")
        pairs = {topic: (read(node.address(), topic), read(lab.addresses(), topic)) for topic in lab.topics}
    finally:
        node.kill()
    return [f"a restore of {topic} has {len(restored)} records for the cluster's {len(kept)}; they differ in "
            f"{sorted(set(restored) ^ set(kept))[0][:200]}" for topic, (restored, kept) in pairs.items()
            if restored != kept]


def problems(lab: Lab) -> list[str]:
    """One sentence for each."""
    ask = functools.partial(operate, lab)
    try:
        await_chunks(ask)
        found = await_sweep(lab)
        verified: Any = json.loads(lab.run_command("bucket", "verify", "-o", "json", check=False,
                                                   timeout=COMMAND_SECONDS).stdout)
        if not verified["sound"]:
            found.append(f"the backup is not sound: {verified['error'] or verified['faults'][:3]}")
        status = ask("bucket", "status")
        tiered = sum(node["tiered_partitions"] for node in status["nodes"])
        lab.say(f"bucket: {verified['objects']} objects of {verified['bytes']} bytes; {tiered} partitions are tiered")
        if lab.tiered_topics and not tiered:
            found.append("no record has left the disks, so tiering was not tested")
        return found + compare_with_restore(lab)
    except (LabError, RuntimeError, TimeoutError, ValueError, subprocess.SubprocessError) as error:
        return [f"the bucket could not be checked: {error}"]
