#!/usr/bin/python3
"""An idle cluster stays cheap. The limits count instructions and wake-ups, which the load of the machine does not raise.

Each limit is 25 to 40 % above the count at the time it was set. To raise one, say in the commit what the cost buys.
"""
import glob
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from cluster import ROOT, Cluster, Failed, Peer, finish, story, wait  # noqa: E402
from instructions import callgrind, take_dump  # noqa: E402

RELEASE = os.environ.get("KITH_RELEASE") or os.path.join(ROOT, "build")  # valgrind cannot run a sanitized program
# For each host and second.
SIMULATED_INSTRUCTIONS, SIMULATED_STEPS = 450_000, 25
DAEMON_INSTRUCTIONS, DAEMON_WAKE_UPS = 85_000, 18

SIMULATED_HOSTS, SIMULATED_S = 30, 60
SCENARIO = "{peers: %d, until: %ds, warm: true, check: off, services: none, converge: off}"
SETTLE_S, WATCHED_S = 10, 20  # two periods of the metrics history
QUIET_S, RELEASED_KIB = 6, 512  # LOOP_IDLE_SAMPLES samples have passed by then


def at_most(what, count, limit):
    print("    %s: %.1f, limit %d" % (what, count, limit), flush=True)
    if not 0 < count <= limit:
        raise Failed("%s: %.1f, and the limit is %d" % (what, count, limit))


def simulate(seconds):
    """The instructions and the steps of all state machines."""
    with tempfile.TemporaryDirectory(prefix="kith-") as directory:
        scenario, output = os.path.join(directory, "idle.yaml"), os.path.join(directory, "out")
        with open(scenario, "w", encoding="utf-8") as file:
            file.write(SCENARIO % (SIMULATED_HOSTS, seconds))
        command = callgrind(output + ".0", "--toggle-collect=peer_step", "--toggle-collect=peer_deadline")
        done = subprocess.run([*command, os.path.join(RELEASE, "kith-sim"), "--scenario", scenario, "-o", "json"],
                              capture_output=True, text=True, check=False)
        if done.returncode:
            raise Failed("kith-sim: " + done.stderr + done.stdout)
        return take_dump(output, 0), json.loads(done.stdout)["steps"]


def the_state_machine():
    """30 simulated hosts: what each does in the second minute."""
    instructions, steps = ((second - first) / SIMULATED_HOSTS / SIMULATED_S
                           for first, second in zip(simulate(SIMULATED_S), simulate(2 * SIMULATED_S)))
    at_most("instructions", instructions, SIMULATED_INSTRUCTIONS)
    at_most("steps", steps, SIMULATED_STEPS)


class Counted(Peer):
    """Writes a dump after each sample of the host, which is once a second."""

    def command(self, *flags):
        return callgrind(self.log + ".out", "--dump-after=shell_host_sample") + super().command(*flags)


def the_instructions_of_a_daemon():
    """A daemon alone, with all its threads and libraries."""
    with Cluster(1, build=RELEASE) as cluster:
        peer = cluster.peers[0] = Counted(cluster, 1)
        peer.start()
        cluster.wait_alive(120)
        output = peer.log + ".out"
        first = len(glob.glob(output + ".*")) + SETTLE_S
        wait("the dumps", lambda: os.path.exists("%s.%d" % (output, first + WATCHED_S)), 180, poll_s=1)
        at_most("instructions", statistics.mean(take_dump(output, first + n) for n in range(WATCHED_S)), DAEMON_INSTRUCTIONS)


def sleeps(pid):
    """How often its threads have waited for something. Preemptions are counted separately."""
    total = 0
    for path in glob.glob("/proc/%d/task/*/status" % pid):
        with open(path, encoding="ascii") as file:
            total += next(int(line.split()[1]) for line in file if line.startswith("voluntary_ctxt_switches"))
    return total


def the_wake_ups_of_three_daemons():
    """The least of three periods, because a delayed probe or write adds some."""
    with Cluster(3, build=RELEASE) as cluster:
        cluster.start().wait_alive(60)
        time.sleep(SETTLE_S)
        rates = []
        for _ in range(3):
            began, before = time.monotonic(), sum(sleeps(peer.pid) for peer in cluster.peers)
            time.sleep(WATCHED_S / 2)
            rates.append((sum(sleeps(peer.pid) for peer in cluster.peers) - before) / (time.monotonic() - began) / len(cluster.peers))
        at_most("wake-ups", min(rates), DAEMON_WAKE_UPS)


def mapped_kib(pid):
    with open("/proc/%d/status" % pid, encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("RssFile"))


def occasional_changes():
    """The daemon does not release its code pages after each change. It may do so after one of two."""
    with Cluster(1, build=RELEASE) as cluster:
        peer = cluster.start().peers[0]
        cluster.wait_alive(60)
        released = []
        for number in range(2):
            peer.kith("kv", "put", "key", str(number))
            before = mapped_kib(peer.pid)
            time.sleep(QUIET_S)
            released.append(before - mapped_kib(peer.pid))
        if min(released) > RELEASED_KIB:
            raise Failed("it released %s KiB after two changes in a row" % released)


if __name__ == "__main__":
    finish(lambda: story(the_state_machine, the_instructions_of_a_daemon, the_wake_ups_of_three_daemons, occasional_changes))
