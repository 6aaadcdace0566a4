#!/usr/bin/python3
"""More faults for the cluster of long_paths.py: closed ports, MTU settings, stopped daemons and unreachable hosts."""
import json
import pathlib
import signal
import sys
import time

from long_nat import connects
from long_paths import NARROW, alerts, await_alert, await_end, fetches_large_file, firewall, health, main, timed_wait
from cluster import expect, finish
from networked import run_in

NO_TUNNEL = "udp dport 5482 drop"
NO_INBOUND = 'iifname "e*" tcp dport 5484-5488 drop'
REPORT_S = 30


def restart(cluster, peer, *flags):
    peer.signal(signal.SIGTERM)
    peer.wait_end(60)
    peer.start(*flags)
    cluster.wait_alive(60)


def link_mtu(place, prefix):
    return next(link["mtu"] for link in json.loads(run_in(place, "ip", "-j", "link")) if link["ifname"].startswith(prefix))


def a_stopped_daemon(cluster):
    """Its paths are not reported."""
    cluster.peers[1].kill()
    time.sleep(REPORT_S)
    expect("alerts", alerts(cluster, "tunnel-blocked") | alerts(cluster, "forwarding-blocked"), {})
    cluster.peers[1].start()
    cluster.wait_alive(60)


def all_tunnels_are_blocked(cluster):
    """No host is better than another, so all stay with the load balancer."""
    with firewall(cluster, 2, "input", NO_TUNNEL), firewall(cluster, 3, "input", NO_TUNNEL):
        await_alert(cluster, "tunnel-blocked", "h1", "h3 (UDP port 5482)")
        timed_wait("all alerts", lambda: len(alerts(cluster, "tunnel-blocked")) == 3)
        expect("the health URLs", health(cluster), ["ok"] * 3)
    await_end(cluster, "tunnel-blocked")


def a_closed_mesh_port(cluster):
    """It is reported for a host with a service on its own network."""
    cluster.apply(json.dumps({"service": "plain", "run": {"image": cluster.probe_image(), "args": ["-p", "${addr}:${port.http}"]},
                              "ports": {"http": "auto"}, "ingress": "plain.test", "place": {"require": {"node.hostname": "h3"}}}))
    cluster.wait_healthy(120)
    with firewall(cluster, 3, "input", "tcp dport 5481 drop"):
        await_alert(cluster, "mesh-blocked", "h1", "5481 of: h3,")
    await_end(cluster, "mesh-blocked")
    with open(cluster.peers[2].log, encoding="utf-8") as log:
        expect("warnings about the checks", [line for line in log if "mesh:" in line and "refused" in line], [])


def an_explicit_mtu(cluster):
    """It is kept, and the loss is reported."""
    restart(cluster, cluster.peers[2], "--network-mtu", "1400")
    with firewall(cluster, 1, *NARROW):
        await_alert(cluster, "mtu-too-large", "h3", "reach: h1,")
    await_end(cluster, "mtu-too-large")
    restart(cluster, cluster.peers[2])


def a_vpn(cluster):
    """The tunnel fits into a route of 1280 bytes to a peer, and a new container still gets 1280."""
    run_in(cluster.place(1), "ip", "route", "add", cluster.address(3), "dev", "e1", "mtu", "1280")
    timed_wait("the tunnel's MTU", lambda: link_mtu(cluster.place(1), "kithw") == 1200)
    cluster.peers[0].kith("restart", "web", timeout=120)
    timed_wait("the container's MTU", lambda: [link_mtu(cluster.container(i), "eth0") for i in cluster.instances("web")] == [1280])
    timed_wait("the file", lambda: fetches_large_file(cluster))


def count_logged(peer, text):
    return pathlib.Path(peer.log).read_text().count(text)


def a_changed_address(cluster):
    """The host stays reachable, also once its neighbours have left the tunnel, and reports the lost address."""
    cluster.hosts.move(3, cluster.address(33))
    await_alert(cluster, "address-lost", "h3", cluster.address(3))
    timed_wait("exec", lambda: cluster.execute("db", "cat", "/srv/ok") == "ok")
    # The daemons' connections stay in the tunnel, which must not hide the next step's fault.
    timed_wait("the direct paths", lambda: all(count_logged(peer, "h3 accepts direct connections again") for peer in cluster.peers[:2]))
    deaths = count_logged(cluster.peers[0], "h3 is dead")
    time.sleep(15)
    expect("how often h3 was declared dead", count_logged(cluster.peers[0], "h3 is dead"), deaths)
    cluster.hosts.move(3, cluster.address(3))
    await_end(cluster, "address-lost")


def one_host_cannot_connect(cluster):
    """h3 stays alive, because h2 reaches it, as in the same home. h1 uses the tunnel."""
    with firewall(cluster, 3, "input", "ip saddr %s %s" % (cluster.address(1), NO_INBOUND)):
        timed_wait("a connection", lambda: connects(cluster.place(1), cluster.address(3)))
        timed_wait("exec", lambda: cluster.execute("db", "cat", "/srv/ok") == "ok")


def two_hosts_behind_nat(cluster):
    """They have no path to each other, and are named."""
    rules = "ip saddr %s drop; " + NO_INBOUND
    with firewall(cluster, 2, "input", rules % cluster.address(3)), firewall(cluster, 3, "input", rules % cluster.address(2)):
        timed_wait("no-path", lambda: any("h2" in text and "h3" in text for text in alerts(cluster, "no-path").values()))
    await_end(cluster, "no-path")
    cluster.wait_alive(60)


def a_flapping_host(cluster):
    """It can only connect outwards, and has no tunnel."""
    with firewall(cluster, 3, "input", NO_TUNNEL + "; " + NO_INBOUND):
        await_alert(cluster, "host-flapping", "h3", "repeatedly declared dead")
        for _ in range(10):
            time.sleep(1)
            expect("flapping hosts", list(alerts(cluster, "host-flapping")), ["h3"])
    await_end(cluster, "host-flapping")


STEPS = [a_stopped_daemon, all_tunnels_are_blocked, a_closed_mesh_port, an_explicit_mtu, a_vpn, a_changed_address, one_host_cannot_connect,
         two_hosts_behind_nat, a_flapping_host]
finish(lambda: main(*[step for step in STEPS if not sys.argv[1:] or step.__name__ in sys.argv[1:]]))
