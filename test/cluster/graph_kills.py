#!/usr/bin/python3
"""Ten services in six layers on three hosts come up in order, outlast random kills, and go down in order: scripts/soak graph.

KITH_KILLS (200) processes of instances, kith-run and daemons are killed within KITH_SECONDS (600), drawn by KITH_SEED.
"""
import collections
import json
import os
import random
import signal
import socket
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, Skipped, expect, finish, on, story, wait  # noqa: E402
from fetch import fetched  # noqa: E402

KILLS = int(os.environ.get("KITH_KILLS", "200"))
SECONDS = float(os.environ.get("KITH_SECONDS", "600"))
SEED = int(os.environ.get("KITH_SEED", "1"))
BACK_S = 15
POSTGRES = "/usr/lib/postgresql/15/bin"
NEEDS = {"db": {}, "cache": {},
         "store": {"db": "restart"}, "sessions": {"cache": "stop"},
         "catalog": {"store": "wait"}, "auth": {"sessions": "ignore"},
         "api": {"catalog": "wait", "auth": "restart"},
         "web": {"api": "wait"}, "worker": {"api": "stop", "db": "ignore"},
         "front": {"web": "ignore"}}
COUNTS = {"catalog": 2, "api": 3, "worker": 2, "front": 2}
NGINX = """daemon off; pid nginx.pid; error_log stderr;
events {}
http {
  access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  server { listen ${addr}:${port.p}; location = /alive { return 200; } location / { proxy_pass http://${endpoint.web}; } }
}
"""


def specs():
    if not os.path.exists(POSTGRES):
        raise Skipped("no PostgreSQL in " + POSTGRES)
    python = {"run": {"exec": ["/usr/bin/python3", "-m", "http.server", "--bind", "${addr}", "${port.p}"]},
              "check": {"http": "/", "timeout": "2s"}, "liveness": {"tcp": "p", "timeout": "2s"}}
    own = {
        "db": {"before_start": {"exec": ["/bin/sh", "-c", "test -e pg/PG_VERSION || %s/initdb -N -D pg" % POSTGRES], "timeout": "2m"},
               "run": {"exec": [POSTGRES + "/postgres", "-D", "pg", "-h", "${addr}", "-p", "${port.p}", "-k", "", "-c", "fsync=off",
                                "-c", "shared_buffers=8MB", "-c", "dynamic_shared_memory_type=mmap"]},
               "data": "state", "stop": {"signal": "INT"}, "check": {"tcp": "p", "timeout": "2s"},
               "startup": {"exec": [POSTGRES + "/pg_isready", "-h", "${addr}", "-p", "${port.p}"],
                           "every": "300ms", "timeout": "5s", "fail": 200}},
        "cache": {"run": {"exec": [fetched(["redis-server", "redis-tools"], "usr/bin/redis-server"),
                                   "--bind", "${addr}", "--port", "${port.p}", "--save", ""]},
                  "check": {"tcp": "p", "timeout": "2s"}},
        "front": {"run": {"exec": [fetched(["nginx"], "usr/sbin/nginx"), "-p", ".", "-e", "stderr", "-c", "nginx.conf"]},
                  "files": {"nginx.conf": {"text": NGINX, "reload": "HUP"}}, "check": {"http": "/alive", "timeout": "2s"}}}
    return [{"service": name, "count": COUNTS.get(name, 1), "ports": {"p": "auto"}, "needs": needs, **own.get(name, python)}
            for name, needs in NEEDS.items()]


def is_whole(cluster):
    """By every peer."""
    wanted = {name: (COUNTS.get(name, 1),) * 2 for name in NEEDS}
    return all({s["name"]: (s["running"], s["healthy"]) for s in p.ask("services")} == wanted for p in cluster.peers)


def seen(peer, what, own=False):
    """Where in the peer's events each service had such ones; with `own` of the peer's own instances."""
    found = collections.defaultdict(list)
    for at, e in enumerate(peer.ask("events")):
        if e["what"] == what and (not own or " on %s:" % peer.name in e["text"]):
            found[e["subject"]].append(at)
    return found


def come_up_in_order(cluster):
    """No host starts an instance before it has seen all that it needs healthy."""
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w") as f:
        f.write("\n---\n".join(json.dumps(spec) for spec in specs()))
    cluster.peers[0].kith("apply", path)
    wait("all services", lambda: is_whole(cluster), 180, poll_s=0.3)
    expect("layers", 1 + max(n["layer"] for n in cluster.peers[0].ask("graph")["nodes"]), 6)
    starts = 0
    for peer in cluster.peers:
        healthy = seen(peer, "instance-running")
        for name, places in seen(peer, "instance-starting", own=True).items():
            starts += 1
            # What a peer first hears of in a burst of rows, and healthy, has no event.
            late = [need for need in NEEDS[name] if healthy[need] and healthy[need][0] > places[0]]
            expect("not healthy when %s started" % name, late, [])
    expect("starts that were looked at", starts >= len(NEEDS), True)


