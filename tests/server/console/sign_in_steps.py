"""Signing in and out of the console through an identity provider, in a browser.

`at_provider` does what a person does on the provider's own pages; the stand-in provider has none.
"""

from collections.abc import Callable

from tests.server.console.browser import Browser

Step = Callable[[Browser], None]


def sign_in(page: Browser, url: str, at_provider: Step | None = None) -> str:
    """Opens a view of the console, signs in, and returns the name that the console shows."""
    page.driver.get("about:blank")  # or only the part after # would change
    page.driver.get(url)
    page.expect_all("h1", ["Sign in"])
    page.press("Sign in with your identity provider")
    if at_provider:
        at_provider(page)
    return str(page.until(lambda: "".join(page.texts("#user")), "the user's name"))


def sign_out(page: Browser, at_provider: Step | None = None) -> None:
    page.press("Sign out")
    if at_provider:
        at_provider(page)
    page.expect_all("h1", ["Signed out"])
