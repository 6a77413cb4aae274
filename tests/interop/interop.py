"""Stock Kafka clients against three nodes: installs each client, runs its program once for each feature, kills
leaders and members when the program asks for it, and writes the matrix of docs/reference/kafka-clients.md.

A client is a folder of clients/ and a class of installers.py. Its program is run as `PROGRAM FEATURE` with BOOTSTRAP
and TOPIC in its environment, TOPIC naming a topic of its own that does not exist yet. It exits with 0 if the feature
works and with one sentence on stderr if not. On stdout it may ask for help, a word a line, and waits for "done" on
stdin: `@kill-leader` kills the node that leads partition 0 of TOPIC (it is started again after the program).
The feature `group` is played by several processes (see play_group), `example` is a pair of docs/examples (see
examples.py), exactly_once.py and read_committed.py play those of transactions, lost_answers.py that of retries,
hindered_reads.py those of buckets and quotas, queues.py that of a queue which all clients share, secured.py those of a
closed cluster, and oidc.py those of an identity provider. Python 3, standard library only.
"""

import argparse
import json
import os
import pathlib
import queue
import subprocess
import sys
import tempfile
import time

from tests.interop import compacted
from tests.interop import consumer_protocol
from tests.interop import exactly_once
from tests.interop import examples
from tests.fixture import harness
from tests.interop import hindered_reads
from tests.interop import installers
from tests.interop import keycloak
from tests.interop import lost_answers
from tests.interop import matrix
from tests.interop import mirror
from tests.interop import nearest_replica
from tests.interop import object_storage
from tests.interop import oidc
from tests.interop import ordered_queue
from tests.interop import queues
from tests.interop import read_committed
from tests.interop import secured
from tests.interop import transcripts
from tests.interop import typescript
from tests.interop.program import SECONDS, Failed, Program

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]

FEATURES = {
    "create": "create, list and describe a topic",
    "produce-none": "produce without compression",
    "produce-gzip": "produce with gzip",
    "produce-snappy": "produce with snappy",
    "produce-lz4": "produce with lz4",
    "produce-zstd": "produce with zstd",
    "idempotent": "idempotent produce",
    **lost_answers.FEATURES,
    "assignment": "consume by assignment, seek to both ends",
    "timestamps": "seek by timestamp",
    "headers": "headers",
    "nulls": "null keys and values, tombstones",
    "large": "1 MB records",
    "admin": "configs, more partitions, delete records, delete a topic",
    "failover": "a leader killed in the middle",
    "commit": "commit and resume",
    "group": "a group: a member joins, one is killed",
    **consumer_protocol.FEATURES,
    "read-committed": "`read_committed` among committed, aborted and open transactions",
    "exactly-once": "exactly once, while nodes and the program are killed in its transactions",
    **compacted.FEATURES,
    **hindered_reads.FEATURES,
    **nearest_replica.FEATURES,
    **queues.FEATURES,
    "lacking": "a streams group ends at once, with an error",
    "example": "its pair in `docs/examples`, unchanged, with `localhost:9092`",
    "tools-topics": "`kafka-topics`: create, list, describe, more partitions, delete",
    "tools-configs": "`kafka-configs`: set, show, take back",
    "tools-groups": "`kafka-consumer-groups`: list, describe, reset offsets, delete",
    "tools-offsets": "`kafka-get-offsets`: latest, earliest, of the greatest timestamp",
    "tools-moves": "`kafka-reassign-partitions`, `kafka-leader-election`",
    "tools-perf": "`kafka-producer-perf-test`, `kafka-consumer-perf-test`",
    "tools-verifiable": "`kafka-verifiable-producer`, `kafka-verifiable-consumer`",
    "tools-transactions": "`kafka-transactions`: list, describe, describe producers, find hanging, abort",
    "tools-cluster": "`kafka-features`, `kafka-metadata-quorum`, `kafka-cluster`",
    "tools-queues": "`kafka-share-groups`, `kafka-console-share-consumer`, `kafka-groups`, `kafka-configs` for groups",
    "tools-lacking": "`kafka-delegation-tokens` says that there are none",
    **secured.FEATURES,
    **oidc.FEATURES,
}
OF_OIDC = [*oidc.FEATURES, *oidc.OF_PEOPLE]
OF_QUEUES = [*queues.FEATURES, "tools-queues"]
APART = [object_storage.FEATURE, mirror.FEATURE, typescript.FEATURE]  # they have clients and nodes of their own


