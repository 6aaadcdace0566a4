#!/usr/bin/python3
"""`kith dashboard` signs Chromium in, a terminal obeys roles and origins, and both end with the command."""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys

import yaml

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from api_client import owner_token, request  # noqa: E402
from cluster import Cluster, expect, finish, on, story, wait  # noqa: E402
from drivers.browser import Browser  # noqa: E402
from web import url  # noqa: E402

OLD, NEW = {"host": "old"}, {"host": "new"}
# The body of a service, and its routes after the edit. None: the layout is declined.
LAYOUTS = (
    ("image: x", [NEW]),
    ("expose: [90]", [NEW]),
    ("expose:\n- 70", [NEW]),
    ("x-kith:\n    mesh: http", [NEW]),
    ("x-kith:\n  ingress: {host: old}  # kept", [OLD, NEW]),
    ("x-kith:\n  ingress: [{host: old}]", [NEW, OLD]),
    ("x-kith:\n  ingress:\n    # kept\n    host: old\nimage: x", [OLD, NEW]),
    ("x-kith:\n  ingress:\n  - host: old\n  mesh: http", [OLD, NEW]),
    ("command: |\n  x-kith:\n    ingress:", [NEW]),
    ("x-kith: {ingress: {host: old}}", None),
    ("x-kith: &shared\n  mesh: http", None),
    ("<<: {x-kith: {mesh: http}}", None),
)


def has_arrived(b):
    from selenium.common.exceptions import WebDriverException
    with contextlib.suppress(WebDriverException):  # a script fails while the redirect replaces its document
        return b.run("return document.querySelector('main') !== null")
    return False


def the_browser_is_signed_in(cluster):
    """The browser gets a private file. Its link has no token, and works once."""
    opened = pathlib.Path(cluster.folder, "browser.argv")
    cluster.page = pathlib.Path(wait("the browser", lambda: opened.exists() and opened.read_text().strip(), 120))
    expect("the file's mode", cluster.page.stat().st_mode & 0o777, 0o600)
    ticket = re.search('#token=(ticket-[0-9a-f]+)"', cluster.page.read_text())[1]
    cluster.browser.open(cluster.page.as_uri())
    wait("the redirect", lambda: has_arrived(cluster.browser), 60)
    cluster.browser.sees("as ann")
    expect("the address", cluster.browser.driver.current_url, url(cluster.peers[0], "/ui/"))
    expect("a second use", request(cluster.peers[0], "POST", "/ui/session", body=ticket.encode()).status, 403)


def routes_are_added_to_files(cluster):
    """A new domain keeps the other routes, the comments and the line ends of a file, or the edit is declined."""
    for body, routes in LAYOUTS:
        text = "services:\r\n  web:\r\n%s  db:\r\n    image: y\r\n" % "".join("    %s\r\n" % line for line in body.split("\n"))
        edited = cluster.browser.run("""return import(new URL("compose-edit.js", document.querySelector("script").src))
            .then((module) => module.withRoute(arguments[0], "web", "{host: new}", 80))""", text)
        wanted = yaml.safe_load(text)
        wanted["services"]["web"].setdefault("x-kith", {})["ingress"] = routes
        wanted["services"]["web"]["expose"] = sorted([80, *wanted["services"]["web"].get("expose", [])])
        expect(body, edited and (yaml.safe_load(edited), edited.count("# kept\r\n")), routes and (wanted, text.count("# kept")))


def a_silent_host_is_not_shown_as_live(cluster):
    """The page notices a host that neither responds nor closes its connections, and recovers with it."""
    cluster.peers[0].signal(signal.SIGSTOP)
    try:
        cluster.browser.sees("This host does not respond", 90)
    finally:
        cluster.peers[0].signal(signal.SIGCONT)
    wait("the page to be live", lambda: cluster.browser.run("return document.querySelector('.live.on') !== null"), 90)


def a_terminal_is_audited(cluster):
    """A shell runs in the page, and the audit log names the person."""
    b = cluster.browser
    b.click("link", "shop")
    b.click("link", "Terminal")
    b.fill(b.find("field", "Command"), "echo ready $((1 + 1)); exec sh")
    b.click("button", "Connect")
    b.sees("ready 2")
    b.keys("printf '<i>\\303\\251%d\\n' $((6 * 7))\n")
    b.sees("<i>é42")
    expect("errors in the console", b.problems(), [])
    wait("the audit entry", lambda: re.search(r"\bann\b.*\bexec\b", cluster.peers[0].kith("audit")), 60)


def others_get_no_terminal(cluster):
    """A guest, a viewer and another origin are refused."""
    peer = cluster.peers[0]
    viewer = peer.ask("token", "create", "vic", "--role", "viewer")["token"]
    wait("the token", lambda: request(peer, "GET", "/api/v1/whoami", viewer).status == 200, 60)
    callers = ((None, {}), (viewer, {}), (owner_token(peer), {"Origin": "http://%s:8080" % peer.addr}), (owner_token(peer), {}))
    body = json.dumps({"argv": ["true"]}).encode()
    expect("the statuses", [request(peer, "POST", "/api/v1/instances/shop-web/exec", token, body, headers).status
                            for token, headers in callers], [403, 403, 403, 200])


def an_interrupt_signs_out(cluster):
    """Ctrl-C revokes the token, which closes the terminal."""
    cluster.dashboard.send_signal(signal.SIGINT)
    output = cluster.dashboard.communicate(timeout=120)[0]
    expect(output, (cluster.dashboard.returncode, "kith_" in output, cluster.page.exists()), (0, False, False))
    expect("the tokens", [token["name"] for token in cluster.peers[0].ask("token", "list")], ["vic"])
    cluster.browser.sees("Your session has ended")
    cluster.browser.sees("The terminal has closed")


def main():
    with Browser() as b, Cluster(1) as cluster:
        peer = cluster.start().peers[0]
        cluster.wait_alive(60)
        service, opener = pathlib.Path(cluster.folder, "web.yaml"), pathlib.Path(cluster.folder, "browser")
        service.write_text("service: web\nstack: shop\nrun: {exec: [sleep, '1000']}")
        opener.write_text('#!/bin/sh\necho "$@" >"$0.argv"\n')
        opener.chmod(0o755)
        peer.kith("audit", "on")
        peer.kith("apply", str(service))
        cluster.wait_healthy(60)
        b.look(1360)
        env = {**os.environ, "KITH_DIR": cluster.operator, "BROWSER": str(opener), "SUDO_USER": "ann"}
        with subprocess.Popen([cluster.program("kith"), "-a", peer.socket, "dashboard", url(peer, "/ui/")], env=env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as cluster.dashboard:
            cluster.browser = b
            try:
                return story(*on(cluster, the_browser_is_signed_in, routes_are_added_to_files, a_silent_host_is_not_shown_as_live,
                                 a_terminal_is_audited, others_get_no_terminal, an_interrupt_signs_out))
            finally:
                cluster.dashboard.terminate()


if __name__ == "__main__":
    finish(main)
