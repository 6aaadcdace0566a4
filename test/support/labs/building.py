"""For tests and benchmarks of `kith deploy` with `build:` and of `kith push`: a user's machine, and a relay that counts bytes."""
import contextlib
import os
import pathlib
import re
import socket
import subprocess
import threading

import images
from cluster import Cluster, Peer, expect
from fetch import fetched, from_conda

DAEMON_PORT = 5484
SYSTEM: dict[str, str | bytes | None] = {"etc/passwd": "root:x:0:0::/root:/bin/sh\n", "tmp": None}


def builder_layer() -> bytes:
    """The files of a builder image, with conda-forge's buildah. That needs netavark even in a chroot."""
    programs = {"usr/bin/buildah": from_conda("buildah", "1.43"),
                "usr/libexec/podman/netavark": fetched(["netavark"], "usr/lib/podman/netavark")}
    seccomp = os.path.dirname(from_conda("libseccomp", "2.6", "scmp_sys_resolver"))  # Debian 12's is too old for it
    listed = subprocess.check_output(["ldd", *programs.values()], text=True, env={**os.environ, "LD_LIBRARY_PATH": seccomp + "/../lib"})
    libraries, loader = re.findall(r"(\S+) => (/\S+)", listed), re.findall(r"^\s(/\S+) \(", listed, re.M)[0]
    paths = {**programs, **{"usr/lib/" + name: path for name, path in libraries if "/" not in name}, loader[1:]: loader}
    return images.layer({**SYSTEM, **{name: pathlib.Path(path).read_bytes() for name, path in paths.items()}}, links=False)


class Workstation:
    """A directory in which kith runs, with a store of its own for podman and buildah, and its own TMPDIR."""

    def __init__(self, cluster: Cluster, name: str, builder: str = "buildah") -> None:
        self.cluster, self.address = cluster, cluster.peers[0].socket
        self.path = pathlib.Path(cluster.folder, name)
        self.temporary = pathlib.Path(cluster.folder, name + ".tmp")
        self.path.mkdir()
        self.temporary.mkdir()
        storage = pathlib.Path(cluster.folder, "storage.conf")
        storage.write_text('[storage]\ndriver = "overlay"\ngraphroot = "%s/graph"\nrunroot = "%s/graph-run"\n'
                           '[storage.options.overlay]\nskip_mount_home = "true"\n' % (cluster.folder, cluster.folder))
        self.env = {**os.environ, "KITH_DIR": cluster.operator, "KITH_BUILDER": builder, "TMPDIR": str(self.temporary),
                    "CONTAINERS_STORAGE_CONF": str(storage), "BUILDAH_ISOLATION": "chroot",
                    "DOCKER_HOST": "unix://%s/no-docker.sock" % cluster.folder}

    def write(self, files: dict[str, str | bytes]) -> None:
        for name, content in files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_bytes(content.encode() if isinstance(content, str) else content)
            (self.path / name).chmod(0o755)

    def start(self, *words: str, stderr: int = subprocess.STDOUT) -> "subprocess.Popen[str]":
        """SIGINT reaches it as at a terminal, even if the tests run as a background job, which ignores that signal."""
        return subprocess.Popen(["/usr/bin/env", "--default-signal=INT", self.cluster.program("kith"), "-a", self.address, *words],
                                cwd=self.path, env=self.env,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, text=True, errors="replace")

    def kith(self, *words: str, status: int = 0) -> str:
        """All its output."""
        with self.start(*words) as process:
            try:
                output = process.communicate(timeout=300)[0]
            finally:
                process.kill()
        expect("kith %s: %s" % (" ".join(words), output), process.returncode, status)
        return output

    def run(self, *argv: str) -> str:
        done = subprocess.run(argv, cwd=self.path, env=self.env, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=300, check=False)
        expect("%s: %s" % (" ".join(argv), done.stderr), done.returncode, 0)
        return done.stdout


class Relay:
    """Passes TCP connections to a daemon, and counts what clients send. Past `limit` bytes it closes the connection, or with
    `stalls` it passes nothing more on it. That happens once. With `ends` it then accepts no more connections."""

    def __init__(self, peer: Peer, address: str = "") -> None:
        self.target = (peer.addr, DAEMON_PORT)
        self.listener = socket.create_server((address or peer.addr, 0))
        self.address = "%s:%d" % self.listener.getsockname()
        self.sent = 0
        self.limit: int | None = None
        self.stalls = self.ends = False
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                near, far = self.listener.accept()[0], socket.create_connection(self.target)
                for source, sink in ((near, far), (far, near)):
                    source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.copy, args=(source, sink, source is near), daemon=True).start()

    def copy(self, source: socket.socket, sink: socket.socket, counts: bool) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                self.sent += len(data) if counts else 0
                if counts and self.limit is not None and self.sent > self.limit:
                    self.limit = None
                    if self.ends:
                        self.close()
                    while self.stalls and source.recv(1 << 16):
                        pass
                    break
                sink.sendall(data)
        for one in (source, sink):
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)


def store_bytes(peer: Peer) -> int:
    """What the host's image store takes on its disk."""
    done = subprocess.run(["du", "-sxB1", os.path.join(peer.data, "images")], capture_output=True, text=True, check=False)
    return int(done.stdout.split()[0]) if done.stdout else 0
