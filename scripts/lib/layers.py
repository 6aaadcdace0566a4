"""The layers of docs/architecture.md, and what the lint tests share: finding files, and how a test reports."""
import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SKIPPED = 77

# Layer of each directory under src/. An include goes only to a lower one.
LAYERS = {
    "lib/base": 1,
    "core/wire": 2, "lib/graph": 2, "core/balance": 2, "metrics/store": 2, "lib/calendar": 2, "addons/bus/wire": 2, "lib/regex": 2,
    "core/pki": 3, "core/auth": 3, "core/audit": 3, "core/state": 3, "metrics/forecast": 3, "addons/bus/rules": 3, "core/flags": 3, "lib/jsonschema": 3,
    "core/network": 3,
    "core/gossip": 4, "core/control": 4, "core/mesh": 4, "addons/bus/rpc": 4, "addons/earn": 4,
    "lib/os": 5, "daemon/store": 5, "formats/spec": 5, "formats/view": 5, "api/query": 5, "addons/bus/replicator": 5, "addons/bus/gateway": 5,
    "core/peer": 6, "workload/runtime": 6, "formats/compose": 6, "addons/bus/rule_file": 6, "api/oidc": 6, "metrics/analysis": 6,
    "daemon": 7, "sim": 7, "client/libkith": 7, "addons/profiler": 7, "client/remote": 7,
    "api/http": 8, "api/dns": 8, "workload/runner": 8, "workload/image": 8, "workload/storage": 8, "client/connection": 8, "client/diagnose": 8,
    "api/consul": 9, "api/v1": 9, "api/ui": 9, "client/deploy": 9, "client/admin": 9,
    "client/docker": 10, "addons/bus": 10, "addons/earn/daemon": 10,
    "cmd": 11,
}

# Directories that group others. meson.build has the same list.
GROUPS = {"lib", "core", "formats", "daemon", "workload", "client", "addons"}

# Directories of optional features. Only programs and other add-ons include them.
ADD_ONS = ("addons/",)

# The only includes within one layer.
SAME_LAYER = {"core/auth": {"core/pki"}, "core/audit": {"core/pki"}, "daemon/store": {"lib/os"}}

# Directories that count as a part of another one, because each includes the other.
PART_OF = {
    "api/model": "api/http",
    "addons/bus/gateway/daemon": "addons/bus",
    "addons/bus/replicator/daemon": "addons/bus", "addons/bus/rpc/daemon": "addons/bus", "addons/bus/rules/daemon": "addons/bus",
}

# Directories within a directory, lowest first: an include goes only to an earlier one. Files next to them are above all.
PARTS = {
    "core/gossip": ["common", "detector", "membership", "overlay", "broadcast", "topics", "load"],
    "core/control": ["catalog", "services", "common", "audit", "secrets", "stacks", "endpoints", "placement", "network", "flags", "alerts",
                "host", "kv", "https", "dns_records", "telemetry", "storage", "federation", "commands", "scaling", "healing", "bus", "operations",
                "requests", "access"],
}

# No socket, file, clock, sleep, thread, environment or randomness of its own: the machine.
PURE = {"lib/base", "core/wire", "addons/bus/rules", "core/flags", "core/pki", "core/auth", "core/audit", "lib/graph", "core/balance", "metrics/store", "lib/calendar",
        "addons/bus/wire", "addons/bus/replicator", "core/mesh", "core/network", "addons/earn", "core/state", "core/gossip", "core/control", "core/peer"}


def directory_of(path):
    """The entry of LAYERS that a path below src/ belongs to, or its first component if there is none."""
    parts = path.split("/")
    for length in range(len(parts) - 1, 0, -1):
        prefix = "/".join(parts[:length])
        if prefix in LAYERS or prefix in PART_OF:
            return PART_OF.get(prefix, prefix)
    return parts[0]


def short_name(directory):
    """A directory without its group, as libraries and unit tests are named: control for core/control."""
    group, _, rest = directory.partition("/")
    return rest if rest and group in GROUPS else directory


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
