"""`jangada node listen` and `node join` with real nodes, each configured as the package does, on ports of its own."""

import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.packages.support import BIN, HERE, PORTS, free_offset, run, wait_until


class Machine:
    def __init__(self, folder: pathlib.Path, shift: int) -> None:
        self.config, self.data = folder / "jangada.yaml", folder / "data"
        self.port = PORTS["grpc"] + shift
        self.address = f"127.0.0.1:{self.port}"
        self.config.write_text(f"# Ours.\ndata_dir: {self.data}\nshards: 1\nnode: {{rack: 'a: b'}}\n" + "".join(
            f"{name}: {{listen: 127.0.0.1:{port + shift}}}\n" for name, port in PORTS.items()))
        self.environment = {"PATH": f"{HERE / 'stand_ins'}:{BIN}:{os.defpath}", "NODE_FOLDER": str(folder),
                            "JANGADA_PROFILES": str(folder / "profile.yaml")}

    def systemctl(self, verb: str) -> None:
        run("systemctl", verb, "jangada", env=self.environment)

    def jangada(self, *words: str) -> str:
        return run("jangada", "-b", self.address, "--timeout", "60", *words, env=self.environment)

    def node(self, *words: str) -> str:
        return self.jangada("node", *words, "--config", str(self.config))

    def members(self) -> list[int]:
        return [int(line.split()[0]) for line in self.jangada("cluster", "nodes").splitlines()[1:]]


class MachinesCase(unittest.TestCase):
    def machines(self, count: int, started: int) -> list[Machine]:
        offset = free_offset(count)
        machines = [Machine(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())), offset + number)
                    for number in range(1, count + 1)]
        for machine in machines:
            self.addCleanup(machine.systemctl, "stop")
        for machine in machines[:started]:
            machine.systemctl("enable")
        return machines

    def refused(self, machine: Machine, code: int, sentence: str, *words: str) -> None:
        """The command fails, and has changed nothing."""
        def state() -> object:
            return machine.config.read_bytes(), sorted(machine.config.parent.iterdir()), list(machine.data.glob("b*"))
        before = state()
        done = subprocess.run(["jangada", "node", *words, "--config", machine.config, "--timeout", "60"],
                              env=machine.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=200)
        self.assertIn(sentence, done.stderr)
        self.assertEqual((done.returncode, state()), (code, before), done.stderr)


