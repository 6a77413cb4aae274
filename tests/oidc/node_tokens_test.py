"""What a node makes of a provider's tokens, at both APIs: whom they name, what they allow, and when they end."""

import contextlib
import hashlib
import hmac
import json
import subprocess
import sys
import tempfile
import time
import unittest
import uuid

import grpc
from jangada.v1 import (
    auth_pb2,
    auth_pb2_grpc,
    common_pb2,
    group_pb2,
    group_pb2_grpc,
    log_pb2,
    log_pb2_grpc,
    queue_pb2,
    queue_pb2_grpc,
)

from tests.fixture.closed_cluster import ADMIN, ClosedCluster, Identity
from tests.fixture.features import needs_cjose, needs_programs
from tests.fixture.identity_provider import IdentityProvider, base64url, signing_input
from tests.fixture.local_cluster import wait_until
from tests.fixture.namespaces import own_network
from tests.oidc.token_clients import PATIENCE, KafkaConnection, Stream, bearer, open_channel, outcome, who_am_i

SHORT = 4  # seconds, of a token that a test outlasts


def order(topic="orders"):
    return log_pb2.ProduceRequest(topic=topic, partition=0, records=[common_pb2.Record(value=b"order")])


class TokensTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.provider, cls.bare = (cls.enterClassContext(IdentityProvider(folder)) for _ in range(2))
        more = f"oidc.more_issuers=[{{issuer: '{cls.bare.issuer}', audience: jangada, prefix: none}}]"
        supers = f"security.super_users={ADMIN};User:root;Group:oidc:admins"
        settings = [*cls.provider.settings(), more, supers, "oidc.cli_client_id=cli", "log.level=debug"]
        cls.cluster = cls.enterClassContext(ClosedCluster(folder, nodes=1, settings=settings))
        cls.channel = cls.enterClassContext(open_channel(cls.cluster))
        cls.log = log_pb2_grpc.LogStub(cls.channel)
        cls.cluster.run("topic", "create", "orders")
        cls.cluster.allow(Identity("Group:oidc:shop"), "--producer", "--consumer", "--topic", "orders", "--group", "*")

    def kafka(self):
        context = Identity(ca_file=self.cluster.ca_file).ssl_context()
        return self.enterContext(contextlib.closing(KafkaConnection(self.cluster.address(1, "kafka"), context)))

    def shop(self, seconds=300, subject="alice"):
        return self.provider.token(subject, groups=["shop"], exp=time.time() + seconds)

    def may_produce(self, token):
        try:
            self.log.Produce(order(), metadata=bearer(token), timeout=PATIENCE)
        except grpc.RpcError as error:
            self.assertEqual(error.code(), grpc.StatusCode.PERMISSION_DENIED, error)
            return False
        return True

    def audited(self, text, file="audit.refused.log"):
        path = self.cluster.members[1].data / file
        wait_until(lambda: text in path.read_text(), PATIENCE, f"{text} in {file}")
        return next(json.loads(line) for line in path.read_text().splitlines() if text in line)

    def test_a_token_names_its_client_and_its_groups(self):
        me = who_am_i(self.channel, self.shop())
        self.assertEqual((me.principal, me.groups, me.authenticated_by),
                         ("User:oidc:alice", ["Group:oidc:shop"], "token"))
        self.assertTrue(200_000 < me.expires_in_ms <= 300_000, me)
        self.assertEqual(outcome(self.channel, self.bare.token("bob")), "User:bob")
        login = auth_pb2_grpc.AuthStub(self.channel).DescribeLogin(auth_pb2.DescribeLoginRequest(), timeout=PATIENCE)
        self.assertEqual((login.issuer, login.client_id, login.scopes), (self.provider.issuer, "cli", "openid"))

    def test_acls_and_super_users_name_groups(self):
        self.cluster.run("acl", "deny", "Group:oidc:interns", "--topic", "orders", "--operation", "write")
        for groups, may in ((["shop"], True), (["admins"], True), (["other"], False), (["shop", "interns"], False)):
            self.assertEqual(self.may_produce(self.provider.token("carol", groups=groups)), may, groups)
        self.assertFalse(self.may_produce(self.bare.token("carol", groups=["shop", "oidc:shop", "oidc:admins"])))
        line = self.audited("Group:oidc:other")
        self.assertEqual((line["principal"], line["groups"]), ("User:oidc:carol", ["Group:oidc:other"]))

    def test_both_apis_refuse_and_name_the_cause(self):
        provider, now = self.provider, time.time()
        key, claims = provider.keys[0], provider.claims("alice")
        keyed = signing_input({"alg": "HS256", "kid": key.kid}, claims)
        keyed += "." + base64url(hmac.digest(key.public_pem(), keyed.encode(), hashlib.sha256))
        head, _, signature = provider.token("alice").split(".")
        causes = {
            "algorithm is 'none'": signing_input({"alg": "none"}, claims) + ".",
            "algorithm is 'HS256'": keyed,
            "issuer is 'https://else.example'": provider.token("alice", iss="https://else.example"),
            "audience is 'account'": provider.token("alice", aud="account"),
            "has expired": provider.token("alice", exp=now - 1),
            "not valid yet": provider.token("alice", nbf=now + 3600),
            "signature is wrong": f"{head}.{provider.token('root').split('.')[1]}.{signature}",
            "may name a super user": self.bare.token("root"),
            "a certificate's subject": self.bare.token("CN=node-1,OU=jangada-nodes"),
            "prefix of another issuer": self.bare.token("oidc:alice"),
        }
        for cause, token in causes.items():
            with self.subTest(cause):
                self.assertRegex(outcome(self.channel, token), f"^UNAUTHENTICATED: .*{cause}")
                self.assertIn(cause, self.kafka().log_in(token))
                self.assertEqual(self.audited(cause)["action"], "Login")
        node = self.cluster.members[1]
        written = "".join(path.read_text() for path in (node.log, *node.data.glob("audit*")))
        self.assertNotIn("eyJ", written)  # with which each part of a token begins

    def test_a_subject_that_spells_the_administrator_has_no_rights(self):
        token = self.provider.token(ADMIN.removeprefix("User:"))
        self.assertEqual(outcome(self.channel, token), "User:oidc:CN=admin,OU=jangada-admins")
        self.assertFalse(self.may_produce(token))
        self.assertRegex(outcome(self.channel, self.bare.token(ADMIN.removeprefix("User:"))), "^UNAUTHENTICATED")

    def test_no_local_user_gets_a_tokens_name(self):
        password = str(self.cluster.with_password("x").password_file)
        ran = self.cluster.run_as(self.cluster.admin, "user", "create", "oidc:eve", "--new-password-file", password)
        self.assertIn("belong to an identity provider", ran.stderr)

    def test_rights_and_quotas_that_would_match_nobody_are_refused(self):
        for *words, sentence in (("acl", "deny", "User:oidc:*", "--cluster", "--operation", "all", "is no pattern"),
                                 ("acl", "allow", "Group:oidc:*", "--cluster", "--operation", "all", "is no pattern"),
                                 ("quota", "set", "--for-user", "Group:oidc:shop", "--produce", "1MB", "no groups")):
            self.assertIn(sentence, self.cluster.run_as(self.cluster.admin, *words).stderr)

    def test_expired_tokens_are_no_guesses(self):
        dave = self.cluster.user("dave")
        expired = self.bare.token("dave", exp=1)
        for _ in range(300):
            self.assertIn("has expired", outcome(self.channel, expired))
        self.assertEqual(self.cluster.metric("jangada_throttled_logins_total"), 0)
        self.assertEqual(self.cluster.run_as(dave, "whoami").returncode, 0)

    def test_status_names_a_node_whose_clock_is_behind(self):
        self.assertRegex(outcome(self.channel, self.provider.token("alice", iat=time.time() + 3600)), r"\(node 1\)$")
        wait_until(lambda: "behind the provider's" in self.cluster.run("status", check=False), PATIENCE, "a warning")

    def test_a_token_may_have_many_groups(self):
        token = self.provider.token("many", groups=[*(str(uuid.uuid4()) for _ in range(1_200)), "shop"])
        self.assertGreater(len(token), 60_000)
        self.assertTrue(self.may_produce(token))
        connection = self.kafka()
        for _ in range(2):
            self.assertIsInstance(connection.log_in(token), int)
            self.assertTrue(connection.is_served())
        self.assertIn("message is too long", connection.log_in(token * 2))
        self.assertIsNone(self.kafka().log_in(token * 2))
        self.audited("longer than 64 KiB")

    def test_a_kafka_session_ends_with_its_token_unless_it_is_renewed(self):
        idle, renewed, first = self.kafka(), self.kafka(), self.shop(SHORT)
        for connection in (idle, renewed):
            self.assertLessEqual(connection.log_in(first), SHORT * 1000)
        self.assertGreater(renewed.log_in(self.shop(), authorization_id="alice"), SHORT * 1000)
        wait_until(lambda: not idle.is_served(), PATIENCE, "the session to end")
        self.assertIn("has expired", outcome(self.channel, first))
        self.assertTrue(renewed.is_served())
        self.assertIn("cannot change the user", renewed.log_in(self.shop(subject="bob")))
        self.assertIn("authorization id", self.kafka().log_in(self.shop(), authorization_id="root"))

    def open_streams(self, token):
        """{the type of its requests: a stream that is under way}"""
        name = uuid.uuid4().hex
        first_messages = {
            self.log.ProduceStream: log_pb2.ProduceStreamRequest(produce=order()),
            group_pb2_grpc.ConsumerGroupStub(self.channel).Join:
                group_pb2.GroupMemberRequest(subscribe={"group": f"group-{name}", "topics": ["orders"]}),
            queue_pb2_grpc.QueueStub(self.channel).Receive:
                queue_pb2.ReceiveRequest(subscribe={"queue": f"queue-{name}", "topics": ["orders"]}),
        }
        streams = {}
        for method, message in first_messages.items():
            streams[type(message)] = Stream(method, token)
            streams[type(message)].send(message)
        return streams

    def test_a_stream_ends_with_its_token_unless_it_is_renewed(self):
        first = self.shop(SHORT)
        idle, renewed = self.open_streams(first), self.open_streams(first)
        reader = self.log.Consume(log_pb2.ConsumeRequest(partitions=[{"topic": "orders"}]), metadata=bearer(first),
                                  timeout=PATIENCE)
        for request, stream in renewed.items():
            stream.send(request(token=self.shop()))
        for request, stream in idle.items():
            self.assertRegex(stream.end(), "^UNAUTHENTICATED: .*has expired", request)
        with self.assertRaisesRegex(grpc.RpcError, "has expired"):
            list(reader)
        producer = renewed[log_pb2.ProduceStreamRequest]
        producer.send(log_pb2.ProduceStreamRequest(number=1, produce=order()))
        answers = [next(producer.answers) for _ in range(2)]  # none is for the token
        self.assertEqual([(one.number, one.WhichOneof("outcome")) for one in answers], [(0, "ack"), (1, "ack")])
        others = [self.shop(subject="bob"), self.provider.token("alice", groups=["shop", "more"]), self.shop(-1)]
        causes = ["another name", "other groups", r"has expired \d+ s ago"]
        for (request, stream), other, cause in zip(renewed.items(), others, causes, strict=True):
            stream.send(request(token=other))
            self.assertRegex(stream.end(), f"^UNAUTHENTICATED: .*{cause}", request)

    def test_calls_may_be_cancelled_while_their_token_waits_for_keys(self):
        unknown = self.provider.keys[0].sign(self.provider.claims("alice"), kid="unknown")
        self.assertIn("does not publish", outcome(self.channel, unknown))  # the next fetch must wait its turn
        for stream in self.open_streams(unknown).values():
            self.assertTrue(self.may_produce(self.shop()))  # and by then the stream has arrived
            stream.answers.cancel()
            stream.send(None)
        for stream in self.open_streams(unknown).values():
            self.assertIn("does not publish", stream.end())


