"""A real cluster on this machine: kithd processes on loopback addresses, asked and changed through kith.

Used by scripts/up, test/cluster and scripts/bench. Nothing sleeps to wait for something: wait() polls for
the thing itself until a deadline. What was started here is stopped here, by pid.
"""
import functools
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from unittest import mock

import procfs
from addresses import loopback_net

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
POLL_S = 0.02
# In scripts/test most looks start a kith with sanitizers, and fifty of those a second would take a processor from all the rest. So a
# wait that lasts looks less often, down to this. Benchmarks, which time their waits, keep to POLL_S.
SLOWEST_POLL_S = 0.25 if "KITH_RELEASE" in os.environ else 0
SKIPPED = 77  # exit status of a test program that could do nothing here
# What a daemon frees is given out again soon, so that one built with AddressSanitizer grows only when it leaks.
SANITIZER = "quarantine_size_mb=1:thread_local_quarantine_size_kb=64"
# A sanitized kith takes five times the CPU time to start. In the long tier, a poll that is repeated uses this program instead.
POLLING_KITH = os.environ.get("KITH_POLLING")
FIRST_NETWORK = os.readlink("/proc/thread-self/ns/net")
# scripts/test never repeats a test that has printed one of these.
CRASH_MARK = "CRASHED: "
WRONG_VALUE_MARK = "the last value was wrong: "
CRASH_REPORT = re.compile(r"==ERROR: \w+Sanitizer.*|\.[ch]:\d+:\d+: runtime error: .*|: Assertion `.*' failed\."
                          r"|the kith-dns for \S+ (?:was killed by signal (?:4|5|6|7|8|11|31)|has exited with status 1),")
CRASH_SIGNALS = {signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGABRT}

_polling = threading.local()


class Failed(Exception):
    """Something did not happen, or `kith` said no."""


class WrongValue(Failed):
    """A check has seen something that must not be."""


class Skipped(Exception):
    """This machine lacks what the test needs."""


def report_crash(who, status, output):
    """To the test itself, a crash may look like a timeout, or go unnoticed. scripts/test fails on this line."""
    if found := CRASH_REPORT.search(output):
        print("%s%s: %s\n%s" % (CRASH_MARK, who, found.group(), output[found.end():][:3000]), flush=True)
    elif status and -status in CRASH_SIGNALS:
        print("%s%s: %s" % (CRASH_MARK, who, signal.Signals(-status).name), flush=True)


def wait(what, look, seconds, poll_s=POLL_S):
    """Polls look() until it returns something true, which is returned; Failed after `seconds`."""
    start = time.monotonic()
    end = start + seconds
    last = None
    outer = repeated = getattr(_polling, "repeated", False)
    while True:
        try:
            _polling.repeated = repeated
            found = look()
            if found:
                return found
        except Failed as e:
            last = WRONG_VALUE_MARK + str(e) if isinstance(e, WrongValue) else e
        finally:
            _polling.repeated = outer
        repeated = True
        if time.monotonic() > end:
            raise Failed("waited %g s in vain for: %s%s" % (seconds, what, " (%s)" % last if last else ""))
        slower = min(SLOWEST_POLL_S, (time.monotonic() - start) / 6) if poll_s == POLL_S else 0
        time.sleep(max(poll_s, slower))


def expect(what, found, wanted):
    """Failed when it was not."""
    if found != wanted:
        raise WrongValue("%s: %r, not %r" % (what, found, wanted))


def expect_in(what, part, whole):
    """Failed, with both values, unless the text or collection has this part."""
    if part not in whole:
        raise WrongValue("%s: %r is not in %r" % (what, part, whole))


def expect_not_in(what, part, whole):
    if part in whole:
        raise WrongValue("%s: %r is in %r" % (what, part, whole))


def expect_error(peer, code, *words):
    """Failed unless this kith command fails with this error code. Returns the message."""
    done = peer.kith("-o", "json", *words, check=False)
    errors = [json.loads(line) for line in done.stderr.splitlines() if line.startswith('{"error"')]
    if done.returncode == 0 or not errors or errors[0]["code"] != code:
        raise Failed("kith %s: expected the error %s, got exit status %d: %s" % (" ".join(words), code, done.returncode, done.stderr))
    return errors[0]["error"]


