#!/usr/bin/python3
"""Debian's ufw is enabled on a host of a running cluster. Its rules and files exist only in this test's namespaces."""
import json
import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / path) for path in ("../../../scripts/lib", "../../support/labs")]
import images  # noqa: E402
from cluster import eventually, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers import ufw as ufw_package  # noqa: E402
from networked import NetworkedCluster, run_in, socket_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402

PATIENCE_S = 120


def install_ufw(peer):
    files = pathlib.Path(peer.data + ".ufw")
    ufw_package.unpack(files)
    peer.prefix = ["unshare", "--mount", "sh", "-ec", ufw_package.MOUNT + '; exec "$@"', str(files)]


def ufw(cluster, words):
    peer = cluster.peers[1]
    run_in(cluster.host(peer), "nsenter", f"--mount=/proc/{peer.pid}/ns/mnt", "ufw", *words.split())


def closed_ports(cluster):
    """As the other host finds them."""
    def connects(port):
        with socket_in(cluster.place(1), seconds=2) as client:
            return client.connect_ex((cluster.address(2), port)) == 0

    return [port for port in (80, 5484, 5485, 5488) if not connects(port)]


def await_alert(cluster, ports):
    def reported(peer):
        return [(alert["subject"], alert["text"].partition("ufw blocks TCP ")[2].partition(", the rule")[0])
                for alert in peer.ask("alerts") if alert["rule"] == "firewall-closed"]

    expect("the closed ports", closed_ports(cluster), ports)
    eventually("the alert", cluster.peers, reported, [("h2", ", ".join(map(str, ports)))] if ports else [], PATIENCE_S)


def enabling_it_raises_an_alert(cluster):
    """The status fails, although the hosts keep their connections."""
    for words in ("logging off", "allow 22/tcp", "--force enable"):
        ufw(cluster, words)
    await_alert(cluster, [80, 5484, 5485, 5488])
    status = cluster.peers[0].kith("status", check=False)
    expect_in("the status", "firewall of h2", status.stdout)
    expect("its exit status", status.returncode, 1)


def narrow_rules_end_it(cluster):
    """They allow only the other host."""
    ufw(cluster, f"allow proto tcp from {cluster.address(1)} to any port 80,5481:5488")
    await_alert(cluster, [])


def a_rule_closes_only_the_ingress(cluster):
    """The first rule that matches decides."""
    ufw(cluster, "insert 1 deny http")
    await_alert(cluster, [80])


def main():
    images.need("iptables")
    with NetworkedCluster(2) as cluster:
        provide_haproxy(cluster.folder)
        install_ufw(cluster.peers[1])
        cluster.start().wait_alive(PATIENCE_S)
        cluster.apply(json.dumps({"service": "web", "run": {"image": cluster.probe_image()}, "network": "private", "ports": {"http": 80},
                                  "ingress": "web.test"}))
        wait("the ingress", lambda: not closed_ports(cluster), PATIENCE_S)
        return story(*on(cluster, enabling_it_raises_an_alert, narrow_rules_end_it, a_rule_closes_only_the_ingress))


if __name__ == "__main__":
    finish(main)
