"""aiokafka against a broker: see tests/interop/interop.py and exactly_once.py for how this is run."""

import asyncio
import os
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition

BOOTSTRAP, TOPIC = os.environ["BOOTSTRAP"], os.environ["TOPIC"]
GROUP = f"{TOPIC}-group"


class Tell(ConsumerRebalanceListener):
    def on_partitions_revoked(self, revoked: set[TopicPartition]) -> None:
        pass

    def on_partitions_assigned(self, assigned: set[TopicPartition]) -> None:
        print("assigned", len(assigned), flush=True)


class WaitForTransaction(Tell):
    """Partitions are given up only between transactions."""

    def __init__(self) -> None:
        self.working = asyncio.Lock()

    async def on_partitions_revoked(self, revoked: set[TopicPartition]) -> None:
        async with self.working:
            pass


def consumer(listener: ConsumerRebalanceListener, auto_commit: bool) -> AIOKafkaConsumer:
    reader = AIOKafkaConsumer(bootstrap_servers=BOOTSTRAP, group_id=GROUP, enable_auto_commit=auto_commit,
                              auto_offset_reset="earliest", isolation_level="read_committed",
                              session_timeout_ms=6000, heartbeat_interval_ms=500)
    reader.subscribe([TOPIC], listener=listener)
    return reader


async def idempotent() -> None:
    """The first record makes the topic."""
    async with AIOKafkaProducer(bootstrap_servers=BOOTSTRAP, enable_idempotence=True) as producer:
        values = [f"value-{i} {'abc' * 30}".encode() for i in range(2000)]
        sent = [await producer.send(TOPIC, value, partition=0) for value in values]
        if [one.offset for one in await asyncio.gather(*sent)] != list(range(2000)):
            sys.exit("offsets are not those from 0 to 1999")
    async with AIOKafkaConsumer(TOPIC, bootstrap_servers=BOOTSTRAP, auto_offset_reset="earliest") as reader:
        if [(await reader.getone()).value for _ in values] != values:
            sys.exit("not in order, or twice")


async def member() -> None:
    async with consumer(Tell(), auto_commit=True) as reader:
        async for record in reader:
            print("got", record.value.decode(), flush=True)


async def offsets() -> None:
    """See tests/interop/compacted.py."""
    end, partition = int(os.environ["END"]), TopicPartition(TOPIC, 0)
    async with AIOKafkaConsumer(bootstrap_servers=BOOTSTRAP, isolation_level="read_committed", fetch_max_wait_ms=10,
                                max_partition_fetch_bytes=int(os.environ["FETCH_BYTES"])) as reader:
        reader.assign([partition])
        for start in range(end):
            reader.seek(partition, start)
            offset = -1
            while offset < end - 1:
                one = await reader.getone()
                offset = one.offset
                print(start, offset, one.key.decode(), (one.value or b"null").decode())


async def transform() -> None:
    listener = WaitForTransaction()
    async with (AIOKafkaProducer(bootstrap_servers=BOOTSTRAP, transactional_id=f"{TOPIC}-id") as producer,
                consumer(listener, auto_commit=False) as reader):
        while True:
            batches = await reader.getmany(timeout_ms=1000)
            if not batches:
                continue
            async with listener.working, producer.transaction():
                sent = [await producer.send(f"{TOPIC}-out", payment.value.upper(), payment.key)
                        for batch in batches.values() for payment in batch]
                await asyncio.gather(*sent)
                offsets = {partition: batch[-1].offset + 1 for partition, batch in batches.items()}
                await producer.send_offsets_to_transaction(offsets, GROUP)


FEATURES = {"idempotent": idempotent, "member": member, "offsets": offsets, "transform": transform}

if __name__ == "__main__":
    asyncio.run(FEATURES[sys.argv[1]]())
