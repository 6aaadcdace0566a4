#!/usr/bin/python3
"""1,000 services with 10,000 endpoints in the dashboard, while KITH_RATE (50) of them change a second for KITH_SECONDS (60).

Pages are there within half a second, none takes more than 50 ms of a processor at once, whatever else the machine does, and memory stays.
"""
import functools
import itertools
import json
import os
import sys
import threading
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Cluster, Failed, finish, story  # noqa: E402
from drivers.browser import Browser  # noqa: E402
from frames import Frames  # noqa: E402
from procfs import cpu_seconds, memory_mib  # noqa: E402
from web import url  # noqa: E402

SERVICES, EACH = 1000, 10
WRITERS = 4
RATE = int(os.environ.get("KITH_RATE", "50"))
SECONDS = int(os.environ.get("KITH_SECONDS", "60"))
FRAME_MS = 50
FIRST_VIEW_MS = 500
CHIEF = ("", "services")
FILE, LAYER = 500, 50  # services of a file and of a layer
PAGES = ("", "services", "services/s0001", "hosts", "changes")
GROWTH_MIB = 8


def ask(peer, method, path, body):
    with open(os.path.join(peer.data, "http.token"), encoding="ascii") as file:
        headers = {"Authorization": "Bearer " + file.read().strip()}
    request = urllib.request.Request(url(peer, "/api/v1" + path), json.dumps(body).encode(), headers, method=method)
    with urllib.request.urlopen(request, timeout=60) as answer:
        return json.load(answer)


