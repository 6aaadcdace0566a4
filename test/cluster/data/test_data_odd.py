#!/usr/bin/python3
"""Data folders as they come: with sockets, holes, hard links and many files; a host without room for them; a program that does not end.

KITH_FILES says how many files there are (scripts/soak data: a million).
"""
import os
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, expect, on, story, wait  # noqa: E402

FILES = int(os.environ.get("KITH_FILES", "5000"))
PATIENCE_S = 60 + FILES / 500
GRACE_S = 3
# It does not hear TERM, and counts how often it was started in its folder.
FILE = """service: odd
run: {exec: [sh, -c, "trap '' TERM; echo >> starts; while :; do sleep 0.1; done"]}
data: state
stop: {grace: %ds}
""" % GRACE_S


class Lab(Cluster):
    """Two hosts; the service moves to and fro."""

    def holder(self):
        names = [i["node_name"] for i in self.peers[0].ask("instances", "odd")]
        if len(names) != 1:
            raise Failed("it has %d instances" % len(names))
        return next(p for p in self.peers if p.name == names[0])

    def other(self):
        return next(p for p in self.peers if p is not self.holder())

    def note(self):
        """What is said of data that are on their way."""
        return "".join(d["note"] for d in self.peers[0].ask("data", "odd"))


def folder(peer):
    return os.path.join(peer.data, "data", "odd", "0")


def listing(path):
    """Kinds, sizes, links, owners and times of all there is, but for what the program writes at each start."""
    done = subprocess.run(["find", path, "-mindepth", "1", "!", "-name", "starts", "-printf", r"%P %y %s %n %U %m %T@\n"],
                          capture_output=True, text=True, check=True)
    return sorted(done.stdout.split("\n"))


def used(path):
    return int(subprocess.run(["du", "-sm", path], capture_output=True, text=True, check=True).stdout.split()[0])


def fill(path):
    with open(os.path.join(path, "holes"), "wb") as file:
        file.truncate(1 << 30)
        file.seek(1 << 29)
        file.write(b"in the middle")
    os.link(os.path.join(path, "holes"), os.path.join(path, "the same"))
    os.mkfifo(os.path.join(path, "fifo"))
    os.symlink("/nowhere", os.path.join(path, "leads nowhere"))
    here = os.getcwd()
    os.chdir(path)  # the path of a socket is short
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("socket")
    os.chdir(here)
    with open(os.path.join(path, "line\nbreak"), "w", encoding="utf-8") as file:
        file.write("its name has one")
    for n in range(FILES):
        if n % 1000 == 0:
            os.mkdir(os.path.join(path, "many%d" % (n // 1000)))
        with open(os.path.join(path, "many%d" % (n // 1000), str(n)), "w", encoding="utf-8") as file:
            file.write(str(n))
    owner = os.stat(path)
    subprocess.run(["chown", "-hR", "%d:%d" % (owner.st_uid, owner.st_gid), path], check=True)


def all_kinds_of_files(lab):
    """All of it arrives as it was, though the program has to be killed; the host that had it keeps nothing."""
    source, target = lab.holder(), lab.other()
    fill(folder(source))
    before, mib = listing(folder(source)), used(folder(source))
    begun = time.monotonic()
    source.kith("move", "odd", target.name)
    wait("it there", lambda: lab.holder() is target and os.path.exists(folder(target)), PATIENCE_S)
    print("%d files moved in %.0f s" % (len(before), time.monotonic() - begun))
    expect("what is missing or other", sorted(set(before) ^ set(listing(folder(target))))[:5], [])
    expect("room on the disk", used(folder(target)) <= mib + 2, True)
    wait("no copy left", lambda: not os.path.exists(folder(source)), PATIENCE_S)


def no_room(lab):
    """A host with too small a disk: the service goes on where it is, and says why; with room it moves."""
    source, target = lab.holder(), lab.other()
    with open(os.path.join(folder(source), "large"), "wb") as file:
        file.write(os.urandom(40 << 20))
    small = os.path.dirname(folder(target))
    os.makedirs(small, exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=20m,mode=711", "kith-test", small], check=True)
    try:
        source.kith("move", "odd", target.name)
        wait("why not", lambda: "space left" in lab.note(), 60)
        expect("its host", lab.holder().name, source.name)
        with open(os.path.join(folder(source), "starts"), encoding="utf-8") as file:
            expect("starts", len(file.readlines()), 2)
        expect("what is left there", os.listdir(small), [])
    finally:
        subprocess.run(["umount", "--lazy", small], check=True)
    wait("it there", lambda: lab.holder() is target and os.path.exists(folder(target)), 60 + PATIENCE_S)
    expect("large", os.path.getsize(os.path.join(folder(target), "large")), 40 << 20)


def main():
    if os.getuid() != 0:
        print("skipped: mounts need root")
        return 77
    with Lab(2) as lab:
        lab.start().wait_alive(30)
        path = os.path.join(lab.folder, "odd.yaml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(FILE)
        lab.peers[0].kith("apply", path, "--wait", "--timeout", "30s")
        return story(*on(lab, all_kinds_of_files, no_room))


if __name__ == "__main__":
    sys.exit(main())
