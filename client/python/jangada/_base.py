"""What the blocking classes and asyncio's have in common: their arguments, and all that does not wait."""

import functools
import math
import os
import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, SupportsFloat

from . import _fork
from ._conditional import ConditionalWriter
from ._consumer import Subscription
from ._deserializers import Deserializers
from ._errors import LOG, JangadaError, closed
from ._holding import GroupOptions, Listener
from ._member import Request
from ._nodes import Nodes
from ._offsets import Isolation, Place
from ._partitioners import Partitioner, chooser
from ._producer import Writer
from ._provider import ClientCredentials
from ._read_topics import ReadTopics
from ._reading import OutOfRange, ReadOptions
from ._receiver import Receiver
from ._record_batch import Compression, codec_named
from ._records import Data, TopicPartition
from ._security import File, choose, choose_source
from ._sender import SenderOptions
from ._topics import PartitionCounts
from ._transactions import Transactions
from ._waiting import Deadline, Waiter

MAX_BATCH_BYTES = 4 << 20
MAX_SECONDS = 86_400
GRACE_SECONDS = 1.0  # for the `produce` calls of other threads to end before the client does


def _check_range(name: str, value: float, least: float, most: float, unit: str) -> None:
    if isinstance(value, bool) or not isinstance(value, int | float) or not least <= value <= most:
        limit = "on" if most == math.inf else f"to {most}"
        raise ValueError(f"{name} is a number of {unit} from {least} {limit}, not {value!r}")


def _check_functions(**named: object) -> None:
    for name, function in named.items():
        if function is not None and not callable(function):
            raise TypeError(f"{name} is a function or None, not {function!r}")


