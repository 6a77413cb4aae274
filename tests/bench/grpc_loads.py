"""The loads of `scripts/bench.sh --against kafka --only grpc`: the same work through both APIs of one cluster, in
turns. `jangada bench` uses the C++ library, and kafka_load uses librdkafka."""

import json
from collections.abc import Callable
from typing import Any

from tests.bench.comparison_loads import GIGA, LOAD_SECONDS, RECORD_BYTES
from tests.bench.everyday_loads import EverydayLoads, Rounds
from tests.bench.rival_kafka import Jangada
from tests.bench.rounds import repeat_for

BATCH_BYTES = 128 << 10
IN_FLIGHT_RECORDS = 16 << 10
LONE_BYTES, LONE_RECORDS_A_SECOND = 200, 200
BULK_RECORDS_A_SECOND = 150_000  # about; both APIs get the same number
MOST_READ_GB = 1.5  # more than the nodes cache

Load = Callable[[], dict[str, float]]


class GrpcLoads(EverydayLoads):
    def bench(self, *words: object) -> Any:
        assert isinstance(self.system, Jangada)
        return json.loads(self.system.cluster.run("bench", *map(str, words), "-o", "json",
                                                  timeout=self.options.seconds + LOAD_SECONDS))

    def in_turns(self, figure: str, grpc: Load, kafka: Load) -> Rounds:
        for _ in zip(self.measure(f"grpc {figure}", grpc), self.measure(f"kafka {figure}", kafka), strict=True):
            yield

    def reader(self) -> Rounds:
        records = int(min(MOST_READ_GB, self.options.seconds / 5) * GIGA) // RECORD_BYTES

        def figures(read: Callable[[], Any]) -> dict[str, float]:
            reports = repeat_for(self.options.seconds, read, lambda report: report["seconds"])
            for report in reports:
                if report["records"] != records:
                    raise RuntimeError(f"{report['records']} of {records} records were read")
            return {"speed": len(reports) * records / sum(report["seconds"] for report in reports),
                    "units": sum(report["bytes"] for report in reports) / GIGA}

        with self.topic("reader") as topic:
            self.run("produce", topic, "--records", records, "--batch-bytes", BATCH_BYTES, "--idempotent")
            yield from self.in_turns(
                "reader", lambda: figures(lambda: self.bench("consume", topic, "--duration", f"{LOAD_SECONDS}s")),
                lambda: figures(lambda: self.run("consume", topic)))

    def writes(self, figure: str, words: tuple[object, ...], grpc: tuple[object, ...], kafka: tuple[object, ...],
               units_a_record: float) -> Rounds:
        with self.topic(figure) as topic:
            yield from self.in_turns(
                figure, lambda: {"units": self.bench("produce", topic, *words, *grpc)["records"] * units_a_record},
                lambda: {"units": self.run("produce", topic, *words, *kafka)["acknowledged"] * units_a_record})

    def lone_writes(self) -> Rounds:
        words = ("--records", int(LONE_RECORDS_A_SECOND * self.options.seconds), "--rate", LONE_RECORDS_A_SECOND,
                 "--record-bytes", LONE_BYTES)
        return self.writes("lone", words, ("--one-per-request",), ("--linger-ms", 0), 1e-6)

    def large_writes(self) -> Rounds:
        records = min(int(BULK_RECORDS_A_SECOND * self.options.seconds), self.most_records(RECORD_BYTES) // 2)
        return self.writes("large", ("--records", records, "--batch-bytes", BATCH_BYTES),
                           ("--in-flight", IN_FLIGHT_RECORDS), ("--in-flight-bytes", IN_FLIGHT_RECORDS * RECORD_BYTES),
                           RECORD_BYTES / GIGA)

    def steps(self) -> dict[str, Callable[[], Rounds]]:
        return {"a reader from the start": self.reader, "lone writes": self.lone_writes,
                "large writes": self.large_writes}
