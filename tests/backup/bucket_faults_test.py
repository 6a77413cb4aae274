"""A node beside a bucket that is away, slow, damaged or wrongly named, and what an erasure leaves in one."""

import concurrent.futures
import json
import re
import subprocess
import threading
import time

import jangada
from confluent_kafka import KafkaError

from tests.backup import raw_kafka, stock_clients
from tests.backup.case import (
    PREFIX,
    QUICK_CHUNKS,
    BucketCase,
    await_cleaned,
    await_tiered,
    consume,
    listed_offset,
    produce,
    records,
    values,
)
from tests.backup.stock_clients import Reader
from tests.fixture.backups import PATIENCE, await_backup, await_chunks, await_upload, now_ms, tiered
from tests.fixture.local_cluster import wait_until

OWN_MOUNTS = ("unshare", "--map-root-user", "--mount")
DISK_MIB = 256
GETS_OF_PROBE = 2  # after each start


def causes(cluster):
    return {cause["kind"] for cause in json.loads(cluster.run("status", "-o", "json", check=False))["causes"]}


def read_as_brod(cluster, topic, end, max_wait_ms):
    """The offsets that Erlang's client gets. It takes a partition without records or an error for a gap."""
    offsets, offset, deadline = [], 0, time.monotonic() + PATIENCE
    while offset < end and time.monotonic() < deadline:
        answer = raw_kafka.fetch(cluster.port("kafka"), [topic], max_wait_ms, offset=offset, min_bytes=0).get(topic)
        if answer and answer.error != KafkaError.NOT_LEADER_FOR_PARTITION:
            offsets += (read := [one for one in raw_kafka.offsets_in(answer.batches) if one >= offset])
            offset = read[-1] + 1 if read else offset + 1
    return offsets


