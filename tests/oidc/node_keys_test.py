"""How a node comes by a provider's keys, and what it does while the provider is away."""

import concurrent.futures
import contextlib
import json
import pathlib
import socket
import subprocess
import tempfile
import time
import unittest

from jangada.v1 import log_pb2, log_pb2_grpc

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.identity_provider import IdentityProvider
from tests.fixture.local_cluster import BIN, wait_until
from tests.oidc.token_clients import PATIENCE, KafkaConnection, Stream, open_channel, outcome

ALICE = "User:oidc:alice"
DEMAND_GAP_SECONDS = 3


class KeysTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.provider = self.enterContext(IdentityProvider(self.folder))
        self.cluster = ClosedCluster(self.folder, nodes=1, settings=self.provider.settings())

    def start(self, *settings):
        self.cluster.settings += settings
        self.enterContext(self.cluster)

    def outcome(self, token):
        with open_channel(self.cluster) as channel:
            return outcome(channel, token)

    def kafka(self):
        connection = KafkaConnection(self.cluster.address(1, "kafka"), self.cluster.admin.ssl_context())
        return self.enterContext(contextlib.closing(connection))

    def await_status(self, *texts):
        wait_until(lambda: all(text in self.cluster.run("status", check=False) for text in texts), PATIENCE,
                   f"status to say {texts}")

    def test_a_new_key_is_fetched_at_once_and_unknown_ones_at_a_bounded_rate(self):
        self.start()
        self.assertEqual(self.outcome(self.provider.token("alice")), ALICE)
        self.provider.rotate()
        self.assertEqual(self.outcome(self.provider.token("alice")), ALICE)

        tokens = [self.provider.keys[0].sign(self.provider.claims("alice"), kid=str(number)) for number in range(30)]
        began, before = time.monotonic(), self.provider.requests["/keys"]
        with open_channel(self.cluster) as channel, concurrent.futures.ThreadPoolExecutor(30) as threads:
            for answer in threads.map(lambda token: outcome(channel, token), tokens):
                self.assertRegex(answer, "^UNAUTHENTICATED: .*does not publish")
        fetches = self.provider.requests["/keys"] - before
        self.assertLessEqual(fetches, 1 + (time.monotonic() - began) / DEMAND_GAP_SECONDS)

    def test_a_withdrawn_key_ends_its_tokens_sessions_and_streams(self):
        self.start("oidc.keys_refresh_ms=1000")
        old = self.provider.token("alice")
        session = self.kafka()
        self.assertIsInstance(session.log_in(old), int)
        stream = Stream(log_pb2_grpc.LogStub(self.enterContext(open_channel(self.cluster))).ProduceStream, old)
        stream.send(log_pb2.ProduceStreamRequest(number=1))
        next(stream.answers)
        self.provider.rotate()
        self.assertEqual(self.outcome(self.provider.token("alice")), ALICE)
        self.assertTrue(session.is_served())

        self.provider.keys = self.provider.keys[1:]
        self.assertRegex(stream.end(), "^UNAUTHENTICATED: .*withdrawn")
        self.assertFalse(session.is_served())
        self.assertRegex(self.outcome(old), "^UNAUTHENTICATED: .*does not publish")
        self.provider.is_away = True
        self.cluster.restart(1)
        self.assertNotEqual(self.outcome(old), ALICE)

    def test_a_node_starts_and_admits_known_keys_while_the_provider_is_away(self):
        self.start("oidc.keys_refresh_ms=1000")
        self.assertEqual(self.outcome(self.provider.token("alice")), ALICE)
        self.provider.is_away = True
        self.cluster.restart(1)
        self.assertEqual(self.outcome(self.provider.token("alice")), ALICE)
        self.await_status("identity provider", self.provider.issuer, "503")
        self.assertEqual(self.cluster.metric("jangada_oidc_keys_current"), 0)
        self.provider.rotate()
        self.assertRegex(self.outcome(self.provider.token("alice")), "^UNAVAILABLE")
        self.assertIsNone(self.kafka().log_in(self.provider.token("alice")))

        self.cluster.stop()
        [copy] = self.cluster.members[1].data.glob("oidc-keys-*")
        copy.write_text(copy.read_text().replace("AQAB", "AQAD"))
        self.cluster.start()
        self.await_status("no keys of an identity provider")
        self.provider.is_away = False
        wait_until(lambda: self.outcome(self.provider.token("alice")) == ALICE, PATIENCE, "the keys to come")
        self.cluster.stop()  # a node uses new keys at once, and has saved them by the time it has stopped
        self.assertIn("AQAB", copy.read_text())

    def test_a_provider_that_hangs_delays_no_other_and_no_stop(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        issuer = f"http://127.0.0.1:{silent.getsockname()[1]}"
        self.start(f"oidc.more_issuers=[{{issuer: '{issuer}', audience: jangada, prefix: 'slow:'}}]")
        self.assertEqual(self.outcome(self.provider.token("alice")), ALICE)
        self.cluster.stop()

    def test_discovery_with_an_authority_and_a_bearer_token_as_in_kubernetes(self):
        api_server = self.enterContext(IdentityProvider(self.folder, self.cluster.tls_dir(1)))
        api_server.required_bearer = "first"
        own_token = self.folder / "token"
        own_token.write_text("first\r\n", encoding="utf-8-sig")
        self.cluster.settings = [*api_server.settings(), "oidc.prefix=k8s:", f"oidc.bearer_token_file={own_token}"]
        self.start("oidc.keys_refresh_ms=1000")
        self.await_status("certificate", "oidc.ca_file")
        self.cluster.settings.append(f"oidc.ca_file={self.cluster.ca_file}")
        self.cluster.restart(1)
        api_server.required_bearer = "second"
        own_token.write_text("second")
        api_server.rotate()
        token = api_server.token("system:serviceaccount:shop:web")
        wait_until(lambda: self.outcome(token) == "User:k8s:system:serviceaccount:shop:web", PATIENCE, "the new key")

    def test_a_node_without_the_options_says_so(self):
        self.cluster.settings = []
        self.start()
        self.assertIn("node 1 trusts no identity provider", self.outcome(self.provider.token("alice")))

    def test_keys_come_from_a_file(self):
        file = self.folder / "keys.json"
        file.write_text(json.dumps({"keys": [self.provider.keys[0].jwk]}), encoding="utf-8-sig")
        self.start(f"oidc.keys_file={file}")
        self.assertEqual(self.outcome(self.provider.token("alice")), ALICE)
        self.provider.rotate()
        file.write_text(json.dumps({"keys": [self.provider.keys[1].jwk]}))
        self.assertEqual(self.outcome(self.provider.token("alice")), ALICE)
        self.assertEqual(self.provider.requests.total(), 0)
        ran = self.cluster.run_as(self.cluster.admin, "acl", "allow", "Group:ops", "--cluster", "--operation", "all")
        self.assertIn("or Group:oidc:NAME", ran.stderr)

    def test_mistakes_in_the_options_are_named(self):
        good = [f"data_dir={self.folder}/data", *self.cluster.settings_of(1)]
        mistakes = {
            "oidc.audience=": "oidc.audience: must be set",
            "oidc.issuer=": "oidc.issuer: must be set, because oidc.audience is",
            "oidc.issuer=http://id.example": "http:// is only for loopback",
            "oidc.prefix=oidc": "and then a colon",
            "oidc.prefix=": "or write none",
            "oidc.more_issuers=[{issuer: 'https://a.example', audience: a}]": "item 1: prefix: another issuer has",
            "oidc.more_issuers=[{issuer: 'https://a.example', audiense: a}]": "no option 'audiense'",
            "oidc.more_issuers=https://a.example": "must be a list such as",
            "security.super_users=Group:admins": "write Group:oidc:NAME",
            "security.authentication=false": "oidc.issuer: needs `security.authentication: true`",
            f"oidc.keys_file={self.folder}/missing": "oidc.keys_file: ",
            f"oidc.keys_file={self.cluster.ca_file}": "it is no JWK set",
            f"oidc.ca_file={self.folder}": "oidc.ca_file: ",
        }
        for mistake, sentence in mistakes.items():
            ran = subprocess.run([BIN / "jangada-server", *(f"--set={one}" for one in (*good, mistake))],
                                 capture_output=True, text=True, timeout=PATIENCE, check=False)
            self.assertNotEqual(ran.returncode, 0, mistake)
            self.assertIn(sentence, ran.stderr, mistake)
