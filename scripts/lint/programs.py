#!/usr/bin/python3
"""scripts/lint/programs.py: src/cmd parses arguments, wires libraries together and prints.

Logic cannot be recognized as such, but the facilities that it tends to need can. So src/cmd may not use them directly,
and its size is limited. scripts/lint/includes.py checks that no other directory includes it.
"""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402
from processes import NOT_CODE  # noqa: E402

MAX_LINES = 20000

# The functions of each facility. scripts/lint/processes.py forbids fork() and its relatives everywhere.
FACILITIES = {
    "sockets": r"socket|socketpair|bind|listen|accept4?|connect|(?:send|recv)(?:to|from|msg)?|getaddrinfo|(?:tcp|zmq|zsock)_\w+",
    "HTTP requests": r"(?:curl_easy|curl_multi|http_client|http_group|http_get)_\w+",
    "threads": r"(?:pthread|thrd|zactor)_\w+",
    "child processes": r"(?:spawn|local_program)_\w+|wait(?:pid|id)",
    "cryptography": r"(?:crypto|sodium|randombytes|gnutls)_\w+",
    "LMDB": r"mdb_\w+",
}

# The reasons why a file uses a facility nevertheless. This list may only shrink.
EXCEPTIONS = {
    ("src/cmd/kith/data/copy.c", "child processes"): "`kith cp` pipes the local tar into an exec session",
}


def check(root: str, exceptions: dict[tuple[str, str], str], max_lines: int) -> list[str]:
    problems, used, lines = [], set(), 0
    for path in layers.files(root, ["src/cmd"], (".c", ".h")):
        text = layers.read(root, path)
        lines += text.count("\n")
        code = NOT_CODE.sub(lambda match: "\n" * match.group().count("\n"), text)
        for facility, functions in FACILITIES.items():
            for call in re.finditer(rf"(?<![\w.>])({functions})\(", code):
                used.add((path, facility))
                if (path, facility) not in exceptions:
                    line = code.count("\n", 0, call.start()) + 1
                    problems.append(f"{path}:{line}: {call.group(1)}(): src/cmd may not use {facility}")
    problems += [f"{path}:1: it no longer uses {facility}, so remove it from EXCEPTIONS"
                 for path, facility in sorted(set(exceptions) - used)]
    if lines > max_lines:
        problems.append(f"src/cmd has {lines} lines, and the limit is {max_lines}")
    return problems


if __name__ == "__main__":
    layers.finish(check(layers.ROOT, EXCEPTIONS, MAX_LINES), "Move the logic into a library: see docs/architecture.md.")