class BucketFaultsTest(BucketCase):
    def start_with_small_disk(self):
        disk = self.bucket.folder / "disk"
        disk.mkdir()
        mount = f"mount -t tmpfs -o size={DISK_MIB}m none {disk}"
        if subprocess.run([*OWN_MOUNTS, "sh", "-c", mount], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs root: this user may not mount a file system of its own")
        return self.start(f"data_dir={disk}/data", f"storage.min_free_bytes={DISK_MIB // 2 << 20}",
                          within=[*OWN_MOUNTS, "sh", "-c", f'{mount} && exec "$@"', "sh"])

    def test_while_the_bucket_is_away_the_disk_fills_and_no_record_leaves_it(self):
        cluster = self.start_with_small_disk()
        cluster.create("events", *tiered(100))
        await_upload(cluster.json)
        self.bucket.set_faults(away=True)
        lines = "".join(f"{value}\n" for value in values(20, size=500_000))
        acknowledged = 0

        def is_refused():
            nonlocal acknowledged
            done = cluster.attempt("produce", "events", "--print-offsets", seconds=3, stdin=lines)
            acknowledged += len(done.stdout.splitlines())
            return done.returncode != 0 and "disk" in done.stderr.lower()
        wait_until(is_refused, PATIENCE, "a full disk")
        wait_until(lambda: causes(cluster) >= {"disk_full", "bucket_failing"}, PATIENCE, "status to say why", 0.2)
        self.assertEqual(listed_offset(cluster, "events", raw_kafka.EARLIEST_LOCAL), 0)

        self.bucket.set_faults()
        await_tiered(cluster, "events")
        produce(cluster, "events", ["there is room again"])
        offsets = consume(cluster, "events", "--format", r"%o\n")
        self.assertEqual(offsets, [str(offset) for offset in range(len(offsets))])
        self.assertGreater(len(offsets), acknowledged)

    def test_a_slow_bucket_holds_up_no_other_partition_and_short_fetches_get_its_records(self):
        cluster = self.start("object_storage.chunk_age_ms=200")
        cluster.create("remote", *tiered(100))
        cluster.create("local")
        produce(cluster, "remote", sent := values(50))
        produce(cluster, "local", ["on the disk"])
        await_tiered(cluster, "remote")

        self.bucket.set_faults(held=True, only=["get"])
        answers = raw_kafka.fetch(cluster.port("kafka"), ["remote", "local"], max_wait_ms=500)
        self.assertEqual(answers["remote"], raw_kafka.Fetched(error=0, batches=b""))
        self.assertIn(b"on the disk", answers["local"].batches)

        cluster.restart(1)  # which ends the download
        self.bucket.set_faults(delay_s=2, only=["get"])
        with Reader(cluster, "remote", {"fetch.wait.max.ms": 500}) as reader:
            self.assertEqual(reader.read(len(sent)), sent)
        # A footer and a block of each chunk.
        self.assertLessEqual(cluster.requests("gets"), 2 * len(self.chunks(cluster, "remote")) + GETS_OF_PROBE)

    def test_no_answer_before_the_end_is_empty_without_an_error(self):
        cluster = self.start("object_storage.chunk_age_ms=200")
        cluster.create("remote", *tiered(100))
        produce(cluster, "remote", sent := values(50))
        await_tiered(cluster, "remote")
        retry = raw_kafka.Fetched(error=KafkaError.NOT_LEADER_FOR_PARTITION, batches=b"")

        def fetch(max_wait_ms):
            return raw_kafka.fetch(cluster.port("kafka"), ["remote"], max_wait_ms, min_bytes=0)["remote"]

        self.bucket.set_faults(shares={"denied": 1.0}, only=["get"])
        self.assertEqual(fetch(5000), retry)
        self.bucket.set_faults(held=True, only=["get"])
        cluster.restart(1)  # which forgets the failure
        listed_offset(cluster, "remote", raw_kafka.LATEST)
        began = time.monotonic()
        self.assertEqual(fetch(300), retry)
        self.assertGreater(time.monotonic() - began, 0.29)

        self.bucket.set_faults(delay_s=0.3, only=["get"])
        cluster.restart(1)  # which ends the download
        self.assertEqual(read_as_brod(cluster, "remote", len(sent), max_wait_ms=100), list(range(len(sent))))
        self.assertEqual(raw_kafka.fetch(cluster.port("kafka"), ["remote"], 0, offset=len(sent), min_bytes=0),
                         {"remote": raw_kafka.Fetched(error=0, batches=b"")})

        cluster.do("quota", "set", "--for-user", "ANONYMOUS", "--fetch", "100")
        wait_until(lambda: raw_kafka.fetch(cluster.port("kafka"), ["remote"], 0) == {}, PATIENCE,
                   "a throttled answer that names no partition")

    def test_our_readers_wait_for_a_failing_bucket_and_a_queue_goes_on_with_its_other_records(self):
        cluster = self.start("object_storage.chunk_age_ms=200")
        cluster.create("jobs", *tiered(100))
        cluster.do("queue", "create", "workers", "jobs")
        produce(cluster, "jobs", ["again"])
        with jangada.Client(cluster.addresses()) as client:
            with jangada.Worker(client, "workers", "jobs") as worker:
                worker.poll(PATIENCE).reject().result(PATIENCE)
            await_tiered(cluster, "jobs")
        self.bucket.set_faults(shares={"denied": 1.0}, only=["get"])
        cluster.do("topic", "alter", "jobs", "--set", "local.retention.ms=1h")
        cluster.do("queue", "redrive", "workers")
        cluster.restart(1)  # which empties its caches
        produce(cluster, "jobs", ["new"])

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            reader = pool.submit(consume, cluster, "jobs")
            self.assertEqual(consume(cluster, "jobs", "--queue", "workers", "--count", 1), ["new"])
            wait_until(lambda: cluster.json("queue", "describe", "workers")["hindrance"] == "bucket", PATIENCE,
                       "the queue to name the bucket", 0.2)
            self.assertIn("queue_stuck", causes(cluster))
            self.bucket.set_faults()
            self.assertEqual(reader.result(), ["again", "new"])
        self.assertEqual(consume(cluster, "jobs", "--queue", "workers", "--count", 1), ["again"])

    def test_a_node_that_has_swapped_partitions_does_not_date_the_new_one_by_the_old_one(self):
        cluster = self.start(nodes=3)
        cluster.do("topic", "create", "swapped", "--assignment", 1, "--assignment", 2)
        await_upload(cluster.json)

        def refuse_tails_of(node):
            def is_its_tail(request):
                return re.search(rf"/tails/\d+-{node}-", request.path) is not None
            self.bucket.set_faults(shares={"denied": 1.0}, only=["put"], only_if=is_its_tail)

        def await_node(node, condition, what):
            return await_backup(cluster.json, lambda status: condition(status["nodes"][node - 1]), what)

        refuse_tails_of(1)
        await_node(1, lambda node: node["problem"], "node 1 to fail")
        produce(cluster, "swapped", ["not in the bucket"], "--partition", "0")
        acknowledged_ms = now_ms()

        def is_past_the_record(node):
            return (node["complete_ms"] or 0) > acknowledged_ms
        await_node(2, is_past_the_record, "a later tail of node 2")
        await_node(3, is_past_the_record, "a later round of node 3")
        self.bucket.set_faults(shares={"denied": 1.0}, only=["put"], only_if=lambda request: "/tails/" in request.path)
        cluster.do("partition", "move", "swapped", 0, "--replicas", 2, "--wait")
        cluster.do("partition", "move", "swapped", 1, "--replicas", 1, "--wait")
        refuse_tails_of(2)
        status = await_node(1, lambda node: is_past_the_record(node) and node["incomplete_partitions"] == 0,
                            "node 1 to upload its new partition")

        self.assertEqual(self.holders("not in the bucket"), [])
        self.assertEqual((status["complete_ms"], status["incomplete_partitions"]), (None, 1), status)
        self.bucket.set_faults()
        await_upload(cluster.json)
        self.assertNotEqual(self.holders("not in the bucket"), [])

    def test_the_sweep_replaces_a_lost_image(self):
        cluster = self.start("object_storage.delete_delay_ms=2000")
        for topic in ("early", "late"):
            cluster.create(topic)
            await_upload(cluster.json)

        def newest_image():
            return min((key for key in self.bucket.objects() if "/images/" in key), default="")
        self.bucket.delete(lost := newest_image())
        wait_until(lambda: "" < newest_image() < lost, PATIENCE, "a new image", 0.2)

    def test_records_that_compaction_has_removed_return_neither_by_tiering_nor_by_a_restore(self):
        cluster = self.start(*QUICK_CHUNKS)
        for topic in ("tiered", "restored"):
            cluster.create(topic, "cleanup.policy=compact")
            for line in (f"key=secret of {topic}", "key=kept"):
                produce(cluster, topic, [line], "--key-separator", "=")
            cluster.do("topic", "compact", topic, "--wait")
            self.assertTrue(self.holders(f"secret of {topic}"))
        cluster.do("topic", "alter", "tiered", "--set=cleanup.policy=delete", *(f"--set={one}" for one in tiered(100)))
        await_tiered(cluster, "tiered")
        self.assertEqual([record["value"] for record in records(cluster, "tiered")], ["kept"])
        await_upload(cluster.json)
        cluster.kill(1)

        restored = self.start(*QUICK_CHUNKS)
        restored.plan()
        restored.apply("--force")
        wait_until(lambda: [record["value"] for record in records(restored, "restored")] == ["kept"], PATIENCE,
                   "the restored topic to be cleaned", 0.2)
        restored.do("bucket", "erase")
        self.assertEqual(self.holders("secret of"), [])

    def test_verify_names_a_deleted_and_a_flipped_chunk_and_no_reader_skips_them(self):
        cluster = self.start("object_storage.chunk_age_ms=200")
        cluster.create("events", *tiered(100))
        sent = [f"part {number}: {value}" for number, value in enumerate(values(5))]
        for value in sent:
            produce(cluster, "events", [value])
            await_tiered(cluster, "events")
        await_upload(cluster.json)
        _, deleted, _, flipped, _ = self.chunks(cluster, "events")
        sound = {key: self.bucket.read(key) for key in (deleted, flipped)}
        self.bucket.delete(deleted)
        self.bucket.flip_bit(flipped, at=500)

        faults = json.loads(cluster.attempt("bucket", "verify", "-o", "json").stdout)["faults"]
        self.assertCountEqual([(f"{PREFIX}/{one['key']}", one["topic"], one["base_offset"]) for one in faults],
                              [(deleted, "events", 1), (flipped, "events", 3)])
        with Reader(cluster, "events", tolerates=KafkaError.INVALID_MSG) as reader:  # Kafka's CORRUPT_MESSAGE
            for key, readable in ((deleted, 1), (flipped, 3)):
                reader.read(readable)
                reader.await_error(readable)
                stopped = cluster.attempt("consume", "events", seconds=1)
                self.assertNotEqual(stopped.returncode, 0)
                self.assertEqual(stopped.stdout.splitlines(), sent[:len(stopped.stdout.splitlines())])
                self.assertEqual(reader.values, sent[:readable])
                self.bucket.write(key, sound[key])
            self.assertEqual(reader.read(len(sent)), sent)
        self.assertTrue(cluster.json("bucket", "verify")["sound"])

    def test_verify_misses_no_chunk_that_was_rightly_deleted_while_it_ran(self):
        cluster = self.start("object_storage.chunk_age_ms=200")
        for topic in ("purged", "trimmed", "lost"):
            cluster.create(topic, *tiered(100))
            for value in values(2):
                produce(cluster, topic, [value])
                await_tiered(cluster, topic)
        await_upload(cluster.json)
        lost = self.chunks(cluster, "lost")[0]
        is_listing = threading.Event()

        def is_first_listing_of_chunks(request):
            is_first = request.query.get("prefix", "").endswith("/chunks/") and not is_listing.is_set()
            if is_first:
                is_listing.set()
            return is_first
        self.bucket.set_faults(held=True, only=["list"], only_if=is_first_listing_of_chunks)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            verification = pool.submit(cluster.attempt, "bucket", "verify", "-o", "json")
            self.assertTrue(is_listing.wait(PATIENCE))
            cluster.do("topic", "delete", "purged", "--purge")
            cluster.do("topic", "trim", "trimmed", "--partition", 0, "--before", 1)
            cluster.do("bucket", "erase")
            self.assertEqual(len(self.chunks(cluster, "trimmed")), 1)
            self.bucket.delete(lost)
            self.bucket.set_faults()
            faults = json.loads(verification.result().stdout)["faults"]
        self.assertEqual([f"{PREFIX}/{one['key']}" for one in faults], [lost])

    def test_after_an_erasure_no_object_holds_a_deleted_record_and_all_others_are_restored(self):
        cluster = self.start()  # by default a chunk is cut after an hour, so tails hold most records
        cluster.create("purged")
        cluster.create("trimmed")
        cluster.create("tiered", *tiered(100))
        cluster.create("compacted", "cleanup.policy=compact", "delete.retention.ms=100")
        for topic in ("purged", "trimmed", "tiered"):
            produce(cluster, topic, [f"secret of {topic}", f"kept in {topic}"])  # one batch
        keyed = ("--key-separator", "=", "--null-values")
        produce(cluster, "compacted", ["replaced=secret of compacted", "secret key=value"], *keyed)
        await_tiered(cluster, "tiered")
        await_upload(cluster.json)
        secrets = ["secret key", *(f"secret of {topic}" for topic in ("purged", "trimmed", "tiered", "compacted"))]
        self.assertEqual([secret for secret in secrets if not self.holders(secret)], [])

        cluster.do("topic", "delete", "purged", "--purge")
        for topic in ("trimmed", "tiered"):
            cluster.do("topic", "trim", topic, "--partition", 0, "--before", 1)
        produce(cluster, "compacted", ["secret key=", "replaced=kept"], *keyed)
        await_cleaned(cluster, "compacted")
        kept = {topic: records(cluster, topic) for topic in ("trimmed", "tiered", "compacted")}
        self.assertEqual([len(some) for some in kept.values()], [1, 1, 1])
        cluster.do("bucket", "erase")
        self.assertEqual({secret: self.holders(secret) for secret in secrets}, {secret: [] for secret in secrets})

        cluster.kill(1)
        restored = self.start()
        restored.plan()
        restored.apply("--rehearse")
        self.assertEqual({topic: records(restored, topic) for topic in kept}, kept)

    def test_uploads_go_on_while_credentials_expire_and_no_log_shows_them(self):
        def expire_web_identity():
            self.bucket.rotate_web_token()
            self.bucket.expire_keys()
        for credentials, rotate in (("file", self.bucket.rotate_credentials_file),
                                    ("web_identity", expire_web_identity)):
            rotate()
            cluster = self.start(credentials=credentials)
            cluster.create("events")
            for value in values(3):
                await_upload(cluster.json)
                rotate()
                produce(cluster, "events", [value])
                await_upload(cluster.json)
                self.assertTrue(self.holders(value), credentials)
            shown = cluster.do("bucket", "status") + cluster.do("config", "list") + cluster.members[1].log.read_text()
            hidden = [text for key in list(self.bucket.identities.keys.values()) for text in (key.secret, key.token)]
            self.assertEqual([text for text in (*hidden, self.bucket.identities.web_token) if text and text in shown],
                             [])
            cluster.stop()

    def test_no_client_creates_a_topic_while_an_empty_cluster_cannot_list_its_bucket(self):
        self.bucket.set_faults(away=True)
        cluster = self.start()
        await_backup(cluster.json, lambda status: status["nodes"][0]["problem"], "the listing to fail")
        producer = stock_clients.producer(cluster, {})

        def asks_for_topic():
            return producer.list_topics("orders", PATIENCE).topics["orders"].partitions
        self.assertFalse(asks_for_topic())
        self.assertIn("bucket_unlisted", causes(cluster))
        self.bucket.set_faults()
        wait_until(asks_for_topic, PATIENCE, "the topic, since the bucket holds no backup", 0.2)
        self.assertNotIn("bucket_unlisted", causes(cluster))

    def test_a_cluster_that_has_had_a_backup_warns_without_its_bucket_unless_that_is_meant(self):
        def warns_with(cluster, *settings):
            cluster.stop()
            cluster.start(settings=settings)
            cluster.do("wait", "--ready")
            produce(cluster, "events", ["served"])
            return "backup_ended" in causes(cluster)

        owner = self.start()
        owner.create("events")
        await_upload(owner.json)
        self.assertTrue(warns_with(owner, "object_storage.url="))
        wait_until(lambda: "the cluster has had a backup" in owner.members[1].log.read_text(), PATIENCE, "the log")
        wait_until(lambda: 'jangada_troubles_total{kind="backup_ended"}' in owner.page(1, "/metrics"), PATIENCE,
                   "the metric", 0.2)
        self.assertFalse(warns_with(owner, "object_storage.url=disabled"))
        self.assertEqual(owner.json("bucket", "status")["state"], "off")
        self.assertFalse(warns_with(owner))
        await_upload(owner.json)

        rehearsal = self.start()
        rehearsal.plan()
        rehearsal.apply("--rehearse")
        self.assertFalse(warns_with(rehearsal, "object_storage.url="))

    def test_a_wrong_bucket_key_or_region_is_named_and_the_node_serves_on(self):
        wrong_key = self.bucket.folder / "wrong-key"
        wrong_key.write_text(self.bucket.credentials_file.read_text().replace(self.bucket.secret_key, "mistyped"))
        mistakes = {"object_storage.url=s3://mistyped/logs": "mistyped.*object_storage.url",
                    f"object_storage.credentials_file={wrong_key}": "secret",
                    "object_storage.region=eu-west-3": f"object_storage.region.*{self.bucket.region}"
                                                       f"|{self.bucket.region}.*object_storage.region"}
        cluster = None
        for mistake, message in mistakes.items():
            if cluster is None:
                cluster = self.start(mistake)
                cluster.settings.remove(mistake)
                cluster.create("events")
            else:
                cluster.stop()
                cluster.start(settings=[mistake])
            produce(cluster, "events", [mistake])
            (node,) = await_backup(cluster.json, lambda status: status["nodes"][0]["problem"], mistake)["nodes"]
            self.assertRegex(node["problem"], message)
            wait_until(lambda cluster=cluster: "bucket_failing" in causes(cluster), PATIENCE, "a warning", 0.2)
        self.assertEqual(self.bucket.objects(), {})

        cluster.stop()
        cluster.start(settings=QUICK_CHUNKS)
        await_chunks(cluster.json)
        self.assertEqual([mistake for mistake in mistakes if not self.holders(mistake)], [])
