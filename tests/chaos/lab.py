"""The lab: real jangada-server processes, each in a namespace and on a disk of its own, and the workload that writes and
reads while nemeses (faults.py) strike. Whatever the lab made is gone after `close`, also after an exception.
"""

import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import threading
import time

from tests.fixture import fake_clock, local_cluster
from tests.fixture.local_cluster import BIN, MIXED_SHARDS, ROOT  # ROOT for chaos.py
from tests.chaos import bucket, compact_check
from tests.chaos.disk import Disk, thaw
from tests.chaos.network import BUCKET_ADDRESS, CLIENTS, PROXY_BASE, PROXY_MARK, PEER_PORT, Network
from tests.chaos.workloads import DEFAULT_WORKLOADS, KINDS, Target

NAMESPACES = "jangada-lab"  # then the lab's process id
REPLICAS = 3
BUSY_DISK_BYTES = 8 << 30  # what is deleted gives its room back late
GROUPS_TOPIC = "__consumer_offsets"
SERVE_SECONDS = 60
WHOLE_SECONDS = 120


class LabError(Exception):
    """The lab, or what runs in it, does not do what it must; the sentence says what."""


def remove_leftovers(folder):
    """What a lab that was killed could not take down itself: its namespaces, with whatever runs in them, and mounts."""
    for line in subprocess.run(["ip", "netns", "list"], capture_output=True, text=True).stdout.splitlines():
        name = line.split()[0]
        owner = name.removeprefix(NAMESPACES).partition("-")[0]
        if not name.startswith(NAMESPACES) or not owner.isdigit() or pathlib.Path(f"/proc/{owner}").exists():
            continue
        for pid in subprocess.run(["ip", "netns", "pids", name], capture_output=True, text=True).stdout.split():
            os.kill(int(pid), signal.SIGKILL)
        subprocess.run(["ip", "netns", "del", name])
    for line in pathlib.Path("/proc/mounts").read_text().splitlines():
        if line.split()[1].startswith(f"{folder}/"):
            thaw(line.split()[1])
            subprocess.run(["umount", "-l", line.split()[1]])


