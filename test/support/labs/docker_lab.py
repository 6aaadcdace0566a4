"""A host that has both Kith and a real Docker engine, and a project that can move between them. Root only.

    with DockerHost() as host:
        site = Site(host, "wiki")
        site.compose("up", "-d")
        with Visitor(site.write) as visitor:
            host.kith("import", "docker", "wiki")
        site.expect_writes(visitor)
"""
import contextlib
import itertools
import json
import os
import pathlib
import socket
import stat
import struct
import subprocess
import threading
import time
from typing import Any, Callable

import app_images
import images
from cluster import Failed, Skipped, expect, report_crash, wait
from drivers.docker_engine import DockerEngine
from networked import NetworkedCluster, inside, socket_in
from proxied import provide_haproxy

MOUNTS = ("named", "anonymous", "relative", "absolute")
# The response is sent once the number is in every kind of mount.
WRITE = """#!/bin/sh
for mount in %s; do echo "$QUERY_STRING" >>/$mount/writes || exit; done
printf 'Content-Type: text/plain\\n\\nstored'
""" % " ".join(MOUNTS)
SERVE = "trap 'exit 0' TERM; httpd -f -p 80 -h /srv & wait"
IMAGE_SETTINGS = ("--change=EXPOSE 80", "--change=ENV PATH=/bin", "--change=CMD " + json.dumps(["sh", "-c", SERVE]))  # for `docker import`
DATABASE_PORT = 13306


def make_layer(files: dict[str, str]) -> bytes:
    """Busybox with a page that stores numbers."""
    return images.layer({"srv": None, "srv/cgi-bin": None, "srv/cgi-bin/write": WRITE, "tmp": None, **files})


class DockerHost(contextlib.ExitStack):
    def __init__(self, mariadb: bool = False, hosts: int = 1) -> None:
        super().__init__()
        images.need("iptables", "rsync")
        self.layout = app_images.layout("mariadb") if mariadb else ""
        self.cluster = NetworkedCluster(hosts)
        provide_haproxy(self.cluster.folder)
        self.peer = self.cluster.peers[0]
        self.directory = pathlib.Path(self.cluster.folder)
        self.ports = itertools.count(8080)
        try:
            self.engine = DockerEngine(self.cluster.folder, self.cluster.host(self.peer))
        except Failed as e:
            raise Skipped("no Docker: %s" % e) from e
        self.programs = self.directory / "bin"  # comes first in the PATH of kith
        self.env = {**self.engine.env, "KITH_DIR": self.cluster.operator, "KITH_ADDR": self.peer.socket, "HOME": str(self.directory),
                    "PATH": "%s:%s" % (self.programs, self.engine.env["PATH"])}

    def __enter__(self) -> "DockerHost":
        with contextlib.ExitStack() as stack:
            stack.enter_context(self.cluster)
            self.programs.mkdir()
            (self.programs / "docker-compose").symlink_to(self.engine.compose)
            stack.enter_context(self.engine)
            self.cluster.start().wait_alive(60)
            self.push(stack.pop_all())
        if self.layout:
            archive = self.directory / "mariadb.tar"
            self.engine.run("skopeo", "copy", "oci:%s:mariadb" % self.layout, "docker-archive:%s:mariadb:11" % archive)
            self.docker("load", "--input", str(archive))
            archive.unlink()
        return self

    def docker(self, *words: str) -> str:
        return self.engine.run("docker", *words)

    def import_image(self, tag: str, version: str) -> None:
        """It has a VOLUME, and the file /version."""
        archive = self.directory / "image.tar"
        archive.write_bytes(make_layer({"version": version}))
        self.docker("import", "--change=VOLUME /anonymous", *IMAGE_SETTINGS, str(archive), tag)

    def start_kith(self, *words: str, cwd: pathlib.Path | None = None, **variables: str) -> "subprocess.Popen[str]":
        """In the host's network and in a process group of its own, with its errors in its output."""
        with inside(self.cluster.host(self.peer)):
            return subprocess.Popen([self.cluster.program("kith"), *words], cwd=cwd or self.directory, env={**self.env, **variables},
                                    text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                    start_new_session=True)

    def kith(self, *words: str, status: int = 0, cwd: pathlib.Path | None = None, **variables: str) -> str:
        process = self.start_kith(*words, cwd=cwd, **variables)
        try:
            output = process.communicate(timeout=400)[0]
        except subprocess.TimeoutExpired as e:
            process.kill()
            raise Failed("kith %s does not end: %s" % (" ".join(words), process.communicate()[0])) from e
        report_crash("kith", process.returncode, output)
        if os.environ.get("KITH_VERBOSE"):
            print("$ kith %s\n%s" % (" ".join(words), output), flush=True)
        expect("the exit status of kith %s, which has printed\n%s\n" % (" ".join(words), output), process.returncode, status)
        return output

    def running_in_docker(self, project: str) -> list[str]:
        return sorted(self.docker("ps", "--format={{.Names}}", "--filter=label=com.docker.compose.project=" + project).split())

    def running_in_kith(self, stack: str) -> list[dict[str, Any]]:
        return [i for i in self.peer.ask("instances") if i["pid"] and i["service"].startswith(stack + "-")]

    def reboot(self) -> None:
        self.peer.kill_host([i["pid"] for i in self.peer.ask("instances") if i["pid"]])
        self.engine.__exit__()
        self.engine.__enter__()
        self.peer.start()
        self.cluster.wait_alive(60)


