#!/usr/bin/python3
"""Two clusters of which only the gateways reach each other: what one has is called by the other through both."""
import json
import os
import pathlib
import socket
import ssl
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from bridged import Bridged, free_path  # noqa: E402
from cluster import Failed, expect, expect_in, finish, on, story, wait  # noqa: E402

FOUND_S = 30      # HAProxy starts on four hosts meanwhile
GONE_S = 5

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

# Says again what it hears.
ECHO = """
import socketserver, sys
class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        while text := self.request.recv(4096):
            self.request.sendall(text)
socketserver.ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), Echo).serve_forever()
"""

SERVICES = """
service: web
run: {exec: [/usr/bin/python3, %(web)s, "${addr}", "${port.http}"]}
ports: {http: auto}
check: {tcp: http, every: 200ms}
place: {require: {role: back}}
mesh: http
export: us
---
service: echo
run: {exec: [/usr/bin/python3, %(echo)s, "${addr}", "${port.tcp}"]}
ports: {tcp: auto}
check: {tcp: tcp, every: 200ms}
place: {require: {role: back}}
export: us
---
service: secret
run: {exec: [/usr/bin/python3, %(web)s, "${addr}", "${port.http}"]}
ports: {http: auto}
place: {require: {role: back}}
mesh: http
"""

# One that is well while a file is there.
OWN = """
service: web
run: {exec: [/usr/bin/python3, %(web)s, "${addr}", "${port.http}"]}
ports: {http: auto}
check: {exec: [/usr/bin/test, -e, %(well)s], every: 200ms, fail: 1}
place: {require: {role: front}}
mesh: http
failover: eu
---
service: caller
run: {exec: [/bin/sh, -c, "echo $WEB >%(out)s; exec sleep 100000"]}
wants: [web]
env: {WEB: "${mesh.web}"}
place: {require: {role: front}}
user: root
"""

SHOP = """
service: shop
run: {exec: [/bin/sh, -c, "echo $WEB $ECHO $SECRET >%(out)s; exec sleep 100000"]}
env: {WEB: "${mesh.web@eu}", ECHO: "${mesh.echo@eu}", SECRET: "${mesh.secret@eu}"}
place: {require: {role: front}}
user: root
"""


def curl(lab, address):
    """(status, text), from the host of `shop`."""
    done = subprocess.run(lab.hosts.command(4, ["curl", "-s", "-m", "5", "-w", " %{http_code}", "http://%s/" % address]),
                          capture_output=True, text=True, check=False)
    text, _, status = done.stdout.rpartition(" ")
    return int(status or 0), text


def calls_go_through_both_gateways(lab):
    """a call by ${mesh.web@eu} reaches a host that nobody here can connect to"""
    back = lab.eu.peers[1].addr
    lab.eu.apply(SERVICES % {"web": lab.eu.write("web.py", WEB), "echo": lab.eu.write("echo.py", ECHO)})
    wait("they are found", lambda: len(lab.us.peers[1].ask("endpoints", "web@eu")) == 1, FOUND_S)
    port = lab.us.peers[1].ask("endpoints", "web@eu")[0]["port"]
    expect("nobody connects to it from here", curl(lab, "%s:%d" % (back, port))[0], 0)
    out = os.path.join(lab.us.folder, "addresses")
    lab.us.apply(SHOP % {"out": out})
    wait("the shop runs", lambda: os.path.exists(out) and open(out, encoding="ascii").read().strip(), FOUND_S)
    with open(out, encoding="ascii") as file:
        lab.web, lab.echo, lab.secret = file.read().split()
    wait("it answers", lambda: curl(lab, lab.web) == (200, back), FOUND_S)
    for _ in range(50):
        expect("and goes on", curl(lab, lab.web), (200, back))
    expect_in("what is not exported does not answer", curl(lab, lab.secret)[0], (0, 502, 503))


def a_gateway_hands_on_nothing_for_strangers(lab):
    """who is of no host of its cluster gets through a gateway to nobody"""
    there = json.loads(lab.us.peers[0].kith("-o", "json", "bridge", "eu"))[0]["cluster"].lower()
    anybody = ssl.create_default_context()
    anybody.check_hostname, anybody.verify_mode = False, ssl.CERT_NONE
    with connect(lab, "%s:5490" % lab.us.peers[0].addr) as plain:
        try:
            with anybody.wrap_socket(plain, server_hostname="web.%s.gate.%s.mesh.kith" % (there, there)):
                raise Failed("somebody showed a certificate")
        except ssl.SSLError:
            pass


def connect(lab, address):
    """A connection from the host of `shop`, as a program there has it."""
    host, port = address.split(":")
    with free_path(lab.hosts, 4):
        return socket.create_connection((host, int(port)), timeout=10)


