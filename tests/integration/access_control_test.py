"""`jangada user` and `jangada acl` on real nodes: mistakes, the audit log, restarts and lost disks."""

import json
import subprocess
import unittest
from typing import Any

from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

# isort: split
from tests.fixture.closed_cluster import ADMIN, ClosedCluster, Identity
from tests.fixture.local_cluster import BIN, PORTS, listens


class OpenNodeTest(ClusterCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(1))

    def acls(self, line: str) -> set[str]:
        return {" ".join(acl.values()) for acl in self.json("acl", *line.split())["acls"]}

    def test_a_mistake_gets_one_sentence_and_changes_nothing(self) -> None:
        kept = self.acls("allow bob --topic t --operation DescribeConfigs")
        for line, sentence in {
                "allow a --operation read": "name a resource",
                "allow a --topic t --group g --operation write": "'write' is no operation on a group",
                "allow a --topic t": "--topic needs an --operation",
                "allow a --topic t --operation reed": "not 'reed'",
                "allow a --topic t --consumer": "needs --group",
                "allow a --topic shop.* --producer": "in a prefixed ACL",
                "deny a --topic * --prefixed --operation all": "is not a pattern",
                "deny user:a --topic t --operation all": "write User:NAME",
                "deny a --topic t --operation all --host db.example.com": "give an IP address, a range",
                "deny a --topic t --operation all --host 10.0.0.0/33": "no client has the host",
                "deny /O=x/CN=a --topic t --operation all": "probably 'CN=a,O=x'",
                "delete": "give --all",
                "delete bob --topic=": "a name is empty",
                "delete bob --topic=,": "a name is empty",
                "delete bob --operation=": "must be one of"}.items():
            self.refused(2, sentence, "acl", *line.split())
        self.refused(3, "no ACL matches", "acl", "delete", "alice")
        self.assertEqual(self.acls("list"), kept)
        self.refused(2, "one line", "user", "create", "a")
        self.refused(2, "ends with a space", "user", "create", "a", data=b"secret \r\n")
        for name in ("ANONYMOUS", ADMIN.removeprefix("User:"), "CN=node-1,OU=jangada-nodes"):
            self.refused(2, "choose another", "user", "create", name, data=b"x")
        self.refused(2, "between 4096 and 16384", "user", "create", "a", "--iterations", "20000", data=b"x")
        self.refused(3, "there is no user 'a'", "user", "set-password", "a", data=b"x")
        self.assertEqual(self.json("user", "list"), {"users": []})

    def test_a_deletion_waits_for_current_metadata_without_writing_a_record(self) -> None:
        deletions = 20
        before = self.cluster.metric("jangada_store_writes_total")
        for _ in range(deletions):
            self.refused(3, "no ACL matches", "acl", "delete", "alice")
        # A node that has just started still writes a few records of its own.
        self.assertLess(self.cluster.metric("jangada_store_writes_total") - before, deletions / 2)

    def test_roles_and_filters(self) -> None:
        producer = self.acls("allow alice --producer --topic shop.orders")
        self.assertEqual(producer, {f"allow User:alice * {operation} topic literal shop.orders"
                                    for operation in ("write", "describe", "create")})
        on_group = {"allow User:CN=b,O=x:y ::1 read group prefixed g"}
        on_topic = {f"allow User:CN=b,O=x:y ::1 {operation} topic prefixed shop." for operation in ("read", "describe")}
        self.assertEqual(self.acls("allow CN=b,O=x:y --consumer --topic shop. --group g --prefixed --host ::1"),
                         on_group | on_topic)
        denial = self.acls("deny User:alice --topic shop.orders --operation create")
        self.assertEqual(self.acls("list --topic shop.orders"), producer | denial)
        self.assertEqual(self.acls("list --topic shop.orders --match"), producer | denial | on_topic)
        self.assertEqual(self.acls("delete alice --producer --topic shop.orders"), producer)
        self.assertEqual(self.acls("delete --all"), denial | on_group | on_topic)


class NoMajorityTest(ClusterCase):
    def test_a_change_names_the_controller_and_is_not_made(self) -> None:
        self.cluster = self.enterContext(new_cluster(3))
        self.cluster.kill(2, 3)
        self.eventually(lambda: "\njangada_controller_known 0" in self.cluster.page(1, "/metrics"), "no controller")
        for words in (("acl", "allow", "a", "--topic", "t", "--producer"), ("acl", "delete", "a")):
            self.refused(4, "has no leader now: nothing was changed", *words, "--timeout", "2")
        self.refused(4, "start it, or see `jangada cluster status`", "cluster", "config", "--node", "2")


