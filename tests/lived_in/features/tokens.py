"""Producers of both APIs log in with an identity provider's short tokens, and have their rights through a group."""

import dataclasses
import functools
from typing import Any

import jangada

from tests.fixture.closed_cluster import Identity
from tests.lived_in.client_thread import PATIENCE, ClientThread
from tests.lived_in.connection import Connection
from tests.lived_in.feature import Feature
from tests.lived_in.producers import PRODUCERS, Producer

VISITS = "shop.visits"
CLIENT, SECRET, GROUP = "web", "secret-of-web", "frontends"
TOKEN_SECONDS = 30


@dataclasses.dataclass(frozen=True)
class TokenConnection(Connection):
    issuer: str

    def librdkafka(self) -> dict[str, Any]:
        return super().librdkafka() | {
            "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.method": "oidc",
            "sasl.oauthbearer.token.endpoint.url": f"{self.issuer}/token", "sasl.oauthbearer.client.id": CLIENT,
            "sasl.oauthbearer.client.secret": SECRET}

    def python(self) -> jangada.Client:
        credentials = jangada.ClientCredentials(issuer=self.issuer, client_id=CLIENT, client_secret=SECRET)
        return jangada.Client(self.grpc, timeout=PATIENCE, tls_ca=self.who.ca_file, oidc=credentials)


class Tokens(Feature):
    def build(self) -> None:
        if not self.cluster.trusts_provider:
            return
        provider = self.cluster.provider
        provider.lifetime, provider.secrets[CLIENT], provider.groups[CLIENT] = TOKEN_SECONDS, SECRET, [GROUP]
        self.cluster.create_topic(VISITS, 1)
        self.cluster.allow(Identity(f"Group:oidc:{GROUP}"), "--producer", "--topic", VISITS)
        for api in PRODUCERS:
            self.cluster.producers.append(ClientThread(f"{VISITS}-{api}", functools.partial(self._connect, api),
                                                       lambda producer: producer.send(VISITS, 0, b"page", b"visit")))

    def _connect(self, api: str) -> Producer:
        cluster = self.cluster
        connection = TokenConnection(cluster.addresses("kafka"), cluster.addresses(),
                                     Identity(ca_file=cluster.ca_file), cluster.provider.issuer)
        return PRODUCERS[api](cluster.history, connection, f"{VISITS}-{api}")

    def before_procedure(self) -> None:
        self.cluster.provider.rotate()
