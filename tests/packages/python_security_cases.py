"""The installed Python client at a closed node."""

import os
import textwrap
import time
import unittest
import unittest.mock
from typing import Any

from jangada import Client, Consumer, JangadaError

from tests.packages.support import ADMIN, ClosedCluster, Cluster, wait_until

SMALL = ["groups.partitions=1", "shards=1"]
WAIT = 60


class SecurityTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            ClosedCluster(nodes=1, settings=[*SMALL, "security.token_lifetime_ms=1000"]))
        cls.alice = cls.cluster.user("alice")
        cls.cluster.allow(cls.alice, "--topic", "hers", "--operation", "all")
        cls.login = {"tls_ca": cls.cluster.ca_file, "user": "alice", "password_file": cls.alice.password_file}

    def client(self, bootstrap: str = "", **options: Any) -> Client:
        """A refusal that is retried outlasts the test."""
        return self.enterContext(Client(bootstrap or self.cluster.addresses(), timeout=3600, **options))

    def refused(self, sentence: str, **options: Any) -> None:
        with self.assertRaisesRegex(JangadaError, sentence) as caught:
            self.client(**options).create_topic("his")
        error = caught.exception
        self.assertEqual((error.code, error.retriable, error.maybe_done), ("PERMISSION_DENIED", False, False))

    def test_tokens_are_renewed_when_they_expire_or_become_void(self) -> None:
        client = self.client(**self.login)
        client.create_topic("hers")
        client.produce("hers", "first")
        records = client.consume("hers", follow=True)
        self.assertEqual(next(records).value, b"first")
        time.sleep(1.1)  # a token's lifetime
        client.produce("hers", "second")
        self.cluster.run("user", "set-password", "alice", "--new-password-file", str(self.alice.password_file),
                         "--iterations", "8192")  # new credentials void the tokens
        client.produce("hers", "third")
        self.assertEqual([next(records).value, next(records).value], [b"second", b"third"])
        self.assertRaisesRegex(JangadaError, "group 'readers'", Consumer(client, "readers", "hers").poll, 60)
        self.cluster.allow(self.alice, "--group", "readers", "--operation", "read")
        self.assertEqual(Consumer(client, "readers", "hers").poll(60)[0].value, b"first")

    def test_a_topic_that_may_not_be_read_stops_no_other(self) -> None:
        bob = self.cluster.user("bob")
        self.cluster.allow(bob, "--consumer", "--topic", "open", "--group", "readers")
        self.cluster.allow(bob, "--topic", "closed", "--operation", "describe")
        for topic in ("open", "closed"):
            self.cluster.run("produce", topic, "--create", "--value", topic)
        client = self.client(tls_ca=self.cluster.ca_file, user="bob", password_file=bob.password_file)
        seen: set[object] = set()

        def has_both(consumer: Consumer) -> bool:
            try:
                seen.update(record.value for record in consumer.poll(0.1))
            except JangadaError as error:
                seen.add((error.code, error.topic))
            return seen == {b"open", ("PERMISSION_DENIED", "closed")}

        with Consumer(client, "readers", ["closed", "open"], incremental=True) as consumer:
            wait_until(lambda: has_both(consumer), WAIT, "a record and an error")

    def test_arguments_come_before_variables(self) -> None:
        with unittest.mock.patch.dict(os.environ, JANGADA_TLS_DIR=str(self.cluster.admin.tls_dir)):
            self.assertEqual(self.client().whoami(), ADMIN)
            self.assertEqual(self.client(user="alice", password=self.alice.password_file.read_text()).whoami(),
                             "User:alice")

    def test_files_with_a_byte_order_mark_mean_the_same(self) -> None:
        (folder := self.cluster.folder / "windows").mkdir()
        for file in (self.alice.password_file, *self.cluster.admin.tls_dir.iterdir()):
            (folder / file.name).write_text(file.read_text(), "utf-8-sig", newline="\r\n")
        self.assertEqual(self.client(tls_dir=folder).whoami(), ADMIN)
        login = {"tls_ca": folder / "ca.crt", "user": "alice", "password_file": folder / self.alice.password_file.name}
        self.assertEqual(self.client(**login).whoami(), "User:alice")
        for encoding in ("utf-16", "utf-16-le"):
            (folder / self.alice.password_file.name).write_text(self.alice.password_file.read_text(), encoding)
            self.assertRaisesRegex(ValueError, "UTF-8", self.client, **login)

    def test_no_block_of_a_pem_file_is_skipped_unless_it_is_commented_out(self) -> None:
        files = {file.name: file.read_text() for file in self.cluster.admin.tls_dir.iterdir()}
        (folder := self.cluster.folder / "joined").mkdir()
        (both := folder / "both.pem").write_text(
            textwrap.indent(files["ca.crt"], "# ") + files["tls.key"] + files["tls.crt"])
        self.assertEqual(self.client(tls_ca=self.cluster.ca_file, tls_cert=both).whoami(), ADMIN)
        for second in (textwrap.indent(files["ca.crt"], "  "), files["ca.crt"].replace("\n", " ")):
            (ca := folder / "ca.crt").write_text(files["ca.crt"] + second)
            self.assertRaisesRegex(ValueError, "ca.crt: a PEM block is indented or", self.client, tls_ca=ca)
        ca.write_text(files["ca.crt"], "utf-16")
        self.assertRaisesRegex(ValueError, "save UTF-16 as UTF-8", self.client, tls_ca=ca)
        (retired := self.cluster.folder / "retired.crt").write_text("# " + files["ca.crt"])
        self.assertRaisesRegex(ValueError, "tls_ca must name", self.client, tls_ca=retired)
        (cut := self.cluster.folder / "cut.crt").write_text(files["ca.crt"] + files["ca.crt"][:100])
        self.assertRaisesRegex(ValueError, "tls_ca must name", self.client, tls_ca=cut)

    def test_each_refusal_says_what_to_do(self) -> None:
        ca = self.cluster.ca_file
        other = ClosedCluster(self.cluster.folder / "other", nodes=1)  # only its certificates are used
        self.refused("requires TLS")
        self.refused("unknown authority", **{**self.login, "tls_ca": other.ca_file})
        self.refused("not valid for 'elsewhere'", tls_ca=ca, tls_server_name="elsewhere")
        self.refused("an authority that it trusts", tls_ca=ca, tls_dir=other.admin.tls_dir)
        self.refused("requires authentication", tls_ca=ca)
        self.refused("password", tls_ca=ca, user="alice", password="wrong")
        self.refused("'create' on topic 'his'", **self.login)
        other.expire(other.admin.tls_dir)
        self.refused("tls.crt has expired", tls_dir=other.admin.tls_dir)
        with Cluster(nodes=1, settings=SMALL) as plain:
            self.refused("does not speak TLS", bootstrap=plain.addresses(), **self.login)
            both = f"{plain.addresses()},{self.cluster.addresses()}"
            self.assertEqual(self.client(both, **self.login).whoami(), "User:alice")

    def test_unusable_arguments_are_refused_at_once(self) -> None:
        key = self.cluster.admin.tls_dir / "tls.key"
        for options in ({"user": "alice"}, {"password": "x"}, {"tls_ca": key}, {"tls_key": key}, {"tls_dir": "missing"},
                        {"tls_cert": self.cluster.ca_file, "tls_key": key}, {"user": "a", "password_file": "missing"}):
            self.assertRaises(ValueError, self.client, **options)
