#!/usr/bin/python3
"""Small Compose files run on a real Docker and on Kith, and their containers have to observe the same.

    compose_beside_docker.py [FILE...]

Every image is compose_probe.sh. Each engine has a host of its own, with a registry on loopback. An observation is a
key such as "app env MODE" with a text."""
import concurrent.futures
import contextlib
import ctypes
import fnmatch
import functools
import json
import os
import pathlib
import re
import resource
import shutil
import subprocess
import sys
import threading

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Failed, Skipped, expect, expect_in, finish, story, wait  # noqa: E402
from drivers.docker_engine import DockerEngine  # noqa: E402
from fetch import fetched  # noqa: E402
from networked import NetworkedCluster, inside, run_in, socket_in  # noqa: E402
from separate_hosts import CLONE_NEWNS  # noqa: E402

FILES = ROOT / "test/cluster/stacks/compose_cases"
REGISTRY = "127.0.0.1:5999"
SECOND_ADDRESS = "192.0.2.7"  # of each host; port-host-ip.yaml names it
HOST_PORTS = (80, 5432, 6379, 8000, 8080, 15432)
UDP_PORTS = (7000, 7001, 7002)
OTHER_NAMES = ("queue.internal", "box", "mq", "absent")

# Differences by design: the pattern of the keys, and the reason. docs/reference/compose.md has the same list.
BY_DESIGN = {
    "*: * env KITH_INSTANCE": "it marks the processes of an instance",
    "*: * env container": "init systems look for it, and Podman sets it too",
    "*: * mo* /etc/hosts": "it is a file of the writable layer and not a mount, so that it can follow the services",
    "secrets: db mount /etc/app.conf": "a config is a read-only mount, also if it has `content`",
    "one-shot: app calls migrate": "a service keeps its name and address while it has no instance",
    "port-replicas: web replicas": "replicas share a published port",
    "secrets: db mode /run/secrets/word": "a secret has the specification's default mode, and not that of its file",
    "*: * restarted file /by-*": "without a writable volume, a restart starts a new container first, so that it keeps answering",
}

# Files that Kith refuses, and the key that the refusal has to name.
REFUSED = {"build": "build", "build-with-image": "build", "include": "build", "docker-socket": "volumes.source",
           "fixed-address": "ipv4_address"}

