#!/usr/bin/python3
"""Backups of a Compose project's volumes: into another stack, after a host's death, and on a new cluster."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

# `app` adds a line to one volume and then to the other. `worker` notes in the first how many the second has.
APP = "while :; do echo x >> /rows/log; echo x >> /uploads/log; usleep 2000; done"
WORKER = "while :; do wc -l < /uploads/log >> /rows/seen; usleep 5000; done"


def deploy(lab, stack):
    common = {"image": lab.cluster.probe_image(), "volumes": ["rows:/rows", "uploads:/uploads"], "stop_signal": "SIGKILL"}
    extension = {"min_up": "100ms", "secrets": {"TOKEN": "api-token"}, "backup": str(lab.target)}
    services = {"app": {**common, "entrypoint": ["sh", "-c", APP], "x-kith": extension},
                "worker": {**common, "entrypoint": ["sh", "-c", WORKER], "x-kith": {"min_up": "100ms"}}}
    path = lab.write("compose.yaml", json.dumps({"services": services, "volumes": {"rows": {}, "uploads": {}}}))
    return "deploy", "-p", stack, "-f", path


def run(lab, service, script):
    lab.instance(service)
    return lab.kith("exec", service, "--", "sh", "-c", script).strip()


def describe(lab, service):
    return run(lab, service, "cd /uploads; stat -c '%n %a %u:%g %h %F %Y' photo same; readlink link; cat photo; echo $TOKEN")


def volumes_are_captured_at_one_instant(lab):
    """Both volumes and both writers are at the same point. A link out of a volume stays a link."""
    lab.kith("backups", "init")
    lab.kith("secret", "set", "api-token", lab.write("token", "the-token"))
    lab.kith(*deploy(lab, "shop"))
    lab.await_state("shop-app", "ok")
    run(lab, "shop-app", "cd /uploads; echo picture > photo; ln photo same; chown 33:34 photo; chmod 640 photo; ln -s /etc link")
    lab.files = describe(lab, "shop-app")
    copy = lab.extract("shop-app", re.search(r"snapshot (\w+)", lab.kith("backups", "run", "-p", "shop", "app"))[1])
    rows, uploads = ((copy / part / "log").read_text().count("\n") for part in ("volume-rows", "volume-uploads"))
    expect_in("how far the first volume is ahead", rows - uploads, (0, 1))
    expect("the worker is not ahead", int((copy / "volume-rows/seen").read_text().split()[-1]) <= uploads, True)
    expect("the link", os.readlink(copy / "volume-uploads/link"), "/etc")
    expect("the volumes' backups", {v["backup"] for v in lab.cluster.peers[0].ask("volumes")}, {lab.status("shop-app")["saved"]})


def another_stack_gets_a_copy(lab):
    """Owners, modes, times and links arrive. Both users of the volumes restart, and the original does not."""
    lab.kith(*deploy(lab, "staging"))
    before = {name: lab.instance(name)["pid"] for name in ("shop-app", "staging-app", "staging-worker")}
    lab.kith("restore", "-p", "staging", "app", "--from", "shop-app")
    for name in ("staging-app", "staging-worker"):
        wait("a new process of " + name, lambda n=name: lab.instance(n)["pid"] != before[n], 120)
    expect("the copy", describe(lab, "staging-app"), lab.files)
    expect("the original's process", lab.instance("shop-app")["pid"], before["shop-app"])
    lab.kith("down", "staging", "--volumes")
    for peer in lab.cluster.peers:
        shutil.rmtree(peer.data + "/data/_backups/replaced", ignore_errors=True)


def expect_restored(lab):
    expect("the files and the secret", describe(lab, "shop-app"), lab.files)
    replaced = [path for peer in lab.cluster.running() for path in pathlib.Path(peer.data).glob("data/_backups/replaced/*/*/*")]
    expect("what was written to the empty volumes", replaced, [])


def a_dead_host_is_replaced(lab):
    """While the host is down, the restore says what to do. Nothing runs on the empty volumes."""
    victim = lab.holder("shop-app")
    lab.refusal("`kith restore -p shop --lost` continues from its backup", "host", "rm", victim.name)  # it warns before it asks
    lab.cluster.hosts.silence(victim.number)
    victim.kill_host()
    lab.await_state("shop-app", "unavailable")
    status = lab.cluster.running()[0].kith("status", check=False).stdout
    expect_in("the advice", "If the host is lost, `kith restore -p shop --lost`", status)
    lab.refusal("--lost", "restore", "shop-app")
    lab.refusal("--all", "restore", "-p", "shop")
    lab.refusal("--lost restores only", "restore", "-p", "shop", "--all")
    lab.kith("restore", "-p", "shop", "--lost")
    expect_restored(lab)
    lab.refusal("nothing was changed", "restore", "-p", "shop", "--lost")


def a_new_cluster_gets_it_all_back(lab):
    """Only the repository and the password file are left. The files and the secret return."""
    password = lab.password.read_text()
    lab.destroy()
    with NetworkedCluster(1) as cluster:
        new = Backups(cluster, str(lab.target))
        new.files = lab.files
        cluster.start().wait_alive(60)
        new.password.write_text(password)
        new.kith("backups", "init")
        new.refusal("no secret api-token", *deploy(new, "shop"))
        expect("the secrets", new.kith("backups", "secrets", str(new.target / "shop-app")), "restored: api-token\n")
        new.kith(*deploy(new, "shop"), "--restore")
        expect_restored(new)
        new.refusal("first deploy", *deploy(new, "shop"), "--restore")
        new.await_state("shop-app", "failed", "another cluster")
        new.kith("backups", "adopt", "-p", "shop")
        new.await_state("shop-app", "ok")


def main():
    with tempfile.TemporaryDirectory() as target, contextlib.ExitStack() as hosts:
        lab = Backups(hosts.enter_context(NetworkedCluster(3)), target)
        lab.destroy = hosts.close
        lab.cluster.start().wait_alive(60)
        return story(*on(lab, volumes_are_captured_at_one_instant, another_stack_gets_a_copy, a_dead_host_is_replaced,
                         a_new_cluster_gets_it_all_back))


finish(main)
