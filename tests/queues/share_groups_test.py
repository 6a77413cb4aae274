"""Queues through confluent-kafka's share consumer, on three nodes with TLS and ACLs."""

import re
import time
import unittest

from confluent_kafka import AcknowledgeType, Consumer, KafkaException, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import wait_until

PATIENCE = 90
LETTERS = "errors.deadletterqueue.topic.name"


class ShareGroupsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        settings = ["groups.partitions=1", "transactions.partitions=1"]
        cls.cluster = cls.enterClassContext(ClosedCluster(settings=settings))
        cls.cluster.run("wait", "--ready", "--timeout", str(PATIENCE), timeout=PATIENCE + 5)

    def options(self, who=None, **more):
        return {"bootstrap.servers": self.cluster.addresses("kafka"), "log_level": 0,
                **(who or self.cluster.admin).librdkafka(), **{k.replace("_", "."): v for k, v in more.items()}}

    def configure(self, queue, settings, who=None):
        entries = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET)
                   for key, value in settings.items()]
        admin = AdminClient(self.options(who))
        resource = ConfigResource("group", queue, incremental_configs=entries)
        for done in admin.incremental_alter_configs([resource]).values():
            done.result(PATIENCE)

    def prepare(self, name, partitions=1, settings=()):
        """A topic, and the settings of a queue of the same name."""
        self.cluster.run("topic", "create", name, "--partitions", str(partitions), "--timeout", "50")
        self.configure(name, {"share.auto.offset.reset": "earliest", **dict(settings)})

    def produce(self, topic, values, **more):
        producer = Producer(self.options(enable_idempotence=True, compression_type="lz4"))
        for value in values:
            producer.produce(topic, str(value), str(value), **more)
        self.assertEqual(producer.flush(PATIENCE), 0)

    def worker(self, name, who=None, **more):
        worker = ShareConsumer(self.options(who, group_id=name, share_acknowledgement_mode="explicit", **more))
        self.addCleanup(worker.close)
        worker.subscribe([name])
        return worker

    def work(self, worker, is_done, verdict=lambda _: AcknowledgeType.ACCEPT):
        """The records that the worker settles until `is_done(them)`."""
        seen = []

        def step():
            for record in worker.poll(0.1):
                seen.append(record)
                worker.acknowledge(record, verdict(record))
            worker.commit_sync(PATIENCE)
            return is_done(seen)

        wait_until(step, PATIENCE, "the worker's records")
        return seen

    def test_failed_records_come_again_after_a_pause_and_end_as_dead_letters(self):
        self.cluster.run("topic", "create", "dead", "--timeout", "50")
        self.prepare("jobs", 3, {LETTERS: "dead", "errors.deadletterqueue.copy.record.enable": "true",
                                 "share.delivery.count.limit": "3", "share.retry.backoff.ms": "200"})
        self.produce("jobs", range(100), headers={"own": "header"})
        verdicts = {b"7": AcknowledgeType.RELEASE, b"8": AcknowledgeType.REJECT}
        seen = self.work(self.worker("jobs"), lambda seen: len(seen) >= 102,
                         lambda record: verdicts.get(record.value(), AcknowledgeType.ACCEPT))
        self.assertEqual([one.delivery_count() for one in seen if one.value() == b"7"], [1, 2, 3])
        self.assertEqual({int(one.value()) for one in seen}, set(range(100)))
        reader = Consumer(self.options(group_id="letters", auto_offset_reset="earliest"))
        self.addCleanup(reader.close)
        reader.subscribe(["dead"])
        letters = {one.value(): dict(one.headers()) for one in reader.consume(2, PATIENCE)}
        self.assertEqual({value: (one["own"], one["__dlq.errors.group"], one["__dlq.errors.delivery.count"])
                          for value, one in letters.items()},
                         {b"7": (b"header", b"jobs", b"3"), b"8": (b"header", b"jobs", b"1")})

    def test_a_record_waits_for_its_date_and_holds_up_no_other(self):
        self.prepare("dated")
        worker = self.worker("dated")
        self.produce("dated", ["first"])
        self.work(worker, bool)
        due = time.time() + 2
        self.produce("dated", ["late"], headers={"jangada-deliver-at": str(int(due * 1000) + 1)})
        self.produce("dated", ["tomorrow"], headers={"jangada-deliver-at": str(int(due * 1000) + 86_400_000)})
        self.produce("dated", ["malformed"], headers={"jangada-deliver-at": "soon"})
        times = {}
        self.work(worker, lambda seen: len(seen) == 2,
                  lambda record: times.setdefault(record.value(), time.time()) and AcknowledgeType.ACCEPT)
        self.assertEqual(set(times), {b"late", b"malformed"})
        self.assertGreaterEqual(times[b"late"], due)

    def test_aborted_records_and_markers_are_passed(self):
        self.prepare("booked", settings={"share.isolation.level": "read_committed"})
        producer = Producer(self.options(transactional_id="booking"))
        producer.init_transactions(PATIENCE)
        for value, end in (("aborted", producer.abort_transaction), ("committed", producer.commit_transaction)):
            producer.begin_transaction()
            producer.produce("booked", value)
            producer.flush(PATIENCE)
            end(PATIENCE)
        self.assertEqual([one.value() for one in self.work(self.worker("booked"), bool)], [b"committed"])

    def test_a_worker_and_its_settings_need_their_rights(self):
        self.prepare("hers")
        self.produce("hers", [1])
        alice = self.cluster.user("alice")
        with self.assertRaisesRegex(KafkaException, "GROUP_AUTHORIZATION_FAILED"):
            self.work(self.worker("hers", alice), bool)
        with self.assertRaisesRegex(KafkaException, "GROUP_AUTHORIZATION_FAILED"):
            self.configure("hers", {"share.delivery.count.limit": "2"}, alice)
        self.cluster.allow(alice, "--consumer", "--topic", "hers", "--group", "hers")
        self.cluster.allow(alice, "--operation", "alter-configs", "--group", "hers")
        self.assertEqual(len(self.work(self.worker("hers", alice), bool)), 1)
        self.cluster.run("topic", "create", "his", "--timeout", "50")
        with self.assertRaisesRegex(KafkaException, "TOPIC_AUTHORIZATION_FAILED"):
            self.configure("hers", {LETTERS: "his"}, alice)

    def writer_of_letters(self, name):
        """A user who has named the topic of dead letters of that queue."""
        self.prepare(name)
        self.cluster.run("topic", "create", f"{name}-letters", "--timeout", "50")
        user = self.cluster.user(name)
        self.cluster.allow(user, "--operation", "alter-configs", "--group", name)
        self.cluster.allow(user, "--operation", "write", "--topic", f"{name}-letters")
        self.configure(name, {LETTERS: f"{name}-letters", "errors.deadletterqueue.copy.record.enable": "true"}, user)
        return user

    def reject(self, worker, name, values):
        self.produce(name, values)
        self.work(worker, lambda seen: len(seen) == len(values), lambda _: AcknowledgeType.REJECT)

    def await_queue(self, name, text):
        wait_until(lambda: re.search(text, self.cluster.run("queue", "describe", name, "-o", "json")),
                   PATIENCE, text, 0.1)

    def test_dead_letters_wait_while_the_user_who_named_their_topic_may_not_write_it(self):
        user = self.writer_of_letters("denied")
        self.cluster.run("acl", "deny", user.principal, "--operation", "write", "--topic", "denied-letters")
        wait_until(lambda: len({self.cluster.run("acl", "list", node=node) for node in self.cluster.members}) == 1,
                   PATIENCE, "all nodes to know the deny")
        self.reject(self.worker("denied"), "denied", [1])
        self.await_queue("denied", "User:denied, who named topic 'denied-letters' for them, may not write")
        self.assertIn("queue_letters_waiting", self.cluster.run("status", "-o", "json", check=False))
        self.configure("denied", {LETTERS: "denied-letters"})
        self.await_queue("denied", '"dead": ?1')

    def test_dead_letters_count_for_the_quota_of_the_user_who_named_their_topic(self):
        user, worker = self.writer_of_letters("wordy"), self.worker("wordy")
        self.cluster.run("quota", "set", "--for-user", user.name, "--produce", "1KB")
        wait_until(lambda: len({self.cluster.run("quota", "list", node=node) for node in self.cluster.members}) == 1,
                   PATIENCE, "all nodes to know the quota")
        self.reject(worker, "wordy", ["x" * 200_000])
        self.await_queue("wordy", '"dead": ?1')
        self.reject(worker, "wordy", [2])
        self.await_queue("wordy", "User:wordy, .* is over its produce quota")

    def test_a_fetch_that_waits_delivers_nothing_after_a_deny(self):
        self.prepare("revoked")
        bob = self.cluster.user("bob")
        self.cluster.allow(bob, "--consumer", "--topic", "revoked", "--group", "revoked")
        self.produce("revoked", ["before"])
        worker = self.worker("revoked", bob, fetch_wait_max_ms=30_000)
        self.work(worker, bool)
        self.assertFalse(list(worker.poll(0.5)))  # its fetch now waits at the leader
        self.cluster.run("acl", "deny", bob.principal, "--operation", "read", "--topic", "revoked")
        wait_until(lambda: len({self.cluster.run("acl", "list", node=node) for node in self.cluster.members}) == 1,
                   PATIENCE, "all nodes to know the deny")
        self.produce("revoked", ["after"])
        with self.assertRaisesRegex(KafkaException, "TOPIC_AUTHORIZATION_FAILED"):
            self.work(worker, bool)
        [record] = self.work(self.worker("revoked"), bool)
        self.assertEqual((record.value(), record.delivery_count()), (b"after", 1))

    def test_a_fetch_that_waits_uses_up_no_delivery_after_its_user_was_deleted(self):
        self.prepare("gone")
        carol = self.cluster.user("carol")
        self.cluster.allow(carol, "--consumer", "--topic", "gone", "--group", "gone")
        producer = Producer(self.options())  # it writes before the node's check of each second closes the connection
        producer.produce("gone", "before")
        worker = self.worker("gone", carol, fetch_wait_max_ms=30_000)
        self.work(worker, bool)
        self.assertFalse(list(worker.poll(0.5)))  # its fetch now waits at the leader
        self.cluster.run("user", "delete", "carol", "--yes")
        wait_until(lambda: not any("carol" in self.cluster.run("user", "list", node=node)
                                   for node in self.cluster.members), PATIENCE, "all nodes to know of it")
        producer.produce("gone", "after")
        self.assertEqual(producer.flush(PATIENCE), 0)
        [record] = self.work(self.worker("gone"), bool)
        self.assertEqual((record.value(), record.delivery_count()), (b"after", 1))

    def test_a_name_that_no_topic_can_have_gets_no_partitions_and_ends_no_worker(self):
        self.prepare("possible")
        self.produce("possible", [1])
        worker = self.worker("possible")
        worker.subscribe(["possible", "no name"])
        self.assertEqual([one.value() for one in self.work(worker, bool)], [b"1"])

    def test_wrong_settings_are_refused_with_their_reasons(self):
        self.prepare("strict")
        self.produce("strict", [1])
        self.work(self.worker("strict"), bool)
        self.cluster.run("topic", "create", "table", "--config", "cleanup.policy=compact", "--timeout", "50")
        for key, value, reason in ((LETTERS, "strict", "would circle"), (LETTERS, "table", "is compacted"),
                                   (LETTERS, "absent", "does not exist"), ("share.colour", "red", "no setting"),
                                   ("share.auto.offset.reset", "by_duration:P1H", "such as"),
                                   ("share.record.lock.duration.ms", "1", "from 1000")):
            with self.subTest(value), self.assertRaisesRegex(KafkaException, reason):
                self.configure("strict", {key: value})

    def test_a_queue_and_a_consumer_group_never_share_a_name(self):
        self.prepare("taken")
        self.produce("taken", [1])
        self.cluster.run("consume", "taken", "--group", "taken", "--timeout", "50")
        with self.assertRaisesRegex(KafkaException, "consumer group has the name|GROUP_ID_NOT_FOUND"):
            self.work(self.worker("taken"), bool)

    def test_a_worker_is_held_to_its_quota(self):
        self.prepare("paced")
        for _ in range(8):
            self.cluster.run("produce", "paced", "--value", "x" * 50_000)
        self.cluster.run("quota", "set", "--for-client", "paced", "--fetch", "100KB")
        began = time.monotonic()
        seen = self.work(self.worker("paced", client_id="paced"), lambda seen: len(seen) >= 8)
        self.assertGreater(time.monotonic() - began, 2)
        self.assertEqual([one.delivery_count() for one in seen], [1] * 8)
