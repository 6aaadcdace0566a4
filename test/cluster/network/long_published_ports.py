#!/usr/bin/python3
"""Published ports across hosts: clients' addresses, autoscaling, and waking. With $KITH_BUILD_0_3_0, h2 begins with that release."""
import contextlib
import os
import select
import socket
import struct
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_not_in, finish, on, story, wait  # noqa: E402
from networked import run_in, socket_in  # noqa: E402
from ports_lab import PortsLab, connect, listen  # noqa: E402

OLD_BUILD = os.environ.get("KITH_BUILD_0_3_0")
SLEEPER = """service: %s
run: {image: "%s", exec: [sh, -c, "sleep 1; exec %s"]}
stop: {grace: 100ms}
place: {require: {host: h2}}
scale: {min: 0, max: 3, by: requests, at_once: 2}
network: {publish: ["%s"], ipv6: true}
---
"""


def backend(lab):
    return lab.container(lab.instance("web", lab.peers[1]))


def gateway(lab):
    return lab.instance("other", lab.peers[0])["addr"].rpartition(".")[0] + ".1"


def await_source(lab, place, address, wanted):
    wait("%s at %s to appear as %s" % (place, address, wanted), lambda: lab.get(place, address, 8080).split()[-1:] == [wanted], 120)


def open_stream(lab, source):
    """Both ends of a connection through h1 whose server sees that address."""
    def attempt():
        with contextlib.suppress(OSError):
            client = socket_in(lab.outside)
            client.connect((lab.address(1), 8000))
            client.settimeout(60)
            server, seen = lab.server.accept()
            server.settimeout(60)
            return seen[0] == source and (client, server)
        return None

    return wait("a connection from " + source, attempt, 120)


def exchange(ends):
    data = os.urandom(200_000)
    for sender, receiver in (ends, reversed(ends)):
        threading.Thread(target=sender.sendall, args=(data,), daemon=True).start()
        expect("the data arrive", receiver.makefile("rb").read(len(data)) == data, True)


def restart(lab, peer):
    peer.kill()
    peer.kithd = ""
    lab.start_daemon(peer)
    lab.wait_alive(120)


def falls_back(lab):
    """Towards an old host, and behind a firewall, clients have the host's address. Connections outlast each change, and restarts."""
    first, second, _ = lab.peers
    streams = [open_stream(lab, gateway(lab))] if OLD_BUILD else []
    run_in(lab.place(1), "nft", "table ip test { chain input { type filter hook input priority 0; udp dport 5491 drop; }; }")
    for peer in (second, first):
        restart(lab, peer)
    streams.append(open_stream(lab, gateway(lab)))
    run_in(lab.host(first), "nft", "delete table ip test")
    streams.append(open_stream(lab, lab.outside_address))
    for peer in (first, second):
        peer.kill()
        exchange(streams[-1])
        restart(lab, peer)
    await_source(lab, lab.outside, first.addr, lab.outside_address)
    for ends in streams:
        exchange(ends)


def keeps_addresses(lab):
    """TCP and UDP keep the client's address at every host, also if one socket uses all of them."""
    with listen(backend(lab), 7000, udp=True) as server, socket_in(lab.outside, udp=True, seconds=60) as client:
        senders = {}
        for peer in lab.peers:
            await_source(lab, lab.outside, peer.addr, lab.outside_address)
            client.sendto(bytes(4000), (peer.addr, 8000))
            data, senders[peer] = server.recvfrom(5000)
            expect("the datagram", (len(data), senders[peer][0]), (4000, lab.outside_address))
        for peer, sender in senders.items():
            server.sendto(bytes(4000), sender)
            expect("the reply", client.recvfrom(5000), (bytes(4000), (peer.addr, 8000)))


def serves_inside_clients(lab):
    """Hosts and containers reach the port, including the backend and its host with any address."""
    first, second, third = lab.peers
    for place in (lab.host(first), lab.host(second), backend(lab), lab.container(lab.instance("other", first))):
        await_source(lab, place, first.addr, gateway(lab))
    await_source(lab, lab.host(first), "127.0.0.1", gateway(lab))
    await_source(lab, lab.host(third), first.addr, third.addr)
    for peer in (first, second):
        run_in(lab.host(peer), "ip", "address", "add", "192.0.2.%d/24" % peer.number, "dev", "e%d" % peer.number)
    await_source(lab, lab.host(second), "192.0.2.1", gateway(lab))


