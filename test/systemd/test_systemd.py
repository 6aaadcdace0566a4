#!/usr/bin/python3
"""Debian 12 with systemd as process 1: the packages as a person installs them, and all that systemd does to a daemon.

    test_systemd.py PACKAGES [STEP...]

The first step, which installs Kith, always runs. Each step of stack_steps.py and of copy_steps.py needs those before it in its file."""
import functools
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import copy_steps  # noqa: E402
import stack_steps  # noqa: E402
from cluster import ROOT, Failed, expect, expect_in, finish, story, wait  # noqa: E402
from machine import CACHE, Machine, image  # noqa: E402

SERVICE = "service: sleeper\ncount: 2\nrun: {exec: [/bin/sleep, 100000]}\n"
SLOW = """service: slow
run: {exec: [/bin/sh, -c, "trap \\"sleep 15; echo in order >/var/tmp/slow; exit\\" USR1; while :; do sleep 1; done"]}
resources: {limits: {memory: 64MiB}}
stop: {signal: USR1, grace: 60s}
"""
HOG = "service: hog\nrun: {exec: [/bin/sh, -c, \"(head -c 150M /dev/zero; sleep 99999) | tail\"]}\n"


def needed(package):
    """The names of the packages that this one depends on or recommends."""
    said = subprocess.run(["dpkg-deb", "--field", package, "Depends", "Recommends"], capture_output=True, text=True, check=True).stdout
    return [name for name in re.findall(r"(?:^\w+: |, )([\w.+-]+)", said, re.M) if name != "libc6"]


def sleepers(one):
    """The process ids of the service's two instances."""
    found = one.run("pgrep -x sleep -a | grep 100000 | cut -d' ' -f1")[1].split()
    return sorted(found) if len(found) == 2 else None


def daemon(one):
    """The daemon's process id, once it is up and answers."""
    pid = one.do("systemctl show -P MainPID kithd")
    return pid if pid != "0" and one.run("systemctl is-active kithd && kith members")[0] == 0 else None


def undisturbed(one, what, command):
    """Another daemon runs after it, and the same instances."""
    before, pids = daemon(one), sleepers(one)
    one.do(command)
    wait("another daemon after " + what, lambda: daemon(one) not in (None, before), 240, 1)
    expect("instances after " + what, sleepers(one), pids)


def installed_and_set_up(one):
    """apt installs the package, `kith setup` starts the daemon, a service runs"""
    one.do("mkdir -p /packages && tar -C /packages -xf /dev/vdb && apt-get install -y /packages/kith_*.deb", 600)
    expect("daemon before it is set up", one.run("systemctl is-active kithd")[1].strip(), "inactive")
    expect_in("a line for the next host", "kith setup ", one.do("kith setup"))
    one.do("printf '%s' | kith apply --wait -" % SERVICE)
    expect("instances", len(sleepers(one) or []), 2)
    expect("a watchdog", one.do("systemctl show -P WatchdogUSec kithd"), "30s")


def restarted(one):
    """Restart, daemon-reload, kill -9 and a daemon that hangs: the instances keep their processes"""
    undisturbed(one, "a restart", "systemctl restart kithd")
    pid = daemon(one)
    one.do("systemctl daemon-reload && systemctl daemon-reexec")
    expect("daemon after a reload", daemon(one), pid)
    undisturbed(one, "kill -9", "kill -9 $(systemctl show -P MainPID kithd)")
    undisturbed(one, "a hang", "kill -STOP $(systemctl show -P MainPID kithd)")


def stopped(one):
    """Stopped and started, the instances keep their processes"""
    pids = sleepers(one)
    one.do("systemctl stop kithd")
    expect("instances without a daemon", sleepers(one), pids)
    one.do("systemctl start kithd")
    wait("the daemon", lambda: daemon(one), 120, 1)
    expect("instances", sleepers(one), pids)


