"""Debian's Chromium as a person uses it: for the tests of the dashboard."""
import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from types import TracebackType
from typing import Any, Callable, Iterator, Optional

from cluster import ROOT, Failed, Skipped, wait

PATIENCE_S = 30
# Without these it asks for addresses of its makers at each start.
QUIET = ("--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic", "--no-first-run")
WIDTHS = (360, 768, 1440)


def axe() -> str:
    """axe-core's script, out of npm, fetched once."""
    path = os.path.join(ROOT, "build/axe/node_modules/axe-core/axe.min.js")
    if not os.path.exists(path) and shutil.which("npm"):
        folder = os.path.join(ROOT, "build/axe")
        with contextlib.suppress(subprocess.TimeoutExpired):  # a namespace without a way out
            subprocess.run(["npm", "install", "--prefix", folder, "--no-audit", "--no-fund", "--ignore-scripts", "axe-core@4"],
                           capture_output=True, timeout=60, check=False)
    if not os.path.exists(path):
        raise Skipped("no axe-core: npm does not have it here")
    with open(path, encoding="utf-8") as file:
        return file.read()


@contextlib.contextmanager
def without_own_modules() -> Iterator[None]:
    """Debian 13's selenium imports the package `websocket`, which scripts/lib/websocket.py would hide."""
    path, own = sys.path, sys.modules.pop("websocket", None)
    sys.path = [entry for entry in path if os.path.realpath(entry) != os.path.realpath(os.path.join(ROOT, "scripts/lib"))]
    try:
        yield
    finally:
        sys.path = path
        sys.modules.pop("websocket", None)
        if own:
            sys.modules["websocket"] = own


