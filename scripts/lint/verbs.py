#!/usr/bin/python3
"""scripts/lint/verbs.py: every verb of `kith` has its way over HTTP, or a reason for having none, and the other way round."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers
from declarations import Declarations

VERBS = "src/cmd/kith/verbs.c"
WAYS = "proto/http/routes.toml"


def tables(root):
    """VERBS, and the files beside it that have the other parts of the list."""
    return "".join(layers.read(root, path) for path in layers.files(root, ["src/cmd"], (".c",)) if path.startswith(VERBS[:-2]))


def check(root):
    verbs = set(re.findall(r'^    \{"([a-z -]+)", "', tables(root), re.M))
    declared = Declarations(os.path.join(root, "proto"))
    ways = {*declared.commands_without_route, *(command for route in declared.routes for command in route.commands)}
    problems = []
    if not verbs or not ways:
        problems.append(f"{VERBS}, {WAYS}: no verbs were found, this test cannot read them any more")
    problems += [f"{WAYS}: no way over HTTP for `kith {v}`, and no reason why not" for v in sorted(verbs - ways)]
    problems += [f"{WAYS}: there is no `kith {v}`" for v in sorted(ways - verbs)]
    return problems


if __name__ == "__main__":
    layers.finish(check(layers.ROOT), "Whatever `kith` can do, HTTP can do: add the command to the `commands` of a route in proto/.")