def retry(command, seconds=SERVE_SECONDS):
    """An election may be under way, or the last change not yet through."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return command()
        except LabError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)


class Node(local_cluster.Node):
    def __init__(self, number, folder, host, disk):
        super().__init__(number, folder, host)
        self.disk = disk
        self.in_use = threading.Lock()  # by the fault that stops or starts it
        self.founders = []              # of its configuration: by their numbers
        self.expected_end = False       # a fault ends it, or it must end by itself
        self.revived = False            # it ended by itself since its bytes were changed, and was started again
        self.clock = folder / "clock"
        self.clock.write_text("+0")

    @property
    def data(self):
        return self.disk.data


class Workload:
    """One of the clients, steered through its stdin; its progress is kept for the figures."""

    def __init__(self, name, words, history, errors):
        self.name = name
        self.history = history
        self.progress = []  # (monotonic s, sent, acked, failed, unknown, polled)
        self.notes = []     # what it says of itself, for people
        self.errors = open(errors, "wb")
        self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.errors, text=True)
        self.thread = threading.Thread(target=self._read, daemon=True)
        self.thread.start()

    def _read(self):
        for line in self.process.stdout:
            word, _, rest = line.strip().partition(" ")
            if word == "progress":
                numbers = [int(number) for number in rest.split()]
                self.progress.append((numbers[0] / 1000, *numbers[1:]))
            elif word == "note":
                self.notes.append(rest)

    def acked(self):
        return self.progress[-1][2] if self.progress else 0

    def tell_of_faults(self):
        """From now on leaders change."""
        self.process.stdin.write("strike\n")
        self.process.stdin.flush()

    def tell_to_finish(self):
        try:
            self.process.stdin.write("finish\n")
            self.process.stdin.close()
        except (BrokenPipeError, ValueError):
            pass

    def finish(self, seconds):
        """Its exit code: 0 finished, 1 the cluster did not answer, 3 a consumer was given what no log can hold."""
        self.tell_to_finish()
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            return 1
        self.thread.join(5)
        return code

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        self.errors.close()


class Lab:
    def __init__(self, folder, nodes, seed, faults, partitions=6, rate=500, workloads=DEFAULT_WORKLOADS, grown=False,
                 say=print, settings=()):
        self.folder = pathlib.Path(folder)
        self.seed = seed
        self.faults = faults
        self.partitions = partitions
        self.rate = rate
        self.grown = grown  # from its first node
        self.say = say
        self.settings = list(settings)  # of the nodes that start from now on
        self.chance = random.Random(seed)
        self.network = None
        self.bucket = None  # the nodes have one if it is among the faults
        self.nodes = {}
        self.proxies = {}
        self.names = workloads
        self.workloads = []
        self.helpers = []  # processes that a fault may have left behind
        self.is_closed = False
        self.pauses = []   # of the clients that were watched during lasting faults
        self.losing_data = threading.Lock()  # at most one node at a time has lost what was synced
        self.corrupted = None  # this node's damage may not all be found yet
        try:
            self._make(nodes)
        except BaseException:
            self.close()
            raise

    # ---- making ----

    def _make(self, count):
        for library in (fake_clock.STEADY_TIMERS, fake_clock.FAKETIME) if "clock" in self.faults else ():
            if not library.exists():  # a loader that misses one goes on without it, and the node's timers stand still
                raise LabError(f"{library} is missing, without which clocks can't be set")
        remove_leftovers(self.folder)
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        self.network = Network(f"{NAMESPACES}{os.getpid()}", count)
        if "bucket" in self.faults:
            self.bucket = bucket.LabBucket(self.network.at_bridge(), BUCKET_ADDRESS, self.folder / "bucket.errors")
            self.settings += [*self.bucket.access, *bucket.INTERVALS]
        for number in range(1, count + 1):
            folder = self.folder / f"node-{number}"
            folder.mkdir()
            disk = Disk(folder, BUSY_DISK_BYTES) if "busy" in self.names else Disk(folder)
            self.nodes[number] = Node(number, folder, self.network.address(number), disk)
        first = [1] if self.grown else list(self.nodes)
        for node in self.nodes.values():
            node.founders = first
        if "tcp" in self.faults:
            self._start_proxies()
        for number in first:
            self.start(number, wait=False)
        for number in first:
            self.wait_serving(number)
        # A node serves before it has heard of every other one.
        for topic in self.topics:
            settings = [f"--config={one}" for one in compact_check.SETTINGS if topic == compact_check.TOPIC]
            settings += [f"--config={one}" for one in bucket.TIERING if topic in self.tiered_topics]
            retry(lambda topic=topic, settings=settings: self.run_command(
                "topic", "create", topic, "--partitions", str(self.partitions),
                "--replicas", str(min(REPLICAS, len(first))), *settings))
        for name in self.names:
            self.workloads.append(self._start_workload(name))
        if self.grown:
            self._grow()

    def _grow(self):
        """As docs/operate/scaling.md says, while the workloads write: the other nodes are admitted, and every partition
        gets more replicas, those of the consumer groups too."""
        for number in list(self.nodes)[1:]:
            retry(lambda number=number: self.run_command("node", "add", str(number), node=1))
            self.start(number)
        deadline = time.monotonic() + SERVE_SECONDS
        while "kafka" in self.names and GROUPS_TOPIC not in self.partitions_of_all():
            if time.monotonic() > deadline:
                raise LabError("no consumer group has begun")
            time.sleep(0.1)
        for topic, partitions in self.partitions_of_all().items():
            for partition in range(partitions):
                replicas = ",".join(map(str, self.chance.sample(sorted(self.nodes), REPLICAS)))
                retry(lambda topic=topic, partition=partition, replicas=replicas: self.run_command(
                    "partition", "move", topic, str(partition), "--replicas", replicas))
        self.wait_whole()

    def partitions_of_all(self):
        """How many each topic has, that of the consumer groups too."""
        listed = json.loads(retry(lambda: self.run_command("topic", "list", "-o", "json")).stdout)
        return {topic["topic"]: topic["partitions"] for topic in listed["topics"]}

    def _start_workload(self, name):
        kind = KINDS[name]
        command = kind.command(Target(self.addresses(), self.addresses(9092), self.partitions, self.rate, self.seed,
                                      is_paced=set(self.names) == set(KINDS)))
        history = kind.history and self.folder / kind.history
        errors = "workload.errors" if name == "grpc" else f"workload-{name}.errors"
        return Workload(name, [*self.network.inside(CLIENTS), *command, *(["--history", history] if history else [])],
                        history, self.folder / errors)

    def _start_proxies(self):
        for number in self.nodes:
            routes = [f"{PROXY_BASE + peer}={self.network.address(peer)}:{PEER_PORT}"
                      for peer in self.nodes if peer != number]
            proxy = subprocess.Popen(
                [*self.network.inside(number), "python3", pathlib.Path(__file__).parent / "proxy.py",
                 "--mark", str(PROXY_MARK), "--seed", str(self.seed + number), *routes],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=open(self.folder / f"proxy-{number}.errors", "wb"),
                text=True)
            self.proxies[number] = proxy
            if proxy.stdout.readline() != "ready\n":
                raise LabError(f"the proxy of node {number} did not start")
        self.network.lead_through_proxies()

    @property
    def topics(self):
        return [topic for name in self.names for topic in KINDS[name].topics]

    @property
    def tiered_topics(self):
        return [topic for topic in self.topics if self.bucket and topic in bucket.TIERED_TOPICS]

    def acked(self):
        return sum(workload.acked() for workload in self.workloads)

    def address(self, number, port=7092):
        return f"{self.network.address(number)}:{port}"

    def addresses(self, port=7092):
        return ",".join(self.address(number, port) for number in self.nodes)

    # ---- nodes ----

    def start(self, number, wait=True):
        if self.is_closed:  # by a signal, while a fault's thread goes on
            raise LabError("the lab is closed")
        node = self.nodes[number]
        settings = [f"cluster.join={'false' if number in node.founders else 'true'}", "storage.checkpoint_bytes=1048576",
                    "allow_anonymous=true", *self.settings]
        node.shards = MIXED_SHARDS
        environment = dict(os.environ)
        if "clock" in self.faults:
            environment.update(fake_clock.environment(node.clock))
        node.start([self.nodes[founder] for founder in node.founders], settings, within=self.network.inside(number),
                   environment=environment)
        node.expected_end = False
        if wait:
            self.wait_serving(number)

    def wait_serving(self, number, seconds=SERVE_SECONDS):
        """Until it answers clients and knows the controller."""
        deadline = time.monotonic() + seconds
        while True:
            node = self.nodes[number]
            if not node.runs():
                if not self.revive_corrupted(number):
                    raise LabError(f"node {number} ended while starting: {node.last_lines()}")
            result = self.run_command("--timeout", "2", "cluster", "status", node=number, check=False, timeout=10)
            if result.returncode == 0:
                return
            if time.monotonic() > deadline:
                raise LabError(f"node {number} does not serve after {seconds} s: {result.stderr.strip()}")
            time.sleep(0.1)

    def revive_corrupted(self, number):
        """A node ends when it meets damage that it cannot go around, and its supervisor starts it again, once a fault."""
        node = self.nodes[number]
        if number != self.corrupted or node.revived:
            return False
        self.start(number, wait=False)
        node.revived = True
        return True

    def find_all_damage(self):
        """Damage that lies in what nobody has read yet is found by a start that checks all of the store, before another node
        loses anything: two copies of three may not be lost at once."""
        if self.corrupted is None:
            return
        number = self.corrupted
        self.kill(number)
        (self.nodes[number].disk.data / "log" / "suspect").touch()
        self.start(number)
        self.wait_whole()
        self.run_command("node", "scrub", str(number), timeout=120)  # ends when what was found is repaired
        self.corrupted = None

    def wipe(self, number):
        """An empty disk. The node asks the others for its cluster from now on: were it the only founder, it would found one."""
        node = self.nodes[number]
        node.disk.wipe()
        if self.grown:
            node.founders = [other for other in self.nodes if other != number]

    def signal(self, number, what):
        self.nodes[number].signal(what)

    def kill(self, number):
        node = self.nodes[number]
        node.expected_end = True
        node.kill()

    def stop(self, number, seconds=30):
        """SIGTERM, and waits for the clean end."""
        node = self.nodes[number]
        node.expected_end = True
        node.signal(signal.SIGTERM)
        code = node.wait(seconds)
        if code is None:
            stacks = self.save_stacks(node)
            raise LabError(f"node {number} did not end within {seconds} s of SIGTERM{stacks}")
        if code != 0:
            raise LabError(f"node {number} ended with {code} after SIGTERM: {node.last_lines()}")

    @staticmethod
    def save_stacks(node):
        """What every thread of a node that hangs is doing, beside its log; where there is gdb."""
        path = node.log.with_name("stacks")
        try:
            with open(path, "wb") as out:
                subprocess.run(["gdb", "-p", str(node.pid), "-batch", "-ex", "thread apply all backtrace 24"],
                               stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, timeout=60, check=False)
        except (OSError, subprocess.TimeoutExpired):
            return ""
        return f"; see {path}"

    def unexpected_ends(self):
        return [f"node {node.number} ended by itself with {node.process.poll()}: {node.last_lines()}"
                for node in self.nodes.values()
                if not node.runs() and not node.expected_end and not self.revive_corrupted(node.number)]

    def ended_workloads(self):
        return [f"{workload.name}: the workload ended before its time: see {workload.errors.name}"
                for workload in self.workloads if workload.process.poll() is not None]

    # ---- what the cluster says ----

    def run_command(self, *words, node=None, check=True, timeout=30):
        bootstrap = self.address(node) if node else self.addresses()
        result = subprocess.run([*self.network.inside(CLIENTS), BIN / "jangada", "-b", bootstrap, *words],
                                capture_output=True, text=True, timeout=timeout)
        if check and result.returncode != 0:
            raise LabError(f"jangada {' '.join(words)}: {result.stderr.strip()}")
        return result

    def why_not_whole(self):
        """Why not every replica has what its leader has, those of the consumer groups too; empty: they have."""
        try:
            result = self.run_command("--timeout", "15", "wait", "--caught-up", check=False)
        except subprocess.TimeoutExpired:
            return "no answer"
        return "" if result.returncode == 0 else result.stderr.strip() or "no answer"

    def wait_whole(self, seconds=WHOLE_SECONDS):
        deadline = time.monotonic() + seconds
        while why := self.why_not_whole():
            if self.corrupted is not None and not self.nodes[self.corrupted].runs():
                self.revive_corrupted(self.corrupted)
            if time.monotonic() > deadline:
                raise LabError(f"the cluster is not whole {seconds} s after the faults ended: {why}")
            time.sleep(0.2)

    def tell_proxy(self, number, command):
        proxy = self.proxies[number]
        proxy.stdin.write(command + "\n")
        proxy.stdin.flush()
        if proxy.stdout.readline() != "done\n":
            raise LabError(f"the proxy of node {number} ended")

    # ---- the end ----

    def heal(self):
        """Whatever a fault may have left behind: everything connected, running, with room."""
        self.network.heal()
        if self.bucket:
            self.bucket.call("set_faults")
        for number in self.proxies:
            self.tell_proxy(number, "clear")
        for helper in self.helpers:
            if helper.poll() is None:
                helper.send_signal(signal.SIGINT)
                helper.wait()
        for number, node in self.nodes.items():
            node.clock.write_text("+0")
            node.disk.drain()
            if node.runs():
                node.signal(signal.SIGCONT)
            elif node.expected_end:
                self.start(number, wait=False)

    def close(self):
        self.is_closed = True
        for workload in self.workloads:
            workload.close()
        for node in self.nodes.values():
            if node.disk.mounted:
                node.disk.thaw()
        processes = [node.process for node in self.nodes.values()] + self.helpers + list(self.proxies.values())
        for process in processes:
            if process is not None and process.poll() is None:
                process.kill()
        for process in processes:
            if process is not None:
                process.wait()
        for node in self.nodes.values():
            node.disk.close()
        if self.bucket:
            self.bucket.close()
        if self.network is not None:
            self.network.close()
