"""The console's sign-in through the stand-in identity provider, request by request, on a real node."""

import concurrent.futures
import html
import http.client
import http.cookies
import json
import pathlib
import re
import secrets
import tempfile
import threading
import time
import unittest
import urllib.parse

from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.identity_provider import AUDIENCE, IdentityProvider
from tests.fixture.local_cluster import wait_until
from tests.server.console.console_client import Answer, Client

CLIENT = "console"
SECRET = "the client's: secret"
WHO_AM_I = "/api/v1/Auth/WhoAmI"
PATIENCE = 60
BOUND = {"cnf": {"jkt": "A"}}  # the claim of a token that is addressed to the node, which refuses it


class Provider(IdentityProvider):
    """One that can hang and change its tokens, and that remembers its secrets."""

    def __init__(self, folder):
        super().__init__(folder)
        self.secrets[CLIENT] = SECRET
        self.issued = [SECRET]
        self.goes_on = threading.Event()
        self.reset()

    def reset(self):
        self.goes_on.set()
        self.person, self.lifetime, self.is_away = "alice", 300.0, False
        self.change = lambda tokens, form: tokens
        self.grants = []  # the types of those that have arrived

    def answer(self, path, form, authorization):
        if path == "/token":
            self.grants.append(form["grant_type"])
            self.goes_on.wait(PATIENCE)
        status, content = super().answer(path, form, authorization)
        if path == "/token" and status == 200:
            self.issued += [*filter(None, map(form.get, ("code", "code_verifier"))),
                            *(value for name, value in content.items() if name.endswith("_token"))]
            content = self.change(content, form)
        return status, content


def parameters(url):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))


def visit_provider(url):
    """Where it sends the browser."""
    parts = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(parts.netloc, timeout=PATIENCE)
    try:
        connection.request("GET", f"{parts.path}?{parts.query}")
        return connection.getresponse().headers["Location"]
    finally:
        connection.close()


class Visitor:
    """Keeps cookies as a browser does, and follows no redirect."""

    def __init__(self, client, seen):
        self.client = client
        self.seen = seen  # all that any visitor was sent
        self.cookies = http.cookies.SimpleCookie()

    def send(self, path, body=None, **headers) -> Answer:
        cookies = "; ".join(f"{name}={cookie.value}" for name, cookie in self.cookies.items())
        answer = self.client.send(path, body, {"Cookie": cookies, "Sec-Fetch-Site": "same-origin"}
                                  | {name.replace("_", "-"): value for name, value in headers.items()})
        for line in answer.headers.get_all("Set-Cookie", []):
            self.cookies.load(line)
        self.seen.append(f"{answer.headers}{html.unescape(answer.text)}")
        return answer

    def begin(self):
        """The parameters with which the provider sends it back."""
        answer = wait_until(lambda: (one := self.send("/sign-in")).status == 303 and one, PATIENCE, "discovery", 0.1)
        return parameters(visit_provider(answer.headers["Location"]))

    def come_back(self, query):
        return self.send("/oidc-callback?" + urllib.parse.urlencode(query))

    def sign_in(self):
        return self.come_back(self.begin())

    def who(self):
        """The principal, or the status of the refusal."""
        answer = self.send(WHO_AM_I, "{}")
        return json.loads(answer.text)["principal"] if answer.status == 200 else answer.status


class SignInCase(unittest.TestCase):
    settings = ()

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.provider = cls.enterClassContext(Provider(cls.folder))
        (cls.folder / "secret").write_text(SECRET + "\n")
        settings = [f"oidc.issuer={cls.provider.issuer}", f"oidc.audience={AUDIENCE};{CLIENT}", "shards=1",
                    f"oidc.console_client_id={CLIENT}", f"oidc.console_client_secret_file={cls.folder / 'secret'}"]
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=1, settings=[*settings, *cls.settings]))
        cls.tls = None if "tls.http_mode=off" in cls.settings else cls.cluster.admin.ssl_context()

    def setUp(self):
        self.seen = []
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(40))
        self.addCleanup(self.provider.reset)

    def tearDown(self):
        shown = self.cluster.members[1].log.read_text() + "".join(self.seen)
        self.assertEqual([secret for secret in self.provider.issued if secret[-20:] in shown], [])

    def client(self, *credentials):
        return Client(self.cluster.port("http"), *credentials, tls=self.tls)

    def visitor(self):
        return Visitor(self.client(), self.seen)

    def signed_in(self):
        visitor = self.visitor()
        answer = visitor.sign_in()
        self.assertEqual(answer.status, 303, answer.text)
        return visitor

    def with_expired_token(self):
        visitor = self.visitor()
        self.provider.lifetime = 0.5
        while (answer := visitor.sign_in()).status != 303:  # the machine is too busy for so short a life
            self.assertLess(self.provider.lifetime, PATIENCE, answer.text)
            self.provider.lifetime *= 2
        time.sleep(self.provider.lifetime)
        self.provider.reset()
        return visitor

    def assert_refused(self, answer, status, words):
        refusal = re.search(r'<p id="refusal"[^>]*>([^<]*)</p>', answer.text)
        self.assertTrue(refusal, f"no refusal that is only text: {answer}")
        self.assertRegex(html.unescape(refusal[1]), words)
        self.assertEqual((answer.status, answer.headers["Set-Cookie"]), (status, None))


