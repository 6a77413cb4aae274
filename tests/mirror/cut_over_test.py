"""Groups, the cut-over and the way back."""

import json
import ssl
import struct
import subprocess

import confluent_kafka
import jangada

from tests.fixture.closed_cluster import ClosedCluster
from tests.mirror.mirror_case import SETTINGS, MirrorCase, causes, eventually, kafka_settings
from tests.mirror.mirroring import PATIENCE, Mirror, write_properties


class CutOverTest(MirrorCase):
    def committed(self, client=None):
        return (client or self.here).committed(self.name, self.name)

    def consumer(self, cluster):
        consumer = confluent_kafka.Consumer({**kafka_settings(cluster), "group.id": self.name,
                                             "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        consumer.subscribe([self.name])
        return consumer

    def read_and_commit(self, cluster, count):
        consumer = self.consumer(cluster)
        messages = [consumer.poll(PATIENCE) for _ in range(count)]
        consumer.commit(messages[-1], asynchronous=False)
        consumer.close()
        return [message.offset() for message in messages]

    def test_a_consumer_goes_on_exactly_there_and_back(self):
        self.there.create_topic(self.name)
        self.fill(30)
        self.assertEqual(self.read_and_commit(self.source, 10), list(range(10)))
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            self.source.run("mirror", "demote", "--topics", self.name)
            self.assertRaisesRegex(jangada.JangadaError, "is a mirror", self.fill, 1)
            self.assertIn("topics_demoted", causes(self.source))
            self.assertEqual(mirror.promote(), {"topics": [self.name], "groups": 1, "notes": []})
            self.assertEqual(mirror.promote()["topics"], [self.name])  # again
            eventually(lambda: "it was promoted" in mirror.log(), "the mirror to let go")
        self.assertEqual(self.target.run("mirror", "offsets", self.name), f"{self.name},0,10\n")
        self.fill(10, client=self.here)
        self.assertEqual(self.read_and_commit(self.target, 25), list(range(10, 35)))

        properties = write_properties(self.target.folder / "back.properties", self.target.addresses("kafka"))
        with Mirror(self.source, properties, self.name) as back:
            back.await_ends(self.ends(client=self.here))
            self.target.run("mirror", "demote", "--topics", self.name)
            back.promote()
        self.assertEqual(self.read_and_commit(self.source, 5), list(range(35, 40)))
        self.assertEqual(self.there.produce(self.name, "home again").offset, 40)

    def test_a_consumer_that_brings_an_epoch_along_goes_on_and_one_that_is_ahead_returns(self):
        self.there.create_topic(self.name)
        self.fill(100)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
        self.target.run("mirror", "promote", "--source-lost", "--topics", self.name, "--yes")
        self.fill(100, client=self.here)
        for epoch, offset, expected in ((0, 60, 60), (57, 60, 60), (0, 150, 100), (57, 150, 100)):
            consumer = confluent_kafka.Consumer({**kafka_settings(self.target), "group.id": self.name,
                                                 "enable.auto.commit": False, "auto.offset.reset": "earliest"})
            consumer.assign([confluent_kafka.TopicPartition(self.name, 0, offset, leader_epoch=epoch)])
            self.assertEqual(consumer.poll(PATIENCE).offset(), expected, (epoch, offset))
            consumer.close()

    def test_key_stores_and_files_as_people_save_them(self):
        source = self.enterContext(ClosedCluster(nodes=1, settings=SETTINGS))
        source.run("topic", "create", self.name)
        own, pkcs12, jks = source.admin.tls_dir, source.folder / "own.p12", source.folder / "trusted.jks"
        subprocess.run(["openssl", "pkcs12", "-export", "-in", own / "tls.crt", "-inkey", own / "tls.key", "-out",
                        pkcs12, "-passout", "pass:changeit"], timeout=PATIENCE, check=True)
        authority = ssl.PEM_cert_to_DER_cert(source.ca_file.read_text())
        jks.write_bytes(struct.pack(">IIIIH2sqH5sI", 0xFEEDFEED, 2, 1, 2, 2, b"ca", 0, 5, b"X.509", len(authority))
                        + authority + bytes(20))
        file = write_properties(source.folder / "client.conf", source.addresses("kafka"), {
            "security.protocol": "SSL", "ssl.truststore.location": str(jks), "ssl.keystore.location": f"\\\n {pkcs12}",
            "ssl.keystore.password": "changeit"})
        text, mirror = file.read_text(), Mirror(self.target, file, self.name)
        for encoding, line_end in (("utf-8", "\n"), ("utf-8-sig", "\r\n")):
            file.write_text(text, encoding, newline=line_end)
            self.assertTrue(mirror.json("plan")["topics"][0]["mirrored"], encoding)
        file.write_text(text.replace("changeit", "mistyped"))
        self.assertIn("check its password", self.refusal(mirror.command("plan"), code=2))
        file.write_text(text.replace(str(jks), str(own / "tls.crt")))
        self.assertNotEqual(mirror.command("plan").returncode, 0)

    def test_promote_refuses_while_anything_is_missing(self):
        self.there.create_topic(self.name)
        self.fill(5)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())

        def obstacle():
            return self.refusal(mirror.command("promote", "--wait", "0s"))
        self.fill(2)
        self.assertIn("lacks the offsets from 5 to 6", obstacle())
        self.source.run("topic", "alter", self.name, "--partitions", "2", "--yes")
        self.assertIn("has 2 partitions at the source and 1 here", obstacle())
        self.there.create_topic(f"{self.name}-late")
        self.assertIn(f"{self.name}-late is not mirrored here", obstacle())
        consumer = self.consumer(self.source)
        consumer.commit(consumer.poll(PATIENCE), asynchronous=False)
        self.assertIn(f"group '{self.name}' still has members", obstacle())
        consumer.close()
        self.assertRaisesRegex(jangada.JangadaError, "is a mirror", self.fill, 1, client=self.here)
        with mirror:
            self.assertEqual(len(mirror.promote()["topics"]), 2)

    def test_a_source_that_takes_records_is_never_quiet(self):
        self.there.create_topic(self.name)
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            promote = subprocess.Popen([*self.target.command(), "mirror", "promote", *mirror.source, "--wait", "1s",
                                        "--quiet", "1h"], stderr=subprocess.DEVNULL)
            self.addCleanup(promote.kill)
            eventually(lambda: self.fill(1) or promote.poll() is not None, "a refusal")
            self.assertEqual(promote.returncode, 5)

    def test_a_group_that_has_moved_is_not_set_back(self):
        witness = f"{self.name}-z"  # it is written after the group
        self.there.create_topic(self.name)
        self.fill(30)

        def await_round(offset):
            self.there.commit(witness, self.name, {0: offset})
            eventually(lambda: self.here.committed(witness, self.name) == {0: offset}, "a round")
        self.there.commit(self.name, self.name, {0: 10})
        with self.mirror() as mirror:
            await_round(1)
            self.assertEqual(self.committed(), {0: 10})
            self.there.commit(self.name, self.name, {0: 4})  # a reset at the source is followed
            await_round(2)
            self.assertEqual(self.read_and_commit(self.target, 16), list(range(4, 20)))
        with self.mirror() as mirror:
            await_round(3)
            self.assertEqual(self.committed(), {0: 20})
            self.assertEqual(mirror.promote()["notes"],
                             [f"group '{self.name}' keeps offset 20 in {self.name}/0; the source has 4"])

    def test_a_group_that_is_rewound_at_the_source_while_no_mirror_runs_follows(self):
        self.there.create_topic(self.name)
        self.fill(30)
        mirror = self.mirror()
        for offset in (20, 10):
            self.there.commit(self.name, self.name, {0: offset})
            with mirror:
                eventually(lambda offset=offset: self.committed() == {0: offset}, "the offset to follow")
        self.there.commit(self.name, self.name, {0: 5})
        self.target.run("topic", "alter", self.name, "--set", "retention.ms=30d")
        self.assertEqual(mirror.promote()["notes"], [])
        self.assertEqual(self.read_and_commit(self.target, 1), [5])
        self.assertEqual(json.loads(self.target.run("topic", "describe", self.name, "-o", "json"))["configs"], {})

    def test_offsets_wait_for_the_output_and_a_lost_source_says_the_age(self):
        output = f"{self.name}-output"
        for topic in (self.name, output):
            self.there.create_topic(topic)
        self.fill(10)
        self.there.commit(self.name, self.name, {0: 2})
        blocker = self.transactional_producer()
        with self.mirror() as mirror:
            eventually(lambda: self.name in self.here.topics() and self.committed() == {0: 2}, "the first offset")
            blocker.begin_transaction()
            blocker.produce(output, b"holds the output back")
            blocker.flush(PATIENCE)
            self.fill(5, output)
            self.there.commit(self.name, self.name, {0: 7})
            self.there.create_topic(f"{self.name}-1")
            for _ in range(2):  # two rounds of topics outlast one of groups
                late = f"{self.name}-{len(self.there.topics())}-late"
                self.there.create_topic(late)
                mirror.await_ends({(late, 0): 0})
            self.assertEqual(self.committed(), {0: 2})
        promoted = json.loads(self.target.run("mirror", "promote", "--source-lost", "--topics", mirror.topics,
                                              "--yes", "-o", "json"))
        self.assertRegex("\n".join(promoted["notes"]),
                         f"{output}/0 ends at offset 0, and may lack the last [0-9]+s; it lacks at least 6 records")
        self.assertEqual(self.here.produce(output, "goes on here").offset, 0)
        blocker.abort_transaction(PATIENCE)

    def test_a_queue_gets_its_start_offsets(self):
        self.there.create_topic(self.name)
        self.fill(10)
        self.there.create_queue(self.name, self.name)
        self.source.run("queue", "reset", self.name, self.name, "--to", "6", "--yes")
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            mirror.promote()
        with jangada.Worker(self.here, self.name, self.name) as worker:
            self.assertEqual(worker.poll(PATIENCE).offset, 6)

    def test_a_closed_source_shows_no_secret_and_plan_says_what_it_cannot_see(self):
        source = self.enterContext(ClosedCluster(nodes=1, settings=SETTINGS))
        user = source.user("mirror")
        password = user.password_file.read_text()
        source.allow(user, "--topic", self.name, "--operation", "read,describe-configs")
        source.allow(user, "--group", "seen", "--operation", "describe")
        source.run("topic", "create", self.name)
        source.run("produce", self.name, "--value", "secret stuff")
        source.run("quota", "set", "--for-user", "o'hara", "--fetch", "1MB")
        for group in ("seen", "hidden"):
            source.run("group", "reset-offsets", group, self.name, "--to", "1", "--yes")

        def mirror(mechanism, secret):
            jaas = f'org.apache.kafka.common.security.LoginModule required \\\n  username="mirror" password="{secret}";'
            return Mirror(self.target, write_properties(source.folder / "client.conf", source.addresses("kafka"), {
                "security.protocol": "SASL_SSL", "ssl.truststore.location": str(source.ca_file),
                "sasl.mechanism": mechanism, "sasl.jaas.config": jaas}), self.name)
        for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
            plan = mirror(mechanism, password).json("plan")
            self.assertEqual(plan["groups"], ["seen"])
            self.assertIn("cannot see all groups", " ".join(plan["warnings"]))
        said = self.refusal(mirror("SCRAM-SHA-512", f"{password}x").command("run"))
        self.assertIn("refused the login", said)
        self.assertNotIn(password, said)
        with mirror("PLAIN", password) as blind:
            blind.await_ends({(self.name, 0): 1})
            self.assertIn("cannot see all groups", self.refusal(blind.command("promote", "--quiet", "0s")))

        source.run("acl", "deny", "User:*", "--topic", self.name, "--operation", "write")
        source.allow(user, "--cluster", "--operation", "describe,describe-configs")
        closed = mirror("SCRAM-SHA-512", password)
        plan = closed.json("plan")
        self.assertIn("the offsets of group 'hidden' cannot be read", " ".join(plan["warnings"]))
        for command in ("jangada user create mirror", "jangada acl allow User:mirror --group seen --operation describe",
                        "jangada quota set --for-user 'o'\\''hara' --fetch 1000000"):
            self.assertIn(command, plan["commands"])
        self.assertNotIn("acl deny", " ".join(plan["commands"]))
        self.assertIn("acl deny", " ".join(plan["warnings"]))
        with closed:
            closed.await_ends({(self.name, 0): 1})
            self.assertIn("leave it out of --groups", self.refusal(closed.command("promote")))
            closed.promote("--groups", "seen")
        self.assertNotIn(password, closed.log())