def register(peer):
    for first in range(0, SERVICES, 50):
        ask(peer, "POST", "/registrations", [
            {"service": "s%04d" % s, "name": "s%04d-%d" % (s, e), "addr": "10.%d.%d.%d" % (e, s // 250, s % 250), "ports": {"http": 80},
             "ttl_ms": 3600000}
            for s in range(first, first + 50) for e in range(EACH)])


def memory(b):
    b.driver.execute_cdp_cmd("HeapProfiler.collectGarbage", {})
    return b.run("return performance.memory.usedJSHeapSize") / 2**20


def page_seconds(b):
    """Of a processor, that its main thread has taken."""
    return next(m["value"] for m in b.driver.execute_cdp_cmd("Performance.getMetrics", {})["metrics"] if m["name"] == "TaskDuration")


class Changes:
    """Endpoints become critical and passing again, RATE of them a second, beside what is done in this context. Each change waits for the
    disk, so several are made at a time."""

    def __init__(self, peer):
        self.peer, self.error = peer, None
        self.numbers = itertools.count()
        self.ends = threading.Event()
        self.threads = [threading.Thread(target=self.make) for _ in range(WRITERS)]

    def make(self):
        for number in self.numbers:
            if self.ends.wait(max(0, self.begin + number / RATE - time.monotonic())):
                return
            name = "s%04d-%d" % (number * 7 % SERVICES, number % EACH)
            try:
                ask(self.peer, "PUT", "/registrations/%s/health" % name, {"health": ("critical", "passing")[number // SERVICES % 2]})
            except OSError as e:
                self.error = e
                return

    def __enter__(self):
        self.begin = time.monotonic()
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ends.set()
        for thread in self.threads:
            thread.join()
        self.seconds = time.monotonic() - self.begin
        self.done = next(self.numbers) - WRITERS

    def check(self):
        """After the figures were printed: they say little when there were fewer changes."""
        if self.error or self.done < 0.9 * RATE * self.seconds:
            raise Failed("%d changes in %.1f s only: %s" % (self.done, self.seconds, self.error or "is the machine busy?"))


def look_around(b, seconds):
    """Scrolls up and down."""
    end = time.monotonic() + seconds
    for turn in itertools.count():
        if time.monotonic() > end:
            return
        b.run("scrollTo({top: arguments[0]})", turn * 370 % 40000)
        time.sleep(0.2)


def first_view_ms(b):
    """From the address to the largest thing in sight."""
    return b.driver.execute_async_script("""const done = arguments[0]; let last = 0;
        new PerformanceObserver((list) => { for (const e of list.getEntries()) last = e.startTime; })
            .observe({type: "largest-contentful-paint", buffered: true});
        setTimeout(() => done(last), 1500);""")


def it_is_there_at_once(peer, b):
    """The first view of the chief pages, the best of five."""
    for page in CHIEF:
        times = []
        for _ in range(5):
            b.open("about:blank")
            b.open(url(peer, "/ui/" + page))
            times.append(first_view_ms(b))
        print("/ui/%s: first view after %d to %d ms" % (page, min(times), max(times)), flush=True)
        if not 0 < min(times) < FIRST_VIEW_MS:
            raise Failed("it is not there at once")


def hold_to_frames(peer, b, pages):
    """None keeps the processor for longer than a frame may take, while endpoints change and somebody looks around."""
    slow, all_changes = [], []
    for page in pages:
        b.open(url(peer, "/ui/" + page))
        with Changes(peer) as changes, Frames(b) as frames:
            look_around(b, 8)
        print("/ui/%s: %d changes in %.1f s, the longest pieces of work took %s ms"
              % (page, changes.done, changes.seconds, [round(ms) for ms in frames.longest_ms[:3]]), flush=True)
        all_changes.append(changes)
        if not 0 < frames.longest_ms[0] < FRAME_MS:
            slow.append("/ui/" + page)
    if slow:
        raise Failed("these stand still: %s" % ", ".join(slow))
    for changes in all_changes:
        changes.check()


def no_page_stands_still(peer, b):
    """With all that is registered."""
    hold_to_frames(peer, b, PAGES)


def nor_does_a_large_graph(peer, b):
    """Of as many services in layers, none of which finds a host."""
    for part in range(0, SERVICES, FILE):
        path = os.path.join(peer.cluster.folder, "file.yaml")
        with open(path, "w", encoding="utf-8") as file:
            file.write("---\n".join("service: r%04d\ncount: 10\nrun: {exec: [/bin/true]}\nresources: {memory: 900GiB}\nneeds: [%s]\n"
                                    % (i, "r%04d" % (i - LAYER) if i >= LAYER else "") for i in range(part, part + FILE)))
        peer.kith("apply", path)
    hold_to_frames(peer, b, ("graph", "graph?of=r0001", "", "services"))


def its_memory_stays(peer, b):
    """For KITH_SECONDS, in which what is in sight is drawn again and again; the daemon's, too."""
    b.open(url(peer, "/ui/services"))
    b.sees("%s services" % format(SERVICES, ","))
    if b.run("return document.querySelectorAll('tr.row').length") > 60:
        raise Failed("more rows are drawn than are in sight")
    look_around(b, 2)
    b.driver.execute_cdp_cmd("Performance.enable", {"timeDomain": "threadTicks"})
    before = memory(b), memory_mib(peer.pid, "Anonymous")
    spent = page_seconds(b), cpu_seconds(peer.pid)
    with Changes(peer) as changes:
        look_around(b, SECONDS)
    page, daemon = memory(b) - before[0], memory_mib(peer.pid, "Anonymous") - before[1]
    print("%d changes in %d s; memory of the page %+.1f MiB, of kithd %+.1f MiB; they took %.0f and %.0f %% of a processor"
          % (changes.done, changes.seconds, page, daemon, 100 * (page_seconds(b) - spent[0]) / changes.seconds,
             100 * (cpu_seconds(peer.pid) - spent[1]) / changes.seconds), flush=True)
    if max(page, daemon) > GROWTH_MIB:
        raise Failed("memory grows")
    changes.check()


def main():
    with Browser() as b, Cluster(1) as cluster:
        peer = cluster.peers[0].start()
        cluster.wait_alive(60)
        register(peer)
        b.look(1440)
        steps = it_is_there_at_once, no_page_stands_still, its_memory_stays, nor_does_a_large_graph
        return story(*[functools.partial(step, peer, b) for step in steps])


if __name__ == "__main__":
    finish(main)
