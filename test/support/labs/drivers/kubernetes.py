"""A cluster of Kubernetes as it is: its own servers, and a kubelet with containerd on each host of a network of namespaces.

Its programs come from conda-forge, so it is Skipped without micromamba. All of it is reached in the namespaces alone, and ends
with the `with` that it was made by.
"""
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from typing import Any

import images
from cluster import Failed, Skipped
from fetch import fetched, from_conda
from hosts import Namespaces

VERSION = "1.34"
PAUSE = "localhost/pause:1"
HOST_FOLDER = "/var/lib/kith"  # that pods may have of their node

CONTAINERD = """version = 2
root = "%(folder)s/root"
state = "%(folder)s/state"
[grpc]
address = "%(folder)s/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "%(pause)s"
disable_apparmor = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
"""


def kubelet_config(folder: str) -> dict[str, Any]:
    """Without groups of its own, since a test's host may have others; anybody in the namespaces may ask it."""
    return {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupDriver": "cgroupfs",
            "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "failSwapOn": False, "localStorageCapacityIsolation": False,
            "containerRuntimeEndpoint": "unix://%s/containerd.sock" % folder, "podLogsDir": folder + "/logs",
            "evictionHard": {"memory.available": "1Mi"},
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"}}


class Kubernetes:
    def __init__(self, nodes: int, net: str = "10.89.3") -> None:
        if os.getuid() != 0:
            raise Skipped("a cluster of Kubernetes needs root")
        images.need("runc", "skopeo", "openssl")
        self.hosts = Namespaces(nodes, net=net)
        self.programs = {name: from_conda(package, VERSION, name) for package, name in (
            ("kubernetes-server", "kube-apiserver"), ("kubernetes-server", "kube-controller-manager"),
            ("kubernetes-server", "kube-scheduler"), ("kubernetes-node", "kubelet"), ("kubernetes-client", "kubectl"))}
        self.programs["etcd"] = from_conda("etcd", "3")
        self.containerd = fetched(["containerd"], "usr/bin/containerd")
        self.folder = tempfile.mkdtemp(prefix="kith-k8s-")
        self.running: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> "Kubernetes":
        self.hosts.__enter__()
        try:
            self.start_servers()
            for number in range(1, self.hosts.count + 1):
                self.start_node(number)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for name, process in self.running.items():
            if name.startswith("kubelet"):
                process.kill()  # or it would start the pods again
                process.wait()
        for number in range(1, self.hosts.count + 1):
            self.end_pods(number)
        for process in reversed(self.running.values()):
            process.terminate()
        for process in self.running.values():
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                process.kill()
        self.hosts.__exit__()
        with open("/proc/self/mountinfo", encoding="utf-8") as mounts:
            points = [line.split()[4] for line in mounts if line.split()[4].startswith(self.folder + "/")]
        for point in reversed(points):
            subprocess.run(["umount", "-l", point], check=False, capture_output=True)
        shutil.rmtree(self.folder, ignore_errors=True)

    def path(self, *names: str) -> str:
        return os.path.join(self.folder, *names)

    def write(self, name: str, text: str) -> str:
        path = self.path(name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def run(self, host: int, name: str, *argv: str) -> int:
        """Its pid; its output is in the file NAME.log."""
        with open(self.path(name + ".log"), "wb") as log:
            env = {**os.environ, "PATH": os.path.dirname(self.containerd) + ":" + os.environ["PATH"]}
            self.running[name] = subprocess.Popen(self.hosts.command(host, list(argv)), stdout=log, stderr=log, env=env)
        return self.running[name].pid

    def start_servers(self) -> None:
        address, key = self.hosts.address(1), self.path("accounts.key")
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        cluster = {"server": "https://%s:6443" % address, "insecure-skip-tls-verify": True}
        self.access = self.write("access.json", json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test", "clusters": [{"name": "test", "cluster": cluster}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "users": [{"name": "test", "user": {"token": "test"}}]}))
        self.run(1, "etcd", self.programs["etcd"], "--data-dir", self.path("etcd"), "--unsafe-no-fsync")
        self.run(1, "apiserver", self.programs["kube-apiserver"], "--etcd-servers=http://127.0.0.1:2379", "--cert-dir", self.path("certs"),
                 "--advertise-address", address, "--service-cluster-ip-range=10.96.0.0/16", "--allow-privileged",
                 "--authorization-mode=AlwaysAllow", "--kubelet-preferred-address-types=InternalIP",
                 "--token-auth-file", self.write("tokens.csv", 'test,test,1,"system:masters"\n'),
                 "--service-account-issuer=https://kubernetes.test", "--service-account-key-file", key,
                 "--service-account-signing-key-file", key)
        until = time.monotonic() + 120
        while "ok" not in self.kubectl("get", "--raw", "/readyz", check=False):
            if time.monotonic() > until:
                raise Failed("Kubernetes does not start: %s" % self.path("apiserver.log"))
            time.sleep(0.5)
        self.run(1, "controllers", self.programs["kube-controller-manager"], "--kubeconfig", self.access, "--leader-elect=false",
                 "--service-account-private-key-file", key)
        self.run(1, "scheduler", self.programs["kube-scheduler"], "--kubeconfig", self.access, "--leader-elect=false")

    def start_node(self, number: int) -> None:
        """By a name of its own, and in a view of the files in which HOST_FOLDER is its own, too."""
        folder = self.path("node%d" % number)
        config = self.write("node%d/containerd.toml" % number, CONTAINERD % {"folder": folder, "pause": PAUSE})
        os.makedirs(folder + "/host")
        pid = self.run(number, "containerd%d" % number, "unshare", "--mount", "--uts", "sh", "-c",
                       'hostname "$1"; mkdir -p "$2"; mount --bind "$3" "$2"; shift 3; exec "$@"', "sh", "node%d" % number, HOST_FOLDER,
                       folder + "/host", self.containerd, "--config", config)
        if number == 1:
            layout = self.path("pause")
            images.write_image(layout, "pause", [images.layer({})], {"Cmd": ["/bin/sleep", "1000000"], "Env": ["PATH=/bin"]})
        self.load(number, "oci:%s:pause" % self.path("pause"), PAUSE)
        self.run(number, "kubelet%d" % number, "nsenter", "-t", str(pid), "--mount", "--uts", "--", self.programs["kubelet"],
                 "--kubeconfig", self.access, "--root-dir", folder + "/kubelet",
                 "--config", self.write("node%d/kubelet.json" % number, json.dumps(kubelet_config(folder))), "--cert-dir", folder + "/pki",
                 "--hostname-override", "node%d" % number, "--node-ip", self.hosts.address(number))

    def load(self, number: int, source: str, name: str) -> None:
        """An image, by what skopeo calls it, so that the node has it by this name."""
        archive = self.path(re.sub("[^a-z0-9]", "-", name) + ".tar")  # a colon would end its name
        if not os.path.exists(archive):
            subprocess.run(["skopeo", "copy", "-q", source, "docker-archive:%s:%s" % (archive, name)], check=True)
        ctr = self.ctr(number)
        until = time.monotonic() + 60
        while subprocess.run([*ctr, "version"], capture_output=True, check=False).returncode and time.monotonic() < until:
            time.sleep(0.2)
        subprocess.run([*ctr, "images", "import", archive], check=True, capture_output=True)

    def ctr(self, number: int) -> list[str]:
        return [os.path.join(os.path.dirname(self.containerd), "ctr"), "-a", self.path("node%d/containerd.sock" % number), "-n", "k8s.io"]

    def end_pods(self, number: int) -> None:
        """Their processes outlive containerd."""
        if "containerd%d" % number in self.running:
            tasks = subprocess.run([*self.ctr(number), "tasks", "ls", "-q"], capture_output=True, text=True, check=False)
            for task in tasks.stdout.split():
                subprocess.run([*self.ctr(number), "tasks", "rm", "-f", task], capture_output=True, check=False)

    def kubectl(self, *words: str, text: str | None = None, check: bool = True) -> str:
        done = subprocess.run(self.hosts.command(1, [self.programs["kubectl"], "--kubeconfig", self.access, *words]), input=text,
                              capture_output=True, text=True, timeout=300, check=False)
        if check and done.returncode:
            raise Failed("kubectl %s: %s" % (" ".join(words), done.stderr))
        return done.stdout
