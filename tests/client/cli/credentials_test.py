"""The command line, and the C++ library below it, at a closed node: where credentials come from, and each mistake."""

import json
import os
import pty
import select
import shutil
import subprocess
import termios
import time
import unittest

from tests.fixture.closed_cluster import ADMIN, ClosedCluster, Identity
from tests.fixture.local_cluster import BIN, Cluster, wait_until

SMALL = ["groups.partitions=1", "shards=1"]
# One of each way in which commands reach a node.
DIALERS = ["topic list", "status", "config list", "node undrain 1", "recover", "wait --caught-up",
           "produce events --value 1", "consume events"]


class CredentialsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            ClosedCluster(nodes=1, settings=[*SMALL, f"security.super_users={ADMIN};User:root"]))
        cls.cluster.run("topic", "create", "events")
        cls.root, cls.guest = cls.cluster.user("root"), cls.cluster.user("guest")
        cls.password = cls.root.password_file.read_text()
        cls.tls = ["--tls-ca", str(cls.cluster.ca_file)]

    def jangada(self, *words: object, **variables: object) -> subprocess.CompletedProcess[str]:
        """Its own timeout is longer than ours, so a refusal that is retried fails the test."""
        variables = {"BOOTSTRAP": self.cluster.addresses(), **variables}
        return subprocess.run([BIN / "jangada", "--timeout", "10m", *map(str, words)], stdin=subprocess.DEVNULL,
                              env={**os.environ, **{f"JANGADA_{key}": str(one) for key, one in variables.items()}},
                              capture_output=True, text=True, timeout=60, start_new_session=True, check=False)

    def who(self, *words: object, **variables: object) -> str:
        done = self.jangada("whoami", "-o", "json", *words, **variables)
        self.assertEqual(done.stderr, "")
        return str(json.loads(done.stdout)["principal"])

    def refused(self, sentence: str, *words: object, code: int = 5) -> str:
        done = self.jangada(*words)
        self.assertRegex(done.stderr, rf"\Ajangada: .*{sentence}.*\n\Z", words)
        self.assertEqual(done.returncode, code, words)
        return done.stderr

    def test_every_way_to_a_node_logs_in(self) -> None:
        for command in (*DIALERS, "bench produce events --records 5", "bench consume events"):
            done = self.jangada(*self.root.options(), *command.split())
            self.assertEqual(done.returncode, 0, f"{command}: {done.stderr}")

    def test_every_way_to_a_node_says_what_is_missing(self) -> None:
        for command in DIALERS:
            self.refused("requires TLS.*--tls-ca", *command.split())
            self.refused("requires authentication.*--user", *self.tls, *command.split())

    def test_a_failed_handshake_is_explained(self) -> None:
        other = ClosedCluster(self.cluster.folder / "other", nodes=1)  # only its certificates are used
        self.refused("'CN=node-1.*unknown authority", "--tls-ca", other.ca_file, "topic", "list")
        self.refused("not valid for 'elsewhere'", *self.tls, "--tls-server-name", "elsewhere", "status")
        self.refused("an authority that it trusts", *other.admin.options(), *self.tls, "whoami")
        with Cluster(nodes=1, settings=SMALL) as plain:
            self.refused("does not speak TLS", "-b", plain.addresses(), *self.root.options(), "whoami")
            self.assertEqual(self.who("-b", plain.addresses(), "--tls", "off", *self.tls), "User:ANONYMOUS")
            both = self.jangada("-b", f"{plain.addresses()},{self.cluster.addresses()}", *self.root.options(), "whoami")
            self.assertIn("User:root", both.stdout, "one bad node does not stop a client")

    def test_unusable_files_are_named(self) -> None:
        folder = self.cluster.certified("late").tls_dir
        self.refused("missing.crt", "--tls-ca", folder / "missing.crt", "whoami", code=2)
        self.refused("tls.key", "--tls-ca", folder / "tls.key", "whoami", code=2)
        self.refused("is not the key of", *self.cluster.admin.options(), "--tls-key", folder / "tls.key", "whoami",
                     code=2)
        (folder / "both.pem").write_text((folder / "tls.key").read_text() + (folder / "tls.crt").read_text())
        self.assertEqual(self.who(*self.tls, "--tls-cert", folder / "both.pem"), "User:CN=late")
        self.cluster.expire(folder)
        self.refused("tls.crt.*'CN=late' expired on", "--tls-dir", folder, "whoami")

    def test_passwords_come_from_files_as_editors_save_them(self) -> None:
        file = self.cluster.folder / "saved"
        words = [*self.tls, "--user", "root", "--password-file"]
        for encoding in ("utf-8", "utf-8-sig"):
            file.write_bytes(f"{self.password}\r\n".encode(encoding))
            self.assertEqual(self.who(*words, file), "User:root")
        for encoding in ("utf-16", "utf-16-le"):
            file.write_text(self.password, encoding)
            self.refused("is not UTF-8 text", *words, file, "whoami", code=2)
        for text in ("", f"{self.password}\nmore", "x" * 9000):
            file.write_text(text)
            self.refused("must be one line", *words, file, "whoami", code=2)
        self.assertNotIn(self.password, self.refused("cannot be read", *words, self.password, "whoami", code=2))
        self.refused("give --password-file", *words[:-1], "whoami", code=2)
        self.refused("password", *words, self.guest.password_file, "status")

    def test_a_prompt_does_not_echo_the_password(self) -> None:
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        process = self.enterContext(subprocess.Popen(
            ["setsid", "--ctty", *self.cluster.command(), "--user", "root", "whoami"], stdin=theirs, stdout=theirs))
        self.addCleanup(process.kill)

        def read_until(text: str) -> str:
            seen = ""
            while text not in seen:
                self.assertTrue(select.select([ours], [], [], 60)[0], seen)
                seen += os.read(ours, 1000).decode()
            return seen
        read_until("Password of root: ")
        wait_until(lambda: not termios.tcgetattr(theirs)[3] & termios.ECHO, 60, "the echo to be off")
        os.write(ours, f"{self.password}\n".encode())
        self.assertNotIn(self.password, read_until("User:root"))
        self.assertTrue(termios.tcgetattr(theirs)[3] & termios.ECHO)

    def test_options_come_before_variables_and_profiles(self) -> None:
        file = self.cluster.folder / "profile.yaml"
        file.write_text(json.dumps({"default": "p", "profiles": {"p": {
            "bootstrap": self.cluster.addresses(), "tls_ca": "certificates/ca.crt", "user": "root",
            "password_file": self.root.password_file.name}}}))
        profile = {"PROFILES": file, "BOOTSTRAP": ""}
        guest = {"USER": "guest", "PASSWORD_FILE": self.guest.password_file}
        self.assertEqual(self.who(**profile), "User:root")
        self.assertEqual(self.who(**profile, **guest), "User:guest")
        self.assertEqual(self.who("--profile", "p", **profile, **guest), "User:root")
        self.assertEqual(self.who(*self.root.options(), **guest, TLS="off"), "User:root")
        self.assertEqual(self.who(PROFILES=file, TLS_DIR=self.cluster.admin.tls_dir), ADMIN)
        self.assertIn("give --password-file", self.jangada("--user", "guest", "whoami", **profile).stderr)
        self.assertRegex(self.jangada("--user", "guest", "profile", "show", **profile).stdout, "user +guest")
        self.assertIn("events\n", self.jangada("__complete", "--", "consume", "", **profile).stdout)

    def test_a_missing_right_is_named_and_hidden_topics_are_not_suggested(self) -> None:
        guest = self.guest.options()
        self.refused("'describe' on topic 'events'.*jangada acl", *guest, "consume", "events")
        self.refused("'describe' on the cluster", *guest, "status")
        self.cluster.allow(self.guest, "--topic", "event", "--operation", "describe")
        self.assertNotIn("events", self.refused("no topic 'event'", *guest, "consume", "event", code=3))
        self.cluster.allow(self.guest, "--topic", "events", "--operation", "describe")
        self.assertIn("describe-configs", self.jangada(*guest, "topic", "describe", "events").stdout)
        self.refused("'read' on topic 'events'", *guest, "consume", "events", "--follow")
        self.refused("'write' on any topic", *guest, "produce", "events", "--value", "1")
        self.cluster.allow(self.guest, "--topic", "event", "--operation", "write")
        self.refused("'write' on topic 'events'", *guest, "produce", "events", "--value", "1")

    def follow(self, cluster: ClosedCluster, who: Identity, *words: str) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            ["timeout", "100", BIN / "jangada", "-b", cluster.addresses(), *who.options(), *words], text=True,
            bufsize=1, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.terminate)
        return process

    def test_running_clients_outlive_their_tokens_and_their_authority_but_not_their_user(self) -> None:
        cluster = self.enterContext(ClosedCluster(nodes=1, settings=[*SMALL, "security.token_lifetime_ms=1000"]))
        cluster.run("topic", "create", "events")
        alice = cluster.user("alice")
        cluster.allow(alice, "--topic", "events", "--operation", "all")
        writer = self.follow(cluster, alice, "produce", "events")
        reader = self.follow(cluster, alice, "consume", "events", "--from", "beginning", "--follow")

        def passes(line: str) -> None:
            writer.stdin.write(line)
            self.assertEqual(reader.stdout.readline(), line)
        passes("first\n")
        time.sleep(1.1)  # a token's lifetime
        passes("second\n")
        cluster.run("user", "set-password", "alice", "--new-password-file", str(alice.password_file),
                    "--iterations", "8192")  # new credentials for the same password
        passes("with void tokens\n")
        cluster.stop()
        shutil.copytree(self.cluster.certificates, cluster.certificates, dirs_exist_ok=True)
        cluster.start()
        passes("with another authority\n")
        cluster.run("user", "delete", "alice")
        for process in (writer, reader):
            self.assertRegex(process.communicate("refused\n", 60)[1], "password")
            self.assertEqual(process.returncode, 5)