def says_again(connection, text):
    connection.sendall(text)
    heard = b""
    while len(heard) < len(text):
        more = connection.recv(4096)
        if not more:
            raise Failed("the stream was cut")
        heard += more
    expect("what it heard", heard, text)


def another_cluster_answers_in_its_place(lab):
    """a service that is down is answered for by the other cluster, by the same address, until it is well again"""
    here, there = lab.us.peers[1].addr, lab.eu.peers[1].addr
    well, out = lab.us.write("well", ""), os.path.join(lab.us.folder, "own")
    os.chmod(lab.us.folder, 0o755)
    lab.us.apply(OWN % {"web": lab.us.write("web.py", WEB), "well": well, "out": out})
    wait("it runs", lambda: os.path.exists(out) and open(out, encoding="ascii").read().strip(), FOUND_S)
    with open(out, encoding="ascii") as file:
        address = file.read().strip()
    wait("its own answers", lambda: curl(lab, address) == (200, here), FOUND_S)
    os.unlink(well)
    wait("the other one answers", lambda: curl(lab, address) == (200, there), FOUND_S)
    wait("it is looked up there, too", lambda: [e["addr"] for e in lab.us.peers[0].ask("endpoints", "web")] == [there], 5)
    lab.us.write("well", "")
    wait("its own answers again", lambda: curl(lab, address) == (200, here), FOUND_S)
    lab.us.peers[0].kith("stop", "web")
    wait("the other one answers while it is stopped", lambda: curl(lab, address) == (200, there), FOUND_S)
    lab.us.peers[0].kith("start", "web")
    wait("its own answers when it runs again", lambda: curl(lab, address) == (200, here), FOUND_S)


def both_sides_tell_what_they_reach(lab):
    """`kith probe @eu` says which gateways reach which, from both sides, whichever member is asked"""
    for peer in lab.us.peers:
        done = peer.kith("-o", "json", "probe", "@eu", check=False)
        ways = {(w["from"], w["to"]): w["reached"] for w in json.loads(done.stdout)}
        expect("here to there", ways.get(("h3", "%s:5489" % lab.eu.peers[0].addr)), True)
        expect("calls", ways.get(("h3", "%s:5490" % lab.eu.peers[0].addr)), True)
        expect("there to here", ways.get(("h1@eu", "%s:5489" % lab.us.peers[0].addr)), True)
        expect("exit status", done.returncode, 0 if all(ways.values()) else 1)


def a_new_daemon_cuts_no_stream(lab):
    """a stream goes on while the daemons of both gateways are replaced"""
    with connect(lab, lab.echo) as stream:
        says_again(stream, b"before")
        for side in (lab.eu, lab.us):
            side.peers[0].kill()
            says_again(stream, b"while one is away")
            side.restart(0)
            side.wait_alive(30)
        says_again(stream, b"after")
        wait("calls go on", lambda: curl(lab, lab.web)[0] == 200, FOUND_S)
        says_again(stream, b"and still")


def a_dead_cluster_does_not_answer(lab):
    """a cluster that is gone is answered for within 5 s, and found again when it is back"""
    lab.hosts.silence(1)
    try:
        time.sleep(GONE_S)  # that is what is promised
        # By curl's own clock, which leaves out the start of the processes.
        words = ["curl", "-s", "-m", "5", "-o", "/dev/null", "-w", "%{http_code} %{time_total}", "http://%s/" % lab.web]
        status, seconds = subprocess.run(lab.hosts.command(4, words), capture_output=True, text=True, check=False).stdout.split()
        expect("an answer", int(status), 503)
        if float(seconds) > 1:
            raise Failed("it is still waited for")
    finally:
        lab.hosts.heal(1)
    wait("it answers again", lambda: curl(lab, lab.web)[0] == 200, FOUND_S)


def calls_resume_after_a_rotation(lab):
    """the calling cluster replaces its keys, and the other one's gateway trusts the new CA"""
    def read_cas():
        try:
            return {path.read_text() for path in pathlib.Path(lab.eu.peers[0].data, "mesh").rglob("relay-0*.crt")}
        except FileNotFoundError:  # a reload is replacing the files
            return set()

    before = wait("the first CA", read_cas, FOUND_S)
    wait("the rotation", lambda: lab.us.peers[0].kith("cluster", "rotate", "--all", "--timeout", "25s"), 90)
    wait("the new CA", lambda: read_cas() - before, 90)
    wait("a call", lambda: curl(lab, lab.web)[0] == 200, 90)


def main():
    with Bridged() as lab:
        lab.join("eu", "us")
        return story(*on(lab, calls_go_through_both_gateways, a_gateway_hands_on_nothing_for_strangers,
                         both_sides_tell_what_they_reach, another_cluster_answers_in_its_place,
                         a_new_daemon_cuts_no_stream, a_dead_cluster_does_not_answer, calls_resume_after_a_rotation))


if __name__ == "__main__":
    finish(main)
