#!/usr/bin/python3
"""scripts/lint/processes.py: child processes are created by src/lib/os/spawn.h, except in the files listed here."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

ALLOWED = {
    "src/lib/os/spawn.c": "it is the module",
    "src/workload/runner/child.c": "an instance changes its user and cgroup between clone() and exec()",
    "src/daemon/pid1.c": "it is the init process of a container, and its child becomes the daemon",
    "src/workload/image/image_work.c": "a signal handler removes temporary files, and may only call _Fork()",
    "src/workload/runner/init/init.c": "kith-init links nothing but libc",
    "src/workload/runner/init/init_commands.c": "kith-init links nothing but libc",
}
CALL = re.compile(r"(?<![\w.>])(v?fork|_Fork|forkpty|clone3?|posix_spawnp?|popen|system|daemon)\(|\bsyscall\(\s*SYS_(clone3?|v?fork)\b")
NOT_CODE = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.S)


def check(root: str, allowed: dict[str, str]) -> list[str]:
    problems, found = [], set()
    for path in layers.files(root, ["src"], (".c", ".h")):
        code = NOT_CODE.sub(lambda match: "\n" * match.group().count("\n"), layers.read(root, path))
        for call in CALL.finditer(code):
            found.add(path)
            if path not in allowed:
                line = code.count("\n", 0, call.start()) + 1
                problems.append(f"{path}:{line}: {call.group(1) or call.group(2)}() creates a process")
    return problems + [f"{path}: it creates no process, so remove it from ALLOWED" for path in sorted(set(allowed) - found)]


if __name__ == "__main__":
    layers.finish(check(layers.ROOT, ALLOWED), "Use src/lib/os/spawn.h.")
