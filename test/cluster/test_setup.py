#!/usr/bin/python3
"""`kith setup` on three hosts, each with its own network, files and processes' folders: three commands, and a cluster runs."""
import contextlib
import functools
import json
import os
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import ROOT, Failed, expect, expect_in, finish, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402

BUILD = os.path.abspath(os.environ.get("KITH_BUILD", os.path.join(ROOT, "build")))
HOSTS = 3
SERVICE = "service: sleeper\ncount: 2\nrun: {exec: [/bin/sleep, 1000]}\n"
WEB = """service: web
count: 2
run: {exec: [/usr/bin/python3, -m, http.server, --bind, "${addr}", "${port.http}"]}
ports: {http: auto}
check: {tcp: http}
"""

# What `kith setup` and the daemon write to is each host's own. The shell stays, so that the mounts do.
OWN = "for d in /etc/kith /var/lib/kith /var/log /run /root; do mkdir -p $d && mount -t tmpfs own $d || exit 1; done; echo ready; exec cat"


class Host:
    """A network namespace, and a mount namespace below it that a waiting shell holds."""

    def __init__(self, hosts, number):
        self.name = "host%d" % number
        self.space = hosts.name(number)
        command = hosts.command(number, ["unshare", "-m", "-u", "sh", "-c", "hostname %s; %s" % (self.name, OWN)])
        self.holder = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        expect("%s has files of its own" % self.name, self.holder.stdout.readline(), "ready\n")

    def run(self, *words, text=None):
        command = ["nsenter", "-t", str(self.holder.pid), "-n", "-m", "-u", "-r", "--"] + list(words)
        env = {"PATH": BUILD + ":/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"}
        return subprocess.run(command, input=text, capture_output=True, text=True, timeout=60, check=False, env=env)

    def kith(self, *words, text=None):
        done = self.run(os.path.join(BUILD, "kith"), *words, text=text)
        if done.returncode:
            raise Failed("%s: kith %s: %s%s" % (self.name, words[0], done.stdout, done.stderr))
        return done.stdout

    def pids(self):
        listed = subprocess.run(["ip", "netns", "pids", self.space], capture_output=True, text=True, check=False).stdout.split()
        return [int(pid) for pid in listed]

    def kill_daemon(self):
        for pid in self.pids():
            with contextlib.suppress(FileNotFoundError), open("/proc/%d/comm" % pid, encoding="utf-8") as file:
                if file.read() == "kithd\n":
                    os.kill(pid, signal.SIGKILL)
                    wait("kithd to exit", lambda: pid not in self.pids(), 30)

    def end(self):
        """All that runs on the host, the shell that holds its files last."""
        for pid in self.pids():
            if pid != self.holder.pid:
                try:
                    os.kill(pid, signal.SIGKILL)
                except ProcessLookupError:
                    pass
        self.holder.stdin.close()
        self.holder.wait(10)


def alive(host):
    return sorted(re.findall(r"^(host\d) .* alive ", host.kith("members"), re.M))


def three_commands(hosts):
    """One command on each of three hosts, and they are a cluster that runs services"""
    first, *others = hosts
    said = first.kith("setup")
    line = re.search(r"^  kith (setup \S+)$", said, re.M)
    if not line:
        raise Failed("no line for the next host: %s" % said)
    for host in others:
        host.kith(*line[1].split())
    for host in hosts:
        wait("%s to know all" % host.name, lambda h=host: alive(h) == ["host1", "host2", "host3"], 30)
    first.kith("apply", "--wait", "-", text=SERVICE)


def where_the_manual_says(hosts):
    """On the host the pages are at 127.0.0.1:5486, and names resolve at 127.0.0.1:5487"""
    ask = "import urllib.request as u; print(u.urlopen('http://127.0.0.1:5486/ui/', timeout=20).status)"
    for host in hosts:
        expect("pages", host.run("/usr/bin/python3", "-c", ask).stdout, "200\n")
        expect("a name", host.run("dig", "@127.0.0.1", "-p", "5487", "+short", "host1.node.kith").stdout.count("\n"), 1)
    connected = [hosts[1].run("bash", "-c", ": </dev/tcp/10.88.1.1/%d" % port).returncode == 0 for port in (5486, 5487, 5488)]
    expect("from another host", connected, [False, False, True])


