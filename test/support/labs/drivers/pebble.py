"""Debian's pebble as the CA of a test, with a DNS server, in a network namespace of the test's own. Root only.

    with Pebble(place, address, directory) as ca:     # `place` is the path of a namespace that has `address`
        ca.resolve("shop.example", "10.84.0.1")
        peer.prefix = ca.resolver_prefix()            # hosts must resolve the names too
        peer.kith(*ca.enable_words())
        ca.handshake("10.84.0.1", "shop.example")

HttpsLab is a cluster of namespace hosts with such a CA next to them. Nothing in it has a route to another network.
"""
import collections
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import threading
import time
import urllib.request
from typing import Any

from cluster import Cluster, Failed, Peer, wait
from fetch import fetched
from hosts import Namespaces
from networked import NetworkedPeer, inside, socket_in
from proxied import debian_haproxy

PORT, FRONT_PORT, ROOTS_PORT, DNS_PORT, PROVIDER_PORT = 14001, 14000, 15000, 8055, 8056
PROVIDER_LOGIN = "Basic dXNlcjpyaWdodC1wYXNzd29yZA=="  # user:right-password


def program(package: str, name: str = "") -> str:
    return shutil.which(name or package) or str(fetched([package], "usr/bin/" + (name or package)))


class Handler(http.server.BaseHTTPRequestHandler):
    """Forwards to pebble, so that a test can count orders and refuse them. On PROVIDER_PORT it is lego's provider httpreq."""

    ca: "Pebble"

    def answer(self, status: int, headers: Any, body: bytes) -> None:
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def provide(self, record: dict[str, str]) -> None:
        if self.headers["Authorization"] != PROVIDER_LOGIN:
            self.answer(401, [], b"unknown login")
            return
        self.ca.dns("set-txt" if self.path == "/present" else "clear-txt", host=record["fqdn"], value=record["value"])
        self.answer(200, [], b"")

    def count(self, name: str, headers: Any, order: bytes) -> bytes:
        """Returns the order that the client gets."""
        ca = self.ca
        if self.path != "/order-plz":
            ca.issued.append(name)
            ca.pending.pop(name, None)
        elif name in ca.reuses and name in ca.pending:
            location, order = ca.pending[name]
            headers.replace_header("Location", location)
        else:
            ca.pending[name] = headers["Location"], order
            ca.ordered_at[name].append(time.time())
            ca.orders.append(name)
        return order

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        if self.path in ("/present", "/cleanup"):
            self.provide(json.loads(body))
            return
        refusal = self.ca.intercept(self.path)
        if refusal:
            self.answer(refusal[0], [("Content-Type", "application/problem+json")], json.dumps(refusal[1]).encode())
            return
        with contextlib.closing(http.client.HTTPSConnection(self.ca.address, PORT, context=self.ca.api_trust, timeout=60)) as pebble:
            pebble.request(self.command, self.path, body, dict(self.headers))
            response = pebble.getresponse()
            text = response.read()
        if self.path.startswith(("/order-plz", "/finalize-order/")) and response.status < 300:
            text = self.count(json.loads(text)["identifiers"][0]["value"], response.headers, text)
        self.answer(response.status, response.headers.items(), text)

    do_GET = do_HEAD = do_POST

    def log_message(self, *_: Any) -> None:
        pass


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, *_: Any) -> None:
        """Tests kill clients in the middle of a request."""