# What the first line of each file says, as observations on Kith.
SUBJECTS = {
    "bind-absent": {"db mount /var/lib/db": "rw", "db restarted file /var/lib/db/by-db": "start~start~",
                    "db restarted file /by-db": "start~start~"},
    "boolean-case": {"app mount /data": "ro", "app file /data/by-app": None},
    "capabilities": {"tunnel makes a link": "yes", "tunnel device /dev/net/tun": "present", "tunnel sysctl net.ipv4.ip_forward": "1"},
    "check-of-image": {"app starts after db": "healthy"},
    "check-shell-words": {"app starts after db": "healthy", "db check": ""},
    "check-start-period": {"app check": ""},
    "depends-on-variable": {"app starts after db": "start"},
    "env-forms": {"app env QUOTE": 'say "hi" twice', "app env LINE": "one~two", "app env KEY": "first~second", "app env COLON": "y",
                  "app env discovery.type": "single", "app env my-name": "x", "app env URL": "db://ann@db"},
    "env-long": {"app env LAST": "here"},
    "env-many": {"app env V%d" % n: "x" for n in range(1, 131)},
    "env-repeated": {"app env WORD": "mine"},
    "extends": {"worker env MODE": "shared", "worker env IMAGE": "app", "worker arguments": "/bin/sh|/bin/serve|work|"},
    "false-wants": {"shop starts after db": "start"},
    "merge-hides-left-out": {"app makes a link": "yes", "app size /dev/shm": str(1 << 30)},
    "merge-in-depends-on": {"app starts after db": "start", "app starts after kv": "start"},
    "merge-list-in-environment": {"app env A": "1", "app env B": "2", "app env C": "3"},
    "name-alias": {"app calls " + name: "broker:5000" for name in ("queue.internal", "box", "mq")},
    "name-before-healthy": {"a check": "", "b check": "", "a calls b": "b:5000"},
    "name-in-config": {"proxy calls api": "api:5000", "proxy file /etc/proxy.conf": "upstream http://api:7000~"},
    "name-in-image": {"app calls store": "store:5000", "app calls absent": "unknown name"},
    "name-own": {"node check": "http://node:7000/ --as node", "node env HOSTNAME": "node"},
    "no-volume": {"db mount /var/lib/db": "rw", "db crashed file /var/lib/db/by-db-with-volume": "start~start~start~"},
    "one-shot": {"app starts after migrate": "completed", "migrate starts": "1", "app crashed": "stays stopped"},
    "override": {"app env MODE": "mine", "outside 8000": "app:8080"},
    "port-host-ip": {"second address 8080": "web:80", "outside 8080": None, "loopback 8080": None},
    "port-loopback": {"loopback 5432": "db:5432", "outside 5432": None, "outside 6379": None},
    "port-moved": {"outside 80": "web:8080", "cron calls web:8080": "web:8080"},
    "port-range": {"outside 80": "media:3000", "outside 8080": "media:3000", **{"outside %d/udp" % p: "media:%d" % p for p in UDP_PORTS}},
    "port-remapped": {"app calls db:5432": "db:5432", "app calls kv:6379": "kv:6379", "outside 15432": "db:5432",
                      "outside free port": "kv:6379"},
    "port-replicas": {"outside 8080": "web:80"},
    "port-twice": {"app calls cache:6379": "cache:6379", "app calls queue:6379": "queue:6379"},
    "port-twice-by-default": {"app calls cache:6379": "cache:6379", "app calls queue:6379": "queue:6379"},
    "privileged": {"agent makes a link": "yes", "web makes a link": "no"},
    "profiles": {"mail starts": "1"},
    "secrets": {"db file /run/secrets/word": "example~", "db file /etc/app.conf": "level = 3~",
                "db mode /run/secrets/word": "-r--r--r-- 0:0"},
    "tmpfs-shm-ulimits": {"db file system /run": "tmpfs", "db mount /": "ro", "db size /dev/shm": str(256 << 20),
                          "db limit open files": "{0} {0} files"},
    "volume-external": {"app file /old/kept": "old data", "app file /photos/kept": "old data"},
    "volume-shared": {"reader file /srv/by-writer": "start~", "reader mount /srv": "ro"},
    "volumes-from": {"reader file /out/by-writer": "start~"},
    "yaml-bracket": {"app arguments": "/bin/sh|/bin/serve|serve|--fast|"},
}


class Side:
    """An engine and its host. The subclasses have the commands that differ."""

    def __init__(self, cluster, number, env):
        self.cluster, self.place, self.address = cluster, cluster.place(number), cluster.address(number)
        self.base = pathlib.Path(cluster.folder, type(self).__name__)
        self.env = {**env, "HOME": str(self.base)}
        self.directory = self.base
        self.base.mkdir()
        run_in(self.place, "ip", "addr", "add", SECOND_ADDRESS + "/32", "dev", "e%d" % number)

    def run(self, *argv):
        done = subprocess.run(["nsenter", "--net=" + self.place, *argv], cwd=self.directory, env=self.env, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=400, check=False)
        if done.returncode:
            raise Failed("%s: %s" % (" ".join(argv), (done.stdout + done.stderr)[-1500:]))
        return done.stdout

    def copy(self, name, project, edits):
        """The file becomes compose.yaml of a new directory, with the files that it may refer to."""
        self.project, self.directory = project, self.base / project
        shutil.copytree(FILES / name if (FILES / name).is_dir() else FILES, self.directory)
        path = self.directory / "compose.yaml"
        text = (path if path.exists() else FILES / (name + ".yaml")).read_text()
        for old, new in {"example.test/": REGISTRY + "/", "/srv/photos": str(self.directory / "photos"), **edits}.items():
            text = text.replace(old, new)
        path.write_text(text)
        if "external" in text:
            (self.directory / "photos").mkdir()
            (self.directory / "photos/kept").write_text("old data")
            self.import_volume("old", self.directory / "photos")


