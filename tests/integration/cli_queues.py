"""`jangada queue` and `jangada consume --queue` against one node; run by cli_test.py."""

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.harness import Cluster, wait_until
from tests.integration.cli_harness import Cli, CliTest

SETTINGS = ["shards=1", "groups.partitions=1"]
COPY = "errors.deadletterqueue.copy.record.enable"
LETTERS = "errors.deadletterqueue.topic.name"
LIMIT = "share.delivery.count.limit"
PATIENCE = 60


class QueueCommandsTest(CliTest):
    """Each queue has the name of its first topic."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=SETTINGS))
        cls.cli = Cli(cls.cluster.addresses())

    def described(self, queue):
        return self.json("queue describe", queue)[0]

    def work(self, queue, *words):
        ran = self.cli.run("consume", queue, "--queue", queue, "--timeout", str(PATIENCE), *words)
        self.assertEqual((ran.code, ran.err), (0, ""), ran)
        return ran.out.splitlines()

    def blocked_worker(self, queue, in_flight):
        """A worker that follows, whose stdout is a full pipe; and the pipe's other end."""
        reading, writing = os.pipe()
        os.set_blocking(writing, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writing, bytes(4096))
        os.set_blocking(writing, True)
        process = self.enterContext(subprocess.Popen(
            self.cli.words(["consume", queue, "--queue", queue, "--follow"]), stdout=writing, env=self.cli.environment))
        self.addCleanup(process.kill)
        os.close(writing)
        wait_until(lambda: self.described(queue)["in_flight"] == in_flight, PATIENCE, "the worker to hold the records")
        return process, self.enterContext(os.fdopen(reading, "rb"))

    def test_a_queue_is_created_altered_worked_reset_and_deleted(self):
        jobs, more, letters = self.topic(records=5), self.topic(partitions=2, records=3), self.topic()
        self.refused(3, "there is no topic 'nowhere'", "queue", "create", jobs, "nowhere", "--set", f"{LIMIT}=2")
        self.refused(2, "for an offset", "queue", "create", jobs, jobs, "--from", "3")
        self.refused(3, jobs, "queue", "alter", jobs, "--set", f"{LIMIT}=2")
        self.assertEqual(self.table("queue create", jobs, jobs, "--dead-letters", letters),
                         f"created queue {jobs}, which reads {jobs}\n")
        self.assertEqual(self.described(jobs)["settings"][COPY], "true")
        self.assertEqual(self.json("queue create", jobs, jobs, more, "--from", "end")[0]["added_topics"], [more])
        self.table("queue alter", jobs, "--set", f"{COPY}=false", "--set", "share.retry.backoff.ms=2s")
        self.assertEqual(self.json("queue alter", jobs, "--dead-letters", letters)[0]["set"], {LETTERS: letters})
        self.refused(2, "has no setting 'colour'", "queue", "alter", jobs, "--set", "colour=red")
        self.refused(2, "has no setting 'colour'", "queue", "alter", jobs, "--reset", "colour")
        self.assertRegex(self.table("queue describe", jobs), rf"(?s){jobs} +0 +0 +5 +5 +0 +0 +0 .*backoff.ms +2000")

        self.assertEqual(self.work(jobs, "--count", "2", "--format", "%o\\n"), ["0", "1"])
        table, listed = self.both("queue list")
        self.assertRegex(table, rf"\n{jobs} +\S+ +0 +3 +0 +0 +0 ")
        self.assertIn((jobs, 3, 2), [(one["queue"], one["waiting"], one["accepted_total"]) for one in listed["queues"]])
        self.assertEqual([one["offset"] for one in self.json("consume", jobs, "--queue", jobs)], [2, 3, 4])
        self.assertEqual(self.work(jobs), [])
        self.assertEqual(self.cli.run("consume", jobs, "--queue", jobs, "--count", "1", "--timeout", "300ms").code, 4)

        self.assertRegex(self.table("queue reset", jobs, jobs, "--to", "1", "--dry-run"), rf"{jobs} +0 +1 +5 +-4\n")
        self.refused(2, "an offset belongs to one topic", "queue", "reset", jobs, "--to", "1")
        declined = self.cli.on_a_terminal("queue", "reset", jobs, "--to", "1h", typed=b"n\n")
        self.assertIn("nothing was done", declined.out)
        self.assertEqual(self.described(jobs)["waiting"], 0)
        [reset] = self.json("queue reset", jobs, "--to", "beginning")
        self.assertEqual([one["offset"] for one in reset["partitions"]], [0, 0, 0])
        self.assertEqual(len(self.work(jobs, more)), 8)
        self.assertEqual(self.json("queue delete", jobs), [{"queue": jobs, "deleted": True}])
        self.refused(3, jobs, "queue", "describe", jobs)

    def test_a_signal_or_a_closed_pipe_costs_no_delivery_and_dead_records_are_redriven(self):
        jobs = self.topic(records=4)
        self.table("queue create", jobs, jobs, "--set", f"{LIMIT}=1")
        worker, _ = self.blocked_worker(jobs, 4)
        self.assertIn("WORKER", self.table("queue describe", jobs))
        self.refused(5, "has workers", "queue", "delete", jobs, "--yes")
        worker.terminate()
        self.assertEqual(worker.wait(PATIENCE), 0)
        worker, pipe = self.blocked_worker(jobs, 4)
        pipe.close()
        self.assertEqual(worker.wait(PATIENCE), -signal.SIGPIPE)
        left = self.described(jobs)
        self.assertEqual((left["waiting"], left["dead_total"], left["workers"]), (4, 0, []))

        self.blocked_worker(jobs, 4)[0].kill()
        wait_until(lambda: self.described(jobs)["dead"] == 4, PATIENCE, "the records to be dead")
        self.table("topic trim", jobs, "--before", "2", "--yes")
        [redriven] = self.json("queue redrive", jobs)[0]["partitions"]
        self.assertEqual((redriven["redriven"], redriven["gone_offsets"]), (2, [{"first": 0, "last": 1}]))
        self.assertRegex(self.table("queue redrive", jobs), rf"{jobs} +0 +0 +0 +0 +-\n")
        self.assertEqual(self.work(jobs), ["record 2", "record 3"])
        self.table("queue delete", jobs)

    def test_work_settles_each_job_by_the_exit_code_of_its_command(self):
        jobs = self.topic()
        self.table("queue create", jobs, jobs, "--set", f"{LIMIT}=2", "--set", "share.retry.backoff.ms=0")
        self.table("produce", jobs, "--key", "k", data="exit 0\nexit 65\nexit 1\nkill -9 $$\n")
        script = 'echo $JANGADA_JOB_{TOPIC,PARTITION,KEY,OFFSET,DELIVERY_COUNT}; eval "$(cat)"'
        ran = self.cli.run("queue", "work", jobs, jobs, "--count", "6", "--exec", f"exec bash -c '{script}'")
        self.assertEqual(ran.code, 0, ran)
        self.assertCountEqual(ran.out.splitlines(),
                              [f"{jobs} 0 k {one}" for one in ("0 1", "1 1", "2 1", "2 2", "3 1", "3 2")])
        self.assertRegex(ran.err, "(?s)offset 1 .* is rejected.*offset 3 .* has failed in delivery 2: .* with 137")
        left = self.described(jobs)
        self.assertEqual((left["accepted_total"], left["dead"], left["workers"]), (1, 3, []))

    def test_dead_records_are_listed_with_their_reasons_and_chosen_ones_are_redriven_or_discarded(self):
        jobs = self.topic(records=12)
        self.assertEqual(self.cli.run("queue", "work", jobs, jobs, "--count", "12", "--exec", "exit 65").code, 0)
        wait_until(lambda: "queue_jobs_dying" in self.cli.run("status", "-o", "json").out, PATIENCE, "a notice", 0.2)
        table, listed = self.both("queue dead", jobs)
        self.assertRegex(table, rf"{jobs} +0 +11 .*record 11 +its command exited with 65\n")
        self.assertEqual((listed["records"][3]["value"], listed["has_more"]), ("record 3", False))
        self.assertTrue(self.json("queue dead", jobs, "--count", "2")[0]["has_more"])
        self.refused(2, "either --offsets or --all", "queue", "discard", jobs)
        self.refused(2, "ranges such as 7,10-12", "queue", "redrive", jobs, "--offsets", "5-3")
        [discarded] = self.json("queue discard", jobs, "--offsets", "0-7,9", "--yes")
        self.assertEqual(discarded["partitions"][0]["discarded"], 9)
        self.assertEqual(self.json("queue redrive", jobs, "--offsets", "1,10")[0]["partitions"][0]["redriven"], 1)
        self.assertEqual([one["offset"] for one in self.json("queue dead", jobs)[0]["records"]], [8, 11])
        self.assertEqual(self.work(jobs), ["record 10"])
        self.assertRegex(self.table("queue discard", jobs, "--all", "--yes"), rf"{jobs} +0 +2 +0\n")
        self.table("queue delete", jobs)

    def test_work_runs_commands_at_once_and_lets_them_finish_after_a_signal(self):
        jobs, folder = self.topic(records=5), pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        script = f"cd {folder}; touch $JANGADA_JOB_OFFSET; while [ -e 0 ]; do sleep 0.05; done"
        (folder / "0").touch()
        worker = self.enterContext(self.cli.start("queue", "work", jobs, jobs, "--jobs", "3", "--exec", script,
                                                  process_group=0))
        self.addCleanup(worker.kill)
        self.addCleanup((folder / "0").unlink, missing_ok=True)
        wait_until(lambda: len(os.listdir(folder)) == 3, PATIENCE, "three commands to run")
        os.killpg(worker.pid, signal.SIGINT)  # as Ctrl-C does
        self.assertEqual(self.described(jobs)["in_flight"], 3)
        (folder / "0").unlink()
        self.assertEqual(worker.wait(PATIENCE), 0)
        left = self.described(jobs)
        self.assertEqual((left["accepted_total"], left["waiting"]), (3, 2))

    def test_work_kills_a_command_that_hangs_and_ends_when_the_shell_finds_no_program(self):
        jobs = self.topic(records=3)
        # The run would not end while the child has its stdout.
        ran = self.cli.run("queue", "work", jobs, jobs, "-n", "1", "--max-time", "100ms", "--exec", "sleep 600 & wait")
        self.assertEqual(ran.code, 0, ran)
        self.assertIn("was killed after 100ms", ran.err)
        ran = self.cli.run("queue", "work", jobs, jobs, "--exec", "./no-such-program")
        self.assertEqual(ran.code, 2, ran)
        self.assertIn("cannot find or run a program of --exec", ran.err)
        left = self.described(jobs)
        self.assertEqual((left["accepted_total"], left["dead"], left["delayed"] + left["waiting"]), (0, 0, 3))

    def test_a_queue_that_owes_a_dead_letter_is_not_deleted(self):
        jobs, letters = self.topic(records=1), self.topic()
        self.table("queue create", jobs, jobs, "--dead-letters", letters, "--set", f"{LIMIT}=1")
        self.table("topic delete", letters)
        self.blocked_worker(jobs, 1)[0].kill()
        wait_until(lambda: (self.described(jobs)["dying"], self.described(jobs)["workers"]) == (1, []),
                   PATIENCE, "the record to be condemned")
        self.refused(5, "dead letters to write", "queue", "delete", jobs, "--yes")

    def test_options_without_a_meaning_in_a_queue_are_refused(self):
        for words in (["--from", "beginning"], ["--until", "end"], ["--group", "g"], ["--incremental"], ["--latest"],
                      ["--partition", "0"], ["--isolation", "read-committed"]):
            ran = self.cli.run("consume", "jobs", "--queue", "q", *words)
            self.assertEqual(ran.code, 2, ran)
            self.assertRegex(ran.err, f"--queue excludes .*{words[0]}")

    def test_a_worker_logs_in_over_tls_and_needs_the_right_on_its_queue(self):
        with ClosedCluster(nodes=1, settings=SETTINGS) as cluster:
            alice = cluster.user("alice")
            cluster.allow(alice, "--consumer", "--topic", "jobs", "--group", "hers")
            cluster.run("produce", "jobs", "--create", "--value", "one")
            ran = cluster.run_as(alice, "consume", "jobs", "--queue", "hers", "--timeout", str(PATIENCE))
            self.assertEqual((ran.returncode, ran.stdout), (0, "one\n"), ran.stderr)
            ran = cluster.run_as(alice, "consume", "jobs", "--queue", "other", "--follow")
            self.assertEqual((ran.returncode, ran.stdout), (5, ""), ran.stderr)
            self.assertIn("'read' on", ran.stderr)
