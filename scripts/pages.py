#!/usr/bin/python3
"""scripts/pages.py --out FILE.c PAGES [NAME=FILE...]: packs the dashboard's pages into C, for src/api/ui.

Every file of the folder, and those that are named beside it, are compressed once, here. They are served below `files/HASH`, which is
a hash of them all, so that browsers may keep them for good and never mix two versions; TOP are those that have to have a fixed address, and
they are told that hash. The same files give the same output, whatever the time, the folder or the order.
"""
import argparse
import gzip
import hashlib
import os
import re

TOP = ("index.html", "worker.js", "manifest.webmanifest")
TYPES = {
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".css": "text/css; charset=utf-8",
    ".svg": "image/svg+xml",
    ".webmanifest": "application/manifest+json",
    ".txt": "text/plain; charset=utf-8",
}
APP = "app.js"  # what the page begins with
RARE = ("chart.js", "chart-licence.txt", "xterm.js", "xterm.css", "xterm-licence.txt")  # not kept by browsers before they are wanted
LINE = 24  # bytes of a line of C


def read(folder: str, more: list[str]) -> dict[str, bytes]:
    """What is to be served, by name."""
    paths = {name: os.path.join(folder, name) for name in os.listdir(folder)}
    paths.update(dict(each.split("=", 1) for each in more))
    found = {}
    for name, path in sorted(paths.items()):
        if os.path.splitext(name)[1] not in TYPES:
            raise SystemExit(f"scripts/pages.py: {path}: no type is known for it")
        with open(path, "rb") as file:
            found[name] = file.read()
    return found


def hash_of(files: dict[str, bytes]) -> str:
    total = hashlib.sha256()
    for name, data in files.items():
        total.update(b"%s\0%d\0" % (name.encode(), len(data)) + data)
    return total.hexdigest()[:16]


def without_comments(name: str, data: bytes) -> bytes:
    """Of our own scripts the lines that are comments, and what lines begin with: nobody reads them there. Texts keep theirs."""
    if not name.endswith((".js", ".css")) or b"@license" in data or name in RARE:
        return data
    text = re.sub(r"^[ \t]*/\*(?:(?!\*/).)*\*/[ \t]*\n", "", data.decode(), flags=re.M | re.S)
    lines, in_text = [], False
    for line in text.split("\n"):
        lines.append(line if in_text else line.lstrip(" \t"))
        in_text ^= name.endswith(".js") and line.count("`") % 2 == 1
    return "\n".join(lines).encode()


def needed(files: dict[str, bytes], name: str, found: list[str]) -> list[str]:
    """What a script imports, and what that does, each once."""
    found.append(name)
    for other in re.findall(r'^import .* from "\./([^"]+)";$', files[name].decode(), re.M):
        if other not in found:
            needed(files, other, found)
    return found


def fill_in(files: dict[str, bytes], name_of_all: str, text: str) -> str:
    """What only is known here: the hash, and which files there are."""
    def address(name: str) -> str:
        return f"/ui/files/{name_of_all}/{name}"
    first = [f'<link rel="modulepreload" href="{address(name)}">' for name in needed(files, APP, [])]
    kept = [address(name) for name in files if name not in TOP + RARE]
    return text.replace("@HASH@", name_of_all).replace("@PRELOAD@", "\n".join(first)).replace("@FILES@", " ".join(kept))


def as_c(data: bytes) -> str:
    return "\n".join("    " + ",".join(map(str, data[at:at + LINE])) + "," for at in range(0, len(data), LINE))


def write(files: dict[str, bytes]) -> str:
    name_of_all = hash_of(files)
    arrays, rows = [], []
    for number, (name, data) in enumerate(files.items()):
        top = name in TOP
        data = without_comments(name, data)
        if top:
            data = fill_in(files, name_of_all, data.decode()).encode()
        packed = gzip.compress(data, 9, mtime=0)
        tag = int(hashlib.sha256(packed).hexdigest()[:13], 16) or 1
        path = name if top else f"files/{name_of_all}/{name}"
        arrays.append(f"static const unsigned char file_{number}[] = {{\n{as_c(packed)}\n}};\n")
        kind = TYPES[os.path.splitext(name)[1]]
        rows.append(f'    {{"{path}", "{kind}", file_{number}, {len(packed)}, UINT64_C({tag}), {str(not top).lower()}}},')
    return "\n".join([
        '/* Made by scripts/pages.py. */', '#include "api/ui/files.h"', "", *arrays,
        "const struct web_file web_files[] = {", *rows, "};", f"const size_t web_files_n = {len(rows)};", ""])


def main() -> None:
    parser = argparse.ArgumentParser(description="packs the dashboard's pages into C")
    parser.add_argument("--out", required=True)
    parser.add_argument("pages")
    parser.add_argument("more", nargs="*", metavar="NAME=FILE")
    options = parser.parse_args()
    text = write(read(options.pages, options.more))
    with open(options.out, "w", encoding="ascii") as file:
        file.write(text)


if __name__ == "__main__":
    main()
