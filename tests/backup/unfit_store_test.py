"""A backup on a store that takes its uploads but lacks what a restore relies on: the checks say so beforehand."""

import json

from tests.backup.case import BucketCase, consume, produce
from tests.fixture.backups import PATIENCE, BucketCluster, await_upload
from tests.fixture.local_cluster import wait_until

CONDITIONAL_PUT = ["if-none-match"]


def is_called_unfit(cluster: BucketCluster) -> bool:
    causes = json.loads(cluster.run("status", "-o", "json", check=False))["causes"]
    return any(cause["kind"] == "bucket_unfit" for cause in causes)


class UnfitStoreTest(BucketCase):
    def start_owner(self) -> BucketCluster:
        owner = self.start()
        owner.create("payments")
        produce(owner, "payments", ["before"])
        await_upload(owner.json)
        return owner

    def assert_refused(self, cluster: BucketCluster, pattern: str, *words: object) -> None:
        refused = cluster.attempt(*words)
        self.assertRegex(refused.stderr, pattern)
        self.assertEqual(refused.returncode, 5)

    def move_and_restore(self, lack: str, **faults: list[str]) -> BucketCluster:
        """Returns the restored cluster."""
        owner = self.start_owner()
        owner.stop()
        self.bucket.set_faults(**faults)
        owner.start()
        produce(owner, "payments", ["after"])
        await_upload(owner.json)
        wait_until(lambda: is_called_unfit(owner), PATIENCE, "status to warn", 0.1)
        self.assertIn(lack, owner.do("bucket", "status"))
        self.assert_refused(owner, f"a restore would be refused.*{lack}", "bucket", "verify")
        self.assertFalse(json.loads(owner.attempt("bucket", "verify", "--quick", "-o", "json").stdout)["sound"])
        owner.kill(1)

        spare = self.start()
        spare.plan()
        apply = ("cluster", "restore", "--apply", spare.plan_file)
        self.assert_refused(spare, f"{lack}.*--no-other-cluster", *apply, "--force")
        spare.apply("--force", "--no-other-cluster")
        self.assertEqual(consume(spare, "payments"), ["before", "after"])
        await_upload(spare.json)
        wait_until(lambda: is_called_unfit(spare), PATIENCE, "the new owner to warn too", 0.1)
        return spare

    def test_a_store_that_ignores_conditional_put_is_reported_until_it_is_mended(self) -> None:
        restored = self.move_and_restore("ignores If-None-Match", ignores=CONDITIONAL_PUT)
        self.bucket.set_faults()
        wait_until(lambda: not is_called_unfit(restored), PATIENCE, "the warning to end", 0.1)
        verified = restored.json("bucket", "verify")
        self.assertEqual((verified["sound"], verified["probed"]), (True, True))

    def test_a_store_that_refuses_conditional_put_is_reported_and_its_backup_outlives_a_lost_owner_object(self) -> None:
        restored = self.move_and_restore("refuses If-None-Match", refuses=CONDITIONAL_PUT)
        owners = [key for key in self.bucket.objects() if "/owners/" in key]
        self.bucket.delete(owners[-1])
        wait_until(lambda: owners[-1] in self.bucket.objects(), PATIENCE, "the owner object", 0.1)
        await_upload(restored.json)

    def test_a_rehearsal_writes_nothing_says_what_it_could_not_check_and_is_kept_only_with_the_option(self) -> None:
        self.start_owner()
        self.bucket.set_faults(ignores=CONDITIONAL_PUT)
        rehearsal = self.start()
        rehearsal.plan()
        said = rehearsal.do("cluster", "restore", "--apply", rehearsal.plan_file, "--rehearse")
        self.assertRegex(said, "not checked: .*conditional PUT")
        self.assertRegex(rehearsal.do("bucket", "verify"), "not checked: .*conditional PUT")
        self.assertEqual(rehearsal.requests("puts", "deletes"), 0)

        self.assert_refused(rehearsal, "--no-other-cluster", "bucket", "take-over", "--force")
        self.assert_refused(rehearsal, "use --force", "bucket", "take-over", "--no-other-cluster")
        self.assertEqual(rehearsal.json("bucket", "take-over", "--force", "--no-other-cluster"), {"generation": 1})

    def test_verify_finds_what_a_store_has_lost_since_the_start_and_the_option_excuses_nothing_else(self) -> None:
        owner = self.start_owner()
        self.bucket.set_faults(shares={"denied": 1}, only=["delete"], ignores=CONDITIONAL_PUT)
        self.assert_refused(owner, "allow s3:DeleteObject", "bucket", "verify")
        owner.kill(1)
        spare = self.start()
        spare.plan()
        self.assert_refused(spare, "allow s3:DeleteObject", "cluster", "restore", "--apply", spare.plan_file, "--force",
                            "--no-other-cluster")
