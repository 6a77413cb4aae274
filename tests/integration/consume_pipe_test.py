"""`jangada consume --queue` and `--group` into a pipe: a record is done only once the reader has come back for more."""

import io
import os
import signal
import socket
import subprocess
import time
from typing import Any

from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

DIES_AT_3 = 'while read -r job; do [ "$job" = 3 ] && exit 1; done'


class PipeCase(ClusterCase):
    """The topic of a test, and its queue or group, have one name. Its records are their offsets."""

    option: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(new_cluster(1, "shards=1", "groups.initial_rebalance_delay_ms=0"))

    def setUp(self) -> None:
        self.name = self.id().rpartition(".")[2]
        self.do("topic", "create", self.name)

    def fill(self, count: int, first: int = 0) -> None:
        self.do("produce", self.name, data="".join(f"{n}\n" for n in range(first, first + count)).encode())

    def start(self, *words: str, stdout: int = subprocess.PIPE) -> subprocess.Popen[bytes]:
        """Its stdout has no buffer, so the test takes only the lines that it asks for."""
        command = [*self.cluster.command(), "consume", self.name, self.option, self.name, "--timeout", str(PATIENCE)]
        process = self.enterContext(subprocess.Popen([*command, *words], stdout=stdout, bufsize=0))
        self.addCleanup(process.kill)
        return process

    def take(self, pipe: io.RawIOBase, count: int) -> list[int]:
        return [int(pipe.readline()) for _ in range(count)]

    def rest(self) -> list[int]:
        return sorted(map(int, self.do("consume", self.name, self.option, self.name).split()))


class EitherWay:
    """What holds for a queue and for a group."""

    def test_a_shell_loop_that_dies_loses_neither_its_job_nor_those_in_the_pipe(self) -> None:
        self.fill(1000)
        consumer = self.start()
        subprocess.run(["sh", "-c", DIES_AT_3], stdin=consumer.stdout, timeout=PATIENCE, check=False)
        consumer.stdout.close()
        self.assertEqual(consumer.wait(PATIENCE), -signal.SIGPIPE)
        self.assertEqual(self.rest(), list(range(3, 1000)))

    def test_nor_does_one_that_dies_while_the_pipe_is_full(self) -> None:
        self.fill(200)
        consumer = self.start("--format", "%v" + " " * 10_000 + "\\n")
        self.assertEqual(self.take(consumer.stdout, 4), [0, 1, 2, 3])
        consumer.stdout.close()
        self.assertEqual(consumer.wait(PATIENCE), -signal.SIGPIPE)
        self.assertEqual(self.rest(), list(range(3, 200)))

    def test_nor_does_the_reader_of_a_socket(self) -> None:
        self.fill(50)
        ours, theirs = socket.socketpair()
        with ours, theirs, ours.makefile("rb", buffering=0) as lines:
            consumer = self.start(stdout=theirs.fileno())
            self.assertEqual(self.take(lines, 4), [0, 1, 2, 3])
            ours.recv(1, socket.MSG_PEEK)
        self.assertEqual(consumer.wait(PATIENCE), -signal.SIGPIPE)
        self.assertEqual(self.rest()[-47:], list(range(3, 50)))

    def test_a_record_is_done_when_the_next_is_taken_and_the_last_when_the_input_ends(self) -> None:
        self.fill(5)
        consumer = self.start()
        self.take(consumer.stdout, 3)
        self.eventually(lambda: self.done() == 2, "two records to be done")
        self.assertIsNone(consumer.poll())
        self.assertEqual(self.take(consumer.stdout, 2), [3, 4])
        self.assertEqual((consumer.wait(PATIENCE), self.done()), (0, 5))

    def test_a_slow_reader_is_given_no_more_than_it_takes_in_a_second(self) -> None:
        self.fill(1000)
        consumer = self.start("--follow")
        self.take(consumer.stdout, 3)
        self.eventually(lambda: self.done() == 2, "two records to be done")
        self.assertLessEqual(len(consumer.stdout.read(10_000).split()), 3)

    def test_a_follower_ends_with_a_reader_that_dies_at_the_last_record(self) -> None:
        self.fill(3)
        consumer = self.start("--follow")
        self.take(consumer.stdout, 3)
        self.eventually(lambda: self.done() == 2, "two records to be done")
        consumer.stdout.close()
        self.assertEqual(consumer.wait(PATIENCE), -signal.SIGPIPE)
        self.assertEqual(self.rest(), [2])

    def test_a_signal_ends_the_input_of_a_reader_that_lives_on(self) -> None:
        self.fill(3)
        consumer = self.start("--follow")
        self.take(consumer.stdout, 3)
        consumer.terminate()
        self.assertEqual((consumer.wait(PATIENCE), self.done()), (0, 3))

    def test_a_signal_waits_for_a_reader_that_has_become_slow(self) -> None:
        self.fill(150)
        consumer = self.start("--follow")
        taken = self.take(consumer.stdout, 120)
        consumer.terminate()
        while line := consumer.stdout.readline():
            taken.append(int(line))
            time.sleep(0.15)  # its work, which adds up to more than the wait for a reader that takes nothing
        self.assertEqual((consumer.wait(PATIENCE), sorted(taken + self.rest())), (0, list(range(150))))

    def test_a_signal_that_ends_the_reader_too_loses_nothing(self) -> None:
        self.fill(3)
        consumer = self.start("--follow")
        self.take(consumer.stdout, 3)
        consumer.send_signal(signal.SIGSTOP)
        os.waitpid(consumer.pid, os.WUNTRACED)
        consumer.send_signal(signal.SIGINT)
        consumer.stdout.close()
        consumer.send_signal(signal.SIGCONT)
        self.assertIn(consumer.wait(PATIENCE), (0, -signal.SIGPIPE))  # by which of the two it sees first
        self.assertEqual(self.rest(), [2])

    def test_one_record_for_a_reader_that_ends_with_it_is_done(self) -> None:
        self.fill(2)
        consumer = self.start("--count", "1")
        self.take(consumer.stdout, 1)
        consumer.stdout.close()
        self.assertEqual(consumer.wait(PATIENCE), 0)
        self.assertEqual(self.rest(), [1])