class Pebble:
    def __init__(self, place: str, address: str, directory: str, lifetime_s: int = 86400) -> None:
        self.place, self.address, self.directory, self.lifetime_s = place, address, pathlib.Path(directory, "pebble"), lifetime_s
        self.url = "https://%s:%d/dir" % (address, FRONT_PORT)
        self.api_certificate = str(self.directory / "api.pem")
        self.orders: list[str] = []  # the name of each order that pebble has accepted
        self.issued: list[str] = []  # and of each certificate
        self.ordered_at: dict[str, list[float]] = collections.defaultdict(list)
        self.pending: dict[str, tuple[str, bytes]] = {}  # the URL and the body of a name's order without a certificate
        self.reuses: set[str] = set()  # these names get their pending order again, as at Let's Encrypt
        self.aliases: set[str] = set()
        self.intercept: Any = lambda path: None  # may return a status and a problem document, in place of pebble's answer
        self.exits = contextlib.ExitStack()

    def __enter__(self) -> "Pebble":
        with contextlib.ExitStack() as self.exits:
            self.start()
            self.exits = self.exits.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.exits.close()

    def start(self) -> None:
        self.directory.mkdir()
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=pebble -keyout api.key"
                       " -out api.pem -addext subjectAltName=IP:" + self.address,
                       shell=True, cwd=self.directory, capture_output=True, check=True)
        config = {"listenAddress": ":%d" % PORT, "managementListenAddress": ":%d" % ROOTS_PORT, "certificate": "api.pem",
                  "privateKey": "api.key", "httpPort": 80, "tlsPort": 443, "certificateValidityPeriod": self.lifetime_s}
        (self.directory / "pebble.json").write_text(json.dumps({"pebble": config}))
        (self.directory / "resolv.conf").write_text("nameserver %s\n" % self.address)
        self.api_trust = ssl.create_default_context(cafile=self.api_certificate)
        self.run(program("pebble", "pebble-challtestsrv"), "-dns01", self.address + ":53", "-http01", "", "-https01", "", "-tlsalpn01", "",
                 "-defaultIPv4", "", "-defaultIPv6", "", "-management", ":%d" % DNS_PORT)
        self.run(program("pebble"), "-config", "pebble.json", "-dnsserver", self.address + ":53")
        front = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        front.load_cert_chain(self.api_certificate, self.directory / "api.key")
        self.serve(FRONT_PORT, front)
        self.serve(PROVIDER_PORT, None)
        self.root = wait("pebble", lambda: self.call("https://%s:%d/roots/0" % (self.address, ROOTS_PORT)), 120).decode()
        self.trust = ssl.create_default_context(cadata=self.root)
        wait("the DNS server", lambda: self.dns("clear-txt", host="ready.") or True, 60)

    def run(self, *argv: str) -> None:
        env = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}
        with open(self.directory / (os.path.basename(argv[0]) + ".log"), "wb") as log, inside(self.place):
            process = subprocess.Popen(argv, cwd=self.directory, env=env, stdout=log, stderr=log)
        self.exits.callback(process.wait)
        self.exits.callback(process.kill)

    def serve(self, port: int, tls: ssl.SSLContext | None, handler: type = Handler) -> None:
        with inside(self.place):  # threads inherit the namespace
            server = Server((self.address, port), type("Bound", (handler,), {"ca": self}), bind_and_activate=False)
            server.socket.bind((self.address, port))  # server_bind() would ask DNS for this machine's name
            server.socket.listen(64)
            if tls:
                server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
            threading.Thread(target=server.serve_forever, daemon=True).start()
        self.exits.callback(server.server_close)
        self.exits.callback(server.shutdown)

    def call(self, url: str, body: bytes | None = None) -> bytes:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.api_trust))
        try:
            with inside(self.place), opener.open(url, body, timeout=30) as response:
                return bytes(response.read())
        except OSError as e:
            raise Failed("%s: %s" % (url, e)) from e

    def dns(self, command: str, **fields: Any) -> bytes:
        return self.call("http://%s:%d/%s" % (self.address, DNS_PORT, command), json.dumps(fields).encode())

    def resolve(self, name: str, *addresses: str) -> None:
        """Replaces the addresses of a name. Only a CNAME can be replaced in one step, so that no validation finds none."""
        alias = "at-%s.hosts.example." % "--".join(addresses).replace(".", "-")
        if alias not in self.aliases:
            self.dns("add-a", host=alias, addresses=addresses)
            self.aliases.add(alias)
        self.dns("set-cname", host=name, target=alias)

    def resolver_prefix(self) -> list[str]:
        """Words before a command, which then resolves names by this DNS server."""
        return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', str(self.directory / "resolv.conf")]

    def enable_words(self) -> list[str]:
        return ["certs", "enable", "ops@shop.example", "--accept-terms", "--ca", self.url, "--ca-cert", self.api_certificate]

    def order_counts(self) -> dict[str, int]:
        return dict(collections.Counter(self.orders))

    def handshake(self, address: str, name: str, trust: ssl.SSLContext | None = None) -> str:
        """The serial number of the verified certificate; else the error, after an exclamation mark."""
        with socket_in(self.place, seconds=30) as plain:
            try:
                plain.connect((address, 443))
                with (trust or self.trust).wrap_socket(plain, server_hostname=name) as secure:
                    return str((secure.getpeercert() or {})["serialNumber"])
            except OSError as e:
                return "!%r" % e


