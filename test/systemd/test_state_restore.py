#!/usr/bin/python3
"""`kith setup --restore` over ssh brings a stack back on new hosts, which have the disks of the former ones.

    test_state_restore.py PACKAGE"""
import json
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import images  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import isolate_mounts  # noqa: E402
from debian_hosts import DebianHosts, run  # noqa: E402

SERVICES = {"plain": ("a", {}), "copied": ("b", {"data": {"copies": 1}})}
PATIENCE_S = 120


def setup(lab, *words):
    return "setup", "--package", lab.package, *words


def the_state_is_backed_up(lab):
    """Each of two hosts has a volume. A restore refuses to add hosts to the running cluster"""
    lab.kith(*setup(lab, "root@a", "root@b"))
    services = {name: {"image": "oci:/srv/images:plain", "volumes": [name + ":/rows"], "environment": {"PASSWORD": "s3cret"},
                       "restart": "always", "stop_signal": "SIGKILL", "x-kith": {**keys, "min_up": "100ms"}}
                for name, (_, keys) in SERVICES.items()}
    (lab.directory / "compose.yaml").write_text(json.dumps({"services": services, "volumes": {name: {} for name in SERVICES}}))
    lab.kith("deploy", "-p", "shop", cwd=lab.directory)
    for name, (host, _) in SERVICES.items():
        wait("a move", lambda n=name, h=host: lab.kith("volume", "move", "shop_" + n, h, "--wait"), PATIENCE_S, 1)
    lab.hosts[0].do("kith backup /root/state")
    run("cp", lab.hosts[0].path("/root/state"), lab.directory)
    for name in SERVICES:
        wait("a write", lambda n=name: lab.kith("exec", "shop-" + n, "--", "sh", "-c", "echo row > /rows/table; echo done"), PATIENCE_S, 1)
    expect_in("the refusal", "still set up", lab.try_kith(*setup(lab, "--restore", "state", "root@c"), cwd=lab.directory).stderr)


def new_hosts_take_over_the_disks(lab):
    """One new host has a whole data directory, and the other only the volumes"""
    a, b, c, d = lab.hosts[:4]
    b.do("sync -f /var/lib/kith/data/_pool")
    a.power_off()
    b.power_off()
    run("cp", "-a", "%s/data/." % a.directory, c.directory / "data")
    run("cp", "-a", b.directory / "data/data", d.directory / "data")
    lab.kith(*setup(lab, "--restore", "state", "root@c"), cwd=lab.directory)
    lab.kith(*setup(lab, "root@c", "root@d", "--restore", "state"), cwd=lab.directory)
    for name in SERVICES:
        found = wait(name, lambda n=name: lab.kith("exec", "shop-" + n, "--", "sh", "-c", "cat /rows/table; echo $PASSWORD"), PATIENCE_S, 1)
        expect("the data and the environment", found.split(), ["row", "s3cret"])
    expect("a former host in the context", "root@a" in lab.kith("context", "show"), False)
    wait("a standby copy", lambda: any(v.get("copies") for v in json.loads(lab.kith("volumes", "-o", "json"))), PATIENCE_S, 1)


def a_later_failover_is_followed(lab):
    """The founder has the outdated disk. The other host has only the directory `data`, with the writes since the failover"""
    c, d, e, f = lab.hosts[2:]

    def copied():
        return next(v for v in json.loads(lab.kith("volumes", "-o", "json")) if v["name"] == "shop_copied")

    def execute(script):
        return wait(script, lambda: lab.kith("exec", "shop-copied", "--", "sh", "-c", script), PATIENCE_S, 1).split()

    lab.kith("volume", "move", "shop_plain", "d", "--wait")
    wait("a current copy", lambda: not copied()["problem"], PATIENCE_S, 1)
    c.do("kith backup /root/later")
    run("cp", c.path("/root/later"), lab.directory)
    d.do("sync -f /var/lib/kith/data/_pool")
    d.power_off()
    wait("the promotion", lambda: lab.kith("volume", "promote", "shop_copied", "--force"), PATIENCE_S, 1)
    execute("echo later >> /rows/table; echo done")
    c.do("sync -f /var/lib/kith/data/_pool")
    c.power_off()
    run("cp", "-a", "%s/data/." % d.directory, e.directory / "data")
    run("cp", "-a", c.directory / "data/data", f.directory / "data")
    expect_in("the advice", "kith cluster rebalance", lab.kith(*setup(lab, "--restore", "later", "root@e", "root@f"), cwd=lab.directory))
    expect("the data at the first start", execute("cat /rows/table"), ["row", "later"])
    wait("a current copy", lambda: not copied()["problem"], PATIENCE_S, 1)
    expect("the host and its standby", [copied()["host"], *(copy["host"] for copy in copied()["copies"])], ["f", "e"])


def main():
    isolate_mounts()
    with tempfile.TemporaryDirectory() as layout:
        os.chmod(layout, 0o755)
        images.write_image(layout, "plain", [images.layer({})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "9999"]})
        with DebianHosts(os.path.abspath(sys.argv[1]), ["bookworm"] * 6, "10.89.64", {"/srv/images": layout}) as lab:
            for host in lab.hosts:
                host.add_loop_devices()
            status = story(*on(lab, the_state_is_backed_up, new_hosts_take_over_the_disks, a_later_failover_is_followed))
            for command in ("status", "volumes", "events") if status else ():
                print(lab.try_kith(command).stdout)
            return status


if __name__ == "__main__":
    finish(main)