class JoinTest(MachinesCase):
    def test_machines_that_join_at_the_same_time_make_one_cluster(self) -> None:
        first, *others = self.machines(3, started=2)
        first.jangada("produce", "events", "--create", "--value", "before")
        first.address = f"127.0.0.2:{first.port}"
        self.assertIn(f"jangada node join {first.address}", first.node("listen", "127.0.0.2"))
        self.assertEqual(run("jangada", "consume", "events", env=first.environment), "before\n")  # by its profile
        with concurrent.futures.ThreadPoolExecutor() as pool:
            answers = list(pool.map(lambda one: json.loads(one.node("join", first.address, "-o", "json")), others))
        self.assertCountEqual(answers, [{"node": 2, "state": "joined"}, {"node": 3, "state": "joined"}])
        self.assertEqual(first.members(), [1, 2, 3])
        others[0].jangada("produce", "events", "--create", "--value", "after")
        self.assertEqual(others[1].jangada("consume", "events"), "before\nafter\n")
        self.assertIn("of that cluster already", others[0].node("join", first.address))
        self.assertRegex(others[0].config.read_text(), r'(?s)^# Ours\.\n.*\nshards: 1\n.*\n  rack: "a: b"\n')

    def test_closed_nodes_join_by_their_own_certificates(self) -> None:
        first, second = machines = self.machines(2, started=0)
        certs = first.config.parent / "certs"
        run(BIN / "jangada", "cert", "create", certs, "--node", "1=127.0.0.2", "--node", "2=127.0.0.1")
        for number, machine in enumerate(machines, 1):
            machine.config.write_text(machine.config.read_text() + f"tls.dir: {certs}/node-{number}\n"
                                      "security.authentication: true\nsecurity.acls: true\n")
        first.node("listen", "127.0.0.2")
        self.assertIn("node 2 of a cluster of 2", second.node("join", f"127.0.0.2:{first.port}"))
        self.assertIn("allow_anonymous: false", second.config.read_text())
        self.assertRaisesRegex(AssertionError, "--user", run, "jangada", "topic", "list", env=second.environment)
        run("jangada", "topic", "list", "--tls-dir", certs / "admin", env=second.environment)

    def test_the_first_node_with_an_empty_disk_makes_no_second_cluster(self) -> None:
        first, second, third = self.machines(3, started=0)
        first.address = f"127.0.0.2:{first.port}"
        first.node("listen", "127.0.0.2")
        for machine in (second, third):
            machine.node("join", first.address)
        second.jangada("produce", "events", "--create", "--value", "precious")
        second.jangada("wait", "--caught-up")
        first.systemctl("stop")
        shutil.rmtree(first.data)

        def is_told(advice: str) -> bool:
            first.systemctl("enable")  # as the unit does whenever the node has ended
            return advice in first.config.with_name("log").read_text()
        wait_until(lambda: is_told("`jangada node add 1`, then it joins by itself"), 60, "the refusal")
        second.jangada("node", "remove", "1", "--yes")
        wait_until(lambda: is_told("is not a member"), 60, "the node to learn of its removal")
        second.jangada("node", "add", "1")
        second.jangada("wait", "--caught-up")
        self.assertEqual((first.members(), first.jangada("consume", "events")), ([1, 2, 3], "precious\n"))

    def test_records_are_never_lost(self) -> None:
        first, second, third = self.machines(3, started=2)
        second.jangada("produce", "mine", "--create", "--value", "precious")
        second.config.chmod(0o640)
        before = second.config.read_text()
        second.systemctl("stop")
        second.systemctl("enable")  # for a moment it does not know its topics
        self.refused(second, 5, "has 1 topic (mine)", "join", first.address)
        self.refused(second, 5, "a node still runs", "join", first.address, "--set-aside", "--no-restart")
        second.systemctl("stop")
        self.refused(second, 5, "may hold records", "join", first.address)
        self.assertEqual(first.members(), [1])
        aside = second.data / "before-join-1"
        self.assertIn(f"kept in {aside}", second.node("join", first.address, "--set-aside"))
        self.assertEqual(second.config.with_name("jangada.yaml.old-1").read_text(), before)
        self.assertEqual(second.config.stat().st_mode & 0o777, 0o640)

        third.config.write_text(third.config.read_text().replace(str(third.data), str(aside)))
        third.systemctl("enable")
        # Until then it sends clients to its old address, which now belongs to the other cluster.
        wait_until(lambda: third.address in third.jangada("cluster", "nodes"), 60, "the node to record its address")
        self.assertEqual(third.jangada("consume", "mine"), "precious\n")
        self.refused(second, 5, "another cluster, which counts on it", "join", third.address, "--set-aside")
        second.systemctl("stop")
        self.refused(second, 5, "is configured as node 2 of a cluster", "join", third.address, "--set-aside")
        self.assertIn("is admitted", second.node("join", third.address, "--set-aside", "--yes", "--no-restart"))

    def test_deleted_topics_count_and_a_failed_save_leaves_the_node_running(self) -> None:
        first, second = self.machines(2, started=1)
        second.config.write_text(second.config.read_text() + "trash.min_free_bytes: 0\n")
        # The name of its draft fits into a folder, that of its backup does not.
        second.config.symlink_to(second.config.rename(second.config.with_name("c" * 251)))
        second.systemctl("enable")
        second.jangada("produce", "mine", "--create", "--value", "precious")
        second.jangada("topic", "delete", "mine", "--yes")
        self.refused(second, 5, "has 1 deleted topic (mine)", "join", first.address)
        second.jangada("topic", "undelete", "mine")
        self.refused(second, 1, "File name too long", "join", first.address, "--set-aside")
        wait_until(lambda: "mine" in second.jangada("topic", "list"), 60, "the node to know its topics")
        self.assertEqual(second.jangada("consume", "mine"), "precious\n")

        second.config.resolve().rename(second.config)
        second.config.with_name("profile.yaml.new").mkdir()
        self.assertRaisesRegex(AssertionError, "needs -b", second.node, "join", first.address, "--set-aside")
        self.assertEqual(second.members(), [1, 2])

    def test_mistakes_change_nothing_and_an_unfinished_join_keeps_its_id(self) -> None:
        first, second = self.machines(2, started=1)
        self.refused(second, 4, "until `jangada node listen 127.0.0.1`", "join", second.address)
        self.refused(second, 2, "http://", "join", f"http://{first.address}")
        self.refused(second, 5, "that cluster has a node 1", "join", first.address, "--id", "1")
        self.refused(second, 5, "cannot stop the service other", "join", first.address, "--service", "other")
        self.refused(second, 2, "not an address of this machine", "listen", "0.0.0.0")
        good = second.config.read_text()
        second.config.write_text(good + "shard: 2\n")
        self.refused(second, 5, "did you mean shards", "join", first.address)
        second.config.write_text(first.config.read_text().replace(str(first.data), str(second.data)))
        self.refused(second, 5, "if its data is lost, first run `jangada node remove 1`", "join", first.address)
        second.config.write_text(good)

        self.assertIn("node 7 is admitted", second.node("join", first.address, "--id", "7", "--no-restart"))
        wait_until(lambda: first.members() == [1, 7], 60, "the admission")
        self.assertEqual(second.node("join", first.address), "this machine is node 7 of a cluster of 2 nodes\n")

    def test_a_seed_node_moves_in_its_own_list(self) -> None:
        (machine,) = self.machines(1, started=0)
        machine.config.write_text("cluster:\n  seed_nodes:\n    - {id: 1, address: 127.0.0.1:6092}\n"
                                  "    - {id: 11, address: 127.0.0.1:6093}\nkafka.listen: 0.0.0.0:9\n", "utf-8-sig")
        self.refused(machine, 5, "kafka.listen: 0.0.0.0:9 is open to other machines", "listen", "127.0.0.2")
        machine.config.write_text(machine.config.read_text() + "allow_anonymous: true\n")
        machine.node("listen", "127.0.0.2", "--no-restart", "--allow-anonymous")
        printed = run(BIN / "jangada-server", "--config", machine.config, "--print-config")
        for line in ("cluster.seed_nodes: 1@127.0.0.2:6092,11@127.0.0.1:6093", "grpc.listen: 127.0.0.2:7092",
                     "kafka.listen: 0.0.0.0:9", "kafka.advertised: 127.0.0.2:9", "http.listen: 127.0.0.1:8092"):
            self.assertIn(line, printed.splitlines())
