#!/usr/bin/python3
"""The same labels on Kith and on Traefik, which reads them itself from a mock of Docker's API."""
import base64
import contextlib
import functools
import http.client
import json
import os
import pathlib
import re
import ssl
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Failed, expect, finish, on, story, wait  # noqa: E402
from drivers.pebble import Pebble  # noqa: E402
from drivers.traefik import ENTRY_POINTS, describe_container, mock_docker, start_traefik  # noqa: E402
from foreign import Foreign  # noqa: E402
from networked import NetworkedCluster, inside, socket_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402
from traefik_label_sets import REFUSED, SETS, SHARED, expand  # noqa: E402

# Describes the request. As /verify it is an authentication service.
# Its arguments are its names at 127.0.0.1, 127.0.0.2 and so on, or its only name.
ECHO = r"""
import os, socket, ssl, sys, threading
SHOWN = ("host", "authorization", "x-user", "x-forwarded-proto", "x-forwarded-prefix", "x-replaced-path")
def answer(client):
    with client, client.makefile() as stream:
        lines = list(iter(lambda: stream.readline().strip(), ""))
        if not lines:
            return
        headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines[1:])}
        address, port = client.getsockname()
        name = sys.argv[int(address.split(".")[3]) if len(sys.argv) > 2 else 1]
        head, body = "200 OK\r\nX-Powered-By: echo", repr((name, port, lines[0], [(h, headers[h]) for h in SHOWN if h in headers]))
        if " /verify?from=sso " in lines[0]:
            login = "302 Found\r\nLocation: http://login.example" + headers["x-forwarded-uri"]
            head = "200 OK\r\nX-User: ann\r\nSet-Cookie: session=new; Path=/\r\nSet-Cookie: own=1" if "authorization" in headers else login
        client.sendall(("HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (head, len(body), body)).encode())
def serve(server):
    while True:
        threading.Thread(target=answer, args=server.accept()[:1]).start()
threading.Thread(target=serve, args=[socket.create_server(("", 9000))]).start()
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
pem = os.memfd_create("pem")
os.write(pem, os.environb[b"ECHO_PEM"])
tls.load_cert_chain("/proc/self/fd/%d" % pem)
threading.Thread(target=serve, args=[tls.wrap_socket(socket.create_server(("", 9443)), True, False)]).start()
serve(socket.create_server(("", 8000)))
"""
FLAGS = [*ENTRY_POINTS, "--providers.docker.exposedbydefault=false", "--serverstransport.insecureskipverify"]
PORTS = [9000, 8000, 9443]
ACCEPTED = [name for name in SETS if name not in REFUSED]
REQUESTS = [("GET", "/", ""), ("POST", "/api", ""), ("GET", "/api/a?b=c", ""), ("GET", "/apis", "ann:secret"),
            ("GET", "/api/a?b=c", "ann:secret"), ("GET", "/api", "ann:wrong")]
HEADERS = ("X-Powered-By", "X-Robots-Tag", "Strict-Transport-Security", "X-Frame-Options", "X-Content-Type-Options", "X-XSS-Protection")
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED.check_hostname, UNVERIFIED.verify_mode = False, ssl.CERT_NONE


@functools.cache
def make_pem():
    return subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=echo -keyout -".split(),
                          capture_output=True, text=True, check=True).stdout


def describe_echo(lab, name, labels):
    return {"image": lab.probe_image(), "entrypoint": ["/usr/bin/python3", "-S", "-c", ECHO, name], "expose": PORTS, "labels": labels,
            "environment": {"ECHO_PEM": make_pem()},
            "volumes": ["%s:%s:ro" % (path, path) for path in ("/usr", "/lib", "/lib64") if os.path.exists(path)]}


def start_echo(lab, names):
    with inside(lab.outside):
        return Foreign(lab, "echo", ["env", "ECHO_PEM=" + make_pem(), "/usr/bin/python3", "-S", "-c", ECHO, *names], unprivileged=False)


def write_project(lab, names):
    services = {name: {**describe_echo(lab, name, expand(name, SETS[name])), "depends_on": ["proxy"]} for name in names}
    services["proxy"] = {"image": "traefik:v3", "command": FLAGS, "ports": ["80:80", "443:443"], "labels": expand("", SHARED)}
    path = pathlib.Path(lab.folder, "compose.yaml")
    path.write_text(json.dumps({"name": "sites", "x-kith": {"traefik": True}, "services": services}, indent=1).replace("$", "$$"))
    return str(path)


