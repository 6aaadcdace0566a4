#!/usr/bin/python3
"""kithd as process 1 of a container, whose other processes end with it."""
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Skipped, expect, story, wait  # noqa: E402

CONTAINER = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
SERVICE = "service: sleeper\nrun: {exec: [/bin/sleep, '1000']}\n"


def children(pid):
    """{pid: (program, state)} as the kernel knows them outside the container."""
    found = {}
    for other in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/stat" % other) as f:
                name, rest = f.read().split("(", 1)[1].rsplit(")", 1)
        except (FileNotFoundError, ProcessLookupError):
            continue
        if int(rest.split()[1]) == pid:
            found[int(other)] = (name, rest.split()[0])
    return found


def contain(peer):
    """From now on the peer's daemon is started as process 1."""
    if os.getuid() != 0:
        raise Skipped("a process 1 of one's own needs root")
    if subprocess.run([*CONTAINER, "true"], capture_output=True, check=False).returncode != 0:
        raise Skipped("no mount namespace of its own can be had here, as in a chroot")
    plain = peer.command
    peer.command = lambda *flags: CONTAINER + plain(*flags)


def first_process(peer):
    return wait("process 1 of %s" % peer.name, lambda: list(children(peer.pid)), 20)[0]


def it_waits_for_what_others_leave():
    """What is left behind in the container ends there, and no zombie stays."""
    with Cluster(1) as cluster:
        peer = cluster.peers[0]
        contain(peer)
        cluster.start()
        cluster.wait_alive(60)
        first = first_process(peer)
        subprocess.run(["nsenter", "-t", str(first), "-p", "-m", "sh", "-c", "sleep 1001 >/dev/null 2>&1 &"], check=True)
        orphan = wait("an orphan", lambda: [p for p, (name, _) in children(first).items() if name == "sleep"], 20)[0]
        os.kill(orphan, signal.SIGTERM)
        wait("the orphan to be waited for", lambda: orphan not in children(first), 20)
        expect("zombies", [p for p in children(first).values() if p[1] == "Z"], [])


def its_end_is_a_leave():
    """SIGTERM, which is what container runtimes send: others take over before the container is gone."""
    with Cluster(2) as cluster:
        goes, stays = cluster.peers  # the first one may found a cluster alone
        contain(goes)
        goes.start()
        cluster.wait_alive(60)
        with open(os.path.join(cluster.folder, "s.yaml"), "w") as f:
            f.write(SERVICE)
        goes.kith("apply", f.name)
        cluster.wait_healthy(60)
        stays.start()
        cluster.wait_alive(60)
        cluster.wait_healthy(60, peer=stays)
        os.kill(first_process(goes), signal.SIGTERM)
        expect("exit status", goes.wait_end(60), 0)
        wait("it has left", lambda: [m["state"] for m in stays.ask("members", "--all") if m["name"] == goes.name] == ["left"], 20)
        wait("its service runs elsewhere",
             lambda: [i for i in stays.ask("instances", "sleeper") if i["state"] == "running" and i["node_name"] == stays.name], 60)


if __name__ == "__main__":
    sys.exit(story(it_waits_for_what_others_leave, its_end_is_a_leave))
