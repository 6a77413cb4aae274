"""A provider's token, which serves all nodes of a client: when it is fetched again, and when a refusal is final.

Calls and open streams start a fetch when one is due, so an idle client fetches nothing. A fetch has a thread of its
own, and nothing waits for that thread without a limit. Only a node decides that a token is no longer good; the
client's reckoning of its life decides when to renew it, and never uses this machine's wall clock.
"""

import contextlib
import math
import threading
import time
from dataclasses import dataclass, field, replace

from . import _fork
from ._errors import LOG, JangadaError, closed
from ._token_sources import Fetched, Refusal, Source, expiry_of, mistake, outage
from ._waiting import start_thread

MIN_PAUSE_SECONDS = 0.25  # between fetches; it doubles while they fail, or their tokens are refused
MAX_PAUSE_SECONDS = 5.0
FETCH_SECONDS = 15.0  # then a fetch is given up
MAX_FETCHES = 4  # threads, with those of fetches that were given up
STALE_WAIT_SECONDS = 1.0  # a call waits so long for the successor of a token that is near its end
UNKNOWN_LIFE_SECONDS = 120.0
# Tokens that are refused for so long are refused for good. A running client waits out a rotation of keys.
FIRST_PATIENCE_SECONDS = 1.5
PATIENCE_SECONDS = 20.0
CHECK_SECONDS = 0.25  # how often an idle stream looks for a new token
MIN_STREAM_SECONDS = 0.25
WARN_SECONDS = 30.0


class TokenRefused(JangadaError):
    """A node's UNAUTHENTICATED, for a client that has a provider's token."""


@dataclass(eq=False)
class Token:
    """Times are those of time.monotonic."""

    text: str = field(repr=False)
    fetched_at: float
    lifetime: float  # as its source told it
    exp: float | None  # its claim
    expires_at: float = math.inf
    renew_at: float = math.inf
    stale_at: float = math.inf  # from then on a call prefers to wait for the next one
    is_confirmed: bool = False  # a node has accepted it and said how long it lives, and none has refused it since
    refusals: dict[str, JangadaError] = field(default_factory=dict)  # by the node's address


@dataclass(eq=False)
class _Fetch:
    began_at: float


