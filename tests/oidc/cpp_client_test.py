"""The C++ library and the command line with a service's tokens: renewal, outages, and each mistake."""

import json
import socket
import subprocess
import time

from tests.fixture.identity_provider import IdentityProvider
from tests.fixture.local_cluster import wait_until
from tests.oidc.command_line_case import LIFETIME, SECRET, CommandLineCase, line_of


def feed(process: subprocess.Popen[str], line: str) -> None:
    assert process.stdin is not None
    process.stdin.write(line + "\n")
    process.stdin.flush()


class CppClientTest(CommandLineCase):
    def idle_program(self, name: str) -> subprocess.Popen[str]:
        """It holds a job, a partition and a transaction, and has short tokens."""
        self.service(name)
        for topic in (name, f"{name}-t"):
            self.cluster.run("topic", "create", topic, "--partitions", "1")
        self.provider.lifetime = LIFETIME
        program = self.start(self.cluster.address(1), self.provider.issuer, name, SECRET, program="idle_program")
        self.step(program, 0)
        return program

    def step(self, program: subprocess.Popen[str], number: int) -> None:
        feed(program, str(number))
        said = line_of(program.stdout) or self.finish(program)
        self.assertEqual(said, f"polled=1@{number} rebalances=1 job={number} deliveries=1")

    def epoch(self, group: str) -> int:
        return int(json.loads(self.cluster.run("group", "describe", group, "-o", "json"))["epoch"])

    def test_idle_streams_outlast_expiries(self) -> None:
        before = self.refused_calls()
        program = self.idle_program("idle")
        epoch = self.epoch("idle")
        self.await_token_requests(3)  # the first token has expired half a lifetime ago
        self.step(program, 1)
        self.assertEqual((self.epoch("idle"), self.refused_calls()), (epoch, before))
        self.assertEqual(self.finish(program), ("", ""))
        self.assertEqual(self.cluster.run("consume", "idle-t"), "0\n1\n")

    def test_streams_that_end_with_other_groups_or_an_outage_begin_again(self) -> None:
        program = self.idle_program("ended")
        epoch, before = self.epoch("ended"), self.refused_calls()
        self.provider.groups["ended"] = ["staff", "new"]
        wait_until(lambda: self.refused_calls() > before, 60, "a stream to end", 0.2)
        self.await_token_requests(1)  # by when the others have ended too
        self.step(program, 1)
        self.provider.is_away = True
        before, asked = self.refused_calls(), self.provider.requests.total()
        ended = time.monotonic() + LIFETIME + 1.5  # a node looks at idle streams each second
        wait_until(lambda: time.monotonic() > ended and self.refused_calls() > before, 60, "the streams to end", 0.2)
        self.assertLess(self.provider.requests.total() - asked, 20)
        self.provider.is_away = False
        self.step(program, 2)
        self.assertEqual(self.epoch("ended"), epoch)
        self.assertIn("cannot be renewed", self.finish(program)[1])
        self.assertEqual(self.cluster.run("consume", "ended-t"), "0\n1\n2\n")

    def test_a_token_file_is_read_again(self) -> None:
        file, before = self.home / "token", self.refused_calls()
        self.cluster.run("topic", "create", "filed", "--partitions", "1")
        expiry = time.time() + LIFETIME
        file.write_text(self.provider.token("pod", groups=["staff"], exp=expiry))
        producer = self.start("produce", "filed", "--print-offsets", "--token-file", file)
        feed(producer, "first")
        self.assertEqual(line_of(producer.stdout), "0 0 1")
        file.write_text(self.provider.token("pod", groups=["staff"]) + "\r\n", encoding="utf-8-sig")
        wait_until(lambda: time.time() > expiry + 1, 60, "the first token to expire", 0.1)
        self.assertEqual(self.finish(producer, data="second\n"), ("0 1 2\n", ""))
        self.assertEqual(self.refused_calls(), before)

    def test_the_file_of_a_secret_is_read_again(self) -> None:
        self.cluster.run("topic", "create", "rotated", "--partitions", "1")
        self.provider.lifetime = LIFETIME
        service = self.service("rotating")
        producer = self.start("produce", "rotated", "--print-offsets", *service)
        feed(producer, "first")
        self.assertEqual(line_of(producer.stdout), "0 0 1")
        (self.home / "rotating").write_text("the next one")
        self.provider.secrets["rotating"] = "the next one"
        expiry = time.time() + LIFETIME
        wait_until(lambda: time.time() > expiry, 60, "the old secret's last token to expire", 0.1)
        self.assertEqual(self.finish(producer, data="second\n")[0], "0 1 2\n")

    def test_settings_come_from_options_variables_and_profiles(self) -> None:
        service = self.service("billing")
        who = self.who(*service)  # the node names the issuer
        self.assertEqual((who["principal"], who["groups"]), ("User:oidc:billing", ["Group:oidc:staff"]))
        self.assertTrue(200_000 < who["expires_in_ms"] <= 300_000)
        self.assertRegex(self.jangada("whoami", *service), r"by token, which expires in \dm.*\nGroup:oidc:staff\n")
        self.assertIsNone(self.who(*self.cluster.admin.options())["expires_in_ms"])
        (self.home / "token").write_text(self.provider.token("pod"))
        (self.home / "profile.yaml").write_text(json.dumps({"default": "p", "profiles": {"p": {
            "bootstrap": self.cluster.addresses(), "oidc_token_url": f"{self.provider.issuer}/token",
            "oidc_client_id": "billing", "oidc_client_secret_file": "billing"}}}))
        self.variables |= {"JANGADA_BOOTSTRAP": "", "JANGADA_PROFILES": str(self.home / "profile.yaml")}
        self.assertEqual(self.who()["principal"], "User:oidc:billing")
        self.refused("needs --oidc-client-secret-file", "whoami", "--oidc-client-id", "another", code=2)
        self.variables["JANGADA_TOKEN_FILE"] = str(self.home / "token")
        self.assertEqual(self.who()["principal"], "User:oidc:pod")
        self.assertEqual(self.who("--profile", "p")["principal"], "User:oidc:billing")

    def test_mistakes_get_one_quick_sentence(self) -> None:
        service, file = self.service("wrong"), self.home / "token"
        self.cluster.run("topic", "create", "events")
        self.provider.secrets["wrong"] = "another"
        file.write_text(self.provider.token("pod", aud="elsewhere"))
        for command in ("status", "produce events --value 1", "consume events --group g", "consume events --queue q"):
            self.refused("invalid_client", *service, *command.split())
            self.refused("audience", "--token-file", file, *command.split())
        self.refused("only one of", *service, "--token-file", file, "whoami", code=2)
        self.refused("token file cannot be read", "--token-file", file.read_text(), "whoami", code=2)
        self.refused("secret file cannot be read", *service[:3], SECRET, "whoami", code=2)
        self.refused("calls itself", *service, "--oidc-issuer", f"{self.provider.issuer}/", "whoami")
        not_loopback = f"0.0.0.0:{self.cluster.port('grpc')}"  # and yet this node
        for words in (service, ["--token-file", str(file)]):
            self.refused("only over TLS or to loopback", "-b", not_loopback, "--tls", "off", *words, "whoami", code=2)
        self.provider.is_away = True
        self.refused("gets no token.*503", *service, "whoami", code=4, timeout="2s")

    def test_a_provider_with_its_own_authority(self) -> None:
        with IdentityProvider(self.folder, self.cluster.tls_dir(1)) as other:
            other.secrets["tls"] = SECRET
            words = ["whoami", *self.service("tls"), "--oidc-issuer", other.issuer]
            self.refused("certificate", *words, code=4, timeout="2s")
            self.refused("issuer", *words, "--oidc-ca", self.cluster.ca_file)  # by the node
            self.assertEqual(other.requests["/token"], 2)

    def test_a_command_does_not_wait_for_a_hung_provider(self) -> None:
        began = time.monotonic()
        self.finish(self.start("whoami", *self.service("prompt")), 0)
        usual = time.monotonic() - began
        with socket.create_server(("127.0.0.1", 0)) as hung:
            issuer, began = f"http://127.0.0.1:{hung.getsockname()[1]}", time.monotonic()
            self.refused("no token in time", "whoami", *self.service("hung"), "--oidc-issuer", issuer, code=4,
                         timeout="300ms")
            self.assertLess(time.monotonic() - began, max(9, 20 * usual), "a request to the provider takes 10 s")

    def test_acls_name_groups_and_names_with_colons(self) -> None:
        self.cluster.run("topic", "create", "payments")
        (self.home / "token").write_text(self.provider.token("bob", groups=["pay"]))
        produce = ["produce", "payments", "--value", "1", "--token-file", self.home / "token"]
        self.cluster.run("acl", "allow", "Group:oidc:pay", "--producer", "--topic", "payments")
        self.jangada(*produce)
        self.cluster.run("acl", "deny", "oidc:bob", "--operation", "write", "--topic", "payments")
        self.refused("User:oidc:bob", *produce)
        self.assertIn("deny", self.cluster.run("acl", "list", "User:oidc:bob"))
        self.assertIn("deleted 4 ACLs", self.cluster.run("acl", "delete", "oidc:bob", "Group:oidc:pay"))
        ran = self.cluster.run_as(self.cluster.admin, "acl", "allow", "group:pay", "--producer", "--topic", "t")
        self.assertEqual(ran.returncode, 2)
        self.assertIn("Group:oidc:", ran.stderr)
