"""Hosts with disks of their own that can lose power, and databases with standby copies on them. Needs root and btrfs."""
import contextlib
import ctypes
import dataclasses
import datetime
import errno
import fcntl
import glob
import io
import json
import os
import shlex
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tarfile
import threading
import time
from pathlib import Path
from typing import Any

import images
from cluster import ROOT, Cluster, Failed, Peer, Skipped, expect, wait
from fetch import DEBIAN_13, POSTGRES_VERSION, fetched

CLONE_NEWNS = 0x20000
FS_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
USER = 4242
PROBED_PORTS = (5488, 5481)  # where other hosts look for the kernel of a lost one
LINE = b"a cold table...\n"
TABLE = LINE * 65536
# The file that is hidden from a host that lacks something. It is replaced by one that cannot do its job.
HIDDEN = {"btrfs-progs": shutil.which("mkfs.btrfs") or "", "loop": "/dev/loop-control"}
PACKAGES = {"postgres": ([f"postgresql-{POSTGRES_VERSION}", f"postgresql-client-{POSTGRES_VERSION}"],
                         f"usr/lib/postgresql/{POSTGRES_VERSION}/bin"),
            "mariadb": (["mariadb-server-core", "mariadb-client-core", "libmariadb3", "liburing2", "libpmem1", "libndctl6", "libdaxctl1",
                         "libaio1t64" if DEBIAN_13 else "libaio1", "libnuma1", "libkmod2", "libncurses6", "libedit2"], "usr/sbin/mariadbd")}


def sh(*words: str) -> str:
    done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=120)
    if done.returncode:
        raise Failed("%s: %s" % (" ".join(words), done.stderr.strip()))
    return done.stdout


