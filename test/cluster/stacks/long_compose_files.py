#!/usr/bin/python3
"""Public Compose files, each deployed twice on three hosts, with one probe image in place of every image.

    long_compose_files.py [PROJECT...]

Each container has the environment, user and mounted files that the model states. Names connect within their networks and
not beyond, and only published ports answer from outside. A project is refused only for Docker's socket or a fixed address."""
import csv
import functools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Failed, Skipped, expect, expect_in, finish, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

DATA = pathlib.Path(os.environ.get("KITH_DATA") or ROOT.parent / "shared/data", "compose")
PORT = 8099  # every probe listens there, and no project publishes it
WHO = '#!/bin/sh\nprintf "\\r\\n%s" "$PROBE"\n'
MAY_BE_REFUSED = {"volumes.source", "networks.ipv4_address", "networks.ipam.config"}
USERS = ("netbox", "unit", "www-data", "node", "nobody", "postgres", "redis", "elasticsearch")


class Copy:
    """One deploy of a project, in a directory of its own."""

    def __init__(self, cluster, row, name):
        self.cluster, self.name = cluster, name
        self.base = pathlib.Path(cluster.folder, "projects", name)
        shutil.copytree(DATA / row["name"], self.base)
        self.files = [self.base / row["file"], *self.base.glob("*.override.yml")]
        self.model = json.loads(self.kith("compose", "config", "-o", "json").stdout)
        self.services = self.model["services"]
        self.contents = {}  # (service, path in its container): text
        self.one_shots = {name for s in self.services.values() for name, d in s.get("depends_on", {}).items()
                          if d["condition"] == "service_completed_successfully"}
        self.files.append(self.base / "probe.yaml")
        self.files[-1].write_text("services:\n" + "".join(self.stand_in(*item) for item in self.services.items()))

    def kith(self, verb, *words):
        files = [word for path in self.files for word in ("-f", str(path))]
        env = {"PATH": os.environ["PATH"], "HOME": str(self.base / "home"), "KITH_DIR": self.cluster.operator}
        return subprocess.run([self.cluster.program("kith"), "-a", self.cluster.peers[0].socket, verb, *words, "-p", self.name, *files],
                              env=env, cwd=self.base, capture_output=True, text=True, timeout=900, check=False)

    def generate(self, service, mount):
        """Creates what a bind mount names. Returns the mount with a source in this test's directory, if it had another."""
        source = pathlib.Path(mount["source"])
        local = self.base in source.parents or source == self.base
        if source.name == "docker.sock":
            return None
        if not local:
            source = self.base / "host" / source.relative_to("/")
        is_file = source.is_file() or (not source.exists() and source.suffix not in ("", ".d") and source.name[0] != ".")
        file = source if is_file else source / "probe"
        file.parent.mkdir(parents=True, exist_ok=True)
        if not file.exists():
            file.write_text("the contents of %s\n" % file)
        self.contents[service, mount["target"] if is_file else mount["target"] + "/probe"] = file.read_text()
        return None if local else {**mount, "source": str(source)}

    def stand_in(self, name, service):
        port = PORT + (1 + list(self.services).index(name) + 50 * self.name.endswith("b") if "network_mode" in service else 0)
        moved = [self.generate(name, m) for m in service.get("volumes", []) if m["type"] == "bind"]
        program = ["/probe/bin/true"] if name in self.one_shots else ["/probe/bin/httpd", "-f", "-h", "/probe", "-p", str(port)]
        devices = [d for d in service.get("devices", []) if os.path.exists(d["source"])]
        return "  %s:\n" % name + "".join("    %s\n" % line for line in (
            "image: " + self.cluster.image, "entrypoint: " + json.dumps(program), "command: !reset null",
            "ulimits: !reset null",  # a test machine may not raise its hard limits
            "healthcheck: !override {test: [CMD, /probe/bin/true], interval: 1m, start_period: 1m, start_interval: 400ms}",
            "devices: !override " + json.dumps(devices),
            "environment: {PROBE: %s/%s}" % (self.name, name), "volumes: " + json.dumps([m for m in moved if m])))

    def deploy(self, *flags):
        """False: it was refused for a reason that Kith documents."""
        done = self.kith("deploy", "--timeout", "10m", *flags)
        refused = set(re.findall(r"\(--ignore (\S+) deploys", done.stderr))
        if refused and refused <= MAY_BE_REFUSED:
            return False
        expect("deploy: " + done.stderr[-1500:], done.returncode, 0)
        return True

    def execute(self, service, *program):
        return self.cluster.peers[0].kith("exec", "-p", self.name, service + "/0", "--", *program, timeout=120)

    def inside(self, service, script):
        return self.execute(service, "/probe/bin/sh", "-c", "PATH=/probe/bin; " + script)

    def running(self):
        return {n: s for n, s in self.services.items() if n not in self.one_shots and s.get("deploy", {}).get("replicas") != 0}

    def names_of(self, name, networks):
        service = self.services[name]
        aliases = [a for n in networks for a in (service["networks"][n] or {}).get("aliases", [])]
        return [name, *aliases, *(service[key] for key in ("container_name", "hostname") if key in service)]

    def check_settings(self, name, service):
        listed = self.execute(name, "/bin/busybox", "cat", "/proc/self/environ")
        got = dict(item.split("=", 1) for item in listed.split("\0") if item)
        wanted = {k: v.replace("$$", "$") for k, v in service.get("environment", {}).items() if v is not None}
        expect(name + ": variables", {k: got.get(k) for k in wanted}, wanted)
        user = service.get("user", "0").split(":")[0]
        expect_in(name + ": user", user, self.inside(name, "id -u; id -un 2>/dev/null; true").split())
        for (owner, path), text in self.contents.items():
            if owner == name:
                expect("%s: %s" % (name, path), self.inside(name, "cat '%s'" % path), text)

    def check_names(self, name, service, other):
        wanted = {}
        for peer, settings in self.running().items():
            shared = set(service.get("networks", ())) & set(settings.get("networks", ()))
            wanted.update({alias: "%s/%s" % (self.name, peer) for alias in self.names_of(peer, shared)} if shared else {})
        script = "for n in %s; do echo $n $(timeout 5 wget -qO- http://$n:%d/cgi-bin/who); done" % (" ".join(wanted), PORT)
        wait("%s to reach %s" % (name, list(wanted)),
             lambda: dict(line.partition(" ")[::2] for line in self.inside(name, script).splitlines()) == wanted, 60)
        apart = [self.address(peer) for peer, settings in self.running().items()
                 if "networks" in settings and not set(service["networks"]) & set(settings["networks"])]
        beyond = apart[:2] + [other.address(name)]
        script = "".join("timeout 1 wget -qO- http://%s:%d/cgi-bin/who 2>/dev/null & " % (a, PORT) for a in beyond) + "wait"
        expect("%s beyond its networks" % name, self.inside(name, script), "")

    @functools.cache
    def address(self, service):
        return [i for i in self.cluster.peers[0].ask("instances", "-p", self.name, service) if i["pid"]][0]["addr"]

    def check(self, other):
        for name, service in self.running().items():
            self.check_settings(name, service)
            if "networks" in service:
                self.check_names(name, service, other)


