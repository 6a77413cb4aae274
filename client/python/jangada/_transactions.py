"""The transactions of one transactional id: their calls, and what follows from each way in which they can fail."""

import threading
import time
from dataclasses import dataclass, field

from . import _ending
from ._accumulator import aborted
from ._consumer import Subscription
from ._delivery import wait_for_producer
from ._errors import LOG, JangadaError, from_failures
from ._holding import Progress
from ._nodes import PAUSE_SECONDS, Nodes
from ._partition_queue import Identity
from ._sender import Sender
from ._waiting import BLOCKING, Deadline, Signal, Waiter, run, start_thread
from .v1 import transaction_pb2

ABORT_SECONDS = 1.0  # a close waits at least so long for its abort, which readers need


def _none_is_open() -> JangadaError:
    return JangadaError("no transaction is open; use `with producer.transaction():`", "INVALID_TRANSACTION_STATE")


async def _await_end(waiter: Waiter, over: Signal, seconds: float | None) -> None:
    """For a close. The connections are closed next, so Ctrl-C leaves the end of a transaction a moment too."""
    try:
        await waiter.wait(over, seconds)
    except KeyboardInterrupt:
        await BLOCKING.wait(over, ABORT_SECONDS)
        raise


@dataclass(eq=False)
class _Decision:
    """How one transaction is to end. A commit becomes an abort as soon as it is known not to have happened."""

    commit: bool
    maybe_done: bool = False  # a request for it may have arrived
    why_not: JangadaError | None = None  # why a commit became an abort
    over: Signal = field(default_factory=Signal)  # it was answered, or is not repeated any more

    def start_finishing(self) -> list[Signal]:
        """The program ends while it is repeated."""
        return [self.over]

    def give_up(self) -> None:
        """Its caller got an exception, and the transaction's time-out ends it."""


class _Coordinator:
    """The blocking calls. A decision that was not answered stays owed, and is repeated before anything else."""

    def __init__(self, nodes: Nodes, transactional_id: str, timeout: float) -> None:
        self._nodes = nodes
        self._id = transactional_id
        self._timeout_ms = round(timeout * 1000)
        self._lock = threading.Lock()  # a call may outlive the task that was cancelled while it waited
        self._identity: transaction_pb2.ProducerIdentity | None = None
        self._owed: _Decision | None = None

    def prepare(self) -> Identity:
        """The identity for the next transaction."""
        with self._lock:
            self._pay()
            if self._identity is None:
                request = transaction_pb2.InitTransactionsRequest(transactional_id=self._id,
                                                                  transaction_timeout_ms=self._timeout_ms)
                answer = self._nodes.call(lambda node, left: node.transactions.Init(request, timeout=left))
                self._identity = answer.producer
            return Identity(self._identity.producer_id, self._identity.producer_epoch)

    def prepared(self) -> Identity | None:
        """What `prepare` would return, if it had neither to wait nor to ask. It does not block."""
        if not self._lock.acquire(blocking=False):
            return None
        try:
            identity = None if self._owed else self._identity
        finally:
            self._lock.release()
        return None if identity is None else Identity(identity.producer_id, identity.producer_epoch)

    def stage(self, identity: Identity, progress: Progress) -> None:
        request = transaction_pb2.CommitTransactionOffsetsRequest(
            transactional_id=self._id, group=progress.group, member_id=progress.lease.member_id,
            generation=progress.generation, offsets=progress.messages(),
            producer=transaction_pb2.ProducerIdentity(producer_id=identity.producer_id, producer_epoch=identity.epoch))
        try:
            answer = self._nodes.call(lambda node, left: node.transactions.CommitOffsets(request, timeout=left))
        except JangadaError as error:
            if error.retriable or error.code in ("FAILED_PRECONDITION", "UNKNOWN_PRODUCER", "TRANSACTION_ABORTED"):
                raise aborted(error) from None
            raise
        if answer.failed:
            refusal = from_failures(answer.failed, 0)
            raise aborted(refusal) if refusal.code == "UNKNOWN_TOPIC" else refusal

    @property
    def owed(self) -> _Decision | None:
        return self._owed

    def decide(self, commit: bool) -> _Decision:
        self._owed = decision = _Decision(commit)
        return decision

    def end(self, decision: _Decision) -> None:
        """Raises unless the transaction has ended as decided."""
        try:
            with self._lock:
                if self._owed is decision:
                    self._pay()
        except JangadaError:
            if decision.why_not is None:
                raise
        if decision.why_not:
            raise decision.why_not

    def follow_up(self, decision: _Decision) -> None:
        """Follows each `decide`, whether `end` has returned, has failed or was not even reached. It does not block."""
        def insist() -> None:
            try:
                self._insist(decision)
            finally:
                _ending.current().remove(decision)
                decision.over.set()

        if self._owed is decision:
            _ending.current().add(decision, 0)
            start_thread("transaction", insist)
        else:
            decision.over.set()

    def _insist(self, decision: _Decision) -> None:
        """Readers wait for an open transaction, and so does the consumer whose offsets it holds."""
        deadline = Deadline(self._timeout_ms / 1000)  # then the cluster has aborted it
        while not deadline.has_passed():
            time.sleep(PAUSE_SECONDS)
            try:
                with self._lock:
                    if self._owed is decision:
                        self._pay()
                return
            except JangadaError as error:
                if not error.retriable:
                    return

    def _pay(self) -> None:
        while decision := self._owed:
            request = transaction_pb2.EndTransactionRequest(transactional_id=self._id, producer=self._identity,
                                                            commit=decision.commit)
            was_maybe_done, decision.maybe_done = decision.maybe_done, True  # stays if the call is interrupted
            try:
                self._identity, self._owed = self._end(request), None
            except JangadaError as error:
                error.maybe_done = decision.maybe_done = was_maybe_done or error.maybe_done
                if error.code == "UNKNOWN_PRODUCER":
                    if decision.commit:
                        decision.why_not = aborted(error).copy(maybe_done=error.maybe_done)
                    self._identity = self._owed = None
                elif decision.commit and error.code in ("TRANSACTION_ABORTED", "INVALID_TRANSACTION_STATE"):
                    decision.commit, decision.why_not = False, aborted(error)
                else:
                    if decision.commit and not error.maybe_done:
                        decision.commit, decision.why_not = False, error.copy()
                    raise

    def _end(self, request: transaction_pb2.EndTransactionRequest) -> transaction_pb2.ProducerIdentity:
        return self._nodes.call(lambda node, seconds: node.transactions.End(request, timeout=seconds)).producer


