"""The backup's commands and metrics, on single nodes with a stand-in for S3; run by cli_test.py."""

import json
import pathlib
import re
import tempfile

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import Cluster, wait_until
from tests.fixture.s3_stand_in import StandIn
from tests.integration.cli_harness import Cli, CliTest

SMALL = ["shards=1", "groups.partitions=1", "transactions.partitions=1"]
PATIENCE_SECONDS = 60


class BackupCommandsTest(CliTest):
    def setUp(self):
        self.bucket = self.enterContext(StandIn())
        self.plan = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "plan.json"

    def settings(self, *more):
        return [*SMALL, *self.bucket.for_nodes("logs").settings, "object_storage.interval_ms=100", *more]

    def start(self, *settings):
        """A new cluster with the bucket, to which the commands go from now on."""
        cluster = self.enterContext(Cluster(nodes=1, settings=self.settings(*settings)))
        self.cli = Cli(cluster.addresses())
        return cluster

    def await_backup(self, condition, what):
        return wait_until(lambda: condition(backup := self.json("bucket status")[0]) and backup, PATIENCE_SECONDS, what,
                          pause_seconds=0.1)

    def await_upload(self):
        """Answers a date at which the bucket had all that was acknowledged before this call."""
        def complete_ms(backup):
            return backup["complete_ms"] or 0
        first = self.await_backup(complete_ms, "a complete backup")
        now_ms = first["complete_ms"] + first["age_ms"]
        return complete_ms(self.await_backup(lambda backup: complete_ms(backup) > now_ms, "the next upload"))

    def await_chunks(self):
        self.await_upload()
        self.await_backup(lambda backup: backup["bucket_bytes"] > 0 == backup["pending_bytes"], "chunks")
        self.await_upload()

    def test_without_a_bucket_nothing_speaks_of_a_backup(self):
        cluster = self.enterContext(Cluster(nodes=1, settings=SMALL))
        self.cli = Cli(cluster.addresses())
        table, status = self.both("status")
        self.assertNotIn("backup", table)
        self.assertNotIn("backup", status)
        self.assertNotIn("bucket_erased", self.json("node erase")[0])
        self.assertEqual(self.json("bucket status")[0]["state"], "off")
        self.assertIsNone(re.search(r"^jangada_(backup|bucket)_", cluster.page(1, "/metrics"), re.MULTILINE))
        for words in ("bucket verify", "bucket erase", "bucket take-over", "cluster restore", "node erase --bucket"):
            self.refused(5, "object_storage.url", *words.split())

    def test_mistakes_of_a_restore_are_named_before_a_node_is_asked(self):
        self.cli = Cli("127.0.0.1:1")
        apply = ("cluster", "restore", "--apply", str(self.plan))
        self.refused(3, "can't read a plan", *apply)
        for text in ("{}", '{"format": 1}', '{"backup_id": "cut'):
            self.plan.write_text(text)
            self.refused(2, "holds no plan of a restore", *apply)
        self.refused(2, "--rehearse or --take-over", *apply, "--rehearse", "--take-over")
        self.refused(2, "when you create the plan", *apply, "--until", "5m")
        self.refused(2, "go with --apply", "cluster", "restore", "--rehearse")
        for until, why in (("17", "is no moment"), ("@0", "is no moment"), ("@1798156800", "looks like seconds"),
                           ("", "must not be empty")):
            self.refused(2, why, "cluster", "restore", "--until", until)

    def test_status_and_metrics_show_the_age_and_why_uploads_stand_still(self):
        cluster = self.start("object_storage.chunk_age_ms=100")
        self.assertEqual(self.json("bucket status")[0]["state"], "not-begun")
        topic = self.topic(partitions=2, records=50)
        self.await_chunks()
        table, status = self.both("status")
        self.assertRegex(table,
                         r"(?m)^backup: \d+s old, 2 partitions in s3://\S+/logs \([1-9].*B in chunks, 0 B .*\nhealthy")
        self.assertEqual((status["backup"]["state"], status["backup"]["partitions"]), ("running", 2))
        self.assertEqual(cluster.metric("jangada_backup_stored_bytes"), status["backup"]["bucket_bytes"])
        self.assertEqual([cluster.metric(f"jangada_backup_{name}") for name in ("uploading", "stalled", "partitions")],
                         [1, 0, 2])
        self.assertGreaterEqual(cluster.metric("jangada_bucket_uploaded_bytes_total"), status["backup"]["bucket_bytes"])

        self.bucket.set_faults(shares={"denied": 1})
        self.table("produce", topic, data="late\n")
        stalled = self.await_backup(lambda backup: backup["nodes"][0]["problem"], "the node's problem")
        self.assertIn("AccessDenied", self.table("bucket status"))
        self.assertEqual(cluster.metric("jangada_backup_stalled"), 1)
        self.assertGreater(cluster.metric("jangada_bucket_failures_total"), 0)
        self.assertGreaterEqual(cluster.metric("jangada_backup_age_seconds"), stalled["age_ms"] / 1000)

    def test_verify_names_a_damaged_chunk_and_the_cluster_uploads_it_again(self):
        self.start("object_storage.chunk_age_ms=100")
        topic = self.topic(records=200)
        self.await_chunks()
        table, checked = self.both("bucket verify")
        self.assertIn(": 0 faults", table)
        self.assertTrue(checked["sound"])

        chunk = max((size, key) for key, size in self.bucket.objects().items() if "/chunks/" in key)[1]
        self.bucket.flip_bit(chunk)
        # So that it is not mended yet.
        self.bucket.set_faults(held=True, only=["put"], only_if=lambda request: "/probe-" not in request.path)
        self.assertTrue(self.json("bucket verify", "--quick")[0]["sound"], "it reads no records")
        (fault,) = self.json("bucket verify", code=5)[0]["faults"]
        self.assertEqual((f"logs/{fault['key']}", fault["topic"], fault["partition"]), (chunk, topic, 0))
        self.bucket.delete(chunk)
        ran = self.cli.run("bucket", "verify", "--quick")
        self.assertEqual(ran.code, 5, ran)
        self.assertIn("uploads again", ran.err)
        self.assertRegex(ran.out, rf"{topic}/0 +{fault['base_offset']} +{fault['end_offset'] - 1} +{fault['key']}")

        self.bucket.set_faults()
        wait_until(lambda: self.cli.run("bucket", "verify").code == 0, PATIENCE_SECONDS, "a sound backup", 0.1)
        self.assertEqual(self.json("bucket take-over", "--upload-again"), [{"generation": 1}])
        wait_until(lambda: self.cli.run("bucket", "verify").code == 0, PATIENCE_SECONDS, "a sound backup", 0.1)

    def test_a_plan_is_rehearsed_beside_the_owner_and_taken_over_only_by_force(self):
        self.start()
        topic = self.topic(partitions=2, records=30)
        self.table("topic create", "scratch", "--partitions", "1", "--set", "remote.log.copy.disable=true")
        self.table("produce", "scratch", data="gone\n")
        records = sorted(self.table("consume", topic).splitlines())
        self.await_upload()

        self.start()
        table, plan = self.both("cluster restore", "--save", str(self.plan))
        self.assertEqual(json.loads(self.plan.read_text()), plan)
        self.assertRegex(table, rf"(?m)^{topic} +2 +1 +30 ")
        self.assertRegex(table, r"(?m)^scratch/0 +1 +1 +\w")
        for loss in ("transactional producers", "state.dir",
                     "The last seconds are lost", "get their offsets again", "restored whole"):
            self.assertIn(loss, " ".join(table.split()))

        apply = ("cluster", "restore", "--apply", str(self.plan))
        self.assertIn("nothing was done", self.cli.on_a_terminal(*apply, typed=b"n\n").out)
        self.refused(5, "--force", *apply)
        self.plan.write_text(self.plan.read_text(), encoding="utf-8-sig", newline="\r\n")  # as Windows saves it
        self.assertTrue(self.json("cluster restore", *apply[2:], "--rehearse")[0]["rehearsal"])
        self.assertEqual(sorted(self.table("consume", topic).splitlines()), records)
        self.assertIn("backup: read-only", self.table("status"))

        self.refused(5, "only reads the backup", *apply, "--force")
        self.refused(5, "--force", "bucket", "take-over")
        self.assertIn("generation 1", self.table("bucket take-over", "--force", "--yes"))
        self.await_backup(lambda backup: backup["state"] == "running", "the new owner to upload")
        self.await_upload()
        self.assertNotIn("does not own", self.table("status"))

    def test_a_plan_that_goes_back_is_a_rehearsal_and_erasing_the_bucket_ends_such_plans(self):
        self.start()
        owner = self.cli
        topic = self.topic(records=20)
        self.await_upload()
        until = ("--until", f"@{self.await_upload()}")
        self.table("topic delete", topic, "--purge", "--yes")
        self.topic(records=1)
        self.await_upload()

        self.start()
        self.assertIn("is a rehearsal", self.table("cluster restore", *until, "--save", str(self.plan)))
        self.assertIn("restored 1 partition as a rehearsal", self.table("cluster restore", "--apply", str(self.plan)))
        self.assertEqual(len(self.table("consume", topic).splitlines()), 20)

        self.cli = owner
        ran = self.cli.run("node", "erase")
        self.assertRegex(ran.out, r"bucket +no")
        self.assertIn("`jangada bucket erase`", ran.err)
        self.assertIn("(--until)", self.cli.on_a_terminal("bucket", "erase", typed=b"n\n").out)
        for words in ("bucket erase", "node erase --bucket", "bucket take-over --force"):
            self.refused(5, "give --yes", *words.split())
        self.assertIsNone(self.json("bucket status")[0]["erase_ms"])
        self.assertTrue(self.json("node erase", "--bucket", "--yes")[0]["bucket_erased"])
        self.assertEqual([key for key in self.bucket.objects() if b"record 19" in self.bucket.read(key)], [])
        self.refused(3, "", "cluster", "restore", *until)
        self.assertEqual(self.both("bucket erase", "--yes")[1]["erased_ms"], self.json("bucket status")[0]["erased_ms"])

    def test_a_restore_needs_the_rights_of_a_recovery_and_its_changes_are_audited(self):
        self.start()
        self.topic(records=1)
        self.await_upload()
        cluster = self.enterContext(ClosedCluster(nodes=1, settings=self.settings()))
        olga = cluster.user("olga")
        cluster.allow(olga, "--cluster", "--operation", "describe")
        self.cli = Cli(cluster.addresses())
        self.assertEqual(self.json("bucket status", *olga.options())[0]["state"], "not-begun")
        self.refused(5, "cluster-action", "cluster", "restore", *olga.options())

        cluster.allow(olga, "--cluster", "--operation", "cluster-action,alter")
        cluster.allow(olga, "--topic", "*", "--operation", "describe")
        for words in (["cluster restore", "--save", str(self.plan)],
                      ["cluster restore", "--apply", str(self.plan), "--force"],
                      ["bucket take-over"], ["bucket verify"], ["bucket erase", "--yes"]):
            self.table(*words, *olga.options())

        def audited():
            lines = (cluster.members[1].data / "audit.log").read_text().splitlines()
            return [name for line in lines if olga.principal in line
                    for name in re.findall(r'"(\w+(?:Backup|Restore))"', line)]
        wait_until(lambda: "EraseBackup" in audited(), PATIENCE_SECONDS, "the audit log")
        self.assertEqual(audited()[-4:], ["ApplyRestore", "TakeOverBackup", "VerifyBackup", "EraseBackup"])
