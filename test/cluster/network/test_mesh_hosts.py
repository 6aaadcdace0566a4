#!/usr/bin/python3
"""The mesh between hosts, each in a network namespace: what is encrypted, who is refused, and who is believed."""
import collections
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, Peer, eventually, expect, expect_not_in, finish, on, story, wait  # noqa: E402
from fetch import fetched  # noqa: E402
from hosts import Namespaces  # noqa: E402

NET = "10.88.5"
TLS_PORT = 5481
ENTRY_PORT, HTTPS_PORT = 8080, 8443
HOSTS = 3

WEB = """
import http.server, sys
class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        text = sys.argv[1].encode()
        self.wfile.write(b"HTTP/1.1 200 OK\\r\\nContent-Length: %d\\r\\n\\r\\n%s" % (len(text), text))
    def log_message(self, *args):
        pass
http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Web).serve_forever()
"""

# Prints a line when it has the port, and keeps it until its input ends.
TAKER = "import socket, sys; s = socket.create_server((sys.argv[1], int(sys.argv[2]))); print(flush=True); sys.stdin.read()"

SERVICES = """
service: web
count: every
run: {exec: [/usr/bin/python3, %(web)s, "${addr}", "${port.http}"]}
ports: {http: auto}
check: {tcp: http, every: 200ms}
mesh: http
"""

# `api` is on the second host, and who calls it on the first.
ACCESS = """
service: api
run: {exec: [/usr/bin/python3, %(web)s, "${addr}", "${port.http}"]}
ports: {http: auto}
place: {require: {role: back}}
check: {tcp: http, every: 200ms}
mesh: http
allow: [shop]
ingress: {host: shop.example, path: /api}
---
service: shop
run: {exec: [/bin/sleep, "100000"]}
wants: [api]
env: {API: "http://${mesh.api}/"}
place: {require: {role: front}}
---
service: spy
run: {exec: [/bin/sleep, "100001"]}
wants: [api]
env: {API: "http://${mesh.api}/"}
place: {require: {role: front}}
"""


class Host(Peer):
    def command(self, *flags):
        return self.cluster.hosts.command(self.number, super().command(*flags))


class Lab(Cluster):
    def __init__(self, hosts):
        super().__init__(HOSTS, net=NET)
        self.hosts = hosts
        self.peers = [Host(self, n) for n in range(1, HOSTS + 1)]
        bin_folder = os.path.join(self.folder, "bin")
        os.mkdir(bin_folder)
        shutil.copy(fetched(["haproxy"], "usr/sbin/haproxy"), bin_folder)
        os.environ["PATH"] = bin_folder + ":" + os.environ["PATH"]

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def start_front(self):
        """The host that lets others in."""
        front = self.peers[0]
        front.start("--tag", "role=front", "--ingress", "%s:%d,https://%s:%d" % (front.addr, ENTRY_PORT, front.addr, HTTPS_PORT),
                    "--ingress-cert", os.path.join(self.folder, "outside"))

    def at(self, peer, service):
        return peer.ask("service", service)["mesh"]["address"]

    def run(self, peer, *words, text=""):
        """On that host; what the program says."""
        done = subprocess.run(self.hosts.command(peer.number, list(words)), input=text, capture_output=True, text=True, check=False,
                              timeout=30)
        return done.stdout + done.stderr

    def who(self, peer, service, times=30):
        """How many answers came from which host."""
        found = collections.Counter()
        for _ in range(times):
            found[self.run(peer, "curl", "-s", "-m", "10", "http://%s/" % self.at(peer, service))] += 1
        return found


def certificates(peer):
    """How many authorities this host's HAProxy believes."""
    try:
        with open(os.path.join(peer.data, "mesh", "peers.crt"), encoding="utf-8") as file:
            return file.read().count("BEGIN CERTIFICATE")
    except FileNotFoundError:
        return 0


