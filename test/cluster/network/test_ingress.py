#!/usr/bin/python3
"""The ingress on three hosts with keys, as browsers, gRPC clients and load balancers use it."""
import collections
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Failed, Skipped, expect, expect_in, finish, on, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402
from proxied import ProxiedCluster, request  # noqa: E402

HEALTH = "/.well-known/kith/health"
FORWARDED = ("x-forwarded-for", "x-forwarded-proto", "x-forwarded-host", "x-forwarded-port", "x-real-ip", "forwarded")

WEB = r"""
import http.server, json, sys, time
class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        if self.headers["Upgrade"] or self.path == "/events":
            self.wfile.write(b"HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                             b"Sec-WebSocket-Accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI=\r\n\r\n" if self.headers["Upgrade"] else
                             b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n"
                             b"9\r\ndata: 1\n\n\r\n")
            for data in iter(lambda: self.rfile.read1(100), b""):
                self.wfile.write(data)
            self.close_connection = True
            return
        size = len(self.rfile.read(int(self.headers["Content-Length"] or 0)))
        time.sleep(0.3 if self.path == "/slow" else 0)
        text = json.dumps({"path": self.path, "size": size, "headers": [[k.lower(), v] for k, v in self.headers.items()]}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nCache-Control: no-cache, must-revalidate\r\nCache-Control: max-age=0\r\n"
                         b"Content-Length: %d\r\n\r\n%s" % (len(text), text))
    do_POST = do_GET
    def log_message(self, *args):
        pass
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Web).serve_forever()
"""
GRPC = """
import concurrent.futures, grpc, sys
server = grpc.server(concurrent.futures.ThreadPoolExecutor(8))
server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("t.T", {
    "Who": grpc.unary_unary_rpc_method_handler(lambda _, call: sys.argv[1].encode()),
    "Fail": grpc.unary_unary_rpc_method_handler(lambda _, call: call.abort(grpc.StatusCode.NOT_FOUND, "no such thing")),
    "Echo": grpc.stream_stream_rpc_method_handler(lambda messages, call: messages)})])
server.add_insecure_port("%s:%s" % (sys.argv[1], sys.argv[2]))
server.start()
server.wait_for_termination()
"""
# Refuses a configuration with the marker. HAProxy executes argv[0] again for a reload.
WRAPPER = """#!/bin/bash
for word; do
    if [[ $word == *.cfg ]] && grep -q REFUSE-THIS "$word"; then echo "[ALERT] (1) : the marker is refused" >&2; exit 1; fi
done
exec -a "$0" "$0.real" "$@"
"""


def service(lab, name, more, program="web.py"):
    return ('service: %s\nrun: {exec: [/usr/bin/python3, %s, "${addr}", "${port.http}"]}\nports: {http: auto}\n'
            "check: {tcp: http, every: 200ms, timeout: 10s}\n%s\n" % (name, os.path.join(lab.folder, program), more))


def status(lab, peer, name="shop.example", path="/", port=80):
    """0: no connection."""
    with lab.inside(peer), contextlib.suppress(Failed):
        return request("%s:%d" % (peer.addr, port), path, [("Host", name)])[0]
    return 0


def await_statuses(lab, wanted, **where):
    wait("the statuses %s of %s" % (wanted, where), lambda: [status(lab, p, **where) for p in lab.peers] == wanted, 90)


def seen(lab, *headers, path="/", host="shop.example", body=None):
    """What the application sees of a request from host 3 to host 1."""
    with lab.inside(lab.peers[2]):
        code, _, text = request(lab.peers[0].addr, path, [("Host", host), *headers], body)
    expect("the status", code, 200)
    return json.loads(text)


def forwarded(lab, *headers, **options):
    got = [(k, v) for k, v in seen(lab, *headers, **options)["headers"] if "forwarded" in k or "real" in k]
    expect("each header once", sorted(k for k, _ in got), sorted(FORWARDED))
    return [dict(got)[name] for name in FORWARDED]


