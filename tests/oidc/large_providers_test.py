"""The recipes of docs/operate/security/identity-providers.md, against stand-ins.

They issue tokens as each provider documents them.
"""

import json
import pathlib
import re
import tempfile
import time
import urllib.request
from typing import Any

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.identity_provider import Answer, IdentityProvider, Json, Key
from tests.fixture.local_cluster import ROOT
from tests.oidc.command_line_case import SECRET, CommandLineCase, line_of
from tests.server.console.console_client import Client
from tests.server.console.sign_in_test import Visitor


class Cognito(IdentityProvider):
    """An access token has `client_id` in place of `aud`. There is no device grant."""

    def _grant(self, form: dict[str, str]) -> Answer:
        status, answer = super()._grant(form)
        if status != 200 or isinstance(answer, str):
            return status, answer
        subject = form["client_id"] if form["grant_type"] == "client_credentials" else "alice"
        claims: dict[str, Any] = {"aud": None, "groups": None, "token_use": "access", "client_id": form["client_id"],
                                  "cognito:groups": self.groups.get(subject)}
        return status, answer | {"access_token": self.token(subject, **claims)}


class Okta(IdentityProvider):
    """The organization's server, whose access tokens are for Okta's own API."""

    def _access(self, subject: str) -> Json:
        token = self.keys[-1].sign(self.claims(subject, aud=self.issuer), typ="application/okta-internal-at+jwt")
        return super()._access(subject) | {"access_token": token}


class Entra(IdentityProvider):
    """Under the default scopes the access token is Microsoft Graph's, with another issuer and an unpublished key."""

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self._graph_key = Key(self.folder)

    def _access(self, subject: str) -> Json:
        claims = self.claims(subject, iss=f"{self.issuer}/sts", aud="00000003-0000-0000-c000-000000000000")
        return super()._access(subject) | {"access_token": self._graph_key.sign(claims)}


class Google(IdentityProvider):
    """Access tokens are opaque, and the device's client has a secret too."""

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self.secrets["CLI_ID"] = SECRET

    def _access(self, subject: str) -> Json:
        return super()._access(subject) | {"access_token": "ya29.opaque"}


def recipe(heading: str) -> list[str]:
    """The options under that heading, but for the issuer and the secret's path."""
    section = (ROOT / "docs/operate/security/identity-providers.md").read_text().split(f"\n### {heading}\n")[1]
    options = dict(re.findall(r"(?m)^(oidc\.\w+): ([^#\n]+)", section.split("```")[1]))
    return [f"{name}={value.strip().strip('[]').replace(', ', ';')}" for name, value in options.items()
            if name not in ("oidc.issuer", "oidc.console_client_secret_file")]


class RecipesTest(CommandLineCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (cls.folder / "secret").write_text(SECRET)

    def setUp(self) -> None:
        """Each test starts a provider and a node of its own."""

    def follow_recipe(self, provider: IdentityProvider) -> None:
        self.provider = self.enterContext(provider)
        provider.secrets["CONSOLE_ID"], provider.groups["alice"] = SECRET, ["staff"]
        self.cluster = self.enterContext(ClosedCluster(nodes=1, settings=[
            "shards=1", "groups.partitions=1", "transactions.partitions=1", f"oidc.issuer={provider.issuer}",
            f"oidc.console_client_secret_file={self.folder / 'secret'}", *recipe(type(provider).__name__)]))
        super().setUp()

    def check_console(self) -> None:
        """The first token is short, so that a refresh must choose the same kind of token."""
        self.provider.lifetime = 6
        visitor = Visitor(Client(self.cluster.port("http"), tls=self.cluster.admin.ssl_context()), [])
        answer = visitor.sign_in()
        self.assertEqual(answer.status, 303, answer.text)
        self.provider.lifetime, asked, deadline = 300, self.provider.requests["/token"], time.monotonic() + 6.5
        while time.monotonic() < deadline:
            self.assertEqual(visitor.who(), "User:oidc:alice")
            time.sleep(0.5)
        self.assertEqual(self.provider.requests["/token"], asked + 1)

    def log_in(self, *options: object, code: int = 0) -> str:
        login = self.start("login", "--timeout", "1m", *options)
        self.assertEqual(line_of(login.stderr), "To log in, open")
        urllib.request.urlopen(line_of(login.stderr), timeout=60).close()
        return "".join(self.finish(login, code))

    def expire_token(self) -> None:
        (file,) = self.home.glob(".local/state/jangada/sessions/*.json")
        file.write_text(json.dumps(json.loads(file.read_text()) | {"obtained_ms": 1}))

    def check_login(self, *options: object) -> None:
        output = self.log_in(*options)
        self.assertIn("logged in as User:oidc:alice", output)
        self.assertNotIn("warning", output)
        for _ in range(2):
            self.expire_token()
            self.assertEqual(self.who(*options)["groups"], ["Group:oidc:staff"])

    def test_cognito(self) -> None:
        self.follow_recipe(Cognito(self.folder))
        self.assertEqual(self.who(*self.service("SERVICE_ID"))["groups"], ["Group:oidc:staff"])
        self.refused("client_id 'stranger' is not in oidc.audience", "whoami", *self.service("stranger"))
        visitor = Visitor(Client(self.cluster.port("http"), tls=self.cluster.admin.ssl_context()), [])
        visitor.sign_in()
        self.assertEqual(visitor.who(), "User:oidc:alice")

    def test_okta(self) -> None:
        self.follow_recipe(Okta(self.folder))
        self.check_console()
        self.check_login()

    def test_entra(self) -> None:
        self.follow_recipe(Entra(self.folder))
        self.check_console()
        self.check_login()
        self.assertRegex(self.log_in("--oidc-client-id", "stranger", code=5),
                         "access token is refused.*issuer.*so is the ID token.*audience is 'stranger'")

    def test_google(self) -> None:
        self.follow_recipe(Google(self.folder))
        visitor = Visitor(Client(self.cluster.port("http"), tls=self.cluster.admin.ssl_context()), [])
        visitor.sign_in()
        self.assertEqual(visitor.who(), "User:oidc:alice")
        self.refused("give --oidc-client-secret-file", "login")
        secret = ("--oidc-client-secret-file", self.folder / "secret")
        self.refused("needs --oidc-client-id, or `jangada login` first", "whoami", *secret, code=2)
        self.check_login(*secret)
        self.expire_token()
        self.refused("needs --oidc-client-secret-file in each command", "whoami")
        self.assertEqual(json.loads(self.jangada("logout", "-o", "json", *secret))["revoked"], True)
