"""The watched clients that use only generated gRPC code, with the keepalive and the retry loop of the manual
(docs/develop/clients/grpc.md). libraries.py says how they are run. The feeder writes the topic that all readers read.
"""

import functools
import itertools
import logging
import time
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

import grpc
from jangada.v1 import common_pb2, log_pb2, log_pb2_grpc

from tests.chaos.lasting import program

OPTIONS = [("grpc.keepalive_time_ms", 10_000), ("grpc.keepalive_timeout_ms", 5_000),
           ("grpc.http2.ping_timeout_ms", 5_000), ("grpc.http2.max_pings_without_data", 0),
           ("grpc.http2.bdp_probe", 0), ("grpc.http2.lookahead_bytes", 8 << 20), ("grpc.enable_http_proxy", 0)]
ATTEMPT_SECONDS = 10  # of a unary call; streams have no deadline
FEEDER_ATTEMPT_SECONDS = 1
RETRY_SECONDS = 0.1

Answer = TypeVar("Answer")


def is_retriable(error: grpc.RpcError) -> bool:
    trailers: Any = error.trailing_metadata()
    for key, value in trailers or ():
        if key == "grpc-status-details-bin":
            detail = common_pb2.ErrorDetail()
            common_pb2.RpcStatus.FromString(value).details[0].Unpack(detail)
            return detail.retriable
    if error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED:
        return "larger than max" not in (error.details() or "")
    return error.code() in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.CANCELLED)


class Nodes:
    """Stays with one node until an attempt fails there, and then goes to the next address."""

    def __init__(self, addresses: str) -> None:
        self._stubs = itertools.cycle([log_pb2_grpc.LogStub(grpc.insecure_channel(address, OPTIONS))
                                       for address in addresses.split(",")])
        self._current = next(self._stubs)

    def retry(self, attempt: Callable[[log_pb2_grpc.LogStub], Answer]) -> Answer:
        while True:
            try:
                return attempt(self._current)
            except grpc.RpcError as error:
                if not is_retriable(error):
                    raise
                self.move_on(f"{error.code().name}: {error.details()}")

    def move_on(self, why: str) -> None:
        logging.warning("%s", why)
        self._current = next(self._stubs)
        time.sleep(RETRY_SECONDS)


def stamped(topic: str) -> log_pb2.ProduceRequest:
    return log_pb2.ProduceRequest(topic=topic, partition=0, records=[common_pb2.Record(value=b"%f" % time.monotonic())])


def send(request: log_pb2.ProduceRequest, seconds: float, log: log_pb2_grpc.LogStub) -> None:
    log.Produce(request, timeout=seconds)


def produce(task: program.Task) -> None:
    nodes = Nodes(task.addresses)
    me = nodes.retry(lambda log: log.InitProducer(log_pb2.InitProducerRequest(), timeout=ATTEMPT_SECONDS))
    for sequence in itertools.count():
        request = stamped(task.output)
        request.producer_id, request.producer_epoch, request.base_sequence = me.producer_id, me.producer_epoch, sequence
        nodes.retry(functools.partial(send, request, ATTEMPT_SECONDS))
        task.report()
        time.sleep(program.SEND_SECONDS)


def produce_in_stream(task: program.Task) -> None:
    def requests() -> Iterator[log_pb2.ProduceStreamRequest]:
        for number in itertools.count():
            yield log_pb2.ProduceStreamRequest(number=number, produce=stamped(task.output))
            time.sleep(program.SEND_SECONDS)

    def stream(log: log_pb2_grpc.LogStub) -> str:
        """Returns why it has ended."""
        answers = log.ProduceStream(requests())
        for answer in answers:
            if answer.WhichOneof("outcome") != "ack":
                answers.cancel()
                if not answer.error.retriable:
                    raise RuntimeError(str(answer.error))
                return str(answer.error)
            task.report()
        raise RuntimeError("the node has ended the stream without an error")

    nodes = Nodes(task.addresses)
    while True:
        nodes.move_on(nodes.retry(stream))


def read(task: program.Task) -> None:
    request = log_pb2.ConsumeRequest(partitions=[log_pb2.ConsumePartition(topic=task.feed, partition=0)])

    def stream(log: log_pb2_grpc.LogStub) -> None:
        for response in log.Consume(request):
            request.partitions[0].offset = response.next_offset
            for record in response.records:
                task.report(record.value)

    Nodes(task.addresses).retry(stream)


def feed(task: program.Task) -> None:
    nodes = Nodes(task.addresses)
    while True:
        nodes.retry(lambda log: send(stamped(task.feed), FEEDER_ATTEMPT_SECONDS, log))
        task.report()
        time.sleep(program.SEND_SECONDS)


if __name__ == "__main__":
    program.run({"producer": produce, "stream-producer": produce_in_stream, "reader": read, "feeder": feed})
