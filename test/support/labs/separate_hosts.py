"""Hosts that each have their own file system and their own numbers for users, and databases that move between them."""
import ctypes
import os
import shutil
import subprocess
from typing import Any

from cluster import ROOT, Cluster, Failed, Peer, Skipped, expect, wait

CLONE_NEWNS = 0x20000
USER = "moved"


class SeparateHost(Peer):
    """It sees its own /etc/passwd, and does not see the paths in `hidden`."""

    hidden: tuple[str, ...] = ()

    @property
    def uid(self) -> int:
        return int(61000 + self.number)

    def command(self, *flags: str) -> list[str]:
        script = 'mount --bind "$0" /etc/passwd' + "".join(" && mount -t tmpfs none %s" % path for path in self.hidden)
        return ["unshare", "--mount", "sh", "-c", script + ' && exec "$@"', self.data + ".passwd", *super().command(*flags)]


class SeparateHosts(Cluster):
    """On a shared file system the receiver's sync would write out the sender's pages, and hide a lost write."""

    def __init__(self, peers: int, ext4: bool = False) -> None:
        if os.getuid() != 0 or not shutil.which("rsync") or ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
            raise Skipped("it needs root, mount namespaces and rsync")
        if subprocess.run(["mount", "--make-rprivate", "/"], check=False, capture_output=True).returncode:
            raise Skipped("mounts cannot be made private here, as in a chroot")
        if ext4 and subprocess.run(["losetup", "--find"], check=False, capture_output=True).returncode:
            raise Skipped("no loop devices here")
        super().__init__(peers)
        self.peers: list[Any] = [SeparateHost(self, n) for n in range(1, peers + 1)]
        self.writer = shutil.copy(os.path.join(ROOT, "test/cluster/data/moved_database.py"), self.folder)
        with open("/etc/passwd", encoding="utf-8") as file:
            users = file.read()
        for peer in self.peers:
            os.mkdir(peer.data)
            if ext4:
                subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_journal_init=1", peer.data + ".img", "2G"], check=True, capture_output=True)
            disk = ["-o", "loop,noinit_itable", peer.data + ".img"] if ext4 else ["-t", "tmpfs", "-o", "mode=755,size=2g", "none"]
            subprocess.run(["mount", *disk, peer.data], check=True)
            with open(peer.data + ".passwd", "w", encoding="utf-8") as file:
                file.write("%s%s:x:%d:65534::/:/bin/sh\n" % (users, USER, peer.uid))

    def __exit__(self, kind: Any, *more: Any) -> None:
        self.stop_hard()
        for peer in self.peers:
            subprocess.run(["umount", "--lazy", peer.data], check=False)
        super().__exit__(kind, *more)

    def apply(self, text: str, *flags: str) -> None:
        path = os.path.join(self.folder, "service.yaml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        self.peers[0].kith("apply", path, *flags)

    def host_of(self, service: str) -> Any:
        """None while it does not run."""
        names = [i["node_name"] for i in self.peers[0].ask("instances", service) if i["state"] == "running"]
        return next((p for p in self.peers if [p.name] == names), None)

    def other_than(self, peer: Any) -> Any:
        return self.peers[peer.number % len(self.peers)]

    def acks(self, service: str) -> list[tuple[str, int, float]]:
        with open(os.path.join(self.folder, service + ".acks"), encoding="utf-8") as file:
            return [(kind, int(n), float(at)) for kind, n, at in (line.split() for line in file if line.endswith("\n"))]

    def start_database(self, service: str, kind: str, *more: str) -> None:
        path = os.path.join(self.folder, service + ".acks")
        os.close(os.open(path, os.O_CREAT | os.O_WRONLY))
        os.chmod(path, 0o666)
        argv = ", ".join('"%s"' % word for word in ("/usr/bin/python3", self.writer, kind, "${data}", path, *more))
        self.apply("service: %s\nuser: %s\nmin_up: 200ms\nrun: {exec: [%s]}\n" % (service, USER, argv))

    def writes_since(self, service: str, starts: int) -> bool:
        acks = self.acks(service)
        return sum(kind == "start" for kind, _, _ in acks) > starts and acks[-1][0] == "ack"

    def move_all(self, services: list[str]) -> None:
        """Moves them at the same time, and checks the owners of their files."""
        moves = []
        for name in services:
            wait("writes of " + name, lambda name=name: self.writes_since(name, 0), 120)
            target = self.other_than(wait(name + " to run", lambda name=name: self.host_of(name), 60))
            moves.append((name, target, sum(kind == "start" for kind, _, _ in self.acks(name))))
        for name, target, _ in moves:
            self.peers[0].kith("move", name, target.name)
        for name, target, starts in moves:
            wait("%s on %s" % (name, target.name), lambda n=name, t=target, s=starts: self.writes_since(n, s) and self.host_of(n) is t,
                 300, 0.3)
            found = subprocess.run(["find", os.path.join(target.data, "data", name, "0"), "-ignore_readdir_race", "-not", "-uid",
                                    str(target.uid)],
                                   capture_output=True, text=True, check=True)
            expect("files of another owner", found.stdout, "")

    def check_writes(self, service: str) -> list[float]:
        """Every start has found all that was acknowledged. Returns the seconds of each interruption."""
        acks, gaps = self.acks(service), []
        for (_, before, stopped), (kind, found, started) in zip(acks, acks[1:], strict=False):
            if kind == "start" and found < before:
                raise Failed("%s had acknowledged %d writes, and has %d after a move" % (service, before, found))
            if kind == "start":
                gaps.append(started - stopped)
        return gaps
