#!/usr/bin/python3
"""scripts/lint/openapi.py: docs/openapi.yaml is valid, and has exactly the routes below /api/v1.

test/cluster/test_api.py checks the responses, and test/cluster/long_api_clients.py runs a complete validator.
"""
import collections
import os
import re
import sys
from typing import Any, Iterator

import yaml  # type: ignore[import]

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

ROUTES = "src/api/v1/native_routes.c"
DOCUMENT = "docs/openapi.yaml"
METHODS = ("get", "put", "post", "delete")
LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


def routes(text: str) -> set[tuple[str, str]]:
    found = set()
    for methods, path in re.findall(r'\{((?:METHOD_\w+[ |]*)+),\s*ROUTE_\w+,\s*"/api/v1(/[^"]*)"', text):
        found |= {(m.lower(), path) for m in re.findall(r"METHOD_(\w+)", methods)}
    return found


def documented(document: Any) -> set[tuple[str, str]]:
    """With parameters as in the routes: the last one of a path that takes any number of segments is *."""
    return {(method, re.sub(r"\{topic\}$", "*", re.sub(r"\{(?!topic)\w+\}", ":", path)))
            for path, item in document["paths"].items() for method in METHODS if method in item}


def undeclared_parameters(document: Any) -> Iterator[str]:
    for path, item in document["paths"].items():
        named = set(re.findall(r"\{(\w+)\}", path))
        declared = {p["name"] for p in item.get("parameters", []) if p["in"] == "path"}
        if named != declared:
            yield f"{DOCUMENT}: {path}: has the parameters {sorted(named)}, but declares {sorted(declared)}"


def duplicate_operation_ids(document: Any) -> Iterator[str]:
    ids = collections.Counter(item[m].get("operationId") for item in document["paths"].values() for m in METHODS if m in item)
    return (f"{DOCUMENT}: {n} operations have the operationId {name}" for name, n in ids.items() if name and n > 1)


def resolves(document: Any, reference: str) -> bool:
    first, *parts = reference.split("/")
    for part in parts:
        key = part.replace("~1", "/").replace("~0", "~")
        if not isinstance(document, dict) or key not in document:
            return False
        document = document[key]
    return first == "#"


def malformed_keys(document: Any, node: yaml.Node) -> Iterator[str]:
    """Reads the syntax tree, because PyYAML silently keeps the last of two equal keys."""
    if isinstance(node, yaml.SequenceNode):
        for item in node.value:
            yield from malformed_keys(document, item)
    if not isinstance(node, yaml.MappingNode):
        return
    first_lines: dict[str, int] = {}
    for key, value in node.value:
        line = key.start_mark.line + 1
        if key.value in first_lines:
            yield f"{DOCUMENT}:{line}: the key {key.value} is already in line {first_lines[key.value]}"
        elif not key.tag.endswith(":str") or not value.value and value.tag.endswith(":null"):
            yield f"{DOCUMENT}:{line}: the key {key.value} is not a string, or has no value: add quotes"
        elif key.value == "$ref" and not resolves(document, str(value.value)):
            yield f"{DOCUMENT}:{line}: the reference {value.value} has no target"
        first_lines.setdefault(key.value, line)
        yield from malformed_keys(document, value)


def check(root: str) -> list[str]:
    text = layers.read(root, DOCUMENT)
    document = yaml.load(text, LOADER)
    served, described = routes(layers.read(root, ROUTES)), documented(document)
    return [*malformed_keys(document, yaml.compose(text, LOADER)),
            *(f"{DOCUMENT}: does not describe {m.upper()} /api/v1{p}" for m, p in sorted(served - described)),
            *(f"{DOCUMENT}: there is no {m.upper()} /api/v1{p}" for m, p in sorted(described - served)),
            *undeclared_parameters(document), *duplicate_operation_ids(document)]


if __name__ == "__main__":
    layers.finish(check(layers.ROOT), "Clients are generated from this document, so it must be valid and match the server.")