def damage_table(path: str) -> None:
    """Overwrites sectors of TABLE in a file or an image."""
    before = os.stat(path)
    with open(path, "r+b") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        places = [at for at in range(0, os.path.getsize(path), len(TABLE) // 2) if os.pread(file.fileno(), len(LINE), at) == LINE]
        expect("the table is in " + path, places != [], True)
        for at in places:
            os.pwrite(file.fileno(), b"x" * 512, at)
        os.fsync(file.fileno())
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def isolate_mounts() -> None:
    """Gives this process a mount namespace, so that its pools and loop devices end with it. Skipped without btrfs."""
    images.need("runc", "skopeo", "umoci", "rsync", "btrfs", "mkfs.ext4", "losetup")
    with open("/proc/filesystems", encoding="ascii") as known:
        if "btrfs" not in known.read() and subprocess.run("modprobe -n btrfs", shell=True, capture_output=True, check=False).returncode:
            raise Skipped("the kernel has no btrfs")
    if subprocess.run(["losetup", "--find"], capture_output=True, check=False).returncode:
        raise Skipped("no loop devices here")
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) or subprocess.run(["mount", "--make-rprivate", "/"], check=False).returncode:
        raise Skipped("no mount namespaces here")
    sh("mount", "--make-rshared", "/")  # as under systemd, so that an unmount reaches the namespaces of kith-run


def host_image(layout: str) -> str:
    """An image that has only links into /usr, which is to be mounted from the host."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name in ("bin", "sbin", "lib", "lib64"):
            link = tarfile.TarInfo(name)
            link.type, link.linkname = tarfile.SYMTYPE, "usr/" + name
            tar.addfile(link)
    files: dict[str, str | bytes | None] = {"usr": None, "etc": None, "data": None, "tmp": None,
                                            "etc/passwd": "root:x:0:0::/:/bin/sh\nbank:x:%d:%d::/:/bin/sh\n" % (USER, USER)}
    images.write_image(layout, "host", [out.getvalue(), images.layer(files, links=False, owners={"data": USER, "tmp": USER})],
                       {"Env": ["PATH=/usr/bin"], "User": str(USER)})
    return "oci:%s:host" % layout


@dataclasses.dataclass
class Writer:
    """One process of bank_database.py."""
    found: int  # commits at its start
    sound: bool
    started: float
    acks: list[tuple[int, float]] = dataclasses.field(default_factory=list)


class Bank:
    """What the processes of one database have reported."""

    def __init__(self, directory: str, name: str, kind: str) -> None:
        self.directory, self.name, self.kind = directory, name, kind
        self.writers: list[Writer] = []
        os.makedirs(directory, exist_ok=True)
        shutil.copy(os.path.join(ROOT, "test/cluster/data/bank_database.py"), directory)
        self.prefix = []
        if kind in PACKAGES:  # the user of the service may not be allowed into the checkout
            packages, path = PACKAGES[kind]
            if not os.path.exists(os.path.join(directory, kind)):
                shutil.copytree(fetched(packages, path).removesuffix(path), os.path.join(directory, kind), symlinks=True,
                                ignore=shutil.ignore_patterns("*.deb"))
            self.prefix = ["/bank/" + kind]
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(os.path.join(directory, name + ".sock"))
        os.chmod(os.path.join(directory, name + ".sock"), 0o666)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        known: dict[bytes, Writer] = {}
        while True:
            process, what, n, at = self.socket.recv(200).split()
            if what == b"ack":
                known[process].acks.append((int(n), float(at)))
            else:
                known[process] = Writer(int(n), what == b"start", float(at))
                self.writers.append(known[process])

    def service(self, image: str, **more: Any) -> dict[str, Any]:
        """Its volume has its name."""
        argv = ["python3", "-S", "/bank/bank_database.py", self.kind, "/data", "/bank/%s.sock" % self.name, *self.prefix]
        return {"service": self.name, "run": {"image": image, "exec": argv}, "min_up": "200ms",
                "mounts": [{"volume": self.name, "at": "/data"}, {"host": "/usr", "at": "/usr", "read_only": True},
                           {"host": self.directory, "at": "/bank", "read_only": True}], **more}

    def process(self, **more: Any) -> dict[str, Any]:
        """As a plain process with a data directory. Only SQLite needs no files of its own."""
        argv = ["/usr/bin/python3", "-S", self.directory + "/bank_database.py", self.kind, "${data}",
                "%s/%s.sock" % (self.directory, self.name)]
        return {"service": self.name, "run": {"exec": argv}, "user": "nobody", "min_up": "200ms", **more}

    def await_writer(self, number: int, seconds: float = 120) -> Writer:
        """Waits until so many have started, and the last of them has committed."""
        wait("writer %d of %s" % (number, self.name), lambda: len(self.writers) >= number and self.writers[number - 1].acks, seconds)
        return self.writers[number - 1]

    def handover(self, number: int) -> tuple[float, float]:
        """The seconds of lost commits, and those without any, before that writer's first one."""
        new = self.await_writer(number)
        old = next(w for w in reversed(self.writers[:number - 1]) if w.acks)
        last, stopped = old.acks[-1]
        if not new.sound:
            raise Failed("%s has wrong sums at commit %d" % (self.name, new.found))
        if stopped > new.started:
            raise Failed("%s had two writers for %.1f s" % (self.name, stopped - new.started))
        lost = 0 if new.found >= last else stopped - max((at for n, at in old.acks if n <= new.found), default=old.started)
        return lost, new.acks[0][1] - stopped


def bind_if_free(listener: socket.socket, address: tuple[str, int]) -> bool:
    try:
        listener.bind(address)
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        return False
    return True


class DiskHost(Peer):
    """Its data directory is a file system in an image."""
    lacks = ""  # "root", or a key of HIDDEN
    plain_pool = False
    silencers: tuple[socket.socket, ...] = ()

    def start(self, *flags: str) -> Any:
        for silencer in self.silencers:
            silencer.close()
        self.silencers = ()
        return super().start(*flags)

    def fall_silent(self) -> None:
        """On loopback, the kernel would refuse connections for a host that is off. A full backlog drops them instead."""
        for port in PROBED_PORTS * (self.addr.startswith("127.") and not self.silencers):
            listener, filler = socket.socket(), socket.socket()
            self.silencers += (listener, filler)
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            wait("a free port", lambda: bind_if_free(listener, (self.addr, port)), 30)  # noqa: B023
            listener.listen(0)
            filler.setblocking(False)
            filler.connect_ex((self.addr, port))

    def command(self, *flags: str) -> list[str]:
        command: list[str] = super().command(*flags, *["--plain-pool"] * self.plain_pool)
        if self.lacks == "root":
            for path in (self.data, self.cluster.token(self.number)):
                os.chown(path, USER + self.number, USER + self.number)
            return self.as_user(*command)
        if not self.lacks:
            return command
        # Its mount namespace must not keep the disks of the others busy.
        others = "".join("umount --lazy %s; " % shlex.quote(peer.data) for peer in self.cluster.peers if peer is not self)
        return ["unshare", "--mount", "sh", "-c", others + 'mount --bind /dev/null "$0" && exec "$@"', HIDDEN[self.lacks], *command]

    def as_user(self, *command: str) -> list[str]:
        """Each host without root has a user of its own."""
        return ["setpriv", "--reuid=%d" % (USER + self.number), "--regid=%d" % (USER + self.number), "--clear-groups", *command]

    @property
    def pool(self) -> str:
        return os.path.join(self.data, "data", "_pool")

    def in_pool(self, pattern: str) -> list[str]:
        return sorted(glob.glob(os.path.join(self.pool, pattern)))

    def make_disk(self, size: str, kind: str) -> None:
        os.mkdir(self.data)
        sh("truncate", "--size", size, self.data + ".img")
        quick = ["-m", "0", "-E", "lazy_itable_init=1,lazy_journal_init=1"] if kind == "ext4" else []
        sh("mkfs." + kind, "-q", *quick, self.data + ".img")
        self.options = "loop,noinit_itable" if kind == "ext4" else "loop"
        self.mount()

    def mount(self) -> None:
        sh("mount", "-o", self.options, self.data + ".img", self.data)

    def detach_pool(self) -> None:
        """In 0.4.0 and earlier, a task that is killed before its mount leaves a loop device. One in use is detached afterwards."""
        for line in sh("losetup", "--associated", self.pool + ".img").splitlines():
            subprocess.run(["losetup", "--detach", line.partition(":")[0]], capture_output=True, check=False)

    def unmount(self) -> None:
        """A task outlives its daemon for a moment. It may still attach the pool, or keep the disk mounted in its namespace."""
        def unmounted() -> bool:
            if self.has_run_before_0_5:  # a later version's leak must fail the test
                self.detach_pool()
            return sh("umount", "--recursive", self.data) == ""

        wait("the disk of %s to be free" % self.name, unmounted, 60, 0.1)
        wait("the last user of the disk of " + self.name, lambda: not sh("losetup", "--associated", self.data + ".img"), 60, 0.1)

    def fail_disk(self) -> None:
        """It returns EIO until it is mounted again."""
        disk = os.open(self.data, os.O_RDONLY)
        fcntl.ioctl(disk, FS_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(disk)

    def lose_power(self) -> None:
        """What has not reached the disk is lost. The disk is mounted again afterwards."""
        self.signal(signal.SIGSTOP)
        runners = self.runners()
        self.fail_disk()
        self.kill_host(runners)
        self.fall_silent()
        self.unmount()
        self.mount()

    def shut_down(self) -> None:
        """As systemd stops kithd before a reboot."""
        self.signal(signal.SIGINT)
        self.wait_end(120)
        self.kill_host()
        self.unmount()
        self.mount()


def disable_readahead(cluster: Cluster) -> None:
    """For each pool, once it appears. Earlier releases send a snapshot twice at once, which corrupts it with the large folios of
    readahead (pool_readers.h)."""
    def watch() -> None:
        left = [os.path.join(peer.data, "data", "_pool") for peer in cluster.peers]
        while left and os.path.exists(cluster.directory):
            time.sleep(0.1)
            for pool in list(filter(os.path.ismount, left)):
                uuid = sh("findmnt", "--noheadings", "--output=UUID", pool).strip()
                with contextlib.suppress(FileNotFoundError):  # findmnt may not know the UUID yet
                    Path("/sys/fs/btrfs", uuid, "bdi/read_ahead_kb").write_text("0")
                    left.remove(pool)

    threading.Thread(target=watch, daemon=True).start()


class CopyCluster(Cluster):
    """`disks` has the size and file system of each host's disk; the default is 12G of ext4. `lacks` is as in DiskHost."""
    host_class = DiskHost

    def __init__(self, peers: int, net: str | None = None, disks: dict[int, tuple[str, str]] | None = None,
                 lacks: dict[int, str] | None = None) -> None:
        isolate_mounts()
        super().__init__(peers, net=net)
        self.peers: list[Any] = [self.host_class(self, n) for n in range(1, peers + 1)]
        self.image = host_image(os.path.join(self.folder, "images"))
        for peer in self.peers:
            peer.lacks = (lacks or {}).get(peer.number, "")
            peer.make_disk(*(disks or {}).get(peer.number, ("12G", "ext4")))

    def __exit__(self, kind: Any, *more: Any) -> None:
        if kind and not issubclass(kind, Skipped):
            self.report()
        self.stop_hard()
        for peer in self.peers:
            with contextlib.suppress(Failed):
                peer.detach_pool()
                sh("umount", "--recursive", "--lazy", peer.data)
            os.unlink(peer.data + ".img")
        super().__exit__(kind, *more)

    def show_logs(self, lines: int = 15) -> None:
        self.report()
        super().show_logs(lines)

    def report(self) -> None:
        """The disks are deleted at the end, so a failure prints what the cluster knows."""
        for peer in self.running():  # the first may be paused
            with contextlib.suppress(Failed, subprocess.TimeoutExpired):
                asked = [["volumes"], ["events", "-n", "60"]]
                asked += [["logs", name, "-n", "25"] for volume in peer.ask("volumes") for name in volume["services"]]
                for words in asked:
                    done = peer.kith(*words, check=False)
                    print("--- kith %s\n%s%s" % (" ".join(words), done.stdout, done.stderr), file=sys.stderr)
                return

    def wait_alive(self, seconds: float, peers: Any = None, names: Any = None) -> None:
        """A host that has returned lists the volumes where they were until it has caught up."""
        def homes(peer: Peer) -> frozenset[tuple[str, str]]:
            return frozenset((v["id"], v["host"]) for v in peer.ask("volumes"))

        super().wait_alive(seconds, peers, names)
        wait("the same volumes on all hosts", lambda: len(set(map(homes, peers or self.running()))) == 1, seconds)

    def run(self, *words: str, **options: Any) -> Any:
        return self.running()[0].kith(*words, timeout=180, **options)

    def refusal(self, *words: str) -> str:
        done = self.run(*words, check=False)
        if not done.returncode:
            raise Failed("`kith %s` has succeeded: %s" % (" ".join(words), done.stdout))
        return str(done.stderr)

    def service_file(self, service: dict[str, Any]) -> str:
        path = os.path.join(self.folder, service["service"] + ".yaml")
        with open(path, "w", encoding="utf-8") as file:
            json.dump(service, file)
        return path

    def bank(self, name: str, kind: str = "sqlite") -> Bank:
        return Bank(os.path.join(self.folder, "bank"), name, kind)

    def deploy(self, bank: Bank, **more: Any) -> None:
        self.run("apply", self.service_file(bank.service(self.image, **more)))

    def volume(self, name: str) -> dict[str, Any]:
        return next((dict(v) for v in self.running()[0].ask("volumes") if v["name"] == name), {})

    def await_volume(self, name: str, what: str, condition: Any, seconds: float = 120) -> dict[str, Any]:
        try:
            return dict(wait("%s: %s" % (name, what), lambda: (v := self.volume(name)) and condition(v) and v, seconds, 0.2))
        except Failed as e:
            raise Failed("%s: %s" % (e, self.volume(name))) from e

    def await_protected(self, name: str, failover: str = "automatic") -> dict[str, Any]:
        return self.await_volume(name, "current copies", lambda v: v["state"] == "ready" and v.get("failover") == failover
                                 and not v.get("problem"))

    def await_pass(self, name: str, since_ms: float = 0) -> dict[str, Any]:
        """Waits until a standby has everything that was written before that time of the wall clock, or until now."""
        since_ms = since_ms or time.time() * 1000
        return self.await_volume(name, "a newer copy", lambda v: any(c["up"] and copy_time_ms(c) > since_ms for c in v.get("copies", [])))

    def named(self, host: str) -> Any:
        return next(peer for peer in self.peers if peer.name == host)

    def home(self, name: str) -> Any:
        return self.named(self.volume(name)["host"])

    def files(self, name: str) -> str:
        """The directory of a volume on its home."""
        return os.path.join(self.home(name).data, "data", "_volumes", self.volume(name)["id"], "data")


def copy_time_ms(copy: dict[str, Any]) -> int:
    return int(datetime.datetime.fromisoformat(copy["time"]).timestamp() * 1000) if copy["time"] else 0