def eventually(what, hosts, read, wanted, seconds=60):
    """Waits until read(host) equals `wanted` on all hosts in the same round. A failure shows the last values that differed."""
    def look():
        differing = {host.name: found for host in hosts if (found := read(host)) != wanted}
        if differing:
            raise Failed("%r, not %r" % (differing, wanted))
        return True

    wait(what, look, seconds)


def has_private_networks():
    """Whether a kithd has set them up, with its routes and firewall rules, in the network that the test was started in."""
    return os.readlink("/proc/thread-self/ns/net") == FIRST_NETWORK and any(name == "kith0" for _, name in socket.if_nameindex())


def is_before_0_5(build: str) -> bool:
    """Whether the directory has the programs of release 0.4.0 or earlier, which lack kith-dns."""
    return not os.path.exists(os.path.join(build, "kith-dns"))


class Peer:
    """One kithd: its folder, its address, its process while it runs."""

    def __init__(self, cluster, number):
        self.cluster = cluster
        self.number = number
        self.name = "h%d" % number
        self.addr = cluster.address(number)
        self.data = os.path.join(cluster.folder, self.name)
        self.log = os.path.join(cluster.folder, self.name + ".log")
        self.has_run_before_0_5 = False
        self.process = None
        self.started = []  # all its processes so far

    @property
    def socket(self):
        return os.path.join(self.data, "kithd.sock")

    @property
    def pid(self):
        return self.process.pid if self.process else None

    def command(self, *flags):
        """The program and its arguments."""
        command = [self.cluster.program("kithd"), "--data", self.data, "--name", self.name, "--bind", self.addr]
        for seed in self.cluster.seeds():
            command += ["--seed", seed]
        token = self.cluster.token(self.number)
        if token and "--insecure" not in flags:
            command += ["--token", token]
        return command + list(flags)

    def start(self, *flags):
        os.makedirs(self.data, mode=0o755, exist_ok=True)
        env = {"ASAN_OPTIONS": SANITIZER, **os.environ}
        command = self.command(*flags)
        if any(word.endswith("/kithd") and is_before_0_5(os.path.dirname(word)) for word in map(str, command)):
            self.has_run_before_0_5 = True
            for pid in self.dns_servers():  # as the package does before a downgrade
                os.kill(pid, signal.SIGKILL)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env,
                                            start_new_session=True)  # a Ctrl-C at the terminal is for the caller
        self.started.append(self.process)
        return self

    def anonymous_kib(self):
        """Resident heap and stacks. Rss would include the program's text, which kithd drops and reads again."""
        return round(1024 * procfs.memory_mib(self.pid, "Anonymous"))

    def report_crashes(self):
        for process in self.started:
            report_crash("kithd of " + self.name, process.poll(), "")
        if os.path.isfile(self.log):
            with open(self.log, errors="replace") as log:
                report_crash("the log of " + self.name, None, log.read())

    def signal(self, number):
        if self.process:
            self.process.send_signal(number)

    def wait_end(self, seconds):
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired as e:
            raise Failed("%s still runs after %g s" % (self.name, seconds)) from e

    def kill(self):
        """SIGKILL to the daemon alone."""
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def runners(self):
        """Pids of this peer's kith-run processes, HAProxy's included, found by the run folder in their command line."""
        found = []
        marks = [os.path.join(self.data, folder).encode() for folder in ("run", "mesh/run", "ports/run")]
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open("/proc/%s/cmdline" % pid, "rb") as f:
                    line = f.read()
            except OSError:
                continue
            if any(mark in line for mark in marks) and b"kith-run" in line.split(b"\0")[0]:
                found.append(int(pid))
        return found

    def dns_servers(self, role=""):
        """Pids of this peer's kith-dns processes, found by their lock file. `role` is "host" or "containers"."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                if os.readlink("/proc/%s/fd/4" % pid).startswith(os.path.join(os.path.realpath(self.data), "dns.lock")):
                    with open("/proc/%s/cmdline" % pid, "rb") as f:
                        found += [int(pid)] * (b"kith-dns\0" + role.encode() in f.read())
            except OSError:
                continue
        return found

    def kill_host(self, pids=()):
        """SIGKILL to the daemon and all that runs on its host: kith-run takes its services with it."""
        for pid in [self.pid, *self.runners(), *self.dns_servers(), *pids]:
            if pid:
                try:
                    os.kill(pid, signal.SIGKILL)
                except ProcessLookupError:
                    pass
        if self.process:
            self.process.wait()
            self.process = None

    def kith(self, *words, timeout=30, **options):
        return self.cluster.kith(*words, addr=self.socket, timeout=timeout, **options)

    def ask(self, *words):
        """A kith verb's answer as Python values."""
        return json.loads(self.kith("-o", "json", *words))


