#!/usr/bin/python3
"""The mesh with real processes: applications that know nothing of Kith, behind HAProxy."""
import collections
import concurrent.futures
import contextlib
import functools
import http.client
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from fetch import fetched  # noqa: E402

ROUNDS = int(os.environ.get("KITH_ROUNDS", "5"))
CHANGES = ("kill", "scale", "service", "program", "daemon")
IDLE_S = float(os.environ.get("KITH_IDLE", "2"))
EJECTION_ERRORS = 5
SERVICES, ENDPOINTS = int(os.environ.get("KITH_SERVICES", "10")), 10

# Says who it is; answers 500, or late, while a file of that name is there.
WEB = """
import http.server, os, sys, time
ID, FOLDER = sys.argv[3], sys.argv[4]
class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        if os.path.exists(os.path.join(FOLDER, "slow-" + ID)):
            time.sleep(0.3)
        bad = self.path != "/health" and ("BAD" in os.environ or os.path.exists(os.path.join(FOLDER, "bad-" + ID)))
        text = ("%s %s" % (ID, self.headers.get("traceparent"))).encode()
        if "Show-Port" in self.headers:
            text = b"%d" % self.client_address[1]
        small = b"Content-Encoding: gzip\\r\\n" if self.headers.get("Accept-Encoding") == "gzip" else b""  # it says so
        head = b"HTTP/1.1 %s\\r\\n%sContent-Length: %d\\r\\n\\r\\n" % (b"500 Bad" if bad else b"200 OK", small, len(text))
        self.wfile.write(head + text)
    do_POST = do_GET
    def log_message(self, *args):
        pass
http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Web).serve_forever()
"""
# The server speaks first, as databases do.
GREETER = """
import socket, sys
listener = socket.create_server((sys.argv[1], int(sys.argv[2])))
while True:
    one, _ = listener.accept()
    one.sendall(b"hello")
    one.close()
"""
# Says "late" so many seconds after its client has said all, and else what it hears.
ECHO = """
import socket, sys, threading, time
listener = socket.create_server((sys.argv[1], int(sys.argv[2])))
def serve(one):
    for heard in iter(lambda: one.recv(100), b""):
        one.sendall(heard)
    time.sleep(float(sys.argv[3]))
    one.sendall(b"late")
    one.close()
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
"""

SHOP = """
service: web
count: 3
run: {exec: [/usr/bin/python3, %(web)s, "${addr}", "${port.http}", "${instance}", %(folder)s]}
ports: {http: auto}
check: {http: /health, every: 200ms, timeout: 10s, fail: 1}
restart: {backoff: [100ms]}
mesh: http
---
service: greeter
run: {exec: [/usr/bin/python3, %(greeter)s, "${addr}", "${port.tcp}"]}
ports: {tcp: auto}
mesh: tcp
---
service: shop
run: {exec: [/bin/sh, -c, "curl -s -o /dev/null -w '%%{http_code}\\n' http://$WEB/; exec sleep 100000"]}
wants: [web, greeter]
env: {WEB: "${mesh.web}", GREETER: "${mesh.greeter}"}
"""


def started(pid):
    """In ticks since the system began; 0: it has ended."""
    try:
        with open("/proc/%d/stat" % pid, encoding="utf-8", errors="replace") as file:
            return int(file.read().rsplit(")", 1)[1].split()[19])
    except OSError:
        return 0


class Lab(Cluster):
    """One host; its HAProxy is a copy, so that another one can take its place."""

    def __init__(self):
        super().__init__(1)
        self.bin = os.path.join(self.folder, "bin")
        os.mkdir(self.bin)
        self.install()
        os.environ["PATH"] = self.bin + ":" + os.environ["PATH"]

    def install(self):
        path = os.path.join(self.bin, "haproxy")
        shutil.copy(fetched(["haproxy"], "usr/sbin/haproxy"), path + ".new")
        os.rename(path + ".new", path)

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def apply(self, text):
        self.peers[0].kith("apply", self.write("services.yaml", text))

    def mesh(self, service):
        """What the mesh says of a service."""
        return self.peers[0].ask("service", service)["mesh"]

    def at(self, service):
        host, port = self.mesh(service)["address"].split(":")
        return host, int(port)

    def mark(self, name, on):
        path = os.path.join(self.folder, name)
        if on:
            open(path, "w", encoding="utf-8").close()
        elif os.path.exists(path):
            os.unlink(path)

    def has_unread_requests(self):
        """Whether lines of HAProxy's request log are queued in the daemon's socket."""
        sockets = subprocess.run(["ss", "-Hax"], capture_output=True, text=True, check=True).stdout
        [queued] = [row[2] for row in map(str.split, sockets.splitlines()) if self.peers[0].data + "/mesh/log" in row]
        return int(queued) > 0

    def haproxies(self):
        """Pids of this host's HAProxy: the master, then its workers; in the order of their start, since numbers begin anew."""
        found = []
        for pid in sorted((int(p) for p in os.listdir("/proc") if p.isdigit()), key=started):
            try:
                with open("/proc/%d/cmdline" % pid, "rb") as file:
                    if os.path.join(self.bin, "haproxy").encode() in file.read().split(b"\0")[0]:
                        found.append(pid)
            except OSError:
                pass
        return found


