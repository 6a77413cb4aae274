"""What a cluster of many nodes costs. The nodes are in three racks, and each partition has 3 replicas.

idle     a node's bytes on the wire, with TCP and IP headers, and its processor time, while no client is connected
leader   the bytes of the nodes' messages to each other for one new leader, less those of an idle cluster in the same
         time; beside 60 partitions, and beside all. The error is how much the idle cluster varies
balance  moves a second, for at most --seconds, after half of the nodes have joined; each partition holds one record
life     only with --only. Under a writing client, half of the nodes grow to all, are balanced, lose each rack in turn,
         start cold and shrink to half. A topic must be creatable during each loss, and every record must come back
         once, at its offset. Prints each step's time, and the longest wait of its records for an acknowledgement

The nodes share this machine's cores, so each has one shard, and Raft's heartbeats and timeouts are ten times as long as
by default. They run in a network namespace of their own, which needs `unshare` and `ip`.
Exit 1: a part failed, also with the programs of --against. The other parts are still measured.
"""

import argparse
import contextlib
import pathlib
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

from tests.bench import nodes_life
from tests.bench.partitions import Run
from tests.bench.racked_cluster import RackedCluster, enter_network_namespace, loopback_bytes
from tests.fixture import harness
from tests.fixture.harness import say
from tests.fixture.local_cluster import BIN

Figures = dict[str, float]
FEW_PARTITIONS = 60
PER_TOPIC = 100
MAX_PER_TOPIC = 10_000
MAX_NODES = 999  # the ports of a node's listeners are 1,000 apart
TRANSFERS = 10
SENT_BYTES = "jangada_peer_sent_bytes_total"
UNAVAILABLE = 4  # the command line's exit code when its --timeout is over


@contextlib.contextmanager
def cluster_of(founders: int, programs: pathlib.Path, options: argparse.Namespace) -> Iterator[RackedCluster]:
    cluster = RackedCluster(options.nodes, founders, programs, options.set, options.patience)
    with cluster.killed_at_the_end():
        yield cluster


def create_partitions(cluster: RackedCluster, first: int, end: int) -> None:
    for number in range(first, end, PER_TOPIC):
        cluster.ask("topic", "create", f"t{number}", "--partitions", min(PER_TOPIC, end - number), "--replicas", 3)


def idle(cluster: RackedCluster, seconds: float) -> Figures:
    began, wire, cpu = time.monotonic(), loopback_bytes(), cluster.cpu_seconds()
    time.sleep(seconds)
    node_seconds = (time.monotonic() - began) * cluster.nodes
    return {"an idle node, KB a second": (loopback_bytes() - wire) / node_seconds / 1000,
            "an idle node, ms of CPU a second": (cluster.cpu_seconds() - cpu) / node_seconds * 1000}


def sent_so_far(cluster: RackedCluster) -> tuple[float, float]:
    """The bytes of all nodes' messages, and the mean time at which the nodes were asked.

    The wire would not do: it also carries the commands, and echoes whose variation hides a new leader.
    """
    sent, times = 0.0, 0.0
    for number in cluster.members:
        times += time.monotonic()
        values = re.findall(rf"^{SENT_BYTES}\b.* (\S+)$", cluster.page(number, "/metrics"), re.MULTILINE)
        if not values:
            raise RuntimeError(f"node {number} has no metric {SENT_BYTES}")
        sent += sum(map(float, values))
    return sent, times / cluster.nodes


def change_leaders(cluster: RackedCluster) -> int:
    """Transfers some leaderships, and waits until the preferred leaders have taken them back; the number of changes."""
    chosen = cluster.partitions("t0")[:TRANSFERS]
    for one in chosen:
        cluster.ask("partition", "transfer-leader", "t0", one["partition"], one["replicas"][1])
        time.sleep(0.4)  # or one message could report several changes
    cluster.wait_for(lambda: all(one["leader"] == one["replicas"][0] for one in cluster.partitions("t0")),
                     "the preferred leaders")
    time.sleep(2)  # until the last of these partitions is idle again
    return 2 * len(chosen)


def new_leader(cluster: RackedCluster, partitions: int, idle_seconds: float) -> Figures:
    """The idle traffic is measured before and after the changes."""
    samples = [sent_so_far(cluster)]
    time.sleep(idle_seconds)
    samples.append(sent_so_far(cluster))
    changes = change_leaders(cluster)
    samples.append(sent_so_far(cluster))
    time.sleep(idle_seconds)
    samples.append(sent_so_far(cluster))
    sent, at = zip(*samples, strict=True)
    before, during, after = ((sent[i + 1] - sent[i]) / (at[i + 1] - at[i]) for i in range(3))
    scale = (at[2] - at[1]) / changes / 1000
    return {f"a new leader beside {partitions:,} partitions, KB": (during - (before + after) / 2) * scale,
            f"  its error beside {partitions:,}, KB": abs(before - after) / 2 * scale}


def measure_at_rest(programs: pathlib.Path, options: argparse.Namespace, figures: Figures) -> None:
    """The parts `idle` and `leader`, which share a cluster."""
    with cluster_of(options.nodes, programs, options) as cluster:
        began = time.monotonic()
        cluster.bring_up(cluster.founders)
        figures["the start of all nodes, s"] = time.monotonic() - began
        created = 0
        if "leader" in options.only:
            created = FEW_PARTITIONS
            create_partitions(cluster, 0, created)
            time.sleep(options.settle)
            figures |= new_leader(cluster, created, options.idle_seconds / 3)
        create_partitions(cluster, created, options.partitions)
        time.sleep(options.settle)
        if "leader" in options.only:
            figures |= new_leader(cluster, options.partitions, options.idle_seconds / 3)
        if "idle" in options.only:
            figures |= idle(cluster, options.idle_seconds)


