#!/usr/bin/python3
"""scripts/lint/static.py [--deep]: clang-tidy (.clang-tidy) and cppcheck find nothing in src/.

By default they look only at sources that one of the last 50 commits changed, or that are not committed yet.
With --deep they look at all, and clang-tidy's analyzer follows six times as many paths through a function.
A file that was clean is looked at again only when it, a header that it includes, or the configuration changed;
what is known is kept in build/.static/, also if a run with --deep is interrupted.
"""
import argparse
import concurrent.futures
import hashlib
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers

PATHS, DEEP_PATHS = 5000, 30000  # how many steps of one function the analyzer looks at
RECENT = 50  # commits: more than land at once
TIDY = ["clang-tidy-22", "--quiet", "--extra-arg=-Wno-unknown-warning-option"]
CPPCHECK = ["cppcheck", "--quiet", "--enable=warning,performance,portability", "--inline-suppr", "--std=c17",
            "--error-exitcode=1", "--template={file}:{line}: {message} [{id}]", "-I", "src", "-I", "include",
            "--library=posix",
            "--suppress=missingIncludeSystem",
            "--suppress=readdirCalled", "--suppress=getpwnamCalled", "--suppress=getgrnamCalled", "--suppress=getpwuidCalled", "--suppress=gethostentCalled",  # each is called by one thread; readdir_r is no better
            "--suppress=unknownMacro",         # the tree generators of <bsd/sys/tree.h>
            "--suppress=normalCheckLevelMaxBranches",
            "--suppress=uninitvar",            # it does not see TREE_FOREACH and the like set theirs; the compilers do
            "--suppress=ctuuninitvar",         # the same check across files
            "--suppress=nullPointerRedundantCheck:*/uthash.h"]


def run(command, root):
    done = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.returncode, done.stdout.decode(errors="replace")


def compiled(root, build):
    """{source: arguments} of every file under src/ that the build compiles, generated ones left out."""
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as file:
        entries = json.load(file)
    found = {}
    for entry in entries:
        path = os.path.relpath(os.path.normpath(os.path.join(entry["directory"], entry["file"])), root)
        if path.startswith("src/"):
            found[path] = entry["command"]
    return found


def fingerprints(root, build, sources):
    """{source: hash} over the file, what it includes from the tree, its command and the configuration."""
    _, text = run(["ninja", "-C", build, "-t", "deps"], root)
    includes, current = {}, []
    for line in text.splitlines():
        if line.startswith("    "):
            path = os.path.normpath(os.path.join(build, line.strip()))
            if path.startswith(root):
                current.append(path)
        elif line.strip():
            current = includes.setdefault(len(includes), [])
    by_source = {os.path.relpath(paths[0], root): paths for paths in includes.values() if paths}
    with open(os.path.join(root, ".clang-tidy"), "rb") as file, open(os.path.abspath(__file__), "rb") as self:
        configuration = file.read() + self.read()
    prints = {}
    for source, command in sources.items():
        digest = hashlib.sha256(configuration + command.encode())
        for path in sorted(by_source.get(source, [os.path.join(root, source)])):
            digest.update(path.encode())
            if os.path.exists(path):  # the build may still know a header that is gone
                with open(path, "rb") as file:
                    digest.update(file.read())
        prints[source] = digest.hexdigest()
    return prints


def recent(root):
    """What was changed lately, the latest first. In a checkout that knows of one commit only: all."""
    changed = run(["git", "diff", "--name-only", "HEAD"], root)[1] + run(["git", "log", f"-{RECENT}", "--name-only", "--format="], root)[1]
    return list(dict.fromkeys(changed.split("\n")))


def tidy(root, build, sources, paths=DEEP_PATHS):
    """Yields each source with what clang-tidy says of it: nothing when it is clean. One a core at a time."""
    bound = [f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", f"max-nodes={paths}")]

    def one(source):
        status, text = run([*TIDY, *bound, "-p", build, source], root)
        return source, "" if status == 0 else text

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        yield from pool.map(one, sources)


def cppcheck(root, build, paths):
    cache = os.path.join(build, ".static", "cppcheck")
    os.makedirs(cache, exist_ok=True)
    generated = os.path.join(build, "src")
    status, text = run([*CPPCHECK, "-I", generated, "-j", str(os.cpu_count()), f"--cppcheck-build-dir={cache}", *paths], root)
    return "" if status == 0 else text


def known_clean(path):
    """{source: hash} of the files that were clean when last looked at."""
    try:
        with open(path, encoding="utf-8") as file:
            return json.load(file)
    except (OSError, ValueError):
        return {}


def remember(path, clean):
    with open(path + ".new", "w", encoding="utf-8") as file:
        json.dump(clean, file, indent=1, sort_keys=True)
    os.replace(path + ".new", path)


def check(root, build, deep):
    path = os.path.join(build, ".static", "clean-deep.json" if deep else "clean.json")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    prints = fingerprints(root, build, compiled(root, build))
    clean = {s: p for s, p in known_clean(path).items() if prints.get(s) == p}
    problems = []
    wanted = [s for s in (sorted(prints) if deep else recent(root)) if s in prints and s not in clean]
    tidy_ones = []
    for source, said in tidy(root, build, wanted, DEEP_PATHS if deep else PATHS):
        if said:
            problems.append(said.strip())
            continue
        tidy_ones.append(source)
        if deep:  # cppcheck gets all sources anyway, so an interrupted run can continue here
            clean[source] = prints[source]
            remember(path, clean)
    words = cppcheck(root, build, sorted(prints) if deep else tidy_ones) if deep or tidy_ones else ""
    if not words:
        clean.update((source, prints[source]) for source in tidy_ones)
        remember(path, clean)
    return problems + ([words.strip()] if words else [])


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--deep", action="store_true", help="look at all sources, and follow six times as many paths")
    options = parser.parse_args()
    # All of src/ is compiled for these, so that its includes are known; the release build's tests are not looked at.
    subprocess.run([os.path.join(layers.ROOT, "scripts/build"), "kithd", "kith", "kith-run", "kith-sim"], check=True)
    layers.finish(check(layers.ROOT, os.path.join(layers.ROOT, "build"), options.deep),
                 "Mend it, or say at the line why it is right (NOLINT, cppcheck-suppress).")
