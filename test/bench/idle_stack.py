#!/usr/bin/python3
"""test/bench/idle_stack.py BUILD BASELINE: the instructions per second of an idle daemon, on one of three hosts with a stack.

Both must be optimized builds. The exit status is 1 if BUILD takes more than 1.15 times the instructions of BASELINE. Needs root.
"""
import glob
import json
import os
import statistics
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from cluster import wait  # noqa: E402
from instructions import callgrind, take_dump  # noqa: E402
from networked import NetworkedCluster  # noqa: E402
from proxied import provide_haproxy  # noqa: E402

SETTLE_S, WATCHED_S = 20, 60  # the network is checked in full once a minute
LIMIT = 1.15


def deploy_stack(cluster: NetworkedCluster) -> None:
    def service(host: str) -> dict[str, object]:
        return {"image": "probe:1", "deploy": {"placement": {"constraints": ["node.hostname == " + host]}}}

    path = os.path.join(cluster.folder, "compose.yaml")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"name": "shop", "services": {"web": {**service("h2"), "ports": ["8080:80"], "x-kith": {"ingress": "shop.test"}},
                                                "db": service("h3")}}, file)
    cluster.peers[1].kith("push", cluster.probe_image(), "--as", "probe:1", timeout=120)
    cluster.peers[1].kith("deploy", "-f", path, timeout=120)


def measure(build: str) -> float:
    with NetworkedCluster(3, build=os.path.abspath(build)) as cluster:
        provide_haproxy(cluster.folder)
        output = os.path.join(cluster.folder, "callgrind")
        cluster.peers[0].prefix = callgrind(output, "--dump-after=shell_host_sample")  # once a second
        cluster.start().wait_alive(120)
        deploy_stack(cluster)
        wait("the port on h1", lambda: cluster.get(cluster.outside, cluster.address(1), 8080, "/ok") == "ok", 60)
        first = len(glob.glob(output + ".*")) + SETTLE_S
        wait("the dumps", lambda: os.path.exists("%s.%d" % (output, first + WATCHED_S)), 300, poll_s=1)
        return float(statistics.mean(take_dump(output, first + n) for n in range(WATCHED_S)))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    count, baseline = map(measure, sys.argv[1:])
    print("%.0f instructions per second, baseline %.0f: %.2f times, limit %.2f" % (count, baseline, count / baseline, LIMIT))
    sys.exit(count > LIMIT * baseline)