class Docker(Side):
    def __init__(self, cluster, engine):
        super().__init__(cluster, 2, engine.env)
        self.compose = functools.partial(self.run, engine.compose)

    def import_volume(self, name, source):
        self.run("docker", "volume", "create", name)
        shutil.copytree(source, self.run("docker", "volume", "inspect", "-f", "{{.Mountpoint}}", name).strip(), dirs_exist_ok=True)

    def up(self):
        # Docker cannot give one port to two replicas.
        self.compose("up", "-d", *(["--scale", "web=1"] if self.project == "port-replicas" else []))

    def pids(self, service):
        pid = int(self.run("docker", "inspect", "-f", "{{.State.Pid}}", "%s-%s-1" % (self.project, service)))
        return [pid] if pid else []

    def is_stopped(self, service):
        return self.run("docker", "inspect", "-f", "{{.State.Status}}", "%s-%s-1" % (self.project, service)).strip() == "exited"

    def is_healthy(self, service):
        state = json.loads(self.run("docker", "inspect", "-f", "{{json .State}}", "%s-%s-1" % (self.project, service)))
        return state.get("Health", {"Status": "healthy"})["Status"] == "healthy"

    def log(self, service):
        return self.run("docker", "logs", "%s-%s-1" % (self.project, service))

    def free_port(self, service, port):
        return int(self.compose("port", service, str(port)).rsplit(":", 1)[1])

    def restart(self, service):
        self.compose("restart", "--no-deps", service)

    def down(self):
        self.compose("down", "--volumes", "--timeout", "1")


class Kith(Side):
    def __init__(self, cluster):
        super().__init__(cluster, 1, {"PATH": os.environ["PATH"], "KITH_DIR": cluster.operator})
        self.kith = functools.partial(self.run, cluster.program("kith"), "-a", cluster.peers[0].socket)
        self.first_instances = {}

    def import_volume(self, name, source):
        self.kith("volume", "import", name, str(source))

    def up(self):
        self.kith("deploy", "--timeout", "3m")

    def instances(self, service):
        return json.loads(self.kith("instances", service, "-o", "json"))

    def pids(self, service):
        return [i["pid"] for i in self.instances(service) if i["state"] == "running"]

    def is_stopped(self, service):
        states = {s["name"]: s["state"] for s in json.loads(self.kith("ps", "-o", "json"))}
        return states[service] in ("completed", "failed", "exited")

    def is_healthy(self, _service):
        return True  # the deploy has waited for it

    def log(self, service):
        """That of its first instance, which a restart may have replaced."""
        first = self.first_instances.setdefault((self.project, service), self.instances(service)[0]["id"])
        return self.kith("logs", first)

    def free_port(self, _service, port):
        return [int(p["port"]) for p in json.loads(self.kith("ports", "-o", "json")) if p["inside"] == str(port)][0]

    def restart(self, service):
        self.kith("restart", service)

    def down(self):
        self.kith("down", self.project, "--volumes", "--timeout", "2m")


def ask(pid, what):
    return NetworkedCluster.get("/proc/%d/ns/net" % pid, "127.0.0.1", 80, "/cgi-bin/" + what, 60)


