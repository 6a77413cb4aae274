#!/usr/bin/env python3
"""The parts of scripts/interop.sh that need no client: the matrix, and what counts as a green run."""

import itertools
import pathlib
import socket
import tempfile
import unittest
from unittest import mock

from tests.interop import consumer_protocol
from tests.interop import exactly_once
from tests.interop import examples
from tests.interop import installers
from tests.interop import interop
from tests.interop import keycloak
from tests.interop import lost_answers
from tests.interop import matrix
from tests.interop import oidc
from tests.interop import queues
from tests.interop import transcripts

ROOT = pathlib.Path(__file__).resolve().parents[2]
FEATURES = {"one": "the first", "two": "the second"}


def column(version, one, two):
    return {"version": version, "results": {"one": one, "two": two}}


class TranscriptsTest(unittest.TestCase):
    def test_a_page_names_every_call_once_and_no_run_of_it(self):
        page = transcripts.page("### tools-topics\n$ kafka-topics --topic kafka-tools-tools-topics-4711 --file /tmp/tmp.7/a.csv\n"
                                "kafka-tools-tools-topics-4711\t127.0.0.1:10092\\,127.0.0.1:10093\n### tools-perf\n$ more\n")
        self.assertIn("## tools-topics\n```\n$ kafka-topics --topic TOPIC --file a.csv\nTOPIC\tBOOTSTRAP\n```\n", page)
        self.assertIn("## tools-perf\n```\n$ more\n```\n", page)


class MatrixTest(unittest.TestCase):
    def written(self, *runs):
        with tempfile.TemporaryDirectory() as folder:
            page = pathlib.Path(folder) / "page.md"
            page.write_text(f"before\n{matrix.BEGIN}\n{matrix.END}\nafter\n")
            for columns in runs:
                matrix.write(page, columns, FEATURES)
            return page.read_text()

    def test_a_failure_is_a_no_and_what_was_not_run_is_empty(self):
        text = self.written({"a": column("1.0", matrix.WORKS, "a sentence"),
                             "b": {"version": "2", "results": {"one": matrix.NOT_A_FEATURE}}})
        self.assertIn("| | a 1.0 | b 2 |\n", text)
        self.assertIn("| the first | yes | n/a |\n", text)
        self.assertIn("| the second | no |  |\n", text)
        self.assertTrue(text.startswith("before\n") and text.endswith("\nafter\n"))

    def test_a_run_replaces_its_own_columns_only(self):
        text = self.written({"a": column("1.0", "yes", "yes"), "b": column("2", "yes", "broken")},
                            {"a": column("1.1", "yes", "broken")})
        self.assertIn("| | a 1.1 | b 2 |\n", text)
        self.assertIn("| the first | yes | yes |\n", text)
        self.assertIn("| the second | no | no |\n", text)

    def test_the_columns_of_others_stay_as_they_are(self):
        text = self.written({"a": column("1.0", "yes", "broken"), "b": {"version": "2", "results": {"one": "yes"}}},
                            {"c": column("3", "n/a", "yes")})
        self.assertIn("| | a 1.0 | b 2 | c 3 |\n", text)
        self.assertIn("| the first | yes | yes | n/a |\n", text)
        self.assertIn("| the second | no |  | yes |\n", text)

    def test_a_client_that_is_skipped_keeps_nothing_of_an_earlier_run(self):
        text = self.written({"a": column("1.0", "yes", "yes"), "b": column("2", "yes", "yes")},
                            {"a": {"version": matrix.SKIPPED, "results": {}}})
        self.assertIn("| | a skipped | b 2 |\n", text)
        self.assertIn("| the first |  | yes |\n", text)

    def test_the_tools_have_a_table_of_their_own_and_lose_no_cell(self):
        columns = {"a": column("1.0", "yes", "n/a"), "kafka-tools": column("4", "n/a", "yes")}
        text = self.written(columns, {})
        self.assertIn("| the first | yes |\n\n| | kafka-tools 4 |\n| --- | --- |\n| the second | yes |\n<!--", text)
        self.assertEqual(matrix.read(text, FEATURES), columns)

    def test_the_page_of_the_project_has_a_place_for_it(self):
        matrix.read((ROOT / "docs/reference/kafka-clients.md").read_text(), interop.FEATURES)

    def test_a_page_without_that_place_is_refused(self):
        with self.assertRaises(ValueError):
            matrix.read("nothing here", FEATURES)


