"""The commands of install.md make three nodes of one, and those of incidents.md and backup.md replace lost disks."""

import json
import os
import re
import shutil
import unittest

from tests.fixture.releases import RELEASED, SKIP_REASON
from tests.packages.join_test import Machine, MachinesCase
from tests.packages.support import BIN, HERE, ROOT, run, wait_until

HOST = "127.0.0.2"
WAITS = "cluster.founded says that this node has a cluster"


def commands_of(page, heading):
    """The lines of a section's shell blocks, without their comments."""
    section = (ROOT / "docs/operate" / page).read_text().split(f"\n## {heading}\n")[1].split("\n#")[0]
    blocks = re.findall(r"^```sh\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)
    return [line.partition(" #")[0].strip() for block in blocks for line in block.splitlines()]


def shell(machine: Machine, line):
    """As on that machine, where the package's paths and ports are those of the test."""
    line = re.sub(r"(node (listen|join) .*)", rf"\1 --config {machine.config}", line.removeprefix("sudo "))
    line = line.replace("systemctl start", "systemctl enable")
    return run("bash", "-o", "pipefail", "-c", line, env=machine.environment | {"JANGADA_BOOTSTRAP": machine.address})


def await_log(machine: Machine, text):
    wait_until(lambda: text in machine.config.with_name("log").read_text(), 90, f"the node to say {text!r}")


def await_status(machine: Machine, text):
    wait_until(lambda: text in shell(machine, "jangada status || true"), 90, f"status to say {text!r}", 0.2)


def lose_disk(machine: Machine):
    machine.systemctl("stop")
    shutil.rmtree(machine.data)


def factors(machine: Machine):
    topics = json.loads(machine.jangada("topic", "list", "-o", "json"))["topics"]
    return {topic["topic"]: topic["replicas"] for topic in topics}


class GrowthTest(MachinesCase):
    def install(self, count=3):
        machines = self.machines(count, started=0)
        for line in commands_of("install.md", "One node")[2:]:  # the first two build and install the package
            shell(machines[0], line)
        return machines

    def grow(self, first, *others):
        listen, join, *rest = commands_of("install.md", "A cluster")
        shell(first, listen.replace("10.0.0.1", HOST))
        first.address = f"{HOST}:{first.port}"
        for machine in others:
            shell(machine, join.replace("10.0.0.1", first.address))
        for line in rest:
            shell(first, line)

    def test_a_grown_cluster_survives_the_loss_of_its_first_disk(self):
        first, second, third = self.install()
        first.jangada("consume", "greetings", "--group", "readers")
        first.jangada("produce", "greetings", "--transaction", "--value", "unread")
        self.grow(first, second, third)
        self.assertEqual(factors(first), {"greetings": 3, "__consumer_offsets": 3, "__transaction_state": 3})
        self.assertNotIn("seed", first.jangada("status"))

        lose_disk(first)
        self.assertEqual(second.jangada("consume", "greetings"), "hello, jangada\nunread\n")
        self.assertEqual(third.jangada("consume", "greetings", "--group", "readers"), "unread\n")
        second.jangada("produce", "greetings", "--transaction", "--value", "meanwhile")

        # The machine boots with its new disk while no node calls it.
        remove, add, _, wait = (line.replace(" 3", " 1") for line in commands_of("incidents.md", "A lost disk"))
        shell(second, remove)
        wait_until(lambda: second.members() == third.members() == [2, 3], 90, "the removal to end")
        first.systemctl("enable")
        await_log(first, WAITS)
        shell(second, add)
        shell(second, wait)
        self.assertEqual(first.members(), [1, 2, 3])
        self.assertEqual(first.jangada("consume", "greetings", "--group", "readers"), "meanwhile\n")

    def test_a_number_that_was_given_stays_and_two_nodes_lack_nothing(self):
        first, second, third = self.install()
        first.jangada("topic", "create", "scratch", "--replicas", "1")
        self.grow(first, second)
        first.jangada("topic", "create", "of-two")
        self.assertRegex(first.jangada("status"), "(?m)^healthy: 2 of 2 nodes up")
        self.assertEqual(factors(first), {"greetings": 1, "of-two": 2, "scratch": 1})
        third.node("join", first.address, "--allow-anonymous")
        first.jangada("wait", "--caught-up")
        self.assertEqual(factors(first), {"greetings": 3, "of-two": 3, "scratch": 1})
        await_status(first, "topic alter scratch --replicas 3")

    @unittest.skipUnless(RELEASED, SKIP_REASON)
    def test_a_cluster_that_grew_with_the_last_release_is_protected_by_the_steps_of_its_upgrade(self):
        machines = first, *others = self.machines(3, started=0)

        def change_to(programs):
            for machine in machines:
                machine.environment["PATH"] = f"{HERE / 'stand_ins'}:{programs}:{os.defpath}"
                if machine.data.exists():
                    machine.systemctl("stop")
                    machine.systemctl("enable")
                    machine.jangada("wait", "--caught-up")
        change_to(RELEASED)
        first.systemctl("enable")
        first.jangada("produce", "old", "--create", "--value", "read")
        first.jangada("consume", "old", "--group", "readers")
        self.grow(first, *others)
        change_to(BIN)
        await_status(first, "cluster.founded")
        unprotected = first.config.read_text()
        first.config.write_text(unprotected + "cluster.founded: true\n")
        change_to(BIN)
        self.assertNotIn("cluster.founded", shell(first, "jangada status || true"))

        first.config.write_text(unprotected)
        change_to(RELEASED)
        change_to(BIN)
        self.assertEqual(factors(first), {"old": 1, "__consumer_offsets": 1})
        wait_until(lambda: shell(first, "jangada cluster finalize-upgrade || true"), 90, "the upgrade to be finalized")
        first.jangada("wait", "--caught-up")
        self.assertEqual(factors(first), {"old": 1, "__consumer_offsets": 3})
        await_status(first, "topic alter old --replicas 3")
        self.assertEqual(first.jangada("consume", "old", "--group", "readers"), "")

    def test_after_the_loss_of_all_disks_the_first_node_founds_one_cluster_when_it_is_told_to(self):
        first, second = self.install(2)
        self.grow(first, second)
        for machine in (first, second):
            lose_disk(machine)
        first.systemctl("enable")
        await_log(first, WAITS)
        self.refused(second, 5, "founds none", "listen", "127.0.0.1", "--new-cluster")
        first.node("listen", HOST, "--new-cluster")
        first.jangada("node", "add", "2")
        second.systemctl("enable")
        second.jangada("wait", "--ready")
        self.assertEqual((second.members(), factors(second)), ([1, 2], {}))

        for machine in (first, second):
            lose_disk(machine)
        first.node("listen", HOST, "--no-restart")  # a repeated command is no order to found one
        first.systemctl("enable")
        await_log(first, WAITS)

    def test_after_the_loss_of_all_disks_a_machine_that_had_joined_founds_the_cluster(self):
        first, second = self.install(2)
        self.grow(first, second)
        for machine in (first, second):
            lose_disk(machine)
        second.node("listen", HOST, "--new-cluster")
        second.address = f"{HOST}:{second.port}"
        first.node("join", second.address, "--allow-anonymous", "--id", "1")
        second.jangada("wait", "--ready")
        self.assertEqual((second.members(), factors(second)), ([1, 2], {}))

        for machine in (first, second):
            lose_disk(machine)
        second.systemctl("enable")
        await_log(second, WAITS)

    def test_a_node_that_has_never_run_founds_its_first_cluster_and_no_other(self):
        [first] = self.machines(1, started=0)
        first.node("listen", HOST, "--no-restart")
        first.address = f"{HOST}:{first.port}"
        first.systemctl("enable")
        first.jangada("produce", "events", "--create", "--value", "first")
        first.systemctl("stop")
        shutil.rmtree(first.data / "log")
        (first.data / "meta").unlink()
        first.systemctl("enable")
        await_log(first, WAITS)
