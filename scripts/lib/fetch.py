"""Programs from Debian's packages, unpacked but not installed, since they would enable a system service; from npm; from conda-forge."""
import contextlib
import fcntl
import glob
import hashlib
import os
import pathlib
import platform
import shutil
import subprocess

from cluster import FIRST_NETWORK, ROOT, Failed, Skipped

DEBIAN_13 = platform.freedesktop_os_release().get("VERSION_CODENAME") == "trixie"  # as in test/support/labs/debian13.py
POSTGRES_VERSION = 17 if DEBIAN_13 else 15
MOVED_IN_DEBIAN_13 = {"usr/bin/promtool": ["promtool"], "usr/sbin/dockerd": ["docker.io", "docker-cli", "containerd", "tini"]}
NODE_VERSION = 26
STRICT = False  # for benchmarks, which no continuous integration runs on a fresh machine
_requested = set()


def check_network(name):
    """A lab's network has no route to a mirror. With STRICT, a first request from there fails even if an earlier run left the files."""
    if STRICT and name not in _requested and os.readlink("/proc/thread-self/ns/net") != FIRST_NETWORK:
        raise Failed("%s cannot be downloaded in this network namespace: fetch it before entering" % name)
    _requested.add(name)


def fetched(packages, program):
    """The program's path below build/PACKAGE, where the packages are unpacked once."""
    if DEBIAN_13:
        packages = MOVED_IN_DEBIAN_13.get(program, packages)
        program = "usr/" + program if program.startswith(("sbin/", "lib/")) else program
    check_network(packages[0])
    folder = os.path.join(ROOT, "build/debian13" if DEBIAN_13 else "build", packages[0])
    os.makedirs(folder, exist_ok=True)
    with open(folder + ".lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another test may be unpacking it
        return unpacked(packages, program, folder)


def unpacked(packages, program, folder):
    path = os.path.join(folder, program)
    if os.path.exists(path):
        return path
    for attempt in range(2):
        done = subprocess.run(["apt-get", "download", "-q", *packages], cwd=folder, capture_output=True, text=True, check=False)
        if done.returncode == 0:
            break
        if attempt == 0:
            sudo = [] if os.getuid() == 0 else ["sudo"]
            subprocess.run(sudo + ["apt-get", "update", "-q"], capture_output=True, check=False)
    for package in glob.glob(os.path.join(folder, "*.deb")):
        subprocess.run(["dpkg", "-x", package, folder], check=True)
    if not os.path.exists(path):
        raise Failed("no %s: apt-get download says: %s" % (program, done.stderr.strip()))
    return path


def sshd_command():
    """Since OpenSSH 9.8 the server consists of several programs, which it expects where they are installed."""
    sshd = fetched(["openssh-server"], "usr/sbin/sshd")
    parts = os.path.join(os.path.dirname(sshd), "../lib/openssh")
    return [sshd, "-oSshdSessionPath=%s/sshd-session" % parts, "-oSshdAuthPath=%s/sshd-auth" % parts,
            "-oPerSourcePenalties=no"] if DEBIAN_13 else [sshd]


def for_services(program, folder):
    """A copy in a cluster's folder: a service is no root, and may not be let into the checkout."""
    return shutil.copy(os.path.realpath(program), os.path.join(folder, os.path.basename(program)))


def from_conda(package, version, program=None, with_libraries=False):
    """The path of a program that Debian has not, below build/conda, where conda-forge's package is put once; Skipped without micromamba."""
    check_network(package)
    folder = os.path.join(ROOT, "build", "conda", package)
    path = os.path.join(folder, "bin", program or package)
    if os.path.exists(path):
        return path
    if not shutil.which("micromamba"):
        raise Skipped("no micromamba, which %s would come by" % package)
    done = subprocess.run(["micromamba", "create", "-y", "-q", "-p", folder, "-c", "conda-forge", "%s=%s" % (package, version),
                           *([] if with_libraries else ["--no-deps"])], capture_output=True, text=True, check=False, timeout=300)
    if not os.path.exists(path):
        raise Skipped("no %s here: %s" % (package, (done.stderr or done.stdout).strip()[-200:]))
    return path


def require_node():
    """Debian's Node.js is too old for current packages. Where it is the default, conda-forge's goes first on the path."""
    version = subprocess.run(["node", "--version"], capture_output=True, text=True, check=True).stdout
    if int(version.lstrip("v").partition(".")[0]) >= NODE_VERSION:
        return
    program = from_conda("nodejs", NODE_VERSION, "node", with_libraries=True)
    directory = os.path.join(ROOT, "build", "conda", "node-only")  # without its npm, which lacks this machine's settings
    os.makedirs(directory, exist_ok=True)
    with contextlib.suppress(FileExistsError):
        os.symlink(program, os.path.join(directory, "node"))
    os.environ["PATH"] = directory + os.pathsep + os.environ["PATH"]


def from_npm(name, *packages):
    """The directory build/NAME with npm's packages, which are installed again when the list changes; Skipped without npm."""
    check_network(name)
    folder = os.path.join(ROOT, "build", name)
    if not shutil.which("npm") or not shutil.which("node"):
        raise Skipped("no node and npm: Debian has them in the packages nodejs and npm")
    require_node()
    stamp = os.path.join(folder, "installed-" + hashlib.sha256(" ".join(packages).encode()).hexdigest()[:16])
    if not os.path.exists(stamp):
        os.makedirs(folder, exist_ok=True)
        done = subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", *packages], cwd=folder,
                              capture_output=True, text=True, check=False, timeout=300)
        if done.returncode:
            raise Skipped("npm has them not here: " + done.stderr[-200:])
        pathlib.Path(stamp).touch()
    return folder