class ClientsTest(unittest.TestCase):
    def test_every_client_has_its_program(self):
        for name, make in installers.CLIENTS.items():
            source = make(name, pathlib.Path("/nowhere")).source()
            self.assertTrue(any(source.glob("[cC]lient.*")), source)

    def test_a_client_that_cannot_be_installed_fails_the_run_unless_that_is_allowed(self):
        self.assertEqual(interop.verdict(passed=9, failed=0, skipped=0, allow_skip=False), 0)
        self.assertEqual(interop.verdict(passed=9, failed=0, skipped=1, allow_skip=False), 1)
        self.assertEqual(interop.verdict(passed=9, failed=0, skipped=1, allow_skip=True), 0)
        self.assertEqual(interop.verdict(passed=9, failed=1, skipped=0, allow_skip=True), 1)
        self.assertEqual(interop.verdict(passed=0, failed=0, skipped=1, allow_skip=True), 1, "nothing was tested")

    def test_a_mistyped_client_is_refused(self):
        with self.assertRaises(SystemExit) as refused:
            interop.parse(["kafka-pyhton"])
        self.assertEqual(refused.exception.code, 2)


class LostAnswersTest(unittest.TestCase):
    def setUp(self):
        self.values = [f"value-{i}" for i in range(lost_answers.RECORDS)]
        self.losses = lost_answers.Losses()

    def refused(self, sentence, values, complaint=None):
        with self.assertRaisesRegex(interop.Failed, sentence):
            lost_answers.judge(values, self.losses, complaint)

    def test_a_run_counts_only_if_an_acknowledgement_was_lost(self):
        self.assertFalse(self.losses.loses(6))
        self.refused("no answer was lost", self.values)
        self.assertTrue(self.losses.loses(0))
        lost_answers.judge(self.values, self.losses, None)

    def test_a_record_that_is_missing_there_twice_or_reported_as_failed_is_seen(self):
        self.losses.loses(0)
        self.refused("1999 of 2000 records, and 0 repetitions", self.values[1:])
        self.refused("2000 of 2000 records, and 1 repetitions", self.values + self.values[:1])
        self.refused("1999 of 2000 records, and 1 repetitions", self.values[1:] + self.values[-1:])
        self.refused("the program said: not taken", self.values, "not taken")


class ExactlyOnceTest(unittest.TestCase):
    def setUp(self):
        self.expected = exactly_once.counted(itertools.islice(exactly_once.payments(), 60))

    def refused(self, got, sentence):
        with self.assertRaisesRegex(interop.Failed, sentence):
            exactly_once.judge(self.expected, got)

    def test_accounts_may_come_in_any_order(self):
        exactly_once.judge(self.expected, sorted(self.expected, key=lambda pair: pair[0], reverse=True))

    def test_a_result_that_is_missing_or_there_twice_is_seen(self):
        self.refused(self.expected[1:], "1 of 60 results are missing.*payment-0 1")
        self.refused(self.expected[1:] + self.expected[-1:], "1 of 60 results came twice.*payment-59 3")

    def test_a_payment_that_was_counted_twice_is_seen(self):
        self.refused(self.expected[:-1] + [("account-19", "payment-59 4")], "should not be there.*payment-59 4")

    def test_an_account_out_of_order_is_seen(self):
        self.refused(self.expected[1:] + self.expected[:1], "'account-0' are out of order")