def sites_of(name):
    """The hosts, each with the ports on which it has a router. On the other port Traefik answers 404, and Kith serves or redirects."""
    text = "\n".join(SETS[name]) + "\n"
    ports = [80] if "websecure" not in text else [80, 443] if "=web\n" in text else [443]
    return [(host, port) for host in [name + ".example"] + ["www.%s.example" % name] * ("`www." in text) for port in ports]


def observe(lab, address, host, port, method, path, login):
    with socket_in(lab.outside, seconds=30) as plain, contextlib.closing(http.client.HTTPConnection(host)) as connection:
        try:
            plain.connect((address, port))
            connection.sock = UNVERIFIED.wrap_socket(plain, server_hostname=host) if port == 443 else plain
            connection.request(method, path, headers={"Authorization": b"Basic " + base64.b64encode(login.encode())} if login else {})
            response = connection.getresponse()
            served = (response.read(), [response.headers.get_all(h) for h in HEADERS]) if response.status == 200 else None
            return response.status, response.headers["Location"], response.headers["WWW-Authenticate"], served
        except (OSError, http.client.HTTPException) as e:
            raise Failed("%s:%d at %s: %r" % (host, port, address, e)) from e


def the_others_are_refused(lab):
    """Two of the 30 sets are refused, with the label's name, file and line."""
    for name, label in REFUSED.items():
        path = write_project(lab, [name])
        done = lab.peers[0].kith("deploy", "-f", path, check=False)
        line = next(n for n, text in enumerate(pathlib.Path(path).read_text().splitlines(), 1) if label in text)
        named = re.search(r"compose.yaml:%d:\d+: %s cannot be translated" % (line, label), done.stderr)
        expect("the refusal: " + done.stderr, (done.returncode, bool(named)), (1, True))


def the_responses_are_the_same(lab):
    """28 sets give the same status, location, backend, path and headers."""
    for host in {host for name in ACCEPTED for host, port in sites_of(name) if port == 443}:
        lab.ca.resolve(host, lab.peers[0].addr)
    lab.peers[0].kith("deploy", "-f", write_project(lab, ACCEPTED), timeout=300)
    lab.peers[0].kith(*lab.ca.enable_words())
    pending = list(ACCEPTED)

    def compare(name):
        seen = [(site + request, *[observe(lab, address, *site, *request) for address in (lab.peers[0].addr, lab.outside_address)])
                for site in sites_of(name) for request in REQUESTS]
        differences = ["%s\n  Kith    %s\n  Traefik %s" % one for one in seen if one[1] != one[2]]
        return differences[:2] if any(theirs[0] in (200, 403) for _, _, theirs in seen) else ["Traefik does not serve " + name]

    def look():
        found = {name: compare(name) for name in pending}
        pending[:] = [name for name in pending if found[name]]
        if pending:
            raise Failed("\n".join(line for name in pending for line in found[name]))
        return True

    wait("equal responses", look, 180, 1)
    expect("the sets, and the equal ones", (len(SETS), len(ACCEPTED)), (30, 28))


def main():
    with NetworkedCluster(1) as lab, Pebble(lab.outside, lab.outside_address, lab.folder) as lab.ca, contextlib.ExitStack() as exits:
        provide_haproxy(lab.folder)
        lab.peers[0].prefix = lab.ca.resolver_prefix()
        containers = [describe_container("proxy", "127.0.0.1", [80], expand("", SHARED))]
        for n, name in enumerate(ACCEPTED, 1):  # without Docker, no DNS server knows the authentication service
            labels = expand(name, [line.replace("//bare:", "//127.0.0.1:") for line in SETS[name]])
            containers.append(describe_container(name, "127.0.0.%d" % n, PORTS, labels))
        exits.enter_context(start_echo(lab, ACCEPTED))
        exits.enter_context(start_traefik(lab, lab.outside, *FLAGS, exits.enter_context(mock_docker(lab.outside, containers))))
        lab.start().wait_alive(90)
        return story(*on(lab, the_others_are_refused, the_responses_are_the_same))


if __name__ == "__main__":
    finish(main)
