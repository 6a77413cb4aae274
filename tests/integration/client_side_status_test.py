"""Status names what a client would meet while all nodes work together, and what is about to end a node."""

import json
import socket
import urllib.request
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster


class StatusCase(ClusterCase):
    def causes(self) -> list[dict[str, Any]]:
        return list(json.loads(self.cluster.run("status", "-o", "json", node=1, check=False))["causes"])

    def await_cause(self, kind: str, nodes: list[int], words: str) -> None:
        self.eventually(lambda: any((cause["kind"], cause["nodes"]) == (kind, nodes) and words in cause["text"]
                                    for cause in self.causes()), f"{kind} of {nodes}: {words}")

    def await_health(self) -> None:
        self.eventually(lambda: all(cause["severity"] == "notice" for cause in self.causes()), "health")

    def restart(self, node: int, *settings: str, wait: bool = True) -> None:
        self.cluster.stop(node)
        self.cluster.start(node, settings=settings, wait=wait)


class OpenClusterTest(StatusCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(new_cluster(3, "shards=1"))

    def test_an_advertised_address_must_lead_to_its_node_unless_it_is_external(self) -> None:
        silent = self.enterContext(socket.socket())
        silent.bind(("127.0.0.1", 0))
        nowhere = f"kafka.advertised=127.0.0.1:{silent.getsockname()[1]}"
        self.restart(2, nowhere)
        self.await_cause("listener_unusable", [2], "nothing listens there")
        silent.listen()
        self.await_cause("listener_unusable", [2], "does not answer")
        self.restart(2, f"kafka.advertised=localhost:{self.cluster.port('kafka', 3)}")
        self.await_cause("listener_unusable", [2], "another node answers there")
        self.restart(2, nowhere, "status.external_listeners=kafka")
        self.await_health()

    def test_refusals_and_differing_options_are_named(self) -> None:
        self.restart(2, "kafka.max_connections=1", "kafka.auto_create_topics=false")
        self.await_cause("options_differ", [2], "kafka.auto_create_topics")
        self.enterContext(socket.create_connection(("127.0.0.1", self.cluster.port("kafka", 2))))
        self.await_cause("connections_refused", [2], "kafka.max_connections")
        self.assertIn('jangada_troubles_total{kind="connections_refused"}', self.cluster.page(2, "/metrics"))

    def test_a_topic_that_refuses_all_and_a_group_beyond_the_end_are_named(self) -> None:
        self.do("topic", "create", "events", "--assignment", "1", "--config", "max.message.bytes=200")
        self.do("produce", "events", "--value", "small")
        self.run_kcat("-P", "-t", "events", __file__)
        self.await_cause("topic_refuses", [1], "topic events")
        self.do("produce", "events", "--value", "small")
        self.await_health()
        commit = {"group": "billing", "offsets": [{"topic": "events", "offset": 1002}]}
        request = urllib.request.Request(f"http://{self.cluster.address(1, 'http')}/api/v1/ConsumerGroup/CommitOffsets",
                                         json.dumps(commit).encode(), {"Content-Type": "application/json"})
        urllib.request.urlopen(request, timeout=PATIENCE).close()
        self.await_cause("offsets_beyond_end", [], "billing (1,000 records)")

    def test_a_node_remembers_how_it_ended_and_misses_its_files(self) -> None:
        for _ in range(3):
            self.cluster.kill(3)
            self.cluster.start(3)
        self.await_cause("node_keeps_ending", [3], "had been killed")
        segment = next(self.cluster.members[2].data.rglob("*.seg"))
        away = segment.rename(self.cluster.folder / "away")
        self.await_cause("data_folder_lost", [2], segment.name)
        away.rename(segment)

    def test_a_node_with_tls_among_others_without_is_named(self) -> None:
        certificates = self.cluster.folder / "certificates"
        self.cluster.run("cert", "create", str(certificates), "--node", "3=127.0.0.1")
        self.restart(3, f"tls.dir={certificates / 'node-3'}", wait=False)
        self.await_cause("tls_mismatch", [3], "it requires TLS")


class ClosedClusterTest(StatusCase):
    def test_listeners_with_tls_and_logins_are_tried_without_a_refusal(self) -> None:
        settings = ["shards=1", "tls.client_certificates=required"]
        self.cluster = self.enterContext(ClosedCluster(nodes=2, settings=settings))
        self.await_health()
        self.assertEqual(self.cluster.metric("jangada_failed_logins_total"), 0)
        port = self.cluster.port("kafka", 2)
        self.restart(2, f"kafka.listen=127.0.0.2:{port}", f"kafka.advertised=127.0.0.2:{port}", "security.acls=false")
        self.await_cause("listener_unusable", [2], "its certificate is not made out to 127.0.0.2")
        self.assertIn("security.acls", self.cluster.run("status", check=False))
