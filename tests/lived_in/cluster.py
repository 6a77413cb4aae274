"""LivedInCluster: three closed nodes with all that a year of use leaves, and with clients that keep running.

    with LivedInCluster() as cluster:
        cluster.restart(2)      # any procedure
        cluster.check()         # compares all that was acknowledged; the cluster is ready for the next procedure

The modules of `features` fill it. The test's thread calls all methods but `connection` and `producer`.
"""

import contextlib
import json
import pathlib
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Self, TypeVar

from tests.fixture.abandon import collect_garbage_aside
from tests.fixture.closed_cluster import CLOSED, ClosedCluster, Identity
from tests.fixture.identity_provider import IdentityProvider
from tests.fixture.local_cluster import BIN, wait_until
from tests.lived_in.client_thread import PATIENCE, ClientThread
from tests.lived_in.comparison import compare
from tests.lived_in.connection import Connection
from tests.lived_in.feature import Feature, all_features, expect_equal, expect_no_findings
from tests.lived_in.history import History, Record, Topic
from tests.lived_in.members import SESSION_SECONDS
from tests.lived_in.producers import PRODUCERS, Producer
from tests.lived_in.readers import read_with_kafka, read_with_python

SETTINGS = ("groups.partitions=3", "transactions.partitions=3",
            f"groups.consumer_session_timeout_ms={1000 * SESSION_SECONDS}",
            "trash.min_free_bytes=0")  # the trash must not depend on how full this machine's disk is
PREFIX = "shop."  # the application may use the topics, groups and transactional ids that begin so
F = TypeVar("F", bound=Feature)


