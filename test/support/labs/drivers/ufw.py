"""Debian's ufw, installed only in a mount namespace of the test."""
import pathlib
import shutil

from fetch import fetched

# A shell script for that namespace. $0 is the directory of unpack().
MOUNT = 'for top in etc usr; do mount -t overlay ufw -o "lowerdir=/$top,upperdir=$0/$top,workdir=$0/work/$top" "/$top"; done'


def unpack(files: pathlib.Path) -> None:
    """Does what the package's scripts do, but leaves the kernel's settings and modules alone. It may download."""
    shutil.copytree(pathlib.Path(fetched(["ufw"], "usr/sbin/ufw")).parents[2], files, symlinks=True)
    if (files / "lib").exists():
        shutil.copytree(files / "lib", files / "usr/lib", symlinks=True, dirs_exist_ok=True)
    for template in [*files.glob("usr/share/ufw/iptables/*.rules"), files / "usr/share/ufw/ufw.conf"]:
        shutil.copy(template, files / "etc/ufw")
    with open(files / "etc/default/ufw", "a", encoding="ascii") as settings:
        settings.write('IPT_SYSCTL=""\nIPT_MODULES=""\nIPV6=no\n')
    for top in ("etc", "usr"):
        (files / "work" / top).mkdir(parents=True)