class Stage:
    """A cluster that the features of all clients are played on."""

    def __init__(self, cluster, transcript):
        self.cluster = cluster
        self.transcript = transcript  # a file to which a program may add what it was told
        self.killed = []

    def bootstrap(self):
        return self.cluster.addresses("kafka")

    def kill(self, node):
        self.cluster.kill(node)
        self.killed.append(node)

    def kill_leader(self, topic, partition=0):
        self.kill(harness.wait_until(lambda: self.cluster.leaders(topic).get(partition), 30, f"a leader of {topic}"))

    def start(self, node):
        self.cluster.start(node)

    def mend(self):
        for node in self.killed:
            self.start(node)
        if self.killed:
            self.cluster.run("wait", "--caught-up", "--timeout", "60s", timeout=90)
        self.killed.clear()

    def play(self, words, feature, topic):
        """One feature, to its end. Raises Failed."""
        environment = {"BOOTSTRAP": self.bootstrap(), "TOPIC": topic, "TRANSCRIPT": str(self.transcript)}
        if feature == "group":
            return self.play_group(words, environment)
        program = Program(words, feature, environment)
        deadline = time.monotonic() + SECONDS
        try:
            while (line := program.next_line(deadline)) is not None:
                if line == "@kill-leader":
                    self.kill_leader(topic)
                    program.answer()
            if program.end() != 0:
                raise Failed(program.last_error())
        finally:
            program.kill()

    def play_group(self, words, environment):
        """A producer goes on; member A reads alone, B joins, B is killed, and A reads on. `member` prints
        "assigned N" for each assignment and "got VALUE" for each record; every value must be got."""
        topic = environment["TOPIC"]
        self.cluster.run("topic", "create", topic, "--partitions", "4", "--replicas", "3")
        deadline = time.monotonic() + SECONDS
        members = [Program(words, "member", environment)]
        seen = [{"assigned": None, "got": set()}, {"assigned": None, "got": set()}]

        def look():
            for member, state in zip(members, seen):
                while True:
                    try:
                        line = member.lines.get_nowait()
                    except queue.Empty:
                        break
                    if line is None:
                        raise Failed(f"a member ended: {member.last_error()}")
                    word, _, rest = line.partition(" ")
                    if word == "assigned":
                        state["assigned"] = int(rest)
                    elif word == "got":
                        state["got"].add(rest)

        def wait_for(condition, what):
            while not condition():
                if time.monotonic() > deadline:
                    raise Failed(f"waited in vain until {what}; last on stderr: {members[0].last_error()}")
                look()
                time.sleep(0.05)

        def produce(first, end):
            values = [f"value-{i}" for i in range(first, end)]
            subprocess.run([harness.BIN / "jangada", "-b", self.cluster.addresses(), "produce", topic],
                           input="\n".join(values) + "\n", text=True, check=True, timeout=60,
                           capture_output=True)
            return set(values)

        try:
            sent = produce(0, 200)
            wait_for(lambda: seen[0]["assigned"] == 4 and seen[0]["got"] >= sent, "one member read everything")
            members.append(Program(words, "member", environment))
            wait_for(lambda: seen[0]["assigned"] == 2 and seen[1]["assigned"] == 2, "two members share the partitions")
            sent |= produce(200, 400)
            wait_for(lambda: (seen[0]["got"] | seen[1]["got"]) >= sent, "two members read everything")
            members.pop().kill()
            wait_for(lambda: seen[0]["assigned"] == 4, "the member that is left has all partitions again")
            sent |= produce(400, 600)
            wait_for(lambda: (seen[0]["got"] | seen[1]["got"]) >= sent, "the member that is left read on")
        finally:
            for member in members:
                member.kill()