def processes():
    """Of each its parent, its state and its working folder."""
    found = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/stat" % pid) as f:
                state, parent = f.read().rpartition(")")[2].split()[:2]
            found[int(pid)] = (int(parent), state, "" if state == "Z" else os.readlink("/proc/%s/cwd" % pid))
        except OSError:
            pass
    return found


def kill_one(cluster, rng):
    """Says what it was; None when there was none of the kind that was drawn."""
    kind, peer = rng.choice(["instance", "instance", "kith-run", "daemon"]), rng.choice(cluster.peers)
    if kind == "daemon":
        peer.kill()
        time.sleep(rng.uniform(0, 2))
        peer.start()
        return kind
    runners = peer.runners()
    pids = runners if kind == "kith-run" else [pid for pid, (parent, _, _) in processes().items() if parent in runners]
    try:
        os.kill(rng.choice(sorted(pids)), signal.SIGKILL)
    except (IndexError, ProcessLookupError):
        return None
    return kind


def outlast_kills(cluster):
    """Every service is at its count 15 s after the last kill."""
    rng, killed, began = random.Random(SEED), collections.Counter(), time.monotonic()
    for at in sorted(rng.uniform(0, SECONDS) for _ in range(KILLS)):
        time.sleep(max(0, began + at - time.monotonic()))
        killed[wait("something to kill", lambda: kill_one(cluster, rng), 60)] += 1
    last, whole_since = time.monotonic(), None
    while time.monotonic() < last + BACK_S:
        try:
            whole_since = (whole_since or time.monotonic()) if is_whole(cluster) else None
        except Failed:  # a daemon is starting
            whole_since = None
        time.sleep(0.2)
    if not whole_since:
        raise Failed("not at their counts:\n" + cluster.peers[0].kith("instances"))
    print("killed in %d s: %s; all were at their counts %.1f s after the last" % (last - began, dict(killed), whole_since - last))


def strays(cluster):
    """Processes in the cluster's folder that nothing of Kith's is an ancestor of, and the zombies of Kith's processes."""
    own = {pid for peer in cluster.peers for pid in [peer.pid, *peer.runners()]}
    everybody = processes()

    def is_kept(pid):
        return pid in own or (pid in everybody and is_kept(everybody[pid][0]))

    return {pid for pid, (parent, state, folder) in everybody.items()
            if (is_kept(parent) if state == "Z" else folder.startswith(cluster.folder) and not is_kept(pid))}


def leave_nothing_behind(cluster):
    """No orphan, no zombie, no port twice."""
    first = strays(cluster)
    time.sleep(1)  # a process that has just ended is a zombie until its parent has had the processor
    expect("orphans and zombies", first & strays(cluster), set())
    running = [i for i in cluster.peers[0].ask("instances") if i["state"] == "running"]
    expect("kith-run processes", sum(len(peer.runners()) for peer in cluster.peers), len(running))
    ports = [(i["addr"], i["ports"]["p"]) for i in running]
    expect("different ports", len(set(ports)), len(ports))
    for port in ports:
        socket.create_connection(port, timeout=10).close()


def go_down_in_order(cluster):
    """No host tells an instance to end before it has seen all that needs it ended."""
    for peer in cluster.peers:  # its events begin anew, and its instances go on
        peer.kill()
        peer.start()
        wait("all services", lambda: is_whole(cluster), 60, poll_s=0.3)
    cluster.peers[0].kith("stop", "--all", "--keep-daemons", timeout=150)
    wait("all kith-run to end", lambda: not any(peer.runners() for peer in cluster.peers), 30)
    stops = 0
    for peer in cluster.peers:
        ended = seen(peer, "instance-stopped")
        for name, places in seen(peer, "instance-stopping", own=True).items():
            stops += 1
            expect("still ran when %s was told to end" % name,
                   [user for user in NEEDS if name in NEEDS[user] and ended[user][-1] > places[-1]], [])
    expect("stops that were looked at", stops >= len(NEEDS), True)
    expect("what is left", strays(cluster), set())


def main():
    specs()  # fetches the programs
    with Cluster(3) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, come_up_in_order, outlast_kills, leave_nothing_behind, go_down_in_order))


finish(main)
