#!/usr/bin/python3
"""Requests that the ingress sends straight to an instance fare like those that pass their service's frontend.

`direct` and `ruled` are the same Node application, and only `ruled` has a route rule. They run on the host whose ingress
is used, because HAProxy 2.6 cannot always retry to another one. The other services run on the second host."""
import collections
import concurrent.futures
import contextlib
import csv
import http.client
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402
from proxied import ProxiedCluster  # noqa: E402
from scrape import samples  # noqa: E402

TWINS = ("direct", "ruled")
KEEP_ALIVE_S = 5  # the default of Node, uvicorn and Apache

# /once-KIND/ID fails at its first request. /expired counts the connections that the server has closed for being idle.
WEB = r"""
const seen = new Set();
let expired = 0;
const server = require("http").createServer((request, response) => {
  const first = !seen.has(request.url);
  seen.add(request.url);
  if (request.url == "/hang") return;
  if (request.url.startsWith("/once-drop/") && first) return request.socket.destroy();
  response.statusCode = request.url.startsWith("/once-503/") && first ? 503 : 200;
  const respond = () => response.end(JSON.stringify({headers: request.headers, expired}));
  request.resume().on("end", () => setTimeout(respond, request.url == "/slow" ? 300 : 0));
});
server.on("timeout", socket => { expired++; socket.destroy(); });
server.listen(process.argv[3], process.argv[2]);
"""
ECHO = r"""
require("http2").createServer().on("stream", stream => {
  stream.respond({":status": 200});
  stream.on("error", () => {}).pipe(stream);
}).listen(process.argv[3], process.argv[2]);
"""
# Two streams on one connection. One waits for each echo, and the other sends without waiting.
STREAMS = r"""
const SIZE = Number(process.argv[3]), COUNT = 40;
const session = require("http2").connect(process.argv[2], {maxSessionMemory: 100});
const exchange = waits => new Promise(resolve => {
  const stream = session.request({":method": "POST", ":authority": "echo.example"});
  let received = 0, sent = 0;
  const send = () => ++sent < COUNT ? stream.write(Buffer.alloc(SIZE)) : stream.end(Buffer.alloc(SIZE));
  stream.on("data", data => { received += data.length; if (received == sent * SIZE && sent < COUNT) send(); });
  stream.on("close", () => resolve(received)).on("error", () => {}).setTimeout(30000, () => stream.destroy());
  do send(); while (!waits && sent < COUNT);
});
Promise.all([exchange(true), exchange(false)]).then(sizes => { console.log(JSON.stringify(sizes)); session.destroy(); });
"""


def write_service(lab, name, program="web.js", **keys):
    return lab.write("service.yaml", json.dumps({
        "service": name, "run": {"exec": [shutil.which("node"), os.path.join(lab.folder, program), "${addr}", "${port.http}"]},
        "ports": {"http": "auto"}, "place": {"require": {"role": "back"}}, "ingress": name + ".example", "rollback": "off",
        "stop": {"after": "1ms"}, "check": {"tcp": "http", "every": "500ms", "timeout": "30s"}, **keys}))


def apply(lab, *arguments, **keys):
    lab.peers[0].kith("apply", "--timeout", "120s", write_service(lab, *arguments, **keys), timeout=150)


class Client(contextlib.closing):
    """One connection to the ingress of the first host, which is opened again when it was closed."""

    def __init__(self, lab, service):
        super().__init__(http.client.HTTPConnection(lab.peers[0].addr, timeout=60))
        self.lab, self.service, self.body = lab, service, b""

    def __enter__(self):
        return self

    def send(self, path="/", method="GET", **headers):
        """The status, or `closed`."""
        with self.lab.inside(self.lab.peers[1]):
            try:
                self.thing.request(method, path, headers={"Host": self.service + ".example", **headers})
                response = self.thing.getresponse()
                self.body = response.read()
                return response.status
            except ConnectionError:
                self.thing.close()
                return "closed"


def send_once(lab, service, path="/", method="GET"):
    with Client(lab, service) as client:
        return client.send(path, method)


def count_frontend_requests(lab, service):
    """By HAProxy's own statistics."""
    newest = max(pathlib.Path(lab.peers[0].data, "mesh").rglob("admin-*.sock"), key=lambda path: path.stat().st_mtime_ns)
    with socket.socket(socket.AF_UNIX) as admin, admin.makefile() as file:
        admin.connect(str(newest))
        admin.sendall(b"show stat\n")
        return next(int(row["req_tot"]) for row in csv.DictReader(file) if row["# pxname"] == service + ":")


