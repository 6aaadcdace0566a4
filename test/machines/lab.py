"""Three machines, and this process as everything around them: the operator's laptop, clients, DNS, a CA and an apt mirror.

The process moves into a network namespace of its own, which has no route to any other network.
"""
import contextlib
import json
import multiprocessing.pool
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import machine_images
from cluster import ROOT, Failed, expect, wait
from debian_hosts import run
from drivers.pebble import Pebble
from machine import NET, SLOWDOWN, TIMEOUT_S, Clock, Machine
from networked import LIBC

SUITES = ["bookworm", "bookworm", "trixie"]
OUTSIDE = NET + ".1"
CLONE_NEWNET = 0x40000000
# A crash is logged by the core dump handler of setup_steps.py.
INCIDENT = re.compile(r'apparmor="DENIED"|core dump of \S*(kith|haproxy)|kithd failed unexpectedly|ordering cycle|has no cgroups'
                      r"|kithd.service: Main process exited, code=(killed|dumped)")


def each(function, machines):
    """Calls it for all machines at once. The threads are daemons, so that an interrupt does not wait for them."""
    with multiprocessing.pool.ThreadPool(len(SUITES)) as pool:
        return pool.map(function, machines)


def until(what, look):
    """Every poll costs the machines CPU time, so polls are rare."""
    return wait(what, look, TIMEOUT_S, 5)


class Lab(contextlib.ExitStack):
    def __init__(self, package):
        super().__init__()
        self.package = package
        self.images = [machine_images.disk(suite, package, NET) for suite in SUITES]
        self.repositories = {"docker": machine_images.repository("bookworm", package, "docker.io"),
                             "trixie": machine_images.repository("trixie", package),
                             **{"dns-" + suite: machine_images.repository(suite, package, "python3-dnspython") for suite in set(SUITES)}}
        self.directory = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="kith-machines-")))
        self.home = self.directory / "home"  # the laptop's, which is part of a snapshot
        self.clock = Clock()
        self.machines = self.a, self.b, self.c = [Machine(self.directory, n, suite, self.clock) for n, suite in enumerate(SUITES, 1)]
        self.ca = Pebble("/proc/%d/ns/net" % os.getpid(), OUTSIDE, self.directory, lifetime_s=5 * 365 * 86400)
        self.snapshot = None  # the name of the one that was just saved, until a step changes the machines
        self.intended = []  # patterns of the incidents that steps have caused on purpose
        self.clients = self.enter_context(contextlib.ExitStack())  # closed when the machines are reset

    def start(self):
        expect("unshare()", LIBC.unshare(CLONE_NEWNET), 0)
        taps = "".join("tuntap add tap-{0} mode tap\nlink set tap-{0} master lan up\n".format(m.name) for m in self.machines)
        run("ip", "-batch", "-", input="link set lo up\nlink add lan address 52:54:00:00:00:01 up type bridge\n"
                                       "address add %s/24 dev lan\n%s" % (OUTSIDE, taps))
        self.enter_context(self.ca)
        self.write("www/cgi-bin/who", '#!/bin/sh\nprintf "Content-Type: text/plain\\r\\n\\r\\noutside %s" "$REMOTE_ADDR"\n').chmod(0o755)
        for name, path in self.repositories.items():
            (self.directory / "www" / name).symlink_to(path)
        server = self.enter_context(subprocess.Popen(["busybox", "httpd", "-f", "-p", OUTSIDE + ":80", "-h", self.directory / "www"]))
        self.callback(server.kill)
        config = self.write("ssh_config", "".join(m.file("ssh_config").read_text() for m in self.machines))
        self.write("bin/ssh", '#!/bin/sh\nexec %s -F %s "$@"\n' % (shutil.which("ssh"), config)).chmod(0o755)
        self.callback(self.reset)

    def reset(self):
        """Turns everything off, and forgets what the steps have done."""
        for machine, suite in zip(self.machines, SUITES):
            machine.power_off()
            machine.suite = suite
        self.clients.close()
        self.intended.clear()
        self.snapshot = None
        shutil.rmtree(self.home, ignore_errors=True)
        self.home.mkdir()

    def write(self, name, text):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def running(self):
        return [machine for machine in self.machines if machine.qemu]

    def others(self, machine):
        return [other for other in self.running() if other is not machine]

    def named(self, name):
        return next(machine for machine in self.machines if machine.name == name)

    def catch_up_clocks(self):
        self.clock.catch_up()
        each(lambda machine: machine.set_clock(), self.running())

    def use_repository(self, machine, name):
        machine.write("/etc/apt/sources.list", "deb [trusted=yes] http://%s/%s ./\n" % (OUTSIDE, name))
        machine.apt("update")

    def install_package(self, machine):
        machine.write("/var/tmp/kith.deb", self.package.read_bytes())
        machine.apt("install --reinstall --allow-downgrades /var/tmp/kith.deb")

    def kith(self, *words, via=None, check=True):
        """Runs kith on the laptop: with its context, or through the forwarded socket of a machine, which costs that less."""
        program = os.path.join(os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"), "kith")
        address = ["-a", via.file("sock")] if via else []
        timeout = [] if "--timeout" in words or words[0] == "setup" else ["--timeout", "%ds" % TIMEOUT_S]
        env = {"HOME": str(self.home), "PATH": "%s/bin:%s" % (self.directory, os.environ["PATH"])}
        if words[0] == "setup":  # it compares the hosts' clocks by means of its own
            env.update(LD_PRELOAD=machine_images.slow_clock(SLOWDOWN), SLOW_CLOCK_START="%d" % self.clock.start)
        done = subprocess.run([program, *address, *timeout, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, env=env,
                              check=False)
        if check and done.returncode:
            raise Failed("kith %s: %s" % (" ".join(map(str, words)), (done.stdout + done.stderr)[-2000:]))
        return done.stdout.strip()

    def query(self, *words, via=None):
        return json.loads(self.kith(*words, "-o", "json", "--timeout", "30s", via=via or self.running()[0]))

    def volume(self, name, via=None):
        return next(volume for volume in self.query("volumes", via=via) if volume["name"] == name)

    def deploy(self, stack, compose, *flags):
        self.kith("deploy", "-f", self.write(stack + "/compose.yaml", compose), *flags)

    def await_members(self):
        for machine in self.running():
            until("all hosts to be alive for " + machine.name,
                  lambda m=machine: [host["state"] for host in self.query("members", via=m)] == ["alive"] * len(self.running()))

    def check_journals(self):
        """Fails for crashes of Kith's programs, AppArmor denials and ordering cycles since the previous check."""
        def read(machine):
            return machine.do("journalctl --quiet --cursor-file=/var/lib/checked-journal && sync /var/lib/checked-journal")

        lines = "\n".join(each(read, self.running())).splitlines()
        expect("incidents", [line for line in lines if INCIDENT.search(line) and not any(re.search(p, line) for p in self.intended)], [])

    def save_logs(self, directory):
        directory.mkdir(parents=True, exist_ok=True)
        for machine in self.machines:
            with contextlib.suppress(Failed, FileNotFoundError):
                shutil.copy(machine.file("log"), directory)
                if machine.connection:
                    report = machine.run("journalctl -n 3000; kith status; kith ps; kith volumes; kith events", timeout_s=120)[1]
                    (directory / (machine.name + ".journal")).write_text(report)
