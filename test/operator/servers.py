"""Servers with their own network, processes, mounts and disks, and the faults that they can have.

The caller runs in network, mount and pid namespaces of its own. They have no route to the outside, and everything ends with them.
"""
from __future__ import annotations

import contextlib
import fcntl
import json
import os
import re
import signal
import struct
import subprocess
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

from cluster import is_before_0_5
from copy_lab import FS_IOC_SHUTDOWN, WITHOUT_FLUSH, sh
from lab import wait

NETWORK = "10.91.0"
FIRST, SECOND = "kith", "us"  # the names of the clusters
SECOND_NUMBERS = range(128, 254)  # of its servers
TUNNEL_PORT = 5482
HTTP_PORT = 5486
DISK_SIZE = "8G"
CLOCK_LIBRARY = "false_clock.so"  # daemons preload it if the run's directory has it
LIFETIME_S = 7200
REBOOT_ORDER = "/run/reboot-ordered"
STOP_TIMEOUT_S = 120  # as in the systemd unit
# What the switch drops for a server with each fault.
DROPPED = {"partition": ["iifname {0}", "oifname {0}"],
           "block-tunnel": [f"{side} {{0}} udp dport {TUNNEL_PORT}" for side in ("iifname", "oifname")],
           "narrow-path": [f"{side} {{0}} ip protocol udp ip length > 1300" for side in ("iifname", "oifname")],
           "cut-bridge": [f"iifname {{0}} ip daddr {NETWORK}.0/25", f"oifname {{0}} ip saddr {NETWORK}.0/25"],
           "block-inbound": ["oifname {0} tcp flags syn / syn,ack"]}


def make_network(directory: Path) -> None:
    (directory / "resolv.conf").write_text(f"nameserver {NETWORK}.254\noptions timeout:1 attempts:1\n")  # it refuses all queries
    sh("sh", "-ec", f"""ip link set lo up
        ip link add br0 up address 02:00:00:00:00:fe type bridge
        ip addr add {NETWORK}.254/24 dev br0
        mount --bind {directory}/resolv.conf /etc/resolv.conf""")


def children_of(pid: int) -> list[int]:
    return [int(word) for word in subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, check=False).stdout.split()]


def find_cgroups(directory: Path) -> dict[str, Path]:
    """The prefixes of the servers' cgroups in this run, by controller. Only with v1 are containers below their daemon's group.

    Without a CPU group for each server, the containers of all tests on the machine would share the weight of one process.
    """
    own = re.findall(r"^\d+:(memory|cpu)(?:,cpuacct)?:(.*)", Path("/proc/self/cgroup").read_text(), re.M)
    return {controller: Path(f"/sys/fs/cgroup/{controller}{path}", directory.name) for controller, path in own}