class QueuePipeTest(EitherWay, PipeCase):
    option = "--queue"

    def setUp(self) -> None:
        super().setUp()
        self.do("queue", "create", self.name, self.name, "--set", "share.retry.backoff.ms=0")

    def queue(self) -> Any:
        return self.json("queue", "describe", self.name)

    def done(self) -> Any:
        return self.queue()["accepted_total"]

    def alter(self, setting: str) -> None:
        self.do("queue", "alter", self.name, "--set", setting)

    def test_the_last_job_is_accepted_if_its_reader_lives_until_the_lock_ends(self) -> None:
        self.alter("share.record.lock.duration.ms=2s")
        self.fill(1)
        consumer = self.start("--follow")
        self.take(consumer.stdout, 1)
        self.eventually(lambda: self.done() == 1, "the job to be accepted")
        self.assertIsNone(consumer.poll())

    def test_only_the_job_that_ends_its_readers_uses_up_deliveries(self) -> None:
        self.alter("share.delivery.count.limit=1")
        self.fill(6)
        consumer = self.start()
        self.take(consumer.stdout, 4)
        consumer.stdout.close()
        consumer.wait(PATIENCE)
        [dead] = self.json("queue", "dead", self.name)["records"]
        self.assertEqual(dead["value"], "3")
        self.assertIn("reader", dead["reason"])
        self.assertEqual(self.rest(), [4, 5])

    def test_suspects_come_although_the_reader_has_a_job(self) -> None:
        self.alter("share.delivery.count.limit=2")
        self.alter("share.record.lock.duration.ms=2s")
        self.fill(2)
        killed = self.start()
        self.take(killed.stdout, 1)
        self.eventually(lambda: self.queue()["in_flight"] == 2, "the worker to hold both")
        killed.kill()
        self.eventually(lambda: self.queue()["waiting"] == 2, "their locks to end")
        self.fill(1, first=2)
        self.assertEqual(self.rest(), [0, 1, 2])

    def test_jobs_do_not_pile_up_in_the_pipe_where_locks_are_not_renewed(self) -> None:
        self.alter("share.renew.acknowledge.enable=false")
        self.alter("share.record.lock.duration.ms=1h")
        self.fill(10)
        consumer = self.start()
        self.take(consumer.stdout, 3)
        self.eventually(lambda: self.done() == 2, "two jobs to be done")
        self.assertEqual(consumer.stdout.read(1000), b"3\n")


class GroupPipeTest(EitherWay, PipeCase):
    option = "--group"

    def group(self) -> Any:
        return self.json("group", "describe", self.name)

    def done(self) -> int:
        return sum(partition["committed"] or 0 for partition in self.group()["partitions"])

    def rebalance(self) -> None:
        """A member of another topic comes and goes."""
        self.do("produce", "other", "--create", "--value", "x")
        self.do("consume", "other", "--group", self.name, "--from", "end")

    def test_a_rebalance_repeats_nothing_that_is_in_the_pipe(self) -> None:
        self.fill(5)
        consumer = self.start("--follow")
        self.take(consumer.stdout, 2)
        self.rebalance()
        self.fill(1, first=5)
        self.assertEqual(self.take(consumer.stdout, 4), [2, 3, 4, 5])

    def test_a_partition_moves_with_the_record_at_hand_and_without_those_before_it(self) -> None:
        for number, words in enumerate([[], ["--incremental"]]):
            self.name += str(number)
            self.do("topic", "create", self.name, "--partitions", "2")
            began = time.monotonic()
            first = self.start("--follow", *words)
            for partition in ("0", "1", "0", "1"):
                self.do("produce", self.name, "--partition", partition, "--value", "0")
                self.take(first.stdout, 1)
            second = self.start("--follow", *words)
            self.eventually(lambda: [len(one["partitions"]) for one in self.group()["members"]] == [1, 1], "shares")
            self.eventually(lambda: self.done() >= 3, "what the reader has finished to be committed")
            # Its last record counts as done only after 24 s, which a slow machine may have taken.
            self.assertTrue(self.done() == 3 or time.monotonic() - began > 24)
            first.kill()
            second.kill()
