"""A real Kafka with TLS, SCRAM and changed defaults is mirrored into a closed cluster under load, while the mirror and
nodes of both clusters are killed. The mirror has the rights that the manual names. Then follows the cut-over of
docs/operate/moving-from-kafka.md. mirror.py starts this with the Python clients' interpreter, the folder of Kafka's
jars, and the programs as JSON.

The groups' programs run as `share` (consumer_protocol.py), and Kafka Streams as `transform` (exactly_once.py). All read
the topic of payments. librdkafka is the reader that judges. Exit: 0, or 1 with the finding.
"""

import collections
import contextlib
import itertools
import json
import pathlib
import sys
import tempfile
import threading
from collections.abc import Callable, Mapping

from confluent_kafka import Producer

from tests.bench import rival_kafka
from tests.bench.conditions import PASSWORD, USER, Conditions
from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.harness import say
from tests.fixture.local_cluster import free_offset, listens, wait_until
from tests.interop import exactly_once, kafka_in_use, secured
from tests.interop.kafka_in_use import CODECS, TOPICS, Log, Settings
from tests.interop.program import SECONDS, Failed, Program, Words
from tests.mirror.mirroring import Mirror, write_properties

GROUPS = {"java-4": "consumer", "confluent-kafka": "classic", "franz-go": "classic"}  # each with its protocol
STREAMS, PAYMENTS, RESULTS = "kafka-streams", "payments", "payments-out"
INPUTS = [PAYMENTS, *(f"for-{name}" for name in GROUPS)]
# Each default of Kafka's brokers, with the setting that it must become on the copies.
CHANGED_DEFAULTS = {"log.retention.hours=2160": ("retention.ms", "7776000000"),
                    "log.roll.hours=5": ("segment.ms", "18000000"),
                    "message.max.bytes=5000000": ("max.message.bytes", "5000000"),
                    "log.cleaner.delete.retention.ms=259200000": ("delete.retention.ms", "259200000"),
                    "log.message.timestamp.after.max.ms=86400000": ("message.timestamp.after.max.ms", "86400000")}


def await_that(condition: Callable[[], object], what: str) -> None:
    wait_until(condition, SECONDS, what, 0.5)


class Payments:
    """The same payments go to each of INPUTS, first at Kafka and then here."""

    def __init__(self) -> None:
        self.sent: list[exactly_once.Pair] = []
        self._next = exactly_once.payments()

    def send(self, producer: Producer, count: int) -> None:
        for key, value in itertools.islice(self._next, count):
            self.sent.append((key, value))
            for topic in INPUTS:
                producer.produce(topic, value, key)
        if producer.flush(SECONDS):
            raise Failed("the payments were not taken")

    def keep_sending(self, producer: Producer, stopping: threading.Event) -> None:
        while not stopping.wait(0.2):
            self.send(producer, 10)


class Applications(contextlib.ExitStack):
    """A member of each group and the Streams application, at one of the clusters."""

    def __init__(self, programs: Mapping[str, Words], environment: Mapping[str, str], journal: pathlib.Path) -> None:
        super().__init__()
        self._journal = journal
        journal.touch()
        self._members = {name: Program(programs[name], "share", {
            **environment, "TOPIC": f"for-{name}", "PROTOCOL": protocol, "NAME": name, "JOURNAL": str(journal)})
            for name, protocol in GROUPS.items()}
        self._streams = Program(programs[STREAMS], "transform",
                                {**environment, "TOPIC": PAYMENTS, "FOLDER": str(journal.parent / "streams")})
        for program in (*self._members.values(), self._streams):
            self.callback(program.kill)

    def got(self, name: str) -> list[tuple[int, int]]:
        events = (line.split() for line in self._journal.read_text().split("\n")[:-1])
        return [(int(event[2]), int(event[3])) for event in events if event[:2] == [name, "got"]]

    def expect_running(self) -> None:
        for name, program in {**self._members, STREAMS: self._streams}.items():
            if program.process.poll() is not None:
                raise Failed(f"{name} has ended with {program.end()}: {program.last_error()}")

    def stop(self) -> None:
        """Streams is killed, and so leaves a transaction to Kafka's timeout."""
        self.expect_running()
        self._streams.kill()
        for name, member in self._members.items():
            member.answer()
            if member.process.wait(SECONDS) != 0:
                raise Failed(f"{name} did not leave in order: {member.last_error()}")


