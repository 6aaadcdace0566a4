#!/usr/bin/python3
"""scripts/lint/vocabulary.py: sources and documents use the terms of scripts/lint/vocabulary.txt.

C files are checked whole: comments, sentences in strings, identifiers and the file's name. The names that proto/ and
include/ declare are public, and exempt. In other files, only prose that is new since release 0.2.0 is checked, and an edit may keep
a word that it removes from the same file.
"""
import collections
import functools
import os
import re
import subprocess
import sys
from typing import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

LIST = "scripts/lint/vocabulary.txt"
SINCE = "436b2a3"
EXEMPT = (LIST, "scripts/lint/vocabulary.py", "scripts/lint/selftest.py", "docs/internals/protocol.md", "test/fuzz/seeds/")
C_FILES = (".c", ".h")
C_TOKEN = re.compile(r"""(?P<text>/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*")|'(?:\\.|[^'\\\n])+'|(?P<name>\w+)""", re.S)
PARSED = {" ITSELF   IN ALL  PROCESSOR TIME IN"}  # released text that scripts search for
CODE = (".py", ".js", ".build")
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


def public_names(root: str) -> set[str]:
    """In lower case. The generators join the name of a type with that of its field or value."""
    names = {token["name"] for path in layers.files(root, ["include"], C_FILES) for token in C_TOKEN.finditer(layers.read(root, path))}
    for path in layers.files(root, ["proto"], (".toml",)):
        for declaration in re.split(r"^\[\[", layers.read(root, path), flags=re.M):
            declared = re.findall(r'\b(?:name|member) ?= ?"(\w+)"', declaration)
            names.update(f"{prefix}{name}{suffix}" for name in declared for prefix in ("", f"{declared[0]}_", "effect_", "event_", "wire_")
                         for suffix in ("", "_n", "_max", "_max_items", "_encode", "_decode", "_type", "_name"))
    return {name.lower() for name in names if name}


def check_c_files(root: str, better: dict[str, str]) -> Iterator[str]:
    in_prose, public = pattern_of(better), public_names(root)
    in_name = re.compile(r"\b(%s)\b" % "|".join(better))

    @functools.cache
    def words_of(name: str) -> list[str]:
        return [] if name.lower() in public else in_name.findall(name.lower().replace("_", " "))

    for path in layers.files(root, ["src", "include", "test"], C_FILES):
        text = layers.read(root, path)
        yield from (f'{path}:1: "{word}" in its name: write {better[word]}' for word in words_of(path))
        for token in C_TOKEN.finditer(text):
            words = words_of(token["name"] or "")
            if " " in (token["text"] or "") and token[0][1:-1] not in PARSED:
                words = in_prose.findall(prose("", re.sub(r"\n *\*? *", " ", token[0])))
            for word in map(str.lower, words):
                yield '%s:%d: "%s": write %s' % (path, text.count("\n", 0, token.start()) + 1, token["name"] or word, better[word])


def main() -> None:
    done = subprocess.run(["git", "-c", "diff.renameLimit=0", "diff", "-M30%", "-U0", SINCE, "--", ":!*.[ch]"], cwd=layers.ROOT,
                          capture_output=True, check=False)
    better = terms(layers.read(layers.ROOT, LIST))
    problems = [*check_c_files(layers.ROOT, better), *check(done.stdout.decode(errors="replace"), better)]
    if done.returncode != 0 and not problems:
        print(f"skipped: this checkout does not have commit {SINCE}")
        sys.exit(layers.SKIPPED)
    layers.finish(problems, "Use the term that Docker, Kubernetes, Nomad or systemd uses.")


if __name__ == "__main__":
    main()
