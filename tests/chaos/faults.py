"""The nemeses, a class of faults each. A fault is a function that strikes, holds, and heals again, blocking; it answers
how it struck, in a few words, or None where it could not (its node was busy with another fault). FAULTS names them.
"""

import contextlib
import json
import os
import random
import signal
import subprocess
import time

from tests.chaos import compact_check
from tests.chaos import copies
from tests.chaos import queue_check
from tests.chaos.lab import REPLICAS, LabError, retry
from tests.chaos.lasting.faults import LASTING_FAULTS
from tests.chaos.network import CLIENTS, Network
from tests.chaos.procedures import PROCEDURES

DATE_SPREADS_SECONDS = 5  # until every node has heard what the others' clocks show


@contextlib.contextmanager
def claim(lab, chance, count=1):
    """`count` random nodes for this fault alone; None where they are not to be had."""
    numbers = list(lab.nodes)
    chance.shuffle(numbers)
    taken = []
    for number in numbers:
        if len(taken) < count and lab.nodes[number].in_use.acquire(blocking=False):
            taken.append(number)
    try:
        yield sorted(taken) if len(taken) == count else None
    finally:
        for number in taken:
            lab.nodes[number].in_use.release()


@contextlib.contextmanager
def data_loss(lab):
    """For faults that take what was synced from one node: all the others must be whole before, and it afterwards."""
    with lab.losing_data:
        lab.wait_whole()
        lab.find_all_damage()
        yield
        lab.wait_whole()


def hold(chance, least, most):
    time.sleep(chance.uniform(least, most))


# ---- processes ----

def kill(lab, chance):
    count = chance.choice([1, 1, 1, len(lab.nodes)])
    with claim(lab, chance, count) as numbers:
        if not numbers:
            return None
        for number in numbers:
            lab.kill(number)
        hold(chance, 0.1, 2)
        for number in numbers:
            lab.start(number, wait=False)
        for number in numbers:
            lab.wait_serving(number)
        return f"kill -9 of {numbers}"


def pause(lab, chance):
    with claim(lab, chance) as numbers:
        if not numbers:
            return None
        lab.signal(numbers[0], signal.SIGSTOP)
        hold(chance, 0.2, 6)
        lab.signal(numbers[0], signal.SIGCONT)
        return f"pause of {numbers}"


def rolling(lab, chance):
    with claim(lab, chance, len(lab.nodes)) as numbers:
        if not numbers:
            return None
        for number in numbers:
            lab.stop(number)
            lab.start(number)
        return "rolling restart"


# ---- the network ----

