#!/usr/bin/python3
"""A slot's data folder is brought from one host to another by rsync over the peers' byte streams, between two network namespaces.

Until a part of the machine asks for that, kithd-moving does, which is kithd but for that (ask_moves.c).
"""
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, Peer, expect, expect_in, finish, on, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402

NET = "10.87.1"
CUT_S = 12
LIVE, LAST, GIVE_UP = range(3)
MIB = 1 << 20


class Host(Peer):
    """A peer in the network namespace of its number, whose machine asks for data folders."""

    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        self.asked = 0
        self.around = []

    def command(self, *flags):
        command = super().command(*flags)
        command[0] = os.path.join(self.cluster.programs, "kithd")
        return self.cluster.hosts.command(self.number, [*self.around, "env", "KITH_MOVES=" + self.data, *command])

    def start_without(self, program):
        """Its host has not got this program."""
        self.around = ["unshare", "-m", "sh", "-c", 'mount --bind /dev/null %s && exec "$@"' % program, "sh"]
        return self.start()

    def folder(self, service, slot="0"):
        return os.path.join(self.data, "data", service, slot)

    def ask_for(self, service, pass_, source, rate=0, checked=False):
        self.asked += 1
        path = os.path.join(self.data, "move")
        with open(path + ".new", "w", encoding="utf-8") as file:
            file.write("%d %d %s 0 nobody %s %d %d\n" % (self.asked, pass_, service, source.name, rate, checked))
        os.rename(path + ".new", path)
        return self.asked

    def answer(self, number):
        """Bytes, and why not; None: there is none yet."""
        try:
            with open(os.path.join(self.data, "moved"), encoding="utf-8") as file:
                lines = [line.rstrip("\n").split(" ", 2) for line in file]
        except FileNotFoundError:
            return None
        return next(((int(line[1]), line[2]) for line in lines if int(line[0]) == number), None)

    def bring(self, service, pass_, source, seconds=120, rate=0, checked=False):
        number = self.ask_for(service, pass_, source, rate, checked)
        return wait("data of %s" % service, lambda: self.answer(number), seconds)


class Lab(Cluster):
    def __init__(self, peers, hosts):
        super().__init__(peers, net=NET)
        self.hosts = hosts
        self.programs = os.path.join(self.folder, "programs")
        self.peers = [Host(self, n) for n in range(1, peers + 1)]
        os.mkdir(self.programs)
        shutil.copy(os.path.join(self.build, "test", "kithd-moving"), os.path.join(self.programs, "kithd"))
        shutil.copy(os.path.join(self.build, "kith-run"), self.programs)