class HttpsLab(Cluster):
    """The hosts find haproxy and lego only in `programs`. KITH_HAPROXY names another HAProxy than Debian's."""

    def __init__(self, peers: int, lifetime_s: int = 86400) -> None:
        self.hosts = Namespaces(peers + 1, "10.84.35")
        super().__init__(peers, net=self.hosts.net)
        self.peers = [NetworkedPeer(self, n) for n in range(1, peers + 1)]
        self.ca = Pebble("/run/netns/" + self.hosts.name(peers + 1), self.address(peers + 1), self.folder, lifetime_s)
        self.programs = pathlib.Path(self.folder, "bin")
        self.programs.mkdir()
        shutil.copy(os.environ.get("KITH_HAPROXY") or debian_haproxy(), self.programs / "haproxy")
        for peer in self.peers:
            peer.prefix = [*self.ca.resolver_prefix(), "env", "PATH=%s" % self.programs]

    def __enter__(self) -> "HttpsLab":
        with contextlib.ExitStack() as self.exits:
            self.exits.enter_context(self.hosts)
            self.exits.enter_context(self.ca)
            super().__enter__()
            self.exits = self.exits.pop_all()
        return self

    def __exit__(self, kind: Any, *rest: Any) -> None:
        with self.exits:
            for peer in self.peers:
                self.power_off(peer)
            super().__exit__(kind, *rest)

    def install_lego(self) -> None:
        shutil.copy(program("lego"), self.programs / "lego.new")
        os.rename(self.programs / "lego.new", self.programs / "lego")

    def processes(self, peer: Peer, name: str = "") -> list[int]:
        """Those in the network namespace of a host, or those of them with this name."""
        listed = subprocess.run(["ip", "netns", "pids", self.hosts.name(peer.number)], capture_output=True, text=True, check=False)
        found = []
        for pid in listed.stdout.split():
            with contextlib.suppress(OSError):
                if not name or pathlib.Path("/proc", pid, "comm").read_text().strip() == name:
                    found.append(int(pid))
        return found

    def power_off(self, peer: Peer) -> None:
        peer.kill()
        for pid in self.processes(peer):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def site_file(self, service: str, ingress: Any) -> str:
        """A service without instances, for which HAProxy answers with the service's name."""
        path = pathlib.Path(self.folder, "site.yaml")
        path.write_text(json.dumps({"service": service, "count": 0, "run": {"exec": ["/bin/true"]}, "ports": {"http": "auto"},
                                    "fallback": {"status": 200, "text": service}, "ingress": ingress}))
        return str(path)

    def site(self, service: str, ingress: Any) -> None:
        self.running()[0].kith("apply", self.site_file(service, ingress))

    def certificates(self) -> dict[str, Any]:
        return {c["name"]: c for c in self.running()[0].ask("certs")}

    def await_state(self, name: str, state: str, message: str = "") -> Any:
        def look() -> Any:
            found = self.certificates().get(name, {})
            if found.get("state") != state or message not in found["message"]:
                raise Failed(json.dumps(found))
            return found

        return wait("%s is %s: %s" % (name, state, message), look, 90)

    def get(self, peer: Peer, name: str, path: str = "/", secure: bool = False, headers: Any = (), port: int = 0) -> tuple[int, str]:
        """The status, with the location of a redirect or else the body."""
        with socket_in(self.ca.place, seconds=30) as plain, contextlib.closing(http.client.HTTPConnection(name)) as connection:
            try:
                plain.connect((peer.addr, port or (443 if secure else 80)))
                connection.sock = self.ca.trust.wrap_socket(plain, server_hostname=name) if secure else plain
                connection.request("GET", path, headers=dict(headers))
                response = connection.getresponse()
                return response.status, response.headers["Location"] or response.read().decode()
            except (OSError, http.client.HTTPException) as e:
                raise Failed("%s at %s: %r" % (name, peer.name, e)) from e
