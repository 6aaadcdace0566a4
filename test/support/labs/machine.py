"""A whole Debian machine in qemu, with its own kernel. It is controlled through qemu's monitor and ssh. Root only.

The caller provides a network namespace with the tap device `tap-NAME`. The CPU is emulated, unless KITH_KVM is set: some
virtual machines offer /dev/kvm and then hang.

On a shared emulated CPU, timer interrupts and heartbeats alone can saturate a machine, and ordinary timeouts expire. So its time
runs KITH_SLOWDOWN times slower, which makes the CPU seem that much faster. Timeouts in the tests are in real time.
"""
import json
import os
import pathlib
import socket
import subprocess
import time
from typing import Any, Optional

import machine_images
from cluster import Failed, expect, wait
from debian_hosts import run

NET = "10.99.0"
SLOWDOWN = 1 if os.environ.get("KITH_KVM") else int(os.environ.get("KITH_SLOWDOWN", "4"))
TIMEOUT_S = 1200  # for anything that happens on an emulated CPU
MEMORY_MIB = 1536
# qemu translates code again for each virtual address, so randomised addresses would multiply the cost of every new process.
KERNEL_FLAGS = ("console=ttyS0 quiet norandmaps nokaslr init_on_alloc=0 mitigations=off no_timer_check tsc=reliable "
                "cryptomgr.notests nowatchdog systemd.default_timeout_start_sec=900")
SSH_CONFIG = """Host {name}
    HostName {address}
    User root
    IdentityFile {key}
    BatchMode yes
    StrictHostKeyChecking no
    UserKnownHostsFile /dev/null
    LogLevel error
    ConnectTimeout 60
    KexAlgorithms curve25519-sha256
    StreamLocalBindUnlink yes
    ControlPath {control}
"""


class Clock:
    """The wall clock that the machines share. It starts at the real time, and falls behind."""

    def __init__(self) -> None:
        self.catch_up()

    def catch_up(self) -> None:
        self.start = int(time.time())

    def now(self) -> float:
        return self.start + (time.time() - self.start) / SLOWDOWN


