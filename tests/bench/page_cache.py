"""What storage.page_cache_bytes gains a writer and costs a reader. Two clusters of three nodes take turns: one has a
window, the other leaves the page cache to the kernel. Each round writes ten times the window in large batches with
three replicas, and then reads all of it. A topic of half the window shows that a reader inside it touches no disk."""

import argparse
import collections
import contextlib
import os
import pathlib
import re
import tempfile

from tests.bench.bucket import RECORD_BYTES, cpu_seconds, load, pids_of, report_of, spread
from tests.bench.everyday_loads import REPLICAS, touch_free_memory
from tests.fixture import harness
from tests.fixture.backups import BucketCluster
from tests.fixture.local_cluster import ROOT
from tests.fixture.s3_bucket import NodeAccess

PARTITIONS = 6
WINDOWS_IN_ROUND = 10


def disk_bytes_read(pids: list[int]) -> int:
    return sum(int(re.findall(r"read_bytes: (\d+)", pathlib.Path(f"/proc/{pid}/io").read_text())[0]) for pid in pids)


def write_and_read(cluster: BucketCluster, topic: str, size: int) -> dict[str, float]:
    """The figures of one topic, by their titles. It stays, so that the next one needs new pages."""
    cluster.create(topic, partitions=PARTITIONS)
    cluster.wait_for_leaders(topic, PARTITIONS)
    pids, figures = pids_of(cluster), {}
    for action, options in (("produce", ("--records", size // RECORD_BYTES)), ("consume", ())):
        cpu_before, read_before = cpu_seconds(*pids), disk_bytes_read(pids)
        figures[f"{action}, MB/s"] = report_of(load(cluster, action, topic, *options))["mb_per_s"]
        figures[f"{action}, processor s/GB"] = (cpu_seconds(*pids) - cpu_before) / (size / 1e9)
    figures["consume, share that came from the disk"] = (disk_bytes_read(pids) - read_before) / size
    return figures


def measure(folder: pathlib.Path, window: int, rounds: int, touches: bool) -> None:
    found: dict[tuple[str, int], list[float]] = collections.defaultdict(list)  # by title and window
    with contextlib.ExitStack() as stack:
        clusters = {one: stack.enter_context(BucketCluster(NodeAccess([], {}), 3, [f"storage.page_cache_bytes={one}"],
                                                           folder / str(one))) for one in (window, 0)}
        for turn in range(rounds):
            for one in sorted(clusters, reverse=turn % 2 == 1):
                os.sync()
                if touches:
                    touch_free_memory(2 * REPLICAS * WINDOWS_IN_ROUND * window)
                for title, value in write_and_read(clusters[one], f"long-{turn}", WINDOWS_IN_ROUND * window).items():
                    found[title, one].append(value)
        inside = write_and_read(clusters[window], "short", window // 2)["consume, share that came from the disk"]
        for cluster in clusters.values():
            cluster.kill(*cluster.members)
            cluster.forget()
    harness.say("memory that was touched before each round:" if touches else "memory as it comes:")
    for title in dict.fromkeys(title for title, _ in found):
        harness.say(f"  {title}: {spread(found[title, window])} with the window, {spread(found[title, 0])} without")
    harness.say(f"  consume inside the window, share that came from the disk: {inside:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="measure.sh page-cache", description=__doc__)
    parser.add_argument("--window-mib", type=int, default=112, help="of each node (%(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="each fills 60 windows of the disk (%(default)s)")
    parser.add_argument("--dir", type=pathlib.Path, default=ROOT / "build", help="for the nodes, which are removed")
    options = parser.parse_args()
    if min(options.window_mib, options.rounds) < 1:
        parser.error("--window-mib and --rounds must be 1 or more")
    options.dir.mkdir(parents=True, exist_ok=True)
    harness.say(f"commit {harness.commit()}; medians and ranges of {options.rounds} rounds")
    for touches in (False, True):
        with tempfile.TemporaryDirectory(prefix="page-cache-", dir=options.dir) as folder:
            measure(pathlib.Path(folder), options.window_mib << 20, options.rounds, touches)


if __name__ == "__main__":
    main()