class Observer:
    """Runs one project on one side. `services` is Docker's model of it."""

    def __init__(self, side, services):
        self.side, self.services = side, services
        self.seen = {}
        self.by_hostname = {}
        self.pids = {}

    def serving(self, service, other_than=()):
        def look():
            pids = self.side.pids(service)
            with contextlib.suppress(OSError):
                return pids if pids and not set(pids) & set(other_than) and all(ask(p, "who").endswith(":80") for p in pids) else None
            return None

        return wait(service + " to serve", look, 120, 0.2)

    def events(self, service):
        return [(int(at), what, rest.strip()) for at, what, rest in re.findall(r"event (\d+) (\w+)(.*)", self.side.log(service))]

    def named(self, answer):
        """HOSTNAME:PORT with the service in place of the host name. None for any other answer."""
        hostname, _, port = answer.partition(":")
        return self.by_hostname[hostname] + ":" + port if hostname in self.by_hostname else None

    def report(self, prefix, pid, pattern="*"):
        for line in ask(pid, "report").splitlines():
            key, _, value = line.partition("\t")
            if fnmatch.fnmatch(key, pattern):
                self.seen["%s %s" % (prefix, key.strip())] = re.sub(r"^[0-9a-z]{12}$", "generated", " ".join(value.split()))

    def start(self):
        self.side.up()
        for service, model in self.services.items():
            if model.get("command") == ["migrate"]:
                continue
            self.pids[service] = self.serving(service)
            self.by_hostname.update({ask(pid, "who").split(":")[0]: service for pid in self.pids[service]})
            self.seen[service + " replicas"] = str(len(self.pids[service]))
            wait(service + " to be healthy", lambda service=service: self.side.is_healthy(service), 120, 0.2)

    def order(self):
        events = {service: self.events(service) for service in self.services}
        for service, model in self.services.items():
            starts = [at for at, what, _ in events[service] if what == "start"]
            self.seen[service + " starts"] = str(len(starts))
            self.seen[service + " check"] = next((rest for _, what, rest in events[service] if what == "healthy"), None)
            for other, dependency in model.get("depends_on", {}).items():
                awaited = dependency["condition"].split("_")[1].replace("started", "start")
                if awaited == "start":  # an engine waits for the process, and not for its first line
                    in_order = started_at(self.pids[other][0]) <= started_at(self.pids[service][0])
                else:
                    in_order = any(what == awaited and at <= starts[0] for at, what, _ in events[other])
                self.seen["%s starts after %s" % (service, other)] = awaited if in_order else None

    def names(self, service):
        targets = [*self.services, *OTHER_NAMES, *("%s:%d" % (name, port) for name in self.pids for port in (5432, 6379, 8080))]
        for target in targets:
            answer = ask(self.pids[service][0], "call?" + (target if ":" in target else target + ":5000"))
            self.seen["%s calls %s" % (service, target)] = "unknown name" if "bad address" in answer else self.named(answer) or answer

    def ports(self):
        outside, get = self.side.cluster.outside, NetworkedCluster.get
        for name, place, address in (("outside", outside, self.side.address), ("loopback", self.side.place, "127.0.0.1"),
                                     ("second address", self.side.place, SECOND_ADDRESS)):
            for port in HOST_PORTS:
                self.seen["%s %d" % (name, port)] = self.named(get(place, address, port, seconds=20))
        for service, model in self.services.items():
            for port in model.get("ports", []):
                if "published" not in port:
                    chosen = self.side.free_port(service, port["target"])
                    self.seen["outside free port"] = self.named(get(outside, self.side.address, chosen))
                elif port["protocol"] == "udp":
                    self.seen["outside %s/udp" % port["published"]] = self.datagram(service, int(port["published"]), port["target"])

    def datagram(self, service, published, target):
        with socket_in("/proc/%d/ns/net" % self.pids[service][0], udp=True, seconds=20) as server, \
                socket_in(self.side.cluster.outside, udp=True, seconds=20) as client, contextlib.suppress(OSError):
            server.bind(("0.0.0.0", target))
            client.connect((self.side.address, published))
            client.send(b"?")
            server.sendto(b"%s:%d" % (service.encode(), target), server.recvfrom(9)[1])
            return client.recv(99).decode()
        return None

    def restart_and_crash(self, service):
        self.side.restart(service)
        pid = self.serving(service, self.pids[service])[0]
        self.seen[service + " stop signal"] = wait("a signal", lambda: [e[2] for e in self.events(service) if e[1] == "signal"], 60, 0.2)[0]
        self.report(service + " restarted", pid, "file /*")
        ask(pid, "crash")
        wait(service + " to stop or restart", lambda: self.side.is_stopped(service) or set(self.side.pids(service)) - {pid}, 120, 0.2)
        self.seen[service + " crashed"] = "stays stopped" if self.side.is_stopped(service) else "restarts"
        if self.seen[service + " crashed"] == "restarts":
            self.report(service + " crashed", self.serving(service, [pid])[0], "file /*")

    def observe(self):
        try:
            self.start()
            self.order()
            for service, pids in self.pids.items():
                self.report(service, pids[0])
                self.names(service)
            self.ports()
            first = next(iter(self.pids))
            if len(self.pids[first]) == 1 and self.side.project != "port-replicas":
                self.restart_and_crash(first)
        finally:
            self.side.down()
        return self.seen


