"""What three nodes with 1 GiB cost on machines with many cores. The cores and the memory are pretended.

idle      the processor time of a node and the cluster's requests to the bucket, with 96 partitions and no client
burdened  the most memory of each node while producers write as fast as they can, each sync of node 3 takes a quarter of
          a second, 24 consumers have stopped reading, and the bucket leaves all requests unanswered

Exit 1: a node took over three quarters of its memory.
"""

import argparse
import contextlib
import pathlib
import signal
import subprocess
import sys
import time

from tests.fixture import harness
from tests.fixture.backups import BucketCluster, await_upload
from tests.fixture.harness import say
from tests.fixture.local_cluster import BIN
from tests.fixture.s3_stand_in import StandIn

MEMORY_MIB = 1024
CONSUMERS = 24


def machine(cores: int, sync_us: int = 0) -> list[str]:
    return ["env", f"LD_PRELOAD={BIN}/libpretended_machine.so:{BIN}/libslow_sync.so", f"PRETENDED_CORES={cores}",
            f"PRETENDED_MIB={MEMORY_MIB}", f"SLOW_SYNC_US={sync_us}"]


def idle(cluster: BucketCluster, bucket: StandIn, seconds: float) -> tuple[float, float]:
    """Percent of a core for each node, and requests a second."""
    def spent() -> tuple[float, int]:
        return (sum(harness.process_cost(cluster.pid(node))[0] for node in cluster.members),
                sum(bucket.counts()[kind] for kind in ("put", "get", "list", "delete")))
    cpu_before, requests_before = spent()
    time.sleep(seconds)
    cpu, requests = spent()
    return 100 * (cpu - cpu_before) / cluster.nodes / seconds, (requests - requests_before) / seconds


def produce(cluster: BucketCluster, mib: int) -> None:
    cluster.run("bench", "produce", "t", "--records", str(16 * mib), "--record-bytes", "64KiB", "--producers", "4",
                "--batch-bytes", "512KiB", "--timeout", "5m", timeout=1800)


def peak_mib(pid: int) -> int:
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) >> 10


def measure(cores: int, seconds: float, mib: int) -> bool:
    with contextlib.ExitStack() as stack:
        bucket = stack.enter_context(contextlib.closing(StandIn()))
        cluster = stack.push(BucketCluster(bucket.for_nodes("logs"), 3, ["object_storage.chunk_age_ms=10000"]))
        stack.callback(cluster.kill, *cluster.members)
        cluster.start(within=machine(cores))
        cluster.create("t", partitions=96)
        await_upload(cluster.json)
        percent, requests = idle(cluster, bucket, seconds)

        cluster.stop(3)
        cluster.start(3, within=machine(cores, sync_us=250_000))
        bucket.set_faults(held=True, only=["put"])  # so that the nodes go on preparing uploads
        produce(cluster, mib // 4)
        for _ in range(CONSUMERS):
            consumer = stack.enter_context(
                subprocess.Popen([*cluster.command(), "consume", "t", "--follow"], stdout=subprocess.PIPE))
            stack.callback(consumer.kill)
            if consumer.stdout is None or not consumer.stdout.read(1):
                raise RuntimeError("a consumer ended early")
            consumer.send_signal(signal.SIGSTOP)
        cluster.do("node", "drain", 3)  # the others no longer wait for its disk
        produce(cluster, mib // 2)
        bucket.set_faults(held=True)
        produce(cluster, mib // 4)
        peaks = [peak_mib(cluster.pid(node)) for node in cluster.members]
    say(f"{cores:5}{percent:20.1f}{requests:18.1f}   {', '.join(map(str, peaks))}")
    return max(peaks) < 0.75 * MEMORY_MIB


def main() -> int:
    parser = argparse.ArgumentParser(prog="measure.sh cores", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cores", type=int, nargs="+", default=[2, 16, 96], help="to pretend (%(default)s)")
    parser.add_argument("--seconds", type=float, default=30, help="for which idle is measured (%(default)s)")
    parser.add_argument("--mib", type=int, default=1600, help="that the producers write (%(default)s)")
    options = parser.parse_args()
    say(f"commit {harness.commit()}\ncores   idle, % of a core  idle, requests/s   the most MiB of each node")
    passed = [measure(cores, options.seconds, options.mib) for cores in options.cores]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