def get(at, method="GET", headers=None, body=None, seconds=10):
    """Status and words of the answer, on a connection of its own."""
    connection = http.client.HTTPConnection(*at, timeout=seconds)
    try:
        connection.request(method, "/", body, headers or {})
        answer = connection.getresponse()
        return answer.status, answer.read().decode().split()
    except OSError as e:
        raise Failed("%s:%d: %s" % (*at, e)) from e
    finally:
        connection.close()


def who(at, times=30):
    """How many answers each instance gave; Failed when one was none."""
    found = collections.Counter()
    for _ in range(times):
        status, words = get(at)
        expect("status", status, 200)
        found[words[0]] += 1
    return found


class Load:
    """Requests one after another on a few kept connections, until the end of the block. No answer but 200 is right."""

    def __init__(self, at, clients=4):
        self.at, self.count, self.wrong, self.over = at, 0, [], False
        self.threads = [threading.Thread(target=self.run) for _ in range(clients)]

    def run(self):
        connection = http.client.HTTPConnection(*self.at, timeout=10)
        while not self.over:
            try:
                connection.request("GET", "/")
                answer = connection.getresponse()
                answer.read()
                if answer.status != 200:
                    self.wrong.append(answer.status)
                self.count += 1
            except (OSError, http.client.HTTPException) as e:
                self.wrong.append(repr(e))
                connection.close()
            time.sleep(0.002)
        connection.close()

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.over = True
        for thread in self.threads:
            thread.join()

    def expect_no_error(self):
        if self.wrong or self.count < 20:
            raise Failed("%d of %d requests went wrong: %s" % (len(self.wrong), self.count, self.wrong[:5]))


def nothing_runs_for_nobody(lab):
    """Where no service has `mesh:` no HAProxy runs, and nothing is written for it"""
    lab.write("web.py", WEB)
    lab.start()
    lab.wait_alive(60)
    lab.apply(web(lab, "first", "").replace("mesh: http\n", ""))
    lab.wait_healthy(60)
    expect("HAProxies, and their folder", (lab.haproxies(), os.path.exists(os.path.join(lab.peers[0].data, "mesh"))), ([], False))


def what_is_missing_is_said(lab):
    """Without HAProxy, and while an application has its port on all addresses, services run, and say why nobody reaches them"""
    os.unlink(os.path.join(lab.bin, "haproxy"))
    with socket.create_server(("0.0.0.0", 5480)):
        lab.apply(web(lab, "first", ""))
        lab.wait_healthy(60)
        if not shutil.which("haproxy", path="/usr/sbin"):
            wait("kith why says so", lambda: "HAProxy is not installed on this host" in lab.peers[0].kith("why", "first"), 20)
        lab.install()
        wait("kith why says so", lambda: ":5480" in lab.peers[0].kith("why", "first"), 40)
    wait("it answers", lambda: get(answers(lab, "first"))[0] == 200, 40)


def steered_during_a_slow_reload(lab):
    """While HAProxy's master is busy with a reload, instances that stop are still taken out of its worker in time"""
    at, master, peer = lab.at("web"), lab.haproxies()[0], lab.peers[0]
    peer.kith("scale", "web", "6")
    wait("all six answer", lambda: len(who(at)) == 6, 30)
    os.kill(master, signal.SIGSTOP)
    try:
        with Load(at) as load:
            lab.apply(web(lab, "reloading", ""))
            peer.kith("scale", "web", "1")
            wait("five end", lambda: len(peer.ask("instances", "web")) == 1, 30)
            who(at)
    finally:
        os.kill(master, signal.SIGCONT)
    load.expect_no_error()
    wait("the reload ends", lambda: get(answers(lab, "reloading"))[0] == 200, 15)


