"""The Go example is built as docs/develop/clients/grpc.md says, and its programs go on while a node dies or hangs.

scripts/lib/test_tools.sh has downloaded its modules.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.docs import topic_with_holes as holes
from tests.fixture.local_cluster import ROOT, Cluster, wait_until
from tests.server.console.console_client import Client

COUNT, WAIT = 1000, 90


class GoExampleTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        checkout = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.folder = checkout / "docs" / "examples" / "go"
        shutil.copytree(ROOT / "docs" / "examples" / "go", cls.folder, ignore=shutil.ignore_patterns("bin", "jangada"))
        (checkout / "proto").symlink_to(ROOT / "proto")
        section = (ROOT / "docs/develop/clients/grpc.md").read_text().partition("\n## Go and other languages\n")[2]
        commands = re.findall(r"(?ms)^```bash\n(.*?)^```$", section)[0]
        built = subprocess.run(["bash", "-euc", f"{commands}go build ./..."], cwd=checkout, capture_output=True,
                               text=True, env=dict(os.environ, GOPROXY="off"), timeout=1500, check=False)
        assert built.returncode == 0, built.stderr

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(settings=["groups.partitions=1", "shards=1"]))

    def start(self, name: str, program: str, *words: str, nodes=(1, 2, 3)) -> subprocess.Popen[bytes]:
        addresses = ",".join(map(self.cluster.address, nodes))
        with open(self.folder / f"{name}.out", "wb") as out, open(self.folder / f"{name}.err", "wb") as errors:
            process = subprocess.Popen([self.folder / "bin" / program, addresses, *words], stdout=out, stderr=errors)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def lines(self, file: str) -> list[str]:
        return (self.folder / file).read_text().split("\n")[:-1]

    def finish(self, name: str, process: subprocess.Popen[bytes]) -> None:
        self.assertEqual(process.wait(WAIT), 0, self.lines(f"{name}.err"))

    def test_all_programs_go_on_when_their_node_is_frozen(self) -> None:
        self.cluster.run("topic", "create", "payments", "--partitions", "3")
        self.cluster.run("queue", "create", "receipts", "payments")
        self.cluster.stop(2)  # the programs know nodes 1 and 2, so they are at node 1 when it is frozen
        readers = ("member", "worker")
        for name in readers:
            self.start(name, name, nodes=(1, 2))
        producer = self.start("producer", "producer", str(COUNT), nodes=(1, 2))

        def ids(lines: list[str]) -> list[int]:
            return sorted(json.loads(line[line.index("{"):])["id"] for line in lines)

        wait_until(lambda: all(self.lines(f"{name}.out") for name in readers), WAIT, "the first payments")
        self.cluster.pause(1)
        self.addCleanup(self.cluster.resume, 1)
        self.cluster.start(2)
        self.finish("producer", producer)
        self.cluster.run("produce", "payments", "--value", json.dumps({"id": COUNT}), node=2)
        expected = list(range(COUNT + 1))
        self.assertEqual(ids(self.cluster.run("consume", "payments", node=2).splitlines()), expected)
        for name in readers:
            wait_until(lambda name=name: set(ids(self.lines(f"{name}.out"))) == set(expected), 2 * WAIT,
                       f"all payments at the {name}", pause_seconds=0.2)

    def test_two_members_share_the_payments_and_print_each_once(self) -> None:
        members = {name: self.start(name, "member") for name in "ab"}

        def shares() -> list[str]:
            return sorted(line.split()[-2] for name in members for line in self.lines(f"{name}.err")[-1:])

        def printed() -> list[str]:
            return self.lines("a.out") + self.lines("b.out")

        wait_until(lambda: shares() == ["1", "2"], WAIT, "the members to divide the partitions")
        producer = self.start("producer", "producer", str(COUNT))
        wait_until(lambda: len(printed()) >= COUNT // 10, WAIT, "the first payments")
        self.cluster.kill(1)
        self.finish("producer", producer)
        wait_until(lambda: len(printed()) >= COUNT, WAIT, "all payments")
        for name, member in members.items():
            member.terminate()
            self.finish(name, member)
            self.assertTrue(self.lines(f"{name}.out"))
        self.assertEqual(sorted(json.loads(line.split(" ", 3)[3])["id"] for line in printed()), list(range(COUNT)))

        # Keys lie where the command line puts them.
        self.cluster.run("topic", "create", "keys", "-p", "3", "--replicas", "1", node=2)
        values = [f"--value=account-{number}" for number in range(10)]
        self.cluster.run("produce", "keys", "--key-field", "1", *values, node=2)
        places = self.cluster.run("consume", "keys", "--format", r"%p %k\n", node=2).splitlines()
        self.assertEqual({" ".join(line.split()[0:3:2]) for line in printed()}, set(places))

        # The group goes on where they have stopped, and behind what was deleted since.
        first = next(line[0] for line in places if line.endswith("account-0"))
        end = sum(line[0] == first for line in printed())
        self.finish("producer", self.start("producer", "producer", "1"))
        self.finish("c", self.start("c", "member", "1"))
        self.assertEqual(self.lines("c.out")[0].split()[:2], [first, str(end)])
        self.finish("producer", self.start("producer", "producer", "1"))
        self.cluster.run("topic", "trim", "payments", "--before", "end", "--yes", node=2)
        self.finish("producer", self.start("producer", "producer", "1"))
        self.finish("d", self.start("d", "member", "1"))
        self.assertEqual(self.lines("d.out")[0].split()[:2], [first, str(end + 2)])
        self.assertIn(f"offsets {end + 1} to {end + 1} of partition {first} were deleted", self.lines("d.err")[-1])

        self.check_that_two_workers_accept_each_payment_and_reject_the_rest()

        with Cluster(nodes=1, settings=holes.SETTINGS) as cluster:
            holes.fill(cluster, "payments")
            for name in ("member", "worker"):
                self.assertEqual(holes.read_with(self.folder / "bin" / name, cluster.addresses()), holes.PAYMENTS)

    def check_that_two_workers_accept_each_payment_and_reject_the_rest(self) -> None:
        """One payment is there already."""
        for name, node in (("v", 2), ("w", 3)):
            self.start(name, "worker", nodes=(node,))
        self.cluster.run("produce", "payments", "--value", "no JSON", node=2)
        self.finish("producer", self.start("producer", "producer", "50"))
        api = Client(self.cluster.port("http", 2))

        def totals() -> list[int]:
            sums = [topic for queue in api.call("Queue/ListQueues")["queues"] for topic in queue["topics"]]
            return [sum(int(one[field]) for one in sums) for field in ("accepted_total", "dead")]

        wait_until(lambda: totals() == [51, 1], WAIT, "the workers", pause_seconds=0.1)
        ids = {json.loads(line)["id"] for line in self.lines("v.out") + self.lines("w.out")}
        self.assertEqual(ids, set(range(50)))