def describe_tree(root: pathlib.Path) -> dict[str, tuple[Any, ...]]:
    """What a copy has to keep, for each file."""
    def describe(path: pathlib.Path) -> tuple[Any, ...]:
        st = path.lstat()
        return (st.st_mode, st.st_uid, st.st_gid, st.st_mtime_ns, os.listxattr(path, follow_symlinks=False),
                *((st.st_size, st.st_nlink) if stat.S_ISREG(st.st_mode) else ()), os.readlink(path) if path.is_symlink() else "")

    return {str(path.relative_to(root)): describe(path) for path in [root, *root.rglob("*")]}


def fill_tree(root: pathlib.Path, megabytes: int) -> None:
    root.mkdir()
    for number in range(megabytes * 4 + 1):
        path = root / ("d%d" % (number // 100)) / ("f%d" % number)
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(os.urandom(256 << 10))
    special = root / "it's a $file\n*"
    special.write_text("x")
    os.chown(special, 33, 44)
    special.chmod(0o4750)
    os.setxattr(special, "user.note", b"kept")
    os.link(special, root / "hard")
    (root / "link").symlink_to("/etc/passwd")
    os.chown(root / "d0", 7, 8)
    for path in (special, root / "d0", root):
        os.utime(path, ns=(0, 1_500_000_000_123_456_789))


class Site:
    """A Compose project with the four kinds of mount. `web` and `more` extend its service and its file."""

    def __init__(self, host: DockerHost, name: str, web: dict[str, Any] | None = None, **more: Any) -> None:
        self.host, self.name, self.port = host, name, next(host.ports)
        self.path, self.absolute = host.directory / name, host.directory / (name + "-absolute")
        self.path.mkdir()
        self.absolute.mkdir()
        (self.path / "data").mkdir()
        (self.path / ".env").write_text("PASSWORD='s3$cret'\n")
        host.import_image(name + ":latest", "1")
        service = {"image": name + ":latest", "restart": "always", "ports": ["%d:80" % self.port],
                   "environment": {"PASSWORD": "${PASSWORD}"},
                   **(web or {})}
        service["volumes"] = ["named:/named", "./data:/relative", "%s:/absolute" % self.absolute, *service.get("volumes", [])]
        self.model = {**more, "services": {"web": service, **more.get("services", {})}, "volumes": {"named": {}, **more.get("volumes", {})}}
        self.save()

    def save(self) -> None:
        (self.path / "compose.yaml").write_text(json.dumps(self.model, indent=1))

    def compose(self, *words: str, path: pathlib.Path | None = None) -> str:
        return self.host.engine.run(self.host.engine.compose, "--project-directory", str(path or self.path), *words)

    def kith(self, *words: str, status: int = 0, **variables: str) -> str:
        return self.host.kith(*words, status=status, cwd=self.path, **variables)

    def up(self) -> "Site":
        self.compose("up", "-d")
        wait("the site", lambda: self.write(0), 60)
        return self

    def write(self, number: int) -> bool:
        cluster = self.host.cluster
        return cluster.get(cluster.outside, cluster.address(1), self.port, "/cgi-bin/write?%d" % number, seconds=1) == "stored"

    def inside(self, *argv: str, service: str = "web") -> str:
        """Runs where the service runs now."""
        container = "%s-%s-1" % (self.name, service)
        if container in self.host.running_in_docker(self.name):
            return self.host.docker("exec", container, *argv)
        return str(self.host.peer.kith("exec", "%s-%s" % (self.name, service), "--", *argv)).strip()

    def root(self) -> pathlib.Path:
        """The files that the service `web` sees now."""
        container = self.name + "-web-1"
        pid = (self.host.docker("inspect", "--format={{.State.Pid}}", container) if container in self.host.running_in_docker(self.name)
               else self.host.cluster.instances(self.name + "-web")[0]["pid"])
        return pathlib.Path("/proc/%s/root" % pid)

    def expect_writes(self, visitor: "Visitor") -> None:
        for mount in MOUNTS:
            stored = set(map(int, self.inside("cat", "/%s/writes" % mount).split()))
            expect("acknowledged writes that /%s lacks" % mount, sorted(set(visitor.acknowledged) - stored), [])

    def remove(self) -> None:
        self.host.peer.kith("down", self.name, "--volumes", check=False, timeout=120)
        self.host.engine.run(self.host.engine.compose, "--project-name", self.name, "down", "--timeout=1")


def mariadb_service() -> dict[str, Any]:
    """Its data are in an anonymous volume."""
    return {"image": "mariadb:11", "restart": "unless-stopped", "ports": ["%d:3306" % DATABASE_PORT],
            "environment": {"MARIADB_ROOT_PASSWORD": "root", "MARIADB_DATABASE": "wiki", "MARIADB_USER": "wiki", "MARIADB_PASSWORD": ""}}


def query_mariadb(host: DockerHost, statement: str) -> bool:
    """Whether a statement without rows succeeds. The user has no password, so the handshake is a constant."""
    def receive(connection: socket.socket) -> bytes:
        header = connection.recv(4, socket.MSG_WAITALL)
        return connection.recv(int.from_bytes(header[:3], "little"), socket.MSG_WAITALL) if len(header) == 4 else b""

    def exchange(connection: socket.socket, sequence: int, payload: bytes) -> bool:
        connection.sendall(len(payload).to_bytes(3, "little") + bytes([sequence]) + payload)
        return receive(connection)[:1] == b"\0"

    capabilities = 0x200 | 0x8000 | 0x8  # protocol 4.1, its authentication, and a database
    with socket_in(host.cluster.outside, seconds=1) as connection, contextlib.suppress(OSError):
        connection.connect((host.cluster.address(1), DATABASE_PORT))
        return (bool(receive(connection)) and exchange(connection, 1, struct.pack("<IIB23x", capabilities, 1 << 24, 33) + b"wiki\0\0wiki\0")
                and exchange(connection, 0, b"\3" + statement.encode()))
    return False


class Visitor(threading.Thread):
    """Writes one number after another until the end of its block."""

    numbers = itertools.count(1)

    def __init__(self, write: Callable[[int], bool]) -> None:
        super().__init__(daemon=True)
        self.write, self.is_leaving = write, threading.Event()
        self.acknowledged: dict[int, float] = {}

    def run(self) -> None:
        while not self.is_leaving.wait(0.05):
            if self.write(number := next(self.numbers)):
                self.acknowledged[number] = time.monotonic()

    def await_write(self) -> None:
        count = len(self.acknowledged)
        wait("an acknowledged write", lambda: len(self.acknowledged) > count + 1, 120)

    def longest_gap_s(self) -> float:
        times = list(self.acknowledged.values())
        return max(after - before for before, after in zip(times, times[1:]))

    def __enter__(self) -> "Visitor":
        self.start()
        self.await_write()
        return self

    def __exit__(self, kind: Any, *_: object) -> None:
        try:
            if not kind:
                self.await_write()
        finally:
            self.is_leaving.set()
            self.join()
