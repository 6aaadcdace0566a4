#!/usr/bin/python3
"""Checks of registered services are limited by the address that they connect to, not by the text of their target."""
import json
import os
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Peer, expect, finish, on, story, wait  # noqa: E402
from hosts import Namespaces, ip_batch  # noqa: E402
from web import get, put  # noqa: E402

# Both are on the loopback device of the test's own namespace.
ADDRESSES = {"near": "169.254.7.7", "far": "192.0.2.7"}


class Host(Peer):
    """It has an /etc/hosts of its own."""

    def command(self, *flags):
        mount = 'mount --bind "$0" /etc/hosts && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", mount, os.path.join(self.cluster.folder, "hosts"), *super().command(*flags)]


def register(peer, name, host):
    return put(peer, "/v1/agent/service/register",
               json.dumps({"Name": name, "Address": host, "Check": {"TCP": host + ":7000", "Interval": "1s"}}))


def a_name_does_not_lead_to_a_link_local_address(cluster):
    """Of two names whose addresses both accept connections, the link-local one is not connected to."""
    peer = cluster.peers[0]
    with socket.create_server(("", 7000)):
        for name in ADDRESSES:
            wait("the registration", lambda name=name: register(peer, name, name + ".example")[0] == 200, 30)

        def results():
            found = {c["ServiceName"]: c["Status"] for c in get(peer, "/v1/agent/checks")[0].values() if "TCP connect" in c["Output"]}
            return len(found) == 2 and found

        expect("the checks", wait("both results", results, 60), {"near": "critical", "far": "passing"})


def main():
    if os.environ.get("KITH_INSIDE") != "1":
        with Namespaces(1, "10.84.24") as hosts:
            ip_batch(["addr add %s/32 dev lo" % address for address in ADDRESSES.values()], hosts.name(1))
            return os.spawnvpe(os.P_WAIT, "nsenter", hosts.command(1, [sys.executable, __file__]), {**os.environ, "KITH_INSIDE": "1"})
    with Cluster(1, net="127.0.0", secure=False) as cluster:
        with open(os.path.join(cluster.folder, "hosts"), "w", encoding="utf-8") as file:
            file.writelines("%s %s.example\n" % (address, name) for name, address in ADDRESSES.items())
        cluster.peers = [Host(cluster, 1)]
        cluster.start("--insecure").wait_alive(60)
        return story(*on(cluster, a_name_does_not_lead_to_a_link_local_address))


if __name__ == "__main__":
    finish(main)