def count_second_hops(lab, service, path="/"):
    with Client(lab, service) as client:
        expect("the first response of " + service, client.send(path), 200)
        before = count_frontend_requests(lab, service)
        expect("the responses of " + service, [client.send(path) for _ in range(10)], [200] * 10)
    return count_frontend_requests(lab, service) - before


def read_counters(lab, service):
    with lab.inside(lab.peers[0]):
        now = samples(lab.peers[0])
    return collections.Counter({
        (name, dict(labels).get("class")): int(value) for (name, labels), value in now.items()
        if dict(labels).get("service") == service and name.startswith(("kith_ingress_", "kith_mesh_requests"))
        and name.endswith(("_total", "_count"))})


def a_route_without_rules_skips_the_frontend(lab):
    """Also beside a route with rules, but not beside one with a password, whose header it must remove."""
    expect("requests to the frontends", [count_second_hops(lab, name) for name in TWINS], [0, 10])
    plain = {"host": "mixed.example"}
    apply(lab, "mixed", ingress=[plain, {**plain, "path": "/admin", "allow_from": ["10.0.0.0/8"]}])
    wait("one hop beside an allowlist", lambda: [count_second_hops(lab, "mixed", path) for path in ("/", "/admin")] == [0, 10], 60)
    lab.peers[0].kith("secret", "set", "users", lab.write("users", "ann:$5$salt$Gcm6FsVtF/Qa77ZKD.iwsJlCVPY0XSMgLJL0Hnww/c1\n"))
    with Client(lab, "mixed") as client:
        expect("before the password", [client.send("/private"), client.send("/private")], [200, 200])
        apply(lab, "mixed", ingress=[plain, {**plain, "path": "/private", "basic_auth": {"secret": "users", "user_header": "Remote-User"}}])
        wait("the password", lambda: send_once(lab, "mixed", "/private") == 401, 60)
        expect("a connection to the replaced worker", client.send("/private") in (307, 401, "closed"), True)
    with Client(lab, "mixed") as client:
        for _ in range(2):
            expect("a forged user", (client.send(**{"Remote-User": "ann"}), "remote-user" in json.loads(client.body)["headers"]),
                   (200, False))
    lab.peers[0].kith("rm", "mixed")


def the_application_sees_the_same(lab):
    seen = []
    for name in TWINS:
        with Client(lab, name) as client:
            client.send()
            client.send(**{"X-Real-IP": "192.0.2.1", "Kith-Route": "forged"})
            headers = json.loads(client.body.replace(name.encode(), b"name"))["headers"]
        expect("the length of traceparent", len(headers.pop("traceparent")), 55)
        seen.append(headers)
    expect("the headers", seen[0], seen[1])


def provoke_failures(lab, service):
    """Each failure is the second request of its connection. Good requests in between keep the budget for retries."""
    statuses = []
    for method, path in (("GET", "/once-503/a"), ("POST", "/once-503/b"), ("GET", "/once-drop/c"), ("POST", "/hang")):
        with Client(lab, service) as client:
            expect("good requests", [client.send() for _ in range(20)], [200] * 20)
            statuses.append(client.send(path, method))
    return statuses + [send_once(lab, service, "/once-drop/d", "POST")]


def retries_timeouts_and_metrics_are_the_same(lab):
    """Only an idempotent request is retried. A new connection gets 502, and is never just closed."""
    for name in TWINS:
        before = wait("the first request", lambda: (now := read_counters(lab, name))["kith_ingress_requests_total", "2xx"] and now, 60)
        expect("the statuses of " + name, provoke_failures(lab, name), [200, 503, 200, 504, 502])
        wanted = {("kith_ingress_requests_total", "2xx"): 82, ("kith_ingress_requests_total", "5xx"): 3,
                  ("kith_ingress_errors_total", None): 3, ("kith_ingress_retries_total", None): 2,
                  ("kith_ingress_request_duration_seconds_count", None): 83}
        wait("the metrics of " + name, lambda: expect("their growth", dict(read_counters(lab, name) - before), wanted) is None, 60)


def another_host_knows_the_caller(lab):
    """It admits only the callers of `allow`, and the ingress."""
    apply(lab, "closed", allow=["direct"])
    wait("one hop", lambda: count_second_hops(lab, "closed") == 0, 60)
    lab.peers[0].kith("rm", "closed")


def without_instances_the_fallback_responds(lab):
    apply(lab, "backed", fallback={"status": 418})
    wait("one hop", lambda: count_second_hops(lab, "backed") == 0, 60)
    with Client(lab, "backed") as client:
        client.send()
        lab.peers[0].kith("scale", "backed", "0")
        wait("the fallback on an open connection", lambda: client.send() == 418, 60)
    lab.peers[0].kith("rm", "backed")


