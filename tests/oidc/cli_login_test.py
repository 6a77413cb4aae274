"""`jangada login` and `logout`, and the commands that use the session."""

import json
import pathlib
import signal
import stat
import subprocess
import time
import urllib.request

from tests.fixture.closed_cluster import ADMIN
from tests.fixture.identity_provider import IdentityProvider
from tests.fixture.local_cluster import wait_until
from tests.oidc.command_line_case import LIFETIME, CommandLineCase, line_of


class Provider(IdentityProvider):
    """`changes` go into its answers, by path. `errors` are its next answers for tokens."""

    def reset(self):
        self.changes, self.errors, self.polled_at, self.person = {}, [], [], "alice"

    def answer(self, path, form, authorization):
        if path == "/token":
            self.polled_at.append(time.monotonic())
            if self.errors:
                return 400, {"error": self.errors.pop(0)}
        status, body = super().answer(path, form, authorization)
        return status, body | self.changes.get(path, {}) if status == 200 else body


class LoginTest(CommandLineCase):
    @classmethod
    def new_provider(cls):
        provider = Provider(cls.folder)
        provider.reset()
        provider.groups["alice"] = ["staff"]
        return provider

    def setUp(self) -> None:
        super().setUp()
        self.provider.reset()
        self.sessions = self.home / ".local/state/jangada/sessions"

    def approved(self, *words: str) -> subprocess.Popen[str]:
        login = self.start("login", *words)
        self.assertEqual(line_of(login.stderr), "To log in, open")
        urllib.request.urlopen(line_of(login.stderr), timeout=60).close()
        return login

    def log_in(self, *words: str):
        self.assertEqual(self.finish(self.approved(*words))[0], "logged in as User:oidc:alice\n")
        (file,) = self.sessions.glob("*.json")
        return file

    def age(self, file) -> None:
        """The stored token has expired."""
        file.write_text(json.dumps(json.loads(file.read_text()) | {"obtained_ms": 1}))

    def test_a_session_is_private_serves_its_own_cluster_only_and_ends_with_logout(self) -> None:
        file = self.log_in()
        self.assertEqual([stat.S_IMODE(path.stat().st_mode) for path in (self.sessions, file)], [0o700, 0o600])
        self.assertEqual(self.who()["groups"], ["Group:oidc:staff"])
        self.assertEqual(len(self.provider.polled_at), 1, "a young token is not refreshed")
        self.assertEqual(self.who(*self.cluster.admin.options())["principal"], ADMIN)
        another_address = f"127.0.0.1:0{self.cluster.port('grpc')}"  # of the same node
        for words in (["-b", another_address], ["-b", f"{self.cluster.addresses()},{another_address}"],
                      ["--tls", "off"], ["--tls-server-name", "127.0.0.1"]):
            self.refused("requires authentication", "whoami", *words)
        refresh_token = json.loads(file.read_text())["refresh_token"]
        self.assertEqual(json.loads(self.jangada("logout", "-o", "json")), {"logged_out": True, "revoked": True})
        self.assertNotIn(refresh_token, self.provider.refresh_tokens)
        self.refused("requires authentication", "whoami")
        self.assertIn("no session", self.jangada("logout"))

    def test_commands_share_a_refresh_and_say_when_the_session_has_ended(self) -> None:
        file = self.log_in()
        self.age(file)
        for command in [self.start("whoami", "--timeout", "1m") for _ in range(5)]:
            self.assertIn("alice", self.finish(command)[0])
        self.assertEqual(len(self.provider.polled_at), 2)
        self.age(file)
        self.provider.refresh_tokens.clear()
        self.refused("session has ended.*run `jangada login`", "whoami")
        file.write_text(file.read_text()[:100])
        self.refused("is damaged; run `jangada login`", "whoami", code=2)
        self.log_in()
        self.provider.is_away = True
        self.assertIn("has not revoked", self.finish(self.start("logout"))[1])
        self.assertFalse(file.exists())

    def test_a_long_command_refreshes_the_session(self) -> None:
        self.cluster.run("topic", "create", "long")
        self.provider.lifetime = LIFETIME
        self.log_in()
        consumer = self.start("consume", "long", "--group", "long", "--count", "1", "--timeout", "1m")
        self.await_token_requests(3)  # the token of the login has expired
        self.jangada("produce", "long", "--value", "late")
        self.assertEqual(self.finish(consumer)[0], "late\n")

    def test_the_id_token_replaces_an_opaque_access_token(self) -> None:
        self.provider.changes["/token"] = {"access_token": "opaque"}
        self.assertIn("audience", self.finish(self.approved(), code=5)[1])
        self.assertEqual(list(self.sessions.glob("*.json")), [])
        self.age(self.log_in("--oidc-client-id", "jangada"))  # the audience of its ID tokens
        self.assertEqual(self.who()["principal"], "User:oidc:alice")

    def test_it_polls_more_slowly_when_it_is_told_to(self) -> None:
        self.provider.errors = ["slow_down"]
        self.log_in()
        first, second = self.provider.polled_at
        self.assertGreater(second - first, 5.9)

    def test_a_login_that_is_refused_expires_or_is_interrupted_stores_nothing(self) -> None:
        self.provider.person = None
        self.assertIn("access_denied", self.finish(self.approved(), code=5)[1])
        self.provider.changes["/device"] = {"expires_in": "1", "user_code": "\x1b[2J\nA"}
        errors = self.finish(self.start("login"), code=4)[1]
        self.assertRegex(errors, r"code \\u001b\[2J\\nA\njangada: the code has expired")
        self.provider.changes["/device"] = {"interval": 300}
        login = self.start("login")
        line_of(login.stderr)
        state = pathlib.Path(f"/proc/{login.pid}/stat")
        wait_until(lambda: ") S " in state.read_text(), 90, "the login to sleep")
        login.send_signal(signal.SIGINT)
        self.finish(login, code=130)
        self.assertEqual(list(self.sessions.glob("*.json")), [])
