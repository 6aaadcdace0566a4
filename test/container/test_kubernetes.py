#!/usr/bin/python3
"""deploy/kubernetes: as Kubernetes' own types read it, since a key that they do not know is lost on the way; and in a cluster."""
import json
import os
import subprocess
import sys

import yaml

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from cluster import ROOT, Failed, expect, finish, story, wait  # noqa: E402
from drivers.kubernetes import Kubernetes  # noqa: E402
from fetch import from_conda  # noqa: E402

FILE = os.path.join(ROOT, "deploy/kubernetes/kith.yaml")
BUILD = os.path.abspath(os.environ.get("KITH_BUILD", os.path.join(ROOT, "build")))
IMAGE = "localhost/kith-soak"  # of scripts/soak container
SERVICE = "service: sleeper\ncount: 2\nrun: {exec: [/bin/sleep, 1000]}\ncheck: {exec: [/bin/true], every: 1s}\n"


def lost(given, kept, path=""):
    """The paths of what was given and is not among what was kept; defaults may have come to it."""
    if isinstance(given, dict) and isinstance(kept, dict):
        return [p for key, value in given.items() for p in lost(value, kept.get(key), "%s.%s" % (path, key))]
    if isinstance(given, list) and isinstance(kept, list) and len(given) == len(kept):
        return [p for n, value in enumerate(given) for p in lost(value, kept[n], "%s[%d]" % (path, n))]
    return [] if given == kept else [path]


def every_key_is_known():
    """Every key of the file is one of Kubernetes', with a value of its type"""
    convert = from_conda("kubernetes-client", "1.34", "kubectl-convert")
    done = subprocess.run([convert, "--local", "-f", FILE, "-o", "json"], capture_output=True, text=True, timeout=60, check=False,
                          env={"KUBECONFIG": "/dev/null", "HOME": "/nonexistent"})
    if done.returncode:
        raise Failed(done.stderr)
    with open(FILE, encoding="utf-8") as f:
        given = list(yaml.safe_load_all(f))
    expect("lost", lost(given, json.loads(done.stdout)["items"]), [])


def names_agree():
    """The selector finds the pods, and each mount has its volume"""
    with open(FILE, encoding="utf-8") as f:
        spec = list(yaml.safe_load_all(f))[1]["spec"]
    pod = spec["template"]["spec"]
    expect("labels", spec["selector"]["matchLabels"], spec["template"]["metadata"]["labels"])
    expect("volumes", sorted(m["name"] for m in pod["containers"][0]["volumeMounts"]), sorted(v["name"] for v in pod["volumes"]))


def it_runs_on_every_node():
    """By the manual's lines three nodes are one cluster; pods that are replaced one by one hand over what they run"""
    with open(FILE, encoding="utf-8") as f:
        image = list(yaml.safe_load_all(f))[1]["spec"]["template"]["spec"]["containers"][0]["image"]
    with Kubernetes(3) as k8s:
        for number in (1, 2, 3):
            k8s.load(number, "containers-storage:" + IMAGE, image)
        kith = [os.path.join(BUILD, "kith"), "--dir", k8s.folder]
        seeds = [word for n in (1, 2, 3) for word in ("--seed", k8s.hosts.address(n))]
        subprocess.run([*kith, "cluster", "init"], check=True, capture_output=True)
        subprocess.run([*kith, "token", "new", "--founder", *seeds, "--out", k8s.path("token")], check=True, capture_output=True)
        k8s.kubectl("create", "namespace", "kith")
        k8s.kubectl("create", "secret", "generic", "--from-file=token=" + k8s.path("token"), "-n", "kith", "kith-token")
        k8s.kubectl("apply", "-f", FILE)
        k8s.kubectl("rollout", "status", "-n", "kith", "daemonset/kithd", "--timeout=120s")

        def ask(*words, text=None):
            return k8s.kubectl("exec", "-n", "kith", *(["-i"] if text else []), "daemonset/kithd", "--", "kith", *words, text=text)

        def names():
            return sorted(m["name"] for m in json.loads(ask("-o", "json", "members")) if m["state"] == "alive")

        expect("members", names(), ["node1", "node2", "node3"])
        ask("apply", "--wait", "-", text=SERVICE)
        k8s.kubectl("rollout", "restart", "-n", "kith", "daemonset/kithd")
        k8s.kubectl("rollout", "status", "-n", "kith", "daemonset/kithd", "--timeout=240s")
        wait("all members", lambda: names() == ["node1", "node2", "node3"], 60)
        wait("both instances", lambda: [s["healthy"] for s in json.loads(ask("-o", "json", "services"))] == [2], 60)


if __name__ == "__main__":
    finish(lambda: story(every_key_is_known, names_agree, it_runs_on_every_node))