def last_values(log: Log) -> dict[bytes | None, tuple[tuple[int, int], kafka_in_use.Record]]:
    return {record.key: (place, record) for place, record in sorted(log.items())}


def has_holes(log: Log) -> bool:
    return len(log) < sum({partition: offset + 1 for partition, offset in sorted(log)}.values())


def expect_equal(there: Settings, here: Settings) -> int:
    """How many records were compared. Each cluster compacts in its own time, so only what both have must be equal."""
    topics = [*TOPICS, *INPUTS, RESULTS]
    originals, copies = kafka_in_use.read(there, topics), kafka_in_use.read(here, topics)
    for topic, original in originals.items():
        copy = copies[topic]
        places = original.keys() & copy.keys() if topic.startswith("compacted") else original.keys() | copy.keys()
        for place in sorted(places):
            if original.get(place) != copy.get(place):
                raise Failed(f"{topic} at {place}: Kafka has {original.get(place)}, the copy {copy.get(place)}")
        if not original or last_values(original) != last_values(copy):
            raise Failed(f"{topic} is empty, or the last value of a key differs")
    whole = [topic for topic in topics if not topic.startswith("compacted")]
    if kafka_in_use.bounds(there, whole) != kafka_in_use.bounds(here, whole):
        raise Failed("a partition starts or ends at another offset")
    return sum(map(len, copies.values()))