class Cluster:
    """Peers 1..n on NET.number, by default in a loopback network of their own. Use as a context: everything is stopped at its end."""

    def __init__(self, peers, build=None, net=None, secure=True, keep=False):
        self.build = build or os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build")
        self.net = net or loopback_net()
        self.secure = secure
        self.keep = keep
        self.directory = self.folder = tempfile.mkdtemp(prefix="kith-")
        os.chmod(self.folder, 0o755)  # services may run as another user
        self.operator = os.path.join(self.folder, "operator")
        self.tokens = {}
        self.founded = False
        self.had_private_networks = has_private_networks()
        self.peers = [Peer(self, n) for n in range(1, peers + 1)]

    def __enter__(self):
        if self.secure:
            self.kith("cluster", "init", "--dir", self.operator)
        return self

    def __exit__(self, kind, *_):
        self.stop_hard()
        for peer in self.peers:
            peer.report_crashes()
        if kind is None and not self.keep:
            shutil.rmtree(self.folder, ignore_errors=True)
        elif kind is not None:
            self.show_logs()
        if kind is None and has_private_networks() and not self.had_private_networks:
            raise Failed("this test, or one that ran beside it, has changed the machine's network: use NetworkedCluster, or `network_mode: host`")

    def show_logs(self, lines=15):
        for peer in self.peers:
            if os.path.exists(peer.log):
                with open(peer.log, errors="replace") as f:
                    print("--- %s\n%s" % (peer.log, "".join(f.readlines()[-lines:])), flush=True)

    def program(self, name):
        path = os.path.join(self.build, name)
        if not os.path.exists(path):
            raise Failed("no %s: run scripts/build" % path)
        return path

    def address(self, number):
        return "%s.%d" % (self.net, number)

    def seeds(self):
        return [self.address(n) for n in range(1, min(3, len(self.peers)) + 1)]

    def token(self, number):
        """The token's file; the first peer gets a founder's."""
        if not self.secure:
            return None
        if number not in self.tokens:
            path = os.path.join(self.folder, "token.%d" % number)
            words = ["token", "new", "--dir", self.operator, "--expires", "1h"]
            if number == self.peers[0].number:
                words.append("--founder")
            for seed in self.seeds():
                words += ["--seed", seed]
            text = self.kith(*words)
            with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as f:
                f.write(text)
            self.tokens[number] = path
        return self.tokens[number]

    def kith(self, *words, addr=None, timeout=30, check=True):
        """Runs kith; its standard output. Failed with its own words when it does not exit with 0."""
        polls = POLLING_KITH and getattr(_polling, "repeated", False) and self.build == os.environ.get("KITH_BUILD")
        command = [POLLING_KITH if polls else self.program("kith")]
        if addr:
            command += ["-a", addr]
        env = {**os.environ, "KITH_DIR": self.operator}
        env.pop("KITH_ADDR", None)
        try:
            done = subprocess.run(command + list(words), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                  timeout=timeout, env=env, check=False)
        except subprocess.TimeoutExpired as e:
            raise Failed("kith %s: no end after %g s" % (" ".join(words), timeout)) from e
        report_crash("kith", done.returncode, done.stderr)
        if check and done.returncode != 0:
            raise Failed("kith %s: %s" % (" ".join(words), (done.stderr or done.stdout).strip()))
        return done.stdout if check else done

    def start(self, *flags):
        for peer in self.peers:
            peer.start(*flags)
        return self

    def running(self):
        return [p for p in self.peers if p.process and p.process.poll() is None]

    def wait_alive(self, seconds, peers=None, names=None):
        """Every one of `peers` (the running ones) sees exactly those of `names` (the same ones) alive.

        They must also know each other's incarnations. After a quick restart, a host can still be listed as alive from
        its previous start, and be declared dead a moment later.
        """
        peers = peers or self.running()
        names = names or {p.name for p in peers}
        own = {}

        def look():
            views = []
            for peer in peers:
                seen = {m["name"]: m["incarnation"] for m in peer.ask("members") if m["state"] == "alive"}
                if set(seen) != names:
                    return False
                own.setdefault(peer.name, seen.get(peer.name, 0))
                views.append(seen)
            return all(incarnation >= own.get(name, 0) for seen in views for name, incarnation in seen.items())

        wait("%d peers see each other alive" % len(peers), look, seconds)
        if self.secure and not self.founded and set(self.seeds()) <= {p.addr for p in peers}:
            # The founder creates the first voter set a moment after its last seed has joined.
            wait("the first voter set", lambda: all(p.ask("info")["counters"].get("keys.voters_there", 1) for p in peers), seconds)
            self.founded = True

    def wait_restarted(self, seconds, before):
        """Every peer sees all alive, each as it was started after `before` (incarnations()) was taken."""
        def look():
            now = self.incarnations()
            for peer in self.peers:
                seen = {m["name"]: m["incarnation"] for m in peer.ask("members") if m["state"] == "alive"}
                if seen != now or any(seen[name] <= before[name] for name in before):
                    return False
            return True

        wait("%d peers see each other's new start" % len(self.peers), look, seconds)

    def let_react(self, seconds):
        """For a test that nothing happens. Unlike a sleep, this proves as much on a loaded machine: the time starts when all
        running hosts have the same state, and whatever they decide meanwhile has reached all of them on return."""
        def agree():
            return len({peer.ask("info")["digest"] for peer in self.running()}) == 1

        wait("the same state on all hosts", agree, 120)
        time.sleep(seconds)
        wait("the same state on all hosts", agree, 120)

    def incarnations(self):
        """Each running peer's, by name, as it knows itself."""
        return {p.name: m["incarnation"] for p in self.running() for m in p.ask("members") if m["name"] == p.name}

    def wait_healthy(self, seconds, peer=None, services=None):
        """Every service (or those named) has its count of healthy instances, seen by one peer."""
        peer = peer or self.running()[0]

        def look():
            found = {s["name"]: s for s in peer.ask("services")}
            names = services or list(found)
            return found and all(n in found and found[n]["healthy"] == found[n]["count"] for n in names)

        try:
            wait("all services are healthy", look, seconds)
        except Failed as e:
            raise Failed("%s\n%s%s" % (e, peer.kith("services", check=False), peer.kith("instances", check=False))) from e

    def stop_hard(self):
        """Ends whatever still runs, without asking it."""
        for peer in self.peers:
            # A service's main process dies with kith-run, but its children would outlive the test.
            peer.kill_host(procfs.descendants(peer.runners()))