class BaseClient:
    def __init__(self, bootstrap: str | Sequence[str] | None = None, *, timeout: float = 30.0, tls: bool | None = None,
                 tls_dir: File = None, tls_ca: File = None, tls_cert: File = None, tls_key: File = None,
                 tls_server_name: str | None = None, user: str | None = None, password: str | None = None,
                 password_file: File = None, oidc: ClientCredentials | None = None, token_file: File = None,
                 token_callback: Callable[[], str] | None = None, client_id: str | None = None,
                 partitioner: Partitioner = "murmur2_random") -> None:
        """`bootstrap` names the gRPC addresses of nodes, as a list or as "host:port,host:port"; by default those of
        $JANGADA_BOOTSTRAP, or 127.0.0.1:7092. The client learns the other nodes with its first call. Calls retry at
        the next node for `timeout` seconds, then raise JangadaError. Quotas know it by its user and its `client_id`.
        The `partitioner` places keys for `produce`, and for producers that name none.

        The other arguments are the command line's options for TLS and the user, and default to the same variables, such
        as $JANGADA_TLS_CA. Any of them turns TLS on, unless `tls` is False. Files are read once, here.

        In place of a user, an identity provider's token may name the client: it is fetched with the credentials
        `oidc`, read from `token_file` as that changes, or returned by `token_callback`, which runs on a thread of
        the client. The client renews it, and sends it only over TLS or to loopback.
        """
        if bootstrap is None:
            bootstrap = os.environ.get("JANGADA_BOOTSTRAP") or "127.0.0.1:7092"
        addresses = [one.strip() for one in (bootstrap.split(",") if isinstance(bootstrap, str) else bootstrap)]
        if not addresses or not all(re.fullmatch(r"[^\s/,]+:\d{1,5}", address) for address in addresses):
            raise ValueError(f"bootstrap is host:port of one or more nodes, such as 127.0.0.1:7092, not {bootstrap!r}")
        if not isinstance(timeout, SupportsFloat) or not timeout > 0:
            raise ValueError(f"timeout is a number of seconds above 0, not {timeout!r}")
        source = choose_source(oidc, token_file, token_callback, has_login=bool(user or password or password_file))
        security = choose(addresses, tls=tls, folder=tls_dir, ca=tls_ca, cert=tls_cert, key=tls_key, source=source,
                          server_name=tls_server_name, user=user, password=password, password_file=password_file)
        if client_id is not None and not (isinstance(client_id, str) and re.fullmatch(r"[!-~]{1,255}", client_id)):
            raise ValueError(f"client_id has 1 to 255 characters of ASCII and no spaces, not {client_id!r}")
        self._choose = chooser(partitioner)
        self._new_nodes = functools.partial(Nodes, addresses, float(timeout), security, client_id)
        self._users: set[BaseProducer[Any, Any] | BaseConsumer[Any, Any] | Receiver] = set()  # those that are open
        self._open()
        _fork.current().add_client(self)

    def _open(self) -> None:
        self._own_nodes = nodes = self._new_nodes()
        self._counts = PartitionCounts(nodes)
        self._read = ReadTopics()
        self._own_writer = Writer(nodes, self._counts, SenderOptions(logs_failures=False), self._choose)
        self._own_conditional = ConditionalWriter(nodes)

    @property
    def _nodes(self) -> Nodes:
        """Every call begins with this or with `_writer`, and so notices a fork that ran no hooks."""
        _fork.notice()
        return self._own_nodes

    @property
    def _writer(self) -> Writer:
        _fork.notice()
        return self._own_writer

    @property
    def _conditional(self) -> ConditionalWriter:
        _fork.notice()
        return self._own_conditional

    def _after_fork(self) -> None:
        """It has nothing in common with the parent's client afterwards, above all no producer id."""
        if self._nodes.is_closed:
            return
        _fork.keep(self._nodes)
        self._writer.sender.disown()
        read, tokens = self._read, self._nodes.tokens
        self._open()
        if tokens and self._nodes.tokens:
            self._nodes.tokens.inherit(tokens)
        self._read = read.copy_after_fork()
        for user in self._users.copy():
            user._after_fork()

    def _adopt(self, user: BaseProducer[Any, Any] | BaseConsumer[Any, Any] | Receiver) -> None:
        if self._nodes.is_closed:
            raise closed("client")
        self._users.add(user)

    async def _close(self, waiter: Waiter, timeout: float | None, is_failing: bool = False,
                     has_finished_work: bool = False) -> None:
        deadline = Deadline(timeout)
        errors: list[BaseException] = []
        # Producers come first: what a consumer commits may count on their records.
        users = sorted(self._users.copy(), key=lambda user: not isinstance(user, BaseProducer))
        try:
            for user in [None, *users]:
                try:
                    if user is None:
                        grace = GRACE_SECONDS if timeout is None else min(timeout, GRACE_SECONDS)
                        await self._writer.close(waiter, grace)
                    elif isinstance(user, BaseProducer):
                        await user._close(waiter, deadline.left(), is_failing)
                    else:
                        await user._close(waiter, deadline.left(), has_finished_work and not errors)
                except Exception as error:
                    errors.append(error)
                except GeneratorExit:
                    raise
                except BaseException as interruption:  # the others are closed in haste, and report what they give up
                    errors.insert(0, interruption)
                    deadline = Deadline(min(left, GRACE_SECONDS) if (left := deadline.left()) is not None
                                        else GRACE_SECONDS)
        finally:
            self._nodes.close()
        if errors:
            raise errors[0]


