#!/usr/bin/python3
"""A database is backed up while it commits, and restored. long_backups.py has the faults."""
import os
import pathlib
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups, audit, commits  # noqa: E402
from cluster import Cluster, expect, finish, on, story, wait  # noqa: E402


def wrong_input_is_refused(lab):
    """A missing password, a wrong URL and a service without data are named."""
    lab.refusal("kith backups init", "apply", lab.bank("bank", str(lab.target)))
    lab.kith("backups", "init")
    password = lab.password.read_text()
    lab.kith("backups", "init")
    expect("the password file", (lab.password.read_text(), lab.password.stat().st_mode & 0o777), (password, 0o600))
    for backup, reason in (("backups", "absolute path"), ("s3://bucket/path", "needs the server"), ("s3:https://h/b", "credentials"),
                           ("{to: /b, keep: 0}", "at least one"), ("{to: /b, evry: 1h}", "every"),
                           ("{to: /b, password: other}", "no secret other")):
        lab.refusal(reason, "apply", lab.bank("bank", backup))
    lab.refusal("nothing to back up", "apply", lab.write("web.yaml", "service: web\nrun: {exec: [sleep, '99']}\nbackup: /b\n"))
    lab.refusal("no service bank", "restore", "bank")
    lab.refusal("--at takes", "restore", "bank", "--at", "yesterday")
    expect("files of backups", [p.name for p in lab.cluster.peers if os.path.exists(p.data + "/data/_backups")], [])


def a_backup_is_of_one_instant(lab):
    """restic alone reads it, SQLite finds it intact, and it has every commit from before the request."""
    lab.kith("apply", lab.bank("bank", "{to: %s, before: {exec: [sh, -c, 'echo dump > ${data}/dump']}}" % lab.target,
                               "place: {require: {node.hostname: h2}}\n"))
    pid = lab.instance("bank")["pid"]
    lab.await_state("bank", "ok")
    before = commits(lab.data("bank"))
    (lab.data("bank") / "marker").write_text("first")
    lab.first = re.search(r"saved as snapshot (\w+)", lab.kith("backups", "run", "bank"))[1]
    copy = lab.extract("bank", lab.first) / "data"
    expect("it has the earlier commits", audit(copy) >= before, True)
    expect("the command's file", (copy / "dump").read_text(), "dump\n")
    expect("the process", lab.instance("bank")["pid"], pid)
    lab.refusal("is used by bank", "secret", "rm", "backup-password")


def a_restore_goes_back_in_time(lab):
    """The service starts on the data of that time, and the former data stay on the host."""
    data = lab.data("bank")
    (data / "marker").write_text("second")
    lab.kith("backups", "run", "bank")
    snapshots = lab.cluster.peers[0].ask("backups", "ls", "bank")
    expect("the snapshots", [(s["slot"], s["parts"]) for s in snapshots], [("0", ["data"])] * 3)
    pid = lab.instance("bank")["pid"]
    lab.refusal("no backup of this slot before", "restore", "bank", "--at", "1d")
    expect("the process after a refusal", lab.instance("bank")["pid"], pid)
    said = lab.kith("restore", "bank", "--at", snapshots[1]["time"])
    former = pathlib.Path(re.search(r"snapshot %s .* are in (\S+) on h2" % lab.first, said)[1], "data")
    expect("the markers", [(d / "marker").read_text() for d in (data, former)], ["first", "second"])
    audit(former)
    restored = commits(data)
    wait("new commits", lambda: commits(data) > restored, 60)
    expect("another process", lab.instance("bank")["pid"] != pid, True)


def nothing_stays_without_the_key(lab):
    """The local copy goes with `backup`, the service does not restart, and the repository stays."""
    root, pid = lab.data("bank").parents[1] / "_backups", lab.instance("bank")["pid"]
    path = pathlib.Path(lab.directory, "bank.yaml")
    path.write_text(re.sub(r"backup: .*\n", "", path.read_text()))
    lab.kith("apply", str(path))
    wait("the local copy to go", lambda: os.listdir(root) == ["replaced"], 60)
    expect("what is left", (lab.cluster.peers[0].ask("backups"), lab.instance("bank")["pid"], (lab.target / "bank/config").exists()),
           ([], pid, True))


def main():
    with Cluster(2) as cluster:
        lab = Backups(cluster)
        cluster.start().wait_alive(60)
        return story(*on(lab, wrong_input_is_refused, a_backup_is_of_one_instant, a_restore_goes_back_in_time,
                         nothing_stays_without_the_key))


finish(main)
