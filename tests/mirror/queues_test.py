"""Queues in a mirror: their settings follow, and a planned switch repeats and loses no job unasked."""

import json
from datetime import timedelta

import jangada

from tests.mirror.mirror_case import MirrorCase, eventually
from tests.mirror.mirroring import PATIENCE

LIMIT = "share.delivery.count.limit"


class QueuesTest(MirrorCase):
    def setUp(self):
        super().setUp()
        self.there.create_topic(self.name)

    def settings(self, cluster):
        said = cluster.run("queue", "describe", self.name, "-o", "json", check=False)
        return json.loads(said or "{}").get("settings")

    def work(self, *settlements):
        with jangada.Worker(self.there, self.name, self.name) as worker:
            for settle in settlements:
                settle(worker.poll(PATIENCE)).result(PATIENCE)

    def refusal_of_promote(self, mirror):
        mirror.await_ends(self.ends())
        said = self.refusal(mirror.command("promote", "--quiet", "0s", "--yes"))
        self.assertRegex(said, "Drain the queue .* --allow-undrained-queues")
        self.assertRaisesRegex(jangada.JangadaError, "is a mirror", self.fill, 1, client=self.here)
        return said

    def test_all_settings_follow_also_back_to_their_defaults(self):
        self.there.create_topic(letters := f"{self.name}-letters")
        self.there.create_queue(self.name, self.name, configs={
            LIMIT: 50, "share.session.timeout.ms": 4000, "share.heartbeat.interval.ms": 1000})
        self.source.run("queue", "alter", self.name, "--dead-letters", letters, "--reset", "share.retry.backoff.ms")
        with self.mirror() as mirror:
            eventually(lambda: self.settings(self.target) == self.settings(self.source), "the settings")
        self.source.run("queue", "alter", self.name, "--reset", LIMIT, "--set", "share.deliver.at.enable=false")
        self.assertEqual(mirror.promote()["notes"], [])
        self.assertEqual(self.settings(self.target), self.settings(self.source))

    def test_a_missing_dead_letter_topic_holds_the_switch_and_the_other_settings_are_copied(self):
        self.there.create_topic("not-mirrored")
        self.there.create_queue(self.name, self.name, configs={LIMIT: 50})
        self.source.run("queue", "alter", self.name, "--dead-letters", "not-mirrored")
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            said = self.refusal(mirror.command("promote", "--quiet", "0s", "--yes"))
            self.assertRegex(said, "would lose its dead-letter topic 'not-mirrored' .*does not exist")
            self.assertRaisesRegex(jangada.JangadaError, "is a mirror", self.fill, 1, client=self.here)
            self.assertEqual(self.here.describe_queue(self.name).configs[LIMIT], "50")
            self.here.create_topic("not-mirrored")
            self.assertEqual(mirror.promote()["notes"], [])
        self.assertEqual(self.settings(self.target), self.settings(self.source))

    def test_finished_jobs_behind_a_delayed_one_are_repeated_only_if_that_is_accepted(self):
        self.there.produce(self.name, "tomorrow", headers=jangada.deliver_at(timedelta(days=1)))
        self.fill(4)
        self.work(*[jangada.Job.ack] * 4)
        loss = f"queue '{self.name}' may repeat up to 4 finished jobs"
        with self.mirror() as mirror:
            self.assertIn(loss, self.refusal_of_promote(mirror))
            self.assertEqual(mirror.promote("--allow-undrained-queues")["notes"], [loss])

    def test_a_dead_job_holds_the_switch_until_it_is_resolved_and_waiting_jobs_do_not(self):
        self.fill(2)
        self.work(jangada.Job.reject, jangada.Job.ack)
        with self.mirror() as mirror:
            self.assertIn(f"queue '{self.name}' loses 1 dead job", self.refusal_of_promote(mirror))
            self.source.run("queue", "redrive", self.name)
            self.work(jangada.Job.ack)
            self.fill(3)
            self.assertEqual(mirror.promote()["notes"], [])
        with jangada.Worker(self.here, self.name, self.name) as worker:
            self.assertEqual(worker.poll(PATIENCE).offset, 2)

    def test_a_mirror_copies_a_job_that_is_due_after_the_retention(self):
        self.there.create_queue(self.name, self.name, configs={"share.deliver.at.enable": False})
        with self.mirror() as mirror:
            mirror.await_ends(self.ends())
            self.here.create_queue(f"{self.name}-here", self.name)
            self.there.produce(self.name, "next month", headers=jangada.deliver_at(timedelta(days=30)))
            mirror.await_ends({(self.name, 0): 1})