def started_at(pid):
    return int(pathlib.Path("/proc/%d/stat" % pid).read_text().rpartition(")")[2].split()[19])


def differences(sides, name, project, kith_edits=None):
    """Kith's observations, and the keys that differ from Docker's without a reason."""
    docker, kith = sides
    # Debian 12's Docker refuses start_interval. With this interval, the check fails more often than `retries` allows.
    edits = {"start_interval: 2s": "interval: 1s", "nofile: 65536": "nofile: %d" % open_files()}
    docker.copy(name, project, edits)
    kith.copy(name, project, {**edits, **(kith_edits or {})})
    services = json.loads(docker.compose("config", "--format", "json"))["services"]
    if name == "privileged" and not has_all_capabilities():
        check_subject(name, Observer(kith, services).observe())
        raise Skipped("checked on Kith alone: Docker needs all capabilities for it, and this machine withholds some")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        theirs, ours = pool.map(lambda side: Observer(side, services).observe(), sides)
    keys = [key for key in sorted({*theirs, *ours}) if theirs.get(key) != ours.get(key)]
    return ours, {key: (theirs.get(key), ours.get(key)) for key in keys
                  if not any(fnmatch.fnmatch("%s: %s" % (name, key), pattern) for pattern in BY_DESIGN)}


def open_files():
    """What tmpfs-shm-ulimits.yaml asks for, or this machine's hard limit if that is lower."""
    return min(65536, resource.getrlimit(resource.RLIMIT_NOFILE)[1])


def has_all_capabilities():
    bounding = int(re.search(r"CapBnd:\s*(\w+)", pathlib.Path("/proc/self/status").read_text())[1], 16)
    return bounding == (2 << int(pathlib.Path("/proc/sys/kernel/cap_last_cap").read_text())) - 1


def check_subject(name, seen):
    for key, value in SUBJECTS[name].items():
        expect("%s: %s" % (name, key), seen.get(key), value and value.format(open_files()))


def same(sides, name):
    ours, different = differences(sides, name, name)
    if different:
        raise Failed(name + "".join("\n  %s: %r on Docker, %r on Kith" % (key, *pair) for key, pair in different.items()))
    check_subject(name, ours)


def refused(sides, name):
    kith = sides[1]
    kith.copy(name, name, {})
    try:
        kith.up()
    except Failed as e:
        expect_in("%r in %s" % (REFUSED[name], e), REFUSED[name], str(e))
        expect("stacks after the refusal", json.loads(kith.kith("stacks", "-o", "json")), [])
        return
    raise Failed(name + " was deployed")


def control(sides):
    """The control: each change to Kith's copy of a file shows as a difference."""
    more = ("read_only: False}]\n    environment: {EXTRA: x}\n    ports: ['8080:80']\n    stop_signal: SIGQUIT\n    restart: always\n"
            "    hostname: box\n    working_dir: /probe\n    group_add: ['7']\n    cap_drop: [CHOWN]\n    command: [word]")
    different = differences(sides, "boolean-case", "control", {"read_only: True}]": more})[1]
    wanted = {"app mount /data", "app file /data/by-app", "app env EXTRA", "outside 8080", "app stop signal", "app crashed", "app hostname",
              "app calls box", "app directory", "app Groups", "app capability CHOWN", "app arguments"}
    expect("differences that were not noticed", wanted - set(different), set())


