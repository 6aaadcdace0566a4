#!/usr/bin/python3
"""The cluster of long_nat.py, watched for ten minutes."""
import time

import long_nat
from cluster import expect, finish

WATCHED_S = 600
PATH_RULES = {"tunnel-blocked", "forwarding-blocked", "mtu-too-large", "no-path", "mesh-blocked", "host-flapping"}


def list_deaths(cluster):
    deaths = []
    for peer in cluster.peers:
        with open(peer.log, encoding="utf-8") as log:
            deaths += [line for line in log if " is dead" in line]
    return deaths


def no_false_death(cluster):
    """For ten minutes, no host is declared dead and no path is reported."""
    before, until = list_deaths(cluster), time.monotonic() + WATCHED_S
    while time.monotonic() < until:
        time.sleep(5)
        expect("deaths", list_deaths(cluster), before)
        expect("alerts", {alert["rule"] for alert in cluster.peers[0].ask("alerts")} & PATH_RULES, set())


finish(lambda: long_nat.main(no_false_death))
