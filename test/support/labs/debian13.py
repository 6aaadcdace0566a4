#!/usr/bin/python3
"""debian13.py --prepare | COMMAND...: runs a command with the libraries and programs of Debian 13. Needs root.

    scripts/package && test/support/labs/debian13.py --prepare
    test/support/labs/debian13.py test/cluster/test_http.py

`scripts/test debian13` does this for every cluster test. $KITH_BUILD has the programs of Kith's packages, as users get them.
The command has a mount namespace in which Debian 13's directories cover this machine's. A chroot would not do, because it
forbids pivot_root and user namespaces. The kernel stays this machine's: `scripts/soak machines` boots Debian's.
"""
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
import images  # noqa: E402
from cluster import ROOT, finish  # noqa: E402
from debian_hosts import built_packages, cached, run  # noqa: E402

BUILD = pathlib.Path(ROOT, "build")
PROGRAMS = BUILD / "packaged"
ONLY_IN_DEBIAN_12 = {"libpython3.11", "grpc-proto"}
NOT_FOR_CLUSTER_TESTS = {"clang-format"}
# Release 0.2.0 and the replays of the fuzz targets are linked with these. The packages are not.
HELPER_LIBRARIES = ["libmsgpackc.so.2", "libldns.so.3", "libcmocka.so.0"]
FETCHERS = ["npm", "npx", "micromamba"]  # they only prepare clients, so this machine's are used
RUN_OUTSIDE = '#!/bin/sh\nexec nsenter --mount="$KITH_OUTER_MOUNTS" --wdns="$PWD" %s "$@"\n'
# $0: Debian 13's root. Name resolution and trusted certificates belong to the machine, and not to a distribution.
# Debian 13 lacks gRPC's protocol definitions.
ENTER = r"""set -e
for file in etc/hosts etc/resolv.conf etc/ssl/certs/ca-certificates.crt; do mount --bind "/$file" "$0/$file"; done
mount --mkdir --bind /usr/share/grpc-proto "$0/usr/share/grpc-proto"
for directory in var/lib/dpkg var/lib/apt var/cache/apt etc usr; do mount --rbind "$0/$directory" "/$directory"; done
exec "$@"
"""


def root() -> pathlib.Path:
    """It has what the package depends on and recommends, and what the tests need."""
    fields = run("dpkg-deb", "--show", "--showformat=${Depends},${Recommends}", built_packages()["kith"])
    names = {entry.split()[0] for entry in fields.split(",")}
    names |= set(run(os.path.join(ROOT, "scripts/setup"), "--list", "test", "run", "debian13").split())
    packages = ",".join(sorted(names - ONLY_IN_DEBIAN_12 - NOT_FOR_CLUSTER_TESTS))

    def make(new: pathlib.Path) -> None:
        run("mmdebstrap", "--variant=apt", "--skip=cleanup/apt/lists", "--include=" + packages, "trixie", new)
        (new / "etc/hosts").touch()

    return cached("tools-trixie", packages, make)


def unpack_programs() -> None:
    """Arranges them like a build directory. The helpers of the tests come from the release build."""
    shutil.rmtree(PROGRAMS, ignore_errors=True)
    files, fetchers = PROGRAMS / "files", PROGRAMS / "fetchers"
    fetchers.mkdir(parents=True)
    for package in built_packages().values():
        run("dpkg", "--extract", package, files)
    for pattern in ("bin/*", "sbin/*", "libexec/kith/*", "lib/*/libkith.*"):
        for path in (files / "usr").glob(pattern):
            path.rename(PROGRAMS / path.name)
    shutil.rmtree(files)
    (PROGRAMS / "test").symlink_to("../test")
    for name in FETCHERS:
        if program := shutil.which(name):
            (fetchers / name).write_text(RUN_OUTSIDE % shlex.quote(program))
            (fetchers / name).chmod(0o755)


def lend_libraries(directory: pathlib.Path) -> None:
    for name in HELPER_LIBRARIES:
        if not (directory / "usr/lib" / name).exists():
            shutil.copy(run("gcc", "-print-file-name=" + name).strip(), directory / "usr/lib")


def share_mirror(directory: pathlib.Path) -> None:
    """Tests download from the same mirror as this machine, which may need a proxy or be a snapshot."""
    settings = run("apt-config", "dump", "Acquire::http", "Acquire::https", "Acquire::Check-Valid-Until")
    (directory / "etc/apt/apt.conf.d/99machine").write_text(settings, encoding="utf-8")


def main(arguments: list[str]) -> int:
    images.need("mmdebstrap", "unshare", "nsenter")
    directory = root()
    if arguments == ["--prepare"]:
        unpack_programs()
        lend_libraries(directory)
        share_mirror(directory)
        return 0
    environment = {**os.environ, "KITH_BUILD": str(PROGRAMS), "PATH": f"/usr/sbin:/usr/bin:{PROGRAMS}/fetchers",
                   "KITH_OUTER_MOUNTS": f"/proc/{os.getpid()}/ns/mnt"}
    environment.pop("KITH_POLLING", None)
    with subprocess.Popen(["unshare", "--mount", "--propagation", "slave", "sh", "-c", ENTER, str(directory), *arguments],
                          env=environment) as command:
        # The command gets Ctrl-C too. subprocess.run() would kill it before it has stopped its daemons.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        return command.wait()


if __name__ == "__main__":
    if sys.argv[1:] in ([], ["--help"]):
        sys.exit(__doc__)
    finish(lambda: main(sys.argv[1:]))
