"""Two topics have come from another cluster, with the holes of compaction and of transactions. One was promoted, and
takes appends at an expected offset. The other is demoted again, and refuses writers."""

import contextlib

import jangada

from tests.fixture.closed_cluster import Identity
from tests.fixture.local_cluster import Cluster
from tests.lived_in.connection import Connection
from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record, Topic
from tests.lived_in.producers import KafkaProducer
from tests.mirror.mirroring import Mirror, write_properties

MOVED, DEMOTED = "shop.moved", "shop.demoted"


class Mirrors(Feature):
    def build(self) -> None:
        self._ends: dict[str, int] = {}
        self.cluster.history.topics |= {MOVED: Topic(1), DEMOTED: Topic(1, compacted=True)}
        with Cluster(nodes=1, settings=["transactions.partitions=1", "shards=1"]) as source:
            self._fill(source)
            properties = write_properties(source.folder / "source.properties", source.addresses("kafka"))
            with Mirror(self.cluster, properties, f"{MOVED},{DEMOTED}") as mirror:
                mirror.await_ends({(topic, 0): end for topic, end in self._ends.items()})
                mirror.promote("--quiet", "0s")
        self.cluster.do("mirror", "demote", "--topics", DEMOTED)

    def _fill(self, source: Cluster) -> None:
        source.run("topic", "create", MOVED, "--partitions", "1")
        source.run("topic", "create", DEMOTED, "--partitions", "1", "--set=cleanup.policy=compact")
        connection = Connection(source.addresses("kafka"), source.addresses(), Identity())
        with contextlib.closing(KafkaProducer(self.cluster.history, connection, MOVED, transactional=True)) as producer:
            for turn in range(4):
                producer.begin()
                for number in range(10):
                    key = b"%d" % (number if number % 2 else 10 * turn + number)
                    for topic in (MOVED, DEMOTED):
                        producer.send(topic, 0, key, b"turn %d" % turn)
                producer.flush()
                if turn % 2:
                    producer.abort()
                else:
                    expect_equal(producer.commit(), True, "a commit at the source")
        self._ends = dict.fromkeys((MOVED, DEMOTED), 4 * 11)
        source.run("topic", "compact", DEMOTED, "--wait")

    def check(self, stored: list[Record]) -> None:
        if not self._ends:
            return
        with self.cluster.connection().python() as client:
            expect_equal({topic: client.end_offsets(topic)[0] for topic in self._ends}, self._ends, "the mirrors' ends")
            expect_equal(client.append_at(MOVED, 0, 1, [jangada.Message("late")]), (False, self._ends[MOVED]),
                         f"an append in the past of {MOVED}")
            try:
                client.produce(DEMOTED, "refused", key="key")
            except jangada.JangadaError as error:
                expect_equal(error.code, "FAILED_PRECONDITION", f"the refusal of {DEMOTED}")
            else:
                raise AssertionError(f"{DEMOTED} has taken a producer's record")
