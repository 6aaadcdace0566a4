"""The autoscaler's response to a step of load: 4, then 44 requests a second of 100 ms each, which need 6 instances."""
import contextlib
import http.client
import os
import random
import threading
import time
from typing import Iterator

from bench_rows import Rows
from cluster import Cluster, Failed, Peer, wait
from proxied import provide_haproxy

CASE = "load step that needs 6"
NEEDED, ALLOWED = 6, 8
# Scale-down goes to the highest count of the last 5 minutes. That count follows the load of the last minute.
COOL_DOWN_S, LOAD_WINDOW_S = 300, 60
STEADY_S = 60
PORT = 8080

SERVER = """
import http.server, sys, threading, time
# One request at a time, as `at_once: 1` says. With a sleep under the lock, each delay on a busy machine would cost capacity.
lock, free_at = threading.Lock(), 0.0
class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_): pass
    def do_GET(self):
        global free_at
        if self.path == "/work":
            with lock:
                done_at = free_at = max(free_at, time.monotonic()) + 0.1
            time.sleep(max(0.0, done_at - time.monotonic()))
        self.send_response(200)
        self.end_headers()
        while self.path == "/stream":
            self.wfile.write(b"data: tick\\n\\n")
            time.sleep(0.5)
http.server.ThreadingHTTPServer.request_queue_size = 512
http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
"""
SERVICE = """
service: %(name)s
run: {exec: [/usr/bin/python3, %(server)s, "${addr}", "${port.http}"]}
ports: {http: auto}
check: {http: /, timeout: 5s}
stop: {grace: 1s}
mesh: http
ingress: {host: %(name)s.example}
scale: {min: 1, max: %(max)d, by: requests}
"""


@contextlib.contextmanager
def ingress_host() -> Iterator[Peer]:
    with Cluster(1) as cluster:
        provide_haproxy(cluster.folder)
        cluster.start("--ingress", "%s:%d" % (cluster.address(1), PORT))
        cluster.wait_alive(60)
        yield cluster.peers[0]


@contextlib.contextmanager
def response(peer: Peer, service: str, path: str) -> Iterator[http.client.HTTPResponse]:
    with contextlib.closing(http.client.HTTPConnection(peer.addr, PORT, timeout=60)) as connection:
        connection.request("GET", path, headers={"Host": service + ".example"})
        with connection.getresponse() as got:  # it owns the socket of a stream, which closes with the last reference to it
            yield got


def answers(peer: Peer, service: str, path: str) -> bool:
    try:
        with response(peer, service, path) as got:
            return got.status == 200
    except (OSError, http.client.HTTPException):
        return False


def deploy(peer: Peer, service: str, most: int) -> None:
    server, path = (os.path.join(peer.cluster.folder, service + ending) for ending in (".py", ".yaml"))
    for name, text in (server, SERVER), (path, SERVICE % {"name": service, "server": server, "max": most}):
        with open(name, "w", encoding="utf-8") as file:
            file.write(text)
    peer.kith("apply", path, "--wait", "--timeout", "60s", timeout=90)
    wait("the ingress to serve " + service, lambda: answers(peer, service, "/"), 60)


def count(peer: Peer, service: str) -> int:
    return next(int(s["count"]) for s in peer.ask("services") if s["name"] == service)


class Callers(threading.Thread):
    """Requests arrive at random times, whether or not the earlier ones were answered."""

    def __init__(self, peer: Peer, service: str, rate: float) -> None:
        super().__init__(daemon=True)
        self.peer, self.service, self.rate = peer, service, rate
        self.ended = threading.Event()

    def run(self) -> None:
        chance, due = random.Random(1), time.monotonic()
        while not self.ended.wait(max(0.0, due - time.monotonic())):
            threading.Thread(target=answers, args=(self.peer, self.service, "/work"), daemon=True).start()
            due = max(due, time.monotonic() - 0.1) + chance.expovariate(self.rate)  # catching up after a stall would be a burst


def counts_after_step(peer: Peer) -> Iterator[tuple[float, int]]:
    """Seconds since the step, and the service's count, every second until the generator is closed."""
    deploy(peer, "step", 20)
    callers = Callers(peer, "step", 4)
    callers.start()
    try:
        time.sleep(12)  # the low load fills the estimate's window
        callers.rate, began = 44, time.monotonic()
        while True:
            yield time.monotonic() - began, count(peer, "step")
            time.sleep(1)
    finally:
        callers.ended.set()


def scale_step(rows: Rows) -> None:
    """Takes from 90 s, if the count does not overshoot, to 7 minutes."""
    peak, enough_s, settled_s = 0, None, None
    with ingress_host() as peer:
        for seconds, now in counts_after_step(peer):
            peak = max(peak, now)
            if enough_s is None and now >= NEEDED:
                enough_s = seconds
            settled_s = None if now != NEEDED else seconds if settled_s is None else settled_s
            if settled_s is not None and seconds >= settled_s + STEADY_S:
                break
            if settled_s is None and seconds > 2 * (COOL_DOWN_S + LOAD_WINDOW_S):
                raise Failed("%d instances after %d s, where %d are needed" % (now, seconds, NEEDED))
    rows.add(CASE, "most instances", "", peak, must=ALLOWED)
    rows.add(CASE, "until there are enough", "s", enough_s)
    rows.add(CASE, "until there are exactly 6", "s", settled_s, must=COOL_DOWN_S + LOAD_WINDOW_S)
