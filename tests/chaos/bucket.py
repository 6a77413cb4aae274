"""The lab's bucket: a stand-in for S3 at an address of its own, and the fault that makes it slow, failing or away."""

import json
import pathlib
import random
import subprocess
import sys
import threading
import time
from collections.abc import Sequence
from typing import Any

from tests.chaos import bank_check, queue_check
from tests.chaos.workloads import PYTHON_TOPIC
from tests.fixture.backups import tiered
from tests.fixture.local_cluster import ENDS_WITH_US, ROOT

DELETE_DELAY_MS = 15_000
CHUNK_AGE_MS = 3_000
INTERVALS = ("object_storage.interval_ms=1000", "object_storage.chunk_bytes=262144",
             f"object_storage.chunk_age_ms={CHUNK_AGE_MS}", f"object_storage.delete_delay_ms={DELETE_DELAY_MS}")
# The other topics stay on the disks, where faults of disks and the comparison of copies reach all their records.
TIERED_TOPICS = ("chaos-kafka", PYTHON_TOPIC, *bank_check.TOPICS, queue_check.JOBS)
TIERING = tiered(local_retention_ms=2_000)
FAILURES = ("failure", "slow_down", "error_in_200", "request_timeout", "denied", "lost_answer", "cut", "flip",
            "empty_page", "hang", "reset")


class LabBucket:
    """Any thread may call it."""

    def __init__(self, within: Sequence[str], host: str, errors: pathlib.Path) -> None:
        with errors.open("wb") as log:
            self._process = subprocess.Popen(
                [*ENDS_WITH_US, *within, sys.executable, "-m", "tests.fixture.s3_stand_in", "--host", host], cwd=ROOT,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        self._lock = threading.Lock()
        self.access: list[str] = self._answer()["settings"]

    def _answer(self) -> Any:
        assert self._process.stdout
        if not (line := self._process.stdout.readline()):
            raise RuntimeError("the stand-in for S3 has ended")
        return json.loads(line)

    def call(self, method: str, **keywords: Any) -> Any:
        """A method of StandIn."""
        with self._lock:
            print(json.dumps([method, keywords]), file=self._process.stdin, flush=True)
            return self._answer()

    def strike(self, chance: random.Random) -> str:
        kinds: list[dict[str, Any]] = [
            {"away": True}, {"held": True}, {"delay_s": chance.choice([0.2, 2])}, {"shares": {"failure": 0.9}},
            {"shares": {"lost_answer": 0.5}}, {"shares": dict.fromkeys(chance.sample(FAILURES, 4), 0.15)}]
        faults = chance.choice(kinds) | chance.choice([{}, {}, {"only": ["put"]}, {"only": ["get", "delete"]}])
        self.call("set_faults", **faults)
        time.sleep(chance.uniform(3, 12))
        self.call("set_faults")
        return f"bucket: {json.dumps(faults)}"

    def close(self) -> None:
        self._process.terminate()
        self._process.communicate()
