"""The transactions of one transactional id: their calls, and what follows from each way in which they can fail."""

import threading
from collections.abc import Callable
from typing import TypeVar

from ._accumulator import aborted
from ._consumer import Progress, Subscription
from ._delivery import wait_for_producer
from ._errors import JangadaError, from_failures
from ._nodes import Node, Nodes
from ._partition_queue import Identity
from ._sender import Sender
from ._waiting import Deadline, Waiter
from .v1 import transaction_pb2

T = TypeVar("T")


def _none_is_open() -> JangadaError:
    return JangadaError("no transaction is open; use `with producer.transaction():`", "INVALID_TRANSACTION_STATE")


class _Coordinator:
    """The blocking calls. A decision whose answer was lost stays owed, and is repeated before anything else."""

    def __init__(self, nodes: Nodes, transactional_id: str, timeout: float) -> None:
        self._nodes = nodes
        self._id = transactional_id
        self._timeout_ms = round(timeout * 1000)
        self._lock = threading.Lock()  # a call may outlive the task that was cancelled while it waited
        self._identity: transaction_pb2.ProducerIdentity | None = None
        self._owed: bool | None = None  # whether to commit

    def _call(self, attempt: Callable[[Node, float], T]) -> T:
        try:
            return self._nodes.call(attempt)
        except JangadaError as error:
            if error.code == "UNIMPLEMENTED":
                raise JangadaError("these nodes have no transactions; upgrade them", error.code) from None
            raise

    def prepare(self) -> Identity:
        """The identity for the next transaction."""
        with self._lock:
            self._pay()
            if self._identity is None:
                request = transaction_pb2.InitTransactionsRequest(transactional_id=self._id,
                                                                  transaction_timeout_ms=self._timeout_ms)
                self._identity = self._call(lambda node, left: node.transactions.Init(request, timeout=left)).producer
            return Identity(self._identity.producer_id, self._identity.producer_epoch)

    def stage(self, identity: Identity, progress: Progress) -> None:
        request = transaction_pb2.CommitTransactionOffsetsRequest(
            transactional_id=self._id, group=progress.group, member_id=progress.lease.member_id,
            generation=progress.generation, offsets=progress.messages(),
            producer=transaction_pb2.ProducerIdentity(producer_id=identity.producer_id, producer_epoch=identity.epoch))
        try:
            answer = self._call(lambda node, seconds: node.transactions.CommitOffsets(request, timeout=seconds))
        except JangadaError as error:
            if error.retriable or error.code in ("FAILED_PRECONDITION", "UNKNOWN_PRODUCER", "TRANSACTION_ABORTED"):
                raise aborted(error) from None
            raise
        if answer.failed:
            raise from_failures(answer.failed, 0)

    def decide(self, commit: bool) -> None:
        self._owed = commit

    def end(self) -> None:
        """Raises unless the transaction has ended as decided."""
        with self._lock:
            if why_not := self._pay():
                raise why_not

    def _pay(self) -> JangadaError | None:
        """Answers why a commit became an abort."""
        why_not = None
        while self._owed is not None:
            request = transaction_pb2.EndTransactionRequest(transactional_id=self._id, producer=self._identity,
                                                            commit=self._owed)
            try:
                self._identity, self._owed = self._end(request), None
            except JangadaError as error:
                if error.code == "UNKNOWN_PRODUCER":
                    self._identity = self._owed = None
                    return aborted(error).copy(maybe_done=error.maybe_done) if request.commit else why_not
                if not request.commit or error.code not in ("TRANSACTION_ABORTED", "INVALID_TRANSACTION_STATE"):
                    raise
                self._owed, why_not = False, aborted(error)
        return why_not

    def _end(self, request: transaction_pb2.EndTransactionRequest) -> transaction_pb2.ProducerIdentity:
        return self._call(lambda node, seconds: node.transactions.End(request, timeout=seconds)).producer


class Transactions:
    """One is open at a time. Unless it is known to be committed, its consumer goes back to the group's offsets."""

    def __init__(self, nodes: Nodes, sender: Sender, transactional_id: str, timeout: float) -> None:
        self._coordinator = _Coordinator(nodes, transactional_id, timeout)
        self._sender = sender
        self._busy = threading.Lock()  # held from the beginning of a transaction to its end
        self._open: list[tuple[Identity, Subscription | None]] = []  # whoever pops its one element ends it
        sender.refuse(_none_is_open())

    async def prepare(self, waiter: Waiter) -> Identity:
        return await waiter.call(self._coordinator.prepare)

    async def begin(self, waiter: Waiter, consumer: Subscription | None) -> None:
        if consumer and consumer.options.auto_commit:
            raise ValueError("a transaction commits its consumer's offsets, so give the consumer auto_commit=False")
        if not self._busy.acquire(blocking=False):
            raise JangadaError("a transaction is open already; give each thread or task a producer of its own",
                               "INVALID_TRANSACTION_STATE")
        try:
            identity = await self.prepare(waiter)
            self._sender.begin_transaction(identity)
            self._open.append((identity, consumer))
        except BaseException:
            if consumer:
                consumer.rewind()
            self._busy.release()
            raise

    def _take_open(self) -> tuple[Identity, Subscription | None] | None:
        try:
            taken = self._open.pop()
        except IndexError:
            return None
        self._sender.refuse(_none_is_open())
        return taken

    async def commit(self, waiter: Waiter) -> None:
        if (taken := self._take_open()) is None:
            raise _none_is_open()
        identity, consumer = taken
        try:
            try:
                progress = await self._write_out(waiter, identity, consumer)
            except BaseException:
                await self._abort(waiter)
                raise
            self._coordinator.decide(commit=True)
            await waiter.call(self._coordinator.end)
            if consumer and progress:
                consumer.note_committed(progress)
        except BaseException:
            if consumer:
                consumer.rewind()
            raise
        finally:
            self._busy.release()

    async def _write_out(self, waiter: Waiter, identity: Identity, consumer: Subscription | None) -> Progress | None:
        receipts = self._sender.hurry()
        progress = consumer.progress() if consumer else None
        # After `progress`, since another thread's close takes the positions back.
        if consumer and (consumer.has_lost_records or consumer.is_closed):
            raise aborted("the consumer has given up partitions of which it had returned records")
        if progress:
            await waiter.call(lambda: self._coordinator.stage(identity, progress))
        for receipt in receipts:
            await wait_for_producer(waiter, receipt.reported, Deadline(None))
        if error := self._sender.take_failure():
            raise error
        return progress

    async def abort(self, waiter: Waiter) -> None:
        if (taken := self._take_open()) is None:
            return
        try:
            await self._abort(waiter)
        finally:
            if consumer := taken[1]:
                consumer.rewind()
            self._busy.release()

    async def _abort(self, waiter: Waiter) -> None:
        self._sender.fail_all(aborted("it was given up"))
        self._coordinator.decide(commit=False)
        try:
            await waiter.call(self._coordinator.end)
        except JangadaError as error:
            # Nobody commits it, so the next transaction or its time-out ends it.
            if not error.retriable and error.code != "CLOSED":
                raise
