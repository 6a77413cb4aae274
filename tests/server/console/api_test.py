"""The console's JSON API and its guards, on a real node."""

import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from tests.fixture.features import needs_programs
from tests.fixture.local_cluster import BIN, ROOT, Cluster
from tests.fixture.namespaces import own_network, run_this_test_within
from tests.server.console.console_client import Client, encoded

MANUAL = (ROOT / "docs/develop/clients/http.md").read_text()
PASSWORD = "água: doze letras"
CREATE = "/api/v1/Admin/CreateTopic"
MAX_CALLS = 32


class ApiTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1))
        cls.client = Client(cls.cluster.port("http"))

    def test_the_manual_lists_exactly_the_methods_that_are_served(self) -> None:
        refused = self.client.send("/api/v1/Admin/RemoveNode", "{}")
        self.assertEqual(refused.status, 404)
        served = set(re.findall(r"[A-Z]\w+/[A-Z]\w+", refused.text))
        self.assertEqual(served, set(re.findall(r"`([A-Z][a-z]\w+/[A-Z]\w+)`", MANUAL)))
        for method in served:
            answer = self.client.send(f"/api/v1/{method}", "")
            self.assertIn(answer.status, (200, 400, 404), f"{method}: {answer.text}")

    def test_the_example_of_the_manual_runs(self) -> None:
        [script] = re.findall(r"```sh\n(api\(\).*?)```", MANUAL, re.DOTALL)
        [shown] = re.findall(r"```json\n(.*?)```", MANUAL, re.DOTALL)
        printed = subprocess.check_output(["bash", "-ec", script.replace("8092", str(self.client.port))],
                                          env={**os.environ, "no_proxy": "*"}, text=True, timeout=60)
        fetched, expected = json.loads(printed.splitlines()[-1]), json.loads(shown)
        expected["records"][0]["timestamp_ms"] = fetched["records"][0]["timestamp_ms"]
        expected |= {name: fetched[name] for name in expected if name in ("topic_id", "cluster_id")}
        self.assertEqual(fetched, expected)
        self.assertRegex(self.cluster.members[1].log.read_text(), r'CreateTopic from=127.0.0.1 status=200 .*"notes"')

    def test_absent_empty_and_large_values_come_back_as_they_were(self) -> None:
        self.client.call("Admin/CreateTopic", name="values")
        records = [{"key": ""}, {"value": ""}, {"value": encoded(bytes(range(256)) * 4000)}]
        self.client.call("Log/Produce", topic="values", partition=0, records=records)
        fetched = self.client.call("Log/Fetch", topic="values")["records"]
        self.assertEqual([{part: one[part] for part in ("key", "value") if part in one} for one in fetched], records)

    def test_errors_are_those_of_the_grpc_api(self) -> None:
        self.client.call("Admin/CreateTopic", name="twice")
        answer = self.client.send(CREATE, '{"name": "twice"}')
        error = json.loads(answer.text)
        self.assertEqual((answer.status, error["code"], error["fate"]), (409, "ALREADY_EXISTS", "FATE_NOT_DONE"))

    def test_bad_bodies_are_refused_and_change_nothing(self) -> None:
        before = self.client.topics()
        for body in ("{", "[]", "null", '{"name": "a", "partition": 3}', '{"name": "a", "partitions": 1e99}',
                     '{"name": "a"} x', b'{"name": "\xff"}', r'{"name": "\ud800"}', '{"configs":' * 50_000,
                     '{"assignment":' + "[" * 100_000, '{"configs": {"a": null, "a": []}}'):
            answer = self.client.send(CREATE, body)
            self.assertEqual((answer.status, json.loads(answer.text)["code"]), (400, "INVALID_ARGUMENT"), body[:40])
        self.assertEqual(self.client.topics(), before)

    def test_what_other_sites_can_send_is_refused(self) -> None:
        for status, headers in ((403, {"Host": "site.test"}), (403, {"Origin": "http://site.test"}),
                                (415, {"Content-Type": "text/plain; application/json"})):
            answer = self.client.send(CREATE, '{"name": "forged"}', headers)
            self.assertEqual(answer.status, status, headers)
            self.assertNotIn("Access-Control-Allow-Origin", answer.headers)
        self.assertEqual(self.client.send(f"{CREATE}?name=forged").status, 405)
        self.assertNotIn("forged", self.client.topics())
        self.assertEqual(self.client.send("/healthz", headers={"Host": "site.test"}).status, 200)

    def test_the_files_of_the_page_are_served_as_they_are_and_no_others(self) -> None:
        for file in (ROOT / "server" / "console" / "page").iterdir():
            self.assertEqual(self.client.send(f"/{file.name}").text, file.read_text(), file.name)
        self.assertEqual(self.client.send("/../console.cc").status, 404)

    def test_the_defaults_on_the_page_are_those_of_the_server(self) -> None:
        defaults = re.findall(r'key: ("[^"]+"),\s+byDefault: ("[^"]+")', self.client.send("/settings.js").text)
        self.assertTrue(defaults)
        for key, value in defaults:
            self.assertIn(f"Key{{{key}, {value},", (ROOT / "server" / "cluster" / "topic_config.cc").read_text())