def reports_path_mtu(lab):
    """Each side learns of a narrow path."""
    ends = open_stream(lab, lab.outside_address)
    with connect(lab.outside, lab.address(1), 8000, udp=True) as client:
        client.send(bytes(1450))
        wait("the client's MTU", lambda: client.getsockopt(socket.IPPROTO_IP, 14) < 1420, 60)  # IP_MTU
    run_in(lab.host(lab.peers[0]), "ip", "route", "add", lab.outside_address, "dev", "e1", "mtu", "lock", "900")
    exchange(ends)
    expect("the server's MTU", ends[1].getsockopt(socket.IPPROTO_IP, 14), 900)
    run_in(lab.host(lab.peers[0]), "ip", "route", "del", lab.outside_address)


def refuses_forged_clients(lab):
    """Only the kernels of the hosts can send through the client tunnel."""
    first, second, _ = lab.peers
    target = lab.instance("web", second)["addr"]
    header = struct.pack("!BBHIBBH4s4s", 0x45, 0, 34, 0, 64, 17, 0, socket.inet_aton("198.51.100.1"), socket.inet_aton(target))
    checksum = struct.pack("!H", -int.from_bytes(header, "big") % 0xffff)
    packet = struct.pack("!II", 0x0c000001, 0) + header[:10] + checksum + header[12:] + struct.pack("!4H", 9, 7001, 14, 0) + b"forged"
    target_gateway = target.rpartition(".")[0] + ".1"

    def send(place, address):
        with contextlib.suppress(OSError), socket_in(place, udp=True) as sender:
            sender.sendto(packet, (address, 5491))

    with listen(backend(lab), 7001, udp=True) as server:
        for place in (lab.outside, lab.host(first), lab.host(second), backend(lab), lab.container(lab.instance("other", first))):
            for address in (second.addr, target_gateway, "127.0.0.1"):
                send(place, address)
        expect("a forged packet arrives", select.select([server], [], [], 1)[0], [])
        first.kill()
        run_in(lab.host(first), "nft", "flush chain ip kith wrap")
        send(lab.host(first), target_gateway)
        expect("the same packet without the rule", server.recv(100), b"forged")
    restart(lab, first)


def count(lab, service):
    return next(s["count"] for s in lab.peers[0].ask("services") if s["name"] == service)


def wakes_services(lab):
    """The first client of a sleeping service is served, although the service listens late."""
    expect_not_in("the rules without sleeping services", "log group", run_in(lab.host(lab.peers[0]), "nft", "list", "ruleset"))
    services = {"four": ("httpd -f -h /srv", "8004:80"), "six": ("httpd -f -h /srv", "8006:80"), "udp": ("sleep 9999", "8005:7000/udp")}
    lab.apply("".join(SLEEPER % (name, lab.probe_image(), *rest) for name, rest in services.items()))
    for name in services:
        lab.instance(name, lab.peers[1])
        lab.peers[0].kith("scale", name, "0")
    wait("no instance", lambda: not any(lab.instances(name) for name in services), 120)
    wait("the ports to sleep", lambda: run_in(lab.host(lab.peers[0]), "nft", "list map ip kith ports").count("asleep") == 3, 120)
    wait("IPv6", lambda: "[::]:8006" in run_in(lab.host(lab.peers[0]), "ss", "-ltn"), 120)
    with connect(lab.outside, lab.address(1), 8005, udp=True) as client:
        client.send(b"first")
        with listen(lab.container(lab.instance("udp", lab.peers[1])), 7000, udp=True) as server:
            data, sender = server.recvfrom(100)
            server.sendto(data, sender)
            expect("UDP", client.recv(100), b"first")
    expect("the counts of the others", (count(lab, "four"), count(lab, "six")), (0, 0))
    expect("IPv4", lab.get(lab.outside, lab.address(1), 8004, "/ok", 120), "ok")
    expect("IPv6", lab.get(lab.outside, lab.address6(1), 8006, "/ok", 120), "ok")


def counts_connections(lab):
    """Open connections add instances, even without traffic."""
    with contextlib.ExitStack() as clients:
        for address, port in [(lab.address(1), 8004), (lab.address6(1), 8006)] * 12:
            clients.enter_context(connect(lab.outside, address, port))
        wait("three instances each", lambda: count(lab, "four") == count(lab, "six") == 3, 120)


def main():
    with PortsLab() as lab:
        if OLD_BUILD:
            lab.peers[1].kithd = os.path.join(OLD_BUILD, "kithd")
        lab.boot()
        lab.apply(lab.service("web", "host: h2", 'network: {publish: ["8080:80", "8000:7000", "8000:7000/udp"]}')
                  + lab.service("other", "host: h1", "network: {networks: [other]}"))
        with listen(backend(lab), 7000) as lab.server:
            return story(*on(lab, falls_back, keeps_addresses, serves_inside_clients, reports_path_mtu, refuses_forged_clients,
                             wakes_services, counts_connections))


finish(main)
