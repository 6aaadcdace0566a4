"""Snapshots of the running machines, with their memory, and of the laptop's home. They are kept in build/machines."""
import hashlib
import json
import pathlib
import shutil

from cluster import ROOT
from debian_hosts import run
from lab import each
from machine import SLOWDOWN

DIRECTORY = pathlib.Path(ROOT, "build/machines/snapshots")


def describe(lab):
    """A snapshot is useless with other images, another qemu or another clock rate. With another package it needs an upgrade."""
    return {"hardware": [*map(str, lab.images), run("qemu-system-x86_64", "--version"), SLOWDOWN],
            "package": hashlib.sha256(lab.package.read_bytes()).hexdigest()}


def read_description(name):
    path = DIRECTORY / name / "description.json"
    return json.loads(path.read_text()) if path.exists() else {}


def exists(lab, name):
    return read_description(name).get("hardware") == describe(lab)["hardware"]


def remove(name):
    shutil.rmtree(DIRECTORY / name, ignore_errors=True)


def resume(lab):
    each(lambda machine: machine.control("cont"), lab.running())
    each(lambda machine: machine.connect(), lab.running())
    lab.catch_up_clocks()


def save(lab, name):
    path = DIRECTORY / name
    remove(name)
    shutil.copytree(lab.home, path / "home")
    for step in (lambda m: m.disconnect(), lambda m: m.control("stop"), lambda m: m.control("savevm saved"),
                 lambda m: shutil.copy(m.file("disk"), path)):
        each(step, lab.running())
    (path / "description.json").write_text(json.dumps(describe(lab)))
    lab.snapshot = name
    resume(lab)


def restore(lab, name):
    def load(machine):
        shutil.copy(path / machine.file("disk").name, lab.directory)
        machine.power_on("-S", "-loadvm", "saved")

    path = DIRECTORY / name
    lab.reset()
    shutil.copytree(path / "home", lab.home, dirs_exist_ok=True)
    each(load, [machine for machine in lab.machines if (path / machine.file("disk").name).exists()])
    resume(lab)
    if read_description(name)["package"] != describe(lab)["package"] and lab.a.run("command -v kithd")[0] == 0:
        print("   upgrading the snapshot to " + lab.package.name, flush=True)
        for machine in lab.running():
            lab.install_package(machine)
            lab.await_members()
        save(lab, name)