class Browser:
    """One window. Use as a context."""

    def __init__(self) -> None:
        try:
            with without_own_modules():
                from selenium import webdriver
                from selenium.webdriver.chrome.service import Service
        except ImportError as e:
            raise Skipped("no python3-selenium") from e
        programs = [shutil.which("chromium"), shutil.which("chromedriver")]
        if None in programs:
            raise Skipped("no chromium and chromium-driver")
        self.folder = tempfile.mkdtemp(prefix="kith-browser-")
        options = webdriver.ChromeOptions()
        options.binary_location = str(programs[0])
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        for flag in ("--headless=new", "--disable-gpu", "--hide-scrollbars", *QUIET, "--user-data-dir=" + self.folder):
            options.add_argument(flag)
        if os.geteuid() == 0:
            options.add_argument("--no-sandbox")  # else it does not start as root
        self.driver = webdriver.Chrome(options=options, service=Service(str(programs[1])))
        self.driver.set_script_timeout(PATIENCE_S)

    def __enter__(self) -> "Browser":
        return self

    def __exit__(self, kind: Optional[type], value: Optional[BaseException], trace: Optional[TracebackType]) -> None:
        if kind is not None:
            self.shot(os.path.join(ROOT, "build/dashboard-failed.png"))
        self.driver.quit()
        shutil.rmtree(self.folder, ignore_errors=True)

    # ---- how it looks ----

    def look(self, width: int, height: int = 900, theme: str = "light") -> None:
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": theme}]})

    def wishes(self, feature: str, value: str) -> None:
        """What the system says that a person wants."""
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": feature, "value": value}]})

    def shot(self, path: str) -> None:
        os.makedirs(os.path.dirname(path), exist_ok=True)
        self.driver.save_screenshot(path)

    # ---- what a person does ----

    def open(self, url: str) -> None:
        self.driver.get(url)

    def run(self, script: str, *arguments: Any) -> Any:
        return self.driver.execute_script(script, *arguments)

    def text(self) -> str:
        return str(self.run("return document.body.innerText"))

    def sees(self, words: str, seconds: float = PATIENCE_S) -> None:
        """Waits until the page shows these words."""
        try:
            wait("the page to show %r" % words, lambda: words in self.text(), seconds, poll_s=0.05)
        except Failed as e:
            shown = self.run("return ([...document.querySelectorAll('dialog[open]')].pop() || document.body).innerText")
            raise Failed("%s; it shows: %s" % (e, shown[:1500])) from e

    def find(self, role: str, name: str) -> Any:
        """A button, link or field by the name that a screen reader says, in the dialog where there is one."""
        def look() -> Any:
            return self.run("""
                const [role, name] = arguments;
                const place = [...document.querySelectorAll("dialog[open]")].pop() || document;
                const kinds = {button: "button, [role=button]", link: "a", field: "input, textarea, select"};
                const says = (e) => (e.getAttribute("aria-label") || e.labels?.[0]?.innerText || e.innerText || "").trim();
                return [...place.querySelectorAll(kinds[role])].find((e) => says(e) === name && e.checkVisibility()) || null;
                """, role, name)
        return wait("%s %r" % (role, name), look, PATIENCE_S, poll_s=0.05)

    def click(self, role: str, name: str) -> None:
        """The page may be drawn again at any moment: then what was found is looked for again."""
        from selenium.common.exceptions import WebDriverException

        def once() -> bool:
            try:
                self.find(role, name).click()
                return True
            except WebDriverException as e:
                raise Failed(str(e).splitlines()[0]) from e
        wait("a click on %s %r" % (role, name), once, PATIENCE_S)

    def fill(self, field: Any, text: str) -> None:
        """Types over the field's text. WebDriver's clear() sends no input event, so a redraw would undo it."""
        from selenium.webdriver.common.keys import Keys
        field.send_keys(Keys.CONTROL, "a", Keys.NULL, text)

    def keys(self, *keys: str) -> None:
        """Typed at whatever has the focus."""
        from selenium.webdriver.common.action_chains import ActionChains
        ActionChains(self.driver).send_keys(*keys).perform()

    def tab_to(self, name: str, most: int = 60) -> None:
        """Presses the tab key until what has this name has the focus."""
        from selenium.webdriver.common.keys import Keys
        for _ in range(most):
            if self.focus() == name:
                return
            self.keys(Keys.TAB)
        raise Failed("%d times the tab key do not reach %r, but %r" % (most, name, self.focus()))

    def press(self, role: str, name: str) -> None:
        """click() by keys alone."""
        from selenium.webdriver.common.keys import Keys
        self.find(role, name)
        self.tab_to(name)
        self.keys(Keys.ENTER)

    def focus(self) -> str:
        return str(self.run("""const e = document.activeElement;
            return (e.getAttribute("aria-label") || e.labels?.[0]?.innerText || e.innerText || "").trim();"""))

    # ---- what is looked at ----

    def problems(self) -> list[str]:
        """What the browser complained of since this was asked last, such as something that the content security policy stopped; but for
        requests that were answered with a no."""
        told = [entry["message"] for entry in self.driver.get_log("browser") if entry["level"] == "SEVERE"]
        return [message for message in told if "the server responded with a status of" not in message]

    def too_wide(self) -> list[str]:
        """What makes the page wider than the window."""
        found = self.run("""const wide = document.documentElement.clientWidth;
            if (document.documentElement.scrollWidth <= wide) return [];
            return [...document.querySelectorAll("main *")].filter((e) => e.getBoundingClientRect().right > wide + 1)
                .map((e) => e.tagName + "." + e.className).slice(0, 5).concat(["the page"]);""")
        return [str(each) for each in found]

    def too_small(self) -> list[str]:
        """What a finger does not meet safely: below 44 pixels high. Links within text are as high as it is."""
        found = self.run("""
            const kinds = "button, .button, select, summary, nav a, label.check, input:not([type=checkbox], [type=radio])";
            return [...document.querySelectorAll(kinds)].map((e) => [e, Math.round(e.getBoundingClientRect().height)])
                .filter(([e, high]) => e.checkVisibility() && high < 44)
                .map(([e, high]) => `${e.tagName}.${e.className} ${(e.innerText || e.id).slice(0, 30)} ${high}`).slice(0, 8);""")
        return [str(each) for each in found]

    def tree(self) -> list[tuple[str, str]]:
        """Roles and names, as a screen reader goes through them."""
        nodes = self.driver.execute_cdp_cmd("Accessibility.getFullAXTree", {})["nodes"]
        return [(str(n["role"]["value"]), str(n.get("name", {}).get("value", ""))) for n in nodes if not n["ignored"]]

    def violations(self, script: str) -> list[str]:
        """Of WCAG 2.1 A and AA, as axe-core finds them."""
        self.run(script)
        found = self.driver.execute_async_script("""const done = arguments[arguments.length - 1];
            axe.run(document, {runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"]}).then((r) => done(JSON.stringify(r.violations)),
                (e) => done(JSON.stringify([{id: String(e), nodes: []}])));""")
        return ["%s: %s" % (v["id"], [(n["html"][:160], n.get("failureSummary", "")[:200]) for n in v["nodes"][:1]])
                for v in json.loads(found)]


def eventually(what: str, look: Callable[[], Any], seconds: float = PATIENCE_S) -> Any:
    """wait(), for what a browser does."""
    return wait(what, look, seconds, poll_s=0.05)
