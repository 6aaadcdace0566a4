#!/usr/bin/python3
"""Runs every kind of data through every operation. The cases are the cells of the table in docs/reference/data.md.

    long_data_kinds.py [OPERATION...]

Each operation gets a stack with one service for each kind, which writes a mark to its data."""
import functools
import json
import os
import pathlib
import re
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import ROOT, expect, expect_in, finish, wait  # noqa: E402
from sites import PATIENCE_S, Sites  # noqa: E402

SNAPSHOTS = {"data": {"snapshots": 2, "together": True}}
# The hosts of this test share one file system, so the marks of these kinds are visible everywhere.
HOST_PATHS = ("host-path", "system-path")


def read_table():
    """Returns {operation: {kind: entry}}."""
    text = re.search(r"^\| kind \|.*?\n\n", pathlib.Path(ROOT, "docs/reference/data.md").read_text(), re.M | re.S)[0]
    head, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in text.strip().splitlines())
    return {name: {row[0].replace(" ", "-"): row[i] for row in rows} for i, name in enumerate(head) if i > 1}


class Stack:
    """With `settings`, each service also gets a named volume, because those keys need something to protect."""

    def __init__(self, sites, name, kinds, settings=None):
        self.site, self.name, self.kinds, self.settings = sites["eu"], name, list(kinds), settings or {}
        self.directory = self.site.directory / name
        self.paths = {"host-path": f"{self.site.directory}/media-{name}", "system-path": f"{sites.system_path}/{name}",
                      "file-system": "export-" + name}
        self.volumes = {"named-volume": name + "_rows", "external-volume": "fixed-" + name, "read-only-volume": name + "_shared"}
        for path in (self.directory, *(self.paths[kind] for kind in HOST_PATHS)):
            os.makedirs(path, exist_ok=True)
        (self.directory / "mark").write_text("shipped\n")

    def service(self, kind, mounted):
        mount = {"named-volume": "rows:/d", "external-volume": "fixed:/d", "read-only-volume": "shared:/d:ro", "anonymous-volume": "/d",
                 "data-of-replicas": "/d", "cache": "/d", "shipped-file": "./mark:/d/mark", "file-system": "export:/d",
                 **{path: self.paths[path] + ":/d" for path in HOST_PATHS}}[kind]
        settings = {"cache": {"data": "cache"}}.get(kind, {})
        return {"image": f"oci:{self.site.directory}/layout:box", "command": "sleep 9999", "stop_signal": "SIGKILL", "restart": "always",
                "network_mode": "none", "deploy": {"replicas": len(self.slots(kind))},
                "volumes": [mount] * mounted + [f"own-{kind}:/own"] * bool(self.settings),
                "x-kith": {"min_up": "200ms", **self.settings, **settings}}

    def deploy(self, *flags, status=0, mounted=True):
        volumes = {"rows": {}, "shared": {}, "fixed": {"name": self.volumes["external-volume"]}, **{"own-" + k: {} for k in self.kinds},
                   "export": {"driver_opts": {"type": "ramfs", "device": self.paths["file-system"]}}}
        path = self.directory / "compose.yaml"
        path.write_text(json.dumps({"services": {kind: self.service(kind, mounted) for kind in self.kinds}, "volumes": volumes}))
        return self.run("deploy", "-p", self.name, "-f", str(path), *flags, status=status)

    def run(self, *words, status=0):
        done = self.site.run(*words, check=False)
        expect(f"{words}: {done.stdout}{done.stderr}", done.returncode, status)
        return done.stdout + done.stderr

    def slots(self, kind):
        return [f"{self.name}-{kind}/{n}" for n in range(2 if kind == "data-of-replicas" else 1)]

    def shell(self, slot, script):
        """Waits for the instance, which an operation may have restarted."""
        return wait(slot, lambda: [self.site.shell(slot, script)], PATIENCE_S, 0.5)[0]

    def write(self, text):
        for kind in self.kinds:
            for n, slot in enumerate(self.slots(kind)):
                if kind == "read-only-volume":
                    pathlib.Path(self.site.files(self.volumes[kind]), "mark").write_text(f"{text} {n}")
                else:
                    self.shell(slot, f"echo {text} {n} >/d/mark")

    def expect_marks(self, column, unknown=()):
        found = {kind: {self.shell(slot, "cat /d/mark || true") == f"kept {n}" for n, slot in enumerate(self.slots(kind))}
                 for kind in self.kinds if kind not in unknown}
        expect("the kinds that have their data", found, {kind: {column[kind] == "yes"} for kind in found})

    def expect_warnings(self, column, output, phrase):
        warnings = [part for part in re.split(r"\n|; ", output) if phrase in part]
        named = [kind for kind in self.kinds if any(kind in text and self.paths.get(kind, " /d") in text for text in warnings)]
        omitted = [kind for kind in self.kinds if column[kind] == "omitted"]
        expect(output, (named, len(warnings)), (omitted, len(omitted)))

    def remove(self):
        self.run("down", self.name, "--volumes")


def accepted(column):
    return [kind for kind, entry in column.items() if entry != "refused"]


def start(sites, name, column, settings, phrase):
    """Checks the plans of a setting, and deploys the kinds that may have it."""
    for kind, entry in column.items():
        # `data` has only one value, so test_service_data.c covers the refusal of a cache.
        if entry == "refused" and kind != "cache":
            expect_in("the refusal of " + kind, " cover ", Stack(sites, name, [kind], settings).deploy(status=1))
    stack = Stack(sites, name, accepted(column), settings)
    stack.expect_warnings(column, stack.deploy("--dry-run"), phrase)
    stack.deploy()
    stack.write("kept")
    return stack


