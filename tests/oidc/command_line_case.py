"""A node that trusts a stand-in provider, and the command line with a home folder of its own."""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest
from typing import IO, Any

from tests.fixture.closed_cluster import ADMIN, TRANSITION, ClosedCluster
from tests.fixture.identity_provider import IdentityProvider
from tests.fixture.local_cluster import BIN, wait_until

SECRET = "s3cret &=:%+/"
LIFETIME = 6.0  # of short tokens, in seconds; a client may stall for half of it


def line_of(stream: IO[str] | None) -> str:
    assert stream is not None
    return stream.readline().strip()


class CommandLineCase(unittest.TestCase):
    """The node takes TLS and plaintext. The provider's group `staff` may do everything."""

    folder: pathlib.Path
    provider: IdentityProvider
    cluster: ClosedCluster
    settings: tuple[str, ...] = ()

    @classmethod
    def new_provider(cls) -> IdentityProvider:
        return IdentityProvider(cls.folder)

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.provider = cls.enterClassContext(cls.new_provider())
        settings = ["groups.partitions=1", "transactions.partitions=1", "shards=1", *cls.provider.settings(),
                    "oidc.cli_client_id=cli", f"security.super_users={ADMIN};Group:oidc:staff", TRANSITION[0],
                    *cls.settings]
        cls.cluster = cls.enterClassContext(ClosedCluster(cls.folder / "cluster", nodes=1, settings=settings))

    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.variables = {"HOME": str(self.home), "JANGADA_BOOTSTRAP": self.cluster.addresses(),
                          "JANGADA_TLS_CA": str(self.cluster.ca_file)}
        self.provider.lifetime, self.provider.is_away = 300, False

    def start(self, *words: object, program: str = "jangada") -> subprocess.Popen[str]:
        inherited = {key: value for key, value in os.environ.items() if not key.startswith(("JANGADA_", "XDG_"))}
        process = self.enterContext(subprocess.Popen(
            [BIN / program, *map(str, words)], env=inherited | self.variables, text=True, start_new_session=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def finish(self, process: subprocess.Popen[str], code: int = 0, data: str = "") -> tuple[str, str]:
        out, errors = process.communicate(data, timeout=60)
        self.assertEqual(process.returncode, code, errors)
        self.assertNotRegex(out + errors, f"eyJ|{re.escape(SECRET)}")
        return out, errors

    def jangada(self, *words: object) -> str:
        out, errors = self.finish(self.start(*words, "--timeout", "1m"))
        self.assertEqual(errors, "")
        return out

    def who(self, *words: object) -> dict[str, Any]:
        return dict(json.loads(self.jangada("whoami", "-o", "json", *words)))

    def refused(self, sentence: str, *words: object, code: int = 5, timeout: str = "10m") -> None:
        """The usual timeout is longer than ours, so a refusal that is retried fails the test."""
        _, errors = self.finish(self.start(*words, "--timeout", timeout), code)
        self.assertRegex(errors, rf"\Ajangada: .*{sentence}.*\n\Z")

    def service(self, name: str) -> list[str]:
        """The options of a new client of the provider, in the group `staff`."""
        self.provider.secrets[name], self.provider.groups[name] = SECRET, ["staff"]
        (self.home / name).write_text(SECRET + "\n")
        return ["--oidc-client-id", name, "--oidc-client-secret-file", str(self.home / name)]

    def refused_calls(self) -> float:
        counts = re.findall(r'(?m)^jangada_grpc_requests_total\{.*"UNAUTHENTICATED".* (\S+)$',
                            self.cluster.page(1, "/metrics"))
        return sum(map(float, counts))

    def await_token_requests(self, count: int) -> None:
        goal = self.provider.requests["/token"] + count
        wait_until(lambda: self.provider.requests["/token"] >= goal, 60, "requests for tokens", 0.05)