def a_port_of_somebody_else(lab):
    """Where another program has the port by which others come in, they come without encryption, unless it is required."""
    last = lab.peers[-1]
    taker = subprocess.Popen(lab.hosts.command(last.number, [sys.executable, "-c", TAKER, last.addr, str(TLS_PORT)]), stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE)
    try:
        expect("the other program has the port", taker.stdout.readline(), b"\n")
        lab.peers[0].kith("apply", lab.write("services.yaml", SERVICES % {"web": lab.write("web.py", WEB)}))
        lab.wait_healthy(60)
        wait("it is named", lambda: "another program uses port %d" % TLS_PORT in last.kith("why", "web"), 20)
        for peer in (lab.peers[0], last):
            wait("an answer from each", lambda p=peer: sorted(lab.who(p, "web")) == [p.addr for p in lab.peers], 60)
        strict = SERVICES.replace("service: web", "service: strict") + "require_tls: true\n"
        lab.peers[0].kith("apply", lab.write("strict.yaml", strict % {"web": os.path.join(lab.folder, "web.py")}))
        wait("its instance there to wait", lambda: "waits until its host accepts TLS" in last.kith("why", "strict", check=False).stdout, 60)
        wait("answers from the others", lambda: sorted(lab.who(last, "strict")) == [p.addr for p in lab.peers[:-1]], 60)
    finally:
        taker.communicate()
    wait("the port is taken when it is free", lambda: "another program" not in last.kith("why", "web"), 20)
    wait("an encrypted answer from each", lambda: sorted(lab.who(lab.peers[0], "strict")) == [p.addr for p in lab.peers], 60)
    lab.peers[0].kith("rm", "strict", "--wait")


def hosts_reach_each_other(lab):
    """Requests go to instances on all hosts, and leave a host encrypted only."""
    first = lab.peers[0]
    wait("certificates of all hosts", lambda: all(certificates(p) == HOSTS for p in lab.peers), 60)
    wait("an answer from each", lambda: sorted(lab.who(first, "web")) == [p.addr for p in lab.peers], 60)
    own = {str(e["port"]) for e in first.ask("service", "web")["mesh"]["endpoints"]}
    # A connection from when a host had no port for TLS is kept for some seconds after its last use.
    wait("connections to other hosts are by TLS, none to the service's own port",
         lambda: str(TLS_PORT) in (ports := ports_called(lab, first)) and not ports & own, 30)


def ports_called(lab, peer):
    """Ports on other hosts that this host has connections to, right after requests to the service."""
    lab.who(peer, "web")
    connections = lab.run(peer, "ss", "-Htn", "state", "established", "dport", "ge", ":5480")
    return set(re.findall(r"%s\.[23]:(\d+)" % re.escape(NET), connections))


def log(peer):
    with open(peer.log, encoding="utf-8") as file:
        return file.read()


def status(lab, peer, *words):
    return lab.run(peer, "curl", "-s", "-m", "10", "-o", "/dev/null", "-w", "%{http_code}", *words)


def address_of(peer, argument):
    """What ${mesh.api} was for the host's process with this argument. The same test may be running on Debian 13."""
    network = os.readlink("/proc/%d/ns/net" % peer.process.pid)
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/cmdline" % pid, "rb") as line, open("/proc/%s/environ" % pid, "rb") as environ:
                if line.read() == b"/bin/sleep\0%s\0" % argument and os.readlink("/proc/%s/ns/net" % pid) == network:
                    return dict(v.split(b"=", 1) for v in environ.read().split(b"\0") if v)[b"API"].decode()
        except (OSError, KeyError):
            pass
    return None


def reached_until(lab, what, over):
    """The service that may call gets answers at the address that it was started with, whichever that is."""
    front, end = lab.peers[0], time.monotonic() + 60
    while True:
        address = address_of(front, b"100000")  # first, so that it is an address from before the end
        if over():
            return
        said = status(lab, front, address) if address else "200"
        if said != "200" and address_of(front, b"100000") == address:
            raise Failed("%s: %s answered %s" % (what, address, said))
        if time.monotonic() > end:
            raise Failed("%s: waited 60 s in vain" % what)


def nobody_is_shut_out_by_the_change(lab):
    """`allow` comes and goes, and who may call is reached all the time."""
    front = lab.peers[0]
    web = {"web": os.path.join(lab.folder, "web.py")}
    front.kith("apply", lab.write("open.yaml", ACCESS.replace("allow: [shop]\n", "") % web))
    lab.wait_healthy(60)
    shop = wait("its address", lambda: address_of(front, b"100000"), 20)
    wait("an answer", lambda: status(lab, front, shop) == "200", 30)
    front.kith("apply", lab.write("access.yaml", ACCESS % web))
    reached_until(lab, "allow", lambda: status(lab, front, shop) == "403")
    own = address_of(front, b"100000")
    front.kith("apply", os.path.join(lab.folder, "open.yaml"))
    reached_until(lab, "allow no more", lambda: address_of(front, b"100000") == shop)
    wait("the other host to drop the list too", lambda: status(lab, front, shop) == "200", 30)
    expect("by what others were started with", status(lab, front, own), "200")


