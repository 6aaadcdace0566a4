"""A real Docker engine with Compose, as the peer of benchmarks. It has a network namespace and a /run of its own."""
import contextlib
import os
import subprocess

from cluster import Failed, wait
from fetch import fetched, from_conda

COMPOSE_VERSION = "5"


def unpack_docker() -> str:
    """Returns the directory that has usr/bin and usr/sbin."""
    return str(fetched(["docker.io", "containerd", "tini"], "usr/sbin/dockerd")).removesuffix("/usr/sbin/dockerd")


class DockerEngine:
    """Debian's packages are unpacked and not installed. `place` is the path of a network namespace."""

    def __init__(self, folder: str, place: str) -> None:
        self.root = unpack_docker()
        self.daemon = self.root + "/usr/sbin/dockerd"
        self.compose = from_conda("docker-compose", COMPOSE_VERSION)
        self.folder = os.path.join(folder, "docker")
        self.place = place
        self.env = {**os.environ, "PATH": "%s/usr/bin:%s/usr/sbin:%s" % (self.root, self.root, os.environ["PATH"]),
                    "DOCKER_HOST": "unix://%s/docker.sock" % self.folder}
        self.process: subprocess.Popen[bytes]

    def enter_place(self) -> list[str]:
        return ["nsenter", "--net=" + self.place]

    def __enter__(self) -> "DockerEngine":
        os.makedirs(self.folder, exist_ok=True)  # it can be entered again, as after a reboot
        script = 'mount -t tmpfs none /run && echo {} >/run/daemon.json && exec "$0" --config-file /run/daemon.json "$@"'
        with open(self.folder + ".log", "ab") as log:
            self.process = subprocess.Popen([*self.enter_place(), "unshare", "--mount", "sh", "-c", script, self.daemon,
                                             "--data-root", self.folder + "/data", "-H", self.env["DOCKER_HOST"]],
                                            env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            wait("dockerd", lambda: self.run("docker", "info"), 60)
        except Failed:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self.process.wait()

    def run(self, *argv: str, timeout_s: float = 180) -> str:
        done = subprocess.run(argv, env=self.env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=timeout_s)
        if done.returncode:
            raise Failed("%s: %s" % (" ".join(argv), done.stderr.strip()))
        return done.stdout.strip()

    def version(self) -> str:
        return "Docker " + self.run("docker", "version", "--format={{.Server.Version}}").split("+")[0]

    def pids(self) -> list[int]:
        """dockerd, containerd, their shims and the port proxies."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.readlink("/proc/%s/exe" % pid).startswith(self.root + "/"):
                    found.append(int(pid))
        return found