def cuts(lab, chance):
    """A name and the (from, to) pairs that it cuts."""
    nodes = list(lab.nodes)
    chance.shuffle(nodes)
    one, rest = nodes[:1], nodes[1:]
    minority = nodes[:(len(nodes) - 1) // 2]
    between = Network.between
    # A ring: each node hears only its neighbours; with three nodes, only the one before it.
    ring = {(a, b) for i, a in enumerate(nodes) for j, b in enumerate(nodes)
            if i != j and (j - i) % len(nodes) not in ((1, len(nodes) - 1) if len(nodes) > 3 else (1,))}
    half = len(rest) // 2
    kinds = {
        "full": between(one, [*rest, CLIENTS]),
        "node from nodes": between(one, rest),
        "minority": between(minority, [n for n in nodes if n not in minority]),
        "bridge": between(rest[:half], rest[half:]),
        "ring": ring,
        "one-way in": {(other, one[0]) for other in rest},
        "one-way out": {(one[0], other) for other in rest},
        "clients": between(one, [CLIENTS]),
    }
    name = chance.choice(sorted(kinds))
    return name, kinds[name]


def partition(lab, chance):
    name, pairs = cuts(lab, chance)
    times = chance.choice([1, 1, 4])
    for _ in range(times):  # more than once: it flaps
        lab.network.block(pairs)
        hold(chance, 1 / times, 8 / times)
        lab.network.unblock(pairs)
        if times > 1:
            hold(chance, 0.1, 1)
    return f"partition: {name}{', flapping' if times > 1 else ''}"


def tcp(lab, chance):
    modes = {"delay": f"delay {chance.choice([5, 50, 300])}", "one-byte": "one-byte", "duplicate": "duplicate",
             "reset": "reset"}
    name = chance.choice(sorted(modes))
    numbers = chance.sample(sorted(lab.proxies), chance.randint(1, len(lab.proxies)))
    if name == "reset":
        for _ in range(chance.randint(3, 10)):
            for number in numbers:
                lab.tell_proxy(number, "reset")
            hold(chance, 0.05, 0.6)
    else:
        for number in numbers:
            lab.tell_proxy(number, modes[name])
            if name == "duplicate":
                lab.tell_proxy(number, "reset")  # so that connections are made anew
        hold(chance, 2, 6)
        for number in numbers:
            lab.tell_proxy(number, "clear")
    return f"tcp: {modes[name]} at {numbers}"


def slow_link(lab, chance):
    """Mostly the links of a majority carry less than the load needs, so that commits take seconds."""
    nodes = sorted(lab.nodes)
    members = sorted(chance.choice([[CLIENTS], *(chance.sample(nodes, count)
                                                 for count in (1, len(nodes) // 2 + 1, len(nodes)))]))
    kilobits, queue_ms = chance.choice([1000, 3000, 8000]), chance.choice([100, 500, 1500])
    for member in members:
        lab.network.throttle(member, kilobits, queue_ms)
    hold(chance, 4, 10)
    for member in members:
        lab.network.unthrottle(member)
    where = "the clients" if members == [CLIENTS] else members
    return f"slow link: {kilobits} kbit/s, with queues of {queue_ms} ms, at {where}"


def lost_answers(lab, chance):
    """A node carries requests out, its answers are dropped, and then the clients' connections to it break."""
    broken = 0
    for _ in range(chance.randint(3, 6)):
        number = chance.choice(sorted(lab.nodes))
        lab.network.block({(number, CLIENTS)})
        hold(chance, 0.1, 0.8)
        broken += lab.network.reset_clients(number)
        lab.network.unblock({(number, CLIENTS)})
        hold(chance, 0.5, 2)
    return f"answers lost on {broken} connections" if broken else None


def bucket(lab, chance):
    return lab.bucket.strike(chance)


# ---- disks ----

def power(lab, chance):
    """Mostly all nodes at once: that is what replication alone can't save anybody from."""
    count = chance.choice([1, len(lab.nodes) // 2 + 1, *[len(lab.nodes)] * 6])
    with claim(lab, chance, count) as numbers:
        if not numbers:
            return None
        for number in numbers:
            lab.nodes[number].expected_end = True
            lab.nodes[number].signal(signal.SIGKILL)
        for number in numbers:
            lab.nodes[number].kill()
            lab.nodes[number].disk.lose_power()
        hold(chance, 0, 0.5)
        for number in numbers:
            lab.start(number, wait=False)
        for number in numbers:
            lab.wait_serving(number)
        return f"power loss of {'all' if count == len(lab.nodes) else numbers}"


def disk_full(lab, chance):
    with claim(lab, chance, chance.choice([1, 1, len(lab.nodes)])) as numbers:
        if not numbers:
            return None
        for number in numbers:
            # In the middle of a compaction it may need more than its ballast: then it ends, and its supervisor starts it.
            lab.nodes[number].expected_end = True
            lab.nodes[number].disk.fill()
        hold(chance, 2, 6)
        for number in numbers:
            lab.nodes[number].disk.drain()
            if lab.nodes[number].runs():
                lab.nodes[number].expected_end = False
            else:
                lab.start(number)
        return f"disk full at {numbers}"


def inject(lab, number, calls, what, log):
    """strace that changes what the calls of a node do."""
    tracer = subprocess.Popen(
        ["strace", "-f", "-q", "-o", str(lab.nodes[number].folder / log), "-e", f"trace={calls}", "-e",
         f"inject={calls}:{what}", "-p", str(lab.nodes[number].pid)],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    lab.helpers.append(tracer)
    return tracer


def release(tracer):
    if tracer.poll() is None:
        tracer.send_signal(signal.SIGINT)  # it lets go of the node and ends
    tracer.wait()


def eio(lab, chance):
    """A sync fails: the node must end by itself, and verify its disk when it is started again."""
    with claim(lab, chance) as numbers:
        if not numbers:
            return None
        node = lab.nodes[numbers[0]]
        node.expected_end = True
        tracer = inject(lab, numbers[0], "fdatasync", f"error=EIO:when={chance.randint(1, 20)}+", "eio.strace")
        try:
            code = node.wait(20)
        finally:
            release(tracer)
        if code is None:
            raise LabError(f"node {numbers[0]} goes on after a failed sync")
        if code == 0:
            raise LabError(f"node {numbers[0]} ended with 0 after a failed sync")
        lab.start(numbers[0])
        return f"EIO at {numbers}"


def slow_fsync(lab, chance):
    with claim(lab, chance) as numbers:
        if not numbers:
            return None
        delay_ms = chance.choice([20, 100, 400, 2000])
        tracer = inject(lab, numbers[0], "fdatasync,fsync", f"delay_enter={delay_ms * 1000}", "slow.strace")
        hold(chance, 2, 7)
        release(tracer)
        return f"fsync {delay_ms} ms slower at {numbers}"


def flip_bits(path, chance, count):
    with open(path, "r+b") as file:
        size = os.fstat(file.fileno()).st_size
        for _ in range(count):
            at = chance.randrange(size)
            file.seek(at)
            byte = file.read(1)[0]
            file.seek(at)
            file.write(bytes([byte ^ (1 << chance.randrange(8))]))


def corrupt(lab, chance):
    """Bytes of a stopped node's store change; what was synced there is lost, and must come back from the others."""
    with data_loss(lab), claim(lab, chance) as numbers:
        if not numbers:
            return None
        lab.kill(numbers[0])
        files = [path for path in sorted(lab.nodes[numbers[0]].disk.data.rglob("*"))
                 if path.is_file() and path.stat().st_size > 0
                 and (path.suffix in (".seg", ".log", ".sst", ".blob") or path.name.startswith("MANIFEST"))]
        newest_segment = [path for path in files if path.suffix == ".seg"][-1:]  # the next start replays it
        path = chance.choice(files + newest_segment * (len(files) // 2))
        flip_bits(path, chance, chance.choice([1, 1, 16]))
        lab.corrupted = numbers[0]
        lab.nodes[numbers[0]].revived = False
        lab.start(numbers[0])
        lab.wait_whole()
        return f"corrupted {path.suffix or path.name} at {numbers}"


def rot(lab, chance):
    """Bits flip in the stored batches of two nodes at once. Each batch keeps a sound copy, so one scrub repairs all."""
    with data_loss(lab), claim(lab, chance, 2) as numbers:
        if not numbers:
            return None
        for number in numbers:
            lab.kill(number)
            sealed = sorted(lab.nodes[number].disk.data.glob("log/db/segments/*.seg"))
            lab.start(number)  # after which no start replays those
            lab.kill(number)
            for path in sealed:
                if path.exists() and path.stat().st_size > 0:
                    flip_bits(path, chance, 20)
            lab.start(number)
        lab.wait_whole()
        scrubbed = json.loads(lab.run_command("node", "scrub", "-o", "json", timeout=120).stdout)["nodes"]
        return f"rot at {numbers}; the scrub repaired {sum(node['repaired'] for node in scrubbed)} entries"


def empty_disk(lab, chance):
    """A disk is lost: the node is refused under its old id, removed, admitted again, and filled by the others."""
    with data_loss(lab), claim(lab, chance) as numbers:
        if not numbers:
            return None
        number = numbers[0]
        node = lab.nodes[number]
        lab.kill(number)
        lab.wipe(number)
        lab.start(number, wait=False)
        node.expected_end = True
        code = node.wait(60)
        if code is None:
            raise LabError(f"node {number} came back with an empty disk and was not refused")
        if code == 0 or f"jangada node remove {number}" not in node.log.read_text(errors="replace"):
            raise LabError(f"node {number}, wiped, did not say how to bring it back: {node.last_lines()}")
        retry(lambda: lab.run_command("node", "remove", str(number), "--yes"))
        retry(lambda: lab.run_command("node", "add", str(number)))
        lab.start(number)
        lab.wait_whole()
        return f"empty disk at {numbers}"


# ---- the rest ----

def clock(lab, chance):
    jumped, ahead, began = [], set(), time.time()
    for _ in range(chance.randint(1, 3)):
        number = chance.choice(sorted(lab.nodes))
        seconds = chance.choice([-86400, -3600, -30, -1, 1, 30, 3600, 86400])
        lab.nodes[number].clock.write_text(f"{seconds:+d}")
        jumped.append(f"{number}: {seconds:+d} s")
        ahead |= {number} if seconds > 0 else set()
        hold(chance, 1.5, 3)
    for node in lab.nodes.values():
        node.clock.write_text("+0")
    if len(ahead) > 1:
        with open(lab.folder / queue_check.WRONG_DATES, "a") as spans:
            print(round(1000 * began), round(1000 * (time.time() + DATE_SPREADS_SECONDS)), file=spans)
    return f"clock {', '.join(jumped)}"


def membership(lab, chance):
    """Voters change. Where every node has every replica a whole node goes out of all groups and comes in again; where not,
    replicas are moved about, and leaderships with them."""
    if len(lab.nodes) == REPLICAS:
        return out_and_in(lab, chance)
    done, took = [], 0
    for _ in range(chance.randint(2, 6)):
        where = chance.randrange(lab.partitions)
        topic = chance.choice(lab.topics)
        if chance.random() < 0.5:
            replicas = chance.sample(sorted(lab.nodes), REPLICAS)
            result = lab.run_command("partition", "move", topic, str(where), "--replicas",
                                     ",".join(map(str, replicas)), check=False)
            done.append(f"move {topic}/{where} to {replicas}")
        else:
            node = chance.choice(sorted(lab.nodes))
            result = lab.run_command("partition", "transfer-leader", topic, str(where), str(node), check=False)
            done.append(f"{topic}/{where} led by {node}")
        if result.returncode != 0:
            done[-1] += " (refused)"
        took += result.returncode == 0
        hold(chance, 0.2, 1.5)
    return "; ".join(done) if took else None


def out_and_in(lab, chance):
    """A node is removed while it works, ends by itself, and is admitted again with an empty disk: every group has two
    voters in between."""
    with data_loss(lab), claim(lab, chance) as numbers:
        if not numbers:
            return None
        number = numbers[0]
        node = lab.nodes[number]
        node.expected_end = True
        retry(lambda: lab.run_command("node", "remove", str(number), "--yes"))
        if node.wait(60) is None:
            raise LabError(f"node {number} was removed, and did not end")
        hold(chance, 0, 3)
        lab.wipe(number)
        retry(lambda: lab.run_command("node", "add", str(number)))
        lab.start(number)
        lab.wait_whole()
        return f"node {number} out of every group and in again"


def compaction_of(lab, number):
    """How far compaction is, in those partitions of the compacted topic that have a replica on the node."""
    described = json.loads(lab.run_command("topic", "describe", compact_check.TOPIC, "-o", "json").stdout)["partitions"]
    mine = [one for one in described if number in one["desired_replicas"]]
    if any("compaction" not in one for one in mine):
        raise LabError(f"a partition of {compact_check.TOPIC} has no leader")
    return {one["partition"]: one["compaction"] for one in mine}


def away(lab, chance):
    """A node misses deletions for far longer than their tombstones must stay, comes back, and leads at once."""
    lab.wait_whole()
    with claim(lab, chance) as numbers:
        if not numbers:
            return None
        number = numbers[0]
        lab.kill(number)
        before = retry(lambda: compaction_of(lab, number))
        hold(chance, 5 * compact_check.RETENTION_SECONDS, 8 * compact_check.RETENTION_SECONDS)
        for partition, now in retry(lambda: compaction_of(lab, number)).items():
            if now["delete_horizon"] > before[partition]["clean_point"]:
                raise LabError(f"tombstones of partition {partition} go although node {number} is away: {now}")
        lab.start(number)
        for partition in before:
            replicas = copies.describe(lab, compact_check.TOPIC, partition)["desired_replicas"]
            retry(lambda partition=partition, replicas=replicas: copies.let_lead(
                lab, compact_check.TOPIC, partition, number, replicas))
        return f"node {number} away beyond delete.retention.ms, then leading"


FAULTS = {
    "kill": kill,
    "pause": pause,
    "partition": partition,
    "tcp": tcp,
    "power": power,
    "disk-full": disk_full,
    "eio": eio,
    "slow-fsync": slow_fsync,
    "clock": clock,
    "corrupt": corrupt,
    "rot": rot,
    "empty-disk": empty_disk,
    "membership": membership,
    "rolling": rolling,
}

COMPACTION_FAULTS = {"away": away}  # only with a compacted topic
# These strike with --everything, and where they are named.
FURTHER_FAULTS = {"slow-link": slow_link, "lost-answers": lost_answers, "bucket": bucket, **PROCEDURES, **LASTING_FAULTS}

# These may strike while another fault is under way.
OVERLAPPING = ("kill", "pause", "partition", "tcp", "slow-fsync", "clock", "membership", "slow-link", "bucket")
# ... but beside these nothing else, for then the cluster must be able to become whole.
ALONE = ("corrupt", "rot", "empty-disk", "rolling")


def stands_alone(word, nodes):
    """Where every node has every replica a change of members takes a node away."""
    return word in (*ALONE, *COMPACTION_FAULTS, *PROCEDURES, *LASTING_FAULTS) or (word == "membership" and nodes == REPLICAS)


def seeded(seed, number):
    """The randomness of one fault: a later one does not depend on how an earlier one went."""
    return random.Random(seed * 1_000_003 + number)
