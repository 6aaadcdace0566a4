#!/usr/bin/python3
"""Work that ends: what is done once and not again, what runs before and after."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, expect, finish, story, wait  # noqa: E402

ONCE = """
service: migrate
run: {exec: [/bin/sh, -c, "echo migrates; sleep 0.2"]}
on_exit: on-failure
---
service: web
needs: [migrate]
before_start: {exec: [/bin/sh, -c, "echo prepares; echo ${addr} > address"], timeout: 10s}
before_stop: {exec: [/bin/sh, -c, "echo says goodbye"]}
run: {exec: [/bin/sh, -c, "echo at $(cat address); exec sleep 1000"]}
data: cache
"""


REGULAR = """
service: tick
job: {every: 2s}
run: {exec: [/bin/sh, -c, "echo ran at $(date +%s); exit 3"]}
---
service: night
job: {cron: "0 3 * * *", zone: Europe/Berlin}
run: {exec: [/bin/true]}
"""


def apply(cluster, text, *flags):
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w") as f:
        f.write(text)
    return cluster.peers[0].kith("apply", path, *flags)


def only(peer, service):
    found = peer.ask("instances", service)
    return found[0] if found else {"reason": "", "state": "", "id": ""}


def work_is_done_once():
    """A migration runs once, what needs it waits for its end, and hooks run before and after."""
    with Cluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        apply(cluster, ONCE, "--wait", "--timeout", "60s")
        done = only(peer, "migrate")
        expect("the migration", (done["state"], done["reason"]), ("stopped", "exited with status 0"))
        web = only(peer, "web")
        wait("its output", lambda: f"prepares\nat {cluster.net}." in peer.kith("logs", web["id"]), 60)
        peer.kith("stop", "web", "--wait")
        wait("its goodbye", lambda: "says goodbye" in peer.kith("logs", web["id"]), 60)
        expect("restarts of the migration", only(peer, "migrate")["restarts"], 0)
        peer.kith("stop", "--all")


ASKED = """
service: ask
run: {exec: [/bin/sh, -c, "echo begins; sleep 1; echo ends; exit 5"]}
"""


def run(peer, *args):
    """`kith run`: exit status and what was printed."""
    done = peer.kith("run", *args, check=False)
    return done.returncode, done.stdout


def wait_ended(peer, job, count):
    """`kith run` returns when its own host knows of the exit, and another host learns of it later."""
    wait("%d failed runs at %s" % (count, peer.name), lambda: sum(j.get("result") == "failed" for j in peer.ask("jobs", job)) >= count, 60)


def somebody_asks_for_a_run():
    """`kith run` shows what a job prints, on whichever host, and ends as it does; `kith jobs` knows of it."""
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        path = os.path.join(cluster.folder, "ask.yaml")
        with open(path, "w") as f:
            f.write(ASKED)
        expect("a file that is run", run(peer, path), (5, "begins\nends\n"))
        wait_ended(cluster.peers[1], "ask", 1)
        expect("its job that is run at once", run(cluster.peers[1], "ask"), (5, "begins\nends\n"))
        wait_ended(peer, "ask", 2)
        known = peer.ask("jobs", "ask")
        expect("its runs", [(j["result"], j["exit_status"], j["when"]) for j in known], [("failed", 5, "manual")] * 2)
        expect("all jobs", [j["service"] for j in peer.ask("jobs")], ["ask"])
        why = peer.kith("why", "ask")
        if "failed: exited with status 5" not in why or "`kith run ask` runs it" not in why or "healthy" in why:
            raise Failed("why it is so: %s" % why)
        expect("a run of no job", run(peer, "nothing")[0], 1)
        wait("an alert", lambda: "the last run of job ask failed" in peer.kith("alerts"), 60)
        peer.kith("stop", "--all")


def a_job_runs_at_its_times():
    """Each run of a job happens on one of three hosts, also when one of them is killed."""
    with Cluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        apply(cluster, REGULAR)
        peer = cluster.peers[0]

        def runs(least):
            found = [i for i in peer.ask("instances", "tick", "--all") if i["state"] == "stopped" and i["reason"] == "exited with status 3"]
            return found if len(found) >= least else None

        first = wait("three runs", lambda: runs(3), 60)
        expect("runs that are there twice", len(first) - len({i["id"] for i in first}), 0)
        wait("its output", lambda: "ran at" in peer.kith("logs", first[0]["id"]), 60)
        cluster.peers[2].kill_host([i["pid"] for i in peer.ask("instances") if i["pid"]])
        known = {i["id"] for i in runs(3)}
        # If the host was killed during a run, the next one waits a minute for it (JOB_RUN_LOST_TIMEOUT).
        wait("further runs", lambda: len({i["id"] for i in runs(3)} - known) >= 2, 60 + 60)
        peer.kith("stop", "--all")


if __name__ == "__main__":
    finish(lambda: story(work_is_done_once, somebody_asks_for_a_run, a_job_runs_at_its_times))