class BaseProducer[SentKey = Data, SentValue = Data]:
    def __init__(self, client: BaseClient, *, compression: Compression = "none", linger: float = 0.0,
                 batch_bytes: int = SenderOptions.batch_bytes, buffer_bytes: int = SenderOptions.buffer_bytes,
                 transactional_id: str | None = None, transaction_timeout: float = 60.0,
                 partitioner: Partitioner | None = None, key_serializer: Callable[[SentKey], Data] | None = None,
                 value_serializer: Callable[[SentValue], Data] | None = None) -> None:
        """A batch waits `linger` seconds for more records. `send` waits while `buffer_bytes` are unacknowledged.

        With a `transactional_id`, which stays the same when the program is restarted, all records are sent in
        transactions; the cluster aborts one that takes longer than `transaction_timeout` seconds.

        The serializers turn keys and values into bytes or text, within `send`; None stays None.
        """
        _check_range("linger", linger, 0, MAX_SECONDS, "seconds")
        _check_range("batch_bytes", batch_bytes, 1, MAX_BATCH_BYTES, "bytes")
        _check_range("buffer_bytes", buffer_bytes, 1, math.inf, "bytes")
        _check_range("transaction_timeout", transaction_timeout, 0.001, MAX_SECONDS, "seconds")
        if transactional_id is not None and not (isinstance(transactional_id, str) and transactional_id):
            raise ValueError(f"transactional_id is a name or None, not {transactional_id!r}")
        _check_functions(key_serializer=key_serializer, value_serializer=value_serializer)
        self._client = client
        self._serializers = (key_serializer, value_serializer) if key_serializer or value_serializer else None
        self._options = SenderOptions(linger, batch_bytes, buffer_bytes, codec_named(compression),
                                      transactional_id or "")
        self._choose = client._choose if partitioner is None else chooser(partitioner)
        self._own_writer = Writer(client._nodes, client._counts, self._options, self._choose)
        self._transactions = None if transactional_id is None else Transactions(
            client._nodes, self._writer.sender, transactional_id, transaction_timeout)
        self._on_made()
        client._adopt(self)

    def _on_made(self) -> None:
        pass

    @property
    def _writer(self) -> Writer:
        _fork.notice()
        return self._own_writer

    def _after_fork(self) -> None:
        """Two processes cannot share a transactional id: each would fence the other."""
        _fork.keep(self._transactions)
        self._writer.sender.disown()
        self._own_writer = Writer(self._client._nodes, self._client._counts, self._options, self._choose)
        self._transactions = None
        if self._options.transactional_id:
            self._writer.sender.refuse(_fork.forked("a producer with a transactional_id"), closes=True)

    def _serialize(self, key: Any, value: Any) -> tuple[Any, Any]:
        assert self._serializers
        of_key, of_value = self._serializers
        try:
            return (of_key(key) if of_key and key is not None else key,
                    of_value(value) if of_value and value is not None else value)
        except BaseException as error:
            self._writer.sender.note_unqueued(error)
            raise

    def _transactional(self) -> Transactions:
        _fork.notice()
        if self._transactions is None:
            if self._options.transactional_id:
                raise _fork.forked("a producer with a transactional_id")
            raise ValueError("transactions need a producer with a transactional_id")
        return self._transactions

    async def _begin(self, waiter: Waiter, consumer: BaseConsumer[Any, Any] | None) -> None:
        await self._transactional().begin(waiter, consumer._own() if consumer else None)

    async def _flush(self, waiter: Waiter, timeout: float | None) -> None:
        await self._writer.drain(waiter, timeout)
        if error := self._writer.sender.take_failure():
            raise error

    async def _close(self, waiter: Waiter, timeout: float | None, is_failing: bool = False) -> None:
        """While another exception is on its way, it logs its own."""
        _fork.notice()
        error: JangadaError | None = None
        try:
            if self._transactions:
                self._writer.sender.refuse(closed("producer"), closes=True)
                await self._transactions.close(waiter, timeout)
        except JangadaError as failure:
            error = failure
        finally:
            try:
                await self._writer.close(waiter, timeout)
            finally:
                self._client._users.discard(self)
        if not self._transactions:
            error = self._writer.sender.take_failure()
        if error and not is_failing:
            raise error
        if error:
            LOG.warning("the producer has failed to write records: %s", error)


