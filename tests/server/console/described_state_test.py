"""What a node and the command line say of queues, transactions and a user's rights; the console shows the same."""

import contextlib
import json
import time

from tests.fixture.local_cluster import wait_until
from tests.server.console import queue_case
from tests.server.grpc.raw_client import RawClient


class DescribedStateTest(queue_case.QueueCase):
    def warnings_of(self, *words: str) -> str:
        done = self.cluster.run_as(self.cluster.admin, *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def test_a_queue_has_the_causes_of_status_also_where_no_single_partition_has_them(self) -> None:
        self.dead_queue("fatal", 6, 6)
        wait_until(lambda: any(one.kind == "queue_jobs_dying"
                               for one in self.admin.call("ClusterStatus/GetStatus").causes),
                   60, "the cause in the status")
        described = self.admin.call("Queue/DescribeQueue", queue="fatal")
        [listed] = [one for one in self.admin.call("Queue/ListQueues").queues if one.queue == "fatal"]
        self.assertEqual([cause.kind for cause in described.causes], ["queue_jobs_dying"])
        self.assertEqual(list(listed.topics[0].causes), list(described.causes))

    def test_a_queue_counts_what_a_transaction_holds_back(self) -> None:
        self.topic("held", 0)
        self.worker("held", 0)
        self.open_transaction("held")
        self.admin.call("Log/Produce", topic="held", records=[{}, {}])
        wait_until(lambda: self.backlog("held", "waiting") == [0], 60, "the queue to open")
        self.assertIn("wait behind an open transaction", self.warnings_of("queue", "describe", "held"))
        self.assertEqual(self.backlog("held", "held_back"), [3])

    def test_records_without_their_dead_letters_are_reported_as_still_dead(self) -> None:
        self.dying_queue("owing")
        [outcome] = self.admin.call("Queue/RedriveQueue", queue="owing", places={"topic": "owing"}).partitions
        self.assertEqual((outcome.redriven, outcome.still_dead), (0, 2))
        self.assertIn("once its dead letter is written", self.warnings_of("queue", "redrive", "owing"))
        self.assertIn("1 record of", self.warnings_of("queue", "discard", "owing", "--offsets", "1-5", "--yes"))
        self.assertIn("the list lacks 2 records", self.warnings_of("queue", "dead", "owing"))

    def test_the_calls_that_a_user_may_not_make_are_listed_for_a_topic(self) -> None:
        writer = self.user("writer", "--topic", "his", "--operation", "write")
        client = self.enterContext(contextlib.closing(RawClient(self.cluster.address(1), writer)))
        for topic, may_produce in (("his", True), ("hers", False), ("", True)):
            denied = client.call("Auth/WhoAmI", topic=topic).denied_calls
            self.assertEqual("Log/Produce" not in denied, may_produce, topic)
            self.assertLessEqual({"Admin/DeleteTopic", "Admin/CreateTopic", "Security/ListUsers"}, set(denied))
            self.assertNotIn("Admin/ListTopics", denied)
        self.assertEqual(list(self.admin.call("Auth/WhoAmI").denied_calls), [])

    def test_the_restart_of_its_coordinator_does_not_make_a_transaction_younger(self) -> None:
        """Runs last, by its name."""
        def described() -> dict[str, int]:
            return json.loads(self.cluster.run("transaction", "describe", "aged", "-o", "json", "--timeout", "50"))
        self.topic("aged", 0)
        self.open_transaction("aged")
        wait_until(lambda: self.admin.call("Transactions/Describe", transactional_id="aged").open_ms > 2000, 60,
                   "the transaction to age", pause_seconds=0.2)
        self.cluster.kill(1)
        self.cluster.start(1)
        asked_ms = time.time() * 1000
        after = described()
        self.assertGreater(after["open_ms"], asked_ms - after["start_ms"] - 1000)
