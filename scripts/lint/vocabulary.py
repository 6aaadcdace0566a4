#!/usr/bin/python3
"""scripts/lint/vocabulary.py: text that is new since the last release uses the terms of scripts/lint/vocabulary.txt.

It checks documents, comments and strings. An edit may keep a word that it removes from the same file. Identifiers are
not checked, because new code has to call existing code by its names.
"""
import collections
import os
import re
import subprocess
import sys
from typing import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

LIST = "scripts/lint/vocabulary.txt"
SINCE = "436b2a3"
EXEMPT = (LIST, "scripts/lint/user_text.py", "scripts/lint/selftest.py", "docs/internals/protocol.md", "test/fuzz/seeds/")
CODE = (".c", ".h", ".py", ".js", ".build")
PROSE_IN_CODE = re.compile(r'^\s*\* .*|/\*.*|//.*|#\s.*|""".*|"(?:\\.|[^"\\])* (?:\\.|[^"\\])*"')
DECLARED_NAME = re.compile(r'(member|label) = "\w+"')  # an identifier, in C or in traces
HUNK = re.compile(r"@@ -\S+ \+(\d+)")


def terms(text: str) -> dict[str, str]:
    """{word: the term to use}"""
    pairs = [line.split(" = ") for line in text.splitlines() if line and not line.startswith("#")]
    return {word: term for words, term in pairs for word in words.split(", ")}


def prose(path: str, line: str) -> str:
    if path.startswith("proto/machine/") and DECLARED_NAME.fullmatch(line):
        return ""
    text = " ".join(PROSE_IN_CODE.findall(line)) if path.endswith(CODE) else line
    return re.sub(r"`[^`]*`|\{[^}]*\}", "", text)


def hunks(diff: str) -> Iterator[tuple[str, int, list[str], list[str]]]:
    """(path, first new line number, removed lines, added lines) of a diff without context."""
    for file in re.split(r"^diff --git .*\n", diff, flags=re.M):
        path = re.search(r"^\+\+\+ b/(.*)", file, re.M)
        for hunk in re.split(r"^(?=@@ )", file, flags=re.M)[1:]:
            head, lines = HUNK.match(hunk), hunk.splitlines()[1:]
            if path and head:
                yield (path[1], int(head[1]), [line[1:] for line in lines if line.startswith("-")],
                       [line[1:] for line in lines if line.startswith("+")])


def pattern_of(better: dict[str, str]) -> re.Pattern[str]:
    return re.compile(r"(?<![\w.>$/-])(%s)(?![\w(=/]|\.\w)" % "|".join(map(re.escape, better)), re.I)


def check(diff: str, better: dict[str, str]) -> list[str]:
    pattern = pattern_of(better)
    problems = []
    changes = [hunk for hunk in hunks(diff) if not hunk[0].startswith(EXEMPT)]
    kept = collections.Counter((path, word.lower()) for path, _, removed, _ in changes
                               for line in removed for word in pattern.findall(prose(path, line)))
    for path, first, _, added in changes:
        for number, line in enumerate(added, first):
            for word in map(str.lower, pattern.findall(prose(path, line))):
                kept[path, word] -= 1
                if kept[path, word] < 0:
                    problems.append(f'{path}:{number}: "{word}": write {better[word]}')
    return problems


def main() -> None:
    done = subprocess.run(["git", "-c", "diff.renameLimit=0", "diff", "-M30%", "-U0", SINCE], cwd=layers.ROOT,
                          capture_output=True, check=False)
    if done.returncode != 0:
        print(f"skipped: this checkout does not have commit {SINCE}")
        sys.exit(layers.SKIPPED)
    layers.finish(check(done.stdout.decode(errors="replace"), terms(layers.read(layers.ROOT, LIST))),
                  "Use the term that Docker, Kubernetes, Nomad or systemd uses.")


if __name__ == "__main__":
    main()
