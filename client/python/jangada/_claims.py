"""The records that a queue's worker has got, from their delivery until the answer to their settlement.

The node's answers name a place in a topic, so a place has one claim at a time. A later delivery there replaces a claim
that the program still works on, and waits for the answer to one that is settled. No I/O; the receiver's lock guards
all of it.

A signal handler may raise around any call, so `take` and `settle` change a claim with no call in between.
"""

import functools
import itertools
import time
import weakref
from collections import OrderedDict
from collections.abc import Iterable
from dataclasses import dataclass

from ._errors import LOG, JangadaError, from_detail
from ._settlement import Settlement
from .v1 import queue_pb2

Wire = queue_pb2.Settlement
Delivery = queue_pb2.ReceiveResponse.Delivery
Place = tuple[str, int, int]  # topic, partition, offset

SETTLEMENTS_PER_REQUEST = 1000
REASON_CHARACTERS = 2000  # bounds a request; the node shortens a reason further


class Hold:
    """Whoever has this can settle a claim. If it goes before that, the claim counts as dropped."""

    __slots__ = ("__weakref__",)


@dataclass(eq=False, slots=True)
class Claim:
    place: Place
    delivery: Delivery | None  # None: the program has seen it
    delivery_id: int = 0
    is_lost: bool = False  # another worker may have the record
    settlement: Settlement | None = None
    outcome: Wire.Outcome.ValueType = Wire.RENEW
    delay_ms: int | None = None
    reason: str = ""
    expires_at: float = 0.0  # then its settlement is not sent again
    is_awaited: bool = False  # the program has settled it, and may want the answer
    is_sent: bool = False  # on the present stream, and not answered
    maybe_done: bool = False  # by an earlier try
    successor: Claim | None = None
    hold: weakref.ref[Hold] | None = None  # while the program has it unsettled


def name_of(place: Place) -> str:
    return f"the record at offset {place[2]} of partition {place[1]} of {place[0]}"


