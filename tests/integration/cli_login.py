"""What `jangada login` and `logout` print. Part of cli_test.py; tests/oidc/cli_login_test.py has their behaviour."""

import tempfile

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.identity_provider import IdentityProvider
from tests.integration.cli_harness import PRINTED, Cli, CliTest


class ApprovingProvider(IdentityProvider):
    """The person approves each device at once."""

    def answer(self, path, form, authorization):
        status, body = super().answer(path, form, authorization)
        if path == "/device":
            super().answer("/verify", {"user_code": body["user_code"]}, "")
        return status, body


class LoginCommandsTest(CliTest):
    def test_login_and_logout(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        provider = self.enterContext(ApprovingProvider(folder))
        provider.groups["alice"] = ["payments"]
        settings = ["groups.partitions=1", "shards=1", "oidc.cli_client_id=cli", *provider.settings()]
        cluster = self.enterContext(ClosedCluster(nodes=1, settings=settings))
        self.cli = Cli(cluster.addresses())
        self.cli.environment["JANGADA_TLS_CA"] = str(cluster.ca_file)
        self.assertEqual(self.cli.run("login").out, "logged in as User:oidc:alice\n")  # stderr has the instructions
        PRINTED["table"].add("login")
        self.assertEqual(self.json("login")[0]["groups"], ["Group:oidc:payments"])
        self.assertEqual(self.both("logout"), ("logged out\n", {"logged_out": False, "revoked": False}))
