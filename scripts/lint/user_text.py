#!/usr/bin/python3
"""scripts/lint/user_text.py: all text that users read uses the terms of scripts/lint/vocabulary.txt.

That is the manual, the API description, the shipped files and the strings of the programs. The manual's prose lines
also have at most 120 columns, and its links lead to headings that exist.
"""
import os
import re
import sys
from typing import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402
import vocabulary  # noqa: E402

WIDTH = 120
STRING = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'\\])'|"((?:\\.|[^"\\\n])*)\"""", re.S)
LINK = re.compile(r"\]\(([^)#:]*)#([^)]+)\)")


def wrong_words(where: str, text: str, better: dict[str, str]) -> Iterator[str]:
    for word in vocabulary.pattern_of(better).findall(vocabulary.prose("", text)):
        yield f'{where}: "{word.lower()}": write {better[word.lower()]}'


def check_strings(path: str, text: str, better: dict[str, str]) -> Iterator[str]:
    for found in STRING.finditer(text):
        if found[1] and " " in found[1]:
            yield from wrong_words("%s:%d" % (path, text.count("\n", 0, found.start()) + 1), found[1], better)


def anchors(text: str) -> set[str]:
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in re.findall(r"^#+ (.*)", text, re.M)}


def check_page(path: str, pages: dict[str, str], better: dict[str, str]) -> Iterator[str]:
    fenced = False
    for number, line in enumerate(pages[path].splitlines(), 1):
        where = f"{path}:{number}"
        fenced ^= line.startswith("```")
        yield from wrong_words(where, line, better)
        if len(line) > WIDTH and not fenced and not line.startswith(("    ", "|")):
            yield f"{where}: {len(line)} columns, more than {WIDTH}"
        for page, anchor in LINK.findall(line):
            target = os.path.normpath(os.path.join(os.path.dirname(path), page)) if page else path
            if target in pages and anchor not in anchors(pages[target]):
                yield f"{where}: {target} has no heading #{anchor}"


def check(root: str) -> list[str]:
    better = vocabulary.terms(layers.read(layers.ROOT, vocabulary.LIST))
    pages = {path: layers.read(root, path) for path in layers.files(root, ["."], (".md",)) if path.startswith("docs/") or "/" not in path}
    problems = [problem for path in pages for problem in check_page(path, pages, better)]
    for path in layers.files(root, ["src"], (".js",)):
        problems += check_strings(path, layers.read(root, path), better)
    for path in layers.files(root, ["docs", "deploy"], (".yaml", ".yml", ".json", ".in")):
        for number, line in enumerate(layers.read(root, path).splitlines(), 1):
            if not re.fullmatch(r"[ -]*\w+: \w+", line):  # a name, which programs use
                problems += wrong_words(f"{path}:{number}", line, better)
    return problems


if __name__ == "__main__":
    layers.finish(check(layers.ROOT), "Use the term that Docker, Kubernetes, Nomad or systemd uses, wrap the line, or correct the link.")