def play_client(stage, client, features, closed_stage=None):
    """{feature: "yes" or a sentence}; prints as it goes."""
    results = {}
    for feature in features:
        if feature not in client.features(FEATURES):
            results[feature] = matrix.NOT_A_FEATURE
            continue
        if not client.is_written_for(feature) or not secured.is_written_for(client, feature):
            continue
        if not consumer_protocol.is_written_for(client.name, feature):
            continue
        if feature in nearest_replica.FEATURES and client.name not in nearest_replica.CLIENTS:
            continue
        if feature == queues.SHARED or feature in oidc.FEATURES:  # after all clients: see main
            continue
        started = time.monotonic()
        topic = f"{client.name.replace('.', '-')}-{feature}-{os.getpid()}"
        try:
            if feature == "example":
                examples.play(client.example())
            elif feature == "exactly-once":
                exactly_once.play(stage, client.name, client.words, topic)
            elif feature in lost_answers.FEATURES:
                lost_answers.play(client.words, topic)
            elif feature in nearest_replica.FEATURES:
                nearest_replica.play(client.words, topic)
            elif feature in hindered_reads.FEATURES:
                hindered_reads.play(client.words, feature, topic)
            elif feature in compacted.FEATURES:
                compacted.play(stage, client.name, client.words, feature, topic)
            elif feature == "read-committed":
                read_committed.play(stage, client.words, topic)
            elif feature in consumer_protocol.FEATURES:
                consumer_protocol.play(stage, client.words, feature, topic)
            elif feature in secured.FEATURES:
                closed_stage.play(client, feature, topic, stage.transcript)
            else:
                stage.play(client.words, feature, topic)
            results[feature] = matrix.WORKS
        except (Failed, examples.Wrong, subprocess.SubprocessError, RuntimeError, TimeoutError) as error:
            results[feature] = str(error)
        stage.mend()
        verdict = "ok" if results[feature] == matrix.WORKS else f"FAILED: {results[feature]}"
        harness.say(f"{client.name} {client.version}: {feature} {verdict} ({time.monotonic() - started:.1f} s)")
    return results


def play_together(stage, programs):
    """The feature that the programs of several clients play in one run: "yes" or a sentence."""
    started = time.monotonic()
    try:
        topic = f"{queues.SHARED}-{os.getpid()}"
        shared = queues.play_shared(stage, programs, topic)
        ordered = ordered_queue.play(stage, programs | queues.own_workers(), f"{topic}-ordered")
        verdict, result = f"ok: {shared}; in order: {ordered}", matrix.WORKS
    except (Failed, subprocess.SubprocessError, RuntimeError, OSError) as error:
        verdict, result = f"FAILED: {error}", str(error)
    stage.mend()
    harness.say(f"{', '.join(programs)}: {queues.SHARED} {verdict} ({time.monotonic() - started:.1f} s)")
    return result


def play_with_keycloak(folder, programs, features):
    """[(client, feature, "yes" or a sentence)], also of our own clients. Raises installers.Impossible."""
    distribution = keycloak.Distribution("keycloak", folder / "keycloak")
    distribution.install()
    outcomes = []
    try:
        with keycloak.running(distribution) as server:
            for outcome in oidc.play(server, programs, features):
                outcomes.append(outcome)
    except oidc.ERRORS as error:
        harness.say(f"keycloak {keycloak.VERSION}: FAILED: {error}")
        outcomes.append(("keycloak", oidc.STEADY, str(error)))
    return outcomes


def parse(words):
    parser = argparse.ArgumentParser(prog="interop.sh", description="Stock Kafka clients against three nodes.")
    parser.add_argument("clients", nargs="*", metavar="CLIENT")
    parser.add_argument("--allow-skip", action="store_true")
    parser.add_argument("--feature", action="append", choices=[*FEATURES, *oidc.OF_PEOPLE, *APART])
    parser.add_argument("--security", action="store_true")
    parser.add_argument("--no-matrix", action="store_true")
    parser.add_argument("--list", action="store_true")
    arguments = parser.parse_args(words)
    unknown = [name for name in arguments.clients if name not in installers.CLIENTS]
    if unknown:
        parser.error(f"there is no client {unknown[0]}; there are: {', '.join(installers.CLIENTS)}")
    if arguments.security:
        arguments.feature = [*(arguments.feature or []), *secured.FEATURES]
        arguments.clients = arguments.clients or [*secured.ERRORS, "kafka-tools"]
    if "queues" in (arguments.feature or []):
        arguments.feature += OF_QUEUES
    if arguments.feature and set(arguments.feature) <= set(OF_QUEUES):
        arguments.clients = arguments.clients or [*queues.CLIENTS, "kafka-tools"]
    if oidc.STEADY in (arguments.feature or []):
        arguments.feature += OF_OIDC
    if arguments.feature and set(arguments.feature) <= set(OF_OIDC):
        arguments.clients = arguments.clients or list(oidc.CLIENTS)
    return arguments


