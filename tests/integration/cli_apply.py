"""`jangada apply` against real nodes; run by cli_test.py."""

import pathlib
import re
import shlex
import subprocess

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.harness import Cluster, wait_until
from tests.integration.cli_harness import NUMBERS, ROOT, Cli, CliTest

SETTINGS = ["shards=1", "groups.partitions=1"]
PATIENCE = 60
MATCHES = "the cluster matches the file\n"
# Each follows this good beginning of three lines, of which nothing may be created.
BEGINNING = "quotas: [{for-user: never, fetch: 1MB}]\ntopics:\n  never:\n"
MISTAKES = [
    ("  never:\n", 4, "never appears twice"),
    ("    partition: 3\n", 4, "did you mean 'partitions'?"),
    ("    partitions:\n", 4, "partitions has no value"),
    ("    partitions: 0\n", 4, "a whole number from 1 on"),
    ("    partitions: [1]\n", 4, "a single value"),
    ("    partitions: !Ref 3\n", 4, "the tag !Ref"),
    ("    partitions: 10001\n", 3, "at most 10,000"),
    ("  partitions: 3\n", 4, "must be a map"),
    ("  <<: {a: {}}\n", 4, "'<<' is not supported"),
    ("  a/b:\n", 4, "not a valid topic name"),
    ("  __consumer_offsets:\n", 4, "is internal"),
    ("    settings:\n      retention.ms: 1GiB\n", 5, "a length of time"),
    ("    settings:\n      retention: 1\n", 5, "unknown topic config"),
    ("  other: {settings: {remote.storage.enable: true}}\n", 4, "needs a bucket"),
    ("---\nacls:\n", 4, "a second YAML document"),
    ("users: [{name: a, password: b}]\n", 4, "unknown key 'users'"),
    ("queues:\n  q: {topics: [nowhere]}\n", 5, "there is no topic 'nowhere'"),
    ("queues:\n  q: {topics: never, dead-letters: never}\n", 5, "would circle"),
    ("queues:\n  q: {topics: never, dead-letters: nowhere}\n", 5, "there is no topic 'nowhere'"),
    ("  c: {settings: {cleanup.policy: compact}}\nqueues:\n  q: {topics: never, dead-letters: c}\n", 6, "is compacted"),
    ("queues:\n  q:\n    settings:\n      share.delivery.count.limit: 0\n", 7, "from 1 to 10000"),
    ("queues:\n  q:\n", 5, "topics or settings"),
    ("acls:\n  - {topic: a, operation: read}\n", 5, "either allow or deny"),
    ("acls:\n  - {allow: a, topic: a}\n", 5, "topic needs an operation"),
    ("acls:\n" + "".join(f"  - {{allow: a, topic: {name}, operation: read}}\n" for name in ("a", "b", "hr.*", "c")), 7,
     "not a pattern"),
    ("acls:\n  - {allow: a, topic: a, operation: read, host: []}\n", 5, "host is empty"),
    ("acls:\n  - {allow: a, topic: a, operation: read, prefixed: maybe}\n", 5, "true or false"),
    ("acls:\n  - allow: a, b\n", 5, "write several names as [a, b]"),
    ("acls:\n  - deny: a\u00a0b\n", 5, "a no-break space"),
    ("acls:\n  - allow: *\n", 5, "put '*' in quotes"),
    ("acls:\n  - topic: a\n    operation: read\n    allow: 'a\n", 7, "not valid YAML"),
]


class ApplyCase(CliTest):
    def file(self, text):
        path = pathlib.Path(self.cli.home.name) / f"file-{next(NUMBERS)}.yaml"
        path.write_bytes(text.encode())
        return str(path)

    def apply(self, text, *words):
        return self.table("apply", self.file(text), *words)

    def exported(self):
        return self.table("apply", "--export")

    def described(self, topic):
        return self.json("topic describe", topic)[0]