def the_proxy_closes_idle_connections_first(lab):
    """If the application closed one, a POST could arrive at that very moment. It would fail, and must not be retried."""
    def count_expired():
        with Client(lab, "fresh") as client:
            client.send()
            return json.loads(client.body)["expired"]

    apply(lab, "fresh", count=0)
    lab.peers[0].kith("scale", "fresh", "1")  # so HAProxy gets this server at run time
    wait("the instance", lambda: send_once(lab, "fresh") == 200, 60)
    for how in ("added", "loaded"):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            expect("a burst", set(pool.map(lambda _: send_once(lab, "fresh", "/slow", "POST"), range(4))), {200})
        time.sleep(KEEP_ALIVE_S + 2)  # nothing may happen in this time
        expect("connections to the %s server that have expired" % how, count_expired(), 0)
        apply(lab, "fresh", count=1, ingress=["fresh.example", how + ".example"])
        wait("the reload", lambda: send_once(lab, how) == 200, 60)


def count_echoed_bytes(lab, peer, address, size):
    with lab.inside(peer):
        done = subprocess.run(["node", "-", "http://" + address, str(size)], input=STREAMS, capture_output=True, text=True, timeout=300)
    return json.loads(done.stdout) if done.returncode == 0 else done.stderr


def two_way_streams_do_not_stall(lab):
    """With messages that are larger than HTTP/2's default window, through the mesh and the ingress of both hosts."""
    apply(lab, "echo", "echo.js", mesh="grpc", duplex=True)
    for peer in lab.peers:
        for address in (wait("its address", lambda: peer.ask("service", "echo")["mesh"]["address"], 60), peer.addr):
            wait("small messages", lambda: count_echoed_bytes(lab, peer, address, 1) == [40, 40], 60)
            expect("bytes that have returned through %s on %s" % (address, peer.name), count_echoed_bytes(lab, peer, address, 500_000),
                   [20_000_000] * 2)


def each_port_has_its_protocol(lab):
    """Whichever of the two is the port of the mesh."""
    lab.write("both.js", WEB + ECHO.replace("process.argv[3]", "process.env.ECHO_PORT"))
    routes = [{"host": "both.example", "port": "http", "protocol": "http"}, {"host": "echo.example", "port": "rpc", "protocol": "grpc"}]
    lab.peers[0].kith("rm", "echo")
    for mesh in ({"http": "http"}, {"grpc": "rpc"}):
        apply(lab, "both", "both.js", ports={"http": "auto", "rpc": "auto"}, env={"ECHO_PORT": "${port.rpc}", "MESH": str(mesh)},
              mesh=mesh, ingress=routes)
        wait("one hop to the port of the mesh", lambda: count_second_hops(lab, "both") == (0 if "http" in mesh else 10), 60)
        for peer in lab.peers:
            wait("streams through " + peer.name, lambda: count_echoed_bytes(lab, peer, peer.addr, 100) == [4000, 4000], 60)
    path = write_service(lab, "both", ingress=[{"host": name + ".example", "protocol": name} for name in ("http", "grpc")])
    expect_in("two protocols for one port", "another protocol", lab.peers[0].kith("apply", path, check=False).stderr)


def main():
    with Namespaces(2, "10.84.83") as hosts, ProxiedCluster(hosts) as lab:
        lab.write("web.js", WEB)
        lab.write("echo.js", ECHO)
        with lab.inside(lab.peers[0]):  # as systemd sets it. A new namespace queues only 10 of HAProxy's log lines
            pathlib.Path("/proc/sys/net/unix/max_dgram_qlen").write_text("512", encoding="ascii")
        lab.peers[0].start("--tag", "role=front")
        lab.peers[1].start("--tag", "role=back")
        lab.wait_alive(90)
        shared = {"answer_timeout": "3s", "place": {"require": {"role": "front"}}}
        apply(lab, "direct", **shared)
        apply(lab, "ruled", **shared, ingress={"host": "ruled.example", "response_headers": {"X-Ruled": "yes"}})
        for name in TWINS:
            wait(name, lambda: send_once(lab, name) == 200, 90)
        return story(*on(lab, retries_timeouts_and_metrics_are_the_same, a_route_without_rules_skips_the_frontend,
                         the_application_sees_the_same, another_host_knows_the_caller, without_instances_the_fallback_responds,
                         the_proxy_closes_idle_connections_first, two_way_streams_do_not_stall, each_port_has_its_protocol))


if __name__ == "__main__":
    finish(main)
