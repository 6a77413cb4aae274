"""A person logs in at Keycloak's own pages, in headless Chromium. oidc.py runs this with a Python that has Selenium.

The argument is the feature, and stdin has the Scene as JSON. It prints a summary, or fails with an exception.
"""

import contextlib
import dataclasses
import json
import os
import re
import subprocess
import sys
import time
import unittest

from tests.server.console.browser import Browser, Keys
from tests.server.console.sign_in_steps import sign_in, sign_out

check = unittest.TestCase()


@dataclasses.dataclass
class Scene:
    """The person's group may read the topic shop.NAME, and may not see hidden.NAME."""

    name: str
    password: str
    group: str
    issuer: str
    token_seconds: int
    folder: str
    console: str
    command: list[str]  # without credentials

    def fill_in_the_form(self, page: Browser) -> None:
        page.find('//input[@id="username"]').send_keys(self.name)
        page.find('//input[@id="password"]').send_keys(self.password, Keys.ENTER)

    def run(self, *words: str, fails: bool = False) -> str:
        done = subprocess.run([*self.command, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=60, check=False)
        check.assertEqual(done.returncode != 0, fails, f"jangada {' '.join(words)}: {done.stderr}")
        return done.stdout


def log_in(scene: Scene, page: Browser) -> str:
    os.environ["XDG_STATE_HOME"] = f"{scene.folder}/state"
    scene.run("whoami", fails=True)
    with subprocess.Popen(["timeout", "120", *scene.command, "login"], stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as login:
        try:
            while not (url := re.search(re.escape(scene.issuer) + r"/\S+user_code=[\w-]+", login.stdout.readline())):
                check.assertIsNone(login.poll(), "jangada login printed no address")
            page.driver.get(url.group())
            scene.fill_in_the_form(page)
            page.find('//*[@name="accept"]').click()
            said = login.stdout.read()
            check.assertEqual(login.wait(), 0, said)
        finally:
            login.terminate()
    who = json.loads(scene.run("whoami", "-o", "json"))
    check.assertEqual((who["principal"], who["groups"]), (f"User:oidc:{scene.name}", [f"Group:oidc:{scene.group}"]))
    time.sleep(scene.token_seconds)  # the first token expires
    check.assertEqual(scene.run("consume", f"shop.{scene.name}"), "a payment\n")
    scene.run("consume", f"hidden.{scene.name}", fails=True)
    scene.run("logout")
    scene.run("whoami", fails=True)
    return f"{who['principal']} logged in, read with a renewed token, and logged out"


def confirm_if_asked(page: Browser) -> None:
    """The console also revokes its refresh token. If that comes first, Keycloak has no session left to ask about."""
    shown = page.find('//*[@id="kc-logout" or self::h1[. = "Signed out"]]')
    if shown.tag_name != "h1":
        shown.click()


def use_the_console(scene: Scene, page: Browser) -> str:
    check.assertEqual(sign_in(page, f"{scene.console}#/topics", scene.fill_in_the_form), f"oidc:{scene.name}")
    page.expect("td", f"shop.{scene.name}")
    check.assertNotIn("hidden.", page.texts("main")[0])
    time.sleep(scene.token_seconds)  # the first token expires
    page.press(f"shop.{scene.name}")
    page.expect(".record", "a payment")
    page.driver.get(f"{scene.console}#/me")
    page.expect("[aria-label=groups]", f"oidc:{scene.group}")
    sign_out(page, confirm_if_asked)
    sign_in(page, scene.console, scene.fill_in_the_form)  # Keycloak asks again, so its own session has ended too
    return f"oidc:{scene.name} signed in, read with a renewed token, and signed out"


if __name__ == "__main__":
    play = {"oidc-login": log_in, "oidc-console": use_the_console}[sys.argv[1]]
    with contextlib.closing(Browser()) as browser:
        print(play(Scene(**json.load(sys.stdin)), browser))
