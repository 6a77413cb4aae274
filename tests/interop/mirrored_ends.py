"""Every client must read a mirror whose partitions end without a record, and then rest. mirror.py starts this with the
Python clients' interpreter, and the programs as JSON, which run as `member` (interop.py).

One partition ends with the offset of a commit's marker, one with those of an aborted transaction, and one has gaps of
more than 2^31 offsets. No test can make such a gap at a source, so the records are imported by hand.
Exit: 0, or 1 with the findings.
"""

import json
import struct
import sys
import tempfile
import time
from collections.abc import Mapping

import grpc
import jangada
from jangada.v1 import common_pb2, log_pb2, log_pb2_grpc, mirror_pb2, mirror_pb2_grpc

from tests.fixture.harness import say
from tests.fixture.local_cluster import Cluster, wait_until
from tests.interop.program import SECONDS, Failed, Program, Words

FAR = 2**31 + 5
LAYOUTS = (((0, 2), 4), ((3, 9), 40), ((0, FAR), 2 * FAR))  # of each partition: its records' offsets, and its end
REST_SECONDS = 3
MOST_FETCHES = 40 * REST_SECONDS  # a client that spins makes thousands; some wait only 100 ms for each partition


def batch_at(cluster: Cluster, channel: grpc.Channel, value: str, offset: int) -> bytes:
    with jangada.Client(cluster.addresses()) as client:
        stored_at = client.produce("scratch", value).offset
    request = log_pb2.FetchRequest(topic="scratch", offset=stored_at, format=common_pb2.RECORD_FORMAT_BATCHES)
    return struct.pack(">q", offset) + bytes(log_pb2_grpc.LogStub(channel).Fetch(request, SECONDS).batches[0][8:])


def make_mirror(cluster: Cluster, topic: str) -> list[str]:
    """The values of its records."""
    values = []
    with grpc.insecure_channel(cluster.address(1)) as channel:
        mirror = mirror_pb2_grpc.MirrorStub(channel)
        topic_id = mirror.Follow(mirror_pb2.FollowRequest(topic=topic, source_cluster_id="by-hand",
                                                          partitions=len(LAYOUTS)), SECONDS).topic_id
        cluster.wait_for_leaders(topic, len(LAYOUTS))
        for partition, (offsets, end) in enumerate(LAYOUTS):
            values += [f"{partition}-{offset}" for offset in offsets]
            batches = b"".join(batch_at(cluster, channel, f"{partition}-{offset}", offset) for offset in offsets)
            request = mirror_pb2.ImportRequest(partitions=[mirror_pb2.ImportRequest.Partition(
                topic=topic, topic_id=topic_id, partition=partition, batches=batches, end_offset=end)])
            wait_until(lambda request=request, end=end: mirror.Import(request, SECONDS).partitions[0].state.end_offset
                       == end, SECONDS, "the import")
    return values


def expect_values(program: Program, values: list[str]) -> None:
    got: list[str] = []
    deadline = time.monotonic() + 60
    while len(got) < len(values):
        if (line := program.next_line(deadline)) is None:
            raise Failed(f"it ended after {got}: {program.last_error()}")
        got += [line.removeprefix("got ")] if line.startswith("got ") else []
    if sorted(got) != sorted(values):
        raise Failed(f"it got {got} in place of {values}")


def read_and_rest(cluster: Cluster, name: str, words: Words, folder: str) -> None:
    topic = name.replace(".", "-")
    values = make_mirror(cluster, topic)
    program = Program(words, "member", {"BOOTSTRAP": cluster.addresses("kafka"), "TOPIC": topic, "FOLDER": folder})
    try:
        expect_values(program, values)
        before = cluster.metric("jangada_kafka_requests_total")
        time.sleep(REST_SECONDS)
        if (requests := cluster.metric("jangada_kafka_requests_total") - before) > MOST_FETCHES:
            raise Failed(f"it made {requests:.0f} requests in {REST_SECONDS} s at the end")
        cluster.run("mirror", "promote", "--source-lost", "--topics", topic, "--yes")
        with jangada.Client(cluster.addresses()) as client:
            for partition in range(len(LAYOUTS)):
                client.produce(topic, f"{partition}-own", partition=partition)
        expect_values(program, [f"{partition}-own" for partition in range(len(LAYOUTS))])
    finally:
        program.kill()


def play(programs: Mapping[str, Words]) -> list[str]:
    findings = []
    with Cluster() as cluster, tempfile.TemporaryDirectory(prefix="jangada-interop-") as folder:
        cluster.run("topic", "create", "scratch", "--partitions", "1")
        for name, words in programs.items():
            try:
                read_and_rest(cluster, name, words, folder)
                say(f"{name} reads a mirror to its end, and rests")
            except Failed as error:
                findings.append(f"{name}: {error}")
    return findings


if __name__ == "__main__":
    sys.exit("\n".join(play(json.loads(sys.argv[1]))) or 0)