def a_late_address(hosts):
    """kithd waits for its address, and setup does not replace a private one with a public one"""
    host = hosts[2]
    host.kill_daemon()
    host.run("sh", "-c", "ip addr flush dev e3; ip addr add 203.0.113.3/32 dev e3")
    expect_in("the refusal", "no longer has 10.88.1.3", host.run("kith", "setup").stderr)
    host.run("sh", "-c", "kithd --config /etc/kith/kithd.yaml </dev/null >/var/log/kithd.log 2>&1 &")
    wait("it to wait", lambda: "waiting for the address 10.88.1.3" in host.run("cat", "/var/log/kithd.log").stdout, 60)
    host.run("sh", "-c", "ip addr flush dev e3; ip addr add 10.88.1.3/24 dev e3")
    wait("it to return", lambda: all(alive(h) == ["host1", "host2", "host3"] for h in hosts), 90)


def typed_again(hosts):
    """Typed once more it says the line again, and takes nothing away"""
    expect_in("the line", "kith setup ", hosts[0].kith("setup"))
    done = hosts[1].run(os.path.join(BUILD, "kith"), "setup", "nonsense")
    expect("status", done.returncode, 1)
    expect_in("reason", "this host is set up", done.stderr)
    expect("members", alive(hosts[1]), ["host1", "host2", "host3"])
    hosts[1].kill_daemon()
    expect_in("a daemon that has ended", "host2 is a member", hosts[1].kith("setup"))
    wait("all to know it", lambda: alive(hosts[0]) == ["host1", "host2", "host3"], 30)


def one_is_killed(hosts):
    """A host with an instance is killed with all that runs there: the service is whole again on the two that are left"""
    hosts[0].kith("apply", "--wait", "-", text=WEB)
    victim = next(h for h in hosts[1:] if h.name in hosts[0].kith("instances", "web"))
    victim.end()
    left = [h.name for h in hosts if h is not victim]
    wait("the others to know", lambda: alive(hosts[0]) == left, 30)

    def whole():
        said = json.loads(hosts[0].kith("-o", "json", "instances", "web"))
        return sorted(i["node_name"] for i in said if i["health"] == "healthy") == left

    wait("both instances on the hosts that are left", whole, 60)


def first_host_loses_its_data(hosts):
    """The first host does not start a second cluster after it lost its data, and joins again as its error says"""
    first, other = [host for host in hosts if host.holder.poll() is None]
    first.kill_daemon()
    first.run("find", "/var/lib/kith", "-mindepth", "1", "-delete")
    done = first.run(os.path.join(BUILD, "kith"), "setup")
    expect("status", (done.returncode, "kith cluster join-token --seed" in done.stderr), (1, True))
    seed = re.search(r'^bind: "(.*)"', other.run("cat", "/etc/kith/kithd.yaml").stdout, re.M)[1]
    first.kith("token", "new", "--seed", seed, "--out", "/etc/kith/token", "--force")
    first.kill_daemon()
    first.kith("setup")
    wait("it to join", lambda: alive(first) == [first.name, other.name], 30)


def main():
    with Namespaces(HOSTS, net="10.88.1") as spaces:
        hosts = [Host(spaces, number) for number in range(1, HOSTS + 1)]
        try:
            return story(functools.partial(three_commands, hosts), functools.partial(where_the_manual_says, hosts),
                         functools.partial(a_late_address, hosts), functools.partial(typed_again, hosts),
                         functools.partial(one_is_killed, hosts), functools.partial(first_host_loses_its_data, hosts))
        finally:
            for host in hosts:
                host.end()


if __name__ == "__main__":
    finish(main)