class RefusedStartTest(unittest.TestCase):
    def test_a_node_that_would_be_open_by_default_stops_before_it_touches_its_data(self) -> None:
        cluster = ClosedCluster(nodes=1)
        self.addCleanup(cluster.__exit__)
        node = cluster.members[1]
        own = [f"data_dir={node.data}", *(f"{listener}.listen={node.address(listener)}" for listener in PORTS)]
        secured = [f"tls.dir={cluster.tls_dir(1)}", "security.authentication=true"]
        for sentence, settings in {"is open to other machines": ["grpc.listen=192.0.2.1:7092"],
                                   "security.acls: must be set": secured}.items():
            with self.subTest(sentence):
                words = [f"--set={one}" for one in (*own, *settings)]
                ran = subprocess.run([BIN / "jangada-server", *words], capture_output=True, text=True,
                                     timeout=PATIENCE, check=False)
                self.assertIn(sentence, ran.stderr)
                self.assertEqual((ran.returncode, node.data.exists()), (1, False))


class ClosedClusterTest(ClusterCase):
    cluster: ClosedCluster

    def topics_of(self, who: Identity, node: int = 1) -> list[str]:
        ran = self.cluster.run_as(who, "topic", "list", "-o", "json", "--timeout", str(PATIENCE), node=node)
        self.assertEqual(ran.returncode, 0, ran)
        return [topic["topic"] for topic in json.loads(ran.stdout)["topics"]]

    def audited(self, name: str, *keys: str) -> list[tuple[Any, ...]]:
        lines = (self.cluster.members[1].data / name).read_text().splitlines()
        return [tuple(json.loads(line).get(key) for key in keys) for line in lines]

    def test_changes_and_refusals_are_audited_and_no_password_is_kept(self) -> None:
        cluster = self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=["log.level=trace"]))
        old, new = cluster.user("alice"), cluster.with_password("alice")
        cluster.allow(old, "--topic", "t", "--operation", "read")
        cluster.run("user", "set-password", "alice", "--new-password-file", str(new.password_file))
        self.assertIn("password is wrong", cluster.run_as(old, "whoami").stderr)
        self.assertIn("'alter' on the cluster", cluster.run_as(new, "acl", "delete", "--all", "--yes").stderr)
        cluster.run("acl", "delete", "alice", "--yes")
        cluster.run("user", "delete", "alice", "--yes")
        self.assertIn("password is wrong", cluster.run_as(new, "whoami").stderr)
        self.assertEqual(cluster.metric("jangada_failed_logins_total"), 2)
        self.assertEqual(cluster.metric("jangada_denied_operations_total"), 1)
        cluster.stop()
        self.assertEqual(cluster.members[1].data.stat().st_mode & 0o007, 0)
        self.assertEqual(self.audited("audit.log", "principal", "host", "action", "outcome"),
                         [(ADMIN, "127.0.0.1", action, "ok")
                          for action in ("CreateUser", "CreateAcls", "SetPassword", "DeleteAcls", "DeleteUser")])
        self.assertEqual(self.audited("audit.refused.log", "resource", "outcome"),
                         [("alice", "denied"), ("kafka-cluster", "denied"), ("alice", "denied")])
        for path in filter(lambda path: path.is_file(), cluster.members[1].folder.rglob("*")):
            for who in (old, new):
                self.assertFalse(who.librdkafka()["sasl.password"].encode() in path.read_bytes(), path)

    def test_users_and_acls_outlast_restarts_and_the_loss_of_two_disks(self) -> None:
        cluster = self.cluster = self.enterContext(ClosedCluster(nodes=3))
        patience = ("--timeout", str(PATIENCE))
        for topic in ("seen", "unseen"):
            cluster.run("topic", "create", topic, "--replicas", "3", *patience)
        cluster.kill(3)  # learns them from the others
        alice = cluster.user("alice")
        cluster.allow(alice, "--topic", "seen", "--operation", "read")
        cluster.kill(2)  # from its log
        cluster.stop(1)  # from a checkpoint
        cluster.start()
        self.assertEqual([self.topics_of(alice, node) for node in (1, 2, 3)], [["seen"]] * 3)

        cluster.kill(1, 2, 3)
        cluster.wipe(2, 3)
        cluster.start(1, wait=False)
        self.eventually(lambda: listens(cluster.port("grpc")), "node 1")
        self.eventually(lambda: "has not loaded" in cluster.run_as(alice, "whoami", "--timeout", "1", node=1).stderr,
                        "a node without a majority to refuse passwords")
        plan = str(cluster.folder / "plan")
        cluster.run("recover", "--save", plan)
        cluster.run("recover", "--apply", plan, "--yes")
        self.assertEqual(self.topics_of(alice), ["seen"])
