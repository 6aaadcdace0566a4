#!/usr/bin/python3
"""The ingress behind Traefik, which then hands over its certificates and ports; behind a CDN; and behind a TCP load balancer."""
import contextlib
import http.client
import json
import os
import pathlib
import ssl
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import eventually, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers.pebble import Handler, HttpsLab  # noqa: E402
from drivers.traefik import ENTRY_POINTS, start_traefik  # noqa: E402
from foreign import Foreign, shown  # noqa: E402
from networked import inside, socket_in  # noqa: E402

UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED.check_hostname, UNVERIFIED.verify_mode = False, ssl.CERT_NONE
BALANCER = """defaults
  mode tcp
  timeout connect 5s
  timeout client 30s
  timeout server 30s
listen plain
  bind {own}:8080
  server kith {host}:80 send-proxy source {own}
listen secure
  bind {own}:8443
  server kith {host}:443 send-proxy-v2 source {own}
"""


def write(lab, name, text):
    path = pathlib.Path(lab.folder, name)
    path.write_text(text, encoding="utf-8")
    return str(path)


def make_certificate(lab, *names):
    """Returns the paths of a self-signed certificate and of its key."""
    paths = [os.path.join(lab.folder, names[0].strip("*") + suffix) for suffix in (".crt", ".key")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-out", paths[0], "-keyout", paths[1],
                    "-addext", "subjectAltName=" + ",".join("DNS:" + name for name in names)], capture_output=True, check=True)
    return paths


def import_files(lab, *paths):
    rows = json.loads(lab.peers[0].kith("-o", "json", "certs", "import", *paths))
    return sorted((row["name"], row["result"]) for row in rows)


def await_site(lab, name, text, target=None, **options):
    eventually(name, [target or lab.peers[0]], lambda peer: lab.get(peer, name, **options), (200, text), 90)


def traefik_hands_over(lab):
    """Its certificate from pebble is served as soon as the ingress has the port, and is replaced by Kith's own later."""
    host, storage = lab.peers[0], os.path.join(lab.folder, "acme.json")
    routers = {name: {"rule": f"Host(`{name}.example`)", "service": "kith@file", "tls": {"certResolver": "ca"}} for name in ("shop", "old")}
    os.mkdir(os.path.join(lab.folder, "dynamic"))
    write(lab, "dynamic/kith.yml", shown("../deploy/traefik.md", "http:").replace("192.0.2.1", host.addr))
    write(lab, "dynamic/sites.yml", json.dumps({"http": {"routers": routers}}))
    for name in ("shop", "old", "new"):
        lab.ca.resolve(name + ".example", host.addr)
    host.kith("ingress", "set", "--http-port", "8080", "--https-port", "8443", "--trusted-proxies", host.addr)
    lab.site("shop", ["shop.example", "new.example"])
    os.environ["LEGO_CA_CERTIFICATES"] = lab.ca.api_certificate
    with start_traefik(lab, "/run/netns/" + lab.hosts.name(1), *ENTRY_POINTS, f"--providers.file.directory={lab.folder}/dynamic",
                       *(f"--certificatesresolvers.ca.acme.{flag}" for flag in (
                           "caserver=" + lab.ca.url, "storage=" + storage, "httpchallenge.entrypoint=web", "email=ops@shop.example"))):
        await_site(lab, "new.example", "shop")
        await_site(lab, "shop.example", "shop", secure=True)
        wait("acme.json", lambda: pathlib.Path(storage).read_text().count('"main"') == 2, 60)
        serial = lab.ca.handshake(host.addr, "shop.example")
        expect("the import", import_files(lab, storage), [("", "unused"), ("shop.example", "imported")])
        await_site(lab, "shop.example", "shop", secure=True, port=8443)
        expect("through Traefik, without a loop of redirects", lab.get(host, "shop.example", secure=True), (200, "shop"))
    host.kith("ingress", "set", "--http-port", "80", "--https-port", "443", "--trusted-proxies", "none")
    eventually("Traefik's certificate", lab.peers, lambda peer: lab.ca.handshake(peer.addr, "shop.example"), serial, 30)
    lab.install_lego()
    host.kith(*lab.ca.enable_words())
    wait("Kith's own", lambda: lab.ca.handshake(host.addr, "shop.example") != serial and lab.ca.issued.count("shop.example") == 2,
         120, 0.05)
    await_site(lab, "shop.example", "shop", secure=True)
    expect("a second import", import_files(lab, storage), [("", "unused"), ("shop.example", "kept")])


def pem_files_are_imported(lab):
    """In any order and with any line ends. A wildcard covers the names below it. Bad files are named."""
    lab.site("pem", ["a.pem.example", "b.pem.example", "a.b.pem.example"])
    chain, key = make_certificate(lab, "*.pem.example")
    other = make_certificate(lab, "other.example")
    windows = write(lab, "windows.key", "\ufeff" + pathlib.Path(key).read_text().replace("\n", "\r\n"))
    for paths, message in (([chain], "no private key"), ([chain, other[1]], "does not belong"),
                           ([chain, key, other[1]], "several private keys"),
                           (other, "covers no ingress name"), ([write(lab, "empty", "")], "is empty"), ([lab.folder], "cannot read"),
                           ([write(lab, "text", "hello")], "neither PEM nor valid JSON"),
                           ([write(lab, "none.json", "{}")], "has no certificate"),
                           ([write(lab, "bad.json", '{"a": {"Certificates": [{"key": "*"}]}}')], "lacks its domain")):
        done = lab.peers[0].kith("certs", "import", *paths, check=False)
        expect_in(message, message, done.stdout + done.stderr)
        expect("the status", done.returncode, 1)
    expect("the import", import_files(lab, windows, chain), [("a.pem.example", "imported"), ("b.pem.example", "imported")])
    trust = ssl.create_default_context(cafile=chain)
    eventually("the handshake", lab.peers, lambda peer: lab.ca.handshake(peer.addr, "b.pem.example", trust).startswith("!"), False, 30)


