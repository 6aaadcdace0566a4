#!/usr/bin/python3
"""Sticky sessions, clients that leave, HTTPS backends and the route for all names, on two hosts seen from outside."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import eventually, expect, expect_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster, inside, socket_in  # noqa: E402
from proxied import provide_haproxy, request  # noqa: E402

# Responds with its process id. /login sets a cookie, /poll waits until its client leaves, and /polls counts those.
APPLICATION = r"""
import http.server, os, ssl, sys, time, uuid
POLLS = set()
class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        if self.path == "/poll":
            POLLS.add(self)
            try:
                return self.connection.recv(1)
            finally:
                POLLS.remove(self)
        time.sleep(0.5 * (self.path == "/slow"))
        cookie = b"Set-Cookie: sid=%s\r\n" % uuid.uuid4().hex.encode() * (self.path == "/login")
        self.wfile.write(b"HTTP/1.1 200 OK\r\n%sContent-Length: 9\r\n\r\n%9d"
                         % (cookie, len(POLLS) if self.path == "/polls" else os.getpid()))
    def log_message(self, *args):
        pass
server = http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Web)
if sys.argv[3:]:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(sys.argv[3])
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()
"""


def apply(lab, name, *arguments, check=True, **keys):
    path = pathlib.Path(lab.folder, "service.yaml")
    path.write_text(json.dumps({
        "service": name, "run": {"exec": ["/usr/bin/python3", "-S", lab.application, "${addr}", "${port.http}", *arguments]},
        "ports": {"http": "auto"}, "ingress": name + ".example", "rollback": "off", "stop": {"after": "1ms"},
        "check": {"tcp": "http", "every": "500ms", "timeout": "30s"}, **keys}))
    return lab.peers[0].kith("apply", "--timeout", "120s", str(path), timeout=150, check=check)


class Browser:
    """Keeps cookies, and uses the hosts in turn."""

    def __init__(self, lab, name):
        self.lab, self.name, self.cookies, self.received, self.turn = lab, name, {}, [], 0

    def get(self, path="/"):
        """The process that has responded, or the status of a failure."""
        self.turn += 1
        cookies = [("Cookie", "; ".join(map("=".join, self.cookies.items())))] * bool(self.cookies)
        with inside(self.lab.outside):
            status, headers, text = request(self.lab.peers[self.turn % 2].addr, path, [("Host", self.name), *cookies], None)
        self.received = headers.get_all("Set-Cookie", [])
        self.cookies.update(line.partition(";")[0].split("=") for line in self.received)
        return text.decode().strip() if status == 200 else status


def await_instances(lab, name, count):
    """Both hosts have to use all of them."""
    def find_used(peer):
        with inside(lab.outside):
            responses = [request(peer.addr, "/", [("Host", name)], None) for _ in range(12 * count)]
        return sorted({text if status == 200 else b"" for status, _, text in responses})

    wait("all instances",
         lambda: (used := [find_used(peer) for peer in lab.peers])[0] == used[1] and len(used[0]) == count and all(used[0]),
         120, 0.5)


def expect_sticky(lab, name, count, first="/"):
    """Returns one browser for each instance."""
    browsers = {}
    for _ in range(20 * count):
        browser = Browser(lab, name)
        instance = browser.get(first)
        expect("the next responses", [(browser.get(), browser.received) for _ in range(4)], [(instance, [])] * 4)
        browsers[instance] = browser
    expect("the instances in use", len(browsers), count)
    return browsers


def the_cookie_leads_to_one_instance(lab):
    """Through any host, and also to an instance that was added later. Once that is gone, the cookie is replaced."""
    sticky = {"cookie": "replica", "secure": True, "same_site": "lax", "max_age": "1h"}
    apply(lab, "shop", count=2, sticky=sticky, balance="round-robin")
    await_instances(lab, "shop.example", 2)
    lab.peers[0].kith("scale", "shop", "3")
    await_instances(lab, "shop.example", 3)
    browsers = expect_sticky(lab, "shop.example", 3)
    lab.peers[0].kith("scale", "shop", "1")
    await_instances(lab, "shop.example", 1)
    remaining = Browser(lab, "shop.example").get()
    for instance, browser in browsers.items():
        expect("after a scale-in", (browser.get(), len(browser.received)), (remaining, int(instance != remaining)))
    for value in ("", "x", "%s", "../.to.shop/here", "a" * 3000):
        browser.cookies["replica"] = value
        expect("a forged cookie", (browser.get(), [line.partition(";")[2] for line in browser.received]),
               (remaining, [" Path=/; Max-Age=3600; HttpOnly; Secure; SameSite=Lax"]))


def pages_get_their_assets_during_an_update(lab):
    """A page and its asset come from one instance. Only the stop of an old instance between the two can separate them."""
    def visit():
        browser = Browser(lab, "assets.example")
        page = browser.get()
        browser.turn -= 1  # a browser stays on its host
        return page, browser.get("/asset")

    def is_updated():
        visits.extend(visit() for _ in range(10))
        pages = {page for page, _ in visits[-10:]}
        return len(pages) == 2 and not pages & old

    settings, visits = {"count": 2, "sticky": True, "balance": "round-robin"}, []
    apply(lab, "assets", **settings)
    await_instances(lab, "assets.example", 2)
    old = set(expect_sticky(lab, "assets.example", 2))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        update = pool.submit(apply, lab, "assets", env={"VERSION": "2"}, **settings)
        wait("the new instances", is_updated, 120, 0.01)
        update.result()
    separated = [page for page, asset in visits if page != asset]
    expect("separated pages %s of %d" % (separated, len(visits)), set(separated) <= old and len(separated) <= 2 * len(lab.peers), True)
    lab.peers[0].kith("rm", "assets")


def a_client_stays_with_its_canary(lab):
    """Otherwise each request would draw its version again."""
    apply(lab, "next", sticky=True)
    apply(lab, "split", sticky=True, traffic={"next": "50 %"})
    await_instances(lab, "split.example", 2)
    expect_sticky(lab, "split.example", 2)


def a_login_survives_balancing_by_its_cookie(lab):
    """The hash of the new cookie would lead to any instance. A visitor without a session gets no cookie."""
    apply(lab, "hashed", count=3, balance={"cookie": "sid"})
    await_instances(lab, "hashed.example", 3)
    expect_sticky(lab, "hashed.example", 3, "/login")
    visitor, caller = Browser(lab, "hashed.example"), Browser(lab, "hashed.example")
    visitor.get()
    caller.cookies["sid"] = "chosen"
    expect("cookies, and the instances for one value", (visitor.cookies, len({caller.get() for _ in range(4) if caller.get()})), ({}, 1))


@contextlib.contextmanager
def send_request(lab, peer, name, path):
    with socket_in(lab.outside, seconds=30) as client:
        client.connect((peer.addr, 80))
        client.sendall(f"GET {path} HTTP/1.1\r\nHost: {name}\r\n\r\n".encode())
        yield client


def the_application_learns_that_its_client_has_left(lab):
    """On either host. With `client_close: finish`, a client that closes only its side gets the response."""
    for peer in lab.peers:
        with send_request(lab, peer, "shop.example", "/poll"):
            wait("the poll", lambda: Browser(lab, "shop.example").get("/polls") == "1", 30)
        wait("its end", lambda: Browser(lab, "shop.example").get("/polls") == "0", 30)
    apply(lab, "patient", client_close="finish")
    await_instances(lab, "patient.example", 1)
    for peer in lab.peers:
        with send_request(lab, peer, "patient.example", "/slow") as client:
            client.shutdown(socket.SHUT_WR)
            expect("the response", client.recv(12), b"HTTP/1.1 200")


def a_backend_may_use_https(lab):
    """Also on another host, and when it is added later."""
    pem = os.path.join(lab.folder, "backend.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=a",
                    "-keyout", pem, "-out", pem], capture_output=True, check=True)
    os.chmod(pem, 0o644)
    apply(lab, "secure", pem, mesh="https", balance="round-robin")
    await_instances(lab, "secure.example", 1)
    lab.peers[0].kith("scale", "secure", "2")
    await_instances(lab, "secure.example", 2)


def one_protocol_for_two_ports_is_named(lab):
    """A route to the HTTP/1.1 port of a gRPC service cannot work."""
    routes = [{"host": "rpc.example", "port": "rpc"}, {"host": "admin.example", "port": "http"}]
    for mesh, warns in (("grpc", True), ("http", False)):
        done = apply(lab, "rpc", count=0, ports={"rpc": "auto", "http": "auto"}, mesh={mesh: "rpc"}, ingress=routes, check=False)
        expect(done.stderr, (done.returncode, "use HTTP/2 for all ports" in done.stdout + done.stderr), (0, warns))
    lab.peers[0].kith("rm", "rpc")


def other_names_get_the_route_for_all(lab):
    """A name with routes keeps all its paths, and no spelling of a protected name gets past its rules."""
    apply(lab, "rest", ingress=[{"host": "*"}, {"host": "closed.example", "allow_from": ["192.0.2.0/24"]},
                                {"host": "*.wild.example", "path": "/only"}])
    await_instances(lab, "anything.example", 1)
    rest, shop = Browser(lab, "anything.example").get(), Browser(lab, "shop.example").get()
    for name, wanted in (("a.b.c.example:80", rest), ("intranet", rest), (lab.peers[0].addr, rest), ("[2001:db8::1]:80", rest),
                         ("SHOP.example.", shop), ("closed.example", 403), ("Closed.example.:80", 403), ("a.wild.example", 404)):
        eventually(name, lab.peers, lambda _, name=name: Browser(lab, name).get(), wanted, 30)
    for name in ("user@closed.example", "closed.example..", "closed.example:80:80", "closed%2eexample", "closed.example,a"):
        expect_in(name, Browser(lab, name).get(), (400, 403, 404))
    expect_in("a second owner", "belongs to the service rest", apply(lab, "second", ingress="*", check=False).stderr)


def main():
    with NetworkedCluster(2) as lab:
        provide_haproxy(lab.folder)
        lab.application = os.path.join(lab.folder, "application.py")
        pathlib.Path(lab.application).write_text(APPLICATION, encoding="utf-8")
        lab.start().wait_alive(90)
        return story(*on(lab, the_cookie_leads_to_one_instance, a_client_stays_with_its_canary, a_login_survives_balancing_by_its_cookie,
                         the_application_learns_that_its_client_has_left, a_backend_may_use_https, other_names_get_the_route_for_all,
                         pages_get_their_assets_during_an_update, one_protocol_for_two_ports_is_named))


if __name__ == "__main__":
    finish(main)
