"""The loss of all disks and the restore from the bucket, for the test suite and for the run with stock clients."""

import re
import time
from collections.abc import Callable
from typing import Any

from tests.fixture.backups import await_upload, now_ms
from tests.lived_in.cluster import LivedInCluster
from tests.lived_in.feature import expect_equal, expect_no_findings
from tests.lived_in.procedures import restart

MOST_LOST_SECONDS = 30
MARKER_SECONDS = 2  # from the answer to a commit until its partitions have their markers, on busy cores
REFUSAL = re.compile("authorization|authentication", re.IGNORECASE)


def lose_all_disks_and_restore(cluster: LivedInCluster, on_empty: Callable[[], None] = lambda: None) -> float:
    """The producers keep running, and `on_empty` is called just before the restore. Returns how many seconds the plan
    says are lost: the next comparison demands all earlier records."""
    plan_file = str(cluster.folder / "plan.json")
    for node in cluster.members:  # nodes that start together upload in step, which hides torn transactions
        restart(cluster, node)
    for feature in cluster.features:
        feature.on_positions_kept()
    kept_ms = now_ms()
    promised_ms = await_upload(cluster.json, positions=True)
    with cluster.consumers_stopped():
        cluster.await_progress()  # so some acknowledged records are likely in no tail yet
        cluster.kill(*cluster.members)
        killed_ms, killed_at = now_ms(), time.monotonic()
        cluster.wipe(*cluster.members)
        cluster.start()

        plan = cluster.json("cluster", "restore", "--save", plan_file)
        _check_plan(plan, max(promised_ms - 1000 * MARKER_SECONDS, killed_ms - 1000 * MOST_LOST_SECONDS), kept_ms)
        lost_seconds: float = (killed_ms - plan["complete_ms"]) / 1000
        cluster.accept_loss(killed_at - lost_seconds)
        on_empty()
        cluster.do("cluster", "restore", "--apply", plan_file, "--force")  # the owner wrote within the last minute
        cluster.await_caught_up()
    cluster.await_progress()
    # The empty cluster knew no users and no ACLs, and librdkafka takes some refusals for fatal.
    expect_no_findings([f"{thread.name}: {failure}" for thread in cluster.producers if thread.name.endswith("-kafka")
                        for failure in thread.failures if REFUSAL.search(failure)],
                       "Kafka producers that were refused")
    return lost_seconds


def _check_plan(plan: Any, least_complete_ms: int, kept_ms: int) -> None:
    missing = [f"{topic['name']}/{one['partition']} lacks {one['missing']}"
               for topic in plan["topics"] for one in topic["partitions"] if one["missing"]]
    tears = [tear for tear in plan["tears"] if not tear.endswith("since they are in the trash")]
    expect_equal(missing + plan["warnings"] + tears, [], "the plan's warnings")
    if plan["complete_ms"] < least_complete_ms:
        raise AssertionError(f"the backup is complete up to {least_complete_ms - plan['complete_ms']} ms too early")
    if plan["repeats_from_ms"] < kept_ms:
        dates = {name: plan[name] - kept_ms for name in ("complete_ms", "positions_ms")}
        raise AssertionError(f"groups and queues go back {kept_ms - plan['repeats_from_ms']} ms too far; "
                             f"counted from the same moment, the plan has {dates}")