class Move(contextlib.ExitStack):
    def __init__(self, folder: pathlib.Path, jars: pathlib.Path, programs: Mapping[str, Words]) -> None:
        super().__init__()
        self.folder, self.programs, self.payments = folder, programs, Payments()
        self.kafka = rival_kafka.Kafka([folder / "kafka"], free_offset(3), jars, folder, Conditions(tls=True))
        self.kafka.more_settings += CHANGED_DEFAULTS
        self.enter_context(self.kafka).start()
        self.target = self.enter_context(ClosedCluster(folder / "jangada"))
        security = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(self.kafka.certificates / "ca.crt"),
                    "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": USER, "sasl.password": PASSWORD}
        self.there = {"bootstrap.servers": self.kafka.bootstrap(), "log_level": 0, **security}
        java_file = self.kafka.conditions.java_options(self.kafka.certificates)[-1]
        self.at_kafka = {"BOOTSTRAP": self.kafka.bootstrap(), "JAVA_PROPERTIES": java_file,
                         "RDKAFKA_PROPERTIES": secured.properties_file(folder, security),
                         **{secured.VARIABLES[key]: value for key, value in security.items()}}
        java_settings = dict(line.split("=", 1) for line in pathlib.Path(java_file).read_text().splitlines())
        source = write_properties(folder / "kafka.properties", self.kafka.bootstrap(), java_settings)
        self.mirror = Mirror(self.target, source, ".*")
        self.add_users()

    def add_users(self) -> None:
        applications, mirror = self.target.user("applications"), self.target.user("mirror")
        for resource in ("--topic", "--group", "--transactional-id"):
            self.target.allow(applications, resource, "*", "--operation", "all")
        self.target.allow(mirror, "--topic", "*", "--operation", "create,alter,alter-configs,write,read")
        self.target.allow(mirror, "--group", "*", "--operation", "read")
        self.target.allow(mirror, "--cluster", "--operation", "describe-configs")
        self.mirror.client_options = mirror.options()
        addresses = self.target.addresses("kafka")
        self.here = {"bootstrap.servers": addresses, "log_level": 0, **applications.librdkafka()}
        self.at_jangada = {"BOOTSTRAP": addresses, **secured.environment_of(applications, self.folder)}

    def expect_kafkas_defaults(self) -> None:
        configs = json.loads(self.target.run("topic", "describe", PAYMENTS, "-o", "json"))["configs"]
        if missing := set(CHANGED_DEFAULTS.values()) - configs.items():
            raise Failed(f"the promoted {PAYMENTS} lacks the settings {missing}")

    def command(self, name: str) -> None:
        done = self.mirror.command(name)
        say(f"$ jangada mirror {name}\n{done.stdout}{done.stderr}".rstrip())
        if done.returncode != 0 or PASSWORD in done.stdout + done.stderr + self.mirror.log():
            raise Failed(f"mirror {name} has ended with {done.returncode}, or the password was printed")

    def await_copies(self) -> None:
        """Until all that Kafka has now is here."""
        self.mirror.await_ends({where: end for where, (_, end) in kafka_in_use.bounds(self.there, TOPICS).items()})

    def mirror_through_kills(self, applications: Applications) -> None:
        compacted = [f"compacted-{codec}" for codec in CODECS]
        await_that(lambda: all(map(has_holes, kafka_in_use.read(self.there, compacted).values())), "Kafka to compact")
        await_that(lambda: kafka_in_use.read(self.there, [RESULTS])[RESULTS], "results of Streams")
        kafka_in_use.trim(self.there)
        self.enter_context(self.mirror)
        self.command("plan")
        for node in rival_kafka.NODES:
            self.mirror.kill()
            self.mirror.start()
            self.await_copies()
            self.kafka.kill(node)
            self.target.kill(node)
            self.mirror.await_ends({where: copy["end_offset"] + 1 for where, copy in self.mirror.partitions().items()
                                    if where[0] in TOPICS})
            self.kafka.start(node)
            self.target.start(node)
            await_that(lambda: kafka_in_use.is_in_sync(self.there), "Kafka's replicas to be in sync")
            applications.expect_running()
        kafka_in_use.trim(self.there)
        self.command("verify")

    def use_kafka(self) -> Applications:
        """The applications stop before the producers, so each has records left to read."""
        await_that(lambda: all(map(listens, self.kafka.ports)), "Kafka to listen")
        kafka_in_use.create(self.there, {**TOPICS, **{topic: {} for topic in (*INPUTS, RESULTS)}})
        producer, stopping = Producer({**self.there, "enable.idempotence": True}), threading.Event()
        with contextlib.ExitStack() as running:
            running.callback(kafka_in_use.Load(self.there).stop)
            feed = threading.Thread(target=self.payments.keep_sending, args=(producer, stopping))
            feed.start()
            running.callback(feed.join)
            running.callback(stopping.set)
            applications = running.enter_context(Applications(self.programs, self.at_kafka, self.folder / "before"))
            self.mirror_through_kills(applications)
            applications.stop()
        self.payments.send(producer, 100)
        return applications

    def use_jangada(self, before: Applications) -> None:
        self.payments.send(Producer({**self.here, "enable.idempotence": True}), 500)
        inputs = kafka_in_use.read(self.here, INPUTS)
        with Applications(self.programs, self.at_jangada, self.folder / "after") as after:
            for name in GROUPS:
                read_before = set(before.got(name))
                left = inputs[f"for-{name}"].keys() - read_before
                await_that(lambda name=name, left=left: left <= set(after.got(name)), f"{name} to read on")
                if not read_before or collections.Counter(after.got(name)) != collections.Counter(left):
                    raise Failed(f"{name} read {len(read_before)} records at Kafka, and {len(after.got(name))} here "
                                 f"in place of {len(left)}")
                say(f"{name}: {len(read_before)} records at Kafka, and exactly the other {len(left)} here")
            expected = exactly_once.counted(self.payments.sent)
            await_that(lambda: len(kafka_in_use.read(self.here, [RESULTS])[RESULTS]) >= len(expected), "all results")
            after.stop()
        results = sorted(kafka_in_use.read(self.here, [RESULTS])[RESULTS].items())
        exactly_once.judge(expected, [((one.key or b"").decode(), (one.value or b"").decode()) for _, one in results])
        say(f"{STREAMS}: each of {len(expected)} payments was counted once")


def play(jars: pathlib.Path, programs: Mapping[str, Words]) -> None:
    with tempfile.TemporaryDirectory(prefix="jangada-interop-") as folder, Move(pathlib.Path(folder), jars,
                                                                                programs) as move:
        before = move.use_kafka()
        move.command("promote")
        move.expect_kafkas_defaults()
        say(f"{expect_equal(move.there, move.here)} records are equal")
        move.use_jangada(before)


if __name__ == "__main__":
    play(pathlib.Path(sys.argv[1]), json.loads(sys.argv[2]))