def instances_outlast_a_slow_reload(lab):
    """A worker that starts with outdated endpoints still reaches them"""
    at, master, peer = lab.at("web"), lab.haproxies()[0], lab.peers[0]
    config = pathlib.Path(peer.data, "mesh", "haproxy.cfg")
    peer.kith("scale", "web", "6")
    wait("all six answer", lambda: len(who(at)) == 6, 30)
    with Load(at) as load:
        os.kill(master, signal.SIGSTOP)
        try:
            lab.apply(web(lab, "outdated", ""))
            wait("its configuration", lambda: "frontend outdated:" in config.read_text(), 60)
            peer.kith("scale", "web", "1")
            time.sleep(3)  # beyond `stop.after`
            running = len(peer.ask("instances", "web"))
        finally:
            os.kill(master, signal.SIGCONT)
        wait("the reload ends", lambda: get(answers(lab, "outdated"))[0] == 200, 60)
        wait("five end", lambda: len(peer.ask("instances", "web")) == 1, 30)
    load.expect_no_error()
    expect("instances during the reload", running, 6)


def inherited_weights_cost_no_request(lab):
    """The previous daemon left a weight of 0 on the instances that remain, and the others leave during the first reload"""
    at, master, peer = lab.at("web"), lab.haproxies()[0], lab.peers[0]
    config = pathlib.Path(peer.data, "mesh", "haproxy.cfg")
    peer.kith("scale", "web", "3")
    wait("three answer", lambda: len(who(at)) == 3, 30)
    kept = [i["id"] for i in peer.ask("instances", "web") if str(i["slot"]) != "2"]
    peer.kill()
    before = config.read_text()
    with socket.socket(socket.AF_UNIX) as admin:
        admin.connect(str(max(config.parent.glob("data/haproxy/0/admin*"), key=os.path.getmtime)))
        admin.sendall(";".join("set server web/%s weight 0" % name for name in kept).encode() + b"\n")
        expect("HAProxy's response", admin.makefile().read().strip(), "")
    with Load(at) as load:
        os.kill(master, signal.SIGSTOP)
        try:
            peer.start()
            wait("the reload begins", lambda: config.read_text() != before, 60)
            peer.kith("scale", "web", "2")
            wait("the others answer", lambda: set(kept) & set(who(at)), 15)
        finally:
            os.kill(master, signal.SIGCONT)
        wait("one ends", lambda: len(peer.ask("instances", "web")) == 2, 30)
    load.expect_no_error()


def steered_before_the_first_reload(lab):
    """A daemon is killed during a reload. The next one delays its own reload for an unknown service, but takes instances out"""
    at, master, peer = lab.at("web"), lab.haproxies()[0], lab.peers[0]
    config = pathlib.Path(peer.data, "mesh", "haproxy.cfg")
    peer.kith("scale", "web", "6")
    wait("all six answer", lambda: len(who(at)) == 6, 30)
    lab.apply(web(lab, "settled", ""))
    wait("no reload is under way", lambda: get(answers(lab, "settled"))[0] == 200, 60)
    os.kill(master, signal.SIGSTOP)
    try:
        lab.apply(web(lab, "interrupted", ""))
        wait("its configuration", lambda: "frontend interrupted:" in config.read_text(), 60)
        peer.kill()
        config.write_text(config.read_text() + "frontend removed:\n")
        peer.start()
        lab.wait_alive(60)
        lab.wait_healthy(60)
        os.kill(master, signal.SIGUSR2)  # in case the daemon was killed before it had asked for the reload
    finally:
        os.kill(master, signal.SIGCONT)
    wait("the reload ends", lambda: answers(lab, "interrupted"), 60)
    with Load(at) as load:
        peer.kith("scale", "web", "1")
        wait("five end", lambda: len(peer.ask("instances", "web")) == 1, 30)
        who(at)
    load.expect_no_error()
    peer.kith("scale", "web", "3")
    wait("three answer", lambda: len(who(at)) == 3, 30)


def finds_it_without_its_sockets(lab):
    """Somebody removes the sockets by which HAProxy is steered: it is steered again, and meanwhile nobody notices"""
    folder, peer = os.path.join(lab.peers[0].data, "mesh", "data", "haproxy", "0"), lab.peers[0]
    with Load(lab.at("web")) as load:
        for name in os.listdir(folder):
            if name.startswith("admin"):
                os.unlink(os.path.join(folder, name))
        peer.kith("scale", "web", "6")
        wait("all six answer", lambda: len(who(lab.at("web"))) == 6, 60)
        peer.kith("scale", "web", "3")
        lab.wait_healthy(60)
        os.unlink(os.path.join(folder, "master.sock"))
        lab.apply(web(lab, "found", ""))
        wait("a new service", lambda: get(answers(lab, "found"))[0] == 200, 60)
    print("    %d requests, wrong: %s" % (load.count, load.wrong[:5]))
    load.expect_no_error()


