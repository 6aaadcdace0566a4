#!/usr/bin/python3
"""Devices from CDI files, on two hosts of which one has the files. /dev/zero and /dev/full stand in for GPUs."""
import json
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Cluster, Peer, expect, expect_in, finish, on, story, wait  # noqa: E402

VENDOR = """cdiVersion: 0.7.0
kind: vendor.com/gpu
devices:
- name: "0"
  containerEdits:
    deviceNodes: [{path: /dev/gpu0, hostPath: /dev/zero, permissions: rw}]
    env: [GPU=0]
    additionalGids: [44]
- name: "1"
  containerEdits:
    deviceNodes: [{path: /dev/gpu1, type: c, major: 1, minor: 7, fileMode: 0640, uid: 5}]
- name: unplugged
  containerEdits:
    deviceNodes: [{path: /dev/no-such-gpu}]
containerEdits:
  env: [DRIVER=7]
  mounts: [{hostPath: FOLDER/libgpu.so, containerPath: /usr/lib/libgpu.so, options: [ro, nosuid, bind]}]
  hooks:
  - hookName: createContainer
    path: /bin/sh
    args: [sh, -c, 'echo $WORD >> FOLDER/hooked']
    env: [WORD=created]
"""


class Host(Peer):
    """It has a directory of the test as /var/run/cdi, and one as the upper layer of /etc."""

    def command(self, *flags):
        for name in ("run", "etc/cdi", "work"):
            os.makedirs(os.path.join(self.data + ".cdi", name), exist_ok=True)
        script = ('mount -t overlay -o "lowerdir=/etc,upperdir=$0/etc,workdir=$0/work" none /etc && rm -f /etc/resolv.conf && '
                  'touch /etc/resolv.conf && mount -t tmpfs none /run && ln -s "$0/run" /run/cdi && exec "$@"')
        return ["unshare", "--mount", "sh", "-c", script, self.data + ".cdi", *super().command(*flags)]


def nvidia(word, *names):
    devices = [{"name": name, "containerEdits": {"env": ["GPU_%s=%s" % (name, word)]}} for name in names]
    return json.dumps({"cdiVersion": "0.5.0", "kind": "nvidia.com/gpu", "devices": devices}, indent="\t")


def apply(cluster, service, devices):
    path = pathlib.Path(cluster.folder, "service.yaml")
    path.write_text('service: %s\nrun: {image: "oci:%s:plain"}\nenv: {GPU: none}\nstop: {after: "off"}\ncontainer: {devices: [%s]}\n'
                    % (service, cluster.layout, devices))
    return cluster.peers[0].kith("apply", str(path), check=False)


def inside(cluster, service, command):
    return cluster.peers[0].kith("exec", service, "--", "sh", "-c", command).strip()


def edits_are_applied(cluster):
    """The host with the file runs the container, which gets nodes, variables, mounts, groups and hooks."""
    apply(cluster, "both", "vendor.com/gpu=0, vendor.com/gpu=1")
    cluster.wait_healthy(120, services=["both"])
    expect("its host", [i["node_name"] for i in cluster.peers[0].ask("instances", "both") if i["pid"]], ["h2"])
    expect("nodes", inside(cluster, "both", "stat -c '%t:%T %a %u' /dev/gpu0 /dev/gpu1"), "1:5 666 0\n1:7 640 5")
    expect("a read", inside(cluster, "both", "head -c 3 /dev/gpu0 | tr '\\0' z"), "zzz")
    expect("variables", inside(cluster, "both", "echo $GPU $DRIVER"), "0 7")
    expect("the library", inside(cluster, "both", "cat /usr/lib/libgpu.so; touch /usr/lib/libgpu.so 2>/dev/null || echo ro"), "library ro")
    expect_in("group 44", "44", inside(cluster, "both", "id -G").split())
    expect("the hook, once", pathlib.Path(cluster.folder, "hooked").read_text(), "created\n")


def absent_devices_are_refused(cluster):
    """An unknown name, a missing node and a broken file are named as the reason; a malformed name is refused at once."""
    def says(service, text):
        wait("%s: %s" % (service, text), lambda: text in cluster.peers[0].kith("why", service) + cluster.peers[0].kith("events"), 120)
        cluster.peers[0].kith("rm", service)

    apply(cluster, "unknown", "vendor.com/gpu=9")
    says("unknown", "this host has no CDI device vendor.com/gpu=9")
    apply(cluster, "unplugged", "vendor.com/gpu=unplugged")
    says("unplugged", "this host has no device /dev/no-such-gpu")
    pathlib.Path(cluster.peers[1].data + ".cdi/run/broken.yaml").write_text("cdiVersion: 0.5.0\n")
    apply(cluster, "broken", "other.com/gpu=0")
    says("broken", "/var/run/cdi/broken.yaml:1: kind is missing")
    done = apply(cluster, "malformed", "gpu0")
    expect(done.stderr, (done.returncode != 0, "CDI name" in done.stderr), (True, True))


def compose_requests(cluster):
    """`gpus`, reservations and `devices` of a Compose file get their devices; /var/run/cdi overrides /etc/cdi."""
    services = {"all": "gpus: all", "named": "devices: [nvidia.com/gpu=1]",
                "two": "deploy: {resources: {reservations: {devices: [{driver: nvidia, count: 2, capabilities: [gpu]}]}}}"}
    path = pathlib.Path(cluster.folder, "compose.yaml")
    path.write_text("name: ml\nservices:\n" + "".join(
        "  %s: {image: 'oci:%s:plain', network_mode: host, %s}\n" % (name, cluster.layout, keys) for name, keys in services.items()))
    cluster.peers[0].kith("deploy", "-f", str(path), timeout=240)
    found = {name: inside(cluster, "ml-" + name, "echo $GPU_all,$GPU_0,$GPU_1") for name in services}
    expect("variables", found, {"all": "etc,,", "named": ",,run", "two": ",etc,run"})


def main():
    images.need("runc", "skopeo", "umoci", "unshare")
    with Cluster(2) as cluster:
        cluster.peers = [Host(cluster, n) for n in (1, 2)]
        cluster.layout = os.path.join(cluster.folder, "layout")
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Cmd": ["sleep", "100000"], "Env": ["PATH=/bin"]})
        pathlib.Path(cluster.folder, "libgpu.so").write_text("library ")
        files = {"etc/cdi/vendor.yaml": VENDOR.replace("FOLDER", cluster.folder), "etc/cdi/nvidia.json": nvidia("etc", "all", "0", "1"),
                 "run/nvidia.json": nvidia("run", "1")}
        for name, text in files.items():
            path = pathlib.Path(cluster.peers[1].data + ".cdi", name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        cluster.start().wait_alive(60)
        return story(*on(cluster, edits_are_applied, absent_devices_are_refused, compose_requests))


finish(main)
