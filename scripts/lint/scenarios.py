#!/usr/bin/python3
"""scripts/lint/scenarios.py: each page of README.md, getting started and the guides that has commands has a scenario in test/manual."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402
import manual  # noqa: E402


def check(pages: dict[str, str], sources: str) -> list[str]:
    covered = set(re.findall(r'^@scenario\("([^"#]+)#?([^"]*)"', sources, re.M))
    problems = []
    for path, text in pages.items():
        try:
            for title in (title for page, title in covered if page == path and title):
                text = text.replace(manual.section(text, title), "")
            if manual.commands(text) and (path, "") not in covered:
                problems.append(f"{path}: no scenario runs its commands")
        except ValueError as error:
            problems.append(f"{path}: {error}")
    return problems + [f"test/manual: there is no page {path}" for path in sorted({page for page, _ in covered} - set(pages))]


if __name__ == "__main__":
    layers.finish(check({path: layers.read(layers.ROOT, path) for path in manual.pages()},
                        "".join(layers.read(layers.ROOT, path) for path in layers.files(layers.ROOT, ["test/manual"], (".py",)))),
                  "Add a scenario, and run it with `scripts/soak manual`.")