def reached_at_its_own_address(lab):
    """An application reaches all instances at one address, which its environment and DNS name"""
    lab.apply(SHOP % {"web": lab.write("web.py", WEB), "greeter": lab.write("greeter.py", GREETER), "folder": lab.folder})
    lab.wait_healthy(60)
    at = wait("the mesh answers", functools.partial(answers, lab, "web"), 30)
    wait("all three answer", lambda: len(who(at)) == 3, 10)
    shop = lab.peers[0].ask("instances", "shop")[0]
    with open("/proc/%d/environ" % shop["pid"], encoding="utf-8") as file:
        expect("${mesh.web}", [v for v in file.read().split("\0") if v.startswith("WEB=")], ["WEB=%s:%d" % at])
    said = wait("its first request", lambda: lab.peers[0].kith("logs", "shop"), 20)
    expect_not_in("its first request is refused", "000", said)


def answers(lab, service):
    """Where, once somebody listens there."""
    at = lab.at(service)
    try:
        with socket.create_connection(at, 5):
            return at
    except OSError as e:
        raise Failed("%s:%d: %s" % (*at, e)) from e


def who_speaks_first(lab):
    """A server that speaks first is heard at once"""
    with socket.create_connection(lab.at("greeter"), 5) as one:
        expect("greeting", one.recv(5), b"hello")


def requests_have_ids(lab):
    """A request has a W3C trace id: its own, or a new one"""
    at = lab.at("web")
    own = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
    expect("traceparent", get(at, headers={"traceparent": own})[1][1], own)
    made = get(at)[1][1].split("-")
    expect("its parts", [len(part) for part in made], [2, 32, 16, 2])


def quiet_connections_begin(lab):
    """Connections are made on which nothing will be said, and such as are closed on one side"""
    lab.apply("service: echo\nrun: {exec: [/usr/bin/python3, %s, \"${addr}\", \"${port.a}\", \"%g\"]}\nports: {a: auto}\nmesh: tcp\n"
              % (lab.write("echo.py", ECHO), IDLE_S))
    at = wait("it is reached", functools.partial(echoes, lab), 30)
    lab.quiet = socket.create_connection(at, 5), socket.create_connection(at, 5)
    half = lab.quiet[1]
    half.sendall(b"all")
    half.shutdown(socket.SHUT_WR)
    expect("heard", half.recv(3, socket.MSG_WAITALL), b"all")


def quiet_connections_last(lab):
    """They live on, whatever became of HAProxy, kithd and other services meanwhile"""
    idle, half = lab.quiet
    half.settimeout(IDLE_S + 20)
    expect("said to one that is half closed", half.recv(4, socket.MSG_WAITALL), b"late")
    idle.sendall(b"still")
    expect("after a long silence", idle.recv(5, socket.MSG_WAITALL), b"still")
    idle.close()
    half.close()


def echoes(lab):
    """Where, once it does."""
    at = answers(lab, "echo")
    with contextlib.suppress(ConnectionError), socket.create_connection(at, 5) as one:  # without an endpoint, HAProxy may reset it
        one.sendall(b"x")
        return at if one.recv(1) == b"x" else None
    return None


def one_ends_under_load(lab):
    """Instances end under load, and nobody notices"""
    with Load(lab.at("web")) as load:
        for i in lab.peers[0].ask("instances", "web"):
            before = load.count
            os.kill(i["pid"], signal.SIGKILL)
            wait("it runs again", lambda old=i["pid"]: len({n["pid"] for n in lab.peers[0].ask("instances", "web")
                                                           if n["state"] == "running"} - {old}) == 3, 30)
            wait("requests go on", lambda count=before: load.count > count + 50, 20)
    load.expect_no_error()


def who_fails_is_left_out(lab):
    """An instance that answers 500 gets nothing more for a while, as `kith service` says"""
    at = lab.at("web")
    wait("nobody is out", lambda: not any(e["out_ms"] for e in lab.mesh("web")["endpoints"]), 60)
    bad = next(iter(who(at)))
    lab.mark("bad-" + bad, True)
    statuses = collections.Counter()

    def has_failed_enough():
        """Ejection is asynchronous, and a full log socket drops lines. So the client never gets far ahead of the daemon."""
        wait("the daemon to read the request log", lambda: not lab.has_unread_requests(), 20)
        statuses[get(at, "POST")[0]] += 1
        return statuses[500] == EJECTION_ERRORS

    def ejected():
        return [e["instance"] for e in lab.mesh("web")["endpoints"] if e["out_ms"] and not e["weight"]]

    try:
        wait("enough errors for an ejection", has_failed_enough, 60, 0.001)
        expect("other statuses", set(statuses) - {200, 500}, set())
        expect("who is out", wait("it is said to be out", ejected, 20), [bad])
        expect("answers while it is out", {get(at, "POST")[0] for _ in range(20)}, {200})
    finally:
        lab.mark("bad-" + bad, False)
    wait("it is back", lambda: who(at)[bad] > 0, 30)


