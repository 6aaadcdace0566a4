#!/usr/bin/python3
"""scripts/lint/scripts.py: flake8, mypy and shellcheck find nothing in the project's Python and shell files.

Files from before there were these checks are listed in scripts/lint/unchecked.txt. Tests need no types.
"""
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

UNCHECKED = "scripts/lint/unchecked.txt"
FOLDERS = ["scripts", "test", "deploy", ".ci"]
TYPED_TEST_DIRECTORIES = ["test/bench/", "test/chaos/", "test/operator/", "test/support/labs/"]  # programs and fixtures
FIRST_LINE = re.compile(rb"#!.*?(python|\bsh\b|bash)")
WIDTH = 140
FLAKE8 = ["flake8", f"--max-line-length={WIDTH}", "--extend-ignore=E203"]
MYPY = ["mypy", "--disallow-untyped-defs", "--ignore-missing-imports", "--follow-imports=silent", "--no-error-summary",
        "--cache-dir=build/.mypy"]
SHELLCHECK = ["shellcheck", "-x", "-e", "SC1091"]


def language(root: str, path: str) -> str:
    """py, sh or nothing, by the name or the first line."""
    ending = os.path.splitext(path)[1]
    if ending in (".py", ".sh"):
        return ending[1:]
    if ending:
        return ""
    with open(os.path.join(root, path), "rb") as file:
        match = FIRST_LINE.match(file.read(80))
    return {b"python": "py"}.get(match[1], "sh") if match else ""


def complaints(root: str, command: list[str], paths: list[str]) -> list[str]:
    """What the program says of these files, a line each."""
    if not paths:
        return []
    done = subprocess.run(command + paths, cwd=root, capture_output=True, text=True, check=False)
    lines = (done.stdout + done.stderr).splitlines()
    return lines or ([f"{command[0]}: exit status {done.returncode}"] if done.returncode else [])


def check(root: str) -> list[str]:
    known = set(layers.read(root, UNCHECKED).splitlines()[1:])
    paths = [path for path in layers.files(root, FOLDERS, ("",)) if path not in known]
    of = {kind: [path for path in paths if language(root, path) == kind] for kind in ("py", "sh")}
    problems = complaints(root, FLAKE8, of["py"]) + complaints(root, SHELLCHECK, of["sh"])
    for path in of["py"]:  # one at a time: scripts in different folders may have one name
        if not path.startswith("test/"):
            problems += complaints(root, MYPY, [path])
    for directory in TYPED_TEST_DIRECTORIES:
        problems += complaints(root, MYPY, [path for path in of["py"] if path.startswith(directory) and "/test_" not in path])
    return problems


def main() -> None:
    missing = [name for name in ("flake8", "mypy", "shellcheck") if not shutil.which(name)]
    if missing:
        print(f"skipped: no {', '.join(missing)}: run scripts/setup long")
        sys.exit(layers.SKIPPED)
    layers.finish(check(layers.ROOT), "These are the usual checks of Python and shell: repair what they name.")


if __name__ == "__main__":
    main()
