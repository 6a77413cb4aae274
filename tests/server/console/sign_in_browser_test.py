"""The console's sign-in through the stand-in identity provider, in headless Chromium."""

import contextlib
import tempfile
import unittest

from tests.fixture.closed_cluster import ADMIN, ClosedCluster
from tests.fixture.identity_provider import IdentityProvider
from tests.server.console.browser import Browser
from tests.server.console.sign_in_steps import sign_in, sign_out


class SignInBrowserTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.provider = cls.enterClassContext(IdentityProvider(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.provider.groups["alice"] = ["operators", "<b>" + "x" * 60]
        settings = [*cls.provider.settings(), "oidc.console_client_id=console", "shards=1", "tls.http_mode=off",
                    f"security.super_users={ADMIN};Group:oidc:operators"]
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=1, settings=settings))
        cls.page = cls.enterClassContext(contextlib.closing(Browser()))
        cls.address = cls.cluster.address(1, "http")

    def tearDown(self) -> None:
        self.assertEqual(self.page.errors(), [])
        self.page.assert_fits_a_phone()

    def test_a_person_signs_in_at_a_view_is_asked_again_when_the_session_ends_and_signs_out(self) -> None:
        page = self.page
        self.assertEqual(sign_in(page, f"http://{self.address}/#/access"), "oidc:alice")
        self.assertEqual(page.script("return document.cookie"), "")
        page.press("Create ACL")
        page.fill("User", "Group:oidc:payments")
        page.fill("Name", "orders")
        page.press("Create")
        page.expect("[aria-label=ACLs] tr", "Group:oidc:payments allow read any host topic orders")
        page.press("oidc:alice")
        page.expect_all("#principal", ["User:oidc:alice"])
        page.expect_all("[aria-label=groups] td", ["Group:oidc:<b>" + "x" * 60, "Group:oidc:operators"])
        page.assert_fits_a_phone()

        page.script("return fetch('end-session', {method: 'POST'}).then(() => {})")  # as in another tab
        page.expect_all("h1", ["Session ended"])
        self.assertNotIn("alice", page.texts("body")[0])
        self.assertEqual(self.provider.requests["/authorize"], 1)
        page.press("Sign in again")
        page.expect_all("#principal", ["User:oidc:alice"])

        sign_out(page)
        self.assertEqual(self.provider.requests["/logout"], 1)
        self.provider.person = None
        page.press("Sign in with your identity provider")
        page.expect("#refusal", "access_denied")

    def test_a_user_of_the_cluster_signs_in_and_out_with_a_password(self) -> None:
        page, bob = self.page, self.cluster.user("bob")
        # Leaves the password with the browser, as its prompt would.
        page.driver.get(f"http://bob:{bob.password_file.read_text()}@{self.address}/sign-in-with-password")
        page.driver.get(f"http://{self.address}/#/topics")
        page.expect_all("#user", ["bob"])
        sign_out(page)
        page.press("Sign in again")
        page.expect_all("h1", ["Sign in"])
