"""One ProduceStream call: it pulls batches from its source as fast as they leave, and hands the answers back."""

from collections.abc import Iterator
from typing import NamedTuple, Protocol

import grpc

from . import _record_batch
from ._errors import JangadaError
from ._node import Node
from ._nodes import Nodes, StreamHandle
from ._partition_queue import Batch, Identity, PartitionQueue
from ._plain_records import add_records
from ._tokens import Renewal, TokenRefused
from ._waiting import start_thread
from .v1 import log_pb2


class Try(NamedTuple):
    number: int
    queue: PartitionQueue
    batch: Batch
    identity: Identity
    sequence: int
    timeout_ms: int


class Source(Protocol):
    """It is called from the stream's threads."""

    def next_try(self, stream: ProduceStream, seconds: float) -> Try | None:
        """Blocks. None: the time is over, or the stream is no longer used and has been cancelled."""

    def on_trouble(self, error: JangadaError) -> None: ...

    def on_answer(self, stream: ProduceStream, answer: log_pb2.ProduceStreamResponse) -> None: ...

    def on_end(self, stream: ProduceStream, error: JangadaError) -> None: ...


class ProduceStream:
    def __init__(self, nodes: Nodes, source: Source, codec: _record_batch.Codec | None, transactional_id: str) -> None:
        self.node: Node | None = None
        self._nodes = nodes
        self._source = source
        self._codec = codec
        self._transactional_id = transactional_id
        self._handle = StreamHandle()
        start_thread("acks", self._run)

    def cancel(self) -> None:
        self._handle.cancel()

    def _run(self) -> None:
        try:
            # No batch leaves before a node has answered, so that an outage leaves their fate known.
            self.node = node = self._nodes.reach(self._source.on_trouble)
            try:
                for answer in self._handle.hold(node.log.ProduceStream(self._requests(Renewal(self._nodes.tokens)))):
                    self._source.on_answer(self, answer)
                error = JangadaError(f"{node.address} ended the stream", "UNAVAILABLE", retriable=True, maybe_done=True)
            except grpc.RpcError as failure:
                error = node.error_of(failure)
                error.maybe_done |= isinstance(error, TokenRefused)  # of the batches that were sent before
        except Exception as failure:
            error = self._nodes.explain(failure)
        self._source.on_end(self, error)

    def _requests(self, renewal: Renewal) -> Iterator[log_pb2.ProduceStreamRequest]:
        while not self._handle.is_cancelled:
            if token := renewal.take():
                yield log_pb2.ProduceStreamRequest(number=-1, token=token)  # no batch has this number
            if attempt := self._source.next_try(self, renewal.check_seconds):
                request = log_pb2.ProduceStreamRequest(number=attempt.number)
                self._fill(request.produce, attempt)
                yield request

    def _fill(self, request: log_pb2.ProduceRequest, attempt: Try) -> None:
        producer_id, epoch = attempt.identity
        if self._codec:
            request.batch = _record_batch.encode(
                attempt.batch.records, self._codec, now_ms=attempt.batch.opened_ms, producer_id=producer_id,
                epoch=epoch, sequence=attempt.sequence, transactional=bool(self._transactional_id))
        else:
            add_records(request, attempt.batch.records)
            request.producer_id, request.producer_epoch, request.base_sequence = producer_id, epoch, attempt.sequence
        request.topic, request.partition = attempt.queue.topic, attempt.queue.partition
        request.timeout_ms, request.transactional_id = attempt.timeout_ms, self._transactional_id
