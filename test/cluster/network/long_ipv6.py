#!/usr/bin/python3
"""IPv6 at the edges of private networks, on hosts that get their route from router advertisements."""
import contextlib
import json
import os
import pathlib
import socket
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Failed, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster, inside, run_in, socket_in  # noqa: E402
from proxied import debian_haproxy  # noqa: E402

REMOTE = "2001:db8:ffff::1"  # behind the router
PREFIX = "fd3c:91e7:5ab2::/96"
SERVICES = {
    "web": {"ports": ["8080:80", "0.0.0.0:8081:80", "127.0.0.1:8082:80"]},
    "neighbour": {},
    "internal": {"networks": ["internal"]},
    "legacy": {"networks": ["legacy"], "ports": ["8083:80"]},
    "vpn": {"cap_add": ["NET_ADMIN"]},
}


def public(peer):
    return "2001:db8::%d" % peer.number


def uplink(place):
    return json.loads(run_in(place, "ip", "-j", "route", "get", "10.84.0.250"))[0]["dev"]


def at(cluster, service):
    return cluster.container(cluster.instances("shop-" + service)[0])


def addresses(place):
    links = json.loads(run_in(place, "ip", "-j", "-6", "address", "show", "scope", "global"))
    return [address["local"] for link in links for address in link["addr_info"] if address]


def deploy(cluster, **more):
    common = {"image": cluster.probe_image(), "deploy": {"placement": {"constraints": ["node.hostname == h1"]}}}
    file = pathlib.Path(cluster.folder, "compose.yaml")
    file.write_text(json.dumps({"name": "shop", "services": {name: common | keys for name, keys in (SERVICES | more).items()},
                                "networks": {"internal": {"internal": True}, "legacy": {"enable_ipv6": False}}}))
    cluster.peers[0].kith("deploy", "-f", str(file), timeout=180)


def advertise_router(cluster):
    with inside(cluster.outside), socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as router:
        router.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        link = socket.if_nametoindex(uplink(cluster.outside))
        router.bind(("fe80::ff", 0, 0, link))
        router.sendto(struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, 9000, 0, 0), ("ff02::1", 0, 0, link))  # RFC 4861, 4.2


def sender_seen(source, target, address, sender="::"):
    """The source address with which a datagram arrives, or None. Unlike a connection, it needs no way back."""
    with socket_in(target, udp=True, seconds=1, family=socket.AF_INET6) as server, \
            socket_in(source, udp=True, family=socket.AF_INET6) as client:
        server.bind(("::", 0))
        client.bind((sender, 0))
        with contextlib.suppress(OSError):
            client.sendto(b"hello", (address, server.getsockname()[1]))
            return server.recvfrom(16)[1][0]
    return None


def await_outgoing(cluster, service):
    def connect():
        with socket_in(cluster.outside, family=socket.AF_INET6) as server, \
                socket_in(at(cluster, service), family=socket.AF_INET6) as client:
            server.bind((REMOTE, 0))
            server.listen()
            if client.connect_ex(server.getsockname()):
                raise Failed("no connection")
            connection, sender = server.accept()
            connection.close()
            return sender[0]
    expect("the address that the outside sees", wait("a connection of " + service, connect, 60), public(cluster.peers[0]))


def await_port(cluster, port):
    for peer in cluster.peers:
        wait(f"port {port} of {peer.name}", lambda p=peer: cluster.get(cluster.outside, public(p), port, "/ok") == "ok", 60)


def ipv6_state(cluster, peer):
    place = cluster.host(peer)
    return (run_in(place, "nft", "list", "tables", "ip6").count("kith"), run_in(place, "ip", "-6", "rule").count(PREFIX),
            int(run_in(place, "cat", "/proc/sys/net/ipv6/conf/all/forwarding")), run_in(place, "ss", "-6ltnp").count("haproxy"))


def nothing_without_a_route(cluster):
    """Hosts without a default route for IPv6 set nothing up."""
    deploy(cluster)
    wait("IPv4", lambda: cluster.get(cluster.outside, cluster.address(2), 8080, "/ok") == "ok", 60)
    expect("tables, rules, forwarding and listeners", [ipv6_state(cluster, peer) for peer in cluster.peers], [(0, 0, 0, 0)] * 2)
    expect("the addresses of a container", addresses(at(cluster, "web")), [])


def late_route(cluster):
    """Running containers get IPv6 with the host's route, which stays. A firewall that drops forwarded packets lets them pass."""
    host = cluster.host(cluster.peers[0])
    run_in(host, "ip6tables", "-P", "FORWARD", "DROP")
    advertise_router(cluster)
    await_outgoing(cluster, "web")
    run_in(host, "ip6tables", "-P", "FORWARD", "ACCEPT")
    expect_in("the default route", "proto ra", run_in(host, "ip", "-6", "route", "show", "default"))
    for service in ("internal", "legacy", "vpn"):
        expect("the addresses of " + service, addresses(at(cluster, service)), [])


