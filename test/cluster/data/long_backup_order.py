#!/usr/bin/python3
"""Which backup and which run of a job is the newest, after wrong clocks and with a damaged snapshot."""
import datetime
import json
import os
import pathlib
import shutil
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import SANITIZER, Cluster, expect, finish, story, wait  # noqa: E402

YEAR = 365 * 86400


def years_ahead(date):
    return round((datetime.datetime.fromisoformat(date).timestamp() - time.time()) / YEAR)


def add_false_clock(peer):
    command = peer.command
    peer.command = lambda *flags: ["env", "LD_PRELOAD=" + peer.cluster.program("test/false-clock.so"), f"FALSE_CLOCK={peer.data}.offset",
                                   "ASAN_OPTIONS=verify_asan_link_order=0:" + SANITIZER, *command(*flags)]


def start(cluster):
    """h1 has the service `db`."""
    lab = Backups(cluster)
    for peer in cluster.peers:
        add_false_clock(peer)
    cluster.start().wait_alive(60)
    lab.kith("backups", "init")
    service = {"service": "db", "run": {"exec": ["/bin/sleep", "9999"]}, "data": "state", "min_up": "100ms",
               "place": {"require": {"node.hostname": "h1"}}, "backup": {"to": str(lab.target), "keep": 1}}
    lab.kith("apply", lab.write("db.yaml", json.dumps(service)))
    lab.await_state("db", "ok")
    return lab


def set_clock(peer, years):
    pathlib.Path(peer.data + ".new").write_text(str(years * YEAR))
    os.rename(peer.data + ".new", peer.data + ".offset")


def await_backup(lab, years):
    wait(f"a backup that is {years} years ahead",
         lambda: (status := lab.status("db"))["state"] == "ok" and years_ahead(status["saved"]) == years, 180, 0.5)


def save(lab, text):
    (lab.data("db") / "row").write_text(text)
    return lab.kith("backups", "run", "db").split()[-1]


def restore(lab, *flags):
    (lab.data("db") / "row").write_text("unsaved")
    lab.kith("restore", "db", *flags)
    return (lab.data("db") / "row").read_text()


def list_years(lab):
    return [years_ahead(snapshot["time"]) for snapshot in json.loads(lab.restic("db", "snapshots", "--no-lock", "--json"))]


def a_single_host_recovers():
    """A backup from next year neither expires new ones, nor passes for the newest. Nor does a restore skip a damaged one."""
    with Cluster(1) as cluster:
        lab = start(cluster)
        for years in (1, 0):
            (lab.data("db") / "row").write_text(f"year {years}")
            set_clock(cluster.peers[0], years)
            await_backup(lab, years)
        newest = save(lab, "newest")
        expect("the years of the backups", list_years(lab), [0, 1])
        expect("the restored data", restore(lab), "newest")

        file = next((lab.target / "db/snapshots").glob(newest + "*"))
        content = file.read_bytes()
        file.write_bytes(bytes(len(content)))
        lab.refusal(newest + " is unreadable", "backups", "verify", "db")
        expect("the data while the cache has the snapshot", restore(lab), "newest")
        shutil.rmtree(pathlib.Path(cluster.peers[0].data, "data/_backups/cache"))
        lab.refusal(newest + " is unreadable", "restore", "db")
        damaged, intact = cluster.peers[0].ask("backups", "ls", "db")
        expect("the damaged snapshot", (damaged["id"], damaged["warning"]), (newest, "unreadable"))
        expect("the data of a chosen snapshot", restore(lab, "--snapshot", intact["id"]), "year 1")
        file.write_bytes(content)
        expect("the data once the snapshot is readable again", restore(lab), "newest")


def a_known_wrong_clock_dates_nothing():
    """A host that starts a year ahead makes no backup, and jobs keep the time of the others."""
    with Cluster(3) as cluster:
        lab, (wrong, right, _) = start(cluster), cluster.peers
        jobs = [f"job{n}" for n in range(6)]  # so that h1 is likely to coordinate one
        for name in jobs:
            job = {"service": name, "run": {"exec": ["/bin/true"]}, "job": {"every": "5s"}, "place": {"require": {"node.hostname": "h2"}}}
            lab.kith("apply", lab.write("job.yaml", json.dumps(job)))
        wrong.kill()
        set_clock(wrong, 1)
        wrong.start()
        dates = {name: set() for name in jobs}

        def have_run_often():
            for name in jobs:
                dates[name].update(run["last"] for run in right.ask("jobs", name) if run.get("started"))
            return all(len(seen) >= 7 for seen in dates.values())  # longer than a restarted host delays its backups

        wait("runs of all jobs", have_run_often, 300, 3)
        expect("the years of the runs and the backups", ({years_ahead(d) for seen in dates.values() for d in seen}, list_years(lab)),
               ({0}, [0]))


def run_job_beside(wrong, right):
    job = pathlib.Path(right.cluster.folder, "job.yaml")
    job.write_text(json.dumps({"service": "on-" + right.name, "run": {"exec": ["/bin/true"]}, "job": "once",
                               "place": {"require": {"node.hostname": right.name}}}))
    set_clock(wrong, 1)
    wait("the wrong clock to be known", lambda: [m["name"] for m in right.ask("members") if m["clock_off_ms"]] == [wrong.name], 120, 1)
    right.kith("apply", str(job))
    wait("a run while %s is ahead" % wrong.name, lambda: right.ask("jobs", "on-" + right.name)[0].get("ended"), 120, 1)
    set_clock(wrong, 0)
    wait("the correction", lambda: not any(m["clock_off_ms"] for m in right.ask("members")), 120, 1)


def the_majority_decides_whichever_clock_is_ahead():
    """Another host takes over from a proposer whose clock is ahead, so runs are still granted."""
    with Cluster(3) as cluster:
        for peer in cluster.peers:
            add_false_clock(peer)
        cluster.start().wait_alive(60)
        wait("three voters", lambda: all(m["votes"] for m in cluster.peers[0].ask("members")), 120, 1)
        for n, peer in enumerate(cluster.peers):
            run_job_beside(peer, cluster.peers[n - 1])


if __name__ == "__main__":
    finish(lambda: story(a_single_host_recovers, a_known_wrong_clock_dates_nothing, the_majority_decides_whichever_clock_is_ahead))
