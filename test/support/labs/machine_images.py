"""Kernels, disks and apt repositories for emulated Debian machines. Each is built once, and cached. Root only.

Emulation is about twenty times slower than this machine, so all work that is not under test happens here: Kith's dependencies
are preinstalled, packages and kernel modules are decompressed, and the initramfs only mounts the disk.
"""
import os
import pathlib
import re

from cluster import ROOT
from debian_hosts import cached, run

SUITES = ["bookworm", "trixie"]
BASE = ("systemd-sysv systemd-resolved udev dbus kmod apparmor openssh-server iproute2 procps e2fsprogs busybox-static "
        "wireguard-tools iptables socat").split()
# These need Python and Perl, which would double the time of an upgrade from Debian 12.
ONLY_IN: dict[str, list[str]] = {"bookworm": [], "trixie": ["ufw", "needrestart"]}

KERNEL = r"""
download-debs debs "$SUITE" amd64 /dev/null linux-image-cloud-amd64
mkdir -p tree/usr/lib initramfs/dev initramfs/root
ln -s usr/lib tree/lib
dpkg-deb --fsys-tarfile debs/linux-image-[0-9]*.deb | tar -x --keep-directory-symlink -C tree
version=$(ls tree/lib/modules)
find tree -name '*.ko.xz' -exec unxz {} +
depmod -b tree "$version"
cp /bin/busybox initramfs
{
    echo '#!/busybox sh'
    modprobe -d tree -S "$version" --show-depends -a virtio_pci virtio_blk ext4 | awk '$1 == "insmod" && !seen[$2]++ {print $2}' |
        while read -r module; do cp "$module" initramfs; echo "/busybox insmod /${module##*/}"; done
    echo '/busybox mount -t devtmpfs dev /dev && /busybox mount -t ext4 /dev/vda /root && exec /busybox switch_root /root /sbin/init'
} >initramfs/init
chmod +x initramfs/init
(cd initramfs && find . | busybox cpio -o -H newc) >initrd
mv tree/boot/vmlinuz-* vmlinuz
mv tree/lib/modules .
rm -r debs tree initramfs
"""
SYSTEM = r"""
mkdir debs
unshare --mount mmdebstrap --variant=apt --include="$PACKAGES" --skip=essential/unlink --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/share/doc/*' \
    --dpkgopt='path-exclude=/usr/share/man/*.gz' --customize-hook='mv "$1"/var/cache/apt/archives/*.deb debs' "$SUITE" root
"""
DATABASES = r"""
download-debs debs bookworm amd64 /dev/null 'python3, mariadb-server-core, mariadb-client-core, postgresql-15, dash, tzdata'
for name in bin sbin lib lib64; do mkdir -p usr/$name; ln -s usr/$name $name; done
rm debs/libllvm* debs/libz3* debs/*perl* debs/locales*
for deb in debs/*.deb; do dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink; done
rm -r debs usr/share/doc usr/share/locale
"""
DISK = r"""
cp -al "$SYSTEM/root" root
rm -r root/etc
cp -a "$SYSTEM/root/etc" root
for kernel in $KERNELS; do cp -al "$kernel/modules" root/usr/lib; done
mkdir -p root/opt/databases root/root/.ssh root/var/log/journal root/mnt/backups
cp -al "$DATABASES/usr" root/opt/databases
cp "$KEY/key.pub" root/root/.ssh/authorized_keys
chroot root systemctl enable systemd-networkd
chroot root systemctl disable haproxy
chroot root systemctl mask e2scrub_reap getty.target timers.target
(
    cd root/etc
    rm -f hostname apt/sources.list.d/*
    : >apt/sources.list
    : >machine-id
    ln -sf /run/systemd/resolve/stub-resolv.conf resolv.conf
    echo '127.0.0.1 localhost' >hosts
    echo '/dev/vda / ext4 defaults 0 0' >fstab
    printf 'FallbackDNS=\nLLMNR=no\nMulticastDNS=no\n' >>systemd/resolved.conf
    echo 'UsePAM no' >ssh/sshd_config.d/quick.conf
    echo 'kernel.printk_ratelimit = 0' >sysctl.d/every-denial.conf
    for n in 11 12 13; do
        printf '[Match]\nMACAddress=52:54:00:00:00:%s\n[Network]\nAddress=%s/24\nGateway=%s\nDNS=%s\nIPv6AcceptRA=no\n' \
            $n "$NET.$n" "$NET.1" "$NET.1" >systemd/network/$n.network
    done
)
rm -f root/var/lib/dbus/machine-id
mkfs.ext4 -q -E lazy_itable_init=0 -d root disk 10G
rm -r root
"""
REPOSITORY = r"""
mkdir debs
[ -z "$OFFERED" ] || download-debs debs "$SUITE" amd64 "$SYSTEM/root/var/lib/dpkg/status" "$OFFERED"
[ -n "$OFFERED" ] || cp -l "$SYSTEM"/debs/*.deb debs
echo 2.0 >debian-binary
for deb in debs/*.deb; do
    dpkg-deb --ctrl-tarfile "$deb" >control.tar
    dpkg-deb --fsys-tarfile "$deb" >data.tar
    ar rcS "$(basename "${deb%%_*}").deb" debian-binary control.tar data.tar
done
rm -r debs debian-binary control.tar data.tar
dpkg-scanpackages --hash sha256 . >Packages
"""