class Claims:
    def __init__(self, queue: str, timeout: float) -> None:
        self.dropped: dict[Claim, object] = {}  # any thread adds to it, without the lock
        self._queue = queue
        self._timeout = timeout
        self._all: dict[Place, Claim] = {}
        # In the order of their deliveries. To find its first key, a plain dict walks over all that were deleted.
        self._unseen: OrderedDict[Claim, None] = OrderedDict()
        self._due: dict[Claim, None] = {}  # to be sent: the settlement, or else a renewal
        self._resting: list[Claim] = []  # their settlements are sent again after the next tick
        self._failures: list[tuple[Place, JangadaError]] = []  # not logged yet

    def __bool__(self) -> bool:
        return bool(self._all)

    def has_awaited(self) -> bool:
        return any(claim.is_awaited for claim in self._all.values())

    # ---- the program ----

    def take(self, hold: Hold) -> tuple[Claim, Delivery] | None:
        if not self._unseen:
            return None
        claim = next(iter(self._unseen))
        # The callback is no Python code, since a finalizer swallows a KeyboardInterrupt that is raised within it.
        watch = weakref.ref(hold, functools.partial(self.dropped.__setitem__, claim))
        delivery, claim.delivery, claim.hold = claim.delivery, None, watch
        del self._unseen[claim]
        assert delivery is not None
        return claim, delivery

    def renew(self, claim: Claim) -> None:
        if claim.settlement is None and not claim.is_lost:
            self._due[claim] = None

    def settle(self, claim: Claim, outcome: Wire.Outcome.ValueType, delay_ms: int | None = None,
               reason: str = "") -> Settlement:
        """REQUIRES: it is not settled."""
        reason = reason and reason[:REASON_CHARACTERS].encode(errors="replace").decode()
        claim.expires_at = time.monotonic() + self._timeout
        is_replaced = self._all.get(claim.place) is not claim
        claim.settlement, claim.outcome, claim.delay_ms, claim.reason = Settlement(), outcome, delay_ms, reason
        claim.hold = None
        if is_replaced:
            error = JangadaError("the record was delivered again meanwhile", "FAILED_PRECONDITION")
            error.topic, error.partition, error.offset = claim.place
            claim.settlement._finish(error)
            return claim.settlement
        self._due[claim] = None
        self._unseen.pop(claim, None)
        return claim.settlement

    def retry_seen(self) -> int:
        """Those that the program has seen and not settled have failed. Returns their number."""
        seen = [claim for claim in self._all.values() if claim.delivery is None and claim.settlement is None]
        for claim in seen:
            self.settle(claim, Wire.RETRY)
        return len(seen)

    # ---- the stream ----

    def take_due(self) -> queue_pb2.ReceiveRequest:
        """It assigns each field, since Protobuf takes far longer for keyword arguments and copies."""
        request = queue_pb2.ReceiveRequest()
        add = request.settlements.add
        for claim in list(itertools.islice(self._due, SETTLEMENTS_PER_REQUEST)):
            del self._due[claim]
            claim.is_sent = claim.settlement is not None
            wire = add()
            wire.topic, wire.partition, wire.offset = claim.place
            wire.outcome, wire.delivery_id = claim.outcome, claim.delivery_id
            if claim.delay_ms is not None:
                wire.delay_ms = claim.delay_ms
            if claim.reason:
                wire.reason = claim.reason
        return request

    def hear(self, response: queue_pb2.ReceiveResponse) -> None:
        for settled in response.settled:
            named = settled.settlement
            if (claim := self._all.get((named.topic, named.partition, named.offset))) is None:
                continue
            error = from_detail(settled.error) if settled.HasField("error") else None
            if not named.outcome:  # the node has taken the record back
                self._lose(claim.successor or claim, settled.error.message)
            elif claim.is_sent:
                self._answer(claim, error)
        for delivery in response.deliveries:
            self._add(Claim((delivery.topic, delivery.partition, delivery.record.offset), delivery,
                            delivery.delivery_id))
        self._log_failures()

    def end_stream(self, has_returned_unseen: bool) -> None:
        """Prepares the next stream. Unseen records are given back, since their locks may be gone by then."""
        self.tick()
        for claim in list(self._all.values()):
            if has_returned_unseen:
                claim.successor = None
            elif claim.successor:
                claim.successor.is_lost = True
            if claim.is_sent:
                claim.is_sent, claim.maybe_done = False, True
                self._due[claim] = None
            elif claim not in self._unseen:
                self.renew(claim)
            elif has_returned_unseen:
                del self._all[claim.place], self._unseen[claim]
            else:
                self._lose(claim, "")

    def tick(self) -> None:
        self._due.update(dict.fromkeys(self._resting))
        self._resting = []

    def expire(self, why: JangadaError) -> None:
        """REQUIRES: there is no stream."""
        now = time.monotonic()
        self._fail([claim for claim in self._due if claim.settlement and claim.expires_at <= now], why)

    def give_up(self, why: JangadaError) -> None:
        """Nothing is sent any more."""
        self.end_stream(has_returned_unseen=True)
        self.retry_seen()
        self._fail(list(self._all.values()), why)

    def _add(self, new: Claim) -> None:
        if (known := self._all.get(new.place)) is None:
            self._all[new.place] = new
            self._unseen[new] = None
        elif known.settlement:
            known.successor = new
        elif known.delivery is None and 0 != known.delivery_id != new.delivery_id != 0:
            known.is_lost = True  # `new` is a later attempt, or a record of a topic that was created again
            self._due.pop(known, None)
            self._all[new.place] = new
            self._unseen[new] = None
        else:  # it was lost, and has come back while the program still works on it
            known.is_lost, known.delivery_id = False, new.delivery_id
            known.delivery = None if known.delivery is None else new.delivery

    def _lose(self, claim: Claim, why: str) -> None:
        if claim.settlement:
            return
        claim.is_lost = True
        if claim in self._unseen:
            self.settle(claim, Wire.RETURN)  # the node may keep its room until then
        elif claim.delivery is None:
            LOG.warning("a worker of queue %s has lost %s: %s", self._queue, name_of(claim.place), why)

    def _answer(self, claim: Claim, error: JangadaError | None) -> None:
        claim.is_sent = False
        claim.maybe_done |= bool(error and error.maybe_done)
        if error and error.retriable and time.monotonic() < claim.expires_at:
            self._resting.append(claim)
        else:
            self._finish(claim, error)

    def _finish(self, claim: Claim, error: JangadaError | None) -> None:
        assert claim.settlement
        del self._all[claim.place]
        self._due.pop(claim, None)
        if error:
            if claim.maybe_done and error.code == "FAILED_PRECONDITION":
                error = JangadaError("the settlement got no answer, and the worker no longer holds the record; if it "
                                     "was not stored, the record is delivered again", "TIMEOUT")
            error = error.copy(claim.maybe_done)
            error.topic, error.partition, error.offset = claim.place
            if claim.is_awaited:
                self._failures.append((claim.place, error))
        claim.settlement._finish(error)
        if successor := claim.successor:
            self._add(successor)
            may_have_settled_it = claim.outcome in (Wire.ACCEPT, Wire.REJECT) or claim.is_lost or claim.maybe_done
            if successor.is_lost or (error is None and may_have_settled_it):
                self.settle(successor, Wire.RETURN)

    def _fail(self, claims: Iterable[Claim], why: JangadaError) -> None:
        for claim in claims:
            self._finish(claim, why)
        self._log_failures()

    def _log_failures(self) -> None:
        if failures := self._failures:
            self._failures = []
            others = f", and {len(failures) - 1} more" if len(failures) > 1 else ""
            LOG.warning("queue %s may deliver %s again%s: %s", self._queue, name_of(failures[0][0]), others,
                        failures[0][1])
