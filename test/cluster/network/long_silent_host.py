#!/usr/bin/python3
"""Requests in flight end when their host goes silent, and stay when only its daemon is down. $KITH_LIMIT_S is their time limit."""
import contextlib
import dataclasses
import itertools
import os
import select
import signal
import socket
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, story, wait  # noqa: E402
from networked import run_in  # noqa: E402
from ports_lab import PortsLab, connect, listen  # noqa: E402

LIMIT_S = float(os.environ.get("KITH_LIMIT_S", 90))
RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
PLAIN = "service: %s\ncount: every\nrun: {exec: [/bin/sleep, '9999']}\nplace: {require: {at: back}}\nports: {main: %d}\n%s\n---\n"
HTTP = "mesh: http\nbalance: round-robin\ningress: %s.example"
NUMBERS = itertools.count()
HELD = {}  # by URL, the connections on which h3 has received a request


@dataclasses.dataclass(frozen=True)
class Path:
    name: str
    place: str
    address: str
    port: int
    host: str = "any"
    method: str = "GET"
    retried: bool = False
    half_closed: bool = False


def respond(connection, holds):
    with contextlib.suppress(OSError):
        while request := connection.recv(4096):
            if holds:
                HELD[request.split()[1].decode()] = connection
            else:
                connection.sendall(RESPONSE)


def serve(server, holds):
    server.settimeout(None)
    while True:
        threading.Thread(target=respond, args=(server.accept()[0], holds), daemon=True).start()


def set_up(lab):
    lab.boot()
    lab.apply(lab.service("port", "at: back", 'network: {publish: ["8000:7000"], ipv6: true}')
              + lab.service("single", "host: h3", 'network: {publish: ["8001:7000"]}')
              + lab.service("web", "at: back", "network: private\nports: {main: 7000}\n" + HTTP % "web")
              + lab.service("stream", "at: back", "network: private\nports: {main: 7000}\nmesh: tcp\nbalance: round-robin")
              + lab.service("caller", "at: front", "network: private")
              + PLAIN % ("tls-web", 7001, HTTP % "tls" + "\nrequire_tls: true")
              + PLAIN % ("tls-stream", 7002, "mesh: tcp\nbalance: round-robin\nrequire_tls: true"))
    for peer in lab.peers[1:]:
        holds = peer.number == 3
        for name in ("tls-web", "tls-stream"):
            lab.instance(name, peer)  # it would not start if its port were in use
        inside = [(lab.container(lab.instance(name, peer)), 7000) for name in ["port", "web", "stream"] + ["single"] * holds]
        for place, port in [*inside, (lab.host(peer), 7001), (lab.host(peer), 7002)]:
            threading.Thread(target=serve, args=(listen(place, port), holds), daemon=True).start()
    lab.wait_healthy(120)
    # Stateful firewalls at both ends of the published ports.
    rules = "table ip test { chain input { type filter hook input priority 0; %s drop; }; }\n"
    run_in(lab.outside, "nft", "-f", "-", text=rules % "ct state invalid")
    run_in(lab.host(lab.peers[0]), "nft", "-f", "-", text=rules % "tcp dport 8000-8001")


def find_mesh(lab, service):
    host, port = wait("the mesh", lambda: lab.peers[0].ask("service", service).get("mesh", {}).get("address"), 60).split(":")
    return lab.place(1), host, int(port)


def list_paths(lab):
    front = lab.peers[0]
    caller = lab.container(lab.instance("caller", front))
    address = wait("the address", lambda: next(p["service_address"] for p in front.ask("ports") if p["service"] == "port"), 60)
    return [Path("published port", lab.outside, front.addr, 8000),
            Path("published port, last instance", lab.outside, front.addr, 8001),
            Path("published port, from its host", lab.host(front), front.addr, 8000),
            Path("published port, IPv6", lab.outside, lab.address6(1), 8000),
            Path("service name", caller, address, 7000),
            Path("ingress", lab.outside, front.addr, 80, "web.example", retried=True),
            Path("ingress, mutual TLS", lab.outside, front.addr, 80, "tls.example"),  # HAProxy 2.6 may fail such a retry
            Path("mesh, HTTP", *find_mesh(lab, "web"), retried=True),
            Path("mesh, HTTP, POST", *find_mesh(lab, "web"), method="POST"),
            Path("mesh, HTTP, mutual TLS", *find_mesh(lab, "tls-web")),
            Path("mesh, TCP", *find_mesh(lab, "stream")),
            Path("mesh, TCP, mutual TLS", *find_mesh(lab, "tls-stream")),
            # The last one, because conntrack forgets a half-closed connection after a minute.
            Path("published port, half closed", lab.outside, front.addr, 8000, half_closed=True)]


