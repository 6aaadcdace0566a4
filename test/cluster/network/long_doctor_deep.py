#!/usr/bin/python3
"""`kith doctor --deep` on a healthy cluster, and on one with broken paths."""
import os
import re
import signal
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../../support/labs", "../../../scripts/lib")]
from building import Workstation  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster, run_in  # noqa: E402

DROP = "table inet broken { chain c { type filter hook %s priority -10; %s drop; }; }"


def expect_nothing_left(station):
    peer = station.cluster.peers[0]
    expect("the stacks", peer.ask("stacks"), [])
    expect("the data", peer.ask("data"), [])
    expect("the processes", [instance["pid"] for instance in station.cluster.instances("bystander")], station.pids)


def stop_during_the_checks(station, number):
    with station.start("doctor", "--deep") as process:
        output = ""
        while "deploying" not in output and process.poll() is None:
            output += process.stdout.readline()
        wait("the stack", lambda: station.cluster.peers[0].ask("stacks"), 120)
        process.send_signal(number)
        return output + process.communicate(timeout=300)[0]


def a_users_stack_is_safe(station):
    """Another stack of the same name is not touched."""
    station.write({"compose.yaml": "services: {mine: {image: '%s'}}" % station.cluster.probe_image()})
    station.kith("deploy", "-p", "kith-doctor")
    expect_in("the refusal", "belongs to", station.kith("doctor", "--deep", status=1))
    expect_in("the stack", "mine", station.kith("ps", "kith-doctor"))
    station.kith("down", "--volumes", "kith-doctor")


def broken_paths_are_named(station):
    """One pair of hosts has no path, and the third host forwards only small packets."""
    cluster = station.cluster
    a, b, c = cluster.peers
    run_in(cluster.host(a), "nft", "-f", "-", text=DROP % ("input", "ip saddr %s udp dport 5482" % b.addr))
    run_in(cluster.host(c), "nft", "-f", "-", text=DROP % ("forward", "tcp dport 7000 meta length > 500"))
    output = station.kith("doctor", "--deep", status=1)
    expect("the failures in " + output, set(re.findall(r"from (\S+) to (\S+): a (\w+) transfer failed", output)),
           {(x.name, y.name, "large" if c in (x, y) else "small") for x in cluster.peers for y in cluster.peers if x is not y})
    wait("the removal", lambda: not expect_nothing_left(station), 60)


def ctrl_c_removes_the_stack(station):
    """The paths are still broken, so the checks take long enough."""
    expect_in("the output", "interrupted", stop_during_the_checks(station, signal.SIGINT))
    wait("the removal", lambda: not expect_nothing_left(station), 60)
    expect("temporary files", os.listdir(station.temporary), [])


def a_healthy_cluster_passes(station):
    """After the repair all checks pass, and the stack of a killed run is removed."""
    cluster = station.cluster
    stop_during_the_checks(station, signal.SIGKILL)
    expect("the stacks", len(cluster.peers[0].ask("stacks")), 1)
    for peer in cluster.peers[::2]:
        run_in(cluster.host(peer), "nft", "delete table inet broken")
    output = station.kith("doctor", "--deep", "--timeout", "2m")
    for part in ("runs a container", "writes to a volume", "large transfers work"):
        expect("%r in %s" % (part, output), output.count(part), 3)
    wait("the removal", lambda: not expect_nothing_left(station), 60)


def a_host_without_containers_is_named(station):
    """One host's runc fails."""
    peer = station.cluster.peers[2]
    station.write({"bin/runc": "#!/bin/sh\necho runc is broken >&2; exit 1\n"})
    output = station.kith("doctor", "--deep", status=1)
    expect("the failures in " + output, re.findall(r"(\S+) does not start a container", output), [peer.name])
    wait("the removal", lambda: not expect_nothing_left(station), 60)


def main():
    with NetworkedCluster(3) as cluster:
        station = Workstation(cluster, "station")
        cluster.peers[2].prefix = ["env", "PATH=%s/bin:%s" % (station.path, os.environ["PATH"])]
        cluster.start()
        cluster.wait_alive(60)
        cluster.apply("service: bystander\nrun: {exec: [sleep, '9999']}")
        cluster.wait_healthy(60)
        station.pids = [instance["pid"] for instance in cluster.instances("bystander")]
        return story(*on(station, a_users_stack_is_safe, broken_paths_are_named, ctrl_c_removes_the_stack, a_healthy_cluster_passes,
                         a_host_without_containers_is_named))


if __name__ == "__main__":
    finish(main)