def on(cluster, *steps):
    """Test functions of a cluster as story() takes them."""
    return [functools.partial(step, cluster) for step in steps]


def finish(main):
    """Ends the program with main()'s exit status; when it cannot be tried here at all, with that of a test that was skipped."""
    try:
        sys.exit(main())
    except Skipped as e:
        print("skipped: %s" % e)
        sys.exit(SKIPPED)


def steady_memory():
    """A context for daemons whose growth is measured. The sanitizer's copies of stack frames fill megabytes only gradually."""
    return mock.patch.dict(os.environ, ASAN_OPTIONS=SANITIZER + ":detect_stack_use_after_return=0")


def story(*steps, independent=False):
    """Runs test functions one after another and prints the closing line that scripts/test reads. Exit status.

    After a failure, the steps with the same fixture as their first argument are not run, because its state is unknown.
    With `independent` they are: each step then has to clean up after itself.
    """
    passed = failed = skipped = 0
    broken = []
    for step in steps:
        told = getattr(step, "func", step)  # of a functools.partial: the function itself
        fixture = next(iter(getattr(step, "args", ())), None)
        if any(fixture is other for other in broken):
            print("not run after that failure: %s" % told.__name__, flush=True)
            continue
        try:
            step()
            passed += 1
            print("ok: %s" % (told.__doc__ or told.__name__).strip().splitlines()[0], flush=True)
        except Skipped as e:
            skipped += 1
            print("skipped: %s: %s" % (told.__name__, e), flush=True)
        except Failed as e:
            failed += 1
            if not independent and not isinstance(fixture, (str, int, type(None))):
                broken.append(fixture)
            for shared in getattr(step, "args", ()):  # a cluster of the case's own has shown them at its end
                if isinstance(shared, Cluster):
                    shared.show_logs()
            print("FAILED: %s: %s" % (told.__name__, e), flush=True)
    print("%d passed, %d failed, %d skipped" % (passed, failed, skipped))
    return 1 if failed else 0