def stop_first_keeps_the_layer(sides):
    """With `order: stop-first`, a restart keeps the writable layer, as Docker's does."""
    order = {"read_only: True}]": "read_only: True}]\n    deploy: {update_config: {order: stop-first}}"}
    ours, different = differences(sides, "boolean-case", "stop-first", order)
    expect("the file in the layer, and differences", (ours["app restarted file /by-app"], different), ("start~start~", {}))


def publish_images(cluster, sides, stack):
    probe = pathlib.Path(__file__).with_name("compose_probe.sh").read_text()
    files = {"probe": None, "probe/cgi-bin": None, "run": None}
    files.update({"bin/" + name: probe for name in ("serve", "is-ready", "ready", "has-quorum", "probe")})
    files.update({"probe/cgi-bin/" + name: probe for name in ("who", "call", "crash", "report")})
    layers = [images.layer(files)]
    names = {name for path in FILES.rglob("*.yaml") for name in re.findall(r"example\.test/([\w-]+):1", path.read_text())}
    for name in names:
        check = {"Interval": 1_000_000_000, "Retries": 4, **({"Test": ["CMD", "is-ready"]} if name == "db-with-healthcheck" else {})}
        config = {"Entrypoint": ["/bin/serve"], "Env": ["PATH=/bin", "IMAGE=" + name], "Healthcheck": check}
        if name == "db-with-volume":
            config["Volumes"] = {"/var/lib/db": {}}
        images.write_image(cluster.layout, name, layers, config)
    for side in sides:
        with inside(side.place):
            registry = images.Registry(str(side.base), REGISTRY)
            stack.callback(registry.stop)
            for name in names:
                registry.push(cluster.layout, name, name + ":1")


def deny_all_names(server):
    with contextlib.suppress(OSError):
        while True:
            question, client = server.recvfrom(512)
            server.sendto(question[:2] + b"\x81\x83" + question[4:], client)


def use_own_resolver(cluster, stack):
    """Both engines forward unknown names to a server of this test."""
    path = pathlib.Path(cluster.folder, "resolv.conf")
    path.write_text("nameserver %s\n" % cluster.outside_address)
    subprocess.run(["mount", "--bind", path, "/etc/resolv.conf"], check=True)
    stack.callback(subprocess.run, ["umount", "/etc/resolv.conf"], check=False)
    server = stack.enter_context(socket_in(cluster.outside, udp=True, seconds=None))
    server.bind((cluster.outside_address, 53))
    threading.Thread(target=deny_all_names, args=[server], daemon=True).start()


def step(function, sides, name):
    def run():
        function(sides, name)

    run.__doc__ = run.__name__ = "%s is %s" % (name, "the same" if function is same else "refused")
    return run


def main():
    images.need("iptables")
    names = sorted(path.stem for path in FILES.iterdir() if path.is_dir() or path.suffix == ".yaml")
    expect("files without a subject", set(names) - {*SUBJECTS, *REFUSED}, set())
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        raise Skipped("it needs mount namespaces")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    os.makedirs("/run/netns", exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run/netns"], check=True)
    cluster = NetworkedCluster(2)
    del cluster.peers[1]  # that host is Docker's
    with cluster, contextlib.ExitStack() as stack:
        run_in(cluster.place(2), "ip", "route", "add", "default", "via", cluster.outside_address)
        try:
            engine = DockerEngine(cluster.folder, cluster.place(2))
            fetched(["docker-registry"], "usr/bin/docker-registry")  # the hosts cannot download it
        except Failed as e:
            raise Skipped("no Docker: %s" % e) from e
        sides = [Docker(cluster, engine), Kith(cluster)]
        publish_images(cluster, sides, stack)
        use_own_resolver(cluster, stack)
        stack.enter_context(engine)
        cluster.start().wait_alive(60)
        steps = {name: step(refused if name in REFUSED else same, sides, name) for name in names}
        steps["stop-first"] = functools.partial(stop_first_keeps_the_layer, sides)
        steps["control"] = functools.partial(control, sides)
        return story(*[steps[name] for name in sys.argv[1:] or steps])


finish(main)
