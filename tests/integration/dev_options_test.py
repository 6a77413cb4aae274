"""`jangada dev` with options: fixed ports, users, retention, and what it says of options that it cannot use."""

import json
import os
import socket
import ssl
import subprocess
import tempfile
import unittest

from tests.fixture.dev_run import DevRun
from tests.fixture.local_cluster import BIN, PORTS, free_offset

PATIENCE = 300  # seconds; only a failure takes so long


def dev(*words: str, **variables: str) -> tuple[int, str]:
    with DevRun(*words, variables=variables) as run:
        return run.process.wait(PATIENCE), run.output()


class OptionsTest(unittest.TestCase):
    def test_each_node_takes_the_next_port_also_behind_the_relay_and_in_the_next_run(self) -> None:
        offset = free_offset(4)
        kafka, grpc = PORTS["kafka"] + offset + 1, PORTS["grpc"] + offset + 1
        second = f"SECOND=PLAINTEXT://127.0.0.1:{kafka + 2}/localhost:{kafka + 2}"
        for faults in ([], ["--faults", "cut", "--calm", "1h"]):
            with DevRun("--nodes", "2", "--kafka-port", str(kafka), "--grpc-port", str(grpc), *faults,
                        "--set", f"kafka.advertised=localhost:{kafka}", "--set", f"kafka.listeners={second}") as run:
                self.assertEqual(run.addresses()["kafka"], f"127.0.0.1:{kafka},127.0.0.1:{kafka + 1}")
                self.assertEqual(run.addresses()["grpc"], f"127.0.0.1:{grpc},127.0.0.1:{grpc + 1}")
                for first in (kafka, kafka + 2):
                    listed = subprocess.check_output(["kcat", "-L", "-J", "-m", "120", "-b", f"127.0.0.1:{first}"])
                    self.assertEqual(sorted(one["name"] for one in json.loads(listed)["brokers"]),
                                     [f"localhost:{first}", f"localhost:{first + 1}"])
                self.enterContext(socket.create_connection(("127.0.0.1", kafka)))  # it lingers into the next run

    def test_a_port_that_is_taken_is_named_and_the_command_does_not_run(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as other:
            port = other.getsockname()[1]
            code, printed = dev("--grpc-port", str(port), "--", "echo", "it ran")
        self.assertEqual(code, 1)
        self.assertIn(f"cannot open port {port}", printed)
        self.assertNotIn("it ran", printed)

    def test_wrong_options_get_the_servers_hints(self) -> None:
        for words, hints in {
                "--set num.partitions=3 --set log.retention.ms=-1 --set security.authentication=on":
                    ["the option is kafka.default_partitions", "the option is topics.default_retention_ms"],
                "--set topics.default_retention_ms=-2": ["-1 or more"],
                "--set security.acls=true": ["needs `security.authentication: true`"],
                "--set security.authentication=true": ["security.acls: must be set"],
                "--set shards": ["key=value"],
                "--nodes 2 --kafka-port 65535": ["above 65535"],
                "--nodes 2 --kafka-port 20001 --grpc-port 20000": ["overlap"]}.items():
            code, printed = dev(*words.split(), "--", "true")
            self.assertEqual(code, 2, printed)
            self.assertEqual([hint for hint in hints if hint not in printed], [], printed)
            self.assertNotIn("tls.dir", printed)

    def test_what_is_ignored_is_named(self) -> None:
        code, printed = dev("--timeout", "5", "-b", "127.0.0.1:1", "--set", "kafka.listen=127.0.0.1:1", "--",
                            "true", "--profile", JANGADA_SET_SHARDS="secret")
        self.assertEqual(code, 0, printed)
        self.assertEqual([line.removeprefix("jangada dev: warning: ") for line in printed.splitlines()[:-1]],
                         ["--timeout is ignored", "--bootstrap is ignored",
                          "--set kafka.listen is ignored; use --kafka-port",
                          "JANGADA_SET_SHARDS is ignored; use --set"])

    def test_an_advertised_address_without_a_fixed_port_is_named(self) -> None:
        port = str(PORTS["kafka"] + free_offset(1) + 1)
        words = ["--set", f"kafka.advertised=localhost:{port}", "--", "true"]
        self.assertRegex(dev(*words)[1], "warning: kafka.advertised .*; add --kafka-port")
        self.assertNotIn("warning", dev("--kafka-port", port, *words)[1])

    def test_a_full_disk_is_named_before_the_command_starts(self) -> None:
        printed = dev("--set", "storage.min_free_bytes=1000TiB", "--", "echo", "it ran")[1]
        self.assertRegex(printed, r"(?s)warning: the disk of \S+ has only \S+ \w+ free, .*it ran")

    def test_topics_keep_old_records_unless_the_option_says_otherwise(self) -> None:
        for words, configs in [([], {"retention.ms": "-1"}), (["--set", "topics.default_retention_ms="], {})]:
            with DevRun(*words) as run:
                run.cli("topic", "create", "clicks")
                self.assertEqual(json.loads(run.cli("topic", "describe", "clicks", "-o", "json"))["configs"], configs)


class UsersTest(unittest.TestCase):
    def test_the_command_is_an_administrator_beside_other_super_users_and_faults_go_on(self) -> None:
        script = "jangada acl allow alice --producer --topic orders --timeout 2m && echo allowed && exec sleep 600"
        with DevRun("--nodes", "2", "--faults", "kill", "--calm", "1s", "--set", "security.authentication=yes",
                    "--set", "security.acls=true", "--set", "security.super_users=User:root",
                    "--set", "tls.client_certificates=none", "--", "sh", "-c", script) as run:
            run.await_output("allowed")
            run.await_output(r"(?s)(Z kill: .*){2}")
            self.assertTrue(run.addresses()["console"].startswith("https://"))
            self.assertIn("CN=admin", run.cli("--tls-dir", run.addresses()["tls_dir"], "whoami"))

    def test_the_printed_variables_serve_a_shell(self) -> None:
        with tempfile.TemporaryDirectory(prefix="it's a $name") as temporary:
            with subprocess.Popen([BIN / "jangada", "dev", "--set", "security.authentication=true",
                                   "--set", "security.acls=false"], text=True,
                                  env={**os.environ, "TMPDIR": temporary}, stdout=subprocess.PIPE) as run:
                try:
                    assert run.stdout
                    exports = "".join(run.stdout.readline() for _ in range(3))
                    script = exports + '"$0" whoami --timeout 2m'
                    self.assertIn(b"CN=admin", subprocess.check_output(["sh", "-c", script, BIN / "jangada"]))
                finally:
                    run.terminate()

    def test_the_certificate_names_the_hosts_that_kafka_clients_are_sent_to(self) -> None:
        port = PORTS["kafka"] + free_offset(3) + 1
        listeners = f"A=SSL://127.0.0.2:{port + 1},B=SSL://127.0.0.1:{port + 2}/[::2]:{port + 2}"
        with DevRun("--kafka-port", str(port), "--set", f"kafka.advertised=broker.test:{port}",
                    "--set", f"kafka.listeners={listeners}", "--set", "tls.mode=required") as run:
            context = ssl.create_default_context(cafile=f"{run.addresses()['tls_dir']}/ca.crt")
            for host in ("broker.test", "127.0.0.2", "::2", "localhost"):
                with socket.create_connection(("127.0.0.1", port), PATIENCE) as connection:
                    context.wrap_socket(connection, server_hostname=host).close()

    def test_with_tls_for_kafka_alone_the_command_gets_no_certificate(self) -> None:
        with DevRun("--set", "tls.mode=off", "--set", "kafka.protocol=SSL") as run:
            addresses = run.addresses()
            self.assertEqual((addresses["tls_dir"], addresses["console"][:5]), (None, "http:"))
            subprocess.run(["kcat", "-L", "-m", "120", "-b", addresses["kafka"], "-X", "security.protocol=SSL", "-X",
                            f"ssl.ca.location={addresses['directory']}/certificates/ca.crt"], check=True)
