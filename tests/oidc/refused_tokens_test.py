"""Tokens that a trusted provider has signed, and that a node must refuse all the same."""

from typing import Any

from tests.oidc.command_line_case import CommandLineCase

CLAIM = "kubernetes.io.namespace"
LOGOUT: dict[str, object] = {"http://schemas.openid.net/event/backchannel-logout": {}}


class RefusedTokensTest(CommandLineCase):
    settings = (f"oidc.groups_claim={CLAIM}",)

    def token_file(self, claims: dict[str, Any], **header: str) -> list[object]:
        (self.home / "token").write_text(self.provider.keys[-1].sign(self.provider.claims("ann", **claims), **header))
        return ["--token-file", self.home / "token"]

    def test_groups_are_found_below_names_with_dots(self) -> None:
        for claims in ({"kubernetes.io": {"namespace": "sandbox"}}, {"kubernetes": {"io.namespace": ["sandbox"]}},
                       {"kubernetes": {"io": {}}, "kubernetes.io": {"namespace": "sandbox"}}):
            self.assertEqual(self.who(*self.token_file(claims))["groups"], ["Group:oidc:sandbox"], claims)

    def test_a_token_without_the_claim_has_no_groups(self) -> None:
        nothing: list[dict[str, Any]] = [{}, {"kubernetes.io": {}}, {"kubernetes.io": {"namespace": None}}, {CLAIM: []}]
        for claims in nothing:
            self.assertEqual(self.who(*self.token_file(claims))["groups"], [], claims)

    def test_groups_that_cannot_be_read_are_a_refusal(self) -> None:
        for claims in ({CLAIM: {"guests": "1"}}, {CLAIM: ["staff", 1001]}, {"kubernetes.io": ["sandbox"]}):
            self.refused("no text and no list of texts", "whoami", *self.token_file(claims))

    def test_bound_tokens_and_notices_are_no_bearer_tokens(self) -> None:
        self.refused("bound to a key", "whoami", *self.token_file({"cnf": {"jkt": "A" * 43}}))
        self.refused("notice of a logout", "whoami", *self.token_file({"events": LOGOUT}))
        self.refused("of the type 'logout", "whoami", *self.token_file({}, typ="logout+JWT"))
        self.assertEqual(self.who(*self.token_file({"events": ["a fair"]}, typ="at+JWT"))["principal"], "User:oidc:ann")

    def test_only_an_access_token_without_audience_passes_by_its_client_id(self) -> None:
        for claims in ({"aud": None, "token_use": "id"}, {"aud": None}, {"aud": "another", "token_use": "access"}):
            self.refused("audience is", "whoami", *self.token_file(claims | {"client_id": "jangada"}))
