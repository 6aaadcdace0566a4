#!/usr/bin/python3
"""Clients of Consul that people have, unmodified, each for its main job: four of npm's, and Patroni with PostgreSQL."""

import http.client
import json
import os
import pathlib
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import ROOT, Cluster, eventually, expect, on, story, wait  # noqa: E402
from fetch import fetched, from_npm  # noqa: E402
from web import PORT, get  # noqa: E402

NET = loopback_net()
MODULES = ["consul", "@creditkarma/consul-client", "resilient", "resilient-consul", "@logzio-node-toolbox/consul"]
DEBIAN = ["patroni", "postgresql-15", "postgresql-client-15", "libpq5", "python3-psycopg2", "python3-prettytable", "python3-cdiff",
          "python3-click", "python3-dateutil", "python3-psutil", "python3-six", "python3-wcwidth", "libllvm14"]
TTL = 20
NOBODY = 65534


def clients_of_npm_work(cluster):
    """npm's consul, @creditkarma/consul-client, resilient-consul and @logzio-node-toolbox/consul register, find, watch and lock."""
    script = os.path.join(ROOT, "test", "clients", "clients.js")
    done = subprocess.run(["node", script, from_npm("npm", *MODULES), cluster.peers[0].addr, str(PORT)], capture_output=True,
                          text=True, check=False, timeout=120)
    expect("clients", [line for line in done.stdout.splitlines() if not line.startswith("ok ")], [])


# ---- Patroni ----

def settings(number, folder, root):
    addr = "%s.%d" % (NET, number)
    return {
        "scope": "pg", "name": "n%d" % number,
        "restapi": {"listen": addr + ":8008", "connect_address": addr + ":8008"},
        "consul": {"host": "%s:%d" % (addr, PORT), "register_service": True},
        "bootstrap": {"dcs": {"ttl": TTL, "loop_wait": 5, "retry_timeout": 5}, "initdb": ["no-sync", {"encoding": "UTF8"}],
                      "pg_hba": ["host all all 127.0.0.0/8 trust", "host replication all 127.0.0.0/8 trust", "local all all trust"]},
        "postgresql": {"listen": addr + ":5433", "connect_address": addr + ":5433", "data_dir": folder + "/data",
                       "bin_dir": root + "/usr/lib/postgresql/15/bin", "pgpass": folder + "/pgpass",
                       "authentication": {"superuser": {"username": "postgres", "password": "x"},
                                          "replication": {"username": "copy", "password": "x"}},
                       "parameters": {"unix_socket_directories": folder, "shared_buffers": "16MB", "max_connections": 20}}}


def start_patroni(cluster, number, root):
    folder = os.path.join(cluster.folder, "pg%d" % number)
    os.makedirs(folder)
    path = pathlib.Path(folder, "patroni.yml")
    path.write_text(json.dumps(settings(number, folder, root)), encoding="utf-8")
    os.chown(folder, NOBODY, NOBODY)
    os.chown(path, NOBODY, NOBODY)
    env = {"PATH": "/usr/bin:/bin", "HOME": folder, "LC_ALL": "C", "PYTHONPATH": root + "/usr/lib/python3/dist-packages",
           "LD_LIBRARY_PATH": root + "/usr/lib/x86_64-linux-gnu"}
    with open(folder + "/log", "wb") as log:
        return subprocess.Popen(["setpriv", "--reuid=%d" % NOBODY, "--regid=%d" % NOBODY, "--clear-groups", "/usr/bin/python3",
                                 root + "/usr/bin/patroni", str(path)], env=env, stdout=log, stderr=log, cwd=folder, start_new_session=True)


def is_role(number, role):
    connection = http.client.HTTPConnection("%s.%d" % (NET, number), 8008, timeout=3)
    try:
        connection.request("GET", "/" + role)
        return connection.getresponse().status == 200
    except OSError:
        return False


def leader():
    return next((number for number in (1, 2, 3) if is_role(number, "primary")), None)


def end_host(cluster, number):
    """All of it at once: PostgreSQL's processes are in sessions of their own."""
    folder = os.path.join(cluster.folder, "pg%d" % number)
    for proc in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if os.readlink(proc / "cwd").startswith(folder):
                os.kill(int(proc.name), signal.SIGKILL)
        except OSError:
            pass


def a_database_fails_over(cluster):
    """Patroni with PostgreSQL: the leader's host dies, and another one leads within its TTL and a turn of Patroni's loop."""
    root = fetched(DEBIAN, "usr/bin/patroni")[:-len("/usr/bin/patroni")]
    os.chmod(cluster.folder, 0o755)
    programs = [start_patroni(cluster, number, root) for number in (1, 2, 3)]
    try:
        wait("a leader", leader, 90)
        wait("replicas", lambda: sum(is_role(number, "replica") for number in (1, 2, 3)) == 2, 120)
        first, begun = leader(), time.monotonic()
        cluster.peers[first - 1].kill()
        end_host(cluster, first)
        wait("another leader", lambda: leader() not in (None, first), 4 * TTL)
        print("%.1f s" % (time.monotonic() - begun))
        peer = cluster.peers[leader() - 1]
        wait("it is found", lambda: len(get(peer, "/v1/health/service/pg?passing&tag=primary")[0]) == 1, 30)
    finally:
        for number in (1, 2, 3):
            end_host(cluster, number)
        for program in programs:
            program.wait()


def main():
    with Cluster(3, net=NET, secure=False) as cluster:
        cluster.start("--insecure")
        cluster.wait_alive(60)
        eventually("HTTP", cluster.peers, lambda p: len(get(p, "/api/v1/members")[0]), 3, 20)
        return story(*on(cluster, clients_of_npm_work, a_database_fails_over))


if __name__ == "__main__":
    sys.exit(main())