class FlowTest(SignInCase):
    def test_a_session_has_the_rights_of_its_token_and_ends_at_sign_out(self):
        self.provider.groups["alice"] = ["makers"]
        self.cluster.run("acl", "allow", "User:oidc:alice", "--topic", "hers", "--operation", "create")
        alice, base = self.visitor(), f"https://{self.cluster.address(1, 'http')}"
        first_page = alice.send("/")
        self.assertIn("<h1>Sign in</h1>", first_page.text)
        self.assertEqual(alice.send(WHO_AM_I, "{}").headers["WWW-Authenticate"], 'Bearer realm="Jangada"')
        self.assertEqual(alice.sign_in().headers["Location"], f"{base}/")
        for name, cookie in alice.cookies.items():
            self.assertEqual((name[:7], cookie["httponly"], cookie["secure"], cookie["samesite"], cookie["path"]),
                             ("__Host-", True, True, "Lax", "/"))
        console = alice.send("/")
        self.assertIn("main.js", console.text)
        self.assertEqual(console.headers["Content-Security-Policy"], first_page.headers["Content-Security-Policy"])
        self.assertEqual(json.loads(alice.send(WHO_AM_I, "{}").text)["groups"], ["Group:oidc:makers"])
        for topic, status in (("hers", 200), ("his", 403)):
            self.assertEqual(alice.send("/api/v1/Admin/CreateTopic", json.dumps({"name": topic})).status, status)
        audit = self.cluster.members[1].data / "audit.log"
        wait_until(lambda: "User:oidc:alice" in audit.read_text(), PATIENCE, "the audit log")
        self.assertEqual(self.visitor().send("/api/decode", "{}").status, 401)

        for path in ("/end-session", WHO_AM_I):
            self.assertEqual(alice.send(path, "{}", Sec_Fetch_Site="same-site").status, 403)
        self.assertEqual(alice.send("/end-session").status, 405)
        copy = self.visitor()
        copy.cookies.load({name: cookie.value for name, cookie in alice.cookies.items()})
        self.assertEqual(copy.who(), "User:oidc:alice")
        refresh_token = list(self.provider.refresh_tokens)[-1]
        at_provider = json.loads(alice.send("/end-session", "").text)["next"]
        self.assertEqual(visit_provider(at_provider), f"{base}/signed-out")
        self.assertEqual(copy.who(), 401)
        wait_until(lambda: refresh_token not in self.provider.refresh_tokens, PATIENCE, "the revocation")

    def test_a_replayed_state_is_refused_even_with_a_fresh_code(self):
        alice = self.visitor()
        at_provider = wait_until(lambda: alice.send("/sign-in").headers["Location"], PATIENCE, "discovery", 0.1)
        first, second = (parameters(visit_provider(at_provider)) for _ in range(2))
        self.assertEqual(alice.come_back(first).status, 303)
        for replayed in (first, second):
            self.assert_refused(alice.come_back(replayed), 400, "used already")
        self.assertEqual(len(self.provider.grants), 1)

    def test_a_foreign_state_is_refused_and_stays_good_for_its_browser(self):
        eve, alice = self.visitor(), self.visitor()
        of_eve, of_first_tab, of_second_tab = eve.begin(), alice.begin(), alice.begin()
        for visitor, query in ((alice, of_eve), (self.visitor(), of_eve), (alice, {"code": of_eve["code"]})):
            self.assert_refused(visitor.come_back(query), 400, "did not begin this sign-in")
        self.assertEqual((alice.who(), self.provider.grants), (401, []))
        for visitor, query in ((eve, of_eve), (alice, of_first_tab), (alice, of_second_tab)):
            self.assertEqual(visitor.come_back(query).status, 303)

    def test_a_wrong_issuer_nonce_or_code_is_refused(self):
        alice = self.visitor()
        self.assert_refused(alice.come_back(alice.begin() | {"iss": "https://other.test"}), 400, "another issuer")
        self.assertEqual(self.provider.grants, [])
        stolen = self.visitor().begin()["code"]
        self.assert_refused(alice.come_back(alice.begin() | {"code": stolen}), 403, "invalid_grant")
        id_token = self.provider.token("alice", aud=CLIENT, nonce="another")
        self.provider.change = lambda tokens, form: tokens | {"id_token": id_token}
        self.assert_refused(alice.sign_in(), 400, "nonce")

    def test_each_refusal_names_its_cause_as_text(self):
        alice = self.visitor()
        self.provider.person = None
        self.assert_refused(alice.come_back(alice.begin() | {"error_description": "<b>no</b>"}), 403,
                            r"access_denied \(<b>no</b>\).*ask its administrator")
        self.provider.reset()
        bound = self.provider.token("alice", **BOUND)
        self.provider.change = lambda tokens, form: tokens | {"access_token": bound}
        self.assert_refused(alice.sign_in(), 403, "does not accept.*bound to a key")
        self.provider.change = lambda tokens, form: {"error": "invalid_grant", "error_description": form["code"]}
        self.assert_refused(alice.sign_in(), 403, "refuses")
        self.provider.change = lambda tokens, form: {"error": "invalid_client"}
        self.assert_refused(alice.sign_in(), 403, "oidc.console_client_secret_file")
        self.provider.is_away = True
        away = wait_until(lambda: (one := alice.send("/sign-in")).status != 303 and one, PATIENCE, "a refusal", 0.1)
        self.assert_refused(away, 503, "status 503.*Try again later")

    def test_the_id_token_stands_in_for_an_access_token_that_is_no_jwt(self):
        self.provider.change = lambda tokens, form: tokens | {"access_token": "opaque"}
        self.assertEqual(self.signed_in().who(), "User:oidc:alice")

    def test_the_id_token_does_not_stand_in_for_an_access_token_whose_groups_cannot_be_read(self):
        access_token = self.provider.token("alice", groups={"guests": 1})
        self.provider.change = lambda tokens, form: tokens | {"access_token": access_token}
        self.assert_refused(self.visitor().sign_in(), 403, "no list of texts")

    def test_an_id_token_that_has_expired_or_is_another_clients_is_refused(self):
        for claims, sentence in (({"exp": 1}, "ID token has expired"), ({"azp": "another"}, "for another client")):
            visitor = self.visitor()
            visitor.begin()  # which waits for the discovery
            asked = parameters(visitor.send("/sign-in").headers["Location"])
            id_token = self.provider.token("alice", aud=CLIENT, nonce=asked["nonce"], **claims)
            self.provider.change = lambda tokens, form, id_token=id_token: tokens | {"id_token": id_token}
            back = visit_provider(f"{self.provider.issuer}/authorize?{urllib.parse.urlencode(asked)}")
            self.assert_refused(visitor.come_back(parameters(back)), 400, sentence)

    def test_a_session_may_use_the_decoder(self):
        answer = self.signed_in().send("/api/decode", json.dumps({"format": "FIELD_NUMBERS", "values": ["CJYB"]}))
        self.assertEqual(answer.status, 200, answer.text)

    def test_calls_share_one_refresh(self):
        alice = self.with_expired_token()
        self.provider.goes_on.clear()
        calls = [self.pool.submit(alice.who) for _ in range(9)]
        # Eight wait; the refusal of the last one shows that all have arrived.
        self.assertEqual(next(concurrent.futures.as_completed(calls, PATIENCE)).result(), 429)
        self.provider.goes_on.set()
        self.assertEqual([call.result() for call in calls].count("User:oidc:alice"), 8)
        self.assertEqual((alice.who(), self.provider.grants), ("User:oidc:alice", ["refresh_token"]))

    def test_a_session_outlasts_an_outage_and_a_refused_token(self):
        alice = self.with_expired_token()
        self.provider.is_away = True
        self.assertEqual(alice.who(), 503)
        self.provider.reset()
        spoiled = [{"access_token": self.provider.token("alice", **BOUND)}]
        self.provider.change = lambda tokens, form: tokens | (spoiled.pop() if spoiled else {})
        self.assertEqual(wait_until(lambda: (who := alice.who()) != 503 and who, PATIENCE, "the session", 0.1),
                         "User:oidc:alice")
        self.assertEqual(len(self.provider.grants), 2)

    def test_a_session_ends_when_its_refresh_or_its_new_token_is_refused(self):
        for change, cause, grants in (({"error": "invalid_grant"}, "invalid_grant", 1),
                                      ({"access_token": self.provider.token("alice", **BOUND)}, "bound", 2)):
            self.provider.reset()
            alice = self.with_expired_token()
            self.provider.change = lambda tokens, form, change=change: tokens | change
            self.assertRegex(alice.send(WHO_AM_I, "{}").text, f"session has ended.*{cause}")
            self.assertIn("Your session has ended.", alice.send("/").text)
            self.assertEqual((alice.who(), len(self.provider.grants)), (401, grants))

    def test_a_sign_out_during_a_refresh_revokes_the_new_token(self):
        alice = self.with_expired_token()
        refreshed = []

        def sign_out_meanwhile(tokens, form):
            refreshed.append(tokens["refresh_token"])
            alice.send("/end-session", "")
            return tokens
        self.provider.change = sign_out_meanwhile
        self.assertEqual(alice.who(), 401)
        wait_until(lambda: refreshed[0] not in self.provider.refresh_tokens, PATIENCE, "the revocation")

    def test_nobody_pushes_out_the_session_or_the_sign_in_of_another(self):
        alice, returning = self.signed_in(), self.visitor()
        query = returning.begin()
        self.provider.person = "eve"
        eves = [self.signed_in() for _ in range(17)]
        self.assertEqual([one.who() for one in (alice, *eves[:2])], ["User:oidc:alice", 401, "User:oidc:eve"])
        self.assertEqual(returning.come_back(query).status, 303)

    def test_scripts_use_a_password_or_a_token_of_64_kib(self):
        bob = self.cluster.user("bob")
        with_password = self.client(bob.password_file.read_text(), "bob")
        self.assertEqual(with_password.call("Auth/WhoAmI")["principal"], "User:bob")
        self.assertEqual(with_password.send("/sign-in-with-password").headers["Location"], "./")
        for answer in (self.client().send(WHO_AM_I, "{}"), self.visitor().send("/sign-in-with-password"),
                       self.client("wrong", "bob").send("/")):
            self.assertRegex(answer.headers["WWW-Authenticate"], "^Basic")

        room = 65536 - len(self.provider.token("job", filler=""))
        longest = self.provider.token("job", filler="x" * (room * 3 // 4 - 3))
        self.assertGreater(len(longest), 65528)
        for token, status in ((longest, 200), (longest + "A" * 8, 401), (self.provider.token("job", exp=1), 401),
                              ("né\tx", 401), ("x" * 90_000, 431)):
            answer = self.client().send(WHO_AM_I, "{}", {"Authorization": f"Bearer {token}"})
            self.assertEqual(answer.status, status, answer.text)

    def test_dropping_a_password_ends_the_session_behind_it(self):
        alice = self.signed_in()
        self.assertEqual(alice.send("/sign-out", "", Authorization="Basic eDo=").status, 200)  # "x:"
        self.assertEqual(alice.who(), 401)


class BehindAProxyTest(SignInCase):
    settings = ("tls.http_mode=off", "oidc.console_url=https://tools.test/log/", "oidc.scopes=profile")

    def test_addresses_and_cookies_are_those_of_the_proxy(self):
        alice = self.visitor()
        self.assertIn('href="https://tools.test/log/sign-in"', alice.send("/").text)
        asked = parameters(alice.send("/sign-in?next=//evil.test", Host="evil.test", Via="proxy").headers["Location"])
        self.assertEqual((asked["redirect_uri"], asked["scope"]),
                         ("https://tools.test/log/oidc-callback", "openid profile"))
        self.assertEqual(alice.sign_in().headers["Location"], "https://tools.test/log/")
        self.assertEqual({(name[:9], one["path"], one["secure"]) for name, one in alice.cookies.items()},
                         {("__Secure-", "/log", True)})

    def test_a_hung_provider_delays_neither_sessions_nor_probes_nor_a_stop(self):
        self.addCleanup(self.cluster.start)
        wait_until(lambda: self.client().send("/readyz").status == 200, PATIENCE, "the node to be ready", 0.1)
        alice, stranger = self.signed_in(), self.visitor()
        queries = [stranger.begin() | {"code": secrets.token_hex(8)} for _ in range(20)]
        self.provider.goes_on.clear()
        returns = [self.pool.submit(stranger.come_back, query) for query in queries]
        wait_until(lambda: sum(one.done() for one in returns) >= 12, PATIENCE, "the refusal of all but eight")
        self.assertEqual({one.result().status for one in returns if one.done()}, {429})
        self.assertEqual([self.client().send(path).status for path in ("/metrics", "/readyz")], [200, 200])
        self.assertEqual(alice.who(), "User:oidc:alice")
        self.cluster.stop()
        # A node that had waited for its requests to time out would have begun the queued ones.
        self.assertLessEqual(len(self.provider.grants), 3)

        for setting, words in ((f"oidc.console_client_secret_file={self.folder / 'absent'}", "absent"),
                               ("oidc.console_url=https://tools.test/?log", "at most a port and a path")):
            self.cluster.start(settings=[setting], wait=False)
            self.assertNotIn(self.cluster.members[1].wait(PATIENCE), (0, None))
            self.assertRegex(self.cluster.members[1].last_lines(20), f"{setting.partition('=')[0]}: .*{words}")
