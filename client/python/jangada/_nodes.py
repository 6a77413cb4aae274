"""Connections to some nodes, and retries over them. Any node serves any call, so one that lives is enough.

Calls go to the nodes that the user named. When a node fails, the cluster's other nodes are probed in the background,
and those that answer are used too. So addresses that this client cannot reach delay a call only after a hang.
The watchdog breaks the calls to a node that hangs.
"""

import atexit
import contextlib
import functools
import math
import threading
import time
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

import grpc

from . import _fork
from ._errors import LOG, JangadaError, after_attempts, closed
from ._node import Node
from ._security import Security
from ._tls import diagnose
from ._tokens import TokenRefused, Tokens
from ._waiting import start_thread
from ._watchdog import Watchdog
from .v1 import admin_pb2

ATTEMPT_SECONDS = 10.0  # a call without an answer is given up after this long, or after a third of a shorter timeout
LAST_ATTEMPT_SECONDS = 1.0  # a retry begins only if this much is left, or a tenth of a shorter timeout
PAUSE_SECONDS = 0.1  # between attempts: a new leader is elected in well under a second
PROBE_SECONDS = 2.0  # how long a call whose node hung waits for the probes, before it tries that node again
REFRESH_SECONDS = 10.0  # an older list of the nodes is asked for again, before the next call
NO_MAJORITY = "knows no controller, so a majority of the nodes may be down or cut off; run `jangada status`"
UNKNOWN_CLUSTER_ID = "00000000-0000-0000-0000-000000000000"  # from a node that has not read its metadata yet



class StreamHandle:
    """Lets any thread cancel the streams of another, also those that have yet to begin."""

    def __init__(self) -> None:
        self.is_cancelled = False
        self._call: Any = None

    def hold[T](self, call: Iterator[T]) -> Iterator[T]:
        self._call = call
        if self.is_cancelled:
            self.interrupt()
        return call

    def interrupt(self) -> None:
        """Ends the present stream only."""
        if (call := self._call) is not None:
            call.cancel()

    def cancel(self) -> None:
        self.is_cancelled = True
        self.interrupt()


def _is_starting(node: Node) -> JangadaError:
    return JangadaError(f"{node.address} is starting, and does not know its cluster yet", "UNAVAILABLE", retriable=True)


