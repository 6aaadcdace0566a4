#!/usr/bin/python3
"""HAProxy with the certificates of two hosts: who gets through, who does not and is named, renewal under load, and hosts that join."""
import contextlib
import functools
import http.server
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import types
import urllib.error
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import ROOT, Failed, expect, expect_in, finish, on, story, wait  # noqa: E402
from foreign import Foreign, program  # noqa: E402
from test_mesh import Load, get  # noqa: E402

ADDR = loopback_net() + ".1"
RENEWALS = 100
LIFE_S = 20  # of a renewed certificate, at least. A new one may have only half of its life left
JOINS = int(os.environ.get("KITH_JOINS", "30"))  # hosts that join, so many a minute:
JOINS_A_MINUTE = 500
AT_ONCE, EVERY_S = 5, 5  # how often HAProxy reads its file for them (src/core/mesh/reloads.h)
NET = loopback_net()

CONFIGURATION = """
global
  stats socket {folder}/control level admin
defaults
  mode http
  timeout connect 10s
  timeout client 10s
  timeout server 10s
  retries 0
frontend out
  bind {addr}:9480
  use_backend %[path,field(2,/)]
backend good
  http-reuse always
  server api {addr}:9443 ssl crt {folder}/web.pem ca-file {folder}/2.pem verify required sni str({name})
backend nameless
  server api {addr}:9443 ssl ca-file {folder}/2.pem verify required sni str({name})
backend uninvited
  server api {addr}:9443 ssl crt {folder}/spy.pem ca-file {folder}/2.pem verify required sni str({name})
backend elsewhere
  server api {addr}:9443 ssl crt {folder}/web.pem ca-file {folder}/2.pem verify required sni str(x{name})
backend stranger
  server api {addr}:9443 ssl crt {folder}/stranger.pem ca-file {folder}/2.pem verify required sni str({name})
backend dns
  server api {addr}:9444 ssl crt {folder}/web.pem ca-file {folder}/all.pem verify required sni str({name})
backend common
  server api {addr}:9445 ssl crt {folder}/web.pem ca-file {folder}/2.pem verify required sni str({name})
frontend in
  bind {addr}:9443 ssl crt {folder}/api.pem ca-file {folder}/all.pem verify required strict-sni ssl-min-ver TLSv1.3
  log stderr format raw local0
  error-log-format "%[ssl_fc_err_str] %[ssl_fc_sni]"
  log-format "%ST %[ssl_c_i_dn(CN)]/%[ssl_c_s_dn(CN)]>%[ssl_fc_sni,field(2,.)]"
  http-request deny unless {{ ssl_c_s_dn(CN) web }}
  http-request return status 200 content-type text/plain string fine
frontend forged
  bind {addr}:9444 ssl crt {folder}/dns.pem
  bind {addr}:9445 ssl crt {folder}/common.pem
  http-request return status 200 content-type text/plain string forged
"""


