"""`jangada quota` on real nodes: quotas outlast restarts, hold for both APIs, and status and metrics say for whom."""

import subprocess

from tests.fixture import local_cluster
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster


class QuotaTest(ClusterCase):
    def rows(self, node: int = 1) -> list[list[str]]:
        return [line.split() for line in self.do("quota", "list", node=node).splitlines()[1:]]

    def throttled(self) -> str:
        return " ".join(one["text"] for one in self.json("status")["causes"] if one["kind"] == "clients_throttled")

    def test_quotas_are_set_at_any_node_and_outlast_a_restart(self) -> None:
        self.cluster = self.enterContext(new_cluster(3))
        self.assertEqual(self.do("quota", "set", "--for-user", "User:alice", "--produce", "5MB", "--fetch", "1MiB/s"),
                         "user alice may produce 5MB/s and fetch 1MiB/s at each node\n")
        self.do("quota", "set", "--default-user", "--for-client", "app", "--fetch", "1001", node=2)
        self.cluster.stop(1)  # from a checkpoint
        self.cluster.kill(2)  # from its log
        self.cluster.start()
        expected = [["<default>", "app", "-", "1001B/s"], ["alice", "-", "5MB/s", "1MiB/s"]]
        self.eventually(lambda: all(self.rows(node) == expected for node in (1, 2, 3)), "the quotas at all nodes")

        self.do("quota", "delete", "--for-user", "alice", "--only", "fetch")
        self.do("quota", "delete", "--default-user", "--for-client", "app")
        self.assertEqual(self.json("quota", "list")["quotas"], [
            {"user": "alice", "client_id": None, "produce_bytes_per_second": 5_000_000,
             "fetch_bytes_per_second": None}])
        self.refused(3, "there is no quota of user bob", "quota", "delete", "--for-user", "bob")
        self.refused(2, "say whom the quota is for", "quota", "set", "--produce", "1MB")
        self.refused(2, "give --produce, --fetch or both", "quota", "set", "--default-user")
        self.refused(2, "above 0", "quota", "set", "--default-user", "--produce", "0")
        self.refused(2, "not both", "quota", "set", "--default-user", "--for-user", "a", "--produce", "1")
        for names in (("--for-user", "alice", "--for-client", ""), ("--for-user", "", "--for-client", "app")):
            self.assertIn(b"must not be empty", self.jangada("quota", "delete", *names).stderr)
        self.refused(2, "--default-user", "quota", "set", "--for-user", "<default>", "--produce", "1")
        self.refused(2, "at most 255 bytes", "quota", "set", "--for-client", "x" * 256, "--produce", "1")

    def test_clients_of_both_apis_are_named_while_they_wait_and_lose_nothing(self) -> None:
        self.cluster = self.enterContext(new_cluster(1))
        self.do("topic", "create", "t", "--partitions", "1")
        self.do("quota", "set", "--default-client", "--produce", "100")
        lines = {name: [f"{name} {number} {'v' * 10_000}" for number in range(20)] for name in ("by-grpc", "by-kafka")}
        commands = {
            "by-grpc": [str(local_cluster.BIN / "jangada"), "-b", self.cluster.address(1), "--client-id", "by-grpc",
                        "--timeout", str(PATIENCE), "produce", "t"],
            "by-kafka": self.kcat("-P", "-t", "t", "-X", "client.id=by-kafka", "-X", "batch.num.messages=2",
                                  "-X", "enable.idempotence=true")}
        producers = []
        for name, command in commands.items():
            path = self.cluster.folder / name
            path.write_text("\n".join(lines[name]) + "\n")
            producer = self.enterContext(subprocess.Popen(command, stdin=self.enterContext(path.open()),
                                                          stdout=subprocess.DEVNULL))
            self.addCleanup(producer.kill)
            producers.append(producer)
        self.eventually(lambda: all(f"client id {name} (100 bytes/s)" in self.throttled() for name in lines),
                        "status to name both")
        self.assertIn('jangada_quota_client_limit_bytes{direction="produce",user="",client_id="by-kafka"} 100\n',
                      self.metrics())
        self.assertEqual([producer.poll() for producer in producers], [None, None])

        self.do("quota", "delete", "--default-client")
        self.assertEqual([producer.wait(PATIENCE) for producer in producers], [0, 0])
        read = self.do("consume", "t").splitlines()
        for name, written in lines.items():
            self.assertEqual([line for line in read if line.startswith(name)], written)
        self.assertEqual(self.throttled(), "")