def only_some_may_call(lab):
    """`allow` lets one service through, and neither another one nor another host's word for it."""
    front, back = lab.peers[:2]
    front.kith("apply", lab.write("access.yaml", ACCESS % {"web": os.path.join(lab.folder, "web.py")}))
    lab.wait_healthy(60)
    spy = wait("its address", lambda: address_of(front, b"100001"), 20)
    # The change restarts the caller with another address, and then closes the former one.
    wait("who may gets an answer", lambda: (shop := address_of(front, b"100000")) and status(lab, front, shop) == "200", 30)
    wait("who may not is refused", lambda: status(lab, front, spy) == "403", 30)  # when all who may have their own address
    expect("by the address that all know", status(lab, front, "http://%s/" % lab.at(front, "api")), "403")
    # The first host says itself that nobody it knows calls: the second one does not take that.
    instance = wait("its endpoint", lambda: front.ask("service", "api")["mesh"].get("endpoints"), 20)[0]["instance"]
    front_id, node = ([m["id"] for m in front.ask("members") if m["name"] == p.name][0] for p in (front, back))
    name = "%s.api.%s.mesh.kith" % (instance.lower(), node.lower())
    pem = os.path.join(front.data, "mesh", "host.pem")

    def follows_the_list():
        for caller, wanted in (("shop", True), ("spy", False), ("SPY", False), ("_", False)):
            said = lab.run(front, "openssl", "s_client", "-connect", "%s:%d" % (back.addr, TLS_PORT), "-servername",
                           "%s.%s" % (caller, name), "-cert", pem, "-key", pem, "-quiet", "-ign_eof", text="GET / HTTP/1.0\r\n\r\n")
            expect("as %s" % caller, "200 OK" in said, wanted)
        return True

    wait("the second host to reload its HAProxy too", follows_the_list, 30)
    wait("a word of it", lambda: "(node %s) is refused: spy may not call api" % front_id.lower() in log(back), 20)


def strangers_are_refused(lab):
    """Nobody comes in without a certificate of a member."""
    said = lab.run(lab.peers[0], "openssl", "s_client", "-connect", "%s:%d" % (lab.peers[1].addr, TLS_PORT), "-servername",
                   "x.y", text="GET / HTTP/1.0\r\n\r\n")
    expect_not_in("an answer", "200 OK", said)
    wait("a word of it", lambda: "mesh: %s is refused: " % lab.peers[0].addr in log(lab.peers[1]), 20)


def the_outside_comes_in(lab):
    """On a host with --ingress a service is reached by its host name and path, and nothing else is."""
    front = lab.peers[0]
    entry = "http://%s:%d" % (front.addr, ENTRY_PORT)
    wait("an answer", lambda: status(lab, front, "-H", "Host: shop.example", entry + "/api/x") == "200", 30)
    expect("another path", status(lab, front, "-H", "Host: shop.example", entry + "/apis"), "404")
    expect("another name", status(lab, front, "-H", "Host: other.example", entry + "/api"), "404")
    eventually("the flag turns the default off", lab.peers, lambda peer: peer.ask("ingress")["hosts"], ["none"])
    expect("another host", status(lab, front, "http://%s/" % lab.peers[1].addr), "000")


EC, WEAK = ("ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"), ("rsa:1024",)  # OpenSSL refuses to serve with the second


def certificate(lab, name, kind=EC):
    """One of its own for this host name, with the key, where HAProxy is to find it."""
    folder = os.path.join(lab.folder, "outside")
    os.makedirs(folder, exist_ok=True)
    key, text = (os.path.join(lab.folder, name + end) for end in (".key", ".crt"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", *kind, "-nodes", "-days", "2", "-subj", "/CN=" + name,
                    "-addext", "subjectAltName=DNS:" + name, "-keyout", key, "-out", text],
                   check=True, capture_output=True)
    with open(os.path.join(folder, name + ".new"), "w", encoding="utf-8") as pem:
        for path in (key, text):
            with open(path, encoding="utf-8") as part:
                pem.write(part.read())
    os.rename(os.path.join(folder, name + ".new"), os.path.join(folder, name + ".pem"))
    return text