class ApplyTest(ApplyCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=SETTINGS))
        cls.cli = Cli(cls.cluster.addresses())

    def calls(self):
        """Of the services with which `apply` reads and changes the cluster, by method."""
        counts = {}
        pattern = (r'^jangada_grpc_requests_total\{(?!.*Preview)'
                   r'.*method="(\w*(?:Topic|Acl|Quota|Queue|Partitions)\w*)".*\} (\d+)')
        for method, count in re.findall(pattern, self.cluster.page(1, "/metrics"), re.MULTILINE):
            counts[method] = counts.get(method, 0) + int(count)
        return counts

    def test_the_example_of_the_manual(self):
        section = (ROOT / "docs/operate/operating.md").read_text().split("## Keep topics and ACLs in git")[1]
        text, commands = re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)[:2]
        folder = pathlib.Path(self.cli.home.name)
        (folder / "cluster.yaml").write_text(text)
        before = self.exported()
        (plan,) = self.json("apply", str(folder / "cluster.yaml"), "--dry-run", code=6)
        self.assertEqual((len(plan["changes"]), plan["applied"], self.exported()), (9, False, before))
        ran = subprocess.run(["bash", "-ec", f'jangada() {{ {shlex.join(self.cli.words([]))} "$@"; }}\n{commands}'],
                             cwd=folder, env=self.cli.environment, input="", capture_output=True, text=True,
                             timeout=PATIENCE, check=True)
        self.assertTrue(ran.stdout.startswith("+ topic payments: partitions 6, retention.ms 30d\n"), ran)
        self.assertTrue(ran.stdout.endswith("made 9 changes\n" + MATCHES), ran)
        topic = self.described("payments")
        self.assertEqual((len(topic["partitions"]), topic["configs"]), (6, {"retention.ms": "2592000000"}))
        self.assertRegex(self.table("queue describe", "settlers"), r"copy.record.enable\W+true")
        self.assertRegex(self.table("acl list", "audit"), r"allow +User:audit +\* +read +topic +prefixed +payments")
        self.assertRegex(self.table("quota list"), r"checkout .* 5MB/s")
        self.assertEqual(self.table("apply", str(folder / "present.yaml")), MATCHES)

    def test_it_changes_what_differs_and_keeps_what_the_file_lacks(self):
        self.apply("""
topics: {kept: {partitions: 2, settings: {retention.ms: 1d, retention.bytes: 1GiB}}, kept2: {}}
queues: {keeper: {topics: kept, settings: {share.delivery.count.limit: 3}}}
acls: [{allow: keeper, operation: read, topic: kept}]
quotas: [{for-client: keeper, produce: 1MB, fetch: 2MB}]""")
        before = self.exported()
        text = """
topics: {kept: {settings: {retention.ms: 2d, preallocate: False}}}
queues: {keeper: {topics: kept2}}
quotas: [{for-client: keeper, produce: 3MB}]"""
        self.assertEqual(self.apply(text), """\
~ topic kept: preallocate (default) -> false, retention.ms 24h -> 2d
~ queue keeper: reads kept2
~ quota client id keeper: produce 1MB/s -> 3MB/s
made 3 changes
""")
        gone = set(before.splitlines()) - set(self.exported().splitlines())
        self.assertEqual(gone, {"      retention.ms: 24h", "  - {for-client: keeper, produce: 1MB/s, fetch: 2MB/s}"})
        calls = self.calls()
        self.assertEqual(self.apply(text), MATCHES)
        self.assertEqual([name for name, count in self.calls().items()
                          if count != calls.get(name) and not name.startswith(("List", "Describe"))], [])

    def test_a_bad_file_changes_nothing_and_its_line_is_named(self):
        before = self.exported()
        for text, line, sentence in [("# nothing\n", 1, "is empty"), ("{topics: {}},\n", 1, "second YAML document"),
                                     *((BEGINNING + rest, line, sentence) for rest, line, sentence in MISTAKES)]:
            with self.subTest(text):
                file = self.file(text)
                ran = self.cli.run("apply", file)
                self.assertEqual((ran.code, ran.out), (2, ""), ran)
                self.assertIn(f"jangada: line {line} of {file}: ", ran.err)
                self.assertIn(sentence, ran.err)
        self.assertEqual(self.exported(), before)

    def test_what_the_cluster_would_refuse_changes_nothing(self):
        topic = self.topic(partitions=2)
        self.table("group reset-offsets", "taken", topic, "--to", "beginning")
        before = self.exported()
        for rest, code, sentence in [(f"  {topic}: {{partitions: 1}}", 5, "cannot be reduced"),
                                     (f"  {topic}: {{replicas: 2}}", 2, "need as many nodes"),
                                     (f"  {topic}: {{settings: {{min.insync.replicas: 3}}}}", 2, "set at most 1"),
                                     (f"  {topic}: {{settings: {{max.message.bytes: 1GiB}}}}", 2, "no batch above"),
                                     ("  other: {replicas: 2}", 2, "need as many nodes"),
                                     ("queues: {taken: {topics: never}}", 5, "a consumer group has the name")]:
            with self.subTest(rest):
                error = self.refused(code, sentence, "apply", self.file(BEGINNING + rest))
                self.assertTrue(error["message"].startswith("line 4 of "), error)
        self.assertEqual(self.exported(), before)

    def test_a_quota_that_can_match_nobody_changes_nothing(self):
        file = self.file("quotas:\n  - {for-user: early, fetch: 1MB}\n  - {for-client: 'billing-*', fetch: 1MB}\n")
        self.refused(2, "line 3 of ", "apply", file)
        self.assertNotIn("early", self.exported())

    def test_deleting_records_or_moving_keys_needs_yes_before_anything_changes(self):
        topic = self.topic(records=10)
        self.table("produce", topic, "--key", "k", "--value", "v")
        before = self.exported()
        for change in ("settings: {retention.bytes: 1}", "settings: {cleanup.policy: compact}", "partitions: 2"):
            file = self.file(BEGINNING + f"  {topic}: {{{change}}}")
            self.refused(5, "give --yes", "apply", file, data="y\n")
            self.assertEqual(self.cli.on_a_terminal("apply", file, typed=b"y\nn\n").code, 5)
        self.assertEqual(self.exported(), before)
        self.apply(f"topics: {{{topic}: {{partitions: 2, settings: {{cleanup.policy: compact}}}}}}", "--yes")
        described = self.described(topic)
        self.assertEqual((len(described["partitions"]), described["compacted"]), (2, True))

    def test_odd_names_survive_the_export_into_another_cluster(self):
        self.apply("\ufeff" + r"""
topics: {"null": {settings: {cleanup.policy: "compact,delete", retention.bytes: 1234567}}, "-": {}, "007": {}}
queues: {"a: #ü\u202e": {topics: ["007", "-"]}, later: {settings: {share.retry.backoff.ms: 1m}}}
acls:
  - {deny: ["CN=a,OU=b", "*"], operation: all, group: ["x,y", "~", "a:"], host: "fe80::1"}
  - {allow: "Group:oidc:ops", operation: describe, cluster: yes}
quotas: [{default-user: true, for-client: "[a]", fetch: 1234567}]
""".replace("\n", "\r\n"))
        text = self.exported()
        self.assertEqual(self.apply(self.json("apply", "--export")[0]["file"]), MATCHES)
        self.assertNotIn("cannot be applied", text)
        with Cluster(nodes=1, settings=SETTINGS) as other:
            other.run("apply", self.file(text))
            self.assertEqual(other.run("apply", "--export"), text)

    def test_it_finishes_after_it_was_killed_and_the_calls_grow_with_the_topics_only(self):
        text = "topics:\n" + "".join(f"  many-{i}:\n" for i in range(30))
        text += "acls:\n" + "".join(f"  - {{allow: many, operation: read, topic: many-{i}}}\n" for i in range(150))
        before = self.calls()
        with self.cli.start("apply", self.file(text), stdin=subprocess.DEVNULL) as process:
            wait_until(lambda: "many-0" in self.table("topic list"), PATIENCE, "the first topic")
            process.kill()
        self.apply(text)
        self.assertEqual(self.apply(text, "--dry-run"), MATCHES)
        self.assertEqual(self.table("topic list").count("many-"), 30)
        calls = {name: count - before.get(name, 0) for name, count in self.calls().items()}
        self.assertEqual(calls["CreateAcls"], 1)
        self.assertLessEqual(calls["CreateTopic"], 3 * 30)  # checked in two runs, created in one


