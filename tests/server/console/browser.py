"""Headless Chromium, used as a person uses it: by the words on buttons and labels. It reaches only 127.0.0.1."""

import contextlib
import os
import shutil
import time
from collections.abc import Callable
from typing import Any

from selenium import webdriver
from selenium.common.exceptions import NoSuchElementException, StaleElementReferenceException, WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.remote.webelement import WebElement

from tests.fixture.local_cluster import ENDS_WITH_US

PATIENCE_SECONDS = 90
FLAGS = ["--headless", "--window-size=1200,900", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
         "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic",
         "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
         "--remote-debugging-pipe"]  # the browser ends when its driver does
# An open dialog hides the rest of the page.
SCOPE = "(//dialog[@open] | //body[not(dialog[@open])])"
# Stands between the page and its node. `faults` maps a method to "hold" or "fail".
INTERCEPT = """
    if (window.faults) return;
    const send = fetch, faults = window.faults = {}, held = window.held = [];
    window.fetch = async (url, options) => {
        const method = url.pathname.split("/").pop();
        if (faults[method] === "fail") throw new TypeError("no connection");
        const answer = await send(url, {...options, signal: undefined});
        if (faults[method] === "hold") await new Promise((release) => held.push(release));
        return answer;
    };"""


def program(name: str) -> str:
    path = shutil.which(name)
    if path is None:
        raise RuntimeError(f"there is no {name}; scripts/setup.sh --browser installs it")
    return path


class Driver(Service):
    """A chromedriver that ends with this program, however that ends."""

    def __init__(self) -> None:
        # Three hours west of UTC, so that a time in the wrong zone shows.
        super().__init__(program(ENDS_WITH_US[0]), env={**os.environ, "TZ": "America/Fortaleza"})

    def command_line_args(self) -> list[str]:
        return [*ENDS_WITH_US[1:], program("chromedriver"), *super().command_line_args()]


class Browser:
    def __init__(self) -> None:
        options = webdriver.ChromeOptions()
        options.binary_location = program("chromium-headless-shell")
        options.ignore_local_proxy_environment_variables()
        options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
        for flag in FLAGS + (["--no-sandbox"] if os.geteuid() == 0 else []):
            options.add_argument(flag)
        self.driver = webdriver.Chrome(service=Driver(), options=options)

    def close(self) -> None:
        # The driver would kill only Debian's start script, and remove a profile that the browser still writes to.
        with contextlib.suppress(WebDriverException):
            self.driver.execute_cdp_cmd("Browser.close", {})
        self.driver.quit()

    def script(self, code: str, *arguments: Any) -> Any:
        return self.driver.execute_script(code, *arguments)

    def texts(self, selector: str) -> list[str]:
        found = self.script("return [...document.querySelectorAll(arguments[0])].map((e) => e.innerText)", selector)
        return [" ".join(text.split()) for text in found]

    def refresh_now(self) -> None:
        """As a return to the page's tab does."""
        self.script("document.dispatchEvent(new Event('visibilitychange'))")

    def until(self, condition: Callable[[], Any], what: str, hurry: bool = True) -> Any:
        """With `hurry` a longer wait makes the page refresh before its time."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        pause = 0.02
        while time.monotonic() < deadline:
            with contextlib.suppress(NoSuchElementException, StaleElementReferenceException):
                if answer := condition():
                    return answer
            if hurry and pause > 0.2:
                self.refresh_now()
            time.sleep(pause)
            pause = min(1.5 * pause, 0.25)
        raise AssertionError(f"waited in vain for {what}; the page says: {self.texts('body')[0][:3000]}")

    def expect(self, selector: str, text: str) -> None:
        """Waits until an element shows `text`."""
        self.until(lambda: any(text in one for one in self.texts(selector)), f"{text!r} in {selector}")

    def expect_all(self, selector: str, texts: list[str]) -> None:
        self.until(lambda: self.texts(selector) == texts, f"{texts} in {selector}")

    def find(self, xpath: str) -> WebElement:
        return self.until(lambda: self.driver.find_element(By.XPATH, SCOPE + xpath), xpath)

    def press(self, name: str) -> None:
        """Enter on a button or link."""
        named = f'. = "{name}" or @aria-label = "{name}"'
        self.find(f"//*[self::button or self::a][not(@disabled)][{named}]").send_keys(Keys.ENTER)

    def field(self, label: str) -> WebElement:
        return self.find(f'//label[span = "{label}"]/*[2]')

    def fill(self, label: str, text: str) -> None:
        """Pastes; `type` presses keys, which takes far longer."""
        self.script("arguments[0].value = arguments[1]", self.field(label), text)

    def choose(self, label: str, option: str) -> None:
        self.find(f'//label[span = "{label}"]//option[starts-with(., "{option}")]').click()

    def type(self, *keys: str) -> None:
        """Wherever the focus is."""
        webdriver.ActionChains(self.driver, duration=0).send_keys(*keys).perform()

    def click_twice(self, name: str) -> None:
        """A double click with the mouse on a button; the second click hits whatever is there by then."""
        x, y = self.script("""arguments[0].scrollIntoView({block: "center"});
            const box = arguments[0].getBoundingClientRect();
            return [box.x + box.width / 2, box.y + box.height / 2]""", self.find(f'//button[. = "{name}"]'))
        for count in (1, 2):
            self.click_at(x, y, count)

    def click_at(self, x: float, y: float, count: int = 1) -> None:
        for kind in ("mousePressed", "mouseReleased"):
            self.driver.execute_cdp_cmd("Input.dispatchMouseEvent",
                                        {"type": kind, "x": x, "y": y, "button": "left", "clickCount": count})

    def disturb(self, method: str, fault: str) -> None:
        """Until `release`, calls of `method` "fail" as with a dead node, or their answers are on "hold"."""
        self.script(INTERCEPT)
        self.script("faults[arguments[0]] = arguments[1]", method, fault)

    def await_held_answer(self) -> None:
        self.until(lambda: self.script("return held.length"), "an answer to hold")

    def release(self) -> None:
        self.script("""for (const method in faults) delete faults[method];
                       for (const release of held.splice(0)) release();""")

    def visible(self, selector: str) -> list[str]:
        """As `texts`, without the elements that are hidden."""
        found = self.script("""return [...document.querySelectorAll(arguments[0])]
            .filter((element) => element.checkVisibility()).map((element) => element.innerText)""", selector)
        return [" ".join(text.split()) for text in found]

    def assert_fits_a_phone(self) -> None:
        """At 390 px nothing scrolls sideways: neither the page, nor a table, a record or a dialog in it."""
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": 390, "height": 844, "deviceScaleFactor": 1, "mobile": False})
        too_wide = self.script("""return [...document.querySelectorAll("html, nav, .card, dialog")]
            .filter((element) => element.scrollWidth > element.clientWidth).map((element) => element.innerText)""")
        self.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})
        if too_wide:
            raise AssertionError(f"too wide for a phone: {too_wide[-1][:500]}")

    def errors(self) -> list[str]:
        """Exceptions and violations of the page's policy since the last call."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["source"] != "network"]