def build(name: str, script: str, **variables: object) -> pathlib.Path:
    """The cached directory in which this script has run with these variables."""
    values = {key: str(value) for key, value in variables.items()}

    def make(new: pathlib.Path) -> None:
        new.mkdir()
        run("sh", "-ec", script, cwd=new, env={**os.environ, **values, "PATH": "%s/scripts/lib:%s" % (ROOT, os.environ["PATH"])})

    return cached("machine-" + name, (script, values), make)


def ssh_key() -> pathlib.Path:
    return build("key", "ssh-keygen -q -t ed25519 -N '' -f key") / "key"


def slow_clock(slowdown: int) -> pathlib.Path:
    return build("clock", 'printf %s "$SOURCE" | cc -O2 -shared -fPIC -D_GNU_SOURCE -DSLOWDOWN="$SLOWDOWN" -xc - -o slow_clock.so',
                 SOURCE=pathlib.Path(__file__).with_name("slow_clock.c").read_text(), SLOWDOWN=slowdown) / "slow_clock.so"


def kernel(suite: str) -> pathlib.Path:
    """A directory with vmlinuz, initrd and modules of Debian's cloud kernel."""
    return build("kernel-" + suite, KERNEL, SUITE=suite)


def databases() -> pathlib.Path:
    """A root directory with PostgreSQL, MariaDB and Python. The machines have its /usr in /opt/databases."""
    return build("databases", DATABASES)


def system(suite: str, package: pathlib.Path) -> pathlib.Path:
    fields = run("dpkg-deb", "--show", "--showformat=${Depends}, ${Recommends}", package)
    names = {*BASE, *ONLY_IN[suite], *re.findall(r"(?:^|, )([\w.+-]+)", fields)}
    return build("system-" + suite, SYSTEM, SUITE=suite, PACKAGES=",".join(sorted(names)))


def disk(suite: str, package: pathlib.Path, net: str) -> pathlib.Path:
    """A raw image without Kith. It has the modules of all kernels. The last byte of the MAC address selects an address in `net`."""
    return build("disk-" + suite, DISK, SYSTEM=system(suite, package), KERNELS=" ".join(str(kernel(s)) for s in SUITES),
                 DATABASES=databases(), KEY=ssh_key().parent, NET=net) / "disk"


def repository(suite: str, package: pathlib.Path, offered: str = "") -> pathlib.Path:
    """A flat repository with what the suite's disk needs to install `offered`. By default it has all packages of that disk."""
    return build("packages-" + suite, REPOSITORY, SUITE=suite, SYSTEM=system(suite, package), OFFERED=offered)
