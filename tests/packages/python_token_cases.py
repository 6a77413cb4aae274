"""The installed Python client with a provider's tokens, at real nodes."""

import asyncio
import multiprocessing
import os
import pathlib
import tempfile
import threading
import time
import unittest
import unittest.mock
from typing import Any

import jangada
from jangada import Client, ClientCredentials, Consumer, JangadaError, Producer, Worker

from tests.fixture.identity_provider import IdentityProvider
from tests.packages.python_support import SMALL, WAIT
from tests.packages.support import ADMIN, ClosedCluster, wait_until

LIFE = 4.0  # seconds, of a token that is to expire
SECRET = "a secret: 100% & more"
GROUP = "Group:oidc:services"


class TokenTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.provider = cls.enterClassContext(IdentityProvider(cls.folder))
        cls.provider.secrets["billing"] = SECRET
        cls.cluster = cls.enterClassContext(ClosedCluster(settings=[
            *SMALL, *cls.provider.settings(), "transactions.partitions=1", "oidc.keys_refresh_ms=1000",
            "tls.grpc_mode=transition", f"security.super_users={ADMIN};{GROUP}"]))
        cls.cluster.run("topic", "create", "first")

    def setUp(self) -> None:
        self.name = self.id().rpartition(".")[2][:60]
        self.provider.lifetime, self.provider.is_away = 300, False
        self.provider.groups["billing"] = ["services"]
        # A client's close does not wait for a renewal that is under way, and its request must not count for this test.
        wait_until(lambda: all(one.name != "jangada-token" for one in threading.enumerate()), WAIT, "earlier renewals")
        self.provider.requests.clear()

    def options(self, **source: Any) -> dict[str, Any]:
        return {"bootstrap": self.cluster.addresses(), "tls_ca": self.cluster.ca_file, "timeout": WAIT,
                **(source or {"oidc": self.credentials()})}

    def credentials(self, **changes: str) -> ClientCredentials:
        return ClientCredentials(**{"issuer": self.provider.issuer, "client_id": "billing", "client_secret": SECRET,
                                    **changes})

    def client(self, **source: Any) -> Client:
        return self.enterContext(Client(**self.options(**source)))

    def ended(self, method: str = r"\w+", code: str = r"\w+") -> float:
        """How many calls and streams have ended at the nodes."""
        return self.cluster.metric(f'jangada_grpc_requests_total(?=.*method="{method}",code="{code}")')

    def start_work(self, client: Client) -> tuple[Consumer, list[str], jangada.Job]:
        """A consumer and a worker that each have a record in hand, and what the group does to the consumer."""
        client.create_topic(self.name)
        client.produce(self.name, "first")
        events: list[str] = []
        consumer = Consumer(client, self.name, self.name, on_assign=lambda _: events.append("assign"),
                            on_revoke=lambda _: events.append("revoke"), on_lost=lambda _: events.append("lost"))
        self.worker = Worker(client, f"{self.name}-queue", self.name)
        self.assertEqual([record.value for record in consumer.poll(WAIT)], [b"first"])
        return consumer, events, self.worker.poll(WAIT)

    def finish_work(self, consumer: Consumer, events: list[str], job: jangada.Job, later: list[bytes]) -> None:
        """Each record comes once, to a consumer that was never rebalanced and in its first delivery."""
        self.assertFalse(job.lost)
        job.ack().result(WAIT)
        consumed, worked = [], []
        while len(consumed) < len(later) and (records := consumer.poll(WAIT)):
            consumed += [record.value for record in records]
        for _ in later:
            job = self.worker.poll(WAIT)
            worked.append((job.value, job.delivery_count))
            job.ack()
        consumer.commit()
        self.assertEqual((consumed, worked, events), (later, [(value, 1) for value in later], ["assign"]))

    def test_expiries_end_no_stream_while_the_program_does_not_poll(self) -> None:
        self.provider.lifetime = LIFE
        began, refused = time.monotonic(), self.ended(code="UNAUTHENTICATED")
        client = self.client()
        work = self.start_work(client)
        streams = self.ended("(Join|Receive)")
        client.create_topic("idle")
        lingering = Producer(client, linger=3600)  # its stream is open, and silent
        lingering.send("idle", "lingered")
        transactional = Producer(client, transactional_id=self.name)
        later = [b"%d" % number for number in range(20)]
        with transactional.transaction():
            for value in later:
                transactional.send(self.name, value).result(WAIT)
                time.sleep(2 * LIFE / len(later))
        lingering.flush()
        self.finish_work(*work, later)
        self.assertEqual([record.value for record in client.consume("idle")], [b"lingered"])
        self.assertEqual((self.ended(code="UNAUTHENTICATED"), self.ended("(Join|Receive)")), (refused, streams))
        self.assertIn(self.provider.requests["/token"], range(3, int((time.monotonic() - began) / (LIFE / 2)) + 3))

    def test_a_consumer_joins_again_when_its_right_is_back_and_a_worker_says_that_it_has_ended(self) -> None:
        self.provider.lifetime = LIFE
        consumer, _, job = self.start_work(self.client())
        job.ack().result(WAIT)
        self.provider.groups["billing"] = []
        with self.assertRaisesRegex(JangadaError, "not allowed.*make a new one"):
            self.worker.poll(WAIT)

        def polled() -> str:
            try:
                return repr([record.value for record in consumer.poll(0.1)])
            except JangadaError as error:
                return str(error)
        wait_until(lambda: "'read' on group" in polled(), WAIT, "the member to be refused")
        self.provider.groups["billing"] = ["services"]
        self.cluster.run("produce", self.name, "--value", "second")
        wait_until(lambda: "b'second'" in polled(), WAIT, "the consumer to read on")

    def test_asyncio_renews_a_callbacks_token_off_the_event_loop(self) -> None:
        threads = []

        def token() -> str:
            threads.append(threading.current_thread())
            return self.provider.token("billing", exp=time.time() + LIFE)

        async def work() -> list[bytes | None]:
            async with jangada.aio.Client(**self.options(token_callback=token)) as client:
                await client.create_topic(self.name)
                await client.produce(self.name, "first")
                records = client.consume(self.name, follow=True)
                first = await anext(records)
                job = await jangada.aio.Worker(client, self.name, self.name).poll(WAIT)
                await asyncio.sleep(LIFE + 0.5)
                await job.ack()
                await client.produce(self.name, "second")
                return [first.value, (await anext(records)).value]

        began, refused = time.monotonic(), self.ended(code="UNAUTHENTICATED")
        self.assertEqual(asyncio.run(work()), [b"first", b"second"])
        self.assertEqual(self.ended(code="UNAUTHENTICATED"), refused)
        self.assertLessEqual(len(threads), (time.monotonic() - began) / (LIFE / 2) + 2)
        self.assertNotIn(threading.main_thread(), threads)

    def test_work_goes_on_after_changed_groups_and_a_withdrawn_key(self) -> None:
        file = self.folder / "token"
        file.write_text(self.provider.token("billing"))
        client = self.client(token_file=file)
        work = self.start_work(client)
        refused = self.ended("(Join|Receive)", "UNAUTHENTICATED")
        file.write_text(self.provider.token("billing", groups=["services", "audit"]))
        wait_until(lambda: self.ended("(Join|Receive)", "UNAUTHENTICATED") >= refused + 2, WAIT, "both streams to end")
        self.assertIn("Group:oidc:audit", client.whoami().groups)
        client.produce(self.name, "regrouped")
        other = self.client()
        other.whoami()
        refused = self.ended("(Join|Receive)", "UNAUTHENTICATED")
        self.provider.rotate()
        del self.provider.keys[0]
        wait_until(lambda: self.ended("(Join|Receive)", "UNAUTHENTICATED") > refused, WAIT, "the key to be withdrawn")
        file.write_text(self.provider.token("billing"))
        other.produce(self.name, "by credentials")
        client.produce(self.name, "by file")
        self.finish_work(*work, [b"regrouped", b"by credentials", b"by file"])

    def test_a_running_client_outlasts_a_provider_that_is_away(self) -> None:
        self.provider.lifetime = LIFE
        client = self.client()
        work = self.start_work(client)
        refused = self.ended("(Join|Receive)", "UNAUTHENTICATED")
        with self.assertLogs("jangada") as logs:
            self.provider.is_away, began, asked = True, time.monotonic(), self.provider.requests["/token"]
            wait_until(lambda: self.ended("(Join|Receive)", "UNAUTHENTICATED") >= refused + 2, WAIT, "the expiry")
            delivery = Producer(client).send(self.name, "meanwhile")
            time.sleep(0.5)
        self.assertLessEqual(self.provider.requests["/token"] - asked, 4 * (time.monotonic() - began))
        self.provider.is_away = False
        delivery.result(WAIT)
        self.finish_work(*work, [b"meanwhile"])
        self.assertRegex(logs.output[0], "keeps its token.*status 503")

    def test_one_token_serves_all_nodes_and_the_child_of_a_fork(self) -> None:
        self.provider.groups["billing"] += [f"{number:036}" for number in range(1000)]
        client = self.client()
        me = client.whoami()
        self.assertEqual((me, me.authenticated_by, len(me.groups)), ("User:oidc:billing", "token", 1001))
        self.assertIn(GROUP, me.groups)
        self.assertTrue(0 < me.expires_in <= 300)
        child = multiprocessing.get_context("fork").Process(target=client.produce, args=("first", "of the child"))
        child.start()
        child.join(WAIT)
        self.assertEqual(child.exitcode, 0)
        self.cluster.kill(1)
        self.addCleanup(self.cluster.start, 1)
        self.assertEqual(client.whoami(), me)
        self.assertEqual(self.provider.requests["/token"], 1)

    def test_a_token_that_stays_refused_raises_soon_with_the_nodes_words(self) -> None:
        tokens: list[str] = []
        client = self.client(token_callback=lambda: tokens.append(self.provider.token("billing", aud="mail"))
                             or tokens[-1])
        for call in (client.whoami, lambda: Consumer(client, "readers", "first").poll(WAIT)):
            with self.assertRaisesRegex(JangadaError, "audience") as caught:
                call()
            error = caught.exception
            self.assertEqual((error.code, error.retriable, error.maybe_done), ("PERMISSION_DENIED", False, False))
            self.assertNotIn(tokens[0].rpartition(".")[2], repr(error))
        self.assertIn(len(tokens), range(2, 10))

    def test_variables_name_the_source_unless_an_argument_does(self) -> None:
        (self.folder / "secret").write_text(f"{SECRET}\r\n", "utf-8-sig")
        with unittest.mock.patch.dict(os.environ, JANGADA_OIDC_ISSUER=self.provider.issuer,
                                      JANGADA_OIDC_CLIENT_ID="billing",
                                      JANGADA_OIDC_CLIENT_SECRET_FILE=str(self.folder / "secret")):
            for source, name in [({}, "billing"), ({"token_callback": lambda: self.provider.token("eve")}, "eve")]:
                with Client(self.cluster.addresses(), **source) as plain:  # without TLS, as this is loopback
                    self.assertEqual(plain.whoami(), f"User:oidc:{name}")