class LivedInCluster(ClosedCluster):
    def __init__(self, programs: pathlib.Path = BIN, security: Sequence[str] | None = CLOSED, nodes: int = 3,
                 bucket_settings: Sequence[str] = ()) -> None:
        super().__init__(nodes=nodes, settings=[*SETTINGS, *bucket_settings], security=security)
        self.bucket_settings = bucket_settings
        self.programs = programs
        self.provider = IdentityProvider(self.folder)
        self.history = History()
        self.application = Identity()  # as whom new clients connect
        self.producers: list[ClientThread[Any]] = []
        self.consumers: list[ClientThread[Any]] = []
        self.features = [feature(self) for feature in all_features()]

    def __enter__(self) -> Self:
        collect_garbage_aside()
        self.provider.__enter__()
        super().__enter__()
        try:
            self._build()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        try:
            self._stop_clients()
        finally:
            self.provider.__exit__()
            super().__exit__()

    def _build(self) -> None:
        if self.security is not None:
            self.admit_application()
        for feature in self.features:
            feature.build()
        for thread in self.producers + self.consumers:
            thread.start()
        self._begin_next_procedure()
        self.check()

    def settings_of(self, number: int) -> list[str]:
        provider = self.provider.settings() if self.trusts_provider else []
        return [*super().settings_of(number), *provider, f"node.rack=rack-{number}"]

    # ---- for features ----

    @property
    def trusts_provider(self) -> bool:
        return self.security is not None

    @property
    def has_lost_records(self) -> bool:
        """Since the last check. Only then may a client fail."""
        return self.history.lost_at is not None

    def do(self, *words: str, node: int | None = None) -> str:
        """A command of the administrator that must succeed; its output."""
        return self.run(*words, "--yes", "--timeout", str(PATIENCE), node=node, timeout=2 * PATIENCE)

    def json(self, *words: str, node: int | None = None) -> Any:
        return json.loads(self.do(*words, "-o", "json", node=node))

    def admit_application(self) -> None:
        self.application = self.user("shop")
        self.allow(self.application, "--producer", "--consumer", "--prefixed", "--topic", PREFIX, "--group", PREFIX,
                   "--transactional-id", PREFIX)

    def connection(self, who: Identity | None = None) -> Connection:
        return Connection(self.addresses("kafka"), self.addresses(), who or self.application)

    def create_topic(self, name: str, partitions: int, *settings: str) -> None:
        """A topic whose records are compared."""
        self.do("topic", "create", name, "--partitions", str(partitions), *(f"--set={one}" for one in settings))
        self.history.topics[name] = Topic(partitions, compacted="cleanup.policy=compact" in settings)
        self.await_topic(name)

    def await_topic(self, name: str) -> None:
        for node in self.members:
            self.do("wait", name, "--ready", node=node)

    def producer(self, api: str, name: str, **options: Any) -> Producer:
        return PRODUCERS[api](self.history, self.connection(), name, **options)

    def fill(self, topic: str, count: int, api: str = "kafka", **options: Any) -> None:
        """Writes so many records to each partition."""
        with contextlib.closing(self.producer(api, topic, **options)) as producer:
            for partition in range(self.history.topics[topic].partitions):
                for number in range(count):
                    producer.send(topic, partition, b"%d" % number, f"record {number} of {topic}".encode())
            producer.flush()

    def trim(self, topic: str, start: int) -> None:
        for partition in range(self.history.topics[topic].partitions):
            self.do("topic", "trim", topic, "--partition", str(partition), "--before", str(start))
        self.history.topics[topic].start = start

    def committed(self, group: str) -> dict[tuple[str, int], int]:
        return {(one["topic"], one["partition"]): one["committed"]
                for one in self.json("group", "describe", group)["partitions"] if one["committed"] is not None}

    def keep_producing(self, api: str, name: str, step: Callable[[Producer], None], **options: Any) -> None:
        self.producers.append(ClientThread(name, lambda: self.producer(api, name, **options), step))

    # ---- for procedures ----

    def feature(self, kind: type[F]) -> F:
        return next(feature for feature in self.features if isinstance(feature, kind))

    def await_caught_up(self) -> None:
        self.do("wait", "--caught-up")

    def await_progress(self) -> None:
        """Until each running producer has had new records acknowledged."""
        with self.producers_resting():
            pass

    @contextlib.contextmanager
    def producers_resting(self) -> Iterator[None]:
        for thread in self.producers:
            thread.request_rest()
        try:
            for thread in self.producers:
                thread.await_rest()
            yield
        finally:
            for thread in self.producers:
                thread.resume()

    @contextlib.contextmanager
    def clients_stopped(self) -> Iterator[None]:
        """For a change of their addresses or credentials. They leave their open transactions behind."""
        self._stop_clients()
        yield
        for thread in self.producers + self.consumers:
            thread.start()

    @contextlib.contextmanager
    def at_rest(self) -> Iterator[None]:
        """For a cut-over: no client runs, no transaction is open, and the trash is empty."""
        self.come_to_rest()
        yield
        for thread in self.producers + self.consumers:
            thread.start()
        self._begin_next_procedure()

    @contextlib.contextmanager
    def consumers_stopped(self) -> Iterator[None]:
        """For a procedure that loses records: a consumer that ran on could skip those that take their offsets."""
        _stop(self.consumers)
        yield
        for thread in self.consumers:
            thread.start()

    def accept_loss(self, since: float, tears_transactions: bool = False) -> None:
        """What was acknowledged from `since` (time.monotonic) until now may be gone. The cluster must be down."""
        self.history.accept_loss(since, tears_transactions)
        for feature in self.features:
            feature.on_records_lost()

    def come_to_rest(self) -> list[Record]:
        """Ends the clients, their transactions and the trash. Answers the committed records."""
        _stop(self.producers + self.consumers)
        for feature in self.features:
            feature.after_procedure()
        self._stop_clients()
        self.await_caught_up()
        return self._compare()

    def _stop_clients(self) -> None:
        _stop(self.producers + self.consumers)
        for feature in self.features:
            feature.on_clients_stopped()

    # ---- the check ----

    def check(self) -> None:
        """Raises unless the cluster is healthy, serves all that it acknowledged, and has failed no client."""
        self.await_caught_up()
        with self.producers_resting():
            for feature in self.features:
                feature.after_procedure()
            stored = self._compare()
            for feature in self.features:
                feature.check(stored)
            self._check_clients()
            self._check_health()
            if self.has_lost_records:  # the manual's last step: restart the applications
                for thread in self.producers:
                    thread.request_reconnect()
                self.history.lost_at = None
            self._begin_next_procedure()

    def _begin_next_procedure(self) -> None:
        for feature in self.features:
            feature.before_procedure()

    def _compare(self) -> list[Record]:
        wait_until(self._transactions_have_ended, PATIENCE, "all transactions to end")
        stored = read_with_python(self.connection(), self.history.topics)
        expect_no_findings(compare(self.history, stored), "read through gRPC")
        stored = read_with_kafka(self.connection(), self.history.topics)
        expect_no_findings(compare(self.history, stored), "read through Kafka's API")
        return stored

    def _transactions_have_ended(self) -> bool:
        listed = self.json("transaction", "list")
        return not listed["transactions"] and not listed["unanswered"]

    def _check_clients(self) -> None:
        failures = []
        for thread in self.producers + self.consumers:
            failures += [f"{thread.name} failed: {failure}" for failure in thread.failures]
            thread.failures.clear()
        if not self.has_lost_records:
            expect_no_findings(failures, "clients")

    def _check_health(self) -> None:
        def status() -> Any:
            return json.loads(self.run("status", "-o", "json", check=False) or '{"healthy": false}')
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: status()["healthy"], PATIENCE, "a healthy cluster")
            return
        expect_equal(status(), "healthy", "status")


def _stop(threads: list[ClientThread[Any]]) -> None:
    for thread in threads:
        thread.request_stop()
    for thread in threads:
        thread.join()