def who_cannot_be_reached_is_left_out(lab):
    """An endpoint at which nobody listens costs no answer, and gets nothing more after some attempts"""
    at, peer = lab.at("web"), lab.peers[0]
    peer.kith("register", "web", lab.net + ".9:9", "--id", "nobody")
    try:
        def is_out():
            expect("answers", {get(at)[0] for _ in range(10)}, {200})
            return any(e["port"] == 9 and e["out_ms"] and not e["weight"] for e in lab.mesh("web")["endpoints"])

        wait("it is left out", is_out, 20)
    finally:
        peer.kith("deregister", "nobody")


def outlives_the_daemon(lab):
    """kithd is killed and started again, and the same HAProxy goes on, steered from the first moment"""
    at, master, peer = lab.at("web"), lab.haproxies()[0], lab.peers[0]
    peer.kith("scale", "web", "6")
    wait("all six answer", lambda: len(who(at)) == 6, 30)
    with Load(at) as load:
        peer.kill()
        who(at)
        peer.start()
        lab.wait_alive(60)
        peer.kith("scale", "web", "2")
        wait("four end", lambda: len(peer.ask("instances", "web")) == 2, 30)
        before = load.count
        wait("requests go on", lambda: load.count > before + 500, 20)
        peer.kith("scale", "web", "3")
        lab.wait_healthy(60)
        wait("the mesh is told again", lambda: lab.mesh("web").get("endpoints"), 30)
        who(at)
    load.expect_no_error()
    expect("HAProxy", lab.haproxies()[0], master)


def starts_again_at_once(lab):
    """HAProxy is killed, as the kernel does when memory is short, and is restarted. `scripts/bench mesh` limits the time"""
    at = lab.at("web")
    killed = lab.haproxies()[-1]
    os.kill(killed, signal.SIGKILL)
    wait("another one runs", lambda: killed not in lab.haproxies() and get(at)[0] == 200, 20)


def new_services_and_programs(lab):
    """A new service, and another HAProxy, cost no connection"""
    at, before = lab.at("web"), lab.haproxies()
    with Load(at) as load:
        lab.apply(web(lab, "late", ""))
        wait("it answers", lambda: get(answers(lab, "late"))[0] == 200, 30)
        workers = set(lab.haproxies()[1:])
        lab.install()
        wait("another worker", lambda: len(now := lab.haproxies()) == 2 and workers.isdisjoint(now), 40)
        who(at)
    load.expect_no_error()
    expect("the master", lab.haproxies()[0], before[0])


def web(lab, name, more):
    """A service file of another one that answers as `web` does."""
    return ("---\nservice: %s\nrun: {exec: [/usr/bin/python3, %s, \"${addr}\", \"${port.a}\", \"${instance}\", %s]}\n"
            "ports: {a: auto}\nmesh: http\n%s\n" % (name, os.path.join(lab.folder, "web.py"), lab.folder, more))


def kept_connections_find_who_came_later(lab):
    """A client that was silent while HAProxy read its file, and its only endpoint was replaced, is answered all the same"""
    peer, real = lab.peers[0], lab.peers[0].ask("endpoints", "web")[0]
    lab.apply("service: kept\ncount: 0\nrun: {exec: [/bin/true]}\nports: {http: auto}\nmesh: http\n")
    at = wait("it has an address", functools.partial(answers, lab, "kept"), 30)
    former = subprocess.Popen([sys.executable, os.path.join(lab.folder, "web.py"), lab.net + ".1", "9007", "former", lab.folder],
                              stderr=subprocess.DEVNULL)
    try:
        peer.kith("register", "kept", lab.net + ".1:9007", "--id", "former")
        wait("it answers", lambda: get(at)[1][0] == "former", 30)
        with contextlib.closing(http.client.HTTPConnection(*at, timeout=10)) as connection:
            connection.request("GET", "/")
            expect("the first one", connection.getresponse().read()[:6], b"former")
            lab.apply(web(lab, "later", ""))
            wait("HAProxy has read its file", functools.partial(answers, lab, "later"), 30)
            peer.kith("register", "kept", "%(addr)s:%(port)d" % real, "--id", "present")
            peer.kith("deregister", "former")
            former.kill()
            wait("the other one answers", lambda: get(at)[1][0] == real["instance"], 30)
            connection.request("GET", "/")
            expect("its answer", connection.getresponse().status, 200)
    finally:
        former.kill()
        former.wait()


