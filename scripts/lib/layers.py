"""The layers of docs/architecture.md, and what the lint tests share: finding files, and how a test reports."""
import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SKIPPED = 77

# Layer of each directory under src/. An include goes only to a lower one.
LAYERS = {
    "base": 1,
    "wire": 2, "graph": 2, "balance": 2, "metrics/store": 2, "calendar": 2, "bus/wire": 2, "regex": 2,
    "pki": 3, "auth": 3, "audit": 3, "state": 3, "metrics/forecast": 3, "bus/rules": 3, "flags": 3, "jsonschema": 3,
    "network": 3,
    "gossip": 4, "control": 4, "mesh": 4, "bus/rpc": 4, "earn": 4,
    "os": 5, "store": 5, "spec": 5, "view": 5, "query": 5, "bus/replicator": 5,
    "peer": 6, "runtime": 6, "compose": 6, "bus/rule_file": 6, "oidc": 6, "metrics/analysis": 6,
    "daemon": 7, "sim": 7, "client": 7, "profiler": 7, "remote": 7,
    "http": 8, "api/dns": 8, "runner": 8, "image": 8, "backup": 8, "connection": 8, "diagnose": 8,
    "api/consul": 9, "api/v1": 9, "api/ui": 9, "deploy": 9, "admin": 9,
    "bus": 10, "earn/daemon": 10,
    "cmd": 11,
}

# Directories of optional features. Only programs and other add-ons include them.
ADD_ONS = ("bus/", "earn/", "profiler/")

# The only includes within one layer.
SAME_LAYER = {"auth": {"pki"}, "audit": {"pki"}, "store": {"os"}}

# Directories that count as a part of another one, because each includes the other.
PART_OF = {
    "api/model": "http",
    "bus/replicator/daemon": "bus", "bus/rpc/daemon": "bus", "bus/rules/daemon": "bus",
}

# Directories within a directory, lowest first: an include goes only to an earlier one. Files next to them are above all.
PARTS = {
    "gossip": ["common", "detector", "membership", "overlay", "broadcast", "topics", "load"],
    "control": ["catalog", "common", "audit", "secrets", "stacks", "endpoints", "placement", "network", "flags", "alerts",
                "host", "kv", "https", "telemetry", "storage", "federation", "commands", "scaling", "healing", "bus", "requests", "access"],
}

# No socket, file, clock, sleep, thread, environment or randomness of its own: the machine.
PURE = {"base", "wire", "bus/rules", "flags", "pki", "auth", "audit", "graph", "balance", "metrics/store", "calendar",
        "bus/wire", "bus/replicator", "mesh", "network", "earn", "state", "gossip", "control", "peer"}


def directory_of(path):
    """The entry of LAYERS that a path below src/ belongs to, or its first component if there is none."""
    parts = path.split("/")
    for length in range(len(parts) - 1, 0, -1):
        prefix = "/".join(parts[:length])
        if prefix in LAYERS or prefix in PART_OF:
            return PART_OF.get(prefix, prefix)
    return parts[0]


def files(root, folders, endings):
    """Every file below the folders whose name ends so, sorted, relative to root; build folders and .git left out."""
    found = []
    for folder in folders:
        for path, names, leaves in os.walk(os.path.join(root, folder)):
            names[:] = sorted(n for n in names if not re.match(r"build(-.*)?$|\.git$|__pycache__$", n))
            found += [os.path.relpath(os.path.join(path, leaf), root) for leaf in leaves if leaf.endswith(endings)]
    return sorted(set(found))


def read(root, path):
    with open(os.path.join(root, path), encoding="utf-8") as file:
        return file.read()


def finish(problems, advice):
    """Prints the problems (`file:line: what is wrong`) and what to do; leaves with the status of a test."""
    for problem in problems:
        print(problem)
    if problems:
        print(advice)
    sys.exit(1 if problems else 0)
