#!/usr/bin/python3
"""The packaged units under the systemd of Debian 12 and 13: what a host keeps until Kith has stopped, and what Kith waits for."""
import functools
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from cluster import expect, expect_in, expect_not_in, finish, story, wait  # noqa: E402
from debian_hosts import DebianHosts, built_packages  # noqa: E402

MARKER = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=touch /run/up-%N\nExecStop=rm /run/up-%N\n"
ENABLED = "[Install]\nWantedBy=multi-user.target\n"
UNITS = {
    "vpn": "[Unit]\nAfter=network-online.target\n" + MARKER + ENABLED,
    "manual": MARKER,
    "late": "[Unit]\nAfter=multi-user.target\n" + MARKER + ENABLED,
    "hanging": "[Unit]\nDefaultDependencies=no\nConflicts=shutdown.target\n[Service]\nType=oneshot\nExecStart=sleep 1d\n" + ENABLED,
    r"kith\x2dclient": "[Unit]\nAfter=kithd.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
                       "ExecStop=sh -c 'sleep 1; systemctl is-active kithd >/var/tmp/client'\n" + ENABLED,
}
FSTAB = """disk /mnt/disk tmpfs nofail
remote /mnt/remote tmpfs _netdev
absent /mnt/absent tmpfs nofail,x-systemd.requires=hanging.service
"""
# The pause gives systemd the time to stop whatever does not wait.
WITNESS = {"service": "witness", "stop": {"grace": "5m"}, "run": {"exec": [
    "/bin/sh", "-c", "trap 'sleep 3; echo /run/up-* /mnt/*/up >/var/tmp/witness; exit' TERM; while :; do sleep 1; done"]}}
SLOW_SYSTEMCTL = """#!/bin/sh
[ "$1" != is-system-running ] || { kith members --timeout 60s >/run/members.new && mv /run/members.new /run/members; }
exec /bin/systemctl "$@"
"""


def await_witness(host):
    return wait("the witness", lambda: host.do("pgrep -xo sh -u kith"), 120, 0.3)


def the_boot_does_not_wait(host):
    """kithd starts after network mounts, while a service and a `nofail` mount hang"""
    host.do("cat >/tmp/witness.yaml", json.dumps(WITNESS))
    host.do("apt-get update && apt-get install -y --no-install-recommends /srv/kith/%s && kith setup" % os.path.basename(host.lab.package))
    for name, text in UNITS.items():
        host.path("/etc/systemd/system/%s.service" % name).write_text(text)
    host.path("/etc/fstab").write_text(FSTAB)
    host.do("kith apply --wait /tmp/witness.yaml && systemctl enable " + " ".join("'%s'" % name for name in UNITS))
    host.reboot()
    await_witness(host)
    expect_in("the pending jobs", "mnt-absent.mount", host.do("systemctl list-jobs"))
    expect_in("what kithd starts after", "remote-fs.target", host.do("systemctl show -P After kithd"))


def everything_stays_for_the_handover(host):
    """Services and mounts outlast the instances, and a service with After=kithd.service still stops before kithd"""
    host.do("rm -f /var/tmp/witness && systemctl start manual late mnt-disk.mount && touch /mnt/disk/up /mnt/remote/up")
    host.reboot()
    expect("what an instance had at its exit", host.do("cat /var/tmp/witness").split(),
           ["/run/up-late", "/run/up-manual", "/run/up-vpn", "/mnt/disk/up", "/mnt/remote/up"])
    expect("kithd, when its client stopped", host.do("cat /var/tmp/client"), "active")
    journal = host.do("journalctl --merge -o cat")
    expect_in("the journal", "Stopped kith-shutdown.service", journal)
    for complaint in ("ordering cycle", "kith-shutdown.service: Dependency", "kith-shutdown.service: Failed"):
        expect_not_in("the journal", complaint, journal)


def only_a_shutdown_stops_anything(host):
    """Restarts of the VPN and of kith-shutdown.service leave kithd and its instances alone"""
    before = await_witness(host), host.do("pidof kithd")
    host.do("systemctl stop hanging && systemctl restart vpn kith-shutdown")
    expect("the processes", (await_witness(host), host.do("pidof kithd")), before)


def kithd_responds_while_systemd_is_slow(host):
    """kithd serves a request while it waits to learn whether the system shuts down"""
    before = await_witness(host)
    host.do("cat >/usr/local/bin/systemctl && chmod +x /usr/local/bin/systemctl && systemctl restart kithd", SLOW_SYSTEMCTL)
    expect_in("the response", "alive", host.do("rm /usr/local/bin/systemctl; cat /run/members"))
    expect("the instance", await_witness(host), before)


def main():
    package = built_packages()["kith"]
    steps = [the_boot_does_not_wait, everything_stays_for_the_handover, only_a_shutdown_stops_anything,
             kithd_responds_while_systemd_is_slow]
    with DebianHosts(str(package), ["bookworm", "trixie"], "10.89.78", {"/srv/kith": str(package.parent)}) as lab:
        return story(*(functools.partial(step, host) for host in lab.hosts for step in steps), independent=True)


if __name__ == "__main__":
    finish(main)