class ConsumerProtocolTest(unittest.TestCase):
    BEGINNING = ["a assigned 0", "a got 0 0", "a got 0 1"]

    def judged(self, *lines):
        judge = consumer_protocol.Judge(repeats_allowed=False)
        for line in (*self.BEGINNING, *lines):
            judge.take(line)
        return judge

    def refused(self, sentence, *lines):
        with self.assertRaisesRegex(interop.Failed, sentence):
            self.judged(*lines)

    def test_a_partition_moves_after_its_release_or_a_kill(self):
        self.assertEqual(self.judged("a revoked 0", "b assigned 0", "b got 0 2").ends[0], 3)
        self.assertEqual(self.judged("a killed", "b assigned 0", "b got 0 1").owners, {0: "b"})

    def test_two_owners_are_seen(self):
        self.refused("two owners: a and b", "b assigned 0")
        self.refused("a read partition 0, which belongs to b", "a revoked 0", "b assigned 0", "a got 0 2")

    def test_a_skipped_or_repeated_record_is_seen(self):
        self.refused("b skipped offsets 2 to 3", "a killed", "b assigned 0", "b got 0 4")
        self.refused("offset 1 of partition 0 again", "a revoked 0", "b assigned 0", "b got 0 1")

    def test_a_live_member_that_is_fenced_is_seen(self):
        self.refused("went on without a", "a lost 0")


class QueuesTest(unittest.TestCase):
    JOBS = {(0, 0): "accept", (0, 1): "reject", (0, 2): "fail"}
    LETTERS = [queues.Letter((0, 1), 1), queues.Letter((0, 2), queues.DELIVERY_LIMIT)]
    ACCEPTED = ["a got 0 0", "a accepting 0 0", "a accepted 0 0"]

    def judge(self, lines, letters=LETTERS, counted=1):
        judge = queues.Judge()
        for line in lines:
            judge.take(line)
        judge.finish(self.JOBS, letters, counted)

    def refused(self, sentence, *arguments):
        with self.assertRaisesRegex(interop.Failed, sentence):
            self.judge(*arguments)

    def test_an_acceptance_without_an_answer_may_be_repeated_and_counts_if_the_queue_confirms_it(self):
        unanswered = ["b got 0 0", "b accepting 0 0"]
        self.judge(unanswered + self.ACCEPTED)
        self.judge(unanswered)
        self.refused("the queue has accepted 0 of 3", unanswered, self.LETTERS, 0)

    def test_two_answered_acceptances_are_seen(self):
        self.refused("two answered acceptances: by a and b", [*self.ACCEPTED, "b accepted 0 0"])

    def test_a_lost_record_or_letter_is_seen(self):
        self.refused(r"neither accepted nor dead, the first: \(0, 0\)", ["a got 0 0"])
        self.refused(r"neither accepted nor dead, the first: \(0, 2\)", self.ACCEPTED, self.LETTERS[:1])

    def test_a_wrong_letter_is_seen(self):
        for fault, letter in (("two dead letters", self.LETTERS[0]), ("never produced", queues.Letter((1, 0), 5)),
                              ("both accepted and dead", queues.Letter((0, 0), 5))):
            self.refused(fault, self.ACCEPTED, [*self.LETTERS, letter])
        self.refused("died before their last delivery", self.ACCEPTED, [self.LETTERS[0], queues.Letter((0, 2), 4)])

    def test_the_feature_includes_the_shared_run_and_the_tools_and_installs_only_their_clients(self):
        arguments = interop.parse(["--feature", "queues"])
        self.assertEqual(set(arguments.feature), {"queues", "queues-shared", "tools-queues"})
        self.assertEqual(arguments.clients, ["java-4", "confluent-kafka", "franz-go", "kafka-tools"])


