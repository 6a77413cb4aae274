"""Traffic: a producer and a consumer of one API and one identity, on a topic of their own, while a test changes the
cluster. Kafka's are kcat, idempotent and in a group; gRPC's are the command line. Failures are AssertionErrors.

Each producer sends 25 records at a time; a small JANGADA_BURST_SECONDS, such as 0.005, makes the load heavier.
"""

import contextlib
import os
import pathlib
import re
import subprocess
import threading
from typing import Any, Literal, Self

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.local_cluster import BIN, ENDS_WITH_US, wait_until

PATIENCE = 60  # seconds; only a failure takes so long
PARTITIONS = 3
BURST, BURST_SECONDS = 25, float(os.environ.get("JANGADA_BURST_SECONDS", 0.15))
# A connection that breaks in the middle of a login, because its node stops, is not among them.
REFUSALS = re.compile(r"authorization failed|SASL authentication error(?!.*Local: Broker transport failure)|"
                      r"mechanism handshake failed: Broker|"
                      r"verify failed|alert (?!decode)|Delivery failed|fatal|not allowed|may not", re.IGNORECASE)


def record(number: int) -> str:
    return f"{number % 100}:{number:0100}"


class Traffic(contextlib.ExitStack):
    def __init__(self, cluster: ClosedCluster, api: Literal["kafka", "grpc"], who: Identity,
                 programs: pathlib.Path = BIN) -> None:
        super().__init__()
        self.cluster = cluster
        self.topic = f"{api}-{who.name.removeprefix('CN=')}"  # and the group
        self.sent = 0
        self.received: set[str] = set()
        self.stopping = threading.Event()
        self.errors_path = cluster.folder / f"{self.topic}.errors"
        if api == "kafka":
            kcat = ["kcat", "-b", cluster.addresses("kafka"), *who.kcat_options(), "-E",
                    "-Xreconnect.backoff.max.ms=200", "-Xtopic.metadata.refresh.interval.ms=1000"]
            self.produce = [*kcat, "-P", "-t", self.topic, "-K:", "-Xenable.idempotence=true"]
            self.consume = [*kcat, "-G", self.topic, "-u", "-f", r"%k:%s\n", "-Xauto.offset.reset=earliest",
                            "-Xauto.commit.interval.ms=200", "-Xsession.timeout.ms=10000", self.topic]
        else:
            jangada = [str(programs / "jangada"), "-b", cluster.addresses(), *who.options(), "--timeout", str(PATIENCE)]
            self.produce = [*jangada, "produce", self.topic, "--key-separator", ":"]
            self.consume = [*jangada, "consume", self.topic, "--follow", "--format", r"%k:%v\n"]
        cluster.run("topic", "create", self.topic, "--partitions", str(PARTITIONS), "--timeout", str(PATIENCE))
        if who != Identity():
            cluster.allow(who, "--producer", "--consumer", "--topic", self.topic, "--group", self.topic)
        for node in cluster.members:
            cluster.run("wait", self.topic, "--ready", node=node)

    def __enter__(self) -> Self:
        self.producer = self._start(self.produce, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self.consumer = self._start(self.consume, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        for work in (self._feed, self._read):
            thread = threading.Thread(target=work)
            thread.start()
            self.callback(thread.join)
        self.callback(self.producer.kill)
        self.callback(self.consumer.kill)
        return self

    def _start(self, words: list[str], **streams: Any) -> subprocess.Popen[str]:
        with self.errors_path.open("a") as errors:
            return self.enter_context(subprocess.Popen([*ENDS_WITH_US, *words], text=True, stderr=errors, **streams))

    def _feed(self) -> None:
        assert self.producer.stdin
        with contextlib.suppress(BrokenPipeError), self.producer.stdin as pipe:
            while not self.stopping.wait(BURST_SECONDS):
                pipe.writelines(record(self.sent + number) + "\n" for number in range(BURST))
                pipe.flush()
                self.sent += BURST

    def _read(self) -> None:
        for line in self.consumer.stdout or ():
            self.received.add(line.strip())

    def errors(self) -> str:
        """What the clients have printed, but for kcat's reports of its progress."""
        return re.sub(r"% (Reached end of|Waiting for group|Group .* rebalanced).*\n", "", self.errors_path.read_text())

    def _check(self, good: bool, what: str) -> None:
        if not good:
            raise AssertionError(f"{self.topic}: {what}\n{self.errors()[-3000:]}")

    def await_records(self, count: int) -> None:
        expected = set(map(record, range(count)))

        def has_failed() -> bool:
            return bool(self.producer.poll()) or self.consumer.poll() is not None
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: expected <= self.received or has_failed(), PATIENCE, "records")
        refusals = [line for line in self.errors().splitlines() if REFUSALS.search(line)]
        self._check(not refusals, f"a client was refused: {refusals[:1]}")
        self._check(not has_failed(), "a client has ended")
        self._check(expected <= self.received, f"{len(expected - self.received)} of {count} records did not come")

    def finish(self) -> None:
        """Every record must be acknowledged and consumed."""
        self.stopping.set()
        self._check(self.producer.wait(PATIENCE) == 0, "the producer failed")
        self.await_records(self.sent)
        self.close()

    def check_stored(self) -> None:
        """After `finish`: the topic holds each record once, those of one key in order."""
        def key(line: str) -> str:
            return line.partition(":")[0]
        stored = self.cluster.run("consume", self.topic, "--format", r"%k:%v\n", "--timeout", str(PATIENCE)).split()
        self._check(sorted(stored, key=key) == sorted(map(record, range(self.sent)), key=key),
                    f"the {len(stored)} stored records are not the {self.sent} acknowledged ones")


def await_progress(traffic: list[Traffic]) -> None:
    """Until records that are sent from now on have reached each consumer, and all before them."""
    for one, count in [(one, one.sent + BURST // 2) for one in traffic]:  # kcat holds back its input's last KiB
        one.await_records(count)


def named_traffic(cluster: ClosedCluster) -> list[Traffic]:
    """Both APIs, each by password and by certificate."""
    return [Traffic(cluster, api, who) for who in (cluster.user("alice"), cluster.certified("bob"))
            for api in ("kafka", "grpc")]
