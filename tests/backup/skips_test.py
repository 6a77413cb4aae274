"""Neither a restore nor `jangada recover` skips work or gives up backed-up records without being asked."""

import json
import re
import shlex

from tests.backup.case import BucketCase, consume, produce
from tests.fixture.backups import PATIENCE, await_upload
from tests.fixture.local_cluster import wait_until

WRONG_BUCKET = "object_storage.url=s3://mistyped/logs"
REFUSED = 5  # the exit code


def committed(cluster, group):
    return [one["committed"] for one in cluster.json("group", "describe", group)["partitions"]]


class RestoreTest(BucketCase):
    def test_groups_resume_before_results_that_a_node_could_not_upload(self):
        source = self.start(nodes=3)
        source.do("topic", "create", "orders", "--assignment", 1)
        produce(source, "orders", ["early"])
        source.do("group", "reset-offsets", "billing", "orders", "--to", "end")
        source.do("partition", "move", "__consumer_offsets", 0, "--replicas", 1, "--wait")
        await_upload(source.json, positions=True)
        source.stop(3)
        source.start(3, settings=[WRONG_BUCKET])
        source.do("topic", "create", "invoices", "--assignment", 3)
        produce(source, "orders", ["late"])
        produce(source, "invoices", ["for the late order"])
        for group in ("billing", "young"):
            source.do("group", "reset-offsets", group, "orders", "--to", "end")

        restored = self.start()
        moved_ms = restored.plan()["until_ms"]

        def is_long_ago():
            """The tails of node 1 have gone on for longer than the margin by which groups always go back."""
            topics = {topic["name"]: topic["partitions"][0] for topic in restored.plan()["topics"]}
            return topics["orders"]["complete_ms"] > moved_ms + 4_000
        wait_until(is_long_ago, PATIENCE, "later tails", 0.5)
        source.kill(1, 2, 3)
        self.assertIn("groups young committed their first offset", " ".join(restored.plan()["warnings"]))
        restored.apply("--force")
        self.assertEqual((consume(restored, "orders"), consume(restored, "invoices")), (["early", "late"], []))
        self.assertEqual((committed(restored, "billing"), committed(restored, "young")), ([1], [0]))


class RecoverTest(BucketCase):
    def lose_the_nodes_that_are_ahead(self):
        """Only node 3 is left, which has missed two records, a topic, and the deletion of a user."""
        cluster = self.start(nodes=3)
        cluster.create("payments")
        (password := cluster.folder / "password").write_text("a secret of alice")
        cluster.do("user", "create", "alice", "--new-password-file", password)
        produce(cluster, "payments", ["early"])
        cluster.do("wait", "--caught-up")
        await_upload(cluster.json)
        cluster.stop(3)
        cluster.do("user", "delete", "alice")
        produce(cluster, "payments", ["late", "later"])
        cluster.do("topic", "create", "refunds", "--assignment", "1,2")
        produce(cluster, "refunds", ["refund"])
        await_upload(cluster.json)
        cluster.kill(1, 2)
        cluster.start(3, wait=False)
        return cluster

    def make_plan(self, cluster, seconds=PATIENCE):
        def attempt():
            done = cluster.attempt("recover", "--save", cluster.plan_file, seconds=seconds)
            return done.returncode == 0 and done.stdout
        return wait_until(attempt, PATIENCE, "a plan", 0.2), json.loads(cluster.plan_file.read_text())

    def test_records_that_the_backup_holds_are_given_up_only_on_request_and_can_be_saved(self):
        cluster = self.lose_the_nodes_that_are_ahead()
        text, plan = self.make_plan(cluster)
        refused = cluster.attempt("recover", "--apply", cluster.plan_file)
        self.assertEqual(refused.returncode, REFUSED, text)
        self.assertIn("--accept-data-loss", refused.stderr)
        self.assertEqual(plan["backup"]["only_in_backup"],
                         [{"topic": "payments", "partition": 0, "base_offset": 1, "end_offset": 3},
                          {"topic": "refunds", "partition": 0, "base_offset": 0, "end_offset": 1}])

        spare = self.start()
        steps = re.findall(r"jangada -b \$SPARE ([^>\n]+)", text)
        saved = [spare.do(*shlex.split(step.replace("restore.json", str(spare.plan_file)))) for step in steps][-1]
        cluster.do("recover", "--apply", cluster.plan_file, "--accept-data-loss")
        self.assertEqual(consume(cluster, "payments"), ["early"])
        cluster.do("produce", "payments", "--json", stdin=saved)
        self.assertEqual(consume(cluster, "payments"), ["early", "late", "later"])
        self.assertIn("The recovered cluster will not have refunds/0", text)
        self.assertIn("the user 'alice' was deleted", text)

    def test_a_bucket_that_refuses_or_hangs_blocks_no_recovery(self):
        cluster = self.lose_the_nodes_that_are_ahead()
        for fault, seconds in (("denied", PATIENCE), ("hang", 2)):
            self.bucket.set_faults(shares={fault: 1})
            text, plan = self.make_plan(cluster, seconds)
            self.assertIn("the backup could not be read", text)
            self.assertIn("deleted users", text)
            self.assertEqual(plan["backup"]["only_in_backup"], [])
        self.bucket.set_faults(shares={})
        wait_until(lambda: "only with --accept-data-loss" in " ".join(cluster.attempt("recover").stdout.split()),
                   PATIENCE, "the bucket to answer again")
        self.assertEqual(cluster.attempt("recover", "--apply", cluster.plan_file).returncode, REFUSED)
        self.bucket.set_faults(shares={"hang": 1})
        applied = cluster.attempt("recover", "--apply", cluster.plan_file)
        self.assertEqual(applied.returncode, 0, applied)
        self.assertIn("not compared with the backup", applied.stderr)
        self.assertEqual(consume(cluster, "payments"), ["early"])