class OidcTest(unittest.TestCase):
    LINES = ["assigned", "acked 0", "acked 1", "got 1", "got 0", "reauthenticated 3", "broke 0"]

    def judge(self, lines, stored=(0, 1)):
        tally = oidc.Tally()
        for line in lines:
            tally.take(line)
        tally.judge(stored, is_kafka=True)

    def refused(self, sentence, *arguments):
        with self.assertRaisesRegex(interop.Failed, sentence):
            self.judge(*arguments)

    def test_a_lost_or_repeated_record_is_seen(self):
        self.judge(self.LINES)
        self.refused("1 records are not in the log, the first: 0", self.LINES, [1])
        self.refused("3 records are in the log, in place of 2", self.LINES, [0, 1, 1])
        self.refused("1 records are not read, the first: 2", [*self.LINES, "acked 2"], [0, 1, 2])
        self.refused("3 records are read, in place of 2", [*self.LINES, "got 1"])

    def test_a_rebalance_or_a_new_connection_is_no_renewal(self):
        self.refused("got its partitions 2 times", [*self.LINES, "assigned"])
        self.refused("2 connections broke", [*self.LINES, "broke 2"])
        self.refused("reauthenticated only 0 times", self.LINES[:5])

    def test_an_old_java_is_passed_over_and_the_lack_of_a_new_one_is_a_skip(self):
        with tempfile.TemporaryDirectory() as home, mock.patch.dict("os.environ", JAVA_HOME=home), \
                mock.patch.object(keycloak, "LEAST_JAVA", 1000):
            (pathlib.Path(home) / "release").write_text('JAVA_VERSION="1000.0.1"\n')
            self.assertEqual(keycloak.java_home(), pathlib.Path(home))
            (pathlib.Path(home) / "release").write_text('JAVA_VERSION="17.0.15"\n')
            with self.assertRaisesRegex(installers.Impossible, "needs Java 1000 or later"):
                keycloak.java_home()

    def test_the_feature_includes_refusals_and_people_and_installs_only_their_clients(self):
        arguments = interop.parse(["--feature", "oidc"])
        self.assertEqual(set(arguments.feature), {"oidc", "oidc-refusals", "oidc-login", "oidc-console"})
        self.assertEqual(arguments.clients, ["java-3.9", "java-4", "confluent-kafka", "franz-go"])


class ExamplesTest(unittest.TestCase):
    def setUp(self):
        offsets = [itertools.count() for _ in range(3)]  # of three partitions
        self.good = [f"{account % 3}:{next(offsets[account % 3])} account-{account} payment-{number} and more"
                     for _ in range(2) for number in range(100) for account in [number % 10]]

    def refused(self, lines, sentence):
        with self.assertRaisesRegex(examples.Wrong, sentence):
            examples.judge(lines, 2)

    def test_what_the_producer_sent_twice_is_taken(self):
        examples.judge(self.good, 2)

    def test_a_payment_lost_is_seen(self):
        self.refused(self.good[:-1], "199 payments came instead of 200")
        self.refused(self.good[:-1] + self.good[-1:] * 2, "201 payments")

    def test_a_payment_that_comes_twice_instead_of_another_is_seen(self):
        self.refused(self.good[:-1] + [self.good[0]], "the offsets of partition")

    def test_an_account_out_of_order_is_seen(self):
        swapped = {"payment-10 ": "payment-20 ", "payment-20 ": "payment-10 "}
        lines = [next((line.replace(old, new) for old, new in swapped.items() if old in line), line)
                 for line in self.good]
        self.refused(lines, "account-0 is not in order")

    def test_an_account_in_two_partitions_is_seen(self):
        last = self.good.pop()
        self.refused(self.good + ["3:0 " + last.partition(" ")[2]], "account-9 is not in one partition")

    def test_a_line_that_is_no_payment_is_shown(self):
        self.refused(["Traceback"], "printed 'Traceback'")

    def test_a_busy_port_is_named(self):
        with socket.socket() as other:
            other.bind(("127.0.0.1", 0))
            port = other.getsockname()[1]
            self.assertFalse(examples.harness.is_free(port))
            with mock.patch.object(examples.harness, "PORTS", {"kafka": port - 1}):
                self.assertEqual(examples.busy_ports(nodes=1), [port])

    def test_the_files_that_are_played_are_those_of_the_docs(self):
        played = set()
        for name, make in installers.CLIENTS.items():
            if play := make(name, pathlib.Path("/nowhere")).example():
                self.assertIn("example", make(name, pathlib.Path("/nowhere")).features(interop.FEATURES))
                for role in ("producer", "consumer"):
                    path = pathlib.Path(play[role][-1])
                    played.add(path)
                    self.assertIn(play["topic"], path.read_text())
                    self.assertIn("localhost:9092", path.read_text())
        self.assertEqual(played, {path for folder in (ROOT / "docs" / "examples").glob("kafka-*")
                                  for path in folder.iterdir() if path.suffix in (".py", ".java")})
