"""A whole Debian 12 with systemd as process 1, in qemu: an image that is built once, a machine that starts from it and forgets.

The machine has no network but a card that leads nowhere. It is told what to do through a channel with a root shell at its other
end, and what its console prints goes to a file.
"""
import hashlib
import os
import shutil
import socket
import subprocess
import tempfile
import time

from cluster import Failed, Skipped

CACHE = os.environ.get("KITH_IMAGES") or os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "kith")
SIZE_MIB = 8192  # sparse; two pools of standby copies need room
MEMORY_MIB = 1536
BOOT_S = 900  # emulated, on a machine with other work
KVM_BOOT_S = 60  # some machines offer KVM and cannot: then the kernel stands still, before or after its first lines
PROGRAMS = ["qemu-system-x86_64", "mmdebstrap", "mkfs.ext4"]
PACKAGES = ["systemd-sysv", "udev", "dbus", "iproute2", "procps", "linux-image-cloud-amd64",
            "docker.io", "apparmor", "busybox-static", "curl", "haproxy", "nftables", "runc", "skopeo", "umoci", "wireguard-tools"]

# What the image has beside Debian's packages: path, text.
FILES = {
    "etc/hostname": "one\n",
    "etc/hosts": "127.0.0.1 localhost\n10.0.0.1 one\n",
    "etc/systemd/system/card.service": """[Unit]
Description=the only address of this machine
Before=network.target
Wants=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'ip link add card type dummy && ip addr add 10.0.0.1/24 dev card && ip link set card up'
[Install]
WantedBy=multi-user.target
""",
    "etc/systemd/system/orders.service": """[Unit]
Description=a root shell for who runs this machine
After=multi-user.target
[Service]
ExecStart=/bin/sh -c 'exec <>/dev/virtio-ports/orders >&0 2>&1 && echo ready && exec /bin/sh'
KillMode=process
Restart=always
RestartSec=1
[Install]
WantedBy=multi-user.target
""",
}
# Only what the disk needs is in the first file system, which is most of an emulated boot.
BEFORE_KERNEL = """mkdir -p "$1/etc/initramfs-tools/conf.d"
echo MODULES=list >"$1/etc/initramfs-tools/conf.d/small"
printf 'virtio_pci\\nvirtio_blk\\n' >"$1/etc/initramfs-tools/modules"
"""
AT_THE_END = """cp "$1"/boot/vmlinuz-* "$FOLDER/kernel"
cp "$1"/boot/initrd.img-* "$FOLDER/initrd"
cp -r "$FOLDER/files/." "$1/"
chroot "$1" systemctl enable card orders
chroot "$1" systemctl disable docker.service docker.socket containerd.service haproxy.service
chroot "$1" systemctl mask e2scrub_reap.service getty@tty1.service serial-getty@ttyS0.service
mkdir -p "$1/var/log/journal"
"""


def image(cache: str, packages: list[str]) -> str:
    """The folder with kernel, initrd and disk, of Debian with these packages: made when there is none."""
    for program in PROGRAMS:
        if not shutil.which(program):
            raise Skipped("no %s: apt install qemu-system-x86 mmdebstrap e2fsprogs" % program)
    recipe = repr((PACKAGES, sorted(packages), sorted(FILES.items()), BEFORE_KERNEL, AT_THE_END, SIZE_MIB))
    folder = os.path.join(cache, "debian-12-" + hashlib.sha256(recipe.encode()).hexdigest()[:12])
    if not os.path.exists(folder):
        os.makedirs(cache, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache, prefix="making-") as work:
            make_image(work, PACKAGES + packages)
            os.mkdir(folder + ".new")
            for name in ("kernel", "initrd", "disk"):
                os.rename(os.path.join(work, name), os.path.join(folder + ".new", name))
        os.rename(folder + ".new", folder)
    return folder