def try_to_hold(path):
    """Both ends of a request, if h3 got it."""
    url = "/%d" % next(NUMBERS)
    with contextlib.suppress(OSError):
        client = connect(path.place, path.address, path.port)
        client.sendall(f"{path.method} {url} HTTP/1.1\r\nHost: {path.host}\r\nContent-Length: 0\r\n\r\n".encode())
        if path.half_closed:
            client.shutdown(socket.SHUT_WR)
        wait("a server", lambda: url in HELD or select.select([client], [], [], 0)[0], 30)
        if url in HELD:
            return client, HELD[url]
    return None


def hold_requests(lab):
    held = {path: wait("a request by " + path.name, lambda path=path: try_to_hold(path), 180, poll_s=0.05) for path in list_paths(lab)}
    time.sleep(0.5)  # for delayed ACKs: a retransmission would get a reset anyway
    return held


def read_outcome(client):
    try:
        return client.recv(4096)[9:12].decode() or "reset"
    except OSError as error:
        return "timeout" if isinstance(error, TimeoutError) else "reset"


def await_verdict(lab):
    wait("the verdict", lambda: any(m["name"] == "h3" and m["state"] not in ("alive", "suspect") for m in lab.peers[0].ask("members")), 120)
    time.sleep(3)


def daemon_is_down(lab):
    """Requests outlast a daemon that is frozen, killed or stopped."""
    held, victim = hold_requests(lab), lab.peers[2]
    victim.signal(signal.SIGSTOP)
    # Its port does not respond, as with a full backlog.
    run_in(lab.host(victim), "nft", "table ip full { chain input { type filter hook input priority 0; tcp dport 5488 drop; }; }")
    await_verdict(lab)
    run_in(lab.host(victim), "nft", "delete table ip full")
    for number in (signal.SIGKILL, signal.SIGTERM):
        victim.signal(number)
        victim.wait_end(60)
        await_verdict(lab)
        lab.start_daemon(victim)
        lab.wait_alive(120)
    expect("requests that have ended", [path.name for path, (client, _) in held.items() if select.select([client], [], [], 0)[0]], [])
    for path, (client, server) in held.items():
        server.sendall(RESPONSE)
        expect(path.name, read_outcome(client), "200")


def host_goes_silent(lab):
    """Each request is retried, refused or reset."""
    lab.wait_healthy(120)
    waiting = {client: path for path, (client, _) in hold_requests(lab).items()}
    began = time.monotonic()
    lab.hosts.silence(3)
    while waiting and (ended := select.select(waiting, [], [], max(0, began + LIMIT_S - time.monotonic()))[0]):
        path, outcome = waiting.pop(ended[0]), read_outcome(ended[0])
        print("  %s: %s after %.1f s" % (path.name, outcome, time.monotonic() - began))
        if path.method == "POST":
            expect_in(path.name, outcome, ("502", "reset"))
        elif path.retried:  # an overloaded machine can have h2 declared dead too
            expect_in(path.name, outcome, ("200",) if "KITH_LIMIT_S" in os.environ else ("200", "502", "503"))
    expect("requests that still wait", [path.name for path in waiting.values()], [])


def without_privileges():
    """A daemon that may not destroy sockets lets HAProxy end the sessions."""
    with PortsLab() as lab:
        front = lab.peers[0]
        front.prefix = ["setpriv", "--bounding-set=-net_admin"]
        lab.boot()
        lab.apply(PLAIN.replace("at: back", "host: h3") % ("stream", 7002, "mesh: tcp")
                  + PLAIN.replace("at: back", "at: front") % ("caller", 7003, "wants: [stream]"))
        lab.instance("stream", lab.peers[2])
        threading.Thread(target=serve, args=(listen(lab.place(3), 7002), True), daemon=True).start()
        path = Path("mesh", *find_mesh(lab, "stream"))
        client, _ = wait("a request", lambda: try_to_hold(path), 180, poll_s=0.05)
        client.settimeout(LIMIT_S)
        lab.hosts.silence(3)
        expect("the request", read_outcome(client), "reset")


def on_every_path():
    """Requests outlast their host's daemon, but not the host."""
    with PortsLab() as lab:
        set_up(lab)
        daemon_is_down(lab)
        host_goes_silent(lab)


finish(lambda: story(on_every_path, without_privileges))