class PlaintextTest(unittest.TestCase):
    ADDRESS = "192.0.2.1"

    @needs_programs("ip")
    @needs_cjose
    def test_a_token_crosses_no_network_without_tls(self):
        script = f'ip address add {self.ADDRESS}/32 dev lo && exec "$@"'
        subprocess.run([*own_network(), "sh", "-c", script, "sh", sys.executable, __file__,
                        "PlaintextTest.in_a_network_of_its_own"], timeout=2 * PATIENCE, check=True)

    def in_a_network_of_its_own(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        provider = self.enterContext(IdentityProvider(folder))
        cluster = ClosedCluster(folder, nodes=1, settings=provider.settings())
        for api in ("grpc", "kafka"):
            cluster.settings += [f"tls.{api}_mode=transition", f"{api}.listen=0.0.0.0:{cluster.port(api)}",
                                 f"{api}.advertised={cluster.address(1, api)}"]
        self.enterContext(cluster)
        for host, expected, code in (("127.0.0.1", "User:oidc:alice", 0), (self.ADDRESS, "without TLS", 33)):
            with grpc.insecure_channel(f"{host}:{cluster.port('grpc')}", [("grpc.enable_http_proxy", 0)]) as channel:
                self.assertIn(expected, outcome(channel, provider.token("alice")))
            with contextlib.closing(KafkaConnection(f"{host}:{cluster.port('kafka')}")) as connection:
                self.assertEqual(connection.handshake(), code)
        trust = grpc.ssl_channel_credentials(cluster.ca_file.read_bytes())
        options = [("grpc.enable_http_proxy", 0), ("grpc.ssl_target_name_override", "127.0.0.1")]
        with grpc.secure_channel(f"{self.ADDRESS}:{cluster.port('grpc')}", trust, options) as channel:
            self.assertEqual(who_am_i(channel, provider.token("alice")).host, self.ADDRESS)
        context = cluster.admin.ssl_context()
        context.check_hostname = False
        with contextlib.closing(KafkaConnection(f"{self.ADDRESS}:{cluster.port('kafka')}", context)) as connection:
            self.assertIsInstance(connection.log_in(provider.token("alice")), int)
