#!/usr/bin/python3
"""scripts/lint/symbols.py: the pure folders call nothing that reaches outside.

Reads the undefined symbols (nm -u) of the release build's pure archives. One is allowed when another pure archive
defines it, or when scripts/lint/allowed-symbols.txt lists it with its reason. An entry that nothing needs any more is
an error too, so that the list stays the truth.

The folders that have threads, or are called by them, change nothing that holds for the whole process: a umask that one
thread sets for a moment is that of the files which others make meanwhile.
"""
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers

LIST = "scripts/lint/allowed-symbols.txt"
THREADED = ["api/consul", "api/dns", "api/v1", "daemon", "api/http", "lib/os", "workload/runtime", "daemon/store"]
OF_THE_PROCESS = {"chdir", "chroot", "clearenv", "fchdir", "putenv", "setenv", "setlocale", "umask", "unsetenv"}
# These are called between fork() and exec(), or at the start of kith-dns. There is only one thread then.
IN_A_CHILD = {("spawn.c.o", "chdir"), ("path_limit.c.o", "chdir"), ("dns_sandbox.c.o", "chdir"),
              (".._.._workload_image_image_sandbox.c.o", "unsetenv")}


def allowed(text):
    """{symbol: (folders or None for all, reason)} of the list; raises ValueError for a line without a reason."""
    entries = {}
    for number, line in enumerate(text.splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        words = line.split(None, 2)
        if len(words) < 3:
            raise ValueError(f"{LIST}:{number}: SYMBOL FOLDER[,FOLDER]|* REASON")
        entries[words[0]] = (None if words[1] == "*" else set(words[1].split(",")), words[2])
    return entries


def symbols(archive, flag):
    """The archive's undefined (-u) or externally defined (--defined-only -g) symbols."""
    out = subprocess.run(["nm", *flag, "--format=posix", archive], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, check=True)
    found = {line.split()[0] for line in out.stdout.decode().splitlines() if len(line.split()) >= 2}
    found = {re.sub(r"^__(\w+)_chk$", r"\1", symbol) for symbol in found}  # _FORTIFY_SOURCE adds a check of the size
    # Compilers differ in which helpers they call to divide 128-bit integers, and clang compares for equality with bcmp.
    found = {"memcmp" if symbol == "bcmp" else symbol for symbol in found if not re.fullmatch(r"__u?(div|mod|divmod)ti[34]", symbol)}
    return found - {"_GLOBAL_OFFSET_TABLE_"}  # the linker's own


def check(archives, entries):
    """archives: {folder: path}."""
    own = set().union(*(symbols(path, ["--defined-only", "-g"]) for path in archives.values())) if archives else set()
    problems, used = [], set()
    for folder, path in sorted(archives.items()):
        for symbol in sorted(symbols(path, ["-u"]) - own):
            folders, _ = entries.get(symbol, (set(), ""))
            if folders is None or folder in folders:
                used.add((symbol, None if folders is None else folder))
            else:
                problems.append(f"src/{folder} calls {symbol}, which {LIST} does not allow it")
    for symbol, (folders, _) in sorted(entries.items()):
        for folder in sorted(folders or ()):
            if folder in archives and (symbol, folder) not in used:
                problems.append(f"{LIST}: {symbol} is not called by src/{folder} any more")
        if folders is None and (symbol, None) not in used:
            problems.append(f"{LIST}: {symbol} is not called any more")
    return problems


def process_calls(archive):
    out = subprocess.run(["nm", "-u", "--print-file-name", "--format=posix", archive], stdout=subprocess.PIPE, text=True, check=True)
    calls = {(os.path.basename(member), symbol) for member, symbol in re.findall(r"\[(.*)\]: (\S+)", out.stdout)}
    return {symbol for _, symbol in calls - IN_A_CHILD} & OF_THE_PROCESS


def check_threaded(archives):
    """archives: {folder: path}."""
    return [f"src/{folder} calls {symbol}, which holds for all threads: only a program may, before it has any"
            for folder, path in sorted(archives.items()) for symbol in sorted(process_calls(path))]


def release_archives(root, folders):
    """Builds these folders' archives of the release: {folder: path}."""
    there = [f for f in sorted(folders) if os.path.exists(os.path.join(root, "src", f, "meson.build"))]
    names = {folder: f"src/{folder}/libkith_{layers.short_name(folder).replace('/', '_')}.a" for folder in there}
    subprocess.run([os.path.join(root, "scripts/build"), *names.values()], check=True)
    return {folder: os.path.join(root, "build", name) for folder, name in names.items()}


if __name__ == "__main__":
    layers.finish(check(release_archives(layers.ROOT, layers.PURE), allowed(layers.read(layers.ROOT, LIST)))
                 + check_threaded(release_archives(layers.ROOT, THREADED)),
                 f"A pure folder reaches nothing outside. What is harmless goes into {LIST}, with its reason.")