def backup(sites, column):
    """A restore brings back what the plan has not named as omitted."""
    target = sites["eu"].directory / "backups"
    target.mkdir()
    sites["eu"].run("backups", "init")
    stack = start(sites, "saved", column, {"backup": str(target)}, "is not backed up")
    stack.expect_warnings(column, "".join(stack.run("backups", "run", "saved-" + kind) for kind in stack.kinds), "warning: ")
    stack.write("later")
    stack.run("restore", "-p", "saved", "--all")
    stack.expect_marks(column)
    stack.remove()


def snapshot(sites, column):
    """A snapshot brings back what the plan has not named as omitted."""
    stack = start(sites, "shot", column, SNAPSHOTS, "is not in its snapshots")
    stack.run("volume", "snapshot", "shot_rows")
    stack.write("later")
    stack.run("volume", "restore", "shot_rows", stack.site.ask("volume", "snapshots", "shot_rows")[-1]["id"])
    stack.expect_marks(column)
    stack.remove()


def standby_copy(sites, column):
    """A standby continues with everything else after its host has lost power."""
    stack = start(sites, "copied", column, {"data": {"copies": 1, "every": "2s", "together": True}}, "is not in its standby copies")
    site = stack.site
    site.await_protected("copied_rows")
    site.await_pass("copied_rows")
    home = site.home("copied_rows")
    home.lose_power()
    site.await_volume("copied_rows", "the failover", lambda volume: volume["host"] != home.name)
    stack.expect_marks(column)
    home.start()
    site.wait_alive(PATIENCE_S)
    stack.remove()


def move(sites, column):
    """A move takes the data along or names them, and so does a plan that drops their mounts."""
    stack = Stack(sites, "moved", column)
    stack.deploy()
    stack.write("kept")
    output = ""
    for kind in stack.kinds:
        for slot in stack.slots(kind):
            output += stack.run(*(("volume", "move", stack.volumes[kind]) if kind in stack.volumes else ("move", slot, "--wait")))
    stack.expect_warnings(column, output, "does not move")
    stack.expect_marks(column, unknown=HOST_PATHS)
    plan = stack.deploy("--dry-run", mounted=False)
    for kind in set(column) - {"system-path"}:
        name = {**stack.paths, **stack.volumes}.get(kind, " /d")
        expect(f"{kind} in {plan}", any(kind in line and name in line for line in plan.splitlines()), True)
    stack.remove()
    stack = Stack(sites, "tied", ["host-path"], {"data": "state"})
    stack.deploy()
    stack.expect_warnings(column, stack.run("volume", "move", "tied_own-host-path"), "does not move")
    stack.remove()


def clone(sites, column):
    """A clone has the data or names them, and writes to none of its source's unless it is forced."""
    source = Stack(sites, "live", set(accepted(column)) - {"data-of-replicas", "cache"}, SNAPSHOTS)
    source.deploy()
    source.kinds, source.settings = ["data-of-replicas", "cache"], {}
    source.deploy()
    source.kinds = accepted(column)
    source.write("kept")
    for kind in (*(set(column) - set(source.kinds)), "host-path", "file-system"):
        stack = Stack(sites, "staging", ["named-volume", kind])
        stack.paths = source.paths
        expect_in("the refusal", {**stack.paths, **stack.volumes}[kind], stack.deploy("--clone-from", "live", status=1))
        expect("its volume", stack.site.volume("staging_rows"), {})
    stack.deploy("--clone-from", "live", "--force", "--dry-run")
    stack = Stack(sites, "staging", source.kinds)
    stack.expect_warnings(column, stack.deploy("--clone-from", "live", "--dry-run"), "is not cloned")
    stack.expect_warnings(column, stack.deploy("--clone-from", "live"), "is not cloned")
    stack.expect_marks(column)
    stack.write("later")
    source.expect_marks(dict.fromkeys(column, "yes"))
    stack.remove()
    source.remove()


def standby_cluster(sites, column):
    """A new realm names what it omits, and the standby cluster takes over with the rest."""
    sites.bridge("eu", "us")
    stack = Stack(sites, "far", column)
    stack.deploy()
    stack.write("kept")
    stack.expect_warnings(column, sites.create_realm("far", "eu", "us", "--every", "2s"), "is not copied to the standby cluster")
    stack.kinds = [kind for kind in column if column[kind] != "omitted"]
    stack.deploy("--remove-orphans")
    stack.site = sites["us"]
    stack.site.take_over("far")
    stack.expect_marks(column)


def main():
    steps = {step.__name__.replace("_", " "): step for step in (backup, snapshot, standby_copy, move, clone, standby_cluster)}
    table = read_table()
    images.need("restic")
    with tempfile.TemporaryDirectory(dir="/dev/shm") as system_path, Sites(eu=3, us=1) as sites:
        sites.system_path = system_path
        sites.start()
        images.write_image(str(sites["eu"].directory / "layout"), "box", [images.layer({})], {"Env": ["PATH=/bin"]})
        return sites.play(*(functools.partial(steps[name], column=table[name]) for name in sys.argv[1:] or table))


if __name__ == "__main__":
    finish(main)
