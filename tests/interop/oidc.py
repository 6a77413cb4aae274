"""The features of an identity provider: three nodes with TLS trust a real Keycloak, whose tokens last 20 seconds.

`oidc` is played once for all clients, ours among them. A program's action `steady` writes the numbers from 0 on to
TOPIC, about 20 a second, and reads them as the only member of the group TOPIC. It prints

  acked NUMBER, got NUMBER      for each record
  assigned                      whenever it gets partitions

When a line comes on stdin it stops writing, reads the rest and ends. A Kafka client then prints its own counts:

  reauthenticated COUNT
  broke COUNT                   connections that failed, or that a node closed

`oidc-refusals` uses the action `send` of secured.py. A program finds its settings in RDKAFKA_PROPERTIES, in
JAVA_PROPERTIES, or in the variables that the command line reads. oidc_people.py plays what needs a browser.
"""

import collections
import contextlib
import functools
import json
import os
import pathlib
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from tests.fixture import harness, python_clients
from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.interop import keycloak, matrix, secured
from tests.interop.program import SECONDS, Failed, Program, Words

HERE = pathlib.Path(__file__).resolve().parent
STEADY, REFUSALS = "oidc", "oidc-refusals"
FEATURES = {
    STEADY: "OAUTHBEARER with Keycloak, while tokens expire and its keys are rotated",
    REFUSALS: "OAUTHBEARER: a token of 40 KB is taken; a wrong audience and a missing group are refused",
}
OF_PEOPLE = ("oidc-login", "oidc-console")  # no Kafka client plays them, so they are not in the matrix
CLIENTS = ("java-3.9", "java-4", "confluent-kafka", "franz-go")
TOKEN_SECONDS = 20
KEYS_REFRESH_SECONDS = 45  # so long that a client's token usually brings a node the news of a key
PROGRESS = 40  # records that each client must write and read after each step
LEAST_RENEWALS = 3
LARGE_TOKEN_BYTES = 40_000
GROUP = "payments"
BY_NAME = "franz-go"  # an ACL names this client; the others have their rights from GROUP
TOKEN_PART = re.compile(r"eyJ[\w-]{20,}")  # the header or the claims of a JWT
ERRORS = (Failed, subprocess.SubprocessError, RuntimeError, OSError)

Outcome = tuple[str, str, str]  # a client, a feature, and matrix.WORKS or a sentence


def own_programs() -> dict[str, Words]:
    """The command line stands for the C++ library."""
    return {"jangada-cli": [sys.executable, HERE / "own_steady_commands.py", harness.BIN / "jangada"],
            "jangada-python": [python_clients.with_clients(), HERE / "own_steady.py"]}


def java_settings(client: str, who: keycloak.Credentials, ca_file: pathlib.Path) -> dict[str, str]:
    package = "org.apache.kafka.common.security.oauthbearer"
    settings = {"security.protocol": "SASL_SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": str(ca_file),
                "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": who.token_url,
                "sasl.login.callback.handler.class": f"{package}.OAuthBearerLoginCallbackHandler"}
    module = f"{package}.OAuthBearerLoginModule required"
    if client == "java-3.9":
        return settings | {"sasl.jaas.config": f'{module} clientId="{who.client_id}" clientSecret="{who.secret}";'}
    return settings | {"sasl.jaas.config": f"{module};", "sasl.oauthbearer.client.credentials.client.id": who.client_id,
                       "sasl.oauthbearer.client.credentials.client.secret": who.secret}


def librdkafka_settings(who: keycloak.Credentials, ca_file: pathlib.Path) -> dict[str, str]:
    return {"security.protocol": "SASL_SSL", "ssl.ca.location": str(ca_file), "sasl.mechanism": "OAUTHBEARER",
            "sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.token.endpoint.url": who.token_url,
            "sasl.oauthbearer.client.id": who.client_id, "sasl.oauthbearer.client.secret": who.secret}


class Tally:
    """What one program's action `steady` has printed."""

    def __init__(self) -> None:
        self.acked: list[int] = []
        self.got: list[int] = []
        self.counts: collections.Counter[str] = collections.Counter()

    def take(self, line: str) -> None:
        word, _, number = line.partition(" ")
        if word in ("acked", "got"):
            (self.acked if word == "acked" else self.got).append(int(number))
        else:
            self.counts[word] += int(number or 1)

    def judge(self, stored: Sequence[int], is_kafka: bool) -> None:
        """`stored`: what the administrator finds in the topic. Raises Failed."""
        for where, numbers in (("acknowledged", self.acked), ("in the log", stored), ("read", self.got)):
            if missing := set(range(max(self.acked, default=0) + 1)).difference(numbers):
                raise Failed(f"{len(missing)} records are not {where}, the first: {min(missing)}")
            if len(numbers) != len(set(self.acked)):
                raise Failed(f"{len(numbers)} records are {where}, in place of {len(set(self.acked))}")
        if self.counts["assigned"] != 1:
            raise Failed(f"the member got its partitions {self.counts['assigned']} times")
        if self.counts["broke"]:
            raise Failed(f"{self.counts['broke']} connections broke")
        if is_kafka and self.counts["reauthenticated"] < LEAST_RENEWALS:
            raise Failed(f"it reauthenticated only {self.counts['reauthenticated']} times")