def a_name_is_enough(lab):
    """Without a name nothing listens and no HAProxy runs. With `ingress: NAME` every host serves it on port 80."""
    lab.apply("service: quiet\ncount: 0\nrun: {exec: [/bin/true]}\nports: {p: auto}\nmesh: http\n")
    lab.peers[0].kith("ingress", "set", "--trusted-proxies", "none", "--ack", "all")
    await_statuses(lab, [0, 0, 0])
    expect("HAProxy's directories", [p.name for p in lab.peers if os.path.exists(os.path.join(p.data, "mesh"))], [])
    with lab.inside(lab.peers[1]):
        lab.other_program = socket.create_server(("", 80), reuse_port=True)
    lab.apply(service(lab, "shop", "ingress: shop.example\nplace: {require: {role: back}}"))
    wait("the hosts with a free port", lambda: [status(lab, p) for p in lab.peers[::2]] == [200, 200], 90)


def a_port_in_use_is_reported(lab):
    """`kith why` names the port on every host, the mesh of that host works, and the port is opened when it is free."""
    peer = lab.peers[1]
    with lab.other_program:
        wait("the reason", lambda: "host h2 cannot listen on 0.0.0.0:80: another program" in lab.peers[0].kith("why", "shop"), 60)
        expect("in the status", "host h2 cannot listen" in lab.peers[0].kith("status", check=False).stdout, True)
        with lab.inside(peer):
            wait("its mesh", lambda: request(peer.ask("service", "shop")["mesh"]["address"])[0] == 200, 60)
    wait("no problem", lambda: not lab.peers[0].ask("ingress")["problems"], 150)  # the port is left alone for up to a minute
    await_statuses(lab, [200] * 3)


def names_paths_and_sizes(lab):
    """Case, port and a last dot do not matter in a name. Paths, large headers and large bodies arrive unchanged."""
    names = ("SHOP.example:80", "shop.example.", "shop.example.:80", "shop.example..", 'shop.example:";for=x')
    expect("statuses", [status(lab, lab.peers[0], name) in (400, 404) for name in names], [False, False, False, True, True])
    path = "/a%20b/%25/$x/{y}/'\"\\?q=%23"
    expect("the path", seen(lab, path=path)["path"], path)
    expect("a large cookie", dict(seen(lab, ("Cookie", "c" * 50000))["headers"])["cookie"], "c" * 50000)
    expect("a large body", seen(lab, body=bytes(30 << 20))["size"], 30 << 20)


def forwarding_headers(lab):
    """A client's claims are dropped. Those of a trusted proxy count, up to the first address that is not trusted."""
    client = lab.peers[2].addr
    claims = [("X-Forwarded-For", "198.51.100.1, 2001:db8::9"), ("X-Forwarded-For", "192.0.2.5"), ("X-Forwarded-Proto", "https"),
              ("X-Forwarded-Host", "www.example"), ("X-Real-IP", "198.51.100.2"), ("Forwarded", "for=198.51.100.3"), ("X_Real_IP", "x")]
    direct = [client, "http", "shop.example:81", "81", client, 'for=%s;host="shop.example:81";proto=http' % client]
    expect("from a client", forwarded(lab, *claims, ("X-Forwarded-User", "root"), host="shop.example:81"), direct)
    lab.peers[1].kith("ingress", "set", "--trusted-proxies", "192.0.2.0/24," + client)
    wait("the setting", lambda: forwarded(lab, *claims)[1] == "https", 60)
    expect("from a proxy", forwarded(lab, *claims), ["2001:db8::9, 192.0.2.5, " + client, "https", "www.example", "443", "2001:db8::9",
                                                     'for="[2001:db8::9]";host="www.example";proto=https'])
    expect("from a proxy without claims", forwarded(lab, host="shop.example:81"), direct)
    expect("behind a value that is no address", forwarded(lab, ("X-Forwarded-For", "192.0.2.6, unknown"))[0], client)
    lab.peers[1].kith("ingress", "set", "--trusted-proxies", "192.0.2.0/24")
    wait("no longer trusted", lambda: forwarded(lab, *claims, host="shop.example:81") == direct, 60)


def receive_until(connection, end):
    data = b""
    while not data.endswith(end):
        more = connection.recv(1)
        expect("more after %r" % data, bool(more), True)
        data += more
    return data