class Tokens:
    """Safe to share between threads."""

    def __init__(self, source: Source) -> None:
        self.current: Token | None = None
        self._source = source
        self._changed = threading.Condition()  # guards all below, and changes of tokens
        self._is_closed = False
        self._node_clock: float | None = None  # a node's time, less time.monotonic
        self._fetch: _Fetch | None = None
        self._threads = 0
        self._ended_at = -math.inf  # the last fetch
        self._failure: JangadaError | None = None  # of the last fetch
        self._pause = MIN_PAUSE_SECONDS
        self._was_accepted = False
        self._refused_since: float | None = None
        self._warned_at = -math.inf

    def inherit(self, parents: Tokens) -> None:
        """In the child of a fork, which so needs the provider no sooner than its parent."""
        self.current = replace(parents.current, refusals={}) if parents.current else None
        self._node_clock, self._was_accepted = parents._node_clock, parents._was_accepted

    def close(self) -> None:
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()

    # ---- for calls and streams ----

    def get(self, address: str, seconds: float) -> Token:
        """A token that the node at this address has not refused."""
        deadline = time.monotonic() + seconds
        with self._changed:
            while not self._is_closed:
                now, token = time.monotonic(), self.current
                refusal = token.refusals.get(address) if token else None
                self._start_if_due(now, is_needed=refusal is not None)
                fetch = self._fetch
                if token and not refusal:
                    if not fetch or self._failure or now < token.stale_at:
                        return token
                    if now >= (until := min(fetch.began_at + STALE_WAIT_SECONDS, deadline - seconds / 2)):
                        return token
                elif fetch and now < deadline:
                    until = min(deadline, fetch.began_at + FETCH_SECONDS)
                else:
                    raise (self._failure or (None if fetch else refusal) or self._silence()).copy(maybe_done=False)
                self._changed.wait(until - now)
        raise closed("client")

    def newest(self) -> Token | None:
        """Does not wait."""
        if (token := self.current) and (now := time.monotonic()) >= token.renew_at:
            with self._changed:
                self._start_if_due(now, is_needed=False)
        return token

    def stream_seconds(self) -> float:
        """How long a stream that takes no further token should last, to end before the node ends it."""
        seconds = 0.9 * (token.expires_at - time.monotonic()) if (token := self.current) else math.inf
        return seconds if seconds >= MIN_STREAM_SECONDS else math.inf

    # ---- what nodes say ----

    def confirm(self, token: Token, seconds_left: float) -> None:
        """A node has accepted it. 0 seconds: not as a provider's token."""
        with self._changed:
            token.is_confirmed, self._was_accepted, self._refused_since = True, True, None
            if seconds_left > 0 and token.exp is not None and token is self.current:
                self._node_clock = token.exp - seconds_left - time.monotonic()
                self._schedule(token)

    def judge(self, token: Token, address: str, refusal: JangadaError) -> JangadaError:
        """The error for a call that a node has refused: retriable as long as another token may help."""
        with self._changed:
            now, error = time.monotonic(), refusal.copy()
            if token is not self.current:
                return error
            if self._was_accepted and now >= token.expires_at - MIN_PAUSE_SECONDS:
                pass  # the source is late, as a file is whose writer cannot reach the provider
            elif self._refused_since is None:
                self._refused_since = now
            elif token.fetched_at > self._refused_since:
                patience = PATIENCE_SECONDS if self._was_accepted else FIRST_PATIENCE_SECONDS
                error.retriable &= now - self._refused_since < patience
            token.refusals[address], token.is_confirmed = error.copy(), False
            return error

    # ---- fetching ----

    def _silence(self) -> JangadaError:
        return outage(f"{self._source.name} gives no token in time")

    def _start_if_due(self, now: float, is_needed: bool) -> None:
        if self._fetch and now - self._fetch.began_at >= FETCH_SECONDS:
            self._finish(self._fetch, self._silence())
        is_due = is_needed or self.current is None or now >= self.current.renew_at
        if (not is_due or self._fetch or self._is_closed or now < self._ended_at + self._pause
                or self._threads >= MAX_FETCHES):
            return
        fetch = _Fetch(now)
        with contextlib.suppress(RuntimeError):  # the interpreter is ending
            start_thread("token", lambda: self._run(fetch))
            self._fetch = fetch
            self._threads += 1

    def _run(self, fetch: _Fetch) -> None:
        outcome: Fetched | JangadaError
        try:
            with _fork.current().fetches:
                outcome = self._source.fetch()
        except JangadaError as error:
            outcome = error
        except BaseException as error:  # its text may hold a secret
            outcome = mistake(f"{self._source.name} has failed with {type(error).__name__}")
        with self._changed:
            self._threads -= 1
            is_newest = self.current is None or self.current.fetched_at < fetch.began_at
            if fetch is self._fetch or (isinstance(outcome, Fetched) and is_newest):
                self._finish(fetch, outcome)

    def _finish(self, fetch: _Fetch, outcome: Fetched | JangadaError) -> None:
        former, had_failed = self.current, self._failure is not None
        self._fetch, self._ended_at = None, time.monotonic()
        if isinstance(outcome, Fetched):
            token = Token(outcome.text, fetch.began_at, outcome.lifetime, expiry_of(outcome.text))
            token.is_confirmed = former is not None and former.is_confirmed and former.text == token.text
            self._schedule(token)
            self.current, self._failure = token, None
            slows_down = not had_failed and former is not None and bool(former.refusals)
        else:
            self._fail(outcome)
            slows_down = had_failed
        longest = min(MAX_PAUSE_SECONDS, self._source.poll_seconds)
        if self.current and (left := self.current.expires_at - self._ended_at) > 0:
            longest = min(longest, left / 2)
        self._pause = max(min(2 * self._pause, longest) if slows_down else 0, MIN_PAUSE_SECONDS)
        self._changed.notify_all()

    def _fail(self, error: JangadaError) -> None:
        # Arguments that have worked are no mistake: a provider that restarts behind a proxy may answer anything.
        self._failure = outage(str(error)) if self.current and not isinstance(error, Refusal) else error
        self._refused_since = None
        if self.current and not self._is_closed and self._ended_at - self._warned_at > WARN_SECONDS:
            self._warned_at = self._ended_at
            # Not under the lock: a handler of the log may write through this client.
            with contextlib.suppress(RuntimeError):
                start_thread("warning", lambda: LOG.warning("the client keeps its token, for lack of a new one: %s",
                                                            error))

    def _schedule(self, token: Token) -> None:
        life = token.lifetime
        if token.exp is not None and self._node_clock is not None:
            life = min(life, token.exp - self._node_clock - token.fetched_at)
        life = UNKNOWN_LIFE_SECONDS if life == math.inf else life
        token.expires_at = token.fetched_at + life
        token.renew_at = token.fetched_at + min(life / 2 if life > 0 else MAX_PAUSE_SECONDS, self._source.poll_seconds)
        token.stale_at = token.fetched_at + min(life * 0.75, self._source.poll_seconds)


class Renewal:
    """The tokens of one stream that sends messages. Make it before the stream; one thread uses it."""

    def __init__(self, tokens: Tokens | None) -> None:
        self.check_seconds = CHECK_SECONDS if tokens else math.inf
        self._tokens = tokens
        self._sent = tokens.current.text if tokens and tokens.current else ""

    def take(self) -> str:
        """The token for the stream's next message; empty if the node has the newest. Does not wait."""
        token = self._tokens.newest() if self._tokens else None
        if token is None or token.exp is None or token.text == self._sent:  # a stream takes only a provider's
            return ""
        self._sent = token.text
        return token.text