class Stage(contextlib.ExitStack):
    """A realm, and a cluster that trusts it. The names of topics and groups begin with `shop.`."""

    def __init__(self, server: keycloak.Server) -> None:
        super().__init__()
        self.server = server

    def open(self) -> None:
        self.realm = realm = self.enter_context(contextlib.closing(keycloak.Realm(self.server, TOKEN_SECONDS)))
        self.cluster = cluster = ClosedCluster()
        realm.add_device_client("jangada-cli")
        consoles = [f"http://{address}" for address in cluster.addresses("http").split(",")]
        secret_file = self.file("console.secret", realm.add_console_client("jangada-console", consoles))
        cluster.settings = [
            f"oidc.issuer={realm.issuer}", f"oidc.audience={keycloak.AUDIENCE}",
            "oidc.principal_claim=preferred_username", f"oidc.keys_refresh_ms={KEYS_REFRESH_SECONDS * 1000}",
            "oidc.cli_client_id=jangada-cli", "oidc.console_client_id=jangada-console",
            f"oidc.console_client_secret_file={secret_file}", "groups.partitions=3",
            "tls.http_mode=off"]  # the browser does not know the cluster's authority
        self.enter_context(cluster)
        for principal in (f"Group:oidc:{GROUP}", f"User:oidc:service-account-steady-{BY_NAME}"):
            cluster.allow(Identity(principal), "--producer", "--consumer", "--prefixed", "--topic", "shop.",
                          "--group", "shop.")

    def file(self, name: str, text: str) -> pathlib.Path:
        path = self.cluster.folder / name
        path.write_text(text)
        return path

    def environment(self, client: str, who: keycloak.Credentials, topic: str) -> dict[str, str]:
        cluster = self.cluster
        return {
            "BOOTSTRAP": cluster.addresses("kafka"), "JANGADA_BOOTSTRAP": cluster.addresses(), "TOPIC": topic,
            "CA_FILE": str(cluster.ca_file), "SASL_MECHANISM": "OAUTHBEARER", "TOKEN_URL": who.token_url,
            "JANGADA_OIDC_ISSUER": self.realm.issuer, "JANGADA_OIDC_CLIENT_ID": who.client_id,
            "JANGADA_OIDC_CLIENT_SECRET_FILE": str(self.file(f"{who.client_id}.secret", who.secret)),
            "RDKAFKA_PROPERTIES": secured.properties_file(cluster.folder, librdkafka_settings(who, cluster.ca_file)),
            "JAVA_PROPERTIES": secured.properties_file(cluster.folder, java_settings(client, who, cluster.ca_file)),
            "JDK_JAVA_OPTIONS": f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={who.token_url}"}

    def counted(self, metric: str) -> int:
        """The sum over all nodes."""
        pages = [harness.Cluster.page(self.cluster, node, "/metrics") for node in self.cluster.members]
        values = re.findall(rf"^{metric}(?:{{.*}})? (\S+)$", "\n".join(pages), re.MULTILINE)
        if not values:
            raise Failed(f"no node has the metric {metric}")
        return int(sum(map(float, values)))

    def refusals(self, token: str) -> list[str]:
        """What each node that refuses the token says."""
        words = ["--token-file", str(self.file("probe.token", token)), "whoami", "--timeout", "10"]
        asked = [self.cluster.run_as(Identity(ca_file=self.cluster.ca_file), *words, node=node)
                 for node in self.cluster.members]
        return [done.stderr.strip() for done in asked if done.returncode != 0]

    def check_logs(self) -> None:
        for node in self.cluster.members.values():
            for path in (node.log, node.data / "audit.log", *node.data.glob("audit.*.log")):
                if TOKEN_PART.search(path.read_text(errors="replace")):
                    raise Failed(f"node {node.number} wrote a token to its {path.name}")


class Traffic(contextlib.ExitStack):
    """The action `steady` of all programs. One that fails drops out, and the others go on."""

    def __init__(self, stage: Stage) -> None:
        super().__init__()
        self.stage = stage
        self.programs: dict[str, Program] = {}
        self.tallies: dict[str, Tally] = collections.defaultdict(Tally)
        self.failures: dict[str, str] = {}

    def join(self, name: str, words: Words) -> None:
        who = self.stage.realm.add_service(f"steady-{name}", [] if name == BY_NAME else [GROUP])
        self.stage.cluster.run("topic", "create", f"shop.{name}", "--partitions", "3", "--replicas", "3")
        self.programs[name] = Program(words, "steady", self.stage.environment(name, who, f"shop.{name}"))
        self.callback(self.programs[name].kill)

    def _drop(self, name: str, sentence: str) -> None:
        program = self.programs.pop(name)
        program.end()
        self.failures[name] = f"{sentence}; last on stderr: {program.last_error()}"

    def wait_for_progress(self, when: str, after_seconds: float = 0) -> None:
        """Until each program has read records that it wrote so long from now."""
        time.sleep(after_seconds)
        goals: dict[str, int] = {}
        deadline = time.monotonic() + 3 * TOKEN_SECONDS
        while behind := [name for name in self.programs if len(self.tallies[name].got) < goals.get(name, sys.maxsize)]:
            for name in behind:
                program, tally = self.programs[name], self.tallies[name]
                while not program.lines.empty() and (line := program.lines.get()) is not None:
                    tally.take(line)
                goals.setdefault(name, len(tally.acked) + PROGRESS)
                if program.process.poll() is not None:
                    self._drop(name, f"it ended with {program.process.returncode} {when}")
                elif time.monotonic() > deadline:
                    self._drop(name, f"it made no progress {when}")
            time.sleep(0.2)

    def tokens(self) -> collections.Counter[str]:
        """How many each program has fetched."""
        return collections.Counter({name: self.stage.realm.events("CLIENT_LOGIN", f"steady-{name}")
                                    for name in self.programs})

    def finish(self, name: str, old_tokens: int, new_tokens: int) -> str:
        """Returns a summary; raises Failed."""
        if name in self.failures:
            raise Failed(self.failures[name])
        program, tally = self.programs[name], self.tallies[name]
        with contextlib.suppress(BrokenPipeError):  # it has ended, and stderr says why
            program.answer()
        deadline = time.monotonic() + SECONDS
        while (line := program.next_line(deadline)) is not None:
            tally.take(line)
        if program.end() != 0:
            raise Failed(program.last_error())
        tally.judge([int(word) for word in self.stage.cluster.run("consume", f"shop.{name}").split()], name in CLIENTS)
        summary = f"{len(tally.acked)} records, {old_tokens} tokens of the old key and {new_tokens} of the new"
        if min(old_tokens, new_tokens) < 2:
            raise Failed(f"it did not renew its token under each key: {summary}")
        return summary + (f", {tally.counts['reauthenticated']} reauthentications" if name in CLIENTS else "")


def rotate_under(traffic: Traffic) -> collections.Counter[str]:
    """Adds a key, and later withdraws the old one. Returns how many tokens of that each program has fetched."""
    stage, realm = traffic.stage, traffic.stage.realm
    lasting = realm.add_service("lasting", token_seconds=3600)
    old_key, old_token = realm.signing_key(), lasting.token()
    traffic.wait_for_progress("after its first token had expired", TOKEN_SECONDS)
    old_tokens = traffic.tokens()
    realm.rotate()
    if not keycloak.key_id(old_token) == old_key["kid"] != keycloak.key_id(lasting.token()):
        raise Failed("Keycloak did not change its key")
    traffic.wait_for_progress("after the old key's tokens had expired", TOKEN_SECONDS)
    if refusals := stage.refusals(old_token):
        raise Failed(f"a token of the old key was refused while that was published: {refusals[0]}")
    realm.withdraw(old_key)
    traffic.wait_for_progress("after the old key was withdrawn", KEYS_REFRESH_SECONDS)
    if failed := stage.counted("jangada_failed_logins_total"):
        raise Failed(f"the nodes counted {failed} failed logins")
    harness.wait_until(lambda: len(stage.refusals(old_token)) == stage.cluster.nodes, TOKEN_SECONDS,
                       "all nodes to refuse the withdrawn key", pause_seconds=1)
    if refusals := stage.refusals(lasting.token()):
        raise Failed(f"a token of the new key was refused: {refusals[0]}")
    return old_tokens


def play_steady(stage: Stage, programs: Mapping[str, Words]) -> Iterator[Outcome]:
    with Traffic(stage) as traffic:
        try:
            for name, words in programs.items():
                traffic.join(name, words)
            traffic.wait_for_progress("at first")
            rebalances = stage.counted("jangada_groups_rebalances_total")
            old_tokens = rotate_under(traffic)
            new_tokens = traffic.tokens() - old_tokens
            # A program that dropped out has left its group.
            if (more := stage.counted("jangada_groups_rebalances_total") - rebalances) and not traffic.failures:
                raise Failed(f"the groups rebalanced {more} times")
            stage.check_logs()
        except ERRORS as error:
            traffic.failures = dict.fromkeys(programs, str(error)) | traffic.failures
            old_tokens = new_tokens = collections.Counter()
        for name in programs:
            yield attempt(name, STEADY, functools.partial(traffic.finish, name, old_tokens[name], new_tokens[name]))


class Refusals:
    """Three service accounts, as which each client sends."""

    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self.large = stage.realm.add_service("large", [GROUP, *(f"department-{n:03}-{'x' * 85}" for n in range(300))])
        self.foreign = stage.realm.add_service("foreign", [GROUP], audience="another-service")
        self.outsider = stage.realm.add_service("outsider", ["visitors"])

    def _send(self, name: str, words: Words, who: keycloak.Credentials, refusal: str = "") -> str:
        """Returns the line of stderr that matches `refusal`."""
        environment = os.environ | self.stage.environment(name, who, f"shop.refusals-{name}")
        done = subprocess.run([*words, "send"], env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=SECONDS, check=False)
        if (done.returncode != 0) != bool(refusal) or not re.search(refusal, done.stderr):
            raise Failed(f"as {who.client_id}: expected {refusal or 'success'}, got exit {done.returncode}: "
                         f"{done.stderr.strip()[-400:]}")
        return next((line for line in done.stderr.splitlines() if re.search(refusal, line)), "")

    def play(self, name: str, words: Words) -> str:
        """Returns what the client shows for a wrong audience."""
        cluster, topic = self.stage.cluster, f"shop.refusals-{name}"
        if (size := len(self.large.token())) < LARGE_TOKEN_BYTES:
            raise Failed(f"the large token has only {size} bytes")
        cluster.run("topic", "create", topic, "--partitions", "1")
        self._send(name, words, self.large)
        self._send(name, words, self.outsider, secured.ERRORS[name].topic)
        shown = self._send(name, words, self.foreign, f"{secured.ERRORS[name].password}.*audience")
        if (stored := len(cluster.run("consume", topic).splitlines())) != 100:
            raise Failed(f"the topic has {stored} records in place of 100")
        self.stage.check_logs()
        return shown


def play_person(stage: Stage, feature: str) -> str:
    name, cluster = feature.removeprefix("oidc-") + "-ana", stage.cluster
    cluster.run("produce", f"shop.{name}", "--create", "--value", "a payment")
    cluster.run("produce", f"hidden.{name}", "--create", "--value", "a salary")
    scene = {"name": name, "password": stage.realm.add_person(name, [GROUP]), "group": GROUP,
             "issuer": stage.realm.issuer, "token_seconds": TOKEN_SECONDS, "folder": str(cluster.folder),
             "console": f"http://{cluster.address(2, 'http')}/",
             "command": [str(harness.BIN / "jangada"), "-b", cluster.addresses(), "--tls-ca", str(cluster.ca_file)]}
    # Debian's own Python, which sees Debian's Selenium.
    done = subprocess.run(["/usr/bin/python3", "-m", "tests.interop.oidc_people", feature], cwd=harness.ROOT, text=True,
                          input=json.dumps(scene), capture_output=True, timeout=SECONDS, check=False)
    if done.returncode != 0:
        raise Failed(done.stderr.rpartition("AssertionError: ")[2].strip()[:1000])
    if feature == "oidc-login" and not stage.realm.events("REVOKE_GRANT", "jangada-cli"):
        raise Failed("jangada logout did not revoke its refresh token")
    stage.check_logs()
    return done.stdout.strip()


def attempt(name: str, feature: str, action: Callable[[], str]) -> Outcome:
    """Prints how it went."""
    try:
        verdict, result = f"ok: {action()}", matrix.WORKS
    except ERRORS as error:
        verdict, result = f"FAILED: {error}", str(error)
    harness.say(f"{name}: {feature} {verdict}")
    return name, feature, result


def play(server: keycloak.Server, programs: Mapping[str, Words], features: Sequence[str]) -> Iterator[Outcome]:
    """`programs` has those of the stock clients."""
    with Stage(server) as stage:
        stage.open()
        if STEADY in features:
            yield from play_steady(stage, {**programs, **own_programs()})
        if REFUSALS in features:
            refusals = Refusals(stage)
            for name, words in programs.items():
                yield attempt(name, REFUSALS, functools.partial(refusals.play, name, words))
        for feature in OF_PEOPLE:
            if feature in features:
                yield attempt("chromium", feature, functools.partial(play_person, stage, feature))