def connections_are_reused(lab):
    """HAProxy reuses its connections to an endpoint that it got without a reload"""
    peer, real = lab.peers[0], lab.peers[0].ask("endpoints", "web")[0]
    lab.apply("service: pooled\ncount: 0\nrun: {exec: [/bin/true]}\nports: {http: auto}\nmesh: http\n")
    at = wait("it has an address", functools.partial(answers, lab, "pooled"), 30)
    peer.kith("register", "pooled", "%(addr)s:%(port)d" % real, "--id", "pooled")
    wait("it responds", lambda: get(at)[0] == 200, 30)
    with contextlib.closing(http.client.HTTPConnection(*at, timeout=10)) as connection:
        ports = set()
        for _ in range(50):
            connection.request("GET", "/", headers={"Show-Port": "1"})
            ports.add(int(connection.getresponse().read()))
    peer.kith("deregister", "pooled")
    if len(ports) > 10:
        raise Failed("50 requests took %d connections" % len(ports))


def the_first_call_waits(lab):
    """A service without an instance starts when it is called, and the calls are answered by it; one that does not start says so"""
    # Without a check, calls are released when the process starts, and HAProxy's retries last only 2 s.
    lab.apply(web(lab, "idle", "check: {tcp: a, every: 200ms, timeout: 10s}\nscale: {min: 0, max: 1, by: requests}")
              + "---\nservice: never\nrun: {exec: [/bin/sleep, '1000']}\ncheck: {exec: [/bin/false]}\nports: {a: auto}\nmesh: http\n"
              "scale: {min: 0, max: 1, by: requests}\n")
    at, never = (wait("it has an address", functools.partial(answers, lab, name), 30) for name in ("idle", "never"))
    lab.late = concurrent.futures.ThreadPoolExecutor(1).submit(held, never)
    lab.peers[0].kith("scale", "idle", "0")
    wait("nothing runs", lambda: not lab.peers[0].ask("instances", "idle"), 30)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        found = list(pool.map(lambda method: get(at, method, seconds=40)[0], ("GET", "POST", "GET", "POST")))
    expect("calls while it starts", found, [200] * 4)


def held(at):
    """Status, words and seconds of a call that takes long."""
    began = time.monotonic()
    with contextlib.closing(http.client.HTTPConnection(*at, timeout=60)) as connection:
        connection.request("GET", "/")
        answer = connection.getresponse()
        return answer.status, answer.read().decode(), time.monotonic() - began


def but_not_for_ever(lab):
    """Who called what never started has heard so by now"""
    status, words, seconds = lab.late.result(60)
    expect("its answer", (status, words), (503, "never has no instance yet: it is being started"))
    if not 25 < seconds < 40:  # however often HAProxy read its file meanwhile
        raise Failed("after %.1f s" % seconds)


def somebody_answers_for_it(lab):
    """While a service is stopped its fallback answers, and it answers again by itself"""
    lab.apply(web(lab, "front", 'fallback: {status: 503, text: "back soon, 100 %"}') + web(lab, "other", "fallback: front"))
    front, other = (wait("it answers", functools.partial(answers, lab, name), 30) for name in ("front", "other"))
    wait("both answer", lambda: get(front)[0] == get(other)[0] == 200, 30)
    own = get(front)[1][0]
    lab.peers[0].kith("stop", "other")
    wait("front answers for other", lambda: get(other)[1][0] == own, 30)
    lab.peers[0].kith("stop", "front")
    wait("a fixed answer", lambda: get(front) == (503, ["back", "soon,", "100", "%"]), 30)
    wait("kith why says so", lambda: "its fallback answers" in lab.peers[0].kith("why", "front"), 5)
    lab.peers[0].kith("start", "front")
    wait("front answers again", lambda: get(front)[0] == 200, 30)