class Transactions:
    """One is open at a time. Unless it is known to be committed, its consumer goes back to the group's offsets."""

    def __init__(self, nodes: Nodes, sender: Sender, transactional_id: str, timeout: float) -> None:
        self._coordinator = _Coordinator(nodes, transactional_id, timeout)
        self._id = transactional_id
        self._sender = sender
        self._call_timeout = nodes.timeout
        self._transaction_timeout = timeout
        self._busy = threading.Lock()  # held from the beginning of a transaction to its end
        self._open: list[tuple[Identity, Subscription | None]] = []  # whoever pops its one element ends it
        sender.refuse(_none_is_open())

    async def prepare(self, waiter: Waiter) -> Identity:
        return self._coordinator.prepared() or await waiter.call(self._coordinator.prepare)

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
            _ending.current().add(self, self._call_timeout, expires_in=self._transaction_timeout)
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
        _ending.current().remove(self)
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
            await self._end(waiter, commit=True)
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

    async def close(self, waiter: Waiter, timeout: float | None, cause: str = "a close") -> None:
        """Aborts an open transaction, and waits for that up to `timeout` seconds."""
        if (taken := self._take_open()) is None:
            if owed := self._coordinator.owed:
                await _await_end(waiter, owed.over, ABORT_SECONDS)
            return
        LOG.warning("%s aborts the open transaction of %s, with all its records", cause, self._id)
        self._sender.fail_all(aborted("the producer was closed"))
        decision, over = self._coordinator.decide(commit=False), Signal()
        errors: list[JangadaError] = []

        def end() -> None:
            try:
                self._coordinator.end(decision)
            except JangadaError as error:
                errors.append(error)
            finally:
                self._coordinator.follow_up(decision)
                over.set()

        start_thread("transaction", end)
        try:
            await _await_end(waiter, over, None if timeout is None else max(timeout, ABORT_SECONDS))
        finally:
            if consumer := taken[1]:
                consumer.rewind()
            self._busy.release()
        if errors and not errors[0].retriable and errors[0].code != "CLOSED":
            raise errors[0]

    def start_finishing(self) -> list[Signal]:
        """The program ends while a transaction is open."""
        over = Signal()

        def abort() -> None:
            try:
                run(self.close(BLOCKING, None, "the end of the program"))
            except JangadaError as error:
                LOG.warning("the abort of the transaction of %s has failed: %s", self._id, error)
            finally:
                over.set()

        start_thread("transaction", abort)
        return [over]

    def give_up(self) -> None:
        if self._open:
            LOG.warning("the program ends within a transaction of %s; its time-out will abort it", self._id)

    async def _end(self, waiter: Waiter, commit: bool) -> None:
        decision = self._coordinator.decide(commit)
        try:
            await waiter.call(lambda: self._coordinator.end(decision))
        finally:
            self._coordinator.follow_up(decision)

    async def _abort(self, waiter: Waiter) -> None:
        self._sender.fail_all(aborted("it was given up"))
        try:
            await self._end(waiter, commit=False)
        except JangadaError as error:
            # Nobody commits it, so a later try or its time-out ends it.
            if not error.retriable and error.code != "CLOSED":
                raise