def fetch_unverified(lab, address, name, path):
    with socket_in(lab.ca.place, seconds=10) as plain, contextlib.closing(http.client.HTTPConnection(name)) as connection:
        try:
            plain.connect((address, 443))
            connection.sock = UNVERIFIED.wrap_socket(plain, server_hostname=name)
            connection.request("GET", path, headers={"X-Forwarded-Proto": "https"})
            response = connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException):
            return 525, b""


def a_first_certificate_behind_a_cdn(lab):
    """The CDN redirects all HTTP, and calls a host by HTTPS without verifying it, like Cloudflare's mode Full."""
    class Edge(Handler):
        def do_GET(self):
            if isinstance(self.request, ssl.SSLSocket):
                status, body = fetch_unverified(lab, lab.peers[1].addr, "cdn.example", self.path)
                self.answer(status, [], body)
            else:
                self.answer(301, [("Location", "https://cdn.example" + self.path)], b"")

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*make_certificate(lab, "cdn.example"))
    lab.ca.serve(80, None, Edge)
    lab.ca.serve(443, tls, Edge)
    lab.ca.resolve("cdn.example", lab.ca.address)
    lab.site("cdn", "cdn.example")
    lab.await_state("cdn.example", "pending", "--trusted-proxies")
    lab.ca.intercept = lambda path: (503, {"type": "urn:ietf:params:acme:error:serverInternal", "status": 503})
    lab.peers[0].kith("ingress", "set", "--trusted-proxies", lab.ca.address)
    lab.await_state("cdn.example", "failing", "No order was placed")
    expect("the site meanwhile", fetch_unverified(lab, lab.ca.address, "cdn.example", "/"), (200, b"cdn"))
    expect("HTTP, and a name without a route",
           (lab.get(lab.peers[1], "cdn.example"), fetch_unverified(lab, lab.peers[1].addr, "x.example", "/")),
           ((200, "cdn"), (525, b"")))
    lab.ca.intercept = lambda path: None
    lab.peers[0].kith("certs", "retry", "cdn.example")
    for peer in lab.peers:
        await_site(lab, "cdn.example", "cdn", peer, secure=True)
    lab.peers[0].kith("ingress", "set", "--trusted-proxies", "none")


def a_balancer_names_its_client(lab):
    """HAProxy on the second host sends versions 1 and 2 of the PROXY protocol. Nobody else can send it."""
    host, balancer = lab.peers
    lab.site("office", {"host": "office.example", "allow_from": [lab.ca.address], "redirect": False})
    lab.site("vpn", {"host": "vpn.example", "allow_from": [balancer.addr, "192.0.2.7"]})
    expect_in("a bad range", "not an IP address", host.kith("ingress", "set", "--proxy-protocol", "lb.example", check=False).stderr)
    for text, warns in ((host.addr.rpartition(".")[0] + ".0/24", True), ("198.51.100.0/24,2001:db8::/32", False)):
        expect("a warning of " + text, "contains the host" in host.kith("ingress", "set", "--proxy-protocol", text), warns)
    host.kith("ingress", "set", "--proxy-protocol", balancer.addr)
    config = write(lab, "balancer.cfg", BALANCER.format(own=balancer.addr, host=host.addr))
    with inside("/run/netns/" + lab.hosts.name(2)), Foreign(lab, "balancer", [str(lab.programs / "haproxy"), "-db", "-f", config], False):
        await_site(lab, "office.example", "office", balancer, port=8080)
        await_site(lab, "shop.example", "shop", balancer, port=8443, secure=True)
        eventually("the balancer's address", [balancer], lambda peer: lab.get(peer, "vpn.example", port=8080)[0], 403, 30)
        expect("the redirect", lab.get(balancer, "shop.example", port=8080), (308, "https://shop.example/"))
    await_site(lab, "office.example", "office")
    with socket_in(lab.ca.place, seconds=30) as client:
        client.connect((host.addr, 80))
        client.sendall(b"PROXY TCP4 192.0.2.7 192.0.2.1 1 80\r\nGET / HTTP/1.1\r\nHost: vpn.example\r\n\r\n")
        expect("a forged header", client.recv(12), b"HTTP/1.1 400")
    host.kith("ingress", "set", "--proxy-protocol", "none")
    expect("the setting", host.ask("ingress")["proxy_protocol"], [])


def all_names_have_a_default_certificate(lab):
    """It is self-signed until the route names a secret, and never replaces that of another name."""
    lab.site("rest", "*")
    eventually("any name", lab.peers, lambda peer: fetch_unverified(lab, peer.addr, "x.example", "/"), (200, b"rest"), 60)
    await_site(lab, "x.example", "rest")
    for _ in range(2):
        paths = make_certificate(lab, "x.example", "shop.example")
        lab.peers[0].kith("secret", "set", "default", write(lab, "both", "".join(pathlib.Path(path).read_text() for path in paths)))
        lab.site("rest", {"host": "*", "certificate": "default"})
        trust = ssl.create_default_context(cafile=paths[0])
        eventually("the handshake", lab.peers, lambda peer, t=trust: lab.ca.handshake(peer.addr, "x.example", t).startswith("!"), False, 60)
        await_site(lab, "shop.example", "shop", secure=True)


def main():
    with HttpsLab(2) as lab:
        lab.start().wait_alive(90)
        return story(*on(lab, traefik_hands_over, pem_files_are_imported, a_first_certificate_behind_a_cdn, a_balancer_names_its_client,
                         all_names_have_a_default_certificate))


if __name__ == "__main__":
    finish(main)