class Nodes:
    """Safe to share between threads."""

    def __init__(self, addresses: Sequence[str], timeout: float, security: Security,
                 client_id: str | None = None) -> None:
        self._security = security
        self.tokens = Tokens(security.token_source) if security.token_source else None
        self._process = _fork.current()
        self.reached_a_node = False
        self.is_closed = False
        self._connect = functools.partial(Node, security=security, tokens=self.tokens, client_id=client_id,
                                          on_wait=Watchdog(self).wake)
        self._named = {address: self._connect(address) for address in addresses}
        self._cluster_id = ""
        self._advertised: set[str] = set()
        self._without_controller: tuple[Node, float] | None = None  # the node that said so last, and when
        self._lock = threading.RLock()  # for changes of the nodes below
        self._learnt: dict[str, Node] = {}  # connected at the first failure
        self._greeted: set[Node] = set()  # those of them that have answered
        self._probing: set[Node] = set()
        self._probe_ended = threading.Condition(self._lock)
        self._all = list(self._named.values())  # in turn: the named nodes, and the learnt ones until they fail
        self.current = self._all[0]
        self.timeout = timeout
        self.attempt_seconds = min(ATTEMPT_SECONDS, timeout / 3)
        _ALL.add(self)

    def check_process(self) -> None:
        if self._process is not _fork.current():
            raise _fork.forked("this call")
        self._process.check_may_connect()

    def close(self) -> None:
        if self._process is not _fork.current():
            return
        with self._lock:
            self.is_closed = True
        if self.tokens:
            self.tokens.close()
        for node in [*self._named.values(), *self._learnt.values()]:
            node.connection.close()

    def explain(self, failure: Exception) -> JangadaError:
        """For threads in the background, whose failures must reach whoever waits for them."""
        if isinstance(failure, JangadaError):
            return failure
        return closed("client") if self.is_closed else JangadaError(f"the client failed: {failure!r}", maybe_done=True)

    def with_cause(self, error: JangadaError) -> JangadaError:
        """Without a majority, the last attempt's error is an accident, such as the address of a node that is down."""
        known = self._without_controller
        if known is None or time.monotonic() - known[1] > REFRESH_SECONDS + self.attempt_seconds:
            return error
        if error.code not in ("UNAVAILABLE", "TIMEOUT", "NOT_LEADER") or NO_MAJORITY in str(error):
            return error
        return error._reworded(f"{known[0].address} answers, but {NO_MAJORITY} (last error: {error})")

    def in_use(self) -> list[Node]:
        with self._lock:
            return [*self._named.values(), *self._greeted]

    def others(self, node: Node) -> list[Node]:
        """All that might serve in its place."""
        with self._lock:
            return [] if self.is_closed else [one for one in (*self._named.values(), *self._learn()) if one is not node]

    def _learn(self) -> list[Node]:
        """The advertised nodes that the user did not name."""
        addresses = self._advertised - self._named.keys()
        for address in addresses - self._learnt.keys():
            self._learnt[address] = self._connect(address)
        return [self._learnt[address] for address in addresses]

    def leave(self, node: Node) -> None:
        node.confirmed_at = -math.inf
        with self._lock:
            if self.current is not node or self.is_closed:
                return
            after = self._all.index(node) + 1
            turns = self._all[after:] + self._all[:after]
            recently = time.monotonic() - self.attempt_seconds
            self.current = next((one for one in turns if one.hung_at < recently), turns[0])
            if node.address not in self._named and self.current is not node:
                self._all.remove(node)
            for other in self._learn():
                if other not in self._all and other not in self._probing:
                    self._probing.add(other)
                    start_thread("probe", functools.partial(self._probe, other, node))

    def abandon(self, node: Node, successor: Node) -> None:
        """Breaks the calls that wait for a node that hangs; they go on at the successor."""
        node.confirmed_at, node.hung_at = -math.inf, time.monotonic()
        self._prefer(successor, node)
        if not node.changes:  # the node may be merely slow, and their answers are worth the wait
            node.connection.reset()

    def _prefer(self, node: Node, failed: Node) -> None:
        with self._lock:
            if node not in self._all:
                self._all.append(node)
            if self.current is failed:
                self.current = node

    def greet(self, node: Node) -> bool:
        """Whether the node answers, and serves the client's cluster."""
        try:
            node.log_in(self.attempt_seconds)
            self._confirm(node, self.attempt_seconds)
        except JangadaError as error:
            LOG.debug("%s is not used: %s", node.address, error)
            return False
        if node.address not in self._named:
            with self._lock:
                self._greeted.add(node)
        return True

    def _probe(self, node: Node, failed: Node) -> None:
        """Takes a learnt node into use if it answers."""
        try:
            if self.greet(node):
                self._prefer(node, failed)
        finally:
            with self._lock:
                self._probing.discard(node)
                self._probe_ended.notify_all()

    def _confirm(self, node: Node, seconds: float) -> None:
        """Checks that the node answers and belongs to the client's cluster, and learns the other nodes from it."""
        try:
            cluster = node.admin.DescribeCluster(admin_pb2.DescribeClusterRequest(), timeout=seconds)
        except grpc.RpcError as failure:
            if (known := self._without_controller) and known[0] is node:
                self._without_controller = None
            raise node.error_of(failure, is_preparation=True) from None
        is_unknown = cluster.cluster_id == UNKNOWN_CLUSTER_ID
        # Behind a tunnel or a published port, an advertised address may lead to another cluster.
        if node.address not in self._named and is_unknown:
            raise _is_starting(node)
        if node.address not in self._named and cluster.cluster_id != self._cluster_id:
            raise JangadaError(f"the cluster advertises {node.address}, where another cluster answers; name more of "
                               "its nodes", "UNAVAILABLE", retriable=True)
        lacks_controller = cluster.cluster_id and not cluster.controller_node_id
        self._without_controller = (node, time.monotonic()) if lacks_controller else None
        if cluster.controller_node_id and not is_unknown:  # else its list may be empty or outdated
            self._cluster_id = cluster.cluster_id
            self._advertised = {one.grpc_address for one in cluster.nodes
                                if one.grpc_address and self._security.may_reach(one.grpc_address)}
            node.confirmed_at = time.monotonic()

    def pass_over(self, node: Node, probe_seconds: float = 0) -> None:
        """Waits up to `probe_seconds` for another node, if none is in use yet."""
        self.leave(node)
        with self._lock:
            self._probe_ended.wait_for(lambda: self.current is not node or not self._probing, probe_seconds)
        time.sleep(PAUSE_SECONDS)

    def call[T](self, attempt: Callable[[Node, float], T], on_retry: Callable[[JangadaError], None] | None = None,
             timeout: float | None = None) -> T:
        """Repeats attempt(node, seconds) until it succeeds, is refused for good, or the timeout is over."""
        self.check_process()
        timeout = self.timeout if timeout is None else timeout
        deadline = time.monotonic() + timeout
        # A retry without time for its answer would replace the node's error by a timeout whose outcome is unknown.
        retry_until = deadline - PAUSE_SECONDS - max(PAUSE_SECONDS, min(LAST_ATTEMPT_SECONDS, timeout / 10))
        maybe_done = False
        faults: dict[Node, str | None] = {}  # of TLS, by the nodes to which no connection was made
        diagnosed_at = 0.0
        while True:
            node, began, token = self.current, time.monotonic(), None
            try:
                token = node.log_in(min(self.attempt_seconds, deadline - time.monotonic()))
                if token and not token.is_confirmed:
                    node.who_am_i(min(self.attempt_seconds, deadline - time.monotonic()))
                if time.monotonic() - node.confirmed_at > REFRESH_SECONDS:
                    self._confirm(node, min(self.attempt_seconds, deadline - time.monotonic()))
                answer = attempt(node, min(self.attempt_seconds, deadline - time.monotonic()))
                self.reached_a_node = True
                return answer
            except grpc.RpcError as failure:
                error = node.error_of(failure)
            except JangadaError as failure:
                error = failure
            if self.is_closed:
                raise closed("client").copy(maybe_done or error.maybe_done)
            if isinstance(error, TokenRefused) and self.tokens and token:
                error = self.tokens.judge(token, node.address, error)
            if error.code == "UNAVAILABLE" and "(failed to connect" in str(error):
                if node not in faults or (not faults[node] and began - diagnosed_at > PROBE_SECONDS):
                    faults[node] = diagnose(node.address, self._security.tls)  # on a busy machine it may miss at first
                    diagnosed_at = time.monotonic()
                if fault := faults[node]:
                    # One node's bad certificate must not stop a client.
                    may_pass = self.reached_a_node or len(faults) < len(self._all)
                    error = JangadaError(fault, "PERMISSION_DENIED", retriable=may_pass)
            maybe_done |= error.maybe_done
            if not error.retriable:
                error.maybe_done = maybe_done
                raise error
            error = after_attempts(self.with_cause(error), maybe_done)
            if time.monotonic() >= retry_until:
                self.leave(node)  # or calls that are too short for a retry would never get past a failed node
                raise error
            if on_retry:
                on_retry(error)
            now = time.monotonic()
            # A node that refuses at once costs nothing to try again; one that hangs costs another attempt.
            self.pass_over(node, min(PROBE_SECONDS, now - began, retry_until - now))

    def change[T](self, attempt: Callable[[Node, float], T]) -> T:
        """`call` for what is done only once, as a topic is created. It goes to a node that has just answered."""
        def carefully(node: Node, seconds: float) -> T:
            began = time.monotonic()
            self._confirm(node, seconds)
            node.changes.add(token := object())
            try:
                return attempt(node, seconds - (time.monotonic() - began))
            finally:
                node.changes.discard(token)

        return self.call(carefully)

    def list_from[T](self, attempt: Callable[[Node, float], T]) -> T:
        """`call` for what a node knows itself. That may be outdated if it knows no controller, so others are asked."""
        answer = self.call(attempt)
        if (known := self._without_controller) and known[0] is self.current:
            self.pass_over(known[0], PROBE_SECONDS)
            with contextlib.suppress(JangadaError):
                return self.call(attempt, timeout=self.attempt_seconds)
        return answer

    def reach(self, on_retry: Callable[[JangadaError], None] | None = None) -> Node:
        """A node that answers, and at which the user is logged in: where to begin a stream."""
        def attempt(node: Node, seconds: float) -> Node:
            node.who_am_i(seconds)
            return node

        return self.call(attempt, on_retry)

    def describe(self, topic: str) -> admin_pb2.Topic:
        return self.describe_all([topic])[0]

    def ask_cluster_id(self) -> str:
        """A restore changes it, and keeps the ids of topics. It asks until a node knows the id."""
        def attempt(node: Node, seconds: float) -> str:
            cluster = node.admin.DescribeCluster(admin_pb2.DescribeClusterRequest(), timeout=seconds)
            if cluster.cluster_id == UNKNOWN_CLUSTER_ID:
                raise _is_starting(node)
            return cluster.cluster_id

        return self.call(attempt)

    def describe_all(self, topics: Iterable[str], timeout: float | None = None) -> Sequence[admin_pb2.Topic]:
        request = admin_pb2.DescribeTopicsRequest(names=topics)
        try:
            return self.call(lambda node, seconds: node.admin.DescribeTopics(request, timeout=seconds),
                             timeout=timeout).topics
        except JangadaError as error:
            if error.topic or not request.names or error.code not in ("UNKNOWN_TOPIC", "PERMISSION_DENIED"):
                raise
            if len(request.names) == 1:
                error.topic = request.names[0]
                raise
        half = len(request.names) // 2  # to find the topic that the error is about
        return [*self.describe_all(request.names[:half], timeout), *self.describe_all(request.names[half:], timeout)]


_ALL: weakref.WeakSet[Nodes] = weakref.WeakSet()


@atexit.register
def _close_all() -> None:
    """gRPC's threads must not be in a stream while the interpreter ends."""
    for nodes in list(_ALL):
        nodes.close()
    _fork.current().pause()  # returns once all threads have left gRPC
    _fork.current().resume()