def make_image(work: str, packages: list[str]) -> None:
    for path, text in FILES.items():
        path = os.path.join(work, "files", path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
    root = os.path.join(work, "root")
    command = ["mmdebstrap", "--variant=minbase", "--include=" + ",".join(packages), "--aptopt=APT::Install-Recommends \"false\"",
               "--essential-hook=" + BEFORE_KERNEL, "--customize-hook=" + AT_THE_END, "bookworm", root]
    done = subprocess.run(command, env=dict(os.environ, FOLDER=work), capture_output=True, text=True, check=False, timeout=1800)
    if done.returncode:
        raise Skipped("no image of Debian, whose packages come by network: " + done.stderr[-600:])
    disk = os.path.join(work, "disk")
    with open(disk, "wb") as file:
        file.truncate(SIZE_MIB << 20)
    subprocess.run(["mkfs.ext4", "-q", "-F", "-d", root, disk], check=True, timeout=300)


class Machine:
    """Runs from an image, of which it changes nothing. `extra` is a file that it sees as its second disk."""

    def __init__(self, folder: str, extra: str, console: str) -> None:
        self.folder = folder
        self.extra = extra
        self.console = console
        self.work = tempfile.mkdtemp(prefix="kith-machine-")
        self.process: subprocess.Popen[bytes]
        self.channel: socket.socket
        self.heard = b""

    def __enter__(self) -> "Machine":
        try:
            if not os.access("/dev/kvm", os.R_OK | os.W_OK) or not self.starts_by_kvm():
                self.start("tcg")
                self.wait_boot(BOOT_S)
        except BaseException:
            self.__exit__()
            raise
        return self

    def starts_by_kvm(self) -> bool:
        self.start("kvm")
        try:
            self.wait_boot(KVM_BOOT_S)
        except (Failed, OSError):
            self.end()
            self.heard = b""
            return False
        return True

    def __exit__(self, *_: object) -> None:
        self.end()
        shutil.rmtree(self.work)

    def start(self, accelerator: str) -> None:
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(os.path.join(self.work, accelerator))
        listener.listen()
        open(self.console, "wb").close()
        self.process = subprocess.Popen([
            "qemu-system-x86_64", "-accel", accelerator, "-cpu", "host" if accelerator == "kvm" else "max", "-m", str(MEMORY_MIB),
            "-nodefaults", "-no-user-config", "-display", "none", "-kernel", os.path.join(self.folder, "kernel"),
            "-initrd", os.path.join(self.folder, "initrd"), "-append", "root=/dev/vda rw console=ttyS0 earlyprintk=serial",
            "-drive", "file=%s,format=raw,if=virtio,snapshot=on" % os.path.join(self.folder, "disk"),
            "-drive", "file=%s,format=raw,if=virtio,readonly=on" % self.extra,
            "-device", "virtio-rng-pci", "-device", "virtio-serial-pci", "-device", "virtserialport,chardev=orders,name=orders",
            "-chardev", "socket,id=orders,path=" + listener.getsockname(),
            "-chardev", "file,id=console,path=" + self.console, "-serial", "chardev:console"], stdin=subprocess.DEVNULL)
        listener.settimeout(30)
        with listener:
            self.channel = listener.accept()[0]

    def end(self) -> None:
        self.process.kill()
        self.process.wait()
        self.channel.close()

    def hear(self, mark: bytes, seconds: float) -> str:
        """What the shell said up to this mark."""
        end = time.monotonic() + seconds
        while mark not in self.heard:
            self.channel.settimeout(max(end - time.monotonic(), 0.01))
            try:
                more = self.channel.recv(65536)
            except socket.timeout:
                more = b""
            if not more:
                raise Failed("waited %g s for the machine, which said: %s" % (seconds, self.heard[-800:].decode(errors="replace")))
            self.heard += more
        said, _, self.heard = self.heard.partition(mark)
        return said.decode(errors="replace")

    def wait_boot(self, seconds: float = BOOT_S) -> None:
        self.hear(b"ready\n", seconds)
        self.channel.sendall(b"export HOME=/root\n")  # as for who logs in

    def run(self, command: str, seconds: float = 120) -> tuple[int, str]:
        """A shell's command: its exit status, and what it said."""
        self.channel.sendall(("(%s\n) </dev/null 2>&1; echo \"status=$?=end\"\n" % command).encode())
        said, _, status = self.hear(b"=end\n", seconds).rpartition("status=")
        return int(status), said

    def do(self, command: str, seconds: float = 240) -> str:
        """The output of a command that has to succeed."""
        status, said = self.run(command, seconds)
        if status:
            raise Failed("%s: status %d: %s" % (command, status, said[-800:]))
        return said.strip()

    def reboot(self) -> None:
        self.channel.sendall(b"systemctl reboot\n")
        self.wait_boot()
