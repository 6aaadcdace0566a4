"""A single host: the package as a person installs it, and everything that systemd does to a daemon."""
from cluster import expect, expect_in
from lab import until

SERVICE = "service: sleeper\ncount: 2\nrun: {exec: [/bin/sleep, 100000]}\n"
SLOW = """service: slow
run: {exec: [/bin/sh, -c, "trap \\"sleep 15; echo in order >/var/tmp/slow; exit\\" USR1; while :; do sleep 1; done"]}
resources: {limits: {memory: 64MiB}}
stop: {signal: USR1, grace: 60s}
"""
HOG = "service: hog\nrun: {exec: [/bin/sh, -c, \"(head -c 150M /dev/zero; sleep 99999) | tail\"]}\n"


def sleepers(host):
    """The process ids of the service's two instances."""
    found = host.run("pgrep -x sleep -a | grep 100000 | cut -d' ' -f1")[1].split()
    return sorted(found) if len(found) == 2 else None


def daemon(host):
    """The daemon's process id, once it is up and answers."""
    pid = host.do("systemctl show -P MainPID kithd")
    return pid if pid != "0" and host.run("systemctl is-active kithd && kith members")[0] == 0 else None


def undisturbed(host, what, command):
    """Another daemon runs after it, and the same instances."""
    before, pids = daemon(host), sleepers(host)
    host.do(command)
    until("another daemon after " + what, lambda: daemon(host) not in (None, before))
    expect("instances after " + what, sleepers(host), pids)


def installed(lab):
    """apt installs the package, `kith setup` starts the daemon, a service runs"""
    host = lab.a
    for other in lab.others(host):
        other.power_off()
    lab.install_package(host)
    expect("daemon before it is set up", host.run("systemctl is-active kithd")[1], "inactive")
    expect_in("a line for the next host", "kith setup ", host.do("kith setup --bind " + host.address))
    host.do("printf '%s' | kith apply --wait -" % SERVICE)
    expect("instances", len(sleepers(host) or []), 2)
    expect("a watchdog", host.do("systemctl show -P WatchdogUSec kithd"), "20s")


def restarted(lab):
    """Restart, daemon-reload, kill -9 and a daemon that hangs: the instances keep their processes"""
    host = lab.a
    undisturbed(host, "a restart", "systemctl restart kithd")
    pid = daemon(host)
    host.do("systemctl daemon-reload && systemctl daemon-reexec")
    expect("daemon after a reload", daemon(host), pid)
    lab.intended += ["kithd.service: Main process exited.*(KILL|ABRT)", "core dump of .*kithd, signal 6"]  # the watchdog aborts it
    undisturbed(host, "kill -9", "kill -9 $(systemctl show -P MainPID kithd)")
    undisturbed(host, "a hang", "kill -STOP $(systemctl show -P MainPID kithd)")


def stopped(lab):
    """Stopped and started, the instances keep their processes"""
    host = lab.a
    pids = sleepers(host)
    host.do("systemctl stop kithd")
    expect("instances without a daemon", sleepers(host), pids)
    host.do("systemctl start kithd")
    until("the daemon", lambda: daemon(host))
    expect("instances", sleepers(host), pids)


def out_of_memory(lab):
    """An instance that the kernel kills for memory takes neither the daemon nor another instance with it"""
    host = lab.a
    pid, pids = daemon(host), sleepers(host)
    host.do("printf '%s' | kith apply -" % HOG)
    until("it to hold memory", lambda: int(host.run("ps -C tail -o rss=")[1] or 0) > 140000)
    # This makes the kernel choose a victim now: an emulated machine takes many minutes to run out of memory.
    host.do("echo f >/proc/sysrq-trigger")
    until("the kernel to kill it", lambda: host.run("dmesg | grep -q 'Killed process.*(tail)'")[0] == 0)
    host.do("kith rm hog")
    expect("daemon", daemon(host), pid)
    expect("instances", sleepers(host), pids)


def reinstalled(lab):
    """The package is installed again over itself: a new daemon, the same instances"""
    host = lab.a
    undisturbed(host, "an upgrade", "apt-get install -y --reinstall /var/tmp/kith.deb")


def rebooted_alone(lab):
    """When the system goes down the host leaves, its services end in order, and after the boot they run again"""
    host = lab.a
    host.do("printf '%%s' '%s' | kith apply --wait -" % SLOW)
    expect("limits of tasks", host.do("systemctl show -P TasksMax kithd kith-instances.scope").split(), ["infinity"] * 2)
    host.reboot()
    expect("the signal and grace of an instance with limits", host.do("cat /var/tmp/slow"), "in order")
    expect_in("the journal", "leaving the cluster", host.do("journalctl -b -1 -u kithd -o cat"))
    until("the daemon", lambda: daemon(host))
    until("the instances", lambda: sleepers(host))


def removed(lab):
    """Removed, nothing of it runs; purged, its settings are gone"""
    host = lab.a
    host.do("apt-get remove -y kith")
    expect("processes", host.run("pgrep -a 'kith|sleep' | grep -v -e 'sleep [0-9]$' -e kworker")[1], "")
    expect("units that systemd misses", host.do("systemctl list-units --all --no-legend 'kith*'"), "")
    expect("settings", host.do("ls /etc/kith"), "kithd.yaml\ntoken\ntoken.used")
    host.do("apt-get purge -y kith")
    expect("settings", host.run("ls /etc/kith")[0] != 0, True)


STEPS = [restarted, stopped, out_of_memory, reinstalled, rebooted_alone, removed]