def out_of_memory(one):
    """An instance that the kernel kills for memory takes neither the daemon nor another instance with it"""
    pid, pids = daemon(one), sleepers(one)
    one.do("printf '%s' | kith apply -" % HOG)
    wait("it to hold memory", lambda: int(one.run("ps -C tail -o rss=")[1].strip() or 0) > 140000, 240, 1)
    # The kernel is told to choose one now: an emulated machine takes many minutes to run out of memory.
    one.do("echo f >/proc/sysrq-trigger")
    wait("the kernel to kill it", lambda: one.run("dmesg | grep -q 'Killed process.*(tail)'")[0] == 0, 60, 1)
    one.do("kith rm hog")
    expect("daemon", daemon(one), pid)
    expect("instances", sleepers(one), pids)


def upgraded(one):
    """The package is installed again over itself: a new daemon, the same instances"""
    undisturbed(one, "an upgrade", "apt-get install -y --reinstall /packages/kith_*.deb")


def restarted_with_its_system(one):
    """When the system goes down the host leaves, its services end in order, and after the boot they run again"""
    one.do("printf '%%s' '%s' | kith apply --wait -" % SLOW)
    expect("limits of tasks", one.do("systemctl show -P TasksMax kithd kith-instances.scope").split(), ["infinity"] * 2)
    one.reboot()
    expect("the signal and grace of an instance with limits", one.do("cat /var/tmp/slow"), "in order")
    said = one.do("journalctl -b -1 -u kithd --no-pager -o cat")
    if "leaving the cluster" not in said:
        raise Failed("it did not leave: " + said[-800:])
    wait("the daemon", lambda: daemon(one), 240, 1)
    wait("the instances", lambda: sleepers(one), 60, 1)


def removed(one):
    """Removed, nothing of it runs; purged, its settings are gone"""
    one.do("apt-get remove -y kith", 300)
    expect("processes", one.run("pgrep -a 'kith|sleep' | grep -v -e 'sleep [0-9]$' -e kworker")[1], "")
    expect("units that systemd misses", one.do("systemctl list-units --all --no-legend 'kith*'"), "")
    expect("settings", one.do("ls /etc/kith"), "kithd.yaml\ntoken\ntoken.used")
    one.do("apt-get purge -y kith", 300)
    expect("settings", one.run("ls /etc/kith")[0] != 0, True)


def main():
    packages = glob.glob(os.path.join(sys.argv[1], "*.deb"))
    names = [path for path in packages if os.path.basename(path).startswith("kith_")]
    expect("packages of kith in " + sys.argv[1], len(names), 1)
    folder = image(CACHE, needed(names[0]) + copy_steps.PACKAGES)
    console = os.path.join(ROOT, "build", "systemd-console.log")
    os.makedirs(os.path.dirname(console), exist_ok=True)
    steps = [restarted, stopped, out_of_memory, upgraded, restarted_with_its_system, *stack_steps.STEPS, *copy_steps.STEPS, removed]
    expect("unknown steps", set(sys.argv[2:]) - {step.__name__ for step in steps}, set())
    steps = [installed_and_set_up] + [step for step in steps if not sys.argv[2:] or step.__name__ in sys.argv[2:]]
    with tempfile.NamedTemporaryFile(suffix=".tar") as archive, tempfile.TemporaryDirectory() as files:
        os.chmod(files, 0o755)
        shutil.copy(names[0], files)
        stack_steps.write_files(files)
        copy_steps.write_files(files)
        subprocess.run(["tar", "-C", files, "-cf", archive.name, "."], check=True)
        with Machine(folder, archive.name, console) as one:
            status = story(*[functools.partial(step, one) for step in steps])
            if status:
                with open(console, "a", encoding="utf-8") as file:
                    file.write(one.run("journalctl -b -u kithd --no-pager | tail -200")[1])
                print("see " + console)
    if not status:
        os.unlink(console)
    return status


if __name__ == "__main__":
    finish(main)