def remove_cgroups(directory: Path) -> None:
    for prefix in find_cgroups(directory).values():
        for group in prefix.parent.glob(f"{prefix.name}-h*"):
            for path, _, _ in os.walk(group, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(path)


class Server:
    """With two disks, the second one has the data of services."""

    def __init__(self, directory: Path, number: int, build: str, disks: int, plain_pool: bool = False) -> None:
        self.number, self.build, self.plain_pool = number, build, plain_pool
        self.name, self.address = f"h{number}", f"{NETWORK}.{number}"
        self.cluster = SECOND if number in SECOND_NUMBERS else FIRST
        self.keys = directory / ("keys" if self.cluster == FIRST else "second-keys")  # the operator's directory
        self.data = directory / self.name
        self.token = directory / f"{self.name}.token"
        self.disks = {directory / f"{self.name}.{n}.img": path for n, path in enumerate([self.data, self.data / "data"][:disks])}
        self.init = 0  # the pid of its process 1; 0 while it is off
        self.hung = ""
        self.has_run_before_0_5 = False
        self.flags: list[str] = []  # for kithd
        self.faults: set[str] = set()
        self.daemon: subprocess.Popen[bytes] | None = None  # None unless it should be running
        self.clock_file = directory / f"{self.name}.clock"
        self.cgroups = {controller: Path(f"{prefix}-{self.name}") for controller, prefix in find_cgroups(directory).items()}
        self.data.mkdir()
        for image in self.disks:
            sh("mkfs.ext4", "-q", "-m0", "-E", "lazy_itable_init=1,lazy_journal_init=1", str(image), DISK_SIZE)

    def command(self, *words: str) -> list[str]:
        return ["nsenter", "--target", str(self.init), "--mount", "--net", "--pid", "--uts", *words]

    def shell(self, script: str) -> str:
        return str(sh(*self.command("sh", "-ec", script)))

    def power_on(self, data_disk: bool = True) -> None:
        self.namespaces = subprocess.Popen(["unshare", "--mount", "--net", "--pid", "--uts", "--fork", "--mount-proc", "bash", "-c",
                                            f"echo; sleep {LIFETIME_S} & wait"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        assert self.namespaces.stdout
        self.namespaces.stdout.readline()
        self.init, = children_of(self.namespaces.pid)
        sh("ip", "link", "add", self.name, "up", "master", "br0", "type", "veth",
           "peer", "name", "eth0", "address", f"02:00:00:00:00:{self.number:02x}", "netns", str(self.init))
        self.shell(f"""mount --make-rshared /; hostname {self.name}; mount -t tmpfs -o mode=755 none /run
            echo {uuid.uuid4()} >/run/boot_id; mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
            ip link set lo up; ip addr add {self.address}/24 dev eth0; ip link set eth0 up""")
        self.mounted = list(self.disks.values())[:2 if data_disk else 1]
        for image, path in zip(self.disks, self.mounted):
            self.shell(f"mkdir -p {path}; mount -o loop,noinit_itable {image} {path}")
        self.faults &= {*DROPPED, "fill-disk", "wrong-clock"}  # a reboot does not end these

    def start_daemon(self) -> None:
        self.has_run_before_0_5 |= is_before_0_5(self.build)
        library = self.data.with_name(CLOCK_LIBRARY)
        command = self.command("env", *[f"LD_PRELOAD={library}", f"FALSE_CLOCK={self.clock_file}"] * library.exists(),
                               f"{self.build}/kithd", "--data", str(self.data), "--name", self.name, "--bind", self.address,
                               "--token", str(self.token), *["--plain-pool"] * self.plain_pool, "--datacenter", self.cluster,
                               "--http", f"{self.address}:{HTTP_PORT}", "--http", f"127.0.0.1:{HTTP_PORT}", *self.flags)
        for group in self.cgroups.values():
            group.mkdir(exist_ok=True)
            command = ["sh", "-ec", 'echo 0 >"$0"; exec "$@"', str(group / "cgroup.procs"), *command]
        with open(f"{self.data}.log", "ab") as log:
            self.daemon = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def allow_reboots(self) -> None:
        """From the next start of kithd on, `kith reboot` leaves a file for has_reboot_order()."""
        command = self.data.with_name("reboot-host")
        if not command.exists():
            command.write_text(f"#!/bin/sh\ntouch {REBOOT_ORDER}\n")
            command.chmod(0o755)
        self.flags += ["--reboot-command", str(command)] * ("--reboot-command" not in self.flags)

    def has_reboot_order(self) -> bool:
        return bool(self.init) and os.path.exists(f"/proc/{self.init}/root{REBOOT_ORDER}")

    def set_clock(self, offset_s: int) -> None:
        self.clock_file.write_text(str(offset_s))

    @contextlib.contextmanager
    def limit_memory(self, free_bytes: int) -> Iterator[None]:
        """Leaves the daemon and its containers so much more than their processes use now."""
        usage = dict(line.split() for line in (self.cgroups["memory"] / "memory.stat").read_text().splitlines())
        limit = self.cgroups["memory"] / "memory.limit_in_bytes"
        limit.write_text(str(int(usage["total_rss"]) + int(usage["total_shmem"]) + free_bytes))
        time.sleep(11)  # kithd looks for a first limit every 10 s, and a real server never loses memory
        try:
            yield
        finally:
            limit.write_text("-1")

    def stop_daemon(self, number: int = signal.SIGTERM) -> bool:
        """Returns whether it has exited in time."""
        daemon, self.daemon = self.daemon, None
        if daemon is None:
            return True
        exit_status, pid = daemon.poll, daemon.pid
        wait(lambda: exit_status() is not None or children_of(pid), 10)
        for child in children_of(pid):
            os.kill(child, number)
        return bool(wait(lambda: exit_status() is not None, STOP_TIMEOUT_S))

    def power_off(self, sync: bool = False) -> None:
        """Without `sync`, writes that have not reached the disks are lost."""
        if not self.init:
            return
        self.daemon = None
        self.faults.add("power-off")
        sh("ip", "link", "del", self.name)
        self.resume_disk()
        for path in [] if sync else reversed(self.mounted):
            self.fail_disk(path)
        os.kill(self.init, signal.SIGKILL)
        self.init = 0
        self.namespaces.communicate(timeout=STOP_TIMEOUT_S)
        if not wait(self.release_disks, 60):
            raise RuntimeError(f"the disks of {self.name} are still in use")

    def release_disks(self) -> bool:
        """In 0.4.0 and earlier, a task that is killed between losetup and mount leaves the loop device of its pool attached."""
        loops = json.loads(sh("losetup", "--json", "--output", "NAME,MAJ:MIN,BACK-MAJ:MIN,BACK-FILE") or "{}").get("loopdevices", [])
        own = {loop["maj:min"].strip() for loop in loops if f"{self.data.parent.name}/{self.name}." in (loop["back-file"] or "")}
        for loop in loops:
            if self.has_run_before_0_5 and (loop["back-maj:min"] or "").strip() in own:  # a later version's leak is a failure
                subprocess.run(["losetup", "--detach", loop["name"]], capture_output=True, check=False)
        return not own

    def own_disk(self, path: Path) -> str:
        """The caller's path to that disk. An unmounted path would lead to the file system of the machine that runs the test."""
        if f" {path} " not in Path(f"/proc/{self.init}/mounts").read_text():
            raise RuntimeError(f"{path} is not mounted on {self.name}")
        return f"/proc/{self.init}/root{path}"

    def fail_disk(self, path: Path) -> None:
        """The file system returns EIO until the next boot."""
        with contextlib.suppress(OSError):  # it has failed already
            disk = os.open(self.own_disk(path), os.O_RDONLY)
            try:
                fcntl.ioctl(disk, FS_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
            finally:
                os.close(disk)

    def hang_disk(self, path: Path) -> None:
        """Writes block until resume_disk()."""
        self.hung = self.own_disk(path)
        sh("fsfreeze", "--freeze", self.hung)

    def resume_disk(self) -> None:
        if self.hung:
            sh("fsfreeze", "--unfreeze", self.hung)
        self.hung = ""

    def fill_disks(self) -> None:
        for path in map(self.own_disk, self.mounted):
            with open(f"{path}/filler", "ab") as filler:
                for size in (1 << 28, 1 << 20, 1 << 12):
                    with contextlib.suppress(OSError):
                        for _ in range(1024):
                            os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, size)

    def free_disks(self) -> None:
        for path in map(self.own_disk, self.mounted):
            Path(path, "filler").unlink(missing_ok=True)

    def snapshot_disks(self) -> None:
        """As a provider takes a snapshot of a running virtual machine."""
        with contextlib.ExitStack() as frozen:
            for path in map(self.own_disk, reversed(self.mounted)):
                sh("fsfreeze", "--freeze", path)
                frozen.callback(sh, "fsfreeze", "--unfreeze", path)
            for image in self.disks:
                sh("cp", "--sparse=always", str(image), str(image.with_suffix(".saved.img")))

    def revert_disks(self) -> None:
        for image in self.disks:
            image.with_suffix(".saved.img").rename(image)


def power_off_together(servers: list[Server]) -> None:
    """Powering one off takes a while, in which the others must not take over from it."""
    for server in servers:
        if server.init:
            sh("ip", "link", "set", server.name, "nomaster")
    for server in servers:
        server.power_off()


def apply_network_faults(servers: list[Server]) -> None:
    """The switch drops packets between servers. Visitors still reach all of them."""
    rules = "".join(f"{match.format(server.name)} drop; " for server in servers for fault in server.faults
                    for match in DROPPED.get(fault, []))
    sh("nft", "add table bridge faults; delete table bridge faults; "
              f"table bridge faults {{ chain forward {{ type filter hook forward priority 0; {rules}}}; }}")
