#!/usr/bin/python3
"""`kith cluster restore`, by both names, on the hosts themselves. test/systemd/test_state_restore.py has ssh, stacks and volumes."""
import contextlib
import glob
import json
import os
import re
import shutil
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import ROOT, Skipped, expect, expect_in, finish, on, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402
from test_setup import Host  # noqa: E402

SERVICE = """service: %s
run: {exec: [/bin/sh, -c, 'printenv PASSWORD >> ${data}/starts; exec sleep 1000']}
secrets: {PASSWORD: password}
data: state
min_up: 100ms
"""
DATA = "/var/lib/kith/data"
LATER = DATA + "/copied/0/later"


class Lab:
    def __init__(self, hosts, directory):
        self.original, self.founder, self.heir, *self.pair = hosts
        self.directory = directory
        self.backup = directory + "/state"


def shell(host, script):
    done = host.run("sh", "-ec", script)
    expect("%s: %s" % (script, done.stderr), done.returncode, 0)
    return done.stdout


def expect_refusal(host, reason, *words):
    done = host.run("kith", *words)
    expect_in("the error", reason, done.stderr)
    expect("the status", done.returncode, 1)


def await_starts(host, service, count):
    wait("start %d of %s" % (count, service), lambda: shell(host, "cat %s/%s/0/starts" % (DATA, service)) == "s3cret\n" * count, 90)


def await_backup(host, state):
    wait("the backup to be " + state, lambda: json.loads(host.kith("backups", "db", "-o", "json"))[0]["state"] == state, 120)


def is_protected(host):
    volumes = json.loads(host.kith("volumes", "-o", "json"))
    return any(v["state"] == "ready" and v.get("copies") and not v.get("problem") for v in volumes)


def the_original_is_backed_up(lab):
    """A cluster with rotated keys, a secret, two data directories and a repository"""
    host = lab.original
    host.kith("setup")
    host.kith("cluster", "rotate")
    host.kith("backups", "init")
    host.kith("secret", "set", "password", text="s3cret")
    host.kith("env", "set", "-p", "shop", "--plain", "WORD", text="kept\n")
    host.kith("apply", "--wait", "-", text=SERVICE % "db" + "backup: %s\n" % lab.directory)
    host.kith("apply", "--wait", "-", text=SERVICE % "lost")
    await_starts(host, "db", 1)
    await_backup(host, "ok")
    host.kith("backup", lab.backup)
    shell(host, "cp -a /root/.config %s/db %s/copy/" % (DATA, lab.directory))


def wrong_inputs_change_nothing(lab):
    """A restore needs a backup, the keys of its cluster, and a host that is not set up"""
    expect_refusal(lab.original, "is set up", "setup", "--restore", lab.backup)
    expect_refusal(lab.founder, "needs the cluster's keys", "setup", "--restore", lab.backup)
    lab.founder.kith("cluster", "init")
    expect_refusal(lab.founder, "not a backup of cluster", "cluster", "restore", lab.backup)
    expect_refusal(lab.founder, "not a Kith backup", "setup", "--restore", os.path.abspath(__file__))
    expect("the files", shell(lab.founder, "find /etc/kith /var/lib/kith -mindepth 1"), "")


def data_and_secrets_come_back(lab):
    """The second host has one of the directories. Its service starts with the secret, and the other one does not start empty"""
    shell(lab.founder, "cp -a %s/copy/.config /root/" % lab.directory)
    shell(lab.heir, "mkdir -m 711 %s; cp -a %s/copy/db %s/" % (DATA, lab.directory, DATA))
    invitation = lab.founder.kith("cluster", "restore", lab.backup)
    lab.heir.kith(*re.search(r"^  kith (setup .*)$", invitation, re.M)[1].split())
    await_starts(lab.heir, "db", 2)
    expect_in("the stored variables", "kept", lab.founder.kith("env", "ls", "-p", "shop").split())
    wait("the missing data to be reported", lambda: re.search("not on this host|missing", lab.heir.run("kith", "why", "lost").stdout), 90)
    for host in (lab.founder, lab.heir):
        expect("the starts without data", host.run("cat", DATA + "/lost/0/starts").stdout, "")


def the_repository_needs_adoption(lab):
    """The restored cluster writes no backup until it takes the repository from the original"""
    expect_refusal(lab.heir, "kith backups adopt", "backups", "run", "db")
    lab.heir.kith("backups", "adopt", "db")
    expect_refusal(lab.original, "kith backups adopt", "backups", "run", "db")


def missing_data_are_restored(lab):
    """Without any disk, the data come from the repository, whose password is in the restored state"""
    host = lab.founder
    lab.heir.kill_daemon()
    host.kill_daemon()
    shell(host, "rm /etc/kith/kithd.yaml")
    host.kith("setup", "--restore", lab.backup)
    expect("the previous states", len(shell(host, "ls /var/lib/kith/before-restore-*/registry.mdb").split()), 1)
    host.kith("restore", "db/0", "--lost")
    await_starts(host, "db", 3)


