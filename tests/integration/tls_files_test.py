"""Certificate files: what `jangada cert` makes, what a node refuses, and how it takes new ones while it runs."""

import functools
import pathlib
import shutil
import ssl
import textwrap

from tests.integration.tls_case import PATIENCE, TLS_PORTS, TlsCase, openssl, wait_until


class FilesTest(TlsCase):
    def setUp(self) -> None:
        self.prepare()

    def contents(self, pattern: str = "*.*") -> dict[pathlib.Path, bytes]:
        return {file: file.read_bytes() for file in self.certs.rglob(pattern) if file.is_file()}

    def await_served(self, certificate: str, context: ssl.SSLContext) -> None:
        def served(port: str) -> bool:
            with self.secure(port, context) as connection:
                return connection.getpeercert(binary_form=True) == ssl.PEM_cert_to_DER_cert(certificate)
        for port in TLS_PORTS:
            wait_until(functools.partial(served, port), PATIENCE, f"the {port} port to show the certificate")

    def test_certificates_pass_strict_checks_and_keys_are_private(self) -> None:
        self.cluster.cert("create", "--node", "log.test, [2001:db8::1]")
        keys = self.contents("*.key")
        self.cluster.cert("renew", "--days", "100000")
        self.assertEqual(self.contents("*.key"), keys)
        certificate = self.certs / "node-log.test" / "tls.crt"
        openssl("verify", "-x509_strict", "-purpose", "sslserver", "-verify_hostname", "log.test", "-verify_ip",
                "2001:db8::1", "-CAfile", self.cluster.ca_file, certificate)
        self.assertEqual(openssl("x509", "-noout", "-enddate", "-in", certificate),
                         openssl("x509", "-noout", "-enddate", "-in", self.cluster.ca_file))
        self.assertIn(certificate.read_text(), certificate.with_name("keystore.pem").read_text())
        for file, content in (keys | self.contents("*.pem")).items():
            self.assertEqual((file.stat().st_mode & 0o777, b"BEGIN PRIVATE KEY" in content), (0o600, True))

    def test_a_mistake_changes_no_file(self) -> None:
        def refused(sentence: str, command: str, *words: str) -> None:
            before = self.contents()
            self.assertRaisesRegex(RuntimeError, sentence, self.cluster.run, "cert", command, str(self.certs), *words)
            self.assertEqual(self.contents(), before)
        refused("node-1 exists", "create", "--client", "new", "--node", "1=log.test")
        for host in ("log.test:9092", "0.0.0.0", "a b", "2=", "10.0.0"):
            refused("is not a host", "create", "--node", host)
        refused("cannot name a certificate", "create", "--client", "../up")
        refused("has no directory 'node-9'", "renew", "admin", "node-9")
        (self.other_authority() / "admin").rename(self.certs / "foreign")
        refused("comes from another authority", "renew")
        (self.certs / "ca.key").unlink()
        refused("cannot read .*ca.key", "create", "--client", "new")

    def test_a_node_does_not_start_with_unusable_files(self) -> None:
        der, locked, half = (self.cluster.folder / name for name in ("der", "locked", "half"))
        openssl("x509", "-in", self.own / "tls.crt", "-outform", "DER", "-out", der)
        openssl("pkey", "-in", self.own / "tls.key", "-aes128", "-passout", "pass:secret", "-out", locked)
        half.write_text((self.cluster.ca_file.read_text() * 2)[:-100])
        authority = self.cluster.ca_file.read_text()
        (indented := self.cluster.folder / "second").write_text(authority + textwrap.indent(authority, "  "))
        (wide := self.cluster.folder / "wide").write_text(authority, "utf-16")
        (joined := self.cluster.folder / "joined").write_text(f"{authority}\n\ufeff{authority}", "utf-8")
        subject = "/OU=jangada-nodes/CN=x"
        for key, path, sentence in (
                ("dir", self.issue("old", subject, days=-1), "the certificate 'CN=x,OU=jangada-nodes' expired on"),
                ("dir", self.issue("server", subject, "extendedKeyUsage=serverAuth"), "wrong key usage"),
                ("dir", self.issue("bare", "/"), "has an empty subject"),
                ("dir", self.certs / "admin", "is not a node's"), ("dir", self.certs, "No such file"),
                ("ca_file", self.other_authority() / "ca.crt", "which is not trusted"),
                ("ca_file", half, "is cut off"), ("ca_file", indented, "indented, or"), ("ca_file", wide, "UTF-16"),
                ("ca_file", joined, "byte order mark"), ("certificate_file", der, "is not PEM text"),
                ("key_file", locked, "needs a passphrase"), ("key_file", self.own / "tls.crt", "holds no private key")):
            self.cluster.start(settings=[f"tls.{key}={path}"], wait=False)
            self.assertEqual(self.cluster.members[1].wait(PATIENCE), 1)
            for words in (sentence, str(path)):
                self.assertIn(words, self.cluster.members[1].last_lines())

    def test_files_are_read_as_people_save_them(self) -> None:
        context = self.client(self.own)
        key = openssl("pkey", "-in", self.own / "tls.key", "-traditional").decode()
        retired = textwrap.indent((self.own / "tls.crt").read_text(), "# ")
        both = retired + "Bag Attributes\n" + key + (self.own / "tls.crt").read_text()
        (self.own / "tls.crt").write_text(both, "utf-8-sig", newline="\r\n")
        (self.own / "tls.key").write_text(key, "utf-8-sig", newline="\r\n")
        self.start()
        self.assertEqual(self.admitted(context), TLS_PORTS)

    def test_an_intermediate_that_expires_is_named_with_the_file_that_holds_it(self) -> None:
        middle = self.issue("middle", "/CN=middle", "basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign", days=3)
        node = self.issue("node", "/OU=jangada-nodes/CN=x", issuer=middle)
        self.start(f"tls.dir={node}")
        self.await_log("'CN=middle' expires on")
        self.assertIn(f"renew it file={node / 'tls.crt'}", self.log())

    def test_a_chain_may_come_in_any_order(self) -> None:
        middle = self.issue("middle", "/CN=middle", "basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign")
        node = self.issue("node", "/OU=jangada-nodes/CN=x", issuer=middle)
        intermediate = (middle / "tls.crt").read_text()
        (node / "tls.crt").write_text(intermediate + (node / "tls.crt").read_text().replace(intermediate, ""))
        self.start(f"tls.dir={node}")
        self.assertEqual(self.admitted(self.client(self.own)), TLS_PORTS)

    def test_a_new_pair_is_used_once_it_is_complete(self) -> None:
        self.start()
        context, old = self.client(self.own), (self.own / "tls.crt").read_text()
        kept = self.enterContext(self.secure("http", context))
        new = self.issue("new", "/OU=jangada-nodes/CN=new", days=5)
        shutil.copy(new / "tls.crt", self.own)
        self.await_log("does not belong to the key")
        self.await_served(old, context)
        self.assertEqual(self.cluster.metric("jangada_tls_files_refused"), 1)
        shutil.copy(new / "tls.key", self.own)
        self.await_log("error the certificate 'CN=new,OU=jangada-nodes' expires on")
        self.await_served((new / "tls.crt").read_text(), context)
        self.assertEqual([round(self.cluster.metric(f"jangada_tls_{name}"))
                          for name in ("certificate_days_left", "files_refused", "reloads_total")], [5, 0, 1])
        self.assertTrue(self.answers("http", kept))

    def test_an_authority_is_replaced(self) -> None:
        self.start("tls.http_client_certificates=required")
        other = self.other_authority() / "node-1"
        self.cluster.ca_file.write_text(self.cluster.ca_file.read_text() + (other / "ca.crt").read_text())
        old, new = self.client(self.own), self.client(other)
        self.assertEqual(self.admitted(new), ())
        shutil.copy(self.cluster.ca_file, self.own)
        self.await_log("authorities=2")
        self.assertEqual((self.admitted(old), self.admitted(new)), (TLS_PORTS, TLS_PORTS))
        self.own.rename(self.certs / "former")
        self.own.symlink_to(other)
        self.await_served((other / "tls.crt").read_text(), new)
        self.assertEqual((self.admitted(old), self.admitted(new)), ((), TLS_PORTS))
