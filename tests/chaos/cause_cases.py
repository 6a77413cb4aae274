"""25 faults, each with the cause that the first line of `jangada status` must name: one of each class of faults.py, and
twelve incidents of operation. causes.py runs them. Each strikes a healthy cluster of three nodes and heals nothing.
"""

import dataclasses
import json
import os
import shutil
import signal
import time
from collections.abc import Callable

from tests.chaos.faults import inject
from tests.chaos.lab import Lab, LabError, retry
from tests.chaos.network import Network

TOPIC = "events"
ALL = (1, 2, 3)
MIB = 1 << 20
MIN_FREE = 512 * MIB
SETTINGS = [f"storage.min_free_bytes={MIN_FREE}"]

Strike = Callable[[Lab], None]


@dataclasses.dataclass(frozen=True)
class Case:
    name: str
    strike: Strike
    kind: str                # of the first cause
    nodes: tuple[int, ...]   # that it names
    words: str               # that the first line has
    meanwhile: Strike | None = None  # repeated until status is asked
    seconds: float = 10      # from the fault to the question
    grown: bool = False      # from one seed node
    reason_in_log: bool = False  # the line names the node that ended; only that node's log can say why


def start(lab: Lab, *numbers: int) -> None:
    for number in numbers:
        lab.start(number, wait=False)


def kill(lab: Lab, *numbers: int) -> None:
    for number in numbers:
        lab.kill(number)


def stop(lab: Lab, *numbers: int) -> None:
    for number in numbers:
        lab.stop(number)


def await_end(lab: Lab, number: int) -> None:
    if lab.nodes[number].wait(60) is None:
        raise LabError(f"node {number} did not end")


def produce(lab: Lab) -> None:
    lab.run_command("produce", TOPIC, "--value", "a record to find on the disk")


def leave_free(lab: Lab, number: int, free_bytes: int) -> None:
    """Another program takes the rest. The ballast counts as free."""
    disk = lab.nodes[number].disk
    room = os.statvfs(disk.path)
    spare = room.f_bavail * room.f_frsize + (disk.data / "log" / "ballast").stat().st_size - free_bytes
    with open(disk.path / "filler", "ab") as filler:
        size = filler.tell() + spare
        filler.truncate(size)
        os.posix_fallocate(filler.fileno(), 0, size)


def kill_with_many_partitions(lab: Lab) -> None:
    # On a busy machine the answer may time out although the topic is made; the expected words count its partitions.
    lab.run_command("topic", "create", "many", "--partitions", "1000", "--timeout", "60s", check=False, timeout=90)
    lab.wait_whole()
    kill(lab, 3)


def lose_power(lab: Lab, back: tuple[int, ...] = ALL) -> None:
    kill(lab, *ALL)
    for node in lab.nodes.values():
        node.disk.lose_power()
    start(lab, *back)


def fail_syncs(lab: Lab) -> None:
    inject(lab, 2, "fdatasync", "error=EIO", "eio.strace")
    deadline = time.monotonic() + 30
    while lab.nodes[2].wait(0.5) is None and time.monotonic() < deadline:
        produce(lab)
    await_end(lab, 2)


def slow_syncs(lab: Lab) -> None:
    inject(lab, 2, "fdatasync,fsync", "delay_enter=400000", "slow.strace")


def corrupt(lab: Lab) -> None:
    kill(lab, 3)
    path = max(lab.nodes[3].data.rglob("*.seg"))
    content = path.read_bytes()
    if b"a record" not in content:
        raise LabError(f"{path} holds no record")
    path.write_bytes(content.replace(b"a record", b"a recorD", 1))
    start(lab, 3)


def return_empty(lab: Lab, *numbers: int) -> None:
    kill(lab, *numbers)
    for number in numbers:
        lab.wipe(number)
    start(lab, *numbers)


def remove_node(lab: Lab) -> None:
    retry(lambda: lab.run_command("node", "remove", "3", "--yes"))
    await_end(lab, 3)


def roll(lab: Lab) -> None:
    for number in ALL:
        stop(lab, number)
        start(lab, number)
        lab.wait_whole()


def crash(lab: Lab) -> None:
    kill(lab, 3)
    start(lab, 3)


def lose_only_copies(lab: Lab) -> None:
    lab.run_command("topic", "create", "single", "--assignment", "2")
    lab.wait_whole()
    return_empty(lab, 2)


def fill_all(lab: Lab) -> None:
    for number in ALL:
        leave_free(lab, number, 400 * MIB)


def fill_with_records(lab: Lab) -> None:
    for number in ALL:
        leave_free(lab, number, MIN_FREE + 2 * MIB)
    lab.run_command("bench", "produce", TOPIC, "--rate", "5000", "--duration", "20s", "--timeout", "2s", check=False,
                    timeout=90)


