"""The layers of docs/architecture.md, and what the lint tests share: finding files, and how a test reports."""
import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SKIPPED = 77

# Layer of each folder under src/. An include goes only to a lower one.
LAYERS = {
    "base": 1,
    "wire": 2, "graph": 2, "balance": 2, "history": 2, "calendar": 2,
    "trust": 3, "state": 3, "foresight": 3, "rules": 3, "flags": 3,
    "gossip": 4, "control": 4, "mesh": 4, "calls": 4, "earn": 4,
    "store": 5, "spec": 5, "view": 5, "query": 5,
    "peer": 6,
    "shell": 7, "sim": 7, "client": 7, "profiler": 7,
    "http": 8, "dns": 8,
    "consul": 9, "native": 9, "web": 9,
    "cmd": 10,
}

# Folders within a folder, lowest first: an include goes only to an earlier one. What lies beside them is above all.
PARTS = {
    "gossip": ["common", "detector", "membership", "overlay", "broadcast", "topics", "load"],
    "control": ["catalog", "common", "audit", "secrets", "endpoints", "placement", "flags", "alerts", "host", "keys", "alerts", "bridges", "commands", "scaling", "healing", "bus", "requests", "access"],
}

# No socket, file, clock, sleep, thread, environment or randomness of its own: the machine.
PURE = {"base", "wire", "rules", "flags", "trust", "graph", "balance", "history", "calendar", "mesh", "earn",
        "state", "gossip", "control", "peer"}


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
