#!/usr/bin/python3
"""Real writers under the write lease: a container and a plain process are frozen without it, and continue with it."""
import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402


def is_frozen(pid):
    group = Path(f"/proc/{pid}/cgroup").read_text().partition("0::")[2].strip()
    events = [Path(f"{root}{group}/cgroup.events") for root in ("/sys/fs/cgroup", "/sys/fs/cgroup/unified")]
    return any(path.exists() and "frozen 1" in path.read_text() for path in events)


def expect_same_writers(cluster):
    for bank in cluster.banks:
        acks = len(bank.writers[0].acks)
        wait("more commits of " + bank.name, lambda: len(bank.writers[0].acks) > acks + 20, 90)  # noqa: B023
        expect("starts", len(bank.writers), 1)


def writers_start(cluster):
    """Both run under a lease. The other hosts are drained, so nothing fails over, however slow the machine is."""
    container, process = cluster.banks = [cluster.bank("container"), cluster.bank("process")]
    for host in ("h2", "h3"):
        cluster.run("drain", host, "--ack", "all", "--timeout", "25s")
    cluster.deploy(container, data={"copies": 1})
    cluster.run("apply", cluster.service_file(process.process(data={"copies": 1})))
    for bank, volume in ((container, "container"), (process, "process/0")):
        bank.await_writer(1)
        cluster.await_volume(volume, "a lease", lambda v: v["failover"] == "automatic")
    cluster.pids = wait("two pids",
                        lambda: len(pids := [i["pid"] for i in cluster.peers[0].ask("instances") if i["pid"]]) == 2 and pids, 60)


def no_majority_freezes_them(cluster):
    """Their host says so, and they continue when the majority is back."""
    for peer in cluster.peers[1:]:
        peer.kill()
    wait("frozen writers", lambda: all(map(is_frozen, cluster.pids)), 60)
    wait("unhealthy instances", lambda: [i["state"] for i in cluster.peers[0].ask("instances") if i["pid"]] == ["unhealthy"] * 2, 60)
    expect_in("the reason", "frozen", cluster.run("why", "container", check=False).stdout)
    for peer in cluster.peers[1:]:
        peer.start()
    expect_same_writers(cluster)


def a_blocked_supervisor_does_not_keep_them_running(cluster):
    """A stopped kith-run stands for one that waits for a hung disk."""
    runners = [int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1]) for pid in cluster.pids]
    expect("the parents", [Path(f"/proc/{pid}/comm").read_text() for pid in runners], ["kith-run\n"] * 2)
    for pid in runners:
        os.kill(pid, signal.SIGSTOP)
    wait("frozen writers", lambda: all(map(is_frozen, cluster.pids)), 60)
    for pid in runners:
        os.kill(pid, signal.SIGCONT)
    expect_same_writers(cluster)


def a_failed_disk_causes_a_failover(cluster):
    """The daemon stays up, and can report neither the fault nor the end of its instances."""
    first, second, third = cluster.peers
    cluster.wait_alive(60)
    cluster.manual = cluster.bank("manual")
    cluster.deploy(cluster.manual, data={"copies": 1, "failover": "manual"})
    cluster.manual.await_writer(1)
    for peer in (second, third):
        cluster.run("undrain", peer.name)
    for volume in ("container", "process/0"):
        cluster.await_protected(volume)
    cluster.await_protected("manual", "manual")
    cluster.runners = first.runners()
    first.fail_disk()
    for bank in cluster.banks:
        wait("another writer of " + bank.name, lambda: any(w.acks and w.sound for w in bank.writers[1:]), 120)  # noqa: B023
    wait("the alert", lambda: "a disk of h1" in second.kith("status", check=False).stdout, 60, 0.5)


def a_promotion_without_a_lease_needs_the_host_off(cluster):
    """Its writer could otherwise continue on a separate data disk."""
    first, second = cluster.peers[:2]
    wait("the fault", lambda: "disk has failed" in next(v for v in second.ask("volumes") if v["name"] == "manual")["problem"], 60, 0.5)
    expect_in("the refusal", "power it off", second.kith("volume", "promote", "manual", check=False).stderr)
    first.kill_host(cluster.runners)
    wait("the promotion", lambda: second.kith("volume", "promote", "manual"), 90, 0.5)
    wait("another writer", lambda: any(w.acks and w.sound for w in cluster.manual.writers[1:]), 120)


def main():
    with CopyCluster(3) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, writers_start, no_majority_freezes_them, a_blocked_supervisor_does_not_keep_them_running,
                         a_failed_disk_causes_a_failover, a_promotion_without_a_lease_needs_the_host_off))


if __name__ == "__main__":
    finish(main)