def project(cluster, row):
    copies = [Copy(cluster, row, row["name"].lower() + suffix) for suffix in ("-a", "-b")]
    try:
        if not copies[0].deploy():
            print("refused as documented: " + row["name"])
            return
        copies[1].deploy("--publish", "auto")
        copies[0].check(copies[1])
        copies[1].check(copies[0])
        for peer in cluster.peers:
            got = cluster.get(cluster.outside, cluster.address(peer.number), PORT, seconds=1)
            expect_in("an unpublished port from outside: " + got, got, ("timeout", "Connection refused"))
        print("runs twice: " + row["name"])
    except Failed as e:
        raise Failed("%s: %s" % (row["name"], e)) from e
    finally:
        for copy in copies:
            copy.kith("down", "--volumes")


def make_probe(cluster):
    """Its programs are below /probe, where no project mounts anything."""
    passwd = "root:x:0:0::/:/bin/sh\n" + "".join("%s:x:%d:%d::/:/bin/sh\n" % (u, 900 + i, 900 + i) for i, u in enumerate(USERS))
    files = {"etc/passwd": passwd, "etc/group": "root:x:0:\n", "probe": None, "probe/cgi-bin": None, "probe/cgi-bin/who": WHO,
             "probe/bin": None}
    for program in ("sh", "true", "httpd", "cat", "id", "wget", "timeout"):
        files["probe/bin/" + program] = "#!/bin/busybox sh\nexec /bin/busybox %s \"$@\"\n" % program
    images.write_image(cluster.layout, "probe", [images.layer(files)], {"Env": ["PATH=/bin"], "StopSignal": "SIGKILL"})
    cluster.image = "oci:%s:probe" % cluster.layout


def main():
    if not DATA.is_dir():
        raise Skipped("the Compose files are absent")
    with open(DATA / "SOURCES.tsv", encoding="utf-8") as table:
        rows = [row for row in csv.DictReader(table, delimiter="\t") if row["name"] in sys.argv[1:] or len(sys.argv) == 1]
    with NetworkedCluster(3) as cluster:
        make_probe(cluster)
        cluster.start()
        cluster.wait_alive(60)
        return story(*(functools.partial(project, cluster, row) for row in rows), independent=True)


if __name__ == "__main__":
    finish(main)
