"""Bare Debian servers with systemd and openssh-server, and a laptop that reaches them. Root only.

    with DebianHosts(package, ["bookworm"] * 3) as lab:
        lab.kith("setup", "--package", package, "root@a", "root@b", "root@c")

The hosts are named a, b, c and so on. Each has its own namespaces and an overlay of one cached root file system. They reach
only each other and the laptop; their apt installs from a directory. The laptop is a network namespace with this machine's files.
"""
import contextlib
import fcntl
import hashlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
from typing import Any, Callable, Optional

from cluster import ROOT, Failed, Skipped, wait
from hosts import Namespaces

CACHE = pathlib.Path(os.environ.get("KITH_IMAGES") or pathlib.Path(os.environ.get("XDG_CACHE_HOME") or "~/.cache", "kith").expanduser())
BASE = "systemd-sysv,dbus,openssh-server,sudo"
# These units would change the kernel, which the hosts share with this machine, or wait for hardware.
MASKED = ["systemd-sysctl.service", "systemd-binfmt.service", "systemd-modules-load.service", "systemd-random-seed.service",
          "systemd-pstore.service", "proc-sys-fs-binfmt_misc.automount", "getty.target", "timers.target", "e2scrub_reap.service",
          "sys-kernel-config.mount", "sys-kernel-debug.mount", "sys-kernel-tracing.mount", "sys-fs-fuse-connections.mount",
          "dev-hugepages.mount", "systemd-journald-audit.socket"]
# $1: the host's directory, $2: the cached root, $3: the packages for apt, then SOURCE:TARGET of further mounts.
# Overlays of containers cannot lie on an overlay.
BOOT = r"""set -e
cd "$1"
mount -t overlay host -o "lowerdir=$2,upperdir=upper,workdir=work" root
cd root
mkdir -p srv/packages var/lib/kith
mount -o bind,ro "$3" srv/packages
mount --bind ../data var/lib/kith
shift 3
for pair; do mkdir -p ".${pair#*:}"; mount --bind "${pair%%:*}" ".${pair#*:}"; done
mount -t proc proc proc
mount --bind proc/sys/net proc/sys/net
mount --rbind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 dev dev
mkdir -p dev/pts dev/net
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev/
cp -a /dev/net/tun dev/net/
mount -t devpts -o newinstance,ptmxmode=666,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt
umount -l /mnt
exec env -i container=kith-test setpriv --bounding-set=-sys_time,-sys_module,-sys_boot,-sys_rawio /lib/systemd/systemd
"""


def run(*argv: Any, **options: Any) -> str:
    done = subprocess.run(argv, capture_output=True, text=True, check=False, timeout=1800, **options)
    if done.returncode:
        raise Failed("%s: %s" % (argv[0], done.stderr[-800:]))
    return str(done.stdout)


def built_packages() -> dict[str, pathlib.Path]:
    """This architecture's packages in $KITH_PACKAGES or build/packages, by name."""
    directory = pathlib.Path(os.environ.get("KITH_PACKAGES") or os.path.join(ROOT, "build/packages")).resolve()
    found = {path.name.partition("_")[0]: path for path in directory.glob("*_%s.deb" % run("dpkg", "--print-architecture").strip())}
    if "kith" not in found:
        raise Failed("%s has no kith package: run scripts/package" % directory)
    return found


