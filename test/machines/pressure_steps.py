"""Another stack exhausts the memory or the disk of the machine that runs the shop's database."""
import contextlib

import shop
from cluster import expect, expect_in
from host_steps import deploy_probes, in_probe
from lab import until
from ledger import Ledger
from machine import MEMORY_MIB

# Each worker is smaller than PostgreSQL and HAProxy. Together they ask for all of the memory.
LEAK = "for n in $(seq %d); do dd if=/dev/zero bs=8M count=1 | sleep 3600 & done" % (MEMORY_MIB // 8)
FILL = "for n in $(seq 400); do busybox fallocate -l 33554432 /tmp/$n; sleep 0.2; done"


def protected_processes(machine):
    return machine.do("pgrep -xo kithd; pgrep -xo haproxy; pgrep -xo postgres").split()


def await_alert(lab, rule):
    return until("the alert " + rule, lambda: " ".join(alert["text"] for alert in lab.query("alerts") if alert["rule"] == rule))


@contextlib.contextmanager
def greedy_neighbour(lab, script):
    """Runs the script once beside the database, and yields that machine."""
    home = shop.database_host(lab)
    command = "until busybox rm /tmp/begin 2>/dev/null; do sleep 2; done; %s; exec sleep 3600" % script
    deploy_probes(lab, [home], init=True, restart="always", command=["sh", "-c", command.replace("$", "$$")])
    before, ledger = protected_processes(home), Ledger(lab)
    in_probe(lab, home, "touch /tmp/begin")
    began = lab.clock.now()
    yield home
    print("   named %.0f s after the script began, by the machines' clock" % (lab.clock.now() - began), flush=True)
    lab.kith("down", "probes")
    expect("kithd, the ingress and the database", protected_processes(home), before)
    ledger.expect_no_loss()
    shop.await_healthy(lab)


def leaking_neighbour(lab):
    """The kernel kills the workers of a leak, and neither kithd, the ingress nor the database"""
    home = shop.database_host(lab)
    expect("OOM scores", [int(home.do("cat /proc/%s/oom_score_adj" % pid)) for pid in protected_processes(home)], [-900, -900, 300])
    expect("protected memory", home.do("cd /sys/fs/cgroup/system.slice; cat memory.min kithd.service/memory.min").split(),
           [str(64 << 20)] * 2)
    with greedy_neighbour(lab, LEAK):
        expect_in("the alert", "the largest users are probes-" + home.name, await_alert(lab, "out-of-memory"))
    expect("other victims", home.do("dmesg | grep -E 'Killed process .*(kithd|kith-run|haproxy|postgres)' || :").strip(), "")


def filling_neighbour(lab):
    """A container that fills the disk through its writable layer is evicted before the database notices"""
    with greedy_neighbour(lab, FILL) as home:
        expect_in("the alert", "the writable layer of probes-" + home.name, await_alert(lab, "container-evicted"))


STEPS = [leaking_neighbour, filling_neighbour]