class Machine:
    """Its files are NAME.* in `directory`. `suite` selects the kernel of the next power_on()."""

    def __init__(self, directory: pathlib.Path, number: int, suite: str, clock: Clock) -> None:
        self.directory, self.number, self.suite, self.clock = directory, number, suite, clock
        self.name = chr(ord("a") + number - 1)
        self.address = "%s.%d" % (NET, 10 + number)
        self.qemu: Optional[subprocess.Popen[bytes]] = None
        self.connection: Optional[subprocess.Popen[bytes]] = None
        self.file("ssh_config").write_text(
            SSH_CONFIG.format(name=self.name, address=self.address, key=machine_images.ssh_key(), control=self.file("ssh")))
        self.ssh = ["ssh", "-F", str(self.file("ssh_config")), self.name]

    def file(self, kind: str) -> pathlib.Path:
        return self.directory / ("%s.%s" % (self.name, kind))

    def spawn(self, *argv: str) -> "subprocess.Popen[bytes]":
        """Linux divides the CPU among sessions first, so machines in one session would starve together."""
        with open(self.file("log"), "ab") as log:
            return subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    # ---- hardware ----

    def create_disk(self, image: pathlib.Path) -> None:
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", image, self.file("disk"))

    def power_on(self, *options: str) -> None:
        kernel = machine_images.kernel(self.suite)
        cpu = ["-accel", "kvm", "-cpu", "host"] if os.environ.get("KITH_KVM") else ["-accel", "tcg", "-cpu", "qemu64"]
        self.qemu = self.spawn(
            "env", "LD_PRELOAD=%s" % machine_images.slow_clock(SLOWDOWN),
            "qemu-system-x86_64", *cpu, "-m", str(MEMORY_MIB), "-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
            "-rtc", time.strftime("clock=vm,base=%Y-%m-%dT%H:%M:%S", time.gmtime(self.clock.now())),
            "-kernel", str(kernel / "vmlinuz"), "-initrd", str(kernel / "initrd"),
            "-append", "%s systemd.hostname=%s" % (KERNEL_FLAGS, self.name),
            "-drive", "id=root,file=%s,if=virtio,cache=unsafe" % self.file("disk"), "-device", "virtio-rng-pci",
            "-netdev", "tap,id=lan,ifname=tap-%s,script=no,downscript=no" % self.name,
            "-device", "virtio-net-pci,netdev=lan,romfile=,mac=52:54:00:00:00:%d" % (10 + self.number),
            "-chardev", "file,id=console,append=on,path=%s" % self.file("log"), "-serial", "chardev:console",
            "-qmp", "unix:%s,server=on,wait=off" % self.file("qmp"), *options)
        wait("qemu's monitor", lambda: self.monitor("info status"), 120)

    def power_off(self) -> None:
        """A power cut: the page cache is lost."""
        if self.qemu:
            self.qemu.kill()
            self.qemu.wait()
            self.qemu = None
        self.disconnect()

    def monitor(self, command: str) -> str:
        requests = [{"execute": "qmp_capabilities"}, {"execute": "human-monitor-command", "arguments": {"command-line": command}, "id": 1}]
        try:
            with socket.socket(socket.AF_UNIX) as channel, channel.makefile() as replies:
                channel.settimeout(TIMEOUT_S)
                channel.connect(str(self.file("qmp")))
                channel.sendall("".join(map(json.dumps, requests)).encode())
                return str(next(reply for reply in map(json.loads, replies) if "id" in reply)["return"]).strip()
        except (OSError, StopIteration) as e:
            raise Failed("the monitor of %s: %r" % (self.name, e)) from e

    def control(self, command: str) -> None:
        """A command of the monitor that prints only errors."""
        expect(command, self.monitor(command), "")

    def attach_disk(self, image: pathlib.Path) -> None:
        """Plugs in a second disk, until the next boot."""
        expect("drive_add", self.monitor("drive_add 0 if=none,id=second,format=raw,file=%s" % image), "OK")
        self.control("device_add virtio-blk-pci,drive=second")

    # ---- the operating system ----

    def connect(self) -> None:
        """Opens the ssh connection that all commands share. It forwards kithd's socket to NAME.sock."""
        def is_connected() -> bool:
            if not self.connection or self.connection.poll() is not None:
                self.connection = self.spawn(*self.ssh, "-MNq", "-L", "%s:/run/kith/kithd.sock" % self.file("sock"))
            return self.file("ssh").exists()

        wait("ssh on " + self.name, is_connected, TIMEOUT_S, 1)

    def disconnect(self) -> None:
        if self.connection:
            self.connection.terminate()
            self.connection.wait()
            self.connection = None

    def run(self, script: str, data: bytes = b"", timeout_s: float = TIMEOUT_S) -> tuple[int, str]:
        """The exit status and the output of a shell script."""
        try:
            done = subprocess.run([*self.ssh, script], input=data, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                                  timeout=timeout_s)
        except subprocess.TimeoutExpired as e:
            raise Failed("%s: %s" % (self.name, e)) from e
        return done.returncode, done.stdout.decode(errors="replace").strip()

    def do(self, script: str, **options: Any) -> str:
        """The output of a script that must succeed."""
        status, output = self.run(script, **options)
        if status:
            raise Failed("%s: %s: status %d: %s" % (self.name, script, status, output[-1500:]))
        return output

    def write(self, path: str, content: str | bytes) -> None:
        self.do("mkdir -p %s && cat >%s" % (os.path.dirname(path), path), data=content.encode() if isinstance(content, str) else content)

    def apt(self, words: str, **options: Any) -> str:
        return self.do("DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=a apt-get -qy --no-install-recommends -o Dpkg::Use-Pty=0 "
                       "-o Dpkg::Options::=--force-confold " + words, **options)

    def set_clock(self) -> None:
        """Does what NTP would after a pause. The time is sent once the shell is waiting for it."""
        with subprocess.Popen([*self.ssh, "date; read now; date -s @$now"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as shell:
            assert shell.stdout
            shell.stdout.readline()
            shell.communicate(b"%f\n" % self.clock.now(), TIMEOUT_S)
        expect("the status of date", shell.returncode, 0)

    def boot(self) -> None:
        self.power_on()
        self.connect()
        wait(self.name + " to boot", lambda: self.do("systemctl is-active multi-user.target"), TIMEOUT_S, 10)
        self.set_clock()

    def shut_down(self) -> None:
        """The first half of `systemctl reboot`. qemu exits at the reset."""
        qemu = self.qemu
        assert qemu
        request = self.spawn(*self.ssh, "systemctl reboot")  # its response may never arrive
        wait(self.name + " to shut down", lambda: qemu.poll() is not None, TIMEOUT_S, 1)
        self.power_off()
        request.wait()

    def reboot(self) -> None:
        self.shut_down()
        self.boot()