def cached(name: str, recipe: object, make: Callable[[pathlib.Path], object]) -> pathlib.Path:
    path = CACHE / ("%s-%s" % (name, hashlib.sha256(repr(recipe).encode()).hexdigest()[:12]))
    CACHE.mkdir(parents=True, exist_ok=True)
    with open("%s.lock" % path, "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not path.exists():
            with tempfile.TemporaryDirectory(dir=CACHE, prefix="making-") as work:
                make(pathlib.Path(work, "new"))
                os.rename(os.path.join(work, "new"), path)
    return path


def bare_root(suite: str, preinstalled: str = "") -> pathlib.Path:
    if not shutil.which("mmdebstrap"):
        raise Skipped("no mmdebstrap: run scripts/setup hosts")
    names = BASE + "," + preinstalled if preinstalled else BASE
    return cached("root-" + suite, names, lambda new: run("mmdebstrap", "--variant=apt", "--include=" + names, suite, new))


def repository(suite: str, package: str, preinstalled: str = "") -> pathlib.Path:
    """What the package depends on and recommends, and the hosts lack, as a source for apt."""
    fields = run("dpkg-deb", "--show", "--showformat=${Depends}, ${Recommends}", package)
    names = re.sub(r" \(.*?\)", "", fields)

    def make(new: pathlib.Path) -> None:
        run(os.path.join(ROOT, "scripts/lib/download-debs"), new, suite, run("dpkg", "--print-architecture").strip(),
            bare_root(suite, preinstalled) / "var/lib/dpkg/status", names)
        for path in new.glob("*%*"):
            path.rename(new / path.name.replace("%", "_"))  # apt would read the escape of an epoch as that of a URL
        (new / "Packages").write_text(run("dpkg-scanpackages", ".", cwd=new), encoding="utf-8")

    return cached("packages-" + suite, (BASE, preinstalled, names), make)


def remove_cgroups(top: pathlib.Path) -> None:
    for path, _names, _files in os.walk(top, topdown=False):
        with contextlib.suppress(OSError):
            os.rmdir(path)


class Host:
    """One server. Besides root it has the users admin, with sudo, and guest."""

    def __init__(self, lab: "DebianHosts", number: int, suite: str) -> None:
        self.lab, self.number, self.suite = lab, number, suite
        self.name = chr(ord("a") + number - 1)
        self.address: str = lab.network.address(number)
        self.directory = lab.directory / self.name
        self.cgroup = lab.cgroup / self.name
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.pid = 0

    def prepare(self) -> None:
        upper = self.directory / "upper"
        for path in ("upper/etc/systemd/system", "work", "root", "data"):
            (self.directory / path).mkdir(parents=True)
        files = {"etc/hostname": self.name + "\n", "etc/resolv.conf": "", "etc/hosts": "127.0.0.1 localhost %s\n" % self.name,
                 "etc/apt/sources.list": "deb [trusted=yes] file:/srv/packages ./\n",
                 "etc/dpkg/dpkg.cfg.d/quick": "force-unsafe-io\n", "etc/sudoers.d/admin": "admin ALL=(ALL) NOPASSWD: ALL\n",
                 "etc/ssh/authorized_keys": (self.lab.directory / "key.pub").read_text(encoding="utf-8"),
                 "etc/ssh/sshd_config.d/keys.conf": "AuthorizedKeysFile /etc/ssh/authorized_keys\n"}
        for path, text in files.items():
            (upper / path).parent.mkdir(parents=True, exist_ok=True)
            (upper / path).write_text(text, encoding="utf-8")
        for unit in MASKED + self.lab.masked:
            (upper / "etc/systemd/system" / unit).symlink_to("/dev/null")

    def boot(self) -> None:
        self.cgroup.mkdir(parents=True)
        inner = ["unshare", "--mount", "--uts", "--ipc", "--cgroup", "--pid", "--kill-child", "sh", "-c", BOOT, "sh",
                 str(self.directory), str(bare_root(self.suite, self.lab.preinstalled)),
                 str(repository(self.suite, self.lab.package, self.lab.preinstalled)),
                 *("%s:%s" % (source, target) for target, source in self.lab.mounts.items())]
        with open(self.directory / "boot.log", "wb") as log:
            self.process = subprocess.Popen(
                ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', self.cgroup, *self.lab.network.command(self.number, inner)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def booted(self) -> bool:
        assert self.process
        if self.process.poll() is not None:
            raise Failed((self.directory / "boot.log").read_text(encoding="utf-8"))
        self.pid = int(run("pgrep", "-x", "systemd", "-P", str(self.process.pid)))
        return self.run("systemctl is-active ssh multi-user.target").stdout == "active\nactive\n"

    def run(self, script: str, text: str = "") -> "subprocess.CompletedProcess[str]":
        """Runs a shell script as root, without ssh."""
        assert self.pid
        return subprocess.run(["nsenter", "--all", "--target", str(self.pid), "sh", "-c", script], input=text, capture_output=True,
                              text=True, check=False, timeout=600, env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"})

    def do(self, script: str, text: str = "") -> str:
        done = self.run(script, text)
        if done.returncode:
            raise Failed("%s: %s: %s" % (self.name, script, (done.stdout + done.stderr)[-800:]))
        return done.stdout.strip()

    def path(self, inside: str) -> pathlib.Path:
        """Where this machine sees a file of the host."""
        return pathlib.Path("/proc/%d/root%s" % (self.pid, inside))

    def add_loop_devices(self) -> None:
        """Its /dev is no devtmpfs, so the kernel creates no nodes there."""
        minors = int(pathlib.Path("/sys/module/loop/parameters/max_part").read_text(encoding="ascii")) + 1
        nodes = ["c /dev/loop-control 0600 - - - 10:237\n"] + [f"b /dev/loop{n} 0600 - - - 7:{n * minors}\n" for n in range(256)]
        self.do("cat >/etc/tmpfiles.d/loop.conf && systemd-tmpfiles --create loop.conf", "".join(nodes))

    def reboot(self) -> None:
        """Without CAP_SYS_BOOT, systemd ends its shutdown by exiting. The network namespace stays."""
        assert self.process
        self.run("systemctl reboot")
        self.process.wait(timeout=300)
        remove_cgroups(self.cgroup)
        self.boot()
        wait("%s to boot" % self.name, self.booted, 180, 0.3)

    def power_off(self) -> None:
        if self.process:
            self.lab.network.silence(self.number)  # else its kernel would still refuse connections
            if self.pid and self.process.poll() is None:
                os.kill(self.pid, signal.SIGKILL)  # unshare then exits after the last process of the namespace
            else:
                self.process.kill()
            self.process.wait()
            self.process, self.pid = None, 0


class DebianHosts:
    """`package` is the path of kith_*.deb: the hosts' apt has what it needs. Nothing of Kith is installed.

    `mounts` maps paths in every host to directories of this machine. `preinstalled` has more packages, separated by commas."""

    masked: list[str] = []  # further units that do not start

    def __init__(self, package: str, suites: list[str], net: str = "10.89.1", mounts: Optional[dict[str, str]] = None,
                 preinstalled: str = "") -> None:
        self.mounts, self.preinstalled = mounts or {}, preinstalled
        self.network = Namespaces(len(suites) + 1, net)
        cgroups = run("findmnt", "--list", "--noheadings", "--types", "cgroup2", "--output", "TARGET").split()
        self.package = package
        self.build = os.path.abspath(os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"))
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="kith-hosts-"))
        self.cgroup = pathlib.Path(cgroups[0], self.directory.name)
        self.hosts = [Host(self, number, suite) for number, suite in enumerate(suites, 1)]
        self.laptop = len(suites) + 1  # its number in self.network
        self.environment = {key: value for key, value in os.environ.items() if not key.startswith(("KITH_", "SSH_", "XDG_CONFIG"))}
        self.environment.update(HOME=str(self.directory / "home"), PATH="%s/bin:%s" % (self.directory, os.environ["PATH"]))

    def __enter__(self) -> "DebianHosts":
        with contextlib.ExitStack() as stack:
            stack.push(self)
            self.network.__enter__()
            run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.directory / "key")
            for host in self.hosts:
                host.prepare()
                host.boot()
            for host in self.hosts:
                wait("%s to boot" % host.name, host.booted, 180, 0.3)
                host.do("useradd -m admin && useradd -m guest")
            self.configure_ssh()
            stack.pop_all()
        return self

    def configure_ssh(self) -> None:
        """ssh ignores $HOME, so a wrapper names the laptop's configuration."""
        config = "".join("Host %s\n  HostName %s\n" % (host.name, host.address) for host in self.hosts)
        config += "Host *\n  IdentityFile {0}/key\n  UserKnownHostsFile {0}/known_hosts\n  BatchMode yes\n".format(self.directory)
        known = "".join("%s %s\n" % (host.address, host.do("cat /etc/ssh/ssh_host_ed25519_key.pub")) for host in self.hosts)
        (self.directory / "bin").mkdir(exist_ok=True)
        (self.directory / "home").mkdir(exist_ok=True)
        wrapper = '#!/bin/sh\nexec %s -F %s/ssh_config "$@"\n' % (shutil.which("ssh"), self.directory)
        for name, text in {"ssh_config": config, "known_hosts": known, "bin/ssh": wrapper}.items():
            (self.directory / name).write_text(text, encoding="utf-8")
        (self.directory / "bin/ssh").chmod(0o755)

    def __exit__(self, *_: object) -> None:
        for host in self.hosts:
            host.power_off()
        remove_cgroups(self.cgroup)
        self.network.__exit__()
        shutil.rmtree(self.directory)

    def run(self, *argv: str, cwd: Optional[str] = None) -> "subprocess.CompletedProcess[str]":
        """Runs a program on the laptop."""
        return subprocess.run(self.network.command(self.laptop, list(argv)), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              check=False, timeout=1200, env=self.environment, cwd=cwd)

    def try_kith(self, *words: str, cwd: Optional[str] = None) -> "subprocess.CompletedProcess[str]":
        return self.run(os.path.join(self.build, "kith"), *words, cwd=cwd)

    def kith(self, *words: str, cwd: Optional[str] = None) -> str:
        done = self.try_kith(*words, cwd=cwd)
        if done.returncode:
            raise Failed("kith %s: %s" % (" ".join(words), (done.stdout + done.stderr)[-2000:]))
        return done.stdout