def websockets_and_slow_pages(lab):
    """An event arrives at once. With idle WebSockets and a rush on a slow page no request is refused."""
    peer = lab.peers[0]
    with lab.inside(peer), contextlib.ExitStack() as stack:
        events, *sockets = [stack.enter_context(socket.create_connection((peer.addr, 80), 60)) for _ in range(41)]
        events.sendall(b"GET /events HTTP/1.1\r\nHost: shop.example\r\n\r\n")
        receive_until(events, b"data: 1\n\n")
        for one in sockets:
            one.sendall(b"GET / HTTP/1.1\r\nHost: shop.example\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                        b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
            expect_in("the upgrade", b" 101 ", receive_until(one, b"\r\n\r\n"))
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            codes = list(pool.map(lambda path: status(lab, peer, path=path), ["/"] * 100 + ["/slow"] * 200 + ["/"] * 50))
        expect("statuses", set(codes), {200})
        sockets[0].sendall(b"still there")
        receive_until(sockets[0], b"still there")


def load_shedding_is_shown_and_ends(lab):
    """With `shed_load`, `kith why` and the events show the limit, and it is removed after the rush."""
    peer = lab.peers[0]
    lab.apply(service(lab, "shedding", "ingress: shedding.example\nshed_load: true"))
    wait("the service", lambda: status(lab, peer, "shedding.example") == 200, 90)

    def rush():
        for _ in range(40):
            status(lab, peer, "shedding.example")
        for _ in range(400):
            pool.submit(status, lab, peer, "shedding.example", "/slow")
        return wait("the limit", lambda: "it is overloaded" in peer.kith("why", "shedding"), 20)

    with concurrent.futures.ThreadPoolExecutor(32) as pool:
        wait("a rush that counts as overload", rush, 120)
        pool.shutdown(cancel_futures=True)
    expect_in("the event", "sheds-load", peer.kith("events"))
    wait("no limit", lambda: "it is overloaded" not in peer.kith("why", "shedding"), 60)
    expect("afterwards", status(lab, peer, "shedding.example"), 200)
    peer.kith("rm", "shedding")


def uploads_by_http2(lab):
    """A host with a certificate listens on 443 and grants an upload a large window."""
    peer = lab.peers[0]
    with lab.inside(peer):
        done = subprocess.run(["curl", "-sk", "--noproxy", "*", "--http2", "-m", "60", "-w", "\n%{http_version}", "-H",
                               "Host: shop.example",
                               "--data-binary", "@-", "https://" + peer.addr], input=bytes(5 << 20), capture_output=True, check=True)
        text, version = done.stdout.rsplit(b"\n", 1)
        expect("the upload", (version, json.loads(text)["size"], dict(json.loads(text)["headers"])["x-forwarded-port"]),
               (b"2", 5 << 20, "443"))
        with socket.create_connection((peer.addr, 80), 60) as one, one.makefile("rb") as file:
            one.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
            data = file.read(int.from_bytes(file.read(9)[:3], "big"))
    settings = {data[at + 1]: int.from_bytes(data[at + 2:at + 6], "big") for at in range(0, len(data), 6)}
    expect("a window of 256 KiB or more in %s" % settings, settings.get(4, 65535) >= 256 << 10, True)


def call_grpc(grpc, channel, hosts):
    who = channel.unary_unary("/t.T/Who")

    def spread():
        with contextlib.suppress(grpc.RpcError):
            return collections.Counter(who(b"", timeout=30).decode() for _ in range(30))
        return {}

    wait("calls on one connection reach all hosts", lambda: set(spread()) == hosts, 90)
    messages = [b"a", bytes(1 << 20), b"z"]
    expect("a stream", list(channel.stream_stream("/t.T/Echo")(iter(messages), timeout=60)) == messages, True)
    error = channel.unary_unary("/t.T/Fail").future(b"", timeout=60).exception()
    expect("the error", (error.code(), error.details()), (grpc.StatusCode.NOT_FOUND, "no such thing"))


def grpc_is_balanced_by_request(lab):
    """Unary and streaming calls pass the mesh and the ingress, also to other hosts."""
    try:
        import grpc
    except ImportError as e:
        raise Skipped("no python3-grpcio") from e
    peer = lab.peers[0]
    lab.apply(service(lab, "calls", "count: every\nmesh: grpc\ningress: calls.example", "calls.py"))
    options = [("grpc.default_authority", "calls.example"), ("grpc.enable_http_proxy", 0)]
    with open(os.path.join(lab.folder, "cert"), "rb") as file:
        trust = grpc.ssl_channel_credentials(file.read())
    with lab.inside(peer):
        for channel in (grpc.insecure_channel(peer.ask("service", "calls")["mesh"]["address"], options),
                        grpc.insecure_channel(peer.addr + ":80", options),
                        grpc.secure_channel(peer.addr + ":443", trust, [*options, ("grpc.ssl_target_name_override", "calls.example")])):
            with channel:
                call_grpc(grpc, channel, {p.addr for p in lab.peers})
    with open(os.path.join(peer.data, "mesh", "haproxy.cfg"), encoding="utf-8") as file:
        expect_in("TLS between hosts", ":5481 ssl ", file.read())
    peer.kith("rm", "calls")


def stale_keeps_cache_control(lab):
    """A service with a long name and `stale` is served, with its Cache-Control headers unchanged."""
    lab.apply(service(lab, "x" * 63, "ingress: stale.example\nfallback: {stale: 1h}"))
    await_statuses(lab, [200] * 3, name="stale.example")
    with lab.inside(lab.peers[0]):
        headers = request(lab.peers[0].addr, "/", [("Host", "stale.example")])[1]
    expect("Cache-Control", headers.get_all("Cache-Control"), ["no-cache, must-revalidate", "max-age=0"])
    lab.peers[0].kith("rm", "x" * 63)


def a_refused_service_is_left_out_alone(lab):
    """If HAProxy refuses one service, the others and their changes go on, and `kith why` has HAProxy's message."""
    def answering(name, text):
        return service(lab, name, "count: 0\ningress: %s.example\nfallback: {status: 202, text: %s}" % (name, text))

    lab.apply(answering("bad", "REFUSE-THIS") + "---\n" + answering("good", "hello"))
    await_statuses(lab, [202] * 3, name="good.example")
    wait("the reason", lambda: "HAProxy refuses its configuration: the marker is refused" in lab.peers[0].kith("why", "bad"), 60)
    lab.apply(answering("later", "hello"))
    await_statuses(lab, [202] * 3, name="later.example")
    expect("others", (status(lab, lab.peers[0]), "HAProxy" in lab.peers[0].kith("why", "good")), (200, False))
    expect("the refused one", status(lab, lab.peers[0], "bad.example"), 404)
    lab.apply(answering("bad", "repaired"))
    await_statuses(lab, [202] * 3, name="bad.example")


def hosts_and_ports_change_at_run_time(lab):
    """Hosts are selected by name or tag, and invalid settings are refused."""
    peer = lab.peers[0]
    for flag, value, reason in (("--hosts", "h9", "no host"), ("--hosts", "all,h1", "combined"), ("--http-port", "443", "different ports"),
                                ("--trusted-proxies", "10.0.0.0/33", "not an IP address"), ("--http-port", "70000", "1 to 65535")):
        expect_in("the refusal of " + value, reason, peer.kith("ingress", "set", flag, value, check=False).stderr)
    peer.kith("ingress", "set", "--hosts", "h1,role=back", "--http-port", "8080")
    expect("selected", sorted(peer.ask("ingress")["selected"]), ["h1", "h3"])
    await_statuses(lab, [200, 0, 200], port=8080)
    await_statuses(lab, [0, 0, 0])
    peer.kith("ingress", "set", "--hosts", "all", "--http-port", "80")
    await_statuses(lab, [200] * 3)


def the_health_url_follows_the_host(lab):
    """It fails while the host is drained or partitioned, once it leaves, and when its daemon is gone."""
    await_statuses(lab, [200] * 3, name="any", path=HEALTH)
    lab.peers[0].kith("drain", "h2")
    await_statuses(lab, [200, 503, 200], path=HEALTH)
    expect("a drained host still serves", status(lab, lab.peers[1]), 200)
    lab.peers[0].kith("undrain", "h2")
    await_statuses(lab, [200] * 3, path=HEALTH)
    lab.hosts.silence(2)
    await_statuses(lab, [200, 503, 200], path=HEALTH)
    lab.hosts.heal(2)
    await_statuses(lab, [200] * 3, path=HEALTH)
    lab.apply('service: slow\ncount: every\nrun: {exec: [/bin/sh, -c, "trap \'\' TERM; sleep 1000"]}\nstop: {grace: 10m}\nmin_up: 100ms\n')
    lab.wait_healthy(90, services=["slow"])
    lab.peers[1].signal(signal.SIGINT)
    await_statuses(lab, [200, 503, 200], path=HEALTH)
    lab.peers[0].kill()
    wait("the end of the validity", lambda: status(lab, lab.peers[0], path=HEALTH) == 503, 90)


def leaving_frees_the_ports(lab):
    """Even if HAProxy does not react to SIGTERM, as during a reload."""
    peer = lab.peers[2]

    def listeners():
        with lab.inside(peer):
            return re.findall(r"pid=(\d+)", subprocess.check_output(["ss", "-Hltnp", "sport = :80"], text=True))

    os.killpg(os.getpgid(int(wait("HAProxy", listeners, 30)[0])), signal.SIGSTOP)
    peer.signal(signal.SIGINT)
    wait("the daemon to leave", lambda: "leaving the cluster" in pathlib.Path(peer.log).read_text(), 30)
    peer.signal(signal.SIGINT)  # do not wait for the service `slow`
    peer.wait_end(90)
    expect("the processes that listen on port 80", listeners(), [])


def an_upgrade_opens_no_port():
    """A cluster of the release in $KITH_BUILD_0_2_0 with an ingress name listens only after `kith ingress set`."""
    if not os.environ.get("KITH_BUILD_0_2_0"):
        raise Skipped("$KITH_BUILD_0_2_0 is not set")
    hosts = Namespaces(1, "10.84.23")
    hosts.mark += "u"  # the other cluster still has its namespaces
    hosts.switch = hosts.mark + "-sw"
    with hosts, ProxiedCluster(hosts) as lab:
        peer, build, lab.build = lab.peers[0], lab.build, os.environ["KITH_BUILD_0_2_0"]
        lab.start().wait_alive(60)
        lab.apply(service(lab, "shop", "count: 0\nmesh: http\ningress: {host: shop.example}\nfallback: {status: 200}"))
        lab.build = build
        for _ in range(2):
            peer.signal(signal.SIGTERM)
            peer.wait_end(60)
            lab.start().wait_alive(60)
            expect("the hosts", (peer.ask("ingress")["hosts"], status(lab, peer)), (["none"], 0))
        peer.kith("ingress", "set", "--hosts", "all")
        await_statuses(lab, [200])


def prepare(lab):
    lab.write("web.py", WEB)
    lab.write("calls.py", GRPC)
    os.rename(lab.haproxy, lab.haproxy + ".real")
    os.chmod(lab.write("bin/haproxy", WRAPPER), 0o755)
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=calls.example -keyout key -out cert"
                   " -addext subjectAltName=DNS:calls.example && cat cert key > both.pem", shell=True, cwd=lab.folder, capture_output=True,
                   check=True)
    lab.peers[0].start("--ingress-cert", os.path.join(lab.folder, "both.pem"))
    lab.peers[1].start()
    lab.peers[2].start("--tag", "role=back")
    lab.wait_alive(90)


def main():
    with Namespaces(3, "10.84.22") as hosts, ProxiedCluster(hosts) as lab:
        prepare(lab)
        return story(*on(lab, a_name_is_enough, a_port_in_use_is_reported, names_paths_and_sizes, forwarding_headers,
                         websockets_and_slow_pages,
                         load_shedding_is_shown_and_ends,
                         uploads_by_http2, grpc_is_balanced_by_request, stale_keeps_cache_control, a_refused_service_is_left_out_alone,
                         hosts_and_ports_change_at_run_time, the_health_url_follows_the_host, leaving_frees_the_ports),
                     an_upgrade_opens_no_port)


if __name__ == "__main__":
    finish(main)