def published_ports(cluster):
    """A port without an address responds over IPv6 on each host, although the container listens on IPv4 only."""
    await_port(cluster, 8080)
    for port in (8081, 8082, 8083):
        expect("port %d" % port, cluster.get(cluster.outside, public(cluster.peers[0]), port), "Connection refused")


def port_in_use(cluster):
    """A port that another program has on IPv6 is reported until it is free. A new container has its address from the start."""
    peer = cluster.peers[1]
    with socket_in(cluster.host(peer), family=socket.AF_INET6) as other:
        other.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        other.bind(("::", 8084))
        other.listen()
        deploy(cluster, late={"ports": ["8084:80"], "entrypoint": ["sh", "-ec", "grep ^fd3c /proc/net/if_inet6; exec httpd -f -h /srv"]})
        wait("the report", lambda: "h2: IPv6: cannot listen on [::]:8084" in json.dumps(peer.ask("ports")), 60)
        wait("the alert", lambda: "of h2 have no IPv6" in peer.kith("status", check=False).stdout, 90, 1)
        await_port(cluster, 8080)
    await_port(cluster, 8084)
    await_outgoing(cluster, "late")
    wait("the end of the report", lambda: "IPv6" not in json.dumps(peer.ask("ports")), 60)


def expect_isolated(cluster, web, neighbour):
    for name, source in (("a container", neighbour), ("the outside", cluster.outside)):
        expect("a datagram from " + name, sender_seen(source, web, addresses(web)[0]), None)


def isolation(cluster):
    """Nothing reaches a container over IPv6, a container cannot use another address, and the host is no router for others."""
    first, second = cluster.peers
    web, neighbour = at(cluster, "web"), at(cluster, "neighbour")
    wait("a datagram that is allowed", lambda: sender_seen(neighbour, cluster.outside, REMOTE), 60)
    run_in(cluster.outside, "ip", "route", "add", PREFIX, "via", public(first))
    expect_isolated(cluster, web, neighbour)
    for forged in (addresses(web)[0], "2001:db8::77"):
        run_in(neighbour, "ip", "address", "add", forged, "dev", "eth0", "nodad")
        expect("a datagram from " + forged, sender_seen(neighbour, cluster.outside, REMOTE, forged), None)
        run_in(neighbour, "ip", "address", "del", forged, "dev", "eth0")
    run_in(cluster.host(second), "ip", "route", "add", REMOTE, "via", public(first))
    expect("a datagram routed through the host", sender_seen(cluster.host(second), cluster.outside, REMOTE), None)


def without_the_daemon(cluster):
    """Connections outlive kithd. Containers stay isolated while the table is missing, and kithd restores it."""
    peer = cluster.peers[0]
    web, neighbour = at(cluster, "web"), at(cluster, "neighbour")
    run_in(cluster.host(peer), "nft", "delete table ip6 kith")
    wait("the table", lambda: ipv6_state(cluster, peer)[0], 30)
    with socket_in(cluster.outside, seconds=30, family=socket.AF_INET6) as held:
        held.connect((public(peer), 8080))
        peer.kill()
        expect("a new connection", cluster.get(cluster.outside, public(peer), 8080, "/ok", 30), "ok")
        run_in(cluster.host(peer), "nft", "delete table ip6 kith")
        expect_isolated(cluster, web, neighbour)
        peer.start()
        wait("the table", lambda: ipv6_state(cluster, peer)[0], 60)
        held.sendall(b"GET /ok HTTP/1.0\r\n\r\n")
        expect_in("the response on the old connection", "200 OK", held.recv(4096).decode())
    cluster.wait_alive(60)
    cluster.wait_healthy(60)
    await_outgoing(cluster, "web")
    expect_not_in("the ports", "IPv6", json.dumps(peer.ask("ports")))


def removal(cluster):
    """Nothing remains after the last stack."""
    cluster.peers[0].kith("down", "shop", timeout=180)
    for peer in cluster.peers:
        wait("the cleanup of " + peer.name, lambda p=peer: ipv6_state(cluster, p) == (0, 0, 0, 0), 90, 0.5)
        wait("the cleanup of ip6tables", lambda p=peer: "kith" not in run_in(cluster.host(p), "ip6tables", "-S"), 30, 0.5)


def add_addresses(place, *prefixes):
    run_in(place, "sh", "-c", "echo 0 >/proc/sys/net/ipv6/conf/all/disable_ipv6")
    for prefix in prefixes:
        run_in(place, "ip", "address", "add", prefix, "dev", uplink(place), "nodad")


def main():
    os.environ["PATH"] = os.path.dirname(debian_haproxy()) + ":" + os.environ["PATH"]
    with NetworkedCluster(2) as cluster:
        add_addresses(cluster.outside, "2001:db8::ff/64", "fe80::ff/64", REMOTE)
        run_in(cluster.outside, "sh", "-c", "echo 1 >/proc/sys/net/ipv6/conf/all/forwarding")
        for peer in cluster.peers:
            add_addresses(cluster.host(peer), public(peer) + "/64")
        cluster.start().wait_alive(60)
        return story(*on(cluster, nothing_without_a_route, late_route, published_ports, port_in_use, isolation, without_the_daemon,
                         removal))


if __name__ == "__main__":
    finish(main)