class ApplyOnThreeNodesTest(ApplyCase):
    def test_the_number_of_replicas_follows_the_file(self):
        cluster = self.enterContext(Cluster(nodes=3, settings=SETTINGS))
        self.cli = Cli(cluster.addresses())
        topic = self.topic(records=10)
        text = f"topics: {{{topic}: {{replicas: 3}}}}"
        self.assertIn(f"~ topic {topic}: replicas 1 -> 3\n", self.apply(text))
        wait_until(lambda: self.cli.run("apply", self.file(text), "--dry-run").code == 0, PATIENCE, "no drift")
        self.assertEqual(self.described(topic)["replicas"], 3)

    def test_dropping_replicas_needs_yes_before_anything_changes(self):
        cluster = self.enterContext(Cluster(nodes=2, settings=SETTINGS))
        self.cli = Cli(cluster.addresses())
        cluster.run("topic", "create", "twice", "--replicas", "2")
        file = self.file(BEGINNING + "  twice: {replicas: 1}")
        warning = "would keep only 1 of its 2 replicas. Its records would be lost with the disk of node"
        self.assertIn(warning, self.refused(5, "give --yes", "apply", file)["message"])
        for words, typed in ((("apply", file), b"y\nn\n"), (("topic", "alter", "twice", "--replicas", "1"), b"n\n")):
            declined = self.cli.on_a_terminal(*words, typed=typed)
            self.assertEqual((declined.code, warning in declined.out), (5, True), declined)
        self.assertNotIn("never", self.exported())
        self.assertEqual(self.described("twice")["replicas"], 2)
        self.table("apply", file, "--yes")
        self.assertEqual(self.described("twice")["replicas"], 1)

    def test_replicas_that_are_still_being_copied_are_a_difference(self):
        cluster = self.enterContext(Cluster(nodes=2, settings=SETTINGS))
        self.cli = Cli(cluster.addresses())
        cluster.run("topic", "create", "slow", "--replicas", "1")
        lines = ("x" * 10_000 + "\n") * 1000
        subprocess.run([*cluster.command(), "produce", "slow"], input=lines, text=True, check=True)
        file = self.file("topics: {slow: {replicas: 2}}")
        with subprocess.Popen([*cluster.command(), "apply", file, "--rate", "100kB"]) as interrupted:
            wait_until(lambda: self.described("slow")["replicas"] == 2, PATIENCE, "the move to begin")
            interrupted.kill()
        self.assertIn("replicas (not in all partitions) -> 2", self.cli.run("apply", file, "--dry-run").out)


class ApplyWithRightsTest(ApplyCase):
    def test_a_team_needs_rights_only_for_what_its_file_has(self):
        cluster = self.enterContext(ClosedCluster(nodes=1))
        team = cluster.user("team")
        cluster.allow(team, "--operation", "create,describe", "--topic", "team.", "--prefixed")
        self.cli = Cli(cluster.addresses())
        self.refused(5, "line 3 of", "apply", self.file("topics:\n  team.a:\n  other:\n"), *team.options())
        self.assertNotIn("team.a", cluster.run("topic", "list"))
        self.apply("topics:\n  team.a:\n", *team.options())
        hidden = self.file("topics: {team.a: {settings: {retention.ms: 1d}}}")
        self.refused(5, "describe-configs", "apply", hidden, *team.options())
