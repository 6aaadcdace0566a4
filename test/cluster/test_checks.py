#!/usr/bin/python3
"""Checks of registrations that the peer runs: what Consul documents, against servers of this test on loopback addresses."""
import http.server
import json
import os
import signal
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, eventually, expect, on, story, wait  # noqa: E402
from web import get, put  # noqa: E402

NET = loopback_net()
ADDR, HTTP, GRPC, HTTPS = NET + ".100", 8099, 8098, 8097
URL = "http://%s:%d" % (ADDR, HTTP)


class Pages(http.server.BaseHTTPRequestHandler):
    """/STATUS answers with that; some pages are what bad ones are."""
    states, asked = {}, []

    def say(self, status, text=b"", **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):
        Pages.asked.append((self.path, time.monotonic()))
        if self.path == "/drip":
            self.say(200)
            try:
                for _ in range(60):
                    self.wfile.write(b"x")
                    time.sleep(0.5)
            except OSError:
                pass
        elif self.path == "/short":
            self.say(200, b"x", **{"Content-Length": "2"})
        elif self.path == "/host":
            self.say(200, b"Host: " + self.headers["Host"].encode())
        elif self.path in ("/circle", "/go", "/away"):
            self.say(302, Location={"/circle": "/circle", "/go": "/200", "/away": f"http://{NET}.99:1/"}[self.path])
        else:
            status = Pages.states.get(self.path) or int(self.path.strip("/"))
            self.say(status, b"said \xff " + (self.headers.get("X-Key") or "").encode())

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.say(200 if body == b"ping" and self.headers["Content-Type"] == "a/b" else 400)

    def log_message(self, *_):
        pass


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def serve_grpc(client):
    """One call of grpc.health.v1.Health/Check in HTTP/2: a service of the name "db" does not serve."""
    stream = client.makefile("rwb")
    stream.read(24)
    stream.write(frame(4, 0, 0))
    stream.flush()
    message = None
    while message is None:
        head = stream.read(9)
        if len(head) < 9:
            return
        payload = stream.read(int.from_bytes(head[:3], "big"))
        if head[3] == 4 and not head[4] & 1:
            stream.write(frame(4, 1, 0))
            stream.flush()
        if head[3] == 0 and head[4] & 1:
            message = payload
            number = int.from_bytes(head[5:], "big")
    status = 2 if message.endswith(b"\x0a\x02db") else 1
    stream.write(frame(1, 4, number, b"\x88") + frame(0, 0, number, b"\0\0\0\0\x02\x08" + bytes([status])) +
                 frame(1, 5, number, b"\0\x0bgrpc-status\x010"))
    stream.flush()
    stream.read(1)


def listen_grpc():
    server = socket.create_server((ADDR, GRPC))

    def run():
        while True:
            client, _ = server.accept()
            threading.Thread(target=serve_grpc, args=(client,), daemon=True).start()

    threading.Thread(target=run, daemon=True).start()


def register(peer, name, *checks, **more):
    body = {"Name": name, "Port": 1, "Address": ADDR, "Checks": list(checks), **more}
    return put(peer, "/v1/agent/service/register", json.dumps(body))


def found(peer, name):
    return {c["CheckID"]: c["Status"] for c in get(peer, "/v1/health/checks/" + name)[0]}


def outputs(peer):
    return {i: c["Output"] for i, c in get(peer, "/v1/agent/checks")[0].items()}


def logged(peer, check):
    """What servers responded to a check is in the log of the host that runs it."""
    with open(peer.log, encoding="utf-8", errors="replace") as log:
        return "".join(line for line in log if "check %s: " % check in line)


# ---- stories ----