def papers(*words):
    """What test/cluster/network/mesh_papers.c prints."""
    path = os.path.join(os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"), "test", "mesh-papers")
    return subprocess.run([path, *map(str, words)], capture_output=True, text=True, check=True).stdout


def write(pair, name, text):
    with open(os.path.join(pair.folder, name), "w", encoding="utf-8") as f:
        f.write(text)


def prepare(pair):
    """Host 1 calls service api of host 2; 3 is a member, too, and lies; 4 is none."""
    name = papers("name", 2, "api", 1)
    for host in (1, 2, 3):
        write(pair, "%d.pem" % host, papers("authority", host))
    write(pair, "all.pem", "".join(papers("authority", host) for host in (1, 2, 3)))
    write(pair, "web.pem", papers("identity", 1, "web", 1, 3600))
    write(pair, "spy.pem", papers("identity", 1, "spy", 2, 3600))
    write(pair, "api.pem", papers("identity", 2, "api", 1, 3600))
    write(pair, "stranger.pem", papers("identity", 4, "web", 1, 3600))
    write(pair, "dns.pem", papers("forged", 3, "api", name))
    write(pair, "common.pem", papers("forged", 3, "*" + name[name.index("."):], papers("name", 3, "api", 1)))
    write(pair, "haproxy.cfg", CONFIGURATION.format(folder=pair.folder, addr=ADDR, name=name))


def call(backend):
    """Status and text of a request from host 1 that takes this way."""
    try:
        with urllib.request.urlopen("http://%s:9480/%s" % (ADDR, backend), timeout=10) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as e:
        return e.code, ""
    except OSError as e:
        raise Failed(str(e)) from e


def log(pair):
    with open(os.path.join(pair.folder, "haproxy.log"), encoding="utf-8") as f:
        return f.read()


def who_may_gets_through(pair):
    """A service that may call gets an answer, and the other side knows who it is."""
    expect("the answer", call("good"), (200, "fine"))
    wait("its name", lambda: re.search(r"200 0{25}1/web>api", log(pair)), 10)


def others_are_refused_and_named(pair):
    """No certificate, a service that may not call, a host that is no member, a name that the server has not."""
    # With TLS 1.3 the caller may have sent its request before it hears that its certificate will not do.
    expect_in("no certificate", call("nameless")[0], (502, 503))
    wait("a word of it", lambda: "peer did not return a certificate" in log(pair), 10)
    expect("a service that may not", call("uninvited")[0], 403)
    wait("its name", lambda: re.search(r"403 0{25}1/spy>api", log(pair)), 10)
    expect_in("a host that is no member", call("stranger")[0], (502, 503))
    wait("a word of it", lambda: "certificate verify failed" in log(pair), 10)
    expect("another name", call("elsewhere")[0], 503)


def a_member_cannot_take_anothers_name(_pair):
    """Neither as the certificate's DNS name nor as its common name."""
    expect("as DNS name", call("dns")[0], 503)
    expect("as common name", call("common")[0], 503)


def control(pair, command):
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(10)
        s.connect(os.path.join(pair.folder, "control"))
        s.sendall(command.encode() + b"\n")
        s.shutdown(socket.SHUT_WR)
        return b"".join(iter(lambda: s.recv(65536), b"")).decode()


def renew(pair, name, host, service, life_s):
    """Puts the certificate of this moment in the place of the former one."""
    path = os.path.join(pair.folder, name)
    told = control(pair, "set ssl cert %s <<\n%s\n" % (path, papers("identity", host, service, 1, life_s)))
    told += control(pair, "commit ssl cert %s" % path)
    if "Success!" not in told:
        raise Failed("renewing %s: %s" % (name, told.strip()[:300]))


def renewal_disturbs_nobody(pair):
    """100 renewals on both sides while requests go on: all are answered."""
    found, end = {}, threading.Event()

    def load():
        while not end.is_set():
            try:
                answer = call("good")
            except Failed as e:
                answer = str(e)
            found[answer] = found.get(answer, 0) + 1

    callers = [threading.Thread(target=load) for _ in range(4)]
    for caller in callers:
        caller.start()
    try:
        for life_s in range(LIFE_S, LIFE_S + RENEWALS):  # so that the certificates differ, however fast they are renewed
            renew(pair, "api.pem", 2, "api", life_s)
            renew(pair, "web.pem", 1, "web", life_s)
    finally:
        end.set()
        for caller in callers:
            caller.join()
    expect("answers", list(found), [(200, "fine")])
    print("    %d requests" % found[200, "fine"], flush=True)
    # A renewal must also take effect. Only a certificate with another name shows that.
    renew(pair, "spy.pem", 1, "web", 3600)
    wait("the caller's new certificate", lambda: call("uninvited")[0] == 200, 30)
    renew(pair, "api.pem", 2, "other", 3600)
    renew(pair, "spy.pem", 1, "web", 3601)  # which ends the caller's TLS session
    wait("the server's new certificate", lambda: call("uninvited")[0] == 503, 30)


class Api(http.server.BaseHTTPRequestHandler):
    """What two hosts have. /long is an answer that goes on until no more hosts join."""
    protocol_version = "HTTP/1.1"
    over = threading.Event()

    def do_GET(self):
        here = self.server.server_address[0].encode()
        if self.path != "/long":
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(here), here))
            return
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        while not self.over.wait(0.2):
            self.wfile.write(b"1\r\nx\r\n")
        self.wfile.write(b"0\r\n\r\n")

    def log_message(self, *args):
        """Nobody reads it."""


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def handle_error(self, request, client_address):
        """HAProxy ended a connection that it had kept."""