def restore_one_of_three(lab: Lab) -> None:
    stop(lab, *ALL)
    node = lab.nodes[1]
    shutil.copytree(node.data, node.disk.path / "backup")
    node.disk.wipe()
    (node.disk.path / "backup").rename(node.data)
    start(lab, 1)


def renumber(lab: Lab) -> None:
    """Every node gets a new peer address, and cluster.seed_nodes keeps the old ones of the others."""
    stop(lab, *ALL)
    for number, node in lab.nodes.items():
        node.shift += 100
        lab.settings = [*SETTINGS, f"grpc.listen={lab.address(number)}"]
        start(lab, number)
        node.shift -= 100


def start_before_its_address(lab: Lab) -> None:
    stop(lab, 3)
    lab.settings = [*SETTINGS, f"grpc.listen={lab.address(13)}"]
    start(lab, 3)
    await_end(lab, 3)


def kill_controller(lab: Lab) -> None:
    kill(lab, controller(lab))


def controller(lab: Lab) -> int:
    return int(json.loads(lab.run_command("cluster", "status", "-o", "json").stdout)["controller"])


def leave_a_node_idle(lab: Lab) -> None:
    """As the first release left the leaders after node 3 was replaced."""
    for partition in range(6):
        lab.run_command("partition", "move", TOPIC, str(partition), "--replicas", ("1,2,3", "2,1,3")[partition % 2])
    lab.wait_whole()


def swing(lab: Lab) -> None:
    """Ends above the limit."""
    leave_free(lab, 1, MIN_FREE - 30 * MIB)
    time.sleep(1.4)
    leave_free(lab, 1, MIN_FREE + 30 * MIB)


def reset(lab: Lab) -> None:
    lab.tell_proxy(2, "reset")


CONTROLLER = (0,)  # in place of the node that led the controller before the fault

CASES = [
    Case("kill", kill_with_many_partitions, "node_down", (3,),
         "1,022 partitions become unavailable if one more node fails"),
    Case("pause", lambda lab: lab.signal(2, signal.SIGSTOP), "node_silent", (2,), "node 2 has not answered since"),
    Case("partition", lambda lab: lab.network.block(Network.between([1], [2, 3])), "node_cut_off", (1,), "cut off"),
    Case("tcp", reset, "connections_unstable", ALL, "nodes 1-2 and 2-3 have kept breaking", reset, seconds=30),
    Case("power", lose_power, "cluster_restarted", ALL, "power loss"),
    Case("disk-full", lambda lab: lab.nodes[2].disk.fill(), "disk_full", (2,), "disk of node 2 has been full"),
    Case("eio", fail_syncs, "node_down", (2,), "read the end of its log", reason_in_log=True),
    Case("slow-fsync", slow_syncs, "disk_slow", (2,), "disk of node 2 has been slow", produce, seconds=15),
    Case("clock", lambda lab: lab.nodes[3].clock.write_text("+86400"), "clock_wrong", (3,), "24 hours ahead"),
    Case("corrupt", corrupt, "data_damaged", (3,), "damaged data"),
    Case("empty-disk", lambda lab: return_empty(lab, 3), "data_lost", (3,), "jangada node remove 3"),
    Case("membership", remove_node, "too_few_nodes", (), "jangada node add"),
    Case("rolling", roll, "node_restarted", ALL, "nodes 1, 2 and 3 restarted"),

    Case("power-loss-without-the-seed", lambda lab: lose_power(lab, (2, 3)), "node_down", (1,), "node 1", grown=True),
    Case("crash-of-an-added-node", crash, "node_restarted", (3,), "node 3 restarted", grown=True),
    Case("two-disks-lost", lambda lab: return_empty(lab, 2, 3), "data_lost", (2, 3), "jangada recover"),
    Case("only-copy-lost", lose_only_copies, "data_lost", (2,), "1 partition is unavailable"),
    Case("all-disks-filled", fill_all, "disk_full", ALL, "refuse records"),
    Case("records-fill-the-disks", fill_with_records, "disk_full", ALL, "refuse records"),
    Case("one-of-three-restored", restore_one_of_three, "node_down", (2, 3), "no majority"),
    Case("new-addresses", renumber, "network_split", ALL, "cluster.seed_nodes", seconds=15),
    Case("address-missing", start_before_its_address, "node_down", (3,), "read the end of its log", reason_in_log=True),
    Case("controller-killed", kill_controller, "node_down", CONTROLLER, "unavailable if one more node fails"),
    Case("node-leads-nothing", leave_a_node_idle, "leaders_uneven", (3,), "jangada cluster balance"),
    Case("space-around-the-limit", swing, "disk_full", (1,), "disk of node 1 has been full", swing),
]