def run(*words):
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def fill(folder, mib):
    """Files, one with holes, one by two names, a symbolic link; of the user nobody."""
    os.makedirs(os.path.join(folder, "deep/er"))
    with open("/dev/urandom", "rb") as noise:
        for n in range(4):
            with open(os.path.join(folder, "deep", "file%d" % n), "wb") as file:
                for _ in range(mib // 4):
                    file.write(noise.read(MIB))
    with open(os.path.join(folder, "holes"), "wb") as file:
        file.truncate(40 * MIB)
        file.seek(20 * MIB)
        file.write(b"in the middle")
    os.link(os.path.join(folder, "deep/file0"), os.path.join(folder, "same"))
    os.symlink("deep/file1", os.path.join(folder, "link"))
    run("chown", "-hR", "nobody:nogroup", folder)
    os.chmod(folder, 0o700)
    os.chmod(os.path.dirname(folder), 0o711)
    os.chmod(os.path.dirname(os.path.dirname(folder)), 0o711)


def used(folder):
    """MiB that it takes on the disk."""
    return int(subprocess.run(["du", "-sm", folder], capture_output=True, text=True, check=True).stdout.split()[0])


def expect_alike(one, other):
    """rsync has nothing to do between them, by the checksums of all that is in them."""
    done = subprocess.run(["rsync", "-naHAXSc", "--delete", "--itemize-changes", one + "/", other + "/"],
                          capture_output=True, text=True, check=True)
    expect("differences", done.stdout, "")
    expect("room on the disk", abs(used(one) - used(other)) <= 2, True)


def both_passes(lab):
    """The live pass takes all, the last one what has changed since; holes, hard links, owners and times are kept."""
    source, target = lab.peers[:2]
    fill(source.folder("db"), 100)
    begun = time.monotonic()
    moved, why = target.bring("db", LIVE, source)
    print("live pass: %d MiB in %.1f s" % (moved / MIB, time.monotonic() - begun))
    expect("the live pass", (why, moved > 100 * MIB, os.path.exists(target.folder("db"))), ("", True, False))
    with open(os.path.join(source.folder("db"), "deep/file2"), "r+b") as file:
        file.seek(10 * MIB)
        file.write(b"changed since")
    os.remove(os.path.join(source.folder("db"), "link"))
    moved, why = target.bring("db", LAST, source)
    expect("the last pass", (why, moved < 2 * MIB), ("", True))
    expect_alike(source.folder("db"), target.folder("db"))


def cut_in_the_middle(lab):
    """A cut of 12 s in the middle: it goes on where it was, and keeps to its rate."""
    source, target = lab.peers[:2]
    fill(source.folder("cut"), 100)
    rate, begun = 20 * MIB, time.monotonic()
    number = target.ask_for("cut", LIVE, source, rate)
    incoming = os.path.join(target.data, "data", "cut", ".0.incoming")
    wait("a part of it", lambda: os.path.exists(incoming) and used(incoming) > 30, 60)
    lab.hosts.silence(source.number)
    time.sleep(CUT_S)  # the fault lasts so long
    expect("an answer meanwhile", target.answer(number), None)
    lab.hosts.heal(source.number)
    moved, why = wait("the rest", lambda: target.answer(number), 120)
    took = time.monotonic() - begun - CUT_S
    print("%d MiB in %.1f s and the cut" % (moved / MIB, took))
    expect("why not", why, "")
    expect("nearly nothing came twice", moved < 160 * MIB, True)
    expect("the rate was kept", took > 0.9 * moved / rate, True)
    expect("the last pass", target.bring("cut", LAST, source)[1], "")
    expect_alike(source.folder("cut"), target.folder("cut"))
    lab.wait_alive(60)


def full_disk(lab):
    """The receiving disk has too little room: that is said, what came is removed, and the source has lost nothing."""
    source, target = lab.peers[:2]
    small = os.path.join(target.data, "data", "large")
    fill(source.folder("large"), 60)
    before = used(source.folder("large"))
    os.makedirs(small)
    run("mount", "-t", "tmpfs", "-o", "size=30m,mode=711", "kith-test", small)
    try:
        _, why = target.bring("large", LIVE, source)
        if "space left" not in why:
            raise Failed("why not: " + why)
        expect("what is left there", os.listdir(small), [])
    finally:
        run("umount", "--lazy", small)
    expect("the source has", used(source.folder("large")), before)
    expect("with room", target.bring("large", LAST, source)[1], "")
    expect_alike(source.folder("large"), target.folder("large"))


def what_cannot_be(lab):
    """No such data, no rsync at the other host: each is said in words."""
    source, target, without = lab.peers
    for service, peer, words in (("none", source, "has no data of none/0"), ("db", without, "rsync is not installed")):
        if peer is without:
            os.makedirs(peer.folder("db"))
        _, why = target.bring(service, LIVE, peer)
        if words not in why:
            raise Failed("why not: " + why)


def write_stamp(lab, peer, service, more=""):
    """With the lineage that `both_passes` has used, in the format of release 0.3.0."""
    lineage = Path(lab.peers[1].folder("db", ".0.lineage")).read_text().split()[0]
    os.makedirs(peer.folder(service, ""), exist_ok=True)
    Path(peer.folder(service, ".0.lineage")).write_text(lineage + "\n" + more)


def an_older_copy_survives_a_faulty_source(lab):
    """It may be the last one, so it stays in place until the source has shown that its data are intact."""
    source, target = lab.peers[:2]
    fill(source.folder("back"), 4)
    write_stamp(lab, source, "back")
    expect("the first move", target.bring("back", LAST, source, checked=True)[1], "")
    os.remove(source.folder("back", ".0.lineage"))
    expect_in("the refusal", "has lost its stamp", target.bring("back", LIVE, source, checked=True)[1])
    expect_alike(source.folder("back"), target.folder("back"))


def an_unused_directory_moves(lab):
    """Release 0.3.0 left only a stamp for a container without an anonymous volume. A lost directory is still refused."""
    source, target = lab.peers[:2]
    for service, checked in (("mixed", False), ("upgraded", True)):
        write_stamp(lab, source, service, "directory 1 2\n")
        expect_in("the refusal", "has no data", target.bring(service, LAST, source, checked=checked)[1])
        write_stamp(lab, source, service)
        expect("the move", target.bring(service, LAST, source, checked=checked)[1], "")


def main():
    with Namespaces(3, net=NET) as hosts, Lab(3, hosts) as lab:
        for peer in lab.peers[:2]:
            peer.start()
        lab.peers[2].start_without("/usr/bin/rsync")
        lab.wait_alive(60)
        return story(*on(lab, both_passes, cut_in_the_middle, full_disk, what_cannot_be, an_older_copy_survives_a_faulty_source,
                         an_unused_directory_moves))


if __name__ == "__main__":
    finish(main)