class BaseConsumer[Key = bytes, Value = bytes]:
    def __init__(self, client: BaseClient, group: str, topics: str | Sequence[str] | re.Pattern[str], *,
                 start: Place = "beginning", out_of_range: OutOfRange = "error",
                 isolation: Isolation = "read_committed", auto_commit: bool = True,
                 on_assign: Listener | None = None, on_revoke: Listener | None = None, on_lost: Listener | None = None,
                 session_timeout: float = 45.0, max_poll_interval: float = 300.0, instance_id: str | None = None,
                 client_id: str = "jangada-python", incremental: bool = False,
                 key_deserializer: Callable[[bytes], Key] | None = None,
                 value_deserializer: Callable[[bytes], Value] | None = None) -> None:
        """It joins `group` with its first poll. `start` counts where the group has no offset, and `out_of_range` where
        the log no longer has it. With `auto_commit`, to poll again says that the records of the last poll are done.

        The callbacks run within `poll` and get a list of partitions: `on_assign` before their first record, `on_revoke`
        while their offsets can still be committed, `on_lost` when that is too late. A rebalance takes all partitions,
        or from an `incremental` consumer only those that move. A callback that raises runs again in the next poll.

        A compiled pattern in place of `topics` stands for all topics whose whole name matches, also later ones.
        """
        pattern = topics if isinstance(topics, re.Pattern) else None
        names = [] if isinstance(topics, re.Pattern) else [topics] if isinstance(topics, str) else list(topics)
        if pattern and not isinstance(pattern.pattern, str):
            raise TypeError("the pattern of topics is compiled from str, not from bytes")
        if not all(isinstance(name, str) for name in names):
            raise TypeError("topics is a name, a list of names, or one compiled pattern, such as re.compile('a.*|b')")
        if starred := [name for name in names if "*" in name]:
            raise JangadaError(f"no topic can have the name {starred[0]!r}; for a pattern, give re.compile(...)",
                               "INVALID_ARGUMENT")
        _check_functions(key_deserializer=key_deserializer, value_deserializer=value_deserializer)
        if not group or not (names or pattern):
            raise ValueError("a consumer needs the name of a group and at least one topic")
        if not isinstance(start, datetime) and start not in ("beginning", "end"):
            raise ValueError(f"start is 'beginning', 'end' or a datetime, not {start!r}")
        _check_range("session_timeout", session_timeout, 6, 1800, "seconds")
        _check_range("max_poll_interval", max_poll_interval, 1, 1800, "seconds")
        subscribe = Request.Subscribe(group=group, topics=names, client_id=client_id, instance_id=instance_id or "",
                                      session_timeout_ms=round(session_timeout * 1000),
                                      rebalance_timeout_ms=round(max_poll_interval * 1000), incremental=incremental)
        self._client = client
        deserializers = None
        if key_deserializer or value_deserializer:
            deserializers = Deserializers(key_deserializer, value_deserializer)
        self._own_subscription = Subscription(client._nodes, GroupOptions(
            subscribe, pattern, start, ReadOptions(out_of_range, isolation), deserializers, auto_commit, on_assign,
            on_revoke, on_lost))
        self._is_the_parents = False
        client._adopt(self)

    def _after_fork(self) -> None:
        """One that has polled is the parent's member. One that has not becomes a member of its own."""
        _fork.keep(old := self._subscription)
        self._is_the_parents |= old.has_polled or old.is_closed
        if deserializers := old.options.deserializers:
            deserializers = Deserializers(deserializers.key, deserializers.value)
        self._own_subscription = Subscription(self._client._nodes, replace(old.options, deserializers=deserializers))

    @property
    def _subscription(self) -> Subscription:
        _fork.notice()
        return self._own_subscription

    def _own(self) -> Subscription:
        subscription = self._subscription
        if self._is_the_parents:
            raise _fork.forked("a consumer that has polled")
        _fork.current().check_may_connect()
        return subscription

    @property
    def closed(self) -> bool:
        return self._subscription.is_closed

    def assignment(self) -> list[TopicPartition]:
        return self._subscription.assignment()

    def positions(self) -> dict[TopicPartition, int]:
        """The offset to read next, of the assigned partitions in which it is known."""
        return self._subscription.positions()

    def seek(self, partition: tuple[str, int], offset: int) -> None:
        self._own().seek(partition, offset)

    def pause(self, *partitions: tuple[str, int]) -> None:
        """Polls return none of their records until `resume`, or until a rebalance takes them."""
        self._own().set_paused(partitions, True)

    def resume(self, *partitions: tuple[str, int]) -> None:
        self._own().set_paused(partitions, False)

    async def _close(self, waiter: Waiter, timeout: float | None, has_finished_work: bool = False) -> None:
        self._subscription.closing.done.listen(lambda: self._client._users.discard(self))
        await self._subscription.close(waiter, timeout, has_finished_work)