def stored_backups_open(lab):
    """Each sample of test/compat/make_state.py gives a cluster that can read its secret"""
    host, samples = lab.heir, glob.glob(ROOT + "/test/compat/states/*.tar.xz")
    expect("any samples", bool(samples), True)
    for sample in samples:
        shell(host, "rm -rf /etc/kith/* /var/lib/kith/* /root/.config; tar -C /root -xf " + shutil.copy(sample, lab.directory))
        host.kith("setup", "--restore", "/root/state")
        host.kith("apply", "--wait", "-", text=SERVICE % "reader")
        await_starts(host, "reader", 1)
        host.kill_daemon()


def fail_over_after_backup(old, new, backup):
    """Leaves both hosts stopped. Only the disk of `new` has the file `later`."""
    wait("a standby copy", lambda: is_protected(old) and is_protected(new), 120)
    old.kith("backup", backup)
    old.kill_daemon()
    wait("the promotion", lambda: new.kith("volume", "promote", "copied/0", "--force"), 120)
    wait("a write", lambda: new.run("touch", LATER).returncode == 0, 120)
    new.kill_daemon()
    for host in (old, new):
        shell(host, "rm /etc/kith/kithd.yaml")


def restore_pair(founder, other, backup):
    """Returns the messages of both."""
    first = founder.run("kith", "setup", "--restore", backup)
    expect("the status after " + first.stderr, first.returncode, 0)
    return first.stderr, other.run("kith", *re.search(r"^  kith (setup .*)$", first.stdout, re.M)[1].split()).stderr


def a_later_change_of_host_is_reported(lab):
    """After the backup, a volume fails over. Its previous host founds the cluster, and the status leads to the newer data"""
    old, new = lab.pair
    invitation = old.kith("setup")
    old.kith("secret", "set", "password", text="s3cret")
    old.kith("apply", "--wait", "-", text=(SERVICE % "copied").replace("data: state", "data: {copies: 1, every: 1s, failover: manual}"))
    new.kith(*re.search(r"^  kith (setup .*)$", invitation, re.M)[1].split())
    fail_over_after_backup(old, new, lab.backup + "2")
    first, second = restore_pair(old, new, lab.backup + "2")
    expect_in("the previous host's warning", "outdated data: copied/0", first)
    expect_in("the later host's warning", "data of copied/0 that may be newer", second)
    expect("a warning on the wrong host", "may be newer" in first or "outdated data:" in second, False)
    wait("the later write to be retained", lambda: "failover" in old.kith("volume", "retained"), 120)

    def advice():
        status = " ".join(old.run("kith", "status").stdout.split())
        return re.search(r"outdated data, and (\S+) retains newer ones: `kith (.*?)`.*?`kith (.*?)`", status)

    name, restore, discard = wait("the status to show it", advice, 60).groups()
    wait("a move", lambda: old.kith("volume", "move", "copied/0", name, "--wait"), 120)
    expect("the advice after a move", wait("the advice", advice, 60)[2], restore)
    wait("the restore", lambda: new.kith(*restore.split()) is not None, 120)
    shell(new, "rm " + LATER)
    wait("the discard", lambda: new.kith(*discard.split()) is not None, 60)
    wait("a status without it", lambda: not advice() and is_protected(old), 120)


def the_founder_continues_with_its_later_data(lab):
    """The volume fails over again, and this time its last host founds the cluster"""
    new, old = lab.pair
    fail_over_after_backup(old, new, lab.backup + "3")
    starts = shell(new, "cat %s/copied/0/starts" % DATA).count("\n")
    first, _ = restore_pair(new, old, lab.backup + "3")
    expect_in("the founder's message", "copied/0 came to this disk after the backup", first)
    wait("a start", lambda: shell(new, "cat %s/copied/0/starts" % DATA).count("\n") > starts, 120)
    wait("a standby copy", lambda: is_protected(new), 120)
    shell(new, "test -e " + LATER)
    wait("the older data to be retained", lambda: "failover" in new.kith("volume", "retained"), 120)
    expect_in("the volume's note", "came to this disk after the backup", new.kith("volumes"))
    # The time of a last write has whole seconds, unlike that of the volume's latest change of host.
    times = [data["time"] for data in json.loads(new.kith("volume", "retained", "-o", "json")) if data["reason"] == "failover"]
    expect("the milliseconds of %r" % times, {text[-5:] for text in times}, {".000Z"})


def main():
    if not shutil.which("restic"):
        raise Skipped("no restic here")
    with Namespaces(5, net="10.88.64") as spaces, tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        os.mkdir(directory + "/copy")
        hosts = [Host(spaces, number) for number in range(1, 6)]
        for host in hosts:
            stack.callback(host.end)
        return story(*on(Lab(hosts, directory), the_original_is_backed_up, wrong_inputs_change_nothing, data_and_secrets_come_back,
                         the_repository_needs_adoption, missing_data_are_restored, stored_backups_open,
                         a_later_change_of_host_is_reported, the_founder_continues_with_its_later_data))


if __name__ == "__main__":
    finish(main)