def what_was_answered_is_kept(lab):
    """While nobody can answer, what was answered to the same request is, but nothing that was for somebody alone"""
    lab.apply(web(lab, "lasting", "fallback: {stale: 1h, text: none}"))
    at = wait("it answers", functools.partial(answers, lab, "lasting"), 30)
    asked = ({"Host": "mine", "Cookie": "a=b"}, {"Host": "small", "Accept-Encoding": "gzip"}, {})

    def last():
        """What it answers when it is stopped. None where HAProxy read its file anew meanwhile, for services of before."""
        wait("an answer for somebody", lambda: {get(at, headers=one)[0] for one in asked} == {200}, 30)
        lab.peers[0].kith("stop", "lasting")
        wait("it is gone", lambda: lab.peers[0].ask("service", "lasting")["healthy"] == 0, 20)
        one = wait("the same twice: each answer of its own has another trace id", lambda: (one := get(at)) == get(at) and one, 20)
        if one[0] != 200:
            lab.peers[0].kith("start", "lasting")
        return one[0] == 200

    wait("the last answer", last, 60)
    expect("with a cookie, and what was only asked for with one",
           [get(at, headers={"Host": "mine", **more}) for more in ({"Cookie": "a=b"}, {})], [(503, ["none"])] * 2)
    expect("with a body, which may be another question", get(at, body="q=1")[0], 503)
    plain = ["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-H", "Host: small", "http://%s:%d/" % at]  # says nothing of it
    expect("compressed for who did not ask for that", subprocess.run(plain, stdout=subprocess.PIPE, check=True).stdout, b"503")
    expect("compressed for who did, and a page that is reloaded",
           [get(at, headers=more)[0] for more in ({"Host": "small", "Accept-Encoding": "gzip"}, {"Cache-Control": "max-age=0"})], [200] * 2)
    lab.peers[0].kith("start", "lasting")
    wait("an answer of its own", lambda: (one := get(at))[0] == 200 and get(at) != one, 30)


def a_bad_trial_is_withdrawn(lab):
    """A new version that fails gets its share at most, and nothing after a few seconds"""
    lab.apply(web(lab, "shown", "traffic: {shown-v2: 20 %}") + web(lab, "shown-v2", ""))
    at = wait("it answers", functools.partial(answers, lab, "shown"), 30)
    wait("both versions answer", lambda: len(who(at)) == 2, 30)
    expect_in("kith why names it", "the canary shown-v2 gets 20 % of", lab.peers[0].kith("why", "shown"))
    new = lab.peers[0].ask("instances", "shown-v2")[0]["id"]
    lab.mark("bad-" + new, True)
    began, statuses = time.monotonic(), collections.Counter()
    while not lab.mesh("shown").get("withdrawn"):
        statuses.update(get(at)[0] for _ in range(20))
        if time.monotonic() - began > 15:
            raise Failed("it is not withdrawn after 15 s: %s" % statuses)
    if statuses[500] > 0.35 * sum(statuses.values()):
        raise Failed("more than its share fails: %s" % statuses)
    wait("it gets nothing more", lambda: {get(at)[0] for _ in range(50)} == {200}, 10)
    wait("kith why says so", lambda: "its canary no longer gets requests: shown-v2: " in lab.peers[0].kith("why", "shown"), 10)


def a_good_trial_is_promoted(lab):
    """A new version that does well gets more and more, and then all"""
    lab.apply(web(lab, "tried", "traffic: {tried-v2: 30 %}\npromote: 1s") + web(lab, "tried-v2", ""))
    at = wait("it answers", functools.partial(answers, lab, "tried"), 30)
    new = wait("it runs", lambda: lab.peers[0].ask("instances", "tried-v2"), 20)[0]["id"]
    wait("all go to the new version", lambda: set(who(at, 60)) == {new}, 40)
    wait("kith why says so", lambda: "gets all requests: apply it as tried" in lab.peers[0].kith("why", "tried"), 10)


def a_version_that_fails_its_callers_goes_back(lab):
    """A new version that passes its check and answers 500 is found by its calls, and the one before runs again"""
    more = "count: 3\ncheck: {http: /health, every: 200ms}\n"
    lab.apply(web(lab, "rolled", more))
    at = wait("it answers", functools.partial(answers, lab, "rolled"), 30)
    wait("all three answer", lambda: len(who(at)) == 3, 30)
    with Load(at) as load:
        lab.apply(web(lab, "rolled", more + "env: {BAD: yes}\n"))
        wait("kith events says so", lambda: "many more than with the previous version" in lab.peers[0].kith("events"), 60)
        wait("kith why says so", lambda: "the last applied version was rolled back" in lab.peers[0].kith("why", "rolled"), 10)
        wait("it answers as before", lambda: {get(at)[0] for _ in range(30)} == {200}, 60)
    print("    %d of %d requests failed meanwhile" % (len(load.wrong), load.count))


def things_come_and_go(lab):
    """Endpoints, services, HAProxy and kithd come and go under load, and no request fails"""
    peer, rng = lab.peers[0], random.Random(7)
    with Load(lab.at("web")) as load:
        for turn in range(ROUNDS):
            what = CHANGES[turn] if turn < len(CHANGES) else rng.choice(CHANGES)  # each at least once
            before = load.count
            if what == "kill":
                os.kill(rng.choice([i for i in peer.ask("instances", "web") if i["state"] == "running"])["pid"], signal.SIGKILL)
            elif what == "scale":
                peer.kith("scale", "web", str(rng.randint(3, 6)))
            elif what == "service":
                lab.apply(web(lab, "more-%d" % (turn % 5), "balance: %s" % rng.choice(("adaptive", "hash", "round-robin"))))
            elif what == "program":
                lab.install()
            else:
                peer.kill()
                peer.start()
            lab.wait_healthy(60, services=["web"])
            wait("%s: requests go on" % what, lambda count=before: load.count > count + 100, 30)
            if load.wrong:
                raise Failed("after %d turns, %s: %s" % (turn + 1, what, load.wrong[:5]))
    load.expect_no_error()