def measure_balance(programs: pathlib.Path, options: argparse.Namespace, figures: Figures) -> None:
    with cluster_of(options.nodes // 2, programs, options) as cluster:
        cluster.bring_up(cluster.founders)
        create_partitions(cluster, 0, options.partitions)
        Run(cluster, options.partitions).append_to_all()
        cluster.bring_up(cluster.joiners)
        began = time.monotonic()
        done = cluster.attempt("cluster", "balance", seconds=options.seconds)
        seconds = time.monotonic() - began
        counts = re.findall(r"^([\d,]+) of ([\d,]+) moves?\b", done.stdout, re.MULTILINE)
        timed_out = done.returncode == UNAVAILABLE and seconds >= options.seconds
        if not counts or not (done.returncode == 0 or timed_out):
            raise RuntimeError(f"the balance exited with {done.returncode} after {len(counts)} moves in "
                               f"{seconds:.0f} s: {(done.stderr or done.stdout).strip()[-500:]}")
        moves, planned = (int(count.replace(",", "")) for count in counts[-1])
        figures |= {f"the balance from {len(cluster.founders)} nodes, moves a second": moves / seconds,
                    "  moves done": moves, "  moves planned": planned}


def measure_life(programs: pathlib.Path, options: argparse.Namespace, _: Figures) -> None:
    with cluster_of(options.nodes // 2, programs, options) as cluster:
        nodes_life.live(cluster, options.partitions)


def measure(programs: pathlib.Path, options: argparse.Namespace, figures: Figures) -> bool:
    """Whether all chosen parts succeeded. A part that fails leaves the figures that it has got."""
    runs: list[tuple[list[str], Callable[[pathlib.Path, argparse.Namespace, Figures], None]]] = [
        (["idle", "leader"], measure_at_rest), (["balance"], measure_balance), (["life"], measure_life)]
    succeeded = True
    for parts, run in runs:
        if chosen := " and ".join(part for part in parts if part in options.only):
            say(f"{chosen}, with {programs}")
            try:
                run(programs, options, figures)
            except (RuntimeError, OSError, subprocess.TimeoutExpired) as error:
                print(f"measure.sh nodes: {chosen} failed: {error}", file=sys.stderr)
                succeeded = False
    return succeeded


def report(ours: Figures, theirs: Figures | None) -> None:
    def cell(value: float | None) -> str:
        return f"{'-':>10}" if value is None else f"{value:10,}" if isinstance(value, int) else f"{value:10,.2f}"

    if theirs is not None and (ours or theirs):
        say(f"{'':46}{'these':>10}{'against':>10}{'ratio':>10}")
    for name in ours | (theirs or {}):
        cells = [ours.get(name)]
        if theirs is not None:
            cells.append(theirs.get(name))
            if not name.startswith(" "):  # an indented row only explains the one above it
                cells.append(ours[name] / theirs[name] if name in ours and theirs.get(name, 0) > 0 else None)
        say(f"{name:46}{''.join(map(cell, cells))}")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="measure.sh nodes", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=30, help="of the whole cluster (%(default)s)")
    parser.add_argument("--partitions", type=int, help="of the whole cluster (100 a node)")
    parser.add_argument("--against", type=pathlib.Path, metavar="FOLDER",
                        help="with another jangada and jangada-server, which are measured afterwards")
    parser.add_argument("--only", nargs="+", choices=["idle", "leader", "balance", "life"],
                        default=["idle", "leader", "balance"], help="parts to run (all but life)")
    parser.add_argument("--seconds", type=float, default=60, help="after which the part `balance` ends (%(default)s)")
    parser.add_argument("--settle", type=float, default=8, help="seconds of rest after a creation (%(default)s)")
    parser.add_argument("--idle-seconds", type=float, default=18, help="for which idle is measured (%(default)s)")
    parser.add_argument("--patience", type=float, default=120,
                        help="seconds that a start of nodes, or any other wait, may take (%(default)s)")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="an option of all nodes")
    options = parser.parse_args()
    if options.partitions is None:
        options.partitions = 100 * options.nodes
    fewest = 6 if {"balance", "life"} & set(options.only) else 3
    if not fewest <= options.nodes <= MAX_NODES:
        parser.error(f"--nodes must be from {fewest} to {MAX_NODES} for these parts")
    if min(options.partitions, options.seconds, options.idle_seconds, options.patience) <= 0 or options.settle < 0:
        parser.error("--partitions, --seconds, --idle-seconds and --patience must be positive, "
                     "and --settle must not be negative")
    if "leader" in options.only and options.partitions <= FEW_PARTITIONS:
        parser.error(f"the part `leader` needs more than {FEW_PARTITIONS} partitions")
    if "life" in options.only and options.partitions > MAX_PER_TOPIC:
        parser.error(f"the part `life` writes to one topic, which has at most {MAX_PER_TOPIC:,} partitions")
    for folder in filter(None, (BIN, options.against)):
        if not all((folder / name).is_file() for name in ("jangada", "jangada-server")):
            parser.error(f"{folder} must hold jangada and jangada-server")
    return options


def main() -> int:
    options = parse_options()
    try:
        enter_network_namespace()
    except (RuntimeError, OSError) as error:
        print(f"measure.sh nodes: {error}", file=sys.stderr)
        return 1
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the nodes' data is removed
    say(f"commit {harness.commit()}, {options.nodes} nodes in three racks, {options.partitions:,} partitions")
    ours: Figures = {}
    theirs: Figures = {}
    succeeded = measure(BIN, options, ours)
    if options.against:
        succeeded &= measure(options.against, options, theirs)
    report(ours, theirs if options.against else None)
    return 0 if succeeded else 1


if __name__ == "__main__":
    sys.exit(main())