class NodeTest(unittest.TestCase):
    def setUp(self) -> None:
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "password"
        self.file.write_text(PASSWORD + "\r\n")

    def statuses(self, cluster: Cluster, password: str = "") -> list[int]:
        """Of the page, the API, health and metrics."""
        client = Client(cluster.port("http"), password)
        requests = (("/", None), ("/api/v1/Admin/ListTopics", "{}"), ("/healthz", None), ("/metrics", None))
        return [client.send(path, body).status for path, body in requests]

    @needs_programs("ip")
    def test_beyond_loopback_the_console_needs_a_password(self) -> None:
        if "JANGADA_OWN_NETWORK" not in os.environ:  # the node is to listen at every address, so it gets a namespace
            run_this_test_within(own_network(), {**os.environ, "JANGADA_OWN_NETWORK": "1"})
            return
        everywhere = ["http.listen=0.0.0.0:8092", "http.advertised=127.0.0.1:8092",
                      "grpc.listen=0.0.0.0:7092", "grpc.advertised=127.0.0.1:7092", "allow_anonymous=true"]
        with Cluster(nodes=1, offset=0, settings=everywhere) as cluster:
            self.assertEqual(self.statuses(cluster), [404, 404, 200, 200])
            self.assertIn("set console.password_file", Client(8092).send("/").text)
            self.assertRegex(Client(8092).send("/").text, "JANGADA_SET_CONSOLE_PASSWORD_FILE.*JANGADA_CONSOLE_PASSWORD")
        with Cluster(nodes=1, offset=0, settings=[*everywhere, f"console.password_file={self.file}"]) as cluster:
            self.assertEqual(self.statuses(cluster), [401, 401, 200, 200])
            self.assertEqual(self.statuses(cluster, PASSWORD + "!"), [401, 401, 200, 200])
            self.assertEqual(self.statuses(cluster, PASSWORD), [200, 200, 200, 200])
            self.assertNotIn(PASSWORD, cluster.members[1].log.read_text())

    def test_the_console_can_be_switched_off(self) -> None:
        with Cluster(nodes=1, settings=["console.enabled=false"]) as cluster:
            self.assertEqual(self.statuses(cluster), [404, 405, 200, 200])

    def test_an_unusable_password_file_is_a_wrong_configuration(self) -> None:
        for text in ("", "secret\n", "a secret of\ntwo lines", "secret" * 500, None):
            self.file.unlink()
            if text is not None:
                self.file.write_text(text)
            done = subprocess.run([BIN / "jangada-server", f"--set=console.password_file={self.file}"],
                                  cwd=self.file.parent, capture_output=True, text=True, timeout=60)
            self.assertNotEqual(done.returncode, 0)
            self.assertFalse((self.file.parent / "data").exists())
            self.assertIn("is no file that" if text is None else "must hold one line", done.stderr)
            self.assertNotIn("secret", done.stderr)

    def test_waiting_calls_are_bounded_and_hinder_neither_others_nor_a_stop(self) -> None:
        with concurrent.futures.ThreadPoolExecutor(MAX_CALLS + 1) as pool, Cluster(nodes=1) as cluster:
            client = Client(cluster.port("http"))
            client.call("Admin/CreateTopic", name="quiet")
            poll = json.dumps({"topic": "quiet", "min_bytes": 1, "max_wait_ms": 60_000})
            calls = [pool.submit(client.send, "/api/v1/Log/Fetch", poll) for _ in range(MAX_CALLS + 1)]
            self.assertEqual(next(concurrent.futures.as_completed(calls)).result().status, 429)
            self.assertEqual(Client(cluster.port("http"), source="127.0.0.2").topics(), ["quiet"])
            self.assertEqual(client.send("/healthz").status, 200)
            cluster.stop()  # raises unless the node ends well