def each_kind_is_run(cluster):
    """http, tcp and grpc by what is answered; at another peer it is the same."""
    here, there = cluster.peers[:2]
    wanted = {
        "ok": ("passing", {"HTTP": URL + "/204"}),
        "warn": ("warning", {"HTTP": URL + "/429"}),
        "bad": ("critical", {"HTTP": URL + "/500"}),
        "header": ("passing", {"HTTP": URL + "/200", "Header": {"X-Key": ["secret"]}}),
        "post": ("passing", {"HTTP": URL + "/", "Method": "POST", "Body": "ping", "Header": {"Content-Type": ["a/b"]}}),
        "redirected": ("passing", {"HTTP": URL + "/go"}),
        "open": ("passing", {"TCP": "%s:%d" % (ADDR, HTTP)}),
        "closed": ("critical", {"TCP": ADDR + ":1"}),
        "serves": ("passing", {"GRPC": "%s:%d" % (ADDR, GRPC)}),
        "db": ("critical", {"GRPC": "%s:%d/db" % (ADDR, GRPC)}),
    }
    checks = [{"CheckID": i, "Interval": "1s", **check} for i, (_, check) in wanted.items()]
    expect("registered", register(here, "kinds", *checks), (200, ""))
    wait("each is as it should be, there", lambda: found(there, "kinds") == {i: s for i, (s, _) in wanted.items()}, 15)
    wait("what was answered is shown", lambda: "secret" in logged(here, "header"), 10)
    expect("its Output", outputs(here)["header"], "HTTP GET %s/200: 200" % URL)
    expect("types", {c["Type"] for c in get(there, "/v1/health/checks/kinds")[0]}, {"http", "tcp", "grpc"})
    expect("not reported", put(here, "/v1/agent/check/pass/bad")[0], 400)
    put(here, "/v1/agent/service/deregister/kinds")


def a_check_by_tls_asks_for_the_name_that_is_given(cluster):
    """TLSServerName: the server at the address hears that name, and its own as Host; an unknown signer is no answer."""
    peer, names = cluster.peers[0], []
    pem = os.path.join(cluster.folder, "inner.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", pem, "-out", pem + ".crt", "-subj",
                    "/CN=inner.test", "-days", "2"], capture_output=True, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem + ".crt", pem)
    context.sni_callback = lambda _, name, __: names.append(name)
    server = http.server.ThreadingHTTPServer((ADDR, HTTPS), Pages)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    check = {"HTTP": "https://%s:%d/host" % (ADDR, HTTPS), "Interval": "1s", "TLSServerName": "inner.test"}
    expect("registered", register(peer, "tls", {"CheckID": "any", "TLSSkipVerify": True, **check}, {"CheckID": "sure", **check}), (200, ""))
    wait("its states", lambda: found(peer, "tls") == {"any": "passing", "sure": "critical"}, 15)
    wait("they are told", lambda: "Host: %s:%d" % (ADDR, HTTPS) in logged(peer, "any") and "certificate" in outputs(peer)["sure"], 10)
    expect("the name", set(names), {"inner.test"})
    register(peer, "tls", {**check, "CheckID": "short", "TLSSkipVerify": True, "HTTP": check["HTTP"].replace("/host", "/short")})
    wait("the result of a truncated response", lambda: outputs(peer).get("short"), 30)
    expect("its state", found(peer, "tls")["short"], "critical")
    expect("no name", register(peer, "tls", {**check, "TLSServerName": "a/b"})[0], 400)
    put(peer, "/v1/agent/service/deregister/tls")
    server.shutdown()
    server.server_close()


def what_answers_badly_is_bounded(cluster):
    """A byte now and then, a circle, a way to another host: each ends, and says why."""
    peer = cluster.peers[0]
    # The first output stays for minutes, so only the check that is meant to time out has a short timeout.
    checks = [{"CheckID": i, "Interval": "1s", "Timeout": timeout, "HTTP": URL + "/" + i}
              for i, timeout in (("drip", "1s"), ("circle", "10s"), ("away", "10s"))]
    expect("registered", register(peer, "bad", *checks), (200, ""))
    said = {"drip": "timed out", "circle": "redirected more than", "away": "--check-other-hosts"}
    wait("all say why", lambda: all(text in outputs(peer).get(i, "") for i, text in said.items()), 15)
    put(peer, "/v1/agent/service/deregister/bad")
    for check, why in (({"HTTP": f"http://{NET}.99:1/"}, None), ({"HTTP": "http://192.0.2.1/"}, "--check-other-hosts"),
                       ({"TCP": "host.example:1"}, "--check-other-hosts"), ({"HTTP": "http://u@%s/" % ADDR}, "HTTP must be a URL"),
                       ({"HTTP": "file:///etc/passwd"}, "HTTP must be a URL"), ({"Args": ["true"]}, "--check-scripts"), ({}, None)):
        status, text = register(peer, "no", {**check, **({"Interval": "1s"} if check else {})})
        expect(json.dumps(check), (status, (why or "") in text), (400 if why else 200, True))
    expect("no interval", register(peer, "no", {"TCP": ADDR + ":1"})[0], 400)
    put(peer, "/v1/agent/service/deregister/no")


