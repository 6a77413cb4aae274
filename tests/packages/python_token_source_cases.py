"""The installed Python client's sources of tokens, with no node."""

import asyncio
import contextlib
import multiprocessing
import os
import pathlib
import socket
import subprocess
import tempfile
import threading
import time
import traceback
import unittest
import unittest.mock
from typing import Any

import jangada
from jangada import Client, ClientCredentials, JangadaError, _tokens
from jangada._provider import Provider
from jangada._tls import is_loopback
from jangada._token_sources import TokenCallback, TokenFile

from tests.fixture.identity_provider import IdentityProvider
from tests.packages.support import BIN, ROOT, wait_until

WAIT = 60
SECRET = "hush 100% & more"


class LoopbackTest(unittest.TestCase):
    def test_the_package_agrees_with_the_table_of_hosts(self) -> None:
        lines = (ROOT / "tests" / "base" / "loopback_hosts.txt").read_text().splitlines()
        rows = [line.partition(" ") for line in lines if line and not line.startswith("#")]
        self.assertEqual({verdict for verdict, _, _ in rows}, {"listen", "no", "yes"})
        for verdict, _, host in rows:
            self.assertEqual(is_loopback(host), verdict == "yes", host)


class SourceTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run([BIN / "jangada", "cert", "create", cls.folder, "--node", "1=127.0.0.1"], check=True,
                       stdout=subprocess.DEVNULL, timeout=WAIT)
        cls.provider = cls.enterClassContext(IdentityProvider(cls.folder, tls_dir=cls.folder / "node-1"))
        cls.provider.secrets["billing"] = SECRET
        cls.closed_port = cls.enterClassContext(socket.socket())
        cls.closed_port.bind(("127.0.0.1", 0))
        cls.nowhere = f"127.0.0.1:{cls.closed_port.getsockname()[1]}"

    def credentials(self, **changes: Any) -> ClientCredentials:
        return ClientCredentials(**{"issuer": self.provider.issuer, "client_id": "billing", "client_secret": SECRET,
                                    "ca_file": self.folder / "ca.crt", **changes})

    def answering(self, *answer: object) -> contextlib.AbstractContextManager[unittest.mock.Mock]:
        return unittest.mock.patch.object(self.provider, "answer", return_value=answer)

    def fails(self, sentence: str, code: str = "PERMISSION_DENIED", **source: Any) -> None:
        """An error that is wrongly retried outlasts the test."""
        with (Client(self.nowhere, timeout=0.5 if code == "UNAVAILABLE" else 3600, **source) as client,
              self.assertRaisesRegex(JangadaError, sentence) as caught):
            client.topics()
        error = caught.exception
        self.assertEqual((error.code, error.retriable, error.maybe_done), (code, code == "UNAVAILABLE", False))
        self.assertNotIn("hush", "".join(traceback.format_exception(error)) + repr(source))

    def test_each_mistake_raises_at_once_and_shows_no_secret(self) -> None:
        self.fails("invalid_client: Unknown client or wrong secret", oidc=self.credentials(client_secret="hush"))
        self.fails("give the provider's authority as ca_file", oidc=self.credentials(ca_file=None))
        self.fails("status 404", oidc=self.credentials(issuer=f"{self.provider.issuer}/realm"))
        self.fails("give exactly that as the issuer", oidc=self.credentials(issuer=f"{self.provider.issuer}/"))
        with self.answering(200, {"issuer": self.provider.issuer, "token_endpoint": f"ftp://{self.nowhere}"}):
            self.fails("token_endpoint .* must be an https:// URL", oidc=self.credentials())
        direct = self.credentials(token_url=f"{self.provider.issuer}/token")
        for answer, sentence in [((307, f"{self.provider.issuer}/keys"), "redirects are not followed"),
                                 ((200, {"access_token": "x" * (1 << 20)}), "more than 1 MiB"),
                                 ((200, {"access_token": "hush\r\nheader: value"}), "without an access token"),
                                 ((200, [1]), "without an access token"),
                                 ((400, {"error": "bad", "error_description": f"\x1b{SECRET}"}), r"bad: \?\*\*\*")]:
            with self.subTest(sentence), self.answering(*answer) as asked:
                self.fails(sentence, oidc=direct)
                self.assertEqual(asked.call_count, 1)
        self.fails(r"raised KeyError at .*cases.py:\d+", token_callback=lambda: {}[SECRET])
        self.fails("must return just a token", token_callback=lambda: SECRET)

    def test_a_provider_that_is_away_is_a_retriable_error(self) -> None:
        self.fails("cannot be reached|in time", "UNAVAILABLE", oidc=self.credentials(issuer=f"http://{self.nowhere}"))

    def test_the_request_has_scope_audience_and_the_secret_that_its_file_has_now(self) -> None:
        (file := self.folder / "secret").write_text("former")
        source = Provider(self.credentials(client_secret=None, client_secret_file=file, scope="a b", audience="log"))
        file.write_text(f"{SECRET}\n")
        with unittest.mock.patch.object(self.provider, "answer", wraps=self.provider.answer) as asked:
            self.assertEqual(source.fetch().lifetime, self.provider.lifetime)
        self.assertEqual(asked.call_args.args[1],
                         {"grant_type": "client_credentials", "scope": "a b", "audience": "log"})

    def test_a_token_file_means_the_same_however_it_was_saved(self) -> None:
        for encoding in ("utf-8", "utf-8-sig"):
            (file := self.folder / encoding).write_text("\n a.b.c \n\n", encoding, newline="\r\n")
            self.assertEqual(TokenFile(file).fetch().text, "a.b.c")
        for encoding in ("utf-16", "utf-16-le"):
            (file := self.folder / encoding).write_text("a.b.c", encoding)
            self.assertRaisesRegex(ValueError, "in UTF-8", TokenFile, file)

    def test_unusable_arguments_are_refused_at_once(self) -> None:
        for name, text in {"empty": "", "two": "hush\nhush", "header": "Bearer hush", "huge": "hush" * 20_000}.items():
            (self.folder / name).write_text(text)
        wrong = [{"issuer": None}, {"client_id": ""}, {"client_secret": None}, {"client_secret_file": "hush"},
                 {"client_secret": None, "client_secret_file": "hush"}, {"issuer": "http://login.invalid"},
                 {"token_url": "http://127.0.0.1.invalid/"}, {"issuer": "https://me:hush@login.invalid"},
                 {"issuer": "https://login.invalid:port"}, {"issuer": "login.invalid"}, {"ca_file": "missing"}]
        for options in [*({"oidc": self.credentials(**changes)} for changes in wrong),
                        *({"token_file": self.folder / name} for name in ("empty", "two", "header", "huge", "hush")),
                        {"oidc": self.credentials(), "token_callback": str},
                        {"token_callback": str, "user": "alice", "password": "hush"}]:
            with self.subTest(options), self.assertRaises(ValueError) as caught:
                Client(self.nowhere, **options)
            self.assertNotIn("hush", str(caught.exception))
        for options in ({"token_callback": "hush"}, {"token_callback": asyncio.sleep}, {"oidc": {"hush": 1}}):
            self.assertRaisesRegex(TypeError, "^(?!.*hush)", Client, self.nowhere, **options)

    def test_a_token_leaves_this_machine_only_over_tls(self) -> None:
        """A client connects at its first call, and these make none."""
        both = [self.nowhere, "log.invalid:7092"]
        self.assertRaisesRegex(ValueError, "log.invalid:7092 is not", Client, both, token_callback=str, tls=False)
        with unittest.mock.patch.dict(os.environ, JANGADA_TLS="off"):
            self.assertRaisesRegex(ValueError, "only over TLS", Client, both, token_callback=str)
        with Client(both, token_callback=str) as client:
            self.assertIsNotNone(client._nodes._security.tls)
        with Client(self.nowhere, token_callback=str) as client:
            node = unittest.mock.Mock(address=self.nowhere)
            node.admin.DescribeCluster.return_value.nodes = [unittest.mock.Mock(grpc_address=one) for one in both]
            client._nodes._confirm(node, 1)
            self.assertEqual(client._nodes.others(client._nodes.current), [])

    def test_a_provider_that_hangs_delays_no_cancellation_fork_or_close(self) -> None:
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(WAIT)
        self.enterContext(unittest.mock.patch("jangada._provider.SILENCE_SECONDS", 3600))
        self.enterContext(unittest.mock.patch.object(_tokens, "FETCH_SECONDS", 3600))
        self.enterContext(unittest.mock.patch("jangada._nodes.ATTEMPT_SECONDS", 3600))

        async def work() -> None:
            client = jangada.aio.Client(self.nowhere, timeout=36_000, oidc=self.credentials(
                issuer=f"http://127.0.0.1:{silent.getsockname()[1]}"))
            cancelled, waiting = asyncio.create_task(client.produce("t", "v")), asyncio.create_task(client.topics())
            self.enterContext((await asyncio.to_thread(silent.accept))[0])
            cancelled.cancel()
            child = multiprocessing.get_context("fork").Process(
                target=lambda: os._exit(not jangada._fork.current().may_connect))
            child.start()
            child.join(WAIT)
            self.assertEqual(child.exitcode, 0)
            await asyncio.wait_for(client.close(), WAIT)
            with self.assertRaisesRegex(JangadaError, "closed"):
                await asyncio.wait_for(waiting, WAIT)
            self.assertTrue(cancelled.cancelled())

        asyncio.run(work())

    def test_fetches_that_hang_are_given_up_and_their_threads_are_bounded(self) -> None:
        self.enterContext(unittest.mock.patch.multiple(_tokens, FETCH_SECONDS=0.01, MIN_PAUSE_SECONDS=0))
        calls, returns = [], threading.Event()
        self.addCleanup(returns.set)
        tokens = _tokens.Tokens(TokenCallback(lambda: calls.append(1) or (returns.wait() and "a.b.c")))
        for _ in range(3 * _tokens.MAX_FETCHES):
            self.assertRaisesRegex(JangadaError, "token_callback gives no token in time", tokens.get, "node", WAIT)
        wait_until(lambda: len(calls) >= _tokens.MAX_FETCHES, WAIT, "the threads to begin")
        self.assertEqual(len(calls), _tokens.MAX_FETCHES)
        returns.set()
        wait_until(lambda: tokens.current, WAIT, "the late token")

    def test_renewal_follows_the_nodes_clock_however_wrong_this_one_is(self) -> None:
        for skew in (-86_400, 86_400):
            text = self.provider.token("billing", exp=time.time() + skew + 1000)
            tokens = _tokens.Tokens(TokenCallback(lambda text=text: text))
            tokens.confirm(token := tokens.get("node", WAIT), 1000)
            self.assertAlmostEqual(token.renew_at - time.monotonic(), 500, delta=WAIT)

    def test_a_running_client_gives_up_on_refused_tokens_but_waits_for_a_late_file(self) -> None:
        self.enterContext(unittest.mock.patch.multiple(_tokens, PATIENCE_SECONDS=0, MIN_PAUSE_SECONDS=0))
        text = self.provider.token("billing")
        for seconds_left, expected in [(300, [True, False]), (1e-6, [True, True])]:
            tokens = _tokens.Tokens(TokenCallback(lambda: text))
            tokens.confirm(tokens.get("node", WAIT), seconds_left)
            refusal = JangadaError("refused", "PERMISSION_DENIED", retriable=True)
            self.assertEqual([tokens.judge(tokens.get("node", WAIT), "node", refusal).retriable for _ in expected],
                             expected)

    def test_a_token_is_kept_through_failures_and_only_a_providers_refusal_is_final(self) -> None:
        for answer, retriable in [((404, {}), True), ((401, {"error": "invalid_client"}), False)]:
            tokens = _tokens.Tokens(Provider(self.credentials()))
            token = tokens.get("node", WAIT)
            tokens.confirm(token, 300)
            tokens.judge(token, "node", JangadaError("withdrawn", "PERMISSION_DENIED", retriable=True))
            time.sleep(_tokens.MIN_PAUSE_SECONDS)
            with self.answering(*answer), self.assertLogs("jangada") as logs:
                with self.assertRaises(JangadaError) as caught:
                    tokens.get("node", WAIT)
                wait_until(lambda: logs.output, WAIT, "a warning")
            self.assertEqual(caught.exception.retriable, retriable)
            self.assertIs(tokens.get("another node", WAIT), token)
            self.assertNotIn(token.text, repr(token))