def the_outside_comes_in_by_https(lab):
    """The certificate is the one of the name that is asked for, and another one when its file is."""
    front = lab.peers[0]

    def said():
        return status(lab, front, "--cacert", os.path.join(lab.folder, "shop.example.crt"), "--resolve",
                      "shop.example:%d:%s" % (HTTPS_PORT, front.addr), "https://shop.example:%d/api/x" % HTTPS_PORT)

    wait("an answer", lambda: said() == "200", 30)
    certificate(lab, "shop.example")
    wait("the new certificate", lambda: said() == "200", 40)


def the_last_good_certificates_stay(lab):
    """While one is broken, HAProxy loads a copy of the previous ones. Without that copy, only HTTPS stops."""
    front, path = lab.peers[0], os.path.join(lab.folder, "outside", "other.example.pem")
    entry = "http://%s:%d/api/x" % (front.addr, ENTRY_PORT)

    def https():
        return status(lab, front, "-k", "--resolve", "shop.example:%d:%s" % (HTTPS_PORT, front.addr),
                      "https://shop.example:%d/api/x" % HTTPS_PORT)

    copy = pathlib.Path(front.data, "mesh", "ingress-cert")
    wait("the copy", copy.exists, 30)
    with open(path, "w", encoding="utf-8") as pem:
        pem.write("broken\n")
    try:
        wait("a word of it", lambda: "other.example.pem has no certificate" in front.kith("why", "api"), 20)
        expect("the former one", https(), "200")
        front.kill()
        lab.start_front()
        wait("the copy is configured", lambda: str(copy) in (copy.parent / "haproxy.cfg").read_text(), 60)
        wait("a word of the copy", lambda: "keeps its previous certificates: " in front.kith("why", "api"), 30)
        wait("https goes on", lambda: https() == "200", 30)
        front.kill()
        shutil.rmtree(copy)
        lab.start_front()
        wait("https is left out", lambda: https() == "000", 60)
        wait("http goes on", lambda: status(lab, front, "-H", "Host: shop.example", entry) == "200", 30)
        wait("a word of that", lambda: "on this host accepts no connections: " in front.kith("why", "api"), 30)
        certificate(lab, "other.example", WEAK)
        wait("what HAProxy says", lambda: "accepts no connections: HAProxy reports: " in front.kith("why", "api"), 30)
        wait("http goes on", lambda: status(lab, front, "-H", "Host: shop.example", entry) == "200", 30)
    finally:
        certificate(lab, "other.example")
    wait("https is back", lambda: https() == "200", 20)


def files_are_private(lab):
    """Keys are for the daemon's user alone."""
    folder = os.path.join(lab.peers[0].data, "mesh")
    keys = [name for name in os.listdir(folder) if name.endswith(".pem")]
    expect("there are some", len(keys) >= 2, True)
    expect("modes", {os.stat(os.path.join(folder, name)).st_mode & 0o777 for name in keys}, {0o600})


def who_leaves_is_believed_no_more(lab):
    """A member that left is none whose certificates count."""
    lab.peers[2].kith("leave")
    lab.peers[2].wait_end(60)
    wait("two are left", lambda: [certificates(p) for p in lab.peers[:2]] == [2, 2], 60)
    wait("the others answer", lambda: sorted(lab.who(lab.peers[0], "web")) == [p.addr for p in lab.peers[:2]], 30)


def main():
    with Namespaces(HOSTS, NET) as hosts, Lab(hosts) as lab:
        for name in ("other.example", "shop.example"):
            certificate(lab, name)
        lab.start_front()
        lab.peers[1].start("--tag", "role=back")
        lab.peers[2].start()
        lab.wait_alive(60)
        return story(*on(lab, a_port_of_somebody_else, hosts_reach_each_other, files_are_private, nobody_is_shut_out_by_the_change,
                         only_some_may_call, strangers_are_refused, the_outside_comes_in, the_outside_comes_in_by_https,
                         the_last_good_certificates_stay,
                         who_leaves_is_believed_no_more))


if __name__ == "__main__":
    finish(main)