def master(folder, command):
    """What HAProxy's master says to it; Failed while there is none."""
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(20)
        try:
            s.connect(os.path.join(folder, "master.sock"))
            s.sendall(command.encode() + b"\nquit\n")
            return b"".join(iter(lambda: s.recv(65536), b"")).decode()
        except OSError as e:
            raise Failed("%s: %s" % (command, e)) from e


def know(folder, host, members):
    """HAProxy's files of this host, as kithd writes them when there are so many members."""
    path = os.path.join(os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"), "test", "mesh-papers")
    subprocess.run([path, "folder", str(host), NET, str(members), "2"], cwd=folder, check=True)


def loaded(folder):
    """How often the master has read its file; Failed while there is no worker."""
    said = master(folder, "show proc")
    if "failed: 0" not in said or not re.search(r"worker +0 ", said):
        raise Failed(said)
    return int(re.search(r"master +(\d+)", said)[1])


@contextlib.contextmanager
def two_hosts(pair, haproxy):
    """The folders of two HAProxies that run there as kithd starts them, each with an instance of `api`."""
    with contextlib.ExitStack() as all_of_it:
        folders = []
        for host in (1, 2):
            server = Server(("%s.%d" % (NET, host), 8080), Api)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            all_of_it.callback(server.server_close)
            all_of_it.callback(server.shutdown)
            folders.append(os.path.join(pair.folder, "host%d" % host))
            os.mkdir(folders[-1])
            know(folders[-1], host, 2)
            all_of_it.enter_context(Foreign(types.SimpleNamespace(folder=folders[-1]), "haproxy",
                                            [haproxy, "-W", "-S", "unix@master.sock", "-f", "haproxy.cfg"], unprivileged=False))
            wait("HAProxy", functools.partial(master, folders[-1], "show proc"), 20)
        yield folders


def hosts_join_under_load(pair):
    """Hosts join, and HAProxy reads their certificates in batches: no connection is lost, and no request fails"""
    with two_hosts(pair, pair.haproxy) as folders:
        at = "127.77.0.1", 5480
        wait("answers of both", lambda: {get(at)[1][0] for _ in range(10)} == {NET + ".1", NET + ".2"}, 20)
        with contextlib.ExitStack() as streams, Load(at) as load:
            streams.callback(Api.over.set)
            long = [streams.enter_context(urllib.request.urlopen("http://%s:%d/long" % at, timeout=20)) for _ in range(4)]
            began, members, reads = time.monotonic(), 2, 0
            while members < 2 + JOINS:
                time.sleep(0.2 if reads < AT_ONCE else EVERY_S)
                members = 2 + min(JOINS, int((time.monotonic() - began) * JOINS_A_MINUTE / 60))
                reads += 1
                for host, folder in enumerate(folders, 1):
                    know(folder, host, members)
                    master(folder, "reload")
                for folder in folders:
                    wait("another worker", lambda f=folder: loaded(f) >= reads, 20)  # noqa: B023
            Api.over.set()
            for each in long:
                expect("a long answer", set(each.read()), {ord("x")})
        load.expect_no_error()
        with open(os.path.join(folders[0], "peers.crt"), encoding="utf-8") as file:
            expect("who is believed", file.read().count("BEGIN"), members)
        print("    %d hosts in %.0f s, read %d times, %d requests" % (JOINS, time.monotonic() - began, reads, load.count), flush=True)


def main():
    haproxy = program(["haproxy", "libopentracing-c-wrapper0", "liblua5.3-0"], "usr/sbin/haproxy")
    folder = tempfile.mkdtemp(prefix="kith-")
    pair = types.SimpleNamespace(folder=folder, haproxy=haproxy)
    try:
        prepare(pair)
        with Foreign(pair, "haproxy", [haproxy, "-db", "-f", os.path.join(folder, "haproxy.cfg")], unprivileged=False):
            wait("HAProxy", lambda: call("good"), 20)
            return story(*on(pair, who_may_gets_through, others_are_refused_and_named, a_member_cannot_take_anothers_name,
                             renewal_disturbs_nobody, hosts_join_under_load))
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    finish(main)
