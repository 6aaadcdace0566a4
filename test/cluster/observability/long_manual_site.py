#!/usr/bin/python3
"""The manual as a site, in Chromium without a network: from its directory, and from the dashboard."""
import contextlib
import html.parser
import os
import pathlib
import subprocess
import sys
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import ROOT, Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers.browser import Browser  # noqa: E402
from web import url  # noqa: E402

WIDTHS = (390, 1360)
SAMPLES = ("index.html", "guides/operate/recovery.html", "guides/deploy/releases.html", "reference/commands.html",
           "reference/service-keys.html", "internals/benchmarks.html", "troubleshooting/index.html", "search.html?q=dead+host")
QUESTIONS = {"restore database to a point in time": "postgres-restore", "replace dead host": "recovery", "migration": "releases",
             "wildcard certificate": "https", "synchronous replication": "postgres", "disk-stands-still": "alerts"}


class Page(html.parser.HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.ids, self.links, self.loaded = set(), [], []
        self.feed(path.read_text())

    def handle_starttag(self, tag, attrs):
        attrs = dict(attrs)
        self.ids.add(attrs.get("id"))
        (self.links if tag == "a" else self.loaded).extend(attrs[name] for name in ("href", "src", "action") if name in attrs)


def no_link_is_broken(cluster):
    """Each link leads to a file and a heading of the site, or is a link to the web that the reader may follow."""
    pages, broken = {path: Page(path) for path in cluster.site.rglob("*.html")}, []
    expect("the number of pages", len(pages), len(list(pathlib.Path(ROOT, "docs").rglob("*.md"))) + 1)
    for path, page in pages.items():
        for target in page.loaded + [link for link in page.links if not link.startswith(("https://", "http://"))]:
            name, anchor = urllib.parse.urldefrag(target)
            found = (path.parent / name).resolve() if name else path
            if not found.is_file() or not found.is_relative_to(cluster.site) or (anchor and anchor not in pages[found].ids):
                broken.append("%s: %s" % (path.name, target))
    expect("broken links", broken, [])


def pages_fit_phones_and_desktops(cluster):
    """Only tables and code scroll sideways. Screenshots go to build/manual-shots."""
    browser = cluster.browser
    for width in WIDTHS:
        browser.look(width)
        for name in SAMPLES:
            browser.open("%s/%s" % (cluster.site.as_uri(), name))
            expect("%s at %d pixels" % (name, width), (browser.too_wide(), browser.problems()), ([], []))
            browser.shot(os.path.join(ROOT, "build/manual-shots/%s-%d.png" % (name.partition(".")[0].replace("/", "-"), width)))


def search(browser, text):
    """Types it on the present page. Returns the addresses of the results."""
    browser.run("window.stale = true")
    browser.fill(browser.find("field", "Search the manual"), " ".join(text.split()) + "\n")
    wait("the results", lambda: browser.run("return !window.stale && document.readyState === 'complete'"), 60)
    return browser.run("return [...document.querySelectorAll('#results a')].map((a) => a.getAttribute('href'))")


def expect_found(browser, text, page):
    results = search(browser, text)[:3]
    print("%s\n    %s" % (text.strip(), " ".join(results)))
    expect_in("the first results for %r" % text, page + ".html", [os.path.basename(result.partition("#")[0]) for result in results])


def questions_find_their_pages(cluster):
    cluster.browser.open((cluster.site / "guides/deploy/https.html").as_uri())
    for text, page in QUESTIONS.items():
        expect_found(cluster.browser, text, page)
    for text in ("xyzzyplugh", "title:+^~* <img src=x>", "constructor __proto__"):
        search(cluster.browser, text)
        expect("the problems with %r" % text, (cluster.browser.problems(), cluster.browser.run("return document.images.length")), ([], 1))


def provoke_errors(cluster):
    """Yields the last lines that a command has printed, and words of the manual's explanation."""
    peer, file = cluster.peers[0], pathlib.Path(cluster.folder, "compose.yaml")

    def fail(*words, addr=peer.socket):
        done = cluster.kith(*words, addr=addr, check=False, timeout=90)
        expect("whether `kith %s` fails" % " ".join(words), done.returncode != 0, True)
        return "\n".join(done.stderr.splitlines()[-4:])

    def deploy(service):
        file.write_text("name: shop\nservices:\n  web: {image: 'oci:/missing:web', %s}\n" % service)
        return fail("deploy", "-f", str(file), "--dry-run")

    def apply(text):
        file.write_text(text)
        return fail("apply", str(file), "--wait", "--timeout", "5s")

    yield fail("status", addr=os.path.join(cluster.folder, "missing.sock")), "no kithd is running here"
    with contextlib.chdir(cluster.folder):
        yield fail("deploy"), "there is no compose.yaml"
    yield deploy("environment: {PASSWORD: '${DB_PASSWORD:?}'}"), "set it in the environment or in .env"
    yield deploy("x-kith: {ingres: shop.example}"), "did you mean"
    yield deploy("blkio_config: {weight: 300}"), "cannot be honoured"
    yield fail("bus", "send", "mail", "hello"), "kith bus on"
    yield apply("service: keyed\nrun: {exec: [sleep, '1000']}\nsecrets: {KEY: api-key}"), "there is no secret"
    yield apply("service: large\nrun: {exec: [sleep, '1000']}\nresources: {memory: 900GiB}"), "no host has room"
    yield apply("service: typo\nrun: {exec: [/usr/bin/missing]}"), "could not be started"
    for other in cluster.peers[1:]:
        other.kill()
    wait("the loss of the majority", lambda: "voters are alive" in peer.kith("status", check=False).stdout, 90)
    yield next(line for line in peer.kith("status", check=False).stdout.splitlines() if "voters are alive" in line), "voters are alive"


def errors_find_their_pages(cluster):
    """The messages are pasted whole, with the names and paths in them. One of the first three results explains each."""
    browser, missed = cluster.browser, []
    for message, explanation in provoke_errors(cluster):
        results = search(browser, message)[:3]
        texts = browser.run("return arguments[0].map((at) => manualSections.find((s) => s.location === at).text)", results)
        print("%s\n    %s" % (message, " ".join(results)), flush=True)
        missed += [message] * all(explanation not in text for text in texts)
    expect("the messages without a page", missed, [])


def the_dashboard_links_to_it(cluster):
    """The host serves the site under its content security policy, and the search works there."""
    browser = cluster.browser
    browser.look(WIDTHS[-1])
    browser.open(url(cluster.peers[0], "/ui/"))
    browser.click("link", "Manual")
    browser.driver.switch_to.window(wait("a new tab", lambda: browser.driver.window_handles[1:], 30)[0])
    browser.sees("In an incident")
    expect_found(browser, "replace dead host", "recovery")
    expect("the problems", browser.problems(), [])


def main():
    with Browser() as browser, Cluster(3) as cluster:
        cluster.browser, cluster.site = browser, pathlib.Path(cluster.build, "manual").resolve()
        subprocess.run([os.path.join(ROOT, "scripts/site"), cluster.site], check=True)
        cluster.start().wait_alive(60)
        return story(*on(cluster, no_link_is_broken, pages_fit_phones_and_desktops, questions_find_their_pages,
                         the_dashboard_links_to_it, errors_find_their_pages))


if __name__ == "__main__":
    finish(main)
