"""Three hosts with an ingress, seen from a machine outside, for tests and benchmarks of deploys and floating addresses."""
import contextlib
import http.client
import pathlib
import threading
import time
from typing import Any

from cluster import Peer
from networked import NetworkedCluster, inside, run_in
from proxied import provide_haproxy

# Exits at once on SIGTERM, with whatever is in flight.
APPLICATION = r"""
import base64, hashlib, http.server, os, signal, sys, time
class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        if self.headers["Upgrade"]:
            key = self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
            self.wfile.write(b"HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n"
                             % base64.b64encode(hashlib.sha1(key.encode()).digest()))
            for data in iter(lambda: self.rfile.read1(100), b""):
                self.wfile.write(data)
            self.close_connection = True
            return
        time.sleep(5 if self.path == "/slow" else 0)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(VERSION), VERSION))
    do_POST = do_GET
    def log_message(self, *args):
        pass
VERSION = os.environb[b"VERSION"]
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
if VERSION.startswith(b"exits"):
    sys.exit("broken")
if VERSION.startswith(b"hangs"):
    signal.pause()
http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Web).serve_forever()
"""


class IngressLab(NetworkedCluster):
    def __init__(self) -> None:
        super().__init__(3)
        provide_haproxy(self.folder)
        self.application = pathlib.Path(self.folder, "application.py")
        self.application.write_text(APPLICATION, encoding="utf-8")

    def plain_service(self, name: str, version: str) -> str:
        return ('service: %s\ncount: 2\nrun: {exec: [/usr/bin/python3, -S, %s, "${addr}", "${port.http}"]}\nports: {http: auto}\n'
                "env: {VERSION: '%s'}\ncheck: {tcp: http, every: 200ms, timeout: 10s}\n"
                "stop: {grace: 30s}\nrollback: 20s\ningress: %s.example\n"
                % (name, self.application, version, name))

    def fetch(self, address: str, name: str, path: str = "/", seconds: float = 60) -> str:
        """The body of a response with status 200; else what went wrong, after an exclamation mark. A POST is not retried."""
        with contextlib.closing(http.client.HTTPConnection(address, timeout=seconds)) as connection, inside(self.outside):
            try:
                connection.request("POST", path, headers={"Host": name + ".example"})
                response = connection.getresponse()
                return response.read().decode() if response.status == 200 else "!%d" % response.status
            except (OSError, http.client.HTTPException) as e:
                return "!%r" % e

    def holders(self, address: str) -> list[Peer]:
        return [p for p in self.peers if run_in(self.host(p), "ip", "-o", "address", "show", "to", address).strip()]


class Repeated:
    """Calls a function again and again in a thread, while the context is open, and keeps the results."""

    def __init__(self, function: Any, pause_s: float = 0) -> None:
        self.results: list[Any] = []
        self.done = threading.Event()
        self.thread = threading.Thread(target=self.run, args=(function, pause_s))

    def run(self, function: Any, pause_s: float) -> None:
        while not self.done.is_set():
            self.results.append(function())
            time.sleep(pause_s)

    def __enter__(self) -> "Repeated":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.done.set()
        self.thread.join()