def health_follows_in_a_row(cluster):
    """SuccessBeforePassing and FailuresBeforeCritical; DeregisterCriticalServiceAfter; an alias follows."""
    peer = cluster.peers[0]
    Pages.states["/row"] = 500
    expect("registered", register(peer, "row", {"HTTP": URL + "/row", "Interval": "1s", "Status": "passing", "FailuresBeforeCritical": 3,
                                                "SuccessBeforePassing": 2, "DeregisterCriticalServiceAfter": "8s"}), (200, ""))
    expect("an alias", register(peer, "like", {"AliasService": "row"}), (200, ""))
    early = found(peer, "row")
    if sum(p == "/row" for p, _ in Pages.asked) < 3:  # counted afterwards, so it includes every failure that `early` reflects
        expect("the first failure is none yet", early, {"service:row": "passing"})
    wait("three are", lambda: found(peer, "row") == {"service:row": "critical"}, 15)
    expect("asked three times", sum(p == "/row" for p, _ in Pages.asked) >= 3, True)
    wait("so is its alias", lambda: found(peer, "like") == {"service:like": "critical"}, 5)
    Pages.states["/row"] = 200
    wait("passing", lambda: found(peer, "row") == {"service:row": "passing"}, 15)
    wait("the alias, too", lambda: found(peer, "like") == {"service:like": "passing"}, 5)
    Pages.states["/row"] = 500
    wait("it ends", lambda: "row" not in get(peer, "/v1/agent/services")[0], 30)
    wait("nothing to follow", lambda: found(peer, "like") == {"service:like": "critical"}, 5)
    put(peer, "/v1/agent/service/deregister/like")


def a_host_has_them_and_they_outlast_the_daemon(cluster):
    """agent/check/register without a service, and after a restart; programs only where they are allowed."""
    peer = cluster.peers[2]
    body = {"Name": "disk", "Args": ["sh", "-c", "exit 1"], "Interval": "1s"}
    expect("a script", put(peer, "/v1/agent/check/register", json.dumps(body)), (200, ""))
    wait("a warning", lambda: get(peer, "/v1/agent/checks")[0]["disk"]["Status"] == "warning", 10)
    expect("registered", register(peer, "stays", {"HTTP": URL + "/200", "Interval": "1s"}), (200, ""))
    wait("passing", lambda: found(peer, "stays") == {"service:stays": "passing"}, 10)
    Pages.states["/200"] = 503
    peer.signal(signal.SIGTERM)
    peer.wait_end(20)
    peer.start("--insecure")  # without --check-scripts
    wait("it is asked again", lambda: found(cluster.peers[0], "stays") == {"service:stays": "critical"}, 30)
    wait("no program is run", lambda: "--check-scripts" in outputs(peer)["disk"], 10)


def main():
    server = http.server.ThreadingHTTPServer((ADDR, HTTP), Pages)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    listen_grpc()
    with Cluster(3, net=NET, secure=False) as cluster:
        for i, peer in enumerate(cluster.peers):
            peer.start("--insecure", *(["--check-scripts"] if i == 2 else []))
        cluster.wait_alive(60)
        eventually("HTTP", cluster.peers, lambda p: len(get(p, "/api/v1/members")[0]), 3, 20)
        return story(*on(cluster, each_kind_is_run, a_check_by_tls_asks_for_the_name_that_is_given,
                         what_answers_badly_is_bounded, health_follows_in_a_row,
                         a_host_has_them_and_they_outlast_the_daemon))


if __name__ == "__main__":
    sys.exit(main())