def ready(lab, service):
    """How many endpoints HAProxy has for requests to a service, as it says itself."""
    folder = os.path.join(lab.peers[0].data, "mesh", "data", "haproxy", "0")
    newest = max((n for n in os.listdir(folder) if re.fullmatch(r"admin-\d+\.sock", n)), key=lambda n: int(n[6:-5]))
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(os.path.join(folder, newest))
        control.sendall(b"show servers state %s\n" % service.encode())
        rows = b"".join(iter(lambda: control.recv(65536), b"")).decode().splitlines()[2:]
    return sum(int(row.split()[6]) & 1 == 0 for row in rows if row)


def steered_after(lab, service, endpoint):
    """Seconds from when an endpoint is taken away until HAProxy has heard of it."""
    before = ready(lab, service)
    lab.peers[0].kith("deregister", endpoint)
    began = time.monotonic()
    while ready(lab, service) >= before:
        if time.monotonic() > began + 20:
            raise Failed("HAProxy still has %s" % endpoint)
        time.sleep(0.001)
    return time.monotonic() - began


def many_services(lab):
    """So many services of ten endpoints each, which come and go: each answers, and none fails"""
    peer = lab.peers[0]
    one = "---\nservice: m%d\ncount: 0\nrun: {exec: [/bin/true]}\nports: {http: auto}\nmesh: http\n"
    lab.apply("".join(one % n for n in range(SERVICES)))
    real = ["%(addr)s:%(port)d" % e for e in peer.ask("endpoints", "web")]

    def register(number):
        service, slot = divmod(number, ENDPOINTS)
        peer.kith("register", "m%d" % service, real[slot % len(real)], "--id", "m%d-%d" % (service, slot))

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(register, range(SERVICES * ENDPOINTS)))
        last = wait("the last one answers", functools.partial(answers, lab, "m%d" % (SERVICES - 1)), 60)
        wait("it has endpoints", lambda: get(last)[0] == 200, 30)
        with Load(last) as load:
            times = sorted(steered_after(lab, "m%d" % n, "m%d-0" % n) for n in range(min(SERVICES, 20)))
            print("    HAProxy knows of a change after %.0f ms; %.0f ms at most" % (1000 * times[len(times) // 2], 1000 * times[-1]))
            expect("within 100 ms", times[len(times) // 2] < 0.1, True)
            list(pool.map(register, range(0, len(times) * ENDPOINTS, ENDPOINTS)))
            for slot in range(ENDPOINTS - 1):  # of all services at once
                list(pool.map(lambda n, slot=slot: peer.kith("deregister", "m%d-%d" % (n, slot)), range(max(0, SERVICES - 20), SERVICES)))
            list(pool.map(register, range(SERVICES * ENDPOINTS - 20, SERVICES * ENDPOINTS)))
    load.expect_no_error()


def ends_with_the_host(lab):
    """A host that leaves leaves no HAProxy behind"""
    lab.peers[0].signal(signal.SIGINT)
    lab.peers[0].wait_end(60)
    wait("HAProxy has ended", lambda: not lab.haproxies(), 20)


def main():
    with Lab() as lab:
        return story(*on(lab, nothing_runs_for_nobody, what_is_missing_is_said, reached_at_its_own_address, who_speaks_first,
                         requests_have_ids, one_ends_under_load, who_fails_is_left_out, who_cannot_be_reached_is_left_out,
                         outlives_the_daemon, instances_outlast_a_slow_reload, steered_during_a_slow_reload,
                         inherited_weights_cost_no_request, steered_before_the_first_reload,
                         finds_it_without_its_sockets, starts_again_at_once, new_services_and_programs,
                         kept_connections_find_who_came_later, connections_are_reused, quiet_connections_begin,
                         the_first_call_waits, somebody_answers_for_it,
                         what_was_answered_is_kept, a_bad_trial_is_withdrawn, a_good_trial_is_promoted,
                         a_version_that_fails_its_callers_goes_back, things_come_and_go, but_not_for_ever, many_services,
                         quiet_connections_last, ends_with_the_host))


if __name__ == "__main__":
    finish(main)
