#!/usr/bin/python3
"""HTTP by names: a page whose own name leads to this host reads and changes nothing; people's names for it work."""
import os
import re
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, expect, on, story, wait  # noqa: E402
from web import PORT, curl, url  # noqa: E402

PAGE = ("-H", "Host: evil.example:5486", "-H", "Sec-Fetch-Site: same-origin")  # as a browser that shows evil.example sends it
SERVICE = "service: bad\nrun: {exec: [/bin/sleep, '1000']}\n"


def a_page_whose_name_leads_here_gets_nothing(cluster):
    """With --insecure too: no program is started, nothing is read, by Kith's paths, Consul's, and WebSocket."""
    peer = cluster.peers[0]
    status, _, body = curl("-X", "PUT", *PAGE, "--data-binary", SERVICE, url(peer, "/api/v1/services"))
    expect("a page applies a service", status, 421)
    if "--http-name" not in body or "evil.example" not in body:
        raise Failed("the answer does not say what to do: " + body)
    expect("services", peer.ask("services"), [])
    for path in ("/api/v1/members", "/v1/catalog/nodes", "/v1/kv/a", "/metrics", "/api/v1/changes", "/nothing"):
        expect(path, curl(*PAGE, url(peer, path))[0], 421)
    upgrade = ("-H", "Connection: Upgrade", "-H", "Upgrade: websocket", "-H", "Sec-WebSocket-Version: 13",
               "-H", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")
    expect("a WebSocket", curl(*PAGE, *upgrade, url(peer, "/api/v1/changes"))[0], 421)


def a_page_is_known_by_its_origin(cluster):
    """Where the browser does not say Sec-Fetch-Site: a page of this server, by whatever name, may change things; another port's may not."""
    peer = cluster.peers[0]
    for origin, status in (("http://%s:%d" % (peer.addr, PORT), 404), ("http://%s:8080" % peer.addr, 403), ("null", 403)):
        expect("a page of " + origin, curl("-X", "POST", "-H", "Origin: " + origin, url(peer, "/api/v1/services/none/stop"))[0], status)


def names_of_this_host_are_taken(cluster):
    """Its address, localhost, the system's name for it, its name in the cluster, names that its DNS answers, and those that were given."""
    peer = cluster.peers[0]
    for name in (peer.addr, "localhost", socket.gethostname(), peer.name, "web.service.kith", "kith.example.com"):
        expect(name, curl("-H", "Host: %s:%d" % (name, PORT), url(peer, "/v1/catalog/nodes"))[0], 200)


def answers(peer, *requests):
    """What comes back for these bytes on one connection until the server ends it, or is silent."""
    got = b""
    with socket.create_connection((peer.addr, PORT), timeout=20) as client:
        client.sendall(b"".join(requests))
        client.shutdown(socket.SHUT_WR)
        while True:
            part = client.recv(65536)
            if not part:
                return got.decode()
            got += part


def requests_that_two_servers_read_in_two_ways_are_refused(cluster):
    """No Host, two of them, or two lengths of a body; and nothing behind such a request is taken for another."""
    peer = cluster.peers[0]
    behind = b"GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\n\r\n"
    put = b"PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n"
    for what, request in (
            ("no Host", b"GET /v1/status/leader HTTP/1.1\r\n\r\n"),
            ("two", b"GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\nHost: evil.example\r\n\r\n"),
            ("a length and chunks", put + b"Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"),
            ("chunks and a length", put + b"Transfer-Encoding: chunked\r\nContent-Length: 4\r\n\r\n0\r\n\r\n"),
            ("two lengths", put + b"Content-Length: 0\r\nContent-Length: 4\r\n\r\n")):
        text = answers(peer, request, behind)
        expect(what, re.findall(r"^HTTP/1.1 (\d+)", text, re.M), ["400"])
    if " 200 " not in answers(peer, b"GET /v1/status/leader HTTP/1.0\r\n\r\n"):
        raise Failed("a check by HTTP/1.0, as HAProxy's, is refused")


def whoever_has_the_token_may_use_any_name():
    """With keys: a proxy that passes its clients' names on needs nothing but the token."""
    with Cluster(1) as cluster:
        peer = cluster.peers[0].start()
        cluster.wait_alive(60)
        target = url(peer, "/v1/catalog/nodes")
        wait("HTTP", lambda: curl(target)[0] == 200, 20)
        with open(os.path.join(peer.data, "http.token"), encoding="utf-8") as file:
            token = file.read().strip()
        expect("without", curl("-H", "Host: kith.example.com", target)[0], 421)
        expect("with another", curl("-H", "Host: kith.example.com", "-H", "X-Consul-Token: x" + token, target)[0], 421)
        expect("with it", curl("-H", "Host: kith.example.com", "-H", "X-Consul-Token: " + token, target)[0], 200)
        expect("as a parameter", curl("-H", "Host: kith.example.com", target + "?token=" + token)[0], 200)


def main():
    with Cluster(1, secure=False) as cluster:
        peer = cluster.peers[0].start("--insecure", "--http-name", "kith.example.com")
        cluster.wait_alive(60)
        wait("HTTP", lambda: curl(url(peer, "/v1/catalog/nodes"))[0] == 200, 20)
        return story(*on(
            cluster,
            a_page_whose_name_leads_here_gets_nothing,
            a_page_is_known_by_its_origin,
            names_of_this_host_are_taken,
            requests_that_two_servers_read_in_two_ways_are_refused,
        ), whoever_has_the_token_may_use_any_name)


if __name__ == "__main__":
    sys.exit(main())
