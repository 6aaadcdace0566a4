#!/usr/bin/python3
"""What the loss of a host would cost shows in `kith exposure`, the metrics, the alerts and the dashboard. Needs root and btrfs."""
import functools
import os
import re
import sys
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import Failed, expect, finish, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402
from drivers.browser import Browser  # noqa: E402
from web import url  # noqa: E402

# The built-in rules, without their minute.
RULES = """rules:
  - {name: volume-degraded, when: degraded > 0}
  - {name: volume-unavailable, when: unavailable > 0}
"""


def metrics(cluster):
    with urllib.request.urlopen(url(cluster.running()[0], "/metrics"), timeout=30) as answer:
        return {name: float(value) for name, value in re.findall(r"^(kith_\S+) (\S+)$", answer.read().decode(), re.M)}


def alerts(cluster):
    return {(a["rule"], a["subject"]): a["text"] for a in cluster.running()[0].ask("alerts") if a["rule"].startswith("volume-")}


def matches(text, pattern):
    if not re.search(pattern, text):
        raise Failed("%r is not in:\n%s" % (pattern, text))


def standby_of(cluster):
    return cluster.named(cluster.volume("rows")["copies"][0]["host"])


def ages_are_shown(cluster, bank):
    """The age of the copy and of the backup is in exposure and the metrics, and so is a volume with neither."""
    backups = Backups(cluster)
    cluster.run("backups", "init")
    cluster.run("alerts", "rules", backups.write("rules.yaml", RULES))
    cluster.run("volume", "create", "plain")
    cluster.deploy(bank, data={"copies": 1, "every": "2s"}, backup=str(backups.target))
    home = cluster.await_protected("rows", "manual")["host"]
    standby = standby_of(cluster).name
    backups.await_state("rows", "ok")
    exposure = cluster.run("exposure")
    matches(exposure, r"volume rows on %s: the copy on %s is \d+s old, and needs `kith volume promote`.*; the last backup is \d+s old"
            % (home, standby))
    matches(exposure, r"volume plain on h\d: no standby copy; no backup")
    matches(cluster.run("what-if", "--lose", "h1", "h2"), r"volume rows on %s: no standby copy; the last backup" % home)
    matches(cluster.run("volumes"), r"%s \(\d+s\) +manual" % standby)
    now = metrics(cluster)
    expect("the ages", (0 <= now['kith_volume_copy_age_seconds{volume="rows",host="%s"}' % standby] < 120,
                        0 <= now['kith_backup_age_seconds{service="rows"}'] < 300), (True, True))
    expect("the totals",
           [now["kith_" + name] for name in ("volumes_replicated", "volumes_unavailable", "backups_services", "backups_overdue")],
           [1, 0, 1, 0])
    matches(cluster.refusal("volume", "promote", "rows", "--force"), "which is up")


def a_missing_copy_is_reported(cluster, _):
    """Without its standby the volume is degraded, in the alerts and the metrics."""
    standby = standby_of(cluster)
    standby.kill_host()
    matches(wait("the alert", lambda: alerts(cluster).get(("volume-degraded", "rows")), 120), "the standby %s is down" % standby.name)
    now = metrics(cluster)
    expect("the metrics", (now["kith_volumes_degraded"], now['kith_volume_copies{volume="rows"}']), (1, 0))
    matches(cluster.run("exposure"), r"volume rows on h\d: no standby copy")


def the_dashboard_shows_it(cluster, _):
    """The page Data has the problem, the copy and the backup."""
    with Browser() as b:
        b.open(url(cluster.running()[0], "/ui/data"))
        for text in ("degraded", "is down", "old, host down", "Backups", "rows/0"):
            b.sees(text)
        expect("complaints of the browser", b.problems(), [])


def the_alert_ends(cluster, _):
    """The standby returns."""
    standby_of(cluster).start()
    cluster.wait_alive(120)
    cluster.await_protected("rows", "manual")
    wait("the end of the alert", lambda: not alerts(cluster), 120)


def one_command_promotes_the_copy(cluster, bank):
    """With two hosts the lost one takes the majority with it: promote names the risk, and goes on with --force."""
    home, standby, writers = cluster.home("rows"), standby_of(cluster), len(bank.writers)
    home.kill_host()
    matches(wait("the alert", lambda: alerts(cluster).get(("volume-unavailable", "rows")), 120), "no automatic failover")
    expect("unavailable volumes", metrics(cluster)["kith_volumes_unavailable"], 1)
    matches(cluster.run("exposure"), "volume rows on %s, which is down: the copy on %s" % (home.name, standby.name))
    matches(cluster.refusal("volume", "promote", "rows"), "needs a majority of the voters.*--force.*two writers")
    matches(cluster.refusal("volume", "promote", "rows", home.name, "--force"), "is down or has no copy")
    expect("the voters after the refusals", standby.ask("info")["counters"]["keys.voters"], 2)
    done = cluster.run("volume", "promote", "rows", "--force", "--wait", check=False)
    expect("the exit status: " + done.stderr, done.returncode, 0)
    matches(done.stderr, r"(?s)the voters are now %s.*rows is on %s: .*copy that was \d+ s old" % (standby.name, standby.name))
    bank.handover(writers + 1)
    wait("the end of the alert", lambda: ("volume-unavailable", "rows") not in alerts(cluster), 120)


def main():
    with CopyCluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        bank = cluster.bank("rows")
        return story(*[functools.partial(step, cluster, bank) for step in (
            ages_are_shown, a_missing_copy_is_reported, the_dashboard_shows_it, the_alert_ends, one_command_promotes_the_copy)])


if __name__ == "__main__":
    finish(main)
