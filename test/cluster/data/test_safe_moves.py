#!/usr/bin/python3
"""Moves of slots with their data lose no write, and do not leave a service down."""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from separate_hosts import SeparateHosts  # noqa: E402


def writes_through_mmap_arrive(cluster):
    """Writes that change neither size nor time of a file are on the new host."""
    kinds = ["mapped", "lmdb", "sqlite"]
    for kind in kinds:
        cluster.start_database(kind, kind)
    for _ in range(2):
        cluster.move_all(kinds)
    for kind in kinds:
        expect("moves of " + kind, len(cluster.check_writes(kind)), 2)
    cluster.peers[0].kith("rm", *kinds)


def the_data_of_a_job_move(cluster):
    """`kith move` and `kith drain` take what a job has written along, and its next run finds it."""
    kith = cluster.peers[0].kith
    cluster.apply('service: dump\njob: manual\nrun: {exec: [sh, -c, "echo run >> ${data}/runs"]}\n')

    def holders():
        return [p for p in cluster.peers if os.path.exists(os.path.join(p.data, "data/dump/0/runs"))]

    kith("run", "dump")
    first = holders()[0]
    second = cluster.other_than(first)
    kith("move", "dump", second.name)
    wait("the data on the other host", lambda: any(d["current"] and d["node_name"] == second.name
                                                   for d in cluster.peers[0].ask("data", "dump")), 60)
    kith("run", "dump")
    kith("drain", second.name, "--wait", timeout=120)
    kith("run", "dump")
    with open(os.path.join(first.data, "data/dump/0/runs"), encoding="utf-8") as file:
        expect("the runs", file.read().split(), ["run"] * 3)
    kith("undrain", second.name)


def start_on_the_first_host(cluster, name, argv, min_up="500ms"):
    cluster.peers[0].kith("drain", "h2", "--ack", "all", "--timeout", "25s")
    cluster.apply("service: %s\ndata: state\nmin_up: %s\nrun: {exec: %s}\n" % (name, min_up, argv), "--wait")
    cluster.peers[0].kith("undrain", "h2", "--ack", "all", "--timeout", "25s")
    return cluster.peers[0].ask("instances", name)[0]["pid"]


def nothing_stops_for_a_host_without_the_program(cluster):
    """The service keeps its process, and `kith data` names the missing program."""
    pid = start_on_the_first_host(cluster, "partial", "[%s/sleep, '1000']" % cluster.only_first)
    cluster.peers[0].kith("move", "partial", "h2")
    wait("the cause", lambda: cluster.only_first in cluster.peers[0].kith("data", "partial"), 60)
    expect("its process", [i["pid"] for i in cluster.peers[0].ask("instances", "partial")], [pid])
    cluster.peers[0].kith("rm", "partial")


def a_service_that_exits_on_the_new_host_returns(cluster):
    """It runs on the first host again, with what it wrote on the second."""
    # A start that takes longer than min_up to fail counts as a success, and then the service stays on the second host.
    start_on_the_first_host(cluster, "picky", '[sh, -c, "echo start >> ${data}/starts; exec %s/sleep 1000"]' % cluster.only_first, "5s")
    cluster.peers[0].kith("move", "picky", "h2")
    path = os.path.join(cluster.peers[0].data, "data/picky/0/starts")
    wait("its return", lambda: os.path.exists(path) and os.path.getsize(path) >= 5 * len("start\n")
         and cluster.host_of("picky") is cluster.peers[0], 120)


def many_moves_end_and_the_daemons_exit(cluster):
    """Sixteen moves at a time all finish, and SIGTERM then ends both daemons."""
    names = ["many%d" % n for n in range(16)]
    for name in names:
        cluster.start_database(name, "mapped")
    for _ in range(2):
        cluster.move_all(names)
    for name in names:
        expect("moves of " + name, len(cluster.check_writes(name)), 2)
    for peer in cluster.peers:
        peer.signal(signal.SIGTERM)
    expect("exit statuses", [peer.wait_end(60) for peer in cluster.peers], [0, 0])


def main():
    with SeparateHosts(2) as cluster:
        cluster.only_first = os.path.join(cluster.folder, "only-first")
        os.mkdir(cluster.only_first)
        os.symlink("/bin/sleep", os.path.join(cluster.only_first, "sleep"))
        cluster.peers[1].hidden = (cluster.only_first,)
        cluster.start()
        cluster.wait_alive(30)
        return story(*on(cluster, writes_through_mmap_arrive, the_data_of_a_job_move, nothing_stops_for_a_host_without_the_program,
                         a_service_that_exits_on_the_new_host_returns, many_moves_end_and_the_daemons_exit))


if __name__ == "__main__":
    finish(main)