def verdict(passed, failed, skipped, allow_skip):
    """The exit code: a skip is no success, and a run that tested nothing neither."""
    return 0 if passed and not failed and (allow_skip or not skipped) else 1


def conclude(folder, columns, skipped, allow_skip):
    """Writes results.json and the last line; the exit code."""
    (folder / "results.json").write_text(json.dumps({"columns": columns, "skipped": skipped}, indent=1))
    passed = sum(result == matrix.WORKS for column in columns.values() for result in column["results"].values())
    failed = sum(result not in (matrix.WORKS, matrix.NOT_A_FEATURE)
                 for column in columns.values() for result in column["results"].values())
    harness.say(f"interop: {passed} passed, {failed} failed, {len(skipped)} clients skipped")
    return verdict(passed, failed, len(skipped), allow_skip)


def main(words):
    arguments = parse(words)
    if arguments.list:
        print("clients: ", " ".join(installers.CLIENTS))
        print("features:", " ".join([*FEATURES, *oidc.OF_PEOPLE, *APART]))
        return 0
    folder = ROOT / "build" / "interop"
    folder.mkdir(parents=True, exist_ok=True)
    apart, skipped = {}, {}
    for name, play in ((object_storage.FEATURE, object_storage.play), (mirror.FEATURE, lambda: mirror.play(folder)),
                       (typescript.FEATURE, lambda: typescript.play(folder))):
        if name in (arguments.feature or []) or not (arguments.feature or arguments.clients):
            played, impossible = play()
            apart, skipped = apart | played, skipped | impossible
    if arguments.feature and set(arguments.feature) <= set(APART):
        return conclude(folder, apart, skipped, arguments.allow_skip)
    features = [name for name in FEATURES if not arguments.feature or name in arguments.feature]
    columns, workers, bearers, others = {}, {}, {}, apart
    with tempfile.TemporaryDirectory(prefix="jangada-interop-") as scratch, \
            harness.Cluster() as cluster, secured.Stage() as closed_stage:
        transcript = pathlib.Path(scratch) / "transcript.txt"
        stage = Stage(cluster, transcript)
        for name in arguments.clients or installers.CLIENTS:
            client = installers.CLIENTS[name](name, folder / name)
            try:
                client.install()
            except installers.Impossible as error:
                skipped[name] = str(error)
                columns[name] = {"version": matrix.SKIPPED, "results": {}}
                harness.say(f"{name}: SKIPPED: {error}")
                continue
            columns[name] = {"version": client.version, "results": play_client(stage, client, features, closed_stage)}
            if name in queues.CLIENTS and queues.SHARED in features:
                workers[name] = client.words
            if name in oidc.CLIENTS:
                bearers[name] = client.words
        if workers:
            result = play_together(stage, workers)
            for name in workers:
                columns[name]["results"][queues.SHARED] = result
        written = transcript.read_text() if transcript.exists() else ""
    of_oidc = [name for name in OF_OIDC if not arguments.feature or name in arguments.feature]
    try:
        for name, feature, result in play_with_keycloak(folder, bearers, of_oidc) if bearers and of_oidc else []:
            (columns.get(name) or others.setdefault(name, {"results": {}}))["results"][feature] = result
    except installers.Impossible as error:
        skipped["keycloak"] = str(error)
        harness.say(f"keycloak: SKIPPED: {error}")
    if not arguments.no_matrix and not arguments.feature:
        matrix.write(ROOT / "docs/reference/kafka-clients.md", columns, FEATURES)
        if written:
            transcripts.write(folder / "kafka-tools.md", written)
    columns |= others  # which are no Kafka clients, and so not in the matrix
    return conclude(folder, columns, skipped, arguments.allow_skip)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
